/*
 * Replicas compare digests of their logs (digest.h).
 *
 * No difference is told before the peer has confirmed it, in its present life and of its committed
 * log, so that nothing late or half known raises an alarm. A replica that is behind cannot compare,
 * and says where its log ends: whoever is ahead can. What memory does not have any more is read
 * from the disk, if the peer has not moved on by then.
 *
 * A crash forgets all of it: it is found again.
 */
#include "dataplane/node/edge/send.h"
#include "dataplane/node/group/life.h"

#define DIGEST_GROUPS 32u	/* that share a datagram */
#define DIGEST_DATAGRAMS 8u	/* to a peer in one turn */
#define DIGEST_LOOKS 256u	/* at groups in one turn */
#define DIGEST_ASKS 3u		/* without an answer */
#define DIGEST_UNHEARD_ROUNDS 4 /* so long a replica is waited for that may decide who differs */
#define DIGEST_OLD_ROUNDS 2	/* then what is heard of an entry is compared, if need be on disk */

_Static_assert(WIRE_DATAGRAM_MIN >= WIRE_HEADER_BYTES + DIGEST_GROUPS * WIRE_DIGEST_BYTES,
	       "the smallest datagram takes the digests of so many groups");

/* ---- this node's own ---- */

static struct dp_compared *compared_with(struct dp_group *group, uint32_t peer)
{
	return &group->links[peer].compared;
}

static qr_ns round_ns(const struct dp_core *core)
{
	return core->config.scrub_pause_ns / DP_DIGESTS_A_PAUSE;
}

static void end_lookup(struct dp_lookup *lookup)
{
	if (lookup->reader != NULL)
		dp_reader_release(lookup->reader);
	*lookup = (struct dp_lookup){0};
}

/** Have a reader stand at the entry. Errors: QR_AGAIN; those of dp_reader_peek. */
static enum qr_error read_prefix(struct dp_core *core, struct dp_lookup *lookup,
				 struct store_prefix *ret_prefix)
{
	struct dp_reader *reader = lookup->reader;
	enum qr_error error;

	if (reader == NULL) {
		/* The last one is left to others. */
		if (dp_reader_count_free(core) >= 2)
			reader = lookup->reader = dp_reader_acquire(core, lookup->group);
		if (reader == NULL)
			return QR_AGAIN;
		store_reader_start_index(reader->reader, lookup->group->log, lookup->index,
					 dp_reader_tag(core, reader));
	}
	/* It stands there already if there was no buffer to tell it with. */
	error = reader->has_entry ? QR_OK : dp_reader_peek(reader);
	if (error == QR_OK && reader->location.index != lookup->index)
		error = QR_STALE;
	if (error != QR_OK)
		return error;
	*ret_prefix = (struct store_prefix){
		.index = lookup->index,
		.offset = reader->location.first_offset + reader->location.record_count,
		.chain = store_entry_digest(reader->bytes.data),
	};
	return QR_OK;
}

/**
 * What this log is up to a committed entry: index, offset and chain. Errors: QR_AGAIN  the disk;
 * QR_OUT_OF_RANGE  it begins behind the entry; others: not now.
 */
static enum qr_error look_up(struct dp_core *core, struct dp_lookup *lookup,
			     struct store_prefix *ret_prefix)
{
	const struct dp_group *group = lookup->group;

	if (group->phase != DP_PHASE_RUNNING || lookup->index > group->partition->applied)
		return QR_NOT_FOUND;
	if (store_log_prefix(group->log, lookup->index, ret_prefix))
		return QR_OK;
	if (lookup->index <= store_log_origin(group->log).index)
		return QR_OUT_OF_RANGE;
	return read_prefix(core, lookup, ret_prefix);
}

/* ---- comparing ---- */

/** @return whether the logs are the same up to there. */
static bool compare(struct dp_core *core, struct dp_compared *compared,
		    const struct store_prefix *own, uint64_t chain)
{
	qr_index before = compared->with.other;
	bool same = store_compare_note(&compared->with, own, chain);

	compared->agrees = compared->with.other == 0;
	if (compared->agrees) {
		compared->differs = false;
	} else if (compared->with.other != before) {
		compared->checked = false;
	}
	core->digests.unsettled = core->digests.unsettled || !same;
	return same;
}

/** A peer says where its log ends. */
static void take_told(struct dp_core *core, struct dp_group *group, struct dp_compared *compared,
		      const struct wire_digest *digest)
{
	struct store_prefix own;

	if (digest->index > group->partition->applied) {
		compared->owed = true;
	} else if (store_log_prefix(group->log, digest->index, &own)) {
		(void)compare(core, compared, &own, digest->chain);
		compared->heard.index = 0;
	} else {
		if (compared->heard.index != digest->index)
			compared->heard_ns = core->now_ns;
		compared->heard = *digest;
	}
}

/** The peer that is being asked answers. */
static void take_answer(struct dp_core *core, struct dp_compared *compared,
			const struct wire_digest *digest)
{
	struct dp_digests *digests = &core->digests;

	digests->asked = false;
	digests->asks = 0;
	if (digest->kind == WIRE_DIGEST_GONE && digest->index == compared->with.other) {
		compared->checked = compared->differs;
		if (!compared->differs) /* if it is so, what is heard next says it again */
			compared->with = (struct store_comparison){0};
	} else if (digest->kind == WIRE_DIGEST_GONE) {
		store_compare_skip(&compared->with, digest->index);
	} else if (!compare(core, compared, &digests->prefix, digest->chain)) {
		compared->checked = true;
		if (!compared->differs)
			compared->differs_ns = core->now_ns;
		compared->differs = true;
	}
	end_lookup(&digests->own);
}

/** Another life of the peer: it may have another log. That it differed is told until it does not.
 */
static void renew(struct dp_compared *compared, uint32_t incarnation)
{
	compared->incarnation = incarnation;
	compared->with = (struct store_comparison){.other = compared->with.other};
	compared->checked = false;
	compared->heard.index = 0;
	compared->asked_until_ns = 0;
}

void dp_digest_receive(struct dp_core *core, const struct dp_peer *peer, qr_group number,
		       const struct wire_digest *digest)
{
	struct dp_digests *digests = &core->digests;
	struct dp_group *group = dp_core_find_group(core, number);
	uint32_t position = dp_core_peer_position(core, peer);
	struct dp_compared *compared;

	if (group == NULL || !qr_nodes_has(group->config.replicas, peer->config.node)) {
		dp_core_drop(core, group == NULL ? WIRE_DROP_UNKNOWN_GROUP : WIRE_DROP_NOT_PEER);
		return;
	}
	if (group->phase != DP_PHASE_RUNNING)
		return; /* it will tell where its log ends */
	compared = compared_with(group, position);
	if (compared->incarnation != peer->incarnation)
		renew(compared, peer->incarnation);
	if (digest->kind == WIRE_DIGEST_TOLD) {
		take_told(core, group, compared, digest);
	} else if (digest->kind == WIRE_DIGEST_ASKED) {
		end_lookup(&digests->questions[position].own);
		digests->questions[position].own =
			(struct dp_lookup){.group = group, .index = digest->index};
		digests->questions[position].chain = digest->chain;
	} else if (digests->asked && digests->own.group == group && digests->peer == position &&
		   digests->own.index == digest->index) {
		take_answer(core, compared, digest);
	}
}

/* ---- sending ---- */

/** @return false: no buffer is left. */
static bool send_digest(struct dp_core *core, uint32_t peer, const struct dp_group *group,
			const struct wire_digest *digest)
{
	struct qr_writer writer;
	struct dp_tx *tx;

	if (dp_core_link_is_down(core, core->peers[peer].config.node))
		return true;
	tx = dp_core_tx_begin_to(core, &core->peers[peer], &writer);
	if (tx == NULL)
		return false;
	wire_put_digest(&writer, group->config.group, digest);
	dp_core_tx_finish(core, tx, &writer);
	return true;
}

static void answer_questions(struct dp_core *core)
{
	for (uint32_t p = 0; p < core->peer_count; p++) {
		struct dp_lookup *lookup = &core->digests.questions[p].own;
		struct wire_digest answer = {.kind = WIRE_DIGEST_ANSWERED, .index = lookup->index};
		struct store_prefix own;
		enum qr_error error;

		if (lookup->group == NULL)
			continue;
		error = look_up(core, lookup, &own);
		if (error == QR_AGAIN)
			continue;
		if (error == QR_OK) {
			answer.chain = own.chain;
			(void)compare(core, compared_with(lookup->group, p), &own,
				      core->digests.questions[p].chain);
		} else if (error == QR_OUT_OF_RANGE) {
			answer.kind = WIRE_DIGEST_GONE;
		}
		if ((error == QR_OK || error == QR_OUT_OF_RANGE) &&
		    !send_digest(core, p, lookup->group, &answer))
			continue;
		end_lookup(lookup);
	}
}

/**
 * The log has moved since, or a datagram may have been lost. Where some replica differs, the others
 * need to know that they do not.
 */
static bool is_to_be_told(const struct dp_core *core, const struct dp_group *group,
			  const struct dp_compared *compared)
{
	return group->partition->applied != 0 &&
	       (compared->told != group->partition->applied || compared->told_times < 2 ||
		compared->owed || dp_digest_differs(core, group));
}

/** Tell a peer where the logs of some groups end. */
static void tell_peer(struct dp_core *core, uint32_t peer, uint32_t first, uint32_t end)
{
	qr_node node = core->peers[peer].config.node;
	struct dp_tx *tx = NULL;
	struct qr_writer writer;

	for (uint32_t g = first; g < end; g++) {
		struct dp_group *group = &core->groups[g];
		struct dp_compared *compared = compared_with(group, peer);
		struct store_prefix own;

		if (group->phase != DP_PHASE_RUNNING ||
		    !qr_nodes_has(group->config.replicas, node) ||
		    !is_to_be_told(core, group, compared) ||
		    !store_log_prefix(group->log, group->partition->applied, &own))
			continue;
		if (tx == NULL)
			tx = dp_core_tx_begin_to(core, &core->peers[peer], &writer);
		if (tx == NULL)
			return;
		wire_put_digest(&writer, group->config.group,
				&(struct wire_digest){.index = own.index, .chain = own.chain});
		compared->told_times =
			compared->told == own.index && compared->told_times > 0 ? 2 : 1;
		compared->told = own.index;
		compared->owed = false;
	}
	if (tx != NULL)
		dp_core_tx_finish(core, tx, &writer);
}

/** What was heard of an entry that only the disk has: a peer that moves on says more soon. */
static bool is_old(const struct dp_core *core, const struct dp_compared *compared)
{
	return compared->heard.index != 0 &&
	       core->now_ns - compared->heard_ns >= DIGEST_OLD_ROUNDS * round_ns(core);
}

/** The entry whose digests are to be compared next; 0: none. */
static qr_index next_to_ask(const struct dp_core *core, const struct dp_compared *compared)
{
	if (core->now_ns < compared->asked_until_ns)
		return 0;
	if (is_old(core, compared))
		return compared->heard.index;
	return compared->checked ? store_compare_next(&compared->with) : compared->with.other;
}

static void tell(struct dp_core *core)
{
	struct dp_digests *digests = &core->digests;

	for (uint32_t n = 0; n < DIGEST_DATAGRAMS && digests->position < core->group_count; n++) {
		uint32_t end = digests->position + DIGEST_GROUPS;

		if (core->tx_max - core->tx_used < core->peer_count)
			return;
		if (end > core->group_count)
			end = core->group_count;
		for (uint32_t p = 0; p < core->peer_count; p++) {
			if (!dp_core_link_is_down(core, core->peers[p].config.node))
				tell_peer(core, p, digests->position, end);
			for (uint32_t g = digests->position; g < end && !digests->unsettled; g++) {
				digests->unsettled =
					next_to_ask(core, compared_with(&core->groups[g], p)) != 0;
			}
		}
		digests->position = end;
	}
	if (digests->position >= core->group_count) {
		digests->position = 0;
		digests->at_ns = core->now_ns + round_ns(core);
	}
}

/* ---- a difference ---- */

/** Find one that is not settled, looking at some groups. @return false: not yet. */
static bool find_difference(struct dp_core *core)
{
	struct dp_digests *digests = &core->digests;

	for (uint32_t n = 0; n < DIGEST_LOOKS && digests->unsettled; n++) {
		struct dp_group *group;

		if (digests->cursor >= core->group_count)
			digests->cursor = 0;
		group = &core->groups[digests->cursor];
		for (uint32_t p = 0; p < core->peer_count; p++) {
			qr_index index = next_to_ask(core, compared_with(group, p));

			if (index == 0 || group->phase != DP_PHASE_RUNNING)
				continue;
			digests->own = (struct dp_lookup){.group = group, .index = index};
			digests->peer = p;
			digests->asked = false;
			digests->asks = 0;
			digests->looked = 0;
			return true;
		}
		digests->cursor++;
		digests->unsettled = ++digests->looked < core->group_count;
	}
	if (!digests->unsettled)
		digests->looked = 0;
	return false;
}

/** Nothing more can be found out now. */
static void put_off(struct dp_core *core, struct dp_compared *compared)
{
	compared->asked_until_ns = core->now_ns + round_ns(core);
	compared->heard.index = 0;
	end_lookup(&core->digests.own);
}

/** This node's own digest is known: that of the peer is too, or is asked for. */
static void ask(struct dp_core *core, struct dp_compared *compared)
{
	struct dp_digests *digests = &core->digests;
	const struct wire_digest question = {.kind = WIRE_DIGEST_ASKED,
					     .index = digests->prefix.index,
					     .chain = digests->prefix.chain};

	if (compared->heard.index == question.index) {
		(void)compare(core, compared, &digests->prefix, compared->heard.chain);
		compared->heard.index = 0;
		end_lookup(&digests->own);
	} else if (digests->asks == DIGEST_ASKS) {
		put_off(core, compared);
	} else if (send_digest(core, digests->peer, digests->own.group, &question)) {
		digests->asked = true;
		digests->asks++;
		digests->ask_ns = core->now_ns + DP_PATIENCE_TIMES * core->config.retransmit_min_ns;
	}
}

static void look_into(struct dp_core *core)
{
	struct dp_digests *digests = &core->digests;
	struct dp_compared *compared;
	enum qr_error error;

	if (digests->own.group == NULL && !find_difference(core))
		return;
	compared = compared_with(digests->own.group, digests->peer);
	if (digests->asked && core->now_ns < digests->ask_ns)
		return;
	error = digests->asked ? QR_OK : look_up(core, &digests->own, &digests->prefix);
	if (error == QR_OK) {
		ask(core, compared);
	} else if (error == QR_OUT_OF_RANGE && digests->own.index < compared->with.other) {
		store_compare_skip(&compared->with, digests->own.index);
		end_lookup(&digests->own);
	} else if (error != QR_AGAIN) {
		put_off(core, compared);
	}
}

void dp_digest_pump(struct dp_core *core)
{
	if (core->peer_count == 0 || round_ns(core) == 0)
		return;
	answer_questions(core);
	if (core->digests.unsettled || core->digests.own.group != NULL)
		look_into(core);
	if (core->digests.at_ns == 0) /* groups that start have nothing to tell yet */
		core->digests.at_ns = core->now_ns + round_ns(core);
	if (core->now_ns >= core->digests.at_ns)
		tell(core);
}

void dp_digest_forget(struct dp_core *core, struct dp_group *group)
{
	struct dp_digests *digests = &core->digests;

	if (digests->own.group == group)
		end_lookup(&digests->own);
	for (uint32_t p = 0; p < core->peer_count; p++) {
		if (digests->questions[p].own.group == group)
			end_lookup(&digests->questions[p].own);
		*compared_with(group, p) = (struct dp_compared){0};
	}
}

void dp_digest_forget_peer(struct dp_core *core, uint32_t peer)
{
	struct dp_digests *digests = &core->digests;

	if (digests->own.group != NULL && digests->peer == peer)
		end_lookup(&digests->own);
	if (digests->questions[peer].own.group != NULL)
		end_lookup(&digests->questions[peer].own);
}

/* ---- what is told ---- */

bool dp_digest_differs(const struct dp_core *core, const struct dp_group *group)
{
	for (uint32_t p = 0; p < core->peer_count; p++) {
		if (group->links[p].compared.differs)
			return true;
	}
	return false;
}

bool dp_digest_differs_from(struct dp_core *core, const struct dp_group *group, qr_node node)
{
	const struct dp_peer *peer = dp_core_find_peer(core, node);

	return peer != NULL && group->links[dp_core_peer_position(core, peer)].compared.differs;
}

/**
 * Those whose log is not that of the majority. Until all others were compared it may not be known
 * who that is: nobody is named meanwhile, unless they are away.
 */
static qr_nodes name_diverged(const struct dp_core *core, const struct dp_group *group,
			      qr_ns since_ns, qr_nodes differ, qr_nodes agree)
{
	qr_nodes members = qr_configuration_members(&group->status->configuration);
	bool is_early = core->now_ns - since_ns < DIGEST_UNHEARD_ROUNDS * round_ns(core);

	if (2 * qr_nodes_count(agree) > qr_nodes_count(members))
		return differ;
	if (2 * qr_nodes_count(differ) > qr_nodes_count(members))
		return qr_nodes_of(core->config.node);
	return is_early && (members & ~(agree | differ)) != 0
		       ? 0
		       : differ | qr_nodes_of(core->config.node);
}

enum qr_error dp_core_divergence(const struct dp_core *core, uint32_t position,
				 struct dp_divergence *ret_divergence)
{
	const struct dp_group *group = &core->groups[position];
	const struct dp_compared *first = NULL;
	qr_nodes agree = qr_nodes_of(core->config.node);
	struct dp_divergence divergence;
	qr_nodes differ = 0;

	if (dp_core_is_vacant(core, position))
		return QR_NOT_FOUND;
	*ret_divergence = (struct dp_divergence){0};
	for (uint32_t p = 0; p < core->peer_count && group->phase == DP_PHASE_RUNNING; p++) {
		const struct dp_compared *compared = &group->links[p].compared;
		qr_node node = core->peers[p].config.node;

		if (!qr_nodes_has(qr_configuration_members(&group->status->configuration), node))
			continue;
		if (compared->agrees)
			agree |= qr_nodes_of(node);
		if (!compared->differs)
			continue;
		differ |= qr_nodes_of(node);
		if (first == NULL || compared->with.other < first->with.other)
			first = compared;
	}
	if (first == NULL)
		return QR_OK;
	divergence = (struct dp_divergence){
		.nodes = name_diverged(core, group, first->differs_ns, differ, agree),
		.index = first->with.other,
		.offset = store_log_origin(group->log).offset,
		.exact = store_compare_is_exact(&first->with),
	};
	if (first->with.offset > divergence.offset)
		divergence.offset = first->with.offset;
	if (divergence.nodes != 0)
		*ret_divergence = divergence;
	return QR_OK;
}

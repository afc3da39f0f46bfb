/*
 * The judgement of a step, in the order in which a step comes about: what the event says, what the
 * medium is asked for, what follows for role and commit, what leaves.
 */
#include "tests/fuzz/raft_oracle.h"

#include "consensus/base/assert.h"
#include "tests/fuzz/fuzz.h"

#include <string.h>

FUZZ_UNSEEN_BEGIN

/* ---- what is known ---- */

/** Those that have the entry on stable media, as far as anybody said so. */
static qr_nodes holders(const struct oracle *oracle, qr_index index)
{
	qr_nodes nodes = oracle->durable >= index ? qr_nodes_of(oracle->self) : 0;

	for (unsigned node = 1; node <= QR_NODE_MAX; node++) {
		if (node != oracle->self && oracle->acked[node] >= index &&
		    !qr_nodes_has(oracle->forgetful, (qr_node)node))
			nodes |= qr_nodes_of((qr_node)node);
	}
	return nodes;
}

static bool is_above(const struct qr_position *one, qr_term term, qr_index index)
{
	return one->term > term || (one->term == term && one->index > index);
}

/** The acceptors that have promised with a log that is not above the own one. */
static qr_nodes promised_below(const struct oracle *oracle)
{
	qr_nodes nodes = 0;

	for (qr_nodes left = oracle->promised; left != 0;) {
		qr_node node = qr_nodes_take(&left);

		if (!is_above(&oracle->promises[node], oracle->terms[oracle->last], oracle->last))
			nodes |= qr_nodes_of(node);
	}
	return nodes;
}

static bool is_proposer(const struct oracle *oracle)
{
	return oracle->asked.configuration.rules.engine == QR_ENGINE_PAXOS;
}

/** A proposer copies only from an acceptor that has promised, and only once a quorum has. */
static bool may_adopt_from(const struct oracle *oracle, qr_node node)
{
	return is_proposer(oracle) && qr_nodes_has(oracle->promised, node) &&
	       members_can_elect(&oracle->asked.configuration,
				 oracle->promised | qr_nodes_of(oracle->self));
}

/** The event is a message of the leader, or of an acceptor whose log may be adopted. */
static bool is_from_source(const struct oracle *oracle, const struct qr_event *event,
			   const struct raft_group *after)
{
	const struct qr_message *message = event->message;

	if (event->kind != QR_EVENT_MESSAGE || message->term != after->state.term)
		return false;
	if (message->kind != QR_MESSAGE_APPEND && message->kind != QR_MESSAGE_SNAPSHOT)
		return message->kind == QR_MESSAGE_HEARTBEAT && message->from == after->leader;
	return message->supply ? after->leader == 0 && may_adopt_from(oracle, message->from)
			       : message->from == after->leader;
}

/* ---- lives ---- */

void oracle_init(struct oracle *oracle, const struct qr_configuration *configuration, qr_node self,
		 const struct qr_hard_state *state)
{
	memset(oracle, 0, offsetof(struct oracle, terms));
	oracle->terms[0] = 0;
	memset(&oracle->term_count, 0,
	       offsetof(struct oracle, members) - offsetof(struct oracle, term_count));
	members_init(&oracle->members, configuration);
	oracle->self = self;
	oracle->generation = 1;
	oracle->state_newest = state->generation;
	oracle->state_durable = state->generation;
	oracle->states[state->generation] =
		(struct oracle_state){.term = state->term, .vote = state->vote};
}

void oracle_add(struct oracle *oracle, qr_term term, const struct qr_configuration *configuration)
{
	oracle->terms[++oracle->last] = term;
	oracle->durable = oracle->last;
	if (configuration != NULL)
		members_append(&oracle->members, oracle->last, configuration);
}

void oracle_crash(struct oracle *oracle, qr_index last, uint64_t generation,
		  struct qr_recovered *ret_recovered)
{
	const struct oracle_state *state;

	if (generation < oracle->state_durable)
		generation = oracle->state_durable;
	if (generation > oracle->state_newest)
		generation = oracle->state_newest;
	state = &oracle->states[generation];
	if (last > oracle->last)
		last = oracle->last;
	if (last < oracle->durable)
		last = oracle->durable;
	/* The store writes no entry before the hard state that it needs. */
	while (last > oracle->durable && oracle->terms[last] > state->term)
		last--;
	members_crash(&oracle->members, last);
	oracle->last = last;
	oracle->durable = last;
	oracle->generation = 1;
	oracle->state_newest = generation;
	oracle->state_durable = generation;
	oracle->granted = 0;
	oracle->promised = 0;
	oracle->read_count = 0;
	*ret_recovered = (struct qr_recovered){
		.membership = *members_in_force(&oracle->members),
		.previous = *members_before(&oracle->members),
		.state = {.term = state->term, .vote = state->vote, .generation = generation},
		.last = last,
	};
}

bool oracle_has_room(const struct oracle *oracle)
{
	return oracle->last + 16 < ORACLE_LOG_MAX && oracle->state_newest + 4 < ORACLE_STATES_MAX;
}

static struct oracle_term *find_term(struct oracle *oracle, qr_term term)
{
	for (uint32_t i = 0; i < oracle->term_count; i++) {
		if (oracle->votes[i].term == term)
			return &oracle->votes[i];
	}
	if (oracle->term_count == ORACLE_TERMS_MAX)
		return NULL;
	oracle->votes[oracle->term_count] = (struct oracle_term){.term = term};
	return &oracle->votes[oracle->term_count++];
}

/* "Each server will vote for at most one candidate in a given term" (Raft §5.2). */
static void vote_leaves(struct oracle *oracle, const struct oracle_state *state)
{
	struct oracle_term *term = find_term(oracle, state->term);

	if (term == NULL)
		return;
	QR_ASSERT(term->vote == 0 || term->vote == state->vote);
	term->vote = state->vote;
}

/* ---- what the event says ---- */

static bool is_heard(const struct oracle *oracle, const struct qr_message *message)
{
	return message->to == oracle->self && message->from != oracle->self &&
	       message->from <= QR_NODE_MAX &&
	       qr_nodes_has(members_everybody(&oracle->members), message->from);
}

static void note_vote_reply(struct oracle *oracle, const struct raft_group *before,
			    const struct qr_message *message)
{
	bool pre = message->kind == QR_MESSAGE_PRE_VOTE_REPLY;

	if (message->reject || before->role != (pre ? QR_ROLE_PRE_CANDIDATE : QR_ROLE_CANDIDATE) ||
	    message->term != before->state.term + pre)
		return;
	oracle->granted |= qr_nodes_of(message->from);
}

static void note_promise(struct oracle *oracle, const struct raft_group *before,
			 const struct qr_message *message)
{
	if (message->reject || before->role != QR_ROLE_CANDIDATE ||
	    message->term != before->state.term || message->from > QR_NODE_MAX)
		return;
	if (!qr_nodes_has(oracle->promised, message->from) ||
	    is_above(&oracle->promises[message->from], message->log_term, message->index)) {
		oracle->promises[message->from] =
			(struct qr_position){.index = message->index, .term = message->log_term};
	}
	oracle->promised |= qr_nodes_of(message->from);
}

/** What it had is gone, with what it promised. */
static void forget(struct oracle *oracle, qr_node node)
{
	oracle->forgetful |= qr_nodes_of(node);
	oracle->acked[node] = 0;
}

/** Each loss has another round. */
static void note_recall(struct oracle *oracle, const struct raft_group *before,
			const struct qr_message *message)
{
	if (before->role != QR_ROLE_LEADER || oracle->recalled[message->from] == message->round ||
	    message->term > (qr_term)1 << 62) /* which is no term */
		return;
	oracle->recalled[message->from] = message->round;
	forget(oracle, message->from);
}

static void note_progress(struct oracle *oracle, const struct raft_group *before,
			  const struct qr_message *message)
{
	bool append = message->kind == QR_MESSAGE_APPEND_REPLY;
	qr_index matched = append ? message->hint_index : message->index;

	if (before->role != QR_ROLE_LEADER || message->term != before->state.term ||
	    message->index > oracle->last)
		return;
	if (append && message->reject ? message->hint_index > message->index
				      : message->index > matched || matched > oracle->last)
		return; /* no follower of this leader says so */
	if (!message->amnesia) {
		oracle->counted |= qr_nodes_has(oracle->forgetful, message->from);
		oracle->forgetful &= ~qr_nodes_of(message->from);
	} else if (!qr_nodes_has(oracle->forgetful, message->from) ||
		   (!message->reject && message->index < oracle->acked[message->from])) {
		forget(oracle, message->from);
	}
	if (!message->amnesia && message->round <= before->round &&
	    message->round > oracle->answered[message->from])
		oracle->answered[message->from] = message->round;
	if (!(append && message->reject) && message->index > oracle->acked[message->from]) {
		oracle->acked[message->from] = message->index;
		oracle->counted = true;
	}
}

static void note_message(struct oracle *oracle, const struct raft_group *before,
			 const struct qr_message *message)
{
	if (message->kind == QR_MESSAGE_PROMISE)
		note_promise(oracle, before, message);
	if (!is_heard(oracle, message))
		return;
	if (message->kind == QR_MESSAGE_VOTE_REPLY || message->kind == QR_MESSAGE_PRE_VOTE_REPLY)
		note_vote_reply(oracle, before, message);
	if (message->kind == QR_MESSAGE_APPEND_REPLY || message->kind == QR_MESSAGE_HEARTBEAT_REPLY)
		note_progress(oracle, before, message);
	if (message->kind == QR_MESSAGE_RECALL)
		note_recall(oracle, before, message);
}

static void note_durable(struct oracle *oracle, const struct qr_position *position)
{
	if (position->generation != oracle->generation || position->index > oracle->last ||
	    position->term != oracle->terms[position->index])
		return; /* of what was cut off, or of nothing */
	if (position->index > oracle->durable) {
		oracle->durable = position->index;
		oracle->counted = true;
	}
}

static void note_state_durable(struct oracle *oracle, uint64_t generation)
{
	if (generation > oracle->state_newest)
		return;
	while (oracle->state_durable < generation) {
		const struct oracle_state *state = &oracle->states[++oracle->state_durable];

		if (state->told)
			vote_leaves(oracle, state);
	}
}

static void note_event(struct oracle *oracle, const struct raft_group *before,
		       const struct qr_event *event)
{
	oracle->counted = false;
	switch (event->kind) {
	case QR_EVENT_MESSAGE:
		note_message(oracle, before, event->message);
		break;
	case QR_EVENT_ENTRIES_DURABLE:
		note_durable(oracle, &event->position);
		break;
	case QR_EVENT_STATE_DURABLE:
		note_state_durable(oracle, event->state_generation);
		break;
	case QR_EVENT_READ:
		oracle->reads[oracle->read_count++] = (struct oracle_read){
			.context = event->context,
			.round = before->round + 1,
			.commit = before->commit,
		};
		break;
	case QR_EVENT_TICK:
	case QR_EVENT_PROPOSE:
	case QR_EVENT_COMMITTED:
	case QR_EVENT_TRANSFER:
	case QR_EVENT_STORAGE_FAILED:
	case QR_EVENT_PEER_GONE:
	case QR_EVENT_ABSTAIN:
	case QR_EVENT_GIVE_UP:
		break;
	}
}

/* ---- the medium ---- */

static void judge_state(struct oracle *oracle, const struct raft_group *after,
			const struct qr_effects *effects)
{
	uint64_t generation = after->state.generation;

	QR_ASSERT(effects->save_state == (generation != oracle->state_newest));
	if (!effects->save_state)
		return;
	QR_ASSERT(generation > oracle->state_newest && generation <= oracle->state_newest + 2);
	QR_ASSERT(effects->state.generation == generation);
	QR_ASSERT(effects->state.term == after->state.term);
	QR_ASSERT(effects->state.vote == after->state.vote);
	QR_ASSERT(after->state.term >= oracle->states[oracle->state_newest].term);
	while (oracle->state_newest < generation) {
		bool newest = ++oracle->state_newest == generation;

		oracle->states[oracle->state_newest] = (struct oracle_state){
			.term = after->state.term, .vote = newest ? after->state.vote : 0};
	}
}

/* A leader's own: one step of a change, and the one before is committed (thesis §4.1, §4.3). */
static void append_proposal(struct oracle *oracle, const struct qr_event *event,
			    const struct raft_group *after)
{
	const struct qr_membership *force = members_in_force(&oracle->members);
	qr_index index = ++oracle->last;

	oracle->terms[index] = after->state.term;
	if (event->propose.kind != QR_ENTRY_CONFIGURATION)
		return;
	QR_ASSERT(force->index <= after->commit);
	QR_ASSERT(oracle->terms[after->commit] == after->state.term);
	QR_ASSERT(members_may_follow(&force->configuration, event->propose.configuration));
	members_append(&oracle->members, index, event->propose.configuration);
}

static void append(struct oracle *oracle, const struct qr_event *event,
		   const struct raft_group *after)
{
	const struct qr_message *message = event->message;
	const struct qr_entry *entry;
	qr_index index;

	if (event->kind == QR_EVENT_PROPOSE) {
		append_proposal(oracle, event, after);
		return;
	}
	index = ++oracle->last;
	QR_ASSERT(event->kind == QR_EVENT_MESSAGE && message->kind == QR_MESSAGE_APPEND);
	QR_ASSERT(index > message->index && index <= message->last);
	entry = &message->entries[index - message->index - 1];
	QR_ASSERT(is_from_source(oracle, event, after));
	QR_ASSERT(!message->supply ||
		  (entry->term < after->state.term &&
		   members_in_force(&oracle->members)->configuration.rules.engine ==
			   QR_ENGINE_PAXOS));
	oracle->terms[index] = entry->term;
	if (entry->kind == QR_ENTRY_CONFIGURATION) {
		QR_ASSERT(entry->configuration != NULL && members_are_valid(entry->configuration));
		members_append(&oracle->members, index, entry->configuration);
	}
}

static void judge_log(struct oracle *oracle, const struct raft_group *before,
		      const struct qr_event *event, const struct raft_group *after,
		      const struct qr_effects *effects)
{
	QR_ASSERT(effects->truncated == (after->generation != before->generation));
	if (effects->truncated) {
		QR_ASSERT(is_from_source(oracle, event, after));
		QR_ASSERT(effects->truncate_to >= before->commit);
		QR_ASSERT(effects->truncate_to < oracle->last);
		QR_ASSERT(effects->generation == oracle->generation + 1);
		oracle->generation = effects->generation;
		oracle->last = effects->truncate_to;
		members_truncate(&oracle->members, oracle->last);
		if (oracle->durable > oracle->last)
			oracle->durable = oracle->last;
	}
	if (effects->appended) {
		QR_ASSERT(effects->write_first == oracle->last + 1);
		QR_ASSERT(effects->generation == oracle->generation);
		while (oracle->last < effects->write_last) {
			append(oracle, event, after);
			QR_ASSERT(oracle->terms[oracle->last] >= oracle->terms[oracle->last - 1]);
		}
	}
	QR_ASSERT(after->last == oracle->last);
	QR_ASSERT(after->durable.index == oracle->durable);
	QR_ASSERT(after->generation == oracle->generation);
	QR_ASSERT(raft_term_at(after, after->last) == oracle->terms[oracle->last]);
}

/* ---- configurations ---- */

/* One that left is told nothing, and when it comes back nothing is known of it. */
static void forget_strangers(struct oracle *oracle)
{
	qr_nodes everybody = members_everybody(&oracle->members);

	oracle->forgetful &= everybody;
	for (unsigned node = 1; node <= QR_NODE_MAX; node++) {
		if (qr_nodes_has(everybody, (qr_node)node))
			continue;
		oracle->acked[node] = 0;
		oracle->answered[node] = 0;
		oracle->recalled[node] = 0;
	}
}

/* A leader follows all other members and nobody else. */
static void judge_followers(const struct oracle *oracle, const struct raft_group *after)
{
	qr_nodes nodes = 0;

	for (uint32_t i = 0; i < after->progress_count; i++) {
		QR_ASSERT(!qr_nodes_has(nodes, after->progress[i].node));
		nodes |= qr_nodes_of(after->progress[i].node);
	}
	QR_ASSERT(nodes == (members_everybody(&oracle->members) & ~qr_nodes_of(oracle->self)));
}

/*
 * The next change waits for the one before and for an entry of the leader's term. Then a joint
 * configuration is left, and a leader that is no voter of what came of it hands over.
 */
static void judge_change(const struct oracle *oracle, const struct raft_group *after,
			 const struct qr_effects *effects)
{
	const struct qr_membership *force = members_in_force(&oracle->members);
	bool joint = force->configuration.voters_outgoing != 0;
	bool settled = after->role == QR_ROLE_LEADER && force->index <= after->commit &&
		       oracle->terms[after->commit] == after->state.term;

	QR_ASSERT(raft_can_change(after) == (settled && after->transfer_to == 0));
	QR_ASSERT(effects->wants_leave == (joint && raft_can_change(after)));
	if (settled && !joint && !qr_nodes_has(members_voters(&oracle->members), oracle->self))
		QR_ASSERT(after->transfer_to != 0);
	if (after->transfer_to != 0)
		QR_ASSERT(qr_nodes_has(force->configuration.voters, after->transfer_to));
}

static void judge_membership(struct oracle *oracle, const struct raft_group *after,
			     const struct qr_effects *effects)
{
	const struct qr_membership *force = members_in_force(&oracle->members);

	QR_ASSERT(after->configuration_index == force->index);
	QR_ASSERT(after->configuration.voters == force->configuration.voters);
	QR_ASSERT(after->configuration.voters_outgoing == force->configuration.voters_outgoing);
	QR_ASSERT(after->configuration.learners == force->configuration.learners);
	QR_ASSERT(memcmp(&after->configuration.rules, &force->configuration.rules,
			 sizeof(struct qr_rules)) == 0);
	if (after->role == QR_ROLE_LEADER)
		judge_followers(oracle, after);
	judge_change(oracle, after, effects);
}

/* ---- roles ---- */

/* Who may stand does when its time has come, and nobody else. */
static void judge_standing(const struct oracle *oracle, const struct raft_group *before,
			   const struct qr_event *event, const struct raft_group *after)
{
	bool stands = after->role == QR_ROLE_PRE_CANDIDATE || after->role == QR_ROLE_CANDIDATE;
	bool may = members_may_stand(&oracle->members, after->commit, oracle->self) &&
		   !after->state.amnesia && after->now_ns >= after->abstains_until_ns;
	bool timed_out = event->kind == QR_EVENT_TICK && before->role != QR_ROLE_LEADER &&
			 after->now_ns >= before->election_at_ns;

	QR_ASSERT(may || !stands);
	if (timed_out && may && oracle->durable == oracle->last &&
	    before->state.term < (qr_term)1 << 62)
		QR_ASSERT(stands);
}

/* Who stands asks all voters of both halves. */
static void judge_asked(const struct oracle *oracle, const struct raft_group *before,
			const struct raft_group *after, const struct qr_effects *effects)
{
	bool pre = after->role == QR_ROLE_PRE_CANDIDATE;
	enum qr_message_kind kind =
		members_in_force(&oracle->members)->configuration.rules.engine == QR_ENGINE_PAXOS
			? QR_MESSAGE_PREPARE
			: QR_MESSAGE_VOTE;
	qr_nodes nodes = qr_nodes_of(oracle->self);

	if ((!pre && after->role != QR_ROLE_CANDIDATE) ||
	    (after->role == before->role && after->state.term == before->state.term))
		return;
	for (uint32_t i = 0; i < effects->message_count; i++) {
		if (effects->messages[i].kind == (pre ? QR_MESSAGE_PRE_VOTE : kind))
			nodes |= qr_nodes_of(effects->messages[i].to);
	}
	QR_ASSERT((members_voters(&oracle->members) & ~nodes) == 0);
}

static void judge_election(struct oracle *oracle, const struct raft_group *before,
			   const struct qr_event *event, const struct raft_group *after)
{
	const struct oracle_state *stable = &oracle->states[oracle->state_durable];
	const struct qr_membership *force = members_in_force(&oracle->members);
	qr_nodes self = qr_nodes_of(oracle->self);
	struct oracle_term *term;

	if (after->role == before->role && after->state.term == before->state.term)
		return;
	if (after->role == QR_ROLE_CANDIDATE && event->kind == QR_EVENT_MESSAGE &&
	    event->message->kind == QR_MESSAGE_TIMEOUT_NOW) {
		QR_ASSERT(event->message->from == before->leader && before->leader != 0);
	} else if (after->role == QR_ROLE_CANDIDATE) {
		QR_ASSERT(members_can_elect(&force->configuration, oracle->granted | self));
	}
	if (after->role == QR_ROLE_LEADER) {
		qr_nodes supporters =
			is_proposer(oracle) ? promised_below(oracle) : oracle->granted;

		QR_ASSERT(stable->term == after->state.term && stable->vote == oracle->self);
		QR_ASSERT(force->index == oracle->asked.index);
		QR_ASSERT(members_can_elect(&force->configuration, supporters | self));
		/* A term is led in one life only: no (index, term) is ever used twice. */
		term = find_term(oracle, after->state.term);
		QR_ASSERT(term == NULL || !term->led);
		if (term != NULL)
			term->led = true;
		memset(oracle->acked, 0, sizeof(oracle->acked));
		memset(oracle->answered, 0, sizeof(oracle->answered));
		memset(oracle->recalled, 0, sizeof(oracle->recalled));
		oracle->forgetful = 0;
	}
	oracle->granted = 0;
}

/** The highest entry that a quorum has. */
static qr_index quorum_index(const struct oracle *oracle)
{
	qr_index best = 0;

	for (unsigned node = 1; node <= QR_NODE_MAX; node++) {
		qr_index index = node == oracle->self ? oracle->durable : oracle->acked[node];

		if (index > best && members_can_commit(&oracle->members, holders(oracle, index)))
			best = index;
	}
	return best;
}

/* Raft §5.3, §5.4.2: exactly what a quorum has, if it is of the leader's own term. */
static void judge_leader_commit(const struct oracle *oracle, const struct raft_group *before,
				const struct raft_group *after)
{
	qr_index index = quorum_index(oracle);

	/* Another configuration alone commits nothing: its own entry has yet to be. */
	if (!oracle->counted || index <= before->commit ||
	    oracle->terms[index] != after->state.term)
		index = before->commit;
	QR_ASSERT(after->commit == index);
	for (uint32_t i = 0; i < after->progress_count; i++)
		QR_ASSERT(after->progress[i].match == oracle->acked[after->progress[i].node]);
}

/* Log Matching (Raft §5.3): exactly if the very entry is here. */
static void judge_told(const struct oracle *oracle, const struct raft_group *before,
		       const struct qr_position *told, const struct raft_group *after)
{
	qr_index commit = before->commit;

	if (told->term != 0 && told->index > commit && told->index <= oracle->last &&
	    oracle->terms[told->index] == told->term && raft_term_at(before, told->index) != 0)
		commit = told->index;
	QR_ASSERT(after->commit == commit);
	QR_ASSERT(after->matched == (before->matched > commit ? before->matched : commit));
}

/* A follower learns of the match and of the commit from its source, and no more than it says. */
static void judge_follower(const struct oracle *oracle, const struct raft_group *before,
			   const struct qr_event *event, const struct raft_group *after)
{
	const struct qr_message *message = event->message;
	qr_index floor = after->state.term == before->state.term ? before->matched : before->commit;

	if (after->commit != before->commit)
		QR_ASSERT(is_from_source(oracle, event, after) && after->commit <= message->commit);
	if (after->matched > floor) {
		QR_ASSERT(is_from_source(oracle, event, after));
		QR_ASSERT(message->kind == QR_MESSAGE_APPEND ||
			  message->kind == QR_MESSAGE_SNAPSHOT);
		QR_ASSERT(after->matched <=
			  (message->kind == QR_MESSAGE_APPEND ? message->last : message->index));
	}
}

static void judge_commit(const struct oracle *oracle, const struct raft_group *before,
			 const struct qr_event *event, const struct raft_group *after,
			 const struct qr_effects *effects)
{
	QR_ASSERT(effects->commit_moved == (after->commit != before->commit));
	if (effects->commit_moved)
		QR_ASSERT(effects->commit == after->commit && after->commit <= oracle->last);
	if (before->role == QR_ROLE_LEADER && after->role == QR_ROLE_LEADER) {
		judge_leader_commit(oracle, before, after);
	} else if (after->role == QR_ROLE_LEADER) {
		QR_ASSERT(after->commit == before->commit);
	} else if (event->kind == QR_EVENT_COMMITTED) {
		judge_told(oracle, before, &event->position, after);
	} else {
		judge_follower(oracle, before, event, after);
	}
}

/* ---- reads ---- */

/* Thesis §6.4: confirmed by a quorum in a round that began after the read came. */
static void judge_read(const struct oracle *oracle, const struct oracle_read *read,
		       const struct raft_group *after, const struct qr_read_done *done)
{
	qr_nodes nodes = qr_nodes_of(oracle->self);

	if (done->failed)
		return;
	for (unsigned node = 1; node <= QR_NODE_MAX; node++) {
		if (oracle->answered[node] >= read->round)
			nodes |= qr_nodes_of((qr_node)node);
	}
	QR_ASSERT(after->role == QR_ROLE_LEADER);
	QR_ASSERT(members_can_commit(&oracle->members, nodes));
	QR_ASSERT(done->index >= read->commit);
	QR_ASSERT(after->commit >= after->term_start);
}

static void judge_reads(struct oracle *oracle, const struct raft_group *after,
			const struct qr_effects *effects)
{
	for (uint32_t i = 0; i < effects->read_count; i++) {
		const struct qr_read_done *done = &effects->reads[i];
		uint32_t at = 0;

		while (at < oracle->read_count && oracle->reads[at].context != done->context)
			at++;
		QR_ASSERT(at < oracle->read_count);
		judge_read(oracle, &oracle->reads[at], after, done);
		oracle->reads[at] = oracle->reads[--oracle->read_count];
	}
	QR_ASSERT(oracle->read_count == after->read_count);
}

/* ---- messages ---- */

static void judge_replication(const struct oracle *oracle, const struct raft_group *after,
			      const struct qr_message *message)
{
	/* Where the log begins; and nothing is sent that is not in it. */
	if (message->kind == QR_MESSAGE_SNAPSHOT) {
		QR_ASSERT(message->index == after->floor && message->index <= after->commit);
		QR_ASSERT(message->log_term == after->floor_term && message->log_term != 0);
		QR_ASSERT(message->supply || oracle->acked[message->to] < after->floor);
	}
	if (message->kind == QR_MESSAGE_APPEND) {
		QR_ASSERT(message->last == message->index || message->index >= after->floor);
		QR_ASSERT(message->index <= message->last && message->last <= oracle->last);
		QR_ASSERT(message->log_term == raft_term_at(after, message->index));
		QR_ASSERT(message->commit <= after->commit);
		QR_ASSERT(message->last == message->index || message->last == oracle->last);
	} else if (message->kind == QR_MESSAGE_HEARTBEAT) {
		QR_ASSERT(message->commit <= after->commit);
		QR_ASSERT(message->commit <= oracle->acked[message->to]);
	} else if (message->kind == QR_MESSAGE_TIMEOUT_NOW) {
		QR_ASSERT(oracle->acked[message->to] == oracle->last);
	} else if (message->kind == QR_MESSAGE_PROMISE && !message->reject) {
		QR_ASSERT(message->index == oracle->last && !after->state.amnesia);
		QR_ASSERT(message->log_term == oracle->terms[oracle->last]);
	}
}

/** What a replica says that it has must be on its medium when it says so. */
static void judge_acknowledgement(const struct oracle *oracle, const struct raft_group *after,
				  const struct qr_message *message)
{
	const struct qr_position *position = &message->requires.position;
	/* The replica forgets what matched its source after it has told that source. */
	bool has_ended_adoption = message->to != after->leader &&
				  may_adopt_from(oracle, message->to) &&
				  after->proposer.source.acceptor == 0;

	QR_ASSERT(message->index == position->index);
	QR_ASSERT(message->index <= oracle->durable);
	QR_ASSERT(message->index <= after->matched || has_ended_adoption);
	QR_ASSERT(message->index == 0 || position->generation == oracle->generation);
	if (message->kind == QR_MESSAGE_APPEND_REPLY) {
		QR_ASSERT(message->hint_index >= message->index);
		QR_ASSERT(message->hint_index <= oracle->last);
	}
}

/** Term and vote on which a message depends: it names a generation that has them. */
static void judge_requirement(struct oracle *oracle, const struct qr_message *message)
{
	uint64_t generation = message->requires.state_generation;
	struct oracle_state *state = &oracle->states[generation];
	bool stable = generation <= oracle->state_durable;
	bool asks = message->kind == QR_MESSAGE_VOTE || message->kind == QR_MESSAGE_PREPARE;

	QR_ASSERT(generation != 0 && generation <= oracle->state_newest);
	switch (message->kind) {
	case QR_MESSAGE_PRE_VOTE:
		QR_ASSERT(message->term == state->term + 1);
		break;
	case QR_MESSAGE_PRE_VOTE_REPLY:
		QR_ASSERT(message->reject ? message->term == state->term
					  : message->term > state->term);
		break;
	case QR_MESSAGE_VOTE:
	case QR_MESSAGE_VOTE_REPLY:
	case QR_MESSAGE_PREPARE:
	case QR_MESSAGE_PROMISE:
		QR_ASSERT(message->term == state->term);
		if (message->reject)
			break;
		QR_ASSERT(state->vote == (asks ? oracle->self : message->to));
		state->told = true;
		if (stable)
			vote_leaves(oracle, state);
		break;
	case QR_MESSAGE_APPEND_REPLY:
	case QR_MESSAGE_HEARTBEAT_REPLY:
		QR_ASSERT(message->term == state->term);
		break;
	case QR_MESSAGE_RECALL:
	case QR_MESSAGE_RECALL_REPLY:
		QR_ASSERT(message->term == state->term);
		break;
	case QR_MESSAGE_APPEND:
	case QR_MESSAGE_HEARTBEAT:
	case QR_MESSAGE_TIMEOUT_NOW:
	case QR_MESSAGE_SNAPSHOT:
	case QR_MESSAGE_ADOPT:
		QR_ASSERT(message->term == state->term);
		QR_ASSERT(stable && state->vote == (message->supply ? message->to : oracle->self));
		break;
	}
}

/** Raft §7: only a follower of the one who says so wants what it has not, nor has committed. */
static void judge_snapshot(const struct oracle *oracle, const struct qr_event *event,
			   const struct raft_group *after, const struct qr_effects *effects)
{
	if (!effects->wants_snapshot)
		return;
	QR_ASSERT(is_from_source(oracle, event, after));
	QR_ASSERT(after->role == QR_ROLE_FOLLOWER || event->message->supply);
	QR_ASSERT(event->message->kind == QR_MESSAGE_SNAPSHOT);
	QR_ASSERT(effects->snapshot_index == event->message->index &&
		  effects->snapshot_term == event->message->log_term);
	QR_ASSERT(effects->snapshot_index > after->commit &&
		  effects->snapshot_term <= after->state.term);
	QR_ASSERT(raft_term_at(after, effects->snapshot_index) != effects->snapshot_term);
}

/** A supply begins with an ADOPT that names the very log, and that log then stands still. */
static void judge_supply(const struct oracle *oracle, const struct raft_group *before,
			 const struct qr_event *event, const struct raft_group *after)
{
	if (after->role == QR_ROLE_LEADER || after->progress_count == 0)
		return;
	QR_ASSERT(after->last == before->last && after->generation == before->generation);
	QR_ASSERT(after->state.term == before->state.term && !after->state.amnesia);
	if (before->progress_count != 0)
		return;
	QR_ASSERT(event->kind == QR_EVENT_MESSAGE && event->message->kind == QR_MESSAGE_ADOPT);
	QR_ASSERT(event->message->index == oracle->last);
	QR_ASSERT(event->message->log_term == oracle->terms[oracle->last]);
}

/* An answer goes to who asked, member or not; all else to those whom the configuration names. */
static bool may_be_told(const struct oracle *oracle, const struct qr_event *event,
			const struct raft_group *after, const struct qr_message *message)
{
	const struct qr_configuration *before = &members_before(&oracle->members)->configuration;

	switch (message->kind) {
	case QR_MESSAGE_PRE_VOTE:
	case QR_MESSAGE_VOTE:
	case QR_MESSAGE_PREPARE:
		return qr_nodes_has(members_voters(&oracle->members), message->to);
	case QR_MESSAGE_ADOPT:
		return may_adopt_from(oracle, message->to);
	case QR_MESSAGE_RECALL:
		/* While the latest is not committed, also those of the one before it. */
		return qr_nodes_has(members_voters(&oracle->members) | before->voters |
					    before->voters_outgoing,
				    message->to);
	case QR_MESSAGE_APPEND:
	case QR_MESSAGE_HEARTBEAT:
	case QR_MESSAGE_SNAPSHOT:
		if (message->supply)
			return message->to == after->state.vote;
		return after->role == QR_ROLE_LEADER &&
		       qr_nodes_has(members_everybody(&oracle->members), message->to);
	case QR_MESSAGE_TIMEOUT_NOW:
		return qr_nodes_has(members_in_force(&oracle->members)->configuration.voters,
				    message->to);
	case QR_MESSAGE_PRE_VOTE_REPLY:
	case QR_MESSAGE_VOTE_REPLY:
	case QR_MESSAGE_APPEND_REPLY:
	case QR_MESSAGE_HEARTBEAT_REPLY:
	case QR_MESSAGE_RECALL_REPLY:
	case QR_MESSAGE_PROMISE:
		break;
	}
	if (event->kind == QR_EVENT_MESSAGE)
		return message->to == event->message->from;
	return message->to == after->leader || may_adopt_from(oracle, message->to);
}

static void judge_messages(struct oracle *oracle, const struct qr_event *event,
			   const struct raft_group *after, const struct qr_effects *effects)
{
	for (uint32_t i = 0; i < effects->message_count; i++) {
		const struct qr_message *message = &effects->messages[i];
		bool replies = message->kind == QR_MESSAGE_APPEND_REPLY ||
			       message->kind == QR_MESSAGE_HEARTBEAT_REPLY;

		QR_ASSERT(message->from == oracle->self && message->to != oracle->self);
		QR_ASSERT(may_be_told(oracle, event, after, message));
		judge_requirement(oracle, message);
		judge_replication(oracle, after, message);
		if (replies && !message->reject)
			judge_acknowledgement(oracle, after, message);
	}
}

void oracle_judge(struct oracle *oracle, const struct raft_group *before,
		  const struct qr_event *event, const struct raft_group *after,
		  const struct qr_effects *effects)
{
	if (before->failed) {
		/* As good as dead to the others. */
		QR_ASSERT(effects->message_count == 0 && !effects->save_state);
		QR_ASSERT(!effects->appended && !effects->truncated && !effects->commit_moved);
		QR_ASSERT(effects->read_count == (event->kind == QR_EVENT_READ));
		return;
	}
	note_event(oracle, before, event);
	judge_state(oracle, after, effects);
	judge_log(oracle, before, event, after, effects);
	if (effects->appended && after->role == QR_ROLE_LEADER)
		forget_strangers(oracle);
	judge_standing(oracle, before, event, after);
	judge_asked(oracle, before, after, effects);
	judge_election(oracle, before, event, after);
	judge_membership(oracle, after, effects);
	judge_commit(oracle, before, event, after, effects);
	judge_reads(oracle, after, effects);
	judge_messages(oracle, event, after, effects);
	judge_supply(oracle, before, event, after);
	judge_snapshot(oracle, event, after, effects);
	QR_ASSERT(effects->wants_noop ==
		  (after->role == QR_ROLE_LEADER && before->role != QR_ROLE_LEADER));
	if (after->role == QR_ROLE_CANDIDATE && after->state.term != before->state.term) {
		oracle->asked = *members_in_force(&oracle->members);
		oracle->promised = 0;
	}
}

FUZZ_UNSEEN_END

/*
 * A member of a consumer group (member.h).
 *
 * Each claim has at most one question under way, and every answer is the committed cursor. The
 * member compares that cursor with what it wants, and asks again if they differ. So it needs to
 * know neither whether a write was made, nor by which of its repeated datagrams.
 *
 * Invariants: a claim keeps the cursor's offset, and only a holder moves the offset, forwards.
 * A crash loses the marks that are not committed; the next holder processes those records again.
 */
#include "dataplane/client/protocol/member.h"

#include "dataplane/client/protocol/internal.h"

#define QUESTIONS_MAX 64u /* at once, which leaves the client room for others */
#define RETRY_NS 1000000u
#define BEAT_MAX_NS 500000000u
#define MARGIN_DIVISOR 8u /* a lease lapses early by this part, for drift and scheduling */
#define REFRESH_NS ((qr_ns)24 * 3600 * 1000000000) /* or a full partition may drop the cursor */

static qr_ns lease_ns(const struct dp_member *member)
{
	return (qr_ns)member->config.lease_ms * QR_MS;
}

static void set_state(struct dp_partition_claim *claim, enum dp_claim_state state)
{
	struct dp_member *member = claim->member;

	claim->state = state;
	claim->changed_ns = member->client->now_ns;
	member->changes++;
	member->due_ns = 0;
	if (state == DP_CLAIM_NONE)
		member->beat_at_ns = 0; /* another member may be waiting for the partition */
}

static void fail(struct dp_member *member, const struct dp_partition_claim *claim,
		 enum qr_error error)
{
	if (member->error != QR_OK)
		return;
	member->error = error;
	member->error_partition = (uint32_t)(claim - member->claims);
}

/** The partition may have moved, and a question begins only at a known replica. */
static void note_leader(struct dp_partition_claim *claim, qr_node leader)
{
	claim->leader = leader;
	claim->replicas |= qr_nodes_of(leader);
}

static struct dp_question question_for(const struct dp_partition_claim *claim,
				       dp_answer_fn on_answer, void *context)
{
	return (struct dp_question){.group = claim->group,
				    .replicas = claim->replicas,
				    .node = claim->leader,
				    .timeout_ns = claim->member->config.timeout_ns,
				    .on_answer = on_answer,
				    .context = context};
}

/* ---- cursors ---- */

/** The member wants the partition, and has read its cursor or tried to write it. */
static void continue_claim(struct dp_partition_claim *claim, const struct qr_cursor *cursor)
{
	const struct dp_member *member = claim->member;
	uint32_t partition = (uint32_t)(claim - member->claims);
	bool is_added = partition >= member->first_added ||
			(member->group_existed && partition >= member->config.original_partitions);
	uint64_t since_ns = is_added ? 0 : member->config.since_ns;

	claim->committed = cursor->offset;
	if (cursor->member == member->id) {
		claim->mark = claim->due = cursor->offset;
		claim->tenure++;
		set_state(claim, DP_CLAIM_HELD);
		return;
	}
	claim->is_new = cursor->name[0] == '\0';
	claim->lacks_offset = claim->is_new && since_ns != 0 &&
			      !(since_ns == DP_TIME_END && member->config.uncommitted);
	if (claim->is_new)
		claim->committed = since_ns == 0 ? claim->start : claim->end;
}

static void take_cursor(struct dp_partition_claim *claim, const struct wire_cursor_reply *reply)
{
	struct dp_member *member = claim->member;
	const struct qr_cursor *cursor = &reply->cursor;

	if (reply->applied < claim->seen)
		return; /* from a deposed leader */
	claim->seen = reply->applied;
	claim->start = reply->start;
	claim->end = reply->end;
	if (claim->state == DP_CLAIM_WANTED) {
		continue_claim(claim, cursor);
	} else if (cursor->member != member->id) {
		member->has_lost |=
			claim->mark >
			(claim->state == DP_CLAIM_RELEASING ? cursor->offset : claim->committed);
		set_state(claim, DP_CLAIM_NONE);
	} else {
		claim->committed = cursor->offset;
		if (claim->state == DP_CLAIM_HELD)
			claim->changed_ns = member->client->now_ns;
	}
}

static void on_cursor(void *context, const struct dp_answer *answer)
{
	struct dp_partition_claim *claim = context;
	struct dp_member *member = claim->member;

	QR_ASSERT(claim->is_asked);
	QR_ASSERT(member->questions != 0);
	claim->is_asked = false;
	member->questions--;
	member->due_ns = 0;
	member->lacks_space = answer->error == QR_NO_SPACE;
	if (answer->error == QR_OK && answer->type == WIRE_RECORDS) {
		claim->committed = answer->found.offset;
		claim->lacks_offset = false;
	} else if (answer->error == QR_OK) {
		note_leader(claim, answer->from);
		take_cursor(claim, &answer->cursor);
	} else if (answer->error == QR_OUT_OF_RANGE) {
		claim->leader = 0; /* a deposed leader lacks records that another replica served */
	} else if (!member->lacks_space || !dp_claim_is_held(claim)) {
		fail(member, claim, answer->error);
	}
}

static bool wants_question(const struct dp_partition_claim *claim, qr_ns now_ns)
{
	if (!dp_claim_is_held(claim))
		return claim->state != DP_CLAIM_NONE;
	return claim->seen == 0 || claim->due > claim->committed ||
	       now_ns >= claim->changed_ns + REFRESH_NS;
}

static enum qr_error ask_cursor(struct dp_partition_claim *claim)
{
	const struct dp_member *member = claim->member;
	struct dp_question question = question_for(claim, on_cursor, claim);
	struct wire_cursor request = {
		.op = claim->seen != 0 ? WIRE_CURSOR_SET : WIRE_CURSOR_GET,
		.seen = claim->seen,
		.offset = claim->committed,
		.member = claim->state != DP_CLAIM_RELEASING ? member->id : 0,
	};

	QR_ASSERT(claim->state != DP_CLAIM_NONE);
	QR_ASSERT(member->questions < QUESTIONS_MAX);
	question.time_ns = member->config.since_ns;
	if (claim->state == DP_CLAIM_WANTED && claim->lacks_offset)
		return dp_client_ask_time(member->client, &question);
	if (claim->state != DP_CLAIM_WANTED && claim->mark > claim->committed)
		request.offset = claim->mark;
	memcpy(request.name, member->config.name, sizeof(request.name));
	return dp_client_ask_cursor(member->client, &question, &request);
}

/** Bring a claim's state in line with the assignment. */
static void follow_assignment(struct dp_partition_claim *claim, qr_ns now_ns)
{
	struct dp_member *member = claim->member;
	uint32_t partition = (uint32_t)(claim - member->claims);
	bool is_granted = wire_share_has(&member->assignment.granted, partition) &&
			  now_ns < member->lease_until_ns && !member->is_leaving;

	if (claim->state == DP_CLAIM_NONE && is_granted) {
		claim->seen = 0;
		claim->lacks_offset = claim->is_new = false;
		set_state(claim, DP_CLAIM_WANTED);
	} else if (claim->state == DP_CLAIM_WANTED && !is_granted && !claim->is_asked) {
		set_state(claim, DP_CLAIM_NONE);
	} else if (dp_claim_is_held(claim) && member->is_leaving) {
		set_state(claim, DP_CLAIM_RELEASING);
	} else if (claim->state == DP_CLAIM_HELD && claim->seen != 0 &&
		   !wire_share_has(&member->assignment.granted, partition)) {
		set_state(claim, DP_CLAIM_REVOKED);
	} else if (claim->state == DP_CLAIM_REVOKED &&
		   now_ns >= claim->changed_ns + lease_ns(member)) {
		dp_member_release(member, partition); /* the owner is stuck */
	}
}

/* ---- heartbeats ---- */

static void on_assignment(void *context, const struct dp_answer *answer)
{
	struct dp_member *member = context;

	QR_ASSERT(member->is_beating);
	member->is_beating = false;
	member->due_ns = 0;
	if (answer->error != QR_OK) {
		fail(member, &member->claims[0], answer->error);
		return;
	}
	note_leader(&member->claims[0], answer->from);
	member->has_left = member->says_goodbye;
	if (member->client->now_ns >= member->lease_until_ns) {
		for (uint32_t p = 0; p < member->partitions; p++) {
			struct dp_partition_claim *claim = &member->claims[p];

			if (dp_claim_is_held(claim)) {
				claim->seen = 0;
				member->unchecked++;
			}
		}
	}
	member->assignment = answer->assignment;
	member->lease_until_ns = member->beat_ns + lease_ns(member);
	member->changes++;
}

static enum qr_error beat(struct dp_member *member, const struct wire_share *held, bool leaves,
			  qr_ns now_ns)
{
	struct dp_question question = question_for(&member->claims[0], on_assignment, member);
	struct wire_heartbeat heartbeat = {.member = member->id,
					   .lease_ms = leaves ? 0 : member->config.lease_ms,
					   .partitions = (uint16_t)member->partitions,
					   .held = *held};
	enum qr_error error;

	memcpy(heartbeat.name, member->config.name, sizeof(heartbeat.name));
	error = dp_client_ask_heartbeat(member->client, &question, &heartbeat);
	if (error != QR_OK)
		return error;
	member->is_beating = true;
	member->says_goodbye = leaves;
	member->nudges = member->client->nudges;
	member->beat_ns = now_ns;
	member->beat_at_ns = now_ns + qr_earlier(lease_ns(member) / 4, BEAT_MAX_NS);
	return QR_OK;
}

/* ---- before the first heartbeat ---- */

/** True if the start of an added partition depends on whether the group exists already. */
static bool must_look(const struct dp_member *member)
{
	return !member->has_looked && member->config.since_ns != 0 &&
	       member->config.original_partitions != 0 &&
	       member->config.original_partitions < member->first_added;
}

static void on_look(void *context, const struct dp_answer *answer)
{
	struct dp_member *member = context;

	member->is_beating = false;
	member->due_ns = 0;
	member->has_looked = answer->error == QR_OK;
	member->group_existed = member->has_looked && answer->cursor.cursor.name[0] != '\0';
	if (answer->error != QR_OK)
		fail(member, &member->claims[0], answer->error);
}

/** This question takes the place of a heartbeat. Returns false if the client has no room. */
static bool look(struct dp_member *member)
{
	struct dp_question question = question_for(&member->claims[0], on_look, member);
	struct wire_cursor request = {.op = WIRE_CURSOR_GET};

	memcpy(request.name, member->config.name, sizeof(request.name));
	member->is_beating = dp_client_ask_cursor(member->client, &question, &request) == QR_OK;
	return member->is_beating;
}

/* ---- a turn ---- */

static bool is_nudged(const struct dp_member *member)
{
	return !member->is_beating && member->nudges != member->client->nudges;
}

qr_ns dp_member_deadline(const struct dp_member *member)
{
	if (member->error != QR_OK || member->has_left)
		return DP_NEVER;
	return is_nudged(member) ? 0 : member->due_ns;
}

void dp_member_turn(struct dp_member *member, qr_ns now_ns)
{
	const uint32_t first = member->turn;
	struct wire_share held = {0};
	bool holds_any = false;
	bool lacks_room = false;

	if (now_ns < dp_member_deadline(member))
		return;
	if (is_nudged(member))
		member->beat_at_ns = 0;
	if (member->has_marks && now_ns >= member->commit_at_ns) {
		dp_member_flush(member);
		member->commit_at_ns = now_ns + member->config.commit_interval_ns;
	}
	member->unchecked = 0;
	for (uint32_t n = 0; n < member->partitions; n++) {
		uint32_t p = (first + n) % member->partitions;
		struct dp_partition_claim *claim = &member->claims[p];

		follow_assignment(claim, now_ns);
		if (claim->state == DP_CLAIM_NONE)
			continue;
		wire_share_add(&held, p);
		holds_any = true;
		member->unchecked += dp_claim_is_held(claim) && claim->seen == 0;
		if (claim->is_asked || member->questions == QUESTIONS_MAX ||
		    !wants_question(claim, now_ns))
			continue;
		claim->is_asked = ask_cursor(claim) == QR_OK;
		lacks_room |= !claim->is_asked;
		member->questions += claim->is_asked;
		member->turn = p + 1;
	}
	if (!member->is_beating && must_look(member)) {
		lacks_room |= !look(member);
	} else if (!member->is_beating && now_ns >= member->beat_at_ns) {
		lacks_room |=
			beat(member, &held, member->is_leaving && !holds_any, now_ns) != QR_OK;
	}
	member->due_ns = member->is_beating ? DP_NEVER : member->beat_at_ns;
	if (member->has_marks)
		member->due_ns = qr_earlier(member->due_ns, member->commit_at_ns);
	if (lacks_room) /* other handles use all of the client's questions */
		member->due_ns = now_ns + RETRY_NS;
}

/* ---- the owner's calls ---- */

void dp_member_init(struct dp_member *member, struct dp_client *client,
		    const struct dp_member_config *config, struct dp_partition_claim *claims)
{
	QR_ASSERT(config->lease_ms != 0 && config->lease_ms <= WIRE_LEASE_MAX_MS);
	*member = (struct dp_member){.client = client,
				     .config = *config,
				     .id = qr_prng_next(&client->prng) | 1,
				     .claims = claims};
}

void dp_member_add(struct dp_member *member, qr_group group, qr_nodes replicas, qr_node leader)
{
	QR_ASSERT(member->partitions < WIRE_SHARE_PARTITIONS);
	member->claims[member->partitions++] = (struct dp_partition_claim){
		.member = member, .group = group, .replicas = replicas, .leader = leader};
	if (member->beat_ns == 0)
		member->first_added = member->partitions;
	member->beat_at_ns = member->due_ns = 0;
}

void dp_member_restart(struct dp_member *member)
{
	for (uint32_t p = 0; p < member->partitions; p++) {
		if (member->claims[p].is_asked)
			dp_client_cancel(member->client, &member->claims[p]);
		member->claims[p].is_asked = false;
	}
	dp_client_cancel(member->client, member);
	member->questions = 0;
	member->is_beating = false;
	member->beat_at_ns = member->due_ns = 0;
	member->error = QR_OK;
}

bool dp_member_is_current(const struct dp_member *member, qr_ns now_ns)
{
	return now_ns < member->lease_until_ns && member->unchecked == 0;
}

qr_ns dp_member_lapse_ns(const struct dp_member *member)
{
	qr_ns margin_ns = lease_ns(member) / MARGIN_DIVISOR;

	if (!member->is_beating || member->beat_ns == 0)
		return DP_NEVER;
	/* An owner that has paused beyond its lease first gives one heartbeat time to renew it. */
	return qr_later(member->lease_until_ns, member->beat_ns + 3 * margin_ns) - margin_ns;
}

bool dp_member_has_lapsed(const struct dp_member *member)
{
	return member->client->now_ns >= dp_member_lapse_ns(member);
}

void dp_member_expire(struct dp_member *member)
{
	member->lease_until_ns = 0;
	for (uint32_t p = 0; p < member->partitions; p++)
		member->claims[p].is_new &= !dp_claim_is_held(&member->claims[p]);
}

bool dp_member_is_settled(const struct dp_member *member)
{
	for (uint32_t p = 0; p < member->partitions; p++) {
		bool is_granted = wire_share_has(&member->assignment.granted, p);

		if (member->claims[p].state != (is_granted ? DP_CLAIM_HELD : DP_CLAIM_NONE))
			return false;
	}
	return member->assignment.is_complete;
}

void dp_member_mark(struct dp_member *member, uint32_t partition, qr_offset next)
{
	struct dp_partition_claim *claim = &member->claims[partition];

	QR_ASSERT(dp_claim_is_held(claim));
	if (next <= claim->mark)
		return;
	claim->mark = next;
	member->has_marks = true;
	member->due_ns = qr_earlier(member->due_ns, member->commit_at_ns);
}

void dp_member_flush(struct dp_member *member)
{
	for (uint32_t p = 0; p < member->partitions; p++)
		member->claims[p].due = member->claims[p].mark;
	member->has_marks = false;
	member->due_ns = 0;
}

bool dp_member_is_flushed(const struct dp_member *member)
{
	for (uint32_t p = 0; p < member->partitions; p++) {
		const struct dp_partition_claim *claim = &member->claims[p];

		if (claim->state >= DP_CLAIM_HELD && claim->due > claim->committed)
			return false;
	}
	return true;
}

void dp_member_release(struct dp_member *member, uint32_t partition)
{
	QR_ASSERT(dp_claim_is_held(&member->claims[partition]));
	set_state(&member->claims[partition], DP_CLAIM_RELEASING);
}

void dp_member_leave(struct dp_member *member)
{
	if (member->is_leaving)
		return;
	member->is_leaving = true;
	member->beat_at_ns = member->due_ns = 0;
}

/*
 * The leader appends an arriving CHUNK, holds it in the pool (parts.c), or refuses it.
 *
 * A session's chunks enter the log in order. The usual chunk is complete and next in sequence, and
 * goes straight into the open entry. If its datagrams have serial numbers, a chunk is also held
 * when it is early or the log window is full, because its client obeys the credit in its receipts.
 * Other clients get GAP or BUSY.
 *
 * Holding promises nothing. A held chunk passes all checks again when it is appended, as if the
 * network had delayed it, and the leader may drop it at any time. The client detects a drop with a
 * query about its oldest unanswered chunk.
 */
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/edge/quota.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/leader/leader.h"

#define RETRIES_PER_TURN 64
#define LARGE_RETRY_US 20000u
#define SLOW_COMMIT_NS ((qr_ns)100 * QR_MS)
#define STUCK_COMMIT_NS ((qr_ns)10000 * QR_MS)
#define RETRY_NS ((qr_ns)DP_BUSY_RETRY_US * 1000)

/* ---- refusals ---- */

/** The recent period in which no session expired within WIRE_SESSION_QUIET_MS of its last chunk. */
static uint32_t quiet_us(const struct dp_core *core, const struct dp_group *group)
{
	const qr_ns max_us = (qr_ns)WIRE_SESSION_QUIET_MS * 1000u;
	qr_ns tenure_us = (core->now_ns - group->leader.tenure_ns) / 1000u;

	return (uint32_t)(tenure_us < max_us ? tenure_us : max_us);
}

static struct wire_refusal refusal_details(const struct dp_core *core, const struct dp_group *group,
					   enum qr_error status)
{
	if (status == QR_NOT_LEADER && group->status->leader != core->config.node)
		return (struct wire_refusal){.leader = group->status->leader};
	if (status == QR_EXPIRED)
		return (struct wire_refusal){.quiet_us = quiet_us(core, group)};
	if (status == QR_TOO_LARGE)
		return (struct wire_refusal){.record_max_bytes = core->config.record_max_bytes};
	if (status == QR_CONFLICT)
		return (struct wire_refusal){.end = group->partition->committed_end};
	return (struct wire_refusal){.retry_us = status == QR_BUSY ? DP_BUSY_RETRY_US : 0};
}

/** Returns the queued reply, or NULL if the queue is full. */
static struct dp_reply *refuse(struct dp_core *core, const struct dp_group *group,
			       const struct wire_chunk *chunk, enum qr_error status,
			       struct dp_address to)
{
	struct dp_reply *reply = dp_reply_post(core, DP_REPLY_CHUNK, group->config.group, to);
	uint32_t row;

	if (reply == NULL)
		return NULL;
	row = dp_sessions_find_owned(group->sessions, chunk->session, chunk->owner);
	reply->chunk.session = chunk->session;
	reply->chunk.owner = chunk->owner;
	reply->chunk.sequence = chunk->sequence;
	reply->chunk.status = status;
	reply->chunk.refusal = refusal_details(core, group, status);
	if (status == QR_BUSY && dp_chunk_must_spill(core, chunk))
		reply->chunk.refusal.retry_us = LARGE_RETRY_US;
	reply->chunk.expected =
		row == DP_SESSION_NONE ? 0 : dp_sessions_expected(group->sessions, row);
	core->stats.busy_replies += status == QR_BUSY;
	return reply;
}

/* ---- checks ---- */

/** A base must keep its records even if the log's limit has been lowered since. */
static enum qr_error spill_refusal(const struct dp_core *core, const struct dp_group *group,
				   const struct wire_chunk *chunk)
{
	uint64_t max_bytes = core->config.spill_max_bytes;

	if (chunk->kind != WIRE_CHUNK_BASE)
		max_bytes = qr_earlier(max_bytes, group->config.settings.record_max_bytes);
	if (max_bytes == 0 || chunk->total_bytes > max_bytes + DP_SPILL_HEAD_MAX_BYTES ||
	    dp_group_is_internal(group))
		return QR_TOO_LARGE;
	return QR_OK;
}

/** Check all but the body. QR_OK: the chunk is next. Errors: as dp_partition_check_chunk. */
static enum qr_error check(struct dp_core *core, struct dp_group *group,
			   const struct wire_chunk *chunk, struct dp_address from)
{
	/* Only the whole body shows whether a chunk of the control log is urgent (chunks.c). */
	enum qr_error error = dp_append_refusal(
		core, group, dp_group_is_control(group) || chunk->kind == WIRE_CHUNK_BASE);

	if (error == QR_OK)
		error = dp_partition_check_chunk(group->partition, chunk, from, core->now_ns);
	if (error == QR_AGAIN && dp_sessions_has_reply(group->sessions))
		dp_group_touch(group);
	if (error == QR_OK && dp_chunk_must_spill(core, chunk))
		error = spill_refusal(core, group, chunk);
	return error;
}

enum qr_error dp_intake_check_body(struct dp_core *core, struct dp_group *group,
				   const struct wire_chunk *chunk, const uint8_t *body,
				   const struct dp_address *from)
{
	enum qr_error error = dp_chunks_check(core, group, chunk, body);

	return error == QR_OK && dp_cursors_mark_machine(&group->partition->cursors)
		       ? dp_machines_admit(core, group, chunk, body, from)
		       : error;
}

/* ---- held chunks ---- */

/** Large chunks have a pool of their own, so that they take no room from other logs. */
static struct dp_parts *pool_of(struct dp_core *core, const struct wire_chunk *chunk)
{
	return dp_chunk_must_spill(core, chunk) ? &core->clients.large_parts : &core->clients.parts;
}

/** Append a complete part that is next in its session. Returns false if it waits or was dropped. */
static bool append_part(struct dp_core *core, struct dp_group *group, struct dp_part *part)
{
	const struct wire_chunk *chunk = &part->chunk;
	struct dp_parts *parts = pool_of(core, chunk);
	bool spills = dp_chunk_must_spill(core, chunk);
	enum qr_error error =
		dp_guard_reaches(core, &part->from) && !dp_partition_is_closed(group->partition)
			? check(core, group, chunk, part->from)
			: QR_AGAIN;

	if (error == QR_OK && !part->is_waiting)
		error = dp_intake_check_body(core, group, chunk, part->body, &part->from);
	if (error == QR_OK && !part->is_waiting && spills)
		error = dp_spill_plan(core, part);
	if (error == QR_OK) {
		error = spills ? dp_spill_append(core, group, part)
			       : dp_chunks_append(core, group, chunk, part->body, &part->from);
		if (error == QR_BUSY &&
		    (spills || (chunk->is_numbered &&
				(part->is_waiting || dp_parts_may_wait(parts, part))))) {
			core->stats.busy_replies += !part->is_waiting && !spills; /* overload */
			part->is_waiting = true;
			if (parts->retry_at_ns == 0)
				parts->retry_at_ns = core->now_ns + RETRY_NS;
			return false;
		}
	}
	if (error != QR_OK && error != QR_AGAIN)
		(void)refuse(core, group, chunk, error, part->from);
	dp_parts_release(parts, part);
	/* Under steady spills, the group's timer may always find the log held. */
	if (error == QR_OK && spills)
		dp_retain_tick(core, group);
	return error == QR_OK;
}

static struct dp_part *part_after(const struct dp_core *core, const struct dp_group *group,
				  const struct wire_chunk *chunk)
{
	return dp_parts_find(&core->clients.parts, group->config.group, chunk->session,
			     chunk->sequence + chunk->count);
}

/**
 * A query has delivered a chunk that the pool had dropped, so the later chunks may be gone too. Ask
 * for them now: the client has their receipts, and would otherwise resend one for each timeout.
 */
static void ask_for_successors(struct dp_core *core, const struct dp_group *group,
			       const struct wire_chunk *query, struct dp_address from)
{
	uint32_t row = dp_sessions_find_owned(group->sessions, query->session, query->owner);
	struct wire_chunk next = *query;

	if (row == DP_SESSION_NONE)
		return; /* the chunk has ended its session */
	next.sequence = dp_sessions_expected(group->sessions, row);
	if (dp_parts_find(&core->clients.parts, group->config.group, next.session, next.sequence) ==
	    NULL)
		(void)refuse(core, group, &next, QR_GAP, from);
}

/** Append the session's next part, which may be NULL, and all complete parts that follow it. */
static void drain(struct dp_core *core, struct dp_group *group, struct dp_part *part)
{
	while (part != NULL && dp_part_is_whole(part)) {
		const struct wire_chunk chunk = part->chunk;
		const struct dp_address from = part->from;

		if (!append_part(core, group, part))
			return;
		if (chunk.is_query)
			ask_for_successors(core, group, &chunk, from);
		part = part_after(core, group, &chunk);
	}
}

/** Add a piece to the pool. Errors: QR_BUSY  no room; QR_NOT_FOUND  dropped, as if it was lost. */
static enum qr_error hold(struct dp_core *core, struct dp_group *group,
			  const struct wire_chunk *piece, struct dp_address from, bool is_early)
{
	struct dp_parts *parts = pool_of(core, piece);
	struct dp_part *part;

	dp_parts_expire(parts, core->now_ns);
	part = dp_parts_claim(parts, group->config.group, piece, is_early);
	if (part == NULL)
		return QR_BUSY;
	part->chunk.is_numbered = piece->is_numbered;
	part->chunk.is_query |= piece->is_query;
	part->from = from;
	part->heard_ns = parts->used_ns = core->now_ns;
	if (!dp_part_add(part, piece))
		return QR_NOT_FOUND;
	if (!is_early)
		drain(core, group, part);
	return QR_OK;
}

static void retry(struct dp_core *core, struct dp_parts *parts)
{
	uint32_t retries = 0;

	if (parts->retry_at_ns == 0 || core->now_ns < parts->retry_at_ns)
		return;
	dp_parts_expire(parts, core->now_ns);
	for (uint32_t left = parts->count; left != 0 && parts->count != 0; left--) {
		const struct dp_part_key *key = &parts->keys[parts->retry_cursor++ % parts->count];
		struct dp_group *group;

		if (!key->part->is_waiting)
			continue;
		group = dp_core_find_group(core, key->group);
		if (group != NULL) {
			drain(core, group, key->part);
		} else {
			dp_parts_release(parts, key->part);
		}
		if (++retries == RETRIES_PER_TURN)
			break;
	}
	parts->retry_cursor++; /* another part is first in the next round */
	parts->retry_at_ns = retries != 0 ? core->now_ns + RETRY_NS : 0;
}

void dp_intake_turn(struct dp_core *core)
{
	retry(core, &core->clients.parts);
	retry(core, &core->clients.large_parts);
}

/* ---- arrivals ---- */

static void say_held(struct dp_core *core, const struct dp_group *group,
		     const struct wire_chunk *chunk, struct dp_address to)
{
	struct dp_reply *reply = refuse(core, group, chunk, QR_BUSY, to);

	if (reply != NULL)
		reply->chunk.refusal = (struct wire_refusal){.is_held = true};
}

/** A client that hears nothing would look for another leader, and send everything again. */
static bool is_committing_slowly(const struct dp_core *core, const struct dp_group *group)
{
	qr_ns age_ns = core->now_ns - group->closed_ns[(group->status->commit + 1) % DP_TIMES];

	return group->status->commit < group->status->last && age_ns >= SLOW_COMMIT_NS &&
	       age_ns < STUCK_COMMIT_NS && dp_rest_hears_quorum(core, group) &&
	       dp_room_in_quorum(core, group);
}

/** Answer a query about the session's next chunk. Errors: QR_GAP  the client must resend it. */
static enum qr_error answer_query(struct dp_core *core, const struct dp_group *group,
				  struct dp_part *part, struct dp_address from)
{
	if (part == NULL || !part->is_waiting)
		return QR_GAP;
	part->from = from;
	part->heard_ns = core->now_ns;
	say_held(core, group, &part->chunk, from);
	return QR_OK;
}

/** Append or hold a piece of the session's next chunk. Errors: refusals, and those of hold. */
static enum qr_error take_next(struct dp_core *core, struct dp_group *group,
			       const struct wire_chunk *chunk, struct dp_address from)
{
	struct dp_part *part = dp_parts_find(pool_of(core, chunk), group->config.group,
					     chunk->session, chunk->sequence);
	bool is_whole = chunk->bulk.size_bytes == chunk->total_bytes;
	enum qr_error error;

	if (chunk->is_query && (!is_whole || (part != NULL && part->is_waiting)))
		return answer_query(core, group, part, from);
	if (part != NULL || !is_whole || dp_chunk_must_spill(core, chunk))
		return hold(core, group, chunk, from, false);
	error = dp_intake_check_body(core, group, chunk, chunk->bulk.data, &from);
	if (error == QR_OK)
		error = dp_chunks_append(core, group, chunk, chunk->bulk.data, &from);
	if (error == QR_OK)
		drain(core, group, part_after(core, group, chunk));
	if (error == QR_OK && chunk->is_query)
		ask_for_successors(core, group, chunk, from);
	return error == QR_BUSY && chunk->is_numbered ? hold(core, group, chunk, from, false)
						      : error;
}

/** Put off a new chunk of a client in debt. A begun chunk passes, and so does a bare decision. */
static bool throttle(struct dp_core *core, const struct dp_group *group,
		     const struct wire_chunk *chunk, struct dp_address from)
{
	struct dp_reply *reply;
	uint32_t retry_us;

	if (!core->edge.guard.has_quotas || (chunk->kind == WIRE_CHUNK_PART && chunk->count == 1) ||
	    dp_parts_find(pool_of(core, chunk), group->config.group, chunk->session,
			  chunk->sequence) != NULL)
		return false;
	retry_us = dp_quota_retry_us(core, &from, QR_APPENDS);
	reply = retry_us != 0 ? refuse(core, group, chunk, QR_BUSY, from) : NULL;
	if (reply != NULL) {
		reply->chunk.refusal.retry_us = retry_us;
		core->stats.busy_replies--; /* the node is not overloaded */
	}
	return retry_us != 0;
}

void dp_intake_chunk(struct dp_core *core, struct dp_group *group, const struct wire_chunk *chunk,
		     struct dp_address from)
{
	enum qr_error error;

	if (chunk->count == 0) {
		dp_producers_end(group, chunk);
		return;
	}
	error = check(core, group, chunk, from);
	if ((error == QR_OK || (error == QR_GAP && chunk->is_numbered)) &&
	    throttle(core, group, chunk, from)) {
		error = QR_AGAIN;
	} else if (error == QR_OK) {
		error = take_next(core, group, chunk, from);
	} else if (error == QR_GAP && chunk->is_numbered && !chunk->is_query &&
		   !dp_chunk_must_spill(core, chunk)) {
		error = hold(core, group, chunk, from, true);
	} else if (error == QR_AGAIN && chunk->is_query && is_committing_slowly(core, group)) {
		say_held(core, group, chunk, from);
	}
	if (error == QR_NOT_FOUND)
		return;
	if (chunk->is_numbered)
		dp_receipts_note(core, chunk->serial, chunk->wants_receipt, from);
	if (error != QR_OK && error != QR_AGAIN)
		(void)refuse(core, group, chunk, error, from);
}

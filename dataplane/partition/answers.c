/*
 * Answers to producers: the leader's check of a chunk, the committed view, and the due answers.
 *
 * A due answer is one bit, at its chunk's ring position. A session with bits set is in the due
 * queue once, so many answers share a reply, and the table bounds the queue. When the ring
 * overwrites a due answer, the answer is dropped: a client that is 64 chunks further has it
 * already.
 */
#include "dataplane/partition/sessions_table.h"

#include "consensus/base/assert.h"
#include "consensus/base/search.h"

/* ---- the leader's check ---- */

/** The ring position of the chunk that starts at `sequence`, or DP_SESSION_RING. */
static uint32_t find_chunk(const struct dp_sessions *sessions, uint32_t row, uint64_t sequence)
{
	const struct dp_session *session = &sessions->sessions[row];
	const struct dp_session_chunk *ring = dp_session_ring(sessions, row);
	/* A higher age has a lower sequence. */
	uint32_t low = QR_BISECT(age, (uint32_t)session->kept,
				 ring[dp_session_position(session, age)].sequence > sequence);

	if (low < session->kept) {
		uint32_t position = dp_session_position(session, low);

		if (ring[position].sequence == sequence)
			return position;
	}
	return DP_SESSION_RING;
}

static enum dp_session_verdict check_duplicate(const struct dp_sessions *sessions, uint32_t row,
					       const struct wire_chunk *chunk,
					       struct wire_answer *ret_answer)
{
	uint32_t position = find_chunk(sessions, row, chunk->sequence);
	const struct dp_session_chunk *kept;

	if (position == DP_SESSION_RING)
		return DP_SESSION_FORGOTTEN;
	kept = dp_session_ring(sessions, row) + position;
	if (kept->count != chunk->count || (kept->crc != 0 && kept->crc != chunk->crc &&
					    !wire_session_is_relayed(sessions->lives[row].nonce)))
		return DP_SESSION_FORGOTTEN;
	if (chunk->sequence >= sessions->sessions[row].next_committed)
		return DP_SESSION_PENDING;
	*ret_answer = (struct wire_answer){
		.sequence = chunk->sequence,
		.count = chunk->count,
		.crc = kept->crc,
		.offset = kept->offset,
	};
	return DP_SESSION_ANSWERED;
}

enum dp_session_verdict dp_sessions_check(const struct dp_sessions *sessions, uint32_t row,
					  const struct wire_chunk *chunk,
					  struct wire_answer *ret_answer)
{
	const struct dp_session *session = &sessions->sessions[row];
	uint64_t sequence = chunk->sequence;

	QR_ASSERT(row < sessions->taken && session->phase != DP_SESSION_FREE);
	if (sequence < session->next_appended)
		return check_duplicate(sessions, row, chunk, ret_answer);
	if (session->phase == DP_SESSION_ENDING)
		return DP_SESSION_EXPIRING;
	if (sequence > session->next_appended)
		return DP_SESSION_GAP;
	if (chunk->count == 0)
		return DP_SESSION_FORGOTTEN;
	return session->uncommitted < DP_SESSION_RING ? DP_SESSION_APPEND : DP_SESSION_FULL;
}

/* ---- the due queue ---- */

static void enqueue(struct dp_sessions *sessions, uint32_t row)
{
	struct dp_session *session = &sessions->sessions[row];

	session->due_next = DP_SESSION_NONE;
	session->due_previous = sessions->due_last;
	if (sessions->due_last == DP_SESSION_NONE) {
		sessions->due_first = row;
	} else {
		sessions->sessions[sessions->due_last].due_next = row;
	}
	sessions->due_last = row;
}

static void dequeue(struct dp_sessions *sessions, uint32_t row)
{
	struct dp_session *session = &sessions->sessions[row];

	if (session->due_previous == DP_SESSION_NONE) {
		sessions->due_first = session->due_next;
	} else {
		sessions->sessions[session->due_previous].due_next = session->due_next;
	}
	if (session->due_next == DP_SESSION_NONE) {
		sessions->due_last = session->due_previous;
	} else {
		sessions->sessions[session->due_next].due_previous = session->due_previous;
	}
}

static void queue_answer(struct dp_sessions *sessions, uint32_t row, uint32_t position)
{
	struct dp_session *session = &sessions->sessions[row];

	if (session->due == 0)
		enqueue(sessions, row);
	session->due |= (uint64_t)1 << position;
}

void dp_session_forget_answer(struct dp_sessions *sessions, uint32_t row, uint32_t position)
{
	struct dp_session *session = &sessions->sessions[row];

	if (session->due == 0)
		return;
	session->due &= ~((uint64_t)1 << position);
	if (session->due == 0)
		dequeue(sessions, row);
}

void dp_session_forget_answers(struct dp_sessions *sessions, uint32_t row)
{
	if (sessions->sessions[row].due != 0)
		dequeue(sessions, row);
	sessions->sessions[row].due = 0;
}

/* ---- the committed view ---- */

void dp_sessions_commit_chunk(struct dp_sessions *sessions, const struct store_chunk *chunk,
			      qr_offset offset)
{
	uint32_t row = dp_sessions_find(sessions, chunk->session);
	const struct dp_session_chunk *kept;
	struct dp_session *session;
	uint32_t position;
	uint32_t age;

	if (row == DP_SESSION_NONE)
		return; /* the session has expired, and its row was reused */
	session = &sessions->sessions[row];
	if (chunk->sequence < session->next_committed)
		return; /* dp_sessions_commit_upto has covered this chunk */
	QR_ASSERT(chunk->sequence == session->next_committed);
	QR_ASSERT(session->uncommitted > 0);

	age = --session->uncommitted;
	session->next_committed += chunk->count;
	if (!session->heard || age >= session->kept)
		return;
	position = dp_session_position(session, age);
	kept = dp_session_ring(sessions, row) + position;
	QR_ASSERT(kept->sequence == chunk->sequence &&
		  kept->offset == dp_session_answer(chunk, offset));
	queue_answer(sessions, row, position);
}

/**
 * Commit the session's chunks up to entry `index`, and return their number. Chunks that have left
 * the ring may be in later entries, but are committed in any case: see sessions_table.h.
 */
static uint32_t commit_chunks_upto(struct dp_sessions *sessions, uint32_t row, qr_index index)
{
	struct dp_session *session = &sessions->sessions[row];
	const struct dp_session_chunk *ring = dp_session_ring(sessions, row);
	uint32_t before = session->uncommitted;

	while (session->uncommitted > 0) {
		uint32_t age = session->uncommitted - 1;
		uint32_t position = dp_session_position(session, age);

		if (age < session->kept && ring[position].index > index)
			break;
		session->uncommitted--;
		if (age < session->kept && session->heard)
			queue_answer(sessions, row, position);
	}
	session->next_committed =
		session->uncommitted == 0
			? session->next_appended
			: ring[dp_session_position(session, session->uncommitted - 1)].sequence;
	return before - session->uncommitted;
}

uint64_t dp_sessions_commit_upto(struct dp_sessions *sessions, qr_index index)
{
	uint64_t chunks = 0;

	for (uint32_t row = 0; row < sessions->taken; row++) {
		if (sessions->sessions[row].phase == DP_SESSION_FREE)
			continue;
		chunks += commit_chunks_upto(sessions, row, index);
		if (sessions->lives[row].opened <= index)
			sessions->lives[row].open_committed = true;
	}
	dp_session_end_expired(sessions, index);
	return chunks;
}

void dp_sessions_answer_again(struct dp_sessions *sessions, uint32_t row,
			      const struct wire_answer *answer)
{
	const struct dp_session *session = &sessions->sessions[row];
	uint32_t position = find_chunk(sessions, row, answer->sequence);
	uint32_t newer;

	QR_ASSERT(session->heard);
	if (position == DP_SESSION_RING)
		return;
	newer = (session->newest - position) % DP_SESSION_RING;
	for (uint32_t count = newer + 1; count > session->uncommitted; count--)
		queue_answer(sessions, row, dp_session_position(session, count - 1));
}

/* ---- replies ---- */

bool dp_sessions_has_reply(const struct dp_sessions *sessions)
{
	return sessions->due_first != DP_SESSION_NONE;
}

/** Move up to `max` due answers into the reply, oldest first. */
static void take_answers(struct dp_sessions *sessions, uint32_t row, uint32_t max,
			 struct wire_chunk_reply *reply)
{
	struct dp_session *session = &sessions->sessions[row];
	const struct dp_session_chunk *ring = dp_session_ring(sessions, row);
	/* Rotate the bits so that the ring's oldest position, right after the newest, is bit 0. */
	uint32_t oldest = (session->newest + 1u) % DP_SESSION_RING;
	uint64_t rotated = session->due >> oldest | session->due << (DP_SESSION_RING - oldest) % 64;

	while (rotated != 0 && reply->answer_count < max) {
		uint32_t distance = (uint32_t)__builtin_ctzll(rotated);
		const struct dp_session_chunk *chunk = &ring[(oldest + distance) % DP_SESSION_RING];

		rotated &= rotated - 1;
		reply->answers[reply->answer_count++] = (struct wire_answer){
			.sequence = chunk->sequence,
			.count = chunk->count,
			.crc = chunk->crc,
			.offset = chunk->offset,
		};
	}
	session->due = rotated << oldest | rotated >> (DP_SESSION_RING - oldest) % 64;
}

bool dp_sessions_next_reply(struct dp_sessions *sessions, uint32_t max,
			    struct wire_chunk_reply *ret_reply, struct dp_address *ret_to)
{
	uint32_t row = sessions->due_first;
	const struct dp_session *session;

	QR_ASSERT(max > 0 && max <= WIRE_ANSWERS_MAX);
	if (row == DP_SESSION_NONE)
		return false;
	session = &sessions->sessions[row];
	QR_ASSERT(session->due != 0 && session->heard);

	ret_reply->session = session->id;
	ret_reply->owner = session->owner;
	ret_reply->status = QR_OK;
	ret_reply->refusal = (struct wire_refusal){0};
	ret_reply->sequence = 0;
	ret_reply->expected = session->next_appended;
	ret_reply->answer_count = 0;
	*ret_to = sessions->addresses[row];
	dequeue(sessions, row);
	take_answers(sessions, row, max, ret_reply);
	if (session->due != 0)
		enqueue(sessions, row);
	return true;
}

void dp_sessions_drop_replies(struct dp_sessions *sessions)
{
	for (uint32_t row = 0; row < sessions->taken; row++) {
		sessions->sessions[row].due = 0;
		sessions->sessions[row].heard = false;
	}
	sessions->due_first = DP_SESSION_NONE;
	sessions->due_last = DP_SESSION_NONE;
}

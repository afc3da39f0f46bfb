/*
 * The sessions of the producer table: opening, expiry, and the appended view with its truncation.
 *
 * Invariants, with the phases of sessions_table.h:
 *   - The LIVE sessions are a function of the log alone, and so the same on every replica. The
 *     ENDING ones also depend on the commit index that this replica knows, so they never decide
 *     whether an opening in the log is accepted.
 *   - There are capacity + DP_SESSIONS_EXPIRING_MAX rows, and a leader opens a session only if it
 *     has a free one. A replica whose commit index lags may have none when it applies that opening.
 *     It then has more ENDING sessions than the leader had, so the leader had committed the oldest
 *     expiry, whose row can be reused. The replica cannot save the table until it has applied the
 *     log up to that expiry.
 *   - The same holds for chunks: see the ring in sessions_table.h.
 *
 * A crash forgets the table. Recovery rebuilds it from a snapshot (sessions_image.c) and the
 * entries that follow.
 */
#include "dataplane/partition/sessions_table.h"

#include "consensus/base/assert.h"

#define CACHE_LINE_BYTES 64
#define FIRST_CHUNK_MS 20u /* a new session has this long to send its first chunk */
#define KAFKA_WINDOW 5u	   /* a Kafka producer repeats only so many of its latest batches */
#define ORDER_LEFT 0
#define ORDER_HAS_CHUNKS ((uint64_t)1 << 63) /* above every index */

static uint32_t hash_nonce(const uint64_t nonce[2])
{
	return dp_row_hash(nonce[0] ^ (nonce[1] << 1 | nonce[1] >> 63));
}

static bool has_session(const struct dp_sessions *sessions, uint32_t row)
{
	return row < sessions->taken && sessions->sessions[row].phase != DP_SESSION_FREE;
}

/**
 * The sort key of a LIVE session; the lowest expires first. Sessions whose client has left come
 * first, then those without a chunk by their opening, then the others by their last chunk.
 */
static uint64_t expiry_order(const struct dp_sessions *sessions, uint32_t row)
{
	const struct dp_session *session = &sessions->sessions[row];

	if (sessions->lives[row].left)
		return ORDER_LEFT;
	if (session->next_appended == 0)
		return sessions->lives[row].opened;
	return ORDER_HAS_CHUNKS |
	       (session->kept != 0 ? dp_session_ring(sessions, row)[session->newest].index
				   : sessions->lives[row].opened);
}

/* ---- creation ---- */

struct dp_sessions *dp_sessions_create(struct qr_arena *arena, uint32_t capacity)
{
	struct dp_sessions *sessions =
		qr_arena_take(arena, sizeof(struct dp_sessions), CACHE_LINE_BYTES);
	struct dp_sessions measured = {0};
	struct dp_sessions *into = sessions != NULL ? sessions : &measured;
	size_t rows = (size_t)capacity + DP_SESSIONS_EXPIRING_MAX;

	QR_ASSERT(capacity > 0 && capacity <= 1u << 24);
	into->capacity = capacity;
	into->rows = (uint32_t)rows;
	into->sessions = qr_arena_take(arena, rows * sizeof(struct dp_session), CACHE_LINE_BYTES);
	into->rings = qr_arena_take(arena, rows * DP_SESSION_RING * sizeof(struct dp_session_chunk),
				    CACHE_LINE_BYTES);
	into->lives = qr_arena_take(arena, rows * sizeof(struct dp_session_life), CACHE_LINE_BYTES);
	into->addresses = qr_arena_take(arena, rows * sizeof(struct dp_address), CACHE_LINE_BYTES);
	into->order = qr_arena_take(arena, rows * sizeof(uint64_t), CACHE_LINE_BYTES);
	into->free_rows = qr_arena_take(arena, rows * sizeof(uint32_t), CACHE_LINE_BYTES);
	into->expiring = qr_arena_take(arena, rows * sizeof(uint32_t), CACHE_LINE_BYTES);
	dp_row_map_init(&into->by_id, arena, (uint32_t)rows);
	dp_row_map_init(&into->by_nonce, arena, (uint32_t)rows);
	if (sessions != NULL)
		dp_sessions_clear(sessions);
	return sessions;
}

void dp_sessions_set_evicted(struct dp_sessions *sessions, struct dp_outcomes *evicted)
{
	sessions->evicted = evicted;
}

void dp_sessions_clear(struct dp_sessions *sessions)
{
	sessions->live = 0;
	sessions->crowded = 0;
	sessions->taken = 0;
	sessions->free_count = 0;
	dp_row_map_clear(&sessions->by_id);
	dp_row_map_clear(&sessions->by_nonce);
	sessions->expiring_first = 0;
	sessions->expiring_count = 0;
	sessions->ended = 0;
	sessions->due_first = DP_SESSION_NONE;
	sessions->due_last = DP_SESSION_NONE;
}

/* ---- looking up ---- */

uint32_t dp_sessions_count(const struct dp_sessions *sessions)
{
	return sessions->live;
}

uint32_t dp_sessions_expiring(const struct dp_sessions *sessions)
{
	return sessions->expiring_count;
}

qr_index dp_sessions_crowded(const struct dp_sessions *sessions)
{
	return sessions->crowded;
}

bool dp_sessions_is_full(const struct dp_sessions *sessions)
{
	return sessions->live >= sessions->capacity || !dp_session_has_free_row(sessions);
}

uint32_t dp_sessions_find(const struct dp_sessions *sessions, uint64_t session)
{
	uint32_t hash = dp_row_hash(session);
	uint32_t probe = hash;
	uint32_t row;

	do {
		row = dp_row_map_next(&sessions->by_id, hash, &probe);
	} while (row != DP_SESSION_NONE && sessions->sessions[row].id != session);
	return row;
}

uint32_t dp_sessions_find_owned(const struct dp_sessions *sessions, uint64_t session,
				uint32_t owner)
{
	uint32_t row = dp_sessions_find(sessions, session);

	if (row != DP_SESSION_NONE && sessions->sessions[row].owner != owner)
		return DP_SESSION_NONE;
	return row;
}

uint32_t dp_sessions_find_nonce(const struct dp_sessions *sessions, const uint64_t nonce[2])
{
	uint32_t hash = hash_nonce(nonce);
	uint32_t probe = hash;
	uint32_t row;

	do {
		row = dp_row_map_next(&sessions->by_nonce, hash, &probe);
	} while (row != DP_SESSION_NONE && (sessions->lives[row].nonce[0] != nonce[0] ||
					    sessions->lives[row].nonce[1] != nonce[1]));
	return row;
}

uint32_t dp_sessions_find_transactor(const struct dp_sessions *sessions, uint64_t transactor,
				     uint32_t first)
{
	for (uint32_t row = first; row < sessions->taken; row++) {
		if (has_session(sessions, row) && sessions->lives[row].nonce[1] == transactor)
			return row;
	}
	return DP_SESSION_NONE;
}

uint32_t dp_sessions_find_relayed(const struct dp_sessions *sessions, const uint64_t nonce[2],
				  uint16_t *ret_epoch)
{
	for (uint32_t row = 0; row < sessions->taken; row++) {
		const uint64_t *own = sessions->lives[row].nonce;

		if (own[1] == nonce[1] && wire_session_is_relayed(own) &&
		    sessions->sessions[row].phase == DP_SESSION_LIVE) {
			*ret_epoch = (uint16_t)own[0];
			return row;
		}
	}
	return DP_SESSION_NONE;
}

bool dp_sessions_is_guest(const struct dp_sessions *sessions, uint32_t row)
{
	return sessions->sessions[row].is_guest;
}

uint64_t dp_sessions_id(const struct dp_sessions *sessions, uint32_t row)
{
	QR_ASSERT(has_session(sessions, row));
	return sessions->sessions[row].id;
}

const uint64_t *dp_sessions_nonce(const struct dp_sessions *sessions, uint32_t row)
{
	return sessions->lives[row].nonce;
}

bool dp_sessions_is_open_committed(const struct dp_sessions *sessions, uint32_t row)
{
	QR_ASSERT(has_session(sessions, row));
	return sessions->lives[row].open_committed;
}

uint32_t dp_sessions_oldest(const struct dp_sessions *sessions)
{
	uint64_t lowest = UINT64_MAX;
	uint32_t found = DP_SESSION_NONE;

	for (uint32_t row = 0; row < sessions->taken; row++) {
		if (sessions->order[row] < lowest) {
			lowest = sessions->order[row];
			found = row;
		}
	}
	return found;
}

static uint32_t milliseconds(qr_ns now_ns)
{
	return (uint32_t)(now_ns / 1000000u);
}

/** True if the client of a LIVE session has left, or has been silent for long enough. */
static bool is_quiet(const struct dp_sessions *sessions, uint32_t row, qr_ns now_ns)
{
	const struct dp_session *session = &sessions->sessions[row];
	uint32_t patience_ms = session->next_appended == 0 ? FIRST_CHUNK_MS : WIRE_SESSION_QUIET_MS;

	return sessions->lives[row].left || milliseconds(now_ns) - session->heard_ms >= patience_ms;
}

uint32_t dp_sessions_quiet(const struct dp_sessions *sessions, qr_ns now_ns)
{
	uint32_t oldest = dp_sessions_oldest(sessions);
	uint32_t found = DP_SESSION_NONE;
	uint64_t lowest = UINT64_MAX;

	if (oldest == DP_SESSION_NONE || is_quiet(sessions, oldest, now_ns))
		return oldest;
	/* Wait for a new session: it either sends its first chunk soon, or expires first. */
	if (sessions->order[oldest] < ORDER_HAS_CHUNKS)
		return DP_SESSION_NONE;
	for (uint32_t row = 0; row < sessions->taken; row++) {
		if (sessions->order[row] < lowest && is_quiet(sessions, row, now_ns)) {
			lowest = sessions->order[row];
			found = row;
		}
	}
	return found;
}

void dp_sessions_note_heard(struct dp_sessions *sessions, uint32_t row, qr_ns now_ns)
{
	QR_ASSERT(has_session(sessions, row));
	sessions->sessions[row].heard_ms = milliseconds(now_ns);
}

uint32_t dp_sessions_count_heard(const struct dp_sessions *sessions, qr_ns now_ns,
				 uint32_t within_ms)
{
	uint32_t count = 0;

	for (uint32_t row = 0; row < sessions->taken; row++) {
		const struct dp_session *session = &sessions->sessions[row];

		count += session->phase == DP_SESSION_LIVE && session->heard &&
			 milliseconds(now_ns) - session->heard_ms < within_ms;
	}
	return count;
}

void dp_sessions_note_left(struct dp_sessions *sessions, uint32_t row)
{
	QR_ASSERT(has_session(sessions, row));
	sessions->lives[row].left = true;
	if (sessions->sessions[row].phase == DP_SESSION_LIVE)
		sessions->order[row] = expiry_order(sessions, row);
}

bool dp_sessions_has_left(const struct dp_sessions *sessions, uint32_t row)
{
	QR_ASSERT(has_session(sessions, row));
	return sessions->lives[row].left;
}

uint64_t dp_sessions_expected(const struct dp_sessions *sessions, uint32_t row)
{
	QR_ASSERT(has_session(sessions, row));
	return sessions->sessions[row].next_appended;
}

void dp_sessions_set_address(struct dp_sessions *sessions, uint32_t row, struct dp_address from)
{
	QR_ASSERT(has_session(sessions, row));
	sessions->addresses[row] = from;
	sessions->sessions[row].heard = true;
}

/* ---- opening and expiring ---- */

static void free_row(struct dp_sessions *sessions, uint32_t row)
{
	struct dp_session *session = &sessions->sessions[row];

	dp_session_forget_answers(sessions, row);
	dp_row_map_remove(&sessions->by_id, dp_row_hash(session->id), row);
	session->phase = DP_SESSION_FREE;
	QR_ASSERT(sessions->free_count < sessions->taken);
	sessions->free_rows[sessions->free_count++] = row;
}

/** Remove a LIVE session from the count, the index by nonce, and the order of expiry. */
static void leave_live(struct dp_sessions *sessions, uint32_t row)
{
	QR_ASSERT(sessions->sessions[row].phase == DP_SESSION_LIVE && sessions->live > 0);
	dp_row_map_remove(&sessions->by_nonce, hash_nonce(sessions->lives[row].nonce), row);
	sessions->order[row] = UINT64_MAX;
	sessions->live--;
}

void dp_session_enter_live(struct dp_sessions *sessions, uint32_t row)
{
	QR_ASSERT(sessions->live < sessions->rows);
	dp_row_map_insert(&sessions->by_nonce, hash_nonce(sessions->lives[row].nonce), row);
	sessions->sessions[row].phase = DP_SESSION_LIVE;
	sessions->order[row] = expiry_order(sessions, row);
	sessions->live++;
}

static void remember_evicted(struct dp_sessions *sessions, uint32_t row)
{
	const struct dp_session *session = &sessions->sessions[row];
	const uint64_t *nonce = sessions->lives[row].nonce;
	uint16_t epoch = 0;
	uint64_t span = 0;

	(void)dp_sessions_find_relayed(sessions, nonce, &epoch);
	if (epoch > (uint16_t)nonce[0])
		return; /* The producer has replaced the session itself. */
	for (uint32_t age = 0; age < session->kept && age < KAFKA_WINDOW; age++) {
		const struct dp_session_chunk *chunk =
			&dp_session_ring(sessions, row)[dp_session_position(session, age)];

		if ((chunk->offset & WIRE_PART_REFUSED) == 0) /* A skip has stored nothing. */
			span += chunk->count;
	}
	dp_evicted_remember(sessions->evicted, nonce, session->next_appended, span);
}

/** Free the row of the oldest ENDING session. */
static void end_first_expiring(struct dp_sessions *sessions)
{
	uint32_t row = sessions->expiring[sessions->expiring_first];

	QR_ASSERT(sessions->expiring_count > 0);
	if (sessions->evicted != NULL && wire_session_is_relayed(sessions->lives[row].nonce))
		remember_evicted(sessions, row);
	free_row(sessions, row);
	sessions->expiring_first = (sessions->expiring_first + 1) % sessions->rows;
	sessions->expiring_count--;
}

static bool apply_open(struct dp_sessions *sessions, struct dp_session_entry entry,
		       const struct store_session_change *change)
{
	uint32_t row;

	if (dp_sessions_find(sessions, change->session) != DP_SESSION_NONE)
		return false;
	if (sessions->live >= sessions->capacity) {
		sessions->crowded = entry.index;
		return false;
	}
	if (!dp_session_has_free_row(sessions)) {
		const struct dp_session_life *first =
			&sessions->lives[sessions->expiring[sessions->expiring_first]];

		if (first->expired > entry.commit)
			return false;
		sessions->ended = first->expired;
		end_first_expiring(sessions); /* the leader had committed it: see the invariants */
	}

	row = dp_session_take_row(sessions);
	sessions->sessions[row] = (struct dp_session){
		.id = change->session,
		.owner = wire_session_owner(change->nonce),
		.is_guest = wire_session_is_guest(change->nonce),
	};
	sessions->lives[row] = (struct dp_session_life){
		.nonce = {change->nonce[0], change->nonce[1]},
		.opened = entry.index,
	};
	dp_row_map_insert(&sessions->by_id, dp_row_hash(change->session), row);
	dp_session_enter_live(sessions, row);
	return true;
}

static bool apply_expire(struct dp_sessions *sessions, struct dp_session_entry entry,
			 const struct store_session_change *change)
{
	uint32_t row = dp_sessions_find(sessions, change->session);
	uint32_t place;

	if (row == DP_SESSION_NONE || sessions->sessions[row].phase != DP_SESSION_LIVE)
		return false;
	leave_live(sessions, row);
	sessions->sessions[row].phase = DP_SESSION_ENDING;
	sessions->lives[row].expired = entry.index;
	place = (sessions->expiring_first + sessions->expiring_count) % sessions->rows;
	sessions->expiring[place] = row;
	sessions->expiring_count++;
	QR_ASSERT(sessions->expiring_count <= sessions->rows);
	return true;
}

bool dp_sessions_apply_change(struct dp_sessions *sessions, struct dp_session_entry entry,
			      const struct store_session_change *change)
{
	QR_ASSERT(entry.index != 0 && entry.commit < entry.index);
	switch (change->op) {
	case STORE_SESSION_OPEN:
		return apply_open(sessions, entry, change);
	case STORE_SESSION_EXPIRE:
		return apply_expire(sessions, entry, change);
	}
	return false;
}

void dp_session_end_expired(struct dp_sessions *sessions, qr_index index)
{
	while (sessions->expiring_count > 0 &&
	       sessions->lives[sessions->expiring[sessions->expiring_first]].expired <= index)
		end_first_expiring(sessions);
}

void dp_sessions_commit_change(struct dp_sessions *sessions,
			       const struct store_session_change *change)
{
	uint32_t row = dp_sessions_find(sessions, change->session);

	if (row == DP_SESSION_NONE)
		return; /* the session's row was reused: see the invariants */
	if (change->op == STORE_SESSION_OPEN) {
		sessions->lives[row].open_committed = true;
		return;
	}
	QR_ASSERT(sessions->sessions[row].phase == DP_SESSION_ENDING);
	QR_ASSERT(sessions->expiring[sessions->expiring_first] == row);
	end_first_expiring(sessions);
}

/* ---- chunks ---- */

bool dp_sessions_apply_chunk(struct dp_sessions *sessions, struct dp_session_entry entry,
			     const struct store_chunk *chunk, qr_offset offset)
{
	uint32_t row = dp_sessions_find(sessions, chunk->session);
	struct dp_session_chunk *place;
	struct dp_session *session;
	uint8_t newest;

	QR_ASSERT(entry.index != 0 && entry.commit < entry.index);
	if (row == DP_SESSION_NONE || chunk->count == 0)
		return false;
	session = &sessions->sessions[row];
	if (session->phase != DP_SESSION_LIVE || chunk->sequence != session->next_appended)
		return false;
	newest = (uint8_t)((session->newest + 1u) % DP_SESSION_RING);
	place = &dp_session_ring(sessions, row)[newest];
	/* The leader must have committed the overwritten chunk, so no truncation needs it. */
	if (session->kept == DP_SESSION_RING && place->index > entry.commit)
		return false;

	session->newest = newest;
	if (session->kept < DP_SESSION_RING)
		session->kept++;
	dp_session_forget_answer(sessions, row, newest);
	*place = (struct dp_session_chunk){
		.sequence = chunk->sequence,
		.offset = dp_session_answer(chunk, offset),
		.index = entry.index,
		.count = chunk->count,
		.crc = chunk->crc,
	};
	session->next_appended += chunk->count;
	session->uncommitted++;
	if (sessions->order[row] != ORDER_LEFT)
		sessions->order[row] = ORDER_HAS_CHUNKS | entry.index;
	return true;
}

/** Remove the session's chunks in entries above `to`. */
static void truncate_chunks(struct dp_sessions *sessions, uint32_t row, qr_index to)
{
	struct dp_session *session = &sessions->sessions[row];
	const struct dp_session_chunk *ring = dp_session_ring(sessions, row);

	while (session->kept != 0 && ring[session->newest].index > to) {
		QR_ASSERT(session->uncommitted > 0);
		session->next_appended = ring[session->newest].sequence;
		session->uncommitted--;
		session->kept--;
		session->newest = (uint8_t)dp_session_position(session, 1);
	}
	QR_ASSERT(session->next_appended >= session->next_committed);
}

void dp_sessions_truncate(struct dp_sessions *sessions, qr_index to)
{
	while (sessions->expiring_count > 0) {
		uint32_t last = sessions->expiring_first + sessions->expiring_count - 1;
		uint32_t row = sessions->expiring[last % sessions->rows];

		if (sessions->lives[row].expired <= to)
			break;
		dp_session_enter_live(sessions, row);
		sessions->expiring_count--;
	}
	for (uint32_t row = 0; row < sessions->taken; row++) {
		if (sessions->sessions[row].phase == DP_SESSION_FREE)
			continue;
		if (sessions->lives[row].opened > to) {
			QR_ASSERT(!sessions->lives[row].open_committed);
			leave_live(sessions, row);
			free_row(sessions, row);
			continue;
		}
		truncate_chunks(sessions, row, to);
		if (sessions->sessions[row].phase == DP_SESSION_LIVE)
			sessions->order[row] = expiry_order(sessions, row);
	}
}

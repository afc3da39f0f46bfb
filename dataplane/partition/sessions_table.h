/*
 * The producer table's layout, private to sessions.c (opening and expiry), answers.c (the answers
 * to clients) and sessions_image.c (snapshots).
 *
 * A row is FREE, LIVE or ENDING:
 *
 *   FREE      -- OPEN applied -->         LIVE
 *   LIVE      -- EXPIRE applied -->       ENDING, last in the queue of expiries
 *   ENDING    -- EXPIRE truncated -->     LIVE, taken from the queue's end
 *   ENDING    -- EXPIRE committed -->     FREE, taken from the queue's front
 *   LIVE      -- OPEN truncated -->       FREE
 *
 * LIVE and ENDING rows are in `by_id`, LIVE ones also in `by_nonce`. A row has a hot part, which a
 * chunk touches (one cache line and one ring entry), and a cold part for opening and expiry.
 *
 * A session's ring holds its newest `kept` chunks, of which the newest `uncommitted` are not known
 * to be committed. `uncommitted` can exceed the ring while recovery replays a log whose commit
 * index is unknown. The chunks that left the ring are then in fact committed, because a leader
 * never has more than WIRE_WINDOW_CHUNKS uncommitted. So a truncation never reaches them.
 */
#ifndef DP_PARTITION_SESSIONS_TABLE_H
#define DP_PARTITION_SESSIONS_TABLE_H

#include "consensus/wire/transactions.h"
#include "dataplane/partition/row_map.h"
#include "dataplane/partition/sessions.h"

#define DP_SESSION_RING WIRE_WINDOW_CHUNKS

_Static_assert(DP_SESSION_RING == 64, "a set of ring positions is one word");
_Static_assert(DP_SESSION_NONE == DP_ROW_NONE, "one word for no row");

enum dp_session_phase { DP_SESSION_FREE, DP_SESSION_LIVE, DP_SESSION_ENDING };

/** The hot part of a row. */
struct dp_session {
	uint64_t id;
	uint64_t next_appended;	 /* sequence */
	uint64_t next_committed; /* sequence */
	uint64_t due;		 /* ring positions whose answers are due; not 0: in the due queue */
	uint32_t uncommitted;	 /* chunks */
	uint8_t newest;		 /* ring position of the newest chunk */
	uint8_t kept;		 /* chunks in the ring */
	uint8_t phase;		 /* enum dp_session_phase */
	bool heard;		 /* the row's entry in `addresses` is valid */
	uint32_t due_next;	 /* in the due queue */
	uint32_t due_previous;
	uint32_t owner;	   /* wire_session_owner of the nonce */
	uint32_t heard_ms; /* the time of the last dp_sessions_note_heard; wraps */
	bool is_guest;	   /* wire_session_is_guest */
};

_Static_assert(sizeof(struct dp_session) <= 64, "one cache line");

/** The cold part of a row. */
struct dp_session_life {
	uint64_t nonce[2];
	qr_index opened;  /* the entry that opened the session */
	qr_index expired; /* the entry with its expiry; ENDING only */
	bool open_committed;
	bool left; /* the client has said that it leaves */
};

struct dp_session_chunk {
	uint64_t sequence;
	qr_offset offset;
	qr_index index; /* of its entry */
	uint32_t count;
	uint32_t crc; /* of its body; 0: unknown, because snapshots omit it */
};

_Static_assert(sizeof(struct dp_session_chunk) == 32, "never across two cache lines");

struct dp_sessions {
	uint32_t capacity; /* LIVE sessions */
	uint32_t rows;	   /* LIVE and ENDING */
	uint32_t live;
	uint32_t taken; /* rows from here on are unused since the last clear, and never read */
	uint32_t free_count;
	qr_index crowded; /* see dp_sessions_crowded */
	struct dp_session *sessions;
	struct dp_session_chunk *rings; /* DP_SESSION_RING for each row */
	struct dp_session_life *lives;
	struct dp_address *addresses; /* of each session's client */
	uint64_t *order;	      /* the lowest expires first; UINT64_MAX unless LIVE */
	uint32_t *free_rows;	      /* a stack of the free rows below `taken` */
	struct dp_row_map by_id;
	struct dp_row_map by_nonce;
	struct dp_outcomes *evicted; /* or NULL */

	/* ENDING rows in log order: a ring of `rows` places */
	uint32_t *expiring;
	uint32_t expiring_first;
	uint32_t expiring_count;
	qr_index ended; /* the newest expiry whose row was reused before its commit was known */

	/* rows with answers due, oldest first */
	uint32_t due_first;
	uint32_t due_last;
};

static inline struct dp_session_chunk *dp_session_ring(const struct dp_sessions *sessions,
						       uint32_t row)
{
	return sessions->rings + (size_t)row * DP_SESSION_RING;
}

/** What the chunk's answer has in the place of an offset. */
static inline qr_offset dp_session_answer(const struct store_chunk *chunk, qr_offset offset)
{
	if (chunk->effect == STORE_EFFECT_PLAIN && chunk->kind != WIRE_CHUNK_BASE)
		return offset;
	return WIRE_PART_ANSWER |
	       (chunk->refusal != 0 ? WIRE_PART_REFUSED | chunk->refusal : offset);
}

static inline bool dp_session_has_free_row(const struct dp_sessions *sessions)
{
	return sessions->free_count != 0 || sessions->taken < sessions->rows;
}

/** Reuse freed rows first, so that memory that was never needed stays untouched. */
static inline uint32_t dp_session_take_row(struct dp_sessions *sessions)
{
	return sessions->free_count != 0 ? sessions->free_rows[--sessions->free_count]
					 : sessions->taken++;
}

/** The ring position of the chunk that is `age` older than the newest. */
static inline uint32_t dp_session_position(const struct dp_session *session, uint32_t age)
{
	return (session->newest - age) % DP_SESSION_RING;
}

/** Drop the due answer at a ring position that is about to be overwritten. */
void dp_session_forget_answer(struct dp_sessions *sessions, uint32_t row, uint32_t position);
/** Drop all due answers of a session that ends. */
void dp_session_forget_answers(struct dp_sessions *sessions, uint32_t row);
/** Make a session LIVE. The row's other fields must be set. */
void dp_session_enter_live(struct dp_sessions *sessions, uint32_t row);
/** Free the sessions whose expiries are in the entries up to `index`, which are committed. */
void dp_session_end_expired(struct dp_sessions *sessions, qr_index index);

#endif

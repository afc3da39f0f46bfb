/*
 * The producer table of one group: which sequences of which session are in the log, so that a
 * retried chunk is never appended twice (thesis §6.3) and its retry gets the original answer.
 *
 * The table has two views. The *appended* view covers every entry of this replica's log, committed
 * or not, and the leader checks new chunks against it. The *committed* view covers only committed
 * entries, and answers come from it. A truncation rolls the appended view back.
 *
 * The table is a function of the log: every replica applies every entry, and recovery replays them.
 * Sessions open and expire through the log, so all replicas agree on which sessions exist.
 *
 * The table keeps the answers of a session's newest WIRE_WINDOW_CHUNKS chunks. A client never has
 * more unanswered chunks, and a leader never has more uncommitted ones (DP_SESSION_FULL), so a
 * truncation always finds the chunks that it must undo.
 *
 * Pure; memory from the arena at create. Lookup is O(1) by session id (open addressing) and by
 * nonce.
 */
#ifndef DP_PARTITION_SESSIONS_H
#define DP_PARTITION_SESSIONS_H

#include "consensus/base/arena.h"
#include "consensus/wire/client.h"
#include "dataplane/transport/address.h"
#include "storage/format/entry.h"
#include "storage/format/slot.h"

#define DP_SESSION_NONE UINT32_MAX

/*
 * Expiries that can be in the log and not yet committed: an expired session keeps its row until
 * its expiry is committed, since a truncation may bring it back.
 */
#define DP_SESSIONS_EXPIRING_MAX 64

struct dp_outcomes;
struct dp_sessions;

/** `capacity` sessions, the same number on every replica. NULL while measuring. */
struct dp_sessions *dp_sessions_create(struct qr_arena *arena, uint32_t capacity);
/** Empty the table, before recovery. */
void dp_sessions_clear(struct dp_sessions *sessions);
/** The number of sessions in the appended view, without those whose expiry is in the log. */
uint32_t dp_sessions_count(const struct dp_sessions *sessions);
/** The number of uncommitted expiries. At DP_SESSIONS_EXPIRING_MAX, append no further one. */
uint32_t dp_sessions_expiring(const struct dp_sessions *sessions);
/**
 * The index of the newest entry or snapshot that had more sessions than this table can hold,
 * because its leader is configured with more. Returns 0 if there was none since the last clear.
 */
qr_index dp_sessions_crowded(const struct dp_sessions *sessions);
/**
 * True if no session can be opened now. If dp_sessions_count is at the capacity, expire the oldest
 * first; otherwise wait for expiries to be committed.
 */
bool dp_sessions_is_full(const struct dp_sessions *sessions);

/**
 * A session's row, or DP_SESSION_NONE if it was never opened or its expiry is committed. A session
 * whose expiry is only appended is still found, because a truncation may bring it back.
 */
uint32_t dp_sessions_find(const struct dp_sessions *sessions, uint64_t session);
/** The same, but NONE if the owner differs: a client's id may come from a log that was lost. */
uint32_t dp_sessions_find_owned(const struct dp_sessions *sessions, uint64_t session,
				uint32_t owner);
/** Find a session by its opening's nonce. An expiring one is not found: its client may reopen. */
uint32_t dp_sessions_find_nonce(const struct dp_sessions *sessions, const uint64_t nonce[2]);
/** The next row from `first` on with a session of this transactor, even an expiring one. */
uint32_t dp_sessions_find_transactor(const struct dp_sessions *sessions, uint64_t transactor,
				     uint32_t first);
/** The row of the open relayed session of this nonce's producer, in any epoch; or NONE. */
uint32_t dp_sessions_find_relayed(const struct dp_sessions *sessions, const uint64_t nonce[2],
				  uint16_t *ret_epoch);
bool dp_sessions_is_guest(const struct dp_sessions *sessions, uint32_t row);
uint64_t dp_sessions_id(const struct dp_sessions *sessions, uint32_t row);
const uint64_t *dp_sessions_nonce(const struct dp_sessions *sessions, uint32_t row);
bool dp_sessions_is_open_committed(const struct dp_sessions *sessions, uint32_t row);

/**
 * The session that expires first when room is needed, or DP_SESSION_NONE: one whose client has
 * left, then one without any chunk, then the one whose last chunk is oldest in the log. One pass
 * over an array: microseconds.
 */
uint32_t dp_sessions_oldest(const struct dp_sessions *sessions);
/**
 * Like dp_sessions_oldest, but skips a session with chunks whose client was heard within
 * WIRE_SESSION_QUIET_MS: that client would lose its answers. DP_SESSION_NONE means wait. A session
 * that has just opened also causes a wait: it either sends its first chunk, or expires first.
 */
uint32_t dp_sessions_quiet(const struct dp_sessions *sessions, qr_ns now_ns);
/** Leader only: the session's client has sent a request. */
void dp_sessions_note_heard(struct dp_sessions *sessions, uint32_t row, qr_ns now_ns);
/** Leader only: the number of sessions whose clients have sent a request within this time. */
uint32_t dp_sessions_count_heard(const struct dp_sessions *sessions, qr_ns now_ns,
				 uint32_t within_ms);
/** Leader only: the session's client has left, so the session expires before all others. */
void dp_sessions_note_left(struct dp_sessions *sessions, uint32_t row);
bool dp_sessions_has_left(const struct dp_sessions *sessions, uint32_t row);

/* ---- the appended view: follows the log, on every replica, in log order ---- */

/** The entry that a change or a chunk is in. */
struct dp_session_entry {
	qr_index index;
	qr_index commit; /* the leader's commit index when it closed the entry */
};

/**
 * Apply a session change. Returns false, and changes nothing, if no correct leader writes it. A
 * correct leader opens no session twice or beyond the capacity, expires only open sessions, and
 * never has more than DP_SESSIONS_EXPIRING_MAX uncommitted expiries.
 */
QR_MUST_USE bool dp_sessions_apply_change(struct dp_sessions *sessions,
					  struct dp_session_entry entry,
					  const struct store_session_change *change);
/**
 * Apply a chunk whose first record is at `offset`. Returns false, and changes nothing, if no
 * correct leader writes it: the session is unknown, the chunk is out of sequence, or the session
 * would have more than WIRE_WINDOW_CHUNKS uncommitted chunks.
 */
QR_MUST_USE bool dp_sessions_apply_chunk(struct dp_sessions *sessions,
					 struct dp_session_entry entry,
					 const struct store_chunk *chunk, qr_offset offset);
/** Undo the entries above `to`, none of which may be committed. */
void dp_sessions_truncate(struct dp_sessions *sessions, qr_index to);

/* ---- the leader's check ---- */

enum dp_session_verdict {
	DP_SESSION_APPEND,    /* next in sequence: append it */
	DP_SESSION_ANSWERED,  /* committed before: the answer is given again */
	DP_SESSION_PENDING,   /* in the log, not committed: the answer comes with the commit */
	DP_SESSION_GAP,	      /* an earlier chunk is missing: `expected` */
	DP_SESSION_FULL,      /* next, but WIRE_WINDOW_CHUNKS are not committed: BUSY, later */
	DP_SESSION_EXPIRING,  /* new, but the session's expiry is appended: no answer yet */
	DP_SESSION_FORGOTTEN, /* older than the kept answers, or differs from the original */
};

/**
 * Only sequence, count and, unless relayed, crc matter. A client that resumes from an old state,
 * such as a restored virtual machine, reuses a sequence for different records. It must not get the
 * answer of the original records.
 * @param ret_answer  written on DP_SESSION_ANSWERED only.
 */
enum dp_session_verdict dp_sessions_check(const struct dp_sessions *sessions, uint32_t row,
					  const struct wire_chunk *chunk,
					  struct wire_answer *ret_answer);
/** The next sequence of the appended view. */
uint64_t dp_sessions_expected(const struct dp_sessions *sessions, uint32_t row);

/** Leader only: set the address that gets the session's answers. */
void dp_sessions_set_address(struct dp_sessions *sessions, uint32_t row, struct dp_address from);

/* ---- the committed view and the answers that are due ---- */

/** Commit a session change that was applied before. An expiry frees the session's row. */
void dp_sessions_commit_change(struct dp_sessions *sessions,
			       const struct store_session_change *change);
/**
 * Commit a chunk that was applied before; the caller commits chunks in log order. If the session's
 * client has been heard, the answer is queued for it.
 */
void dp_sessions_commit_chunk(struct dp_sessions *sessions, const struct store_chunk *chunk,
			      qr_offset offset);
/**
 * Commit all entries up to `index` without their payloads, which recovery has passed or the window
 * has dropped. Takes one pass over the table. Returns the number of newly committed chunks.
 */
uint64_t dp_sessions_commit_upto(struct dp_sessions *sessions, qr_index index);
/**
 * Queue an answer again (DP_SESSION_ANSWERED), with those of all later committed chunks. A client
 * that lost one answer usually lost those too, and would otherwise time out on each in turn.
 */
void dp_sessions_answer_again(struct dp_sessions *sessions, uint32_t row,
			      const struct wire_answer *answer);
/** Whether dp_sessions_next_reply has something. */
bool dp_sessions_has_reply(const struct dp_sessions *sessions);
/**
 * Take the next session with answers due. Fills session, owner, status OK, expected and up to `max`
 * answers, in sequence order. A session with more answers returns to the end of the queue.
 * Returns false if no session is left.
 */
bool dp_sessions_next_reply(struct dp_sessions *sessions, uint32_t max,
			    struct wire_chunk_reply *ret_reply, struct dp_address *ret_to);
/** Leadership was lost: drop the queued answers and the addresses. The next leader answers. */
void dp_sessions_drop_replies(struct dp_sessions *sessions);

/* ---- evicted relayed sessions: evicted.c ---- */

void dp_sessions_set_evicted(struct dp_sessions *sessions, struct dp_outcomes *evicted);
/** The session's expiry is committed. Its producer may repeat `span` sequences before `next`. */
void dp_evicted_remember(struct dp_outcomes *evicted, const uint64_t nonce[2], uint64_t next,
			 uint64_t span);
/**
 * Compare a chunk with the evicted session of this nonce.
 * Errors: QR_STALE  that session has stored the chunk; QR_CONFLICT  it has spent the sequence.
 */
enum qr_error dp_evicted_check(const struct dp_outcomes *evicted, const uint64_t nonce[2],
			       const struct wire_chunk *chunk);

/* ---- as bytes, for snapshots ---- */

/** The most that dp_sessions_save writes. */
size_t dp_sessions_image_bytes(uint32_t capacity);
/**
 * True if the table still has every session that existed after `index`, the applied index. The row
 * of a session that expired later may have been reused already (see sessions.c).
 */
bool dp_sessions_can_save(const struct dp_sessions *sessions, qr_index index);
/** Write the table as it was after entry `index`, the newest committed one. */
void dp_sessions_save(const struct dp_sessions *sessions, qr_index index, struct qr_writer *writer);
/**
 * Fill an empty table from the bytes that were saved at `base`; everything in them is committed.
 * Returns false, and leaves the table empty, if they are malformed or have too many sessions.
 */
QR_MUST_USE bool dp_sessions_restore(struct dp_sessions *sessions, const struct store_prefix *base,
				     struct qr_reader *reader);

#endif

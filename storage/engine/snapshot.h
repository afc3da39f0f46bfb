/*
 * Snapshots of what a group is after a prefix of its log: where a start begins to read, what a
 * replica gets that lacks what the log does not have any more, and what takes the place of its log.
 * What the state is, only the caller knows.
 */
#ifndef QR_STORE_ENGINE_SNAPSHOT_H
#define QR_STORE_ENGINE_SNAPSHOT_H

#include "storage/engine/log.h"

#define STORE_SNAPSHOT_STATE_AT QR_BLOCK_BYTES /* where in the buffer the state begins */

/** Memory that a snapshot goes through, on its way in or out. Whole blocks, block-aligned. */
struct store_snapshot_buffer {
	uint8_t *data;
	size_t size_bytes;
};

/* ---- taken here: snapshot.c ---- */

/** How large a buffer is for a state of at most `state_bytes`. */
size_t store_snapshot_bytes(uint32_t checkpoints_max, size_t state_bytes);
/**
 * Whether a snapshot of the state after entry `index` is worth while: the next entry begins a
 * segment, it lies snapshot_blocks after the latest such snapshot, and no other is being written.
 */
bool store_snapshot_is_due(const struct store_log *log, qr_index index);
/**
 * True if the entry after `index` begins a segment. A snapshot at `index` then lets retention
 * delete the segment before, so that entry must be committed: a replacement might fit there.
 */
bool store_snapshot_ends_segment(const struct store_log *log, qr_index index);

enum store_urgency {
	STORE_URGENCY_NONE,   /* no snapshot can be taken there */
	STORE_URGENCY_LOW,    /* it would not pay */
	STORE_URGENCY_NORMAL, /* it lets space return, or shortens recovery */
	STORE_URGENCY_HIGH, /* recovery would read much, or the origin waits for a newer snapshot */
};
/** How much the log needs an inner snapshot after entry `index`, given its committed cutoff. */
enum store_urgency store_snapshot_urgency(const struct store_log *log, qr_index index,
					  qr_offset cutoff);
/** The block at which the latest snapshot before a segment ends; 0 if there is none. */
qr_block store_snapshot_boundary(const struct store_log *log);
/**
 * Write one: the state after entry `index`, which is committed. It waits until the slots say that
 * so much is settled; if there is no space it is given up.
 * @param time_ns  when that entry was closed, as its header says.
 * @param buffer   holds the state; lent while store_snapshot_is_busy.
 */
void store_snapshot_take(struct store_log *log, qr_index index, uint64_t time_ns,
			 struct store_snapshot_buffer buffer, size_t state_bytes);
bool store_snapshot_is_busy(const struct store_log *log);
/** The append time of entry `index` if the newest snapshot ends there, and otherwise 0. */
uint64_t store_snapshot_time(const struct store_log *log, qr_index index);
/** True if a snapshot ends with the entry `index`, and that has this digest. */
bool store_snapshot_has_chain(const struct store_log *log, qr_index index, uint64_t chain);

/* ---- for a peer: give.c ---- */

/**
 * The one that a replica is given which lacks what the log does not have any more; NULL: there is
 * none.
 */
const struct store_snapshot *store_snapshot_to_give(const struct store_log *log);
/**
 * If the snapshot that was read last is damaged, offer only later ones from now on. Their receivers
 * lack the oldest records.
 */
void store_give_skip_damaged(struct store_log *log);
/**
 * Read a piece of the file of that with base `base`. One at a time.
 * @param piece  whole blocks; lent while store_give_is_busy.
 * Errors: QR_NOT_FOUND  there is no such snapshot; QR_OUT_OF_RANGE  the file ends before.
 */
QR_MUST_USE enum qr_error store_give_begin(struct store_log *log, qr_index base, uint32_t at_bytes,
					   struct store_snapshot_buffer piece);
bool store_give_is_busy(const struct store_log *log);
/** What became of the latest. Errors: QR_AGAIN  nothing yet; QR_IO, QR_NOT_FOUND. */
QR_MUST_USE enum qr_error store_give_end(const struct store_log *log, uint32_t *ret_bytes,
					 uint32_t *ret_file_bytes);

/* ---- from a peer: install.c ---- */

/**
 * Put a snapshot in the place of the log. From here on nothing of it may be promised to anybody.
 * @param buffer  holds the file that a peer gave, of `size_bytes`; lent until it has ended.
 * Errors: QR_CORRUPT, QR_FOREIGN, QR_CONFIG, QR_STALE, QR_MALFORMED, QR_VERSION: not with this one;
 *         QR_BUSY: not now; the log's condition. Nothing was begun.
 */
QR_MUST_USE enum qr_error
store_install_begin(struct store_log *log, struct store_snapshot_buffer buffer, size_t size_bytes);
/**
 * Errors: QR_AGAIN     not yet;
 *         QR_NO_SPACE  it was given up, and the log is what it was; QR_POISONED.
 * QR_OK: nothing is in flight; store_log_restart is what must follow.
 */
QR_MUST_USE enum qr_error store_install_end(struct store_log *log);
/**
 * Forget everything that is in memory, as a crash would.
 * @return the segments that exist, for store_recover_begin.
 */
struct store_extent store_log_restart(struct store_log *log);
/**
 * Be the log of another group, over the same memory. Nothing is in flight.
 * @param parameters  their sizes are those that it was created with.
 */
void store_log_assign(struct store_log *log, const struct store_log_parameters *parameters);

#endif

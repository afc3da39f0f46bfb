/*
 * One group's log: the window in memory, the layout, the index, group commit to the disk, and the
 * durable prefix. Pure: it takes calls and completions and gives out struct store_op.
 *
 * Log space is a line of blocks, the same on every replica: segment s holds blocks
 * [s * segment_blocks, (s+1) * segment_blocks). The window is a ring of memory over the newest
 * part of that line. An entry is laid out (leader) or placed (follower) at its final position in
 * the window, once, and written from there. No entry crosses a multiple of the stride: the rest of
 * a stride that is too small for the next entry stays unused, and the entry begins at the next one.
 *
 * Positions, always in this order (blocks):
 *
 *   released <= committed | durable <= accepted (last) <= open or placed <= limit (overdrawn)
 *
 * The window still holds the blocks that lie less than a window below the highest one laid out or
 * placed. Nothing above `limit` may be touched: it would overwrite blocks that are not yet durable
 * here or not yet released by the node. `limit` is also the credit that a follower grants.
 *
 * A durable block is never rewritten, except by an entry that replaces an uncommitted suffix that
 * lost. A write that overlaps one in flight waits for it.
 *
 * What a crash leaves: any subset of the writes in flight, each torn anywhere. Recovery accepts the
 * longest prefix of entries whose headers, payloads, positions and chain hold.
 *
 * Threads: a log belongs to one replication core.
 */
#ifndef QR_STORE_ENGINE_LOG_H
#define QR_STORE_ENGINE_LOG_H

#include "consensus/base/arena.h"
#include "consensus/base/ring.h"
#include "storage/engine/op.h"
#include "storage/format/entry.h"
#include "storage/format/snapshot.h"

#define STORE_WRITES_MAX 32 /* in flight per group, a bound for write_depth */

/*
 * A constant of the format: nothing is written further away than this many strides past the stride
 * where the durable prefix ends. It is what tells damage from a torn tail (engine/recover.c).
 */
#define STORE_REACH_STRIDES 4

/* Fewer blocks than this are not worth an inner snapshot, or a trim entry. */
#define STORE_WORTHWHILE_BLOCKS 64u

struct store_log; /* engine/internal.h */

struct store_log_parameters {
	uint64_t cluster;
	qr_node node;
	qr_group group;
	struct store_geometry geometry;
	struct qr_configuration configuration; /* for a new group */
	uint32_t window_blocks; /* whole strides, two at least; never less than in an earlier run */
	uint32_t small_blocks;	/* of the small window, which serves while none is lent; 0: none */
	uint32_t write_depth;	/* writes in flight, 1..STORE_WRITES_MAX */
	uint32_t write_max_blocks; /* one write merges neighbouring entries up to this */
	uint32_t segments_ahead;   /* how many ready segments to keep in front of the tail */
	uint32_t ready_blocks;	   /* as long as the log is hardly used, so much; 0: all of them */
	uint32_t urgent_blocks;	   /* kept ready for store_entry_open_urgent */
	uint32_t checkpoints_max;  /* of the sparse index; when full, every second one is dropped */
	uint32_t snapshot_blocks;  /* of log from one snapshot to the next; 0: none is taken */
	qr_index abandoned;	   /* store_log_abandon: the missing entry; 0: none */
	bool lazy;		   /* durability = memory: accepted is called durable */
	bool mends;		   /* recovery waits for what is missing below the settled prefix */
	bool forgets;		   /* store_log_forget */
	bool borrows;		   /* its window: it has one while it is lent one */
	bool erases;		   /* a reused file never keeps its old content */
	bool shrinks; /* once quiet, it keeps only ready_blocks ready, however long it is */
	/* Without slots the log is filled anew, and begins with these members; none: there is
	 * nobody else, and it is damage. */
	struct qr_configuration anew;
};

/**
 * A log over memory of the arena. Measures when the arena only measures (returns NULL then).
 * The window is the largest part, unless it is borrowed; it is aligned to 2 MiB.
 */
struct store_log *store_log_create(struct qr_arena *arena,
				   const struct store_log_parameters *parameters);

/** The window's memory, for registration with io_uring. */
struct qr_span store_log_window(const struct store_log *log);

/* ---- a borrowed window ---- */

/*
 * Entries are recovered, opened and placed in a window, and written from there. A log that is lent
 * none uses its small window, and refuses as BUSY what does not fit there. Recovery needs a loan.
 */

/**
 * From store_recover_begin on, or whenever there is none. `window` holds window_blocks. What was
 * placed in the small window and not accepted is gone.
 */
void store_window_lend(struct store_log *log, uint8_t *window);
/** The block at which entries must end to find memory; UINT64_MAX while a window is lent. */
qr_block store_window_room(const struct store_log *log);
/**
 * Whether it can be taken away: nothing is open, and all that was accepted is durable here. So it
 * will be once the own disk has answered: it never waits for another node, as a commit does.
 */
bool store_window_is_idle(const struct store_log *log);
/**
 * Take it back; what was placed and not accepted is gone. If it is not idle, the log must have
 * ended.
 */
uint8_t *store_window_take(struct store_log *log);
/** Forget the content of an idle small window. Returns its memory. */
struct qr_span store_window_empty(struct store_log *log);
/**
 * Drop from the dense index all but `kept` of the entries that are durable and released.
 * Returns the first entry that stays. The content of `ret_unused` is no longer needed.
 */
qr_index store_log_shrink(struct store_log *log, uint32_t kept, struct qr_span ret_unused[2]);

/** An entry by its place: behind its predecessor, of which more or less is known. */
struct store_missing {
	struct store_prefix before; /* only index and block are known unless `linked` */
	bool linked;
	bool placed;	 /* it begins at before.block; else there, or at the next stride */
	uint64_t digest; /* of its header; 0: not known */
};

/* ---- where it begins: start.c ---- */

/** This replica serves nothing before its start. */
struct store_start store_log_start(const struct store_log *log);
/** No replica serves a record before this offset. It is at most that of the start. */
qr_offset store_log_agreed_offset(const struct store_log *log);
/**
 * The last entry in front of what this replica really has; empty: it has everything. At or below
 * the start, and there is a snapshot of the state after it.
 */
struct store_prefix store_log_origin(const struct store_log *log);
/**
 * An entry that is committed says that the log begins there. What lies in front is given up once
 * the slots say so for good.
 * @return false: it begins there or later already, or that cannot be.
 */
bool store_trim(struct store_log *log, const struct store_start *start);
/** As store_trim, but the records from `kept` on still count as part of the log. */
void store_offload(struct store_log *log, const struct store_start *start, qr_offset kept);
/** The last checkpoint at or before the record, also before the origin; all zeros if none is. */
struct store_checkpoint store_log_checkpoint_at(const struct store_log *log, qr_offset offset);
/** Likewise the last one whose time is unknown or before `time_ns`. */
struct store_checkpoint store_log_checkpoint_before(const struct store_log *log, uint64_t time_ns);

/**
 * The entry at `index` has a payload hash, so all later entries must have one (reuse.c). The log
 * notices that in the entries that it sees; the caller reports it for the base of a snapshot.
 */
void store_require_hash(struct store_log *log, qr_index index);

/** What is to be kept; 0 is no bound. */
struct store_retention {
	uint64_t keep_blocks;	 /* the least number of blocks kept before the released one */
	uint64_t before_ns;	 /* entries that were closed before this wall clock time may go */
	qr_offset before_offset; /* records before this one may go */
	qr_index last;		 /* the entries after this one must stay */
	qr_offset start_limit;	 /* the log must begin before this offset */
	qr_offset
		inner_limit; /* an inner snapshot qualifies only before this offset; 0: none does */
};
/** @return whether the log could begin later: ret_start is then the latest that is allowed. */
bool store_trim_wanted(const struct store_log *log, const struct store_retention *retention,
		       struct store_start *ret_start);
/** Where the entry `index` begins, or else the nearest earlier one that memory knows. */
struct store_checkpoint store_log_locate(const struct store_log *log, qr_index index);
/** The latest known entry from which on the committed log has at least `size_bytes`, unpadded. */
struct store_checkpoint store_log_locate_last(const struct store_log *log, uint64_t size_bytes);
/** The padding of the entries from `block` on, as far as memory knows it. */
uint64_t store_log_padding(const struct store_log *log, qr_block block);

/* ---- the leader lays out entries ---- */

/**
 * Open an entry at the tail. One at a time; nothing is open before or after.
 * @param room_bytes  payload that must fit at least; decides whether the next stride is needed.
 * Errors: QR_BUSY       the window or the next segment is not free yet;
 *         QR_NO_SPACE   no segment can be prepared: what is ready is kept for entries without data
 *                       (no-op, configuration), which are refused last;
 *         QR_TOO_LARGE  more than a stride; QR_POISONED, QR_CORRUPT.
 */
QR_MUST_USE enum qr_error store_entry_open(struct store_log *log, qr_term term,
					   enum qr_entry_kind kind, uint32_t room_bytes);
/**
 * As store_entry_open, but also on a full disk. The entry may use the `urgent_blocks`, or in a log
 * without any, a quarter of the reserve.
 */
QR_MUST_USE enum qr_error store_entry_open_urgent(struct store_log *log, qr_term term,
						  enum qr_entry_kind kind, uint32_t room_bytes);
/**
 * As store_entry_open, but also on a full disk. A compacted log takes the space from the node's
 * reserve for compaction, and returns QR_BUSY meanwhile.
 */
QR_MUST_USE enum qr_error store_entry_open_for_cleaner(struct store_log *log, qr_term term,
						       enum qr_entry_kind kind,
						       uint32_t room_bytes);
/** Tell the log, again after each recovery, whether it may use that reserve. */
void store_log_set_compacted(struct store_log *log, bool is_compacted);
/** Likewise, whether it must stop growing at the headroom for compaction (storage/io/reserve.c). */
void store_log_keep_headroom(struct store_log *log, bool keeps_headroom);
bool store_entry_is_open(const struct store_log *log);
/** Payload bytes that the open entry could still take: up to its stride's end and the limit. */
uint32_t store_entry_room(const struct store_log *log);
/** Payload bytes in it so far. */
uint32_t store_entry_used(const struct store_log *log);
/** The next `size_bytes` of its payload, to be filled by the caller; at most store_entry_room. */
uint8_t *store_entry_take(struct store_log *log, uint32_t size_bytes);
/** The open entry holds something that needs at least this format. */
void store_entry_raise_format(struct store_log *log, enum store_format format);
/** The index that it will have: last + 1. */
qr_index store_entry_index(const struct store_log *log);
/** Close: pads, sums, writes the header, appends it to the index. The caller proposes it. */
struct store_entry store_entry_close(struct store_log *log, uint32_t record_count, qr_index commit,
				     uint64_t time_ns);
/** Drop the open entry (leadership was lost). */
void store_entry_drop(struct store_log *log);

/* ---- a follower places fragments ---- */

/** The block at which entries with records must end, for the window and the ready space. */
qr_block store_place_limit(const struct store_log *log);
/** A leader has sent a part of an entry that ends at `end`: make enough space ready for it. */
void store_place_ask(struct store_log *log, qr_block end);

/**
 * Copy bytes of an entry that is not yet accepted to their final position.
 * Errors: QR_STALE   below the accepted tail: refused, that memory is no longer the sender's;
 *         QR_BUSY    beyond the limit or store_window_room; QR_MALFORMED  crosses a stride;
 *         QR_POISONED, QR_CORRUPT.
 */
QR_MUST_USE enum qr_error store_place(struct store_log *log, qr_block block, uint32_t offset,
				      struct qr_span bytes);
/**
 * All bytes of the entry after the tail have been placed at `block`: validate it (header, payload,
 * position, chain, index = last + 1), zero its padding and append it to the index.
 * @param ret_entry  written only on QR_OK. Tell consensus next.
 * Errors: QR_CHECKSUM, QR_MALFORMED, QR_STALE, QR_FOREIGN, QR_VERSION: not accepted; the bytes must
 *         be sent again; QR_NO_SPACE  the same, because the log has given the entry's space back
 *         since it was placed; QR_BUSY, QR_POISONED, QR_CORRUPT as in store_place.
 */
QR_MUST_USE enum qr_error store_accept(struct store_log *log, qr_block block, uint32_t entry_bytes,
				       struct store_entry *ret_entry);

/* ---- both ---- */

/**
 * Forget entries above `to` (never a released one), and the open one; what replaces them gets a new
 * generation. If some of them had been written, the limit may stand at the cut until those writes
 * are done, and what follows is written after their blocks have been zeroed.
 */
void store_truncate(struct store_log *log, qr_index to, uint64_t generation);
/** Entries first..last are consensus' to keep: write them. They follow what was queued before. */
void store_write(struct store_log *log, qr_index first, qr_index last, uint64_t generation);
/** Entries up to `index` are committed and applied: the window may drop them. */
void store_release(struct store_log *log, qr_index index);
/**
 * Write (term, vote); at most one in flight, a newer one replaces one that waits. Entries that are
 * not on their way to the disk yet wait for it.
 */
void store_save_state(struct store_log *log, const struct qr_hard_state *state);

/** Ops to start now, at most `max`; they are in flight from here on. */
unsigned store_log_poll(struct store_log *log, struct store_op *ops, unsigned max);
/** One of them is done. A failed write poisons the log. */
void store_log_complete(struct store_log *log, const struct store_completion *completion,
			qr_ns now_ns);
/**
 * Called about once a second, always: notes in the slots how far the log is settled, when that has
 * moved, and asks again for space that there was not (disk full).
 */
void store_log_retry(struct store_log *log);
/** Until the next retry, keep no more expired files for reuse than a calm log does. */
void store_log_be_frugal(struct store_log *log);

/**
 * The contiguous durable prefix, under the generation in force: that of the latest store_truncate
 * or store_write; 1 right after recovery, as consensus counts.
 */
struct qr_position store_log_durable(const struct store_log *log);
/** What the slots said; valid once recovery has given its first entry or its end. */
const struct store_slot *store_log_slot(const struct store_log *log);
/** The generation of the newest hard state on stable media. */
uint64_t store_log_state_durable(const struct store_log *log);
/**
 * Whether the device owes a write of a slot, or the segment that appends wait for (no space).
 * @return a number that changes with every completion; 0: it owes neither.
 */
uint64_t store_log_owed(const struct store_log *log);
/** QR_OK, QR_NO_SPACE (serves reads, takes no appends, mends itself), QR_POISONED, QR_CORRUPT. */
enum qr_error store_log_condition(const struct store_log *log);
/**
 * The moment to close an open entry: another write could start at once, or, of a lazy log, less
 * than one write waits.
 */
bool store_log_can_write(const struct store_log *log);
/** True while a write of the slots is wanted or in flight. */
bool store_log_is_writing_slots(const struct store_log *log);
/** Writes queued or in flight. */
unsigned store_log_pending(const struct store_log *log);
/** Blocks of entries that are not durable yet. */
uint64_t store_log_backlog(const struct store_log *log);
/** Blocks of zeros and frames that are in flight, behind which an append may wait. */
uint32_t store_log_background(const struct store_log *log);
/** Before a poll: the usual backlog of all logs that share this log's core, and so its disk. */
void store_log_set_core_backlog(struct store_log *log, uint64_t blocks);
/** True if further calls of store_log_retry will make a quiet log return space. */
bool store_log_has_surplus(const struct store_log *log);
/** How many segments are ready in front of the tail: a benchmark waits for them. */
uint32_t store_log_ready_segments(const struct store_log *log);
/** What a new log takes of the disk at once. @param ready_blocks  of its parameters. */
uint64_t store_log_new_bytes(uint32_t ready_blocks);
/** An entry waits that ends there: so much is made ready now, and not when the log gets there. */
void store_log_ask(struct store_log *log, qr_block end);

qr_index store_log_last(const struct store_log *log);
/** One past the last record. */
qr_offset store_log_end(const struct store_log *log);
/** The first entry above `index` where a reader can begin without those before it. */
qr_index store_log_next_start(const struct store_log *log, qr_index index);
/**
 * One past the last record of entries up to `index`, of the log's.
 * Errors: QR_NOT_FOUND  older than the newest window_blocks entries: only the disk knows.
 */
QR_MUST_USE enum qr_error store_log_offset_after(const struct store_log *log, qr_index index,
						 qr_offset *ret_offset);
/** When entry `index` was closed; 0: only the disk knows. */
uint64_t store_log_time(const struct store_log *log, qr_index index);
/** One past the last block of entries up to `index`, of the log's. Errors: QR_NOT_FOUND as above.
 */
QR_MUST_USE enum qr_error store_log_block_after(const struct store_log *log, qr_index index,
						qr_block *ret_block);
/** The prefix that ends with entry `index`. @return false: only the disk knows. */
bool store_log_prefix(const struct store_log *log, qr_index index, struct store_prefix *ret_prefix);
/** Whether entry `index` is here and ends the chain: all before it are the same as well. */
bool store_log_has_chain(const struct store_log *log, qr_index index, uint64_t chain);
/** One past the last block: the next entry starts there, or at the next stride. */
qr_block store_log_tail(const struct store_log *log);
qr_block store_log_limit(const struct store_log *log);
/** The same as far as the window is concerned: the disk may have less ready. */
qr_block store_log_window_limit(const struct store_log *log);
/**
 * Where the entries must end that a leader needs before anything can be committed (no-op,
 * configuration). A new leader may find its window full of what earlier ones left uncommitted, and
 * so may its followers: these entries go over what is durable and not yet released, half a window
 * at most, which cold readers and recovery have on the disk.
 */
qr_block store_log_limit_overdrawn(const struct store_log *log);

struct store_log_counters {
	uint64_t writes; /* to segments */
	uint64_t write_blocks;
	uint64_t write_entries; /* / writes: how well group commit merges */
	uint64_t wipes;		/* suffixes that were cut off after they had been written */
	uint64_t segments;	/* prepared */
	uint64_t snapshots;
	uint64_t repairs; /* entries that were written again */
	uint64_t dropped; /* segments that were given up: removed, or used again */
};
struct store_log_counters store_log_counters(const struct store_log *log);

/* ---- reading ---- */

/** Where an entry is: dense for the window's entries, found in the index. */
struct store_location {
	qr_index index;
	qr_term term;
	qr_block block;
	uint32_t blocks;
	uint32_t bytes; /* header and payload */
	qr_offset first_offset;
	uint32_t record_count;
	enum qr_entry_kind kind;
};

/**
 * An accepted entry that the window still holds.
 * @param ret_bytes  header and payload, borrowed until the window moves over them (the next call
 *                   that opens, takes or places).
 * Errors: QR_NOT_FOUND  beyond the last, or only on disk now: use a reader.
 */
QR_MUST_USE enum qr_error store_window_entry(const struct store_log *log, qr_index index,
					     struct store_location *ret_location,
					     struct qr_span *ret_bytes);
/** The same by record. */
QR_MUST_USE enum qr_error store_window_find(const struct store_log *log, qr_offset offset,
					    struct store_location *ret_location,
					    struct qr_span *ret_bytes);

#endif

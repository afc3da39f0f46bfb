/*
 * What the files of the engine share: the parts of a log and the calls between them. Nobody outside
 * storage/engine includes this.
 *
 *   log.c       creation, routing of ops and completions, queries
 *   compare.c   where another replica's log parts from this one
 *   index.c     where entries are: dense for the newest, sparse for all
 *   timestamps.c  the timestamps of records in the sparse index
 *   window.c    the newest bytes, in memory that may be lent
 *   layout.c    the leader's open entry
 *   place.c     a follower's fragments
 *   write.c     group commit, the durable prefix
 *   wipe.c      zeros over what was cut off
 *   segments.c  what is ready in front of the tail, and what is given back
 *   zeros.c     zeros over that, which make the log's writes quicker
 *   slots.c     hard state
 *   snapshot.c  snapshots on their way out
 *   restore.c   the newest of them, at the start
 *   give.c      the one where the log begins, for a peer
 *   install.c   one that a peer has given, in the place of the log
 *   recover.c   the start: entry after entry, and what lies behind the first hole
 *   recover_read.c, recover_slots.c  what it reads, and where it begins
 *   start.c     where the log begins: what was given up, and what is still there
 *   reuse.c     which reused files keep their old content
 *   frames.c    reading and deleting frames
 *   pack.c      replacing settled entries by frames
 *   reader.c    cold reads
 *   repair.c    entries that the disk has lost, written again
 */
#ifndef QR_STORE_ENGINE_INTERNAL_H
#define QR_STORE_ENGINE_INTERNAL_H

#include "storage/engine/internal_start.h"
#include "storage/engine/pack.h"
#include "storage/engine/reader.h"
#include "storage/format/chain.h"

#define STORE_WIPE_BLOCKS 64
#define STORE_NOT_STALE UINT64_MAX

/** Which part of a log an op belongs to; beside a number of that part, in its tag. */
enum store_part {
	STORE_PART_WRITE = 1,
	STORE_PART_WIPE,
	STORE_PART_SEGMENTS,
	STORE_PART_SLOTS,
	STORE_PART_RECOVERY,
	STORE_PART_RECOVERY_SLOTS,
	STORE_PART_RECOVERY_SYNC,
	STORE_PART_SNAPSHOT,
	STORE_PART_RESTORE,
	STORE_PART_REPAIR,
	STORE_PART_DROP,
	STORE_PART_GIVE,
	STORE_PART_ZEROS,
	STORE_PART_PACK,
};

static inline uint64_t store_tag(enum store_part part, uint32_t number)
{
	return STORE_TAG_LOG | (uint64_t)part << 32 | number;
}

/* ---- index.c ---- */

struct store_index_entry {
	qr_term term;
	qr_block block;
	qr_offset first_offset;
	uint64_t digest;       /* of the header */
	uint64_t time_ns;      /* when it was closed */
	uint64_t stored_bytes; /* as in a checkpoint */
	uint32_t blocks;
	uint32_t bytes; /* header and payload */
	uint32_t record_count;
	uint8_t kind;
};

struct store_index {
	/* The newest entries, at `index & mask`: two windows' worth, so that the entry in front of
	 * whatever can be cut off is still known. */
	struct store_index_entry *entries;
	uint32_t mask;
	qr_index first;		  /* the oldest entry that is still there */
	struct store_prefix base; /* in front of what recovery read */
	uint64_t stored_bytes;	  /* up to the last entry */

	struct store_checkpoint *checkpoints;
	uint32_t checkpoint_count;
	uint32_t checkpoint_max;
	uint32_t spacing_blocks;
};

void store_index_init(struct store_index *index, struct qr_arena *arena,
		      const struct store_log_parameters *parameters);
/** Empty again, over the memory of another one. */
void store_index_restart(struct store_index *index, const struct store_index *before);
/** The entry after `log->last`, which becomes the last. */
void store_index_append(struct store_log *log, const struct store_entry *entry, uint64_t digest);
/** Forget the entries above `to`. */
void store_index_truncate(struct store_log *log, qr_index to);
/** Of the dense part; NULL when it is not there. */
const struct store_index_entry *store_index_at(const struct store_log *log, qr_index at);
/** Whether store_index_prefix can tell. */
bool store_index_knows(const struct store_log *log, qr_index to);
/** The prefix that ends with entry `to`: none, the base, the last, or one in the dense part. */
struct store_prefix store_index_prefix(const struct store_log *log, qr_index to);
/** The newest checkpoint at or before an entry, or a record; else where the log begins. */
struct store_checkpoint store_index_before(const struct store_log *log, qr_index at);
/** The entry that has the record `offset`. 0: it is not among the newest entries. */
qr_index store_index_find(const struct store_log *log, qr_offset offset);
struct store_checkpoint store_index_before_offset(const struct store_log *log, qr_offset offset);
/** How many checkpoints are of entries up to `to`. */
uint32_t store_index_checkpoints_upto(const struct store_log *log, qr_index to);
/** The running count of stored bytes after entry `to`. It is an upper bound for an old entry. */
uint64_t store_index_bytes_upto(const struct store_log *log, qr_index to);
/** Drop the checkpoints whose whole intervals lie before the log's origin. */
void store_index_drop(struct store_log *log);
/** Begin behind `base`: nothing is known of what lies in front. */
void store_index_begin(struct store_log *log, const struct store_prefix *base);
/** Begin behind the snapshot's base, with its checkpoints. */
void store_index_restore(struct store_log *log, const struct store_snapshot *snapshot,
			 const uint8_t *checkpoints);

/* ---- layout.c ---- */

struct store_open {
	bool active;
	enum qr_entry_kind kind;
	qr_term term;
	qr_block block;
	uint32_t used_bytes; /* of the payload */
	enum store_format format;
	bool is_urgent;
};

/** What the entry after the last one must look like, if it starts at `block`. */
struct store_expected store_expect_next(const struct store_log *log, qr_block block);

/* ---- write.c ---- */

struct store_inflight {
	bool done;
	bool stale;	/* some of it was cut off after it had started */
	qr_index last;	/* what its completion makes durable; 0: nothing any more */
	qr_block block; /* of its first block, for overlap with what follows a cut */
	uint32_t blocks;
};

struct store_writes {
	qr_index queued;	     /* store_write was called up to here */
	qr_index issued;	     /* handed to the disk up to here */
	struct store_prefix flushed; /* on the disk without a hole */
	qr_block end;		     /* one past the highest block that was ever handed out */
	uint32_t inflight;
	uint32_t stale_count; /* in flight, and cut off */
	qr_block stale_block; /* the lowest block of those; STORE_NOT_STALE */
	uint32_t head;	      /* a ring, oldest first, retired in order */
	uint32_t count;
	struct store_inflight ring[STORE_WRITES_MAX];
};

bool store_writes_have_room(const struct store_log *log);
unsigned store_writes_poll(struct store_log *log, struct store_op *ops, unsigned max);
void store_writes_complete(struct store_log *log, uint32_t number, enum qr_error result);
/** The accepted suffix above `to` is gone: late completions of it count for nothing. */
void store_writes_truncate(struct store_log *log, qr_index to);

/* ---- wipe.c ---- */

struct store_wipe {
	uint8_t *zeros;
	qr_block low;
	qr_block high; /* [low, high) is still to be zeroed, from the top down */
	qr_block next; /* what `high` becomes when the write in flight is done */
	bool inflight;
};

/** Zero what was written from `low` on, before anything else is written there. */
void store_wipe_from(struct store_log *log, qr_block low);
bool store_wipe_is_active(const struct store_log *log);
unsigned store_wipe_poll(struct store_log *log, struct store_op *ret_op);
void store_wipe_complete(struct store_log *log, enum qr_error result);

/* ---- segments.c ---- */

struct store_segments {
	uint64_t first; /* segments first..end-1 exist */
	uint64_t end;
	qr_block ready;	      /* from the tail to here writes find their space */
	qr_block found;	      /* space is taken up to about here, even if less is ready */
	qr_block freed;	      /* the blocks before this one have been returned */
	qr_block goal;	      /* that is being moved to here, */
	uint32_t step;	      /* in steps of this many blocks */
	uint32_t step_max;    /* while a full disk is searched for what was found; 0: no bound */
	qr_block asked;	      /* the end of an entry that waits for space */
	qr_block cleaner_end; /* the same for an entry that may use the reserve for compaction */
	uint32_t ahead;	      /* blocks to keep ready in front of the tail */
	uint32_t ahead_min;   /* of a log that is hardly used */
	uint32_t quiet;	      /* ticks since that grew */
	uint32_t busy_ticks;  /* left until expired files are no longer kept for reuse */
	bool preparing;
	bool recycling;	   /* the first one's file becomes the one that is being prepared */
	bool written;	   /* what is being prepared needs no zeros afterwards */
	bool borrows;	   /* it may come from the node's reserve, so the disk stays full */
	bool compacts;	   /* that reserve is the one for compaction */
	bool is_whole;	   /* its whole file gets space */
	bool has_borrowed; /* the newest ready blocks may come from a reserve */
	bool is_compacted;
	bool keeps_headroom;
	bool cleaner_waits; /* the reserve for compaction had too little: wait for a retry */
	bool dropping;
	bool ample; /* it has been quiet: what is ready may be too much */
	bool full;  /* the last attempt found no space */
	bool waits; /* after that: nothing is tried until a retry */
	bool stuck; /* the same of one that cannot be removed */
};

/** Recovery is done. @param found  of the files, as it began. */
void store_segments_begin(struct store_log *log, const struct store_extent *found);
/** Once a second. */
void store_segments_tick(struct store_log *log);

unsigned store_segments_poll(struct store_log *log, struct store_op *ret_op);
/** So many blocks at the end of what is ready are kept for entries without data. */
uint32_t store_segments_reserve(const struct store_log *log);
/** True for the entries that a leader needs to work at all, or to free space. */
bool store_segments_reserve_takes(enum qr_entry_kind kind);
/** Further ready blocks that only urgent entries may use. */
uint32_t store_segments_urgent(const struct store_log *log);
/** As store_log_ask, but a compacted log may borrow. Returns false if no space is to come. */
bool store_segments_ask_for_cleaner(struct store_log *log, qr_block end);
/** @param is_new  as the op's tag says: a segment came to be, or more of one is ready. */
void store_segments_complete(struct store_log *log, bool is_new,
			     const struct store_completion *completion);
/** Remove the first one. */
unsigned store_segments_drop(struct store_log *log, struct store_op *ret_op);
/** @param which  as the op's tag says. */
void store_segments_dropped(struct store_log *log, uint32_t which, enum qr_error result);

/* ---- zeros.c ---- */

struct store_zeros {
	qr_block from;	/* of the piece in flight */
	qr_block next;	/* what lies below has zeros, or is left without */
	uint64_t whole; /* segments that need none, by their number modulo 64 */
	/* The log's count of written blocks: */
	uint64_t seen;	       /* at the latest poll, */
	uint64_t paid;	       /* at the latest piece, */
	uint64_t ticks[2];     /* at the latest two ticks */
	uint64_t backlog;      /* a moving sum of the blocks that wait for the disk */
	uint64_t sizes;	       /* a moving sum of the blocks of writes */
	uint64_t core_backlog; /* blocks of all logs of the core that wait for the disk */
	/* How long the disk has taken lately; 0: not known. */
	qr_ns overwrite_ns;   /* for entries in written space */
	qr_ns first_write_ns; /* for entries in space that was only allocated */
	qr_ns block_ns;	      /* for each block of a piece */
	uint32_t piece;	      /* blocks in flight */
	bool inflight;
	bool is_journaled; /* the log's latest write found the core's journal in use */
};

/** A write of entries has completed. */
void store_zeros_observe(struct store_log *log, const struct store_inflight *write, qr_ns took_ns);
void store_zeros_begin(struct store_log *log);
void store_zeros_tick(struct store_log *log);
/** Whether space is to be written as it is made. */
bool store_zeros_at_once(const struct store_log *log);
/** So many blocks behind `ready` become ready. @param written  they need no zeros. */
void store_zeros_note(struct store_log *log, uint32_t blocks, bool written);
unsigned store_zeros_poll(struct store_log *log, struct store_op *ret_op);
void store_zeros_complete(struct store_log *log, enum qr_error result, qr_ns took_ns);

/* ---- slots.c ---- */

struct store_slots {
	uint8_t *blocks;	   /* both slots as read; then the one that is being written */
	struct store_slot current; /* the newest in memory */
	uint64_t durable_generation;
	qr_index durable_settled;
	struct store_start durable_start;
	qr_index durable_origin;
	uint64_t written_generation; /* of the bytes in `blocks` */
	qr_index written_settled;
	struct store_start written_start;
	qr_index written_origin;
	bool dirty;  /* `current` is newer than what was written */
	bool mirror; /* the twin has yet to get the same bytes */
	bool inflight;
	bool inflight_mirror;
	bool written_allows_frames;
	uint64_t routine_serial; /* of a change that only housekeeping has asked for */
};

void store_slots_begin(struct store_log *log);
void store_slots_touch(struct store_log *log);
void store_slots_tick(struct store_log *log);
/** Count the slots that recovery has read as durable. Returns false if they are out of date. */
bool store_slots_keep(struct store_log *log);
void store_slots_raise_format(struct store_log *log, enum store_format format);
bool store_slots_is_busy(const struct store_log *log);
/** Whether the newest (term, vote) that was asked for is on stable media. */
bool store_slots_is_state_durable(const struct store_log *log);
/**
 * Recovery was given an entry of that term: this replica enters it, as it would have on hearing its
 * leader (Raft, figure 2), and has voted for nobody there.
 */
void store_slots_enter_term(struct store_log *log, qr_term term);
unsigned store_slots_poll(struct store_log *log, struct store_op *ret_op);
void store_slots_complete(struct store_log *log, enum qr_error result);

/* ---- pack.c ---- */

struct store_packing {
	struct store_packer *packer;  /* lent */
	struct store_prefix gathered; /* the packer read this entry last, */
	qr_block gathered_end;	      /* and the entry begins before this block */
	qr_block redo_first;	      /* these spans have had repairs since they were packed */
	qr_block redo_end;
	qr_block inflated_end; /* the spans before this block may have lost their holes */
	bool has_begun;	       /* a span, since the log was opened */
	bool is_enabled; /* a packer serves the log, and would punch what a journal has framed */
	qr_block replay_floor; /* of the latest write's completion */
};

/** True if the block is more likely to be in a frame than in its segment. */
bool store_pack_is_likely(const struct store_log *log, qr_block block);
/** A repair has put the block back into its segment. */
void store_pack_again(struct store_log *log, qr_block block);
/** Recovery is done: pack again what a copy of the files has inflated. */
void store_pack_recovered(struct store_log *log, const struct store_extent *found);
/** A write of entries has completed. */
void store_pack_note_write(struct store_log *log, const struct store_completion *completion);
/** Decide store_op.allows_frames for the current slot. If true, readers will look for frames. */
bool store_pack_admit_frames(struct store_log *log);
bool store_pack_is_inflight(const struct store_log *log);
/** The blocks of the frame that is being written or read back, or 0. */
uint32_t store_pack_inflight_blocks(const struct store_log *log);
unsigned store_pack_poll(struct store_log *log, struct store_op *ret_op);
void store_pack_complete(struct store_log *log, enum qr_error result);

/* ---- the log ---- */

struct store_log {
	struct store_log_parameters parameters;
	uint8_t *window; /* NULL: it is lent none */
	uint8_t *small;	 /* the small window, of twice small_blocks */
	uint32_t window_blocks;
	uint32_t stride_blocks;

	struct store_prefix last; /* the accepted prefix */
	qr_block intact;	  /* the window still has the accepted entries from here on */
	qr_index released;
	qr_block released_block;  /* what lies below may be overwritten */
	qr_block committed_block; /* the end of entry `released`, or an earlier block */
	uint64_t generation;
	enum qr_error condition; /* QR_AGAIN until recovered */

	struct store_start start; /* of this replica; the slots follow */
	qr_offset agreed_offset;  /* the latest start that a trim entry or a snapshot has named */
	struct store_origin origin;
	qr_index hashed_from; /* the first entry known to have a payload hash; 0: none */

	struct store_open open;
	struct store_index index;
	struct store_writes writes;
	struct store_wipe wipe;
	struct store_segments segments;
	struct store_zeros zeros;
	struct store_frames frames;
	struct store_packing packing;
	struct store_slots slots;
	struct store_snapshots snapshots;
	struct store_restore restore;
	struct store_repair repair;
	struct store_give give;
	struct store_give_check give_check;
	qr_index skipped_index; /* no snapshot up to this entry is offered */
	struct store_recovery recovery;
	struct store_log_counters counters;
	uint64_t completions; /* of every kind */
};

/** The size of the ring that is in use: the window, or else the small window. */
static inline uint32_t store_ring_blocks(const struct store_log *log)
{
	return log->window != NULL ? log->window_blocks : log->parameters.small_blocks;
}

/** Where the entry that begins at `block` lies in memory. */
static inline uint8_t *store_window_at(const struct store_log *log, qr_block block)
{
	uint8_t *ring = log->window != NULL ? log->window : log->small;

	return ring + block % store_ring_blocks(log) * QR_BLOCK_BYTES;
}

/** Blocks below `end` are about to change: those a ring further down are gone. */
static inline void store_window_touch(struct store_log *log, qr_block end)
{
	uint32_t ring_blocks = store_ring_blocks(log);

	if (end > ring_blocks && log->intact < end - ring_blocks)
		log->intact = end - ring_blocks;
}

/** The first block of the next stride, for a block inside of one; itself for a stride's first. */
static inline qr_block store_stride_end(const struct store_log *log, qr_block block)
{
	return (block + log->stride_blocks - 1) / log->stride_blocks * log->stride_blocks;
}

/** Blocks from `block` to the end of its stride. */
static inline uint32_t store_stride_rest(const struct store_log *log, qr_block block)
{
	return log->stride_blocks - (uint32_t)(block % log->stride_blocks);
}

/** Zero the rest of an entry's last block. Above 2 KiB, glibc would use a slower `rep stosb`. */
static inline void store_pad(uint8_t *bytes, size_t used_bytes, uint32_t blocks)
{
	size_t padding_bytes = (size_t)blocks * QR_BLOCK_BYTES - used_bytes;

	memset(bytes + used_bytes, 0, padding_bytes / 2);
	memset(bytes + used_bytes + padding_bytes / 2, 0, padding_bytes - padding_bytes / 2);
}

static inline qr_block store_segment_block(const struct store_log *log, uint64_t segment)
{
	return segment * log->parameters.geometry.segment_blocks;
}

/** The entry after the origin begins here, or at the next stride. */
static inline qr_block store_origin_block(const struct store_log *log)
{
	return qr_later(log->origin.base.block, store_segment_block(log, log->origin.segment));
}

/** Fill in the file, the offset and the size of an op on `op->blocks` blocks from `block` on. */
static inline void store_op_locate(const struct store_log *log, struct store_op *op, qr_block block)
{
	uint32_t segment_blocks = log->parameters.geometry.segment_blocks;

	op->group = log->parameters.group;
	op->segment = block / segment_blocks;
	op->offset_bytes = block % segment_blocks * QR_BLOCK_BYTES;
	op->size_bytes = op->blocks * QR_BLOCK_BYTES;
}

static inline enum store_op_kind store_write_kind(const struct store_log *log)
{
	return log->parameters.lazy ? STORE_OP_WRITE_LAZY : STORE_OP_WRITE;
}

/** One past the last block that writes in flight can reach when the prefix ends at `block`. */
static inline qr_block store_reach(const struct store_log *log, qr_block block)
{
	return (block / log->stride_blocks + 1 + STORE_REACH_STRIDES) * log->stride_blocks;
}

/** Whether a write that ends there has to wait for zeros in flight. */
static inline bool store_zeros_hold(const struct store_log *log, qr_block end)
{
	return log->zeros.inflight && end > log->zeros.from;
}

/** Whether the disk still reads into the window. */
static inline bool store_recovery_is_reading(const struct store_log *log)
{
	for (unsigned i = 0; i <= log->recovery.ahead; i++) {
		if (log->recovery.reads[i].inflight)
			return true;
	}
	return log->recovery.unpack_inflight;
}

/** Stop after a failed write; see log.c. A snapshot's piece that is not yet requested fails too. */
static inline void store_log_poison(struct store_log *log)
{
	log->condition = QR_POISONED;
	log->open.active = false;
	if (log->give.wanted)
		log->give.result = QR_IO;
	log->give.wanted = false;
}

#endif

/*
 * What the storage engine asks of the disk, and what comes back. The engine is pure: storage/io
 * carries these out with io_uring, the simulator with an image in memory.
 */
#ifndef QR_STORE_ENGINE_OP_H
#define QR_STORE_ENGINE_OP_H

#include "consensus/base/error.h"
#include "consensus/base/types.h"

/** The segments of a group that exist on disk: from `first` on, so many, none is missing. */
struct store_extent {
	uint64_t first;
	uint64_t count;
	/* What was written last of all: no hole in [from, until), nothing else behind. 0: unknown
	 */
	qr_block from;
	qr_block until;
	qr_block taken;		 /* about so far they take space, written or not. 0: unknown */
	uint64_t frames_end;	 /* no segment from this one on has a file of frames */
	uint64_t inflated_first; /* among these segments, some packed ones have lost their holes */
	uint64_t inflated_end;
	uint64_t snapshot_bytes;   /* of the largest snapshot file; 0: unknown */
	uint32_t unused_snapshots; /* the last so many snapshot files are missing or empty */
	bool is_synced; /* one flush has made the files of this and many other groups durable */
};

enum store_op_kind {
	STORE_OP_WRITE,		 /* to a segment; done when it is on stable media (O_DSYNC) */
	STORE_OP_WRITE_LAZY,	 /* need not be durable: done when the kernel has it */
	STORE_OP_READ,		 /* from a segment */
	STORE_OP_READ_SLOTS,	 /* from the slots in the group's state file */
	STORE_OP_WRITE_SLOT,	 /* one slot, at `offset_bytes`; done when on stable media */
	STORE_OP_SYNC,		 /* make what was written to a segment before durable (fdatasync) */
	STORE_OP_READ_SNAPSHOT,	 /* from the group's snapshot file number `segment` */
	STORE_OP_WRITE_SNAPSHOT, /* to it; it grows as needed; done when on stable media */
	STORE_OP_SYNC_SNAPSHOT,	 /* make what was written to it before durable */
	STORE_OP_PREPARE, /* create `segment` with its full length, and FILL its beginning; durable,
			     also its name; from the file of `recycled`, if there is one */
	STORE_OP_FILL,	  /* take space where the log has nothing yet */
	STORE_OP_FREE,	  /* the other way round: what is there are zeros, and takes no space */
	STORE_OP_DROP,	  /* remove `segment`; done when it is gone for good */
};

#define STORE_NONE_RECYCLED UINT64_MAX

/** Set in every tag of a log's own ops, so that the tags of readers (below it) stay apart. */
#define STORE_TAG_LOG ((uint64_t)1 << 63)

/** Offsets, sizes and addresses are multiples of QR_BLOCK_BYTES. */
struct store_op {
	enum store_op_kind kind;
	qr_group group;
	uint64_t segment;
	uint64_t recycled;     /* PREPARE: whose file is used again, or STORE_NONE_RECYCLED */
	uint64_t offset_bytes; /* in the file */
	uint8_t *data;	       /* stays valid and, for writes, unchanged until completion */
	uint32_t size_bytes;
	uint32_t blocks;     /* the same in blocks */
	uint32_t file_bytes; /* PREPARE, FILL: of the whole segment */
	bool whole;	     /* PREPARE, FILL: take space for all the rest of it as well */
	bool zeros;	     /* PREPARE, FILL: write them; else it only reads as zeros */
	bool keeps;	     /* PREPARE: the file of `recycled` keeps its old content */
	bool is_vote;	     /* WRITE_SLOT: the first copy of a new hard state, such as a vote */
	bool is_routine;     /* WRITE_SLOT: nothing waits for it, so it may take a moment longer */
	bool allows_frames;  /* WRITE_SLOT: a journal may store the settled spans as frames */
	bool is_frame;	     /* of the segment's file of frames, which WRITE creates */
	bool is_packed;	     /* FREE: a frame has these blocks. WRITE: they may be a hole */
	bool grows;	     /* PREPARE, FILL: fails unless the node's reserves are complete */
	bool keeps_headroom; /* with `grows`: also fails if it would take the headroom */
	bool borrows;	     /* PREPARE, FILL: may use the main reserve */
	bool compacts;	     /* PREPARE, FILL: may use the reserve for compaction */
	uint64_t tag;	     /* comes back */
	qr_ns asked_ns;	     /* the loop's, which measures the device; comes back */
};

/** True if the operation may use the main reserve on a full disk (storage/io/reserve.c). */
static inline bool store_op_may_borrow(const struct store_op *op)
{
	return op->borrows || op->is_frame || op->is_packed || op->kind == STORE_OP_FREE ||
	       op->kind == STORE_OP_WRITE_SNAPSHOT;
}

/**
 * Errors: QR_IO, QR_NO_SPACE; a read of a file or range that does not exist is QR_NOT_FOUND.
 * A short write is QR_IO. FREE may be QR_UNSUPPORTED. Only QR_NO_SPACE is ever retried below.
 */
struct store_completion {
	enum store_op_kind kind;
	qr_group group;
	uint64_t tag;
	enum qr_error result;
	bool written;	/* PREPARE, FILL: the space is as good as written, whatever `zeros` said */
	bool journaled; /* WRITE: durable in a journal, so it has not waited for its own file */
	bool is_shared; /* WRITE: many groups write to this disk */
	qr_block replay_floor; /* `journaled`: store_journal_floor of the group */
	qr_ns asked_ns;
};

#endif

/*
 * What the files of the engine share, continued: the parts of a log that a start needs, and that
 * provide for one. Included by internal.h only.
 */
#ifndef QR_STORE_ENGINE_INTERNAL_START_H
#define QR_STORE_ENGINE_INTERNAL_START_H

#include "storage/engine/frames.h"
#include "storage/engine/recover.h"

#define STORE_RECOVERY_AHEAD_MAX 3

/* ---- snapshot.c ---- */

enum store_snapshot_phase {
	STORE_SNAPSHOT_IDLE,
	STORE_SNAPSHOT_CONFIRM, /* the one that a start has found is being made durable */
	STORE_SNAPSHOT_SETTLE,	/* the slots do not say yet that the base is settled */
	STORE_SNAPSHOT_SYNC,	/* the one before is being made durable */
	STORE_SNAPSHOT_VOID,	/* what the file held before does not count any more */
	STORE_SNAPSHOT_BODY,
	STORE_SNAPSHOT_HEADER,
	STORE_SNAPSHOT_CHECK, /* one that was given is read back */
	STORE_SNAPSHOT_NAME,  /* one that was given is there: the slots are to say that it counts */
};

struct store_snapshots {
	enum store_snapshot_phase phase;
	struct store_snapshot_buffer buffer;	      /* lent */
	struct store_snapshot taken;		      /* the one that is being written, */
	uint32_t file;				      /* to this one */
	struct store_snapshot files[STORE_SNAPSHOTS]; /* serial 0: of no use */
	bool newest_is_stable; /* else it was read after a crash, and may be in a cache only */
	uint64_t next_bytes;   /* of the file, to be written next */
	uint32_t piece_bytes;  /* in flight */
	bool inflight;
};

/** NULL: there is none. */
const struct store_snapshot *store_snapshot_newest(const struct store_log *log);
unsigned store_snapshot_poll(struct store_log *log, struct store_op *ret_op);
void store_snapshot_complete(struct store_log *log, enum qr_error result);

/** Whether it is this group's. Errors: QR_FOREIGN  another's; QR_CONFIG  another geometry. */
enum qr_error store_snapshot_check_owner(const struct store_log *log,
					 const struct store_snapshot *snapshot);
/** Enter the log's present format and agreed start in a header. */
void store_snapshot_stamp(const struct store_log *log, struct store_snapshot *snapshot);
/** Write one as it is in the buffer, but for what its header says. */
void store_snapshot_lend(struct store_log *log, const struct store_snapshot *snapshot,
			 struct store_snapshot_buffer buffer);

/* ---- give.c ---- */

struct store_give {
	struct store_snapshot_buffer piece; /* lent */
	uint32_t file;
	uint64_t serial; /* of the snapshot in that file */
	uint32_t at_bytes;
	uint32_t file_bytes;
	bool wanted;
	bool inflight;
	enum qr_error result;
};

/** What the pieces that were read say about damage. */
struct store_give_check {
	uint64_t serial; /* of the snapshot that was read last */
	qr_index index;	 /* of that snapshot's base */
	uint64_t bytes;	 /* of its file that `crc` has reached; 0: none */
	uint32_t crc;
	uint32_t failures; /* in a row */
};

unsigned store_give_poll(struct store_log *log, struct store_op *ret_op);
void store_give_complete(struct store_log *log, enum qr_error result);

/* ---- install.c ---- */

/** All that was written is in the buffer again, as the disk has it. */
bool store_install_is_whole(const struct store_log *log);
/** The snapshot is on the disk: from now on it is the log. */
void store_install_name(struct store_log *log);

/* ---- restore.c ---- */

struct store_restore {
	struct store_snapshot_buffer buffer; /* lent; NULL: nothing is looked at */
	uint32_t file_count;		     /* that may be in use; 0: the buffer is not touched */
	uint32_t known;	     /* files whose headers were read, into snapshots.files */
	uint32_t chosen;     /* whose body is being read; STORE_SNAPSHOTS: nobody's */
	uint64_t next_bytes; /* of that file, to be read next */
	uint32_t piece_bytes;
	bool inflight;
	bool forgets;	       /* all that are there are of a log that was lost, */
	bool voiding;	       /* and one of them is being made void */
	bool found;	       /* the chosen one holds */
	enum qr_error refused; /* not QR_OK: a header says that nothing here can be used */
};

/** @param forgets  what is there is of a log that was lost. */
void store_restore_begin(struct store_log *log, bool forgets);
unsigned store_restore_poll(struct store_log *log, struct store_op *ret_op);
void store_restore_complete(struct store_log *log, enum qr_error result);
/** The log begins behind it. Errors: QR_AGAIN; QR_NOT_FOUND  there is none; others: refused. */
enum qr_error store_restore_step(struct store_log *log);

/* ---- repair.c ---- */

struct store_repair {
	qr_block block;
	uint32_t blocks;
	uint8_t *data; /* the caller's */
	bool lacks_space;
	bool wanted;
	bool inflight;
};

/** Recovery waits for an entry that a peer has. */
bool store_is_mending(const struct store_log *log);
unsigned store_repair_poll(struct store_log *log, struct store_op *ret_op);
void store_repair_complete(struct store_log *log, enum qr_error result);

/* ---- start.c ---- */

/** From where on everything is there: behind a snapshot, or the very first block. */
struct store_origin {
	uint64_t segment;
	struct store_prefix base; /* the last entry in front of it; empty: none */
};

/** Give up what may be: the slots name a later start for good, and snapshots stand for it. */
void store_origin_advance(struct store_log *log);
/** True if the slots name an origin, and the segment after that origin still exists. */
bool store_origin_is_saved(const struct store_log *log);
/** At a start, once slots and snapshots are known. */
void store_origin_restore(struct store_log *log);

/* ---- reuse.c ---- */

/** The files that hold blocks below `end` must be zeroed before they are reused. */
void store_reuse_forbid(struct store_log *log, qr_block end);
/** Called for every entry that joins the log, while it is in the window. */
void store_reuse_examine(struct store_log *log, const struct store_entry *entry);
/** True if unused blocks may hold old content instead of zeros. */
bool store_reuse_has_begun(const struct store_log *log);
/** Whether the file of an expired segment may keep its content when it is reused. */
bool store_reuse_keeps(const struct store_log *log, uint64_t segment);
/** How many blocks recovery must zero, from this block after the end of the log on. */
uint32_t store_reuse_remains(const struct store_log *log, const uint8_t *bytes, qr_block block);

/* ---- recover_tail.c ---- */

struct store_tail {
	qr_index index;		 /* entries up to here may have been acknowledged */
	qr_block next;		 /* one past the last block of that entry */
	bool has_bad_header;	 /* the next entry's header may have been written, and damaged */
	uint32_t unknown_blocks; /* used blocks from that header on; each may be an entry */
	bool is_torn;		 /* the next entry was never durable */
	bool is_damaged;	 /* no torn write explains one of these entries */
	qr_index commit;	 /* the highest commit index in the tail's headers */
	enum store_tail_verdict verdict; /* of the whole tail, once it is examined */
};

/** True if the tail so far proves that the missing entry was durable here. */
bool store_tail_is_damage(const struct store_log *log);
/** Called for each block within reach of the hole, in order, while its stride is in memory. */
void store_tail_examine(struct store_log *log, const uint8_t *bytes, qr_block block);
/** Have the slots record which entries of the tail may have been acknowledged, if any. */
void store_tail_record_doubt(struct store_log *log);

/* ---- recover.c ---- */

enum store_recovery_phase {
	STORE_RECOVERY_NONE,  /* not begun */
	STORE_RECOVERY_SLOTS, /* both slots are being read */
	STORE_RECOVERY_RESET, /* the segments that are there are of no use, and removed */
	STORE_RECOVERY_STATE, /* so is a snapshot */
	STORE_RECOVERY_SCAN,  /* entry after entry */
	STORE_RECOVERY_MEND,  /* until somebody has given the next one */
	STORE_RECOVERY_LOOK,  /* behind the first hole: torn, or damage? */
	STORE_RECOVERY_WIPE,  /* the torn tail is being zeroed */
	STORE_RECOVERY_SYNC,  /* what was read is being made durable */
	STORE_RECOVERY_SAVE,  /* so are the slots */
	STORE_RECOVERY_DONE,
	STORE_RECOVERY_FAILED,
};

struct store_recovery_read {
	uint64_t stride;
	bool inflight;
	bool done;
	enum qr_error result;
};

struct store_recovery {
	enum store_recovery_phase phase;
	struct store_extent found; /* the files */
	enum qr_error result;	   /* FAILED: why */
	uint32_t slots_asked;	   /* so many of them */
	bool slots_doubted;	   /* one was of no use, and they are read again */
	bool slots_equal;	   /* both slots held the same bytes */
	bool slots_lost;	   /* or the log's beginning: others may have it all */
	enum qr_error slots_results[STORE_SLOTS];
	uint64_t stride_first; /* strides first..count-1 exist */
	uint64_t stride_count;
	qr_block holes_from;	    /* the files hold only zeros from here on, which are not read */
	qr_block zeroed_end;	    /* memory has those zeros up to here */
	bool reset_is_saved;	    /* the slots that say so are written anew, */
	bool reset_is_stable;	    /* and they are on stable media */
	bool adopts;		    /* the log begins with whatever the first of them holds */
	struct store_prefix behind; /* not empty: read what follows it, and nothing else */
	uint64_t stride_next;	    /* the next to be read */
	uint64_t stride_hole;	    /* LOOK: the stride of the hole */
	uint64_t stride_look;	    /* LOOK: the next to be looked at */
	qr_block read_again;	    /* what lies below was read again since it was verified */
	qr_index given;		    /* the newest entry that a peer gave, and that was written */
	bool refuted;		    /* what follows this entry here was never committed */
	qr_index refuted_after;
	uint64_t refuted_chain; /* of the entry that showed it */
	uint32_t ahead;		/* strides read ahead */
	qr_block torn_end;	/* one past the last block after the hole that must be zeroed */
	uint64_t sync_next;	/* SYNC: the next segment, up to the tail's */
	bool sync_inflight;
	struct store_recovery_read reads[STORE_RECOVERY_AHEAD_MAX + 1];
	struct store_unpack unpack;
	bool unpack_inflight;
	qr_block unpack_next;	  /* no frame is looked for again below this block */
	qr_block framed_end;	  /* a frame proves that the log was settled up to here */
	qr_block bad_frame;	  /* the span of the latest damaged frame, */
	qr_index bad_frame_index; /* and the entry that was sought there; 0: none */
	struct store_tail tail;
	qr_nodes voters;     /* after the last entry; 0: those of the slots */
	bool is_alone;	     /* no other node has a replica */
	bool is_abandonable; /* FAILED: store_log_is_abandonable */
	struct store_damage damage;
};

/** Nothing is opened. Returns the error. */
enum qr_error store_recovery_fail(struct store_log *log, enum qr_error error);
/** The next entry should be at `block`, and is not. */
void store_recovery_note_damage(struct store_log *log, qr_block block, enum qr_error reason);

/* ---- recover_slots.c ---- */

/** As far as the state to begin with is known. Errors: as store_recover_next. */
enum qr_error store_recover_to_state(struct store_log *log);

/* ---- recover_read.c ---- */

/** The stride of the next entry, or the first one if that entry's is gone. */
uint64_t store_recovery_tail_stride(const struct store_log *log);
/** QR_OK when the stride's bytes are in memory; QR_NOT_FOUND beyond what exists. */
enum qr_error store_recovery_stride_state(struct store_log *log, uint64_t stride);
/**
 * Where they are. Behind the hole the strides follow each other through the `ahead` places after
 * the hole's own, so that the older part of the window stays as it is.
 */
uint8_t *store_recovery_memory(const struct store_log *log, uint64_t stride);
/** Where the block, or an entry that begins there, was not read because it is a hole: zero it. */
void store_recovery_fill_holes(struct store_log *log, qr_block block);
/** The segment lacks the next entry at `block`. True if recovery now looks for a frame. */
bool store_recovery_unpack(struct store_log *log, qr_block block);
/** Up to the last segment within reach of the end: zeros may lie behind it in a cache only. */
bool store_recovery_wants_sync(const struct store_log *log);
unsigned store_recovery_poll(struct store_log *log, struct store_op *ops, unsigned max);
void store_recovery_complete(struct store_log *log, uint32_t number, enum qr_error result);
void store_recovery_complete_sync(struct store_log *log, enum qr_error result);
void store_recovery_complete_slots(struct store_log *log, uint32_t number, enum qr_error result);

#endif

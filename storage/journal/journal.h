/*
 * A core's journal, between the engine's operations and the disk. It is pure: storage/io and the
 * simulator offer it every operation, and carry out its effects.
 *
 * The caller numbers its operations in flight (requests) and its groups (places).
 */
#ifndef QR_STORE_JOURNAL_JOURNAL_H
#define QR_STORE_JOURNAL_JOURNAL_H

#include "consensus/base/arena.h"
#include "storage/engine/op.h"

/** The average pause between the writebacks of two groups, unless the journal fills up. */
#define STORE_WRITEBACK_PAUSE_NS 4000000u
#define STORE_WRITEBACKS_MAX 16u /* groups at once */

struct store_journal;

struct store_journal_parameters {
	uint32_t blocks;      /* of the file's ring */
	uint32_t writers_min; /* if so many groups write within a second, all use the journal */
	uint64_t secret;
	uint32_t requests;
	uint32_t places;
	qr_ns routine_ns;   /* the longest wait of a routine slot; well below an election timeout */
	bool needs_writers; /* fewer than writers_min never use the journal, whatever they write */
};

enum store_journal_effect_kind {
	STORE_JOURNAL_ISSUE,	  /* request `number` has waited, and may go to its file now */
	STORE_JOURNAL_COMPLETE,	  /* request `number` ends with `result` */
	STORE_JOURNAL_WRITE,	  /* write `op` durably to the journal's file */
	STORE_JOURNAL_WRITE_BACK, /* carry `op` out for place `number`, without reserves */
};

struct store_journal_effect {
	enum store_journal_effect_kind kind;
	uint32_t number;
	enum qr_error result;
	struct store_op op;
};

/** Returns NULL while the arena only measures. */
struct store_journal *store_journal_create(struct qr_arena *arena,
					   const struct store_journal_parameters *parameters);
/**
 * @param op  stays valid until the request's ISSUE or COMPLETE.
 * @return false: the operation may go to its file now, and no effect will name it.
 */
bool store_journal_take(struct store_journal *journal, uint32_t request, uint32_t place,
			const struct store_op *op, qr_ns now_ns);
/** The next effect. Call it until it returns false, after any other call and at the deadline. */
bool store_journal_poll(struct store_journal *journal, qr_ns now_ns,
			struct store_journal_effect *ret_effect);
/** When a timer brings the next effect; UINT64_MAX: never. */
qr_ns store_journal_deadline(const struct store_journal *journal);
/** The WRITE with this `number` has ended. @param written_bytes  0 after an error. */
void store_journal_written(struct store_journal *journal, uint32_t number, uint32_t written_bytes);
/** @param tag  of the WRITE_BACK's operation. Tags in flight differ, below STORE_WRITEBACKS_MAX. */
void store_journal_written_back(struct store_journal *journal, uint64_t tag, enum qr_error result,
				qr_ns now_ns);
/**
 * Free a place for another group.
 * @return false: a replay would still write to the group's files; poll, and ask again later.
 */
bool store_journal_release(struct store_journal *journal, uint32_t place);
/** True if so many groups have lately written that all small writes use the journal. */
bool store_journal_is_shared(const struct store_journal *journal);
/**
 * No replay reaches below this block of the group's log, so packing there forces no writeback.
 * Returns 0 unless the group's slots allow frames.
 */
qr_block store_journal_floor(const struct store_journal *journal, uint32_t place);
/** The positions whose records may be missing from their files. False if there are none. */
bool store_journal_dirty_range(const struct store_journal *journal, uint64_t *ret_first,
			       uint64_t *ret_last);
/** Write all present records back, without pauses. */
void store_journal_flush(struct store_journal *journal);
/** Begin no more writes because records have aged: the caller is about to end. */
void store_journal_quiesce(struct store_journal *journal);

#endif

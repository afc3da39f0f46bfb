/*
 * The cut: given copies of logs that end at different moments, find the prefixes from which the
 * resolvers finish every transaction in all of its logs or in none (docs/formats/cut.md).
 *
 * The caller feeds each log's first snapshot and committed entries, and then calls dp_cut_solve
 * once. The result does not depend on the order of the logs.
 *
 * Pure. The parts of transactions become rows in the caller's memory. That memory is only scanned
 * and sorted, so it may be a mapped file.
 */
#ifndef CTL_RECOVERY_CUT_CUT_H
#define CTL_RECOVERY_CUT_CUT_H

#include "dataplane/partition/state.h"
#include "storage/format/snapshot.h"

#define DP_CUT_NEVER UINT64_MAX

enum dp_cut_cause {
	DP_CUT_NONE,
	/* Why a log is cut: */
	DP_CUT_TIME,  /* a transaction began after `until_ns` */
	DP_CUT_STAGE, /* the other log lacks an earlier stage of a transaction */
	DP_CUT_ORDER, /* the other log lacks an earlier transaction of the same transactor */
	/* Why a log keeps a transaction that the other log may lack: */
	DP_CUT_FLOOR,  /* the log cannot end before that transaction */
	DP_CUT_OLD,    /* the transaction committed before `horizon_ns` */
	DP_CUT_ABSENT, /* the other log was not fed at all */
};

struct dp_cut_reason {
	enum dp_cut_cause cause;
	qr_group other;
	uint64_t time_ns; /* when the transaction committed, or DP_CUT_NEVER */
};

struct dp_cut_log {
	qr_group group;

	/* The caller may set these after feeding the log. */
	qr_index last;	    /* the starting cut, at first the last entry; then the result */
	uint64_t copied_ns; /* The log was copied after this time. */
	bool is_complete;   /* the log never committed more than was fed */
	bool is_witness;    /* it is not restored, and only shows how transactions have ended */

	/* Results: */
	struct dp_cut_reason cut;
	struct dp_cut_reason tear;
	struct dp_cut_reason absent; /* of the latest transaction that has an absent log */
	qr_index floor;		     /* the log cannot end before this entry */
	uint64_t last_ns;	     /* the append time of the last entry that was fed */
	bool has_parts;		     /* of transactions, among all that was fed */

	/* Private: the snapshot at which the log begins. */
	qr_index base;
	uint64_t base_ns;
	uint32_t outcome_count;
	/* Private to gather.c: */
	size_t first_row;   /* earlier rows of this group belong to a replaced copy */
	size_t live;	    /* heads the list of unforgotten parts; one past the row, 0: none */
	qr_index trimmed;   /* entries up to here are deleted; 0 once their trim entry was fed */
	uint64_t base_id;   /* of the compaction's base; 0: there is none */
	uint32_t base_slot; /* of that base's cursor */
	/* Private to match.c: the last transactor that had a later part, or an outcome, here. */
	uint64_t later_transactor;
	uint64_t outcome_transactor;
};

/** The caller zeroes this, and sets the fields before `log_count`. */
struct dp_cut {
	struct dp_cut_log *logs; /* ascending by group */
	uint32_t logs_max;
	/** Enlarge the rows' memory like realloc. It may give more, and then raises the size. */
	void *(*grow)(void *context, size_t *size_bytes);
	void *context;

	uint64_t until_ns;   /* leave out transactions that began later; or DP_CUT_NEVER */
	uint64_t horizon_ns; /* do not cut a log for a transaction that committed earlier */
	uint64_t skew_ns;    /* the most by which two leaders' clocks differ */
	bool is_settled;     /* the caller writes the marks; otherwise witnesses are deleted logs */
	bool are_absent_deleted; /* otherwise the logs that were not fed may come from elsewhere */
	bool keeps_all;		 /* only find the outcomes, and cut no log */

	uint32_t log_count;
	uint64_t left_out;    /* result: committed transactions that the prefixes lack */
	uint64_t torn_before; /* result: transactions that the original logs had only in part */

	struct dp_cut_row *rows;
	size_t row_count;
	size_t room_bytes;
};

/**
 * Add a log, or replace what was fed of it. Pointers to the other logs become invalid.
 * @param trimmed  readers get nothing of the entries up to this one.
 * @return NULL if there are `logs_max` logs already.
 */
struct dp_cut_log *dp_cut_add_log(struct dp_cut *cut, qr_group group, qr_index trimmed);
/** Returns NULL if the log was not added. */
struct dp_cut_log *dp_cut_find_log(const struct dp_cut *cut, qr_group group);
/**
 * Feed the snapshot that stands for a log's deleted beginning.
 * @param state  from dp_partition_restore.
 * Errors: QR_NO_MEMORY.
 */
QR_MUST_USE enum qr_error dp_cut_add_snapshot(struct dp_cut *cut, struct dp_cut_log *log,
					      const struct store_snapshot *snapshot,
					      const struct dp_partition_state *state);
/** Feed the log's next entry. Errors: QR_NO_MEMORY; QR_MALFORMED. */
QR_MUST_USE enum qr_error dp_cut_add_entry(struct dp_cut *cut, struct dp_cut_log *log,
					   const struct store_entry *entry, struct qr_span payload);
/** The rows of the log that was fed last, as bytes for dp_cut_load_log in the same program. */
struct qr_span dp_cut_save_rows(const struct dp_cut *cut, const struct dp_cut_log *log);
/** Add a log as it was after its feeding. Errors: QR_NO_MEMORY. */
QR_MUST_USE enum qr_error dp_cut_load_log(struct dp_cut *cut, const struct dp_cut_log *saved,
					  struct qr_span rows);
/** Lower each log's `last`. The transactions are whole unless a log has `tear` or `absent`. */
void dp_cut_solve(struct dp_cut *cut);

/**
 * Before dp_cut_solve: find a log that was not fed, and may know the outcome of a part without one.
 * @param position  0 at first. A group may come several times.
 * @return false if no further one exists.
 */
bool dp_cut_next_witness(const struct dp_cut *cut, size_t *position, qr_group *ret_group);
/** After dp_cut_solve: true if the transaction has committed, and the prefixes have all of it. */
bool dp_cut_commits(const struct dp_cut *cut, qr_group group, const struct dp_transaction_key *key);

#endif

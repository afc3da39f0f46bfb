/*
 * One replicated table. A new table is a file that fills in this struct, its fields in struct
 * dp_partition_state, and a row in partition.c. Each function is optional.
 *
 * Build a table in `append`, and undo it in `truncate`. `commit` sees an entry's payload only while
 * the log window still holds the entry.
 */
#ifndef DP_PARTITION_TABLE_H
#define DP_PARTITION_TABLE_H

#include "dataplane/partition/state.h"

struct dp_table {
	enum store_format since; /* snapshots of a log in an older format lack this table */
	bool is_staged;		 /* a leader fills this table while its entry is still open */
	size_t image_bytes;	 /* the most that `save` writes, if that is fixed */
	size_t row_bytes;	 /* and as many more for each of dp_partition_limits.table_rows */

	/** Returns false if no correct leader writes this entry here. */
	bool (*append)(struct dp_partition_state *state, const struct store_entry *entry,
		       struct qr_span payload);
	void (*truncate)(struct dp_partition_state *state, qr_index to);
	/** Called before `applied` and `committed_end` advance. */
	void (*commit)(struct dp_partition_state *state, const struct dp_commit *commit);
	bool (*can_save)(const struct dp_partition_state *state);
	void (*save)(const struct dp_partition_state *state, struct qr_writer *writer);
	/** Returns false if `save` cannot have written these bytes. */
	bool (*restore)(struct dp_partition_state *state, const struct store_prefix *base,
			struct qr_reader *reader);
};

extern const struct dp_table dp_terms_table;
extern const struct dp_table dp_sessions_table;
extern const struct dp_table dp_members_table;
extern const struct dp_table dp_format_table;
extern const struct dp_table dp_rules_table;
extern const struct dp_table dp_closure_table;
extern const struct dp_table dp_trims_table;
extern const struct dp_table dp_fence_table;
extern const struct dp_table dp_cursors_table;
extern const struct dp_table dp_transactions_table;
extern const struct dp_table dp_aborts_table;
extern const struct dp_table dp_evicted_table;
extern const struct dp_table dp_idempotency_table;

#endif

/*
 * The latest number of each transactor and subject, in the order of their last use. A full table
 * drops its oldest outcome. Each replica also drops outcomes by age on its own, so replicas may
 * remember different ones, but each states truthfully what it may lack. Pure.
 */
#ifndef DP_PARTITION_OUTCOMES_H
#define DP_PARTITION_OUTCOMES_H

#include "consensus/base/age.h"
#include "consensus/base/codec.h"
#include "dataplane/partition/aborts.h"
#include "dataplane/partition/rows.h"

#define DP_OUTCOMES_SMALL 4096u /* Format 3 holds so many. The newest so many never expire. */
#define DP_OUTCOMES_PER_ROW 2u	/* times dp_partition_limits.table_rows */
#define DP_OUTCOMES_HEAD_BYTES 6u
#define DP_OUTCOME_BYTES ((size_t)28)

struct dp_outcome_row {
	struct dp_row_link link;
	uint32_t older; /* The rows form a ring. */
	uint32_t newer;
	uint32_t time_s; /* since 1970; 0: unknown */
	struct dp_transaction_key key;
};

struct dp_outcomes {
	struct dp_rows rows;
	uint32_t oldest;
	uint64_t dropped_number; /* the highest among the dropped outcomes that are not relayed */
};

static inline struct dp_outcome_row *dp_outcome_at(const struct dp_outcomes *outcomes, uint32_t row)
{
	return dp_rows_at(&outcomes->rows, row);
}

struct dp_outcomes dp_outcomes_create(struct qr_arena *arena, struct qr_arena *overflow,
				      uint32_t capacity);
void dp_outcomes_clear(struct dp_outcomes *outcomes);
/** The row with the key's transactor and subject, or DP_ROW_NONE. */
uint32_t dp_outcomes_find(const struct dp_outcomes *outcomes, const struct dp_transaction_key *key);
/** Remember the key, unless its row has a higher number. A relayed key always replaces its row. */
void dp_outcomes_put(struct dp_outcomes *outcomes, struct dp_transaction_key key, uint64_t time_ns);
/** Unlike dp_outcomes_trim, this leaves `dropped_number` as it is. */
void dp_outcomes_remove(struct dp_outcomes *outcomes, uint32_t row);
/** Drop the oldest outcomes until at most `count` are left. */
void dp_outcomes_trim(struct dp_outcomes *outcomes, uint32_t count);
void dp_outcomes_expire(struct dp_outcomes *outcomes, const struct qr_guarded_clock *clock,
			qr_ns age_ns);
/**
 * @param guests  NULL, or a table whose newest rows fill what is left of DP_OUTCOMES_SMALL. Its
 *                keys are relayed and have even transactors, which no gateway's transaction has.
 */
void dp_outcomes_save(const struct dp_outcomes *outcomes, const struct dp_outcomes *guests,
		      struct qr_writer *writer);
/** Returns false if dp_outcomes_save cannot have written these bytes. */
QR_MUST_USE bool dp_outcomes_restore(struct dp_outcomes *outcomes, struct dp_outcomes *guests,
				     struct qr_reader *reader);

#endif

/*
 * A history of committed entries, from which tests take copies that begin and end anywhere. The
 * rig's oracle decides each transaction as the resolvers would, and shares no code with the cut.
 */
#ifndef QR_TEST_CUT_RIG_H
#define QR_TEST_CUT_RIG_H

#include "consensus/base/prng.h"
#include "control/recovery/cut/cut.h"

#define RIG_LOGS 64
#define RIG_STEP_NS UINT64_C(1000000) /* between two entries */
#define RIG_SKEW_STEPS 6
#define RIG_PIPELINE "pipeline" /* only transactions move this cursor */

struct rig_entry {
	struct store_entry header;
	uint8_t *payload;
};

/** A moment is a number of entries of the whole history. Begins as all zeros. */
struct cut_rig {
	struct rig_entry *entries; /* in the order of their commits */
	uint32_t count;
	struct rig_part *parts;
	uint32_t part_count;
	uint32_t log_count;
	bool has_close;
	bool has_empty_parts; /* set by the caller: a listed participant may get no part */

	struct dp_cut cut;
	struct dp_cut_log logs[RIG_LOGS];
	uint32_t mended; /* trials whose copies were torn, and whose prefixes were whole */
};

/** The append time of the log's next entry. Each log has its own clock. */
uint64_t cut_rig_time(const struct cut_rig *rig, qr_group group);
void cut_rig_add(struct cut_rig *rig, const struct store_entry *entry, struct qr_span payload);
/** Begin a new `cut`. */
void cut_rig_begin(struct cut_rig *rig);
/**
 * Feed a copy of a log, with a snapshot at the moment `from`, and entries up to the moment `to`.
 */
struct dp_cut_log *cut_rig_feed(struct cut_rig *rig, qr_group group, uint32_t from, uint32_t to);
/** Cut random copies. Returns the property that does not hold, or NULL. */
const char *cut_rig_try(struct cut_rig *rig, struct qr_prng *prng);
/**
 * Restore a random set of logs to a random moment, with or without the others. Those others are
 * witnesses, or else they were deleted. Returns the property that does not hold, or NULL.
 */
const char *cut_rig_try_some(struct cut_rig *rig, struct qr_prng *prng, bool are_deleted);
void cut_rig_clear(struct cut_rig *rig);

#endif

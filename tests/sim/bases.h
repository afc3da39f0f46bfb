/*
 * The oracle of compaction. It reads the pieces and cursors in the committed logs, and judges each
 * base by the records that clients appended and by the true time.
 */
#ifndef QR_TEST_SIM_BASES_H
#define QR_TEST_SIM_BASES_H

#include "tests/sim/world.h"

#define SIM_KEYS_MAX 4096

/** Judge a committed entry after its records. Returns true if it wrote the base's cursor. */
bool sim_bases_entry(struct sim_world *world, qr_group group, const struct store_entry *entry,
		     struct qr_reader payload);
/** The log's start has moved. Retention or a trim must allow that. */
void sim_bases_check_start(struct sim_world *world, qr_group group);
/** The first offset that readers can get. */
qr_offset sim_bases_start(const struct sim_log *log);
/** True if some base has stood for this offset without its record. */
bool sim_bases_have_dropped(const struct sim_world *world, qr_group group, qr_offset offset);
/**
 * A reader has reached the end after the offsets [from, end).
 * @param table  by key: one past the last offset that the reader got.
 */
void sim_bases_check_table(struct sim_world *world, qr_group group, qr_offset from, qr_offset end,
			   const qr_offset table[SIM_KEYS_MAX]);

#endif

/* Spilled records in the oracle's log: spills.c. */
#ifndef QR_TEST_SIM_SPILLS_H
#define QR_TEST_SIM_SPILLS_H

#include "tests/sim/world.h"

/** Note a committed entry. Returns its payload as if nothing had been spilled. */
struct qr_reader sim_spills_entry(struct sim_world *world, struct sim_log *log,
				  const struct store_entry *entry, struct qr_reader payload);

#endif

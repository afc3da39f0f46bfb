/* In a world with compaction, each client also runs rounds of the cleaner, and reads tables. */
#ifndef QR_TEST_SIM_CLEANERS_H
#define QR_TEST_SIM_CLEANERS_H

#include "tests/sim/world.h"

/** Add compaction to a complete plan. */
void sim_cleaners_plan(struct sim_plan *plan);
/** Returns when the client needs its next turn. */
qr_ns sim_cleaner_turn(struct sim_world *world, struct sim_client *client);
/** The client's process has ended, perhaps in the middle of a round. */
void sim_cleaner_kill(struct sim_client *client);
/**
 * Call this before each turn of a node. It applies the plan's clock step .
 */
void sim_cleaners_tend(struct sim_world *world, qr_node id);
/** With `world->rereads`: all logs are compacted to their ends, and were then read whole. */
bool sim_cleaners_have_finished(const struct sim_world *world);

#endif

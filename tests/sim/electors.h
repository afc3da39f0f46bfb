/* Rivals that campaign in the election of their first log. Property 46. */
#ifndef QR_TEST_SIM_ELECTORS_H
#define QR_TEST_SIM_ELECTORS_H

#include "tests/sim/world.h"

/** The client has a new machine. */
void sim_electors_begin(struct sim_world *world, struct sim_client *client);
/** Campaign or resign, and give the candidate its turn. Returns when it needs the next one. */
qr_ns sim_electors_turn(struct sim_world *world, struct sim_client *client);
/** A cursor entry with this payload is committed. Returns false unless it is the election's. */
bool sim_electors_committed(struct sim_world *world, qr_group group, struct qr_reader payload);

#endif

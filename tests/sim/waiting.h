/* An operator who gives the commands that `quorate status` names for partitions that wait. */
#ifndef QR_TEST_SIM_WAITING_H
#define QR_TEST_SIM_WAITING_H

#include "tests/sim/world.h"

/** Before the core decides anything in a turn. */
void sim_waiting_tend(struct sim_world *world, struct sim_node *node);

#endif

/* Producers that compete with conditions and fences, and properties 27 and 28. */
#ifndef QR_TEST_SIM_RIVALS_H
#define QR_TEST_SIM_RIVALS_H

#include "dataplane/client/protocol/machine.h"
#include "tests/sim/world.h"

/** Choose how a new producer competes. Once the faults are over, all lift the fence. */
struct dp_fence_claim sim_rivals_choose(struct sim_world *world, struct sim_producer *producer);
/** Append one conditional batch. @return false: the producer takes none now, or has ended. */
bool sim_rivals_append(struct sim_world *world, struct sim_producer *producer);

void sim_rivals_committed(struct sim_world *world, uint32_t number);
void sim_rivals_acked(struct sim_world *world, const struct sim_producer *producer,
		      uint32_t number);
/** All unanswered records of the producer have failed with `error`. */
void sim_rivals_failed(struct sim_world *world, const struct sim_producer *producer,
		       enum qr_error error);

#endif

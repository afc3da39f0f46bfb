/*
 * A control log in the simulated world. Some seeds have one: a few of the records that clients
 * append to group 1 stand for commands to the control state machine (control/daemon/state), by
 * their number, so that no datagram and no event is another one than without it. Daemons follow
 * what is committed, apply it to states of their own and start again from snapshots; who has lost
 * an answer asks again, with the same id.
 */
#ifndef QR_TEST_SIM_CONTROL_H
#define QR_TEST_SIM_CONTROL_H

#include "consensus/base/types.h"

struct sim_world;
struct sim_producer;

void sim_control_init(struct sim_world *world);
void sim_control_fini(struct sim_world *world);
/** A producer has taken a record: it may stand for a command. */
void sim_control_appended(struct sim_world *world, const struct sim_producer *producer,
			  uint32_t record);
/** Who appended it is told where it is, and asks a daemon what came of it. */
void sim_control_answered(struct sim_world *world, uint32_t record, qr_offset offset);
/** All is committed: daemons agree, and each command had one effect, which is what was told. */
void sim_control_check(struct sim_world *world);

#endif

/* Each rival is also a member of one consumer group. Properties 29 and 30. */
#ifndef QR_TEST_SIM_WORKERS_H
#define QR_TEST_SIM_WORKERS_H

#include "tests/sim/world.h"

/** The client has a new machine. Its logs are the partitions of the group. */
void sim_workers_begin(struct sim_world *world, struct sim_client *client);
/** Process some records, and give the member its turn. @return when it needs the next one. */
qr_ns sim_workers_turn(struct sim_world *world, struct sim_client *client);
/** A cursor entry with this payload is committed. */
void sim_workers_committed(struct sim_world *world, qr_group group, struct qr_reader payload);

#endif

/*
 * The directives of etcd's package confchange: simple, enter-joint, leave-joint.
 */
#ifndef QR_TESTS_REPLAY_CHANGER_H
#define QR_TESTS_REPLAY_CHANGER_H

#include "consensus/base/configuration.h"
#include "tests/scenario/replay/tally.h"

/** A file begins without any member. */
struct changer {
	struct qr_configuration configuration;
	qr_nodes demoted; /* learners as soon as the joint configuration is left */
};

/** Whether there is a command of that name. */
bool changer_knows(const char *command);
/** Carry the directive out, and judge the configuration and the members that come of it. */
void changer_run(struct changer *changer, struct tally *tally,
		 const struct script_directive *directive);

#endif

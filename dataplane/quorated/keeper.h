/*
 * What the main thread of quorated does for security while it runs: it follows the key file, serves
 * the local credential of each hosted node (dataplane/keys/local.h), and tells what has changed on
 * standard error.
 */
#ifndef DP_QUORATED_KEEPER_H
#define DP_QUORATED_KEEPER_H

#include "dataplane/lcore/security.h"

#define DP_KEEPER_LISTENERS_MAX (2 * DP_CONFIG_NODES_MAX)

struct dp_keeper {
	struct dp_process *process;
	const struct dp_config *config;
	qr_nodes hosted;
	qr_nodes unserved; /* whose name was said to be taken */
	enum seal_mode mode;
	qr_ns look_at_ns;
	/* For `host` and `loopback` of each node, in the order of the configuration; -1: none. */
	int listeners[DP_KEEPER_LISTENERS_MAX];
};

void dp_keeper_init(struct dp_keeper *keeper, struct dp_process *process,
		    const struct dp_config *config, qr_nodes hosted);
/** Do what is due. @return in how many ms to call it again, at the latest. */
int dp_keeper_tend(struct dp_keeper *keeper);
/** Descriptors to poll, at most DP_KEEPER_LISTENERS_MAX. @return how many. */
unsigned dp_keeper_descriptors(const struct dp_keeper *keeper, int *fds);
/** One of them is readable. No caller can make it wait. */
void dp_keeper_serve(const struct dp_keeper *keeper, int fd);
void dp_keeper_fini(struct dp_keeper *keeper);

#endif

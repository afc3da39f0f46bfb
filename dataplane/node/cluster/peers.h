/* A core's peers: nodes that come, go and fail. */
#ifndef DP_NODE_CLUSTER_PEERS_H
#define DP_NODE_CLUSTER_PEERS_H

#include "dataplane/node/lookup.h"

/* ---- peers.c ---- */

void dp_peers_follow(struct dp_core *core);
/** Whether there is something to follow. */
static inline bool dp_peers_are_due(const struct dp_core *core)
{
	return core->published != NULL && core->published->nodes != NULL &&
	       core->published->nodes->version != core->config.nodes.version;
}

/* ---- gone.c ---- */

/** A client or a peer has asked this replica as if there were no leader. */
void dp_gone_suspect(struct dp_core *core, const struct dp_group *group);
void dp_gone_turn(struct dp_core *core);

#endif

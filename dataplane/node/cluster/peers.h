/* Changes to a core's peers: nodes that join, leave or fail. */
#ifndef DP_NODE_CLUSTER_PEERS_H
#define DP_NODE_CLUSTER_PEERS_H

#include "dataplane/node/lookup.h"

/* ---- peers.c ---- */

void dp_peers_follow(struct dp_core *core);
/** True if the published list of nodes has changed, so that dp_peers_follow must run. */
static inline bool dp_peers_are_due(const struct dp_core *core)
{
	return core->published != NULL && core->published->nodes != NULL &&
	       core->published->nodes->version != core->config.nodes.version;
}

/* ---- gone.c ---- */

/** A client or a peer acts as if the group had no leader: probe the leader in this turn. */
void dp_gone_suspect(struct dp_core *core, const struct dp_group *group);
/** Tell consensus if the process of the group's leader has been reported as ended. */
void dp_gone_hint(struct dp_core *core, struct dp_group *group);
void dp_gone_turn(struct dp_core *core);

#endif

/* The cluster's confirmed level, as a node stores and publishes it: level.c. */
#ifndef DP_LCORE_LEVEL_H
#define DP_LCORE_LEVEL_H

#include "dataplane/lcore/internal.h"

/** Read the stored level into the node's first published version. */
void dp_host_load_level(struct dp_host *host);
/**
 * Store and publish the level that the cores have learned. The main thread only.
 * @param is_new  the cluster has been founded just now.
 */
void dp_host_update_level(struct dp_host *host, bool is_new);

#endif

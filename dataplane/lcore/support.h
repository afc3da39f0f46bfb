/* The other nodes' log formats and the cluster's level, as a node remembers them: support.c. */
#ifndef DP_LCORE_SUPPORT_H
#define DP_LCORE_SUPPORT_H

#include "dataplane/lcore/internal.h"

/** Read what the node has stored into its first published version. */
void dp_host_load_support(const struct dp_process *process, struct dp_host *host);
/** Store and publish what the cores have learned since the last call. The main thread only. */
void dp_host_watch_support(const struct dp_process *process, struct dp_host *host);
/** The cluster is new: assume the newest format of every node that has not said otherwise. */
void dp_host_assume_support(const struct dp_process *process, struct dp_host *host);

#endif

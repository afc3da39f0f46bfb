/* Which log formats the other nodes support, as a hosted node remembers it: support.c. */
#ifndef DP_LCORE_SUPPORT_H
#define DP_LCORE_SUPPORT_H

#include "dataplane/lcore/internal.h"

/** Store and publish what the cores have learned since the last call. The main thread only. */
void dp_host_watch_support(const struct dp_process *process, struct dp_host *host);
/** The cluster is new: assume the newest format of every node that has not said otherwise. */
void dp_host_assume_support(const struct dp_process *process, struct dp_host *host);

#endif

/* The history of a hosted node: history.c. The main thread only. */
#ifndef DP_LCORE_HISTORY_H
#define DP_LCORE_HISTORY_H

#include "dataplane/lcore/internal.h"

/** Read the history from the directory, before any core or group is created. */
QR_MUST_USE enum qr_error dp_host_load_history(struct dp_host *host, struct dp_problem *problem);
/** Act on what the node's peers have introduced. Returns true to be called again soon. */
bool dp_host_watch_history(struct dp_host *host);
/** Store a step of the clocks that the cores have noticed. */
void dp_host_keep_leap(struct dp_host *host);

#endif

/* Becoming a node of a cluster that runs: see join.c. */
#ifndef DP_QUORATED_JOIN_H
#define DP_QUORATED_JOIN_H

#include "dataplane/quorated/options.h"

/** Returns only when it failed, which has been told. */
enum dp_exit dp_join(const struct dp_options *options);

#endif

/*
 * Who could control a cluster, whether its nodes agree on its keys, and which certificates expire.
 * These findings are kept apart from the warnings: programs count those, and a cluster may be open
 * on purpose.
 */
#ifndef CTL_CLUSTER_EXPOSURE_H
#define CTL_CLUSTER_EXPOSURE_H

#include "control/shared/cluster/health.h"

#include "consensus/seal/policy.h"

/** Empty: all nodes that answer require credentials, have the same keys, and report no expiry. */
void ctl_exposure_find(const struct ctl_cluster *cluster, struct ctl_findings *ret_findings);

#endif

/*
 * Who could control a cluster, whether its nodes agree on its keys, and which certificates expire.
 * These findings are kept apart from the warnings: programs count those, and a cluster may be open
 * on purpose.
 */
#ifndef CTL_CLUSTER_EXPOSURE_H
#define CTL_CLUSTER_EXPOSURE_H

#include "control/shared/cluster/health.h"

#include "consensus/seal/policy.h"

/*
 * A node passes on one number from its daemon: when the certificate expires. Values up to the sum
 * of these flags say instead which servers refuse their file of clients' authorities.
 */
#define CTL_CA_REFUSED_BY_DAEMON 1u
#define CTL_CA_REFUSED_BY_GATEWAY 2u
#define CTL_CA_REFUSED_MAX 3u

/** Add those refusals, which are problems: a revoked certificate may still be admitted. */
void ctl_exposure_find_refusals(const struct ctl_cluster *cluster, struct ctl_findings *problems);
/** Empty: all nodes that answer require credentials, have the same keys, and report no expiry. */
void ctl_exposure_find(const struct ctl_cluster *cluster, struct ctl_findings *ret_findings);

#endif

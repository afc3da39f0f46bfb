/* The warnings of health.h, for a caller that can also ask a control daemon. */
#ifndef CTL_CLUSTER_WARNINGS_H
#define CTL_CLUSTER_WARNINGS_H

#include "control/shared/cluster/health.h"

/** True if the node answers, but its control daemon has not reported to it for some seconds. */
bool ctl_warnings_misses_daemon(const struct ctl_member *member);
/** True if the cluster has three nodes or more, but a partition has fewer voters. */
bool ctl_warnings_need_logs(const struct ctl_cluster *cluster);
/**
 * The same as ctl_health_warnings, but says which numbers of replicas were chosen.
 * @param logs  the list of GET /v1/logs, or NULL.
 */
void ctl_warnings_find(const struct ctl_cluster *cluster, const json_t *logs,
		       struct ctl_findings *ret_findings);

#endif

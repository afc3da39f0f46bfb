/*
 * The status of a cluster as one JSON object, for programs: the command line and the HTTP API say
 * the same.
 */
#ifndef CTL_CLUSTER_STATUS_JSON_H
#define CTL_CLUSTER_STATUS_JSON_H

#include "control/shared/base/resource.h"
#include "control/shared/cluster/cluster.h"
#include "control/shared/cluster/health.h"

/* What stands in it. */
extern const struct ctl_resource ctl_status_cluster;
extern const struct ctl_resource ctl_status_node;
extern const struct ctl_resource ctl_status_group;
extern const struct ctl_resource ctl_status_security;
extern const char *const ctl_status_node_states[];
extern const char *const ctl_status_modes[]; /* by enum seal_mode */

/**
 * A new reference.
 * @param brief  groups in which all is well come without their replicas.
 */
json_t *ctl_status_json(const struct ctl_cluster *cluster, const struct ctl_findings *problems,
			const struct ctl_findings *warnings, bool brief);
/** Its nodes and its groups, as they are in there. */
json_t *ctl_status_nodes_json(const struct ctl_cluster *cluster);
json_t *ctl_status_group_json(const struct ctl_cluster *cluster, qr_group group, bool brief);
json_t *ctl_status_groups_json(const struct ctl_cluster *cluster, bool brief);
/** Its nodes, with their modes and keys alone. */
json_t *ctl_status_security_json(const struct ctl_cluster *cluster);
/** A group on a node, likewise. */
json_t *ctl_status_replica_json(const struct ctl_cluster *cluster,
				const struct ctl_replica *replica);

#endif

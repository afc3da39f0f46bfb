/* Nodes with the same host address share a machine, and fail together. */
#ifndef CTL_CLUSTER_MACHINES_H
#define CTL_CLUSTER_MACHINES_H

#include "control/shared/cluster/cluster.h"

/** For each node, the nodes of its machine. A node whose address is unknown is alone. */
void ctl_machines_find(const struct ctl_cluster *cluster, qr_nodes ret_machines[QR_NODE_MAX + 1]);
/** True if the nodes are on more than one machine. */
bool ctl_machines_are_several(const qr_nodes machines[QR_NODE_MAX + 1]);

/**
 * The warning that one of several machines holds a majority of a partition; NULL if none does.
 * To free(). In warnings.c.
 * @param is_planned  no node was asked, and the partitions' `replicas` stand for their voters.
 */
char *ctl_machines_warning(const struct ctl_cluster *cluster, bool is_planned);

#endif

/* Partitions that wait for an operator's decision, as a picture of the cluster shows them. */
#ifndef CTL_CLUSTER_WAITING_H
#define CTL_CLUSTER_WAITING_H

#include "control/shared/cluster/health.h"

/**
 * The nodes for which a replica waits after a crash or damage, if its partition would get a leader
 * without them. A sole voter names itself. See dataplane/node/repair/give_up.c.
 */
qr_nodes ctl_waiting_for(const struct ctl_cluster *cluster, const struct ctl_replica *replica);
/** Report why a leaderless partition waits. Returns false if none of its replicas does. */
bool ctl_waiting_find_loss(const struct ctl_cluster *cluster,
			   const struct wire_partition *partition, struct ctl_findings *findings);
/** Report the partitions with a transaction whose outcome was deleted with another log. */
void ctl_waiting_find_blocked(const struct ctl_cluster *cluster, struct ctl_findings *findings);

#endif

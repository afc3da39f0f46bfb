/* Whether a node can stop without stopping a partition. */
#ifndef CTL_CLUSTER_STOPPING_H
#define CTL_CLUSTER_STOPPING_H

#include "control/shared/base/resource.h"
#include "control/shared/cluster/cluster.h"

extern const struct ctl_resource ctl_stopping_resource;

struct ctl_stopping {
	qr_node node;
	bool is_forced; /* ignore the partitions that can never spare the node */
};

/** Judge a settled picture (ctl_verdict_settle). Returns a new ctl_stopping_resource. */
json_t *ctl_stopping_judge(const struct ctl_cluster *cluster, struct ctl_stopping question);

#endif

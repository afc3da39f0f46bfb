/*
 * `quorate member`: what its verbs share. The lines are read in member.c.
 */
#ifndef CTL_CLI_MEMBER_H
#define CTL_CLI_MEMBER_H

#include "control/cli/arguments.h"
#include "control/shared/cluster/cluster.h"

struct own_arguments {
	struct ctl_change change; /* but for its partition */
};

/** List the members, once the cluster was discovered. What went wrong has been told when not OK. */
enum ctl_exit ctl_member_show(const struct ctl_arguments *arguments, struct ctl_cluster *cluster);
/** Change them, or who leads. */
enum ctl_exit ctl_member_run_change(const struct ctl_arguments *arguments,
				    struct ctl_cluster *cluster);

/** Whether there are such a log and partition; if not that has been told. */
bool ctl_member_has(const struct ctl_cluster *cluster, const struct ctl_log_name *name);

#endif

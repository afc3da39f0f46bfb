/*
 * A log's engine and quorums as an operator sees them: what the log survives, and whether its
 * settings are in force.
 */
#ifndef CTL_CLUSTER_RULES_H
#define CTL_CLUSTER_RULES_H

#include "control/shared/base/resource.h"
#include "control/shared/cluster/cluster.h"

extern const struct ctl_resource ctl_rules;

json_t *ctl_rules_json(const struct qr_configuration *configuration, bool in_force);
/** The rules that the group follows now; JSON's null if no replica knows them. */
json_t *ctl_rules_of_group(const struct ctl_cluster *cluster, qr_group group);
/** True for Raft with majorities that is in force, and for rules that are not known. */
bool ctl_rules_are_plain(const json_t *rules);
/** "paxos with a commit quorum of 2 of 4: appends survive 2 failures, ..."; to free(). */
char *ctl_rules_text(const json_t *rules);

/** True if the configuration has these rules, and no change of its commit quorum is under way. */
bool ctl_rules_match(const struct qr_configuration *configuration, const struct qr_rules *rules);
/** The members whose settings name other rules than those that the group follows. */
qr_nodes ctl_rules_dissenters(const struct ctl_cluster *cluster, qr_group group);

#endif

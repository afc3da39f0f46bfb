/* Confirms an upgrade: raises the level (consensus/wire/level.h) of all nodes. Any thread. */
#ifndef CTL_CLUSTER_UPGRADE_H
#define CTL_CLUSTER_UPGRADE_H

#include "control/shared/base/resource.h"
#include "control/shared/cluster/health.h"

/** The highest level that a node has confirmed; WIRE_LEVEL_UNKNOWN if none has reported one. */
unsigned ctl_upgrade_level(const struct ctl_cluster *cluster);
/** True if the member's release is older than the confirmed one, so that its peers ignore it. */
bool ctl_upgrade_excludes(const struct ctl_cluster *cluster, const struct ctl_member *member);
/** True if a node has started so recently that its daemon may not have reported to it yet. */
bool ctl_upgrade_awaits_daemon(const struct ctl_cluster *cluster);
/** Add the reminder of an unconfirmed upgrade, if one is due. */
void ctl_upgrade_remind(const struct ctl_cluster *cluster, struct ctl_findings *warnings);

struct ctl_upgrade_request {
	const struct dp_config *config; /* names the Kafka gateways; NULL if there is none */
	bool is_dry_run;
	bool is_forced; /* ignore the programs that do not answer */
};

/**
 * Check all programs, and confirm this release's level. Blocks for up to ten seconds.
 * @param ret_refusal  set if the result is NULL: "cause: next step", to free().
 * @return a new reference to a ctl_upgrade_resource.
 */
json_t *ctl_upgrade_run(const struct ctl_cluster *cluster,
			const struct ctl_upgrade_request *request, char **ret_refusal);
extern const struct ctl_resource ctl_upgrade_resource;

#endif

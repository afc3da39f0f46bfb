/*
 * Settings are in force once the leader and a commit quorum of every partition have them. Each
 * later leader then hears their revision from an elector (dataplane/node/cluster/revision.c). Votes
 * say nothing of settings without a revision, so all voters must have those.
 *
 * Conversely, an election quorum of any one partition shows all settings that were ever in force.
 */
#include "control/daemon/reconciler/spread.h"

#include "control/daemon/reconciler/diff.h"

/* The replicas of one partition. */
struct holders {
	qr_nodes answering; /* and have not lost their data */
	qr_nodes current;   /* have the row's settings, or later ones */
	qr_nodes newer;
};

/* A node of release 0.5.0 reports no settings, and is taken to follow its daemon. */
static struct holders find_holders(const struct ctl_cluster *cluster, qr_group group,
				   uint64_t revision, uint32_t sum)
{
	struct holders holders = {0};

	CTL_FOR_REPLICAS (replica, cluster, group) {
		qr_nodes node = qr_nodes_of(replica->node);

		if (replica->group.role != WIRE_ROLE_NON_VOTER)
			holders.answering |= node;
		if (!replica->tells_settings ||
		    (replica->revision == revision && replica->settings_sum == sum)) {
			holders.current |= node;
		} else if (replica->revision >= revision) {
			holders.newer |= node;
			holders.current |= replica->revision > revision ? node : 0;
		}
	}
	return holders;
}

struct ctl_spread ctl_spread_find(const struct ctl_cluster *cluster,
				  const struct ctl_state_log *log)
{
	const struct store_roster_log row = ctl_diff_row(log, 0);
	uint32_t sum = qr_settings_sum(&row.settings);
	qr_nodes answering = ctl_cluster_answering(cluster);
	struct ctl_spread spread = {0};
	bool is_heard = false;

	for (uint32_t p = 0; p < log->partition_count; p++) {
		qr_group group = log->partitions[p].group;
		const struct holders holders = find_holders(cluster, group, row.revision, sum);
		const struct qr_configuration *members = ctl_cluster_members(cluster, group);
		const struct ctl_replica *leader = ctl_cluster_leader(cluster, group);
		qr_nodes silent = log->partitions[p].hosts & ~answering;
		qr_nodes needed = members != NULL ? members->voters | members->voters_outgoing
						  : log->partitions[p].hosts;

		if (members != NULL && row.revision != 0 &&
		    qr_configuration_can_commit(members, holders.current))
			needed = leader != NULL ? qr_nodes_of(leader->node) : 0;
		is_heard |= silent == 0 || leader != NULL ||
			    (members != NULL &&
			     qr_configuration_has_quorum(members, holders.answering));
		spread.current |= holders.current & holders.answering;
		spread.newer |= holders.newer;
		spread.silent |= silent;
		spread.lacking |= needed & ~holders.current;
	}
	if (is_heard)
		spread.silent = 0;
	return spread;
}

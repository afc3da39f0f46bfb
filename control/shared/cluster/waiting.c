/* Finds the partitions that wait for an operator, and names the command. Owns nothing. */
#include "control/shared/cluster/waiting.h"

#include "consensus/wire/control.h"
#include "control/shared/base/units.h"

#include <stdlib.h>

/* The replicas that answer, and have their hard state. */
static qr_nodes able_nodes(const struct ctl_cluster *cluster, qr_group group)
{
	qr_nodes nodes = 0;

	CTL_FOR_REPLICAS (replica, cluster, group) {
		if (replica->group.role != WIRE_ROLE_NON_VOTER)
			nodes |= qr_nodes_of(replica->node);
	}
	return nodes;
}

qr_nodes ctl_waiting_for(const struct ctl_cluster *cluster, const struct ctl_replica *replica)
{
	const struct wire_status_group *status = &replica->group;
	const struct wire_partition *partition = ctl_cluster_partition(cluster, status->group);
	qr_nodes self = qr_nodes_of(replica->node);
	qr_nodes awaited = replica->health.waits_for;

	if (partition == NULL || status->role == CTL_ROLE_LEADER ||
	    ctl_cluster_leader(cluster, status->group) != NULL)
		return 0;
	if (replica->health.stage == WIRE_HEALTH_LOST) {
		/* An empty control log has its own recovery. */
		bool may_continue = status->last != 0 || status->group != WIRE_CONTROL_GROUP;

		return partition->replicas == self && may_continue ? self : 0;
	}
	/* A node on a new disk may not know yet that its log has other hosts. */
	if (replica->health.stage != WIRE_HEALTH_NORMAL ||
	    (status->condition == QR_CORRUPT && status->last == 0 && partition->replicas != self))
		return 0;
	if (awaited == self ||
	    qr_configuration_has_quorum(&status->configuration,
					able_nodes(cluster, status->group) & ~awaited))
		return awaited;
	return 0;
}

bool ctl_waiting_find_loss(const struct ctl_cluster *cluster,
			   const struct wire_partition *partition, struct ctl_findings *findings)
{
	CTL_FOR_REPLICAS (replica, cluster, partition->group) {
		qr_nodes awaited = ctl_waiting_for(cluster, replica);

		if (awaited == qr_nodes_of(replica->node) && replica->group.last == 0) {
			ctl_findings_add(
				findings,
				"%s/%u has no leader: node %u, its only voter, has none of its "
				"records, because its disk is new, not mounted, damaged or an "
				"older copy; mount the right disk if you have it. Otherwise "
				"'quorate log continue' begins the partition again at offset 0",
				partition->name, partition->partition, replica->node);
		} else if (awaited == qr_nodes_of(replica->node)) {
			ctl_findings_add(
				findings,
				"%s/%u has no leader: node %u, its only voter, may have "
				"lost acknowledged records through damage, or runs on an older "
				"copy of its directory; check its disk. "
				"'quorate log continue' continues without them, and gives "
				"their offsets to new records",
				partition->name, partition->partition, replica->node);
		} else if (awaited != 0) {
			ctl_findings_add(
				findings,
				"%s/%u has no leader: node %u has cut off entries that it may have "
				"acknowledged, and waits for %s %s, which may have them; start "
				"quorated there, and nothing is lost. 'quorate log continue' "
				"continues at once, but may lose the last acknowledged records",
				partition->name, partition->partition, replica->node,
				qr_nodes_count(awaited) == 1 ? "node" : "the nodes",
				ctl_units_nodes(awaited).text);
		}
		if (awaited != 0)
			return true;
	}
	return false;
}

void ctl_waiting_find_blocked(const struct ctl_cluster *cluster, struct ctl_findings *findings)
{
	for (uint32_t i = 0; i < cluster->replica_count; i++) {
		const struct ctl_replica *replica = &cluster->replicas[i];

		if (replica->group.role != CTL_ROLE_LEADER ||
		    replica->health.waits_for != qr_nodes_of(replica->node))
			continue;
		ctl_findings_add(findings,
				 "%s is blocked by a transaction whose outcome was deleted with "
				 "another log, and which may have been acknowledged; find its id "
				 "with 'quorate transaction list', and decide it with 'quorate "
				 "transaction resolve ID --force commit' or '--force abort'",
				 ctl_health_group_name(cluster, replica->group.group).text);
	}
}

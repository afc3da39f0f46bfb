/* Explains why members that answer do not keep up with their leaders (health.h). Owns nothing. */
#include "control/shared/base/heap.h"
#include "control/shared/base/units.h"
#include "control/shared/cluster/health.h"
#include "control/shared/cluster/verdict.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#define MEETING_NS 5000000000u /* nodes find each other within that after a start */

/** A node's partitions with the same verdict: a cut cable is one problem. */
struct failure {
	const struct ctl_replica *replica; /* the first of them */
	const struct ctl_replica *leader;
	uint32_t count;
	uint64_t lag_bytes; /* of all of them, as far as it is known */
	struct ctl_group_name what;
};

/*
 * Nodes of a machine meet at a socket of the one with the lower number, in run_dir. Who cleans up
 * there does not disturb them, but the next one that starts finds nobody.
 */
static bool find_socketless(const struct ctl_cluster *cluster, const struct failure *failure,
			    struct ctl_findings *findings)
{
	qr_node node = failure->replica->node;
	qr_node leader = failure->leader->node;
	qr_node low = node < leader ? node : leader;
	char *path;
	bool gone;

	if (cluster->run_dir[0] == '\0')
		return false;
	path = ctl_heap_print("%s/memif-%u-%u.sock", cluster->run_dir, low,
			      node < leader ? leader : node);
	gone = access(path, F_OK) != 0 && errno == ENOENT;
	if (gone) {
		ctl_findings_add(findings,
				 "%s on node %u does not follow node %u, which leads: they meet at "
				 "%s, and that socket was removed; restart quorated of node %u "
				 "(systemctl restart quorated@%u)",
				 failure->what.text, node, leader, path, low, low);
	}
	free(path);
	return gone;
}

static void find_deaf(const struct ctl_cluster *cluster, const struct failure *failure,
		      struct ctl_findings *findings)
{
	qr_node node = failure->replica->node;
	qr_node leader = failure->leader->node;

	if (find_socketless(cluster, failure, findings))
		return;
	if (ctl_health_uptime(cluster, failure->replica) < MEETING_NS ||
	    ctl_health_uptime(cluster, failure->leader) < MEETING_NS) {
		ctl_findings_add(findings,
				 "%s on node %u does not hear node %u yet, as one of them has just "
				 "started; try again",
				 failure->what.text, node, leader);
		return;
	}
	ctl_findings_add(findings,
			 "%s on node %u does not follow node %u, which leads: both run, but what "
			 "one sends does not reach the other; check whether the link was closed "
			 "(quorate link list), and look at the network between them "
			 "(quorate doctor --network)",
			 failure->what.text, node, leader);
}

static void find_stuck(const struct failure *failure, struct ctl_findings *findings)
{
	qr_node node = failure->replica->node;
	uint64_t lag_bytes = ctl_cluster_lag(failure->leader, node);

	ctl_findings_add(findings,
			 "%s on node %u does not follow node %u, which leads: it has made no "
			 "progress for a while, %s behind; run 'quorate doctor' there, and restart "
			 "its quorated (systemctl restart quorated@%u)",
			 failure->what.text, node, failure->leader->node,
			 lag_bytes == WIRE_LAG_UNKNOWN ? "an unknown amount"
						       : ctl_units_bytes((double)lag_bytes).text,
			 node);
}

static void find_behind(const struct ctl_cluster *cluster, const struct failure *failure,
			struct ctl_findings *findings)
{
	qr_node node = failure->replica->node;

	ctl_findings_add(findings, "%s on node %u is %s behind%s", failure->what.text, node,
			 failure->lag_bytes == 0 ? "an unknown amount"
						 : ctl_units_bytes((double)failure->lag_bytes).text,
			 ctl_cluster_member(cluster, node)->delays.is_slow
				 ? ", and that node's disk or CPU is much slower than the others'; "
				   "run 'quorate doctor' there"
				 : "; wait until it has caught up, before you stop another node");
}

static void tell_failure(const struct ctl_cluster *cluster, struct failure *failure,
			 enum ctl_verdict verdict, struct ctl_findings *findings)
{
	failure->what = ctl_affected_name(
		cluster, &(struct ctl_affected){failure->count, failure->replica->group.group});
	if (verdict == CTL_VERDICT_CUT_OFF) {
		find_deaf(cluster, failure, findings);
	} else if (verdict == CTL_VERDICT_STUCK) {
		find_stuck(failure, findings);
	} else if (verdict == CTL_VERDICT_BEHIND) {
		find_behind(cluster, failure, findings);
	}
}

static bool is_sure_of_links(const struct ctl_cluster *cluster, const struct ctl_replica *leader,
			     const struct ctl_replica *replica)
{
	return replica != leader &&
	       qr_configuration_is_voter(&replica->group.configuration, replica->node) &&
	       ctl_verdict_replica(cluster, replica->group.group, leader, replica->node) ==
		       CTL_VERDICT_HEALTHY &&
	       ctl_health_uptime(cluster, replica) >= MEETING_NS;
}

/** Such a link carries no entries, so only the next election would show that it is dead. */
static void find_dead_links(const struct ctl_cluster *cluster, struct ctl_findings *findings)
{
	qr_nodes told[QR_NODE_MAX + 1] = {0};

	for (uint32_t i = 0; i < cluster->replica_count; i++) {
		const struct ctl_replica *one = &cluster->replicas[i];

		CTL_FOR_REPLICAS (other, cluster, one->group.group) {
			const struct ctl_replica *leader;

			if (other->node <= one->node ||
			    qr_nodes_has(told[one->node], other->node) ||
			    !ctl_cluster_misses(one, other->node) ||
			    !ctl_cluster_misses(other, one->node))
				continue;
			leader = ctl_cluster_leader(cluster, one->group.group);
			if (!is_sure_of_links(cluster, leader, one) ||
			    !is_sure_of_links(cluster, leader, other))
				continue;
			told[one->node] |= qr_nodes_of(other->node);
			ctl_findings_add(findings,
					 "nodes %u and %u both run, but do not hear each other, "
					 "which can prevent an election; check 'quorate link list' "
					 "and 'quorate doctor --network'",
					 one->node, other->node);
		}
	}
}

void ctl_health_find_followers(const struct ctl_cluster *cluster, struct ctl_findings *findings)
{
	struct failure failures[QR_NODE_MAX + 1][CTL_VERDICT_AWAY + 1] = {0};
	const struct ctl_replica *leader = NULL;

	for (uint32_t i = 0; i < cluster->replica_count; i++) {
		const struct ctl_replica *replica = &cluster->replicas[i];
		enum ctl_verdict verdict;
		struct failure *failure;
		uint64_t lag_bytes;

		if (ctl_cluster_begins_group(cluster, i))
			leader = ctl_cluster_leader(cluster, replica->group.group);
		if (leader == NULL ||
		    !qr_nodes_has(qr_configuration_members(&leader->group.configuration),
				  replica->node))
			continue;
		verdict = ctl_verdict_replica(cluster, replica->group.group, leader, replica->node);
		if (verdict == CTL_VERDICT_BEHIND &&
		    !qr_configuration_is_voter(&leader->group.configuration, replica->node))
			continue;
		failure = &failures[replica->node][verdict];
		lag_bytes = ctl_cluster_lag(leader, replica->node);
		failure->lag_bytes += lag_bytes != WIRE_LAG_UNKNOWN ? lag_bytes : 0;
		if (failure->count++ == 0) {
			failure->replica = replica;
			failure->leader = leader;
		}
	}
	for (unsigned node = 1; node <= QR_NODE_MAX; node++) {
		for (enum ctl_verdict verdict = CTL_VERDICT_AWAY; verdict > 0; verdict--) {
			if (failures[node][verdict].count != 0)
				tell_failure(cluster, &failures[node][verdict], verdict, findings);
		}
	}
	find_dead_links(cluster, findings);
}

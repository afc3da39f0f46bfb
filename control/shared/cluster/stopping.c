/*
 * A node can stop if, in each partition where it votes, the other voters that are in sync can both
 * elect a leader and commit. Owns nothing.
 */
#include "control/shared/cluster/stopping.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/units.h"
#include "control/shared/cluster/health.h"
#include "control/shared/cluster/verdict.h"

#include "consensus/base/assert.h"

#include <stdio.h>
#include <stdlib.h>

/** Partitions that have the same reason share one message. */
struct obstacles {
	struct ctl_affected too_few_voters;
	struct ctl_affected no_leader;
	struct ctl_affected dead_link;
	struct ctl_affected peers[QR_NODE_MAX + 1][CTL_VERDICT_AWAY + 1];
};

static bool suffices(const struct qr_configuration *members, qr_nodes nodes)
{
	return qr_configuration_has_quorum(members, nodes) &&
	       qr_configuration_can_commit(members, nodes);
}

/** True if the node's copy takes no part until the node starts again. */
static bool is_out(const struct ctl_cluster *cluster, qr_group group,
		   const struct ctl_replica *leader, qr_node node)
{
	const struct ctl_replica *replica = ctl_cluster_replica(cluster, group, node);
	const struct wire_health_peer *follower = ctl_cluster_follower(leader, node);

	if (replica != NULL)
		return replica->group.condition == QR_POISONED;
	return ctl_cluster_member(cluster, node)->cores[0].refused &&
	       (follower == NULL || !follower->follows);
}

/** True if one of the nodes has contact with enough of the others to lead them. */
static bool can_elect(const struct ctl_cluster *cluster, const struct ctl_replica *leader,
		      qr_nodes nodes)
{
	CTL_FOR_REPLICAS (candidate, cluster, leader->group.group) {
		qr_nodes reached = nodes;

		CTL_FOR_REPLICAS (voter, cluster, leader->group.group) {
			if (ctl_cluster_misses(candidate, voter->node) ||
			    ctl_cluster_misses(voter, candidate->node))
				reached &= ~qr_nodes_of(voter->node);
		}
		if (qr_nodes_has(nodes, candidate->node) &&
		    suffices(&leader->group.configuration, reached))
			return true;
	}
	return false;
}

static void judge_group(const struct ctl_cluster *cluster, qr_group group, qr_nodes hosts,
			struct ctl_stopping question, struct obstacles *obstacles)
{
	const struct qr_configuration *members = ctl_cluster_members(cluster, group);
	const struct ctl_replica *leader = ctl_cluster_leader(cluster, group);
	qr_nodes voters = members != NULL ? members->voters | members->voters_outgoing : hosts;
	qr_nodes others = voters & ~qr_nodes_of(question.node);
	qr_nodes in_sync = ctl_verdict_in_sync(cluster, group) & others;

	if (others == voters || is_out(cluster, group, leader, question.node))
		return;
	if (members != NULL && !suffices(members, others)) {
		if (!question.is_forced)
			ctl_affected_add(&obstacles->too_few_voters, group);
	} else if (leader == NULL) {
		ctl_affected_add(&obstacles->no_leader, group);
	} else if (!suffices(&leader->group.configuration, in_sync)) {
		for (qr_nodes left = others & ~in_sync; left != 0;) {
			qr_node peer = qr_nodes_take(&left);
			enum ctl_verdict verdict =
				ctl_verdict_replica(cluster, group, leader, peer);

			ctl_affected_add(&obstacles->peers[peer][verdict], group);
		}
	} else if (!can_elect(cluster, leader, in_sync)) {
		ctl_affected_add(&obstacles->dead_link, group);
	}
}

static void explain(const struct ctl_cluster *cluster, const struct ctl_affected *obstacle,
		    const char *reason, struct ctl_findings *reasons)
{
	if (obstacle->count == 0)
		return;
	ctl_findings_add(reasons, "%s %s", ctl_affected_name(cluster, obstacle).text, reason);
}

static void explain_all(const struct ctl_cluster *cluster, const struct obstacles *obstacles,
			struct ctl_findings *reasons)
{
	explain(cluster, &obstacles->too_few_voters,
		"has too few voters to spare one; add replicas ('quorate cluster rebalance "
		"--replicas 3'), or accept the outage with --force",
		reasons);
	explain(cluster, &obstacles->no_leader,
		ctl_cluster_is_silent(cluster) ? "cannot be judged, because no node has reported "
						 "its state; see 'quorate status'"
					       : "has no leader; see 'quorate status'",
		reasons);
	explain(cluster, &obstacles->dead_link,
		"would have no quorum without it, because the other voters do not hear each other; "
		"run 'quorate doctor --network'",
		reasons);
	for (unsigned peer = 1; peer <= QR_NODE_MAX; peer++) {
		for (unsigned verdict = 0; verdict <= CTL_VERDICT_AWAY; verdict++) {
			char reason[128];

			(void)snprintf(
				reason, sizeof(reason),
				"would have no quorum without it (node %u: %s); see 'quorate "
				"status'",
				peer, ctl_verdict_words[verdict]);
			explain(cluster, &obstacles->peers[peer][verdict], reason, reasons);
		}
	}
}

#define STOPPING(X)                                                                                \
	X(NODE, node, "", question.node)                                                           \
	X(FLAG, can_stop, "No partition would stop with it", reasons.count == 0)                   \
	X(FLAG, final, "There is nothing to wait for",                                             \
	  reasons.count == 0 || obstacles.too_few_voters.count != 0 || is_final)                   \
	X(LIST, reasons, "Each names the cause and the next step", ctl_findings_json(&reasons))
const struct ctl_resource ctl_stopping_resource = CTL_RESOURCE("CanStop", STOPPING);

json_t *ctl_stopping_judge(const struct ctl_cluster *cluster, struct ctl_stopping question)
{
	struct obstacles obstacles = {0};
	struct ctl_findings reasons = {0};
	bool is_final = false;
	json_t *answer;

	QR_ASSERT(ctl_cluster_member(cluster, question.node) != NULL);
	for (uint32_t i = 0; i < cluster->partition_count; i++) {
		judge_group(cluster, cluster->partitions[i].group, cluster->partitions[i].replicas,
			    question, &obstacles);
	}
	for (uint32_t i = 0; i < cluster->replica_count; i++) {
		const struct ctl_replica *replica = &cluster->replicas[i];

		if (replica->node == question.node &&
		    ctl_cluster_partition(cluster, replica->group.group) == NULL) {
			judge_group(cluster, replica->group.group, qr_nodes_of(replica->node),
				    question, &obstacles);
		}
	}
	explain_all(cluster, &obstacles, &reasons);
	if (!question.is_forced && ctl_cluster_member(cluster, question.node)->is_unsupported) {
		ctl_findings_add(&reasons, "its release cannot run beside this one, so a rolling "
					   "upgrade would stop the cluster; see 'quorate status'");
		is_final = true;
	}
	answer = CTL_OBJECT(STOPPING);
	ctl_findings_fini(&reasons);
	return answer;
}

/* Judges a picture of the cluster (verdict.h). Owns nothing. */
#include "control/shared/cluster/verdict.h"
#include "control/shared/base/clock.h"
#include "control/shared/cluster/upgrade.h"

#include <poll.h>

#define FIRST_PAUSE_MS 5
#define PAUSE_MAX_MS 320

const char *const ctl_verdict_words[] = {
#define WORD(name, word) word,
	CTL_VERDICTS(WORD) NULL
#undef WORD
};

static enum ctl_verdict worse(enum ctl_verdict one, enum ctl_verdict other)
{
	return one > other ? one : other;
}

enum ctl_verdict ctl_verdict_disk(const struct ctl_member *member)
{
	if (member->delays.disk == WIRE_DISK_WORKS)
		return member->delays.is_full ? CTL_VERDICT_DISK_FULL : CTL_VERDICT_HEALTHY;
	return member->delays.disk == WIRE_DISK_STALLS ? CTL_VERDICT_DISK_STALLS
						       : CTL_VERDICT_DISK_FAILED;
}

static enum ctl_verdict judge_store(const struct ctl_replica *replica)
{
	if (replica->group.role == WIRE_ROLE_NON_VOTER)
		return CTL_VERDICT_REFILLING;
	if (qr_nodes_has(replica->health.diverged, replica->node))
		return CTL_VERDICT_DAMAGED;
	switch (replica->group.condition) {
	case QR_OK:
		return CTL_VERDICT_HEALTHY;
	case QR_BUSY:
		return CTL_VERDICT_STARTING;
	case QR_NO_SPACE:
		return CTL_VERDICT_DISK_FULL;
	case QR_POISONED:
	case QR_IO:
		return CTL_VERDICT_DISK_FAILED;
	default:
		return CTL_VERDICT_DAMAGED;
	}
}

static enum ctl_verdict judge_follower(const struct ctl_replica *leader,
				       const struct ctl_replica *replica)
{
	const struct wire_health_peer *follower = ctl_cluster_follower(leader, replica->node);
	bool is_heard = !ctl_cluster_misses(leader, replica->node);
	bool hears = ctl_cluster_follows(replica, leader);

	if (follower != NULL && !follower->follows)
		return is_heard && hears ? CTL_VERDICT_STUCK : CTL_VERDICT_CUT_OFF;
	if (follower == NULL && !is_heard && !hears)
		return CTL_VERDICT_CUT_OFF;
	return qr_nodes_has(leader->behind, replica->node) ? CTL_VERDICT_BEHIND
							   : CTL_VERDICT_HEALTHY;
}

bool ctl_verdict_lacks(const struct ctl_cluster *cluster, const struct ctl_member *member,
		       qr_group group)
{
	const struct ctl_core *core = &member->cores[group % member->endpoint.cores];

	return core->answered && core->row_count >= core->status.total &&
	       ctl_cluster_replica(cluster, group, member->endpoint.node) == NULL;
}

enum ctl_verdict ctl_verdict_replica(const struct ctl_cluster *cluster, qr_group group,
				     const struct ctl_replica *leader, qr_node node)
{
	const struct ctl_replica *replica = ctl_cluster_replica(cluster, group, node);
	const struct ctl_member *member = ctl_cluster_member(cluster, node);
	enum ctl_verdict verdict;

	if (member == NULL)
		return CTL_VERDICT_AWAY;
	if (replica == NULL) {
		return ctl_verdict_lacks(cluster, member, group) ? CTL_VERDICT_STARTING
								 : CTL_VERDICT_AWAY;
	}
	verdict = worse(ctl_verdict_disk(member), judge_store(replica));
	if (verdict != CTL_VERDICT_HEALTHY || leader == NULL || leader == replica)
		return verdict;
	return judge_follower(leader, replica);
}

qr_nodes ctl_verdict_in_sync(const struct ctl_cluster *cluster, qr_group group)
{
	const struct ctl_replica *leader = ctl_cluster_leader(cluster, group);
	qr_nodes left = leader != NULL ? qr_configuration_members(&leader->group.configuration) : 0;
	qr_nodes nodes = 0;

	while (left != 0) {
		qr_node node = qr_nodes_take(&left);

		if (ctl_verdict_replica(cluster, group, leader, node) == CTL_VERDICT_HEALTHY)
			nodes |= qr_nodes_of(node);
	}
	return nodes;
}

/** A learner that is being filled does not make its node unhealthy, because no quorum counts it. */
static enum ctl_verdict judge_share(const struct ctl_cluster *cluster,
				    const struct ctl_member *member, qr_group group)
{
	qr_node node = member->endpoint.node;
	const struct ctl_replica *replica = ctl_cluster_replica(cluster, group, node);
	const struct qr_configuration *members = ctl_cluster_members(cluster, group);

	if (replica == NULL && !ctl_verdict_lacks(cluster, member, group))
		return CTL_VERDICT_HEALTHY; /* The look has ended before the node's last page. */
	if (members != NULL && qr_configuration_is_voter(members, node)) {
		return ctl_verdict_replica(cluster, group, ctl_cluster_leader(cluster, group),
					   node);
	}
	if (replica == NULL || (members != NULL && replica->group.role == WIRE_ROLE_NON_VOTER))
		return CTL_VERDICT_HEALTHY;
	return replica->group.condition != QR_OK ? judge_store(replica) : CTL_VERDICT_HEALTHY;
}

enum ctl_verdict ctl_verdict_node(const struct ctl_cluster *cluster,
				  const struct ctl_member *member)
{
	qr_node node = member->endpoint.node;
	uint32_t present = ctl_cluster_present(member);
	enum ctl_verdict verdict = ctl_verdict_disk(member);
	qr_group judged = UINT32_MAX;

	if (present == 0)
		return ctl_cluster_uses(cluster, node) ? CTL_VERDICT_AWAY : CTL_VERDICT_UNUSED;
	if (present < member->endpoint.cores)
		return CTL_VERDICT_PARTIAL;
	if (member->delays.lacks_logs)
		verdict = worse(verdict, CTL_VERDICT_STARTING);
	if (ctl_cluster_is_cut_off(member) || member->is_unsupported ||
	    ctl_upgrade_excludes(cluster, member))
		verdict = worse(verdict, CTL_VERDICT_CUT_OFF);
	for (uint32_t i = 0; i < cluster->replica_count; i++) {
		const struct wire_status_group *report = &cluster->replicas[i].group;

		if (report->group == judged ||
		    (cluster->replicas[i].node != node &&
		     !qr_configuration_is_voter(&report->configuration, node)))
			continue;
		judged = report->group;
		verdict = worse(verdict, judge_share(cluster, member, judged));
	}
	return verdict;
}

struct ctl_node_share ctl_verdict_share(const struct ctl_cluster *cluster, qr_node node)
{
	struct ctl_node_share share = {0};

	for (uint32_t i = 0; i < cluster->replica_count; i++) {
		const struct ctl_replica *replica = &cluster->replicas[i];

		if (replica->node != node)
			continue;
		share.hosts++;
		share.leads += ctl_cluster_leader(cluster, replica->group.group) == replica;
	}
	for (uint32_t i = 0; i < cluster->partition_count; i++) {
		const struct wire_partition *partition = &cluster->partitions[i];
		const struct qr_configuration *members;

		if (!qr_nodes_has(partition->replicas, node) ||
		    ctl_verdict_replica(cluster, partition->group, NULL, node) != CTL_VERDICT_AWAY)
			continue;
		members = ctl_cluster_members(cluster, partition->group);
		share.hosts +=
			members == NULL || qr_nodes_has(qr_configuration_members(members), node);
	}
	return share;
}

static bool is_settled(const struct ctl_cluster *cluster)
{
	for (uint32_t i = 0; i < cluster->replica_count; i++) {
		if (cluster->replicas[i].health.is_closed)
			return false; /* Its deletion usually ends in a moment. */
	}
	for (uint32_t i = 0; i < cluster->sync_count; i++) {
		const struct ctl_sync *sync = &cluster->syncs[i].sync;
		const struct qr_configuration *members =
			ctl_cluster_members(cluster, cluster->syncs[i].group);

		if (members != NULL && (sync->behind & sync->pending &
					(members->voters | members->voters_outgoing)) != 0)
			return false;
	}
	return true;
}

enum ctl_exit ctl_verdict_settle(struct ctl_cluster *cluster, qr_ns timeout)
{
	qr_ns until = ctl_clock_now() + CTL_SYNC_NS;
	enum ctl_exit result = CTL_EXIT_OK;
	int pause_ms = FIRST_PAUSE_MS;

	ctl_cluster_doubt_followers(cluster);
	while (result == CTL_EXIT_OK && !is_settled(cluster) && ctl_clock_now() < until) {
		(void)poll(NULL, 0, pause_ms);
		pause_ms *= pause_ms < PAUSE_MAX_MS ? 2 : 1;
		result = ctl_cluster_ask(cluster, timeout);
	}
	return result;
}

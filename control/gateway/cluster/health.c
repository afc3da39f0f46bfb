/*
 * Owns the table of partitions' health. Only a leader's own report counts, because the gateway
 * cannot use a leader that it knows only from a follower.
 */
#include "control/gateway/cluster/health.h"

#include "control/shared/base/heap.h"

#include "consensus/base/search.h"
#include "consensus/contract/replica.h"

#include <pthread.h>
#include <stdlib.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

static struct kafka_partition_health *find(const struct kafka_health *health, qr_group group)
{
	uint32_t at = QR_SEARCH(health->partitions, health->count, group, group);

	return at < health->count && health->partitions[at].group == group ? &health->partitions[at]
									   : NULL;
}

void kafka_health_list(struct kafka_health *health, const struct dp_cluster_view *view,
		       qr_ns now_ns)
{
	struct kafka_partition_health *all = ctl_heap_take(view->partition_count + 1, sizeof(*all));

	for (size_t p = 0; p < view->partition_count; p++) {
		const struct kafka_partition_health *old = find(health, view->partitions[p].group);

		all[p] = old != NULL ? *old
				     : (struct kafka_partition_health){.leaderless_ns = now_ns};
		all[p].group = view->partitions[p].group;
		if (all[p].term == 0) {
			all[p].in_sync = all[p].replicas =
				view->partitions[p].replicas & ~(qr_nodes)1;
		}
	}
	(void)pthread_mutex_lock(&lock);
	free(health->partitions);
	health->partitions = all;
	health->are_all_led = false;
	health->count = (uint32_t)view->partition_count;
	(void)pthread_mutex_unlock(&lock);
}

static void take_leader(struct kafka_partition_health *partition, qr_node node,
			const struct wire_status_group *report,
			const struct wire_health_group *report_health, qr_ns now_ns)
{
	ctl_sync_take(&partition->sync, report, report_health, now_ns);
	partition->replicas = qr_configuration_members(&report->configuration);
	partition->in_sync = partition->replicas & ~partition->sync.behind;
	partition->lagging = 0;
	for (uint32_t p = 0; p < report->peer_count; p++) {
		const struct wire_status_peer *peer = &report->peers[p];

		if (peer->match < partition->commit)
			partition->lagging |= qr_nodes_of(peer->node);
		if (!peer->connected)
			partition->in_sync &= ~qr_nodes_of(peer->node);
	}
	partition->commit = report->commit;
	partition->offloaded_end = report_health->offloaded != 0
					   ? report_health->kept_offset + report_health->offloaded
					   : 0;
	partition->leader = node;
	partition->term = report->term;
	partition->is_offline = false;
}

static void lose_leader(struct kafka_partition_health *partition, qr_ns now_ns)
{
	partition->leader = 0;
	partition->leaderless_ns = now_ns;
}

bool kafka_health_take(struct kafka_health *health, qr_node node,
		       const struct wire_status_group *report,
		       const struct wire_health_group *report_health, qr_ns now_ns)
{
	struct kafka_partition_health *partition = find(health, report->group);
	struct kafka_partition_health old;

	if (partition == NULL)
		return false;
	old = *partition;
	(void)pthread_mutex_lock(&lock);
	partition->failed &= ~qr_nodes_of(node);
	if (report->role == WIRE_ROLE_NON_VOTER ||
	    (report->condition != QR_OK && report->condition != QR_NO_SPACE))
		partition->failed |= qr_nodes_of(node);
	if (report->role == QR_ROLE_LEADER && (old.leader == 0 || report->term >= old.term)) {
		take_leader(partition, node, report, report_health, now_ns);
	} else if (old.leader == node) {
		lose_leader(partition, now_ns);
	}
	(void)pthread_mutex_unlock(&lock);
	health->are_all_led &= partition->leader != 0;
	return partition->leader != old.leader || partition->in_sync != old.in_sync;
}

bool kafka_health_judge(struct kafka_health *health, qr_ns patience_ns, qr_ns now_ns)
{
	uint32_t offline_count = 0;
	bool is_electing = false;

	(void)pthread_mutex_lock(&lock);
	for (uint32_t p = 0; p < health->count; p++) {
		struct kafka_partition_health *partition = &health->partitions[p];
		qr_nodes answering = partition->replicas & ~health->silent;
		bool is_hopeless =
			health->hears_most &&
			2 * qr_nodes_count(answering) < qr_nodes_count(partition->replicas);
		qr_ns known_ns = now_ns;

		if (qr_nodes_has(health->silent, partition->leader))
			lose_leader(partition, now_ns);
		if (partition->leader != 0)
			continue;
		/* Time alone proves nothing, because this process may have paused. */
		for (qr_nodes left = answering; left != 0;)
			known_ns = qr_earlier(known_ns, health->reported_ns[qr_nodes_take(&left)]);
		partition->is_offline |=
			known_ns >= partition->leaderless_ns + (is_hopeless ? 0 : patience_ns);
		offline_count += partition->is_offline;
		is_electing |= !partition->is_offline ||
			       2 * qr_nodes_count(answering & ~partition->failed) >
				       qr_nodes_count(partition->replicas);
	}
	health->offline_count = offline_count;
	health->are_all_led = offline_count == 0 && !is_electing;
	(void)pthread_mutex_unlock(&lock);
	return is_electing;
}

struct kafka_partition_health kafka_health_of(const struct kafka_health *health, qr_group group)
{
	struct kafka_partition_health copy = {0};
	const struct kafka_partition_health *partition;

	(void)pthread_mutex_lock(&lock);
	partition = find(health, group);
	if (partition != NULL)
		copy = *partition;
	copy.in_sync &= ~health->bad_disks;
	(void)pthread_mutex_unlock(&lock);
	return copy;
}

/*
 * A leader counts only if a commit quorum reports its term in the same picture. So no newer leader
 * had been elected when the picture began, whether or not the group rests. Owns nothing.
 */
#include "control/daemon/archiver/survey.h"

#include "control/shared/base/json.h"

#include <inttypes.h>

/* The lower median: a node that has started alone agrees only with its own clock. */
uint64_t ctl_survey_time(const struct ctl_cluster *cluster)
{
	uint64_t times_ns[CTL_TARGET_NODES_MAX];
	uint32_t count = 0;

	for (uint32_t m = 0; m < cluster->member_count; m++) {
		uint64_t time_ns = cluster->members[m].health.settled_ns;
		uint32_t at;

		if (!cluster->members[m].has_health || time_ns == 0)
			continue;
		for (at = count++; at > 0 && times_ns[at - 1] > time_ns; at--)
			times_ns[at] = times_ns[at - 1];
		times_ns[at] = time_ns;
	}
	return count == 0 ? 0 : times_ns[(count - 1) / 2];
}

/* A deleted partition is listed once more, because it may have existed at the round's time. */
struct ctl_cluster *ctl_survey_list(const struct ctl_cluster *cluster,
				    const struct ctl_state *state, struct ctl_cluster **previous)
{
	struct ctl_cluster *list = *previous != NULL ? *previous : ctl_cluster_create();

	*previous = ctl_cluster_create();
	for (uint32_t p = 0; p < cluster->partition_count; p++) {
		const struct wire_partition *partition = &cluster->partitions[p];

		/* A node that missed a deletion still describes the log. */
		if (ctl_state_find_group(state, partition->group, &(uint32_t){0}) == NULL &&
		    ctl_state_is_deleted(state, partition->group))
			continue;
		ctl_cluster_add(list, partition);
		ctl_cluster_add(*previous, partition);
	}
	return list;
}

static qr_index local_index(const struct ctl_cluster *cluster, qr_group group, qr_node node)
{
	const struct ctl_replica *own = ctl_cluster_replica(cluster, group, node);

	if (own == NULL || (own->health.diverged != 0 && own != ctl_cluster_leader(cluster, group)))
		return 0;
	return qr_earlier(own->group.durable, own->group.commit);
}

bool ctl_survey_lags(const struct ctl_cluster *cluster, qr_node node)
{
	for (uint32_t p = 0; p < cluster->partition_count; p++) {
		qr_group group = cluster->partitions[p].group;
		const struct ctl_replica *leader = ctl_cluster_leader(cluster, group);
		qr_index local = local_index(cluster, group, node);

		if (leader != NULL && local != 0 && local < leader->group.commit)
			return true;
	}
	return false;
}

static json_t *row_of(const struct wire_partition *partition, const struct ctl_cluster *cluster,
		      qr_node node, qr_index local)
{
	static const struct ctl_replica none;
	const struct ctl_replica *leader = ctl_cluster_leader(cluster, partition->group);
	int rank = 1;
	uint64_t offloaded = leader != NULL ? leader->health.offloaded : 0;
	uint64_t chain;

	if (leader == NULL)
		leader = &none;
	chain = leader->health.diverged == 0 ? leader->health.commit_chain : 0;
	CTL_FOR_REPLICAS (replica, cluster, partition->group) {
		rank += replica != leader && replica->node < node && replica->group.commit != 0;
		if (replica->group.commit >= leader->group.commit)
			offloaded = qr_earlier(offloaded, replica->health.offloaded);
	}
	return json_pack("[I, o, I, i, I, I, I, I, I, I, o]", (json_int_t)partition->group,
			 ctl_json_string(partition->name), (json_int_t)partition->partition,
			 leader->node == node ? 0 : rank, (json_int_t)local,
			 (json_int_t)leader->group.term, (json_int_t)leader->group.commit,
			 (json_int_t)leader->health.archive_wanted,
			 (json_int_t)leader->health.kept_offset,
			 (json_int_t)(offloaded != 0 ? leader->health.kept_offset + offloaded : 0),
			 json_sprintf("%016" PRIx64, chain));
}

json_t *ctl_survey_rows(const struct ctl_cluster *list, const struct ctl_cluster *cluster,
			const struct ctl_cluster *later, qr_node node)
{
	json_t *rows = json_array();

	for (uint32_t p = 0; p < list->partition_count; p++) {
		ctl_json_append(rows, row_of(&list->partitions[p], cluster, node,
					     local_index(later, list->partitions[p].group, node)));
	}
	return rows;
}

bool ctl_survey_has_closed(const struct ctl_cluster *cluster)
{
	for (uint32_t r = 0; r < cluster->replica_count; r++) {
		if (cluster->replicas[r].health.archive_wanted == WIRE_ARCHIVE_ALL)
			return true;
	}
	return false;
}

uint64_t ctl_survey_offloaded(const struct ctl_cluster *cluster, const char *log)
{
	uint64_t records = 0;

	for (uint32_t p = 0; p < cluster->partition_count; p++) {
		const struct ctl_replica *leader =
			ctl_cluster_leader(cluster, cluster->partitions[p].group);
		uint64_t most = 0;

		CTL_FOR_REPLICAS (replica, cluster, cluster->partitions[p].group)
			most = qr_later(most, replica->health.offloaded);
		if (log == NULL || strcmp(log, cluster->partitions[p].name) == 0)
			records += leader != NULL ? leader->health.offloaded : most;
	}
	return records;
}

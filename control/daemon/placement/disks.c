/* Estimates the use of disks from a picture. Owns nothing. */
#include "control/daemon/placement/disks.h"

#include "control/shared/cluster/machines.h"

#include "consensus/base/assert.h"

#include <string.h>

#define AMPLE_MIN_BYTES (10ull << 30)
#define AMPLE_COPIES (100 / (100 - CTL_DISK_TIGHT)) /* room for all logs once more is not tight */
#define SAME_FREE_PART 100 /* two nodes read the free space of one disk at different times */

/* ---- partitions ---- */

/* A partition in use prepares space ahead of its entries (docs/operations/sizing.md). */
static uint64_t size_on_disk(const struct dp_config *config, uint64_t log_bytes)
{
	uint64_t ahead_bytes = (config->segments_ahead + 1ull) * config->segment_bytes;

	return dp_config_empty_bytes(config) + log_bytes + qr_earlier(log_bytes, ahead_bytes);
}

static bool is_compacted(const struct dp_config *config, const struct ctl_state *state,
			 const struct wire_partition *partition)
{
	const struct ctl_state_log *log = ctl_state_find_log(state, partition->name);
	const struct dp_log_config *section;

	if (log != NULL && log->settings.compaction != QR_AS_CONFIGURED)
		return log->settings.compaction != QR_COMPACTION_OFF;
	section = dp_config_log(config, partition->name);
	return section != NULL && section->settings.compaction != QR_COMPACTION_OFF;
}

struct ctl_footprint ctl_disks_weigh(const struct dp_config *config,
				     const struct ctl_cluster *cluster,
				     const struct ctl_state *state, qr_group group)
{
	const struct wire_partition *partition = ctl_cluster_partition(cluster, group);
	const struct qr_configuration *members = ctl_cluster_members(cluster, group);
	struct ctl_footprint footprint = {.keeps_files = group < CTL_STATE_GROUP_FIRST};
	uint64_t log_bytes = 0;

	CTL_FOR_REPLICAS (replica, cluster, group)
		log_bytes = qr_later(log_bytes, replica->group.log_bytes);
	footprint.size_bytes = size_on_disk(config, log_bytes);
	/* The hosts of a created log are members, or about to be. Those of others may stand by. */
	if (partition != NULL && !footprint.keeps_files)
		footprint.counted = partition->replicas;
	if (members == NULL)
		return footprint;
	footprint.counted |= qr_configuration_members(members);
	if (partition != NULL && is_compacted(config, state, partition)) {
		footprint.round_bytes = log_bytes / 9 * 8; /* as dp_core_compaction_bytes */
		footprint.peak_bytes = footprint.round_bytes * qr_nodes_count(members->voters);
	}
	return footprint;
}

/* ---- disks ---- */

/*
 * Nodes do not name their file systems. Two equal and equally full disks of one machine are taken
 * for one, which only makes plans more careful.
 */
static bool look_alike(const struct wire_health *one, const struct wire_health *other)
{
	uint64_t apart_bytes = qr_later(one->disk_free_bytes, other->disk_free_bytes) -
			       qr_earlier(one->disk_free_bytes, other->disk_free_bytes);

	return one->disk_total_bytes == other->disk_total_bytes &&
	       apart_bytes <= one->disk_total_bytes / SAME_FREE_PART;
}

static void find_shared(const struct ctl_cluster *cluster, struct ctl_disks *disks)
{
	qr_nodes machines[QR_NODE_MAX + 1];

	ctl_machines_find(cluster, machines);
	for (uint32_t i = 0; i < cluster->member_count; i++) {
		const struct ctl_member *member = &cluster->members[i];
		qr_node node = member->endpoint.node;

		if (!member->has_health || member->health.disk_total_bytes == 0)
			continue;
		disks->first[node] = node;
		for (const struct ctl_member *other = cluster->members; other < member; other++) {
			if (qr_nodes_has(machines[node], other->endpoint.node) &&
			    other->has_health && look_alike(&member->health, &other->health))
				disks->first[node] = disks->first[other->endpoint.node];
		}
	}
}

static void add(struct ctl_disk *disk, const struct ctl_footprint *footprint)
{
	disk->used_bytes += footprint->size_bytes;
	disk->rounds_bytes += footprint->round_bytes;
	disk->peak_bytes = qr_later(disk->peak_bytes, footprint->peak_bytes);
}

/*
 * Other files may take most of a large disk, as on a laptop, and still leave ample room for small
 * logs. So they count only up to a capacity of `ample_bytes`.
 */
static void measure(struct ctl_disk *disk, const struct wire_health *health, uint64_t lacking_bytes,
		    uint64_t ample_bytes)
{
	uint64_t free_bytes = qr_earlier(health->disk_free_bytes, health->disk_total_bytes);
	uint64_t stored_bytes = disk->used_bytes - lacking_bytes;

	QR_ASSERT(lacking_bytes <= disk->used_bytes);
	disk->capacity_bytes = qr_earlier(health->disk_total_bytes,
					  qr_later(stored_bytes + free_bytes, ample_bytes));
	disk->used_bytes = disk->capacity_bytes - free_bytes + lacking_bytes;
}

void ctl_disks_find(const struct dp_config *config, const struct ctl_cluster *cluster,
		    const struct ctl_state *state, struct ctl_disks *ret_disks)
{
	uint64_t lacking_bytes[QR_NODE_MAX + 1] = {0};
	uint64_t all_bytes = 0;

	*ret_disks = (struct ctl_disks){0};
	find_shared(cluster, ret_disks);
	for (uint32_t i = 0; i < cluster->partition_count; i++) {
		qr_group group = cluster->partitions[i].group;
		struct ctl_footprint footprint = ctl_disks_weigh(config, cluster, state, group);

		all_bytes += footprint.size_bytes;
		while (footprint.counted != 0) {
			qr_node node = qr_nodes_take(&footprint.counted);
			qr_node first = ret_disks->first[node];
			const struct ctl_replica *replica;

			if (first == 0)
				continue;
			replica = ctl_cluster_replica(cluster, group, node);
			add(&ret_disks->of[first], &footprint);
			lacking_bytes[first] +=
				footprint.size_bytes -
				(replica != NULL ? size_on_disk(config, replica->group.log_bytes)
						 : 0);
		}
	}
	for (uint32_t i = 0; i < cluster->member_count; i++) {
		qr_node node = cluster->members[i].endpoint.node;

		if (ret_disks->first[node] == node) {
			measure(&ret_disks->of[node], &cluster->members[i].health,
				lacking_bytes[node],
				qr_later(AMPLE_COPIES * all_bytes, AMPLE_MIN_BYTES));
		}
	}
}

/* ---- plans ---- */

static uint64_t with_headroom(const struct ctl_disk *disk)
{
	return disk->used_bytes + qr_earlier(disk->rounds_bytes, disk->peak_bytes);
}

uint64_t ctl_disks_used_bytes(const struct ctl_disks *disks, qr_node node)
{
	return with_headroom(&disks->of[disks->first[node]]);
}

unsigned ctl_disks_percent(const struct ctl_disks *disks, qr_node node,
			   const struct ctl_footprint *more)
{
	struct ctl_disk disk = disks->of[disks->first[node]];
	double percent;

	if (disk.capacity_bytes == 0)
		return 0;
	if (more != NULL && !qr_nodes_has(more->counted, node))
		add(&disk, more);
	percent = 100 * (double)with_headroom(&disk) / (double)disk.capacity_bytes;
	return percent >= 100 ? 100 : (unsigned)percent + (percent > (unsigned)percent);
}

qr_nodes ctl_disks_within(const struct ctl_disks *disks, qr_nodes nodes,
			  const struct ctl_footprint *more, unsigned percent)
{
	qr_nodes found = 0;

	while (nodes != 0) {
		qr_node node = qr_nodes_take(&nodes);

		if (ctl_disks_percent(disks, node, more) <= percent)
			found |= qr_nodes_of(node);
	}
	return found;
}

void ctl_disks_add(struct ctl_disks *disks, qr_node node, struct ctl_footprint *footprint)
{
	if (disks->first[node] == 0 || qr_nodes_has(footprint->counted, node))
		return;
	add(&disks->of[disks->first[node]], footprint);
	footprint->counted |= qr_nodes_of(node);
}

/* The peak stays, because the next largest one is not known. */
void ctl_disks_remove(struct ctl_disks *disks, qr_node node, struct ctl_footprint *footprint)
{
	struct ctl_disk *disk = &disks->of[disks->first[node]];

	if (disks->first[node] == 0 || footprint->keeps_files ||
	    !qr_nodes_has(footprint->counted, node))
		return;
	disk->used_bytes -= qr_earlier(footprint->size_bytes, disk->used_bytes);
	disk->rounds_bytes -= qr_earlier(footprint->round_bytes, disk->rounds_bytes);
	footprint->counted &= ~qr_nodes_of(node);
}

qr_nodes ctl_disks_overfilled(const struct dp_config *config, const struct ctl_cluster *cluster,
			      const struct ctl_state *state, const char *log,
			      const struct ctl_change *change)
{
	struct ctl_disks disks;
	qr_nodes growing = 0;

	if (change->verb != CTL_CHANGE_ADD && change->verb != CTL_CHANGE_REPLACE)
		return 0;
	ctl_disks_find(config, cluster, state, &disks);
	for (uint32_t i = 0; i < cluster->partition_count; i++) {
		const struct wire_partition *partition = &cluster->partitions[i];
		struct ctl_footprint footprint;

		if (strcmp(partition->name, log) != 0 ||
		    !ctl_change_covers(change, partition->partition))
			continue;
		footprint = ctl_disks_weigh(config, cluster, state, partition->group);
		if (change->verb == CTL_CHANGE_REPLACE &&
		    !qr_nodes_has(footprint.counted, change->old))
			continue;
		growing |= change->nodes & ~footprint.counted;
		for (qr_nodes left = change->nodes; left != 0;)
			ctl_disks_add(&disks, qr_nodes_take(&left), &footprint);
	}
	return growing & ~ctl_disks_within(&disks, growing, NULL, CTL_DISK_FULL);
}

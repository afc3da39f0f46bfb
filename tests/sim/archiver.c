/*
 * A model of the uploaders and of the daemons that deliver marks. It archives only what leaders ask
 * for, and until the calm only a part of that. Leaders also get marks of another timeline.
 * Until the calm, some recalls fail, or return damaged, truncated or other entries.
 */
#include "consensus/base/search.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/leader/leader.h"
#include "tests/sim/memory.h"
#include "tests/sim/world.h"

#define TURN_ENTRIES 4 /* that the coming turn may append, up to a trim */

static void serve(struct sim_world *world, struct sim_node *node, qr_group number)
{
	struct dp_group *group = sim_node_group(node, number);
	struct sim_log *log = &world->oracle.logs[number];
	qr_index wanted;

	if (group == NULL || !dp_group_is_leader(group))
		return;
	wanted = qr_earlier(dp_archive_wanted(node->core, group), log->count);
	if (wanted > log->archived) {
		log->archived =
			sim_between(world, world->calm ? wanted : log->archived, log->count);
	}
	if (wanted != 0)
		(void)!dp_archive_mark(node->core, group, SIM_TIMELINE, log->archived, 0);
	if (dp_archive_mark(node->core, group, SIM_TIMELINE + 1, log->count, 0) == QR_OK)
		sim_fail(world, 42, "node %u takes a mark of another timeline", node->id);
}

static void check_origins(struct sim_world *world, const struct sim_node *node)
{
	for (qr_group number = 0; sim_groups_next(node->keeper.hosts, &number);) {
		const struct dp_group *group = sim_node_group(node, number);

		if (group == NULL ||
		    store_log_origin(group->log).index <= world->oracle.logs[number].archived)
			continue;
		/* A leader whose first snapshot is damaged fills its followers from a later one. */
		if (world->mended_ns == 0 && !sim_world_had_damage(world)) {
			sim_fail(world, 42, "node %u lacks entries that are not archived",
				 node->id);
		}
	}
}

/** True if the leader's disk is full or nearly so, or if commits need a follower that is full. */
static bool is_filling(const struct dp_core *core, const struct dp_group *group)
{
	qr_nodes able = qr_configuration_members(&group->status->configuration);
	bool has_full_peer = false;

	for (uint32_t p = 0; p < core->peer_count; p++) {
		qr_node peer = core->peers[p].config.node;

		has_full_peer |= group->links[p].full_ns != 0;
		if (group->links[p].full_ns != 0 ||
		    qr_replica_follower(group->replica, peer).amnesia)
			able &= ~qr_nodes_of(peer);
	}
	return store_log_condition(group->log) == QR_NO_SPACE ||
	       core->disk_free_bytes < core->disk_total_bytes / 20 ||
	       (has_full_peer && !qr_configuration_can_commit(&group->status->configuration, able));
}

/** A trim is judged when it commits, so note before each turn what its leader knows. */
static void note_excuses(struct sim_world *world, const struct sim_node *node)
{
	for (qr_group number = 0; sim_groups_next(node->keeper.hosts, &number);) {
		const struct dp_group *group = sim_node_group(node, number);
		struct sim_log *log = &world->oracle.logs[number];

		if (group == NULL || !dp_group_is_leader(group))
			continue;
		log->aged_end = qr_later(log->aged_end, dp_cleaning_expired_end(node->core, group));
		if (is_filling(node->core, group)) {
			log->filling_last =
				qr_later(log->filling_last, group->status->last + TURN_ENTRIES);
		}
	}
}

void sim_archiver_tend(struct sim_world *world, struct sim_node *node)
{
	node->published.timeline = world->plan->archive_ns != 0 ? SIM_TIMELINE : 0;
	if (world->plan->archive_ns == 0)
		return;
	check_origins(world, node);
	note_excuses(world, node);
	if (world->now_ns < world->archive_at_ns)
		return;
	world->archive_at_ns = world->now_ns + world->plan->archive_ns;
	for (qr_node id = 1; id <= world->plan->node_count; id++) {
		for (qr_group number = 0; sim_groups_next(world->nodes[id].keeper.hosts, &number);)
			serve(world, &world->nodes[id], number);
	}
}

/* ---- offloaded entries ---- */

void sim_archiver_add(const struct sim_world *world, struct sim_log *log, struct sim_entry *entry,
		      const uint8_t *bytes)
{
	const size_t step_bytes = 1 << 20;

	if (world->plan->local_blocks == 0)
		return;
	entry->archive_at = log->archive_bytes;
	log->archive_bytes += entry->bytes;
	if (log->archive == NULL ||
	    entry->archive_at / step_bytes != log->archive_bytes / step_bytes) {
		log->archive = sim_resize(log->archive,
					  (log->archive_bytes / step_bytes + 1) * step_bytes);
	}
	memcpy(log->archive + entry->archive_at, bytes, entry->bytes);
}

void sim_archiver_check_trim(struct sim_world *world, struct sim_log *log,
			     const struct store_entry *trim, const struct store_start *start,
			     qr_offset kept)
{
	const struct sim_plan *plan = world->plan;
	const struct sim_entry *before = &log->entries[start->before - 1];
	const struct sim_entry *last = &log->entries[log->count - 1];
	bool is_surplus = plan->retention_blocks != 0 &&
			  last->block + last->blocks - before->block >= plan->retention_blocks;
	bool is_old =
		plan->retention_ns != 0 && before->time_ns + plan->retention_ns <= trim->time_ns;
	bool has_expired = is_surplus || plan->retention_ns != 0;
	/* Property 9 judges the cutoff, and bases.c what a compacted log gives up. */
	bool is_unneeded = is_surplus || is_old || sim_plan_compacts(plan) ||
			   start->offset <= qr_later(log->cutoff, log->aged_end);

	/* After a permitted skip of the mark, the archive continues behind the gap. */
	if (plan->skips_marks && kept == start->offset && is_unneeded &&
	    trim->index <= log->filling_last)
		log->archived = qr_later(log->archived, start->before);
	if (plan->archive_ns != 0 && start->before > log->archived) {
		sim_fail(world, 42, "a trim passes the archive's mark %lu",
			 (unsigned long)log->archived);
	}
	world->count.offloads += kept < start->offset;
	if (plan->local_blocks == 0 || sim_plan_compacts(plan))
		return;
	if (kept < log->kept ||
	    (kept > qr_later(log->kept, log->cutoff) && (kept < start->offset || !has_expired))) {
		sim_fail(world, 43, "a trim moves the first record from %lu to %lu",
			 (unsigned long)log->kept, (unsigned long)kept);
	}
}

static struct qr_span answer(struct sim_world *world, const struct store_recall *wanted,
			     struct sim_recall *recall)
{
	const struct sim_log *log = &world->oracle.logs[wanted->group];
	uint64_t fault =
		world->calm || world->plan->has_sound_archive ? 0 : sim_between(world, 0, 40);
	qr_index first = QR_BISECT(
		i, log->count,
		store_recall_is_after(wanted, i + 1,
				      log->entries[i].first_offset + log->entries[i].record_count));
	const struct sim_entry *last;
	size_t size_bytes;

	if (log->archive == NULL)
		return (struct qr_span){0};
	if (wanted->index > first + 1)
		sim_fail(world, 43, "a recall's hint lies after its entry");
	first += fault == 1;
	if (first >= log->archived || world->is_archive_down)
		return (struct qr_span){0};
	last = &log->entries[qr_earlier(first + sim_between(world, 0, 60), log->archived - 1)];
	size_bytes = last->archive_at + last->bytes - log->entries[first].archive_at;
	recall->answer = memcpy(sim_resize(NULL, size_bytes),
				log->archive + log->entries[first].archive_at, size_bytes);
	if (fault == 2)
		recall->answer[sim_between(world, 0, size_bytes - 1)] ^= 4;
	world->count.recalls++;
	return (struct qr_span){recall->answer,
				fault == 3 ? sim_between(world, 0, size_bytes) : size_bytes};
}

qr_ns sim_archiver_recall(struct sim_world *world, struct sim_node *node)
{
	qr_ns next_ns = UINT64_MAX;
	uint32_t slot;

	while (dp_core_poll_recall(node->core, &slot) != NULL) {
		sim_free(node->recalls[slot].answer);
		node->recalls[slot] = (struct sim_recall){
			.due_ns = world->now_ns + (50000u << sim_between(world, 0, 10))};
	}
	for (slot = 0; slot < DP_RECALLS_MAX &&
		       node->core->clients.recalls.slots[slot].state != DP_RECALL_FREE;
	     slot++) {
		const struct dp_recall *pending = &node->core->clients.recalls.slots[slot];
		struct sim_recall *recall = &node->recalls[slot];

		if (pending->state == DP_RECALL_PENDING && recall->due_ns <= world->now_ns) {
			dp_core_complete_recall(node->core, slot,
						answer(world, &pending->request, recall),
						node->core->now_ns);
		}
		if (pending->state == DP_RECALL_PENDING)
			next_ns = qr_earlier(next_ns, recall->due_ns);
	}
	return next_ns;
}

void sim_archiver_fini(struct sim_world *world)
{
	for (qr_node id = 1; id <= SIM_NODES_MAX; id++) {
		for (uint32_t slot = 0; slot < DP_RECALLS_MAX; slot++)
			sim_free(world->nodes[id].recalls[slot].answer);
	}
}

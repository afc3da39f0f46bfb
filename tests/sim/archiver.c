/*
 * A model of the uploaders and of the daemons that deliver marks. It archives only what leaders ask
 * for, and until the calm only a part of that. Leaders also get marks of another timeline.
 */
#include "dataplane/node/group/life.h"
#include "dataplane/node/leader/leader.h"
#include "tests/sim/world.h"

static void serve(struct sim_world *world, struct sim_node *node, qr_group number)
{
	struct dp_group *group = sim_node_group(node, number);
	struct sim_log *log = &world->oracle.logs[number];
	qr_index wanted;

	if (group == NULL || !dp_group_is_leader(group))
		return;
	wanted = qr_earlier(dp_archive_wanted(node->core, group), log->count);
	if (wanted > log->archived)
		log->archived =
			sim_between(world, world->calm ? wanted : log->archived, log->count);
	if (wanted != 0)
		(void)!dp_archive_mark(node->core, group, SIM_TIMELINE, log->archived);
	if (dp_archive_mark(node->core, group, SIM_TIMELINE + 1, log->count) == QR_OK)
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
		if (world->mended_ns == 0 && !sim_world_had_damage(world))
			sim_fail(world, 42, "node %u lacks entries that are not archived",
				 node->id);
	}
}

void sim_archiver_tend(struct sim_world *world, struct sim_node *node)
{
	node->published.timeline = world->plan->archive_ns != 0 ? SIM_TIMELINE : 0;
	if (world->plan->archive_ns == 0)
		return;
	check_origins(world, node);
	if (world->now_ns < world->archive_at_ns)
		return;
	world->archive_at_ns = world->now_ns + world->plan->archive_ns;
	for (qr_node id = 1; id <= world->plan->node_count; id++) {
		for (qr_group number = 0; sim_groups_next(world->nodes[id].keeper.hosts, &number);)
			serve(world, &world->nodes[id], number);
	}
}

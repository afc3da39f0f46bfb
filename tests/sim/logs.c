/*
 * Owns the set of logs and the nodes' rosters, as a keeper and dataplane/lcore/roster.c do. A node
 * hears of a change at a time of its own, and only while it runs; until then it serves a deleted
 * log, and the oracle judges that log like any other. The place of a deleted log is free when the
 * core has settled; there are so few that the next log takes it.
 *
 * A log is deleted when its fault ends, or earlier, at a moment when some node is doing with it
 * what the fault waits for. That node hears of it first.
 *
 * With plan.closes_logs, a deletion first asks the nodes to close the log, and is
 * confirmed when one of them reports that it is closed. All created logs have the same name, so a
 * client that asks a stale node gets the old log. Otherwise deletions are forced.
 *
 * The media keep a deleted log: what its node acknowledged may still count at a leader that has not
 * heard of the deletion. No operation may touch it any more (disk.c).
 */
#include "tests/sim/logs.h"

#include "consensus/base/assert.h"
#include "dataplane/node/leader/leader.h"
#include "tests/sim/journal.h"
#include "tests/sim/world.h"

#include <string.h>

#define SOON_NS ((qr_ns)20000000)

_Static_assert(SIM_GROUPS_MAX < 8 * sizeof(sim_groups) - 1, "a bit for each group");

qr_group sim_groups_pick(sim_groups groups, uint64_t dice)
{
	qr_group group = 0;

	QR_ASSERT(groups != 0);
	for (uint64_t steps = dice % sim_groups_count(groups) + 1; steps > 0; steps--)
		(void)sim_groups_next(groups, &group);
	return group;
}

qr_group sim_groups_any(struct sim_world *world, sim_groups groups)
{
	return sim_groups_pick(groups, sim_between(world, 0, sim_groups_count(groups) - 1));
}

/* ---- the logs ---- */

void sim_logs_init(struct sim_world *world)
{
	world->logs.last = world->plan->group_count;
	world->logs.live = sim_groups_of(world->logs.last + 1) - 2;
	memcpy(world->logs.rules, world->plan->rules, sizeof(world->logs.rules));
	world->logs.quorums = 1; /* every log begins with majorities */
	for (qr_group group = 0; sim_groups_next(world->logs.live, &group);)
		world->logs.quorums |= 1u << world->logs.rules[group].commit_quorum;
	for (qr_node id = 1; id <= world->plan->node_count; id++) {
		world->nodes[id].keeper = (struct sim_keeper){.hosts = world->logs.live,
							      .nodes = sim_all_nodes(world),
							      .looks_at_ns = UINT64_MAX};
	}
	sim_rows_init(world);
}

struct qr_configuration sim_logs_founders(const struct sim_world *world, qr_group group)
{
	if (group <= world->plan->group_count)
		return world->plan->configuration;
	return (struct qr_configuration){.voters = world->plan->configuration.voters};
}

static void look_within(struct sim_world *world, struct sim_node *node, qr_ns within_ns)
{
	qr_ns at_ns = world->now_ns + sim_between(world, 0, within_ns);

	if (at_ns >= node->keeper.looks_at_ns)
		return;
	node->keeper.looks_at_ns = at_ns;
	sim_queue_add(
		&world->queue,
		(struct sim_event){.at_ns = at_ns, .kind = SIM_EVENT_KEEPER, .host = node->id});
}

void sim_logs_announce(struct sim_world *world)
{
	for (qr_node id = 1; id <= world->plan->node_count; id++) {
		bool is_late = sim_percent(world, 25);

		look_within(world, &world->nodes[id],
			    is_late ? 6 * world->plan->election_timeout_ns : SOON_NS);
	}
}

void sim_logs_set_rules(struct sim_world *world, qr_group group, struct qr_rules rules)
{
	struct qr_log_settings settings = world->logs.rows.control.logs[group].settings;

	settings.engine = rules.engine;
	settings.commit_quorum = rules.commit_quorum;
	sim_rows_alter(world, group, settings);
	world->logs.quorums |= 1u << rules.commit_quorum;
	sim_logs_announce(world);
}

/** A disk has served when every log on it has a term. */
static bool prove(struct sim_world *world, struct sim_node *node)
{
	for (qr_group group = 0; sim_groups_next(node->keeper.hosts, &group);) {
		if (sim_promised_state(world, node->id, group).term == 0)
			return node->keeper.proven;
	}
	node->keeper.proven = node->published.proven = true;
	return true;
}

/**
 * A founder that doubts its disk takes a log that the others have begun for one that it has lost.
 * That may happen to one at a time, where a quorum is left (forget.c): to one that did lose a disk.
 */
static bool can_be_founded(struct sim_world *world)
{
	qr_nodes founders = world->plan->configuration.voters;
	uint32_t doubting = 0;

	while (founders != 0) {
		struct sim_node *node = &world->nodes[qr_nodes_take(&founders)];

		if (!prove(world, node) && (!node->emptied[1] || ++doubting > 1))
			return false;
	}
	return true;
}

/** The control log records the deletion of these logs. */
static void remove_logs(struct sim_world *world, sim_groups groups)
{
	if (groups == 0)
		return;
	world->logs.live &= ~groups;
	world->logs.doomed &= ~groups;
	world->count.logs.deleted += sim_groups_count(groups);
	sim_logs_announce(world);
}

bool sim_logs_make(struct sim_world *world, const struct sim_fault *fault)
{
	struct sim_logs *logs = &world->logs;

	remove_logs(world, logs->doomed); /* the new log needs the place */
	if (!can_be_founded(world))
		return false;
	QR_ASSERT(logs->last < SIM_GROUPS_MAX);
	QR_ASSERT(sim_groups_count(logs->live) <
		  world->plan->group_count + world->plan->spare_places);
	logs->faults[++logs->last] = fault;
	logs->live |= sim_groups_of(logs->last);
	sim_logs_set_rules(world, logs->last, world->plan->rules[logs->last]);
	return true;
}

void sim_logs_delete(struct sim_world *world, const struct sim_fault *fault)
{
	for (qr_group group = 0; sim_groups_next(world->logs.live, &group);) {
		if (world->logs.faults[group] != fault)
			continue;
		if (world->plan->closes_logs && !world->calm) {
			world->logs.doomed |= sim_groups_of(group);
		} else {
			remove_logs(world, sim_groups_of(group));
		}
	}
}

sim_groups sim_logs_resolve(struct sim_world *world)
{
	const struct sim_node *node;

	if (!world->plan->closes_logs || world->calm)
		return world->logs.live;
	node = &world->nodes[sim_between(world, 1, world->plan->node_count)];
	return node->up && node->keeper.hosts != 0 ? node->keeper.hosts : world->logs.live;
}

bool sim_logs_are_settled(const struct sim_world *world)
{
	if (world->logs.doomed != 0 || !sim_rows_agree(world))
		return false;
	for (qr_node id = 1; id <= world->plan->node_count; id++) {
		const struct sim_node *node = &world->nodes[id];

		if (id > world->node_count
			    ? node->up
			    : node->keeper.looks_at_ns != UINT64_MAX || node->keeper.closing != 0)
			return false;
	}
	return true;
}

/* ---- rosters ---- */

/** Who is no member waits for a leader to say that it is one. */
static struct qr_configuration first_configuration(const struct sim_world *world, qr_node node,
						   qr_group group)
{
	struct qr_configuration founders = sim_logs_founders(world, group);

	if (qr_nodes_has(qr_configuration_members(&founders), node) &&
	    group >= world->nodes[node].config.generation)
		return founders;
	return (struct qr_configuration){.learners = qr_nodes_of(node)};
}

static struct qr_election_order election_order(const struct sim_plan *plan, qr_node node,
					       qr_group group)
{
	if (!plan->ordered_elections)
		return (struct qr_election_order){0};
	return (struct qr_election_order){
		.higher = plan->priorities ? qr_nodes_of(node) - 1 : 0,
		.equal = plan->priorities ? qr_nodes_of(node) : ~(qr_nodes)0,
		.rotation = group,
	};
}

/** What the node is to host, with what its disk has of it. */
static void publish(struct sim_world *world, struct sim_node *node)
{
	const struct sim_plan *plan = world->plan;
	uint32_t count = 0;

	for (qr_group group = 0; sim_groups_next(node->keeper.hosts, &group);) {
		const struct store_roster_log *row = &world->logs.rows.nodes[node->id].logs[group];
		struct store_extent segments = sim_media_extent(&node->disk.media, group);

		if (node->incarnation % 2 == 0) /* a file system that knows of no holes */
			segments.from = segments.until = 0;
		if (node->incarnation % 3 ==
		    0) /* as if the snapshots were too large for a window */
			segments.snapshot_bytes = 0;
		segments.is_synced =
			node->incarnation % 4 < 2 && node->disk.media.cached.count == 0;
		node->partitions[count++] = (struct dp_partition){
			.config = {.group = group,
				   .name = "log",
				   .replicas = node->keeper.nodes,
				   .configuration = first_configuration(world, node->id, group),
				   .priority =
					   (uint8_t)(plan->priorities ? 100 - 10 * node->id : 0),
				   .order = election_order(plan, node->id, group),
				   .settings.engine = row->settings.engine,
				   .settings.commit_quorum = row->settings.commit_quorum,
				   .settings.retention_bytes =
					   row->settings.retention_bytes != 0
						   ? row->settings.retention_bytes
						   : (uint64_t)plan->retention_blocks *
							     QR_BLOCK_BYTES,
				   .revision = row->revision,
				   .settings.local_bytes =
					   (uint64_t)plan->local_blocks * QR_BLOCK_BYTES,
				   .settings.retention_age_ms = plan->retention_ns / QR_MS},
			.here = true,
			.segments = segments,
			.doubted = segments.count == 0 && group <= plan->group_count,
		};
		if (sim_plan_compacts(plan)) {
			struct qr_log_settings *settings =
				&node->partitions[count - 1].config.settings;

			*settings = plan->compacted;
			settings->engine = row->settings.engine;
			settings->commit_quorum = row->settings.commit_quorum;
		}
		node->partitions[count - 1].config.settings.record_max_bytes =
			sim_plan_log_max(plan);
		node->partitions[count - 1].config.settings.archive_hold =
			plan->skips_marks ? QR_HOLD_UNTIL_FULL : QR_HOLD_ALWAYS;
	}
	node->roster = (struct dp_roster){.version = node->roster.version + 1,
					  .count = count,
					  .partitions = node->partitions,
					  .deleted.ranges = node->deleted};
	for (qr_group group = 0; sim_groups_next(node->keeper.deleted, &group);) {
		node->deleted[node->roster.deleted.count++] =
			(struct store_roster_range){group, group};
	}
}

/** Nothing is wrong with files that are gone. */
static void remove_files(struct sim_world *world, struct sim_node *node)
{
	uint32_t damaged = sim_media_damage_count(&node->disk.media);

	for (qr_group group = 0; sim_groups_next(node->keeper.closing, &group);)
		sim_media_retire(&node->disk.media, group);
	if (sim_media_damage_count(&node->disk.media) != damaged)
		world->mended_ns = world->now_ns;
	node->keeper.closing = 0;
}

bool sim_keeper_start(struct sim_world *world, struct sim_node *node)
{
	struct sim_keeper *keeper = &node->keeper;

	if (node->id > world->node_count) {
		keeper->closing |= keeper->hosts;
		keeper->hosts = 0;
	}
	remove_files(world, node);
	if (keeper->hosts == 0)
		return false;
	sim_forget_before_start(world, node->id);
	node->roster.version = 0;
	publish(world, node);
	/* It begins with the logs that it remembers, and hears of the others a moment later. */
	if (keeper->looks_at_ns <= world->now_ns) {
		keeper->looks_at_ns = UINT64_MAX;
		look_within(world, node, 8 * world->plan->disk_max_ns);
	}
	return true;
}

/* ---- deleting at a bad moment ---- */

static bool is_writing(const struct sim_disk *disk, qr_group group, enum store_op_kind kind)
{
	for (uint32_t f = 0; f < disk->flying_count; f++) {
		if (disk->flying[f]->op.group == group && disk->flying[f]->op.kind == kind)
			return true;
	}
	return false;
}

static bool is_doing(const struct sim_node *node, qr_group number, enum sim_doing doing)
{
	const struct dp_core *core = node->core;
	const struct dp_group *group = dp_hosted_find(core, number);
	bool found = false;

	if (group == NULL)
		return false;
	switch ((unsigned)doing) {
	case SIM_DOING_WRITE:
		return is_writing(&node->disk, number, STORE_OP_WRITE);
	case SIM_DOING_READ:
		for (uint32_t r = 0; r < core->shared.reader_count; r++) {
			found |= core->shared.readers[r].group == group &&
				 core->shared.readers[r].load.is_running;
		}
		return found;
	case SIM_DOING_FILL:
		for (uint32_t p = 0; p < core->peer_count; p++)
			found |= group->links[p].reader != NULL;
		return found;
	case SIM_DOING_SNAPSHOT:
		return is_writing(&node->disk, number, STORE_OP_WRITE_SNAPSHOT);
	case SIM_DOING_START:
		return group->phase == DP_PHASE_RECOVERING && group->segments.count != 0;
	case SIM_DOING_INSTALL:
		return core->repairs.install.group == group;
	case SIM_DOING_REPAIR:
	default:
		return core->repairs.repair.group == group;
	}
}

/** What is rare is taken whenever it happens; the rest in the second half of a log's life. */
static bool is_bad_moment(const struct sim_world *world, const struct sim_node *node,
			  qr_group group)
{
	const struct sim_fault *fault = world->logs.faults[group];
	bool is_old = world->now_ns - world->start_ns >= (fault->at_ns + fault->until_ns) / 2;

	for (unsigned doing = 0; doing < SIM_DOING_COUNT; doing++) {
		if ((fault->amount >> doing & 1) != 0 && (is_old || doing >= SIM_DOING_INSTALL) &&
		    is_doing(node, group, (enum sim_doing)doing))
			return true;
	}
	return false;
}

/* ---- the keeper ---- */

static void close_logs(struct sim_world *world, struct sim_node *node, sim_groups groups)
{
	sim_oracle_turned(world, node->id); /* the last that it sees of them */
	for (qr_group group = 0; sim_groups_next(groups, &group);) {
		world->count.logs.closed++;
		for (unsigned doing = 0; doing < SIM_DOING_COUNT; doing++) {
			world->count.logs.doing[doing] +=
				is_doing(node, group, (enum sim_doing)doing);
		}
	}
	node->keeper.hosts &= ~groups;
	node->keeper.closing |= groups;
}

static void open_logs(struct sim_world *world, struct sim_node *node, sim_groups groups)
{
	struct sim_keeper *keeper = &node->keeper;

	for (qr_group group = 0; sim_groups_next(groups, &group);) {
		uint32_t taken = sim_groups_count(keeper->hosts | keeper->closing);

		if (taken == dp_core_place_count(node->core))
			return;
		(void)prove(world, node);
		world->count.logs.places_reused += taken < dp_core_places_taken(node->core);
		keeper->hosts |= sim_groups_of(group);
	}
}

/** A control daemon asks this node to close the logs that are being deleted. */
static void ask_to_close(struct sim_world *world, struct sim_node *node)
{
	for (qr_group number = 0; sim_groups_next(world->logs.doomed, &number);) {
		struct dp_group *group = dp_core_find_group(node->core, number);
		struct sim_log *log = &world->oracle.logs[number];

		if (group == NULL || dp_close_request(node->core, group) != QR_OK)
			continue;
		sim_oracle_turned(world, node->id); /* it may have committed in this very turn */
		log->is_deleted = true;
		log->deleted_end = log->record_count;
		world->count.logs.confirmed++;
		remove_logs(world, sim_groups_of(number));
	}
	if (world->calm)
		remove_logs(world, world->logs.doomed);
}

void sim_keeper_look(struct sim_world *world, struct sim_node *node)
{
	struct sim_keeper *keeper = &node->keeper;
	struct sim_keeper before = *keeper;
	sim_groups wanted = 0;
	bool has_new_rows;

	ask_to_close(world, node);
	if (sim_rows_fetch(world, node))
		publish(world, node);
	for (qr_group group = world->plan->group_count;
	     !world->calm && sim_groups_next(keeper->hosts & world->logs.live, &group);) {
		if (is_bad_moment(world, node, group)) {
			sim_logs_delete(world, world->logs.faults[group]);
			keeper->looks_at_ns = world->now_ns;
		}
	}
	if (world->now_ns < keeper->looks_at_ns || world->logs.is_unannounced)
		return;
	if (node->id <= world->node_count) {
		wanted = world->logs.live;
		keeper->nodes = sim_all_nodes(world);
	}
	if ((keeper->hosts & ~wanted) != 0)
		close_logs(world, node, keeper->hosts & ~wanted);
	open_logs(world, node, wanted & ~keeper->hosts);
	if (world->plan->has_transactions)
		keeper->deleted = (sim_groups_of(world->logs.last + 1) - 2) & ~world->logs.live;
	has_new_rows = sim_rows_reconcile(world, node);
	if (keeper->hosts != before.hosts || keeper->nodes != before.nodes ||
	    keeper->deleted != before.deleted || has_new_rows)
		publish(world, node);
	if (keeper->hosts == wanted)
		keeper->looks_at_ns = UINT64_MAX;
}

static bool is_gone(const struct dp_group *group)
{
	return group != NULL && !dp_group_is_here(group);
}

/** What the groups of a core share is not left to one that is gone, nor to the next one there. */
static void check_shared(struct sim_world *world, const struct sim_node *node)
{
	const struct dp_core *core = node->core;
	bool is_held = is_gone(core->repairs.repair.group) ||
		       is_gone(core->repairs.install.group) || is_gone(core->shared.snapshot_user);
	const struct dp_group *waiting;

	TAILQ_FOREACH (waiting, &core->shared.window_queue.leaders, window_link)
		is_held |= is_gone(waiting);
	TAILQ_FOREACH (waiting, &core->shared.window_queue.others, window_link)
		is_held |= is_gone(waiting);
	for (uint32_t w = 0; w < core->shared.window_count; w++)
		is_held |= is_gone(core->shared.windows[w].group);
	for (uint32_t r = 0; r < core->shared.reader_count; r++) {
		const struct dp_cold_reader *reader = &core->shared.readers[r];

		is_held |= is_gone(reader->group) || (reader->group == NULL && reader->busy);
	}
	for (uint32_t r = 0; r < DP_READS_MAX; r++)
		is_held |= core->clients.reads[r].used && is_gone(core->clients.reads[r].group);
	if (is_held)
		sim_fail(world, 23, "a deleted log holds a part of the core of node %u", node->id);
}

void sim_keeper_tend(struct sim_world *world, struct sim_node *node)
{
	sim_rows_judge(world, node);
	if (node->keeper.closing == 0 || dp_core_roster_settled(node->core) != node->roster.version)
		return;
	for (uint32_t f = 0; f < node->disk.flying_count; f++) {
		qr_group group = node->disk.flying[f]->op.group;

		if (sim_groups_has(node->keeper.closing, group)) {
			sim_fail(world, 23, "node %u lets go of group %u, and its disk has not",
				 node->id, group);
		}
	}
	check_shared(world, node);
	for (qr_group group = 0; sim_groups_next(node->keeper.closing, &group);) {
		if (!sim_journal_release(world, node->id, group))
			return;
	}
	remove_files(world, node);
	if (node->keeper.hosts == 0) {
		(void)sim_node_crash(world, node->id, false, world->now_ns);
	} else {
		sim_node_wake(world, node->id); /* a log may wait for the place */
	}
}

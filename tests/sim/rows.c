/*
 * Rows move only through the product's merge: from the control log to a node, back again, and
 * between peers. Every merge is checked against property 48.
 */
#include "tests/sim/rows.h"

#include "consensus/base/assert.h"
#include "dataplane/node/group/life.h"
#include "tests/sim/world.h"

#define PROPERTY 48

void sim_rows_init(struct sim_world *world)
{
	struct sim_rows *rows = &world->logs.rows;

	rows->commands = 1;
	for (qr_group group = 0; group <= SIM_GROUPS_MAX; group++) {
		rows->control.logs[group] = (struct store_roster_log){
			.group = group,
			.settings.engine = world->plan->rules[group].engine,
			.settings.commit_quorum = world->plan->rules[group].commit_quorum,
			.revision = rows->commands,
		};
	}
	rows->backup = rows->control;
	for (qr_node id = 1; id <= SIM_NODES_MAX; id++)
		rows->nodes[id] = rows->control;
}

static bool is_same_row(const struct store_roster_log *a, const struct store_roster_log *b)
{
	return a->revision == b->revision && qr_settings_diff(&a->settings, &b->settings) == 0;
}

static bool are_same(const struct sim_roster *a, const struct sim_roster *b)
{
	for (qr_group group = 0; group <= SIM_GROUPS_MAX; group++) {
		if (!is_same_row(&a->logs[group], &b->logs[group]))
			return false;
	}
	return true;
}

static struct sim_roster merged(struct sim_roster into, struct sim_roster offer)
{
	struct store_roster roster = {.log_count = SIM_GROUPS_MAX + 1, .logs = into.logs};
	const struct store_roster other = {.log_count = SIM_GROUPS_MAX + 1, .logs = offer.logs};
	bool fits = store_roster_merge(&roster, &other);

	QR_ASSERT(fits && roster.log_count == other.log_count);
	return into;
}

/** Returns true if `into` has changed. */
static bool merge(struct sim_world *world, struct sim_roster *into, const struct sim_roster *offer)
{
	const struct sim_roster before = *into;
	const struct sim_roster reversed = merged(*offer, before);
	struct sim_roster again;

	*into = merged(before, *offer);
	again = merged(*into, *offer);
	for (qr_group group = 0; group <= SIM_GROUPS_MAX; group++) {
		const struct store_roster_log *old = &before.logs[group];
		const struct store_roster_log *new = &into->logs[group];

		if (new->revision < old->revision ||
		    (new->revision == old->revision && !is_same_row(old, new))) {
			sim_fail(world, PROPERTY, "older settings replace those of group %u",
				 group);
		}
	}
	if (!are_same(into, &reversed) || !are_same(into, &again))
		sim_fail(world, PROPERTY, "a merge depends on its order, or on a repetition");
	return !are_same(into, &before);
}

/** The calm expects the rules that the control log has. */
static void follow_control(struct sim_world *world)
{
	for (qr_group group = 0; group <= SIM_GROUPS_MAX; group++) {
		const struct qr_log_settings *settings =
			&world->logs.rows.control.logs[group].settings;

		world->logs.rules[group].engine = (uint8_t)settings->engine;
		world->logs.rules[group].commit_quorum = (uint8_t)settings->commit_quorum;
	}
}

void sim_rows_alter(struct sim_world *world, qr_group group, struct qr_log_settings settings)
{
	struct sim_rows *rows = &world->logs.rows;

	rows->backup = rows->control;
	rows->control.logs[group].settings = settings;
	rows->control.logs[group].revision = ++rows->commands; /* like the time, never rewound */
	follow_control(world);
}

void sim_rows_rewind(struct sim_world *world)
{
	world->logs.rows.control = world->logs.rows.backup;
	follow_control(world);
	sim_logs_announce(world);
}

bool sim_rows_reconcile(struct sim_world *world, const struct sim_node *node)
{
	struct sim_rows *rows = &world->logs.rows;
	bool has_changed;

	if (qr_nodes_has(rows->without_daemon, node->id))
		return false;
	has_changed = merge(world, &rows->nodes[node->id], &rows->control);
	if (merge(world, &rows->control, &rows->nodes[node->id])) {
		follow_control(world);
		sim_logs_announce(world);
	}
	return has_changed;
}

bool sim_rows_fetch(struct sim_world *world, const struct sim_node *node)
{
	struct sim_rows *rows = &world->logs.rows;
	qr_nodes peers = dp_core_take_newer_peers(node->core);
	bool has_changed = false;

	if (world->calm && rows->without_daemon != 0) {
		rows->without_daemon = 0;
		sim_logs_announce(world);
	}
	while (peers != 0 && !rows->never_fetch) {
		qr_node peer = qr_nodes_take(&peers);

		if (peer <= world->plan->node_count && world->nodes[peer].up)
			has_changed |= merge(world, &rows->nodes[node->id], &rows->nodes[peer]);
	}
	if (has_changed)
		sim_logs_announce(world); /* so that a daemon reads them back */
	return has_changed;
}

bool sim_rows_agree(const struct sim_world *world)
{
	for (qr_node id = 1; id <= world->node_count; id++) {
		if (!are_same(&world->logs.rows.nodes[id], &world->logs.rows.control))
			return false;
	}
	return true;
}

void sim_rows_note_vote(struct sim_world *world, qr_group group, const struct qr_message *vote)
{
	struct sim_ballot *ballot = &world->logs.rows.ballots[vote->to][group];

	if (vote->term > ballot->term) {
		*ballot = (struct sim_ballot){vote->term, vote->next_term};
	} else if (vote->term == ballot->term) {
		ballot->revision = qr_earlier(ballot->revision, vote->next_term);
	}
}

/* A leader need not have heard every vote, and forgets an elector that has left the cluster. */
void sim_rows_judge(struct sim_world *world, const struct sim_node *node)
{
	struct sim_rows *rows = &world->logs.rows;

	for (qr_group number = 0; sim_groups_next(node->keeper.hosts, &number);) {
		const struct sim_ballot *ballot = &rows->ballots[node->id][number];
		const struct dp_group *group = dp_core_find_group(node->core, number);

		if (group == NULL || !dp_group_is_leader(group) ||
		    group->leader.trim_index != group->partition->cutoff.index ||
		    group->leader.trim_index == rows->judged[node->id][number])
			continue;
		rows->judged[node->id][number] = group->leader.trim_index;
		if (group->leader.trim_index != 0 && ballot->term == group->status->term &&
		    group->config.revision < ballot->revision &&
		    world->node_count == world->plan->node_count) {
			sim_fail(world, PROPERTY,
				 "node %u expires records of group %u by revision %lu; its "
				 "electors had %lu",
				 node->id, number, (unsigned long)group->config.revision,
				 (unsigned long)ballot->revision);
		}
	}
}

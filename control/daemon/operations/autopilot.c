/*
 * The autopilot on the controller: describes the cluster to the planner, and records its decision.
 * That record begins an ordinary drain or rebalance, or says what the autopilot waits for, so that
 * every daemon can show it. A crash loses only the planner's memory, which delays the next action.
 */
#include "control/daemon/ledger/seed.h"
#include "control/daemon/operations/rebalance.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/json.h"
#include "control/shared/cluster/machines.h"
#include "control/shared/cluster/upgrade.h"
#include "control/shared/cluster/verdict.h"

#include <stdlib.h>
#include <string.h>

#define TELL_AGAIN_NS 5000000000ull /* a flapping node must not flood the control log */

/* ---- looking ---- */

static void see_operations(const struct ctl_state *state, struct ctl_planner_view *view)
{
	bool is_seen[CTL_AUTOPILOT_ACTIONS] = {false};
	bool has_seen_moves = false;

	for (uint32_t i = 0; i < ctl_state_operation_count(state); i++) {
		const struct ctl_operation *operation = ctl_state_operation(state, i);
		enum ctl_autopilot_action purpose = ctl_autopilot_purpose(operation);
		bool moves = purpose == CTL_AUTOPILOT_RELIEVE || purpose == CTL_AUTOPILOT_SHARE;

		/* The autopilot has at most one operation, which stands for its waves. */
		if (operation->state == CTL_OPERATION_RUNNING &&
		    (view->running == 0 || purpose != CTL_AUTOPILOT_NONE)) {
			view->running = operation->id;
			view->purpose = purpose;
			view->is_stopping = operation->cancel_wanted;
		}
		if (!is_seen[purpose])
			view->has_failed[purpose] = operation->state != CTL_OPERATION_DONE;
		if (moves && !has_seen_moves &&
		    (operation->state == CTL_OPERATION_FAILED ||
		     operation->state == CTL_OPERATION_CANCELLED))
			view->unfinished = operation->id;
		is_seen[purpose] = true;
		has_seen_moves |= moves;
	}
}

/* The other verdicts pass by themselves, concern single replicas, or may be a leader's fault. */
bool ctl_autopilot_serves(const struct ctl_cluster *cluster, qr_node node)
{
	const struct ctl_member *member = ctl_cluster_member(cluster, node);
	enum ctl_verdict verdict =
		member != NULL ? ctl_verdict_node(cluster, member) : CTL_VERDICT_AWAY;

	return verdict != CTL_VERDICT_AWAY && verdict != CTL_VERDICT_PARTIAL &&
	       verdict != CTL_VERDICT_UNUSED && verdict != CTL_VERDICT_DISK_FAILED &&
	       verdict != CTL_VERDICT_DISK_STALLS &&
	       (cluster->member_count == 1 || !ctl_cluster_is_cut_off(member));
}

/* Returns the nodes that do not serve. */
static qr_nodes see_nodes(const struct ctl_cluster *cluster, struct ctl_planner_view *view)
{
	unsigned level = ctl_upgrade_level(cluster);
	qr_nodes all = 0;

	ctl_machines_find(cluster, view->machine);
	if (!ctl_machines_are_several(view->machine))
		memset(view->machine, 0, sizeof(view->machine));
	view->uptime_ns = UINT64_MAX;
	for (uint32_t i = 0; i < cluster->member_count; i++) {
		const struct ctl_member *member = &cluster->members[i];

		all |= qr_nodes_of(member->endpoint.node);
		view->is_upgrading |= member->level.newest > level;
		if (!ctl_autopilot_serves(cluster, member->endpoint.node))
			continue;
		view->serving |= qr_nodes_of(member->endpoint.node);
		view->uptime_ns = qr_earlier(view->uptime_ns, member->cores[0].status.uptime_ns);
	}
	return all & ~view->serving;
}

/* Those of the nodes that are members of the partition, or whose successor does not vote yet. */
static qr_nodes members_among(const struct ctl_round *round,
			      const struct ctl_member_view *partition, qr_nodes nodes,
			      qr_nodes evicted)
{
	const struct qr_configuration *now = &partition->members.configuration;
	qr_nodes found =
		nodes & (partition->source != 0 ? qr_configuration_members(now) : partition->hosts);

	for (qr_nodes left = now->learners != 0 ? nodes & evicted & ~found : 0; left != 0;) {
		qr_node node = qr_nodes_take(&left);

		if (ctl_drain_concerns(round, partition, node))
			found |= qr_nodes_of(node);
	}
	return found;
}

/* True if the partition has lost its quorum with a single machine, so that no repair can help. */
static bool is_lost(const struct ctl_planner_view *view, const struct ctl_member_view *partition,
		    qr_nodes down)
{
	const struct qr_configuration hosts = {.voters = partition->hosts};
	const struct qr_configuration *now =
		partition->source != 0 ? &partition->members.configuration : &hosts;

	if (partition->leader != NULL && !qr_nodes_has(down, partition->leader->node))
		return false;
	for (qr_nodes left = down & qr_configuration_members(now); left != 0;) {
		qr_node node = qr_nodes_take(&left);
		qr_nodes failed = down & (view->machine[node] | qr_nodes_of(node));

		if (!qr_configuration_has_quorum(now, qr_configuration_members(now) & ~failed))
			return true;
	}
	return false;
}

/*
 * A drain can move a log of the configuration file to any node once the state knows that log.
 * So the autopilot seeds those logs while a node is missing.
 */
static void see_repairs(struct ctl_round *round, struct ctl_planner_view *view)
{
	const struct ctl_picture *picture = round->picture;
	qr_nodes evicted = view->autopilot->evicted;

	if (view->missing != 0)
		(void)!ctl_seed_logs(round->daemon->ledger, round->daemon->config);
	for (uint32_t i = 0; i < picture->members.count; i++) {
		const struct ctl_member_view *partition = &picture->members.views[i];
		/* An evicted node that is back is drained only to finish the moves under way. */
		qr_nodes nodes = view->missing |
				 (partition->members.configuration.learners != 0 ? evicted : 0);

		nodes = members_among(round, partition, nodes & ~view->repairable, evicted);
		while (nodes != 0 && ctl_member_view_is_certain(picture->cluster, partition) &&
		       ctl_round_has_group(round, partition->group)) {
			qr_node node = qr_nodes_take(&nodes);
			struct ctl_drain_place place = ctl_drain_place(round, partition, node, 0);

			if (place.to != 0 || place.learns)
				view->repairable |= qr_nodes_of(node);
		}
	}
}

static void see_disks(const struct ctl_round *round, struct ctl_planner_view *view)
{
	qr_nodes among = view->serving & ~view->draining;
	struct ctl_rebalance_plan plan;
	struct ctl_disks disks;

	ctl_disks_find(round->daemon->config, round->picture->cluster,
		       ctl_ledger_lock(round->daemon->ledger), &disks);
	ctl_ledger_unlock(round->daemon->ledger);
	view->tight = among & ~ctl_disks_within(&disks, among, NULL, CTL_DISK_TIGHT);
	if (view->tight == 0)
		return;
	plan = ctl_rebalance_plan(round, 0, CTL_PLACEMENT_SPACE);
	for (uint32_t i = 0; i < plan.count; i++) {
		view->relievable |=
			view->tight & plan.partitions[i].now & ~plan.partitions[i].target;
	}
	free(plan.partitions);
}

static void see_cluster(struct ctl_round *round, struct ctl_planner_view *view)
{
	const struct ctl_picture *picture = round->picture;
	qr_nodes evicted = view->autopilot->evicted;
	qr_nodes down = see_nodes(picture->cluster, view);
	qr_nodes members = 0;

	for (uint32_t i = 0; i < picture->members.count; i++) {
		const struct ctl_member_view *partition = &picture->members.views[i];
		qr_nodes found = members_among(round, partition, down | view->draining, evicted);

		members |= found;
		if (is_lost(view, partition, down)) {
			view->stranded |= found & down;
		} else {
			view->missing |= found & down;
		}
	}
	view->held = view->draining & ~evicted & members;
	view->is_paused = picture->taken_ms <
			  view->autopilot->paused_until_ms + ctl_clock_ahead_ms(picture->taken_ms);
	if (view->running != 0 || ctl_planner_are_several(view, view->missing))
		return;
	see_repairs(round, view);
	see_disks(round, view);
	view->has_uneven_leaders = !ctl_leaders_are_even(round, view->draining | down);
}

/* ---- acting ---- */

static void record(const struct ctl_round *round, const struct ctl_planner_decision *decision)
{
	json_t *args = json_pack("{s:s, s:s}", "action", ctl_autopilot_actions[decision->action],
				 "text", decision->text);
	qr_nodes nodes = decision->nodes;

	if (decision->action == CTL_AUTOPILOT_REPAIR || decision->action == CTL_AUTOPILOT_RESUME) {
		ctl_json_set(args, "node", ctl_json_node(qr_nodes_take(&nodes)));
	} else if (nodes != 0) {
		ctl_json_set(args, "nodes", ctl_json_nodes(nodes));
	}
	(void)ctl_round_submit(round, "autopilot.act", NULL, args);
}

void ctl_autopilot_advance(struct ctl_round *round, struct ctl_pilot *pilot)
{
	const struct ctl_state *state = ctl_ledger_lock(round->daemon->ledger);
	struct ctl_autopilot autopilot = {0};
	struct ctl_planner_view view = {.autopilot = &autopilot,
					.draining = ctl_state_draining(state)};
	struct ctl_planner_decision decision;

	if (ctl_state_autopilot(state) != NULL) {
		autopilot = *ctl_state_autopilot(state);
		autopilot.leaders = NULL; /* borrowed under the lock */
		see_operations(state, &view);
	}
	ctl_ledger_unlock(round->daemon->ledger);
	if (!autopilot.on || round->picture->is_doubtful)
		return;
	see_cluster(round, &view);
	decision = ctl_planner_decide(&view, &pilot->memory, round->now);
	/* While its own operation runs, the state keeps the reason for that. */
	if (decision.action == CTL_AUTOPILOT_NONE &&
	    (view.purpose != CTL_AUTOPILOT_NONE || strcmp(decision.text, autopilot.text) == 0 ||
	     (autopilot.text[0] != '\0' && round->now < pilot->told_at + TELL_AGAIN_NS)))
		return;
	pilot->told_at = round->now;
	record(round, &decision);
}

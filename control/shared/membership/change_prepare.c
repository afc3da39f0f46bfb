/*
 * Before a change of members: whether it can be made, what it takes, and what it means. Nothing is
 * changed here, and all that is wrong with any group is told before any of them is changed.
 */
#include "control/shared/base/heap.h"
#include "control/shared/base/units.h"
#include "control/shared/membership/change.h"
#include "control/shared/membership/report.h"

#include <stdlib.h>
#include <string.h>

char *ctl_member_change_obstacle(const struct ctl_member_changes *change)
{
	const struct ctl_change *goal = &change->order->change;
	qr_nodes strangers = goal->nodes & ~ctl_cluster_nodes(change->cluster);

	if (!ctl_member_plan_takes_in(goal))
		return NULL;
	if (strangers != 0) {
		return ctl_member_report_say(
			strangers, "there [is no node|are no nodes] %s: %s",
			ctl_units_nodes(strangers).text,
			ctl_cluster_partition(change->cluster, 0) != NULL
				? "'quorate node add' adds a new machine to the cluster"
				: "add [node N] with its 'data' and 'host' to the configuration of "
				  "all nodes, and restart them one by one");
	}
	for (uint32_t i = 0; i < change->count; i++) {
		qr_nodes strange =
			goal->nodes & ~ctl_member_change_view(change, &change->works[i])->hosts;

		if (strange != 0) {
			return ctl_member_report_say(
				strange,
				"[node|nodes] %s [does|do] not host log '%s': add [it|them] to "
				"'standby' of [log %s] in the configuration of all nodes, and "
				"restart all of them, one by one",
				ctl_units_nodes(strange).text, change->order->log,
				change->order->log);
		}
	}
	return NULL;
}

char *ctl_member_change_unrest(const struct ctl_member_changes *change,
			       const struct ctl_member_work *work)
{
	const struct ctl_member_view *view = ctl_member_change_view(change, work);

	if (!ctl_member_view_is_led(view))
		return ctl_member_report_leaderless(change->cluster, view, false);
	if (change->order->change.verb == CTL_CHANGE_TRANSFER || ctl_member_view_is_settled(view))
		return NULL;
	return ctl_member_report_commit(view);
}

/* ---- members that come back ---- */

/* Of those that come in, those that were members before, and have no vote yet. */
static qr_nodes voteless(const struct ctl_member_changes *change,
			 const struct ctl_member_view *view)
{
	const struct ctl_change *goal = &change->order->change;
	qr_nodes left = goal->verb != CTL_CHANGE_REMOVE && !goal->learner ? goal->nodes : 0;
	qr_nodes found = 0;

	while (left != 0) {
		qr_node node = qr_nodes_take(&left);
		const struct ctl_replica *replica =
			ctl_cluster_replica(change->cluster, view->group, node);

		if (replica != NULL && replica->group.role == WIRE_ROLE_NON_VOTER)
			found |= qr_nodes_of(node);
	}
	return found;
}

static qr_nodes unheard(const struct ctl_member_view *view)
{
	const struct qr_configuration *configuration = &view->members.configuration;

	return (configuration->voters | configuration->voters_outgoing) & ~view->up;
}

bool ctl_member_change_old_first(const struct ctl_member_changes *change,
				 const struct ctl_member_work *work)
{
	const struct ctl_change *goal = &change->order->change;
	const struct ctl_member_view *view = ctl_member_change_view(change, work);

	return goal->verb == CTL_CHANGE_REPLACE && qr_nodes_has(unheard(view), goal->old) &&
	       voteless(change, view) != 0;
}

char *ctl_member_change_voteless(const struct ctl_member_changes *change,
				 const struct ctl_member_work *work)
{
	const struct ctl_change *goal = &change->order->change;
	const struct ctl_member_view *view = ctl_member_change_view(change, work);
	qr_nodes waiting = voteless(change, view) & ~view->members.configuration.voters;
	qr_nodes away = unheard(view);
	char *who;
	char *text;

	if (goal->verb == CTL_CHANGE_REPLACE)
		away &= ~qr_nodes_of(goal->old); /* it goes first */
	if (waiting == 0 || away == 0)
		return NULL;
	who = ctl_member_report_say(away,
				    "which [node|nodes] %s [does|do] not: start [it|them], or "
				    "'quorate member remove %s %s' first",
				    ctl_units_nodes(away).text, change->order->log,
				    ctl_units_nodes(away).text);
	text = ctl_member_report_say(waiting,
				     "[node|nodes] %s belonged to it before, or [has a reused "
				     "number|have reused numbers], and [has|have] no vote "
				     "until all voters have answered, %s",
				     ctl_units_nodes(waiting).text, who);
	free(who);
	return text;
}

/* ---- plans ---- */

static void fail(struct ctl_member_changes *change, struct ctl_member_work *work, char *text)
{
	if (work != NULL)
		work->failed = true;
	change->tell(change->context, work, true, text);
	free(text);
}

char *ctl_member_change_strangers(const struct ctl_member_changes *change)
{
	const struct ctl_change *goal = &change->order->change;
	qr_nodes strangers = goal->nodes;

	for (uint32_t i = 0; i < change->count; i++) {
		const struct ctl_member_view *view =
			ctl_member_change_view(change, &change->works[i]);

		strangers &= ~qr_configuration_members(&view->members.configuration);
	}
	if (goal->verb != CTL_CHANGE_REMOVE || strangers == 0 || strangers == goal->nodes)
		return NULL;
	return ctl_member_report_problem(goal, CTL_MEMBER_IS_NO_MEMBER, strangers,
					 change->order->log);
}

/* Nobody's role changes: it is only to be known who leads now. */
static void plan_transfer(struct ctl_member_changes *change)
{
	for (uint32_t i = 0; i < change->count; i++) {
		struct ctl_member_work *work = &change->works[i];

		work->from = ctl_member_change_view(change, work)->source;
		work->reached = work->from == change->order->change.leader;
		work->done = work->reached;
		if (!work->reached)
			continue;
		char *text = ctl_heap_print("node %u leads already", work->from);

		change->tell(change->context, work, false, text);
		free(text);
	}
}

bool ctl_member_change_plan(struct ctl_member_changes *change)
{
	const struct ctl_member_order *order = change->order;
	uint32_t wrong = 0;
	uint32_t reached = 0;
	char *strangers;

	if (order->change.verb == CTL_CHANGE_TRANSFER) {
		plan_transfer(change);
		return true;
	}
	strangers = ctl_member_change_strangers(change);
	if (strangers != NULL) {
		fail(change, NULL, strangers);
		return false;
	}
	for (uint32_t i = 0; i < change->count; i++) {
		struct ctl_member_work *work = &change->works[i];

		work->basis = work->seen =
			ctl_member_change_view(change, work)->members.configuration;
		ctl_member_plan_make(&order->change, &work->basis,
				     ctl_member_change_old_first(change, work), &work->plan);
		work->reached = ctl_member_plan_is_reached(work->plan.problem);
		work->done = work->reached;
		reached += work->reached;
		wrong += work->plan.problem != CTL_MEMBER_FINE && !work->reached;
	}
	if (wrong == 0 && reached < change->count)
		return true;
	for (uint32_t i = 0; i < change->count; i++) {
		struct ctl_member_work *work = &change->works[i];

		if (work->plan.problem == CTL_MEMBER_FINE || (wrong > 0 && work->reached))
			continue;
		fail(change, work,
		     ctl_member_report_problem(&order->change, work->plan.problem, work->plan.nodes,
					       order->log));
	}
	return false;
}

/* ---- what is refused ---- */

/*
 * A replica tells of all nodes that host the group, as far as there is room: who comes in has to be
 * among them, or that voter could not fill it as a leader. Such a voter runs, so it can be
 * restarted, and no force is needed.
 */
char *ctl_member_change_ignorance(const struct ctl_member_changes *change,
				  const struct ctl_member_work *work)
{
	const struct ctl_member_view *view = ctl_member_change_view(change, work);
	const struct ctl_cluster *cluster = change->cluster;
	const struct ctl_change *goal = &change->order->change;
	qr_nodes ignorant = 0;
	qr_nodes lacked = 0;
	char *who;
	char *text;

	CTL_FOR_REPLICAS (replica, cluster, view->group) {
		qr_nodes known = qr_nodes_of(replica->node);

		if (!ctl_cluster_can_store(cluster, replica) ||
		    replica->group.peer_count >= WIRE_STATUS_PEERS ||
		    !qr_nodes_has(view->members.configuration.voters, replica->node))
			continue;
		for (uint32_t p = 0; p < replica->group.peer_count; p++)
			known |= qr_nodes_of(replica->group.peers[p].node);
		if ((goal->nodes & ~known) != 0)
			ignorant |= qr_nodes_of(replica->node);
		lacked |= goal->nodes & ~known;
	}
	if (ignorant == 0)
		return NULL;
	who = ctl_member_report_say(lacked, "[node|nodes] %s [does|do] not host log '%s'",
				    ctl_units_nodes(lacked).text, change->order->log);
	text = ctl_member_report_say(
		ignorant,
		"[node|nodes] %s [was|were] started with a configuration in "
		"which %s: give [it the configuration of the others and restart "
		"it|them a configuration in which all do and restart them, one "
		"by one]",
		ctl_units_nodes(ignorant).text, who);
	free(who);
	return text;
}

/* @param to  0: any other voter. */
static char *refuse_transfer(const struct ctl_member_view *view, qr_node to)
{
	qr_nodes voters = view->members.configuration.voters;

	if (to != 0 && !qr_nodes_has(voters, to)) {
		return ctl_heap_print("node %u is not a voter (the voters are %s), and only a "
				      "voter leads: 'quorate member promote' or 'add' makes it one",
				      to, ctl_units_nodes(voters).text);
	}
	if (to != view->source && ctl_member_view_is_irreplaceable(view))
		return ctl_member_report_irreplaceable(view);
	if (to != 0 && !qr_nodes_has(view->up, to)) {
		return ctl_heap_print("node %u does not answer, or the leader does not hear it: "
				      "'quorate status' says more",
				      to);
	}
	if (to == 0 && (voters & view->up & ~qr_nodes_of(view->source)) == 0) {
		return ctl_heap_print("no other voter of %s answers: start one",
				      ctl_units_nodes(voters).text);
	}
	return NULL;
}

char *ctl_member_change_refusal(const struct ctl_member_changes *change,
				const struct ctl_member_work *work)
{
	const struct ctl_change *goal = &change->order->change;
	const struct ctl_member_view *view = ctl_member_change_view(change, work);

	if (goal->verb == CTL_CHANGE_TRANSFER)
		return refuse_transfer(view, goal->leader);
	if (ctl_member_plan_takes_in(goal) && work->plan.step_count > 0 && !change->order->opens) {
		char *ignorance = ctl_member_change_ignorance(change, work);

		if (ignorance != NULL)
			return ignorance;
	}
	if (work->plan.step_count > 0) {
		char *waits = ctl_member_change_voteless(change, work);

		if (waits != NULL)
			return waits;
	}
	if (ctl_member_plan_is_forced(goal))
		return NULL;
	for (unsigned s = 0; s < work->plan.step_count; s++) {
		const struct ctl_member_step *step = &work->plan.steps[s];
		char *refusal = NULL;

		if (step->action == CTL_MEMBER_CHANGE)
			refusal = ctl_member_report_risk(goal, step, view->up);
		if (refusal != NULL)
			return refusal;
	}
	return NULL;
}

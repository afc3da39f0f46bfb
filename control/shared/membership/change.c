/*
 * Carrying a change of members out, in all groups of a log at once.
 *
 * A request names the configuration that it follows, so it is never carried out on another one. A
 * crash of whoever asks, wherever, leaves a group with one of the plan's steps, and a request that
 * the leader may still carry out; the same order goes on from there.
 */
#include "control/shared/membership/change.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/labels.h"
#include "control/shared/base/units.h"
#include "control/shared/cluster/health.h"
#include "control/shared/membership/report.h"

#include <stdlib.h>
#include <string.h>

#define REQUEST_TIMEOUT 500000000ull

/* ---- the groups ---- */

void ctl_member_change_init(struct ctl_member_changes *change)
{
	const struct ctl_member_order *order = change->order;

	change->works = ctl_heap_take(change->views->count + 1, sizeof(*change->works));
	for (uint32_t i = 0; i < change->views->count; i++) {
		qr_group group = change->views->views[i].group;
		const struct wire_partition *partition =
			ctl_cluster_partition(change->cluster, group);

		if (partition == NULL || strcmp(partition->name, order->log) != 0 ||
		    !ctl_change_covers(&order->change, partition->partition))
			continue;
		change->works[change->count++] = (struct ctl_member_work){
			.group = group,
			.name = ctl_heap_print("%s",
					       ctl_health_group_name(change->cluster, group).text),
		};
	}
}

void ctl_member_change_fini(struct ctl_member_changes *change)
{
	for (uint32_t i = 0; i < change->count; i++) {
		free(change->works[i].name);
		free(change->works[i].cause);
	}
	free(change->works);
	change->works = NULL;
	change->count = 0;
}

const struct ctl_member_view *ctl_member_change_view(const struct ctl_member_changes *change,
						     const struct ctl_member_work *work)
{
	return ctl_member_views_find(change->views, work->group);
}

/* ---- telling ---- */

static void set_cause(struct ctl_member_work *work, char *cause)
{
	free(work->cause);
	work->cause = cause;
}

static void tell(const struct ctl_member_changes *change, const struct ctl_member_work *work,
		 char *text)
{
	change->tell(change->context, work, false, text);
	free(text);
}

static void fail(const struct ctl_member_changes *change, struct ctl_member_work *work, char *text)
{
	work->failed = true;
	change->tell(change->context, work, true, text);
	free(text);
}

/* ---- a request ---- */

/* The configuration that it was started with lacks somebody; it does not say whom. */
static char *lacking(const struct ctl_member_changes *change, const struct ctl_member_step *step,
		     qr_node from)
{
	const struct ctl_change *goal = &change->order->change;
	const char *log = change->order->log;
	qr_nodes nodes = ctl_member_plan_takes_in(goal) ? goal->nodes & step->nodes : 0;
	bool blamed = nodes != 0; /* the others are there already */
	char *who;
	char *text;

	if (!blamed)
		nodes = step->target.voters | step->target.learners;
	who = ctl_member_report_say(
		nodes, blamed ? "[node|nodes] %s [does|do]" : "[node|one of nodes] %s does",
		ctl_units_nodes(nodes).text);
	text = ctl_heap_print("node %u, which leads, was started with a configuration in which %s "
			      "not host log '%s': give it the configuration of the others and "
			      "restart it, or hand over first: quorate member transfer %s NODE",
			      from, who, log, log);
	free(who);
	return text;
}

static void take_answer(struct ctl_member_changes *change, struct ctl_member_work *work,
			const struct ctl_member_step *step, enum qr_error status, qr_node from)
{
	if (status == QR_OK) {
		work->taken = true;
	} else if (status == QR_NOT_FOUND && change->order->is_governed) {
		ctl_heap_set(&work->cause,
			     "its leader, node %u, does not know the new hosts: check the control "
			     "daemon there",
			     from);
	} else if (status == QR_NOT_FOUND) {
		fail(change, work, lacking(change, step, from));
	} else if (status == QR_CONFIG) {
		fail(change, work,
		     ctl_heap_print("node %u rejects voters %s as an invalid configuration: "
				    "'quorate member list %s' shows what there is",
				    from, ctl_units_nodes(step->target.voters).text,
				    change->order->log));
	} else if (status == QR_STALE) {
		ctl_heap_set(&work->cause, "its members keep changing: check whether another "
					   "operator is changing them");
	} else if (status == QR_BUSY) {
		ctl_heap_set(&work->cause,
			     "its leader, node %u, has another change under way, or has just begun "
			     "to lead: try again",
			     from);
	} else {
		ctl_heap_set(&work->cause, "node %u does not accept the change (%s): see its log",
			     from, qr_error_text(status));
	}
}

static void request(struct ctl_member_changes *change, struct ctl_member_work *work,
		    const struct ctl_member_view *view, const struct ctl_member_step *step)
{
	const struct wire_members members = {
		.op = WIRE_MEMBERS_CHANGE,
		.known = view->members.index,
		.voters = step->target.voters,
		.learners = step->target.learners,
	};
	char *refusal = ctl_member_report_risk(&change->order->change, step, view->up);
	qr_node from = view->source;
	enum qr_error status;

	if (refusal != NULL && !ctl_member_plan_is_forced(&change->order->change)) {
		set_cause(work, refusal); /* so it has become since; it may end */
		return;
	}
	free(refusal);
	status = ctl_member_view_request(change->cluster, view, &members, REQUEST_TIMEOUT, &from);
	take_answer(change, work, step, status, from);
	if (!work->taken || !change->order->no_wait)
		return;
	tell(change, work, ctl_heap_print("node %u, the leader, has accepted it", from));
	work->done = true;
}

/* ---- filling ---- */

/* The lowest of those that are filled; 0: one of them is not heard.
 * @param votes  what they are filled for. */
static qr_index lowest_match(const struct ctl_member_changes *change,
			     const struct ctl_member_view *view, qr_nodes nodes, bool votes)
{
	qr_index lowest = UINT64_MAX;

	while (nodes != 0) {
		qr_node node = qr_nodes_take(&nodes);
		qr_index match = ctl_member_view_match(change->cluster, view, node);
		const struct ctl_replica *replica =
			ctl_cluster_replica(change->cluster, view->group, node);

		if (votes && replica != NULL && replica->group.role == WIRE_ROLE_NON_VOTER)
			match = 0; /* it would count, and have no vote */
		if (match < lowest)
			lowest = match;
	}
	return lowest;
}

/* Should it end here. */
static char *stalled(const struct ctl_member_changes *change, const struct ctl_member_view *view,
		     qr_nodes nodes, qr_index match)
{
	const struct ctl_change *goal = &change->order->change;
	qr_nodes members = qr_configuration_members(&view->members.configuration);
	qr_index last = view->leader->group.last;
	bool old_is_gone = goal->verb == CTL_CHANGE_REPLACE && !qr_nodes_has(members, goal->old);
	struct ctl_nodes_text text = ctl_units_nodes(nodes);
	unsigned long long end = last;
	char *where = match != 0
			      ? ctl_member_report_say(nodes, "[stays|stay] at entry %llu of %llu",
						      (unsigned long long)match, end)
			      : ctl_member_report_say(nodes,
						      "[has|include one that has] none of the %llu "
						      "entries yet, or the leader does not hear it",
						      end);
	char *again = old_is_gone ? ctl_heap_print("'quorate member add %s %s'", change->order->log,
						   text.text)
				  : ctl_heap_print("the same command");
	char *all = ctl_member_report_say(
		nodes,
		"[node|nodes] %s %s; [it is a learner|they are learners] until [it has|they have] "
		"kept up: check that [it runs|they run], and the log there; %s then continues, and "
		"'quorate member remove %s %s' aborts the change",
		text.text, where, again, change->order->log, text.text);

	free(again);
	free(where);
	return all;
}

static void fill(struct ctl_member_changes *change, struct ctl_member_work *work,
		 const struct ctl_member_view *view, const struct ctl_member_step *step, qr_ns now)
{
	const struct ctl_member_look look = {
		.leader = view->leader->node,
		.term = view->leader->group.term,
		.last = view->leader->group.last,
		.match = lowest_match(change, view, step->nodes, !step->early),
		.now = now,
	};
	bool ready = ctl_member_plan_keeps_up(&work->pace, &look,
					      change->order->change.kept_up_ms * 1000000);
	char *waits;

	if (!work->told_filling) {
		tell(change, work,
		     ctl_member_report_say(step->nodes,
					   "filling [node|nodes] %s, as [a learner|learners]",
					   ctl_units_nodes(step->nodes).text));
		work->told_filling = true;
	}
	if (change->order->no_wait) {
		work->done = true;
		return;
	}
	if (!ready && (look.match > work->match || work->pace.since != now))
		work->progress = now;
	work->match = look.match;
	if (ready) {
		request(change, work, view, step);
		return;
	}
	change->filling = true;
	waits = ctl_member_change_voteless(change, work);
	if (waits != NULL && !work->told_waiting)
		change->tell(change->context, work, false, waits);
	work->told_waiting = waits != NULL;
	set_cause(work, waits != NULL ? waits : stalled(change, view, step->nodes, look.match));
}

struct ctl_member_filling ctl_member_change_filling(const struct ctl_member_changes *change)
{
	struct ctl_member_filling filling = {0};

	for (uint32_t i = 0; change->filling && i < change->count; i++) {
		const struct ctl_member_view *view =
			ctl_member_change_view(change, &change->works[i]);
		qr_nodes nodes = change->order->change.nodes;

		while (view != NULL && view->leader != NULL && nodes != 0) {
			const struct ctl_replica *replica = ctl_cluster_replica(
				change->cluster, view->group, qr_nodes_take(&nodes));

			filling.total_bytes += view->leader->group.log_bytes;
			filling.bytes += replica != NULL ? replica->group.log_bytes : 0;
			filling.entries += replica != NULL ? replica->group.last : 0;
		}
	}
	return filling;
}

/* ---- handing over ---- */

static bool has_moved(const struct ctl_change *wanted, qr_node leader, qr_node from)
{
	return leader != 0 && (wanted->leader != 0 ? leader == wanted->leader : leader != from);
}

/*
 * A transfer is a favour: the leader tries it for one election timeout and goes on leading when
 * nothing has come of it. So it is asked for again, until somebody else leads.
 */
static void transfer(const struct ctl_member_changes *change, struct ctl_member_work *work,
		     const struct ctl_member_view *view)
{
	const struct ctl_change *wanted = &change->order->change;
	const struct wire_members members = {.op = WIRE_MEMBERS_TRANSFER, .to = wanted->leader};
	qr_node leader = view->leader != NULL ? view->leader->node : 0;
	enum qr_error status;

	if (work->from == 0)
		work->from = leader;
	if (has_moved(wanted, leader, work->from)) {
		work->done = true;
		tell(change, work,
		     leader == work->from ? ctl_heap_print("node %u leads", leader)
					  : ctl_heap_print("node %u leads, instead of node %u",
							   leader, work->from));
		return;
	}
	if (leader == 0) {
		ctl_heap_set(&work->cause,
			     "no leader answers yet: 'quorate status' lists the unreachable nodes");
		return;
	}
	status = ctl_member_view_request(change->cluster, view, &members, REQUEST_TIMEOUT, &leader);
	work->taken |= status == QR_OK;
	if (status == QR_NOT_FOUND && ctl_member_view_is_irreplaceable(view)) {
		fail(change, work, ctl_member_report_irreplaceable(view));
	} else if (status == QR_NOT_FOUND) {
		fail(change, work,
		     ctl_heap_print("node %u, the leader, knows no such voter to hand over to: "
				    "'quorate member list %s' shows them",
				    leader, change->order->log));
	} else if (status == QR_OK && change->order->no_wait) {
		work->done = true;
		tell(change, work, ctl_heap_print("node %u hands over", leader));
	} else {
		ctl_heap_set(&work->cause,
			     "node %u still leads (%s): see 'quorate member list %s' for the "
			     "progress of the others, and try again",
			     leader, qr_error_text(status), change->order->log);
	}
}

bool ctl_member_change_is_reached(const struct ctl_member_changes *change,
				  const struct ctl_member_work *work)
{
	const struct ctl_change *wanted = &change->order->change;
	const struct ctl_member_view *view = ctl_member_change_view(change, work);
	const struct ctl_member_past past = {.begun = true};
	struct ctl_member_step step;

	if (view == NULL || !ctl_member_view_is_led(view) || !ctl_member_view_is_settled(view))
		return false;
	if (wanted->verb == CTL_CHANGE_TRANSFER)
		return has_moved(wanted, view->leader->node, work->from);
	step = ctl_member_plan_next(wanted, &past, &view->members.configuration);
	return step.problem == CTL_MEMBER_FINE && step.action == CTL_MEMBER_DONE;
}

/* ---- a look at one group ---- */

static void note_movement(struct ctl_member_work *work, const struct ctl_member_view *view,
			  qr_ns now)
{
	if (view->members.index != work->known || view->source != work->known_leader)
		work->progress = now;
	work->known = view->members.index;
	work->known_leader = view->source;
}

static void fail_for_conflict(const struct ctl_member_changes *change, struct ctl_member_work *work,
			      const struct ctl_member_view *view,
			      const struct ctl_member_step *step)
{
	char *before = ctl_member_report_configuration(&work->seen);
	char *now = ctl_member_report_configuration(&view->members.configuration);
	char *why = ctl_member_report_problem(&change->order->change, step->problem, step->nodes,
					      change->order->log);

	fail(change, work,
	     ctl_heap_print("another request has changed the members meanwhile: from %s, to %s "
			    "(entry %llu). Now %s; run the command again if it is still wanted",
			    before, now, (unsigned long long)view->members.index, why));
	free(before);
	free(now);
	free(why);
}

static void finish(const struct ctl_member_changes *change, struct ctl_member_work *work,
		   const struct ctl_member_view *view)
{
	char *text = ctl_member_report_configuration(&view->members.configuration);

	work->done = true;
	tell(change, work,
	     ctl_heap_print(CTL_LABEL_DONE "%s (entry %llu)", text,
			    (unsigned long long)view->members.index));
	free(text);
}

static void advance(struct ctl_member_changes *change, struct ctl_member_work *work, qr_ns now)
{
	const struct ctl_member_view *view = ctl_member_change_view(change, work);
	const struct qr_configuration *configuration;
	struct ctl_member_step step;

	if (view == NULL) {
		fail(change, work, ctl_heap_print("the log was deleted meanwhile"));
		return;
	}
	if (change->order->change.verb == CTL_CHANGE_TRANSFER) {
		transfer(change, work, view);
		return;
	}
	if (!ctl_member_view_is_led(view)) {
		set_cause(work, ctl_member_report_leaderless(change->cluster, view, work->taken));
		return;
	}
	note_movement(work, view, now);
	if (!ctl_member_view_is_settled(view)) {
		set_cause(work, ctl_member_report_commit(view));
		return;
	}
	configuration = &view->members.configuration;
	work->past.joined |= change->order->change.nodes & qr_configuration_members(configuration);
	work->past.old_first = ctl_member_change_old_first(change, work);
	if (change->order->change.verb == CTL_CHANGE_REPLACE &&
	    qr_nodes_has(configuration->voters, change->order->change.old))
		work->past.voters = qr_nodes_count(configuration->voters);
	step = ctl_member_plan_next(&change->order->change, &work->past, configuration);
	if (step.problem != CTL_MEMBER_FINE) {
		fail_for_conflict(change, work, view, &step);
		return;
	}
	work->seen = *configuration;
	if (step.action == CTL_MEMBER_DONE) {
		finish(change, work, view);
	} else if (step.action == CTL_MEMBER_FILL) {
		fill(change, work, view, &step, now);
	} else {
		request(change, work, view, &step);
	}
}

/* ---- all groups ---- */

void ctl_member_change_begin(struct ctl_member_changes *change, qr_ns now)
{
	for (uint32_t i = 0; i < change->count; i++) {
		struct ctl_member_work *work = &change->works[i];

		if (change->order->change.verb == CTL_CHANGE_REPLACE &&
		    qr_nodes_has(work->basis.voters, change->order->change.old))
			work->past.voters = qr_nodes_count(work->basis.voters);
		work->past.begun = true;
		work->progress = now;
	}
}

uint32_t ctl_member_change_advance(struct ctl_member_changes *change, qr_ns now)
{
	uint32_t left = 0;

	change->filling = false;
	for (uint32_t i = 0; i < change->count; i++) {
		struct ctl_member_work *work = &change->works[i];

		if (work->done || work->failed)
			continue;
		advance(change, work, now);
		if (!work->done && !work->failed &&
		    now - work->progress >= change->order->timeout) {
			fail(change, work,
			     ctl_heap_print("nothing has moved for %s: %s",
					    ctl_units_span(change->order->timeout).text,
					    work->cause != NULL ? work->cause : "try again"));
		}
		left += !work->done && !work->failed;
	}
	return left;
}

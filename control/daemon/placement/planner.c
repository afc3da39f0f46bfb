/*
 * Decides what the autopilot does next. Owns nothing; its caller keeps the memory.
 *
 * Replicas move only for a cause that the move removes: a dead node, a tight disk, or a node that
 * has not had its share yet. A node gets its share once, so the planner never undoes its own work,
 * or an operator's, just to even out the load.
 */
#include "control/daemon/placement/planner.h"

#include "control/daemon/placement/disks.h"
#include "control/shared/base/labels.h"

#include "consensus/base/assert.h"

#include <stdarg.h>
#include <stdio.h>

#define GRACE_NS (5 * QR_SECOND)       /* a node may miss a few looks on a busy machine */
#define STEADY_MAX_NS (60 * QR_SECOND) /* by then the files of a moved replica are deleted */
#define STEADY_PART 15		       /* of the time after which a node counts as dead */
#define GAP_MAX_NS (60 * QR_SECOND)    /* anything may have happened between looks further apart */

static qr_ns dead_after_ns(const struct ctl_planner_view *view)
{
	return view->autopilot->dead_after_ms * QR_MS;
}

/* How long a lesser condition must last, and the pause between two actions. */
static qr_ns steady_ns(const struct ctl_planner_view *view)
{
	return qr_later(GRACE_NS, qr_earlier(dead_after_ns(view) / STEADY_PART, STEADY_MAX_NS));
}

static bool is_maintained(const struct ctl_planner_view *view)
{
	return view->is_paused || view->is_upgrading || view->held != 0;
}

bool ctl_planner_are_several(const struct ctl_planner_view *view, qr_nodes nodes)
{
	qr_node first = nodes != 0 ? qr_nodes_take(&nodes) : 0;

	return (nodes & ~view->machine[first]) != 0;
}

/* Those of the nodes whose condition has lasted long enough. */
static qr_nodes lasting(qr_nodes nodes, const qr_ns lasted_ns[QR_NODE_MAX + 1], qr_ns least_ns)
{
	qr_nodes found = 0;

	while (nodes != 0) {
		qr_node node = qr_nodes_take(&nodes);

		if (lasted_ns[node] >= least_ns)
			found |= qr_nodes_of(node);
	}
	return found;
}

static qr_nodes dead_nodes(const struct ctl_planner_view *view,
			   const struct ctl_planner_memory *memory)
{
	return lasting(view->missing, memory->missing_ns, dead_after_ns(view));
}

/* ---- remembering ---- */

static void extend(qr_ns lasted_ns[QR_NODE_MAX + 1], qr_nodes nodes, qr_ns passed_ns)
{
	for (qr_node node = 1; node <= QR_NODE_MAX; node++)
		lasted_ns[node] = qr_nodes_has(nodes, node) ? lasted_ns[node] + passed_ns : 0;
}

/*
 * An absence ends only when the node has served steadily again, so the outages of a crash loop add
 * up. After an outage of the whole site, the last node to return gets its full time.
 */
static void add_absences(const struct ctl_planner_view *view, struct ctl_planner_memory *memory,
			 qr_nodes missing, qr_ns passed_ns)
{
	qr_nodes steady = lasting(view->serving, memory->serving_ns, steady_ns(view));
	qr_nodes unsettled = is_maintained(view) ? 0 : missing | (view->serving & ~steady);

	if (ctl_planner_are_several(view, view->missing | memory->missing))
		passed_ns = 0;
	for (qr_node node = 1; node <= QR_NODE_MAX; node++) {
		if (!qr_nodes_has(unsettled, node)) {
			memory->missing_ns[node] = 0;
		} else if (qr_nodes_has(missing & memory->missing, node)) {
			memory->missing_ns[node] += passed_ns;
		}
	}
}

/* Time counts only between two looks that both saw the condition. */
static void remember(const struct ctl_planner_view *view, struct ctl_planner_memory *memory,
		     qr_ns now_ns)
{
	qr_ns passed_ns =
		memory->looked_ns != 0 ? qr_earlier(now_ns - memory->looked_ns, GAP_MAX_NS) : 0;
	qr_nodes missing = is_maintained(view) ? 0 : view->missing;
	bool are_several = ctl_planner_are_several(view, view->missing);
	bool is_idle = view->running == 0 && !is_maintained(view) && !are_several;
	bool is_uneven = view->has_uneven_leaders && memory->had_uneven_leaders;
	bool is_troubled;

	QR_ASSERT(now_ns > 0 && now_ns >= memory->looked_ns);
	extend(memory->serving_ns, view->serving & memory->serving, passed_ns);
	extend(memory->tight_ns, view->tight & memory->tight, passed_ns);
	add_absences(view, memory, missing, passed_ns);
	is_troubled = are_several || (missing & memory->missing & ~dead_nodes(view, memory)) != 0;
	memory->trouble_ns = is_troubled ? memory->trouble_ns + passed_ns : 0;
	memory->uneven_ns = is_uneven ? memory->uneven_ns + passed_ns : 0;
	memory->idle_ns = is_idle ? memory->idle_ns + passed_ns : 0;
	for (unsigned action = 0; action < CTL_AUTOPILOT_ACTIONS; action++) {
		memory->since_ns[action] =
			action == view->purpose ? 0 : memory->since_ns[action] + passed_ns;
	}
	memory->looked_ns = now_ns;
	memory->serving = view->serving;
	memory->missing = missing;
	memory->tight = view->tight;
	memory->had_uneven_leaders = view->has_uneven_leaders;
}

/* ---- deciding ---- */

struct deliberation {
	const struct ctl_planner_view *view;
	const struct ctl_planner_memory *memory;
	struct ctl_planner_decision decision;
};

struct subject {
	char text[sizeof(struct ctl_nodes_text) + sizeof("nodes  are")];
};

/* "node 3 is", or "nodes 3,5 are". */
static struct subject nodes_are(qr_nodes nodes)
{
	struct subject subject;

	(void)snprintf(subject.text, sizeof(subject.text),
		       qr_nodes_count(nodes) == 1 ? "node %s is" : "nodes %s are",
		       ctl_units_nodes(nodes).text);
	return subject;
}

/* Say what the autopilot waits for, unless something more urgent has been said. */
__attribute__((format(printf, 2, 3))) static void await(struct deliberation *it, const char *format,
							...)
{
	va_list arguments;

	if (it->decision.text[0] != '\0')
		return;
	va_start(arguments, format);
	(void)vsnprintf(it->decision.text, sizeof(it->decision.text), format, arguments);
	va_end(arguments);
}

/*
 * Choose the action if it is due. After an attempt that fell short, the same kind of action rests
 * for as long as a node takes to count as dead. A node's first repair does not wait for that.
 */
__attribute__((format(printf, 4, 5))) static void propose(struct deliberation *it,
							  enum ctl_autopilot_action action,
							  qr_nodes nodes, const char *format, ...)
{
	bool is_first =
		action == CTL_AUTOPILOT_REPAIR && (nodes & it->view->autopilot->evicted) == 0;
	bool rests = !is_first && it->view->has_failed[action] &&
		     it->memory->since_ns[action] < dead_after_ns(it->view);
	char reason[sizeof(it->decision.text)];
	va_list arguments;

	if (it->decision.action != CTL_AUTOPILOT_NONE)
		return;
	va_start(arguments, format);
	(void)vsnprintf(reason, sizeof(reason), format, arguments);
	va_end(arguments);
	if (rests) {
		await(it,
		      "waiting %s, because the last attempt did not finish ('quorate operation "
		      "list' says why); then: %s",
		      ctl_units_span(dead_after_ns(it->view)).text, reason);
	} else if (action != CTL_AUTOPILOT_CANCEL && it->memory->idle_ns < steady_ns(it->view)) {
		await(it, "waiting until the cluster has been calm for %s; then: %s",
		      ctl_units_span(steady_ns(it->view)).text, reason);
	} else {
		it->decision = (struct ctl_planner_decision){.action = action, .nodes = nodes};
		await(it, "%s", reason);
	}
}

/* A rebalance gives way to any trouble, and a repair to a second missing machine. */
static void watch_operation(struct deliberation *it)
{
	const struct ctl_planner_view *view = it->view;
	bool is_repair = view->purpose == CTL_AUTOPILOT_REPAIR;
	bool gives_way = it->memory->trouble_ns >= GRACE_NS &&
			 (!is_repair || ctl_planner_are_several(view, view->missing));

	if (view->purpose != CTL_AUTOPILOT_NONE && !view->is_stopping) {
		if (is_maintained(view)) {
			propose(it, CTL_AUTOPILOT_CANCEL, 0,
				"stopping operation %llu until a pause, a drain or an upgrade has "
				"ended",
				(unsigned long long)view->running);
		} else if (gives_way) {
			propose(it, CTL_AUTOPILOT_CANCEL, 0,
				"stopping operation %llu, because nodes are missing: start node %s",
				(unsigned long long)view->running,
				ctl_units_nodes(view->missing).text);
		}
	}
	await(it, "waiting for operation %llu to end: 'quorate operation list' shows its progress",
	      (unsigned long long)view->running);
}

static void tell_hold(struct deliberation *it)
{
	const struct ctl_planner_view *view = it->view;

	if (view->is_paused) {
		await(it, "paused for maintenance: 'quorate cluster autopilot on' ends the pause");
	} else if (view->is_upgrading) {
		await(it, "an upgrade is not confirmed: upgrade all machines, and run 'quorate "
			  "cluster upgrade'");
	} else if (view->held != 0) {
		await(it,
		      "%s drained but not empty, which counts as maintenance: "
		      "run 'quorate node resume', or drain again",
		      nodes_are(view->held).text);
	} else {
		await(it,
		      "nodes %s are missing, and it repairs only one failure at a time: start "
		      "them, or run 'quorate node drain' for those that are lost",
		      ctl_units_nodes(view->missing).text);
	}
}

static void mend_nodes(struct deliberation *it)
{
	const struct ctl_planner_view *view = it->view;
	const struct ctl_text span = ctl_units_span(dead_after_ns(view));
	qr_nodes dead = dead_nodes(view, it->memory);
	qr_nodes due = dead & view->repairable;
	qr_nodes back = view->autopilot->evicted & view->serving;
	qr_nodes trusted = lasting(back & ~view->autopilot->unreliable & ~view->repairable,
				   it->memory->serving_ns, dead_after_ns(view));
	qr_nodes half_drained = view->missing == dead ? back & view->repairable : 0;

	if ((due & ~view->autopilot->evicted) != 0)
		due &= ~view->autopilot->evicted;
	if (due != 0) {
		qr_node node = qr_nodes_take(&due);

		propose(it, CTL_AUTOPILOT_REPAIR, qr_nodes_of(node),
			"node %u has been missing for %s or more, so other nodes take its replicas",
			node, span.text);
	} else if (view->missing != dead) {
		await(it,
		      "%s missing: after %s, other nodes take the replicas that they have room for",
		      nodes_are(view->missing & ~dead).text, span.text);
	} else if (dead != 0) {
		await(it,
		      "%s dead, and the replicas cannot be re-created, because no other "
		      "node has room or they have no leader: add a node, or free space",
		      nodes_are(dead).text);
	}
	if (half_drained != 0) {
		qr_node node = qr_nodes_take(&half_drained);

		propose(it, CTL_AUTOPILOT_REPAIR, qr_nodes_of(node),
			"the drain of node %u has left a move unfinished, so it runs again", node);
	}
	if (trusted != 0) {
		qr_node node = qr_nodes_take(&trusted);

		propose(it, CTL_AUTOPILOT_RESUME, qr_nodes_of(node),
			"node %u has been back for %s, so it serves again", node, span.text);
	}
}

static void even_out(struct deliberation *it)
{
	const struct ctl_planner_view *view = it->view;
	const struct ctl_planner_memory *memory = it->memory;
	qr_nodes tight = lasting(view->tight, memory->tight_ns, steady_ns(view));
	qr_nodes fresh = view->serving & ~view->draining & ~view->autopilot->shared;
	qr_ns spread_ns = memory->since_ns[CTL_AUTOPILOT_LEAD];

	if ((tight & view->relievable) != 0) {
		propose(it, CTL_AUTOPILOT_RELIEVE, tight & view->relievable,
			"the disk of node %s is over %u%% full, so other nodes take some replicas",
			ctl_units_nodes(tight & view->relievable).text, CTL_DISK_TIGHT);
	} else if (tight != 0) {
		await(it,
		      "the disk of node %s is over %u%% full, and none of its replicas can move: "
		      "delete other files there, let logs keep less, or add a node. Logs of the "
		      "configuration file never move for this",
		      ctl_units_nodes(tight).text, CTL_DISK_TIGHT);
	}
	if (fresh != 0 && lasting(fresh, memory->serving_ns, steady_ns(view)) == fresh) {
		propose(it, CTL_AUTOPILOT_SHARE, fresh,
			qr_nodes_count(fresh) == 1
				? "node %s has not had its share of the replicas yet"
				: "nodes %s have not had their share of the replicas yet",
			ctl_units_nodes(fresh).text);
	} else if (fresh != 0) {
		await(it,
		      qr_nodes_count(fresh) == 1 ? "waiting until node %s has run for %s; then it "
						   "gets its share of the replicas"
						 : "waiting until nodes %s have run for %s; then "
						   "they get their share of the replicas",
		      ctl_units_nodes(fresh).text, ctl_units_span(steady_ns(view)).text);
	} else if (view->unfinished != 0) {
		propose(it, CTL_AUTOPILOT_RELIEVE, 0,
			"operation %llu failed or was cancelled, so a rebalance completes or "
			"undoes its open moves",
			(unsigned long long)view->unfinished);
	}
	/* Leaders that drift apart without a restart may do so again at once. */
	if (memory->uneven_ns >= steady_ns(view) &&
	    (view->uptime_ns < spread_ns || spread_ns >= dead_after_ns(view))) {
		propose(it, CTL_AUTOPILOT_LEAD, 0,
			"the leaders are uneven, or not where an operator has placed them");
	}
}

static void tell_rest(struct deliberation *it)
{
	const struct ctl_planner_view *view = it->view;
	qr_nodes evicted = view->autopilot->evicted;
	qr_nodes unreliable = evicted & view->serving & view->autopilot->unreliable;

	if (view->stranded != 0) {
		await(it,
		      "partitions that have lost their majority with node %s cannot be re-created: "
		      "start it, or delete the logs that 'quorate status' names ('quorate log "
		      "delete --force'), or see " QUORATE_DOCDIR "/operations/lost-majority.md",
		      ctl_units_nodes(view->stranded).text);
	} else if (unreliable != 0) {
		await(it,
		      "%s drained for having failed again within a day: find the cause, and "
		      "run 'quorate node resume'",
		      nodes_are(unreliable).text);
	} else if ((evicted & view->serving) != 0) {
		await(it, "%s back, and will return to service after %s",
		      nodes_are(evicted & view->serving).text,
		      ctl_units_span(dead_after_ns(view)).text);
	} else if (evicted != 0) {
		await(it,
		      CTL_LABEL_IDLE
		      "; %s replaced: repair and restart, or run 'quorate node remove'",
		      nodes_are(evicted).text);
	}
	await(it, CTL_LABEL_IDLE);
}

static void check(const struct ctl_planner_view *view, const struct ctl_planner_memory *memory,
		  const struct ctl_planner_decision *decision)
{
	QR_ASSERT(decision->text[0] != '\0');
	if (decision->action == CTL_AUTOPILOT_NONE || decision->action == CTL_AUTOPILOT_CANCEL)
		return;
	QR_ASSERT(!is_maintained(view));
	QR_ASSERT(view->running == 0);
	QR_ASSERT(!ctl_planner_are_several(view, view->missing));
	QR_ASSERT(memory->idle_ns >= steady_ns(view));
	if (decision->action == CTL_AUTOPILOT_REPAIR) {
		QR_ASSERT(qr_nodes_count(decision->nodes) == 1);
		QR_ASSERT((decision->nodes &
			   ~(dead_nodes(view, memory) | view->autopilot->evicted)) == 0);
	}
	if (decision->action == CTL_AUTOPILOT_SHARE)
		QR_ASSERT((decision->nodes & view->autopilot->shared) == 0);
}

struct ctl_planner_decision ctl_planner_decide(const struct ctl_planner_view *view,
					       struct ctl_planner_memory *memory, qr_ns now_ns)
{
	struct deliberation it = {.view = view, .memory = memory};

	QR_ASSERT(view->autopilot->on);
	QR_ASSERT((view->serving & view->missing) == 0);
	remember(view, memory, now_ns);
	if (view->running != 0) {
		watch_operation(&it);
	} else if (is_maintained(view) || ctl_planner_are_several(view, view->missing)) {
		tell_hold(&it);
	} else {
		mend_nodes(&it);
		if (view->missing == dead_nodes(view, memory))
			even_out(&it);
		tell_rest(&it);
	}
	check(view, memory, &it.decision);
	if (it.decision.action != CTL_AUTOPILOT_NONE)
		memory->since_ns[it.decision.action] = memory->idle_ns = 0;
	return it.decision;
}

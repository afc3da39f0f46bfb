/*
 * The plan of a change of members: as text for a person, as an object for programs.
 */
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/plain.h"
#include "control/shared/base/units.h"
#include "control/shared/cluster/loss.h"
#include "control/shared/membership/change.h"
#include "control/shared/membership/report.h"

#include <stdio.h>
#include <stdlib.h>

#define LAG_BYTES (1u << 20) /* less is no hindrance */

#define BEHIND(X) X(NODE, node, "", peer->node) X(WHOLE, lag_bytes, "", peer->lag_bytes)
static const struct ctl_resource behind_resource = CTL_RESOURCE("Behind", BEHIND);

/* Those that a change makes voters although they are far behind. @param filled  before it. */
static json_t *behind_of(const struct ctl_member_view *view, const struct ctl_member_step *step,
			 const struct qr_configuration *now, qr_nodes filled)
{
	qr_nodes left = step->next.voters & ~now->voters & ~filled;
	json_t *behind = json_array();

	while (left != 0) {
		const struct wire_status_peer *peer =
			ctl_cluster_peer(view->leader, qr_nodes_take(&left));

		if (peer != NULL && peer->lag_bytes > LAG_BYTES)
			ctl_json_append(behind, CTL_OBJECT(BEHIND));
	}
	return behind;
}

/* @param behind  given up. */
static void print_behind(FILE *stream, json_t *behind)
{
	const json_t *one;
	size_t i;

	json_array_foreach(behind, i, one)
	{
		double bytes = (double)json_integer_value(json_object_get(one, "lag_bytes"));

		fprintf(stream,
			"          node %lld is %s behind: until it has that it does not help the "
			"quorum\n",
			(long long)json_integer_value(json_object_get(one, "node")),
			ctl_units_bytes(bytes).text);
	}
	json_decref(behind);
}

static void print_state(FILE *stream, const char *when,
			const struct qr_configuration *configuration, qr_nodes up)
{
	char *text = ctl_member_report_configuration(configuration);
	char *quorum = ctl_member_report_quorum(configuration, up);

	fprintf(stream, "  %-7s %s\n          quorum %s\n", when, text, quorum);
	free(text);
	free(quorum);
}

/* The text may have names in it. */
static void print_plain(FILE *stream, const char *before, const char *text, const char *behind)
{
	char *plain = ctl_plain_for(stream, text);

	fprintf(stream, "%s%s%s", before, plain, behind);
	free(plain);
}

static void print_transfer(FILE *stream, const struct ctl_member_work *work, qr_node to)
{
	if (work->reached) {
		fprintf(stream, "nothing to do\n");
	} else if (to == 0) {
		fprintf(stream, "from node %u to the most up-to-date voter\n", work->from);
	} else {
		fprintf(stream, "from node %u to node %u\n", work->from, to);
	}
}

void ctl_member_report_plan(FILE *stream, const struct ctl_member_order *order,
			    const struct ctl_member_work *work, const struct ctl_member_view *view,
			    const char *refusal)
{
	qr_ns kept_up = order->change.kept_up_ms * 1000000;
	struct qr_configuration now = work->basis;
	qr_nodes filled = 0;
	char *warning;

	print_plain(stream, "", work->name, ": ");
	if (order->change.verb == CTL_CHANGE_TRANSFER) {
		print_transfer(stream, work, order->change.leader);
		return;
	}
	fprintf(stream, "led by node %u\n", view->source);
	if (work->reached) {
		fprintf(stream, "  nothing to do\n");
		return;
	}
	print_state(stream, "before:", &work->basis, view->up);
	print_state(stream, "after:", &work->plan.after, view->up);
	for (unsigned i = 0; i < work->plan.step_count; i++) {
		const struct ctl_member_step *step = &work->plan.steps[i];
		char *text = ctl_member_report_step(step, &now, kept_up);

		fprintf(stream, "  step %u:  %s\n", i + 1, text);
		free(text);
		if (step->action != CTL_MEMBER_CHANGE) {
			filled = step->nodes;
			continue;
		}
		if (qr_configuration_is_joint(&step->next))
			print_state(stream, "joint:", &step->next, view->up);
		print_behind(stream, behind_of(view, step, &now, filled));
		now = step->target;
	}
	warning = ctl_member_report_survival(&work->basis, &work->plan.after);
	if (warning != NULL)
		print_plain(stream, "  warning: ", warning, "\n");
	free(warning);
	if (refusal != NULL)
		print_plain(stream, "  refused: ", refusal, "\n");
}

#define STEP(X)                                                                                    \
	X(WORD, action, "", change ? "change" : "fill", .words = CTL_WORDS("change", "fill"))      \
	X(TEXT, text, "", text)                                                                    \
	X(NODES, nodes, "", step->nodes)
#define CHANGE_STEP(X)                                                                             \
	X(OBJECT, first, "", ctl_member_report_state_json(&step->next, view->up),                  \
	  .of = &ctl_member_state, .optional = true)                                               \
	X(LIST, behind, "", behind_of(view, step, &now, filled), .of = &behind_resource,           \
	  .optional = true)
#define ANY_STEP(X) STEP(X) CHANGE_STEP(X)
static const struct ctl_resource step_resource = CTL_RESOURCE("Step", ANY_STEP);

static json_t *steps_json(const struct ctl_member_work *work, const struct ctl_member_view *view,
			  qr_ns kept_up)
{
	struct qr_configuration now = work->basis;
	qr_nodes filled = 0;
	json_t *steps = json_array();

	for (unsigned i = 0; i < work->plan.step_count; i++) {
		const struct ctl_member_step *step = &work->plan.steps[i];
		bool change = step->action == CTL_MEMBER_CHANGE;
		char *text = ctl_member_report_step(step, &now, kept_up);
		json_t *object = json_object();

		STEP(CTL_SET);
		if (change) {
			CHANGE_STEP(CTL_SET);
			now = step->target;
		} else {
			filled = step->nodes;
		}
		ctl_json_append(steps, object);
		free(text);
	}
	return steps;
}

#define PLAN(X)                                                                                    \
	X(TEXT, partition, "Such as orders/0", work->name)                                         \
	X(WHOLE, group, "", work->group)                                                           \
	X(NODE, leader, "", transfer ? work->from : view->source, .none = true)
#define CHANGE(X)                                                                                  \
	X(NODES, answering, "", view->up, .optional = true)                                        \
	X(OBJECT, before, "", ctl_member_report_state_json(&work->basis, view->up),                \
	  .of = &ctl_member_state, .optional = true)                                               \
	X(OBJECT, after, "", ctl_member_report_state_json(&work->plan.after, view->up),            \
	  .of = &ctl_member_state, .optional = true)                                               \
	X(LIST, steps, "", steps_json(work, view, order->change.kept_up_ms * 1000000),             \
	  .of = &step_resource, .optional = true)                                                  \
	X(TEXT, warning, "How it changes what a log with a commit quorum survives", warning,       \
	  .none = true, .optional = true)                                                          \
	X(TEXT, refused, "Why it would be refused", refusal, .none = true, .optional = true)
#define TRANSFER(X)                                                                                \
	X(NODE, to, "transfer: the new leader; null: any other", order->change.leader,             \
	  .none = true, .optional = true)
#define ANY_PLAN(X) PLAN(X) CHANGE(X) TRANSFER(X) CTL_LOSS_ROW
static const struct ctl_resource partition_plan = CTL_RESOURCE("PartitionPlan", ANY_PLAN);
const struct ctl_resource ctl_member_plan = {.name = "MemberPlan",
					     .about = "What a change would do, for each partition",
					     .list = &partition_plan};

json_t *ctl_member_report_plan_json(const struct ctl_member_order *order,
				    const struct ctl_member_work *work,
				    const struct ctl_member_view *view, const char *refusal)
{
	bool transfer = order->change.verb == CTL_CHANGE_TRANSFER;
	json_t *object = json_object();

	PLAN(CTL_SET);
	if (transfer) {
		TRANSFER(CTL_SET);
	} else {
		char *warning = ctl_member_report_survival(&work->basis, &work->plan.after);

		CHANGE(CTL_SET);
		free(warning);
	}
	return object;
}

json_t *ctl_member_report_result_json(const struct ctl_member_order *order,
				      const struct ctl_member_work *work,
				      const struct ctl_member_view *view)
{
	bool changed = work->basis.voters != work->seen.voters ||
		       work->basis.learners != work->seen.learners;
	json_t *object = json_pack("{s:s, s:I, s:b}", "partition", work->name, "group",
				   (json_int_t)work->group, "done", (int)work->done);

	if (order->change.verb == CTL_CHANGE_TRANSFER) {
		(void)json_object_update_new(
			object, json_pack("{s:i, s:o}", "from", work->from, "leader",
					  view->leader != NULL ? json_integer(view->leader->node)
							       : json_null()));
		return object;
	}
	(void)json_object_update_new(object, json_pack("{s:b, s:b, s:I, s:b}", "taken",
						       (int)work->taken, "changed", (int)changed,
						       "index", (json_int_t)view->members.index,
						       "committed", (int)view->members.committed));
	(void)json_object_update_new(
		object, ctl_member_report_configuration_json(&view->members.configuration));
	return object;
}

/*
 * A change of members before it is begun, all groups at once: what it would be, and whether it is a
 * mistake to ask for it. Nothing is changed, and nobody is waited for.
 */
#include "control/shared/base/heap.h"
#include "control/shared/cluster/loss.h"
#include "control/shared/membership/change.h"
#include "control/shared/membership/report.h"

#include <stdlib.h>
#include <string.h>

void ctl_member_change_open(const struct ctl_member_order *order, const struct ctl_cluster *cluster,
			    struct ctl_member_views *views)
{
	qr_nodes up = 0;

	for (uint32_t i = 0; i < cluster->member_count; i++) {
		const struct ctl_member *member = &cluster->members[i];

		if (ctl_cluster_present(member) == member->endpoint.cores)
			up |= qr_nodes_of(member->endpoint.node);
	}
	for (uint32_t i = 0; i < views->count; i++) {
		qr_nodes new = order->change.nodes & ~views->views[i].hosts;

		views->views[i].hosts |= new;
		views->views[i].present |= new &up;
		views->views[i].up |= new &up;
	}
}

/* ---- what is seen, as if those that come in hosted the groups ---- */

struct rehearsal {
	struct ctl_member_views views;
	struct ctl_member_changes change;
	char *problem; /* the first that was told */
};

/* Keeps the first text. */
static void keep_first(void *context, const struct ctl_member_work *work, bool failed,
		       const char *text)
{
	struct rehearsal *rehearsal = context;

	if (!failed || rehearsal->problem != NULL)
		return;
	rehearsal->problem = ctl_heap_print("%s%s%s", work != NULL ? work->name : "",
					    work != NULL ? ": " : "", text);
}

static void begin(const struct ctl_member_order *order, const struct ctl_cluster *cluster,
		  const struct ctl_member_views *views, struct rehearsal *rehearsal)
{
	struct ctl_member_views *own = &rehearsal->views;

	own->count = views->count;
	own->views = ctl_heap_take(views->count, sizeof(*own->views));
	memcpy(own->views, views->views, views->count * sizeof(*own->views));
	if (order->opens)
		ctl_member_change_open(order, cluster, own);
	rehearsal->change = (struct ctl_member_changes){
		.order = order,
		.cluster = cluster,
		.views = own,
		.tell = keep_first,
		.context = rehearsal,
	};
	ctl_member_change_init(&rehearsal->change);
}

/* @return its problem, to free(). */
static char *end(struct rehearsal *rehearsal)
{
	ctl_member_change_fini(&rehearsal->change);
	free(rehearsal->views.views);
	return rehearsal->problem;
}

/* ---- a dry run ---- */

static json_t *plans_json(struct rehearsal *rehearsal)
{
	const struct ctl_member_changes *change = &rehearsal->change;
	json_t *array = json_array();

	for (uint32_t i = 0; i < change->count; i++) {
		const struct ctl_member_work *work = &change->works[i];
		char *refusal = ctl_member_change_refusal(change, work);

		(void)json_array_append_new(
			array,
			ctl_member_report_plan_json(change->order, work,
						    ctl_member_change_view(change, work), refusal));
		if (refusal != NULL)
			keep_first(rehearsal, work, true, refusal);
		free(refusal);
	}
	return array;
}

json_t *ctl_member_change_dry_run(const struct ctl_member_order *order,
				  const struct ctl_cluster *cluster,
				  const struct ctl_member_views *views, char **ret_problem)
{
	struct rehearsal rehearsal = {0};
	struct ctl_member_changes *change = &rehearsal.change;
	json_t *plans = NULL;

	begin(order, cluster, views, &rehearsal);
	rehearsal.problem = change->count == 0
				    ? ctl_heap_print("there is no such log or partition: 'quorate "
						     "log list' lists them")
				    : ctl_member_change_obstacle(change);
	for (uint32_t i = 0; i < change->count && rehearsal.problem == NULL; i++) {
		char *unrest = ctl_member_change_unrest(change, &change->works[i]);

		if (unrest != NULL)
			keep_first(&rehearsal, &change->works[i], true, unrest);
		free(unrest);
	}
	if (rehearsal.problem == NULL && ctl_member_change_plan(change))
		plans = plans_json(&rehearsal);
	*ret_problem = end(&rehearsal);
	return plans;
}

char *ctl_member_change_loss(const struct ctl_member_order *order,
			     const struct ctl_cluster *cluster,
			     const struct ctl_member_views *views)
{
	struct ctl_shrinkage shrinkage = {0};
	struct rehearsal rehearsal = {0};

	if (order->change.verb != CTL_CHANGE_REMOVE)
		return NULL;
	begin(order, cluster, views, &rehearsal);
	for (uint32_t i = 0; i < rehearsal.change.count; i++) {
		const struct ctl_member_view *view =
			ctl_member_change_view(&rehearsal.change, &rehearsal.change.works[i]);
		/* If no replica answers, any host may be a voter. */
		qr_nodes voters =
			view->source != 0 ? view->members.configuration.voters : view->hosts;

		ctl_shrinkage_add(&shrinkage, view->group, voters, voters & ~order->change.nodes);
	}
	free(end(&rehearsal));
	return ctl_loss_of_voters(&shrinkage, cluster);
}

/* ---- mistakes ---- */

/* Of one group. @param ret_reached  all is so already. */
static char *mistake_of(const struct ctl_member_changes *change, const struct ctl_member_work *work,
			bool *ret_reached)
{
	const struct ctl_change *goal = &change->order->change;
	const struct ctl_member_view *view = ctl_member_change_view(change, work);
	struct ctl_member_plan plan;
	char *why;
	char *text;

	ctl_member_plan_make(goal, &view->members.configuration,
			     ctl_member_change_old_first(change, work), &plan);
	*ret_reached = ctl_member_plan_is_reached(plan.problem);
	if (plan.problem == CTL_MEMBER_FINE || *ret_reached)
		return NULL;
	why = ctl_member_report_problem(goal, plan.problem, plan.nodes, change->order->log);
	text = ctl_heap_print("%s: %s", work->name, why);
	free(why);
	return text;
}

/* Nobody comes and nobody goes: whoever asks for a replacement means other nodes. */
static char *mistake_of_all(const struct ctl_member_changes *change, uint32_t certain,
			    uint32_t reached)
{
	const struct ctl_change *goal = &change->order->change;

	if (certain < change->count || change->count == 0)
		return NULL;
	if (goal->verb == CTL_CHANGE_REPLACE && reached == change->count) {
		return ctl_member_report_problem(goal, CTL_MEMBER_IS_VOTER, goal->nodes,
						 change->order->log);
	}
	return ctl_member_change_strangers(change);
}

char *ctl_member_change_mistake(const struct ctl_member_order *order,
				const struct ctl_cluster *cluster,
				const struct ctl_member_views *views)
{
	struct rehearsal rehearsal = {0};
	const struct ctl_member_changes *change = &rehearsal.change;
	uint32_t certain = 0;
	uint32_t reached = 0;

	begin(order, cluster, views, &rehearsal);
	if (change->count > 0)
		rehearsal.problem = ctl_member_change_obstacle(change);
	for (uint32_t i = 0; i < change->count && rehearsal.problem == NULL; i++) {
		const struct ctl_member_work *work = &change->works[i];
		bool is_reached = false;

		if (!ctl_member_view_is_certain(cluster, ctl_member_change_view(change, work)))
			continue;
		certain++;
		rehearsal.problem = mistake_of(change, work, &is_reached);
		reached += is_reached;
	}
	if (rehearsal.problem == NULL)
		rehearsal.problem = mistake_of_all(change, certain, reached);
	return end(&rehearsal);
}

/*
 * A change of members that nobody waits for at a terminal. The change itself is computed from what
 * is in force (control/shared/membership/change.h), so a daemon that takes it over goes on. What is
 * added here is hosting: a partition that was made while running is opened on nodes that come in
 * before they are made members. hosts.c closes it on those that are none any more.
 */
#include "control/daemon/ledger/seed.h"
#include "control/daemon/operations/operations.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/units.h"
#include "control/shared/membership/report.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SOON 3000000000 /* a node opens a partition within this, unless something is wrong */

/* ---- telling ---- */

static void set_text(char **text, char *new)
{
	free(*text);
	*text = new;
}

static void tell(void *context, const struct ctl_member_work *work, bool failed, const char *text)
{
	struct ctl_task *task = context;
	char *full = ctl_heap_print("%s%s%s", work != NULL ? work->name : "",
				    work != NULL ? ": " : "", text);

	if (!failed) {
		set_text(&task->text, full);
	} else if (task->failure == NULL) {
		task->failure = full;
	} else {
		free(full);
	}
}

static enum ctl_task_state fail(struct ctl_task *task, char *text)
{
	if (task->failure == NULL) {
		task->failure = text;
	} else {
		free(text);
	}
	return CTL_TASK_FAILED;
}

/* ---- who hosts ---- */

static bool submit_hosts(const struct ctl_round *round, const struct ctl_state_group *group,
			 qr_nodes more)
{
	return ctl_round_submit(round, "group.host", NULL,
				json_pack("{s:I, s:o, s:o}", "group", (json_int_t)group->group,
					  "nodes", ctl_json_nodes(group->hosts | more), "known",
					  ctl_json_nodes(group->hosts)));
}

/* Whether the nodes host all partitions of the task by their configuration. */
static bool are_hosts(const struct ctl_task *task, qr_nodes nodes)
{
	for (uint32_t i = 0; i < task->change.count; i++) {
		const struct ctl_member_view *view =
			ctl_member_change_view(&task->change, &task->change.works[i]);

		if ((nodes & ~view->hosts) != 0)
			return false;
	}
	return true;
}

/*
 * Have nodes host all partitions of the task. A log of the configuration is governed by its section
 * as long as that is enough.
 * @param ret_made  whether the state governs it.
 * @return whether all is as it shall be, as far as the state goes.
 */
static bool add_hosts(const struct ctl_task *task, const struct ctl_round *round, qr_nodes more,
		      bool *ret_made)
{
	const struct ctl_state *state = ctl_ledger_lock(round->daemon->ledger);
	const struct ctl_state_log *log = ctl_state_find_log(state, task->log);
	uint32_t count = log != NULL ? log->partition_count : 0;
	struct ctl_state_group *groups = ctl_heap_take(count, sizeof(*groups));
	bool all = true;

	if (log != NULL)
		memcpy(groups, log->partitions, count * sizeof(*groups));
	ctl_ledger_unlock(round->daemon->ledger);
	if (log == NULL && !are_hosts(task, more)) {
		/* If the state has it then, at the next look. One that is kept in memory only it
		 * never has. */
		all = ctl_seed_logs(round->daemon->ledger, round->daemon->config) &&
		      !ctl_ledger_has_log(round->daemon->ledger, task->log);
	}
	for (uint32_t i = 0; i < count && all; i++) {
		if (ctl_change_covers(&task->order.change, i) && (more & ~groups[i].hosts) != 0)
			all = submit_hosts(round, &groups[i], more);
	}
	free(groups);
	*ret_made = count > 0;
	return all;
}

/* The nodes that come in host the partition, and its voters know so. NULL: yes. Who is a member
 * already has hosted it: that it is filled again is waited for later. */
static char *absence_of(const struct ctl_task *task, const struct ctl_member_work *work)
{
	const struct ctl_member_view *view = ctl_member_change_view(&task->change, work);
	qr_nodes absent = task->order.change.nodes & ~view->present &
			  ~qr_configuration_members(&view->members.configuration);

	if (absent != 0 && !ctl_member_plan_is_forced(&task->order.change)) {
		return ctl_heap_print(
			"%s: node %s does not host it yet: check that quorated and its control "
			"daemon run there, and what /readyz?verbose=1 of that daemon says",
			work->name, ctl_units_nodes(absent).text);
	}
	return ctl_member_change_ignorance(&task->change, work);
}

/* Whether those that come in can: CTL_TASK_DONE. */
static enum ctl_task_state let_in(struct ctl_task *task, struct ctl_round *round)
{
	char *why = NULL;
	bool made;

	if (!ctl_member_plan_takes_in(&task->order.change))
		return CTL_TASK_DONE;
	if (!add_hosts(task, round, task->order.change.nodes, &made)) {
		if (round->now - task->since < 2 * CTL_STALL_TIMEOUT)
			return CTL_TASK_RUNS;
		return fail(task, ctl_heap_print("the control log does not accept the new hosts of "
						 "%s: see 'quorate events', and try again",
						 task->log));
	}
	task->order.is_governed = made;
	if (!made) {
		why = ctl_member_change_obstacle(&task->change);
		return why != NULL ? fail(task, why) : CTL_TASK_DONE;
	}
	for (uint32_t i = 0; i < task->change.count && why == NULL; i++)
		why = absence_of(task, &task->change.works[i]);
	if (why == NULL)
		return CTL_TASK_DONE;
	if (round->now - task->since >= CTL_STALL_TIMEOUT)
		return fail(task, why);
	if (round->now - task->since < SOON) { /* that is how it begins, and nothing to look into */
		ctl_heap_set(&why, "%s opens on node %s", task->log,
			     ctl_units_nodes(task->order.change.nodes).text);
	}
	set_text(&task->text, why);
	return CTL_TASK_RUNS;
}

/* ---- all of it ---- */

static void prepare(struct ctl_task *task, const struct ctl_round *round)
{
	task->order.log = task->log;
	task->order.timeout = CTL_STALL_TIMEOUT;
	task->change.order = &task->order;
	task->change.tell = tell;
	task->change.context = task;
	ctl_member_change_init(&task->change);
	task->since = round->now;
	task->prepared = true;
}

static void look_at(struct ctl_task *task, const struct ctl_round *round)
{
	task->change.cluster = round->picture->cluster;
	task->change.views = &round->picture->members;
}

bool ctl_round_has_group(const struct ctl_round *round, qr_group group)
{
	const struct ctl_state *state = ctl_ledger_lock(round->daemon->ledger);
	uint32_t partition;
	bool has = group < CTL_STATE_GROUP_FIRST ||
		   ctl_state_find_group(state, group, &partition) != NULL;

	ctl_ledger_unlock(round->daemon->ledger);
	return has;
}

/* A deleted log has no views: nothing may be asked of it. */
static bool is_there(const struct ctl_task *task, const struct ctl_round *round)
{
	for (uint32_t i = 0; i < task->change.count; i++) {
		const struct ctl_member_work *work = &task->change.works[i];

		if (ctl_member_change_view(&task->change, work) == NULL ||
		    !ctl_round_has_group(round, work->group))
			return false;
	}
	return task->change.count > 0;
}

bool ctl_task_is_quiet(struct ctl_task *task, const struct ctl_round *round)
{
	look_at(task, round);
	if (!task->prepared)
		prepare(task, round); /* it was taken over */
	for (uint32_t i = 0; i < task->change.count; i++) {
		const struct ctl_member_view *view =
			ctl_member_change_view(&task->change, &task->change.works[i]);

		if (view != NULL &&
		    (!ctl_member_view_is_led(view) || !ctl_member_view_is_settled(view)))
			return false;
	}
	return true;
}

/* A replacement's own last step is one change: after it the old one is gone. */
bool ctl_task_is_overtaken(const struct ctl_task *task, const struct ctl_round *round)
{
	struct ctl_member_changes change = task->change;

	change.cluster = round->picture->cluster;
	change.views = &round->picture->members;
	for (uint32_t i = 0; i < change.count; i++) {
		const struct ctl_member_work *work = &change.works[i];
		const struct ctl_member_view *view = ctl_member_change_view(&change, work);

		if (!work->done && !work->failed && view != NULL && ctl_member_view_is_led(view) &&
		    ctl_member_view_is_settled(view) &&
		    ctl_member_plan_is_overtaken(&task->order.change, &view->members.configuration))
			return true;
	}
	return false;
}

/* Whether nobody has told of it yet: then nothing was done either. */
static bool is_new(const struct ctl_task *task, const struct ctl_round *round)
{
	const struct ctl_state *state = ctl_ledger_lock(round->daemon->ledger);
	const struct ctl_operation *operation = ctl_state_find_operation(state, task->operation);
	bool new = operation != NULL && operation->stepped == 0;

	ctl_ledger_unlock(round->daemon->ledger);
	return new;
}

/*
 * Who is to be replaced does not vote: whoever asked did not know. NULL: it does, in all partitions
 * that have a leader. Later it may be gone because it had to go first.
 */
static char *mistake(const struct ctl_task *task)
{
	static const struct ctl_member_past fresh;
	const struct ctl_member_changes *change = &task->change;

	for (uint32_t i = 0; i < change->count; i++) {
		const struct ctl_member_work *work = &change->works[i];
		const struct ctl_member_view *view = ctl_member_change_view(change, work);
		struct ctl_member_step step;

		if (!ctl_member_view_is_certain(change->cluster, view))
			continue;
		step = ctl_member_plan_next(&task->order.change, &fresh,
					    &view->members.configuration);
		if (step.problem == CTL_MEMBER_OLD_IS_GONE ||
		    step.problem == CTL_MEMBER_OLD_LEARNS) {
			char *why = ctl_member_report_problem(&task->order.change, step.problem,
							      step.nodes, task->log);
			char *text = ctl_heap_print("%s: %s", work->name, why);

			free(why);
			return text;
		}
	}
	return NULL;
}

enum ctl_task_state ctl_task_advance(struct ctl_task *task, struct ctl_round *round)
{
	const struct ctl_change *wanted = &task->order.change;
	bool replaces = wanted->verb == CTL_CHANGE_REPLACE;
	bool hands_over = wanted->verb == CTL_CHANGE_TRANSFER && wanted->leader == 0;
	bool first = !task->prepared;
	enum ctl_task_state state;
	char *why = NULL;

	look_at(task, round);
	if (first)
		prepare(task, round);
	if (!is_there(task, round)) {
		return fail(task, ctl_heap_print("there is no such log or partition any more: "
						 "'quorate log list' shows them"));
	}
	if (first && replaces && is_new(task, round))
		why = mistake(task);
	if (why != NULL)
		return fail(task, why);
	if (ctl_task_is_overtaken(task, round)) {
		return fail(task,
			    ctl_member_report_problem(&task->order.change, CTL_MEMBER_BOTH_VOTE,
						      task->order.change.nodes, task->log));
	}
	if ((replaces && !ctl_task_note_voters(task, round)) ||
	    (hands_over && !ctl_task_note_leaders(task, round))) {
		if (task->begun || round->now - task->since < CTL_STALL_TIMEOUT)
			return CTL_TASK_RUNS;
		return fail(
			task,
			ctl_heap_print(
				"the control log does not accept the current state, and nothing "
				"was changed: see what /readyz?verbose=1 says, and try again"));
	}
	if (!task->begun) {
		state = let_in(task, round);
		if (state != CTL_TASK_DONE)
			return state;
		ctl_member_change_begin(&task->change, round->now);
		task->begun = true;
	}
	if (ctl_member_change_advance(&task->change, round->now) > 0) {
		round->filling |= task->change.filling;
		return CTL_TASK_RUNS;
	}
	return task->failure != NULL ? CTL_TASK_FAILED : CTL_TASK_DONE;
}

void ctl_task_fini(struct ctl_task *task)
{
	ctl_member_change_fini(&task->change);
	free(task->text);
	free(task->failure);
	*task = (struct ctl_task){0};
}

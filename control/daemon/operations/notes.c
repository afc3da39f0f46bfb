/*
 * What is noted of an operation in the control log, for whoever goes on with it: what cannot be
 * seen any more once a step was made. So it is noted before that step, and the step waits for it.
 */
#include "control/daemon/operations/operations.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/units.h"

#include <stdio.h>

void ctl_notes_set(json_t *notes, qr_group group, qr_node node, unsigned voters)
{
	char name[24];

	(void)snprintf(name, sizeof(name), "%u", group);
	(void)json_object_del(notes, name);
	if (node != 0)
		(void)json_object_set_new(notes, name, json_integer(node));
	(void)snprintf(name, sizeof(name), "%u voters", group);
	(void)json_object_del(notes, name);
	if (voters != 0)
		(void)json_object_set_new(notes, name, json_integer(voters));
}

bool ctl_round_note(const struct ctl_round *round, uint64_t operation, json_t *notes,
		    const char *text)
{
	return ctl_round_submit(round, "operation.step", NULL,
				json_pack("{s:I, s:o, s:s}", "operation", (json_int_t)operation,
					  "notes", notes, "text", text));
}

/* ---- hand-overs ---- */

/*
 * "Any other one leads" can only be told by whoever knows who led at first: that is noted, or a
 * daemon that takes it over would move them once more. False: not yet.
 */
bool ctl_task_note_leaders(struct ctl_task *task, const struct ctl_round *round)
{
	const struct ctl_state *state = ctl_ledger_lock(round->daemon->ledger);
	const struct ctl_operation *operation = ctl_state_find_operation(state, task->operation);
	json_t *notes = json_object();
	bool news = false;

	for (uint32_t i = 0; i < task->change.count && operation != NULL; i++) {
		struct ctl_member_work *work = &task->change.works[i];
		const struct ctl_member_view *view = ctl_member_change_view(&task->change, work);
		qr_node noted = ctl_state_operation_note(operation, work->group);

		if (work->from == 0)
			work->from = noted;
		if (work->from == 0 && view != NULL && view->leader != NULL)
			work->from = view->leader->node;
		news |= work->from != noted;
		ctl_notes_set(notes, work->group, work->from, 0);
	}
	ctl_ledger_unlock(round->daemon->ledger);
	if (news)
		return ctl_round_note(round, task->operation, notes, "leaders hand over");
	json_decref(notes);
	return true;
}

/* ---- replacements ---- */

/* How many vote where the old one still does, if that is not what is noted; 0: nothing is new. */
static unsigned new_voters(const struct ctl_task *task, const struct ctl_member_view *view,
			   unsigned noted)
{
	const struct qr_configuration *now = &view->members.configuration;
	unsigned voters = qr_nodes_count(now->voters);

	if (!ctl_member_view_is_led(view) || !ctl_member_view_is_settled(view) ||
	    !qr_nodes_has(now->voters, task->order.change.old) || voters == noted)
		return 0;
	return voters;
}

bool ctl_task_note_voters(struct ctl_task *task, const struct ctl_round *round)
{
	const struct ctl_state *state = ctl_ledger_lock(round->daemon->ledger);
	const struct ctl_operation *operation = ctl_state_find_operation(state, task->operation);
	json_t *notes = NULL; /* copied only if they change: a drain calls this for every move */

	for (uint32_t i = 0; i < task->change.count && operation != NULL; i++) {
		struct ctl_member_work *work = &task->change.works[i];
		const struct ctl_member_view *view = ctl_member_change_view(&task->change, work);
		unsigned noted = ctl_state_operation_voters(operation, work->group);
		unsigned voters = view != NULL ? new_voters(task, view, noted) : 0;

		work->past.voters = voters != 0 ? voters : noted;
		if (voters == 0)
			continue;
		if (notes == NULL)
			notes = json_deep_copy(operation->notes);
		ctl_notes_set(notes, work->group, ctl_state_operation_note(operation, work->group),
			      voters);
	}
	ctl_ledger_unlock(round->daemon->ledger);
	return notes == NULL ||
	       ctl_round_note(round, task->operation, notes,
			      task->text != NULL ? task->text : "voters are counted");
}

char *ctl_task_lack(const struct ctl_task *task, const struct ctl_round *round)
{
	const struct ctl_state *state = ctl_ledger_lock(round->daemon->ledger);
	const struct ctl_operation *operation = ctl_state_find_operation(state, task->operation);
	char *lack = NULL;

	for (uint32_t i = 0; i < task->change.count && operation != NULL && lack == NULL; i++) {
		const struct ctl_member_work *work = &task->change.works[i];
		const struct ctl_member_view *view = ctl_member_change_view(&task->change, work);

		if (view == NULL ||
		    qr_nodes_has(view->members.configuration.voters, task->order.change.old) ||
		    !ctl_member_plan_lacks_voter(ctl_state_operation_voters(operation, work->group),
						 &view->members.configuration))
			continue;
		lack = ctl_heap_print("%s has one voter fewer, since node %u had to leave first: "
				      "'quorate member add %s %s' makes node %s one",
				      work->name, task->order.change.old, task->log,
				      ctl_units_nodes(task->order.change.nodes).text,
				      ctl_units_nodes(task->order.change.nodes).text);
	}
	ctl_ledger_unlock(round->daemon->ledger);
	return lack;
}

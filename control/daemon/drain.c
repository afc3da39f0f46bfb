/*
 * Emptying a node: each partition that it is a member of goes to another node, one at a time; what
 * nobody can take stays, and is told. Leading is taken from it by leaders.c.
 *
 * Which partition moves where follows from who is a member and who hosts it: whoever takes a drain
 * over goes on with the node that is being filled. Owns nothing else that matters.
 */
#include "control/base/heap.h"
#include "control/cluster/health.h"
#include "control/daemon/operations.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define KEPT_UP_MS 3000

/* ---- moving ---- */

/* What is noted of partitions whose newcomers vote by now is not needed any more. */
static void prune(json_t *notes, const struct ctl_operation *operation,
		  const struct ctl_picture *picture)
{
	for (uint32_t i = 0; i < picture->members.count; i++) {
		const struct ctl_member_view *view = &picture->members.views[i];
		qr_node noted = ctl_state_operation_note(operation, view->group);
		if (noted != 0 && qr_nodes_has(view->members.configuration.voters, noted))
			ctl_notes_set(notes, view->group, 0, 0);
	}
}

/*
 * Who takes a partition in the place of the node is a learner at first, as are those that somebody
 * wants as such. So it is noted, for whoever goes on with this drain, or drains the node again.
 * False: it was not; it does not begin then.
 */
static bool note(const struct ctl_drain *drain, const struct ctl_round *round,
		 const struct ctl_member_view *view, const struct ctl_drain_place *place)
{
	const struct ctl_state *state = ctl_ledger_lock(round->daemon->ledger);
	const struct ctl_operation *operation = ctl_state_find_operation(state, drain->operation);
	json_t *notes = operation != NULL ? json_deep_copy(operation->notes) : NULL;
	bool noted = notes != NULL &&
		     ctl_state_operation_note(operation, view->group) == place->to &&
		     ctl_state_operation_voters(operation, view->group) == place->voters;

	if (notes != NULL)
		prune(notes, operation, round->picture);
	ctl_ledger_unlock(round->daemon->ledger);
	if (notes == NULL || noted) {
		json_decref(notes);
		return noted;
	}
	ctl_notes_set(notes, view->group, place->to, place->voters);
	return ctl_round_note(round, drain->operation, notes, drain->text);
}

/* @param to  replaces the node; 0: `gone` is only removed */
static void begin_task(struct ctl_drain *drain, const struct wire_partition *partition, qr_node to,
		       qr_node gone)
{
	drain->task = (struct ctl_task){
		.operation = drain->operation,
		.order.change = {.verb = to != 0 ? CTL_CHANGE_REPLACE : CTL_CHANGE_REMOVE,
				 .partition = partition->partition,
				 .nodes = qr_nodes_of(to != 0 ? to : gone),
				 .old = to != 0 ? gone : 0,
				 .kept_up_ms = KEPT_UP_MS},
	};
	memcpy(drain->task.log, partition->name, sizeof(drain->task.log));
	drain->group = partition->group;
	drain->moves = true;
}

/* Who was to take the partition before `to`, and is still a learner of it; 0: nobody. */
static qr_node find_failed(const struct ctl_drain *drain, const struct ctl_round *round,
			   const struct ctl_member_view *view, qr_node to)
{
	const struct ctl_state *state = ctl_ledger_lock(round->daemon->ledger);
	const struct ctl_operation *operation = ctl_state_find_operation(state, drain->operation);
	qr_node noted = operation != NULL ? ctl_state_operation_note(operation, view->group) : 0;

	ctl_ledger_unlock(round->daemon->ledger);
	return noted != 0 && noted != to &&
			       qr_nodes_has(view->members.configuration.learners, noted)
		       ? noted
		       : 0;
}

static void begin_move(struct ctl_drain *drain, const struct ctl_round *round,
		       const struct ctl_member_view *view, const struct ctl_drain_place *place)
{
	qr_node to = place->to; /* 0: it has no vote there, and is only removed */
	const struct wire_partition *partition =
		ctl_cluster_partition(round->picture->cluster, view->group);
	char *name = ctl_health_group_name(round->picture->cluster, view->group);
	qr_node failed = to != 0 ? find_failed(drain, round, view, to) : 0;

	if (failed != 0) {
		ctl_drain_tell(drain, ctl_heap_print("partitions; node %u could not take %s, and "
						     "is removed from it",
						     failed, name));
	} else if (to != 0) {
		ctl_drain_tell(drain, ctl_heap_print("partitions; %s goes to node %u", name, to));
	} else {
		ctl_drain_tell(drain, ctl_heap_print("partitions; its replica of %s, a learner, is "
						     "removed",
						     name));
	}
	free(name);
	if (failed != 0) {
		begin_task(drain, partition, 0, failed);
	} else if (to == 0 || note(drain, round, view, place)) {
		begin_task(drain, partition, to, drain->node);
	}
}

/* Nobody can take it. If the node had to go first, the partition lacks a voter: that is a failure,
 * as is one that could not be moved. */
static void leave_untaken(struct ctl_drain *drain, const struct ctl_member_view *view)
{
	const struct ctl_attempt *attempt = ctl_drain_attempt(drain, view->group);

	if (!qr_nodes_has(raft_configuration_members(&view->members.configuration), drain->node)) {
		ctl_drain_fail(drain, view->group,
			       ctl_heap_print("it has one voter fewer, and no other node can be "
					      "one: resume or add a node, and drain node %u again",
					      drain->node));
	} else if (attempt != NULL) {
		ctl_drain_fail(drain, view->group, ctl_heap_print("%s", attempt->why));
	} else {
		ctl_drain_leave(drain, view->group,
				ctl_heap_print("no other node can take it: add one that can, and "
					       "drain node %u again",
					       drain->node));
	}
}

/* The first that can go. What nobody could take stays; the others are waited for. */
static void choose(struct ctl_drain *drain, const struct ctl_round *round)
{
	for (uint32_t i = 0; i < round->picture->members.count && !drain->moves; i++) {
		const struct ctl_member_view *view = &round->picture->members.views[i];
		struct ctl_drain_place place;

		if (!ctl_drain_is_left(drain, round, view) ||
		    !ctl_round_has_group(round, view->group) ||
		    !ctl_member_view_is_certain(round->picture->cluster, view))
			continue;
		place = ctl_drain_find_place(drain, round, view);
		if (place.busy) {
			drain->progress = round->now;
		} else if (place.to != 0 || place.learns) {
			begin_move(drain, round, view, &place);
		} else if (place.away == 0) {
			leave_untaken(drain, view);
		}
	}
}

/* Whether the move came to nothing because nothing was left to do: the log was deleted, or somebody
 * else has replaced the node. */
static bool is_moot(const struct ctl_drain *drain, const struct ctl_round *round)
{
	const struct ctl_member_work *work = drain->task.change.works;
	const struct ctl_member_view *view = ctl_member_change_view(&drain->task.change, work);

	if (view == NULL || !ctl_round_has_group(round, drain->group))
		return true;
	return ctl_member_view_is_certain(round->picture->cluster, view) &&
	       !ctl_drain_concerns(round, view, drain->node) &&
	       !ctl_member_plan_lacks_voter(work->past.voters, &view->members.configuration);
}

static void move(struct ctl_drain *drain, struct ctl_round *round)
{
	enum ctl_task_state state = ctl_task_advance(&drain->task, round);
	const struct ctl_change *wanted = &drain->task.order.change;

	if (state == CTL_TASK_RUNS)
		return;
	if (state == CTL_TASK_FAILED && !is_moot(drain, round)) {
		if (wanted->verb == CTL_CHANGE_REPLACE) {
			ctl_drain_note_attempt(drain, drain->group, wanted->nodes,
					       drain->task.failure);
		} else {
			ctl_drain_fail(drain, drain->group,
				       ctl_heap_print("%s", drain->task.failure));
		}
	}
	drain->moved += state == CTL_TASK_DONE && (wanted->verb == CTL_CHANGE_REPLACE ||
						   qr_nodes_has(wanted->nodes, drain->node));
	ctl_task_fini(&drain->task);
	drain->moves = false;
}

/* Whether another node has to come: this one does already, for another drain, or is drained itself.
 */
static bool has_lost_newcomer(const struct ctl_drain *drain, const struct ctl_round *round)
{
	const struct ctl_change *wanted = &drain->task.order.change;
	qr_nodes draining = ctl_state_draining(ctl_ledger_lock(round->daemon->ledger));

	ctl_ledger_unlock(round->daemon->ledger);
	return ctl_task_is_overtaken(&drain->task, round) ||
	       (wanted->verb == CTL_CHANGE_REPLACE && (wanted->nodes & draining) != 0);
}

enum ctl_task_state ctl_drain_advance(struct ctl_drain *drain, struct ctl_round *round)
{
	bool joins = ctl_drain_is_joining(drain, round);
	bool keeps;

	if (drain->moves && has_lost_newcomer(drain, round)) {
		ctl_task_fini(&drain->task);
		drain->moves = false;
	}
	if (!drain->moves)
		choose(drain, round);
	if (drain->moves || joins || drain->progress == 0)
		drain->progress = round->now;
	if (drain->moves) {
		move(drain, round);
		return CTL_TASK_RUNS;
	}
	keeps = ctl_drain_left(drain, round) > 0 || ctl_drain_unseen(drain, round) != 0;
	if (!keeps) {
		drain->progress = round->now; /* leaders take their time */
	} else if (round->now - drain->progress >= CTL_ROUND_STILL) {
		ctl_drain_give_up(drain, round);
		keeps = ctl_drain_left(drain, round) > 0 || ctl_drain_unseen(drain, round) != 0;
	}
	if (joins || keeps || ctl_leaders_can_rest(round, drain->node)) {
		drain->seen_clear = false;
		ctl_drain_tell_wait(drain, round);
		return CTL_TASK_RUNS;
	}
	/* What a leader was asked for since this picture was taken shows in the next one. */
	if (!drain->seen_clear) {
		drain->seen_clear = true;
		return CTL_TASK_RUNS;
	}
	ctl_drain_sum_up(drain, round);
	return drain->failed ? CTL_TASK_FAILED : CTL_TASK_DONE;
}

/* Which one was moving is not known after it was taken over. */
bool ctl_drain_is_quiet(const struct ctl_drain *drain, const struct ctl_round *round)
{
	for (uint32_t i = 0; i < round->picture->members.count; i++) {
		const struct ctl_member_view *view = &round->picture->members.views[i];

		if (drain->moves && drain->group == view->group && !ctl_member_view_is_led(view))
			return false;
		if (qr_nodes_has(view->hosts, drain->node) && view->source != 0 &&
		    !ctl_member_view_is_settled(view))
			return false;
	}
	return true;
}

void ctl_drain_fini(struct ctl_drain *drain)
{
	for (uint32_t i = 0; i < drain->stay_count; i++)
		free(drain->stays[i].why);
	free(drain->stays);
	for (uint32_t i = 0; i < drain->attempt_count; i++)
		free(drain->attempts[i].why);
	free(drain->attempts);
	free(drain->text);
	ctl_task_fini(&drain->task);
	*drain = (struct ctl_drain){0};
}

/*
 * Emptying a node: each partition that it is a member of goes to another node; what nobody can take
 * stays, and is told. Leading is taken from it by leaders.c.
 *
 * A small partition's move is mostly waiting, for its newcomer to open it and to keep up. So many
 * move at once, bounded by their number and their total size.
 *
 * Which partition moves where follows from who is a member, who hosts it, and the operation's
 * notes. A daemon that takes a drain over continues the noted moves first. Owns nothing else that
 * matters.
 */
#include "consensus/base/assert.h"
#include "control/daemon/operations/operations.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/cluster/health.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define KEPT_UP_MS 3000
#define ROUND_MAX_NS 2000000000ull /* then the picture is old, and other operations are due */

/* ---- the moves ---- */

static bool is_moving(const struct ctl_drain *drain, qr_group group)
{
	for (uint32_t i = 0; i < drain->move_count; i++) {
		if (drain->moves[i]->group == group)
			return true;
	}
	return false;
}

/* @param to  replaces the node; 0: `gone` is only removed */
static void add_move(struct ctl_drain *drain, const struct wire_partition *partition, qr_node to,
		     qr_node gone)
{
	struct ctl_move *move = ctl_heap_take(1, sizeof(*move));

	QR_ASSERT(drain->move_count < CTL_DRAIN_MOVES_MAX);
	move->group = partition->group;
	move->task = (struct ctl_task){
		.operation = drain->operation,
		.order.change = {.verb = to != 0 ? CTL_CHANGE_REPLACE : CTL_CHANGE_REMOVE,
				 .partition = partition->partition,
				 .nodes = qr_nodes_of(to != 0 ? to : gone),
				 .old = to != 0 ? gone : 0,
				 .kept_up_ms = KEPT_UP_MS},
	};
	memcpy(move->task.log, partition->name, sizeof(move->task.log));
	drain->moves[drain->move_count++] = move;
}

static struct ctl_move *take_move(struct ctl_drain *drain, uint32_t position)
{
	struct ctl_move *move = drain->moves[position];

	QR_ASSERT(position < drain->move_count);
	drain->move_count--;
	memmove(drain->moves + position, drain->moves + position + 1,
		(drain->move_count - position) * sizeof(struct ctl_move *));
	return move;
}

static void destroy_move(struct ctl_move *move)
{
	ctl_task_fini(&move->task);
	free(move);
}

/* ---- choosing ---- */

/* The state of one round's choice of new moves. */
struct choice {
	json_t *notes;	/* as they must be before the new moves begin */
	uint64_t bytes; /* of all partitions that move */
	bool is_back;	/* the node of a repair serves again */
};

uint64_t ctl_round_size_of(const struct ctl_round *round, qr_group group)
{
	uint64_t bytes = 0;

	CTL_FOR_REPLICAS (replica, round->picture->cluster, group) {
		if (replica->group.log_bytes > bytes)
			bytes = replica->group.log_bytes;
	}
	return bytes;
}

/* The node that this drain has noted to take the partition; 0: none. */
static qr_node noted_newcomer(const struct ctl_drain *drain, const struct ctl_round *round,
			      qr_group group)
{
	const struct ctl_state *state = ctl_ledger_lock(round->daemon->ledger);
	const struct ctl_operation *operation = ctl_state_find_operation(state, drain->operation);
	qr_node noted = operation != NULL ? ctl_state_operation_note(operation, group) : 0;

	ctl_ledger_unlock(round->daemon->ledger);
	return noted;
}

/* A new reference; NULL if the operation is gone. */
static json_t *copy_notes(const struct ctl_drain *drain, const struct ctl_round *round)
{
	const struct ctl_state *state = ctl_ledger_lock(round->daemon->ledger);
	const struct ctl_operation *operation = ctl_state_find_operation(state, drain->operation);
	json_t *notes = operation != NULL ? json_deep_copy(operation->notes) : NULL;

	ctl_ledger_unlock(round->daemon->ledger);
	return notes;
}

/* Add up the moves under way, and drop the notes of partitions whose newcomers vote by now. */
static void take_stock(const struct ctl_drain *drain, struct ctl_round *round,
		       struct choice *choice)
{
	for (uint32_t i = 0; i < round->picture->members.count; i++) {
		const struct ctl_member_view *view = &round->picture->members.views[i];
		qr_node noted = noted_newcomer(drain, round, view->group);

		if (is_moving(drain, view->group)) {
			choice->bytes += ctl_round_size_of(round, view->group);
			ctl_drain_reserve(round, view, noted);
		} else if (ctl_member_view_is_settled(view) &&
			   qr_nodes_has(view->members.configuration.voters, noted)) {
			ctl_notes_set(choice->notes, view->group, 0, 0);
		}
	}
}

static void begin_move(struct ctl_drain *drain, struct ctl_round *round,
		       const struct ctl_member_view *view, const struct ctl_drain_place *place,
		       struct choice *choice)
{
	qr_node to = place->to; /* 0: it has no vote there, and is only removed */
	const struct wire_partition *partition =
		ctl_cluster_partition(round->picture->cluster, view->group);
	struct ctl_group_name name = ctl_health_group_name(round->picture->cluster, view->group);
	qr_node noted = noted_newcomer(drain, round, view->group);

	QR_ASSERT(!is_moving(drain, view->group));
	if (to == 0) {
		ctl_heap_set(&drain->text, "partitions; its replica of %s, a learner, is removed",
			     name.text);
		add_move(drain, partition, 0, drain->node);
	} else if (noted != to && qr_nodes_has(view->members.configuration.learners, noted)) {
		ctl_heap_set(&drain->text,
			     "partitions; node %u could not take %s, and is removed from it", noted,
			     name.text);
		add_move(drain, partition, 0, noted);
	} else {
		ctl_heap_set(&drain->text, "partitions; %s goes to node %u", name.text, to);
		add_move(drain, partition, to, drain->node);
		ctl_notes_set(choice->notes, view->group, to, place->voters);
		ctl_drain_reserve(round, view, to);
	}
}

/* Nobody can take it. If the node had to go first, the partition lacks a voter: that is a failure,
 * as is one that could not be moved. */
static void leave_untaken(struct ctl_drain *drain, const struct ctl_member_view *view,
			  bool lacks_room)
{
	const struct ctl_attempt *attempt = ctl_drain_attempt(drain, view->group);

	if (!qr_nodes_has(qr_configuration_members(&view->members.configuration), drain->node)) {
		ctl_drain_fail(drain, view->group,
			       ctl_heap_print("it has one voter fewer, and no other node can be "
					      "one: resume or add a node, and drain node %u again",
					      drain->node));
	} else if (attempt != NULL) {
		ctl_drain_fail(drain, view->group, ctl_heap_print("%s", attempt->why));
	} else if (lacks_room) {
		ctl_drain_leave(drain, view->group,
				ctl_heap_print("no other node has room for it: free space or add a "
					       "node, and drain node %u again",
					       drain->node));
	} else {
		ctl_drain_leave(drain, view->group,
				ctl_heap_print("no other node can take it: add one that can, and "
					       "drain node %u again",
					       drain->node));
	}
}

/* Begin the partition's move if it fits. A partition that no node can take stays in place. */
static void consider(struct ctl_drain *drain, struct ctl_round *round,
		     const struct ctl_member_view *view, struct choice *choice)
{
	uint64_t bytes = choice->bytes + ctl_round_size_of(round, view->group);
	struct ctl_drain_place place;

	if (drain->move_count == CTL_DRAIN_MOVES_MAX ||
	    (drain->move_count > 0 && bytes > CTL_DRAIN_BYTES_MAX) ||
	    is_moving(drain, view->group) || !ctl_drain_is_left(drain, round, view) ||
	    !ctl_round_has_group(round, view->group) ||
	    !ctl_member_view_is_certain(round->picture->cluster, view))
		return;
	if (choice->is_back && view->members.configuration.learners == 0 &&
	    noted_newcomer(drain, round, view->group) == 0) {
		ctl_drain_leave(
			drain, view->group,
			ctl_heap_print("the node is back, so the autopilot stops the repair"));
		return;
	}
	place = ctl_drain_find_place(drain, round, view);
	if (place.busy) {
		drain->progress = round->now;
	} else if (place.to != 0 || place.learns) {
		begin_move(drain, round, view, &place, choice);
		choice->bytes = bytes;
	} else if (place.away == 0) {
		leave_untaken(drain, view, place.lacks_room);
	}
}

/*
 * Begin as many moves as fit. A newcomer is a learner at first, like the learners that an operator
 * wants. So one record notes all newcomers, for whoever continues this drain or drains the node
 * again. Without that record, no move begins.
 */
static void choose(struct ctl_drain *drain, struct ctl_round *round)
{
	const struct ctl_member_views *members = &round->picture->members;
	json_t *before = copy_notes(drain, round);
	struct choice choice = {.notes = json_deep_copy(before)};
	uint32_t running = drain->move_count;

	if (before == NULL)
		return;
	choice.is_back =
		drain->is_repair && ctl_autopilot_serves(round->picture->cluster, drain->node);
	take_stock(drain, round, &choice);
	for (uint32_t i = 0; i < members->count; i++) {
		if (noted_newcomer(drain, round, members->views[i].group) != 0)
			consider(drain, round, &members->views[i], &choice);
	}
	for (uint32_t i = 0; i < members->count; i++) {
		if (noted_newcomer(drain, round, members->views[i].group) == 0)
			consider(drain, round, &members->views[i], &choice);
	}
	if (!json_equal(before, choice.notes) &&
	    !ctl_round_note(round, drain->operation, json_incref(choice.notes),
			    drain->text != NULL ? drain->text : "partitions")) {
		while (drain->move_count > running)
			destroy_move(take_move(drain, running));
	}
	json_decref(choice.notes);
	json_decref(before);
}

/* ---- moving ---- */

/* Whether the move came to nothing because nothing was left to do: the log was deleted, or somebody
 * else has replaced the node. */
static bool is_moot(const struct ctl_drain *drain, const struct ctl_round *round,
		    const struct ctl_move *move)
{
	const struct ctl_member_work *work = move->task.change.works;
	const struct ctl_member_view *view = ctl_member_change_view(&move->task.change, work);

	if (view == NULL || !ctl_round_has_group(round, move->group))
		return true;
	return ctl_member_view_is_certain(round->picture->cluster, view) &&
	       !ctl_drain_concerns(round, view, drain->node) &&
	       !ctl_member_plan_lacks_voter(work->past.voters, &view->members.configuration);
}

/* One step. Returns false when the move has ended. */
static bool advance_move(struct ctl_drain *drain, struct ctl_round *round, struct ctl_move *move)
{
	enum ctl_task_state state = ctl_task_advance(&move->task, round);
	const struct ctl_change *wanted = &move->task.order.change;

	if (state == CTL_TASK_FAILED && !is_moot(drain, round, move)) {
		if (wanted->verb == CTL_CHANGE_REPLACE) {
			ctl_drain_note_attempt(drain, move->group, wanted->nodes,
					       move->task.failure);
		} else {
			ctl_drain_fail(drain, move->group,
				       ctl_heap_print("%s", move->task.failure));
		}
	}
	drain->moved += state == CTL_TASK_DONE && (wanted->verb == CTL_CHANGE_REPLACE ||
						   qr_nodes_has(wanted->nodes, drain->node));
	return state == CTL_TASK_RUNS;
}

/* Each step may wait for a leader or the control log. The next round begins where this one ends. */
static void advance_moves(struct ctl_drain *drain, struct ctl_round *round)
{
	qr_ns until = ctl_clock_now() + ROUND_MAX_NS;

	for (uint32_t left = drain->move_count; left > 0 && ctl_clock_now() < until; left--) {
		struct ctl_move *move = take_move(drain, 0);

		if (advance_move(drain, round, move)) {
			drain->moves[drain->move_count++] = move;
		} else {
			destroy_move(move);
		}
	}
}

/* Whether another node has to come: this one does already, for another drain, or is drained itself.
 */
static bool has_lost_newcomer(const struct ctl_move *move, const struct ctl_round *round)
{
	const struct ctl_change *wanted = &move->task.order.change;
	qr_nodes draining = ctl_ledger_draining(round->daemon->ledger);

	return ctl_task_is_overtaken(&move->task, round) ||
	       (wanted->verb == CTL_CHANGE_REPLACE && (wanted->nodes & draining) != 0);
}

enum ctl_task_state ctl_drain_advance(struct ctl_drain *drain, struct ctl_round *round)
{
	bool joins = ctl_drain_is_joining(drain, round);
	bool keeps;

	for (uint32_t i = drain->move_count; i-- > 0;) {
		if (has_lost_newcomer(drain->moves[i], round))
			destroy_move(take_move(drain, i));
	}
	choose(drain, round);
	if (drain->move_count > 0 || joins || drain->progress == 0)
		drain->progress = round->now;
	if (drain->move_count > 0) {
		advance_moves(drain, round);
		return CTL_TASK_RUNS;
	}
	keeps = ctl_drain_left(drain, round) > 0 || ctl_drain_unseen(drain, round) != 0;
	if (!keeps) {
		drain->progress = round->now; /* leaders take their time */
	} else if (round->now - drain->progress >= CTL_STALL_TIMEOUT) {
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
	QR_ASSERT(drain->move_count == 0);
	ctl_drain_sum_up(drain, round);
	return drain->failed ? CTL_TASK_FAILED : CTL_TASK_DONE;
}

/* Which ones were moving is not known after it was taken over. */
bool ctl_drain_is_quiet(const struct ctl_drain *drain, const struct ctl_round *round)
{
	for (uint32_t i = 0; i < round->picture->members.count; i++) {
		const struct ctl_member_view *view = &round->picture->members.views[i];

		if (!ctl_member_view_is_led(view) && is_moving(drain, view->group))
			return false;
		if (qr_nodes_has(view->hosts, drain->node) && view->source != 0 &&
		    !ctl_member_view_is_settled(view))
			return false;
	}
	return true;
}

void ctl_drain_fini(struct ctl_drain *drain)
{
	free(drain->why);
	free(drain->stays);
	for (uint32_t i = 0; i < drain->attempt_count; i++)
		free(drain->attempts[i].why);
	free(drain->attempts);
	free(drain->text);
	for (uint32_t i = 0; i < drain->move_count; i++)
		destroy_move(drain->moves[i]);
	*drain = (struct ctl_drain){0};
}

/*
 * What is left of a drain: what has still to go, what stays, and why. Who trusts the end of a drain
 * wipes the node. So whatever may make it a member counts: a partition that nobody answers for, a
 * log that the control log does not know, and one that an operation brings to the node only now.
 */
#include "control/daemon/operations/operations.h"
#include "control/shared/base/heap.h"
#include "control/shared/cluster/health.h"
#include "control/shared/membership/report.h"

#include "consensus/base/search.h"

#include <stdlib.h>
#include <string.h>

/* ---- what is left ---- */

static bool stays(const struct ctl_drain *drain, qr_group group)
{
	uint32_t at = QR_BISECT(i, drain->stay_count, drain->stays[i] < group);

	return at < drain->stay_count && drain->stays[at] == group;
}

void ctl_drain_leave(struct ctl_drain *drain, qr_group group, char *why)
{
	uint32_t at = drain->stay_count++;

	drain->stays = ctl_heap_resize(drain->stays, drain->stay_count, sizeof(*drain->stays));
	for (; at > 0 && drain->stays[at - 1] > group; at--)
		drain->stays[at] = drain->stays[at - 1];
	drain->stays[at] = group;
	if (drain->why != NULL) {
		free(why);
		return;
	}
	drain->example = group;
	drain->why = why;
}

/* The first such reason is the one that is told. */
void ctl_drain_fail(struct ctl_drain *drain, qr_group group, char *why)
{
	if (!drain->failed) {
		free(drain->why);
		drain->why = NULL;
	}
	drain->failed = true;
	ctl_drain_leave(drain, group, why);
}

bool ctl_drain_is_left(const struct ctl_drain *drain, const struct ctl_round *round,
		       const struct ctl_member_view *view)
{
	return ctl_drain_concerns(round, view, drain->node) && !stays(drain, view->group);
}

uint32_t ctl_drain_left(const struct ctl_drain *drain, const struct ctl_round *round)
{
	uint32_t left = 0;

	for (uint32_t i = 0; i < round->picture->members.count; i++)
		left += ctl_drain_is_left(drain, round, &round->picture->members.views[i]);
	return left;
}

/* ---- what comes to the node ---- */

bool ctl_drain_is_joining(const struct ctl_drain *drain, const struct ctl_round *round)
{
	const struct ctl_state *state = ctl_ledger_lock(round->daemon->ledger);
	bool joins = false;

	for (uint32_t i = 0; i < ctl_state_operation_count(state) && !joins; i++) {
		const struct ctl_operation *operation = ctl_state_operation(state, i);

		joins = operation->state == CTL_OPERATION_RUNNING &&
			operation->kind == CTL_OPERATION_MEMBERS &&
			operation->change.verb != CTL_CHANGE_REMOVE &&
			qr_nodes_has(operation->change.nodes, drain->node);
	}
	ctl_ledger_unlock(round->daemon->ledger);
	return joins;
}

qr_group ctl_drain_unseen(const struct ctl_drain *drain, const struct ctl_round *round)
{
	const struct ctl_state *state = ctl_ledger_lock(round->daemon->ledger);
	qr_group found = 0;

	for (uint32_t i = 0; i < ctl_state_log_count(state) && found == 0; i++) {
		const struct ctl_state_log *log = ctl_state_log(state, i);

		for (uint32_t p = 0; p < log->partition_count && found == 0; p++) {
			const struct ctl_state_group *group = &log->partitions[p];

			if (qr_nodes_has(group->hosts, drain->node) &&
			    ctl_member_views_find(&round->picture->members, group->group) == NULL &&
			    !stays(drain, group->group))
				found = group->group;
		}
	}
	ctl_ledger_unlock(round->daemon->ledger);
	return found;
}

/* ---- who could not take something ---- */

struct ctl_attempt *ctl_drain_attempt(const struct ctl_drain *drain, qr_group group)
{
	for (uint32_t i = 0; i < drain->attempt_count; i++) {
		if (drain->attempts[i].group == group)
			return &drain->attempts[i];
	}
	return NULL;
}

void ctl_drain_note_attempt(struct ctl_drain *drain, qr_group group, qr_nodes nodes,
			    const char *why)
{
	struct ctl_attempt *attempt = ctl_drain_attempt(drain, group);

	if (attempt == NULL) {
		drain->attempts = ctl_heap_resize(drain->attempts, drain->attempt_count + 1,
						  sizeof(*drain->attempts));
		attempt = &drain->attempts[drain->attempt_count++];
		*attempt = (struct ctl_attempt){.group = group};
	}
	attempt->tried |= nodes;
	ctl_heap_set(&attempt->why, "%s", why);
}

struct ctl_drain_place ctl_drain_find_place(const struct ctl_drain *drain, struct ctl_round *round,
					    const struct ctl_member_view *view)
{
	const struct ctl_attempt *attempt = ctl_drain_attempt(drain, view->group);
	struct ctl_drain_place place;
	qr_nodes poor = 0;

	for (uint32_t i = 0; i < drain->attempt_count; i++)
		poor |= drain->attempts[i].tried;
	place = ctl_drain_place(round, view, drain->node, poor);
	if (place.to != 0 || poor == 0)
		return place;
	return ctl_drain_place(round, view, drain->node, attempt != NULL ? attempt->tried : 0);
}

/* ---- giving up, and the end ---- */

/* Why a partition has not gone for so long. */
static char *obstacle(const struct ctl_drain *drain, struct ctl_round *round,
		      const struct ctl_member_view *view)
{
	const struct ctl_cluster *cluster = round->picture->cluster;
	struct ctl_drain_place place;

	if (!ctl_round_has_group(round, view->group)) {
		return ctl_heap_print("the control log does not know it: adopt it with 'quorate "
				      "log create %s --adopt', and drain node %u again",
				      ctl_cluster_partition(cluster, view->group)->name,
				      drain->node);
	}
	if (!ctl_member_view_is_certain(cluster, view)) {
		return ctl_member_view_is_led(view)
			       ? ctl_heap_print("a change of its members is not committed: start "
						"the voters that 'quorate status' reports as down")
			       : ctl_member_report_leaderless(cluster, view, false);
	}
	place = ctl_drain_find_place(drain, round, view);
	if (place.away == 0) {
		return ctl_heap_print("the control log has not recorded its move: check '_control' "
				      "in 'quorate status'");
	}
	return ctl_heap_print("node %u could take it, and %s", place.away,
			      qr_nodes_has(view->present, place.away)
				      ? "its replica is unhealthy: 'quorate group list' says more"
				      : "does not answer: start it");
}

/* What keeps a partition that is waited for; unlike at the end, a change of its members is fine. */
static char *wait_text(const struct ctl_drain *drain, struct ctl_round *round,
		       const struct ctl_member_view *view)
{
	bool busy = ctl_round_has_group(round, view->group) &&
		    ctl_member_view_is_certain(round->picture->cluster, view) &&
		    ctl_drain_find_place(drain, round, view).busy;
	char *why = busy ? ctl_heap_print("another operation changes its members: 'quorate "
					  "operation list' shows it")
			 : obstacle(drain, round, view);
	char *text = ctl_heap_print(
		"partitions; %s has to wait: %s",
		ctl_health_group_name(round->picture->cluster, view->group).text, why);

	free(why);
	return text;
}

void ctl_drain_tell_wait(struct ctl_drain *drain, struct ctl_round *round)
{
	qr_group unseen = ctl_drain_unseen(drain, round);

	for (uint32_t i = 0; i < round->picture->members.count; i++) {
		const struct ctl_member_view *view = &round->picture->members.views[i];

		if (ctl_drain_is_left(drain, round, view)) {
			free(drain->text);
			drain->text = wait_text(drain, round, view);
			return;
		}
	}
	if (unseen != 0) {
		ctl_heap_set(&drain->text,
			     "partitions; waiting until a node reports group %u, which node %u is "
			     "to host",
			     unseen, drain->node);
	} else if (ctl_drain_is_joining(drain, round)) {
		ctl_heap_set(&drain->text,
			     "partitions; waiting for another operation, which adds node %u to a "
			     "log: 'quorate operation list' shows it",
			     drain->node);
	} else {
		ctl_heap_set(&drain->text,
			     "partitions; waiting until other nodes lead what node %u leads",
			     drain->node);
	}
}

void ctl_drain_give_up(struct ctl_drain *drain, struct ctl_round *round)
{
	qr_group unseen;

	for (uint32_t i = 0; i < round->picture->members.count; i++) {
		const struct ctl_member_view *view = &round->picture->members.views[i];

		if (!ctl_drain_is_left(drain, round, view))
			continue;
		ctl_drain_fail(drain, view->group, obstacle(drain, round, view));
	}
	while ((unseen = ctl_drain_unseen(drain, round)) != 0) {
		ctl_drain_fail(
			drain, unseen,
			ctl_heap_print(
				"no node reports it: start its nodes, and drain node %u again",
				drain->node));
	}
}

void ctl_drain_sum_up(struct ctl_drain *drain, const struct ctl_round *round)
{
	const char *why;
	size_t length;
	struct ctl_group_name name;

	if (drain->stay_count == 0) {
		ctl_heap_set(&drain->text, "node %u leads nothing and is a member of nothing",
			     drain->node);
		return;
	}
	name = ctl_health_group_name(round->picture->cluster, drain->example);
	length = strlen(name.text);
	why = drain->why;
	if (strncmp(why, name.text, length) == 0 && strncmp(why + length, ": ", 2) == 0)
		why += length + 2; /* a change of members names its partition itself */
	ctl_heap_set(&drain->text,
		     "node %u is not empty, so do not wipe it: %u %s on it, such as %s: %s",
		     drain->node, drain->stay_count,
		     drain->stay_count == 1 ? "partition stays" : "partitions stay", name.text,
		     why);
}

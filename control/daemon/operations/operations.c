/*
 * The operations that run, as this daemon carries them out. The state says which there are; what is
 * kept here is what has been seen and told of each. A crash loses that, and nothing else: whoever
 * goes on finds out anew where an operation is.
 *
 * The end of an operation has an id that follows from it, so two daemons that both end it end it
 * once.
 */
#include "control/daemon/operations/operations.h"
#include "consensus/base/assert.h"
#include "control/daemon/ledger/ends.h"
#include "control/daemon/operations/rebalance.h"
#include "control/daemon/state/log_restore.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/labels.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SUBMIT_TIMEOUT (2 * QR_SECOND)
#define TELL_AGAIN QR_SECOND
#define TELL_PARTS 20

struct ctl_running {
	struct ctl_running *next;
	uint64_t id;
	enum ctl_operation_kind kind;
	bool is_there; /* still runs, as the state says */
	bool is_old;   /* nobody had told of it for long when it was taken over */
	bool cancel_wanted;
	qr_ns cancel_since;
	struct ctl_task task;		/* MEMBERS */
	struct ctl_drain drain;		/* DRAIN */
	struct ctl_rebalance rebalance; /* REBALANCE and REASSIGN */
	struct ctl_log_restore restore; /* RESTORE */
	qr_ns absent_since; /* RESTORE: since when it has awaited an absent node; 0: it does not */
	const char *result; /* how it has ended; NULL: it has not */
	char *ending;	    /* the text of it */
	char *told;	    /* the latest text that was recorded */
	uint64_t told_done;
	qr_ns told_at;
};

/* ---- records ---- */

bool ctl_round_submit(const struct ctl_round *round, const char *type, const char *id, json_t *args)
{
	char by[32];
	const struct ctl_ledger_record record = {.type = type, .id = id, .by = by, .args = args};
	enum qr_error error;
	char *refusal;

	(void)snprintf(by, sizeof(by), "controller, node %u", round->daemon->node);
	error = ctl_ledger_write(round->daemon->ledger, record, SUBMIT_TIMEOUT, &refusal);
	if (error != QR_OK) {
		ctl_complain(
			"the control log has not accepted '%s' in time (%s): it is tried again",
			type, qr_error_text(error));
		return false;
	}
	if (refusal == NULL)
		return true;
	ctl_complain("'%s' was refused: %s", type, refusal);
	free(refusal);
	return false;
}

static void record_end(const struct ctl_round *round, const struct ctl_running *one,
		       const char *result, const char *text)
{
	char id[CTL_STATE_ID_MAX + 1];

	(void)snprintf(id, sizeof(id), CTL_STATE_ID_END "%llu", (unsigned long long)one->id);
	(void)ctl_round_submit(round, "operation.end", id,
			       json_pack("{s:I, s:s, s:s}", "operation", (json_int_t)one->id,
					 "result", result, "text", text));
}

/* What has ended does nothing more, also while the control log does not take that. */
static void end(const struct ctl_round *round, struct ctl_running *one, const char *result,
		const char *text)
{
	QR_ASSERT(one->result == NULL);
	one->result = result;
	one->ending = ctl_heap_print("%s", text);
	record_end(round, one, result, text);
}

/*
 * Whether it is worth a record: each stays in the control log for ever. Another text is; numbers
 * are when they have grown by a part of the whole: who watches a fill is shown what the nodes say
 * now (control/daemon/api/operations.c). And from time to time all is told again: then the other
 * daemons know that somebody carries it out (failover.c).
 */
static bool is_news(const struct ctl_running *one, const char *text, uint64_t done, uint64_t total,
		    qr_ns now)
{
	qr_ns since = now - one->told_at;

	if (one->told == NULL)
		return true;
	if (strcmp(one->told, text) != 0)
		return since >= TELL_AGAIN;
	return since >= CTL_OPERATION_HEARTBEAT || (since >= TELL_AGAIN && done > one->told_done &&
						    (done - one->told_done) * TELL_PARTS >= total);
}

static void tell(const struct ctl_round *round, struct ctl_running *one, const char *text,
		 uint64_t done, uint64_t total)
{
	if (!is_news(one, text, done, total, round->now))
		return;
	if (!ctl_round_submit(round, "operation.step", NULL,
			      json_pack("{s:I, s:I, s:I, s:s}", "operation", (json_int_t)one->id,
					"done", (json_int_t)done, "total", (json_int_t)total,
					"text", text)))
		return;
	ctl_heap_set(&one->told, "%s", text);
	one->told_done = done;
	one->told_at = round->now;
}

/* ---- which there are ---- */

_Static_assert(CTL_ABANDONED_MS == CTL_ENDS_MINUTES * 60000ull, "the ledger knows that far back");

static struct ctl_running *find(const struct ctl_operations *all, uint64_t id)
{
	struct ctl_running *one = all->first;

	while (one != NULL && one->id != id)
		one = one->next;
	return one;
}

/* The clock of whoever wrote it counts only where this daemon's own does not tell. */
static bool is_old(const struct ctl_round *round, const struct ctl_operation *operation)
{
	return operation->id < round->young && operation->stepped < round->young &&
	       round->picture->taken_ms >= operation->told_ms + CTL_ABANDONED_MS +
						   ctl_clock_ahead_ms(round->picture->taken_ms);
}

static void take(struct ctl_operations *all, const struct ctl_round *round,
		 const struct ctl_operation *operation)
{
	struct ctl_running *one = find(all, operation->id);

	if (one == NULL) {
		one = ctl_heap_take(1, sizeof(*one));
		one->id = operation->id;
		one->kind = operation->kind;
		one->is_old = is_old(round, operation);
		one->task.operation = operation->id;
		one->task.order.change = operation->change;
		memcpy(one->task.log, operation->log, sizeof(one->task.log));
		one->drain.operation = operation->id;
		one->drain.node = operation->node;
		one->drain.is_repair = ctl_autopilot_purpose(operation) == CTL_AUTOPILOT_REPAIR;
		one->rebalance.operation = operation->id;
		one->rebalance.is_reassignment = operation->kind == CTL_OPERATION_REASSIGN;
		one->rebalance.replicas = (unsigned)ctl_json_number(operation->args, "replicas");
		one->rebalance.newcomer = (qr_node)ctl_json_number(operation->args, "awaits");
		one->rebalance.purpose = ctl_autopilot_purpose(operation);
		one->next = all->first;
		all->first = one;
	}
	if (operation->kind == CTL_OPERATION_RESTORE)
		one->restore = ctl_state_log_restore_of(operation);
	one->is_there = true;
	one->cancel_wanted = operation->cancel_wanted;
}

static void forget(struct ctl_running *one)
{
	ctl_task_fini(&one->task);
	ctl_drain_fini(&one->drain);
	ctl_rebalance_fini(&one->rebalance);
	free(one->ending);
	free(one->told);
	free(one);
}

/* As the state says: new ones come, those that have ended go. */
static void update(struct ctl_operations *all, const struct ctl_round *round)
{
	const struct ctl_state *state = ctl_ledger_lock(round->daemon->ledger);
	struct ctl_running **at = &all->first;

	for (struct ctl_running *one = all->first; one != NULL; one = one->next)
		one->is_there = false;
	for (uint32_t i = 0; i < ctl_state_operation_count(state); i++) {
		const struct ctl_operation *operation = ctl_state_operation(state, i);

		if (operation->state == CTL_OPERATION_RUNNING)
			take(all, round, operation);
	}
	ctl_ledger_unlock(round->daemon->ledger);
	while (*at != NULL) {
		struct ctl_running *one = *at;

		if (one->is_there) {
			at = &one->next;
			continue;
		}
		*at = one->next;
		forget(one);
	}
}

/* ---- a step ---- */

/* Perhaps the control log was restored as it was earlier: see CTL_ABANDONED_MS. */
static void end_old(const struct ctl_round *round, struct ctl_running *one)
{
	char *lack = one->kind == CTL_OPERATION_MEMBERS && ctl_task_is_quiet(&one->task, round)
			     ? ctl_task_lack(&one->task, round)
			     : NULL;
	char *text = ctl_heap_print(
		"it has reported no progress for a long time: the control log may have been "
		"restored from an older backup, so the operation is abandoned; %s%scheck the "
		"current state with 'quorate node list', and try again if it is still wanted",
		lack != NULL ? lack : "", lack != NULL ? "; " : "");

	end(round, one, "failed", text);
	free(text);
	free(lack);
}

static void end_cancelled(const struct ctl_round *round, struct ctl_running *one)
{
	char *lack = ctl_task_lack(&one->task, round);
	char *text = ctl_heap_print(
		"stopped on request; what was done stays%s%s: 'quorate member list LOG' shows it",
		lack != NULL ? "; " : "", lack != NULL ? lack : "");

	end(round, one, "cancelled", text);
	free(text);
	free(lack);
}

/* Whether it has ended, or waits for that. */
static bool cancel(const struct ctl_round *round, struct ctl_running *one)
{
	bool quiet;

	if (!one->cancel_wanted)
		return false;
	if (one->kind == CTL_OPERATION_RESTORE) {
		end(round, one, "cancelled", "stopped on request; the nodes remove its files");
		return true;
	}
	if (one->kind == CTL_OPERATION_REBALANCE || one->kind == CTL_OPERATION_REASSIGN) {
		end(round, one, "cancelled",
		    "stopped on request; the changes of members that have begun continue");
		return true;
	}
	quiet = one->kind == CTL_OPERATION_DRAIN ? ctl_drain_is_quiet(&one->drain, round)
						 : ctl_task_is_quiet(&one->task, round);
	if (one->cancel_since == 0)
		one->cancel_since = round->now;
	if (quiet && one->kind == CTL_OPERATION_DRAIN) {
		end(round, one, "cancelled",
		    "stopped on request; what was done stays: drain the node again to continue, or "
		    "resume it; 'quorate member list LOG' shows each node's role");
	} else if (quiet) {
		end_cancelled(round, one);
	} else if (round->now - one->cancel_since >= CTL_STALL_TIMEOUT) {
		end(round, one, "cancelled",
		    "stopped on request; a change of members that was under way may still happen: "
		    "'quorate member list LOG' shows it");
	}
	return true;
}

static void advance_members(struct ctl_round *round, struct ctl_running *one)
{
	struct ctl_task *task = &one->task;
	enum ctl_task_state state = ctl_task_advance(task, round);
	struct ctl_member_filling filling;

	if (state != CTL_TASK_RUNS) {
		bool failed = state == CTL_TASK_FAILED;
		char *text = ctl_task_sum_up(task, failed);

		end(round, one, failed ? "failed" : "done", text);
		free(text);
	} else if (task->change.filling) {
		char *text = ctl_heap_print(CTL_LABEL_FILLING "%s",
					    task->text != NULL ? task->text : "");

		filling = ctl_member_change_filling(&task->change);
		tell(round, one, text, filling.bytes, filling.total_bytes);
		free(text);
	} else {
		tell(round, one, task->text != NULL ? task->text : "under way",
		     ctl_task_count_done(task), task->change.count);
	}
}

static void advance_drain(struct ctl_round *round, struct ctl_running *one)
{
	struct ctl_drain *drain = &one->drain;
	enum ctl_task_state state = ctl_drain_advance(drain, round);

	if (state == CTL_TASK_FAILED) {
		end(round, one, "failed", drain->text);
	} else if (state == CTL_TASK_DONE) {
		/* seen anew until it is recorded: something may come to the node meanwhile */
		record_end(round, one, drain->stay_count == 0 ? "done" : "partial", drain->text);
	} else {
		tell(round, one, drain->text != NULL ? drain->text : "partitions; leaders move",
		     drain->moved, drain->moved + ctl_drain_left(drain, round));
	}
}

static void advance_rebalance(struct ctl_round *round, struct ctl_running *one)
{
	struct ctl_rebalance *rebalance = &one->rebalance;
	enum ctl_operation_state state = ctl_rebalance_advance(rebalance, round);

	if (state != CTL_OPERATION_RUNNING) {
		end(round, one, ctl_operation_states[state], rebalance->text);
	} else {
		tell(round, one, rebalance->text, rebalance->moved, rebalance->total);
	}
}

/** Those of the nodes that do not serve, or whose control daemon does not report to them. */
static qr_nodes find_absent(const struct ctl_cluster *cluster, qr_nodes nodes)
{
	qr_nodes absent = 0;

	while (nodes != 0) {
		qr_node node = qr_nodes_take(&nodes);

		if (!ctl_autopilot_serves(cluster, node) ||
		    ctl_cluster_member(cluster, node)->level.daemon == 0)
			absent |= qr_nodes_of(node);
	}
	return absent;
}

/*
 * The members' daemons do the work, and the state ends it (control/daemon/archiver/restorer.c).
 * It must not wait for ever: while it runs, the autopilot replaces no dead node.
 */
static void advance_restore(struct ctl_round *round, struct ctl_running *one)
{
	qr_nodes absent = find_absent(round->picture->cluster, one->restore.pending);
	unsigned total = qr_nodes_count(one->restore.nodes);
	char *text;

	round->filling = true;
	if (absent == 0 || one->absent_since == 0)
		one->absent_since = absent != 0 ? round->now : 0;
	if (absent != 0 && round->now - one->absent_since >= CTL_STALL_TIMEOUT) {
		text = ctl_heap_print("node %s or its control daemon is down, so the restore was "
				      "undone: repeat it, and it uses the nodes that run",
				      ctl_units_nodes(absent).text);
		end(round, one, "failed", text);
	} else {
		text = ctl_heap_print("nodes; waiting until the control daemon of node %s has read "
				      "the archive",
				      ctl_units_nodes(one->restore.pending).text);
		tell(round, one, text, total - qr_nodes_count(one->restore.pending), total);
	}
	free(text);
}

void ctl_operations_advance(struct ctl_operations *all, struct ctl_round *round)
{
	update(all, round);
	for (struct ctl_running *one = all->first; one != NULL; one = one->next) {
		if (one->result != NULL) {
			record_end(round, one, one->result, one->ending);
		} else if (one->is_old) {
			end_old(round, one);
		} else if (cancel(round, one)) {
			continue;
		} else if (one->kind == CTL_OPERATION_DRAIN) {
			advance_drain(round, one);
		} else if (one->kind == CTL_OPERATION_RESTORE) {
			advance_restore(round, one);
		} else if (one->kind == CTL_OPERATION_REBALANCE ||
			   one->kind == CTL_OPERATION_REASSIGN) {
			advance_rebalance(round, one);
		} else {
			advance_members(round, one);
		}
	}
}

void ctl_operations_forget(struct ctl_operations *all)
{
	while (all->first != NULL) {
		struct ctl_running *one = all->first;

		all->first = one->next;
		forget(one);
	}
}

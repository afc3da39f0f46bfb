/* The autopilot's settings and actions. Until its first record, the state has no autopilot. */
#include "control/daemon/state/autopilot.h"
#include "control/daemon/state/internal.h"

#include "control/shared/base/heap.h"

#include <stdlib.h>
#include <string.h>

#define DAY_MS 86400000ull
#define ALL_PARTITIONS "all"

const char *const ctl_autopilot_actions[] = {"wait",  "repair", "resume", "relieve",
					     "share", "lead",	"cancel", NULL};

const struct ctl_autopilot *ctl_state_autopilot(const struct ctl_state *state)
{
	return state->autopilot;
}

enum ctl_autopilot_action ctl_autopilot_purpose(const struct ctl_operation *operation)
{
	const char *word = ctl_json_word(operation->args, "action");

	for (unsigned action = 0; action < CTL_AUTOPILOT_ACTIONS; action++) {
		if (strcmp(word, ctl_autopilot_actions[action]) == 0)
			return (enum ctl_autopilot_action)action;
	}
	return CTL_AUTOPILOT_NONE;
}

/* ---- leaders ---- */

qr_node ctl_autopilot_leader(const struct ctl_autopilot *autopilot, const char *log,
			     uint32_t partition)
{
	const json_t *row = json_object_get(autopilot->leaders, log);
	char key[16];

	if (row == NULL)
		return 0;
	(void)snprintf(key, sizeof(key), "%u", partition);
	return (qr_node)ctl_json_number(row,
					json_object_get(row, key) != NULL ? key : ALL_PARTITIONS);
}

/* A transfer that names no node releases the leader. A 0 exempts one partition from "all". */
static void note_transfer(struct ctl_autopilot *autopilot, const struct ctl_operation *operation)
{
	const struct ctl_change *change = &operation->change;
	json_t *row = json_object_get(autopilot->leaders, operation->log);
	char key[24] = ALL_PARTITIONS;

	if (operation->kind != CTL_OPERATION_MEMBERS || change->verb != CTL_CHANGE_TRANSFER ||
	    operation->state != CTL_OPERATION_DONE)
		return;
	if (row == NULL || change->partition == CTL_CHANGE_ALL) {
		row = json_object();
		ctl_json_set(autopilot->leaders, operation->log, row);
	}
	if (change->partition != CTL_CHANGE_ALL)
		(void)snprintf(key, sizeof(key), "%llu", (unsigned long long)change->partition);
	if (change->leader != 0 || json_object_get(row, ALL_PARTITIONS) != NULL) {
		ctl_json_set(row, key, json_integer(change->leader));
	} else {
		(void)json_object_del(row, key);
	}
	if (json_object_size(row) == 0)
		(void)json_object_del(autopilot->leaders, operation->log);
}

/* The transfers that the state still remembers count too, unless their log was deleted since. */
static struct ctl_autopilot *create(const struct ctl_state *state)
{
	struct ctl_autopilot *autopilot = ctl_heap_take(1, sizeof(*autopilot));

	autopilot->leaders = json_object();
	for (uint32_t i = 0; i < state->operation_count; i++) {
		const struct ctl_operation *operation = state->operations[i];
		const struct ctl_state_log *log = ctl_state_find_log(state, operation->log);

		if (log == NULL || log->created < operation->id ||
		    ctl_state_is_seed(log->partitions[0].group))
			note_transfer(autopilot, operation);
	}
	return autopilot;
}

/* ---- the effects of other records ---- */

void ctl_state_autopilot_note_end(struct ctl_state *state, const struct ctl_operation *operation)
{
	qr_nodes nodes;

	if (state->autopilot == NULL)
		return;
	note_transfer(state->autopilot, operation);
	if (ctl_autopilot_purpose(operation) == CTL_AUTOPILOT_SHARE &&
	    (operation->state == CTL_OPERATION_DONE || operation->state == CTL_OPERATION_PARTIAL) &&
	    ctl_json_read_nodes(json_object_get(operation->args, "nodes"), &nodes))
		state->autopilot->shared |= nodes & ~state->draining;
}

void ctl_state_autopilot_forget_log(struct ctl_state *state, const char *log)
{
	if (state->autopilot != NULL)
		(void)json_object_del(state->autopilot->leaders, log);
}

void ctl_state_autopilot_forget_node(struct ctl_state *state, qr_node node)
{
	if (state->autopilot == NULL)
		return;
	state->autopilot->shared &= ~qr_nodes_of(node);
	state->autopilot->evicted &= ~qr_nodes_of(node);
	state->autopilot->unreliable &= ~qr_nodes_of(node);
	state->autopilot->resumed &= ~qr_nodes_of(node);
}

/* ---- its own records ---- */

static void tell(const struct request *request, const char *text)
{
	struct ctl_autopilot *autopilot = request->state->autopilot;

	qr_text_copy(autopilot->text, sizeof(autopilot->text), text);
	autopilot->text_ms = request->at_ms;
}

static void stop_operations(struct ctl_state *state)
{
	for (uint32_t i = 0; i < state->operation_count; i++) {
		struct ctl_operation *operation = state->operations[i];

		if (operation->state == CTL_OPERATION_RUNNING &&
		    ctl_autopilot_purpose(operation) != CTL_AUTOPILOT_NONE)
			operation->cancel_wanted = true;
	}
}

void ctl_state_autopilot_set(struct request *request)
{
	struct ctl_state *state = request->state;
	struct ctl_autopilot *autopilot = state->autopilot;
	uint64_t dead_after_ms =
		autopilot != NULL ? autopilot->dead_after_ms : CTL_AUTOPILOT_DEAD_AFTER_MS;
	bool on = autopilot != NULL && autopilot->on;
	uint64_t pause_ms = 0;

	if (!READ(request, FLAG, "on", &on) ||
	    !READ(request, WHOLE, "dead_after_ms", &dead_after_ms,
		  .max = CTL_AUTOPILOT_TIME_MAX_MS) ||
	    !READ(request, WHOLE, "pause_ms", &pause_ms, .max = CTL_AUTOPILOT_TIME_MAX_MS))
		return;
	if (dead_after_ms < CTL_AUTOPILOT_DEAD_AFTER_MIN_MS) {
		(void)ctl_state_refuse(request->outcome, "bad-argument",
				       "'dead_after_ms' is below %llu: give a node time to restart",
				       CTL_AUTOPILOT_DEAD_AFTER_MIN_MS);
		return;
	}
	if (autopilot == NULL)
		autopilot = state->autopilot = create(state);
	autopilot->on = on;
	autopilot->dead_after_ms = dead_after_ms;
	if (ctl_state_has(request, "pause_ms")) {
		autopilot->paused_until_ms =
			pause_ms != 0 ? qr_earlier(request->at_ms + pause_ms, INT64_MAX) : 0;
	}
	if (!on || pause_ms != 0)
		stop_operations(state);
	tell(request, "");
}

/* The controller has decided by an earlier state. False: the record is refused. */
static bool may_act(const struct request *request, enum ctl_autopilot_action action, qr_node node)
{
	const struct ctl_state *state = request->state;
	const struct ctl_autopilot *autopilot = state->autopilot;
	bool names_node = action == CTL_AUTOPILOT_REPAIR || action == CTL_AUTOPILOT_RESUME;
	bool is_due = autopilot != NULL && autopilot->on;

	if (names_node != (node != 0)) {
		return ctl_state_refuse(request->outcome, "bad-argument",
					"only 'repair' and 'resume' have a 'node': correct it");
	}
	if (is_due && action != CTL_AUTOPILOT_NONE && action != CTL_AUTOPILOT_CANCEL) {
		qr_nodes allowed = autopilot->evicted |
				   (action != CTL_AUTOPILOT_RESUME ? ~state->draining : 0);

		is_due = request->at_ms >= autopilot->paused_until_ms &&
			 (node == 0 || qr_nodes_has(allowed, node));
		for (uint32_t i = 0; i < state->operation_count; i++)
			is_due &= state->operations[i]->state != CTL_OPERATION_RUNNING;
	}
	return is_due || ctl_state_refuse(request->outcome, "operation-runs",
					  "another change came first: the autopilot decides again");
}

static void evict(struct request *request, qr_node node)
{
	struct ctl_autopilot *autopilot = request->state->autopilot;
	bool is_unreliable = qr_nodes_has(autopilot->unreliable, node) ||
			     (qr_nodes_has(autopilot->resumed, node) &&
			      request->at_ms < autopilot->resumed_ms + DAY_MS);

	ctl_state_node_drain(request);
	autopilot->evicted |= qr_nodes_of(node);
	if (is_unreliable)
		autopilot->unreliable |= qr_nodes_of(node);
}

static void resume(struct request *request, qr_node node)
{
	struct ctl_autopilot *autopilot = request->state->autopilot;

	ctl_state_node_resume(request);
	if (request->at_ms >= autopilot->resumed_ms + DAY_MS)
		autopilot->resumed = 0;
	autopilot->resumed |= qr_nodes_of(node);
	autopilot->resumed_ms = request->at_ms;
}

/* No operation runs, so there is room for a new one. */
void ctl_state_autopilot_act(struct request *request)
{
	enum ctl_autopilot_action action = CTL_AUTOPILOT_NONE;
	const char *text = "";
	qr_nodes nodes = 0;
	qr_node node = 0;

	if (!READ(request, WORD, "action", &action, .words = ctl_autopilot_actions) ||
	    !READ(request, TEXT, "text", &text) || !READ(request, NODE, "node", &node) ||
	    !READ(request, NODES, "nodes", &nodes) || !may_act(request, action, node))
		return;
	if (action == CTL_AUTOPILOT_REPAIR) {
		evict(request, node);
	} else if (action == CTL_AUTOPILOT_RESUME) {
		resume(request, node);
	} else if (action == CTL_AUTOPILOT_CANCEL) {
		stop_operations(request->state);
	} else if (action != CTL_AUTOPILOT_NONE) {
		(void)ctl_state_operation_begin(request, CTL_OPERATION_REBALANCE);
	}
	tell(request, text);
}

/* ---- snapshots ---- */

#define FIELD(kind, name, ...) CTL_FIELD(kind, #name, struct ctl_autopilot, name, ##__VA_ARGS__)
static const struct ctl_field fields[] = {
	FIELD(FLAG, on),
	FIELD(WHOLE, dead_after_ms, .max = CTL_AUTOPILOT_TIME_MAX_MS),
	FIELD(WHOLE, paused_until_ms),
	FIELD(NODES, shared, .none = true),
	FIELD(NODES, evicted, .none = true),
	FIELD(NODES, unreliable, .none = true),
	FIELD(NODES, resumed, .none = true),
	FIELD(WHOLE, resumed_ms),
	FIELD(CHARS, text),
	FIELD(WHOLE, text_ms),
	FIELD(OBJECT, leaders),
	{0}};

json_t *ctl_state_autopilot_save(const struct ctl_autopilot *autopilot)
{
	json_t *saved = ctl_fields_json(fields, autopilot);

	ctl_json_set(saved, "leaders", json_deep_copy(autopilot->leaders));
	return saved;
}

static bool are_leaders(json_t *row)
{
	const char *partition;
	json_t *node;

	json_object_foreach(row, partition, node)
	{
		if (!json_is_integer(node) || (uint64_t)json_integer_value(node) > QR_NODE_MAX)
			return false;
	}
	return json_is_object(row);
}

bool ctl_state_autopilot_restore(struct ctl_state *state, const json_t *saved)
{
	const char *log;
	json_t *row;

	if (saved == NULL)
		return true;
	state->autopilot = ctl_heap_take(1, sizeof(*state->autopilot));
	if (!ctl_fields_read(fields, saved, 0, state->autopilot))
		return false;
	json_object_foreach(state->autopilot->leaders, log, row)
	{
		if (!are_leaders(row))
			return false;
	}
	return state->autopilot->dead_after_ms >= CTL_AUTOPILOT_DEAD_AFTER_MIN_MS;
}

void ctl_state_autopilot_free(struct ctl_autopilot *autopilot)
{
	if (autopilot != NULL)
		json_decref(autopilot->leaders);
	free(autopilot);
}

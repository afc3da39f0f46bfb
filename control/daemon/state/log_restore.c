/*
 * A restore reserves a name and group numbers. Each member's daemon then puts the files into its
 * node's directory, and reports their fingerprint. The last report creates the log, so no node
 * opens it before all have the same files. Any other end marks the numbers as deleted, which lets
 * the members remove their files. Files that an operator has placed keep their numbers instead, so
 * that the request can be repeated.
 *
 * A report is a note of the operation, under the name "FINGERPRINT NODE".
 */
#include "control/daemon/state/log_restore.h"

#include "consensus/base/assert.h"
#include "consensus/base/configuration.h"
#include "control/daemon/state/internal.h"

#include <stdio.h>
#include <string.h>

struct ctl_log_restore ctl_state_log_restore_of(const struct ctl_operation *operation)
{
	struct ctl_log_restore restore = {
		.first = (qr_group)ctl_json_number(operation->args, "group"),
		.count = (uint32_t)ctl_json_number(operation->args, "partitions"),
		.is_placed = json_is_true(json_object_get(operation->args, "placed"))};
	const char *name;
	json_t *node;

	QR_ASSERT(operation->kind == CTL_OPERATION_RESTORE);
	(void)ctl_json_read_nodes(json_object_get(operation->args, "nodes"), &restore.nodes);
	restore.pending = restore.nodes;
	json_object_foreach((json_t *)operation->notes, name, node) restore.pending &=
		~qr_nodes_of((qr_node)json_integer_value(node));
	return restore;
}

bool ctl_state_is_reserved(const struct ctl_state *state, qr_group first, qr_group last)
{
	for (uint32_t i = 0; i < state->operation_count; i++) {
		const struct ctl_operation *operation = state->operations[i];
		struct ctl_log_restore restore;

		if (operation->kind != CTL_OPERATION_RESTORE ||
		    operation->state != CTL_OPERATION_RUNNING)
			continue;
		restore = ctl_state_log_restore_of(operation);
		if (last >= restore.first && first < restore.first + restore.count)
			return true;
	}
	return false;
}

bool ctl_state_log_restore_is_sound(const struct ctl_state *state,
				    const struct ctl_operation *operation)
{
	const struct ctl_log_restore restore = ctl_state_log_restore_of(operation);
	bool is_sound = !ctl_state_is_seed(restore.first) && restore.count != 0 &&
			restore.count <= CTL_STATE_GROUPS_SMALL &&
			(uint64_t)restore.first + restore.count <= state->group_next;
	uint32_t partition;

	for (uint32_t p = 0; is_sound && p < restore.count; p++)
		is_sound = ctl_state_find_group(state, restore.first + p, &partition) == NULL;
	return is_sound;
}

void ctl_state_log_restore_abandon(struct ctl_state *state, const struct ctl_operation *operation)
{
	const struct ctl_log_restore restore = ctl_state_log_restore_of(operation);

	QR_ASSERT(ctl_state_log_restore_is_sound(state, operation)); /* No log has these groups. */
	if (!restore.is_placed)
		ctl_state_note_deleted(state, (struct deleted){restore.first, restore.count});
}

/** Placed files cannot take other numbers. */
static bool are_unused(const struct request *request, qr_group first, uint32_t count)
{
	bool is_used = ctl_state_is_seed(first) ||
		       ctl_state_is_reserved(request->state, first, first + count - 1);
	uint32_t partition;

	for (uint32_t p = 0; !is_used && p < count; p++) {
		is_used = ctl_state_is_deleted(request->state, first + p) ||
			  ctl_state_find_group(request->state, first + p, &partition) != NULL;
	}
	return !is_used ||
	       ctl_state_refuse(request->outcome, "number-taken",
				"a log has or had one of the groups from %u on: restore "
				"the files again, with a higher --first-group",
				first);
}

void ctl_state_log_restore(struct request *request)
{
	struct ctl_state *state = request->state;
	struct ctl_operation *operation;
	const char *name = "";
	uint32_t count = 0;
	qr_nodes nodes = 0;
	qr_group first = 0;
	bool is_placed = false;

	if (!READ(request, FLAG, "placed", &is_placed) || !READ(request, TEXT, "log", &name) ||
	    !READ(request, WHOLE, "group", &first) || !READ(request, WHOLE, "partitions", &count) ||
	    !READ(request, NODES, "nodes", &nodes))
		return;
	if (nodes == 0 || qr_nodes_count(nodes) > QR_VOTERS_MAX) {
		(void)ctl_state_refuse(request->outcome, "bad-argument",
				       "'nodes' is not a list of 1 to %d nodes: correct it",
				       QR_VOTERS_MAX);
		return;
	}
	if (!is_placed)
		first = (qr_group)qr_later(first, state->group_next);
	operation = ctl_state_can_add_log(request, name, count, first) &&
				    (!is_placed || are_unused(request, first, count))
			    ? ctl_state_operation_begin(request, CTL_OPERATION_RESTORE)
			    : NULL;
	if (operation == NULL)
		return;
	memcpy(operation->log, name, strlen(name) + 1);
	ctl_json_set((json_t *)operation->args, "group", ctl_json_whole(first));
	state->group_next = (qr_group)qr_later(state->group_next, first + count);
}

/** The arguments of the log.adopt that ends the restore. */
static json_t *describe_log(const struct ctl_operation *operation)
{
	const struct ctl_log_restore restore = ctl_state_log_restore_of(operation);
	const json_t *settings = json_object_get(operation->args, "settings");
	json_t *args = json_pack("{s:s, s:I, s:[], s:O*}", "name", operation->log, "group",
				 (json_int_t)restore.first, "placement", "properties",
				 json_object_get(settings, "properties"));

	for (uint32_t p = 0; p < restore.count; p++)
		ctl_json_append(json_object_get(args, "placement"), ctl_json_nodes(restore.nodes));
	for (unsigned row = 0; row < QR_SETTING_COUNT; row++) {
		json_t *value = json_object_get(settings, qr_settings[row].name);

		if (value != NULL)
			ctl_json_set(args, qr_settings[row].name, json_incref(value));
	}
	return args;
}

static void fail(const struct request *request, struct ctl_operation *operation, const char *cause)
{
	ctl_state_operation_finish(request, operation, CTL_OPERATION_FAILED);
	qr_text_copy(operation->text, sizeof(operation->text), cause);
}

static void create_log(const struct request *request, struct ctl_operation *operation,
		       const char *remark)
{
	json_t *args = describe_log(operation);
	json_t *text = json_pack("s++", ctl_json_word(operation->args, "summary"),
				 remark[0] != '\0' ? ". " : "", remark);
	struct request adoption = *request;

	adoption.args = args;
	adoption.outcome = ctl_state_outcome_take(request->offset);
	operation->state = CTL_OPERATION_DONE; /* This ends the reservation. */
	operation->ended_ms = request->at_ms;
	ctl_state_log_adopt(&adoption);
	if (adoption.outcome->accepted) {
		qr_text_copy(operation->text, sizeof(operation->text), json_string_value(text));
	} else {
		fail(request, operation, adoption.outcome->detail);
	}
	ctl_state_outcome_free(adoption.outcome);
	json_decref(text);
	json_decref(args);
}

void ctl_state_log_restored(struct request *request)
{
	struct ctl_operation *operation = ctl_state_operation_named(request);
	uint32_t fingerprint = 0;
	const char *remark = "";
	const char *earlier;
	qr_node node = 0;
	char name[16];

	if (operation == NULL || !READ(request, NODE, "node", &node) ||
	    !READ(request, WHOLE, "fingerprint", &fingerprint) ||
	    !READ(request, TEXT, "text", &remark))
		return;
	if (operation->kind != CTL_OPERATION_RESTORE ||
	    !qr_nodes_has(ctl_state_log_restore_of(operation).pending, node)) {
		(void)ctl_state_refuse(request->outcome, "bad-argument",
				       "the operation awaits no files from node %u: correct 'node'",
				       node);
		return;
	}
	(void)snprintf(name, sizeof(name), "%08x %u", fingerprint, node);
	earlier = json_object_iter_key(json_object_iter((json_t *)operation->notes));
	if (earlier != NULL && strncmp(earlier, name, strlen("01234567 ")) != 0) {
		fail(request, operation,
		     "the nodes have read different records from the archive: check it with "
		     "'quorate archive verify', and try again");
		return;
	}
	ctl_json_set((json_t *)operation->notes, name, json_integer(node));
	if (ctl_state_log_restore_of(operation).pending == 0)
		create_log(request, operation, remark);
}

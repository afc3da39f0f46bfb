/*
 * The latest reassignment of each group (control/shared/base/assignment.h). A record replaces the
 * whole table, so readers may keep a reference. A group belongs to only one operation at a time.
 */
#include "control/daemon/state/internal.h"

#include "control/shared/base/units.h"

#include <stdlib.h>

json_t *ctl_state_assignments(const struct ctl_state *state)
{
	return state->assignments;
}

static bool are_voters(const json_t *list)
{
	qr_nodes nodes;

	return ctl_json_read_nodes(list, &nodes) && qr_nodes_count(nodes) <= QR_VOTERS_MAX;
}

bool ctl_state_are_assignments(json_t *table, bool have_operations)
{
	const char *key;
	uint64_t group;
	json_t *row;

	json_object_foreach(table, key, row)
	{
		if (ctl_units_parse_u64(key, UINT32_MAX, &group) != QR_OK || key[0] == '0' ||
		    json_object_size(row) != 2u + have_operations ||
		    json_is_integer(json_object_get(row, "operation")) != have_operations ||
		    !are_voters(json_object_get(row, "replicas")) ||
		    !are_voters(json_object_get(row, "before")))
			return false;
	}
	return json_object_size(table) != 0;
}

/* Stop the wave of an operation that has lost a group. That operation then plans a new wave. */
static void stop_changes(struct ctl_state *state, uint64_t parent)
{
	for (uint32_t i = 0; parent != 0 && i < state->operation_count; i++) {
		struct ctl_operation *operation = state->operations[i];

		if (operation->state == CTL_OPERATION_RUNNING && operation->change.parent == parent)
			operation->cancel_wanted = true;
	}
}

void ctl_state_reassign(struct request *request)
{
	json_t *wanted = json_object_get(request->args, "groups");
	struct ctl_state *state = request->state;
	struct ctl_operation *operation;
	uint32_t partition;
	const char *key;
	json_t *table;
	json_t *row;

	if (!ctl_state_are_assignments(wanted, false)) {
		(void)ctl_state_refuse(
			request->outcome, "bad-argument",
			"'groups' has to give some groups 1 to %d replicas each: correct it",
			QR_VOTERS_MAX);
		return;
	}
	operation = ctl_state_operation_begin(request, CTL_OPERATION_REASSIGN);
	if (operation == NULL)
		return;
	table = json_incref(json_object_get(operation->args, "groups"));
	ctl_json_set((json_t *)operation->args, "groups", ctl_json_whole(json_object_size(table)));
	json_object_foreach(table, key, row)
	{
		ctl_json_set(row, "operation", ctl_json_whole(operation->id));
	}
	json_object_foreach(state->assignments, key, row)
	{
		qr_group group = (qr_group)strtoul(key, NULL, 10);

		if (json_object_get(table, key) != NULL) {
			stop_changes(state, ctl_json_number(row, "operation"));
		} else if (group < CTL_STATE_GROUP_FIRST ||
			   ctl_state_find_group(state, group, &partition) != NULL) {
			ctl_json_set(table, key, json_incref(row));
		}
	}
	json_decref(state->assignments);
	state->assignments = table;
}

/*
 * Changes of members: what a record asks for, and that it is the only one of its log. Whether the
 * change can be made is not known here: the driver plans it from the configuration that the log's
 * leader has committed. Logs of the configuration file are changed in the same way, so a log that
 * was not made here is taken as it is named.
 */
#include "control/daemon/state/internal.h"

#include "consensus/base/assert.h"

#include <string.h>

#define KEPT_UP_MS 3000
#define KEPT_UP_MS_MAX ((uint64_t)24 * 3600 * 1000)

#define CHANGE(kind, name, ...) CTL_FIELD(kind, #name, struct ctl_change, name, ##__VA_ARGS__)
static const struct ctl_field change_fields[] = {CHANGE(WORD, verb, .words = ctl_change_verbs),
						 CHANGE(WHOLE, partition, .max = UINT32_MAX),
						 CHANGE(NODES, nodes),
						 CHANGE(NODE, old),
						 CHANGE(NODE, leader),
						 CHANGE(FLAG, learner),
						 CHANGE(WHOLE, kept_up_ms, .max = KEPT_UP_MS_MAX),
						 CHANGE(NODES, force),
						 CHANGE(WHOLE, parent),
						 {0}};

static bool refuse(const struct request *request, const char *text)
{
	return ctl_state_refuse(request->outcome, "bad-argument", "%s", text);
}

/* Whether the nodes go with the verb. */
static bool fits(const struct request *request, const struct ctl_change *change)
{
	bool replaces = change->verb == CTL_CHANGE_REPLACE;
	bool transfers = change->verb == CTL_CHANGE_TRANSFER;

	if (transfers && change->nodes != 0) {
		return refuse(
			request,
			"'transfer' names the new leader as 'leader', or none: leave 'nodes' out");
	}
	if (!transfers && change->leader != 0)
		return refuse(request, "'leader' applies to 'transfer' only: leave it out");
	if (!transfers && change->nodes == 0)
		return refuse(request, "'nodes' is missing: name the nodes to change");
	if (replaces && (change->old == 0 || qr_nodes_count(change->nodes) != 1)) {
		return refuse(request, "'replace' needs the voter that leaves as 'old', and the "
				       "one node that joins in 'nodes'");
	}
	if (replaces && qr_nodes_has(change->nodes, change->old))
		return refuse(request, "a node cannot replace itself: name another one in 'nodes'");
	if (!replaces && change->old != 0)
		return refuse(request, "'old' applies to 'replace' only: leave it out");
	if (change->learner && change->verb != CTL_CHANGE_ADD)
		return refuse(request, "'learner' applies to 'add' only: leave it out");
	return true;
}

/* Any log can be meant: the configuration file knows more of them. */
static bool is_log(const struct request *request, const char *name)
{
	if (ctl_state_is_name(name))
		return true;
	return ctl_state_refuse(request->outcome, "no-such-log",
				"no log can have the name '%s': see 'quorate log list'",
				ctl_state_quote(name).text);
}

static bool has_partition(const struct request *request, const char *name, uint64_t partition)
{
	const struct ctl_state_log *log = ctl_state_find_log(request->state, name);

	if (log == NULL || partition == CTL_CHANGE_ALL || partition < log->partition_count)
		return true;
	return ctl_state_refuse(request->outcome, "no-such-partition",
				"log '%s' has partitions 0 to %u: choose one of them, or leave "
				"'partition' out for all",
				name, log->partition_count - 1);
}

static bool read_partitions(const struct request *request, struct ctl_change *change)
{
	const json_t *partitions = json_object_get(request->args, "partitions");
	bool is_valid = (json_array_size(partitions) != 0) == (change->parent != 0);

	for (size_t i = 0; is_valid && i < json_array_size(partitions); i++) {
		const json_t *item = json_array_get(partitions, i);
		uint64_t partition = (uint64_t)json_integer_value(item);

		is_valid = json_is_integer(item) && partition < CTL_CHANGE_PARTITIONS_MAX;
		if (is_valid)
			change->chosen[partition / 64] |= UINT64_C(1) << partition % 64;
	}
	return is_valid ||
	       refuse(request,
		      "'partitions' is not a list of partitions of a 'parent': correct it");
}

/* What a record asks for. False: it is refused. */
static bool read_change(const struct request *request, struct ctl_change *ret_change)
{
	struct ctl_change change = {.partition = CTL_CHANGE_ALL, .kept_up_ms = KEPT_UP_MS};
	const char *log = "";

	if (!READ(request, TEXT, "log", &log) || !is_log(request, log) ||
	    !ctl_state_arguments(request, change_fields, &change) || !fits(request, &change) ||
	    !read_partitions(request, &change))
		return false;
	*ret_change = change;
	return true;
}

bool ctl_state_change_of(const json_t *args, struct ctl_change *ret_change)
{
	struct outcome *unused = ctl_state_outcome_take(0);
	const struct request request = {.args = args, .outcome = unused};
	bool read = read_change(&request, ret_change);

	ctl_state_outcome_free(unused);
	return read;
}

bool ctl_state_check_no_member_change(const struct request *request, const char *log)
{
	const struct ctl_operation *other = ctl_state_find_change(request->state, log);

	if (other == NULL)
		return true;
	ctl_json_set(request->outcome->values, "operation", ctl_json_whole(other->id));
	return ctl_state_refuse(request->outcome, "operation-runs",
				"the members of log '%s' are being changed by operation %llu: wait "
				"for it, or cancel it",
				log, (unsigned long long)other->id);
}

void ctl_state_member_change(struct request *request)
{
	const char *log = ctl_json_word(request->args, "log");
	struct ctl_operation *operation;
	struct ctl_change change;

	if (!read_change(request, &change) || !has_partition(request, log, change.partition) ||
	    !ctl_state_check_no_member_change(request, log)) {
		return;
	}
	operation = ctl_state_operation_begin(request, CTL_OPERATION_MEMBERS);
	if (operation == NULL)
		return;
	QR_ASSERT(strlen(log) <= WIRE_NAME_MAX);
	memcpy(operation->log, log, strlen(log) + 1);
	operation->change = change;
}

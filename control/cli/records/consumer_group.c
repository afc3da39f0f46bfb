/*
 * `quorate consumer-group`: the groups that read a log, their lag, and resets of their offsets.
 * The commands ask the nodes, and need no control daemon.
 */
#include "control/cli/command.h"
#include "control/cli/records/connection.h"
#include "control/cli/request.h"
#include "control/cli/terminal/confirm.h"
#include "control/cli/terminal/rows.h"
#include "control/shared/base/names.h"
#include "control/shared/cluster/consumer_groups.h"
#include "control/shared/cluster/loss.h"
#include "control/shared/records/moment.h"

#include <stdlib.h>

#define LAG_HELP                                                                                   \
	"LAG counts the records that wait for the group, and LAG TIME is the age of the oldest "   \
	"one. LOST counts the records that were deleted before the group processed them.\n\n"

struct own_arguments {
	struct ctl_groups_target reset;
};

static const char list_doc[] =
	"List the consumer groups of a log, or of all logs, with their lag.\v" LAG_HELP
	"Examples:\n"
	"  quorate consumer-group list\n"
	"  quorate consumer-group list orders --watch";

static const char describe_doc[] =
	"Show a consumer group's offset, lag and member in each partition.\v" LAG_HELP "Examples:\n"
	"  quorate consumer-group describe orders billing\n"
	"  quorate consumer-group describe orders billing -o json";

static const char reset_doc[] =
	"Move a consumer group's offsets, so that it reads records again or skips them.\v"
	"Stop the group's members first. The command creates a group that does not exist, and asks "
	"first if an existing one would skip records.\n\n"
	"Examples:\n"
	"  quorate consumer-group reset orders billing --to-time 2h --dry-run\n"
	"  quorate consumer-group reset orders billing --to-end\n"
	"  quorate consumer-group reset orders/2 billing --to-offset 1500";

static const char delete_doc[] =
	"Delete the offsets of a consumer group. The log keeps its records.\v"
	"Stop the group's members first.\n\n"
	"Example:\n"
	"  quorate consumer-group delete orders billing";

typedef enum ctl_exit action(struct ctl_arguments *arguments, struct ctl_groups_request *request);

static enum ctl_exit run(struct ctl_arguments *arguments, action *act)
{
	struct ctl_groups_request request = {.log = arguments->log.log, .group = arguments->name};
	struct ctl_connection connection;
	char alias[QR_NAME_MAX + 1];
	enum ctl_exit result = ctl_connection_init(&connection, arguments);

	request.client = connection.client;
	request.group = ctl_names_enter_group(request.group, alias);
	if (result == CTL_EXIT_OK)
		result = act(arguments, &request);
	ctl_connection_fini(&connection);
	return result;
}

static enum ctl_exit exit_of(const struct ctl_groups_request *request, int error)
{
	if (error == QUORATE_OK)
		return CTL_EXIT_OK;
	ctl_complain("%s", request->problem);
	return error == QUORATE_CONFIG ? CTL_EXIT_USAGE : CTL_EXIT_FAILED;
}

/* ---- list and describe ---- */

/* Skips the logs that the caller may not read. A log that fails does not hide the others. */
static enum ctl_exit list_all_logs(struct ctl_groups_request *request, json_t *groups)
{
	struct quorate_description description;
	enum ctl_exit result = CTL_EXIT_OK;
	json_t *logs;
	const char *log;
	json_t *unused;

	if (quorate_describe(request->client, &description) != QUORATE_OK) {
		ctl_complain("%s", quorate_reason());
		return CTL_EXIT_FAILED;
	}
	logs = json_object(); /* the next call of the library may change the description */
	for (size_t i = 0; i < description.partition_count; i++) {
		log = description.partitions[i].log;
		if (log[0] != '_') /* the cluster's own logs have no groups */
			ctl_json_set(logs, log, json_null());
	}
	json_object_foreach(logs, log, unused)
	{
		int error;

		request->log = log;
		error = ctl_groups_list(request, false, groups);
		if (error == QUORATE_NOT_FOUND || error == QUORATE_UNKNOWN_GROUP)
			continue; /* The log has been deleted since the description. */
		if (error != QUORATE_OK && error != QUORATE_DENIED)
			result = exit_of(request, error);
	}
	json_decref(logs);
	return result;
}

static bool is_table(const struct ctl_options *options)
{
	return !options->json && !options->csv;
}

static enum ctl_exit print_list(struct ctl_arguments *arguments, struct ctl_groups_request *request)
{
	static const struct ctl_row_column columns[] = {
		{"LOG", "log", CTL_ROW_WORD, 0},
		{"GROUP", "group", CTL_ROW_WORD, 0},
		{"MEMBERS", "members", CTL_ROW_COUNT, 0},
		{"LAG", "lag_records", CTL_ROW_COUNT, 0},
		{"LAG TIME", "lag_ms", CTL_ROW_SPAN, 0},
		{"LOST", "lost_records", CTL_ROW_FAULTS, 0},
		{"LAST COMMIT", "commit_ms", CTL_ROW_TIME, 1},
		{0},
	};
	json_t *groups = json_array();
	enum ctl_exit result = request->log != NULL
				       ? exit_of(request, ctl_groups_list(request, false, groups))
				       : list_all_logs(request, groups);

	if (is_table(arguments->options))
		ctl_rows_sort(columns, groups);
	if (result == CTL_EXIT_OK || json_array_size(groups) != 0)
		ctl_rows_print(columns, json_incref(groups), arguments->options);
	json_decref(groups);
	return result;
}

static const char *plural(uint64_t count)
{
	return count == 1 ? "" : "s";
}

static enum ctl_exit print_group(struct ctl_arguments *arguments,
				 struct ctl_groups_request *request)
{
	static const struct ctl_row_column columns[] = {
		{"PARTITION", "partition", CTL_ROW_NUMBER, 0},
		{"OFFSET", "offset", CTL_ROW_COUNT, 0},
		{"START", "start", CTL_ROW_COUNT, CTL_ROW_EXACT},
		{"END", "end", CTL_ROW_COUNT, 0},
		{"LAG", "lag_records", CTL_ROW_COUNT, 0},
		{"LAG TIME", "lag_ms", CTL_ROW_SPAN, 0},
		{"LOST", "lost_records", CTL_ROW_FAULTS, 0},
		{"MEMBER", "member", CTL_ROW_WORD, 1},
		{"LAST COMMIT", "commit_ms", CTL_ROW_TIME, 2},
		{0},
	};
	json_t *group;
	int error = ctl_groups_describe(request, &group);

	if (error != QUORATE_OK)
		return exit_of(request, error);
	if (is_table(arguments->options)) {
		uint64_t members = ctl_json_number(group, "members");
		uint64_t lag = ctl_json_number(group, "lag_records");

		printf("group '%s' of log '%s': %s member%s, lag %s record%s\n\n", arguments->name,
		       ctl_names_show(request->log).text, ctl_units_count(members).text,
		       plural(members), ctl_units_count(lag).text, plural(lag));
	}
	ctl_rows_print_of(columns, group, "partitions", arguments->options);
	return CTL_EXIT_OK;
}

/* ---- reset and delete ---- */

/* Check that the group has no live members. Then show or confirm the loss, and free it. */
static enum ctl_exit check_change(const struct ctl_arguments *arguments,
				  struct ctl_groups_request *request, json_t *group, char *loss)
{
	enum ctl_exit result = CTL_EXIT_OK;

	(void)fflush(stdout);
	if (exit_of(request, ctl_groups_check_idle(request, group)) != CTL_EXIT_OK) {
		result = CTL_EXIT_FAILED;
	} else if (arguments->dry_run && is_table(arguments->options)) {
		ctl_request_print_loss(loss);
	} else if (arguments->dry_run) {
		ctl_loss_set(group, loss);
	} else if (loss != NULL) {
		result = ctl_confirm_loss(arguments->yes, NULL, "%s", loss);
	}
	free(loss);
	return result;
}

/* A table shows the plan before the question. JSON and CSV appear only after success. */
static enum ctl_exit reset_group(struct ctl_arguments *arguments,
				 struct ctl_groups_request *request)
{
	static const struct ctl_row_column columns[] = {
		{"PARTITION", "partition", CTL_ROW_NUMBER, 0},
		{"OLD OFFSET", "old_offset", CTL_ROW_OFFSET, 0},
		{"NEW OFFSET", "offset", CTL_ROW_COUNT, 0},
		{"START", "start", CTL_ROW_COUNT, 1},
		{"END", "end", CTL_ROW_COUNT, 0},
		{"NEW LAG", "lag_records", CTL_ROW_COUNT, 0},
		{0},
	};
	const struct ctl_options *options = arguments->options;
	enum ctl_exit result;
	json_t *plan;

	arguments->own->reset.partition = arguments->log.partition;
	result = exit_of(request, ctl_groups_plan(request, &arguments->own->reset, &plan));
	if (result != CTL_EXIT_OK)
		return result;
	if (is_table(options) &&
	    (arguments->dry_run || ctl_groups_check_idle(request, plan) == QUORATE_OK))
		ctl_rows_print_of(columns, json_incref(plan), "partitions", options);
	result = check_change(arguments, request, plan, ctl_loss_of_reset(plan));
	if (result == CTL_EXIT_OK && !arguments->dry_run)
		result = exit_of(request, ctl_groups_apply(request, plan));
	if (result == CTL_EXIT_OK && is_table(options)) {
		printf("consumer group '%s' %s reset\n", arguments->name,
		       arguments->dry_run ? "would be" : "was");
	} else if (result == CTL_EXIT_OK) {
		ctl_rows_print_of(columns, json_incref(plan), "partitions", options);
	}
	json_decref(plan);
	return result;
}

static enum ctl_exit delete_group(struct ctl_arguments *arguments,
				  struct ctl_groups_request *request)
{
	json_t *group;
	enum ctl_exit result = exit_of(request, ctl_groups_describe(request, &group));

	if (result != CTL_EXIT_OK)
		return result;
	result = check_change(arguments, request, group, ctl_loss_of_offsets(group));
	if (result == CTL_EXIT_OK && !arguments->dry_run)
		result = exit_of(request, ctl_groups_delete(request));
	if (result == CTL_EXIT_OK && arguments->options->json) {
		ctl_rows_print_json(group, arguments->options);
	} else if (result == CTL_EXIT_OK) {
		printf("consumer group '%s' %s deleted\n", arguments->name,
		       arguments->dry_run ? "would be" : "was");
	}
	json_decref(group);
	return result;
}

/* ---- the command line ---- */

static void choose(struct ctl_groups_target *target, struct ctl_groups_target chosen,
		   const struct argp_state *state)
{
	if (target->kind != CTL_GROUPS_TO_NOWHERE)
		ctl_usage_refuse(state, "there are two targets: give only one of the --to options");
	*target = chosen;
}

/* NOLINTBEGIN(readability-non-const-parameter): these have the type ctl_usage_reader */
static void read_start(void *field, char *text, struct argp_state *state)
{
	(void)text;
	choose(field, (struct ctl_groups_target){.kind = CTL_GROUPS_TO_START}, state);
}

static void read_end(void *field, char *text, struct argp_state *state)
{
	(void)text;
	choose(field, (struct ctl_groups_target){.kind = CTL_GROUPS_TO_END}, state);
}
/* NOLINTEND(readability-non-const-parameter) */

static void read_time(void *field, char *text, struct argp_state *state)
{
	struct ctl_groups_target target = {.kind = CTL_GROUPS_TO_TIME};
	const char *problem = ctl_moment_parse(text, ctl_moment_now(), &target.number);

	if (problem != NULL)
		ctl_usage_refuse(state, "'%s' %s", text, problem);
	choose(field, target, state);
}

static void read_offset(void *field, char *text, struct argp_state *state)
{
	struct ctl_groups_target target = {.kind = CTL_GROUPS_TO_POSITION, .position = text};

	if (ctl_units_parse_u64(text, INT64_MAX, &target.number) == QR_OK) {
		target.kind = CTL_GROUPS_TO_OFFSET;
	} else if (!ctl_groups_is_position(text)) {
		ctl_usage_refuse(state, "'%s' is not an offset: give one such as 15, or 0:15,1:40",
				 text);
	}
	choose(field, target, state);
}

static void check_reset(void *fields, const struct argp_state *state)
{
	const struct ctl_arguments *arguments = fields;

	if (arguments->own->reset.kind == CTL_GROUPS_TO_NOWHERE) {
		ctl_usage_refuse(state,
				 "where to? give --to-start, --to-end, --to-time or --to-offset");
	}
	if (arguments->own->reset.kind == CTL_GROUPS_TO_POSITION &&
	    arguments->log.partition != CTL_PARTITION_UNSET)
		ctl_usage_refuse(state, "--to-offset names the partitions: give the log alone");
}

static const struct ctl_usage_item any_log[] = {
	{NULL, 0, "[LOG]", NULL, CTL_AT(log), ctl_read_whole_log}, {0}};
static const struct ctl_usage_item group_name[] = {
	{NULL, 0, "CONSUMER-GROUP", "which group? 'quorate consumer-group list' names them",
	 CTL_AT(name), NULL},
	{0},
};
static const struct ctl_usage_item targets[] = {
	{"to-start", 0, NULL, "to the first kept record", CTL_AT_OWN(reset), read_start},
	{"to-end", 0, NULL, "to the end: skip all records", CTL_AT_OWN(reset), read_end},
	{"to-time", 0, "TIME", "to the first record since a time: 2h, 12:00, 2026-01-31T12:00Z",
	 CTL_AT_OWN(reset), read_time},
	{"to-offset", 0, "OFFSET", "to this offset, or to one for each partition: 0:15,1:40",
	 CTL_AT_OWN(reset), read_offset},
	{0},
};

#define COMMAND(verb, act, ...)                                                                    \
	static enum ctl_exit run_##verb(struct ctl_arguments *arguments)                           \
	{                                                                                          \
		return run(arguments, act);                                                        \
	}                                                                                          \
	const struct ctl_verb ctl_consumer_group_##verb = {                                        \
		.doc = verb##_doc, .run = run_##verb, __VA_ARGS__}

COMMAND(list, print_list, .items = {any_log}, .lists = true, .watches = true);
COMMAND(describe, print_group, .items = {ctl_takes_whole_log, group_name}, .lists = true,
	.watches = true);
COMMAND(reset, reset_group, CTL_OWNS(), .check = check_reset, .lists = true, .destroys = true,
	.items = {ctl_takes_log, group_name, targets, ctl_takes_partition, ctl_takes_dry_run,
		  ctl_takes_yes});
COMMAND(delete, delete_group, .destroys = true,
	.items = {ctl_takes_whole_log, group_name, ctl_takes_dry_run, ctl_takes_yes});

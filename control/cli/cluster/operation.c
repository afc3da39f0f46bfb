/*
 * `quorate operation list|show|wait|cancel`.
 */
#include "control/cli/cluster/operation.h"
#include "control/cli/request.h"
#include "control/cli/terminal/rows.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/names.h"
#include "control/shared/base/units.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct own_arguments {
	bool running;
};

static const char list_doc[] =
	"List operations, which are changes that take a while, such as drains and changes of "
	"members: those that run, and those that ended recently.\v"
	"Examples:\n"
	"  quorate operation list --watch\n"
	"  quorate operation list --running -o json";

static const char show_doc[] = "Show one operation: the request, its progress and its result.\v"
			       "Example:\n"
			       "  quorate operation show 17";

static const char wait_doc[] =
	"Wait until an operation has ended, and show its progress. Exits with 1 if it failed, "
	"or with 3 if something stays on a node that was drained."
	"\v"
	"Example:\n"
	"  quorate operation wait 17";

static const char cancel_doc[] =
	"Stop an operation at the next point where nothing is left half done."
	"\v"
	"Example:\n"
	"  quorate operation cancel 17";

/* ---- list ---- */

static enum ctl_exit list(struct ctl_arguments *arguments)
{
	static const struct ctl_row_column columns[] = {
		{"OPERATION", "id", CTL_ROW_NUMBER, 0},
		{"KIND", "kind", CTL_ROW_WORD, 0},
		{"LOG", "log", CTL_ROW_WORD, 0},
		{"NODE", "node", CTL_ROW_WORD, 3},
		{"STATE", "state", CTL_ROW_STATE, 0},
		{"DONE", "done", CTL_ROW_NUMBER, CTL_ROW_EXACT},
		{"OF", "total", CTL_ROW_NUMBER, CTL_ROW_EXACT},
		{"BEGUN", "begun_ms", CTL_ROW_TIME, 2},
		{"BY", "by", CTL_ROW_WORD, 4},
		{"TEXT", "text", CTL_ROW_WORD, 0},
		{0},
	};
	const struct ctl_options *options = arguments->options;
	bool for_person = !options->json && !options->csv;
	json_t *operation;
	json_t *answer;
	enum ctl_exit result = ctl_api_call(arguments->options, NULL, &answer, "/v1/operations%s",
					    arguments->own->running ? "?state=running" : "");
	json_t *operations = json_incref(json_object_get(answer, "operations"));
	size_t i;

	json_decref(answer);
	if (result != CTL_EXIT_OK)
		return result;
	/* How far it is, in its state: bytes of one kind and partitions of another say little. */
	json_array_foreach(operations, i, operation)
	{
		json_int_t done = json_integer_value(json_object_get(operation, "done"));
		json_int_t total = json_integer_value(json_object_get(operation, "total"));

		if (for_person && strcmp(ctl_json_word(operation, "state"), "running") == 0 &&
		    total > 0 && done <= total) {
			(void)json_object_set_new(
				operation, "state",
				json_sprintf("running, %lld%%", (long long)(done * 100 / total)));
		}
	}
	ctl_rows_print(columns, operations, options);
	return CTL_EXIT_OK;
}

static const struct ctl_usage_item list_items[] = {
	{"running", 0, NULL, "only those that run", CTL_AT_OWN(running), NULL}, {0}};

const struct ctl_verb ctl_operation_list = {.doc = list_doc,
					    .items = {list_items},
					    .run = list,
					    .lists = true,
					    .watches = true,
					    CTL_OWNS()};

/* ---- one of them ---- */

static void print_text(const char *title, const char *text)
{
	char *expanded = ctl_names_expand(ctl_heap_print("%s", text));

	printf("%-10s%s\n", title, expanded);
	free(expanded);
}

static void print_time(const char *title, const json_t *at_ms)
{
	if (json_is_integer(at_ms))
		printf("%-10s%s\n", title, ctl_rows_time(json_integer_value(at_ms)).text);
}

/* Everything about one of them, a line each. */
static void print(const struct ctl_arguments *arguments, json_t *operation)
{
	char *wanted = ctl_json_text(json_object_get(operation, "args"), JSON_COMPACT);

	(void)arguments;
	ctl_json_make_plain(operation, stdout);
	printf("%-10s%lld, %s\n", "operation", (long long)ctl_json_number(operation, "id"),
	       ctl_json_word(operation, "kind"));
	print_text("wanted", wanted != NULL ? wanted : "?");
	printf("%-10s%s%s\n", "state", ctl_json_word(operation, "state"),
	       json_is_true(json_object_get(operation, "cancel_wanted")) ? ", to be cancelled"
									 : "");
	printf("%-10s%lld of %lld\n", "steps", (long long)ctl_json_number(operation, "done"),
	       (long long)ctl_json_number(operation, "total"));
	print_text("text", ctl_json_word(operation, "text"));
	print_time("begun", json_object_get(operation, "begun_ms"));
	print_time("ended", json_object_get(operation, "ended_ms"));
	printf("%-10s%s\n", "by", ctl_json_word(operation, "by"));
	free(wanted);
}

static enum ctl_exit await(const struct ctl_arguments *arguments, json_t *operation)
{
	return ctl_operation_follow(json_incref(operation), arguments);
}

/* The path needs plain digits, which are never longer than what was typed, such as "1,234". */
static void read_number(void *field, char *text, struct argp_state *state)
{
	uint64_t number = 0;

	if (ctl_units_parse_u64(text, INT64_MAX, &number) != QR_OK)
		ctl_usage_refuse(state, "'%s' is not an operation: give its number", text);
	(void)snprintf(text, strlen(text) + 1, "%llu", (unsigned long long)number);
	*(const char **)field = text;
}

static const struct ctl_usage_item items[] = {
	{NULL, 0, "NUMBER", "which operation? 'quorate operation list' names them", CTL_AT(name),
	 read_number},
	{0},
};

const struct ctl_verb ctl_operation_show = {
	.doc = show_doc, .object = items, .action = &ctl_action_get_operation, .print = print};
const struct ctl_verb ctl_operation_wait = {
	.doc = wait_doc, .object = items, .action = &ctl_action_get_operation, .show = await};
const struct ctl_verb ctl_operation_cancel = {.doc = cancel_doc,
					      .object = items,
					      .action = &ctl_action_cancel_operation,
					      .print = print,
					      .has_no_dry_run = true};

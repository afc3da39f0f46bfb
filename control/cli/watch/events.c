/*
 * `quorate events`: the control log as a person reads it: who asked for what, and what came of it.
 */
#include "control/cli/api/api.h"
#include "control/cli/command.h"
#include "control/cli/terminal/interrupt.h"
#include "control/cli/terminal/rows.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/names.h"
#include "control/shared/base/terminal.h"
#include "control/shared/base/units.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct own_arguments {
	uint64_t from; /* offset; UINT64_MAX: none was given */
	bool follow;
	bool shows_steps;
};

static const char doc[] =
	"Show the changes to the cluster, each with its subject and outcome: the newest events, or "
	"all from an offset on.\v"
	"The table omits the progress of operations; JSON and CSV have all events. "
	"With -o json, each event is an object on a line of its own.\n\n"
	"Examples:\n"
	"  quorate events --follow\n"
	"  quorate events --from 0 -o json | jq 'select(.outcome.accepted | not)'";

#define NEWEST 100 /* events that the table shows without --from */
#define MARGIN 42  /* columns in front of an event's arguments */

static const struct ctl_usage_item items[] = {
	{"follow", 'f', NULL, "wait for new ones, until interrupted", CTL_AT_OWN(follow), NULL},
	{"from", 0, "OFFSET", "begin with this one", CTL_AT_OWN(from), ctl_usage_number},
	{"steps", 0, NULL, "also show the progress of operations", CTL_AT_OWN(shows_steps), NULL},
	{0},
};

/* ---- one event ---- */

static const struct ctl_row_column columns[] = {
	{"OFFSET", "offset", CTL_ROW_NUMBER, 0},
	{"TIME", "at_ms", CTL_ROW_TIME, 0},
	{"TYPE", "type", CTL_ROW_WORD, 0},
	{"BY", "by", CTL_ROW_WORD, 0},
	{"ARGUMENTS", "arguments", CTL_ROW_WORD, 0},
	{"OUTCOME", "outcome", CTL_ROW_WORD, 0},
	{0},
};

/* Add "key=value"; what is nothing is left out. */
static void add_argument(char **text, const char *key, const json_t *value)
{
	const char *string = json_string_value(value);
	char *shown;

	if (json_is_null(value) || json_is_false(value) ||
	    (json_is_array(value) && json_array_size(value) == 0))
		return;
	shown = string != NULL ? ctl_heap_print("%s", string)
			       : json_dumps(value, JSON_COMPACT | JSON_ENCODE_ANY);
	ctl_heap_add(text, "%s%s=%s", (*text)[0] != '\0' ? " " : "", key,
		     shown != NULL ? shown : "?");
	free(shown);
}

/* The text of a step begins with what it counts: "bytes; events/0: filling node 4". */
static const char *without_unit(const char *text)
{
	size_t word = strspn(text, "abcdefghijklmnopqrstuvwxyz");

	return word != 0 && strncmp(text + word, "; ", 2) == 0 ? text + word + 2 : text;
}

/* "log=orders partitions=3"; what was written for a person stands in front. */
static char *arguments_text(json_t *object)
{
	char *text = ctl_heap_print("%s", without_unit(ctl_json_word(object, "text")));
	const char *key;
	json_t *value;

	json_object_foreach(object, key, value)
	{
		if (strcmp(key, "text") != 0)
			add_argument(&text, key, value);
	}
	return text;
}

static const char *outcome_text(const json_t *event)
{
	const json_t *outcome = json_object_get(event, "outcome");
	const char *detail = json_string_value(json_object_get(outcome, "detail"));

	if (!json_is_object(outcome))
		return "not remembered";
	if (json_is_true(json_object_get(outcome, "accepted")))
		return "accepted";
	return detail != NULL ? detail : "refused";
}

/* One line a terminal is wide; what was refused has a second one, which is whole. */
static void print_line(const json_t *row, bool accepted)
{
	struct ctl_text when = ctl_rows_time(json_integer_value(json_object_get(row, "at_ms")));
	const char *type = json_string_value(json_object_get(row, "type"));
	const char *by = json_string_value(json_object_get(row, "by"));
	const char *dim = ctl_terminal_style(stdout, CTL_STYLE_DIM);
	const char *plain = ctl_terminal_style(stdout, CTL_STYLE_NONE);
	unsigned columns_wide = ctl_terminal_columns(stdout);
	char *text = ctl_heap_print("%s%s%s", by != NULL ? by : "", by != NULL ? ": " : "",
				    json_string_value(json_object_get(row, "arguments")));
	size_t size = strlen(text);
	bool cut = columns_wide > MARGIN && ctl_terminal_cells(text, size) > columns_wide - MARGIN;

	if (cut)
		size = ctl_terminal_fit(text, columns_wide - MARGIN - 1);
	printf("%s%6lld  %s%s  %s%-16s%s  %.*s%s\n", dim,
	       (long long)json_integer_value(json_object_get(row, "offset")),
	       when.text + strlen("2026-"), plain, ctl_terminal_style(stdout, CTL_STYLE_TITLE),
	       type != NULL ? type : "?", plain, (int)size, text, cut ? "…" : "");
	if (!accepted) {
		printf("%24srefused: %s%s%s\n", "", ctl_terminal_style(stdout, CTL_STYLE_BAD),
		       json_string_value(json_object_get(row, "outcome")), plain);
	}
	free(text);
}

static bool hides_steps(const struct ctl_arguments *arguments)
{
	return !arguments->own->shows_steps && !arguments->options->json &&
	       !arguments->options->csv;
}

static bool is_step(const json_t *event)
{
	return strcmp(ctl_json_word(event, "type"), "operation.step") == 0;
}

static bool show(void *context, const json_t *event)
{
	const struct ctl_arguments *arguments = context;
	const char *outcome = outcome_text(event);
	char *text;
	json_t *row;

	if (hides_steps(arguments) && is_step(event))
		return true;
	if (arguments->options->json) {
		(void)ctl_json_print(event, stdout, JSON_COMPACT);
		putchar('\n');
		return fflush(stdout) == 0;
	}
	text = arguments_text(json_object_get(event, "args"));
	ctl_names_learn(seal_text(ctl_json_word(
		json_object_get(json_object_get(event, "args"), "properties"), CTL_NAME_PROPERTY)));
	if (!arguments->options->csv)
		text = ctl_names_expand(text);
	row = json_copy((json_t *)event);
	(void)json_object_set_new(row, "arguments", json_string(text));
	(void)json_object_set_new(row, "outcome", json_string(outcome));
	ctl_json_make_plain(row, stdout);
	if (arguments->options->csv) {
		ctl_rows_print_csv_line(columns, row, stdout);
	} else {
		print_line(row, strcmp(outcome, "accepted") == 0 ||
					strcmp(outcome, "not remembered") == 0);
	}
	json_decref(row);
	free(text);
	return fflush(stdout) == 0; /* else whoever read it has gone */
}

/* ---- all of them ---- */

/* Steps may fill the newest page, so take the newest other events from the largest page. */
static enum ctl_exit show_newest(struct ctl_arguments *arguments, uint64_t *ret_next)
{
	json_t *page;
	enum ctl_exit result =
		ctl_api_call(arguments->options, NULL, &page, "/v1/events?limit=1000");
	const json_t *events = json_object_get(page, "events");
	size_t at = json_array_size(events);

	for (unsigned count = 0; at > 0 && count < NEWEST;)
		count += !is_step(json_array_get(events, --at));
	while (at < json_array_size(events) && show(arguments, json_array_get(events, at)))
		at++;
	if (result == CTL_EXIT_OK)
		*ret_next = ctl_json_number(page, "next");
	json_decref(page);
	return result;
}

static enum ctl_exit run(struct ctl_arguments *arguments)
{
	struct ctl_api_subscription feed = {.path = "/v1/events",
					    .key = "events",
					    .from = arguments->own->from,
					    .follow = arguments->own->follow,
					    .take = show,
					    .context = arguments};
	enum ctl_exit result = CTL_EXIT_OK;

	ctl_interrupt_catch();
	if (arguments->options->csv)
		ctl_rows_print_csv_line(columns, NULL, stdout);
	if (hides_steps(arguments) && feed.from == UINT64_MAX)
		result = show_newest(arguments, &feed.from);
	return result == CTL_EXIT_OK ? ctl_api_read(arguments->options, &feed) : result;
}

const struct ctl_verb ctl_events = {
	.doc = doc, .items = {items}, .run = run, .lists = true, CTL_OWNS(.from = UINT64_MAX)};

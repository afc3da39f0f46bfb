/*
 * `quorate service watch`: the changes of the registry, in their order. Any daemon continues the
 * stream of another, by the index of the last change.
 */
#include "control/cli/api/api.h"
#include "control/cli/services/service.h"
#include "control/cli/terminal/interrupt.h"
#include "control/cli/terminal/rows.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"

#include <stdlib.h>
#include <string.h>

struct own_arguments {
	uint64_t from; /* index; UINT64_MAX: none was given */
	bool from_end; /* begin with the next change */
};

static const char doc[] =
	"Show the instances of all services, or of one, and then each change, until interrupted."
	"\v"
	"If a daemon fails, the next one continues without a gap or a repetition. If the daemons "
	"no longer have the changes that are due, 'reset' says so, and all instances follow again "
	"as 'present', up to 'synced'. With -o json, each event is an object on a line of its "
	"own.\n"
	"\n"
	"Examples:\n"
	"  quorate service watch orders\n"
	"  quorate service watch --from 1200 -o json";

static void read_from(void *field, char *text, struct argp_state *state)
{
	ctl_usage_number(field, text, state);
	if (*(uint64_t *)field == 0)
		*(uint64_t *)field = 1; /* the first change */
}

static const struct ctl_usage_item items[] = {
	{"from", 0, "INDEX", "begin with this change, and not with the instances", CTL_AT_OWN(from),
	 read_from},
	{"new", 0, NULL, "show only what changes from now on", CTL_AT_OWN(from_end), NULL},
	{0},
};

static const struct ctl_row_column columns[] = {
	{"INDEX", "index", CTL_ROW_NUMBER, 0},
	{"TIME", "time_ms", CTL_ROW_TIME, 0},
	{"TYPE", "type", CTL_ROW_WORD, 0},
	{"SERVICE", "service", CTL_ROW_WORD, 0},
	{"INSTANCE", "id", CTL_ROW_WORD, 0},
	{"ADDRESS", "address", CTL_ROW_WORD, 0},
	{"HEALTH", "health", CTL_ROW_WORD, 0},
	{"CAUSE", "cause", CTL_ROW_WORD, 0},
	{0},
};

struct watching {
	const struct ctl_options *options;
	bool expects_reset; /* the stream begins with one, which is no news */
};

static void check(void *context, const struct argp_state *state)
{
	const struct ctl_arguments *arguments = context;

	if (arguments->own->from_end && arguments->own->from != UINT64_MAX)
		ctl_usage_refuse(state, "a stream has one beginning: use --from or --new");
}

static char *subject_of(const json_t *row)
{
	const char *type = ctl_json_word(row, "type");
	const char *id = ctl_json_word(row, "id");
	const char *cause = ctl_json_word(row, "cause");
	char *text;

	if (strcmp(type, "reset") == 0)
		return ctl_heap_print("changes were missed: all instances follow again");
	if (strcmp(type, "synced") == 0)
		return ctl_heap_print("changes follow");
	text = ctl_heap_print("%s%s%s", ctl_json_word(row, "service"), id[0] != '\0' ? "/" : "",
			      id);
	if (id[0] == '\0' || strcmp(type, "deregistered") == 0)
		return text;
	if (strcmp(id, ctl_json_word(row, "address")) != 0)
		ctl_heap_add(&text, " at %s", ctl_json_word(row, "address"));
	ctl_heap_add(&text, " %s %s%s%s", strcmp(type, "expired") == 0 ? "was" : "is",
		     ctl_json_word(row, "health"), cause[0] != '\0' ? ": " : "", cause);
	return text;
}

static void print_line(const json_t *row)
{
	json_int_t at_ms = json_integer_value(json_object_get(row, "time_ms"));
	char *subject = subject_of(row);

	ctl_rows_say("%6llu  %-14s  %-12s  %s", (unsigned long long)ctl_json_number(row, "index"),
		     at_ms > 0 ? ctl_rows_time(at_ms).text + strlen("2026-") : "",
		     ctl_json_word(row, "type"), subject);
	free(subject);
}

static bool show(void *context, const json_t *event)
{
	struct watching *watching = context;
	const json_t *instance = json_object_get(event, "instance");
	bool is_news =
		!watching->expects_reset || strcmp(ctl_json_word(event, "type"), "reset") != 0;
	json_t *row = json_is_object(instance) ? ctl_service_row(instance) : json_object();

	watching->expects_reset = false;
	(void)json_object_update(row, (json_t *)event);
	if (watching->options->json) {
		(void)ctl_json_print(event, stdout, JSON_COMPACT);
		putchar('\n');
	} else if (watching->options->csv) {
		ctl_rows_print_csv_line(columns, row, stdout);
	} else if (is_news) {
		print_line(row);
	}
	json_decref(row);
	return fflush(stdout) == 0; /* else its reader has gone */
}

static enum ctl_exit run(struct ctl_arguments *arguments)
{
	struct watching watching = {arguments->options, arguments->own->from == UINT64_MAX &&
								!arguments->own->from_end};
	char *query = arguments->name != NULL
			      ? ctl_heap_print("service=%s&", ctl_api_quote(arguments->name).text)
			      : NULL;
	const struct ctl_api_subscription feed = {.path = "/v1/service-events",
						  .from = arguments->own->from,
						  .query = query,
						  .afresh = "present=1",
						  .begins_afresh = watching.expects_reset,
						  .outlasts = true,
						  .take = show,
						  .context = &watching};
	enum ctl_exit result;

	ctl_interrupt_catch();
	ctl_complain_as_daemon("quorate"); /* the daemons may stay down for long */
	if (arguments->options->csv)
		ctl_rows_print_csv_line(columns, NULL, stdout);
	result = ctl_api_follow(arguments->options, &feed);
	free(query);
	return result;
}

const struct ctl_verb ctl_service_watch = {.doc = doc,
					   .items = {ctl_takes_any_service, items},
					   .check = check,
					   .run = run,
					   .lists = true,
					   CTL_OWNS(.from = UINT64_MAX)};

/*
 * `quorate service top`: what is failing, and the calls of all daemons, by service or by instance.
 */
#include "control/cli/services/figures.h"
#include "control/cli/services/service.h"
#include "control/cli/terminal/rows.h"
#include "control/shared/base/json.h"
#include "control/shared/base/terminal.h"

#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define OTHER_LINES 11 /* of a screen: the sentence, which wraps, the titles and the notes */

static const char doc[] =
	"Say what is failing, and show calls, errors and latency of each service, or of each "
	"instance of one. It adds up the figures of all control daemons that it reaches."
	"\v"
	"On a terminal it draws again every second, until interrupted. Rates and latencies cover "
	"the last 5 to 10 seconds. What fails comes first; it shows at most 1,000 rows. The exit "
	"code is 3 while a service is degraded or down.\n"
	"\n"
	"Examples:\n"
	"  quorate service top\n"
	"  quorate service top orders -o json";

static const struct ctl_usage_item items[] = {
	{"once", 0, NULL, "print once, on a terminal too", CTL_AT(once), NULL},
	{0},
};

static const struct ctl_row_column service_columns[] = {
	{"SERVICE", "name", CTL_ROW_WORD, 0},
	{"STATE", "state", CTL_ROW_STATE, 0},
	{"PASSING", "passing", CTL_ROW_COUNT, 0},
	{"CRITICAL", "critical", CTL_ROW_FAULTS, 1},
	{"EJECTED", "ejected", CTL_ROW_FAULTS, 2},
	{"CALLS/S", "requests_per_s", CTL_ROW_RATE, 0},
	{"ERRORS/S", "errors_per_s", CTL_ROW_FAULTS, 0},
	{"P50", "p50_us", CTL_ROW_MICROS, 3},
	{"P99", "p99_us", CTL_ROW_MICROS, 0},
	{"ACTIVE", "in_flight", CTL_ROW_COUNT, 5},
	{"CALLS", "requests", CTL_ROW_COUNT, 4},
	{"RETRIES", "retries", CTL_ROW_COUNT, 6},
	{0},
};

static const struct ctl_row_column instance_columns[] = {
	{"INSTANCE", "id", CTL_ROW_WORD, 0},
	{"HEALTH", "health", CTL_ROW_STATE, 0},
	{"BREAKER", "breaker", CTL_ROW_STATE, 0},
	{"CALLS/S", "requests_per_s", CTL_ROW_RATE, 0},
	{"ERRORS/S", "errors_per_s", CTL_ROW_FAULTS, 0},
	{"P50", "p50_us", CTL_ROW_MICROS, 1},
	{"P99", "p99_us", CTL_ROW_MICROS, 0},
	{"ACTIVE", "in_flight", CTL_ROW_COUNT, 3},
	{"CALLS", "requests", CTL_ROW_COUNT, 2},
	{0},
};

static size_t rows_that_fit(const struct ctl_options *options)
{
	struct winsize size;

	if (!options->watch || options->csv || ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 ||
	    size.ws_row == 0)
		return SIZE_MAX;
	return size.ws_row > OTHER_LINES ? (size_t)size.ws_row - OTHER_LINES : 1;
}

static void print(const struct ctl_arguments *arguments, const json_t *sum)
{
	const struct ctl_options *options = arguments->options;
	const json_t *services = json_object_get(sum, "services");
	const json_t *one = arguments->name != NULL ? json_array_get(services, 0) : NULL;
	const json_t *list = one != NULL ? json_object_get(one, "instances") : services;
	const struct ctl_row_column *columns = one != NULL ? instance_columns : service_columns;
	uint64_t all = one != NULL ? ctl_json_number(one, "instance_count")
				   : ctl_json_number(sum, "service_count");
	size_t count = rows_that_fit(options);
	json_t *rows = json_array();

	count = count < json_array_size(list) ? count : json_array_size(list);
	for (size_t i = 0; i < count; i++)
		ctl_json_append(rows, ctl_figures_row(json_array_get(list, i)));
	if (options->csv) {
		ctl_rows_print(columns, rows, options);
		return;
	}
	ctl_figures_print_summary(one != NULL ? one : sum);
	if (count == 0) {
		json_decref(rows);
		return;
	}
	putchar('\n');
	ctl_rows_print(columns, rows, options);
	if (all > count)
		printf("and %s more\n", ctl_units_count(all - count).text);
	ctl_figures_print_sources(sum);
}

static enum ctl_exit run(struct ctl_arguments *arguments)
{
	json_t *sum;
	enum ctl_exit result = ctl_figures_fetch(arguments->options, arguments->name, &sum);

	if (result != CTL_EXIT_OK)
		return result;
	if (arguments->options->json) {
		ctl_rows_print_json(sum, arguments->options);
	} else {
		print(arguments, sum);
	}
	arguments->options->is_answered = true;
	result = strcmp(ctl_json_word(sum, "state"), "ok") == 0 ? CTL_EXIT_OK : CTL_EXIT_UNHEALTHY;
	json_decref(sum);
	return result;
}

const struct ctl_verb ctl_service_top = {.doc = doc,
					 .items = {ctl_takes_any_service, items},
					 .run = run,
					 .lists = true,
					 .watches = true,
					 .is_live = true};

/*
 * Waiting for an operation. The daemon that is asked holds the answer back until the operation has
 * ended or LOOK_S have passed, so a person sees steps as they come, and nobody is asked in vain.
 */
#include "control/cli/cluster/operation.h"
#include "control/cli/terminal/interrupt.h"
#include "control/cli/terminal/rows.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/labels.h"
#include "control/shared/base/names.h"
#include "control/shared/base/plain.h"
#include "control/shared/base/terminal.h"
#include "control/shared/base/units.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LOOK_S 1
#define TELL_AGAIN (10 * QR_SECOND) /* what has not changed */

/* How much of it is done, in what its text says first: "partitions; events/0 goes to node 4". */
static char *steps_text(const json_t *operation, const char **text)
{
	long long done = (long long)ctl_json_number(operation, "done");
	long long total = (long long)ctl_json_number(operation, "total");
	size_t unit = strspn(*text, "abcdefghijklmnopqrstuvwxyz");
	const char *counted = *text;

	if (strncmp(*text + unit, "; ", 2) == 0) {
		*text += unit + 2;
	} else {
		unit = 0;
	}
	if (total == 0)
		return ctl_heap_print("%s", "");
	if (unit == 5 && strncmp(counted, "bytes", unit) == 0) {
		return ctl_heap_print("%s of %s (%.0f %%): ", ctl_units_bytes((double)done).text,
				      ctl_units_bytes((double)total).text,
				      done < total ? 100 * (double)done / (double)total : 100);
	}
	return ctl_heap_print("%lld of %lld%s%.*s: ", done, total, unit > 0 ? " " : "", (int)unit,
			      counted);
}

/* "operation 17: 1 of 3 partitions: events/0 goes to node 4"; what is not known yet is left out. */
static char *progress_text(const json_t *operation)
{
	const char *text = ctl_json_word(operation, "text");
	char *steps = steps_text(operation, &text);
	char *progress = ctl_heap_print(
		"operation %lld: %s%s", (long long)ctl_json_number(operation, "id"), steps,
		text[0] != '\0' ? text
				: "it has begun, and waits for the control daemon "
				  "beside the node that leads the control log");

	free(steps);
	return progress;
}

struct shown {
	char *text; /* NULL: nothing yet */
	qr_ns since;
	qr_ns told_at;
};

/*
 * On a terminal one line that changes; else a line for each step. What stays as it is is told again
 * from time to time, with how long it has been so: nobody has to guess whether it still goes on.
 */
static void show(const json_t *operation, struct shown *shown)
{
	char *text = progress_text(operation);
	unsigned columns = ctl_terminal_columns(stderr);
	qr_ns now = ctl_clock_now();
	bool same = shown->text != NULL && strcmp(shown->text, text) == 0;
	char *line;
	char *plain;

	if (same && now - shown->told_at < TELL_AGAIN) {
		free(text);
		return;
	}
	free(shown->text);
	*shown = (struct shown){text, same ? shown->since : now, now};
	line = same ? ctl_heap_print("%s (for %s)", text, ctl_units_span(now - shown->since).text)
		    : ctl_heap_print("%s", text);
	line = ctl_names_expand(line);
	plain = ctl_plain_for(stderr, line);
	if (columns > 0) {
		fprintf(stderr, "\r\033[K%.*s", (int)ctl_terminal_fit(plain, columns - 1), plain);
		(void)fflush(stderr);
	} else {
		fprintf(stderr, "%s\n", plain);
	}
	free(plain);
	free(line);
}

static bool runs(const json_t *operation)
{
	return strcmp(ctl_json_word(operation, "state"), "running") == 0;
}

static enum ctl_exit judge(const json_t *operation)
{
	const char *state = ctl_json_word(operation, "state");
	bool partial = strcmp(state, "partial") == 0;
	const char *text = ctl_json_word(operation, "text");

	if (strcmp(state, "done") == 0)
		return CTL_EXIT_OK;
	if (partial) {
		ctl_complain("%s", text);
	} else {
		ctl_complain("operation %lld %s: %s", (long long)ctl_json_number(operation, "id"),
			     state[0] != '\0' ? state : "is not known", text);
	}
	return partial ? CTL_EXIT_UNHEALTHY : CTL_EXIT_FAILED;
}

enum ctl_exit ctl_operation_wait_for(json_t **operation, struct ctl_options *options)
{
	const struct ctl_api_request request = {.timeout = (LOOK_S + 30) * QR_SECOND};
	long long id = (long long)ctl_json_number(*operation, "id");
	enum ctl_exit result = CTL_EXIT_OK;
	struct shown shown = {0};

	ctl_interrupt_catch();
	while (result == CTL_EXIT_OK && runs(*operation) && !ctl_interrupt_is_wanted()) {
		show(*operation, &shown);
		json_decref(*operation);
		result = ctl_api_call(options, &request, operation, "/v1/operations/%lld?wait=%d",
				      id, LOOK_S);
	}
	if (shown.text != NULL && ctl_terminal_is(stderr)) {
		fputs("\r\033[K", stderr);
		(void)fflush(stderr);
	}
	free(shown.text);
	if (ctl_interrupt_is_wanted()) {
		ctl_complain("interrupted: the operation continues in the background; 'quorate "
			     "operation wait %lld' waits again, 'quorate operation cancel %lld' "
			     "stops it",
			     id, id);
		return CTL_EXIT_FAILED;
	}
	return result == CTL_EXIT_OK ? judge(*operation) : result;
}

enum ctl_exit ctl_operation_follow(json_t *operation, const struct ctl_arguments *arguments)
{
	struct ctl_options *options = arguments->options;
	long long id = (long long)ctl_json_number(operation, "id");
	enum ctl_exit result = CTL_EXIT_OK;

	if (!arguments->no_wait)
		result = ctl_operation_wait_for(&operation, options);
	if (options->json && (arguments->no_wait || (operation != NULL && !runs(operation)))) {
		ctl_rows_print_json(operation, options);
	} else if (!options->json && arguments->no_wait) {
		printf("operation %lld has begun: 'quorate operation wait %lld' waits for its "
		       "end\n",
		       id, id);
	} else if (!options->json && result == CTL_EXIT_OK) {
		char *text =
			ctl_names_expand(ctl_heap_print("%s", ctl_json_word(operation, "text")));

		ctl_rows_say("%s%s", strstr(text, CTL_LABEL_DONE) != NULL ? "" : CTL_LABEL_DONE,
			     text);
		free(text);
	}
	json_decref(operation);
	return result;
}

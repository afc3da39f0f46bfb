/*
 * `quorate audit`: who did what, when, from where, and with what result.
 */
#include "control/cli/api/api.h"
#include "control/cli/command.h"
#include "control/cli/terminal/interrupt.h"
#include "control/cli/terminal/rows.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/names.h"
#include "control/shared/base/plain.h"
#include "control/shared/base/terminal.h"

#include <stdlib.h>
#include <string.h>

struct own_arguments {
	uint64_t from;	/* offset; UINT64_MAX: none was given */
	qr_ns since_ns; /* 0: none was given */
	const char *subject;
	bool follow;
};

static const char doc[] =
	"Show the audit log: changes, logins, tickets and refusals, each with its subject, time, "
	"origin and result. It prints the newest records, or all that the options select.\v"
	"With -o json, each record is an object on a line of its own.\n\n"
	"Examples:\n"
	"  quorate audit --follow\n"
	"  quorate audit --subject user:ada --since yesterday\n"
	"  quorate audit --from 0 -o json | jq 'select(.result != \"ok\")'";

static const struct ctl_usage_item items[] = {
	{"follow", 'f', NULL, "wait for new ones, until interrupted", CTL_AT_OWN(follow), NULL},
	{"from", 0, "OFFSET", "begin with this one", CTL_AT_OWN(from), ctl_usage_number},
	{"since", 0, "TIME",
	 "only what happened from then on, such as 2h, yesterday or 2026-01-31T12:00Z",
	 CTL_AT_OWN(since_ns), ctl_read_moment},
	{"subject", 0, "SUBJECT",
	 "only what this subject did, such as user:ada or uid:1000; a name alone matches any kind",
	 CTL_AT_OWN(subject), NULL},
	{0},
};

static const struct ctl_row_column columns[] = {
	{"OFFSET", "offset", CTL_ROW_NUMBER, 0}, {"TIME", "time_ms", CTL_ROW_TIME, 0},
	{"SUBJECT", "subject", CTL_ROW_WORD, 0}, {"FROM", "from", CTL_ROW_WORD, 0},
	{"NODE", "node", CTL_ROW_NUMBER, 0},	 {"ACTION", "action", CTL_ROW_WORD, 0},
	{"OBJECT", "object", CTL_ROW_WORD, 0},	 {"RESULT", "result", CTL_ROW_WORD, 0},
	{"COUNT", "count", CTL_ROW_COUNT, 0},	 {0},
};

/* Whoever is refused chooses some of these texts: in a file, too, a record stays one line. */
static void print_word(const json_t *record, const char *key, int width)
{
	const char *word = ctl_json_word(record, key);
	char *expanded = ctl_names_expand(ctl_heap_print("%s", word[0] != '\0' ? word : "-"));
	char *plain = ctl_plain_line(expanded);

	printf("%-*s", width, plain);
	free(plain);
	free(expanded);
}

/* Nothing is cut: a line that is too long for the terminal goes on in the next. */
static void print_line(const json_t *record)
{
	struct ctl_text when =
		ctl_rows_time(json_integer_value(json_object_get(record, "time_ms")));
	const char *plain = ctl_terminal_style(stdout, CTL_STYLE_NONE);
	bool is_ok = strcmp(ctl_json_word(record, "result"), "ok") == 0;
	json_int_t count = json_integer_value(json_object_get(record, "count"));

	printf("%s%6lld  %s%s  %s", ctl_terminal_style(stdout, CTL_STYLE_DIM),
	       (long long)json_integer_value(json_object_get(record, "offset")), when.text, plain,
	       ctl_terminal_style(stdout, is_ok ? CTL_STYLE_GOOD : CTL_STYLE_BAD));
	print_word(record, "result", 15);
	printf("%s ", plain);
	print_word(record, "subject", 14);
	printf(" %s", ctl_terminal_style(stdout, CTL_STYLE_TITLE));
	print_word(record, "action", 0);
	printf("%s ", plain);
	if (ctl_json_word(record, "object")[0] != '\0')
		print_word(record, "object", 0);
	printf(" %s", ctl_terminal_style(stdout, CTL_STYLE_DIM));
	if (ctl_json_word(record, "from")[0] != '\0') {
		printf(" from ");
		print_word(record, "from", 0);
	}
	printf(" at node %lld%s", (long long)json_integer_value(json_object_get(record, "node")),
	       plain);
	if (count > 1)
		printf(", %lld times", (long long)count);
	putchar('\n');
}

static bool is_wanted(const struct ctl_arguments *arguments, const json_t *record)
{
	const char *subject = ctl_json_word(record, "subject");
	const char *colon = strchr(subject, ':');

	if (ctl_json_number(record, "time_ms") < arguments->own->since_ns / QR_MS)
		return false;
	return arguments->own->subject == NULL || strcmp(subject, arguments->own->subject) == 0 ||
	       (colon != NULL && strcmp(colon + 1, arguments->own->subject) == 0);
}

static bool show(void *context, const json_t *record)
{
	const struct ctl_arguments *arguments = context;
	const struct ctl_options *options = arguments->options;

	if (!is_wanted(arguments, record))
		return true;
	if (options->json) {
		(void)ctl_json_print(record, stdout, JSON_COMPACT);
		putchar('\n');
	} else if (options->csv) {
		ctl_rows_print_csv_line(columns, record, stdout);
	} else {
		print_line(record);
	}
	return fflush(stdout) == 0; /* else whoever read it has gone */
}

/* A filter searches the whole log, or all since its time, and not only the newest page. */
static enum ctl_exit find_start(struct ctl_arguments *arguments)
{
	json_t *page = NULL;
	enum ctl_exit result;

	if (arguments->own->from == UINT64_MAX &&
	    (arguments->own->subject != NULL || arguments->own->since_ns != 0))
		arguments->own->from = 0;
	if (arguments->own->since_ns == 0)
		return CTL_EXIT_OK;
	result = ctl_api_call(arguments->options, NULL, &page,
			      "/v1/audit?from=%llu&since_ms=%llu&limit=0",
			      (unsigned long long)arguments->own->from,
			      (unsigned long long)(arguments->own->since_ns / QR_MS));
	arguments->own->from = ctl_json_number(page, "next");
	json_decref(page);
	return result;
}

static enum ctl_exit run(struct ctl_arguments *arguments)
{
	enum ctl_exit result = find_start(arguments);
	const struct ctl_api_subscription feed = {.path = "/v1/audit",
						  .key = "records",
						  .from = arguments->own->from,
						  .follow = arguments->own->follow,
						  .take = show,
						  .context = arguments};

	if (result != CTL_EXIT_OK)
		return result;
	ctl_interrupt_catch();
	if (arguments->options->csv)
		ctl_rows_print_csv_line(columns, NULL, stdout);
	return ctl_api_read(arguments->options, &feed);
}

const struct ctl_verb ctl_audit = {
	.doc = doc, .items = {items}, .run = run, .lists = true, CTL_OWNS(.from = UINT64_MAX)};

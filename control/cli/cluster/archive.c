/*
 * `quorate archive enable`, `disable` and `status`. A new key is on disk before the cluster gets
 * it.
 */
#include "control/cli/cluster/archive.h"

#include "control/cli/request.h"
#include "control/cli/terminal/confirm.h"
#include "control/cli/terminal/interrupt.h"
#include "control/cli/terminal/rows.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/json.h"

#include "dataplane/keys/keys.h"

#include <string.h>

#define CHECK_NS (70 * QR_SECOND)
#define FIRST_ROUNDS_NS (30 * QR_SECOND)

static const char enable_doc[] =
	"Copy all logs continuously to a bucket or a directory, or change the archive's settings.\v"
	"It checks the URL, and waits for each node's first round. It exits with 3 on a problem. "
	"A new URL or key begins a new timeline, which uploads everything again.\n\n"
	"Example:\n"
	"  quorate archive enable /mnt/archive --archive-key archive.key --window 30d";
static const char disable_doc[] = "Stop archiving. The objects stay, and can still be restored.\v"
				  "Example:\n"
				  "  quorate archive disable --yes";
static const char status_doc[] =
	"Show the archive's settings, and the times that it can restore.\v"
	"Exits with 3 if it names a problem, such as a node that cannot upload.\n\n"
	"Example:\n"
	"  quorate archive status";

static bool is_enabled(const json_t *status)
{
	return json_is_true(json_object_get(status, "enabled"));
}

static struct ctl_text span_of(const json_t *status, const char *name)
{
	qr_ns span_ns = ctl_json_number(status, name) * QR_MS;

	return span_ns < QR_SECOND ? ctl_units_duration(span_ns) : ctl_units_span(span_ns);
}

void ctl_archive_print_line(const json_t *status)
{
	json_int_t newest_ms = (json_int_t)ctl_json_number(status, "newest_ms");

	if (newest_ms == 0) {
		puts(is_enabled(status) ? "Archive:  on; no restorable time is known yet"
					: "Archive:  off");
	} else {
		printf("Archive:  restorable up to %s (%s ago)\n", ctl_rows_time(newest_ms).text,
		       span_of(status, "lag_ms").text);
	}
}

static void print_table(json_t *status)
{
	static const struct ctl_row_column columns[] = {
		{"NODE", "node", CTL_ROW_NUMBER, 0}, {"STATE", "state", CTL_ROW_STATE, 0}, {0}};
	json_int_t oldest_ms = (json_int_t)ctl_json_number(status, "oldest_ms");

	ctl_archive_print_line(status);
	if (!is_enabled(status))
		return;
	ctl_json_make_plain(status, stdout);
	if (oldest_ms != 0) /* rounded up, so that the printed second can be restored */
		printf("Oldest:   %s\n", ctl_rows_time(oldest_ms + 999).text);
	if (ctl_json_number(status, "offloaded_records") != 0) {
		printf("Records:  %s only in the archive\n",
		       ctl_units_count(ctl_json_number(status, "offloaded_records")).text);
	}
	printf("URL:      %s\nTimeline: %s\nKey:      %s\nInterval: %s\nWindow:   %s\n\n",
	       ctl_json_word(status, "url"), ctl_json_word(status, "timeline"),
	       ctl_json_word(status, "key_id"), span_of(status, "interval_ms").text,
	       span_of(status, "window_ms").text);
	ctl_rows_print_table(columns, json_object_get(status, "nodes"), stdout, 0);
}

static enum ctl_exit show(const struct ctl_arguments *arguments, json_t *status)
{
	const json_t *problems = json_object_get(status, "problems");

	if (arguments->options->json) {
		ctl_rows_print_json(status, arguments->options);
	} else {
		print_table(status);
	}
	(void)fflush(stdout);
	for (size_t i = 0; json_is_string(json_array_get(problems, i)); i++)
		ctl_complain("%s", json_string_value(json_array_get(problems, i)));
	return json_is_string(json_array_get(problems, 0)) ? CTL_EXIT_UNHEALTHY : CTL_EXIT_OK;
}

/** Add the file's first key to the body. Returns false after printing the reason. */
static bool add_key(const char *path, json_t *body)
{
	char digits[2 * sizeof(struct seal_secret) + 1];
	struct dp_keys_problem problem;
	struct seal_keyring ring;
	enum qr_error error = dp_keys_load(path, &ring, &problem);
	bool is_new = error == QR_NOT_FOUND;

	if ((is_new ? dp_keys_create(path, &ring, &problem) : error) != QR_OK) {
		ctl_complain("%s", problem.text);
		return false;
	}
	if (is_new) {
		ctl_complain("created the archive key in %s: keep a copy of it and of the "
			     "cluster's key away from these machines, because a restore needs both",
			     path);
	}
	for (size_t i = 0; i < sizeof(struct seal_secret); i++)
		(void)snprintf(digits + 2 * i, 3, "%02x", ring.keys[0].secret.bytes[i]);
	ctl_json_set(body, "key", json_string(digits));
	seal_wipe(digits, sizeof(digits));
	seal_wipe(&ring, sizeof(ring));
	return true;
}

static bool is_starting(const json_t *status)
{
	const json_t *nodes = json_object_get(status, "nodes");

	for (size_t i = 0; i < json_array_size(nodes); i++) {
		const char *state = ctl_json_word(json_array_get(nodes, i), "state");

		if (strcmp(state, "starting") == 0 || strcmp(state, "waiting") == 0)
			return true;
	}
	return false;
}

static void warn_of_outages(void)
{
	ctl_complain("if the archive fails until a disk is nearly full, the nodes free expired "
		     "records that it lacks, and those times cannot be restored. To stop a log's "
		     "appends instead, run 'quorate log alter LOG --archive-hold always'");
}

static enum ctl_exit enable(struct ctl_arguments *arguments)
{
	struct ctl_options *options = arguments->options;
	const struct ctl_api_request put = {.timeout = ctl_options_timeout(options, CHECK_NS)};
	json_t *status = NULL;
	enum ctl_exit result = ctl_api_call(options, NULL, &status, "/v1/archive?fresh=1");
	bool is_new = !is_enabled(status);
	const char *file = arguments->file == NULL && is_new ? "archive.key" : arguments->file;
	qr_ns until;

	json_decref(status);
	if (result != CTL_EXIT_OK)
		return result;
	if (is_new)
		warn_of_outages();
	if (file != NULL && !add_key(file, arguments->body))
		return CTL_EXIT_FAILED;
	result = ctl_request_send(arguments, &ctl_action_enable_archive, &put, &status);
	until = ctl_clock_now() +
		(arguments->no_wait ? 0 : ctl_options_timeout(options, FIRST_ROUNDS_NS));
	while (result == CTL_EXIT_OK && is_starting(status) && ctl_clock_now() < until &&
	       !ctl_interrupt_wait_until(ctl_clock_now() + QR_SECOND / 5)) {
		json_decref(status);
		result = ctl_api_call(options, NULL, &status, "/v1/archive?fresh=1");
	}
	if (is_starting(status)) {
		ctl_complain("not every node has finished a round yet: check later with 'quorate "
			     "archive status'");
	}
	if (result == CTL_EXIT_OK)
		result = show(arguments, status);
	json_decref(status);
	return result;
}

static enum ctl_exit confirm_disable(const struct ctl_arguments *arguments)
{
	json_t *status = NULL;
	enum ctl_exit result = ctl_request_plan(arguments, NULL, &status);
	bool is_on = is_enabled(status);

	json_decref(status);
	if (result != CTL_EXIT_OK || !is_on)
		return result;
	return ctl_confirm_loss(arguments->yes, NULL,
				"later records would have no copy in the archive, and enabling it "
				"again uploads everything anew");
}

/* The verb takes the place of the command's name, which precedes the words. */
static enum ctl_exit run_tool(struct ctl_arguments *arguments)
{
	*--arguments->words = (char *)arguments->verb;
	arguments->verb = "archive";
	return ctl_log_tool.run(arguments);
}

static const struct ctl_usage_item items[] = {
	{"archive-key", 0, "FILE",
	 "the key, which is created if the file is missing (default: the key in use, else "
	 "archive.key)",
	 CTL_AT(file), NULL},
	{"no-wait", 0, NULL, "do not wait for the first rounds", CTL_AT(no_wait), NULL},
	{0}};

const struct ctl_verb ctl_archive_tool = {.run = run_tool};
const struct ctl_verb ctl_archive_enable = {.doc = enable_doc,
					    .items = {items, ctl_takes_yes},
					    .run = enable,
					    .action = &ctl_action_enable_archive,
					    .has_no_dry_run = true};
const struct ctl_verb ctl_archive_disable = {.doc = disable_doc,
					     .action = &ctl_action_disable_archive,
					     .confirm = confirm_disable,
					     .show = show,
					     .has_no_dry_run = true};
const struct ctl_verb ctl_archive_status = {
	.doc = status_doc, .watches = true, .action = &ctl_action_get_archive, .show = show};

/* `quorate log restore`: bringing one log back from the archive. Owns nothing. */
#include "control/cli/cluster/operation.h"
#include "control/cli/request.h"
#include "control/cli/terminal/interrupt.h"
#include "control/cli/terminal/rows.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/json.h"
#include "control/shared/base/names.h"
#include "control/shared/records/moment.h"

#include <poll.h>
#include <string.h>
#include <unistd.h>

#define REQUEST_NS (150 * QR_SECOND)
#define ARCHIVE_WAIT_NS (600 * QR_SECOND)
#define FAILING_LOOKS_MAX 5 /* in a row, which take 10 to 20 seconds */
#define LEADERS_NS (30 * QR_SECOND)
#define LOOK_AGAIN_MS 100

static const char doc[] =
	"Bring a log back from the archive, with its records, offsets, consumer groups and "
	"settings. Without --at, that is the log of this name that was deleted last.\v"
	"The command waits until the archive has reached the time, and then until the log serves. "
	"A restore that has begun continues if you interrupt the command.\n\n"
	"Examples:\n"
	"  quorate log restore orders --dry-run\n"
	"  quorate log restore orders\n"
	"  quorate log restore orders --at '2027-01-31 12:00' --as orders-at-noon";

static void check(void *context, const struct argp_state *state)
{
	if (((struct ctl_arguments *)context)->log.partition != CTL_PARTITION_UNSET)
		ctl_usage_refuse(state, "a log is restored as a whole: leave the partition out");
}

static const struct ctl_api_request patient = {.timeout = REQUEST_NS};

/** Repeat the dry run until the archive has caught up. */
static enum ctl_exit await_plan(const struct ctl_arguments *arguments, json_t **plan)
{
	qr_ns until_ns = ctl_clock_now() + ctl_options_timeout(arguments->options, ARCHIVE_WAIT_NS);
	unsigned failing_looks = 0;
	enum ctl_exit result;

	for (unsigned round = 0;
	     (result = ctl_request_plan(arguments, &patient, plan)) == CTL_EXIT_OK &&
	     !json_is_true(json_object_get(*plan, "ready"));
	     round++) {
		const char *failure =
			json_string_value(json_array_get(json_object_get(*plan, "warnings"), 0));

		failing_looks = failure != NULL ? failing_looks + 1 : 0;
		if (ctl_clock_now() >= until_ns || failing_looks == FAILING_LOOKS_MAX) {
			ctl_complain("%s: see 'quorate archive status', or choose an earlier time "
				     "with --at",
				     failure != NULL ? failure : "the archive does not catch up");
			return CTL_EXIT_FAILED;
		}
		if (failing_looks == 1) {
			ctl_complain("%s; waiting briefly for a good round", failure);
		} else if (round == 0) {
			ctl_complain("waiting for the archive's next round, which needs every "
				     "log's leaders; an earlier --at does not wait");
		}
		json_decref(*plan);
		*plan = NULL;
		(void)sleep((unsigned)qr_earlier(round + 1, 5)); /* NOLINT(concurrency-mt-unsafe) */
	}
	return result;
}

static void print_plan(const json_t *plan, const struct ctl_arguments *arguments)
{
	const json_t *warnings = json_object_get(plan, "warnings");
	uint64_t partitions = ctl_json_number(plan, "partitions");
	uint64_t records = ctl_json_number(plan, "records");
	qr_nodes nodes = 0;

	(void)ctl_json_read_nodes(json_object_get(plan, "nodes"), &nodes);
	printf("log '%s' %s as %s was %s %s: %llu %s with at most %s %s, on %s %s\n",
	       ctl_names_show(ctl_json_word(plan, "log")).text,
	       arguments->dry_run ? "would be restored" : "is being restored",
	       json_object_get(arguments->body, "as") != NULL
		       ? ctl_names_show(arguments->log.log).text
		       : "it",
	       json_is_true(json_object_get(plan, "deleted")) ? "at its deletion, before" : "at",
	       ctl_moment_text(ctl_json_number(plan, "at_ns"), 3, true).text,
	       (unsigned long long)partitions, partitions == 1 ? "partition" : "partitions",
	       ctl_units_count(records).text, records == 1 ? "record" : "records",
	       qr_nodes_count(nodes) == 1 ? "node" : "nodes", ctl_units_nodes(nodes).text);
	for (size_t i = 0; json_is_string(json_array_get(warnings, i)); i++)
		printf("%s\n", json_string_value(json_array_get(warnings, i)));
	(void)fflush(stdout);
}

static bool has_health(const json_t *log, const char *health)
{
	const json_t *partitions = json_object_get(log, "partitions");

	for (size_t p = 0; p < json_array_size(partitions); p++) {
		if (strcmp(ctl_json_word(json_array_get(partitions, p), "health"), health) == 0)
			return true;
	}
	return false;
}

/** The operation ends before the nodes have opened the log. Wait, so that it can be used next. */
static void await_leaders(const struct ctl_arguments *arguments)
{
	const char *as = json_string_value(json_object_get(arguments->body, "as"));
	const char *name = as != NULL ? as : arguments->log.log;
	qr_ns begun_ns = ctl_clock_now();
	bool is_down;
	bool waits;

	do {
		json_t *log = NULL;

		(void)ctl_api_call(arguments->options, NULL, &log, "/v1/logs/%s?fresh=1",
				   ctl_api_quote(name).text);
		is_down = has_health(log, "down");
		waits = is_down || has_health(log, "degraded");
		json_decref(log);
	} while (waits &&
		 ctl_clock_now() - begun_ns < (is_down ? LEADERS_NS : CTL_API_OPENING_TIME) &&
		 !ctl_interrupt_is_wanted() && poll(NULL, 0, LOOK_AGAIN_MS) == 0);
	if (is_down)
		ctl_complain("the log has no leader yet: see 'quorate log describe %s'", name);
}

static enum ctl_exit run(struct ctl_arguments *arguments)
{
	json_t *answer = NULL;
	enum ctl_exit result = await_plan(arguments, &answer);

	if (result == CTL_EXIT_OK && !arguments->options->json) {
		print_plan(answer, arguments);
	} else if (result == CTL_EXIT_OK && arguments->dry_run) {
		ctl_rows_print_json(answer, arguments->options);
	}
	json_decref(answer);
	if (result != CTL_EXIT_OK || arguments->dry_run)
		return result;
	result = ctl_request_send(arguments, &ctl_action_restore_log, &patient, &answer);
	if (result == CTL_EXIT_OK)
		result = ctl_operation_follow(answer, arguments);
	if (result == CTL_EXIT_OK && !arguments->no_wait)
		await_leaders(arguments);
	return result;
}

static const struct ctl_usage_item items[] = {
	{NULL, 0, "LOG", "which log? Give the name that it had", CTL_AT(log), ctl_read_log}, {0}};

const struct ctl_verb ctl_log_restore = {.doc = doc,
					 .object = items,
					 .check = check,
					 .run = run,
					 .action = &ctl_action_restore_log,
					 .follows = true};

/* `quorate cluster autopilot`: shows or changes it through a control daemon. Owns nothing. */
#include "control/cli/request.h"
#include "control/cli/terminal/rows.h"
#include "control/shared/base/json.h"
#include "control/shared/base/names.h"
#include "control/shared/base/plain.h"

#include <stdlib.h>
#include <string.h>

#define PAUSE_MS (4 * 3600000ll)

static const char doc[] =
	"Let the cluster look after itself. The autopilot re-creates the replicas of a dead node, "
	"moves replicas off filling disks and onto new nodes, and spreads the leaders. Without an "
	"argument, show what it does or waits for.\v"
	"Pause it before a long planned stop; 'on' ends a pause early. 'quorate events' lists its "
	"actions with their reasons.\n\n"
	"Examples:\n"
	"  quorate cluster autopilot on\n"
	"  quorate cluster autopilot on --dead-after 1h\n"
	"  quorate cluster autopilot pause --for 8h";

static void print_leader(const json_t *placed)
{
	const json_t *partition = json_object_get(placed, "partition");
	unsigned long long node = ctl_json_number(placed, "node");

	printf("%-12s", "leader");
	ctl_plain_print(stdout, ctl_names_show(ctl_json_word(placed, "log")).text);
	if (json_is_integer(partition))
		printf("/%lld", (long long)json_integer_value(partition));
	if (node != 0) {
		printf(" on node %llu\n", node);
	} else {
		printf(" on any node\n");
	}
}

static void print(json_t *answer)
{
	const json_t *leaders = json_object_get(answer, "leaders");
	json_int_t until_ms = json_integer_value(json_object_get(answer, "paused_until_ms"));
	json_int_t since_ms = json_integer_value(json_object_get(answer, "since_ms"));

	ctl_json_make_plain(answer, stdout);
	printf("%-12s%s\n", "autopilot",
	       json_is_true(json_object_get(answer, "on")) ? "on" : "off");
	if (until_ms != 0)
		printf("%-12suntil %s\n", "paused", ctl_rows_time(until_ms).text);
	printf("%-12s%s\n", "dead after",
	       ctl_units_span(ctl_json_number(answer, "dead_after_ms") * QR_MS).text);
	if (since_ms != 0) {
		printf("%-12s%s\n", "state", ctl_json_word(answer, "text"));
		printf("%-12s%s\n", "since", ctl_rows_time(since_ms).text);
	}
	for (size_t i = 0; i < json_array_size(leaders); i++)
		print_leader(json_array_get(leaders, i));
}

static enum ctl_exit run(struct ctl_arguments *arguments)
{
	const struct ctl_action *action =
		arguments->body != NULL ? &ctl_action_set_autopilot : &ctl_action_get_autopilot;
	json_t *answer;
	enum ctl_exit result = ctl_request_send(arguments, action,
						&(struct ctl_api_request){.shows = true}, &answer);

	if (result == CTL_EXIT_OK && !arguments->options->json)
		print(answer);
	json_decref(answer);
	return result;
}

/* ---- the line ---- */

static void check(void *fields, const struct argp_state *state)
{
	struct ctl_arguments *arguments = fields;
	const char *word = arguments->name != NULL ? arguments->name : "";
	bool has_time = json_object_get(arguments->body, "pause_ms") != NULL;

	if (strcmp(word, "pause") == 0) {
		if (!has_time)
			ctl_request_set(&arguments->body, "pause_ms", json_integer(PAUSE_MS));
	} else if (has_time) {
		ctl_usage_refuse(state, "--for applies only to 'pause'");
	} else if (strcmp(word, "on") == 0 || strcmp(word, "off") == 0) {
		ctl_request_set(&arguments->body, "on", json_boolean(strcmp(word, "on") == 0));
		ctl_request_set(&arguments->body, "pause_ms", json_integer(0));
	} else if (arguments->name != NULL) {
		ctl_usage_refuse(state, "'%s' is not 'on', 'off' or 'pause'", word);
	}
}

static const struct ctl_usage_item items[] = {{NULL, 0, "on|off|pause", NULL, CTL_AT(name), NULL},
					      {0}};

const struct ctl_verb ctl_cluster_autopilot = {.doc = doc,
					       .items = {items},
					       .check = check,
					       .run = run,
					       .action = &ctl_action_set_autopilot,
					       .has_no_dry_run = true};

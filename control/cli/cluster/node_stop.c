/* `quorate node can-stop`. It asks the nodes themselves, so it works without control daemons. */
#include "control/cli/request.h"
#include "control/cli/terminal/rows.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/plain.h"
#include "control/shared/cluster/stopping.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>

#define PAUSE_MS 500
#define DAEMON_TIMEOUT_NS 15000000000u
#define REMINDER_LOOKS 20 /* while it waits, it repeats the reasons after so many looks */

struct own_arguments {
	bool waits;
};

static const char doc[] =
	"Say whether a node can stop now without stopping a partition, and why not."
	"\v"
	"Exits with 0 if it can, and with 3 if not. Ask about one node at a time, just before you "
	"stop it.\n\n"
	"Example:\n"
	"  quorate node can-stop 3 --wait && ssh node3 reboot";

static const struct ctl_usage_item items[] = {
	{"wait", 0, NULL, "wait until it can, unless it never will", CTL_AT_OWN(waits), NULL},
	{"max-wait", 0, "TIME", "like --wait, but for at most this long", CTL_AT(retry),
	 ctl_options_time},
	{0},
};

static enum ctl_exit ask(const struct ctl_arguments *arguments, json_t **ret_answer)
{
	const struct ctl_api_request quietly = {
		.timeout = DAEMON_TIMEOUT_NS, .quiet = true, .mute = true};
	struct ctl_options *options = arguments->options;
	enum ctl_exit result = ctl_options_judge(options);

	if (ctl_options_may_lack_udp(options)) {
		if (ctl_request_send(arguments, &ctl_action_can_stop_node, &quietly, ret_answer) ==
		    CTL_EXIT_OK)
			return CTL_EXIT_OK;
		json_decref(*ret_answer);
	}
	if (result != CTL_EXIT_OK)
		return result;
	if (ctl_cluster_member(options->cluster, arguments->node) == NULL) {
		ctl_complain("there is no node %u: 'quorate node list' names the nodes",
			     arguments->node);
		return CTL_EXIT_FAILED;
	}
	*ret_answer = ctl_stopping_judge(
		options->cluster,
		(struct ctl_stopping){arguments->node,
				      json_object_get(arguments->query, "force") != NULL});
	return CTL_EXIT_OK;
}

static void print_reasons(const json_t *answer, qr_node node, FILE *stream)
{
	const json_t *reason;
	size_t i;

	json_array_foreach(json_object_get(answer, "reasons"), i, reason)
	{
		char *text = ctl_plain_for(stream, json_string_value(reason));

		fprintf(stream, "node %u cannot stop: %s\n", node, text != NULL ? text : "");
		free(text);
	}
}

static enum ctl_exit run(struct ctl_arguments *arguments)
{
	qr_ns until_ns = arguments->own->waits && arguments->retry == 0
				 ? UINT64_MAX
				 : ctl_clock_now() + arguments->retry;
	json_t *answer = NULL;
	enum ctl_exit result;
	bool can_stop;

	for (unsigned looks = 0; (result = ask(arguments, &answer)) == CTL_EXIT_OK; looks++) {
		if (ctl_clock_now() >= until_ns || json_is_true(json_object_get(answer, "final")))
			break;
		if (looks % REMINDER_LOOKS == 0)
			print_reasons(answer, arguments->node, stderr);
		json_decref(answer);
		answer = NULL;
		(void)poll(NULL, 0, PAUSE_MS);
	}
	if (result != CTL_EXIT_OK)
		return result;
	can_stop = json_is_true(json_object_get(answer, "can_stop"));
	if (arguments->options->json) {
		ctl_rows_print_json(answer, arguments->options);
	} else if (can_stop) {
		printf("node %u can stop\n", arguments->node);
	} else {
		print_reasons(answer, arguments->node, stdout);
	}
	(void)fflush(stdout);
	json_decref(answer);
	return can_stop ? CTL_EXIT_OK : CTL_EXIT_UNHEALTHY;
}

const struct ctl_verb ctl_node_can_stop = {.doc = doc,
					   .object = ctl_takes_node,
					   .items = {items},
					   .run = run,
					   .action = &ctl_action_can_stop_node,
					   CTL_OWNS()};

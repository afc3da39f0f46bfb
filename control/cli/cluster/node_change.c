/*
 * `quorate node add|move|remove`: which nodes there are, and where. The control log has them; every
 * control daemon tells its node.
 */
#include "control/cli/request.h"
#include "control/cli/terminal/interrupt.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/units.h"

#include <stdio.h>
#include <string.h>

#define SETTLES (10 * QR_SECOND) /* a drained node gives up its replicas within this */

static const char add_doc[] =
	"Add a new machine to the running cluster. It gets a number, which all nodes learn at "
	"once; then start it there with 'quorated --join'."
	"\v"
	"'quorated --join' alone is enough where the control daemons accept changes from the new "
	"machine.\n"
	"\n"
	"Example:\n"
	"  quorate node add 10.0.0.4:7100";

static const char move_doc[] =
	"Tell all nodes that one of them has a new address. A node that starts with a new 'host' "
	"in its own section does this automatically, through its control daemon.\v"
	"Example:\n"
	"  quorate node move 3 10.0.0.33:7100";

static const char remove_doc[] = "Remove a drained node for good. A new node may get its number."
				 "\v"
				 "Example:\n"
				 "  quorate node drain 3 && quorate node remove 3";

char *ctl_node_find_seed(struct ctl_options *options)
{
	struct ctl_address seed = {0};
	const json_t *node;
	json_t *answer;
	size_t i;

	if (ctl_api_call(options, NULL, &answer, "/v1/nodes?fresh=1") != CTL_EXIT_OK)
		return NULL;
	/* The seed goes into a command for root, so it must be nothing but an address. */
	json_array_foreach(json_object_get(answer, "nodes"), i, node)
	{
		bool is_up = strcmp(ctl_json_word(node, "state"), "up") == 0;
		struct ctl_address address;

		if ((is_up || seed.port == 0) &&
		    ctl_units_parse_address(ctl_json_word(node, "control"), &address)) {
			seed = address;
			if (is_up)
				break;
		}
	}
	json_decref(answer);
	if (seed.port != 0)
		return ctl_heap_print("%s", ctl_units_address(seed.ip, seed.port).text);
	ctl_complain("no node has a control daemon: see 'quorate status'");
	return NULL;
}

static void print_added(const struct ctl_arguments *arguments, json_t *answer)
{
	unsigned long long node = ctl_json_number(answer, "node");
	const char *host = ctl_json_word(arguments->body, "host");

	if (arguments->dry_run) {
		printf("it would be node %llu\n", node);
	} else {
		char *seed = ctl_node_find_seed(arguments->options);

		printf("%s is node %llu: start it there with\n  quorated --join %s --host %s\n",
		       host, node, seed != NULL ? seed : "HOST:PORT", host);
		free(seed);
	}
}

static void print_moved(const struct ctl_arguments *arguments, json_t *answer)
{
	(void)answer;
	printf("node %u %s at %s\n", arguments->node, arguments->dry_run ? "would be" : "is",
	       ctl_json_word(arguments->body, "host"));
}

/* It is drained, and its replicas go in a moment. */
static bool is_leaving(const struct ctl_arguments *arguments)
{
	json_t *answer;
	bool leaving = ctl_api_call(arguments->options, NULL, &answer, "/v1/nodes/%u?fresh=1",
				    arguments->node) == CTL_EXIT_OK &&
		       json_is_true(json_object_get(answer, "draining"));

	json_decref(answer);
	return leaving;
}

static enum ctl_exit remove_node(struct ctl_arguments *arguments)
{
	struct ctl_api_request request = {.shows = true};
	qr_ns until = ctl_clock_now() + SETTLES;
	enum ctl_exit result;

	do {
		request.mute = ctl_clock_now() < until && is_leaving(arguments);
		result = ctl_request_send(arguments, &ctl_action_remove_node, &request, NULL);
	} while (result != CTL_EXIT_OK && request.mute &&
		 !ctl_interrupt_wait_until(ctl_clock_now() + QR_SECOND / 2));
	if (result == CTL_EXIT_OK && !arguments->options->json) {
		printf(arguments->dry_run ? "node %u can be removed\n"
					  : "node %u is removed: stop it and its control daemon, "
					    "and delete its data directory\n",
		       arguments->node);
	}
	return result;
}

const struct ctl_verb ctl_node_add = {
	.doc = add_doc, .action = &ctl_action_add_node, .print = print_added};
const struct ctl_verb ctl_node_move = {.doc = move_doc,
				       .object = ctl_takes_node,
				       .action = &ctl_action_move_node,
				       .print = print_moved};
const struct ctl_verb ctl_node_remove = {.doc = remove_doc,
					 .object = ctl_takes_node,
					 .run = remove_node,
					 .action = &ctl_action_remove_node};

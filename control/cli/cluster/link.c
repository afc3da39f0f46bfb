/*
 * `quorate link list|down|up`: maintenance of the links between nodes, through the administration
 * sockets of this machine's processes.
 */
#include "control/cli/cluster/admin.h"
#include "control/cli/command.h"
#include "control/cli/terminal/rows.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/cluster/admin.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TIMEOUT 2000000000ull

struct own_arguments {
	qr_node peer;
};

static const char list_doc[] = "List the links of the nodes of this machine."
			       "\v"
			       "Example:\n"
			       "  quorate link list --node 1";

static const char down_doc[] =
	"Close a link: the node neither sends to its peer nor hears from it until the link is "
	"opened again."
	"\v"
	"Example:\n"
	"  quorate link down --node 1 --peer 2";

static const char up_doc[] = "Open a link that was closed."
			     "\v"
			     "Example:\n"
			     "  quorate link up --node 1 --peer 2";

/* The nodes that the line is about. */
static enum ctl_exit find(const struct ctl_arguments *arguments, struct ctl_admin_nodes *ret_nodes)
{
	return ctl_admin_find(arguments->options, arguments->run_dir, arguments->node,
			      ctl_options_timeout(arguments->options, TIMEOUT), ret_nodes);
}

static enum ctl_exit list(struct ctl_arguments *arguments)
{
	static const struct ctl_row_column columns[] = {
		{"NODE", "node", CTL_ROW_NUMBER, 0},
		{"LINKS DOWN TO", "down", CTL_ROW_NODES, 0},
		{0},
	};
	struct ctl_admin_nodes nodes;
	enum ctl_exit result = find(arguments, &nodes);
	json_t *rows;

	if (result != CTL_EXIT_OK)
		return result;
	rows = json_array();
	for (size_t i = 0; i < nodes.count; i++) {
		const struct ctl_links *links = &nodes.all[i].links;

		(void)json_array_append_new(rows, json_pack("{s:i, s:o}", "node", links->node,
							    "down", ctl_json_nodes(links->down)));
	}
	ctl_rows_print(columns, rows, arguments->options);
	ctl_admin_nodes_fini(&nodes);
	return CTL_EXIT_OK;
}

static enum ctl_exit set(struct ctl_arguments *arguments)
{
	const char *error = "its process does not answer any more";
	const char *accepted = NULL;
	struct ctl_admin_nodes nodes;
	enum ctl_exit result = find(arguments, &nodes);
	char *command;
	char *answer;

	if (result != CTL_EXIT_OK)
		return result;
	command = ctl_heap_print("link %s %u %u", arguments->verb, arguments->node,
				 arguments->own->peer);
	answer = ctl_admin_exchange(nodes.all[0].socket, command,
				    ctl_options_timeout(arguments->options, TIMEOUT));
	if (answer != NULL)
		accepted = ctl_admin_accepted(answer, &error);
	if (accepted == NULL) {
		ctl_complain("node %u: %s", arguments->node, error);
	} else if (arguments->options->json) {
		printf("{\"node\": %u, \"peer\": %u, \"up\": %s}\n", arguments->node,
		       arguments->own->peer, strcmp(arguments->verb, "up") == 0 ? "true" : "false");
	} else {
		printf("node %u: link to %u %s\n", arguments->node, arguments->own->peer,
		       arguments->verb);
	}
	free(answer);
	free(command);
	ctl_admin_nodes_fini(&nodes);
	return accepted != NULL ? CTL_EXIT_OK : CTL_EXIT_FAILED;
}

static void check(void *context, const struct argp_state *state)
{
	const struct ctl_arguments *arguments = context;

	if (arguments->node == 0 || arguments->own->peer == 0)
		ctl_usage_refuse(state, "which link? use --node N and --peer M");
	if (arguments->node == arguments->own->peer)
		ctl_usage_refuse(state, "a node has no link to itself");
}

static const struct ctl_usage_item list_items[] = {
	{"node", 0, "NODE", "only of this node", CTL_AT(node), ctl_usage_node}, {0}};
static const struct ctl_usage_item items[] = {
	{"node", 0, "NODE", "the node whose link it is", CTL_AT(node), ctl_usage_node},
	{"peer", 0, "NODE", "the node at the other end", CTL_AT_OWN(peer), ctl_usage_node},
	{0},
};

const struct ctl_verb ctl_link_list = {
	.doc = list_doc, .items = {list_items, ctl_takes_run_dir}, .run = list, .lists = true};
const struct ctl_verb ctl_link_up = {
	.doc = up_doc, .items = {items, ctl_takes_run_dir}, .check = check, .run = set, CTL_OWNS()};
const struct ctl_verb ctl_link_down = {.doc = down_doc,
				       .items = {items, ctl_takes_run_dir},
				       .check = check,
				       .run = set,
				       CTL_OWNS()};

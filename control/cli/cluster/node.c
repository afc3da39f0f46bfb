/*
 * `quorate node list|drain|resume|balance`. The list comes from a control daemon, and from the
 * nodes themselves where none answers: then nobody knows who is being drained.
 */
#include "control/cli/request.h"
#include "control/cli/terminal/rows.h"
#include "control/shared/base/units.h"
#include "control/shared/cluster/verdict.h"

#include <stdio.h>
#include <string.h>

#define PATIENCE 1000000000ull /* with daemons, before the nodes are asked */

static const char list_doc[] =
	"List the nodes: whether they are up, whether they are being drained, and how many groups "
	"they lead and host."
	"\v"
	"'quorate node invite' lets a new machine join.\n"
	"\n"
	"Examples:\n"
	"  quorate node list --watch\n"
	"  quorate node list -o csv";

static const char drain_doc[] =
	"Take a node out of service, before its machine is restarted or because it is gone for "
	"good: it hands leadership over, its replicas move to other nodes that can host them, and "
	"it gets nothing new until 'quorate node resume'.\v"
	"Waits until it is done; the drain continues if you interrupt the command. Exits with 3 "
	"when something stays that no other node can take: you can restart the machine then, but "
	"not wipe it.\n\n"
	"Examples:\n"
	"  quorate node drain 3 --dry-run\n"
	"  quorate node drain 3";

static const char resume_doc[] = "Put a drained node into service again."
				 "\v"
				 "Example:\n"
				 "  quorate node resume 3";

static const char balance_doc[] = "Set whether the cluster moves leadership automatically, so that "
				  "all nodes lead about the same number of groups.\v"
				  "Example:\n"
				  "  quorate node balance on";

/* ---- list ---- */

static json_t *node_row(const struct ctl_cluster *cluster, const struct ctl_member *member)
{
	uint32_t present = ctl_cluster_present(member);
	const struct ctl_node_share share = ctl_verdict_share(cluster, member->endpoint.node);

	return json_pack(
		"{s:I, s:s, s:s, s:s, s:n, s:I, s:I, s:n, s:n}", "node",
		(json_int_t)member->endpoint.node, "address",
		ctl_units_address(member->endpoint.ip, member->endpoint.port).text, "state",
		present == 0			   ? "away"
		: present < member->endpoint.cores ? "partial"
						   : "up",
		"health", ctl_verdict_words[ctl_verdict_node(cluster, member)], "draining", "leads",
		(json_int_t)share.leads, "hosts", (json_int_t)share.hosts, "control", "rack");
}

static enum ctl_exit list(struct ctl_arguments *arguments)
{
	static const struct ctl_row_column columns[] = {
		{"NODE", "node", CTL_ROW_NUMBER, 0},
		{"ADDRESS", "address", CTL_ROW_WORD, 0},
		{"STATE", "state", CTL_ROW_STATE, 0},
		{"DRAINING", "draining", CTL_ROW_SWITCH, 0},
		{"LEADS", "leads", CTL_ROW_COUNT, 0},
		{"HOSTS", "hosts", CTL_ROW_COUNT, 0},
		{"CONTROL DAEMON", "control", CTL_ROW_WORD, 1},
		{"RACK", "rack", CTL_ROW_WORD, 2},
		{"HEALTH", "health", CTL_ROW_STATE, 0},
		{0},
	};
	const struct ctl_api_request request = {.timeout = PATIENCE, .quiet = true};
	struct ctl_options *options = arguments->options;
	json_t *answer;
	enum ctl_exit result = ctl_api_call(options, &request, &answer, "/v1/nodes");
	json_t *rows = json_incref(json_object_get(answer, "nodes"));
	json_t *row;
	size_t i;

	json_decref(answer);
	if (rows == NULL && options->daemons != NULL) {
		rows = json_array();
		result = ctl_options_judge(options);
		for (i = 0; result == CTL_EXIT_OK && i < options->cluster->member_count; i++) {
			(void)json_array_append_new(
				rows, node_row(options->cluster, &options->cluster->members[i]));
		}
	}
	json_array_foreach(rows, i, row)
	{
		(void)json_object_del(row, "cores"); /* the status has them */
		(void)json_object_del(row, "direct_io");
	}
	if (result == CTL_EXIT_OK) {
		ctl_rows_print(columns, rows, options);
	} else {
		json_decref(rows);
	}
	return result;
}

const struct ctl_verb ctl_node_list = {
	.doc = list_doc, .run = list, .lists = true, .watches = true};

/* ---- drain ---- */

/* What becomes of a replica of the node, in words. */
static json_t *fate_of(const json_t *group)
{
	json_int_t to = json_integer_value(json_object_get(group, "to"));

	if (to != 0)
		return json_sprintf("goes to node %lld", (long long)to);
	if (json_is_true(json_object_get(group, "lacks_room")))
		return json_string("stays: no other node has room for it");
	return json_string(json_is_true(json_object_get(group, "learns"))
				   ? "is removed: it is a learner"
				   : "stays: no other node can take it now");
}

static void print_plan(const struct ctl_arguments *arguments, json_t *plan)
{
	static const struct ctl_row_column columns[] = {
		{"PARTITION", "partition", CTL_ROW_WORD, 0},
		{"LEADERSHIP", "leadership", CTL_ROW_WORD, 0},
		{"REPLICA", "replica", CTL_ROW_WORD, 0},
		{0},
	};
	json_t *group;
	size_t i;

	json_array_foreach(json_object_get(plan, "groups"), i, group)
	{
		if (json_is_true(json_object_get(group, "leads"))) {
			(void)json_object_set_new(group, "leadership",
						  json_string("goes to another node"));
		}
		(void)json_object_set_new(group, "replica", fate_of(group));
	}
	ctl_rows_print_of(columns, json_incref(plan), "groups", arguments->options);
}

const struct ctl_verb ctl_node_drain = {.doc = drain_doc,
					.object = ctl_takes_node,
					.action = &ctl_action_drain_node,
					.items = {ctl_takes_yes},
					.print = print_plan,
					.follows = true};

/* ---- resume, balance ---- */

static void print_resumed(const struct ctl_arguments *arguments, json_t *answer)
{
	(void)answer;
	printf("node %u serves again\n", arguments->node);
}

const struct ctl_verb ctl_node_resume = {.doc = resume_doc,
					 .object = ctl_takes_node,
					 .action = &ctl_action_resume_node,
					 .print = print_resumed,
					 .has_no_dry_run = true};

static void print_balance(const struct ctl_arguments *arguments, json_t *answer)
{
	(void)arguments;
	printf("leadership is balanced by itself: %s\n",
	       json_is_true(json_object_get(answer, "on")) ? "on" : "off");
}

const struct ctl_verb ctl_node_balance = {.doc = balance_doc,
					  .action = &ctl_action_set_balance,
					  .print = print_balance,
					  .has_no_dry_run = true};

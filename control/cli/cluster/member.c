/*
 * `quorate member list|add|promote|remove|replace|transfer`: reading the line, and whom to talk to.
 */
#include "control/cli/cluster/member.h"
#include "control/cli/request.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/units.h"
#include "control/shared/membership/plan.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define KEPT_UP_MS 3000

static const char list_doc[] = "List the nodes that hold each log, or one log: voters, learners "
			       "and the progress of each, as the leader knows it.\v"
			       "Example:\n"
			       "  quorate member list events";

static const char add_doc[] =
	"Add nodes to a log. A node joins as a learner, which receives everything and does not "
	"count, and becomes a voter when it has been filled and has kept up.\n\n"
	"Where control daemons run, a log takes any node of the cluster; without them it takes the "
	"nodes in 'replicas' or 'standby' of its section. If you repeat it, the command continues "
	"where it was interrupted.\v"
	"Examples:\n"
	"  quorate member add events 4 --dry-run\n"
	"  quorate member add events 4\n"
	"  quorate member add events 4 5 --learner";

static const char promote_doc[] = "Make learners voters at once, even if they are not filled yet."
				  "\v"
				  "Example:\n"
				  "  quorate member promote events 4";

static const char remove_doc[] =
	"Remove nodes from a log. Removing a voter leaves fewer copies, so the command asks first. "
	"A node deletes its replica of a log that was created while the cluster ran, and keeps its "
	"files of a log from the configuration file.\v"
	"Example:\n"
	"  quorate member remove events 4 --dry-run";

static const char replace_doc[] =
	"Replace a voter, even a dead one, with a new node. The new node joins as a learner and is "
	"filled; when it has kept up, one change of voters adds it and removes the old one.\v"
	"Example:\n"
	"  quorate member replace events 3 5";

static const char transfer_doc[] =
	"Hand leadership of a log to a node, or to the most up-to-date voter.\v"
	"Examples:\n"
	"  quorate member transfer events 2\n"
	"  quorate member transfer events/0 2";

/* ---- what all verbs begin with ---- */

bool ctl_member_has(const struct ctl_cluster *cluster, const struct ctl_log_name *name)
{
	uint32_t partitions = 0;
	bool found = name->partition == CTL_CHANGE_ALL;

	if (name->log != NULL && !ctl_cluster_has_log(cluster, name->log))
		return false;
	for (uint32_t i = 0; i < cluster->partition_count; i++) {
		const struct wire_partition *partition = &cluster->partitions[i];

		if (name->log != NULL && strcmp(partition->name, name->log) != 0)
			continue;
		partitions++;
		found |= partition->partition == name->partition;
	}
	if (!found && name->log != NULL && partitions == 1) {
		ctl_complain("log '%s' has no partition %llu: it has only partition 0", name->log,
			     (unsigned long long)name->partition);
	} else if (!found && name->log != NULL) {
		ctl_complain("log '%s' has no partition %llu: use --partition 0 to %u", name->log,
			     (unsigned long long)name->partition, partitions - 1);
	} else if (!found) {
		ctl_complain("no log has a partition %llu: 'quorate log list' shows how many there "
			     "are",
			     (unsigned long long)name->partition);
	}
	return found;
}

/* What is not: logs that were made while the nodes ran, which only the nodes tell of. */
static bool is_known(const struct ctl_cluster *cluster, const char *log)
{
	for (uint32_t i = 0; log != NULL && i < cluster->partition_count; i++) {
		if (strcmp(cluster->partitions[i].name, log) == 0)
			return true;
	}
	/* without a control log there are none */
	return log == NULL || ctl_cluster_partition(cluster, 0) == NULL;
}

/* Whether there is what the line names. */
static enum ctl_exit find(const struct ctl_arguments *arguments)
{
	struct ctl_options *options = arguments->options;
	enum ctl_exit result = ctl_options_discover(options);

	if (result == CTL_EXIT_OK && ctl_options_is_barred(options))
		result = CTL_EXIT_FAILED;
	if (result == CTL_EXIT_OK && !is_known(options->cluster, arguments->log.log))
		result = ctl_options_look(options);
	if (result == CTL_EXIT_OK && !ctl_member_has(options->cluster, &arguments->log))
		result = CTL_EXIT_FAILED;
	return result;
}

static enum ctl_exit list(struct ctl_arguments *arguments)
{
	enum ctl_exit result = find(arguments);

	return result == CTL_EXIT_OK ? ctl_member_show(arguments, arguments->options->cluster)
				     : result;
}

static enum ctl_exit change(struct ctl_arguments *arguments)
{
	struct ctl_change *wanted = &arguments->own->change;
	enum ctl_exit result = find(arguments);

	while (strcmp(ctl_change_verbs[wanted->verb], arguments->verb) != 0)
		wanted->verb++;
	if (wanted->kept_up_ms == 0)
		wanted->kept_up_ms = KEPT_UP_MS;
	return result == CTL_EXIT_OK ? ctl_member_run_change(arguments, arguments->options->cluster)
				     : result;
}

/* ---- the line ---- */

static void read_nodes(void *field, char *text, struct argp_state *state)
{
	struct ctl_change *goal = field;
	qr_node nodes[QR_NODE_MAX];
	unsigned count = ctl_read_nodes(text, state, nodes);

	for (unsigned i = 0; i < count; i++) {
		if (qr_nodes_has(goal->nodes, nodes[i]) || goal->old == nodes[i])
			ctl_usage_refuse(state, "node %u is named twice", nodes[i]);
		goal->nodes |= qr_nodes_of(nodes[i]);
	}
}

/* "3", and the one that comes is the next word; or "3,5". */
static void read_old(void *field, char *text, struct argp_state *state)
{
	struct ctl_change *goal = field;
	char *comma = strchr(text, ',');

	if (comma != NULL)
		*comma = '\0';
	ctl_usage_node(&goal->old, text, state);
	if (comma != NULL)
		read_nodes(goal, comma + 1, state);
}

static void read_forced(void *field, char *text, struct argp_state *state)
{
	struct ctl_change forced = {0}; /* who is forced may be named again */

	read_nodes(&forced, text, state);
	*(qr_nodes *)field |= forced.nodes;
}

static void read_kept_up(void *field, char *text, struct argp_state *state)
{
	qr_ns time = 0;

	ctl_options_time(&time, text, state);
	*(uint64_t *)field = time / 1000000;
}

#define TWO "name the node that leaves, and the one that joins"

static void check(void *context, const struct argp_state *state)
{
	const struct ctl_arguments *arguments = context;

	if (arguments->own->change.old != 0 && qr_nodes_count(arguments->own->change.nodes) != 1)
		ctl_usage_refuse(state, TWO);
	if (arguments->own->change.nodes == 0) {
		ctl_usage_refuse(state, "which node? 'quorate member list %s' lists them",
				 arguments->log.log);
	}
	if (arguments->own->change.force != 0 &&
	    !ctl_member_plan_is_forced(&arguments->own->change)) {
		ctl_usage_refuse(state, "--force takes the number of the node that is added or "
					"removed; with several, give it for each of them");
	}
}

static const struct ctl_usage_item force[] = {
	{"force", QR_OPTION_COLLECTS, "NODE",
	 "begin the change although the voters that answer would be no quorum, or a node does not "
	 "answer or lacks room: NODE is the one added or removed; can be repeated",
	 CTL_AT_OWN(change.force), read_forced},
	{0},
};
static const struct ctl_usage_item kept_up[] = {
	{"kept-up", 0, "TIME",
	 "how long it has to keep up before it votes, such as 10 or 500ms; default 3",
	 CTL_AT_OWN(change.kept_up_ms), read_kept_up},
	{0},
};
static const struct ctl_usage_item nodes[] = {
	{NULL, 0, "NODE...", NULL, CTL_AT_OWN(change), read_nodes}, {0}};
static const struct ctl_usage_item learner[] = {
	{"learner", 0, NULL, "it stays a learner", CTL_AT_OWN(change.learner), NULL}, {0}};
static const struct ctl_usage_item old_and_new[] = {
	{NULL, 0, "OLD-NODE", TWO, CTL_AT_OWN(change), read_old},
	{NULL, 0, "NEW-NODE", NULL, CTL_AT_OWN(change), read_nodes},
	{0},
};
static const struct ctl_usage_item leader[] = {
	{NULL, 0, "[NODE]", NULL, CTL_AT_OWN(change.leader), ctl_usage_node}, {0}};

#define CHANGE ctl_takes_partition, ctl_takes_log, ctl_takes_no_wait

const struct ctl_verb ctl_member_list = {.doc = list_doc,
					 .items = {ctl_takes_partition, ctl_takes_any_log},
					 .run = list,
					 .lists = true,
					 .watches = true};
const struct ctl_verb ctl_member_add = {
	.doc = add_doc,
	.items = {CHANGE, ctl_takes_yes, ctl_takes_dry_run, nodes, force, kept_up, learner},
	.check = check,
	.run = change,
	CTL_OWNS()};
const struct ctl_verb ctl_member_promote = {
	.doc = promote_doc,
	.items = {CHANGE, ctl_takes_yes, ctl_takes_dry_run, nodes, force},
	.check = check,
	.run = change,
	CTL_OWNS()};
/* Naming the action marks this verb as destructive, and gives it --dry-run and --yes. */
const struct ctl_verb ctl_member_remove = {.doc = remove_doc,
					   .items = {CHANGE, nodes, force},
					   .check = check,
					   .run = change,
					   .action = &ctl_action_change_members,
					   CTL_OWNS()};
const struct ctl_verb ctl_member_replace = {
	.doc = replace_doc,
	.items = {CHANGE, ctl_takes_yes, ctl_takes_dry_run, old_and_new, force, kept_up},
	.check = check,
	.run = change,
	.destroys = true,
	CTL_OWNS()};
const struct ctl_verb ctl_member_transfer = {
	.doc = transfer_doc,
	.items = {CHANGE, ctl_takes_yes, ctl_takes_dry_run, leader},
	.run = change,
	CTL_OWNS()};

/*
 * `quorate scrub`: every log of the nodes of this machine is read now, and what is damaged comes
 * back from the other nodes. The nodes do it by themselves: this starts them, through their
 * administration sockets, and watches. Ending it ends nothing.
 */
#include "control/cli/cluster/admin.h"
#include "control/cli/cluster/scrub_state.h"
#include "control/cli/command.h"
#include "control/cli/terminal/interrupt.h"
#include "control/cli/terminal/progress.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/units.h"
#include "control/shared/cluster/admin.h"

#include "dataplane/config/keys.h"

#include <stdio.h>
#include <stdlib.h>

#define TIMEOUT 5000000000ull
#define LOOK_AGAIN 200000000ull
#define PAGES_MAX 4096 /* of an answer */

struct own_arguments {
	uint64_t rate; /* bytes a second; 0: no bound */
};

static const char doc[] =
	"Read all logs of the nodes of this machine, and repair what is damaged.\n\n"
	"Every entry that was committed when the pass began is verified. Damaged ones come back "
	"from another node while the logs are served. Exits with 1 when something was not read, or "
	"is lost because no node has it. If you interrupt the command, the pass continues, and the "
	"same command shows it again.\v"
	"Examples:\n"
	"  quorate scrub\n"
	"  quorate scrub --node 1 --rate 64M";

struct scrub {
	const struct ctl_arguments *arguments;
	size_t node_count;
	struct ctl_scrub_node *nodes;
	bool failed;
};

/* One exchange with a node. False: it failed, which has been told. */
static bool ask(struct scrub *scrub, struct ctl_scrub_node *node, const char *verb,
		unsigned long long number)
{
	const char *error =
		"its process has ended, or does not answer any more: check it, then scrub again";
	char *command = ctl_heap_print("scrub %s %u %llu", verb, node->node, number);
	char *answer = ctl_admin_exchange(node->socket, command,
					  ctl_options_timeout(scrub->arguments->options, TIMEOUT));
	const char *text = answer != NULL ? ctl_admin_accepted(answer, &error) : NULL;
	bool taken = text != NULL && ctl_scrub_node_parse(node, text);

	if (text != NULL)
		error = "its answer cannot be read: upgrade its quorated";
	if (!taken) {
		ctl_complain("node %u: %s", node->node, error);
		node->gone = scrub->failed = true;
	}
	free(answer);
	free(command);
	return taken;
}

static void start(struct scrub *scrub, struct ctl_scrub_node *node)
{
	uint64_t rate = scrub->arguments->own->rate;

	if (ask(scrub, node, "start", rate) && node->joined && (uint64_t)node->rate != rate) {
		ctl_complain("node %u: a pass was running already; it continues at its own rate",
			     node->node);
	}
}

static void look(struct scrub *scrub, struct ctl_scrub_node *node)
{
	json_t *before = node->logs; /* they stay, should there be no answer */
	json_int_t pass = node->pass;
	bool runs = false;

	node->logs = NULL;
	node->next = 0;
	for (unsigned page = 0; page == 0 || (node->next != 0 && page < PAGES_MAX); page++) {
		if (!ask(scrub, node, "status", (unsigned long long)node->next)) {
			json_decref(node->logs);
			node->logs = before;
			return;
		}
		runs = runs || node->runs;
	}
	node->runs = runs; /* ended between two pages: what the first one said is old */
	json_decref(before);
	if (node->pass != pass) {
		ctl_complain("node %u: it was restarted, and its pass is gone: scrub again",
			     node->node);
		node->gone = scrub->failed = true;
	}
}

/* ---- all of them ---- */

/* Returns whether a pass goes on. */
static bool look_at_all(struct scrub *scrub)
{
	bool runs = false;

	for (size_t i = 0; i < scrub->node_count; i++) {
		struct ctl_scrub_node *node = &scrub->nodes[i];

		if (!node->gone && node->runs)
			look(scrub, node);
		runs = runs || (!node->gone && node->runs);
	}
	return runs;
}

/* False: interrupted. */
static bool watch(struct scrub *scrub)
{
	struct ctl_progress progress;
	bool runs = true;

	ctl_progress_init(&progress, stderr, "scrub", 0, ctl_clock_now());
	progress.noun = "damaged";
	while (runs && !ctl_interrupt_is_wanted()) {
		runs = look_at_all(scrub);
		progress.total_bytes =
			(uint64_t)ctl_scrub_sum(scrub->nodes, scrub->node_count, "total_bytes");
		ctl_progress_update(
			&progress,
			(uint64_t)ctl_scrub_sum(scrub->nodes, scrub->node_count, "damaged"),
			(uint64_t)ctl_scrub_sum(scrub->nodes, scrub->node_count, "passed_bytes"),
			ctl_clock_now());
		if (runs)
			(void)ctl_interrupt_wait_until(ctl_clock_now() + LOOK_AGAIN);
	}
	ctl_progress_fini(&progress);
	return !runs;
}

static void report_start(const struct ctl_scrub_node *node)
{
	double passed = (double)ctl_scrub_sum(node, 1, "passed_bytes");
	double total = (double)ctl_scrub_sum(node, 1, "total_bytes");

	if (node->joined) {
		printf("node %u: a pass was running already, and has read %s of %s\n", node->node,
		       ctl_units_bytes(passed).text, ctl_units_bytes(total).text);
	} else {
		printf("node %u: started\n", node->node);
	}
}

static enum ctl_exit scrub_nodes(struct scrub *scrub)
{
	const struct ctl_arguments *arguments = scrub->arguments;
	bool ended = true;
	bool well;

	ctl_interrupt_catch();
	for (size_t i = 0; i < scrub->node_count; i++)
		start(scrub, &scrub->nodes[i]);
	if (arguments->no_wait) {
		(void)look_at_all(scrub);
	} else {
		ended = watch(scrub);
	}
	if (arguments->options->json || !arguments->no_wait)
		ctl_scrub_print(scrub->nodes, scrub->node_count, arguments->options);
	for (size_t i = 0; i < scrub->node_count; i++) {
		if (!arguments->options->json && arguments->no_wait && !scrub->nodes[i].gone)
			report_start(&scrub->nodes[i]);
	}
	well = ctl_scrub_complain(scrub->nodes, scrub->node_count);
	if (!ended) {
		ctl_complain("interrupted: the pass continues in the background; 'quorate scrub' "
			     "shows it again");
	}
	return ended && well && !scrub->failed ? CTL_EXIT_OK : CTL_EXIT_FAILED;
}

static enum ctl_exit run(struct ctl_arguments *arguments)
{
	struct scrub scrub = {.arguments = arguments};
	struct ctl_admin_nodes found;
	enum ctl_exit result =
		ctl_admin_find(arguments->options, arguments->run_dir, arguments->node,
			       ctl_options_timeout(arguments->options, TIMEOUT), &found);

	if (result != CTL_EXIT_OK)
		return result;
	scrub.node_count = found.count;
	scrub.nodes = ctl_heap_take(found.count, sizeof(*scrub.nodes));
	for (size_t i = 0; i < found.count; i++) {
		scrub.nodes[i].node = found.all[i].links.node;
		scrub.nodes[i].socket = found.all[i].socket;
	}
	result = scrub_nodes(&scrub);
	for (size_t i = 0; i < scrub.node_count; i++)
		json_decref(scrub.nodes[i].logs);
	free(scrub.nodes);
	ctl_admin_nodes_fini(&found);
	return result;
}

static void read_rate(void *field, char *text, struct argp_state *state)
{
	if (!dp_config_size(text, field))
		ctl_usage_refuse(state, "'%s' is not a rate: give bytes, as 64M", text);
}

static const struct ctl_usage_item items[] = {
	{"node", 0, "NODE", "only this node", CTL_AT(node), ctl_usage_node},
	{"rate", 0, "SIZE",
	 "the limit in bytes per second for each core of a node, such as 64M; 0, the default: as "
	 "fast as the disk gives them, one read at a time",
	 CTL_AT_OWN(rate), read_rate},
	{"no-wait", 0, NULL, "start the pass, or show its progress, and return", CTL_AT(no_wait),
	 NULL},
	{0},
};

const struct ctl_verb ctl_scrub = {
	.doc = doc, .items = {items, ctl_takes_run_dir}, .run = run, CTL_OWNS()};

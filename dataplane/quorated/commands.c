/*
 * What the administration socket understands. A command is parsed whole before anything changes;
 * changes are published to the poll loops by RCU and in force when the answer leaves.
 */
#include "dataplane/quorated/commands.h"

#include "dataplane/host/clock.h"
#include "dataplane/lcore/observe.h"
#include "dataplane/quorated/figures.h"
#include "dataplane/quorated/internal.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SCRUB_LINE_MAX 768 /* of a log, with all that it may have lost */
#define KNOWN                                                                                      \
	"links, link down|up NODE PEER, ports, scrub start NODE RATE, scrub status NODE N, "       \
	"figures NODE N, node set|gone|list, log open|close|list|version|room|lost, "              \
	"layout [set], policy set|get|certificate, denials, cache NODE"
#define WORDS_MAX 4 /* of a command that is not `log`, `node` or `policy` */

void dp_say(char *answer, const char *format, ...)
{
	size_t used = strlen(answer);
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(answer + used, DP_COMMAND_ANSWER_MAX - used, format, arguments);
	va_end(arguments);
}

void dp_say_outcome(char *answer, enum qr_error error, const struct dp_problem *problem)
{
	if (error == QR_OK) {
		dp_say(answer, "ok\n");
	} else {
		dp_say(answer, "error: %s\n", problem->text);
	}
}

static void list_links(struct dp_process *process, qr_nodes hosted, char *answer)
{
	dp_say(answer, "ok\n");
	while (hosted != 0) {
		qr_node node = qr_nodes_take(&hosted);
		qr_nodes down = dp_host_links(dp_process_host(process, node));

		dp_say(answer, "node %u: ", node);
		if (down == 0)
			dp_say(answer, "all links up");
		while (down != 0)
			dp_say(answer, "link to %u down ", qr_nodes_take(&down));
		dp_say(answer, "\n");
	}
}

/** @return 0: the word names no hosted node, and the answer says so. */
static qr_node hosted_node(qr_nodes hosted, const char *word, char *answer)
{
	qr_node node = dp_config_node_number(word);

	if (node != 0 && qr_nodes_has(hosted, node))
		return node;
	dp_say(answer, "error: node %.64s is not hosted here\n", word);
	return 0;
}

/** @return false: it is none, and the answer says so. */
static bool read_number(const char *word, uint64_t *ret_value, char *answer)
{
	if (dp_lines_number(word, UINT64_MAX, ret_value))
		return true;
	dp_say(answer, "error: %.64s is no number\n", word);
	return false;
}

static void set_link(struct dp_process *process, qr_nodes hosted, const char *const *words,
		     char *answer)
{
	bool down = strcmp(words[1], "down") == 0;
	qr_node node = hosted_node(hosted, words[2], answer);
	qr_node peer = dp_config_node_number(words[3]);
	struct dp_host *host = dp_process_host(process, node);
	qr_nodes links;

	if (node == 0)
		return;
	if (peer == 0 || peer == node) {
		dp_say(answer, "error: %.64s is not a peer of node %u\n", words[3], node);
		return;
	}
	links = dp_host_links(host);
	dp_host_set_links(host, down ? links | qr_nodes_of(peer) : links & ~qr_nodes_of(peer));
	dp_say(answer, "ok\n");
}

static void list_ports(struct dp_process *process, qr_nodes hosted, char *answer)
{
	dp_say(answer, "ok\n");
	while (hosted != 0) {
		qr_node node = qr_nodes_take(&hosted);
		const struct dp_host *host = dp_process_host(process, node);
		struct dp_port_view view;

		for (uint32_t p = 0; dp_host_view_port(host, p, &view); p++) {
			dp_say(answer, "node %u port %u %s %s rx %llu tx %llu", node, p, view.name,
			       view.is_up ? "up" : "down", (unsigned long long)view.stats.rx_frames,
			       (unsigned long long)view.stats.tx_frames);
			dp_say(answer, " ignored %llu dropped %llu\n",
			       (unsigned long long)view.stats.rx_ignored,
			       (unsigned long long)view.stats.tx_dropped);
		}
	}
}

/* ---- the scrub ---- */

static void say_group(char *answer, const struct dp_group_config *config,
		      const struct dp_scrub_group *seen)
{
	static const char *const states[] = {
		[DP_SCRUB_WAITS] = "waits",
		[DP_SCRUB_DONE] = "done",
		[DP_SCRUB_LEFT_OUT] = "left-out",
	};

	dp_say(answer, "group %u %s/%u state %s reason %s verified %llu passed %llu total %llu",
	       config->group, config->name, config->partition, states[seen->state],
	       qr_error_name(seen->reason), (unsigned long long)seen->verified_bytes,
	       (unsigned long long)seen->passed_bytes, (unsigned long long)seen->total_bytes);
	dp_say(answer, " damaged %llu repaired %llu lost %llu unheard %u",
	       (unsigned long long)seen->damaged, (unsigned long long)seen->repaired,
	       (unsigned long long)seen->lost, seen->unheard);
	for (uint64_t i = 0; i < seen->lost && i < DP_SCRUB_LOST_MAX; i++) {
		dp_say(answer, " at %llu %llu", (unsigned long long)seen->first_lost[i].index,
		       (unsigned long long)seen->first_lost[i].next);
	}
	dp_say(answer, "\n");
}

/** The node's logs have numbers: core by core. */
static void say_scrub(struct dp_process *process, qr_node node, uint64_t first, char *answer)
{
	const struct dp_host *host = dp_process_host(process, node);
	bool runs;
	struct dp_scrub_request request = dp_host_scrub_of(host, &runs);
	const struct dp_group_config *config;
	struct dp_group_view view;
	struct dp_core_view core;
	uint64_t number = 0;

	dp_say(answer, "ok\nnode %u pass %llu %s rate %llu\n", node,
	       (unsigned long long)request.pass, runs ? "running" : "ended",
	       (unsigned long long)request.bytes_per_second);
	for (unsigned s = 0; dp_process_view(process, s, &core); s++) {
		for (uint32_t g = 0; core.node == node && g < core.place_count; g++) {
			if (number++ < first || !dp_process_view_group(process, s, g, &view) ||
			    (config = dp_host_group(host, view.status.group)) == NULL)
				continue;
			if (strlen(answer) + SCRUB_LINE_MAX > DP_COMMAND_ANSWER_MAX) {
				dp_say(answer, "next %llu\n", (unsigned long long)(number - 1));
				return;
			}
			if (view.scrub.pass != request.pass) /* the pass has only just begun */
				view.scrub = (struct dp_scrub_group){0};
			say_group(answer, config, &view.scrub);
		}
	}
}

static void scrub(struct dp_process *process, qr_nodes hosted, const char *const *words,
		  char *answer)
{
	qr_node node = hosted_node(hosted, words[2], answer);
	uint64_t value;
	bool joined;

	if (node == 0 || !read_number(words[3], &value, answer))
		return;
	if (strcmp(words[1], "status") == 0) {
		say_scrub(process, node, value, answer);
		return;
	}
	joined = !dp_host_scrub(dp_process_host(process, node), value);
	say_scrub(process, node, UINT64_MAX, answer);
	if (joined)
		dp_say(answer, "joined\n");
}

/* ---- all of them ---- */

static bool is(const char *word, const char *wanted)
{
	return strcmp(word, wanted) == 0;
}

/** Past "before INSTANT". @return NULL: the command is not to be done, and the answer says why. */
static char *check_instant(char *command, char *answer)
{
	static const char before[] = "before ";
	unsigned long long instant;
	char *end;

	if (strncmp(command, before, strlen(before)) != 0)
		return command;
	instant = strtoull(command + strlen(before), &end, 10);
	if (*end != ' ') {
		dp_say(answer, "error: not a command: before INSTANT COMMAND\n");
		return NULL;
	}
	if (dp_time_now() >= instant) {
		dp_say(answer, "error: too late: quorated was busy, or did not run\n");
		return NULL;
	}
	return end;
}

/** All but `log`, `node`, `layout` and `policy`. */
static void run_short(struct dp_process *process, qr_nodes hosted, const char *first, char *rest,
		      char *answer)
{
	const char *words[WORDS_MAX + 1] = {first};
	unsigned count = 1;

	for (unsigned i = 1; i <= WORDS_MAX; i++) {
		words[i] = dp_lines_word(&rest);
		count += words[i][0] != '\0';
	}
	if (count == 1 && is(first, "links")) {
		list_links(process, hosted, answer);
	} else if (count == 1 && is(first, "ports")) {
		list_ports(process, hosted, answer);
	} else if (count == 1 && is(first, "denials")) {
		dp_command_denials(process, answer);
	} else if (count == 4 && is(first, "link") &&
		   (is(words[1], "down") || is(words[1], "up"))) {
		set_link(process, hosted, words, answer);
	} else if (count == 4 && is(first, "scrub") &&
		   (is(words[1], "start") || is(words[1], "status"))) {
		scrub(process, hosted, words, answer);
	} else if (count == 3 && is(first, "figures")) {
		qr_node node = hosted_node(hosted, words[1], answer);
		uint64_t from;

		if (node != 0 && read_number(words[2], &from, answer))
			dp_figures_print(process, node, from, answer, DP_COMMAND_ANSWER_MAX);
	} else {
		dp_say(answer, "error: unknown command '%.64s': " KNOWN "\n", first);
	}
}

static int share_cache(struct dp_process *process, char *rest, char *answer)
{
	const struct dp_host *host =
		dp_process_host(process, dp_config_node_number(dp_lines_word(&rest)));
	int fd = host != NULL && dp_lines_word(&rest)[0] == '\0' ? dp_host_cache_fd(host) : -1;

	dp_say(answer, fd >= 0 ? "ok\n" : "error: no such node shares its cache here\n");
	return fd;
}

int dp_command_run(const struct dp_command_server *server, char *command, char *answer)
{
	const char *first;

	answer[0] = '\0';
	command = check_instant(command, answer);
	if (command == NULL)
		return -1;
	first = dp_lines_word(&command);
	if (is(first, "cache"))
		return share_cache(server->process, command, answer);
	if (first[0] == '\0') {
		dp_say(answer, "error: not a command: " KNOWN "\n");
	} else if (is(first, "log")) {
		dp_command_log(server, command, answer);
	} else if (is(first, "node")) {
		dp_command_node(server, command, answer);
	} else if (is(first, "layout")) {
		dp_command_layout(server, command, answer);
	} else if (is(first, "policy")) {
		dp_command_policy(server, command, answer);
	} else {
		run_short(server->process, server->hosted, first, command, answer);
	}
	return -1;
}

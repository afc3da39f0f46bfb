/*
 * The `log` and `node` commands of the administration socket; see commands.h. Owns no state: a node
 * remembers a command itself, before the answer leaves (dataplane/lcore/roster.c, nodes.c). With
 * several hosted nodes the command goes to each in turn; if one refuses, it can be repeated. All of
 * them know the same, so the first one answers questions.
 */
#include "dataplane/quorated/internal.h"

#include "consensus/base/address.h"
#include "consensus/wire/known.h"

#include <stdlib.h>
#include <string.h>

#define NEXT_BYTES 32 /* "next N\n" */
#define OPEN                                                                                       \
	"log open GROUP NAME PARTITION HOSTS FOUNDERS quorum|memory RETENTION_BYTES "              \
	"RETENTION_AGE_MS [engine=raft|paxos] [commit_quorum=N] [revision=N] [old]"
#define LOG_COMMANDS                                                                               \
	OPEN ", log close GROUP..., log list [FIRST], log version, log room COUNT, log capacity, " \
	     "log own, log lost GROUP"

static bool is_over(const char *rest)
{
	return rest[strspn(rest, " \t\r\n")] == '\0';
}

/* ---- logs ---- */

/** @return how many lines there are; 0: one is wrong, and the answer says why. */
static uint32_t read_logs(char *rest, struct store_roster_log *logs, char *answer)
{
	uint32_t count = 0;

	for (char *line; (line = dp_lines_line(&rest)) != NULL; count++) {
		const char *wrong;

		if (count == DP_LINES_AT_A_TIME) {
			dp_say(answer, "error: more than %u partitions at a time\n", count);
			return 0;
		}
		wrong = dp_lines_read_log(line, &logs[count]);
		if (wrong == NULL)
			continue;
		if (wrong[0] == '\0') {
			dp_say(answer, "error: not a command: " OPEN "\n");
		} else {
			dp_say(answer, "error: '%.64s' is not what stands there in: " OPEN "\n",
			       wrong);
		}
		return 0;
	}
	return count;
}

static void open_logs(const struct dp_command_server *server, char *rest, char *answer)
{
	struct store_roster_log *logs = calloc(DP_LINES_AT_A_TIME, sizeof(*logs));
	uint32_t count = logs != NULL ? read_logs(rest, logs, answer) : 0;
	struct dp_problem problem = {""};
	enum qr_error error = QR_OK;

	if (logs == NULL)
		dp_say(answer, "error: out of memory\n");
	for (unsigned h = 0; count != 0 && h < server->host_count && error == QR_OK; h++)
		error = dp_host_open_logs(server->hosts[h], logs, count, &problem);
	if (count != 0)
		dp_say_outcome(answer, error, &problem);
	free(logs);
}

static void close_logs(const struct dp_command_server *server, char *rest, char *answer)
{
	qr_group groups[DP_LINES_AT_A_TIME];
	struct dp_problem problem = {""};
	enum qr_error error = QR_OK;
	uint32_t count = 0;

	while (!is_over(rest)) {
		const char *word = dp_lines_word(&rest);
		uint64_t group;

		if (count == DP_LINES_AT_A_TIME) {
			dp_say(answer, "error: more than %u partitions at a time\n", count);
			return;
		}
		if (!dp_lines_number(word, UINT32_MAX, &group)) {
			dp_say(answer, "error: '%.64s' is not the number of a group\n", word);
			return;
		}
		groups[count++] = (qr_group)group;
	}
	for (unsigned h = 0; h < server->host_count && error == QR_OK; h++)
		error = dp_host_close_logs(server->hosts[h], groups, count, &problem);
	dp_say_outcome(answer, error, &problem);
}

static void list_logs(const struct dp_host *host, uint32_t first, char *answer)
{
	struct dp_spare_view spare;
	struct dp_log_view view;

	dp_host_view_spare(host, &spare);
	dp_say(answer, "ok\n%s\n", dp_lines_print_spare(&spare).text);
	for (uint32_t l = first; dp_host_view_log(host, l, &view); l++) {
		if (strlen(answer) + sizeof(struct dp_line) + NEXT_BYTES > DP_COMMAND_ANSWER_MAX) {
			dp_say(answer, "next %u\n", l);
			return;
		}
		dp_say(answer, "%s\n", dp_lines_print_view(&view).text);
	}
}

void dp_command_log(const struct dp_command_server *server, char *rest, char *answer)
{
	const struct dp_host *first = server->hosts[0];
	const char *verb = dp_lines_word(&rest);
	bool is_bare = is_over(rest);
	struct dp_problem problem = {""};
	enum qr_error error = QR_OK;
	uint64_t number = 0;

	if (strcmp(verb, "open") == 0 && !is_bare) {
		open_logs(server, rest, answer);
	} else if (strcmp(verb, "close") == 0 && !is_bare) {
		close_logs(server, rest, answer);
	} else if (strcmp(verb, "own") == 0 && is_bare) {
		dp_say(answer, "ok\n" WIRE_AUDIT_LOG " " WIRE_SERVICES_LOG "\n");
	} else if (strcmp(verb, "capacity") == 0 && is_bare) {
		dp_say(answer, "ok\n%llu\n", (unsigned long long)dp_host_capacity(first));
	} else if (strcmp(verb, "version") == 0 && is_bare) {
		dp_say(answer, "ok\n%llx-%llx\n", (unsigned long long)server->opened_ns,
		       (unsigned long long)dp_host_logs_version(first));
	} else {
		bool is_number =
			dp_lines_number(dp_lines_word(&rest), UINT32_MAX, &number) && is_over(rest);

		if (strcmp(verb, "list") == 0 && (is_bare || is_number)) {
			list_logs(first, (uint32_t)number, answer);
		} else if (strcmp(verb, "lost") == 0 && is_number) {
			for (unsigned h = 0; h < server->host_count && error == QR_OK; h++) {
				error = dp_host_end_loss(server->hosts[h], (qr_group)number,
							 &problem);
			}
			dp_say_outcome(answer, error, &problem);
		} else if (strcmp(verb, "room") == 0 && is_number && number <= UINT16_MAX) {
			/* Of each node alone: whether a log goes to several is not known here. */
			for (unsigned h = 0; h < server->host_count && error == QR_OK; h++) {
				error = dp_host_has_room(server->hosts[h], (uint32_t)number,
							 &problem);
			}
			dp_say_outcome(answer, error, &problem);
		} else {
			dp_say(answer, "error: not a command: " LOG_COMMANDS "\n");
		}
	}
}

/* ---- nodes ---- */

/** What `node set` or `node gone` says. */
static bool read_node(const char *verb, char *rest, struct store_node *node)
{
	if (strcmp(verb, "set") == 0)
		return dp_lines_read_node(rest, node) && (!node->is_gone || node->generation != 0);
	*node = (struct store_node){.node = dp_config_node_number(dp_lines_word(&rest)),
				    .is_gone = true};
	return strcmp(verb, "gone") == 0 && node->node != 0 && is_over(rest);
}

static bool read_resolved(char *rest, struct store_node *node)
{
	node->node = dp_config_node_number(dp_lines_word(&rest));
	return node->node != 0 && qr_ip_read(dp_lines_word(&rest), &node->host_ip) && is_over(rest);
}

void dp_command_node(const struct dp_command_server *server, char *rest, char *answer)
{
	const char *verb = dp_lines_word(&rest);
	struct dp_problem problem = {""};
	enum qr_error error = QR_OK;
	struct store_node node;

	if (strcmp(verb, "list") == 0 && is_over(rest)) {
		dp_say(answer, "ok\n");
		for (uint32_t n = 0; dp_host_view_node(server->hosts[0], n, &node); n++)
			dp_say(answer, "%s\n", dp_lines_print_node(&node).text);
	} else if (strcmp(verb, "resolved") == 0 && read_resolved(rest, &node)) {
		dp_process_set_resolved(server->process, node.node, node.host_ip);
		dp_say(answer, "ok\n");
	} else if (read_node(verb, rest, &node)) {
		for (unsigned h = 0; h < server->host_count && error == QR_OK; h++)
			error = dp_host_set_node(server->hosts[h], &node, &problem);
		dp_say_outcome(answer, error, &problem);
	} else {
		dp_say(answer, "error: not a command: node set NODE IP PORT LINK_IP|-, node gone "
			       "NODE, node list, node resolved NODE IP\n");
	}
}

/*
 * The `layout` commands of the administration socket; see commands.h. Owns no state. With several
 * hosted nodes, the first one answers and all of them take a new version.
 */
#include "dataplane/lcore/layout.h"

#include "dataplane/quorated/internal.h"

#include <stdlib.h>
#include <string.h>

static void set_layout(const struct dp_command_server *server, uint64_t version, char *lines,
		       char *answer)
{
	struct dp_lines_layout *layout = malloc(sizeof(*layout));
	struct dp_problem problem = {"expected lines of the form: deleted FIRST LAST"};
	enum qr_error error = QR_OK;

	if (layout == NULL) {
		dp_say_outcome(answer, dp_refuse(&problem, QR_NO_MEMORY, "out of memory"),
			       &problem);
		return;
	}
	if (!dp_lines_read_layout(lines, layout) || layout->log_count + layout->node_count != 0)
		error = QR_MALFORMED;
	for (unsigned h = 0; h < server->host_count && error == QR_OK; h++) {
		const struct store_roster_ranges deleted = {layout->deleted, layout->deleted_count};

		error = dp_host_set_layout(server->hosts[h], version, &deleted, &problem);
	}
	dp_say_outcome(answer, error, &problem);
	free(layout);
}

static void run_archive(const struct dp_command_server *server, const char *word, char *answer)
{
	struct dp_problem problem = {"expected: layout archive [TIMELINE]"};
	uint64_t timeline = dp_host_timeline(server->hosts[0]);
	bool sets = word[0] != '\0';
	enum qr_error error =
		!sets || dp_lines_number(word, UINT64_MAX, &timeline) ? QR_OK : QR_MALFORMED;

	for (unsigned h = 0; sets && h < server->host_count && error == QR_OK; h++)
		error = dp_host_set_timeline(server->hosts[h], timeline, &problem);
	dp_say_outcome(answer, error, &problem);
	if (error == QR_OK)
		dp_say(answer, "%llu\n", (unsigned long long)timeline);
}

static void list_deleted(const struct dp_host *host, const char *word, char *answer)
{
	const struct store_roster_ranges deleted = dp_host_deleted(host);
	uint64_t first;

	if (!dp_lines_number(word, UINT32_MAX, &first)) {
		dp_say(answer, "error: expected: layout deleted FIRST\n");
		return;
	}
	dp_say(answer, "ok\n");
	for (uint64_t r = first; r < deleted.count && r < first + DP_LINES_AT_A_TIME; r++)
		dp_say(answer, "%s\n", dp_lines_print_deleted(&deleted.ranges[r]).text);
}

static void run_daemon(const struct dp_command_server *server, char *rest, char *answer)
{
	uint64_t read_back = 0;
	uint64_t level;

	if (!dp_lines_number(dp_lines_word(&rest), UINT8_MAX, &level)) {
		dp_say(answer, "error: expected: layout daemon LEVEL [READ_BACK]\n");
		return;
	}
	(void)!dp_lines_number(dp_lines_word(&rest), UINT8_MAX, &read_back);
	for (qr_nodes left = server->hosted; left != 0;) {
		dp_process_note_daemon(server->process, qr_nodes_take(&left), (uint8_t)level,
				       (uint8_t)read_back);
	}
	dp_say(answer, "ok\n");
}

void dp_command_layout(const struct dp_command_server *server, char *rest, char *answer)
{
	uint64_t current = dp_host_layout_version(server->hosts[0]);
	const char *verb = dp_lines_word(&rest);
	uint64_t version;
	uint64_t seen;

	if (verb[0] == '\0') {
		dp_say(answer, "ok\n%llu\n", (unsigned long long)current);
	} else if (strcmp(verb, "archive") == 0) {
		run_archive(server, dp_lines_word(&rest), answer);
	} else if (strcmp(verb, "deleted") == 0) {
		list_deleted(server->hosts[0], dp_lines_word(&rest), answer);
	} else if (strcmp(verb, "daemon") == 0) {
		run_daemon(server, rest, answer);
	} else if (strcmp(verb, "set") != 0 ||
		   !dp_lines_number(dp_lines_word(&rest), STORE_ROSTER_VERSION_MAX, &seen) ||
		   !dp_lines_number(dp_lines_word(&rest), STORE_ROSTER_VERSION_MAX, &version)) {
		dp_say(answer, "error: not a command: layout, layout set SEEN VERSION\n");
	} else if (seen != current) {
		dp_say(answer, "error: the version is %llu by now: compare the logs again\n",
		       (unsigned long long)current);
	} else {
		set_layout(server, version, rest, answer);
	}
}

/* How a recovery runs quorate-log, asks the other nodes, and tells the operator what follows. */
#include "control/cli/recover/recovery.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/programs.h"
#include "control/shared/cluster/access.h"

#include "consensus/base/address.h"
#include "consensus/base/assert.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define PATIENCE_NS 1000000000u

void ctl_recovery_add(struct ctl_recovery *recovery, const char *format, ...)
{
	va_list values;

	QR_ASSERT(recovery->word_count < CTL_RECOVERY_WORDS_MAX);
	va_start(values, format);
	recovery->words[recovery->word_count++] = ctl_heap_vprint(format, values);
	va_end(values);
}

void ctl_recovery_add_option(struct ctl_recovery *recovery, const char *name, const char *value)
{
	if (value != NULL)
		ctl_recovery_add(recovery, "--%s=%s", name, value);
}

void ctl_recovery_add_flag(struct ctl_recovery *recovery, const char *name, bool is_set)
{
	if (is_set)
		ctl_recovery_add(recovery, "--%s", name);
}

void ctl_recovery_begin_command(struct ctl_recovery *recovery, const char *verb)
{
	ctl_recovery_add(recovery, "quorate-log");
	ctl_recovery_add(recovery, "%s", verb);
}

/** @param output  becomes its standard output. Returns its process, or -1. */
static pid_t start_command(struct ctl_recovery *recovery, int output)
{
	pid_t child;

	recovery->words[recovery->word_count] = NULL;
	(void)fflush(stdout);
	child = ctl_programs_fork(SIGKILL);
	if (child == 0) {
		(void)dup2(output, STDOUT_FILENO);
		_exit((int)ctl_launch_program("storage", (const char *const *)recovery->words));
	}
	while (recovery->word_count != 0)
		free(recovery->words[--recovery->word_count]);
	return child;
}

static bool has_succeeded(pid_t child)
{
	int status = -1;

	if (child < 0 || waitpid(child, &status, 0) < 0)
		ctl_complain("quorate-log cannot be run: %s", strerrordesc_np(errno));
	return status == 0;
}

bool ctl_recovery_run_command(struct ctl_recovery *recovery)
{
	return has_succeeded(start_command(recovery, STDOUT_FILENO));
}

bool ctl_recovery_read_command(struct ctl_recovery *recovery,
			       void (*take)(void *context, char *line), void *context)
{
	char line[256];
	FILE *stream;
	pid_t child;
	int ends[2];

	if (pipe2(ends, O_CLOEXEC) != 0 || (stream = fdopen(ends[0], "r")) == NULL)
		return has_succeeded(-1);
	child = start_command(recovery, ends[1]);
	(void)close(ends[1]);
	while (fgets(line, sizeof(line), stream) != NULL) {
		line[strcspn(line, "\n")] = '\0';
		take(context, line);
	}
	(void)fclose(stream);
	return has_succeeded(child);
}

struct peers {
	qr_nodes skipped;
	struct dp_ask *asks;
	uint32_t count;
};

static void add_peer(struct peers *peers, qr_node node, struct qr_ip ip, uint16_t port)
{
	QR_ASSERT(peers->count < CTL_RECOVERY_ASKS_MAX);
	if (!qr_nodes_has(peers->skipped, node)) {
		peers->asks[peers->count++] =
			(struct dp_ask){ip, port, node, WIRE_STATUS, .first = WIRE_REPLICA_ROWS};
	}
}

/** Take a line of `quorate-log list-nodes`. */
static void take_peer(void *context, char *line)
{
	qr_node node = (qr_node)strtoul(line, &line, 10);
	uint16_t port = (uint16_t)strtoul(line, &line, 10);
	struct qr_ip ip;

	if (qr_ip_read(line + strspn(line, " "), &ip))
		add_peer(context, node, ip, port);
}

uint32_t ctl_recovery_list_peers(struct ctl_recovery *recovery, qr_nodes skipped,
				 struct dp_ask ret_asks[CTL_RECOVERY_ASKS_MAX])
{
	const struct ctl_target *target = recovery->target;
	struct peers peers = {skipped | qr_nodes_of(recovery->node->node), .asks = ret_asks};

	for (uint32_t i = 0; i < target->node_count; i++)
		add_peer(&peers, target->nodes[i].node, target->nodes[i].ip, target->nodes[i].port);
	ctl_recovery_begin_command(recovery, "list-nodes");
	ctl_recovery_add(recovery, "--");
	ctl_recovery_add(recovery, "%s", recovery->place.data);
	(void)ctl_recovery_read_command(recovery, take_peer, &peers);
	return peers.count;
}

bool ctl_recovery_ask(const struct ctl_recovery *recovery, struct dp_ask *asks, uint32_t count,
		      dp_take_fn take)
{
	/* The key suffices, whereas a person's login needs a control daemon. */
	ctl_access_init(recovery->target, recovery->node->node);
	return ctl_query(recovery->target->cluster, asks, count, PATIENCE_NS, take) == QR_OK;
}

void ctl_recovery_print_next_steps(const struct ctl_recovery *recovery, const char *when)
{
	const char *aside =
		recovery->place.earlier != NULL ? recovery->place.earlier : recovery->place.aside;
	qr_nodes survivors = recovery->choices->survivors;
	qr_node node = recovery->node->node;

	if (aside != NULL)
		(void)printf("The old files are in %s.\n", aside);
	(void)printf("Node %u is %s. Start it %s:\n"
		     "  systemctl start quorated@%u quorate-controld@%u\n",
		     node, survivors != 0 && !qr_nodes_has(survivors, node) ? "empty" : "recovered",
		     when, node, node);
	if (survivors != 0 && (qr_nodes_count(survivors) < 3 || recovery->lost != 0)) {
		(void)printf("Once three nodes run, add replicas again: quorate cluster rebalance "
			     "--replicas 3\n");
	}
}

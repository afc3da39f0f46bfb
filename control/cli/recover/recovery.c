/* How a recovery runs quorate-log, asks the other nodes, and tells the operator what follows. */
#include "control/cli/recover/recovery.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/programs.h"
#include "control/shared/cluster/access.h"
#include "control/shared/cluster/history.h"

#include "consensus/base/assert.h"

#include <errno.h>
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

bool ctl_recovery_run_command(struct ctl_recovery *recovery)
{
	int status = -1;
	pid_t child;

	recovery->words[recovery->word_count] = NULL;
	(void)fflush(stdout);
	child = ctl_programs_fork(SIGKILL);
	if (child == 0)
		_exit((int)ctl_launch_program("storage", (const char *const *)recovery->words));
	if (child < 0 || waitpid(child, &status, 0) < 0)
		ctl_complain("quorate-log cannot be run: %s", strerrordesc_np(errno));
	while (recovery->word_count != 0)
		free(recovery->words[--recovery->word_count]);
	return status == 0;
}

bool ctl_recovery_ask_nodes(const struct ctl_recovery *recovery, qr_nodes skipped,
			    struct dp_ask *asks, dp_take_fn take)
{
	const struct ctl_target *target = recovery->target;

	for (uint32_t i = 0; i < target->node_count; i++) {
		asks[i] = (struct dp_ask){target->nodes[i].ip,
					  target->nodes[i].port,
					  target->nodes[i].node,
					  WIRE_STATUS,
					  .first = WIRE_REPLICA_ROWS,
					  .done = qr_nodes_has(skipped, target->nodes[i].node)};
	}
	ctl_history_follow(target->config, recovery->node->node);
	ctl_access_init(target, 0);
	return ctl_query(target->cluster, asks, target->node_count, PATIENCE_NS, take) == QR_OK;
}

void ctl_recovery_print_next_steps(const struct ctl_recovery *recovery, const char *when)
{
	qr_node node = recovery->node->node;

	if (recovery->place.aside != NULL)
		(void)printf("The old files are in %s.\n", recovery->place.aside);
	(void)printf("Node %u is %s. Start it %s:\n"
		     "  systemctl start quorated@%u quorate-controld@%u\n",
		     node,
		     recovery->choices->survivors != 0 &&
				     !qr_nodes_has(recovery->choices->survivors, node)
			     ? "empty"
			     : "recovered",
		     when, node, node);
	if (recovery->choices->survivors != 0) {
		(void)printf("Once three nodes run, add replicas again: quorate cluster rebalance "
			     "--replicas 3\n");
	}
}

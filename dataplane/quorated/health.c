/*
 * An idle node would not notice that its disk has failed, and would count as a sound copy until
 * the quorum needs it. So a node that has completed no write for a while overwrites a few bytes of
 * an unnamed file, in a thread of its own. A busy node makes no such writes, unless its own hang.
 *
 * The result is only reported. A crash leaves nothing behind.
 */
#include "dataplane/quorated/health.h"

#include "dataplane/host/clock.h"
#include "dataplane/lcore/observe.h"
#include "dataplane/lcore/plan.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#define CHECK_NS ((qr_ns)400000000u)
#define QUIET_NS ((qr_ns)3000000000u)
#define STALL_NS ((qr_ns)5000000000u) /* wire_disk_texts names this time */

/** The conditions of groups that an operator must hear of, and what follows "node N". */
static const struct {
	enum qr_error condition;
	const char *begins;
	const char *ends;
} troubles[] = {
	{QR_NO_SPACE, "has no space, and takes no appends; free some, and it resumes",
	 "has space again"},
	{QR_POISONED,
	 "has had a failed write, and has stopped the logs concerned; check its disk (dmesg), and "
	 "restart it",
	 "has no stopped log any more"},
	{QR_CORRUPT, "has a damaged log; see 'quorate status'", "has no damaged log any more"},
};

static void *write_test(void *context)
{
	struct dp_node_health *health = context;

	if (health->fd <= 0) {
		health->fd =
			open(health->directory, O_TMPFILE | O_WRONLY | O_DSYNC | O_CLOEXEC, 0600);
	}
	health->error = health->fd < 0 || pwrite(health->fd, "", 1, 0) < 0 ? errno : 0;
	return NULL;
}

/** Other errors say nothing about the device: it may be full, or lack unnamed files. */
static enum wire_disk judge_error(int error)
{
	if (error == EROFS)
		return WIRE_DISK_READ_ONLY;
	return error == EIO || error == EUCLEAN ? WIRE_DISK_FAILS : WIRE_DISK_WORKS;
}

static enum wire_disk test_disk(struct dp_node_health *health, uint64_t writes, qr_ns now_ns)
{
	if (health->test_ns != 0) {
		bool is_late = now_ns - health->test_ns >= STALL_NS;

		if (pthread_tryjoin_np(health->tester, NULL) != 0)
			return is_late ? WIRE_DISK_STALLS : health->disk;
		health->test_ns = 0;
		health->written_ns = now_ns;
		/* After a stall, only a prompt write shows that the disk has recovered. */
		return is_late && health->disk == WIRE_DISK_STALLS ? WIRE_DISK_STALLS
								   : judge_error(health->error);
	}
	if (writes != health->writes || health->written_ns == 0) {
		health->writes = writes;
		health->written_ns = now_ns;
	}
	if ((health->disk != WIRE_DISK_WORKS || now_ns - health->written_ns >= QUIET_NS) &&
	    pthread_create(&health->tester, NULL, write_test, health) == 0)
		health->test_ns = now_ns;
	return health->disk;
}

static void print_changes(struct dp_node_health *health, uint64_t conditions, bool is_slow)
{
	for (size_t t = 0; t < sizeof(troubles) / sizeof(troubles[0]); t++) {
		uint64_t bit = (uint64_t)1 << troubles[t].condition;

		if (((conditions ^ health->conditions) & bit) != 0) {
			dp_warn("node %u %s", health->node,
				(conditions & bit) != 0 ? troubles[t].begins : troubles[t].ends);
		}
	}
	if (is_slow != health->is_slow) {
		dp_warn("node %u %s", health->node,
			is_slow ? "is much slower than other nodes, and hands its leaders to "
				  "them; check its disk and its CPUs ('quorate doctor')"
				: "keeps pace with the other nodes again");
	}
	health->conditions = conditions;
	health->is_slow = is_slow;
}

static void check_node(struct dp_node_health *health, struct dp_process *process)
{
	struct dp_core_view view;
	uint64_t conditions = 0;
	uint64_t writes = 0;
	bool is_slow = false;
	enum wire_disk disk;

	for (unsigned core = 0; dp_process_view(process, core, &view); core++) {
		if (view.node != health->node)
			continue;
		conditions |= view.conditions;
		writes += dp_load(&view.device_writes->count);
		is_slow |= view.is_slow;
	}
	print_changes(health, conditions, is_slow);
	disk = test_disk(health, writes, dp_clock_now());
	if (disk == health->disk)
		return;
	health->disk = disk;
	dp_host_set_disk(dp_process_host(process, health->node), (uint8_t)disk);
	dp_warn("the disk of node %u %s%s", health->node, wire_disk_texts[disk],
		disk == WIRE_DISK_WORKS ? " again" : "");
}

static void *watch(void *context)
{
	struct dp_health *health = context;
	struct timespec until;

	do {
		for (unsigned n = 0; n < health->node_count; n++)
			check_node(&health->nodes[n], health->process);
		until = dp_time_deadline(CHECK_NS);
	} while (sem_clockwait(&health->stop, CLOCK_MONOTONIC, &until) != 0);
	return NULL;
}

enum qr_error dp_health_start(struct dp_health *health, struct dp_process *process,
			      const struct dp_config *config, qr_nodes hosted,
			      struct dp_problem *ret_problem)
{
	health->process = process;
	while (hosted != 0) {
		const struct dp_node_config *node = dp_config_node(config, qr_nodes_take(&hosted));

		health->nodes[health->node_count++] =
			(struct dp_node_health){.node = node->node, .directory = node->data};
	}
	(void)sem_init(&health->stop, 0, 0);
	if (pthread_create(&health->thread, NULL, watch, health) == 0)
		return QR_OK;
	*ret_problem = (struct dp_problem){"cannot start the thread that tests the disks"};
	return QR_BUSY;
}

void dp_health_stop(struct dp_health *health)
{
	(void)sem_post(&health->stop);
	(void)pthread_join(health->thread, NULL);
}

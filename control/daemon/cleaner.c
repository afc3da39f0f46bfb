/*
 * Owns the cleaner's thread and its client. All that a round needs to know of earlier ones is in
 * the partition, so a crash loses only the running round.
 */
#include "control/daemon/cleaner.h"

#include "consensus/base/compaction.h"
#include "consensus/base/reserve.h"
#include "consensus/wire/base.h"
#include "control/daemon/compaction/run.h"
#include "control/daemon/ledger/seed.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/thread.h"
#include "control/shared/membership/marks.h"
#include "dataplane/host/cgroup.h"

#include <stdlib.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define PAUSE_NS ((qr_ns)1000000000)
#define PAUSE_PER_PARTITION_NS ((qr_ns)10000000)
#define TIMEOUT_MS 10000
#define KEYS_SHARE 16	  /* of the machine's memory, at most */
#define KEYS_ROOM_SHARE 4 /* of what the cgroup has left; a growing table needs twice its size */
#define KEYS_MIN_BYTES (1u << 20) /* With fewer keys in a round, compaction would never end. */

struct ctl_cleaner {
	struct ctl_daemon *daemon;
	struct quorate_client *client; /* NULL: not connected */
	size_t keys_bytes;	       /* the memory for one round's keys */
	struct ctl_thread thread;
};

/** All zeros for the cluster's own logs, and for a partition of a deleted namesake. */
static struct qr_log_settings settings_of(const struct ctl_daemon *daemon,
					  const struct wire_partition *partition)
{
	const struct dp_log_config *section = dp_config_log(daemon->config, partition->name);
	const struct ctl_state_log *log = ctl_state_find_group(ctl_ledger_lock(daemon->ledger),
							       partition->group, &(uint32_t){0});
	struct qr_log_settings settings = {0};

	if (partition->group < QR_CREATED_FIRST ? section != NULL : log != NULL)
		settings = ctl_seed_settings(section, log);
	ctl_ledger_unlock(daemon->ledger);
	settings.compact_after_ms = qr_compact_after_ms(&settings);
	return settings;
}

/** List the compacted partitions that this node leads. To free(). */
static struct wire_partition *list_partitions(const struct ctl_daemon *daemon, uint32_t *ret_count,
					      qr_ns *ret_pause_ns)
{
	const struct ctl_picture *picture = ctl_watch_peek(daemon->watch);
	const struct ctl_cluster *cluster = picture->cluster;
	struct wire_partition *list = ctl_heap_take(cluster->partition_count + 1, sizeof(*list));

	*ret_count = 0;
	for (uint32_t p = 0; p < cluster->partition_count; p++) {
		const struct wire_partition *partition = &cluster->partitions[p];
		const struct ctl_replica *leader = ctl_cluster_leader(cluster, partition->group);

		if (leader != NULL && leader->node == daemon->node &&
		    settings_of(daemon, partition).compaction != QR_COMPACTION_OFF)
			list[(*ret_count)++] = *partition;
	}
	*ret_pause_ns = qr_later(PAUSE_NS, ctl_watch_pause(picture));
	ctl_watch_release(daemon->watch, picture);
	return list;
}

static void on_told(void *context, const struct dp_answer *answer)
{
	*(int *)context = (int)answer->error;
}

static int check_told(void *context)
{
	return *(const int *)context;
}

/** The leader shows failures in its health. The request writes nothing, so a full disk takes it. */
static void tell_leader(const struct ctl_cleaner *cleaner, const struct wire_partition *partition,
			enum qr_error error, qr_offset obstacle)
{
	int result = QUORATE_AGAIN;
	const struct dp_question question = {.group = partition->group,
					     .replicas = partition->replicas,
					     .node = cleaner->daemon->node,
					     .timeout_ns = PAUSE_NS,
					     .on_answer = on_told,
					     .context = &result};
	const struct wire_cursor outcome = {.name = WIRE_BASE_CURSOR,
					    .slot = WIRE_CURSOR_OUTCOME,
					    .seen = ctl_clock_now(),
					    .member = error,
					    .offset = obstacle};

	if (dp_client_ask_cursor(dp_admin_machine(cleaner->client), &question, &outcome) == QR_OK)
		(void)dp_wait(cleaner->client, TIMEOUT_MS, check_told, &result);
	dp_client_cancel(dp_admin_machine(cleaner->client), &result);
}

static void report(const struct ctl_cleaner *cleaner, const struct wire_partition *partition,
		   enum qr_error error, qr_offset obstacle)
{
	struct ctl_daemon *daemon = cleaner->daemon;
	char *cause;

	if (error == QR_AGAIN || error == QR_CONFLICT || error == QR_CONFIG ||
	    error == QR_UNKNOWN_GROUP)
		return;
	if (error != QR_TOO_LARGE && error != QR_MALFORMED)
		obstacle = UINT64_MAX;
	atomic_fetch_add(
		error == QR_OK ? &daemon->tally.compactions : &daemon->tally.failed_compactions, 1);
	tell_leader(cleaner, partition, error, obstacle);
	if (error == QR_OK)
		return;
	cause = ctl_health_compaction_cause(error, obstacle);
	ctl_complain("cannot compact %s/%u: %s", partition->name, partition->partition, cause);
	free(cause);
}

/** What a majority of the replicas had free in the latest picture; UINT64_MAX: unknown. */
static uint64_t majority_free_bytes(const struct ctl_daemon *daemon, qr_nodes replicas)
{
	const struct ctl_picture *picture = ctl_watch_peek(daemon->watch);
	uint64_t free_bytes[CTL_TARGET_NODES_MAX]; /* descending */
	uint32_t count = 0;

	for (uint32_t m = 0; m < picture->cluster->member_count; m++) {
		const struct ctl_member *member = &picture->cluster->members[m];
		uint32_t at;

		if (!qr_nodes_has(replicas, member->endpoint.node) || !member->has_health ||
		    member->health.disk_total_bytes == 0)
			continue;
		for (at = count++; at > 0 && free_bytes[at - 1] < member->health.disk_free_bytes;
		     at--)
			free_bytes[at] = free_bytes[at - 1];
		free_bytes[at] = member->health.disk_free_bytes;
	}
	ctl_watch_release(daemon->watch, picture);
	return count == 0 ? UINT64_MAX : free_bytes[count / 2];
}

/**
 * The disk space that a round may take. The pieces of a round that fills the disks would stay, and
 * block all appends. A small base may always be tried, and so may one that fits the nodes' reserve.
 */
static uint64_t room_bytes(const struct ctl_daemon *daemon, qr_nodes replicas)
{
	const struct dp_node_config *node = dp_config_node(daemon->config, daemon->node);
	uint64_t free_bytes = majority_free_bytes(daemon, replicas);
	uint64_t reserve_bytes = 0;
	struct statvfs disk;

	/* The picture may be older than the previous partition's round. */
	if (node != NULL && statvfs(node->data, &disk) == 0) {
		free_bytes = qr_earlier(free_bytes, disk.f_bavail * disk.f_frsize);
		reserve_bytes = qr_compaction_reserve_bytes(disk.f_blocks * disk.f_frsize);
	}
	return qr_later(free_bytes / 4 * 3 + daemon->config->segment_bytes / 4,
			reserve_bytes / 4 * 3);
}

static size_t keys_budget_bytes(void)
{
	uint64_t machine_bytes =
		(uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);

	return qr_later(KEYS_MIN_BYTES, qr_earlier(machine_bytes / KEYS_SHARE,
						   dp_cgroup_memory_room("") / KEYS_ROOM_SHARE));
}

/** While the archive holds a log, each periodic round would add a whole base, and free nothing. */
static void defer_if_held(const struct ctl_daemon *daemon, struct ctl_compaction *compaction)
{
	const struct ctl_picture *picture = ctl_watch_peek(daemon->watch);

	if (ctl_marks_wanted(picture->cluster, compaction->group) != 0)
		compaction->settings.compact_every_ms = 0;
	ctl_watch_release(daemon->watch, picture);
}

static void compact(struct ctl_cleaner *cleaner, const struct wire_partition *partition)
{
	struct ctl_daemon *daemon = cleaner->daemon;
	struct ctl_compaction compaction = {
		.group = partition->group,
		.replicas = partition->replicas,
		.leader = daemon->node,
		.settings = settings_of(daemon, partition),
		.record_max_bytes = daemon->config->record_max_bytes,
		.least_bytes = daemon->config->segment_bytes / 4,
		.room_bytes = room_bytes(daemon, partition->replicas),
		.keys_bytes = cleaner->keys_bytes,
	};
	qr_offset obstacle;
	enum qr_error error;

	defer_if_held(daemon, &compaction);
	error = ctl_compact(cleaner->client, &cleaner->thread.is_stopping, &compaction, &obstacle);
	report(cleaner, partition, error, obstacle);
	if (error == QR_DENIED || error == QR_IO) { /* the cluster's security may have changed */
		quorate_close(cleaner->client);
		cleaner->client = NULL;
	}
}

/** A state that is behind the control log or the node may drop records that must now stay. */
static bool is_ready(struct ctl_cleaner *cleaner, bool is_first)
{
	struct ctl_ledger *ledger = cleaner->daemon->ledger;
	enum qr_error error =
		is_first || cleaner->client == NULL ? ctl_ledger_catch_up(ledger, PAUSE_NS) : QR_OK;

	if ((error != QR_OK && error != QR_NOT_FOUND) || ctl_ledger_awaits_read_back(ledger))
		return false;
	if (cleaner->client == NULL &&
	    ctl_ledger_connect_for(ledger, TIMEOUT_MS, &cleaner->client) != QR_OK)
		cleaner->client = NULL;
	return cleaner->client != NULL;
}

static void *run(void *context)
{
	struct ctl_cleaner *cleaner = context;

	while (!cleaner->thread.is_stopping) {
		uint32_t count;
		qr_ns pause_ns;
		struct wire_partition *list = list_partitions(cleaner->daemon, &count, &pause_ns);

		if (count != 0)
			cleaner->keys_bytes = keys_budget_bytes();
		for (uint32_t p = 0; p < count && is_ready(cleaner, p == 0); p++)
			compact(cleaner, &list[p]);
		free(list);
		(void)ctl_thread_sleep(&cleaner->thread, pause_ns + count * PAUSE_PER_PARTITION_NS);
	}
	return NULL;
}

enum qr_error ctl_cleaner_start(struct ctl_daemon *daemon)
{
	struct ctl_cleaner *cleaner = ctl_heap_take(1, sizeof(*cleaner));

	cleaner->daemon = daemon;
	daemon->cleaner = cleaner;
	return ctl_thread_launch(&cleaner->thread, "cleaner", run, cleaner);
}

void ctl_cleaner_stop(struct ctl_cleaner *cleaner)
{
	if (cleaner == NULL)
		return;
	ctl_thread_stop(&cleaner->thread);
	quorate_close(cleaner->client);
	free(cleaner);
}

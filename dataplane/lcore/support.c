/*
 * A node's memory of the log formats that the other nodes support. The cores learn them from
 * heartbeats (dataplane/node/cluster/support.c). The main thread merges what they have learned,
 * stores it in the data directory and publishes it to all cores. It does the same with the
 * cluster's confirmed level (dataplane/node/cluster/level.c), which only rises.
 *
 * A crash loses at most what was learned in the last second. A failed write is repeated.
 */
#include "dataplane/lcore/support.h"

#include "dataplane/lcore/layout.h"
#include "dataplane/node/cluster/level.h"
#include "dataplane/node/cluster/support.h"
#include "storage/io/support.h"

#include <string.h>

#define DAEMON_SILENT_NS ((qr_ns)12000000000u) /* A daemon reports every five seconds. */

/** A node's own announcement to any core overrides all other knowledge of that node. */
static void merge(const struct dp_process *process, const struct dp_host *host,
		  struct store_support *support)
{
	struct store_support denied = {0};

	for (uint8_t c = 0; c < process->config.cores; c++) {
		struct dp_formats learned = dp_core_formats(host->runners[c].core);

		for (unsigned f = STORE_FORMAT_ATTRIBUTED; f < STORE_FORMAT_END; f++) {
			denied.nodes[f] |= learned.heard & ~learned.support.nodes[f];
			support->nodes[f] |= learned.support.nodes[f];
			support->nodes[f] &= ~denied.nodes[f];
		}
	}
}

static void save(struct dp_host *host, const struct dp_published *published)
{
	struct store_problem ignored; /* the logs report a full or failing disk */

	host->support_is_unsaved =
		store_support_save(&host->directory, &published->support,
				   published->level.confirmed, &ignored) != QR_OK;
}

/** @param is_new  the cluster has been founded just now. */
static void update(const struct dp_process *process, struct dp_host *host,
		   struct store_support support, bool is_new)
{
	struct dp_published next = *host->published;
	uint64_t level = next.level.confirmed;
	uint8_t daemon =
		dp_clock_now() - host->daemon_heard_ns < DAEMON_SILENT_NS ? host->daemon_level : 0;
	bool has_changed;

	merge(process, host, &support);
	for (uint8_t c = 0; c < process->config.cores; c++)
		level = qr_later(level, dp_core_learned_level(host->runners[c].core));
	if (is_new && level == WIRE_LEVEL_UNKNOWN)
		level = WIRE_LEVEL_NEWEST;
	has_changed = level != next.level.confirmed ||
		      memcmp(&support, &next.support, sizeof(support)) != 0;
	next.support = support;
	next.level = (struct wire_level){(uint8_t)level, WIRE_LEVEL_NEWEST, daemon};
	/* `cluster upgrade` takes a published level for a stored one. */
	if (has_changed || host->support_is_unsaved)
		save(host, &next);
	if (has_changed || daemon != host->published->level.daemon)
		dp_host_publish(host, next);
}

/*
 * The level is stored before any log opens. Otherwise a later start would infer it from the logs,
 * of which one may have switched only for a feature.
 */
void dp_host_load_support(const struct dp_process *process, struct dp_host *host)
{
	const struct qr_history *history = &host->published->history;
	uint8_t level;

	host->published->support = store_support_load(&host->directory, &level);
	/* A restore founds a cluster, and so does a single node with an empty directory. */
	if ((history->origin != 0 && qr_history_is_open(history)) ||
	    (level == WIRE_LEVEL_UNKNOWN && process->config.node_count == 1))
		level = WIRE_LEVEL_NEWEST;
	if (level != WIRE_LEVEL_UNKNOWN)
		level = (uint8_t)qr_later(level, WIRE_LEVEL_OLDEST);
	host->published->level =
		(struct wire_level){.confirmed = (uint8_t)qr_earlier(level, WIRE_LEVEL_NEWEST),
				    .newest = WIRE_LEVEL_NEWEST};
	save(host, host->published);
}

void dp_host_watch_support(const struct dp_process *process, struct dp_host *host)
{
	update(process, host, host->published->support, false);
}

void dp_host_assume_support(const struct dp_process *process, struct dp_host *host)
{
	struct store_support all = {0};

	for (unsigned f = STORE_FORMAT_ATTRIBUTED; f < STORE_FORMAT_END; f++)
		all.nodes[f] = ~qr_nodes_of(0);
	update(process, host, all, true);
}

void dp_process_note_daemon(struct dp_process *process, qr_node node, uint8_t level)
{
	struct dp_host *host = dp_process_host(process, node);

	host->daemon_level = level;
	host->daemon_heard_ns = dp_clock_now();
	dp_host_watch_support(process, host);
}

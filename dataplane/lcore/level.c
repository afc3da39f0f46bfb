/*
 * The cores learn the cluster's confirmed level (dataplane/node/cluster/level.c), which only rises.
 * The main thread stores it in the data directory, and then publishes it to all cores.
 *
 * A crash loses at most what was learned in the last second. A failed write is repeated.
 */
#include "dataplane/lcore/level.h"

#include "dataplane/lcore/layout.h"
#include "dataplane/node/cluster/level.h"
#include "storage/io/level.h"

#define DAEMON_SILENT_NS ((qr_ns)12000000000u) /* A daemon reports every five seconds. */

static void save(struct dp_host *host, uint8_t level)
{
	struct store_problem ignored; /* the logs report a full or failing disk */

	host->level_is_unsaved = store_level_save(&host->directory, level, &ignored) != QR_OK;
}

void dp_host_update_level(struct dp_host *host, bool is_new)
{
	struct dp_published next = *host->published;
	uint64_t level = next.level.confirmed;
	uint8_t daemon =
		dp_clock_now() - host->daemon_heard_ns < DAEMON_SILENT_NS ? host->daemon_level : 0;
	bool has_changed;

	for (uint8_t c = 0; c < host->process->config.cores; c++)
		level = qr_later(level, dp_core_learned_level(host->runners[c].core));
	if (is_new && level == WIRE_LEVEL_UNKNOWN)
		level = WIRE_LEVEL_NEWEST;
	has_changed = level != next.level.confirmed;
	next.level = (struct wire_level){(uint8_t)level, WIRE_LEVEL_NEWEST, daemon};
	/* `cluster upgrade` takes a published level for a stored one. */
	if (has_changed || host->level_is_unsaved)
		save(host, next.level.confirmed);
	if (has_changed || daemon != host->published->level.daemon)
		dp_host_publish(host, next);
}

/* The level is stored before any log opens, because logs without a level pass for old data. */
void dp_host_load_level(struct dp_host *host)
{
	const struct qr_history *history = &host->published->history;
	uint64_t level = store_level_load(&host->directory);

	/* A restore founds a cluster, and so does a single node with an empty directory. */
	if ((history->origin != 0 && qr_history_is_open(history)) ||
	    (level == WIRE_LEVEL_UNKNOWN && host->process->config.node_count == 1))
		level = WIRE_LEVEL_NEWEST;
	if (level != WIRE_LEVEL_UNKNOWN)
		level = qr_later(qr_earlier(level, WIRE_LEVEL_NEWEST), WIRE_LEVEL_OLDEST);
	host->published->level = (struct wire_level){(uint8_t)level, WIRE_LEVEL_NEWEST, 0};
	save(host, (uint8_t)level);
}

void dp_process_note_daemon(struct dp_process *process, qr_node node, uint8_t level,
			    uint8_t read_back)
{
	struct dp_host *host = dp_process_host(process, node);
	struct dp_published next = *host->published;

	next.read_back = read_back;
	if (read_back != host->published->read_back)
		dp_host_publish(host, next);
	host->daemon_level = level;
	host->daemon_heard_ns = dp_clock_now();
	dp_host_update_level(host, false);
}

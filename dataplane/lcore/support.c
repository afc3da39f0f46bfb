/*
 * A node's memory of the log formats that the other nodes support. The cores learn them from
 * heartbeats (dataplane/node/cluster/support.c). The main thread merges what they have learned,
 * stores it in the data directory and publishes it to all cores.
 *
 * A crash loses at most what was learned in the last second. A failed write is repeated.
 */
#include "dataplane/lcore/support.h"

#include "dataplane/node/cluster/support.h"
#include "storage/io/support.h"

#include <string.h>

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

static void update(const struct dp_process *process, struct dp_host *host,
		   struct store_support support)
{
	struct dp_published next = *host->published;
	struct store_problem ignored; /* the logs report a full or failing disk */

	merge(process, host, &support);
	if (memcmp(&support, &next.support, sizeof(support)) != 0) {
		next.support = support;
		dp_host_publish(host, next);
		host->support_is_unsaved = true;
	}
	if (host->support_is_unsaved) {
		host->support_is_unsaved =
			store_support_save(&host->directory, &support, &ignored) != QR_OK;
	}
}

void dp_host_watch_support(const struct dp_process *process, struct dp_host *host)
{
	update(process, host, host->published->support);
}

void dp_host_assume_support(const struct dp_process *process, struct dp_host *host)
{
	struct store_support all = {0};

	for (unsigned f = STORE_FORMAT_ATTRIBUTED; f < STORE_FORMAT_END; f++)
		all.nodes[f] = ~qr_nodes_of(0);
	update(process, host, all);
}

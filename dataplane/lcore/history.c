/*
 * Decides which history a node belongs to, from what core 0 has heard
 * (dataplane/node/cluster/history.c). Only an open history changes:
 *
 *   - it gets an id, which this node draws or a peer has introduced;
 *   - in a directory without entries, a peer's history replaces it.
 *
 * A change is durable before the cores see it. After a crash, the node decides again.
 *
 * The latest step of the clocks is stored here too. A crash loses one of the last two seconds.
 *
 * A node withdraws when it hears that a recovery has declared it lost. A file remembers that,
 * because the survivors may be down at its next start.
 */
#include "dataplane/lcore/history.h"

#include "dataplane/keys/keys.h"
#include "dataplane/node/cluster/clock.h"
#include "dataplane/node/cluster/history.h"
#include "storage/io/history.h"
#include "storage/io/leap.h"

#define EAGER_NS ((qr_ns)10000000000u) /* so long after its start a node expects news soon */

enum qr_error dp_host_load_history(struct dp_host *host, struct dp_problem *problem)
{
	enum qr_error error =
		store_history_load(&host->directory, &host->published->history, &host->cause);

	if (error != QR_OK)
		return dp_host_explain(host, error, problem);
	host->leap = store_leap_load(&host->directory);
	store_history_share(host->process->config.run_dir, host->node, &host->published->history);
	host->history.eager_until_ns = dp_clock_now() + EAGER_NS;
	host->published->is_replaced = store_history_is_replaced(host->directory.fd);
	if (host->published->is_replaced) {
		dp_warn("node %u serves no client: a recovery has declared it lost. Stop it, and "
			"repeat that 'quorate recover --survivors' here. If the recovery was "
			"undone, remove %s/" STORE_HISTORY_REPLACED_FILE ", and restart the node",
			host->node, host->config->data);
	}
	return QR_OK;
}

/** Every core hears the same peers, but each has groups of its own. */
static struct dp_history_news take_news(const struct dp_host *host)
{
	uint64_t origin = host->published->history.origin;
	struct dp_history_news news = dp_core_take_history_news(host->runners[0].core, origin);

	for (uint8_t c = 1; c < host->process->config.cores; c++) {
		const struct dp_history_news more =
			dp_core_take_history_news(host->runners[c].core, origin);

		news.is_empty &= more.is_empty;
		news.has_entries |= more.has_entries;
	}
	return news;
}

static struct qr_history with_new_id(struct qr_history history, uint64_t latest_ns)
{
	dp_keys_random(&history.id, sizeof(history.id));
	history.id |= 1;
	history.flags &= ~(uint32_t)QR_HISTORY_OPEN;
	history.begun_ns = history.origin == 0
				   ? dp_time_read(CLOCK_REALTIME) / QR_SECOND * QR_SECOND
				   : qr_later(history.begun_ns, latest_ns);
	return history;
}

/** Returns false if the node's open history stays as it is. */
static bool choose(const struct dp_host *host, const struct dp_history_news *heard,
		   struct qr_history *history)
{
	QR_ASSERT(qr_history_is_open(history));
	if (!heard->has_offer) {
		/* A node that has lost its data has belonged to a history, which it must find. */
		if (!heard->may_close || (host->config->lost_data && history->origin == 0))
			return false;
		*history = with_new_id(*history, heard->latest_ns);
		return true;
	}
	if (heard->offer.origin != history->origin && (history->origin != 0 || !heard->is_empty))
		return false;
	*history = heard->offer;
	return true;
}

static void report_foreign(struct dp_host *host, qr_nodes foreign)
{
	qr_nodes untold = foreign & ~host->history.told;

	host->history.told = foreign;
	if (untold == 0)
		return;
	dp_warn("nodes %u and %u ignore each other, because they belong to different histories "
		"of this cluster: 'quorate status' names the next step",
		host->node, qr_nodes_take(&untold));
}

bool dp_host_watch_history(struct dp_host *host)
{
	struct dp_published next = *host->published;
	struct dp_history_news heard = take_news(host);
	bool is_open = qr_history_is_open(&next.history);

	if (is_open && choose(host, &heard, &next.history)) {
		if (store_history_save(&host->directory, &next.history, &host->cause) != QR_OK)
			return false; /* The logs report a full or failing disk. */
		dp_host_publish(host, next);
		dp_host_secure_history(host);
		store_history_share(host->process->config.run_dir, host->node, &next.history);
	} else if (is_open && next.history.origin == 0 && !heard.has_entries) {
		/* The node joins the next history that is offered. */
	} else if (heard.successors != 0 && !next.is_replaced) {
		qr_node survivor = qr_nodes_take(&heard.successors);

		next.is_replaced = true;
		dp_host_publish(host, next);
		if (store_history_mark_replaced(&host->directory, &host->cause) != QR_OK)
			dp_warn("node %u: %s", host->node, host->cause.text);
		dp_warn("node %u serves no client: it was declared lost when node %u was "
			"recovered. Stop it, and run 'quorate recover --survivors %u' here",
			host->node, survivor, survivor);
	} else if (!next.is_replaced) {
		report_foreign(host, heard.foreign);
	}
	return dp_clock_now() < host->history.eager_until_ns;
}

static bool differ(uint64_t a_ns, uint64_t b_ns)
{
	return qr_later(a_ns, b_ns) - qr_earlier(a_ns, b_ns) > DP_CLOCK_LIMIT_NS;
}

void dp_host_keep_leap(struct dp_host *host)
{
	struct qr_leap leap = dp_core_leap(host->runners[0].core);
	bool has_changed = differ(leap.size_ns, host->leap.size_ns) ||
			   (leap.size_ns != 0 && differ(leap.at_ns, host->leap.at_ns));

	/* The logs report a full or failing disk, and the next call tries again. */
	if (has_changed && host->published->level.confirmed >= WIRE_LEVEL_0_6_0 &&
	    store_leap_save(&host->directory, leap, &host->cause) == QR_OK)
		host->leap = leap;
}

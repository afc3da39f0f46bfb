/*
 * Has at most one STATUS under way to each node. A quiet cluster costs a few pages between pauses,
 * however many partitions it has. After any change, the poller reads all pages without a pause.
 */
#include "control/kafka/cluster/status_poller.h"

#include "dataplane/client/base/clock.h"
#include "dataplane/client/machine/machine.h"

#define PAUSE_NS (150 * DP_MS)
#define PAGES_MAX 4u
#define TIMEOUT_NS (400 * DP_MS)
#define MISSES_MAX 4u /* a count, so that a pause of this process silences no node */
#define OFFLINE_MS 2000u
#define OFFLINE_ELECTIONS 4u

static void on_answer(void *context, const struct dp_answer *answer);

static void ask(struct kafka_sweep *sweep)
{
	const struct dp_question question = {.node = sweep->node,
					     .core = sweep->core,
					     .first = sweep->first,
					     .timeout_ns = TIMEOUT_NS,
					     .on_answer = on_answer,
					     .context = sweep};

	if (sweep->core == 0 && sweep->first == 0)
		sweep->began_ns = dp_time_now();
	sweep->is_asking = dp_client_ask_status(sweep->poller->machine, &question) == QR_OK;
}

static void miss(struct kafka_sweep *sweep)
{
	if (++sweep->miss_count < MISSES_MAX)
		return;
	sweep->poller->heard &= ~qr_nodes_of(sweep->node);
	sweep->core = 0; /* the node may return with fewer cores */
	sweep->first = 0;
}

/** Returns true if the next page is due at once. */
static bool take_page(struct kafka_sweep *sweep, const struct wire_status_reply *page, qr_ns now_ns)
{
	struct kafka_status_poller *poller = sweep->poller;
	qr_ns *swept_ns = &poller->health.swept_ns[sweep->node];

	sweep->miss_count = 0;
	sweep->due_ns = now_ns + PAUSE_NS;
	poller->heard |= qr_nodes_of(sweep->node);
	for (uint32_t g = 0; g < page->group_count; g++) {
		if (kafka_health_take(&poller->health, sweep->node, &page->groups[g], now_ns))
			poller->changed_ns = now_ns;
	}
	sweep->first += page->group_count;
	if (page->group_count == 0 || sweep->first >= page->total) {
		sweep->first = 0;
		if (++sweep->core >= page->cores) {
			sweep->core = 0;
			*swept_ns = sweep->began_ns;
			return false;
		}
	}
	return ++sweep->page_count < PAGES_MAX || *swept_ns < poller->changed_ns;
}

static void on_answer(void *context, const struct dp_answer *answer)
{
	struct kafka_sweep *sweep = context;

	sweep->is_asking = false;
	if (answer->error != QR_OK) {
		miss(sweep);
	} else if (take_page(sweep, &answer->status, dp_time_now())) {
		ask(sweep);
	}
}

void kafka_status_poller_tick(struct kafka_status_poller *poller, struct quorate_client *client,
			      const struct dp_config *config)
{
	const struct dp_cluster_view view = dp_admin_view(client);
	qr_ns patience_ns = (OFFLINE_MS + OFFLINE_ELECTIONS * config->election_timeout_ms) * DP_MS;
	qr_nodes was_silent = poller->health.silent;
	qr_ns now_ns = dp_time_now();

	if (poller->round != view.round)
		kafka_health_list(&poller->health, &view, now_ns);
	poller->round = view.round;
	poller->machine = dp_admin_machine(client);
	poller->nodes = 0;
	poller->health.silent = ~(qr_nodes)1; /* a removed node stays in this set */
	for (size_t n = 0; n < view.node_count; n++) {
		struct kafka_sweep *sweep = &poller->sweeps[view.nodes[n].node];

		sweep->poller = poller;
		sweep->node = view.nodes[n].node;
		poller->nodes |= qr_nodes_of(sweep->node);
		if (sweep->miss_count < MISSES_MAX)
			poller->health.silent &= ~qr_nodes_of(sweep->node);
		if (!sweep->is_asking && now_ns >= sweep->due_ns) {
			sweep->page_count = 0;
			ask(sweep);
		}
	}
	poller->heard &= poller->nodes;
	if (kafka_health_judge(&poller->health, patience_ns, now_ns) ||
	    poller->health.silent != was_silent)
		poller->changed_ns = now_ns;
}

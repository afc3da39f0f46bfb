/*
 * Has at most one STATUS under way to each node. A quiet cluster costs about a page between pauses,
 * however many partitions it has. After any change, the poller reads all pages without a pause.
 */
#include "control/gateway/cluster/status_poller.h"
#include "control/shared/cluster/history.h"

#include "consensus/wire/rows.h"
#include "dataplane/client/internal/protocol.h"
#include "dataplane/host/clock.h"

#define PAUSE_NS (150 * QR_MS)
#define PAUSE_PER_GROUP_NS (QR_MS / 20) /* between hurried passes, which would slow elections */
#define GROUPS_MIN 16u			/* between pauses */
#define TIMEOUT_NS (400 * QR_MS)
#define MISSES_MAX 4u /* a count, so that a pause of this process silences no node */
#define OFFLINE_MS 2000u
#define OFFLINE_ELECTIONS 4u

static void on_answer(void *context, const struct dp_answer *answer);

static void ask(struct kafka_node_poll *poll)
{
	const struct dp_question question = {.node = poll->node,
					     .core = poll->core,
					     .first = WIRE_REPLICA_ROWS + poll->first,
					     .timeout_ns = TIMEOUT_NS,
					     .on_answer = on_answer,
					     .context = poll};

	if (poll->core == 0 && poll->first == 0)
		poll->began_ns = dp_time_now();
	poll->is_asking = dp_client_ask_status(poll->poller->machine, &question) == QR_OK;
}

/** Returns false if the pass has ended, after the last core. */
static bool next_core(struct kafka_node_poll *poll)
{
	poll->first = 0;
	if (++poll->core < poll->core_count)
		return true;
	poll->core = 0;
	poll->hurry_ns = dp_time_now() + poll->poller->health.count * PAUSE_PER_GROUP_NS;
	if (poll->miss_count < poll->core_count) /* a core has answered in this pass */
		poll->poller->health.reported_ns[poll->node] = poll->began_ns;
	return false;
}

static void miss(struct kafka_node_poll *poll)
{
	if (++poll->miss_count >= MISSES_MAX)
		poll->poller->heard &= ~qr_nodes_of(poll->node);
	(void)next_core(poll); /* a stuck core must not hide the later ones */
}

/** Returns true if the next page is due at once. */
static bool take_page(struct kafka_node_poll *poll, const struct wire_status_reply *page,
		      qr_ns now_ns)
{
	struct kafka_status_poller *poller = poll->poller;
	struct wire_rows rows = wire_rows_over(page->rows);
	uint32_t first = poll->first;
	struct wire_replica_row row;

	poll->miss_count = 0;
	poll->core_count = page->cores;
	poll->due_ns = now_ns + PAUSE_NS;
	poller->heard |= qr_nodes_of(poll->node);
	ctl_history_hear(page->origin);
	if (poll->role_changes[poll->core] != page->role_changes)
		poller->changed_ns = now_ns;
	poll->role_changes[poll->core] = page->role_changes;
	for (; wire_next_replica_row(&rows, &row); poll->first++, poll->group_count++) {
		if (kafka_health_take(&poller->health, poll->node, &row.status, &row.health,
				      now_ns))
			poller->changed_ns = now_ns;
	}
	if ((poll->first == first || poll->first >= page->total) && !next_core(poll))
		return false;
	return poll->group_count < GROUPS_MIN ||
	       (poller->health.reported_ns[poll->node] < poller->changed_ns &&
		now_ns >= poll->hurry_ns);
}

static void on_answer(void *context, const struct dp_answer *answer)
{
	struct kafka_node_poll *poll = context;

	poll->is_asking = false;
	if (answer->error != QR_OK || answer->status.form != WIRE_FORM_ROWS) {
		miss(poll);
		return;
	}
	if (answer->delays.disk != WIRE_DISK_WORKS) {
		poll->poller->health.bad_disks |= qr_nodes_of(poll->node);
	} else {
		poll->poller->health.bad_disks &= ~qr_nodes_of(poll->node);
	}
	if (take_page(poll, &answer->status, dp_time_now()))
		ask(poll);
}

void kafka_status_poller_tick(struct kafka_status_poller *poller, struct quorate_client *client,
			      const struct dp_config *config)
{
	const struct dp_cluster_view view = dp_admin_view(client);
	qr_ns patience_ns = (OFFLINE_MS + OFFLINE_ELECTIONS * config->election_timeout_ms) * QR_MS;
	qr_nodes was_silent = poller->health.silent;
	qr_ns now_ns = dp_time_now();
	size_t prompt_count = 0;

	if (poller->edition != view.edition)
		kafka_health_list(&poller->health, &view, now_ns);
	poller->edition = view.edition;
	poller->machine = dp_admin_machine(client);
	poller->nodes = 0;
	poller->health.silent = ~(qr_nodes)1; /* a removed node stays in this set */
	for (size_t n = 0; n < view.node_count; n++) {
		struct kafka_node_poll *poll = &poller->polls[view.nodes[n].node];

		poll->poller = poller;
		poll->node = view.nodes[n].node;
		poller->nodes |= qr_nodes_of(poll->node);
		prompt_count += poll->miss_count == 0;
		if (poll->miss_count < MISSES_MAX)
			poller->health.silent &= ~qr_nodes_of(poll->node);
		if (!poll->is_asking && now_ns >= poll->due_ns) {
			poll->group_count = 0;
			ask(poll);
		}
	}
	poller->heard &= poller->nodes;
	poller->health.hears_most = 2 * prompt_count > view.node_count;
	if (poller->health.silent == was_silent && poller->health.are_all_led)
		return;
	if (kafka_health_judge(&poller->health, patience_ns, now_ns) ||
	    poller->health.silent != was_silent)
		poller->changed_ns = now_ns;
}

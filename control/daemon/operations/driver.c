/*
 * The driver's thread: who is the controller, and how often it looks. Before each round it makes
 * sure that the state has all that is committed: with an old one it would do again what has been
 * undone since.
 */
#include "control/daemon/operations/driver.h"
#include "control/daemon/operations/operations.h"
#include "control/daemon/state/archive.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/thread.h"
#include "dataplane/config/hosts.h"

#include <stdlib.h>
#include <string.h>

#define LOOK_AGAIN (100 * QR_MS)      /* while something runs */
#define LOOK_AT_FILL (500 * QR_MS)    /* also the lag that keeping up allows */
#define LEADERS_AGAIN (2 * QR_SECOND) /* a transfer shows by then */
#define NETWORK_AGAIN (5 * QR_SECOND) /* a flapping link must not flood the control log */
#define REST_STEPS 8		      /* an operation ends the rest after one of them */

_Static_assert(CTL_CLUSTER_MADE_FIRST == CTL_STATE_GROUP_FIRST, "one range of numbers");

struct ctl_driver {
	struct ctl_daemon *daemon;
	struct ctl_operations operations;
	struct ctl_thread thread;
	qr_ns leaders_at; /* when they are looked at next */
	struct ctl_hosts hosts;
	struct ctl_failover failover;
	struct ctl_pilot pilot;
	enum wire_network network; /* of the daemon's own node, as last recorded */
	qr_ns network_at;
	bool idle; /* nothing was wanted, and no record has come since */
};

/* What came, moved or went since the configuration was written, for the watch. */
static void add_changes(void *context, struct ctl_cluster *cluster)
{
	const struct ctl_daemon *daemon = context;
	struct ctl_ledger *ledger = daemon->ledger;
	const struct ctl_state *state = ctl_ledger_lock(ledger);

	/* Nodes that left make room for those that came. */
	for (uint32_t i = 0; i < ctl_state_node_count(state); i++) {
		if (ctl_state_node(state, i)->is_gone)
			ctl_cluster_drop_node(cluster, ctl_state_node(state, i)->node);
	}
	for (uint32_t i = 0; i < ctl_state_node_count(state); i++) {
		const struct ctl_state_node *node = ctl_state_node(state, i);
		const struct wire_endpoint endpoint = {.node = node->node,
						       .cores = cluster->cores,
						       .ip = node->host.ip,
						       .port = node->host.port};

		/* After a restore, the file stands in until the node has announced its address. */
		if (!node->is_gone &&
		    (node->host.port != 0 || dp_config_node(daemon->config, node->node) == NULL))
			ctl_cluster_add_node(cluster, &endpoint);
	}
	for (uint32_t i = 0; i < cluster->member_count; i++) {
		struct wire_endpoint *member = &cluster->members[i].endpoint;
		const struct dp_node_config *section = dp_config_node(daemon->config, member->node);

		if (section != NULL &&
		    section->generation >= ctl_state_generation(state, member->node))
			member->ip = dp_hosts_address(section, member->ip);
	}
	for (uint32_t i = 0; i < ctl_state_group_count(state); i++) {
		const struct ctl_state_owner *owner = ctl_state_owner(state, i);
		struct wire_partition partition = {
			.group = owner->group,
			.partition = owner->partition,
			.replicas = owner->log->partitions[owner->partition].hosts,
			.durability = (uint8_t)owner->log->settings.durability,
		};

		memcpy(partition.name, owner->log->name, sizeof(partition.name));
		ctl_cluster_add(cluster, &partition);
	}
	ctl_ledger_unlock(ledger);
}

/* What there is to carry out, as the state says. */
struct work {
	bool known; /* all that is committed is understood here */
	bool runs;  /* an operation */
	qr_nodes draining;
	bool balances;
	bool archives;
	bool has_autopilot;
};

static struct work read_work(struct ctl_ledger *ledger)
{
	const struct ctl_state *state = ctl_ledger_lock(ledger);
	struct work work = {
		.known = true,
		.draining = ctl_state_draining(state),
		.balances = ctl_state_balances(state),
		.archives = ctl_state_archive(state) != NULL,
		.has_autopilot =
			ctl_state_autopilot(state) != NULL && ctl_state_autopilot(state)->on,
	};

	for (uint32_t i = 0; i < ctl_state_operation_count(state) && !work.runs; i++)
		work.runs = ctl_state_operation(state, i)->state == CTL_OPERATION_RUNNING;
	if (ctl_state_later(state) != 0) /* records were skipped, which the reconciler reports */
		work = (struct work){0};
	ctl_ledger_unlock(ledger);
	return work;
}

/* Record a change in the network of this daemon's node. The event travels by host addresses. */
static void record_network(struct ctl_driver *driver, const struct ctl_picture *picture)
{
	const struct ctl_cluster *cluster = picture->cluster;
	qr_node node = driver->daemon->node;
	const struct ctl_member *own = ctl_cluster_member(cluster, node);
	enum wire_network state = own != NULL ? ctl_cluster_network(own) : WIRE_NETWORK_STATES;
	json_t *args;

	if (state == driver->network || state == WIRE_NETWORK_STATES ||
	    ctl_clock_now() < driver->network_at || ctl_cluster_leader(cluster, 0) == NULL)
		return;
	driver->network_at = ctl_clock_now() + NETWORK_AGAIN;
	args = json_pack("{s:i, s:s}", "node", node, "state", wire_network_names[state]);
	if (ctl_daemon_submit(driver->daemon, "node.network", args, NETWORK_AGAIN, NULL) == QR_OK)
		driver->network = state;
}

/* One round. @return how long the next one has time. */
static qr_ns advance(struct ctl_driver *driver, const struct ctl_picture *picture)
{
	struct ctl_daemon *daemon = driver->daemon;
	struct ctl_round round = {
		.daemon = daemon,
		.picture = picture,
		.now = ctl_clock_now(),
	};
	bool controls = ctl_daemon_is_controller(daemon, picture);
	bool current = controls && ctl_ledger_catch_up(daemon->ledger, QR_SECOND) == QR_OK &&
		       !ctl_ledger_awaits_read_back(daemon->ledger);
	struct work work = read_work(daemon->ledger);
	bool wanted = work.runs || work.draining != 0 || work.balances || work.has_autopilot;

	if (driver->idle && wanted) { /* by a picture that may be old */
		driver->idle = false;
		return 0;
	}
	driver->idle = !wanted;
	round.young = ctl_ledger_young(daemon->ledger, round.now);
	if (!current || !work.runs)
		ctl_operations_forget(&driver->operations);
	if (current && work.known) {
		ctl_hosts_advance(&round, &driver->hosts);
		ctl_deletions_advance(&round);
		if (!work.runs)
			ctl_widen_advance(&round);
		if (driver->hosts.count != 0) /* its second look needs a new picture */
			driver->idle = false;
	} else {
		driver->hosts = (struct ctl_hosts){0};
	}
	if (!controls || !work.has_autopilot)
		driver->pilot = (struct ctl_pilot){0};
	if (controls != current)
		return QR_SECOND;
	if (!controls)
		ctl_failover_advance(&round, &driver->failover, wanted || work.archives);
	if (!controls || !wanted)
		return QR_SECOND;
	if (work.runs)
		ctl_operations_advance(&driver->operations, &round);
	ctl_autopilot_advance(&round, &driver->pilot);
	if (round.now >= driver->leaders_at) {
		ctl_leaders_advance(&round, work.draining,
				    round.evens_leaders || (work.balances && !work.runs));
		driver->leaders_at = round.now + LEADERS_AGAIN;
	}
	if (!work.runs)
		return QR_SECOND;
	return round.filling ? LOOK_AT_FILL : LOOK_AGAIN;
}

/*
 * Wait until it is time for another look, or another record was applied. With many partitions, rest
 * first, or each record would cost a picture of them all.
 */
static void wait(struct ctl_driver *driver, qr_ns until, qr_ns rest_ns)
{
	struct ctl_ledger *ledger = driver->daemon->ledger;
	uint64_t applied = ctl_ledger_applied(ledger);
	qr_ns now;

	for (unsigned i = 0; i < REST_STEPS && rest_ns >= QR_SECOND / 4; i++) {
		(void)ctl_thread_sleep(&driver->thread, rest_ns / REST_STEPS);
		if (driver->hosts.count != 0 || read_work(ledger).runs)
			break;
	}
	now = ctl_clock_now();
	if (ctl_ledger_wait(ledger, applied, qr_later(until, now) - now) == QR_OK)
		driver->idle = false;
}

static void *run(void *context)
{
	struct ctl_driver *driver = context;
	struct ctl_watch *watch = driver->daemon->watch;

	while (!driver->thread.is_stopping) {
		const struct ctl_picture *picture =
			driver->idle ? ctl_watch_peek(watch) : ctl_watch_next(watch, QR_SECOND);
		qr_ns started = ctl_clock_now();
		qr_ns pause = QR_SECOND;
		qr_ns rest_ns = 0;

		if (picture != NULL) {
			pause = advance(driver, picture);
			record_network(driver, picture);
			rest_ns = ctl_watch_pause(picture);
			ctl_watch_release(watch, picture);
		}
		wait(driver, started + pause, rest_ns);
	}
	return NULL;
}

enum qr_error ctl_driver_start(struct ctl_daemon *daemon, struct ctl_driver **ret_driver)
{
	struct ctl_driver *driver = ctl_heap_take(1, sizeof(*driver));

	driver->daemon = daemon;
	ctl_watch_add_logs(daemon->watch, add_changes, daemon);
	*ret_driver = driver;
	return ctl_thread_launch(&driver->thread, "driver", run, driver);
}

void ctl_driver_stop(struct ctl_driver *driver)
{
	if (driver == NULL)
		return;
	ctl_thread_stop(&driver->thread);
	ctl_watch_add_logs(driver->daemon->watch, NULL, NULL);
	ctl_operations_forget(&driver->operations);
	free(driver);
}

/*
 * Busy is not dead. Peers measure their round trips with their WATCHes, and tell each other how
 * long their disks take. A group's timeouts follow the delays of its fastest quorum. So they grow
 * when all replicas are distant, busy or paused, and stay short when only the leader is, whom the
 * others then replace. The configured election timeout is the minimum.
 *
 * A peak at most doubles in each round, so a single long pause changes nothing, and then it fades.
 * A write that is still pending counts with its full age, but is not remembered.
 *
 * Safety depends on no timeout, with one exception: repair/forget.c. A crash loses memory only.
 */
#include "dataplane/node/cluster/delays.h"

#include "dataplane/node/lookup.h"

#define MARGIN 4u		     /* a timeout is this many delays */
#define FADE_NS ((qr_ns)15000000000) /* the time constant of a peak */
#define SLOWNESS_ROUNDS 64u	     /* that of the slowness */

/* Throttled volumes take many seconds for a write, and elections would only add writes. */
#define DISK_MAX_NS ((qr_ns)15000000000)
/* A core may be slow only while it leads. Balancing must not return its leaders at once. */
#define SLOW_NS ((qr_ns)60000000000)

/* ---- measuring ---- */

static void update_peak(const struct dp_core *core, struct dp_peak *peak, qr_ns max_ns,
			qr_ns elapsed_ns)
{
	qr_ns harmless_ns = core->config.election_timeout_ns / MARGIN;
	qr_ns most_ns = qr_earlier(qr_later(2 * peak->value_ns, harmless_ns), max_ns);

	peak->value_ns -= peak->value_ns * qr_earlier(elapsed_ns, FADE_NS) / FADE_NS;
	peak->value_ns = qr_later(peak->value_ns, qr_earlier(peak->sample_ns, most_ns));
	peak->sample_ns = 0;
}

static qr_ns oldest_write_age(const struct dp_core *core)
{
	qr_ns oldest_ns = core->now_ns;

	DP_FOR_MARKED(core, g, DP_MARK_DISK)
	{
		const struct dp_group *group = &core->groups[g];
		qr_ns began_ns = group->delays.save_began_ns;

		if (group->phase != DP_PHASE_RUNNING || group->inflight == 0)
			continue;
		if (group->status->durable < group->status->last)
			began_ns = group->closed_ns[(group->status->durable + 1) % DP_TIMES];
		if (began_ns != 0)
			oldest_ns = qr_earlier(oldest_ns, began_ns);
	}
	return core->now_ns - oldest_ns;
}

void dp_delays_round(struct dp_core *core, qr_ns late_ns)
{
	struct dp_delays *delays = &core->cluster.delays;
	qr_ns timeout_ns = core->config.election_timeout_ns;
	qr_ns elapsed_ns = core->now_ns - delays->round_ns;

	delays->round++;
	delays->round_ns = core->now_ns;
	delays->pending_ns = oldest_write_age(core);
	delays->slowness_ns -= delays->slowness_ns / SLOWNESS_ROUNDS;
	delays->slowness_ns +=
		qr_earlier(late_ns + delays->pending_ns, timeout_ns) / SLOWNESS_ROUNDS;
	if (dp_delays_faster_peers(core) != 0)
		delays->slow_until_ns = core->now_ns + SLOW_NS;
	/* If the peak faded during each slow write, it would hardly ever grow to their duration. */
	update_peak(core, &delays->disk, DISK_MAX_NS,
		    delays->pending_ns > delays->disk.value_ns ? 0 : elapsed_ns);
	for (uint32_t p = 0; p < core->peer_count; p++) {
		struct dp_peer *peer = &core->peers[p];

		update_peak(core, &peer->delays.trip, DP_DELAY_MAX_NS, elapsed_ns);
		peer->path.timeout_max_ns =
			qr_later(2 * qr_later(timeout_ns, MARGIN * peer->delays.trip.value_ns),
				 peer->path.timeout_min_ns);
	}
}

struct wire_times dp_delays_tell(const struct dp_core *core, struct dp_peer *peer)
{
	struct dp_peer_delays *known = &peer->delays;
	struct wire_times times = {
		.sent_ns = qr_later(core->now_ns, 1),
		.disk_ns = qr_later(core->cluster.delays.disk.value_ns,
				    core->cluster.delays.pending_ns),
		.slowness_ns = core->cluster.delays.slowness_ns,
	};

	if (known->stamp_ns != 0)
		times.echo_ns = known->stamp_ns + (core->now_ns - known->stamped_ns);
	known->stamp_ns = 0;
	return times;
}

void dp_delays_hear(const struct dp_core *core, struct dp_peer *peer,
		    const struct wire_times *times)
{
	struct dp_peer_delays *known = &peer->delays;

	if (times->sent_ns == 0)
		return;
	known->is_known = true;
	known->disk_ns = qr_earlier(times->disk_ns, DISK_MAX_NS);
	known->slowness_ns = qr_earlier(times->slowness_ns, DP_DELAY_MAX_NS);
	if (known->stamp_ns == 0) { /* Only the oldest stamp shows how long this core has paused. */
		known->stamp_ns = times->sent_ns;
		known->stamped_ns = core->now_ns;
	}
	if (times->echo_ns > core->started_ns && times->echo_ns < core->now_ns)
		dp_peak_sample(&known->trip, core->now_ns - times->echo_ns);
}

/* ---- timeouts ---- */

static bool is_live(const struct dp_core *core, const struct dp_peer *peer)
{
	return peer->delays.is_known &&
	       core->now_ns - peer->received_ns < qr_later(core->config.election_timeout_ns,
							   MARGIN * peer->delays.trip.value_ns);
}

/** The least delay within which a quorum of live voters answers, or else the voters' longest. */
static qr_ns quorum_delay(const struct dp_core *core, const struct dp_group *group,
			  const qr_ns *delays_ns)
{
	const struct qr_configuration *configuration = &group->status->configuration;
	qr_ns least_ns = UINT64_MAX;
	qr_ns longest_ns = 0;

	for (uint32_t p = 0; p < core->peer_count; p++) {
		qr_nodes answered = qr_nodes_of(core->config.node);

		if (!qr_configuration_is_voter(configuration, core->peers[p].config.node))
			continue;
		for (uint32_t q = 0; q < core->peer_count; q++) {
			if (delays_ns[q] <= delays_ns[p] && is_live(core, &core->peers[q]))
				answered |= qr_nodes_of(core->peers[q].config.node);
		}
		if (qr_configuration_has_quorum(configuration, answered))
			least_ns = qr_earlier(least_ns, delays_ns[p]);
		longest_ns = qr_later(longest_ns, delays_ns[p]);
	}
	return qr_earlier(least_ns, longest_ns);
}

void dp_delays_apply(const struct dp_core *core, struct dp_group *group)
{
	const struct qr_configuration *configuration = &group->status->configuration;
	struct dp_group_delays *own = &group->delays;
	qr_ns trips_ns[DP_PEERS_MAX] = {0};
	qr_ns disks_ns[DP_PEERS_MAX] = {0};
	qr_ns disk_ns;

	for (uint32_t p = 0; p < core->peer_count; p++) {
		const struct dp_peer *peer = &core->peers[p];

		trips_ns[p] = peer->delays.trip.value_ns;
		disks_ns[p] = peer->delays.disk_ns;
	}
	own->round = core->cluster.delays.round;
	own->trip_ns = quorum_delay(core, group, trips_ns);
	own->election_ns = qr_later(core->config.election_timeout_ns, MARGIN * own->trip_ns);
	disk_ns = quorum_delay(core, group, disks_ns);
	if (group->status->role != QR_ROLE_LEADER) {
		disk_ns = qr_later(disk_ns, core->cluster.delays.disk.value_ns);
	} else if (configuration->voters == qr_nodes_of(core->config.node)) {
		/* No other replica could do better. */
		disk_ns = qr_later(DP_DELAY_MAX_NS, core->cluster.delays.disk.value_ns);
	}
	own->write_ns = qr_later(own->election_ns, MARGIN * disk_ns);
	qr_replica_set_timeouts(group->replica, own->election_ns, own->write_ns - own->election_ns);
}

qr_nodes dp_delays_faster_peers(const struct dp_core *core)
{
	qr_ns own_ns = core->cluster.delays.slowness_ns;
	qr_nodes nodes = 0;

	if (own_ns < core->config.heartbeat_interval_ns)
		return 0;
	for (uint32_t p = 0; p < core->peer_count; p++) {
		const struct dp_peer *peer = &core->peers[p];

		if (is_live(core, peer) && MARGIN * peer->delays.slowness_ns < own_ns)
			nodes |= qr_nodes_of(peer->config.node);
	}
	return nodes;
}

bool dp_core_is_slow(const struct dp_core *core)
{
	return core->now_ns < core->cluster.delays.slow_until_ns;
}

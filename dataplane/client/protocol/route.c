/*
 * Steering. A hint of who leads is followed at once, but only so often without progress: two nodes
 * that name each other would be asked for ever. Who knows no leader is asked again later, with a
 * back-off that doubles and is jittered, so that clients do not march in step through an election.
 * When a node is said to have ended, the others have that hint as well and elect at once: then the
 * back-off stays at its shortest for a while. The same holds when a route has been served, and a
 * replica then knows no leader.
 *
 * Partitions move. Each sign of a move makes the caller fetch a newer description, and a route that
 * leaves a replica chooses the next one from that description.
 *
 * Pure. Nothing here can fail.
 */
#include "consensus/wire/throttle.h"
#include "dataplane/client/protocol/internal.h"

#define REDIRECTS_MAX 3	    /* hints followed at once */
#define TIMEOUTS_MAX 2	    /* then another replica is asked */
#define RTO_INITIAL 8	    /* times the smallest timer, before a round trip was seen */
#define FAST_RETRIES_MAX 24 /* back-offs that do not double */
#define LATER_MAX_US 1000000u
#define BUSY_DOUBLINGS_MAX 7 /* doublings of what a busy node asks for */

static qr_ns rto_initial(const struct dp_client *client)
{
	return RTO_INITIAL * client->config.retransmit_min_ns;
}

void dp_route_init(const struct dp_client *client, struct dp_leader_route *route, qr_group group,
		   qr_nodes replicas, qr_node first)
{
	QR_ASSERT(replicas != 0 && (replicas & 1) == 0);

	*route = (struct dp_leader_route){
		.group = group,
		.replicas = replicas,
		.described = replicas,
		.target = first,
		.backoff = client->config.backoff_min_ns,
		.rto = rto_initial(client),
	};
	if (first == 0 || !qr_nodes_has(replicas, first))
		route->target = qr_nodes_take(&replicas);
}

qr_ns dp_rtt_timeout(const struct dp_client *client, const struct dp_rtt *rtt)
{
	qr_ns rto = rtt->smoothed == 0 ? rto_initial(client) : rtt->smoothed + 4 * rtt->variation;

	if (rto < client->config.retransmit_min_ns)
		return client->config.retransmit_min_ns;
	return rto < client->config.retransmit_max_ns ? rto : client->config.retransmit_max_ns;
}

void dp_rtt_sample(struct dp_rtt *rtt, qr_ns sample_ns)
{
	qr_ns error =
		sample_ns > rtt->smoothed ? sample_ns - rtt->smoothed : rtt->smoothed - sample_ns;

	if (rtt->smoothed == 0) {
		*rtt = (struct dp_rtt){sample_ns != 0 ? sample_ns : 1, sample_ns / 2};
	} else {
		rtt->variation = (3 * rtt->variation + error) / 4;
		rtt->smoothed = (7 * rtt->smoothed + sample_ns) / 8;
	}
}

void dp_route_sample(const struct dp_client *client, struct dp_leader_route *route, qr_ns rtt)
{
	dp_rtt_sample(&route->rtt, rtt);
	route->rto = dp_rtt_timeout(client, &route->rtt);
}

void dp_route_progress(const struct dp_client *client, struct dp_leader_route *route)
{
	route->confirmed = true;
	route->was_served = true;
	route->gone = 0;
	route->fast_retries = 0;
	route->saw_election = false;
	route->denied = 0;
	route->redirects = 0;
	route->timeouts = 0;
	route->busy_count = 0;
	route->trouble = QR_OK;
	route->without_group = 0;
	route->refusers = 0;
	route->backoff = client->config.backoff_min_ns;
	route->rto = dp_rtt_timeout(client, &route->rtt);
}

/** Long round trips to one node, through an outage perhaps, say nothing of another. */
static void aim(const struct dp_client *client, struct dp_leader_route *route, qr_node target)
{
	QR_ASSERT(qr_nodes_has(route->replicas, target));
	if (target != route->target && dp_rtt_timeout(client, &route->rtt) > rto_initial(client))
		route->rtt = (struct dp_rtt){0};
	route->target = target;
	route->confirmed = false;
	route->timeouts = 0;
	route->busy_count = 0;
	route->timer_at = 0;
	route->rto = dp_rtt_timeout(client, &route->rtt);
}

/** The group's replicas in the newest description; 0 if they are not known. */
static qr_nodes locate(const struct dp_client *client, const struct dp_leader_route *route)
{
	if (client->locate == NULL || route->is_groupless)
		return 0;
	return client->locate(client->locate_context, route->group);
}

qr_node dp_route_next_replica(const struct dp_leader_route *route)
{
	qr_nodes above = route->replicas & ~((qr_nodes_of(route->target) << 1) - 1);

	QR_ASSERT(route->replicas != 0);
	if (above == 0)
		above = route->replicas;
	return qr_nodes_take(&above);
}

static void aim_at_next(const struct dp_client *client, struct dp_leader_route *route)
{
	qr_nodes described = locate(client, route);

	if (described != 0 && described != route->described)
		route->replicas = route->described = described;
	aim(client, route, dp_route_next_replica(route));
}

/** The partition or the node may have moved. @param node  the one to ask; 0: any. */
static void suspect_move(struct dp_client *client, const struct dp_leader_route *route,
			 qr_node node)
{
	client->stale_hints += !route->is_groupless;
	dp_client_refresh_nodes(client, node);
}

/** Half to whole of the back-off from now; then it doubles. */
static void back_off(struct dp_client *client, struct dp_leader_route *route, qr_ns now_ns)
{
	qr_ns half = route->backoff / 2;

	route->hold_until = now_ns + half + qr_prng_below(&client->prng, half + 1);
	if (route->fast_retries != 0) {
		route->fast_retries--;
		return;
	}
	route->backoff = qr_earlier(2 * route->backoff, client->config.backoff_max_ns);
}

/** An election is under way, and takes only a few round trips. */
static void hurry(const struct dp_client *client, struct dp_leader_route *route)
{
	route->fast_retries = FAST_RETRIES_MAX;
	route->reasked = 0;
	route->backoff = client->config.backoff_min_ns;
}

void dp_route_timeout(struct dp_client *client, struct dp_leader_route *route, qr_ns now_ns)
{
	qr_ns gentle_ns = route->backoff + route->backoff / 4;

	client->stats.timeouts++;
	route->timer_at = 0;
	route->confirmed = false;
	route->rto = qr_earlier(2 * route->rto, client->config.retransmit_max_ns);
	if (++route->timeouts < TIMEOUTS_MAX)
		return;
	route->redirects = 0;
	route->denied = 0; /* long ago by now */
	if (route->trouble == QR_OK || route->trouble == QR_BUSY)
		route->trouble = QR_TIMED_OUT;
	aim_at_next(client, route);
	back_off(client, route, now_ns);
	/* The replicas will elect another leader. A doubled back-off would find it much later. */
	route->backoff = qr_earlier(route->backoff, gentle_ns);
	suspect_move(client, route, 0);
}

void dp_route_extend(const struct dp_client *client, struct dp_leader_route *route, qr_ns now_ns)
{
	route->timeouts = TIMEOUTS_MAX - 1;
	if (route->rto < client->config.retransmit_max_ns / 4)
		route->rto *= 2;
	route->timer_at = now_ns + route->rto;
}

void dp_route_gone(struct dp_client *client, struct dp_leader_route *route, qr_ns now_ns)
{
	qr_nodes target = qr_nodes_of(route->target);

	if (route->trouble == QR_OK || route->trouble == QR_BUSY)
		route->trouble = QR_TIMED_OUT;
	aim_at_next(client, route);
	suspect_move(client, route, 0);
	if ((route->gone & target) != 0) {
		back_off(client, route, now_ns);
		return;
	}
	route->gone |= target;
	hurry(client, route);
}

/**
 * Whether there is no use in asking `leader`. A replica that hears of nothing any more, since it
 * was removed perhaps, names the last leader that it knew; that one has said by now that it is
 * none. During a quick election, though, a node that said so may have won since: ask it once more.
 */
static bool is_no_use(struct dp_leader_route *route, qr_node from, qr_node leader)
{
	route->denied |= qr_nodes_of(from);
	/* All did: whoever is asked first may lead by now. */
	if ((route->replicas & ~route->denied) == 0)
		route->denied = qr_nodes_of(from);
	if (route->fast_retries != 0 && leader != 0 &&
	    qr_nodes_has(route->denied & ~route->reasked, leader)) {
		route->reasked |= qr_nodes_of(leader);
		route->denied &= ~qr_nodes_of(leader);
	}
	return leader == 0 || leader == from || !qr_nodes_has(route->replicas, leader) ||
	       qr_nodes_has(route->denied, leader);
}

bool dp_route_not_leader(struct dp_client *client, struct dp_leader_route *route, qr_node from,
			 qr_node leader, qr_ns now_ns)
{
	if (from != route->target)
		return false;
	client->stats.redirects++;
	if (leader == 0 && route->was_served && !route->saw_election) {
		route->saw_election = true;
		hurry(client, route);
	}
	route->trouble = QR_NO_QUORUM;
	if (leader == 0 || !qr_nodes_has(route->described, leader))
		client->stale_hints++; /* a removed replica names no leader, or a new one */
	if (leader != 0 && leader != from && client->nodes[leader].cores != 0) {
		route->replicas |= qr_nodes_of(leader);
	} else if (leader != 0 && leader != from) {
		suspect_move(client, route, from);
	}
	if (is_no_use(route, from, leader)) {
		aim_at_next(client, route);
		back_off(client, route, now_ns);
		return true;
	}
	aim(client, route, leader);
	if (++route->redirects > REDIRECTS_MAX) {
		route->redirects = 0;
		back_off(client, route, now_ns);
	}
	return true;
}

void dp_route_refused(struct dp_client *client, struct dp_leader_route *route, enum qr_error why,
		      qr_ns now_ns)
{
	QR_ASSERT(why != QR_OK);
	if (why == QR_UNKNOWN_GROUP) {
		route->without_group |= qr_nodes_of(route->target);
		if (route->trouble == QR_OK)
			route->trouble = QR_NO_QUORUM;
	} else {
		route->refusers = why == route->refusal ? route->refusers : 0;
		route->refusers |= qr_nodes_of(route->target);
		route->without_group &= ~qr_nodes_of(route->target);
		route->trouble = route->refusal = why;
	}
	client->stale_hints += why != QR_BUSY;
	aim_at_next(client, route);
	back_off(client, route, now_ns);
}

void dp_route_later(struct dp_client *client, struct dp_leader_route *route, enum qr_error why,
		    uint32_t retry_us, qr_ns now_ns)
{
	QR_ASSERT(route->busy_count <= BUSY_DOUBLINGS_MAX);
	route->trouble = why;
	route->timer_at = 0;
	route->denied = 0;		   /* it leads */
	if (wire_is_throttled(retry_us)) { /* the node knows when the debt is paid */
		retry_us *= WIRE_THROTTLE_UNIT_US;
		route->busy_count = route->timeouts = 0;
	}
	if (retry_us == 0) {
		back_off(client, route, now_ns);
	} else {
		/* A node that stays busy is asked less and less often. */
		qr_ns hold_us = (qr_ns)retry_us << route->busy_count;

		if (route->busy_count < BUSY_DOUBLINGS_MAX)
			route->busy_count++;
		route->hold_until = now_ns + qr_earlier(hold_us, LATER_MAX_US) * 1000;
	}
}

enum qr_error dp_route_verdict(const struct dp_client *client, const struct dp_leader_route *route)
{
	qr_nodes hosts = route->replicas & ~route->without_group;

	if (client->is_barred)
		return QR_DENIED;
	/* A node whose [log] section is gone sends no DELETED. */
	if (hosts == 0)
		return locate(client, route) == 0 ? QR_UNKNOWN_GROUP : QR_NO_QUORUM;
	if (route->refusers != 0 && route->trouble == route->refusal && route->trouble != QR_BUSY &&
	    (hosts & ~route->refusers) != 0)
		return QR_NO_QUORUM;
	return route->trouble != QR_OK ? route->trouble : QR_TIMED_OUT;
}

uint8_t dp_route_core(const struct dp_client *client, const struct dp_leader_route *route)
{
	uint8_t cores = client->nodes[route->target].cores;

	return (uint8_t)(cores == 0 ? 0 : route->group % cores);
}

void dp_route_await_recall(struct dp_client *client, struct dp_leader_route *route,
			   uint32_t retry_us)
{
	route->busy_count = route->timeouts = 0;
	dp_route_later(client, route, QR_BUSY, retry_us, client->now_ns);
}

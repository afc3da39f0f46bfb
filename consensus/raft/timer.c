/*
 * When a replica starts an election. Only timing is decided here, so safety depends on none of it.
 * No replica waits less than one election timeout, the time for which the others ignore it anyway.
 * Only a new group has no leader to wait for, so its first voter stands at once.
 *
 * With an election order, the voters stand one after the other: after a start, and when their
 * leader falls silent. The first stands early and alone, so a failover is quick and splits no vote.
 * Each group rotates the order differently, which spreads the leaders over the nodes. Further
 * attempts wait for a random time (Raft §5.2), so that two replicas do not collide again and again.
 */
#include "consensus/raft/internal.h"

/* Nodes create a new group at different times, and the fastest must not win all first elections. */
#define HEAD_START_MIN_NS ((qr_ns)1000000000)
#define SCALE ((qr_ns)1 << 16) /* of a fixed-point fraction */
#define EAGER_PAUSE_MIN_NS ((qr_ns)2000000)

/* The voters that may stand: all but the known leader. */
static qr_nodes candidates(const struct raft_group *group)
{
	return group->configuration.voters & ~qr_nodes_of(group->leader);
}

static bool is_in_order(const struct raft_group *group)
{
	return qr_nodes_has(candidates(group) & group->parameters.order.equal,
			    group->parameters.self);
}

/* The candidates that stand before this replica. */
static qr_nodes predecessors(const struct raft_group *group)
{
	const struct qr_election_order *order = &group->parameters.order;
	qr_nodes equal = candidates(group) & order->equal;
	qr_nodes self = qr_nodes_of(group->parameters.self);
	qr_nodes rest = equal;
	qr_nodes first;
	qr_nodes before;

	QR_ASSERT((equal & self) != 0);
	for (unsigned skipped = order->rotation % qr_nodes_count(equal); skipped != 0; skipped--)
		rest &= rest - 1;
	first = rest & -rest;
	before = first <= self ? self - first : ~(first - self); /* from `first` round to `self` */
	return (candidates(group) & order->higher) | (equal & before);
}

static unsigned position(const struct raft_group *group)
{
	return qr_nodes_count(predecessors(group));
}

/*
 * From 1.25 to 2 timeouts. The margin covers a voter that heard the leader one heartbeat later than
 * this replica did, and would still ignore the request.
 */
static qr_ns ordered_wait_ns(const struct raft_group *group)
{
	qr_ns timeout = group->parameters.election_timeout_ns;
	qr_ns margin = timeout / 4;

	return timeout + margin +
	       (timeout - margin) * position(group) / qr_nodes_count(candidates(group));
}

/* From 1 to 2 timeouts by the random bits of the newest tick, and up to one more by priority. */
static qr_ns random_wait_ns(const struct raft_group *group)
{
	qr_ns timeout = group->parameters.election_timeout_ns;
	qr_ns spread = (timeout * (group->random >> 16)) >> 16;

	return timeout + spread + timeout / 100 * (100u - group->parameters.priority);
}

/* An election that has begun needs the time to write its votes. */
static qr_ns vote_write_ns(const struct raft_group *group)
{
	bool has_begun = group->leader == 0 && group->role != QR_ROLE_PRE_CANDIDATE &&
			 group->state.vote != 0;

	return has_begun ? group->disk_ns : 0;
}

/* Set the time at which this replica stands, unless it hears a leader before. */
void raft_timer_arm(struct raft_group *group)
{
	bool ordered = is_in_order(group) &&
		       (group->leader != 0 || (group->state.term == 0 && position(group) == 0));

	group->armed_ns = group->parameters.election_timeout_ns + vote_write_ns(group);
	/* The other nodes may not have created the group yet, so the pauses grow. */
	if (group->state.term == 0 && group->now_ns < group->eager_until_ns) {
		group->election_at_ns =
			group->now_ns +
			raft_max(EAGER_PAUSE_MIN_NS, (group->now_ns - group->eager_since_ns) / 2);
		return;
	}
	/* Ballots cannot split a vote, and a proposer that is behind must not miss its chance. */
	if (group->role == QR_ROLE_PRE_CANDIDATE &&
	    group->configuration.rules.engine == QR_ENGINE_PAXOS) {
		group->election_at_ns = group->now_ns + group->parameters.election_timeout_ns;
		return;
	}
	group->election_at_ns = group->now_ns + vote_write_ns(group) +
				(ordered ? ordered_wait_ns(group) : random_wait_ns(group));
}

/*
 * The timeouts follow the delays of links and disks. When they fall, the rest of the wait falls in
 * proportion, which keeps the order of the voters. Without a leader, nothing else arms the timer
 * again, so the only voter that can win might wait many timeouts after the delays have ended.
 */
void raft_timer_shorten(struct raft_group *group)
{
	qr_ns timeout_ns = group->parameters.election_timeout_ns + vote_write_ns(group);
	qr_ns left_ns = group->election_at_ns - group->now_ns;

	if (timeout_ns >= group->armed_ns || group->election_at_ns <= group->now_ns)
		return;
	group->election_at_ns -= left_ns / SCALE * (SCALE - timeout_ns * SCALE / group->armed_ns);
	group->armed_ns = timeout_ns;
	QR_ASSERT(group->election_at_ns >= group->now_ns);
}

/* The replica begins to take part. In a new group, the first in the order gets a head start. */
void raft_timer_start(struct raft_group *group)
{
	qr_ns head_start_ns = 2 * group->parameters.election_timeout_ns;

	if (!is_in_order(group))
		return;
	if (head_start_ns < HEAD_START_MIN_NS)
		head_start_ns = HEAD_START_MIN_NS;
	group->election_at_ns = group->now_ns + ordered_wait_ns(group);
	if (group->state.term != 0)
		return;
	if ((predecessors(group) & ~group->parameters.absent) != 0) {
		group->election_at_ns += head_start_ns + group->parameters.order.lag_ns;
	} else {
		group->eager_until_ns = group->election_at_ns;
		group->election_at_ns = group->eager_since_ns = group->now_ns;
	}
}

/*
 * How a leader reacts to full disks: it hands over to a node that has room, and accepts no records
 * when no quorum has room. It hands over in the same way to a much faster node (cluster/delays.c).
 *
 * A full leader refuses appends but otherwise works, so neither its followers nor consensus would
 * replace it, although they could accept records. Every consensus message therefore says whether
 * its sender's disk is full; a peer has room if it said so recently. An ACK's credit cannot tell:
 * the window bounds it too, and no ACKs flow while nothing is appended.
 *
 * The rules
 *   - A quorum of the voters must have room, not just the target. A full follower accepts only what
 *     its preallocated segments hold. A leader that depends on it soon commits nothing, stalls the
 *     clients that this leader tells "no space", and leaves no room for the next leader's no-op.
 *   - If the followers are full, the answer is "no space" too. An entry that they cannot store is
 *     never committed, and neither is the trim entry behind it that would free space (retain.c).
 *   - The target has our whole log on stable media, so it can start its election at once.
 *     A target with a lower priority than the leader's is the last choice.
 *   - A leader waits a minimum time after its election, and after each attempt. So leadership does
 *     not bounce between nodes whose disks fill and empty, and failing attempts are spaced out.
 *
 * A leader may have written records before it hears that its followers are full. Those records are
 * stranded: no quorum can store them, so nothing behind them commits. If the leader's no-op, a trim
 * or a close entry lies there, the leader abstains. The followers then elect one of themselves, who
 * cuts the stranded records off. They keep a few blocks free for that leader's entries (place.c).
 *
 * Entries that the leader's disk has lost cause no handover. An entry counts as lost only after all
 * members were asked for it (repair/repair.c), and a member answers from the same window and
 * segments that it would read as a leader. So a reachable target has either supplied the entry or
 * lacks it too. A member that was unreachable is asked again about a second later.
 *
 * A crash at any line loses memory only: the election that follows is an ordinary one.
 */
#include "dataplane/node/group/life.h"
#include "dataplane/node/leader/leader.h"

#define TENURE_TIMEOUTS 4   /* the minimum tenure, in election timeouts */
#define STRANDED_RETRIES 2u /* of DP_UPKEEP_NS each, without a commit */

void dp_room_heard(const struct dp_core *core, struct dp_group *group, const struct dp_peer *peer,
		   const struct qr_message *message)
{
	struct dp_peer_link *link = &group->links[dp_core_peer_position(core, peer)];

	link->room_ns = message->full ? 0 : core->now_ns;
	link->full_ns = message->full ? core->now_ns : 0;
}

static bool is_recent(const struct dp_core *core, qr_ns at_ns)
{
	return at_ns != 0 && core->now_ns - at_ns < core->config.election_timeout_ns;
}

/** A follower that has lost its hard state counts in no quorum. */
static bool counts_in_quorum(const struct dp_group *group, qr_node node)
{
	return !qr_replica_follower(group->replica, node).amnesia;
}

/** @param must_answer  beside a full follower, a silent one does not count either. */
static bool has_room(const struct dp_core *core, const struct dp_group *group, bool must_answer)
{
	qr_nodes nodes = qr_configuration_members(&group->status->configuration);
	qr_nodes silent = 0;
	qr_nodes full = 0;

	for (uint32_t p = 0; p < core->peer_count; p++) {
		qr_node node = core->peers[p].config.node;

		if (!counts_in_quorum(group, node)) {
			nodes &= ~qr_nodes_of(node);
		} else if (is_recent(core, group->links[p].full_ns)) {
			full |= qr_nodes_of(node);
		} else if (must_answer && !is_recent(core, core->peers[p].heard_ns)) {
			silent |= qr_nodes_of(node);
		}
	}
	return qr_configuration_can_commit(&group->status->configuration,
					   full != 0 ? nodes & ~full & ~silent : nodes);
}

bool dp_room_in_quorum(const struct dp_core *core, const struct dp_group *group)
{
	return has_room(core, group, false);
}

bool dp_room_in_live_quorum(const struct dp_core *core, const struct dp_group *group)
{
	return has_room(core, group, true);
}

/* A quorum also lacks room while followers recover their hard state, which no trim helps. */
bool dp_room_lacks_space(const struct dp_core *core, const struct dp_group *group)
{
	bool is_any_full = store_log_condition(group->log) == QR_NO_SPACE;

	for (uint32_t p = 0; p < core->peer_count; p++)
		is_any_full |= group->links[p].full_ns != 0;
	return is_any_full && dp_room_is_full(core, group);
}

/** The nodes that would lead better. None if this leader has led too briefly to hand over. */
static qr_nodes better_nodes(const struct dp_core *core, const struct dp_group *group)
{
	if (core->now_ns - group->leader.tenure_ns < TENURE_TIMEOUTS * group->delays.election_ns)
		return 0;
	if (store_log_condition(group->log) != QR_NO_SPACE)
		return dp_delays_faster_peers(core);
	return store_entry_is_open(group->log) ? 0 : ~(qr_nodes)0;
}

static qr_nodes nodes_with_room(const struct dp_core *core, const struct dp_group *group)
{
	qr_nodes nodes = 0;

	for (uint32_t p = 0; p < core->peer_count; p++) {
		if (is_recent(core, group->links[p].room_ns) &&
		    counts_in_quorum(group, core->peers[p].config.node))
			nodes |= qr_nodes_of(core->peers[p].config.node);
	}
	return nodes;
}

/** A voter among `nodes` that has the whole log; 0 if there is none. */
static qr_node find_target(const struct dp_core *core, const struct dp_group *group, qr_nodes nodes)
{
	for (uint32_t n = 0; n < core->peer_count; n++) {
		/* Rotate the first candidate, so that a failed target is not always chosen. */
		qr_node node = core->peers[(core->turn + n) % core->peer_count].config.node;
		struct qr_follower follower = qr_replica_follower(group->replica, node);

		if (qr_nodes_has(nodes, node) && follower.is_member &&
		    follower.match == group->status->last &&
		    qr_nodes_has(group->status->configuration.voters, node))
			return node;
	}
	return 0;
}

static void hand_over(struct dp_core *core, struct dp_group *group)
{
	const struct qr_election_order *order = &group->config.order;
	struct qr_event event = {.kind = QR_EVENT_TRANSFER};
	qr_nodes nodes = better_nodes(core, group) & nodes_with_room(core, group);

	if (!qr_configuration_can_commit(&group->status->configuration, nodes))
		return;
	event.peer = find_target(core, group, nodes & (order->higher | order->equal));
	if (event.peer == 0)
		event.peer = find_target(core, group, nodes);
	if (event.peer == 0)
		return;
	group->leader.tenure_ns = core->now_ns;
	core->stats.transfers++;
	dp_group_step(core, group, &event);
}

bool dp_room_is_stranded(const struct dp_core *core, const struct dp_group *group, qr_index index)
{
	return group->status->commit < index && group->leader.stuck_retries >= STRANDED_RETRIES &&
	       !dp_room_in_quorum(core, group);
}

/** Step down, if the followers that answer can elect a leader without this node's help. */
static void abstain(struct dp_core *core, struct dp_group *group)
{
	qr_ns attempt_ns =
		(STRANDED_RETRIES + 1) * (qr_ns)DP_UPKEEP_NS + 2 * core->config.election_timeout_ns;
	struct qr_event event = {.kind = QR_EVENT_ABSTAIN, .until_ns = core->now_ns};
	qr_nodes others = 0;

	for (uint32_t p = 0; p < core->peer_count; p++) {
		const struct dp_peer_link *link = &group->links[p];
		bool is_heard = is_recent(core, link->room_ns) || is_recent(core, link->full_ns);
		qr_node node = core->peers[p].config.node;

		if (!is_heard || !counts_in_quorum(group, node))
			continue;
		others |= qr_nodes_of(node);
		event.until_ns += attempt_ns; /* each of them may hold stranded records too */
	}
	if (qr_configuration_has_quorum(&group->status->configuration, others))
		dp_group_step(core, group, &event);
}

void dp_room_tick(struct dp_core *core, struct dp_group *group)
{
	if (!dp_group_is_leader(group) || core->stopping)
		return;
	if (dp_room_is_stranded(core, group, group->status->term_start) ||
	    dp_room_is_stranded(core, group, group->leader.trim_index) ||
	    dp_room_is_stranded(core, group, group->partition->close_index)) {
		abstain(core, group);
	} else {
		hand_over(core, group);
	}
}

/*
 * Handles hints that a peer's process has ended: a link has closed, or a kernel reports the port as
 * unreachable. Every group that follows the peer gets the hint, even a resting one, and consensus
 * decides what to do (consensus/raft/gone.c). On a crowded core, resting groups get it in turn.
 *
 * A kernel reports that only in answer to a datagram, and a follower normally only replies. So a
 * follower probes its leader when others act as if there were no leader: when a client sends its
 * request to the follower, or a replica asks for a vote.
 *
 * A crash loses memory only.
 */
#include "dataplane/node/cluster/peers.h"
#include "dataplane/node/group/life.h"

#define PROBE_INTERVAL_NS 1000000u /* the least time between two probes of a peer */

void dp_gone_hint(struct dp_core *core, struct dp_group *group)
{
	const struct dp_peer *leader = dp_core_find_peer(core, group->status->leader);
	struct qr_event event = {
		.kind = QR_EVENT_PEER_GONE,
		.random = (core->random ^ group->config.group) * 2654435761u,
		.peer = group->status->leader,
	};

	if (leader != NULL && leader->is_gone)
		dp_group_step(core, group, &event);
}

void dp_core_peer_gone(struct dp_core *core, qr_node node, qr_ns now_ns)
{
	struct dp_peer *peer = dp_core_find_peer(core, node);

	core->now_ns = now_ns;
	if (peer == NULL || peer->is_gone || dp_core_link_is_down(core, node))
		return;
	peer->is_gone = true;
	if (dp_core_is_crowded(core))
		core->shared.pace.checks_rests = true;
	for (uint32_t g = 0; g < core->group_count; g++) {
		struct dp_group *group = &core->groups[g];

		if (core->shared.pace.checks_rests && (core->marks[g] & DP_MARK_RESTS) != 0)
			continue;
		if (group->phase == DP_PHASE_RUNNING && group->status->leader == node)
			dp_gone_hint(core, group);
	}
}

void dp_gone_suspect(struct dp_core *core, const struct dp_group *group)
{
	struct dp_peer *leader;

	if (group->phase != DP_PHASE_RUNNING || group->status->role != QR_ROLE_FOLLOWER)
		return;
	leader = dp_core_find_peer(core, group->status->leader);
	if (leader != NULL && leader->watches &&
	    core->now_ns - leader->told_ns >= PROBE_INTERVAL_NS)
		core->cluster.suspects |= qr_nodes_of(leader->config.node);
}

void dp_gone_turn(struct dp_core *core)
{
	while (core->cluster.suspects != 0) {
		struct dp_peer *peer =
			dp_core_find_peer(core, qr_nodes_take(&core->cluster.suspects));

		if (peer != NULL)
			dp_rest_tell(core, peer);
	}
}

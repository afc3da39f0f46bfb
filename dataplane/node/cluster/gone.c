/*
 * Peers whose process seems to be gone: a link has closed, or a kernel says that nobody has the
 * port. The groups that follow such a peer are told, also those that rest; what comes of it is for
 * consensus to decide (consensus/raft/gone.c).
 *
 * A kernel says so only in answer to a datagram, and a follower speaks only when it is spoken to.
 * So it sends its leader one when others act as if there were none: a client that asks here, or a
 * replica that asks for a vote.
 *
 * A crash loses memory only.
 */
#include "dataplane/node/cluster/peers.h"
#include "dataplane/node/group/life.h"

#define SOUND_NS 1000000u /* between two such datagrams to a peer */

void dp_core_peer_gone(struct dp_core *core, qr_node node, qr_ns now_ns)
{
	struct dp_peer *peer = dp_core_find_peer(core, node);

	core->now_ns = now_ns;
	if (peer == NULL || peer->is_gone || dp_core_link_is_down(core, node))
		return;
	peer->is_gone = true;
	for (uint32_t g = 0; g < core->group_count; g++) {
		struct dp_group *group = &core->groups[g];
		struct qr_event event = {
			.kind = QR_EVENT_PEER_GONE,
			.random = (core->random ^ group->config.group) * 2654435761u,
			.peer = node,
		};

		if (group->phase == DP_PHASE_RUNNING && group->status->leader == node)
			dp_group_step(core, group, &event);
	}
}

void dp_gone_suspect(struct dp_core *core, const struct dp_group *group)
{
	struct dp_peer *leader;

	if (group->phase != DP_PHASE_RUNNING || group->status->role != QR_ROLE_FOLLOWER)
		return;
	leader = dp_core_find_peer(core, group->status->leader);
	if (leader != NULL && leader->watches && core->now_ns - leader->told_ns >= SOUND_NS)
		core->suspects |= qr_nodes_of(leader->config.node);
}

void dp_gone_turn(struct dp_core *core)
{
	while (core->suspects != 0) {
		struct dp_peer *peer = dp_core_find_peer(core, qr_nodes_take(&core->suspects));

		if (peer != NULL)
			dp_rest_tell(core, peer);
	}
}

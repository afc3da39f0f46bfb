/*
 * Adds, updates and removes peers while the core runs. The published list of nodes replaces the
 * configured one. A peer keeps its position in the array until it leaves. A new peer takes the
 * first free position. A later holder of a peer's number is a new peer.
 *
 * The publisher ensures that a node hosts no replica when it leaves, because the groups forget
 * their state for that node here.
 *
 * A crash loses memory only: the next start receives the whole list.
 */
#include "dataplane/node/cluster/peers.h"

#include "dataplane/node/repair/repairs.h"
#include "dataplane/node/replication/replication.h"

static const struct dp_peer_config *find_config(const struct dp_nodes *nodes, qr_node node)
{
	for (uint32_t p = 0; p < nodes->peer_count; p++) {
		if (nodes->peers[p].node == node)
			return &nodes->peers[p];
	}
	return NULL;
}

static void remove_peer(struct dp_core *core, uint32_t position)
{
	struct dp_peer *peer = &core->peers[position];
	struct dp_mail *mail = peer->mail;

	dp_fetch_forget_peer(core, position);
	dp_digest_forget_peer(core, position);
	dp_level_forget(core, peer);
	for (uint32_t g = 0; g < core->group_count; g++)
		dp_replicate_forget(core, &core->groups[g], position);
	core->cluster.clock.readings[position] = (struct dp_clock_reading){0};
	core->cluster.clock.told &= ~qr_nodes_of(peer->config.node);
	core->cluster.clock.owed &= ~qr_nodes_of(peer->config.node);
	*peer = (struct dp_peer){.mail = mail};
	dp_lanes_init(core, peer);
}

static struct dp_peer *take_position(struct dp_core *core)
{
	uint32_t position = 0;

	while (position < core->peer_count && core->peers[position].config.node != 0)
		position++;
	QR_ASSERT(position < DP_PEERS_MAX);
	if (position == core->peer_count)
		core->peer_count++;
	return &core->peers[position];
}

qr_nodes dp_core_peers(const struct dp_core *core)
{
	qr_nodes peers = 0;

	for (uint32_t p = 0; p < core->peer_count; p++) {
		if (core->peers[p].config.node != 0)
			peers |= qr_nodes_of(core->peers[p].config.node);
	}
	return peers;
}

void dp_peers_follow(struct dp_core *core)
{
	const struct dp_nodes *nodes = core->published->nodes;

	for (uint32_t p = 0; p < core->peer_count; p++) {
		qr_node node = core->peers[p].config.node;
		const struct dp_peer_config *next = find_config(nodes, node);

		if (node != 0 &&
		    (next == NULL || next->generation != core->peers[p].config.generation))
			remove_peer(core, p);
	}
	for (uint32_t p = 0; p < nodes->peer_count; p++) {
		struct dp_peer *peer = dp_core_find_peer(core, nodes->peers[p].node);

		if (peer == NULL)
			peer = take_position(core);
		peer->config = nodes->peers[p];
	}
	core->config.nodes = *nodes;
}

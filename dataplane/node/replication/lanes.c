/*
 * Decides which stream gets the room on a full path. A stream with little to send goes first, so a
 * lone append overtakes other logs' backlogs. Then come busy streams, and last the followers that
 * catch up or do not answer. Each lower lane gets a small share in any case. Streams of one lane
 * take turns by whole entries, because a part of an entry commits nothing.
 *
 * Consensus messages and ACKs are small, and never wait here.
 *
 * The cores of a node tell each other which paths they fill, and together take one flow's share.
 * Full paths to several peers probably share the node's own link, so each then takes half of that.
 */
#include "dataplane/node/replication/replication.h"

#define SHARE 8u		    /* a lower lane gets one of so many datagrams */
#define FULL_NS ((qr_ns)1000000000) /* a path counts as full for this long */

void dp_lanes_init(const struct dp_core *core, struct dp_peer *peer)
{
	dp_path_init(&peer->path, core->config.retransmit_min_ns,
		     2 * core->config.election_timeout_ns);
	for (unsigned lane = 0; lane < DP_LANES; lane++)
		TAILQ_INIT(&peer->lanes[lane]);
}

bool dp_lanes_are_empty(const struct dp_peer *peer)
{
	for (unsigned lane = 0; lane < DP_LANES; lane++) {
		if (!TAILQ_EMPTY(&peer->lanes[lane]))
			return false;
	}
	return true;
}

void dp_lanes_enter(struct dp_peer *peer, struct dp_group *group, struct dp_peer_link *link,
		    enum dp_lane lane)
{
	QR_ASSERT(link->waiter == NULL && link->stream.path == &peer->path);
	link->waiter = group;
	link->lane = lane;
	link->turn_bytes = 0;
	TAILQ_INSERT_TAIL(&peer->lanes[lane], link, in_lane);
}

void dp_lanes_leave(struct dp_peer *peer, struct dp_peer_link *link)
{
	if (link->waiter != NULL)
		TAILQ_REMOVE(&peer->lanes[link->lane], link, in_lane);
	link->waiter = NULL;
}

struct dp_peer_link *dp_lanes_choose(struct dp_peer *peer)
{
	unsigned favoured = ++peer->grants % SHARE;
	unsigned lane = 0;

	if (favoured < DP_LANES && !TAILQ_EMPTY(&peer->lanes[favoured]))
		return TAILQ_FIRST(&peer->lanes[favoured]);
	while (lane + 1 < DP_LANES && TAILQ_EMPTY(&peer->lanes[lane]))
		lane++;
	QR_ASSERT(!TAILQ_EMPTY(&peer->lanes[lane]));
	return TAILQ_FIRST(&peer->lanes[lane]);
}

qr_ns dp_lanes_deadline(const struct dp_core *core)
{
	qr_ns deadline_ns = UINT64_MAX;

	for (uint32_t p = 0; p < core->peer_count; p++) {
		const struct dp_peer *peer = &core->peers[p];

		if (!dp_lanes_are_empty(peer))
			deadline_ns = qr_earlier(deadline_ns, dp_path_deadline(&peer->path));
	}
	return deadline_ns;
}

void dp_lanes_share(struct dp_core *core)
{
	qr_nodes *all = core->config.full_paths;
	qr_nodes own = 0;

	for (uint32_t p = 0; p < core->peer_count; p++) {
		qr_ns limited_ns = core->peers[p].path.limited_ns;

		if (limited_ns != 0 && core->now_ns < limited_ns + FULL_NS)
			own |= qr_nodes_of(core->peers[p].config.node);
	}
	if (all != NULL && own != all[core->config.core])
		__atomic_store_n(&all[core->config.core], own, __ATOMIC_RELAXED);
	for (uint32_t p = 0; p < core->peer_count && own != 0; p++) {
		qr_node node = core->peers[p].config.node;
		uint32_t flows = 1;

		for (uint32_t c = 0; c < core->config.cores && all != NULL; c++) {
			flows += c != core->config.core &&
				 qr_nodes_has(__atomic_load_n(&all[c], __ATOMIC_RELAXED), node);
		}
		core->peers[p].path.siblings =
			flows * ((own & ~qr_nodes_of(node)) != 0 ? 2 : 1) - 1;
	}
}

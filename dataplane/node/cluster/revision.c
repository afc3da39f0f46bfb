/*
 * Votes, heartbeats and their replies carry the revision of the sender's settings. So a new leader
 * has heard those of all its electors, and waits for no other node. While one is higher than its
 * own, the leader deletes nothing by its settings, and the node fetches that peer's (layout.c).
 *
 * If that peer dies first, any control daemon brings the settings, or `log alter` replaces them.
 * Time never ends the wait, so the leader's health reports it. It does end when the peer is
 * removed or has lost its disk, because the settings are then gone.
 *
 * A crash loses memory only: the node cannot lead again without hearing its electors.
 */
#include "dataplane/node/cluster/revision.h"

#include "dataplane/node/group/life.h"

#define HEAD_START_NS (500 * QR_MS) /* for the node's own daemon, which makes a fetch needless */
#define OVERDUE_NS (5 * QR_SECOND)  /* several fetches have failed by then */

qr_nodes dp_core_take_newer_peers(struct dp_core *core)
{
	return __atomic_exchange_n(&core->cluster.newer_peers, 0, __ATOMIC_RELAXED);
}

bool dp_revision_is_stale(const struct dp_group *group)
{
	return group->newest.revision > group->config.revision;
}

qr_nodes dp_revision_awaited(const struct dp_core *core, const struct dp_group *group)
{
	return dp_revision_is_stale(group) && core->now_ns - group->newest.since_ns >= OVERDUE_NS
		       ? qr_nodes_of(group->newest.node)
		       : 0;
}

void dp_revision_announce(const struct dp_group *group, struct qr_message *message)
{
	if (dp_level_is_announced_in(message))
		message->next_term = group->config.revision;
}

void dp_revision_hear(const struct dp_core *core, struct dp_group *group,
		      const struct dp_peer *peer, struct qr_message *message, uint64_t level)
{
	struct dp_peer_revision *newest = &group->newest;
	uint64_t revision = level >= WIRE_LEVEL_0_6_0 ? message->next_term : 0;

	if (!dp_level_is_announced_in(message))
		return;
	message->next_term = 0;
	/* A lower revision is a late message, unless that peer has restarted with an empty disk. */
	if (revision < newest->revision &&
	    (message->from != newest->node || peer->incarnation == newest->incarnation))
		return;
	if (!dp_revision_is_stale(group))
		newest->since_ns = core->now_ns;
	newest->revision = revision;
	newest->node = message->from;
	newest->incarnation = peer->incarnation;
}

void dp_revision_tick(struct dp_core *core, struct dp_group *group)
{
	if (!dp_revision_is_stale(group))
		return;
	if (dp_core_find_peer(core, group->newest.node) == NULL) {
		group->newest = (struct dp_peer_revision){0};
	} else if (dp_group_await(core, group, group->newest.since_ns + HEAD_START_NS)) {
		(void)__atomic_fetch_or(&core->cluster.newer_peers, qr_nodes_of(group->newest.node),
					__ATOMIC_RELAXED);
		(void)dp_group_await(core, group, core->now_ns + DP_UPKEEP_NS);
	}
}

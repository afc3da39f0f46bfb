/*
 * Lag is measured in time, because appends stall for that long when the quorum comes to need the
 * follower. No number of bytes would suit every link and disk.
 *
 * The measurement goes in rounds. A round takes the commit index as its goal, and ends when all
 * followers have reached the goal, or after CTL_SYNC_NS. A follower that was silent when the round
 * began has to wait for the next one, because it may have missed any amount since.
 */
#include "control/shared/cluster/sync.h"

#include "consensus/base/assert.h"

/** `follows` tolerates a longer silence than `connected`, which can mean 20 ms. */
static bool is_heard(const struct wire_status_peer *peer, const struct wire_health_group *health)
{
	for (uint32_t p = 0; p < health->peer_count; p++) {
		if (health->peers[p].node == peer->node && health->peers[p].follows)
			return true;
	}
	return peer->connected;
}

void ctl_sync_take(struct ctl_sync *sync, const struct wire_status_group *leader,
		   const struct wire_health_group *health, qr_ns now_ns)
{
	qr_nodes members = qr_configuration_members(&leader->configuration);
	qr_nodes lacking = 0;
	qr_nodes silent = 0;
	qr_nodes reached = 0;

	for (uint32_t p = 0; p < leader->peer_count; p++) {
		const struct wire_status_peer *peer = &leader->peers[p];
		qr_nodes node = qr_nodes_of(peer->node) & members;

		lacking |= peer->match < leader->commit ? node : 0;
		reached |= peer->match >= sync->goal ? node : 0;
		silent |= is_heard(peer, health) ? 0 : node;
		members &= ~node;
	}
	/* The status has no room for further members, so these must lack nothing at some look. */
	for (uint32_t p = 0; p < health->peer_count; p++) {
		if (health->peers[p].lag_bytes != 0)
			lacking |= qr_nodes_of(health->peers[p].node) & members;
	}
	sync->behind = ((sync->behind & ~(sync->pending & reached)) | silent) & lacking;
	sync->pending &= lacking & ~reached & ~silent;
	if (sync->pending != 0 && now_ns - sync->goal_ns < CTL_SYNC_NS)
		return;
	sync->behind |= sync->pending;
	sync->pending = lacking & ~silent;
	sync->goal = leader->commit;
	sync->goal_ns = now_ns;
	QR_ASSERT((sync->behind & ~lacking) == 0);
}

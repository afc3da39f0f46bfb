/* Decides from a leader's successive reports which of its followers are behind. Pure. */
#ifndef CTL_CLUSTER_SYNC_H
#define CTL_CLUSTER_SYNC_H

#include "consensus/wire/status.h"

/** A follower is in sync if it stores every committed entry within this time. */
#define CTL_SYNC_NS ((qr_ns)3000000000u)

/** The state of one group. Zeros assume that all members are in sync until a report says no. */
struct ctl_sync {
	qr_nodes behind;
	qr_nodes pending; /* the followers that have yet to reach the goal */
	qr_index goal;	  /* the leader's commit index at `goal_ns` */
	qr_ns goal_ns;
};

/** @param health  the rest of the leader's report. */
void ctl_sync_take(struct ctl_sync *sync, const struct wire_status_group *leader,
		   const struct wire_health_group *health, qr_ns now_ns);

#endif

/*
 * Compares a log's settings in the state with those that its replicas report. It uses no socket,
 * clock or lock.
 */
#ifndef CTL_RECONCILER_SPREAD_H
#define CTL_RECONCILER_SPREAD_H

#include "control/daemon/state/state.h"
#include "control/shared/cluster/cluster.h"

struct ctl_spread {
	qr_nodes current; /* voters that have the state's settings, or later ones */
	qr_nodes newer;	  /* have a higher revision, or other settings of the same one */
	qr_nodes silent;  /* hosts that may hide settings which were in force; 0: enough answer */
	qr_nodes lacking; /* may still lead by older settings; 0: the state's are in force */
};

struct ctl_spread ctl_spread_find(const struct ctl_cluster *cluster,
				  const struct ctl_state_log *log);

/** True if the state's settings may get a higher revision, because no replica has newer ones. */
static inline bool ctl_spread_is_current(struct ctl_spread spread)
{
	return (spread.newer | spread.silent) == 0;
}

#endif

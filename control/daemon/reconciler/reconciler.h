/*
 * Makes the local quorated host what the control state says: `log open` for new and changed
 * partitions, `log close` for deleted ones. A thread reconciles after each change of the state, and
 * every few seconds, because quorated may have restarted with another directory. The thread lists
 * the node's partitions again only when `log version` has changed.
 *
 * The reconciler acts only on a state that has all committed records, and has skipped none of a
 * later version. It first reads back what the node has newer (read_back.h), and even then removes
 * nothing on the state's word alone: see diff.c.
 */
#ifndef CTL_RECONCILER_RECONCILER_H
#define CTL_RECONCILER_RECONCILER_H

#include "control/daemon/runtime/daemon.h"

/** @param daemon  outlives the reconciler. Errors, already printed: QR_NO_MEMORY. */
QR_MUST_USE enum qr_error ctl_reconciler_start(const struct ctl_daemon *daemon,
					       struct ctl_reconciler **ret_reconciler);
/** NULL is fine. */
void ctl_reconciler_stop(struct ctl_reconciler *reconciler);

/** The result of the latest comparison, for /readyz. */
struct ctl_reconciler_health {
	bool reached;	   /* the local quorated answers */
	bool is_in_sync;   /* the node hosts what the state assigns to it */
	char problem[256]; /* otherwise, the cause and the next step */
	char unknown[256]; /* the same for what cannot be read back; or "" */
};
void ctl_reconciler_get_health(struct ctl_reconciler *reconciler,
			       struct ctl_reconciler_health *ret_health);
/**
 * Why the local node cannot bear so many partitions more, with the numbers; NULL: it can, or does
 * not tell. The caller frees it. Only one thread at a time may call this.
 * @param total  the replicas that the node would have, with those that it has yet to open.
 */
char *ctl_reconciler_lacks_room(struct ctl_reconciler *reconciler, unsigned more, unsigned total);

#endif

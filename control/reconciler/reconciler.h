/*
 * Making the local quorated host what the state says: `log open` for partitions that it does not
 * know so, `log close` for those that were deleted. A thread does it whenever the state has
 * changed, and looks again every few seconds, since quorated may have been started anew with
 * another directory. It lists the node's partitions again only when `log version` has changed.
 *
 * It acts by a state that has all that was committed when it looked, and by none that skipped
 * records of a later version. Even so it takes nothing away on the state's word alone: see
 * diff.c.
 */
#ifndef CTL_RECONCILER_RECONCILER_H
#define CTL_RECONCILER_RECONCILER_H

#include "control/ledger/ledger.h"
#include "control/watch/watch.h"

struct ctl_daemon;
struct ctl_keeper;

/** @param daemon  outlives it. Errors: QR_NO_MEMORY; told. */
QR_MUST_USE enum qr_error ctl_keeper_start(const struct ctl_daemon *daemon,
					   struct ctl_keeper **ret_keeper);
/** NULL is fine. */
void ctl_keeper_stop(struct ctl_keeper *keeper);

/** How it is: for /readyz. */
struct ctl_keeper_health {
	bool reached;	   /* the local quorated answers */
	bool kept;	   /* it hosts what it is to host, as far as is known here */
	char problem[256]; /* not so: cause and next step */
	char unknown[256]; /* it hosts a log that the control log does not know: likewise; or "" */
};
void ctl_keeper_look(struct ctl_keeper *keeper, struct ctl_keeper_health *ret_health);
/**
 * Why the local node cannot bear so many partitions more, with the numbers; NULL: it can, or does
 * not tell. The caller frees it.
 */
char *ctl_keeper_lacks_room(const struct ctl_keeper *keeper, unsigned more);
/**
 * What takes back a log that the node knows and the control log does not: the arguments of
 * log.adopt, a new reference. NULL: the node has none of this name, or not all of its partitions.
 */
json_t *ctl_keeper_find_unknown(struct ctl_keeper *keeper, const char *name);

/** ctl_admin_exchange with the process of this machine that hosts a node. Any thread. */
char *ctl_keeper_ask(const struct dp_config *config, qr_node node, const char *command,
		     qr_ns timeout);
/** Whether a process whose socket has this name hosts a node: "admin-node1-2.sock" has 1 and 2. */
bool ctl_keeper_is_socket_of(const char *socket_name, qr_node node);

#endif

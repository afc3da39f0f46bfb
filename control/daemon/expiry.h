/*
 * Warns when the daemon's certificate is about to expire, and when it has expired: in the daemon's
 * log, and through its node in the cluster's status, which clients read without TLS. The node also
 * reports a refused file of clients' authorities.
 */
#ifndef CTL_DAEMON_EXPIRY_H
#define CTL_DAEMON_EXPIRY_H

#include "control/daemon/runtime/daemon.h"

/** The last warning. Start with zeros. */
struct ctl_expiry {
	uint64_t expiry_s;
	uint64_t warned_s;
	bool is_node_clear; /* the node is known to report no expiry */
};

/** Call about once a second, from one thread. The log gets a warning once a day. */
void ctl_expiry_watch(struct ctl_expiry *last, const struct ctl_daemon *daemon);

#endif

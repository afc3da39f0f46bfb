/*
 * Warns in the daemon's log when its certificate is about to expire, and when it has expired.
 */
#ifndef CTL_DAEMON_EXPIRY_H
#define CTL_DAEMON_EXPIRY_H

#include "control/daemon/daemon.h"

/** The last warning. Start with zeros. */
struct ctl_expiry {
	uint64_t expiry_s;
	uint64_t warned_s;
};

/** Call about once a second, from one thread. It repeats a warning once a day. */
void ctl_expiry_watch(struct ctl_expiry *last, const struct ctl_daemon *daemon);

#endif

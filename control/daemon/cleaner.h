/* The thread that compacts the partitions that this daemon's node leads. */
#ifndef CTL_DAEMON_CLEANER_H
#define CTL_DAEMON_CLEANER_H

#include "control/daemon/runtime/daemon.h"

/** Sets daemon->cleaner. Errors, already printed: QR_NO_MEMORY. */
QR_MUST_USE enum qr_error ctl_cleaner_start(struct ctl_daemon *daemon);
/** Abandons a running round. NULL is fine. */
void ctl_cleaner_stop(struct ctl_cleaner *cleaner);

#endif

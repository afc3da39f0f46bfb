/* The thread that does this node's part of each `quorate log restore`. */
#ifndef CTL_ARCHIVE_RESTORER_H
#define CTL_ARCHIVE_RESTORER_H

#include "control/daemon/runtime/daemon.h"

struct ctl_restorer;

/** Errors: QR_NO_MEMORY, after printing the reason. */
QR_MUST_USE enum qr_error ctl_restorer_start(const struct ctl_daemon *daemon,
					     struct ctl_restorer **ret_restorer);
/** Kills a running download. Accepts NULL. */
void ctl_restorer_stop(struct ctl_restorer *restorer);

#endif

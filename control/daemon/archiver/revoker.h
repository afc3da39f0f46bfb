/* Repeats the revocations that a restore to an earlier time has undone. */
#ifndef CTL_ARCHIVER_REVOKER_H
#define CTL_ARCHIVER_REVOKER_H

#include "control/daemon/runtime/daemon.h"

/**
 * Blocks. Returns false while revocations may be pending, so `cluster.restore` must wait.
 * @param has_revoked  false at first; set if a finished file cannot be removed.
 */
QR_MUST_USE bool ctl_revoker_run(const struct ctl_daemon *daemon, bool *has_revoked);

#endif

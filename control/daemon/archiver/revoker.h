/* Repeats the revocations that a restore to an earlier time has undone. */
#ifndef CTL_ARCHIVER_REVOKER_H
#define CTL_ARCHIVER_REVOKER_H

#include "control/daemon/runtime/daemon.h"

/** Blocks. Returns true once it has finished a file; false if there is none, or it must retry. */
bool ctl_revoker_run(const struct ctl_daemon *daemon);

#endif

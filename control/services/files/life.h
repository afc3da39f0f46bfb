/*
 * From the start of a daemon to its end.
 */
#ifndef CTL_SERVICES_FILES_LIFE_H
#define CTL_SERVICES_FILES_LIFE_H

#include "control/runtime/daemon.h"

/** Sets daemon->files. The cause of an error has been told. */
QR_MUST_USE enum qr_error ctl_files_start(struct ctl_daemon *daemon);
/** NULL is fine. */
void ctl_files_stop(struct ctl_files *files);

#endif

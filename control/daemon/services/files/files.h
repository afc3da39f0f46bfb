/*
 * Registers the instances that the files in the directory of services describe.
 */
#ifndef CTL_SERVICES_FILES_FILES_H
#define CTL_SERVICES_FILES_FILES_H

#include "control/daemon/runtime/daemon.h"

/** The problems that the daemon has reported and that still hold. Any thread; NULL gives 0. */
size_t ctl_files_problems(const struct ctl_files *files);

/** Sets daemon->files. Prints the cause of an error. */
QR_MUST_USE enum qr_error ctl_files_start(struct ctl_daemon *daemon);
/** NULL is fine. */
void ctl_files_stop(struct ctl_files *files);

#endif

/*
 * From the start of a daemon to its end.
 */
#ifndef CTL_SERVICES_HEALTH_LIFE_H
#define CTL_SERVICES_HEALTH_LIFE_H

#include "control/runtime/daemon.h"

/** Sets daemon->health. The cause of an error has been told. */
QR_MUST_USE enum qr_error ctl_health_start(struct ctl_daemon *daemon);
/** NULL is fine. */
void ctl_health_stop(struct ctl_health *health);

#endif

/*
 * From the start of a daemon to its end.
 */
#ifndef CTL_SERVICES_BALANCE_LIFE_H
#define CTL_SERVICES_BALANCE_LIFE_H

#include "control/runtime/daemon.h"

/** Sets daemon->balance. The cause of an error has been told. */
QR_MUST_USE enum qr_error ctl_balance_start(struct ctl_daemon *daemon);
/** NULL is fine. */
void ctl_balance_stop(struct ctl_balance *balance);

#endif

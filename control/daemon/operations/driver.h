/*
 * Carrying out what the state asks for, on the controller: the daemon whose node leads the control
 * log. A thread looks at the cluster and at the state, and does one step of what is missing:
 * operations (changes of members, drains), and where leaders are.
 *
 * Nothing is remembered that matters: a step follows from the state and the picture, names what it
 * follows, and does no harm when it is done twice. So a daemon that is killed anywhere is followed
 * by another one that goes on, and two that both believe to be the controller do not get in each
 * other's way.
 */
#ifndef CTL_OPERATIONS_DRIVER_H
#define CTL_OPERATIONS_DRIVER_H

#include "control/daemon/runtime/daemon.h"

struct ctl_driver;

/**
 * From now on pictures have the logs that were made while running, too.
 * @param daemon  its watch and ledger run, and go on until the driver has stopped.
 */
QR_MUST_USE enum qr_error ctl_driver_start(struct ctl_daemon *daemon,
					   struct ctl_driver **ret_driver);
/** NULL is fine. */
void ctl_driver_stop(struct ctl_driver *driver);

#endif

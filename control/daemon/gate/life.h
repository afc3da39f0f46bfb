/*
 * A gate from the start of its daemon to the end.
 */
#ifndef CTL_GATE_LIFE_H
#define CTL_GATE_LIFE_H

#include "control/daemon/gate/gate.h"

/** For the server of a daemon that has a gate. */
extern const struct ctl_http_guard ctl_gate_guard;

/** Reads the key file. @param daemon  has its configuration, and outlives the gate. */
struct ctl_gate *ctl_gate_create(struct ctl_daemon *daemon);
/**
 * Read the key file if it has changed. One thread at a time; a gate that was started does it.
 * @return whether keys were read.
 */
bool ctl_gate_notice_keys(struct ctl_gate *gate);
/**
 * Begin to tell the node its policy, and to write the audit log. The ledger and the watch run.
 * Errors: QR_NO_MEMORY; told.
 */
QR_MUST_USE enum qr_error ctl_gate_start(struct ctl_gate *gate);
/** Seal a secret of the state anew that is under an older key. Now and then; may take seconds. */
void ctl_gate_reseal(struct ctl_gate *gate);
/** Whether a user has a `uid`: only then have others any business at the Unix socket. */
bool ctl_gate_has_local_users(struct ctl_gate *gate);
/** After the server, before the ledger. What waits for the audit log gets one try. NULL is fine. */
void ctl_gate_destroy(struct ctl_gate *gate);

#endif

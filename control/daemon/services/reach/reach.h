/*
 * Where a daemon may connect on behalf of a service, for a check or a call. A client that registers
 * an address chooses where the daemon sends requests, so every connection is held against the
 * networks of `[services] allow`: with the address that it is about to use, after name resolution.
 */
#ifndef CTL_SERVICES_REACH_REACH_H
#define CTL_SERVICES_REACH_REACH_H

#include "control/daemon/runtime/daemon.h"
#include "control/shared/registry/instance.h"

/**
 * Any thread; takes the lock of the control log's ledger for a moment.
 * @return why the daemon does not connect there: a constant that reads well after "ADDRESS is".
 *         NULL: it may.
 */
const char *ctl_reach_refusal(const struct ctl_daemon *daemon, struct qr_ip ip, uint16_t port);
/** The same for an address as it is registered. A host name passes: connections decide on it. */
const char *ctl_reach_refusal_of_text(const struct ctl_daemon *daemon, const char *address,
				      uint16_t port);

/** The part that needs no daemon. @param node  whose daemon would connect. */
const char *ctl_reach_judge(const struct dp_config *config, const struct ctl_state *state,
			    qr_node node, struct ctl_address address);

#endif

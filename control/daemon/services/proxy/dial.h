/*
 * A new connection to an instance: its name resolved, the address held against the allow-list, and
 * for https its certificate verified. Any thread.
 */
#ifndef CTL_SERVICES_PROXY_DIAL_H
#define CTL_SERVICES_PROXY_DIAL_H

#include "control/daemon/runtime/daemon.h"
#include "control/daemon/services/balance/balance.h"
#include "control/daemon/services/proxy/dock.h"

/** What all calls share. */
struct ctl_proxy {
	struct ctl_trust *trust;
	gnutls_certificate_credentials_t credentials; /* empty, for the handshakes */
	struct ctl_dock *dock;
};

/** Why a try failed. Zeros: it has not. */
struct ctl_failure {
	enum ctl_cause cause;
	char detail[256];
};

void ctl_failure_set(struct ctl_failure *failure, enum ctl_cause cause, const char *detail, ...)
	__attribute__((format(printf, 3, 4)));

/**
 * Takes two seconds at most for each step and address. CTL_CAUSE_TIMEOUT means `wait.until`.
 * @return for ctl_upstream_close; NULL: see `ret_failure`.
 */
struct ctl_upstream *ctl_dial(const struct ctl_daemon *daemon, const struct ctl_instance *instance,
			      struct ctl_channel_wait wait, struct ctl_failure *ret_failure);

#endif

/*
 * What the monitor reads of the balancer. Any thread.
 */
#ifndef CTL_SERVICES_BALANCE_VIEW_H
#define CTL_SERVICES_BALANCE_VIEW_H

#include "control/daemon/services/balance/pool.h"
#include "control/shared/registry/registry.h"

/**
 * Lock the balancer, then the registry, and bring the pools up to date with it. Calls and lookups
 * wait meanwhile, so copy what is needed and unlock.
 */
const struct ctl_registry *ctl_balance_lock(struct ctl_balance *balance,
					    struct ctl_moment *ret_now);
void ctl_balance_unlock(struct ctl_balance *balance);
/** Under the lock. NULL: this daemon got no call for the service. */
const struct ctl_pool *ctl_balance_pool(const struct ctl_balance *balance, const char *service);

/** Copy a trip; the caller drops its instance. False: it is too old, or has not happened. */
QR_MUST_USE bool ctl_balance_trip(struct ctl_balance *balance, uint64_t offset,
				  struct ctl_breaker_event *ret_trip);
/** Wait while `offset` is that of the next trip, until `until_ns` at most. */
void ctl_balance_await_trip(struct ctl_balance *balance, uint64_t offset, qr_ns until_ns);
/** The offset of the next trip. Offsets of a later start of the daemon are higher. */
uint64_t ctl_balance_trips_end(struct ctl_balance *balance, uint64_t *ret_first);

#endif

/*
 * Holds the callers of the routes of records to their quotas. Any thread.
 */
#ifndef CTL_GATE_QUOTA_H
#define CTL_GATE_QUOTA_H

#include "control/daemon/gate/gate.h"

/** A wait for the debt that a caller had when the wait began. So callers take turns. */
struct ctl_quota_wait {
	struct ctl_gate *gate;
	const struct ctl_http_caller *caller;
	enum qr_traffic traffic;
	struct qr_quota quota;
	qr_ns until_ns; /* 0: there was no debt */
};

/** Anonymous callers and holders of the cluster's key have no quota. */
struct qr_quota ctl_quota_in(const struct ctl_state *state, const struct ctl_http_caller *caller,
			     enum qr_traffic traffic);
/** Charge bytes, which may be none. The result borrows the caller. */
struct ctl_quota_wait ctl_quota_charge(struct ctl_gate *gate, const struct ctl_http_caller *caller,
				       enum qr_traffic traffic, size_t size_bytes);
/** Sleep for a part of a struct ctl_quota_wait. Returns false, at once, if the wait is over. */
bool ctl_quota_nap(void *context);

/** As the guard's `throttle`. */
bool ctl_quota_throttle(const struct ctl_http_call *call, struct ctl_http_caller *caller);
/** Charge the records of a request that was handled. */
void ctl_quota_finish(const struct ctl_http_call *call);

#endif

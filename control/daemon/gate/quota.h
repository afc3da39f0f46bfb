/*
 * Holds the callers of the routes of records to their quotas. Any thread.
 */
#ifndef CTL_GATE_QUOTA_H
#define CTL_GATE_QUOTA_H

#include "control/daemon/gate/gate.h"

#include <pthread.h>
#include <sys/queue.h>

/** Bytes that wait for their caller's quota. It must not move while it is in line. */
struct ctl_quota_wait {
	struct ctl_gate *gate;
	const struct ctl_http_caller *caller;
	enum qr_traffic traffic;
	struct qr_quota quota;
	uint64_t size_bytes;

	/* The rest belongs to quota.c. */
	const void *unsized; /* a request whose size is not known yet; or NULL */
	bool holds_memory;   /* it has passed once without a size, and now goes first */
	bool is_in_line;
	bool has_passed;
	qr_ns deadline_ns;
	pthread_cond_t woken;
	TAILQ_ENTRY(ctl_quota_wait) link;
};

/** Anonymous callers and holders of the cluster's key have no quota. */
struct qr_quota ctl_quota_in(const struct ctl_state *state, const struct ctl_http_caller *caller,
			     enum qr_traffic traffic);
/** A wait that has not begun. It borrows the caller. */
struct ctl_quota_wait ctl_quota_wait_for(struct ctl_gate *gate,
					 const struct ctl_http_caller *caller,
					 enum qr_traffic traffic, uint64_t size_bytes);
/**
 * Sleep for a part of a struct ctl_quota_wait. Returns false, at once, if the wait is over: its
 * bytes are then charged, and may pass.
 */
bool ctl_quota_nap(void *context);
/** Give up a wait. Harmless if it is over, or has not begun. */
void ctl_quota_leave(struct ctl_quota_wait *wait);

/** As the guard's `throttle`. */
bool ctl_quota_throttle(const struct ctl_http_call *call, struct ctl_http_caller *caller,
			enum ctl_http_stage stage);
/** Let the caller's next request begin, because this one moves no records for now. */
void ctl_quota_end_turn(const struct ctl_http_call *call);

#endif

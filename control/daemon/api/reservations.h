/*
 * Concurrent requests place their partitions one after the other, and then commit side by side.
 * A reservation stands for a request's partitions until the state has them.
 */
#ifndef CTL_API_RESERVATIONS_H
#define CTL_API_RESERVATIONS_H

#include "control/daemon/state/state.h"

struct ctl_reservation {
	struct ctl_reservation *next;
	const char *log;
	uint32_t first; /* the number of partitions that the log had before */
	uint32_t partitions;
	uint32_t replicas[QR_NODE_MAX + 1]; /* by node */
};

/** Wait until no other request is placing partitions. Call it before locking the ledger. */
void ctl_reservations_lock(void);
/** @param placed  borrowed until ctl_reservations_release; NULL: nothing was placed. */
void ctl_reservations_unlock(struct ctl_reservation *placed);
/** The request's record is decided, or given up. Accepts a reservation that was never placed. */
void ctl_reservations_release(const struct ctl_reservation *reservation);

/** Under the lock: the sum of what is reserved before `own`, for other logs. */
struct ctl_reservation ctl_reservations_sum(const struct ctl_state *state,
					    const struct ctl_reservation *own);

#endif

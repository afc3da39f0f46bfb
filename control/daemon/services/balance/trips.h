/*
 * The newest openings and closings of this daemon's breakers, by offset. One thread at a time.
 */
#ifndef CTL_SERVICES_BALANCE_TRIPS_H
#define CTL_SERVICES_BALANCE_TRIPS_H

#include "control/daemon/services/balance/usage.h"
#include "control/shared/registry/instance.h"

#define CTL_TRIPS_MAX 1024

struct ctl_breaker_event {
	uint64_t offset;
	uint64_t at_ms;
	const struct ctl_instance *instance; /* a reference */
	bool is_open;
	char cause[CTL_USAGE_ERROR_BYTES];
};

/** Starts with `first` = `end`, at any offset, and without a ring. */
struct ctl_trips {
	uint64_t first;
	uint64_t end;
	struct ctl_breaker_event *ring;
};

/** Drops the oldest when the ring is full. */
void ctl_trips_add(struct ctl_trips *trips, const struct ctl_instance *instance, bool is_open,
		   const char *cause, uint64_t at_ms);
/** @param offset  from `first`, below `end`. */
const struct ctl_breaker_event *ctl_trips_at(const struct ctl_trips *trips, uint64_t offset);
void ctl_trips_fini(struct ctl_trips *trips);

#endif

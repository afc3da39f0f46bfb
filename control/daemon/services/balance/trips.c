/*
 * Owns the ring, which the first trip makes, and a reference to each instance in it.
 */
#include "control/daemon/services/balance/trips.h"

#include "consensus/base/assert.h"
#include "control/shared/base/heap.h"

#include <stdio.h>
#include <stdlib.h>

static void drop_oldest(struct ctl_trips *trips)
{
	ctl_instance_drop(ctl_trips_at(trips, trips->first)->instance);
	trips->first++;
}

void ctl_trips_add(struct ctl_trips *trips, const struct ctl_instance *instance, bool is_open,
		   const char *cause, uint64_t at_ms)
{
	struct ctl_breaker_event *trip;

	if (trips->ring == NULL)
		trips->ring = ctl_heap_take(CTL_TRIPS_MAX, sizeof(*trips->ring));
	if (trips->end - trips->first == CTL_TRIPS_MAX)
		drop_oldest(trips);
	trip = &trips->ring[trips->end % CTL_TRIPS_MAX];
	*trip = (struct ctl_breaker_event){
		.offset = trips->end++,
		.at_ms = at_ms,
		.instance = ctl_instance_keep(instance),
		.is_open = is_open,
	};
	(void)snprintf(trip->cause, sizeof(trip->cause), "%s", cause);
}

const struct ctl_breaker_event *ctl_trips_at(const struct ctl_trips *trips, uint64_t offset)
{
	QR_ASSERT(offset >= trips->first && offset < trips->end);
	return &trips->ring[offset % CTL_TRIPS_MAX];
}

void ctl_trips_fini(struct ctl_trips *trips)
{
	while (trips->first < trips->end)
		drop_oldest(trips);
	free(trips->ring);
	trips->ring = NULL;
}

/* Owns the offset between the monotonic clock and the time on which the nodes agree. */
#include "control/shared/base/clock.h"

#include <stdatomic.h>

#define AHEAD_MIN_MS 60000

static _Atomic uint64_t settled_offset_ns; /* from the monotonic clock; 0: not known */

void ctl_clock_set_cluster_time(uint64_t settled_ns)
{
	atomic_store(&settled_offset_ns, settled_ns - ctl_clock_now());
}

uint64_t ctl_clock_ahead_ms(uint64_t wall_ms)
{
	uint64_t offset_ns = atomic_load(&settled_offset_ns);
	uint64_t settled_ms = (offset_ns + ctl_clock_now()) / 1000000;

	return offset_ns != 0 && wall_ms > settled_ms + AHEAD_MIN_MS ? wall_ms - settled_ms : 0;
}

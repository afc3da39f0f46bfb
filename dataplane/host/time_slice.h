/* How an event loop shares its CPU with other programs. */
#ifndef DP_HOST_TIME_SLICE_H
#define DP_HOST_TIME_SLICE_H

#include <sched.h>
#include <stdint.h>
#include <sys/syscall.h>
#include <unistd.h>

#define DP_TIME_SLICE_NS 200000u

/**
 * From Linux 6.12 on, a thread with a short time slice runs sooner after it wakes. Its share of the
 * CPU stays the same. Older kernels ignore the request.
 */
static inline void dp_time_slice_shorten(void)
{
	struct { /* The kernel's header for sched_setattr(2) conflicts with <sched.h>. */
		uint32_t size_bytes, policy;
		uint64_t flags;
		int32_t nice, priority;
		uint64_t runtime_ns, deadline_ns, period_ns;
	} attributes = {0};

	if (syscall(SYS_sched_getattr, 0, &attributes, sizeof(attributes), 0) != 0 ||
	    attributes.policy != SCHED_OTHER)
		return;
	attributes.runtime_ns = DP_TIME_SLICE_NS;
	(void)syscall(SYS_sched_setattr, 0, &attributes, 0);
}

#endif

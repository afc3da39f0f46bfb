/*
 * The time: of loops, and of people.
 */
#ifndef CTL_BASE_CLOCK_H
#define CTL_BASE_CLOCK_H

#include "consensus/base/types.h"
#include "dataplane/host/clock.h"

#include <pthread.h>
#include <time.h>

static inline qr_ns ctl_clock_now(void)
{
	return dp_time_now();
}

/** Of the calendar, since 1970. */
static inline uint64_t ctl_clock_wall_ms(void)
{
	return dp_time_read(CLOCK_REALTIME) / QR_MS;
}

/** Set the time on which the nodes agree (wire_health.settled_ns). Any thread may call. */
void ctl_clock_set_cluster_time(uint64_t settled_ns);
/** How far this reading of the wall clock is ahead of that time; 0 for less than a minute. */
uint64_t ctl_clock_ahead_ms(uint64_t wall_ms);

/** pthread_cond_wait, until then at most. False: it is then. */
static inline bool ctl_clock_await(pthread_cond_t *changed, pthread_mutex_t *lock, qr_ns until)
{
	const struct timespec deadline = {
		.tv_sec = (time_t)(until / 1000000000u),
		.tv_nsec = (long)(until % 1000000000u),
	};

	return pthread_cond_clockwait(changed, lock, CLOCK_MONOTONIC, &deadline) == 0;
}

/** Milliseconds for poll(2) from `now` to `until`, rounded up. */
static inline int ctl_clock_poll_ms(qr_ns now, qr_ns until)
{
	qr_ns left = until > now ? (until - now + 999999) / 1000000 : 0;

	return left > 60000 ? 60000 : (int)left;
}

#endif

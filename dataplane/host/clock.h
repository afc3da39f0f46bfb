/* The library's clock. The state machine never reads it, and gets the time as an argument. */
#ifndef DP_HOST_CLOCK_H
#define DP_HOST_CLOCK_H

#include "consensus/base/types.h"

#include <time.h>

static inline uint64_t dp_time_read(clockid_t id)
{
	struct timespec time = {0};

	(void)clock_gettime(id, &time); /* fails for unknown clocks only */
	return (uint64_t)time.tv_sec * QR_SECOND + (uint64_t)time.tv_nsec;
}

static inline qr_ns dp_time_now(void)
{
	return dp_time_read(CLOCK_MONOTONIC);
}

/** The timeout for a request that must end at `until_ns`; at least a millisecond. */
static inline qr_ns dp_time_left(qr_ns until_ns)
{
	qr_ns now_ns = dp_time_now();

	return until_ns > now_ns + QR_MS ? until_ns - now_ns : QR_MS;
}

#endif

/* The machine's clocks. Pure code never reads them, and gets the time as an argument. */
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

/** The time of CLOCK_MONOTONIC after this timeout, for sem_clockwait. */
static inline struct timespec dp_time_deadline(qr_ns timeout_ns)
{
	qr_ns until_ns = dp_time_now() + timeout_ns;

	return (struct timespec){(time_t)(until_ns / QR_SECOND), (long)(until_ns % QR_SECOND)};
}

/** A signal may end the sleep early. */
static inline void dp_time_sleep(qr_ns time_ns)
{
	(void)nanosleep(
		&(struct timespec){(time_t)(time_ns / QR_SECOND), (long)(time_ns % QR_SECOND)},
		NULL);
}

/** The timeout for a request that must end at `until_ns`; at least a millisecond. */
static inline qr_ns dp_time_left(qr_ns until_ns)
{
	qr_ns now_ns = dp_time_now();

	return until_ns > now_ns + QR_MS ? until_ns - now_ns : QR_MS;
}

#endif

/*
 * Replaces the clocks and the random numbers at link time, so that a run repeats itself on a busy
 * machine and under valgrind. The symbols are hidden, so DPDK and its threads keep libc's.
 */
#include "consensus/base/prng.h"

#include <sys/random.h>
#include <time.h>

#define NS_PER_S 1000000000u
#define STEP_NS 1500u /* each reading advances the clocks by this much */
#define UPTIME_S UINT64_C(100)
#define WALL_START_S 1800000000

__asm__(".hidden clock_gettime, time, getrandom");

static uint64_t elapsed_ns = UPTIME_S * NS_PER_S;

/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): libc's names are reserved */
__attribute__((used)) int clock_gettime(clockid_t clock, struct timespec *ret_time)
{
	elapsed_ns += STEP_NS;
	ret_time->tv_sec =
		(time_t)(elapsed_ns / NS_PER_S) + (clock == CLOCK_REALTIME ? WALL_START_S : 0);
	ret_time->tv_nsec = (long)(elapsed_ns % NS_PER_S);
	return 0;
}

__attribute__((used)) time_t time(time_t *ret_time)
{
	struct timespec now;

	(void)clock_gettime(CLOCK_REALTIME, &now);
	if (ret_time != NULL)
		*ret_time = now.tv_sec;
	return now.tv_sec;
}

__attribute__((used)) ssize_t getrandom(void *buffer, size_t size_bytes, unsigned flags)
{
	static uint64_t calls;
	struct qr_prng prng;

	(void)flags;
	qr_prng_init(&prng, ++calls);
	for (size_t i = 0; i < size_bytes; i++)
		((uint8_t *)buffer)[i] = (uint8_t)qr_prng_next(&prng);
	return (ssize_t)size_bytes;
}
/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */

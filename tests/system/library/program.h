/*
 * What the programs of library_growth.py share. It uses only the interface of release 0.1.0.
 * Record number n is the text of n, so a log shows every loss and every duplicate.
 */
#ifndef TESTS_SYSTEM_LIBRARY_PROGRAM_H
#define TESTS_SYSTEM_LIBRARY_PROGRAM_H

#ifndef QUORATE_H /* unless the program has chosen its release */
#include "dataplane/client/quorate.h"
#endif

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/time.h>

#define RECORD_BYTES 8
#define EXPECT(got, wanted) expect((long long)(got), (long long)(wanted), #got, __LINE__)

static inline void expect(long long got, long long wanted, const char *what, int line)
{
	if (got == wanted)
		return;
	(void)fprintf(stderr, "line %d: %s is %lld, expected %lld\n", line, what, got, wanted);
	_Exit(1);
}

/** @return RECORD_BYTES bytes, until the next call. */
static inline const char *record(uint64_t number)
{
	static char text[24];

	(void)snprintf(text, sizeof(text), "%08llu", (unsigned long long)number);
	return text;
}

/** A reader's callback. @param user  the uint64_t that counts the records. */
static inline void count_records(void *user, const struct quorate_batch *batch)
{
	uint64_t *count = user;
	size_t cursor = 0;
	const void *data;
	size_t size_bytes;

	EXPECT(batch->offset, *count);
	while (quorate_batch_next(batch, &cursor, &data, &size_bytes)) {
		EXPECT(size_bytes, RECORD_BYTES);
		EXPECT(memcmp(data, record((*count)++), RECORD_BYTES), 0);
	}
}

/** Run `handler`, without SA_RESTART, at this interval. 0 stops the timer. */
static inline void signal_every(long interval_us, void (*handler)(int number))
{
	const struct itimerval timer = {{0, interval_us}, {0, interval_us}};
	const struct sigaction action = {.sa_handler = handler};

	EXPECT(sigaction(SIGALRM, &action, NULL), 0);
	EXPECT(setitimer(ITIMER_REAL, &timer, NULL), 0);
}

#endif

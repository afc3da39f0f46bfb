"""A clock that a test moves forward for all servers at once.

The monotonic clock moves with the wall clock, so the servers take the time as really passed. To them, each move looks like a pause of all machines.
"""

import mmap
import os
import subprocess
import time
from unittest import mock

SOURCE = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <sys/mman.h>
#include <time.h>

#define REAL(name) static __typeof__(name) *real; if (!real) real = dlsym(RTLD_NEXT, #name)

static long ahead_s(void)
{
	static const volatile long *shared;

	if (!shared)
		shared = mmap(NULL, sizeof(long), PROT_READ, MAP_SHARED, open(PATH, O_RDONLY), 0);
	return *shared;
}

static struct timespec unshifted(const struct timespec *at)
{
	long seconds = at->tv_sec - ahead_s();

	return (struct timespec){seconds > 0 ? seconds : 0, at->tv_nsec};
}

int clock_gettime(clockid_t clock, struct timespec *now)
{
	REAL(clock_gettime);
	int status = real(clock, now);

	if (clock == CLOCK_REALTIME || clock == CLOCK_MONOTONIC || clock == CLOCK_MONOTONIC_RAW || clock == CLOCK_MONOTONIC_COARSE)
		now->tv_sec += ahead_s();
	return status;
}

int pthread_cond_clockwait(pthread_cond_t *condition, pthread_mutex_t *lock, clockid_t clock, const struct timespec *at)
{
	REAL(pthread_cond_clockwait);
	struct timespec until = unshifted(at);

	return real(condition, lock, clock, &until);
}

int sem_clockwait(sem_t *semaphore, clockid_t clock, const struct timespec *at)
{
	REAL(sem_clockwait);
	struct timespec until = unshifted(at);

	return real(semaphore, clock, &until);
}
"""


class FastClock:
  def __init__(self, directory):
    path, self.library = os.path.join(directory, "fast-clock"), os.path.join(directory, "fast-clock.so")
    with open(path, "w+b") as file:
      file.truncate(8)
      self.ahead_s = memoryview(mmap.mmap(file.fileno(), 8)).cast("q")
    subprocess.run(["cc", "-shared", "-fPIC", f'-DPATH="{path}"', "-x", "c", "-o", self.library, "-", "-ldl"], input=SOURCE.encode(), check=True)

  def applied(self):
    """Programs that start within this context get the clock."""
    return mock.patch.dict(os.environ, LD_PRELOAD=self.library)

  def advance(self, seconds):
    self.ahead_s[0] += seconds

  def now(self):
    return time.time() + self.ahead_s[0]

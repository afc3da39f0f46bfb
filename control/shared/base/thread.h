/* A background thread that runs until its owner stops it. */
#ifndef CTL_BASE_THREAD_H
#define CTL_BASE_THREAD_H

#include "consensus/base/error.h"
#include "consensus/base/types.h"

#include <pthread.h>
#include <stdatomic.h>

/** Starts as zeros. While the thread runs, the owner may also use `lock` and `changed`. */
struct ctl_thread {
	pthread_t id;
	bool is_started;
	atomic_bool is_stopping; /* set under `lock`, with a broadcast of `changed` */
	pthread_mutex_t lock;
	pthread_cond_t changed;
};

/** Returns false if the system refuses another thread. The caller may then try again. */
bool ctl_thread_start(struct ctl_thread *thread, void *(*run)(void *context), void *context);
/** Start a thread that the program needs, with a `name` of at most 15 bytes. Prints any failure. */
QR_MUST_USE enum qr_error ctl_thread_launch(struct ctl_thread *thread, const char *name,
					    void *(*run)(void *context), void *context);
/** Sleep for `duration`. Returns false, at once, if the thread must stop. Takes `lock`. */
bool ctl_thread_sleep(struct ctl_thread *thread, qr_ns duration);
/** Wake the thread, and wait until it has returned. Does nothing if it never started. */
void ctl_thread_stop(struct ctl_thread *thread);

#endif

/*
 * libquorate: poll a client in a background thread, as the language bindings do.
 *
 * The program supplies the thread and one lock, and the library decides when that thread sleeps
 * and wakes. It starts no thread for this, and touches no signal. The thread runs:
 *
 *	lock();
 *	while (!is_stopping && (error = quorate_poll(client, 0)) == QUORATE_OK) {
 *		wake_waiting_threads();
 *		int timeout_ms = quorate_background_plan(client);
 *		unlock();
 *		quorate_background_sleep(client, timeout_ms);
 *		lock();
 *	}
 *	is_stopping = true;
 *	wake_waiting_threads();
 *	unlock();
 *
 * Other threads take the lock, call the library with timeout 0, and then call
 * quorate_background_notify. After AGAIN they wait for the next poll, and repeat the call.
 * To stop, set is_stopping, call quorate_background_wake, join the thread, and close the client.
 *
 * Every function here needs the lock, except quorate_background_sleep.
 */
#ifndef QUORATE_BACKGROUND_H
#define QUORATE_BACKGROUND_H

#include "quorate.h"

#ifdef __cplusplus
extern "C" {
#endif

/** Note that the thread is about to sleep. @return for at most how many ms; -1: no limit. */
QUORATE_API int quorate_background_plan(struct quorate_client *client);
/**
 * Wait until quorate_fd is readable, the time is over, or a signal arrives. A runtime with its own
 * scheduler may wait for that descriptor instead.
 */
QUORATE_API void quorate_background_sleep(const struct quorate_client *client, int timeout_ms);
/** End the thread's sleep, for example to stop it. */
QUORATE_API void quorate_background_wake(struct quorate_client *client);
/**
 * Wake the thread if a call has left work that is due before the end of its sleep.
 *
 * @param unanswered  after queueing a record or a command: how many earlier ones have no result
 *                    yet, as quorate_writer_pending says before the call; otherwise 0. From 256
 *                    on, the new one may wait up to a millisecond to share a batch.
 */
QUORATE_API void quorate_background_notify(struct quorate_client *client, uint64_t unanswered);

#ifdef __cplusplus
}
#endif

#endif

/* Starts, pauses and stops background threads. The caller owns all memory. */
#include "control/shared/base/thread.h"

#include "consensus/base/assert.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/complain.h"

bool ctl_thread_start(struct ctl_thread *thread, void *(*run)(void *context), void *context)
{
	QR_ASSERT(!thread->is_started);
	*thread = (struct ctl_thread){.lock = PTHREAD_MUTEX_INITIALIZER,
				      .changed = PTHREAD_COND_INITIALIZER};
	thread->is_started = pthread_create(&thread->id, NULL, run, context) == 0;
	return thread->is_started;
}

enum qr_error ctl_thread_launch(struct ctl_thread *thread, const char *name,
				void *(*run)(void *context), void *context)
{
	if (!ctl_thread_start(thread, run, context)) {
		ctl_complain("cannot start the thread '%s': raise the limit of tasks (TasksMax)",
			     name);
		return QR_NO_MEMORY;
	}
	(void)pthread_setname_np(thread->id, name);
	return QR_OK;
}

bool ctl_thread_sleep(struct ctl_thread *thread, qr_ns duration)
{
	qr_ns until = ctl_clock_now() + duration;

	(void)pthread_mutex_lock(&thread->lock);
	while (!thread->is_stopping && ctl_clock_await(&thread->changed, &thread->lock, until))
		;
	(void)pthread_mutex_unlock(&thread->lock);
	return !thread->is_stopping;
}

void ctl_thread_stop(struct ctl_thread *thread)
{
	if (!thread->is_started)
		return;
	QR_ASSERT(!thread->is_stopping);
	(void)pthread_mutex_lock(&thread->lock);
	thread->is_stopping = true;
	(void)pthread_cond_broadcast(&thread->changed);
	(void)pthread_mutex_unlock(&thread->lock);
	(void)pthread_join(thread->id, NULL);
}

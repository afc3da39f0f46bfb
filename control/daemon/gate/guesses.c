/*
 * Owns the count of guesses at this daemon, which a restart forgets.
 */
#include "control/daemon/gate/guesses.h"

#include "control/daemon/gate/throttle.h"
#include "control/shared/base/clock.h"

#include "dataplane/keys/keys.h"

#include <pthread.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct ctl_throttle guesses;

static void draw_key(void)
{
	dp_keys_random(&guesses.key, sizeof(guesses.key));
}

unsigned ctl_guesses_take(const char *name, const char *from)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	unsigned wait_s;

	(void)pthread_once(&once, draw_key);
	(void)pthread_mutex_lock(&lock);
	wait_s = ctl_throttle_take(&guesses, name, from, ctl_clock_now());
	(void)pthread_mutex_unlock(&lock);
	return wait_s;
}

void ctl_guesses_return(const char *name, const char *from)
{
	(void)pthread_mutex_lock(&lock);
	ctl_throttle_return(&guesses, name, from);
	(void)pthread_mutex_unlock(&lock);
}

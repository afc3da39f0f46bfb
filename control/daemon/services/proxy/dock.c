/*
 * Owns the idle connections, and the thread that closes the old ones. That thread starts with the
 * first of them, and sleeps while there are none.
 *
 * A bucket has the newest connection first, so calls keep a few connections busy and the rest age.
 */
#include "control/daemon/services/proxy/dock.h"

#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define BUCKETS 256
#define IDLE_MAX 2048
#define SWEEP_NS 1000000000ull
#define LIFE_NS (300 * 1000000000ull) /* a host name may mean another address by then */

struct ctl_dock {
	pthread_mutex_t lock;
	pthread_cond_t changed;
	pthread_t sweeper;
	bool has_sweeper;
	bool is_asleep; /* the sweeper waits for a connection */
	bool is_ending;
	unsigned count;
	struct ctl_upstream *buckets[BUCKETS];
};

void ctl_upstream_close(struct ctl_upstream *upstream)
{
	if (upstream == NULL)
		return;
	if (upstream->channel.tls != NULL)
		gnutls_deinit(upstream->channel.tls);
	(void)close(upstream->channel.descriptor);
	free(upstream);
}

static struct ctl_upstream **bucket_of(struct ctl_dock *dock, const char *address, uint16_t port)
{
	unsigned hash = port;

	for (; *address != '\0'; address++)
		hash = hash * 31 + (unsigned char)*address;
	return &dock->buckets[hash % BUCKETS];
}

/* Under the lock, which it drops meanwhile. Close what was docked before then. */
static void close_older(struct ctl_dock *dock, qr_ns then)
{
	struct ctl_upstream *old = NULL;

	for (unsigned i = 0; i < BUCKETS; i++) {
		struct ctl_upstream **at = &dock->buckets[i];

		while (*at != NULL && (*at)->docked >= then)
			at = &(*at)->next;
		while (*at != NULL) {
			struct ctl_upstream *upstream = *at;

			*at = upstream->next;
			upstream->next = old;
			old = upstream;
			dock->count--;
		}
	}
	(void)pthread_mutex_unlock(&dock->lock);
	while (old != NULL) {
		struct ctl_upstream *next = old->next;

		ctl_upstream_close(old);
		old = next;
	}
	(void)pthread_mutex_lock(&dock->lock);
}

static void *sweep(void *argument)
{
	struct ctl_dock *dock = argument;

	(void)pthread_mutex_lock(&dock->lock);
	while (!dock->is_ending) {
		qr_ns now = ctl_clock_now();

		dock->is_asleep = dock->count == 0;
		if (dock->is_asleep) {
			(void)pthread_cond_wait(&dock->changed, &dock->lock);
		} else if (!ctl_clock_await(&dock->changed, &dock->lock, now + SWEEP_NS) &&
			   now > CTL_DOCK_IDLE_NS) {
			close_older(dock, now - CTL_DOCK_IDLE_NS);
		}
	}
	(void)pthread_mutex_unlock(&dock->lock);
	return NULL;
}

struct ctl_dock *ctl_dock_create(void)
{
	struct ctl_dock *dock = ctl_heap_take(1, sizeof(*dock));

	(void)pthread_mutex_init(&dock->lock, NULL);
	(void)pthread_cond_init(&dock->changed, NULL);
	return dock;
}

void ctl_dock_destroy(struct ctl_dock *dock)
{
	(void)pthread_mutex_lock(&dock->lock);
	dock->is_ending = true;
	close_older(dock, UINT64_MAX);
	(void)pthread_cond_signal(&dock->changed);
	(void)pthread_mutex_unlock(&dock->lock);
	if (dock->has_sweeper)
		(void)pthread_join(dock->sweeper, NULL);
	(void)pthread_cond_destroy(&dock->changed);
	(void)pthread_mutex_destroy(&dock->lock);
	free(dock);
}

static bool leads_to(const struct ctl_upstream *upstream, const struct ctl_instance *instance)
{
	return upstream->port == instance->port &&
	       (upstream->channel.tls != NULL) == (instance->scheme == CTL_SCHEME_HTTPS) &&
	       strcmp(upstream->address, instance->address) == 0;
}

static struct ctl_upstream *take_newest(struct ctl_dock *dock, const struct ctl_instance *instance,
					qr_ns idle_ns)
{
	struct ctl_upstream **at = bucket_of(dock, instance->address, instance->port);
	struct ctl_upstream *upstream;
	qr_ns now = ctl_clock_now();

	(void)pthread_mutex_lock(&dock->lock);
	while (*at != NULL && !leads_to(*at, instance))
		at = &(*at)->next;
	upstream = *at != NULL && (*at)->docked + idle_ns > now ? *at : NULL;
	if (upstream != NULL) {
		*at = upstream->next;
		dock->count--;
	}
	(void)pthread_mutex_unlock(&dock->lock);
	return upstream;
}

struct ctl_upstream *ctl_dock_take(struct ctl_dock *dock, const struct ctl_instance *instance,
				   qr_ns idle_ns)
{
	struct ctl_upstream *upstream;

	while ((upstream = take_newest(dock, instance, idle_ns)) != NULL &&
	       !ctl_channel_is_quiet(&upstream->channel))
		ctl_upstream_close(upstream);
	return upstream;
}

void ctl_dock_put(struct ctl_dock *dock, struct ctl_upstream *upstream)
{
	struct ctl_upstream **bucket = bucket_of(dock, upstream->address, upstream->port);
	bool is_kept;

	upstream->docked = ctl_clock_now();
	(void)pthread_mutex_lock(&dock->lock);
	if (!dock->has_sweeper)
		dock->has_sweeper = pthread_create(&dock->sweeper, NULL, sweep, dock) == 0;
	is_kept = dock->has_sweeper && dock->count < IDLE_MAX &&
		  upstream->docked - upstream->opened < LIFE_NS;
	if (is_kept) {
		upstream->next = *bucket;
		*bucket = upstream;
		dock->count++;
	}
	if (dock->is_asleep)
		(void)pthread_cond_signal(&dock->changed);
	(void)pthread_mutex_unlock(&dock->lock);
	if (!is_kept)
		ctl_upstream_close(upstream);
}

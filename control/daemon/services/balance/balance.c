/*
 * The pools of all services that were called through this daemon. Owns them, the lock over them,
 * and a thread that the first pool starts.
 *
 * The pools follow the registry's ring of changes, at every pick; so a call never goes to an
 * instance that this daemon knows to be gone. The thread does the same once a second, which frees
 * what has left while no calls come, and writes the trips of breakers into the daemon's log.
 *
 * Order of locks: this one, then the catalog's. Nothing is stored: figures start at 0.
 */
#include "control/daemon/services/balance/balance.h"

#include "consensus/base/assert.h"
#include "control/daemon/runtime/daemon.h"
#include "control/daemon/services/balance/view.h"
#include "control/daemon/services/catalog/catalog.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/compare.h"
#include "control/shared/base/complain.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/thread.h"

#include <search.h>
#include <stdlib.h>
#include <string.h>

#define LINES_PER_MINUTE 20
#define FILL_AT_ONCE 512 /* instances, under the locks */

struct ctl_balance {
	struct ctl_catalog *catalog;
	pthread_mutex_t lock; /* over what follows */
	pthread_cond_t tripped;
	struct ctl_pool_shared shared;
	uint64_t announced; /* `tripped` was signalled for the trips before this offset */
	void *pools;	    /* a tree, by name */
	uint64_t index;	    /* of the last change that the pools have */
	uint64_t index_ms;  /* its time, which tells a log that was made anew from the old one */
	struct ctl_thread thread;
};

/* Under the lock, so that the pools never see the time go back. */
static struct ctl_moment moment(void)
{
	return (struct ctl_moment){.ns = ctl_clock_now(), .wall_ms = ctl_clock_wall_ms()};
}

static void unlock(struct ctl_balance *balance)
{
	if (balance->announced != balance->shared.trips.end) {
		balance->announced = balance->shared.trips.end;
		(void)pthread_cond_broadcast(&balance->tripped);
	}
	(void)pthread_mutex_unlock(&balance->lock);
}

/* ---- following the registry ---- */

static struct ctl_pool *find(const struct ctl_balance *balance, const char *name)
{
	struct ctl_pool **found = tfind(&name, &balance->pools, ctl_compare_strings);

	return found != NULL ? *found : NULL;
}

static void discard(struct ctl_balance *balance, struct ctl_pool *pool)
{
	(void)tdelete(pool, &balance->pools, ctl_compare_strings);
	ctl_pool_mark(pool);
	ctl_pool_sweep(pool, moment());
	ctl_pool_drop(pool);
}

static void enter(struct ctl_balance *balance, struct ctl_pool *pool)
{
	const void *node = tsearch(pool, &balance->pools, ctl_compare_strings);

	QR_ASSERT(node != NULL);
}

struct filling {
	struct ctl_pool *pool;
	struct ctl_moment now;
	uint32_t left;
};

static bool fill_in(const struct ctl_instance *instance, void *context)
{
	struct filling *filling = context;

	ctl_pool_put(filling->pool, instance, filling->now);
	if (--filling->left == 0)
		filling->pool->filled_to = ctl_heap_print("%s", instance->id);
	return filling->left > 0;
}

/* Put the next `count` instances. */
static void fill(struct ctl_pool *pool, const struct ctl_registry_service *service, uint32_t count)
{
	struct filling filling = {.pool = pool, .now = moment(), .left = count};
	char *after = pool->filled_to;

	pool->filled_to = NULL;
	(void)ctl_registry_walk(service, CTL_INSTANCE_ANY, after, fill_in, &filling);
	free(after);
}

/* The ring no longer has the changes that the pools lack. */
static void start_over(struct ctl_balance *balance, const struct ctl_registry *registry)
{
	void *old = balance->pools;

	balance->pools = NULL;
	while (old != NULL) {
		struct ctl_pool *pool = *(struct ctl_pool **)old;
		const struct ctl_registry_service *service =
			ctl_registry_find(registry, pool->name);

		(void)tdelete(pool, &old, ctl_compare_strings);
		if (service == NULL) {
			discard(balance, pool);
			continue;
		}
		enter(balance, pool);
		free(pool->filled_to);
		pool->filled_to = NULL;
		ctl_pool_mark(pool);
		fill(pool, service, UINT32_MAX);
		ctl_pool_sweep(pool, moment());
	}
}

static void apply(struct ctl_balance *balance, const struct ctl_registry_change *change)
{
	struct ctl_pool *pool = find(balance, change->service);

	if (pool == NULL)
		return;
	if (change->kind == CTL_REGISTRY_DELETED) {
		discard(balance, pool);
	} else if (change->kind == CTL_REGISTRY_DEREGISTERED ||
		   change->kind == CTL_REGISTRY_EXPIRED) {
		ctl_pool_remove(pool, change->instance->id, moment());
	} else {
		ctl_pool_put(pool, change->instance, moment());
	}
}

static void follow(struct ctl_balance *balance, const struct ctl_registry *registry)
{
	uint64_t index = ctl_registry_index(registry);
	const struct ctl_registry_change *last;

	if (index == balance->index)
		return;
	last = ctl_registry_change(registry, balance->index);
	if (balance->pools == NULL || last == NULL || last->at_ms != balance->index_ms) {
		start_over(balance, registry);
	} else {
		for (uint64_t next = balance->index + 1; next <= index; next++)
			apply(balance, ctl_registry_change(registry, next));
	}
	last = ctl_registry_change(registry, index);
	balance->index = index;
	balance->index_ms = last != NULL ? last->at_ms : 0;
}

const struct ctl_registry *ctl_balance_lock(struct ctl_balance *balance, struct ctl_moment *ret_now)
{
	const struct ctl_registry *registry;

	(void)pthread_mutex_lock(&balance->lock);
	registry = ctl_catalog_lock(balance->catalog);
	follow(balance, registry);
	*ret_now = moment();
	return registry;
}

void ctl_balance_unlock(struct ctl_balance *balance)
{
	ctl_catalog_unlock(balance->catalog);
	unlock(balance);
}

const struct ctl_pool *ctl_balance_pool(const struct ctl_balance *balance, const char *service)
{
	return find(balance, service);
}

/* ---- trips ---- */

bool ctl_balance_trip(struct ctl_balance *balance, uint64_t offset,
		      struct ctl_breaker_event *ret_trip)
{
	const struct ctl_trips *trips = &balance->shared.trips;
	bool is_kept;

	(void)pthread_mutex_lock(&balance->lock);
	is_kept = offset >= trips->first && offset < trips->end;
	if (is_kept) {
		*ret_trip = *ctl_trips_at(trips, offset);
		(void)ctl_instance_keep(ret_trip->instance);
	}
	unlock(balance);
	return is_kept;
}

void ctl_balance_await_trip(struct ctl_balance *balance, uint64_t offset, qr_ns until_ns)
{
	bool is_early = true;

	(void)pthread_mutex_lock(&balance->lock);
	while (is_early && offset == balance->shared.trips.end)
		is_early = ctl_clock_await(&balance->tripped, &balance->lock, until_ns);
	unlock(balance);
}

uint64_t ctl_balance_trips_end(struct ctl_balance *balance, uint64_t *ret_first)
{
	uint64_t end;

	(void)pthread_mutex_lock(&balance->lock);
	*ret_first = balance->shared.trips.first;
	end = balance->shared.trips.end;
	unlock(balance);
	return end;
}

/* ---- the thread ---- */

struct lines {
	uint64_t next; /* offset of a trip */
	qr_ns minute_ns;
	unsigned written; /* in that minute */
	uint64_t skipped;
};

static void log_trips(struct ctl_balance *balance, struct lines *lines, qr_ns now)
{
	struct ctl_breaker_event trip;
	uint64_t first;
	uint64_t end = ctl_balance_trips_end(balance, &first);

	if (now - lines->minute_ns >= 60 * QR_SECOND) {
		if (lines->skipped > 0) {
			ctl_complain(
				"breakers opened or closed %llu more times in the last minute; "
				"GET /v1/service-breaker-events lists the newest",
				(unsigned long long)lines->skipped);
		}
		*lines = (struct lines){.next = lines->next, .minute_ns = now};
	}
	while (lines->written < LINES_PER_MINUTE && lines->next < end &&
	       ctl_balance_trip(balance, lines->next, &trip)) {
		/* The offset makes each line new: ctl_complain would swallow a second opening. */
		ctl_complain("service '%s': the breaker of instance '%s' %s: %s (event %llu)",
			     trip.instance->service, trip.instance->id,
			     trip.is_open ? "opened" : "closed", trip.cause,
			     (unsigned long long)trip.offset);
		ctl_instance_drop(trip.instance);
		lines->written++;
		lines->next++;
	}
	if (lines->next < end) {
		lines->skipped += end - lines->next;
		lines->next = end;
	}
}

static void *tend(void *context)
{
	struct ctl_balance *balance = context;
	struct lines lines = {0};
	struct ctl_moment now;

	(void)pthread_setname_np(pthread_self(), "balance");
	(void)ctl_balance_trips_end(balance, &lines.next);
	while (ctl_thread_sleep(&balance->thread, QR_SECOND)) {
		(void)ctl_balance_lock(balance, &now);
		ctl_balance_unlock(balance);
		log_trips(balance, &lines, now.ns);
	}
	return NULL;
}

/* ---- calls ---- */

/* Make the pool if there is none, and fill it a step further. NULL: the service is unknown. */
static struct ctl_pool *open_pool(struct ctl_balance *balance, const struct ctl_registry *registry,
				  const char *name)
{
	struct ctl_pool *pool = find(balance, name);
	const struct ctl_registry_service *service;

	if (pool != NULL && pool->filled_to == NULL)
		return pool;
	service = ctl_registry_find(registry, name);
	if (service == NULL)
		return NULL;
	if (pool == NULL) {
		pool = ctl_pool_create(name, &balance->shared);
		enter(balance, pool);
	}
	fill(pool, service, FILL_AT_ONCE);
	if (!balance->thread.is_started) /* if it cannot start now, the next new pool tries again */
		(void)ctl_thread_start(&balance->thread, tend, balance);
	return pool;
}

enum ctl_pick ctl_balance_pick(struct ctl_balance *balance, struct ctl_balance_call *call)
{
	struct ctl_moment now;
	const struct ctl_registry *registry = ctl_balance_lock(balance, &now);
	struct ctl_pool *pool = call->own.pool;
	enum ctl_pick pick = CTL_PICK_NO_SERVICE;

	/* The first calls to a large service fill its pool, and let other threads in between. */
	while (call->own.pool == NULL) {
		pool = open_pool(balance, registry, call->service);
		if (pool == NULL || pool->filled_to == NULL)
			break;
		ctl_balance_unlock(balance);
		(void)nanosleep(&(struct timespec){.tv_nsec = 50000}, NULL);
		registry = ctl_balance_lock(balance, &now);
	}
	ctl_catalog_unlock(balance->catalog);
	if (pool != NULL)
		pick = ctl_pool_pick(pool, call, now.ns);
	unlock(balance);
	return pick;
}

void ctl_balance_report(struct ctl_balance *balance, struct ctl_balance_call *call,
			const struct ctl_balance_outcome *outcome)
{
	(void)pthread_mutex_lock(&balance->lock);
	ctl_pool_report(call, outcome, moment());
	unlock(balance);
}

void ctl_balance_end(struct ctl_balance *balance, struct ctl_balance_call *call)
{
	if (call->own.pool == NULL)
		return;
	(void)pthread_mutex_lock(&balance->lock);
	ctl_pool_end(call, moment());
	unlock(balance);
}

/* ---- life ---- */

enum qr_error ctl_balance_start(struct ctl_daemon *daemon)
{
	struct ctl_balance *balance = ctl_heap_take(1, sizeof(*balance));
	const struct dp_node_config *node = dp_config_node(daemon->config, daemon->node);

	balance->catalog = daemon->catalog;
	(void)pthread_mutex_init(&balance->lock, NULL);
	(void)pthread_cond_init(&balance->tripped, NULL);
	balance->shared.zone = node != NULL ? node->zone : "";
	qr_prng_init(&balance->shared.prng, ctl_clock_now() + daemon->node);
	/* Above all offsets of earlier starts, so a client that resumes learns of the restart. */
	balance->announced = ctl_clock_wall_ms() * 1000;
	balance->shared.trips.first = balance->announced;
	balance->shared.trips.end = balance->announced;
	daemon->balance = balance;
	return QR_OK;
}

void ctl_balance_stop(struct ctl_balance *balance)
{
	if (balance == NULL)
		return;
	ctl_thread_stop(&balance->thread);
	while (balance->pools != NULL)
		discard(balance, *(struct ctl_pool **)balance->pools);
	ctl_trips_fini(&balance->shared.trips);
	(void)pthread_cond_destroy(&balance->tripped);
	(void)pthread_mutex_destroy(&balance->lock);
	free(balance);
}

/*
 * The members of a pool, and where each one stands. Owns the members and their tracks.
 *
 * A member is in a lottery exactly if a call may go to it, and in a queue exactly if it passes its
 * check while its breaker is open. A member that has left is in neither, and lives until its last
 * call has ended.
 */
#include "control/daemon/services/balance/pool.h"

#include "consensus/base/assert.h"
#include "control/shared/base/compare.h"
#include "control/shared/base/heap.h"

#include <search.h>
#include <stdlib.h>
#include <string.h>

_Static_assert(CTL_INSTANCE_WEIGHT_MAX <= UINT16_MAX, "a ticket holds any weight");

static struct ctl_pool_member *find(const struct ctl_pool *pool, const char *id)
{
	struct ctl_pool_member **found = tfind(&id, &pool->tree, ctl_compare_strings);

	return found != NULL ? *found : NULL;
}

const struct ctl_pool_track *ctl_pool_track(const struct ctl_pool *pool, const char *id)
{
	const struct ctl_pool_member *member = find(pool, id);

	return member != NULL ? member->track : NULL;
}

/* ---- where a member stands ---- */

static void leave_queue(struct ctl_pool *pool, struct ctl_pool_track *track)
{
	if (track == NULL || track->queue == NULL)
		return;
	TAILQ_REMOVE(track->queue, track, in_queue);
	track->queue = NULL;
	pool->queued--;
}

void ctl_pool_requeue(struct ctl_pool *pool, struct ctl_pool_track *track, qr_ns now)
{
	leave_queue(pool, track);
	track->queue = &pool->queues[track->breaker.level];
	track->queued_ns = now;
	TAILQ_INSERT_TAIL(track->queue, track, in_queue);
	pool->queued++;
}

static bool is_open(const struct ctl_pool_member *member)
{
	return member->track != NULL && member->track->breaker.is_open;
}

static struct ctl_lottery *tier_of(struct ctl_pool *pool, const struct ctl_pool_member *member)
{
	const char *zone = pool->shared->zone;

	if (member->instance->health != CTL_INSTANCE_PASSING)
		return NULL;
	if (is_open(member) && !member->track->breaker.is_answering)
		return NULL;
	if (is_open(member))
		return &pool->tiers[CTL_TIER_LAST_RESORT];
	if (zone[0] == '\0' || strcmp(zone, member->instance->zone) == 0)
		return &pool->tiers[CTL_TIER_NEAR];
	return &pool->tiers[CTL_TIER_FAR];
}

void ctl_pool_place(struct ctl_pool *pool, struct ctl_pool_member *member, qr_ns now)
{
	struct ctl_lottery *tier = tier_of(pool, member);

	ctl_lottery_remove(&member->ticket);
	member->ticket.weight = (uint16_t)member->instance->weight;
	if (tier != NULL)
		ctl_lottery_add(tier, &member->ticket);
	if (!is_open(member) || member->instance->health != CTL_INSTANCE_PASSING) {
		leave_queue(pool, member->track);
	} else if (member->track->queue == NULL) {
		ctl_pool_requeue(pool, member->track, now);
	}
}

void ctl_pool_trip(struct ctl_pool *pool, const struct ctl_pool_member *member, const char *cause)
{
	const struct ctl_breaker *breaker = &member->track->breaker;

	if (breaker->is_open) {
		pool->ejected++;
		pool->ejections++;
	} else {
		pool->ejected--;
	}
	ctl_trips_add(&pool->shared->trips, member->instance, breaker->is_open, cause,
		      breaker->since.wall_ms);
}

/* The failures so far, and the tries in flight, no longer say anything about this member. */
static void forgive(struct ctl_pool *pool, struct ctl_pool_member *member, const char *cause,
		    struct ctl_moment now)
{
	if (member->track == NULL)
		return;
	member->track->breaker.level = 0;
	member->track->breaker.round++;
	if (ctl_breaker_succeed(&member->track->breaker, now))
		ctl_pool_trip(pool, member, cause);
}

/* ---- joining and leaving ---- */

static struct ctl_pool_member *join(struct ctl_pool *pool, const struct ctl_instance *instance)
{
	struct ctl_pool_member *member = ctl_heap_take(1, sizeof(*member));
	const void *node;

	member->id = instance->id;
	member->references = 1;
	node = tsearch(member, &pool->tree, ctl_compare_strings);
	QR_ASSERT(node != NULL);
	LIST_INSERT_HEAD(&pool->members, member, in_pool);
	return member;
}

static bool has_moved(const struct ctl_instance *old, const struct ctl_instance *new)
{
	return strcmp(old->address, new->address) != 0 || old->port != new->port ||
	       old->scheme != new->scheme;
}

void ctl_pool_put(struct ctl_pool *pool, const struct ctl_instance *instance, struct ctl_moment now)
{
	struct ctl_pool_member *member = find(pool, instance->id);
	const struct ctl_instance *old;

	if (member == NULL)
		member = join(pool, instance);
	old = member->instance;
	member->instance = ctl_instance_keep(instance);
	member->id = instance->id;
	member->is_stale = false;
	if (old != NULL && has_moved(old, instance)) {
		forgive(pool, member, "the instance has a new address", now);
	} else if (old != NULL && old->health != CTL_INSTANCE_PASSING &&
		   instance->health == CTL_INSTANCE_PASSING) {
		forgive(pool, member, "the instance passes its health check again", now);
	}
	ctl_pool_place(pool, member, now.ns);
	ctl_instance_drop(old);
}

void ctl_pool_member_drop(struct ctl_pool_member *member)
{
	if (--member->references > 0)
		return;
	free(member->track);
	free(member);
}

static void leave(struct ctl_pool *pool, struct ctl_pool_member *member, struct ctl_moment now)
{
	forgive(pool, member, "the instance left the registry", now);
	ctl_lottery_remove(&member->ticket);
	leave_queue(pool, member->track);
	if (member->track != NULL)
		TAILQ_REMOVE(&pool->tracks, member->track, in_pool);
	LIST_REMOVE(member, in_pool);
	(void)tdelete(member, &pool->tree, ctl_compare_strings);
	ctl_instance_drop(member->instance);
	member->instance = NULL;
	member->id = NULL;
	ctl_pool_member_drop(member);
}

void ctl_pool_remove(struct ctl_pool *pool, const char *id, struct ctl_moment now)
{
	struct ctl_pool_member *member = find(pool, id);

	if (member != NULL)
		leave(pool, member, now);
}

void ctl_pool_mark(struct ctl_pool *pool)
{
	for (struct ctl_pool_member *member = LIST_FIRST(&pool->members); member != NULL;
	     member = LIST_NEXT(member, in_pool))
		member->is_stale = true;
}

void ctl_pool_sweep(struct ctl_pool *pool, struct ctl_moment now)
{
	struct ctl_pool_member *next;

	for (struct ctl_pool_member *member = LIST_FIRST(&pool->members); member != NULL;
	     member = next) {
		next = LIST_NEXT(member, in_pool);
		if (member->is_stale)
			leave(pool, member, now);
	}
}

/* ---- the pool ---- */

struct ctl_pool *ctl_pool_create(const char *name, struct ctl_pool_shared *shared)
{
	struct ctl_pool *pool = ctl_heap_take(1, sizeof(*pool));

	pool->name = ctl_heap_print("%s", name);
	pool->shared = shared;
	pool->references = 1;
	TAILQ_INIT(&pool->tracks);
	for (unsigned level = 0; level < CTL_BREAKER_LEVELS; level++)
		TAILQ_INIT(&pool->queues[level]);
	return pool;
}

void ctl_pool_drop(struct ctl_pool *pool)
{
	if (--pool->references > 0)
		return;
	QR_ASSERT(LIST_EMPTY(&pool->members));
	free(pool->filled_to);
	free(pool->name);
	free(pool);
}

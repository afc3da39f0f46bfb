/*
 * Choosing and copying what a report shows. Owns nothing between calls.
 *
 * A first pass ranks all services and keeps the names of the first ones. A second pass copies those
 * services, each under the lock at once, so the figures of one service agree with each other.
 */
#include "control/daemon/services/monitor/survey.h"

#include "control/shared/base/heap.h"

#include <stdlib.h>
#include <string.h>

#define AT_ONCE 256

enum rank { RANK_DOWN, RANK_DEGRADED, RANK_CALLED, RANK_OTHER, RANKS };

struct entry {
	char name[CTL_SERVICE_NAME_MAX + 1];
	enum rank rank;
};

static enum ctl_condition condition_of(const struct ctl_registry_service *service,
				       const struct ctl_pool *pool, qr_ns now)
{
	struct ctl_recent recent =
		pool != NULL ? ctl_usage_recent(&pool->usage, now) : (struct ctl_recent){0};
	uint32_t usable = service->counts[CTL_INSTANCE_PASSING] - (pool != NULL ? pool->queued : 0);

	if (service->counts[CTL_INSTANCE_ANY] == 0 && recent.errors == 0)
		return CTL_CONDITION_EMPTY;
	if (usable == 0)
		return CTL_CONDITION_DOWN;
	if (usable < service->counts[CTL_INSTANCE_ANY] ||
	    (recent.errors > 0 && recent.errors * CTL_SURVEY_CALLS_PER_ERROR >= recent.requests))
		return CTL_CONDITION_DEGRADED;
	return CTL_CONDITION_OK;
}

/* ---- the instances of one service ---- */

struct gathering {
	struct ctl_service_sight *sight;
	const struct ctl_pool *pool; /* or NULL */
	uint32_t room;
};

static bool has_room(const struct gathering *gathering)
{
	return gathering->sight->instance_count < gathering->room;
}

static void gather(struct gathering *gathering, const struct ctl_instance *instance,
		   const struct ctl_pool_track *track)
{
	struct ctl_service_sight *service = gathering->sight;
	struct ctl_instance_sight *sight = &service->instances[service->instance_count++];

	*sight = (struct ctl_instance_sight){.instance = ctl_instance_keep(instance)};
	if (track != NULL) {
		sight->is_called = true;
		sight->usage = track->usage;
		sight->breaker = track->breaker;
	}
	sight->is_failing = instance->health != CTL_INSTANCE_PASSING || sight->breaker.is_open ||
			    ctl_usage_recent(&sight->usage, service->now.ns).errors > 0;
}

/* Of the registry's instances: the critical ones, and the passing ones that got no call. */
static bool gather_listed(const struct ctl_instance *instance, void *context)
{
	struct gathering *gathering = context;
	const struct ctl_pool_track *track =
		gathering->pool != NULL ? ctl_pool_track(gathering->pool, instance->id) : NULL;

	if (has_room(gathering) && (instance->health != CTL_INSTANCE_PASSING || track == NULL))
		gather(gathering, instance, track);
	return has_room(gathering);
}

static void gather_ejected(struct gathering *gathering)
{
	for (unsigned level = CTL_BREAKER_LEVELS; level-- > 0;) {
		for (const struct ctl_pool_track *track =
			     TAILQ_FIRST(&gathering->pool->queues[level]);
		     track != NULL && has_room(gathering); track = TAILQ_NEXT(track, in_queue))
			gather(gathering, track->member->instance, track);
	}
}

/* What this steps over was gathered before, so the room bounds that too. */
static void gather_called(struct gathering *gathering, enum ctl_survey_depth depth)
{
	for (const struct ctl_pool_track *track = TAILQ_FIRST(&gathering->pool->tracks);
	     track != NULL && has_room(gathering); track = TAILQ_NEXT(track, in_pool)) {
		const struct ctl_instance *instance = track->member->instance;

		if (depth == CTL_SURVEY_FAILING &&
		    ctl_usage_recent(&track->usage, gathering->sight->now.ns).errors == 0)
			return;
		if (instance->health == CTL_INSTANCE_PASSING && !track->breaker.is_open)
			gather(gathering, instance, track);
	}
}

static void gather_instances(struct gathering *gathering,
			     const struct ctl_registry_service *service,
			     enum ctl_survey_depth depth)
{
	if (gathering->room > service->counts[CTL_INSTANCE_ANY])
		gathering->room = service->counts[CTL_INSTANCE_ANY];
	if (gathering->room == 0)
		return;
	gathering->sight->instances =
		ctl_heap_resize(NULL, gathering->room, sizeof(struct ctl_instance_sight));
	if (gathering->pool != NULL)
		gather_ejected(gathering);
	(void)ctl_registry_walk(service, CTL_INSTANCE_CRITICAL, NULL, gather_listed, gathering);
	if (gathering->pool != NULL)
		gather_called(gathering, depth);
	if (depth == CTL_SURVEY_ALL) {
		(void)ctl_registry_walk(service, CTL_INSTANCE_PASSING, NULL, gather_listed,
					gathering);
	}
}

static int failing_first(const void *left, const void *right)
{
	const struct ctl_instance_sight *a = left;
	const struct ctl_instance_sight *b = right;

	if (a->is_failing != b->is_failing)
		return a->is_failing ? -1 : 1;
	return strcmp(a->instance->id, b->instance->id);
}

/* ---- one service ---- */

static void copy_pool(const struct ctl_pool *pool, struct ctl_service_sight *sight)
{
	sight->is_called = true;
	sight->usable -= pool->queued;
	sight->ejected = pool->ejected;
	sight->ejections = pool->ejections;
	sight->retries = pool->retries;
	sight->retries_denied = pool->retries_denied;
	sight->usage = pool->usage;
	memcpy(sight->latency, pool->latency, sizeof(sight->latency));
}

/* @param sight  zeros. @return false: there is no such service. */
static bool look(struct ctl_balance *balance, const char *name, enum ctl_survey_depth depth,
		 uint32_t room, struct ctl_service_sight *sight)
{
	const struct ctl_registry *registry = ctl_balance_lock(balance, &sight->now);
	const struct ctl_registry_service *service = ctl_registry_find(registry, name);
	struct gathering gathering = {sight, ctl_balance_pool(balance, name), room};

	if (service != NULL) {
		memcpy(sight->name, service->name, strlen(service->name) + 1);
		sight->condition = condition_of(service, gathering.pool, sight->now.ns);
		sight->passing = service->counts[CTL_INSTANCE_PASSING];
		sight->critical = service->counts[CTL_INSTANCE_CRITICAL];
		sight->usable = sight->passing;
		if (gathering.pool != NULL)
			copy_pool(gathering.pool, sight);
		gather_instances(&gathering, service, depth);
	}
	ctl_balance_unlock(balance);
	if (sight->instance_count > 1) {
		qsort(sight->instances, sight->instance_count, sizeof(*sight->instances),
		      failing_first);
	}
	return service != NULL;
}

/* ---- all services ---- */

static enum rank rank_of(enum ctl_condition condition, bool is_called)
{
	if (condition >= CTL_CONDITION_DEGRADED)
		return condition == CTL_CONDITION_DOWN ? RANK_DOWN : RANK_DEGRADED;
	return is_called ? RANK_CALLED : RANK_OTHER;
}

/* @return how many follow the name `after`, AT_ONCE at most. */
static uint32_t rank_some(struct ctl_balance *balance, const char *after, struct entry *ret_entries)
{
	struct ctl_moment now;
	const struct ctl_registry *registry = ctl_balance_lock(balance, &now);
	uint32_t first = ctl_registry_after(registry, after);
	uint32_t count = 0;

	for (; count < AT_ONCE; count++) {
		const struct ctl_registry_service *service =
			ctl_registry_at(registry, first + count);
		const struct ctl_pool *pool;

		if (service == NULL)
			break;
		pool = ctl_balance_pool(balance, service->name);
		memcpy(ret_entries[count].name, service->name, strlen(service->name) + 1);
		ret_entries[count].rank =
			rank_of(condition_of(service, pool, now.ns), pool != NULL);
	}
	ctl_balance_unlock(balance);
	return count;
}

struct ranking {
	struct entry *entries[RANKS]; /* the first `services_max` of each rank */
	uint32_t counts[RANKS];	      /* of all of each rank */
};

static void rank_all(struct ctl_balance *balance, const struct ctl_survey_scope *scope,
		     struct ranking *ranking)
{
	struct entry *some = ctl_heap_resize(NULL, AT_ONCE, sizeof(*some));
	bool may_read_all = scope->may_read(scope->context, "*");
	struct entry last = {0};
	uint32_t count;

	do {
		count = rank_some(balance, last.name, some);
		for (uint32_t i = 0; i < count; i++) {
			enum rank rank = some[i].rank;

			if (!may_read_all && !scope->may_read(scope->context, some[i].name))
				continue;
			if (ranking->counts[rank] < scope->services_max)
				ranking->entries[rank][ranking->counts[rank]] = some[i];
			ranking->counts[rank]++;
		}
		if (count > 0)
			last = some[count - 1];
	} while (count == AT_ONCE);
	free(some);
}

/* @param room  for instances, in all services that are still to come. */
static void add(struct ctl_survey *survey, struct ctl_balance *balance,
		const struct ctl_survey_scope *scope, const char *name, uint32_t *room)
{
	struct ctl_service_sight *sight = &survey->services[survey->count];

	*sight = (struct ctl_service_sight){0};
	if (!look(balance, name, scope->depth,
		  *room < scope->instances_max ? *room : scope->instances_max, sight))
		return;
	*room -= sight->instance_count;
	survey->count++;
}

struct ctl_survey ctl_survey_take(struct ctl_balance *balance, const struct ctl_survey_scope *scope)
{
	struct ctl_survey survey = {
		.services = ctl_heap_resize(NULL, scope->services_max, sizeof(*survey.services)),
	};
	struct ranking ranking = {0};
	uint32_t room = scope->all_instances_max;

	if (scope->service != NULL) {
		add(&survey, balance, scope, scope->service, &room);
		survey.total = survey.count;
		survey.failing =
			survey.count > 0 && survey.services[0].condition >= CTL_CONDITION_DEGRADED;
		return survey;
	}
	for (unsigned rank = 0; rank < RANKS; rank++) {
		ranking.entries[rank] =
			ctl_heap_resize(NULL, scope->services_max, sizeof(struct entry));
	}
	rank_all(balance, scope, &ranking);
	survey.failing = ranking.counts[RANK_DOWN] + ranking.counts[RANK_DEGRADED];
	for (unsigned rank = 0; rank < RANKS; rank++) {
		for (uint32_t i = 0; i < ranking.counts[rank] && i < scope->services_max &&
				     survey.count < scope->services_max;
		     i++)
			add(&survey, balance, scope, ranking.entries[rank][i].name, &room);
		survey.total += ranking.counts[rank];
		free(ranking.entries[rank]);
	}
	return survey;
}

void ctl_survey_fini(struct ctl_survey *survey)
{
	for (uint32_t s = 0; s < survey->count; s++) {
		for (uint32_t i = 0; i < survey->services[s].instance_count; i++)
			ctl_instance_drop(survey->services[s].instances[i].instance);
		free(survey->services[s].instances);
	}
	free(survey->services);
	*survey = (struct ctl_survey){0};
}

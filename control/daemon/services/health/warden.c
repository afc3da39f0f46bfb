/*
 * Owns the warden, and keeps a track for each instance that has a check. Every daemon tracks all of
 * them, so it can take any over.
 *
 * A review compares a track with the registry and finds what the instance needs next. It assumes
 * nothing about earlier reports: what a lost report would have done is found again. A crash loses
 * only times, and the next process starts every wait anew.
 *
 * An interruption is a time in which the daemon did not run or had no contact with the log. Clients
 * may then have tried to renew in vain, and probes may have failed for the daemon's own reasons, so
 * every wait counts from its end (`resumed`) at the earliest.
 */
#include "control/daemon/services/health/internal.h"

#include <stdlib.h>

#include "control/shared/base/heap.h"

#define REVIEWS_MAX 1000 /* in a turn: the caller holds the registry's lock */

struct ctl_warden *ctl_warden_create(qr_node node, uint64_t seed)
{
	struct ctl_warden *warden = ctl_heap_take(1, sizeof(*warden));

	warden->node = node;
	qr_prng_init(&warden->prng, seed);
	TAILQ_INIT(&warden->news);
	TAILQ_INIT(&warden->quick);
	TAILQ_INIT(&warden->slow);
	return warden;
}

void ctl_warden_destroy(struct ctl_warden *warden)
{
	if (warden == NULL)
		return;
	ctl_tracks_clear(&warden->tracks);
	free(warden);
}

/* ---- tracks ---- */

static void set_mine(struct ctl_warden *warden, struct ctl_track *track, bool is_mine)
{
	uint64_t *count = track->instance->check.kind == CTL_CHECK_TTL ? &warden->figures.leases
								       : &warden->figures.checks;

	*count = *count - track->is_mine + is_mine;
	track->is_mine = is_mine;
}

static void update(struct ctl_warden *warden, struct ctl_track *track,
		   const struct ctl_instance *instance)
{
	const struct ctl_instance *old = track->instance;
	bool is_new = old->registered != instance->registered;

	if (old == instance)
		return;
	if (is_new) {
		set_mine(warden, track, false);
		free(track->notes.cause);
		track->notes = (struct ctl_track_notes){.begun = warden->at.now};
	}
	if (is_new || old->health != instance->health || old->since_ms != instance->since_ms)
		track->since = warden->at.now;
	track->instance = ctl_instance_keep(instance);
	ctl_instance_drop(old);
}

struct ctl_track *ctl_warden_track(struct ctl_warden *warden, const struct ctl_instance *instance)
{
	struct ctl_track *track = ctl_tracks_find(&warden->tracks, instance);

	if (track == NULL) {
		track = ctl_tracks_add(&warden->tracks, instance);
		track->notes.begun = track->since = warden->at.now;
	}
	update(warden, track, instance);
	return track;
}

bool ctl_warden_is_assigned(const struct ctl_warden *warden, const struct ctl_track *track)
{
	return ctl_instance_assigned(track->instance, warden->daemons.live) == warden->node;
}

struct ctl_wish ctl_warden_removal(const struct ctl_warden *warden, const struct ctl_track *track)
{
	const struct ctl_instance *instance = track->instance;

	if (instance->health != CTL_INSTANCE_CRITICAL || instance->remove_after_ms == 0 ||
	    !ctl_warden_is_assigned(warden, track))
		return (struct ctl_wish){.due = CTL_WARDEN_NEVER};
	return (struct ctl_wish){.kind = CTL_WISH_REMOVAL,
				 .due = track->since + instance->remove_after_ms * QR_MS};
}

static struct ctl_track_queue *queue_for(struct ctl_warden *warden, const struct ctl_track *track,
					 enum ctl_wish_kind kind)
{
	if (kind == CTL_WISH_NONE)
		return NULL;
	if (kind == CTL_WISH_PROBE)
		return track->notes.is_slow ? &warden->slow : &warden->quick;
	return &warden->news;
}

bool ctl_warden_review(struct ctl_warden *warden, struct ctl_track *track,
		       struct ctl_wish *ret_wish)
{
	const struct ctl_instance *instance = ctl_registry_instance(
		warden->at.registry, track->instance->service, track->instance->id);
	struct ctl_wish wish;

	if (instance == NULL || instance->check.kind == CTL_CHECK_NONE) {
		set_mine(warden, track, false);
		ctl_tracks_remove(&warden->tracks, track);
		return false;
	}
	update(warden, track, instance);
	if (instance->check.kind == CTL_CHECK_TTL) {
		set_mine(warden, track, qr_nodes_has(instance->holders, warden->node));
		wish = ctl_leases_wish(warden, track);
	} else {
		set_mine(warden, track, ctl_warden_is_assigned(warden, track));
		wish = ctl_checks_wish(warden, track);
	}
	if (wish.due > warden->at.now)
		wish.kind = CTL_WISH_NONE;
	ctl_track_enqueue(track, queue_for(warden, track, wish.kind));
	ctl_tracks_schedule(&warden->tracks, track,
			    wish.kind == CTL_WISH_NONE ? wish.due : CTL_WARDEN_NEVER);
	*ret_wish = wish;
	return true;
}

/* ---- following the registry ---- */

/* The review will look up the newest version; this one may be older, or removed. */
static bool notice(const struct ctl_instance *instance, void *context)
{
	struct ctl_warden *warden = context;
	struct ctl_track *track = ctl_tracks_find(&warden->tracks, instance);

	if (track != NULL) {
		ctl_tracks_schedule(&warden->tracks, track, 0);
	} else if (instance->check.kind != CTL_CHECK_NONE) {
		(void)ctl_warden_track(warden, instance);
	}
	return true;
}

/* Each deleted service costs a pass over all tracks, so several share one that wakes them all. */
static void follow_changes(struct ctl_warden *warden)
{
	const struct ctl_registry *registry = warden->at.registry;
	uint64_t newest = ctl_registry_index(registry);
	const char *deleted = NULL;
	unsigned deletions = 0;

	while (warden->index < newest) {
		const struct ctl_registry_change *change =
			ctl_registry_change(registry, ++warden->index);

		if (change == NULL) { /* the ring has moved on */
			ctl_tracks_wake(&warden->tracks, NULL);
			(void)ctl_registry_walk_all(registry, notice, warden);
			warden->index = newest;
		} else if (change->instance == NULL) {
			deleted = change->service;
			deletions++;
		} else {
			(void)notice(change->instance, warden);
		}
	}
	if (deletions > 0)
		ctl_tracks_wake(&warden->tracks, deletions == 1 ? deleted : NULL);
}

/* The log was lost and made anew: its numbers start again. */
static void forget(struct ctl_warden *warden)
{
	ctl_tracks_clear(&warden->tracks);
	warden->figures.leases = warden->figures.checks = 0;
	warden->index = warden->first_fence = warden->fence = 0;
	warden->resumed = warden->at.now;
}

bool ctl_warden_is_in_touch(const struct ctl_warden *warden)
{
	return warden->at.confirmed != 0 &&
	       warden->at.confirmed + CTL_WARDEN_FRESH > warden->at.now;
}

void ctl_warden_excuse(struct ctl_warden *warden, qr_ns now)
{
	warden->resumed = now;
}

void ctl_warden_follow(struct ctl_warden *warden, const struct ctl_warden_moment *moment)
{
	const struct ctl_registry_daemons *daemons = ctl_registry_daemons(moment->registry);
	bool was_in_touch = ctl_warden_is_in_touch(warden);

	warden->at = *moment;
	if (ctl_registry_later(moment->registry) != 0)
		warden->at.confirmed = 0; /* it skipped records, so its registry is wrong */
	if (!was_in_touch || !ctl_warden_is_in_touch(warden) ||
	    moment->now - warden->turned > CTL_WARDEN_STALL)
		warden->resumed = moment->now;

	if (ctl_registry_index(moment->registry) < warden->index ||
	    daemons->reports[warden->node] < warden->daemons.reports[warden->node])
		forget(warden);
	if (warden->first_fence == 0 && ctl_warden_is_in_touch(warden))
		warden->fence = warden->first_fence = daemons->reports[warden->node] + 1;
	/* An earlier process may have left a hold, which the ring does not show. */
	if (daemons->roster != warden->daemons.roster ||
	    (warden->daemons.reports[warden->node] < warden->first_fence &&
	     daemons->reports[warden->node] >= warden->first_fence))
		ctl_tracks_wake(&warden->tracks, NULL);
	ctl_peers_follow(warden, daemons);
	warden->daemons = *daemons;
	follow_changes(warden);
}

qr_ns ctl_warden_turn(struct ctl_warden *warden, const struct ctl_warden_moment *moment)
{
	struct ctl_tracks *tracks = &warden->tracks;
	qr_ns tick = moment->now + CTL_WARDEN_TICK;
	struct ctl_wish wish;

	ctl_warden_follow(warden, moment);
	warden->turned = moment->now;
	if (!ctl_warden_is_in_touch(warden))
		return ctl_registry_index(moment->registry) > 0 ? tick : CTL_WARDEN_NEVER;
	for (unsigned i = 0; i < REVIEWS_MAX; i++) {
		if (tracks->count == 0 || tracks->heap[0]->due > moment->now)
			break;
		(void)ctl_warden_review(warden, tracks->heap[0], &wish);
	}
	if (tracks->count == 0)
		return CTL_WARDEN_NEVER;
	return tracks->heap[0]->due < tick ? tracks->heap[0]->due : tick;
}

/* ---- figures ---- */

static qr_ns delay_of(const struct ctl_track_queue *queue, qr_ns now)
{
	const struct ctl_track *first = TAILQ_FIRST(queue);

	return first != NULL && first->notes.check_at != 0 ? now - first->notes.check_at : 0;
}

void ctl_warden_count(const struct ctl_warden *warden, qr_ns now,
		      struct ctl_health_figures *figures)
{
	figures->checks_passed = warden->figures.checks_passed;
	figures->checks_failed = warden->figures.checks_failed;
	figures->doubts = warden->figures.doubts;
	figures->leases = warden->figures.leases;
	figures->checks = warden->figures.checks;
	figures->checks_running = warden->figures.checks_running;
	figures->check_delay_ms =
		qr_later(delay_of(&warden->quick, now), delay_of(&warden->slow, now)) / QR_MS;
	figures->live_daemons = qr_nodes_count(warden->daemons.live);
}

/*
 * The rules for instances with an HTTP or TCP check. The assigned daemon probes an instance once an
 * interval, give or take a tenth, and reports when a streak of results contradicts the registry.
 */
#include "control/daemon/services/health/internal.h"

#include <stdlib.h>
#include <string.h>

#include "control/shared/base/heap.h"

#define FIRST_SPREAD (100 * QR_MS) /* a new instance is of no use until its first check */
#define AGAIN (1000 * QR_MS)

static qr_ns interval_of(const struct ctl_track *track)
{
	return track->instance->check.interval_ms * QR_MS;
}

/* A result was of no use. With a long interval, the instance should not wait for all of it. */
static void check_soon(struct ctl_track_notes *notes, qr_ns from)
{
	notes->check_at = qr_earlier(notes->check_at, from + AGAIN);
}

static bool was_judged(const struct ctl_instance *instance)
{
	return instance->health == CTL_INSTANCE_PASSING || instance->index != instance->registered;
}

/* A new cause also needs a streak, so an instance that fails in changing ways writes nothing. */
static bool needs_verdict(const struct ctl_track *track)
{
	const struct ctl_instance *instance = track->instance;
	const struct ctl_track_notes *notes = &track->notes;

	if (instance->health == CTL_INSTANCE_PASSING)
		return notes->failures >= instance->check.failures;
	if (notes->failures == 0)
		return notes->passes >= instance->check.passes;
	return !was_judged(instance) || (notes->repeats >= instance->check.failures &&
					 strcmp(notes->cause, instance->cause) != 0);
}

struct ctl_wish ctl_checks_wish(struct ctl_warden *warden, struct ctl_track *track)
{
	struct ctl_track_notes *notes = &track->notes;
	struct ctl_wish removal = ctl_warden_removal(warden, track);
	bool is_current = notes->checked > warden->resumed;

	if (!track->is_mine) {
		notes->check_at = 0;
		notes->passes = notes->failures = notes->repeats = 0;
		return (struct ctl_wish){.due = CTL_WARDEN_NEVER};
	}
	if (notes->check_at == 0) {
		qr_ns spread = was_judged(track->instance) ? interval_of(track) : FIRST_SPREAD;

		notes->check_at = warden->at.now + qr_prng_below(&warden->prng, spread);
	}
	if (needs_verdict(track)) {
		if (is_current)
			return (struct ctl_wish){.kind = CTL_WISH_VERDICT};
		check_soon(notes, warden->at.now);
	}
	if (notes->is_probing)
		return (struct ctl_wish){.due = CTL_WARDEN_NEVER};
	if (is_current && notes->failures > 0 &&
	    removal.due <= qr_later(notes->check_at, warden->at.now))
		return removal;
	return (struct ctl_wish){.kind = CTL_WISH_PROBE, .due = notes->check_at};
}

bool ctl_warden_probe(struct ctl_warden *warden, qr_ns now, enum ctl_probe_room room,
		      struct ctl_probe *ret_probe)
{
	struct ctl_track *track = room >= CTL_PROBE_ROOM_QUICK ? TAILQ_FIRST(&warden->quick) : NULL;
	qr_ns interval;

	if (!ctl_warden_is_in_touch(warden))
		return false;
	if (ctl_peers_probe(warden, now, ret_probe))
		return true;
	if (track == NULL && room == CTL_PROBE_ROOM_ALL)
		track = TAILQ_FIRST(&warden->slow);
	if (track == NULL)
		return false;
	ctl_track_enqueue(track, NULL);
	interval = interval_of(track);
	track->notes.check_at =
		now + interval - interval / 10 + qr_prng_below(&warden->prng, interval / 5);
	track->notes.is_probing = true;
	warden->figures.checks_running++;
	*ret_probe = (struct ctl_probe){
		.instance = ctl_instance_keep(track->instance),
		.is_slow = track->notes.is_slow,
		.started = now,
		.timeout = track->instance->check.timeout_ms * QR_MS,
	};
	return true;
}

static void note(struct ctl_track_notes *notes, const struct ctl_probe_result *result)
{
	notes->is_slow = result->outcome == CTL_PROBE_TIMED_OUT;
	if (result->outcome == CTL_PROBE_PASSED) {
		notes->passes += notes->passes < UINT32_MAX;
		notes->failures = notes->repeats = 0;
		return;
	}
	if (notes->cause == NULL || strcmp(notes->cause, result->cause) != 0) {
		ctl_heap_set(&notes->cause, "%s", result->cause);
		notes->repeats = 0;
	}
	notes->passes = 0;
	notes->failures += notes->failures < UINT32_MAX;
	notes->repeats += notes->repeats < UINT32_MAX;
}

void ctl_warden_probed(struct ctl_warden *warden, qr_ns now, const struct ctl_probe *probe,
		       const struct ctl_probe_result *result)
{
	bool was_interrupted =
		probe->started < warden->resumed || now - warden->turned > CTL_WARDEN_STALL;
	enum ctl_probe_outcome outcome = was_interrupted && result->outcome != CTL_PROBE_PASSED
						 ? CTL_PROBE_VOID
						 : result->outcome;
	struct ctl_track *track;

	if (probe->instance == NULL) {
		ctl_peers_probed(warden, probe->peer, outcome);
		return;
	}
	warden->figures.checks_running--;
	track = ctl_tracks_find(&warden->tracks, probe->instance);
	if (track != NULL && track->instance->registered == probe->instance->registered) {
		track->notes.is_probing = false;
		ctl_tracks_schedule(&warden->tracks, track, 0);
		if (outcome == CTL_PROBE_VOID) {
			check_soon(&track->notes, now);
		} else {
			warden->figures.checks_passed += outcome == CTL_PROBE_PASSED;
			warden->figures.checks_failed += outcome != CTL_PROBE_PASSED;
			track->notes.checked = now;
			note(&track->notes, result);
		}
	}
	ctl_instance_drop(probe->instance);
}

/*
 * The rules for instances with a TTL. The log knows only which daemons hold a lease; each holder
 * remembers when it last heard a renewal. An instance passes as long as it has a holder.
 *
 * A holder accepts a renewal from memory only if nothing can end its hold within the next TTL:
 *  - No lapse of its own is on its way. The registry accepts one report for each value of `after`,
 *    so an old report is dead once the count of accepted reports has passed its fence.
 *  - It was live at most CTL_WARDEN_FRESH ago. The daemon that ends the holds of a dead one adds
 *    that time to its wait.
 */
#include "control/daemon/services/health/internal.h"

#include <string.h>

static qr_ns ttl_of(const struct ctl_track *track)
{
	return track->instance->check.ttl_ms * QR_MS;
}

static bool is_settled(const struct ctl_warden *warden, const struct ctl_track *track)
{
	uint64_t reports = warden->daemons.reports[warden->node];

	return reports >= warden->first_fence && reports >= track->notes.fence;
}

static bool holds(const struct ctl_warden *warden, const struct ctl_track *track)
{
	return qr_nodes_has(track->instance->holders & warden->daemons.live, warden->node) &&
	       is_settled(warden, track);
}

/*
 * A client whose renewal failed gets a fresh TTL after an interruption. The cap lets a long TTL end
 * on a daemon that stalls now and then.
 */
static qr_ns after_grace(const struct ctl_warden *warden, const struct ctl_track *track, qr_ns due)
{
	qr_ns grace = ttl_of(track) < CTL_WARDEN_GRACE ? ttl_of(track) : CTL_WARDEN_GRACE;

	return qr_later(due, warden->resumed + grace + CTL_WARDEN_SLACK);
}

/* Of the holds that this daemon must end, take the one that ends first. */
static void consider_lapse(const struct ctl_warden *warden, const struct ctl_track *track,
			   qr_node holder, qr_ns heard, struct ctl_wish *wish)
{
	qr_ns from = qr_later(heard, track->notes.begun);
	qr_ns due = after_grace(warden, track, from + ttl_of(track) + CTL_WARDEN_SLACK);

	if (due < wish->due)
		*wish = (struct ctl_wish){.kind = CTL_WISH_LAPSE, .due = due, .holder = holder};
}

struct ctl_wish ctl_leases_wish(const struct ctl_warden *warden, const struct ctl_track *track)
{
	const struct ctl_instance *instance = track->instance;
	qr_nodes dead = instance->holders & ~warden->daemons.live;
	struct ctl_wish wish = ctl_warden_removal(warden, track);
	qr_ns renewed = track->notes.renewed;

	if (renewed != 0 && warden->at.now < renewed + ttl_of(track) && !holds(warden, track))
		return (struct ctl_wish){.kind = CTL_WISH_HOLD};
	if (warden->daemons.reports[warden->node] < track->notes.fence)
		return (struct ctl_wish){.due = warden->at.now + CTL_WARDEN_TICK};
	if (instance->health == CTL_INSTANCE_CRITICAL) {
		wish.due = after_grace(warden, track, wish.due);
		return wish;
	}
	if (qr_nodes_has(instance->holders, warden->node))
		consider_lapse(warden, track, warden->node, renewed, &wish);
	if ((instance->holders != 0 && dead == 0) || !ctl_warden_is_assigned(warden, track))
		return wish;
	if (instance->holders == 0)
		consider_lapse(warden, track, 0, 0, &wish);
	while (dead != 0) {
		qr_node holder = qr_nodes_take(&dead);

		consider_lapse(warden, track, holder,
			       warden->peers[holder].last_live + CTL_WARDEN_FRESH, &wish);
	}
	return wish;
}

static enum ctl_renewal_outcome renew(struct ctl_warden *warden, const char *subject,
				      const struct ctl_instance *instance)
{
	struct ctl_track *track;

	if (instance == NULL)
		return CTL_RENEWAL_NOT_FOUND;
	if (strcmp(instance->owner, subject) != 0)
		return CTL_RENEWAL_NOT_OWNER;
	if (instance->check.kind != CTL_CHECK_TTL)
		return CTL_RENEWAL_NO_TTL;
	track = ctl_warden_track(warden, instance);
	track->notes.renewed = warden->at.now;
	if (ctl_warden_is_in_touch(warden) && holds(warden, track))
		return CTL_RENEWAL_OK;
	ctl_track_enqueue(track, &warden->news);
	return CTL_RENEWAL_UNSURE;
}

void ctl_warden_renew(struct ctl_warden *warden, const struct ctl_warden_moment *moment,
		      const char *subject, struct ctl_renewal *renewal)
{
	const struct ctl_instance *instance =
		ctl_registry_instance(moment->registry, renewal->service, renewal->id);

	ctl_warden_follow(warden, moment);
	renewal->outcome = renew(warden, subject, instance);
	renewal->ttl_ms = renewal->outcome == CTL_RENEWAL_OK ? instance->check.ttl_ms : 0;
}

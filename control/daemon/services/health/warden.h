/*
 * The decisions of one daemon about health. Time, the registry, renewals and the results of probes
 * go in; reports for the log and probes come out. No I/O, no clock, no lock: one thread at a time.
 *
 * What it promises, with the figures below:
 *  - An instance passes for one TTL after each accepted renewal, whatever daemons and records do.
 *  - A silent instance is critical one TTL and CTL_WARDEN_SLACK after its last renewal, if its
 *    holders run. If one has died, the wait starts again when the others declare it down.
 *  - While no health changes and clients keep to their daemons, there is nothing to report.
 */
#ifndef CTL_SERVICES_HEALTH_WARDEN_H
#define CTL_SERVICES_HEALTH_WARDEN_H

#include "control/daemon/services/health/health.h"
#include "control/daemon/services/health/probe.h"
#include "control/shared/registry/registry.h"

#define CTL_WARDEN_NEVER UINT64_MAX
#define CTL_WARDEN_TICK (100 * QR_MS)	 /* between turns, at most */
#define CTL_WARDEN_STALL (400 * QR_MS)	 /* without a turn: the daemon was held up */
#define CTL_WARDEN_SLACK (500 * QR_MS)	 /* hides the stalls that are too short to notice */
#define CTL_WARDEN_FRESH (2000 * QR_MS)	 /* an older registry: out of touch with the log */
#define CTL_WARDEN_ANSWER (2000 * QR_MS) /* for a doubted daemon to report */
#define CTL_WARDEN_GRACE (60000 * QR_MS) /* after an interruption, or one TTL if less */

struct ctl_warden;

struct ctl_warden_moment {
	const struct ctl_registry *registry;
	qr_ns now;	 /* never less than in the call before */
	qr_ns confirmed; /* the registry has all that was committed then; 0: never */
};

struct ctl_warden *ctl_warden_create(qr_node node, uint64_t seed);
void ctl_warden_destroy(struct ctl_warden *warden);

/** Take in what the registry has applied. Every call with a moment does this first. */
void ctl_warden_follow(struct ctl_warden *warden, const struct ctl_warden_moment *moment);
/**
 * Do a bounded part of what is due. Also call it when records were applied.
 * @return when the next turn is due; CTL_WARDEN_NEVER: no instance has a check.
 */
qr_ns ctl_warden_turn(struct ctl_warden *warden, const struct ctl_warden_moment *moment);
/** The log was slow or unavailable until now, so clients may have been unable to renew. */
void ctl_warden_excuse(struct ctl_warden *warden, qr_ns now);

/** Sets the outcome. After CTL_RENEWAL_UNSURE, ask again when the next report has been applied. */
void ctl_warden_renew(struct ctl_warden *warden, const struct ctl_warden_moment *moment,
		      const char *subject, struct ctl_renewal *renewal);

/** Whether there may be something to report. */
bool ctl_warden_has_news(const struct ctl_warden *warden);
/**
 * The `args` of a CTL_RECORD_REPORT, a new reference; NULL: there is nothing after all. Catch up
 * with the log first. The warden reads the outcome from the registry, so the record may be lost,
 * late or repeated.
 */
json_t *ctl_warden_report(struct ctl_warden *warden, const struct ctl_warden_moment *moment);

/**
 * The next probe to start. Each must come back through ctl_warden_probed.
 * @param room  which kinds the caller can take. False: no such probe is due.
 */
bool ctl_warden_probe(struct ctl_warden *warden, qr_ns now, enum ctl_probe_room room,
		      struct ctl_probe *ret_probe);
/** Drops the probe's reference to its instance. */
void ctl_warden_probed(struct ctl_warden *warden, qr_ns now, const struct ctl_probe *probe,
		       const struct ctl_probe_result *result);

/** Sets the figures about checks, leases and daemons, and leaves the others. */
void ctl_warden_count(const struct ctl_warden *warden, qr_ns now,
		      struct ctl_health_figures *figures);

#endif

/*
 * The health of instances, as one daemon judges it: it takes renewals, checks its share of the
 * instances, and takes over the share of a dead daemon. Only changes of health reach the log.
 *
 * Context: any thread, without the catalog's lock.
 */
#ifndef CTL_SERVICES_HEALTH_HEALTH_H
#define CTL_SERVICES_HEALTH_HEALTH_H

#include "consensus/base/error.h"
#include "consensus/base/types.h"

#include <stddef.h>

#define CTL_HEALTH_RENEWALS_MAX 1000 /* in one call */

struct ctl_daemon;
struct ctl_health;

enum ctl_renewal_outcome {
	CTL_RENEWAL_OK,	       /* the instance passes, for one TTL from now at least */
	CTL_RENEWAL_NOT_FOUND, /* the client must register the instance again */
	CTL_RENEWAL_NOT_OWNER, /* another subject owns the service */
	CTL_RENEWAL_NO_TTL,    /* the instance has another check, or none */
	CTL_RENEWAL_UNSURE,    /* the log did not answer in time; the client should try again */
};

struct ctl_renewal {
	const char *service; /* borrowed, as is the id */
	const char *id;
	enum ctl_renewal_outcome outcome; /* output */
	uint32_t ttl_ms;		  /* output, with CTL_RENEWAL_OK */
};

/**
 * Renew instances as `subject`, and set the outcome of each. A renewal touches only memory when
 * this daemon already holds the instance's lease. Otherwise the call waits for the log, `timeout`
 * at most; it also asks the log before it refuses an instance.
 */
void ctl_health_renew(struct ctl_health *health, const char *subject, struct ctl_renewal *renewals,
		      size_t count, qr_ns timeout);

struct ctl_health_figures {
	/* Counters, since the daemon started: */
	uint64_t renewals;	   /* accepted */
	uint64_t renewals_refused; /* with any other outcome */
	uint64_t checks_passed;
	uint64_t checks_failed;
	uint64_t records;	 /* that this part appended */
	uint64_t records_failed; /* that the log did not confirm in time */
	uint64_t doubts;	 /* about other daemons */
	/* Gauges: */
	uint64_t leases;	 /* that this daemon holds */
	uint64_t checks;	 /* instances that this daemon checks by HTTP or TCP */
	uint64_t checks_running; /* now */
	uint64_t check_delay_ms; /* how long the most overdue check has waited for its start */
	uint64_t live_daemons;	 /* that share the checks */
};
void ctl_health_count(struct ctl_health *health, struct ctl_health_figures *ret_figures);

/** Sets daemon->health. Prints the cause of an error. */
QR_MUST_USE enum qr_error ctl_health_start(struct ctl_daemon *daemon);
/** NULL is fine. */
void ctl_health_stop(struct ctl_health *health);

#endif

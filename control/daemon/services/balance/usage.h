/*
 * The figures of the calls to a service, or of the tries at an instance. Pure.
 */
#ifndef CTL_SERVICES_BALANCE_USAGE_H
#define CTL_SERVICES_BALANCE_USAGE_H

#include "consensus/base/types.h"

#define CTL_USAGE_PERIOD (5 * QR_SECOND)
#define CTL_USAGE_BUCKETS 18
#define CTL_USAGE_ERROR_BYTES 96

/** The highest latency in each bucket but the last. */
extern const uint32_t ctl_usage_bounds_us[CTL_USAGE_BUCKETS - 1];

/** One moment by both clocks: durations use the first, and people read the second. */
struct ctl_moment {
	qr_ns ns;
	uint64_t wall_ms;
};

struct ctl_recent {
	uint32_t requests;
	uint32_t errors;
	uint32_t retries;
	uint32_t latency[CTL_USAGE_BUCKETS];
};

/** Starts as zeros. */
struct ctl_usage_counters {
	uint64_t requests; /* that have ended */
	uint64_t errors;
	qr_ns latency_sum_ns;
	uint32_t in_flight;
	uint64_t period;	      /* the number of periods[0] */
	struct ctl_recent periods[2]; /* that one, and the one before */
	uint64_t errors_since_ms;     /* the first error after a period without any */
	uint64_t last_error_ms;	      /* 0: there was none */
	char last_error[CTL_USAGE_ERROR_BYTES];
};

/** The counts of the period that `now` is in, to add to. */
struct ctl_recent *ctl_usage_current(struct ctl_usage_counters *usage, qr_ns now);
void ctl_usage_count(struct ctl_usage_counters *usage, qr_ns now);
/** @return the bucket that it was counted in. */
unsigned ctl_usage_time(struct ctl_usage_counters *usage, qr_ns latency_ns, qr_ns now);
/** @param error  UTF-8; a long one is cut between two characters. */
void ctl_usage_fail(struct ctl_usage_counters *usage, const char *error, struct ctl_moment now);

/** How far "recent" reaches back: the current period and the one before, so 5 to 10 s. */
qr_ns ctl_usage_window(qr_ns now);
struct ctl_recent ctl_usage_recent(const struct ctl_usage_counters *usage, qr_ns now);
/** Interpolated within its bucket, as Prometheus does. False: nothing was timed. */
bool ctl_usage_quantile(const struct ctl_recent *recent, double quantile, uint64_t *ret_us);

#endif

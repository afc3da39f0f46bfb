/*
 * Counting calls. Periods turn over when something is counted, so an idle instance costs no time.
 */
#include "control/daemon/services/balance/usage.h"
#include "consensus/base/text.h"

#include <string.h>

const uint32_t ctl_usage_bounds_us[CTL_USAGE_BUCKETS - 1] = {
	100,	250,	500,	1000,	 2500,	  5000,	   10000,    25000,    50000,
	100000, 250000, 500000, 1000000, 2500000, 5000000, 10000000, 30000000,
};

struct ctl_recent *ctl_usage_current(struct ctl_usage_counters *usage, qr_ns now)
{
	uint64_t period = now / CTL_USAGE_PERIOD;

	if (period > usage->period) {
		usage->periods[1] =
			period == usage->period + 1 ? usage->periods[0] : (struct ctl_recent){0};
		usage->periods[0] = (struct ctl_recent){0};
		usage->period = period;
	}
	return &usage->periods[0];
}

void ctl_usage_count(struct ctl_usage_counters *usage, qr_ns now)
{
	usage->requests++;
	ctl_usage_current(usage, now)->requests++;
}

unsigned ctl_usage_time(struct ctl_usage_counters *usage, qr_ns latency_ns, qr_ns now)
{
	unsigned bucket = 0;

	while (bucket < CTL_USAGE_BUCKETS - 1 &&
	       latency_ns > (qr_ns)ctl_usage_bounds_us[bucket] * 1000)
		bucket++;
	usage->latency_sum_ns += latency_ns;
	ctl_usage_current(usage, now)->latency[bucket]++;
	return bucket;
}

void ctl_usage_fail(struct ctl_usage_counters *usage, const char *error, struct ctl_moment now)
{
	struct ctl_recent *current = ctl_usage_current(usage, now.ns);

	if (current->errors + usage->periods[1].errors == 0)
		usage->errors_since_ms = now.wall_ms;
	current->errors++;
	usage->errors++;
	usage->last_error_ms = now.wall_ms;
	qr_text_copy(usage->last_error, sizeof(usage->last_error), error);
}

qr_ns ctl_usage_window(qr_ns now)
{
	return CTL_USAGE_PERIOD + now % CTL_USAGE_PERIOD;
}

struct ctl_recent ctl_usage_recent(const struct ctl_usage_counters *usage, qr_ns now)
{
	struct ctl_recent sum = {0};

	for (unsigned age = 0; age < 2 && usage->period + 1 >= now / CTL_USAGE_PERIOD + age;
	     age++) {
		const struct ctl_recent *period = &usage->periods[age];

		sum.requests += period->requests;
		sum.errors += period->errors;
		sum.retries += period->retries;
		for (unsigned i = 0; i < CTL_USAGE_BUCKETS; i++)
			sum.latency[i] += period->latency[i];
	}
	/* A body that breaks off is an error of a request that was counted at its header. */
	if (sum.requests < sum.errors)
		sum.requests = sum.errors;
	return sum;
}

bool ctl_usage_quantile(const struct ctl_recent *recent, double quantile, uint64_t *ret_us)
{
	double rank = 0;
	uint32_t low_us = 0;

	for (unsigned i = 0; i < CTL_USAGE_BUCKETS; i++)
		rank += recent->latency[i];
	if (rank == 0)
		return false;
	rank *= quantile;
	for (unsigned i = 0; i < CTL_USAGE_BUCKETS - 1; i++) {
		uint32_t count = recent->latency[i];

		if (count > 0 && rank <= count) {
			*ret_us = low_us +
				  (uint64_t)((ctl_usage_bounds_us[i] - low_us) * rank / count);
			return true;
		}
		rank -= count;
		low_us = ctl_usage_bounds_us[i];
	}
	*ret_us = low_us;
	return true;
}

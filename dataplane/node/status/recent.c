/*
 * Keeps two copies of each stage's histogram. At intervals, the older copy is replaced if there are
 * new samples. The histogram minus the older copy gives the recent samples, and is never empty
 * after the first sample. This costs one copy of 5 KiB a second, and nothing when recording.
 */
#include "dataplane/node/status/recent.h"

#include "consensus/base/assert.h"

void dp_recent_turn(struct dp_recent *recent, const struct dp_stats *stats, qr_ns now_ns)
{
	const struct qr_histogram *current = &stats->stages[recent->stage];
	uint32_t older = recent->stages[recent->stage].older;

	if (now_ns < recent->next_ns)
		return;
	if (current->count != recent->stages[recent->stage].copies[older ^ 1].count) {
		recent->stages[recent->stage].copies[older] = *current;
		recent->stages[recent->stage].older = older ^ 1;
	}
	recent->stage = (recent->stage + 1) % DP_STAGES;
	recent->next_ns = now_ns + DP_RECENT_STEP_NS;
}

void dp_recent_samples(const struct dp_recent *recent, const struct dp_stats *stats, uint32_t stage,
		       struct qr_histogram *ret_samples)
{
	QR_ASSERT(stage < DP_STAGES);
	*ret_samples = stats->stages[stage];
	qr_histogram_subtract(ret_samples,
			      &recent->stages[stage].copies[recent->stages[stage].older]);
}

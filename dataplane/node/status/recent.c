/*
 * Of each stage two copies are kept, the newer one taken when there was something new and the other
 * one was old enough. What the histogram has more than the older copy is what came lately: never
 * nothing, once there was anything. A copy of 5 KiB a second is what it costs; recording costs
 * nothing more.
 */
#include "dataplane/node/status/recent.h"

#include "consensus/base/assert.h"

void dp_recent_turn(struct dp_recent *recent, const struct dp_stats *stats, qr_ns now_ns)
{
	const struct qr_histogram *now = &stats->stages[recent->stage];
	uint32_t older = recent->stages[recent->stage].older;

	if (now_ns < recent->next_ns)
		return;
	if (now->count != recent->stages[recent->stage].before[older ^ 1].count) {
		recent->stages[recent->stage].before[older] = *now;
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
			      &recent->stages[stage].before[recent->stages[stage].older]);
}

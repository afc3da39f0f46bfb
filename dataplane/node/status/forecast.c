/*
 * The rate at which a disk fills is the lower of two rates: that of the older half of the samples,
 * and that of the newer half. A single step, such as a log that allocates its segments when load
 * begins, is therefore not a trend. A restart loses the samples.
 */
#include "dataplane/node/status/forecast.h"

#define HALF_PERIODS_MIN 2 /* the fewest sampling periods in each half */

static const struct dp_disk_sample *sample_before(const struct dp_forecast *forecast,
						  uint64_t periods)
{
	return &forecast->ring[(forecast->count - 1 - periods) % DP_FORECAST_SAMPLES];
}

void dp_forecast_note(struct dp_forecast *forecast, qr_ns now_ns, uint64_t free_bytes)
{
	if (forecast->count > 0 &&
	    now_ns - sample_before(forecast, 0)->at_ns < DP_FORECAST_PERIOD_NS)
		return;
	forecast->ring[forecast->count++ % DP_FORECAST_SAMPLES] =
		(struct dp_disk_sample){now_ns, free_bytes};
}

static uint64_t bytes_per_second(const struct dp_disk_sample *from, const struct dp_disk_sample *to)
{
	if (to->free_bytes >= from->free_bytes)
		return 0;
	return (from->free_bytes - to->free_bytes) / ((to->at_ns - from->at_ns) / QR_SECOND);
}

uint64_t dp_forecast_full_in_s(const struct dp_forecast *forecast, uint64_t free_bytes)
{
	uint64_t kept =
		forecast->count < DP_FORECAST_SAMPLES ? forecast->count : DP_FORECAST_SAMPLES;
	uint64_t half;
	uint64_t older;
	uint64_t newer;

	if (kept <= (uint64_t)2 * HALF_PERIODS_MIN)
		return 0;
	half = (kept - 1) / 2;
	older = bytes_per_second(sample_before(forecast, 2 * half), sample_before(forecast, half));
	newer = bytes_per_second(sample_before(forecast, half), sample_before(forecast, 0));
	if (older == 0 || newer == 0)
		return 0;
	return free_bytes / (older < newer ? older : newer) + 1;
}

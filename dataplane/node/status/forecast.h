/* Estimates when the disk will be full, from samples of its free space. */
#ifndef DP_NODE_STATUS_FORECAST_H
#define DP_NODE_STATUS_FORECAST_H

#include "consensus/base/types.h"

#define DP_FORECAST_SAMPLES 31
#define DP_FORECAST_PERIOD_NS ((qr_ns)30 * 1000000000)

/** Zeroed memory is a valid initial state. */
struct dp_forecast {
	uint64_t count; /* samples taken so far; the ring keeps the newest */
	struct dp_disk_sample {
		qr_ns at_ns;
		uint64_t free_bytes;
	} ring[DP_FORECAST_SAMPLES];
};

/** Keeps the sample if a period has passed since the previous one. */
void dp_forecast_note(struct dp_forecast *forecast, qr_ns now_ns, uint64_t free_bytes);
/** Seconds until `free_bytes` are used up, at least 1. Returns 0 if the disk is not filling. */
uint64_t dp_forecast_full_in_s(const struct dp_forecast *forecast, uint64_t free_bytes);

#endif

/*
 * What one load gave in its measured time. A run has one step, or with --saturate several, each
 * with more in flight than the one before.
 *
 * Pure.
 */
#ifndef DP_BENCH_STEP_H
#define DP_BENCH_STEP_H

#include "consensus/base/histogram.h"
#include "consensus/wire/status.h"

#define DP_BENCH_STEPS_MAX 17 /* from 1 to 2^32 in flight */

#define DP_BENCH_LAG_BYTES (16u << 20) /* a replica that is further behind does not keep up */

struct dp_bench_stage {
	double p50_us;
	double p99_us;
};

/** The parts of its time that a thread worked, from 0 to 1. */
struct dp_bench_thread {
	double nodes;
	double client;
};

struct dp_bench_step {
	uint64_t inflight; /* 0: an open loop */
	uint64_t acked;
	struct qr_histogram latency;
	struct qr_histogram delivery; /* with --follow: from append to consumer */
	struct dp_bench_stage stages[WIRE_STAGES];
	double cpu_seconds;		/* of this process */
	uint64_t written_bytes;		/* by this process: records, their padding, and zeros */
	struct dp_bench_thread busiest; /* of this process */
	uint64_t lag_bytes;		/* embedded: of the slowest replica, at the end */
	double refused; /* embedded: the part of the leaders' answers that said BUSY */
};

/** The one that acknowledged most. @param count  at least 1. */
const struct dp_bench_step *dp_bench_step_fastest(const struct dp_bench_step *steps,
						  uint32_t count);
/** Whether the last two steps have both gained less than a tenth: one alone may be noise. */
bool dp_bench_step_is_saturated(const struct dp_bench_step *steps, uint32_t count);
/** What is in flight in the step that follows. @return 0: none follows. */
uint64_t dp_bench_step_next(const struct dp_bench_step *steps, uint32_t count,
			    uint64_t inflight_max);

#endif

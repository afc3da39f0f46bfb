/* The DPDK device through which a load reaches a running cluster: the option --device. */
#ifndef DP_BENCH_BYPASS_H
#define DP_BENCH_BYPASS_H

#include "dataplane/bench/options.h"
#include "dataplane/bench/workdir.h"
#include "dataplane/lcore/environment.h"

struct dp_bench_bypass {
	struct dp_bench_workdir workdir; /* for DPDK's files */
	struct dp_environment environment;
	struct quorate_dpdk *dpdk;
};

/** Start DPDK and the device. Call dp_bench_bypass_close even after a failure. Main thread. */
QR_MUST_USE bool dp_bench_bypass_open(struct dp_bench_bypass *bypass,
				      const struct dp_bench_options *options,
				      struct dp_problem *ret_problem);
/** Accepts zeroed memory. */
void dp_bench_bypass_close(struct dp_bench_bypass *bypass);

#endif

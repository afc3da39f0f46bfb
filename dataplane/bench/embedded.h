/*
 * A cluster inside this process, to be measured without a network: nodes joined by rings,
 * each with a data directory of its own on the same disk.
 *
 * Threads: the main thread only. What it reads of running cores are single words and histograms
 * that tolerate it.
 */
#ifndef DP_BENCH_EMBEDDED_H
#define DP_BENCH_EMBEDDED_H

#include "dataplane/bench/load.h"
#include "dataplane/bench/options.h"
#include "dataplane/bench/plan.h"
#include "dataplane/bench/report.h"
#include "dataplane/bench/workdir.h"
#include "dataplane/lcore/host.h"

#define DP_BENCH_LOG "bench" /* the name of the one log */

/** Where the data goes and how much of it is prepared. */
struct dp_bench_place {
	struct dp_bench_workdir workdir;
	struct dp_bench_plan plan;
};

/** A load, and the thread that turns it. */
struct dp_bench_client {
	const struct dp_bench_load *load;
	unsigned lcore;
};

struct dp_bench_embedded {
	const struct dp_bench_options *options;
	struct dp_config config;
	struct dp_process *process;
	uint32_t core_count; /* of all nodes */
	bool started;
	uint32_t client_count;
	struct dp_bench_client clients[DP_BENCH_LCORES_MAX];
	/* when the measured time began: counters of each core, seconds of work of each thread */
	qr_ns began_ns;
	struct dp_stats *before;
	struct dp_bench_thread worked[DP_BENCH_LCORES_MAX];
};

/**
 * Build everything up to polling.
 * @param clients  endpoints of the fabric for the load.
 */
QR_MUST_USE enum qr_error dp_bench_embedded_create(struct dp_bench_embedded *embedded,
						   const struct dp_bench_options *options,
						   const struct dp_bench_place *place,
						   uint32_t clients,
						   struct dp_problem *ret_problem);
/**
 * Poll, and wait until the log's rules are in force and a prepared log has its segments.
 * Errors: QR_TIMED_OUT, QR_AGAIN (interrupted) and others.
 */
QR_MUST_USE enum qr_error dp_bench_embedded_start(struct dp_bench_embedded *embedded,
						  struct dp_problem *ret_problem);

/** The log's engine and commit quorum, which the environment may have overridden. */
struct qr_rules dp_bench_embedded_rules(const struct dp_bench_embedded *embedded);

/** Whether the logs have deleted so many segments that they write to reused files. */
bool dp_bench_embedded_recycles(const struct dp_bench_embedded *embedded);

/** How far the slowest replica of any group was behind its leader a moment ago. */
uint64_t dp_bench_embedded_lag_bytes(const struct dp_bench_embedded *embedded);

/** Remember the counters: the measured time begins. */
void dp_bench_embedded_begin(struct dp_bench_embedded *embedded);
/** It ends: the step's stages, its busiest thread, what was refused, and the lag. */
void dp_bench_embedded_end(const struct dp_bench_embedded *embedded, struct dp_bench_step *step);

/** Stop polling; a half-built one is fine. */
void dp_bench_embedded_stop(struct dp_bench_embedded *embedded);
/** Take everything down, stopped before; a half-built one is fine. */
void dp_bench_embedded_destroy(struct dp_bench_embedded *embedded);

#endif

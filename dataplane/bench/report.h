/*
 * The result of a benchmark: one object, shown as a table or as JSON. The names in the JSON are
 * part of the interface; docs/benchmarks/measuring.md describes them.
 */
#ifndef DP_BENCH_REPORT_H
#define DP_BENCH_REPORT_H

#include "dataplane/bench/device.h"
#include "dataplane/bench/options.h"
#include "dataplane/bench/step.h"

#include <stdio.h>

struct dp_bench_report {
	const char *git;
	const char *profile;
	/* A running cluster's replicas, durability and cores replace those of the options. */
	struct dp_bench_options setup;
	bool secure;	       /* the clients' datagrams were sealed; embedded: all were */
	struct qr_rules rules; /* embedded */

	uint32_t step_count; /* a report that is shown has one or more, and the fastest's figures */
	struct dp_bench_step steps[DP_BENCH_STEPS_MAX];
	uint64_t acked_total; /* measured or not */
	uint64_t errors;
	uint64_t unsent; /* open loop: due, and never sent before the end */
	uint64_t verified;
	uint64_t given_up; /* deleted by retention before they could be read back */

	bool has_device; /* a running cluster's disks may be elsewhere */
	struct dp_bench_device device;

	char problem[512]; /* why the run does not count; empty: it does */
};

/** Records that a step acknowledged in a second. */
static inline double dp_bench_report_per_s(const struct dp_bench_report *report,
					   const struct dp_bench_step *step)
{
	return (double)step->acked / report->setup.seconds;
}

/** What one replica wrote in a step; 0: not known. */
static inline double dp_bench_report_written_mib_per_s(const struct dp_bench_report *report,
						       const struct dp_bench_step *step)
{
	if (!report->setup.embedded)
		return 0.0;
	return (double)step->written_bytes / 1048576.0 / report->setup.seconds /
	       report->setup.replicas;
}

/** @return text that the caller frees; NULL: out of memory. */
char *dp_bench_report_json(const struct dp_bench_report *report);
void dp_bench_report_table(const struct dp_bench_report *report, FILE *to);

#endif

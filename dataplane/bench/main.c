/*
 * quorate-bench: measures the disk, then a cluster on it, then compares what was acknowledged with
 * what is in the log. Exit codes: 0 all verified, 1 not, 2 usage.
 *
 * Whatever happens, what it made on disk is removed: signals end a run early and pass through the
 * same end.
 */
#include "dataplane/bench/embedded.h"
#include "dataplane/bench/fabric.h"
#include "dataplane/bench/remote.h"
#include "dataplane/port/vdev.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define MIB 1048576.0
#define HEAVY_STEPS 5.0 /* all of --saturate write about as much as so many at full speed */

struct bench {
	struct dp_bench_options options;
	struct dp_bench_run run;
	struct dp_bench_place place;
	struct dp_bench_embedded embedded;
	struct dp_bench_fabric *fabrics[DP_BENCH_LOADS_MAX];
	struct dp_problem problem;
};

static bool plan_embedded(struct bench *bench)
{
	struct dp_bench_plan *plan = &bench->place.plan;
	uint64_t free_bytes = dp_bench_workdir_free_bytes(&bench->place.workdir);
	struct dp_bench_options whole = bench->options;
	enum qr_error error;

	if (whole.saturate) {
		whole.seconds *= HEAVY_STEPS;
		whole.warmup_seconds *= HEAVY_STEPS;
	}
	error = dp_bench_plan_make(&whole, &bench->run.report.device, free_bytes, plan);
	if (error != QR_OK) {
		(void)snprintf(bench->problem.text, sizeof(bench->problem.text),
			       "%s: only %.0f MiB are free: free some space, or name another "
			       "directory with --dir",
			       bench->place.workdir.path, (double)free_bytes / MIB);
		return false;
	}
	if (plan->short_of_disk && bench->options.log_state == DP_BENCH_NEW) {
		(void)fprintf(stderr,
			      "quorate-bench: %.0f MiB are free, and the load may fill them: use "
			      "fewer --seconds, or --log-state steady\n",
			      (double)free_bytes / MIB);
	} else if (plan->short_of_disk && bench->options.log_state == DP_BENCH_PREPARED) {
		(void)fprintf(stderr,
			      "quorate-bench: %.0f MiB are free, so only %.0f MiB of log are "
			      "prepared in advance: the load may have to wait for more; use fewer "
			      "--seconds\n",
			      (double)free_bytes / MIB, (double)plan->disk_bytes / MIB);
	}
	return true;
}

/** A client for each thread, but no more than there are groups: a group's producers share one. */
static bool create_loads(struct bench *bench)
{
	const struct dp_bench_options *options = &bench->options;
	/* As a daemon would, it uses the key and never the credentials of whoever runs it. */
	const struct dp_identity identity = {.key_file = bench->embedded.config.security_key,
					     .daemon_of = 1};
	const struct dp_access_config access = {.identity = &identity,
						.cluster = bench->embedded.config.cluster};
	struct dp_bench_load_config config = {
		.access = options->secure ? &access : NULL,
		.options = &bench->options,
		.log = DP_BENCH_LOG,
		.may_give_up = options->log_state == DP_BENCH_STEADY,
		.client = dp_client_config_default(),
	};
	uint32_t count = options->lcores < options->groups ? options->lcores : options->groups;

	config.client.cluster = wire_cluster_id(bench->embedded.config.cluster);
	config.client.datagram_max = DP_RING_DATAGRAM_MAX;
	config.client.seed_count = options->replicas;
	if (dp_bench_run_create_loads(&bench->run, count, &config, dp_clock_now()) != QR_OK)
		return false;
	for (uint32_t i = 0; i < count; i++) {
		unsigned lcore = (options->lcores - 1 + i) % options->lcores;

		if (dp_bench_fabric_attach(bench->embedded.process, i, lcore, bench->run.loads[i],
					   &bench->fabrics[i]) != QR_OK)
			return false;
		bench->embedded.clients[bench->embedded.client_count++] =
			(struct dp_bench_client){bench->run.loads[i], lcore};
	}
	return true;
}

static bool run_embedded(struct bench *bench)
{
	struct dp_bench_report *report = &bench->run.report;

	if (dp_bench_workdir_create(&bench->place.workdir, bench->options.dir, &bench->problem) !=
	    QR_OK)
		return false;
	if (!dp_bench_run_measure_device(&bench->run, bench->place.workdir.path, &bench->problem) ||
	    !plan_embedded(bench))
		return false;
	if (dp_bench_embedded_create(&bench->embedded, &bench->options, &bench->place,
				     bench->options.lcores, &bench->problem) != QR_OK)
		return false;
	report->profile = dp_profile_name(bench->embedded.config.profile);
	if (!create_loads(bench)) {
		(void)snprintf(bench->problem.text, sizeof(bench->problem.text),
			       "out of memory: use fewer --groups or --sessions");
		return false;
	}
	dp_bench_progress_say(&bench->run.progress, bench->options.log_state == DP_BENCH_PREPARED
							    ? "writing segments in advance"
							    : "starting the nodes");
	if (dp_bench_embedded_start(&bench->embedded, &bench->problem) != QR_OK)
		return false;
	report->rules = dp_bench_embedded_rules(&bench->embedded);
	bench->run.embedded = &bench->embedded;
	return dp_bench_run_execute(&bench->run);
}

static void take_down(struct bench *bench)
{
	dp_bench_embedded_stop(&bench->embedded);
	for (uint32_t i = 0; i < DP_BENCH_LOADS_MAX; i++)
		dp_bench_fabric_detach(bench->fabrics[i]);
	dp_bench_embedded_destroy(&bench->embedded);
	dp_bench_run_destroy_loads(&bench->run);
	dp_bench_workdir_remove(&bench->place.workdir);
}

static bool print(const struct bench *bench)
{
	bool is_printed;
	char *text;

	if (!bench->options.json) {
		dp_bench_report_table(&bench->run.report, stdout);
		return fflush(stdout) == 0;
	}
	text = dp_bench_report_json(&bench->run.report);
	is_printed = text != NULL && puts(text) >= 0 && fflush(stdout) == 0;
	free(text);
	return is_printed;
}

int main(int argc, char **argv)
{
	static struct bench bench;
	struct dp_bench_options *options = &bench.options;
	bool verified;

	dp_bench_options_parse(options, argc, argv);
	/* One thread for each CPU, and no more than there are cores to poll. */
	if (options->embedded && options->lcores == 0)
		options->lcores = dp_bench_threads_for(options->replicas * options->cores);
	dp_bench_run_catch_signals();
	dp_bench_run_init(&bench.run, options);
	if (options->embedded) {
		verified = run_embedded(&bench);
	} else {
		verified = dp_bench_remote_run(&bench.run, &bench.problem);
	}
	dp_bench_progress_clear(&bench.run.progress);
	take_down(&bench);
	if (bench.problem.text[0] != '\0' || bench.run.report.acked_total == 0 ||
	    bench.run.report.step_count == 0) {
		(void)fprintf(stderr, "quorate-bench: %s\n",
			      bench.problem.text[0] != '\0' ? bench.problem.text
							    : bench.run.report.problem);
		return EXIT_FAILURE;
	}
	if (!print(&bench))
		return EXIT_FAILURE;
	return verified ? EXIT_SUCCESS : EXIT_FAILURE;
}

/*
 * The main thread's side of a run. It never touches a load that turns, except through the functions
 * made for that; results are taken when all loads have finished.
 */
#include "dataplane/bench/run.h"

#include "consensus/base/assert.h"
#include "dataplane/bench/git.h"
#include "dataplane/host/clock.h"
#include "dataplane/keys/keys.h"
#include "dataplane/lcore/cpus.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>

#define LOOK_NS 10000000u /* the CPUs belong to what is measured */
#define REST_LOOK_NS 1000000u
#define LEAD_NS 2000000u /* from giving the time line to its start */
#define CATCH_UP_NS 30000000000ull
#define SECTOR_BYTES 512u /* the unit of ru_oublock */
#define AGE_ROUND_SECONDS 0.25
#define AGE_NS_MAX 300000000000ull
#define AGE_INFLIGHT_BYTES (4u << 20)

static volatile sig_atomic_t interrupted; /* written by the signal handler */

static void on_signal(int number)
{
	(void)number;
	interrupted = 1;
}

void dp_bench_run_catch_signals(void)
{
	struct sigaction action = {.sa_handler = on_signal, .sa_flags = SA_RESTART};

	(void)sigaction(SIGINT, &action, NULL);
	(void)sigaction(SIGTERM, &action, NULL);
}

bool dp_bench_run_is_interrupted(void)
{
	return interrupted != 0;
}

void dp_bench_run_init(struct dp_bench_run *run, const struct dp_bench_options *options)
{
	*run = (struct dp_bench_run){
		.options = options,
		.report = {.git = dp_bench_git, .profile = "dev", .setup = *options},
	};
	dp_bench_progress_init(&run->progress);
}

uint32_t dp_bench_threads_for(uint32_t wanted)
{
	struct dp_cpus cpus;

	dp_cpus_allowed(&cpus);
	return (uint32_t)qr_earlier(cpus.count, wanted);
}

bool dp_bench_run_measure_device(struct dp_bench_run *run, const char *directory,
				 struct dp_problem *ret_problem)
{
	dp_bench_progress_say(&run->progress, "measuring the disk");
	run->report.has_device = dp_bench_device_measure(directory, run->options->seconds,
							 &run->report.device, ret_problem) == QR_OK;
	return run->report.has_device;
}

enum qr_error dp_bench_run_create_loads(struct dp_bench_run *run, uint32_t count,
					const struct dp_bench_load_config *config, qr_ns now)
{
	struct dp_bench_load_config own = *config;

	QR_ASSERT(count <= DP_BENCH_LOADS_MAX);
	dp_keys_random(&own.run, sizeof(own.run));
	own.load_count = count;
	for (; run->load_count < count; run->load_count++) {
		enum qr_error error;

		own.number = run->load_count;
		dp_keys_random(&own.client.random_seed, sizeof(own.client.random_seed));
		dp_keys_random(&own.client.incarnation, sizeof(own.client.incarnation));
		error = dp_bench_load_create(&own, now, &run->loads[run->load_count]);
		if (error != QR_OK)
			return error;
	}
	return QR_OK;
}

void dp_bench_run_destroy_loads(struct dp_bench_run *run)
{
	while (run->load_count > 0)
		dp_bench_load_destroy(run->loads[--run->load_count]);
}

/* ---- waiting ---- */

/** Before reading back: a load that has finished has failed. */
static bool has_failed(const struct dp_bench_run *run)
{
	for (uint32_t i = 0; i < run->load_count; i++) {
		if (dp_bench_load_phase(run->loads[i]) == DP_BENCH_FINISHED)
			return true;
	}
	return false;
}

static uint64_t sum(const struct dp_bench_run *run, uint64_t (*of)(const struct dp_bench_load *))
{
	uint64_t total = 0;

	for (uint32_t i = 0; i < run->load_count; i++)
		total += of(run->loads[i]);
	return total;
}

/** Until each load is ready or has finished. @return false: interrupted. */
static bool wait_for_rest(struct dp_bench_run *run, const char *what,
			  uint64_t (*of)(const struct dp_bench_load *))
{
	for (uint32_t i = 0; i < run->load_count;) {
		enum dp_bench_phase phase = dp_bench_load_phase(run->loads[i]);

		if (phase == DP_BENCH_READY || phase == DP_BENCH_FINISHED) {
			i++;
			continue;
		}
		if (dp_bench_run_is_interrupted())
			return false;
		if (of != NULL)
			dp_bench_progress_count(&run->progress, what, sum(run, of), dp_clock_now());
		dp_time_sleep(REST_LOOK_NS);
	}
	return !dp_bench_run_is_interrupted();
}

static void wait_until(struct dp_bench_run *run, qr_ns until, const char *what)
{
	qr_ns now;

	while ((now = dp_clock_now()) < until && !dp_bench_run_is_interrupted() &&
	       !has_failed(run)) {
		dp_bench_progress_count(&run->progress, what, sum(run, dp_bench_load_acked), now);
		dp_time_sleep(qr_earlier(until - now, LOOK_NS));
	}
}

/* ---- the run ---- */

/** What this process has used so far. */
struct use {
	double cpu_seconds;
	uint64_t written_bytes;
};

static struct use used(void)
{
	struct rusage usage = {0};

	(void)getrusage(RUSAGE_SELF, &usage);
	return (struct use){
		.cpu_seconds = (double)(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
			       (double)(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6,
		.written_bytes = (uint64_t)usage.ru_oublock * SECTOR_BYTES,
	};
}

static void complain(struct dp_bench_report *report, const char *why)
{
	if (report->problem[0] == '\0')
		(void)snprintf(report->problem, sizeof(report->problem), "%s", why);
}

/**
 * Under full load a replica that has fallen behind may never catch up, and retention waits for it.
 * If it does not at rest either, the step's lag tells.
 */
static void wait_for_replicas(struct dp_bench_run *run)
{
	qr_ns deadline = dp_clock_now() + CATCH_UP_NS;

	while (run->embedded != NULL &&
	       dp_bench_embedded_lag_bytes(run->embedded) > DP_BENCH_LAG_BYTES &&
	       dp_clock_now() < deadline && !dp_bench_run_is_interrupted()) {
		dp_bench_progress_say(&run->progress, "waiting for a replica that lags");
		dp_time_sleep(LOOK_NS);
	}
}

static struct dp_bench_times begin_round(struct dp_bench_run *run, uint64_t inflight,
					 double warmup_seconds, double seconds)
{
	struct dp_bench_round round = {.inflight = inflight};

	wait_for_replicas(run);
	round.times.start = dp_clock_now() + LEAD_NS;
	round.times.measure = round.times.start + (qr_ns)(warmup_seconds * 1e9);
	round.times.end = round.times.measure + (qr_ns)(seconds * 1e9);
	for (uint32_t i = 0; i < run->load_count; i++)
		dp_bench_load_begin(run->loads[i], &round);
	return round.times;
}

/** @return whether another round may follow. */
static bool end_round(struct dp_bench_run *run, const char *what)
{
	if (!wait_for_rest(run, what, dp_bench_load_acked) || has_failed(run))
		return false;
	for (uint32_t i = 0; i < run->load_count; i++) {
		if (dp_bench_load_result(run->loads[i]).tally->errors != 0)
			return false;
	}
	return true;
}

/** Fill the log at full speed, whatever load is to be measured. @return whether that may follow. */
static bool age(struct dp_bench_run *run)
{
	static const char what[] = "filling the log until it uses its segments again";
	const struct dp_bench_options *options = run->options;
	qr_ns deadline = dp_clock_now() + AGE_NS_MAX;
	uint64_t inflight = AGE_INFLIGHT_BYTES / options->record_bytes +
			    (uint64_t)options->groups * options->sessions;

	while (run->embedded != NULL && options->log_state == DP_BENCH_STEADY &&
	       !dp_bench_embedded_recycles(run->embedded)) {
		if (dp_clock_now() > deadline) {
			complain(&run->report,
				 "retention deleted too little in five minutes of full load: use "
				 "fewer --groups, or lower QUORATE_LOG_BENCH_RETENTION_BYTES");
			return false;
		}
		wait_until(run, begin_round(run, inflight, 0.0, AGE_ROUND_SECONDS).end, what);
		if (!end_round(run, what))
			return false;
	}
	return true;
}

/** The loads are at rest: what they found in their latest round. */
static void collect_step(const struct dp_bench_run *run, struct dp_bench_step *step)
{
	for (uint32_t i = 0; i < run->load_count; i++) {
		struct dp_bench_result result = dp_bench_load_result(run->loads[i]);

		qr_histogram_merge(&step->latency, &result.tally->latency);
		qr_histogram_merge(&step->delivery, &result.tally->delivery);
		step->acked += result.tally->acked;
		if (run->embedded == NULL)
			memcpy(step->stages, result.stages, sizeof(step->stages));
	}
	/* The clients of a running cluster are all that works here, a thread each. */
	if (run->embedded == NULL)
		step->busiest.client = step->cpu_seconds / run->options->seconds / run->load_count;
}

/** One more step of the report. @return whether another may follow. */
static bool measure_step(struct dp_bench_run *run, uint64_t inflight)
{
	const struct dp_bench_options *options = run->options;
	struct dp_bench_step *step = &run->report.steps[run->report.step_count++];
	struct dp_bench_times times =
		begin_round(run, inflight, options->warmup_seconds, options->seconds);
	char what[64] = "measuring";
	struct use before;
	struct use after;
	bool is_well;

	if (options->saturate)
		(void)snprintf(what, sizeof(what), "%" PRIu64 " in flight", inflight);
	wait_until(run, times.measure, "warming up");
	before = used();
	if (run->embedded != NULL)
		dp_bench_embedded_begin(run->embedded);
	wait_until(run, times.end, what);
	after = used();
	step->inflight = inflight;
	step->cpu_seconds = after.cpu_seconds - before.cpu_seconds;
	step->written_bytes = after.written_bytes - before.written_bytes;
	if (run->embedded != NULL)
		dp_bench_embedded_end(run->embedded, step);
	is_well = end_round(run, "draining");
	if (!dp_bench_run_is_interrupted())
		collect_step(run, step);
	return is_well;
}

static void measure(struct dp_bench_run *run)
{
	const struct dp_bench_options *options = run->options;
	uint64_t inflight = options->saturate ? (uint64_t)options->groups * options->sessions
					      : options->inflight;

	while (measure_step(run, inflight)) {
		inflight = dp_bench_step_next(run->report.steps, run->report.step_count,
					      options->inflight);
		if (inflight == 0)
			return;
	}
}

static void collect(struct dp_bench_run *run)
{
	struct dp_bench_report *report = &run->report;

	for (uint32_t i = 0; i < run->load_count; i++) {
		struct dp_bench_result result = dp_bench_load_result(run->loads[i]);

		report->acked_total += result.tally->acked_total;
		report->errors += result.tally->errors;
		report->unsent += result.unsent;
		report->verified += result.verified;
		report->given_up += result.given_up;
		report->secure |= result.is_sealed;
		if (run->embedded == NULL) {
			report->setup.replicas = result.replicas;
			report->setup.durability = result.durability;
			report->setup.cores = result.cores;
		}
		if (result.problem[0] != '\0')
			complain(report, result.problem);
		if (result.tally->errors != 0)
			complain(report, qr_error_text(result.tally->error));
	}
	if (report->acked_total == 0) {
		complain(report, "no record was acknowledged");
	} else if (report->verified + report->given_up != report->acked_total) {
		complain(report, "not every acknowledged record was read back");
	} else if (report->verified == 0) {
		complain(report, "retention deleted every record before it could be read back");
	}
}

bool dp_bench_run_execute(struct dp_bench_run *run)
{
	bool whole;

	dp_bench_progress_say(&run->progress, "waiting for a leader and sessions");
	if (wait_for_rest(run, NULL, NULL) && !has_failed(run) && age(run))
		measure(run);
	whole = !dp_bench_run_is_interrupted();
	for (uint32_t i = 0; whole && i < run->load_count; i++)
		dp_bench_load_begin(run->loads[i], NULL);
	whole = whole && wait_for_rest(run, "reading back", dp_bench_load_read);
	dp_bench_progress_clear(&run->progress);
	if (!whole) {
		complain(&run->report, "interrupted");
		return false;
	}
	collect(run);
	return run->report.problem[0] == '\0';
}

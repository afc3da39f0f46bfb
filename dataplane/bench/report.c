/*
 * The report as text. Table and JSON take every derived figure from the same function, so they
 * cannot disagree.
 */
#include "dataplane/bench/report.h"

#include "consensus/base/assert.h"
#include "dataplane/bench/latency.h"
#include "dataplane/bench/limit.h"

#include <inttypes.h>
#include <jansson.h>
#include <string.h>

#define MIB 1048576.0

static const char *const stage_names[WIRE_STAGES] = {"rx", "batch", "disk", "quorum", "ack"};

static const struct dp_bench_step *fastest(const struct dp_bench_report *report)
{
	return dp_bench_step_fastest(report->steps, report->step_count);
}

static double mib_per_s(const struct dp_bench_report *report, const struct dp_bench_step *step)
{
	return dp_bench_report_per_s(report, step) * report->setup.record_bytes / MIB;
}

static double latency_us(const struct dp_bench_step *step, double quantile)
{
	return dp_bench_latency_us(&step->latency, quantile);
}

static double per(double value, double yardstick)
{
	return yardstick > 0.0 ? value / yardstick : 0.0;
}

static double latency_ratio(const struct dp_bench_report *report)
{
	return per(latency_us(fastest(report), 0.5), report->device.quorum_write_4k_us_p50);
}

static double throughput_ratio(const struct dp_bench_report *report)
{
	return per(mib_per_s(report, fastest(report)), report->device.write_256k_qd4_mib_per_s);
}

static const char *durability_name(const struct dp_bench_report *report)
{
	return report->setup.durability == WIRE_DURABLE_MEMORY ? "memory" : "quorum";
}

static const char *mode_name(const struct dp_bench_report *report)
{
	return report->setup.mode == DP_BENCH_OPEN ? "open" : "closed";
}

static unsigned commit_quorum(const struct dp_bench_report *report)
{
	return qr_quorums_of(report->setup.replicas, report->rules.commit_quorum).commit;
}

/* ---- JSON ---- */

/** Three digits after the point: more would be noise. */
static json_t *number(double value)
{
	return json_real((double)(int64_t)(value * 1e3 + 0.5) / 1e3);
}

static json_t *stages_json(const struct dp_bench_step *step)
{
	json_t *stages = json_object();

	for (unsigned i = 0; i < WIRE_STAGES; i++) {
		json_t *stage = json_pack("{s:o, s:o}", "p50", number(step->stages[i].p50_us),
					  "p99", number(step->stages[i].p99_us));

		(void)json_object_set_new(stages, stage_names[i], stage);
	}
	return stages;
}

static json_t *latency_json(const struct qr_histogram *latency)
{
	return json_pack("{s:o, s:o, s:o, s:o, s:o}", "p50",
			 number(dp_bench_latency_us(latency, 0.5)), "p90",
			 number(dp_bench_latency_us(latency, 0.9)), "p99",
			 number(dp_bench_latency_us(latency, 0.99)), "p999",
			 number(dp_bench_latency_us(latency, 0.999)), "max",
			 number((double)latency->max_ns / 1e3));
}

static json_t *histogram_json(const struct dp_bench_step *step)
{
	struct dp_bench_row rows[DP_BENCH_ROWS_MAX];
	unsigned count = dp_bench_latency_rows(&step->latency, rows);
	json_t *all = json_array();

	for (unsigned i = 0; i < count; i++) {
		json_t *row = json_pack("{s:o, s:o, s:I}", "from_us",
					number((double)rows[i].from_ns / 1e3), "to_us",
					number((double)rows[i].to_ns / 1e3), "records",
					(json_int_t)rows[i].records);

		(void)json_array_append_new(all, row);
	}
	return all;
}

static json_t *step_json(const struct dp_bench_report *report, const struct dp_bench_step *step)
{
	struct dp_bench_limit limit = dp_bench_limit_find(report, step);
	double written = dp_bench_report_written_mib_per_s(report, step);

	return json_pack(
		"{s:I, s:I, s:o, s:o, s:o, s:o, s:o, s:o*, s:o, s:o, s:{s:o, s:o}, s:{s:s, s:s}}",
		"inflight", (json_int_t)step->inflight, "acked", (json_int_t)step->acked,
		"throughput_per_s", number(dp_bench_report_per_s(report, step)), "mib_per_s",
		number(mib_per_s(report, step)), "written_mib_per_s",
		report->setup.embedded ? number(written) : json_null(), "lag_mib",
		report->setup.embedded ? number((double)step->lag_bytes / MIB) : json_null(),
		"latency_us", latency_json(&step->latency), "delivery_us",
		report->setup.follow ? latency_json(&step->delivery) : NULL, "stages_us",
		stages_json(step), "cpu_seconds", number(step->cpu_seconds), "busiest_thread",
		"nodes", number(step->busiest.nodes), "client", number(step->busiest.client),
		"limit", "stage", limit.stage, "text", limit.text);
}

/** What --saturate adds. */
static json_t *steps_json(const struct dp_bench_report *report)
{
	json_t *steps;

	if (!report->setup.saturate)
		return json_object();
	steps = json_array();
	for (uint32_t i = 0; i < report->step_count; i++)
		(void)json_array_append_new(steps, step_json(report, &report->steps[i]));
	return json_pack("{s:b, s:o}", "saturated",
			 dp_bench_step_is_saturated(report->steps, report->step_count), "steps",
			 steps);
}

static json_t *device_json(const struct dp_bench_report *report)
{
	const struct dp_bench_device *device = &report->device;

	if (!report->has_device)
		return json_null();
	return json_pack("{s:o, s:o, s:o, s:b, s:b, s:s}", "quorum_write_4k_us_p50",
			 number(device->quorum_write_4k_us_p50), "quorum_write_4k_us_p99",
			 number(device->quorum_write_4k_us_p99), "write_256k_qd4_mib_per_s",
			 number(device->write_256k_qd4_mib_per_s), "volatile_cache",
			 device->volatile_cache, "fua", device->fua, "space",
			 store_space_name(device->space));
}

static json_t *ratio_json(const struct dp_bench_report *report)
{
	if (!report->has_device)
		return json_null();
	return json_pack("{s:o, s:o}", "latency_p50", number(latency_ratio(report)), "throughput",
			 number(throughput_ratio(report)));
}

/** What was asked for. */
static json_t *setup_json(const struct dp_bench_report *report)
{
	bool open = report->setup.mode == DP_BENCH_OPEN;

	return json_pack(
		"{s:s, s:s, s:b, s:b, s:s, s:I, s:I, s:I, s:I, s:I, s:I, s:s, s:f, s:s?, s:s?, "
		"s:o}",
		"git", report->git, "profile", report->profile, "embedded", report->setup.embedded,
		"secure", report->secure, "durability", durability_name(report), "replicas",
		(json_int_t)report->setup.replicas, "groups", (json_int_t)report->setup.groups,
		"sessions", (json_int_t)report->setup.sessions, "cores",
		(json_int_t)report->setup.cores, "lcores", (json_int_t)report->setup.lcores,
		"record_bytes", (json_int_t)report->setup.record_bytes, "mode", mode_name(report),
		"rate", open ? report->setup.rate : 0.0, "log_state",
		report->setup.embedded ? dp_bench_log_state_name(report->setup.log_state) : NULL,
		"engine",
		report->setup.embedded ? dp_bench_engine_name(report->rules.engine) : NULL,
		"commit_quorum",
		report->setup.embedded ? json_integer(commit_quorum(report)) : json_null());
}

/** What came of the whole run. */
static json_t *outcome_json(const struct dp_bench_report *report)
{
	return json_pack("{s:o, s:I, s:I, s:I, s:I, s:I, s:o, s:o, s:o, s:s*}", "seconds",
			 number(report->setup.seconds), "acked_total",
			 (json_int_t)report->acked_total, "errors", (json_int_t)report->errors,
			 "unsent", (json_int_t)report->unsent, "verified",
			 (json_int_t)report->verified, "given_up", (json_int_t)report->given_up,
			 "device", device_json(report), "ratio", ratio_json(report), "histogram",
			 histogram_json(fastest(report)), "problem",
			 report->problem[0] != '\0' ? report->problem : NULL);
}

char *dp_bench_report_json(const struct dp_bench_report *report)
{
	json_t *object = setup_json(report);
	char *text = NULL;

	if (json_object_update_new(object, step_json(report, fastest(report))) == 0 &&
	    json_object_update_new(object, outcome_json(report)) == 0 &&
	    json_object_update_new(object, steps_json(report)) == 0)
		text = json_dumps(object, JSON_INDENT(2) | JSON_REAL_PRECISION(12));
	json_decref(object);
	return text;
}

/* ---- the table ---- */

#define ROW "  %-18s"
#define TEXT_COLUMNS 72 /* behind a ROW */

static void table_head(const struct dp_bench_report *report, FILE *to)
{
	static const char *const states[DP_BENCH_LOG_STATES] = {
		[DP_BENCH_NEW] = "its space is made ready while the load runs",
		[DP_BENCH_STEADY] = "it has retention, and uses its segments again",
		[DP_BENCH_PREPARED] = "its space was written in advance, as no real log's is",
	};

	(void)fprintf(to, "quorate bench %s, profile %s, %s%s, durability %s\n", report->git,
		      report->profile, report->setup.embedded ? "embedded" : "running cluster",
		      report->secure ? ", sealed" : "", durability_name(report));
	if (report->setup.durability == WIRE_DURABLE_MEMORY)
		(void)fprintf(to, "  NOT DURABLE: acknowledged records live in memory only\n");
	(void)fprintf(to, ROW "%u replicas, %u groups x %u producers, %u cores a node\n", "shape",
		      report->setup.replicas, report->setup.groups, report->setup.sessions,
		      report->setup.cores);
	if (report->setup.embedded) {
		(void)fprintf(to, ROW "%s, commit quorum %u\n", "engine",
			      dp_bench_engine_name(report->rules.engine), commit_quorum(report));
		(void)fprintf(to, ROW "%s: %s\n", "log",
			      dp_bench_log_state_name(report->setup.log_state),
			      states[report->setup.log_state]);
	}
}

static void table_load(const struct dp_bench_report *report, FILE *to)
{
	if (report->setup.mode == DP_BENCH_OPEN) {
		(void)fprintf(to, ROW "%u B records, open loop, %.0f/s, %.1f s\n", "load",
			      report->setup.record_bytes, report->setup.rate,
			      report->setup.seconds);
	} else {
		(void)fprintf(to, ROW "%u B records, closed loop, %" PRIu64 " in flight, %.1f s\n",
			      "load", report->setup.record_bytes, fastest(report)->inflight,
			      report->setup.seconds);
	}
}

static void table_steps(const struct dp_bench_report *report, FILE *to)
{
	(void)fprintf(to, "\n  %10s %11s %8s %9s %9s   %s\n", "in flight", "records/s", "MiB/s",
		      "p50", "p99", "limit");
	for (uint32_t i = 0; i < report->step_count; i++) {
		const struct dp_bench_step *step = &report->steps[i];

		(void)fprintf(to, "  %10" PRIu64 " %11.0f %8.1f %9s %9s   %s\n", step->inflight,
			      dp_bench_report_per_s(report, step), mib_per_s(report, step),
			      dp_bench_latency_text(latency_us(step, 0.5)).text,
			      dp_bench_latency_text(latency_us(step, 0.99)).text,
			      dp_bench_limit_find(report, step).stage);
	}
	(void)fprintf(to, "\n  %s. The fastest step:\n",
		      dp_bench_step_is_saturated(report->steps, report->step_count)
			      ? "Saturated"
			      : "The steps ended before two in a row had gained nothing");
}

/** A sentence, broken between words. */
static void table_text(const char *label, const char *text, FILE *to)
{
	while (strlen(text) > TEXT_COLUMNS) {
		const char *space = memrchr(text, ' ', TEXT_COLUMNS + 1);

		QR_ASSERT(space != NULL);
		(void)fprintf(to, ROW "%.*s\n", label, (int)(space - text), text);
		label = "";
		text = space + 1;
	}
	(void)fprintf(to, ROW "%s\n", label, text);
}

static void table_latency(const char *label, const struct qr_histogram *latency, FILE *to)
{
	(void)fprintf(to, ROW "p50 %.1f  p90 %.1f  p99 %.1f  p99.9 %.1f  max %.1f us\n", label,
		      dp_bench_latency_us(latency, 0.5), dp_bench_latency_us(latency, 0.9),
		      dp_bench_latency_us(latency, 0.99), dp_bench_latency_us(latency, 0.999),
		      (double)latency->max_ns / 1e3);
}

static void table_stages(const struct dp_bench_step *step, FILE *to)
{
	(void)fprintf(to, ROW, "stages p50/p99");
	for (unsigned i = 0; i < WIRE_STAGES; i++) {
		(void)fprintf(to, "%s%s %.1f/%.1f", i == 0 ? "" : "  ", stage_names[i],
			      step->stages[i].p50_us, step->stages[i].p99_us);
	}
	(void)fprintf(to, " us\n");
}

static void table_device(const struct dp_bench_report *report, FILE *to)
{
	const struct dp_bench_device *device = &report->device;

	if (!report->has_device) {
		(void)fprintf(to, ROW "not measured: no data directory of the cluster is here\n",
			      "device");
		return;
	}
	(void)fprintf(to,
		      ROW "4 KiB quorum write p50 %.1f p99 %.1f us, 256 KiB writes %.0f MiB/s\n",
		      "device", device->quorum_write_4k_us_p50, device->quorum_write_4k_us_p99,
		      device->write_256k_qd4_mib_per_s);
	(void)fprintf(to, ROW "volatile cache %s, FUA %s, new space: %s\n", "",
		      device->volatile_cache ? "yes" : "no", device->fua ? "yes" : "no",
		      store_space_name(device->space));
	(void)fprintf(to, ROW "latency p50 %.2f x, throughput %.2f x\n", "of the device",
		      latency_ratio(report), throughput_ratio(report));
}

void dp_bench_report_table(const struct dp_bench_report *report, FILE *to)
{
	const struct dp_bench_step *step = fastest(report);

	table_head(report, to);
	if (report->setup.saturate)
		table_steps(report, to);
	table_load(report, to);
	(void)fprintf(to,
		      ROW "%.0f records/s, %.1f MiB/s (%" PRIu64 " acked, %" PRIu64 " errors)\n",
		      "throughput", dp_bench_report_per_s(report, step), mib_per_s(report, step),
		      step->acked, report->errors);
	if (report->unsent != 0) {
		(void)fprintf(to,
			      ROW "%" PRIu64 " records were due and never sent: below the "
				  "requested rate, latencies grow with the run\n",
			      "OVERLOADED", report->unsent);
	}
	if (step->lag_bytes > DP_BENCH_LAG_BYTES) {
		(void)fprintf(to,
			      ROW "a replica ended %.0f MiB behind: the others carried the load\n",
			      "LAGGING", (double)step->lag_bytes / MIB);
	}
	table_latency("latency", &step->latency, to);
	if (report->setup.follow)
		table_latency("to a consumer", &step->delivery, to);
	table_stages(step, to);
	table_device(report, to);
	(void)fprintf(to, ROW "%.2f s of CPU\n", "cost", step->cpu_seconds);
	table_text("limit", dp_bench_limit_find(report, step).text, to);
	(void)fprintf(to, ROW "%" PRIu64 " of %" PRIu64 " acked records read back and compared\n",
		      "verified", report->verified, report->acked_total);
	if (report->given_up != 0) {
		(void)fprintf(to, ROW "retention had deleted the oldest %" PRIu64 "\n", "",
			      report->given_up);
	}
	dp_bench_latency_print(&step->latency, to);
	if (report->problem[0] != '\0')
		(void)fprintf(to, ROW "%s\n", "FAILED", report->problem);
}

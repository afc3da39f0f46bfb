/*
 * The rules that name a limit; the first that holds decides. Their order is that of cause and
 * effect: a disk at its rate or a thread without time makes writes late, and late writes fill the
 * windows. docs/benchmarks/measuring.md has the same table.
 */
#include "dataplane/bench/limit.h"

#include "dataplane/bench/latency.h"

#include <stdarg.h>

#define MIB 1048576.0
#define DISK_FULL 0.8	   /* of its rate; two measurements of one disk differ by as much */
#define THREAD_FULL 0.85   /* of its time */
#define MOST 0.5	   /* of a latency */
#define STALLED 1.5	   /* the mean, in medians */
#define QUEUED 10.0	   /* the median append of an open loop, in median writes */
#define SLOW 3.0	   /* a write, in those of the device alone */
#define REFUSED 0.01	   /* of the answers */
#define HELD_BACK 0.75	   /* in flight, of what was asked for */
#define WINDOW_MIN 65536.0 /* bytes: less fills no producer's window */
#define QUEUED_MIB 1.0	   /* with so much in flight the device alone reaches its rate */
#define KEEPS_UP 0.95	   /* of the rate that was asked for */

#define TIME(us) (dp_bench_latency_text(us).text)

struct facts {
	const struct dp_bench_report *report;
	const struct dp_bench_step *step;
	const struct dp_bench_stage *disk;
	bool is_durable;
	bool keeps_up; /* an open loop got the rate that it asked for */
	double per_s;
	double p50_us;
	double mean_us;
	double queued_mib; /* of records in flight, by the median */
	struct dp_bench_limit limit;
};

__attribute__((format(printf, 3, 4))) static bool name(struct facts *facts, const char *stage,
						       const char *format, ...)
{
	va_list arguments;

	facts->limit.stage = stage;
	va_start(arguments, format);
	/* clang 14 misses the va_start in calls that it inlines. */
	/* NOLINTNEXTLINE(clang-analyzer-valist.Uninitialized) */
	(void)vsnprintf(facts->limit.text, sizeof(facts->limit.text), format, arguments);
	va_end(arguments);
	return true;
}

static bool nothing(struct facts *facts)
{
	return (facts->step->acked == 0 || facts->step->latency.count == 0) &&
	       name(facts, "unknown", "Unknown: no record was answered in the measured time.");
}

static bool disk_rate(struct facts *facts)
{
	const struct dp_bench_report *report = facts->report;
	double can = report->device.write_256k_qd4_mib_per_s;
	double records = facts->per_s * report->setup.record_bytes / MIB;
	double all = dp_bench_report_written_mib_per_s(report, facts->step);

	all = all > records ? all : records;
	return report->has_device && all >= DISK_FULL * can &&
	       name(facts, "disk_rate",
		    "The disk's rate: each replica wrote %.0f MiB/s, %.0f of them records, and the "
		    "disk alone takes %.0f.",
		    all, records, can);
}

/** The client of a running cluster polls between records that are due soon: that is no work. */
static bool thread(struct facts *facts)
{
	const struct dp_bench_thread *busy = &facts->step->busiest;
	bool is_client = busy->client > busy->nodes;

	return busy->nodes + busy->client >= THREAD_FULL &&
	       (facts->report->setup.embedded || !facts->keeps_up) &&
	       name(facts, is_client ? "client" : "core_cpu",
		    "%s: the busiest thread worked %.0f %% of the time for nodes and %.0f %% for "
		    "the "
		    "client.",
		    is_client ? "The client" : "A core's CPU", 100.0 * busy->nodes,
		    100.0 * busy->client);
}

static bool disk_stalls(struct facts *facts)
{
	double p99_us = dp_bench_latency_us(&facts->step->latency, 0.99);
	bool delays_most = facts->keeps_up && facts->p50_us >= QUEUED * facts->disk->p50_us;

	return facts->is_durable && (facts->mean_us >= STALLED * facts->p50_us || delays_most) &&
	       facts->disk->p99_us >= MOST * p99_us &&
	       name(facts, "disk_latency",
		    "The disk's latency: one write in a hundred took %s or more, so an append took "
		    "%s on average and %s at the median.",
		    TIME(facts->disk->p99_us), TIME(facts->mean_us), TIME(facts->p50_us));
}

/** Where nothing queues, a write is what an append waits for; else only a slow write counts. */
static bool disk_latency(struct facts *facts)
{
	const struct dp_bench_report *report = facts->report;
	const struct dp_bench_device *device = &report->device;
	bool counts = facts->step->inflight == 0
			      ? facts->keeps_up
			      : facts->step->inflight <=
					(uint64_t)report->setup.groups * report->setup.sessions;

	if (!counts && report->has_device) {
		double alone_us = device->quorum_write_4k_us_p50 +
				  1e6 * facts->queued_mib / device->write_256k_qd4_mib_per_s;

		counts = facts->disk->p50_us >= SLOW * alone_us;
	}
	return counts && facts->is_durable && facts->disk->p50_us >= MOST * facts->p50_us &&
	       name(facts, "disk_latency",
		    "The disk's latency: at the median the leader's write took %s, and an append "
		    "%s.",
		    TIME(facts->disk->p50_us), TIME(facts->p50_us));
}

/** The disk has enough to do, and still gives less than when it was measured alone. */
static bool disk_queue(struct facts *facts)
{
	return facts->is_durable && facts->queued_mib >= QUEUED_MIB &&
	       facts->disk->p50_us >= MOST * facts->p50_us &&
	       name(facts, "disk_rate",
		    "The disk's rate: writes queued, with %.1f MiB in flight; the leader's write "
		    "took %s, and an append %s.",
		    facts->queued_mib, TIME(facts->disk->p50_us), TIME(facts->p50_us));
}

static bool log_window(struct facts *facts)
{
	return facts->step->refused >= REFUSED && name(facts, "window",
						       "The window: leaders answered %.0f %% of "
						       "the batches with BUSY, because the log "
						       "window was full or no space was ready.",
						       100.0 * facts->step->refused);
}

/** Little's law says how many records the producers held. */
static bool producer_window(struct facts *facts)
{
	const struct dp_bench_report *report = facts->report;
	double inflight = facts->per_s * facts->mean_us / 1e6;
	double asked = (double)facts->step->inflight;

	return asked * report->setup.record_bytes > WINDOW_MIN && inflight < HELD_BACK * asked &&
	       name(facts, "window",
		    "The window: the producers had room for %.0f records in flight, of %.0f; more "
		    "--sessions have more.",
		    inflight, asked);
}

/** An open loop appends whatever is due, so only a full window makes it fall behind. */
static bool overload(struct facts *facts)
{
	return facts->step->inflight == 0 && !facts->keeps_up && facts->report->unsent != 0 &&
	       name(facts, "window",
		    "The window: the producers had room for %.0f records/s, of %.0f; more "
		    "--sessions have more.",
		    facts->per_s, facts->report->setup.rate);
}

static bool elsewhere(struct facts *facts)
{
	bool is_seen = facts->report->setup.embedded ||
		       (facts->is_durable && facts->disk->p50_us >= MOST * MOST * facts->p50_us);

	return !facts->keeps_up && (!is_seen || facts->step->inflight == 0) &&
	       name(facts, "unknown",
		    "Unknown: an append took %s, the leader's write %s, and no thread of this "
		    "process was fully busy.",
		    TIME(facts->p50_us), TIME(facts->disk->p50_us));
}

static bool too_little(struct facts *facts)
{
	const struct dp_bench_thread *busy = &facts->step->busiest;

	return name(facts, "inflight",
		    "Too little in flight: %.0f records/s at %s each saturated nothing, and the "
		    "busiest thread worked %.0f %% of the time; raise %s.",
		    facts->per_s, TIME(facts->p50_us), 100.0 * (busy->nodes + busy->client),
		    facts->step->inflight != 0 ? "--inflight" : "--rate");
}

struct dp_bench_limit dp_bench_limit_find(const struct dp_bench_report *report,
					  const struct dp_bench_step *step)
{
	static bool (*const rules[])(struct facts *) = {
		nothing,    disk_rate,	     thread,   disk_stalls, disk_latency, disk_queue,
		log_window, producer_window, overload, elsewhere,   too_little,
	};
	struct facts facts = {
		.report = report,
		.step = step,
		.disk = &step->stages[WIRE_STAGE_DISK],
		.is_durable = report->setup.durability != WIRE_DURABLE_MEMORY,
		.per_s = dp_bench_report_per_s(report, step),
		.p50_us = dp_bench_latency_us(&step->latency, 0.5),
	};

	if (step->latency.count != 0)
		facts.mean_us = (double)step->latency.sum_ns / (double)step->latency.count / 1e3;
	facts.queued_mib = facts.per_s * facts.p50_us / 1e6 * report->setup.record_bytes / MIB;
	facts.keeps_up = step->inflight == 0 && facts.per_s >= KEEPS_UP * report->setup.rate;
	for (size_t i = 0; !rules[i](&facts); i++)
		continue;
	return facts.limit;
}

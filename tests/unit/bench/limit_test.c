#include "dataplane/bench/limit.h"

#include <string.h>

#include "tests/unit/unit.h"

static struct dp_bench_report report;
static struct dp_bench_step step;

/** A closed loop of one second in which every append takes `us`, most of it in the write. */
static void load(uint64_t inflight, qr_ns us)
{
	step = (struct dp_bench_step){
		.inflight = inflight, .acked = inflight * 1000000 / us, .busiest = {0.3, 0.1}};
	qr_histogram_record_many(&step.latency, us * 1000, step.acked);
	step.stages[WIRE_STAGE_DISK] = (struct dp_bench_stage){0.8 * (double)us, 0.9 * (double)us};
}

static int setup(void **state)
{
	(void)state;
	report = (struct dp_bench_report){
		.setup.embedded = true,
		.setup.replicas = 3,
		.setup.groups = 1,
		.setup.sessions = 1,
		.setup.record_bytes = 64,
		.setup.seconds = 1.0,
		.has_device = true,
		.device = {.quorum_write_4k_us_p50 = 200.0, .write_256k_qd4_mib_per_s = 400.0},
	};
	load(1000, 400);
	return 0;
}

static void expect(const char *stage, const char *evidence)
{
	struct dp_bench_limit limit = dp_bench_limit_find(&report, &step);

	assert_string_equal(limit.stage, stage);
	if (strstr(limit.text, evidence) == NULL)
		fail_msg("no '%s' in: %s", evidence, limit.text);
	assert_int_equal(limit.text[strlen(limit.text) - 1], '.');
}

static void with_room_everywhere_there_is_too_little_in_flight(void **state)
{
	(void)state;
	expect("inflight", "40 % of the time; raise --inflight");
}

static void a_lone_record_waits_for_the_disk(void **state)
{
	(void)state;
	load(1, 250);
	expect("disk_latency", "write took 200 us");
	report.setup.durability = WIRE_DURABLE_MEMORY;
	expect("inflight", "--inflight");
}

static void zeros_and_padding_use_the_disk_up_too(void **state)
{
	(void)state;
	step.written_bytes = (uint64_t)3 * 350 << 20;
	step.busiest.nodes = 0.9;
	step.refused = 0.5;
	expect("disk_rate", "wrote 350 MiB/s, 153 of them records, and the disk alone takes 400");
	report.has_device = false;
	expect("core_cpu", "90 %");
}

static void of_a_running_cluster_only_records_are_known_to_be_written(void **state)
{
	(void)state;
	report.setup.embedded = false;
	step.written_bytes = (uint64_t)3 * 350 << 20;
	expect("inflight", "--inflight");
	report.setup.record_bytes = 160;
	expect("disk_rate", "381 of them records");
}

static void a_full_thread_is_blamed_on_who_uses_most_of_it(void **state)
{
	(void)state;
	step.busiest = (struct dp_bench_thread){.nodes = 0.7, .client = 0.2};
	expect("core_cpu", "70 % of the time for nodes and 20 % for the client");
	step.busiest = (struct dp_bench_thread){.nodes = 0.2, .client = 0.7};
	expect("client", "70 % for the client");
}

static void a_slow_disk_is_the_cause_of_a_full_window(void **state)
{
	(void)state;
	step.refused = 0.25;
	expect("window", "25 % of the batches");
	load(1000, 5000);
	step.refused = 0.25;
	expect("disk_latency", "write took 4.00 ms");
}

static void a_queue_at_the_disk_is_its_rate_however_low(void **state)
{
	(void)state;
	report.setup.record_bytes = 1024;
	load(4096, 16000);
	expect("disk_rate", "writes queued, with 4.0 MiB in flight");
}

static void rare_stalls_of_the_disk_count_by_their_length(void **state)
{
	(void)state;
	qr_histogram_record_many(&step.latency, 12000000, step.acked / 40);
	expect("inflight", "--inflight");
	step.stages[WIRE_STAGE_DISK].p99_us = 11000.0;
	expect("disk_latency", "one write in a hundred took 11.0 ms");
}

static void a_throttled_disk_may_stall_most_appends_of_an_open_loop(void **state)
{
	(void)state;
	load(200, 40000);
	step.inflight = 0;
	report.setup.rate = 5000.0;
	step.stages[WIRE_STAGE_DISK] = (struct dp_bench_stage){650.0, 80000.0};
	expect("disk_latency", "one write in a hundred took 80.0 ms");
}

static void producers_may_hold_fewer_than_asked(void **state)
{
	(void)state;
	step.inflight = 4000;
	expect("window", "room for 1000 records in flight, of 4000");
	load(4000, 400);
	report.has_device = false;
	expect("inflight", "--inflight");
}

static void an_open_loop_is_judged_by_whether_it_keeps_up(void **state)
{
	(void)state;
	step.inflight = 0;
	report.setup.rate = (double)step.acked;
	expect("disk_latency", "write took 320 us");
	step.stages[WIRE_STAGE_DISK].p50_us = 100.0;
	expect("inflight", "raise --rate");
	report.setup.embedded = false;
	step.busiest = (struct dp_bench_thread){.client = 1.0};
	expect("inflight", "raise --rate");
	report.setup.rate *= 2.0;
	expect("client", "100 %");
	step.busiest.client = 0.5;
	report.unsent = 1;
	expect("window", "room for 2500000 records/s, of 5000000");
}

static void what_is_not_seen_is_not_named(void **state)
{
	(void)state;
	report.setup.embedded = false;
	step.stages[WIRE_STAGE_DISK] = (struct dp_bench_stage){0};
	expect("unknown", "no thread of this process");
	step = (struct dp_bench_step){.inflight = 1};
	expect("unknown", "no record");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(with_room_everywhere_there_is_too_little_in_flight, setup),
		cmocka_unit_test_setup(a_lone_record_waits_for_the_disk, setup),
		cmocka_unit_test_setup(zeros_and_padding_use_the_disk_up_too, setup),
		cmocka_unit_test_setup(of_a_running_cluster_only_records_are_known_to_be_written,
				       setup),
		cmocka_unit_test_setup(a_full_thread_is_blamed_on_who_uses_most_of_it, setup),
		cmocka_unit_test_setup(a_slow_disk_is_the_cause_of_a_full_window, setup),
		cmocka_unit_test_setup(rare_stalls_of_the_disk_count_by_their_length, setup),
		cmocka_unit_test_setup(a_throttled_disk_may_stall_most_appends_of_an_open_loop,
				       setup),
		cmocka_unit_test_setup(producers_may_hold_fewer_than_asked, setup),
		cmocka_unit_test_setup(an_open_loop_is_judged_by_whether_it_keeps_up, setup),
		cmocka_unit_test_setup(what_is_not_seen_is_not_named, setup),
		cmocka_unit_test_setup(a_queue_at_the_disk_is_its_rate_however_low, setup),
	};

	return cmocka_run_group_tests_name("bench/limit", tests, NULL, NULL);
}

/*
 * A process that hosts a whole cluster, with its threads, disks and rings: it recovers, elects,
 * follows what is published to it, and stops in order. DPDK can be started once in a process, so
 * the tests share one and run in their order.
 */
#include "tests/unit/unit.h"

#include "dataplane/lcore/observe.h"
#include "tests/unit/ports.h"

#include <ftw.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SECOND ((qr_ns)1000000000u)
#define PATIENCE_NS (30 * SECOND)
#define ALL_NODES 0xe

static char directory[] = "/tmp/quorate-test-XXXXXX";
static struct dp_config config;
static struct dp_process *process;
static uint64_t polled;

static int remove_entry(const char *path, const struct stat *status, int type, struct FTW *walk)
{
	(void)status;
	(void)type;
	(void)walk;
	return remove(path);
}

static void configure(void)
{
	struct dp_config_problem problem = {""};
	unsigned port = test_claim_ports();
	char text[2048];

	(void)snprintf(text, sizeof(text),
		       "[dataplane]\ncores = 2\nlcores = 2\nrun_dir = %s/run\n"
		       "[storage]\ndirect_io = off\nentry_max = 64K\nrecord_max = 64K\n"
		       "stride = 256K\nsegment = 1M\nwindow = 512K\nsegments_ahead = 1\n"
		       "sessions = 64\nwrite_max = 64K\n"
		       "[node 1]\ndata = %s/1\nhost = 127.0.0.1:%u\n"
		       "[node 2]\ndata = %s/2\nhost = 127.0.0.1:%u\n"
		       "[node 3]\ndata = %s/3\nhost = 127.0.0.1:%u\n"
		       "[log events]\npartitions = 2\n",
		       directory, directory, port, directory, port + 16, directory, port + 32);
	dp_config_defaults(&config);
	assert_int_equal(dp_config_parse(&config, text, "test.ini", &problem), QR_OK);
	assert_int_equal(dp_config_finish(&config, &problem), QR_OK);
}

static int make_directory(void **state)
{
	(void)state;
	if (mkdtemp(directory) == NULL)
		return 1;
	configure();
	return 0;
}

static int remove_directory(void **state)
{
	(void)state;
	/* NOLINTNEXTLINE(concurrency-mt-unsafe): the others have ended */
	return nftw(directory, remove_entry, 16, FTW_DEPTH | FTW_PHYS);
}

static bool count_turns(void *context, qr_ns now_ns)
{
	(void)now_ns;
	(void)__atomic_add_fetch((uint64_t *)context, 1, __ATOMIC_RELAXED);
	return false;
}

/** Wait for a condition, with a bound. */
static bool wait_until(bool (*holds)(void))
{
	qr_ns until = dp_clock_now() + PATIENCE_NS;

	while (!holds()) {
		if (dp_clock_now() > until)
			return false;
		(void)usleep(1000);
	}
	return true;
}

/** The leader of a core's first group that all nodes name; 0: they do not agree. */
static qr_node agreed_leader(uint8_t core)
{
	struct dp_core_view view;
	qr_node leader = 0;

	for (unsigned number = 0; dp_process_view(process, number, &view); number++) {
		struct dp_group_view group;

		if (view.core != core)
			continue;
		if (!dp_process_view_group(process, number, 0, &group) || group.status.leader == 0)
			return 0;
		if (leader != 0 && group.status.leader != leader)
			return 0;
		leader = group.status.leader;
	}
	return leader;
}

static bool is_led(void)
{
	return agreed_leader(0) != 0 && agreed_leader(1) != 0;
}

static bool is_recovered(void)
{
	return dp_process_is_recovered(process);
}

static void a_process_that_hosts_nobody_is_refused(void **state)
{
	struct dp_process_options options = {.config = &config, .quiet = true};
	struct dp_problem problem = {""};
	struct dp_process *none = NULL;

	(void)state;
	assert_int_equal(dp_process_create(&options, &none, &problem), QR_CONFIG);
	options.nodes = 0x20;
	assert_int_equal(dp_process_create(&options, &none, &problem), QR_CONFIG);
	assert_non_null(strstr(problem.text, "no [node 5]"));
	assert_null(none);
}

static void it_starts_and_recovers(void **state)
{
	struct dp_process_options options = {
		.config = &config, .nodes = ALL_NODES, .fabric_extra = 1, .quiet = true};
	struct dp_problem problem = {""};

	(void)state;
	if (dp_process_create(&options, &process, &problem) != QR_OK)
		fail_msg("%s", problem.text);
	dp_process_add_poller(process, 1, count_turns, &polled);
	if (dp_process_start(process, &problem) != QR_OK)
		fail_msg("%s", problem.text);
	assert_non_null(dp_process_fabric(process));
	assert_int_equal(dp_process_extra_endpoint(process, 0), 4);
	assert_true(wait_until(is_recovered));
}

static void groups_of_both_cores_elect_a_leader(void **state)
{
	(void)state;
	assert_true(wait_until(is_led));
	assert_true(__atomic_load_n(&polled, __ATOMIC_RELAXED) > 0);
}

static qr_node cut_off;

/** The others follow somebody else. */
static bool is_replaced(void)
{
	struct dp_core_view view;

	for (unsigned number = 0; dp_process_view(process, number, &view); number++) {
		struct dp_group_view group;

		if (view.core != 0 || view.node == cut_off)
			continue;
		if (!dp_process_view_group(process, number, 0, &group) ||
		    group.status.leader == 0 || group.status.leader == cut_off)
			return false;
	}
	return true;
}

static void a_leader_whose_links_are_down_is_replaced(void **state)
{
	qr_nodes others;

	(void)state;
	assert_true(wait_until(is_led));
	cut_off = agreed_leader(0);
	others = ALL_NODES & ~qr_nodes_of(cut_off);
	dp_host_set_links(dp_process_host(process, cut_off), others);
	assert_int_equal(dp_host_links(dp_process_host(process, cut_off)), others);
	assert_true(wait_until(is_replaced));
	dp_host_set_links(dp_process_host(process, cut_off), 0);
	assert_true(wait_until(is_led));
}

static void publishing_often_disturbs_nobody(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 1000; i++)
		dp_host_set_links(dp_process_host(process, 1), i % 2 == 0 ? 4 : 0);
	dp_host_set_links(dp_process_host(process, 1), 0);
	assert_true(wait_until(is_led));
}

static bool scrub_runs(void)
{
	bool runs;

	(void)dp_host_scrub_of(dp_process_host(process, 2), &runs);
	return runs;
}

static bool scrub_has_ended(void)
{
	return !scrub_runs();
}

/** Whoever was cut off may know its leader before it has anything of its log. */
static bool all_have_entries(void)
{
	struct dp_group_view group;

	for (unsigned number = 0; dp_process_view_group(process, number, 0, &group); number++) {
		if (group.status.commit == 0)
			return false;
	}
	return true;
}

/* Its state crosses threads twice: the request by RCU, what was seen by sequence locks. */
static void a_scrub_reads_all_cores_of_its_node(void **state)
{
	struct dp_group_view view;
	struct dp_core_view core;
	unsigned logs = 0;
	uint64_t pass;
	bool runs;

	(void)state;
	assert_true(wait_until(all_have_entries));
	for (unsigned round = 0; round < 2; round++) {
		pass = dp_host_scrub_of(dp_process_host(process, 2), &runs).pass;
		assert_false(runs);
		assert_true(dp_host_scrub(dp_process_host(process, 2), 1 << 20));
		assert_true(dp_host_scrub_of(dp_process_host(process, 2), &runs).pass != pass);
		assert_true(wait_until(scrub_has_ended));
	}
	pass = dp_host_scrub_of(dp_process_host(process, 2), &runs).pass;
	for (unsigned number = 0; dp_process_view(process, number, &core); number++) {
		assert_true(dp_process_view_group(process, number, 0, &view));
		assert_false(dp_process_view_group(process, number, 1, &view));
		assert_string_equal(
			dp_host_group(dp_process_host(process, core.node), view.status.group)->name,
			"events");
		assert_int_equal(view.scrub.pass, core.node == 2 ? pass : 0);
		assert_int_equal(view.scrub.state, core.node == 2 ? DP_SCRUB_DONE : DP_SCRUB_WAITS);
		assert_int_equal(view.scrub.passed_bytes, view.scrub.total_bytes);
		logs += core.node == 2 && view.scrub.verified_bytes > 0;
	}
	assert_int_equal(logs, 2);
}

static void links_and_scrubs_do_not_forget_each_other(void **state)
{
	uint64_t pass;
	bool runs;

	(void)state;
	assert_true(dp_host_scrub(dp_process_host(process, 2), 0));
	pass = dp_host_scrub_of(dp_process_host(process, 2), &runs).pass;
	dp_host_set_links(dp_process_host(process, 2), qr_nodes_of(1));
	assert_int_equal(dp_host_scrub_of(dp_process_host(process, 2), &runs).pass, pass);
	assert_true(wait_until(scrub_has_ended));
	assert_true(dp_host_scrub(dp_process_host(process, 2), 0));
	assert_int_equal(dp_host_links(dp_process_host(process, 2)), qr_nodes_of(1));
	dp_host_set_links(dp_process_host(process, 2), 0);
	assert_true(wait_until(scrub_has_ended));
}

static void ports_are_seen(void **state)
{
	struct dp_port_view view;

	(void)state;
	assert_true(dp_host_view_port(dp_process_host(process, 2), 0, &view));
	assert_true(dp_host_view_port(dp_process_host(process, 2), 1, &view));
	assert_true(view.is_up);
	assert_true(view.stats.rx_frames > 0);
	assert_false(dp_host_view_port(dp_process_host(process, 2), 2, &view));
	assert_null(dp_process_host(process, 9));
}

static void the_loops_measure_what_they_do(void **state)
{
	struct dp_core_view view;

	(void)state;
	for (unsigned number = 0; dp_process_view(process, number, &view); number++) {
		const struct qr_histogram *writes = view.device_writes;
		struct dp_group_view group;

		assert_true(view.counters.busy_ns > 0);
		assert_true(__atomic_load_n(&writes->count, __ATOMIC_RELAXED) > 0);
		assert_true(__atomic_load_n(&writes->max_ns, __ATOMIC_RELAXED) < PATIENCE_NS);
		assert_true(dp_process_view_group(process, number, 0, &group));
		assert_int_equal(group.use.window_bytes, 512 << 10);
		assert_true(group.use.used_bytes <= group.use.window_bytes);
		assert_false(dp_process_view_group(process, number, view.place_count, &group));
	}
}

/** DPDK's interrupt thread may look at DPDK's memory whenever it wakes. */
static bool has_interrupt_thread(void)
{
	char name[32] = "";
	glob_t threads;
	bool found = false;

	/* NOLINTNEXTLINE(concurrency-mt-unsafe): the lcores have ended */
	assert_int_equal(glob("/proc/self/task/*/comm", 0, NULL, &threads), 0);
	for (size_t i = 0; i < threads.gl_pathc; i++) {
		FILE *file = fopen(threads.gl_pathv[i], "re");

		if (file != NULL && fgets(name, sizeof(name), file) != NULL)
			found = found || strstr(name, "-intr") != NULL; /* "eal-" or "dpdk-" */
		if (file != NULL)
			(void)fclose(file);
	}
	globfree(&threads);
	return found;
}

static void it_stops_in_order(void **state)
{
	(void)state;
	dp_process_request_stop(process);
	assert_int_equal(dp_process_join(process, 5 * SECOND), QR_OK);
	assert_true(has_interrupt_thread());
	dp_process_destroy(process);
	assert_false(has_interrupt_thread());
}

/** Without a process, the later tests fail instead of crashing. */
static int needs_process(void **state)
{
	(void)state;
	return process != NULL ? 0 : -1;
}

#define PROCESS_TEST(name) cmocka_unit_test_setup(name, needs_process)

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_process_that_hosts_nobody_is_refused),
		cmocka_unit_test(it_starts_and_recovers),
		PROCESS_TEST(groups_of_both_cores_elect_a_leader),
		PROCESS_TEST(a_leader_whose_links_are_down_is_replaced),
		PROCESS_TEST(publishing_often_disturbs_nobody),
		PROCESS_TEST(a_scrub_reads_all_cores_of_its_node),
		PROCESS_TEST(links_and_scrubs_do_not_forget_each_other),
		PROCESS_TEST(ports_are_seen),
		PROCESS_TEST(the_loops_measure_what_they_do),
		PROCESS_TEST(it_stops_in_order),
	};

	return cmocka_run_group_tests(tests, make_directory, remove_directory);
}

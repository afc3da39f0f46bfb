/* From the configuration to what is built: groups, cores, endpoints, memory. */
#include "tests/unit/unit.h"

#include <stdio.h>

#include "dataplane/lcore/plan.h"
#include "dataplane/port/vdev.h"
#include "storage/engine/log.h"

#include <string.h>

#define NODES "[node 1]\ndata = /1\npriority = 9\n[node 2]\ndata = /2\n[node 5]\ndata = /5\n"

static struct dp_config config;
static struct dp_plan plan;
static struct store_roster_log logs[16];
static struct dp_core_config core;
static struct dp_budget budget;

static void make(const char *text, qr_nodes hosted)
{
	struct dp_config_problem problem;

	dp_config_defaults(&config);
	assert_int_equal(dp_config_parse(&config, text, "t.ini", &problem), QR_OK);
	assert_int_equal(dp_config_finish(&config, &problem), QR_OK);
	dp_plan_init(&plan, &config, hosted, 2);
}

static void logs_are_the_same_on_every_node_but_for_who_waits(void **state)
{
	struct store_roster_log other[16];

	(void)state;
	make(NODES
	     "[log a]\npartitions = 2\n[log b]\nreplicas = 1\nstandby = 2\ndurability = memory\n",
	     2);
	assert_int_equal(plan.group_count, 3);
	dp_plan_logs(&plan, 1, logs);
	dp_plan_logs(&plan, 2, other);
	assert_int_equal(logs[0].group, 1);
	assert_int_equal(logs[1].group, 2);
	assert_int_equal(logs[1].partition, 1);
	assert_string_equal(logs[2].name, "b");
	assert_int_equal(logs[2].settings.durability, WIRE_DURABLE_MEMORY);
	assert_int_equal(logs[2].hosts, 6);
	assert_int_equal(logs[2].founders, 2);
	assert_false(logs[2].waits);
	assert_true(other[2].waits);
}

static void what_a_log_keeps_holds_for_each_of_its_groups(void **state)
{
	(void)state;
	make(NODES "[log a]\npartitions = 2\nretention_bytes = 1G\n[log b]\nretention_age = 2h\n",
	     2);
	dp_plan_logs(&plan, 1, logs);
	assert_int_equal(logs[0].settings.retention_bytes, 1 << 30);
	assert_int_equal(logs[1].settings.retention_bytes, 1 << 30);
	assert_int_equal(logs[1].settings.retention_age_ms, 0);
	assert_int_equal(logs[2].settings.retention_bytes, 0);
	assert_int_equal(logs[2].settings.retention_age_ms, (uint64_t)7200 * 1000);
}

static void the_kernels_link_can_have_jumbo_frames(void **state)
{
	(void)state;
	make("[dataplane]\nlink = host\ndatagram_max = 8972\n" NODES "[log a]\n", 4);
	dp_plan_core(&plan, 2, 0, &core);
	assert_int_equal(core.nodes.peers[0].datagram_max, 8972);
}

static void a_core_knows_its_peers_and_all_endpoints(void **state)
{
	(void)state;
	make("[dataplane]\ncores = 2\n" NODES "[log a]\n", 4);
	dp_plan_core(&plan, 2, 1, &core);
	assert_int_equal(core.nodes.peer_count, 2);
	assert_int_equal(core.nodes.peers[0].node, 1);
	assert_int_equal(core.nodes.peers[1].node, 5);
	assert_int_equal(core.nodes.peers[0].cores, 2);
	assert_int_equal(core.nodes.count, 3);
	assert_int_equal(core.nodes.endpoints[0][2].node, 5);
	assert_int_equal(core.nodes.endpoints[0][2].port, 7500);
	assert_int_equal(core.geometry.segment_blocks, (64u << 20) / 4096);
	assert_int_equal(core.election_timeout_ns, 150000000);
	assert_int_equal(core.core, 1);
	assert_true(core.readers >= 1 + core.nodes.peer_count);
	assert_int_equal(core.cluster, wire_cluster_id("quorate"));
}

static void extra_endpoints_follow_the_highest_node(void **state)
{
	(void)state;
	make(NODES "[log a]\n", 0x26);
	assert_int_equal(plan.link, DP_LINK_RING);
	assert_int_equal(dp_plan_highest_node(&plan), 5);
	assert_int_equal(dp_plan_fabric(&plan), 8);
	assert_int_equal(dp_plan_runners(&plan), 3);
	assert_int_equal(plan.lcores, 3);
}

#define LAB "[cluster]\nprofile = lab\n[node 1]\ndata = /d\ndevice = qrnone0\n"

static void datagrams_fit_the_link_and_the_clients(void **state)
{
	(void)state;
	make(NODES "[log a]\n", 0x26);
	assert_int_equal(plan.peer_datagram_bytes, DP_RING_DATAGRAM_MAX);
	assert_int_equal(plan.client_datagram_bytes, DP_HOST_DATAGRAM_MAX);
	make(NODES "host = 10.0.0.5:7000\n[log a]\n", 0x20);
	assert_int_equal(plan.endpoints[0].datagram_max, DP_HOST_DATAGRAM_MAX);
	assert_int_equal(plan.endpoints[2].datagram_max, 1472);
	assert_int_equal(plan.client_datagram_bytes, DP_HOST_DATAGRAM_MAX);
	make(NODES "host = [fd00::5]:7000\n[log a]\n", 0x20);
	assert_int_equal(plan.endpoints[2].datagram_max, 1452);
	/* On a card the headers of the node's family count; the test's interface does not exist. */
	make(LAB "address = 10.0.0.1/24\n[log a]\n", 2);
	assert_int_equal(plan.peer_datagram_bytes, 1472);
	make(LAB "address = fd00::1/64\n[log a]\n", 2);
	assert_int_equal(plan.peer_datagram_bytes, 1452);
	assert_int_equal(plan.cards[0].datagram_max, 1452);
	make("[dataplane]\ndatagram_max = 1500\n" NODES "[log a]\n", 2);
	assert_int_equal(plan.peer_datagram_bytes, 1500);
}

/** A host's port has the buffers of the card, and an answer by the card has to fit its frames. */
static void clients_of_a_node_with_a_card_have_datagrams_that_fit(void **state)
{
	static const struct {
		const char *between_nodes;
		uint32_t by_host; /* on the node's own machine */
		uint32_t by_card;
		uint32_t answer;
	} cases[] = {
		{"0", 1472, 1472, 1472}, {"8972", 8972, 1472, 1472}, {"1300", 1472, 1300, 1300}};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		char text[256];

		(void)snprintf(text, sizeof(text),
			       "[dataplane]\ndatagram_max = %s\n" LAB
			       "address = 10.0.0.1/24\n[log a]\n",
			       cases[i].between_nodes);
		make(text, 2);
		dp_plan_logs(&plan, 1, logs);
		dp_plan_core(&plan, 1, 0, &core);
		assert_int_equal(plan.endpoints[0].datagram_max, cases[i].by_host);
		assert_int_equal(plan.cards[0].datagram_max, cases[i].by_card);
		assert_int_equal(core.entrances[1].datagram_max, cases[i].answer);
	}
}

static void the_budget_is_the_sum_of_its_rows_and_grows_with_the_groups(void **state)
{
	uint64_t sum = 0;
	uint64_t one;

	(void)state;
	make(NODES "[log a]\n", 2);
	dp_plan_budget(&plan, &budget);
	for (uint32_t i = 0; i < budget.row_count; i++)
		sum += budget.rows[i].bytes;
	assert_int_equal(sum, budget.total_bytes);
	one = budget.total_bytes;
	make(NODES "[log a]\npartitions = 3\n", 2);
	dp_plan_budget(&plan, &budget);
	assert_int_equal(budget.total_bytes,
			 one + 2 * (dp_partition_bytes() + config.window_bytes));
	make(NODES "[log a]\npartitions = 20\n", 2);
	dp_plan_budget(&plan, &budget);
	assert_int_equal(budget.total_bytes,
			 one + 19 * dp_partition_bytes() + 15 * config.window_bytes);
	make(NODES "[storage]\njournal = 0\n[log a]\n", 2);
	dp_plan_budget(&plan, &budget);
	assert_int_equal(budget.total_bytes, one - config.segment_bytes);
}

static void a_core_without_partitions_gets_one_window(void **state)
{
	(void)state;
	make(NODES "[dataplane]\ncores = 2\n[log a]\n", 2);
	assert_int_equal(dp_plan_expected(&plan, 1, 0), 0);
	dp_plan_core(&plan, 1, 0, &core);
	assert_int_equal(core.windows, 1);
}

static void a_budget_is_printed_with_its_total(void **state)
{
	char text[4096];
	FILE *stream;

	(void)state;
	make(NODES "[log a]\n", 2);
	dp_plan_budget(&plan, &budget);
	stream = fmemopen(text, sizeof(text), "w");
	dp_budget_print(&budget, stream);
	assert_int_equal(fclose(stream), 0);
	assert_non_null(strstr(text, "packet buffers"));
	assert_non_null(strstr(text, "node 1 core 0: log windows (1)"));
	assert_non_null(strstr(text, "total"));
}

static void the_control_plane_knows_what_an_empty_partition_takes(void **state)
{
	(void)state;
	make(NODES "[log a]\n[storage]\nready = 1M\n", 2);
	assert_int_equal(dp_config_empty_bytes(&config),
			 store_log_new_bytes(qr_blocks_for(config.ready_bytes)));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(logs_are_the_same_on_every_node_but_for_who_waits),
		cmocka_unit_test(what_a_log_keeps_holds_for_each_of_its_groups),
		cmocka_unit_test(the_kernels_link_can_have_jumbo_frames),
		cmocka_unit_test(a_core_knows_its_peers_and_all_endpoints),
		cmocka_unit_test(extra_endpoints_follow_the_highest_node),
		cmocka_unit_test(datagrams_fit_the_link_and_the_clients),
		cmocka_unit_test(clients_of_a_node_with_a_card_have_datagrams_that_fit),
		cmocka_unit_test(the_budget_is_the_sum_of_its_rows_and_grows_with_the_groups),
		cmocka_unit_test(a_core_without_partitions_gets_one_window),
		cmocka_unit_test(a_budget_is_printed_with_its_total),
		cmocka_unit_test(the_control_plane_knows_what_an_empty_partition_takes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

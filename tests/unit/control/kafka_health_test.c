/*
 * What the replicas' reports say about a partition's leader and its in-sync replicas.
 */
#include "control/gateway/cluster/health.h"
#include "control/shared/kafka/protocol/messages.h"

#include "consensus/contract/replica.h"
#include "tests/unit/unit.h"

#include <stdlib.h>

#define GROUP 7
#define ALL ((qr_nodes)0xe)

static struct kafka_health health;
static qr_ns now_ns;

/** A leader reports. Node 3 has the entries up to `match`. */
static struct kafka_partition_health lead(qr_node node, qr_term term, qr_index commit,
					  qr_index match)
{
	const struct wire_status_group report = {
		.group = GROUP,
		.role = QR_ROLE_LEADER,
		.term = term,
		.commit = commit,
		.configuration.voters = ALL,
		.peer_count = 1,
		.peers = {{.node = 3, .match = match, .connected = match != 0}},
	};

	(void)kafka_health_take(&health, node, &report, &(struct wire_health_group){0}, now_ns);
	return kafka_health_of(&health, GROUP);
}

static bool is_offline_after(unsigned seconds, qr_nodes reported)
{
	now_ns += seconds * QR_SECOND;
	while (reported != 0)
		health.reported_ns[qr_nodes_take(&reported)] = now_ns;
	(void)kafka_health_judge(&health, 3 * QR_SECOND, now_ns);
	assert_int_equal(health.offline_count, kafka_health_of(&health, GROUP).is_offline);
	return health.offline_count != 0;
}

static int start(void **state)
{
	const struct quorate_partition partition = {.group = GROUP,
						    .replicas = ALL | qr_nodes_of(4)};

	(void)state;
	now_ns = 60 * QR_SECOND;
	free(health.partitions);
	health = (struct kafka_health){0};
	kafka_health_list(&health,
			  &(struct dp_cluster_view){.partitions = &partition, .partition_count = 1},
			  now_ns);
	assert_int_equal(lead(1, 5, 10, 10).replicas, ALL);
	return 0;
}

static void a_deposed_leader_does_not_lower_the_epoch(void **state)
{
	(void)state;
	assert_int_equal(lead(2, 6, 11, 11).leader, 2);
	assert_int_equal(lead(1, 5, 10, 10).term, 6);
}

static void a_follower_is_in_sync_while_it_keeps_up(void **state)
{
	(void)state;
	assert_int_equal(lead(1, 5, 20, 10).in_sync, ALL);
	now_ns += CTL_SYNC_NS - 1;
	assert_int_equal(lead(1, 5, 30, 11).in_sync, ALL);
	now_ns += 1;
	assert_false(qr_nodes_has(lead(1, 5, 40, 12).in_sync, 3));
	assert_false(qr_nodes_has(lead(1, 5, 50, 39).in_sync, 3));
	assert_int_equal(lead(1, 5, 60, 50).in_sync, ALL);
	health.bad_disks = qr_nodes_of(2);
	assert_int_equal(lead(1, 5, 60, 60).in_sync, ALL & ~qr_nodes_of(2));
	assert_false(qr_nodes_has(lead(1, 5, 60, 0).in_sync, 3));
}

static void only_fresh_reports_make_a_partition_offline(void **state)
{
	(void)state;
	assert_false(is_offline_after(60, ALL));
	health.silent = qr_nodes_of(1);
	assert_false(is_offline_after(0, 0));
	assert_false(is_offline_after(2, ALL));
	assert_false(is_offline_after(60, qr_nodes_of(2)));
	assert_true(is_offline_after(0, qr_nodes_of(3)));
	assert_false(lead(2, 6, 11, 11).is_offline);
}

static void a_partition_without_most_replicas_is_offline_at_once(void **state)
{
	(void)state;
	health.silent = qr_nodes_of(1) | qr_nodes_of(2);
	assert_false(is_offline_after(1, ALL));
	health.hears_most = true;
	health.silent = qr_nodes_of(1);
	assert_false(is_offline_after(0, ALL));
	health.silent |= qr_nodes_of(2);
	assert_true(is_offline_after(0, ALL));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(a_deposed_leader_does_not_lower_the_epoch, start),
		cmocka_unit_test_setup(a_follower_is_in_sync_while_it_keeps_up, start),
		cmocka_unit_test_setup(only_fresh_reports_make_a_partition_offline, start),
		cmocka_unit_test_setup(a_partition_without_most_replicas_is_offline_at_once, start),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

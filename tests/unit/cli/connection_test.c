/*
 * Which partitions a log's name stands for.
 */
#include "control/cli/records/connection.h"

#include "tests/unit/control/fake_node.h"
#include "tests/unit/unit.h"

#include <stdio.h>

#define SECOND 1000000000ull

static struct fake_node fake;

/* Returns the partition that the connection chose. */
static uint64_t find(const char *log, uint64_t partition, enum ctl_exit expected_exit)
{
	char endpoint[32];
	struct ctl_options options = {.target = {.endpoints = endpoint, .cluster = "demo"},
				      .timeout = 20 * SECOND};
	const struct ctl_arguments arguments = {.options = &options, .log = {log, partition}};
	struct ctl_connection connection;

	(void)snprintf(endpoint, sizeof(endpoint), "127.0.0.1:%u", fake.port);
	assert_int_equal(ctl_connection_init(&connection, &arguments), expected_exit);
	assert_true(expected_exit != CTL_EXIT_OK || connection.partition_count == FAKE_PARTITIONS);
	ctl_connection_fini(&connection);
	ctl_options_fini(&options);
	return connection.partition;
}

static void a_name_is_the_whole_log_or_one_partition(void **state)
{
	(void)state;
	fake_node_start(&fake, 0);
	assert_true(find("events", CTL_PARTITION_UNSET, CTL_EXIT_OK) == CTL_PARTITION_UNSET);
	assert_int_equal(find("events", FAKE_PARTITIONS - 1, CTL_EXIT_OK), FAKE_PARTITIONS - 1);
	(void)find("events", FAKE_PARTITIONS, CTL_EXIT_FAILED);
	(void)find("evnets", 0, CTL_EXIT_FAILED);
	fake_node_stop(&fake);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_name_is_the_whole_log_or_one_partition),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

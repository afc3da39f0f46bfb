/*
 * What a group's home holds after a crash, and when members may learn of a change.
 */
#include "tests/unit/kafka/coordinator/disk.h"

#include <stdio.h>

static struct client a;

static int set_up(void **state)
{
	(void)state;
	rig_init(1);
	disk_init(100, 64);
	client_init(&a, "one");
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	disk_fini();
	rig_fini();
	return 0;
}

static void join(struct client *client)
{
	assert_int_equal(client_join(client), DELAYED);
	disk_step();
	assert_int_equal(client_poll_join(client), DELAYED);
	disk_flush();
	assert_int_equal(client_poll_join(client), KAFKA_OK);
}

static void rebalance(struct client *client)
{
	struct kafka_assignment row = {.bytes = kafka_text("all")};

	join(client);
	row.member = kafka_text(client->id);
	assert_int_equal(client_sync(client, &row, 1), DELAYED);
	disk_flush();
	assert_int_equal(client_poll_sync(client), KAFKA_OK);
}

static void restart(uint64_t kept)
{
	disk_crash(kept);
	disk_take_over();
}

static void a_fenced_instance_stays_fenced(void **state)
{
	struct client restarted;

	(void)state;
	rebalance(&a);
	client_init(&restarted, "one");
	join(&restarted);
	restart(0);
	assert_int_equal(client_heartbeat(&a), KAFKA_FENCED_INSTANCE_ID);
	assert_int_equal(client_sync(&restarted, NULL, 0), KAFKA_OK);
	assert_true(kafka_is_same(restarted.synced.assignment, kafka_text("all")));
}

static void a_pause_expires_nobody_and_writes_nothing(void **state)
{
	(void)state;
	rebalance(&a);
	kafka_home_enter(&rig.coordinator, disk.journal.home, KAFKA_HOME_PAUSED);
	rig_pass(SESSION_MS);
	assert_int_equal(client_heartbeat(&a), KAFKA_NOT_COORDINATOR);
	kafka_home_enter(&rig.coordinator, disk.journal.home, KAFKA_HOME_SERVING);
	rig_pass(TAKEOVER_MS - 1); /* a longer silence is stored */
	disk_step();
	assert_int_equal(disk.end, disk.durable_end);
	rig_pass(SESSION_MS - TAKEOVER_MS);
	assert_int_equal(client_heartbeat(&a), KAFKA_OK);
}

static void a_deleted_group_does_not_return(void **state)
{
	(void)state;
	rebalance(&a);
	rig_pass(SESSION_MS);
	disk_flush();
	restart(0);
	assert_int_equal(rig.coordinator.group_count, 0);
}

static void a_torn_checkpoint_loses_no_group(void **state)
{
	char name[16];

	(void)state;
	for (unsigned g = 0; rig.coordinator.group_count < 5; g++) {
		(void)snprintf(name, sizeof(name), "g%u", g);
		client_init(&a, NULL);
		a.join.group = kafka_text(name);
		if (kafka_home_index(a.join.group) == kafka_home_index(kafka_text("g")))
			rebalance(&a);
	}
	for (uint64_t kept = 0; kept < disk.window; kept++) {
		disk.journal.wants_checkpoint = true;
		disk_step();
		restart(kept);
		assert_int_equal(rig.coordinator.group_count, 5);
	}
	assert_int_not_equal(disk.journal.base, 0);
}

static void a_load_stays_short_however_often_coordinators_change(void **state)
{
	(void)state;
	for (unsigned round = 0; round < 2000; round++) {
		rebalance(&a);
		if (round % 50 == 0)
			restart(0);
		assert_in_range(disk.end - disk.journal.base, 1, 1100);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_fenced_instance_stays_fenced, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_pause_expires_nobody_and_writes_nothing, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(a_deleted_group_does_not_return, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_torn_checkpoint_loses_no_group, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(
			a_load_stays_short_however_often_coordinators_change, set_up, tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

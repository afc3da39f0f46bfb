/*
 * The coordinator's limits, and the positions that it keeps for each group.
 */
#include "consensus/wire/transactions.h"
#include "control/shared/kafka/coordinator/positions.h"
#include "tests/unit/kafka/coordinator/rig.h"

#include <stdio.h>

static struct client client;

static int set_up(void **state)
{
	(void)state;
	rig_init(1);
	client_init(&client, NULL);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	rig_fini();
	return 0;
}

static int join_anew(unsigned group)
{
	static char name[16];

	(void)snprintf(name, sizeof(name), "g%u", group);
	client.id[0] = '\0';
	client.join.group = kafka_text(name);
	return client_join(&client);
}

static qr_offset position(qr_group partition)
{
	return kafka_position(&rig.coordinator, client.join.group, partition);
}

/** Returns the position after an OffsetFetch that began in this turn. */
static qr_offset fetch(qr_group partition, qr_offset offset)
{
	kafka_position_fetched(&rig.coordinator, client.join.group, partition, offset,
			       rig.coordinator.now_ns);
	return position(partition);
}

static void groups_are_limited(void **state)
{
	(void)state;
	for (unsigned g = 0; g < KAFKA_GROUPS_MAX; g++)
		assert_int_equal(join_anew(g), KAFKA_OK);
	assert_int_equal(join_anew(KAFKA_GROUPS_MAX), KAFKA_GROUP_MAX_SIZE_REACHED);
	rig_pass(SESSION_MS);
	assert_int_equal(join_anew(KAFKA_GROUPS_MAX), KAFKA_OK);
}

static void the_leader_of_a_full_group_sees_every_member(void **state)
{
	struct client leader;

	(void)state;
	assert_int_equal(join_anew(0), KAFKA_OK);
	leader = client;
	for (unsigned m = 1; m < KAFKA_MEMBERS_MAX; m++)
		assert_int_equal(join_anew(0), DELAYED);
	assert_int_equal(join_anew(0), KAFKA_GROUP_MAX_SIZE_REACHED);
	assert_int_equal(client_join(&leader), KAFKA_OK);
	assert_int_equal(leader.joined.members.count, KAFKA_MEMBERS_MAX);
}

static void a_full_coordinator_still_rebalances(void **state)
{
	static uint8_t bytes[KAFKA_MEMBERS_MAX_BYTES];
	struct kafka_assignment row = {.bytes = {bytes, 1}};

	(void)state;
	assert_int_equal(client_join(&client), KAFKA_OK);
	client.offers[0].metadata.data = bytes;
	client.offers[0].metadata.size_bytes += sizeof(bytes) - rig.coordinator.used_bytes + 1;
	assert_int_equal(client_join(&client), KAFKA_GROUP_MAX_SIZE_REACHED);
	client.offers[0].metadata.size_bytes--;
	assert_int_equal(client_join(&client), KAFKA_OK);
	assert_int_equal(client.generation, 2);
	row.member = kafka_text(client.id);
	assert_int_equal(client_sync(&client, &row, 1), KAFKA_GROUP_MAX_SIZE_REACHED);
	assert_int_equal(fetch(1, 10), WIRE_ANY_OFFSET);
	assert_int_equal(join_anew(1), KAFKA_GROUP_MAX_SIZE_REACHED);
	assert_int_equal(rig.coordinator.group_count, 1);
}

static void each_partition_has_its_position(void **state)
{
	(void)state;
	assert_int_equal(fetch(1, 10), WIRE_ANY_OFFSET);
	assert_int_equal(client_join(&client), KAFKA_OK);
	for (qr_group p = 0; p < 100; p++)
		assert_int_equal(fetch(p * 37 % 100, p), p);
	for (qr_group p = 0; p < 100; p++)
		assert_int_equal(position(p * 37 % 100), p);
	assert_int_equal(position(100), WIRE_ANY_OFFSET);
}

static void only_a_new_generation_fetches_a_higher_position(void **state)
{
	(void)state;
	assert_int_equal(client_join(&client), KAFKA_OK);
	assert_int_equal(client_sync(&client, NULL, 0), KAFKA_OK);
	assert_int_equal(fetch(1, 10), 10);
	assert_int_equal(fetch(1, 20), 10);
	assert_int_equal(client_join(&client), KAFKA_OK);
	assert_int_equal(fetch(1, 20), 20);
}

static void only_a_later_fetch_undoes_a_commit(void **state)
{
	(void)state;
	assert_int_equal(client_join(&client), KAFKA_OK);
	assert_int_equal(fetch(1, 10), 10);
	kafka_position_committed(&rig.coordinator, client.join.group, 1, 30);
	kafka_position_committed(&rig.coordinator, client.join.group, 1, 20);
	assert_int_equal(fetch(1, 10), 30);
	rig_pass(1);
	assert_int_equal(fetch(1, 10), 10);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(groups_are_limited, set_up, tear_down),
		cmocka_unit_test_setup_teardown(the_leader_of_a_full_group_sees_every_member,
						set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_full_coordinator_still_rebalances, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(each_partition_has_its_position, set_up, tear_down),
		cmocka_unit_test_setup_teardown(only_a_new_generation_fetches_a_higher_position,
						set_up, tear_down),
		cmocka_unit_test_setup_teardown(only_a_later_fetch_undoes_a_commit, set_up,
						tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

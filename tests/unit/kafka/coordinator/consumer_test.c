/*
 * The rules of the consumer protocol, and its assignors.
 */
#include "tests/unit/kafka/coordinator/consumer_rig.h"

#define CONSUMERS 20

static struct consumer all[CONSUMERS];
static struct consumer *const a = &all[0];
static struct consumer *const b = &all[1];

static int set_up(void **state)
{
	(void)state;
	consumer_rig_init(1);
	for (int c = 0; c < CONSUMERS; c++)
		all[c] = (struct consumer){.id = {(char)('a' + c)}, .topics = 1};
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	rig_fini();
	return 0;
}

/** Let the first consumers follow their assignments. */
static void settle(int count)
{
	for (int step = 0; step < 5 * count; step++) {
		assert_int_equal(consumer_heartbeat(&all[step % count]), KAFKA_OK);
		all[step % count].held = all[step % count].assigned;
	}
}

static void a_partition_moves_only_after_its_owner_has_let_go(void **state)
{
	(void)state;
	settle(1);
	assert_int_equal(consumer_heartbeat(b), KAFKA_OK);
	assert_int_equal(consumer_heartbeat(a), KAFKA_OK);
	assert_int_equal(__builtin_popcount(a->assigned), 3);
	a->is_brief = true;
	assert_int_equal(consumer_heartbeat(a), KAFKA_OK);
	assert_int_equal(consumer_heartbeat(b), KAFKA_OK);
	assert_int_equal(b->assigned, 0);
	assert_string_equal(kafka_consumer_state(the_group()), "Reconciling");
	assert_int_equal(consumer_commit(a, 1, false), KAFKA_OK);
	a->is_brief = false;
	settle(2);
	assert_int_equal(a->held ^ b->held, 0x3f);
	assert_int_equal(consumer_commit(a, 1, false), KAFKA_STALE_MEMBER_EPOCH);
	assert_int_equal(consumer_commit(a, 1, true), KAFKA_ILLEGAL_GENERATION);
	assert_int_equal(consumer_commit(a, 3, false), KAFKA_STALE_MEMBER_EPOCH);
	assert_int_equal(consumer_commit(a, 2, true), KAFKA_OK);
	assert_int_equal(kafka_consumer_validate_fetch(the_group(), kafka_text("a"), 1),
			 KAFKA_STALE_MEMBER_EPOCH);
	assert_int_equal(kafka_consumer_validate_fetch(the_group(), kafka_text("z"), 2),
			 KAFKA_UNKNOWN_MEMBER_ID);
	assert_int_equal(kafka_consumer_validate_fetch(the_group(), kafka_text(""), -1), KAFKA_OK);
	for (a->epoch = 1; a->epoch <= 3; a->epoch += 2)
		assert_int_equal(consumer_heartbeat(a), KAFKA_FENCED_MEMBER_EPOCH);
}

static void a_member_that_does_not_revoke_is_removed(void **state)
{
	(void)state;
	settle(1);
	assert_int_equal(consumer_heartbeat(b), KAFKA_OK);
	for (int half = 0; half < 2; half++) {
		assert_int_equal(consumer_heartbeat(a), KAFKA_OK);
		rig_pass(REBALANCE_MS / 2);
	}
	assert_int_equal(consumer_heartbeat(a), KAFKA_UNKNOWN_MEMBER_ID);
	assert_int_equal(consumer_heartbeat(b), KAFKA_OK);
	assert_int_equal(b->assigned, 0x3f);
}

static void an_assignment_is_repeated_until_it_is_confirmed(void **state)
{
	(void)state;
	assert_int_equal(consumer_heartbeat(a), KAFKA_OK);
	a->assigned = 0;
	a->is_brief = true;
	assert_int_equal(consumer_heartbeat(a), KAFKA_OK);
	assert_int_equal(a->assigned, 0x3f);
}

static void uniform_moves_only_what_a_newcomer_gets(void **state)
{
	(void)state;
	for (int count = 1; count <= CONSUMERS; count++) {
		struct consumer before[CONSUMERS];

		memcpy(before, all, sizeof(all));
		all[count - 1].topics = 7;
		settle(count);
		assert_int_equal(__builtin_popcount(all[count - 1].held), 18 / count);
		for (int c = 0; c < count - 1; c++)
			assert_int_equal(all[c].held & ~before[c].held, 0);
	}
}

static void uniform_balances_different_subscriptions(void **state)
{
	(void)state;
	a->topics = 7;
	b->topics = 3;
	settle(3);
	for (int c = 0; c < 3; c++)
		assert_in_range(__builtin_popcount(all[c].held), 5, 7);
}

static void range_divides_equal_topics_alike(void **state)
{
	(void)state;
	a->assignor = "range";
	a->topics = b->topics = 3;
	topic_sizes[0] = topic_sizes[1] = 5;
	settle(2);
	assert_int_equal(a->held, 0x0707);
	assert_int_equal(b->held, 0x1818);
}

static void a_new_topic_is_divided_in_one_epoch(void **state)
{
	(void)state;
	topic_sizes[0] = 0;
	settle(3);
	topic_sizes[0] = 6;
	settle(3);
	assert_string_equal(kafka_consumer_state(the_group()), "Assigning");
	rig_pass(4000);
	settle(3);
	assert_int_equal(__builtin_popcount(a->held), 2);
	assert_int_equal(a->epoch, 4);
	assert_int_equal(consumer_commit(a, 3, true), KAFKA_OK); /* the member has lost nothing */
}

static void a_static_member_returns_without_a_rebalance(void **state)
{
	(void)state;
	a->instance = all[2].instance = "one";
	settle(2);
	assert_int_equal(consumer_heartbeat(&all[2]), KAFKA_UNRELEASED_INSTANCE_ID);
	a->epoch = KAFKA_EPOCH_LEAVE_STATIC;
	assert_int_equal(consumer_heartbeat(a), KAFKA_OK);
	assert_int_equal(consumer_commit(a, 2, false), KAFKA_STALE_MEMBER_EPOCH);
	rig_pass(KAFKA_CONSUMER_SESSION_MS - 1);
	assert_int_equal(consumer_heartbeat(&all[2]), KAFKA_OK);
	assert_int_equal(all[2].assigned, a->held);
	assert_int_equal(all[2].epoch, 2);
	assert_int_equal(consumer_heartbeat(a), KAFKA_UNKNOWN_MEMBER_ID);
}

static void only_ordinary_consumers_are_converted(void **state)
{
	(void)state;
	for (int has_user_data = 0; has_user_data < 2; has_user_data++) {
		uint8_t rooms[2][MESSAGE_BYTES] = {{0}};
		struct kafka_assignment row = {.bytes = encode_assignment(rooms[0], 0x3f)};
		struct client client;

		client_init(&client, NULL);
		if (has_user_data)
			client.offers[0].metadata = encode_subscription(rooms[1], 1, 0);
		rooms[0][row.bytes.size_bytes++ - 1] = 1;
		assert_int_equal(client_join(&client), KAFKA_OK);
		row.member = kafka_text(client.id);
		assert_int_equal(client_sync(&client, &row, 1), KAFKA_OK);
		assert_int_equal(consumer_heartbeat(a), KAFKA_GROUP_ID_NOT_FOUND);
		assert_int_equal(client_heartbeat(&client), KAFKA_OK);
		assert_int_equal(client_leave(&client), KAFKA_OK);
	}
	settle(1);
}

static void a_coordinator_without_a_home_waits_after_a_takeover(void **state)
{
	(void)state;
	rig.brokers.changed_ns = rig.coordinator.now_ns;
	assert_int_equal(consumer_heartbeat(a), KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
	rig_pass(TAKEOVER_MS);
	settle(1);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		CASE(a_partition_moves_only_after_its_owner_has_let_go),
		CASE(a_member_that_does_not_revoke_is_removed),
		CASE(an_assignment_is_repeated_until_it_is_confirmed),
		CASE(uniform_moves_only_what_a_newcomer_gets),
		CASE(uniform_balances_different_subscriptions),
		CASE(range_divides_equal_topics_alike),
		CASE(a_new_topic_is_divided_in_one_epoch),
		CASE(a_static_member_returns_without_a_rebalance),
		CASE(only_ordinary_consumers_are_converted),
		CASE(a_coordinator_without_a_home_waits_after_a_takeover),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

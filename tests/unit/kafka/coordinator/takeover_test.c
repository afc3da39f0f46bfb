/*
 * Timeouts while a group's coordinator keeps changing or pausing. Each test runs with both faults.
 */
#include "control/shared/kafka/journal/image.h"
#include "tests/unit/kafka/coordinator/consumer_rig.h"
#include "tests/unit/kafka/coordinator/disk.h"

#define TICK_MS 100
#define OUTAGE_MS 3600000
#define TENURE_MS 8000 /* shorter than every timeout here */
#define LONG_REBALANCE_MS 20000

static bool is_pausing;
static struct consumer live_consumer;
static struct consumer other_consumer;
static struct client live_client;
static struct client other_client;

static int set_up(void **state)
{
	(void)state;
	consumer_rig_init(1);
	disk_init(KAFKA_JOURNAL_RECORD_MAX_BYTES, 64);
	live_consumer = (struct consumer){.id = "live", .topics = 1};
	other_consumer = (struct consumer){.id = "other", .topics = 1};
	client_init(&live_client, NULL);
	client_init(&other_client, NULL);
	live_client.join.rebalance_timeout_ms = LONG_REBALANCE_MS;
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	disk_fini();
	rig_fini();
	return 0;
}

/** The home is unavailable for a long time. */
static void interrupt(void)
{
	disk_flush();
	if (is_pausing) {
		kafka_home_enter(&rig.coordinator, disk.journal.home, KAFKA_HOME_PAUSED);
		rig_pass(OUTAGE_MS);
		kafka_home_enter(&rig.coordinator, disk.journal.home, KAFKA_HOME_SERVING);
	} else {
		disk_crash(0);
		rig_pass(OUTAGE_MS);
		disk_take_over();
	}
}

/** Serve for a while. `act` runs once a second, unless it is NULL. */
static void serve(uint32_t duration_ms, void (*act)(void))
{
	for (uint32_t ms = TICK_MS; ms <= duration_ms; ms += TICK_MS) {
		rig_pass(TICK_MS);
		if (act != NULL && ms % 1000 == 0)
			act();
		disk_flush();
	}
}

/** Interrupt the coordinator again and again. One member must be removed, but not too early. */
static void expect_removal(uint32_t timeout_ms, void (*act)(void))
{
	uint32_t served_ms = 0;

	for (; the_group()->member_count == 2; served_ms += 1000) {
		assert_in_range(served_ms, 0, 2 * timeout_ms);
		if (served_ms % TENURE_MS == 0) {
			interrupt();
			interrupt();
		}
		serve(1000, act);
	}
	assert_true(served_ms >= timeout_ms);
	assert_int_equal(the_group()->member_count, 1);
}

/* ---- the consumer protocol ---- */

static void follow(struct consumer *consumer)
{
	assert_int_equal(consumer_heartbeat(consumer), KAFKA_OK);
	consumer->held = consumer->assigned;
}

static void live_consumer_follows(void)
{
	follow(&live_consumer);
}

static void both_consumers_follow(void)
{
	follow(&live_consumer);
	follow(&other_consumer);
}

static void a_dead_consumer_loses_its_partitions(void **state)
{
	(void)state;
	serve(4000, both_consumers_follow);
	expect_removal(KAFKA_CONSUMER_SESSION_MS, live_consumer_follows);
	follow(&live_consumer);
	assert_int_equal(live_consumer.held, partitions_of(1));
}

static void other_consumer_keeps_all(void)
{
	follow(&live_consumer);
	(void)consumer_heartbeat(&other_consumer);
}

static void a_consumer_that_never_revokes_is_removed(void **state)
{
	(void)state;
	other_consumer.rebalance_timeout_ms = LONG_REBALANCE_MS;
	follow(&other_consumer);
	other_consumer_keeps_all();
	expect_removal(LONG_REBALANCE_MS, other_consumer_keeps_all);
	follow(&live_consumer);
	assert_int_equal(live_consumer.held, partitions_of(1));
}

static void a_consumer_that_has_revoked_gets_its_whole_timeout_again(void **state)
{
	(void)state;
	other_consumer.rebalance_timeout_ms = LONG_REBALANCE_MS;
	for (int round = 0; round < 3; round++) {
		live_consumer.topics = 0;
		serve(4000, both_consumers_follow);
		live_consumer.topics = 1;
		other_consumer_keeps_all();
		interrupt();
		serve(LONG_REBALANCE_MS - 1000, other_consumer_keeps_all);
		other_consumer.held = other_consumer.assigned;
		both_consumers_follow();
	}
}

static void a_consumer_that_returns_gets_its_whole_session_again(void **state)
{
	(void)state;
	for (int round = 0; round < 3; round++) {
		serve(4000, both_consumers_follow);
		serve(KAFKA_CONSUMER_SESSION_MS - TICK_MS, live_consumer_follows);
		interrupt();
		serve(KAFKA_CONSUMER_SESSION_MS - TICK_MS, live_consumer_follows);
		interrupt();
		serve(KAFKA_CONSUMER_INTERVAL_MS, live_consumer_follows);
		follow(&other_consumer);
	}
}

static void short_tenures_expel_nobody_and_live_members_cause_no_writes(void **state)
{
	qr_offset end;

	(void)state;
	serve(4000, both_consumers_follow);
	end = disk.end;
	for (int round = 0; round < 100; round++) {
		interrupt();
		serve(KAFKA_CONSUMER_INTERVAL_MS, NULL);
	}
	both_consumers_follow();
	serve(2 * KAFKA_CONSUMER_SESSION_MS, both_consumers_follow);
	assert_int_equal(disk.end, end);
}

/* ---- the classic protocol ---- */

/** Both clients join, and the first becomes the leader. Nobody has synced yet. */
static void join(struct client *leader, struct client *follower)
{
	rig.coordinator.initial_delay_ns = TICK_MS * QR_MS;
	assert_int_equal(client_join(leader), DELAYED);
	assert_int_equal(client_join(follower), DELAYED);
	serve(3 * TICK_MS, NULL);
	assert_int_equal(client_poll_join(leader), KAFKA_OK);
	assert_int_equal(client_poll_join(follower), KAFKA_OK);
}

static void live_client_beats(void)
{
	assert_int_not_equal(client_heartbeat(&live_client), KAFKA_UNKNOWN_MEMBER_ID);
}

static void other_client_beats(void)
{
	(void)client_heartbeat(&other_client);
}

static void both_clients_beat(void)
{
	live_client_beats();
	other_client_beats();
}

static void live_client_joins(void)
{
	assert_int_equal(client_join(&live_client), DELAYED);
	other_client_beats();
}

static void a_dead_classic_member_expires(void **state)
{
	(void)state;
	join(&live_client, &other_client);
	assert_int_equal(client_sync(&live_client, NULL, 0), DELAYED);
	expect_removal(SESSION_MS, live_client_beats);
	assert_int_equal(client_heartbeat(&live_client), KAFKA_REBALANCE_IN_PROGRESS);
}

static void a_leader_that_never_assigns_is_removed(void **state)
{
	(void)state;
	join(&other_client, &live_client);
	expect_removal(LONG_REBALANCE_MS, both_clients_beat);
	assert_int_equal(client_heartbeat(&live_client), KAFKA_REBALANCE_IN_PROGRESS);
}

static void begin_rebalance(void)
{
	join(&live_client, &other_client);
	assert_int_equal(client_sync(&live_client, NULL, 0), DELAYED);
	live_client_joins();
}

static void a_member_that_never_joins_is_removed(void **state)
{
	(void)state;
	begin_rebalance();
	expect_removal(LONG_REBALANCE_MS, live_client_joins);
	assert_int_equal(client_heartbeat(&live_client), KAFKA_ILLEGAL_GENERATION);
}

static void a_member_that_has_joined_is_not_blamed_for_the_wait(void **state)
{
	(void)state;
	begin_rebalance();
	interrupt();
	serve(LONG_REBALANCE_MS - 1000, live_client_joins);
	interrupt();
	serve(SESSION_MS - 1000, other_client_beats);
	assert_int_not_equal(client_join(&live_client), KAFKA_UNKNOWN_MEMBER_ID);
	assert_int_equal(the_group()->member_count, 1);
	assert_string_equal(the_group()->leader->id, live_client.id);
}

/* ---- images ---- */

/* Stored images may end with their first message. */
static void the_image_of_an_absent_member_only_grows_at_its_end(void **state)
{
	struct kafka_buffer before = {0};
	struct kafka_buffer after = {0};

	(void)state;
	serve(4000, both_consumers_follow);
	kafka_image_save(the_group(), &before);
	interrupt();
	serve(TENURE_MS, live_consumer_follows);
	kafka_image_save(the_group(), &after);
	assert_true(after.size_bytes > before.size_bytes);
	assert_memory_equal(after.data, before.data, before.size_bytes);
	kafka_buffer_fini(&before);
	kafka_buffer_fini(&after);
}

static int set_up_takeovers(void **state)
{
	is_pausing = false;
	return set_up(state);
}

static int set_up_pauses(void **state)
{
	is_pausing = true;
	return set_up(state);
}

#define CASE_WITH(name, way)                                                                       \
	{                                                                                          \
#name ", with " #way, name, set_up_##way, tear_down, NULL                          \
	}
#define CASE(name) CASE_WITH(name, takeovers), CASE_WITH(name, pauses)

int main(void)
{
	const struct CMUnitTest tests[] = {
		CASE(a_dead_consumer_loses_its_partitions),
		CASE(a_consumer_that_never_revokes_is_removed),
		CASE(a_consumer_that_has_revoked_gets_its_whole_timeout_again),
		CASE(a_consumer_that_returns_gets_its_whole_session_again),
		CASE(short_tenures_expel_nobody_and_live_members_cause_no_writes),
		CASE(a_dead_classic_member_expires),
		CASE(a_leader_that_never_assigns_is_removed),
		CASE(a_member_that_never_joins_is_removed),
		CASE(a_member_that_has_joined_is_not_blamed_for_the_wait),
		CASE(the_image_of_an_absent_member_only_grows_at_its_end),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

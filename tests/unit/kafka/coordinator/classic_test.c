/*
 * The rules of the classic group protocol, one at a time.
 */
#include "tests/unit/kafka/coordinator/rig.h"

#define ASSERT_TEXT(span, text) assert_true(kafka_is_same(span, kafka_text(text)))

static struct client a;
static struct client b;

static int set_up(void **state)
{
	(void)state;
	rig_init(1);
	client_init(&a, NULL);
	client_init(&b, NULL);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	rig_fini();
	return 0;
}

/** Both clients join generation 2, which `a` leads. */
static void join_both(void)
{
	assert_int_equal(client_join(&a), KAFKA_OK);
	assert_int_equal(client_join(&b), DELAYED);
	assert_int_equal(client_heartbeat(&a), KAFKA_REBALANCE_IN_PROGRESS);
	assert_int_equal(client_join(&a), KAFKA_OK);
	assert_int_equal(a.joined.members.count, 2);
	assert_int_equal(client_poll_join(&b), KAFKA_OK);
	assert_int_equal(b.joined.members.count, 0);
	assert_int_equal(b.generation, 2);
	ASSERT_TEXT(b.joined.leader, a.id);
}

static void sync_both(void)
{
	struct kafka_assignment rows[] = {
		{.member = kafka_text(a.id), .bytes = kafka_text("first")},
		{.member = kafka_text("nobody"), .bytes = kafka_text("ignored")},
		{.member = kafka_text(b.id), .bytes = kafka_text("second")},
	};

	assert_int_equal(client_sync(&b, rows, 1), DELAYED);
	assert_int_equal(client_sync(&a, rows, 3), KAFKA_OK);
	ASSERT_TEXT(a.synced.assignment, "first");
	assert_int_equal(client_poll_sync(&b), KAFKA_OK);
	ASSERT_TEXT(b.synced.assignment, "second");
}

static int commit(const struct client *client, bool is_transactional)
{
	return kafka_classic_validate_commit(&rig.coordinator, client_caller(client),
					     is_transactional);
}

static void a_pending_member_disturbs_nobody(void **state)
{
	(void)state;
	assert_int_equal(client_join(&a), KAFKA_OK);
	b.version = 4;
	assert_int_equal(client_join(&b), KAFKA_MEMBER_ID_REQUIRED);
	assert_int_equal(client_heartbeat(&b), KAFKA_UNKNOWN_MEMBER_ID);
	assert_int_equal(client_leave(&b), KAFKA_OK);
	assert_int_equal(client_heartbeat(&a), KAFKA_OK);
}

static void an_invalid_join_leaves_nothing_behind(void **state)
{
	(void)state;
	a.context.is_loading = true;
	assert_int_equal(client_poll_join(&a), KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
	a.join.protocols.count = 0;
	assert_int_equal(client_join(&a), KAFKA_INCONSISTENT_GROUP_PROTOCOL);
	a.id[0] = 'x';
	assert_int_equal(client_join(&a), KAFKA_UNKNOWN_MEMBER_ID);
	a.join.session_timeout_ms = 5999;
	assert_int_equal(client_join(&a), KAFKA_INVALID_SESSION_TIMEOUT);
	a.join.session_timeout_ms = 1800001;
	assert_int_equal(client_join(&a), KAFKA_INVALID_SESSION_TIMEOUT);
	a.join.group = kafka_text("");
	assert_int_equal(client_join(&a), KAFKA_INVALID_GROUP_ID);
	assert_int_equal(rig.allocation_count, 0);
}

static void members_need_a_protocol_in_common(void **state)
{
	(void)state;
	b.offers[0].name = kafka_text("roundrobin");
	join_both();
	ASSERT_TEXT(b.joined.protocol, "sticky");
	b.sync.protocol = kafka_text("range");
	assert_int_equal(client_sync(&b, NULL, 0), KAFKA_INCONSISTENT_GROUP_PROTOCOL);
	a.join.protocols.count = 1;
	assert_int_equal(client_join(&a), KAFKA_INCONSISTENT_GROUP_PROTOCOL);
	b.join.protocol_type = kafka_text("connect");
	assert_int_equal(client_join(&b), KAFKA_INCONSISTENT_GROUP_PROTOCOL);
}

static void a_follower_rebalances_only_with_new_metadata(void **state)
{
	(void)state;
	join_both();
	sync_both();
	assert_int_equal(client_join(&b), KAFKA_OK);
	assert_int_equal(b.generation, 2);
	b.offers[0].metadata = kafka_text("payments");
	assert_int_equal(client_join(&b), DELAYED);
}

static void a_rebalance_drops_a_late_member(void **state)
{
	(void)state;
	join_both();
	sync_both();
	assert_int_equal(client_join(&a), DELAYED);
	rig_pass(REBALANCE_MS - 1);
	assert_int_equal(rig.coordinator.wake_ns, UINT64_MAX);
	assert_int_equal(client_poll_join(&a), DELAYED);
	rig_pass(1);
	assert_int_equal(rig.coordinator.wake_ns, rig.coordinator.now_ns);
	assert_int_equal(client_poll_join(&a), KAFKA_OK);
	assert_int_equal(client_heartbeat(&b), KAFKA_UNKNOWN_MEMBER_ID);
}

static void a_late_static_member_stays_but_does_not_lead(void **state)
{
	(void)state;
	client_init(&a, "one");
	assert_int_equal(client_join(&a), KAFKA_OK);
	assert_int_equal(client_join(&b), DELAYED);
	rig_pass(REBALANCE_MS);
	assert_int_equal(client_poll_join(&b), KAFKA_OK);
	assert_int_equal(b.joined.members.count, 2);
	assert_int_equal(client_heartbeat(&a), KAFKA_ILLEGAL_GENERATION);
}

static void a_silent_member_expires(void **state)
{
	(void)state;
	join_both();
	sync_both();
	rig_pass(SESSION_MS - 1);
	assert_int_equal(client_heartbeat(&a), KAFKA_OK);
	rig_pass(1);
	assert_int_equal(client_heartbeat(&a), KAFKA_REBALANCE_IN_PROGRESS);
	assert_int_equal(client_heartbeat(&b), KAFKA_UNKNOWN_MEMBER_ID);
}

static void a_waiting_member_does_not_expire(void **state)
{
	(void)state;
	assert_int_equal(client_join(&a), KAFKA_OK);
	assert_int_equal(client_join(&b), DELAYED);
	rig_pass(SESSION_MS);
	rig_pass(1);
	assert_int_equal(client_poll_join(&b), KAFKA_OK);
}

static void a_leader_that_never_assigns_is_removed(void **state)
{
	(void)state;
	join_both();
	assert_int_equal(client_sync(&b, NULL, 0), DELAYED);
	rig_pass(REBALANCE_MS);
	assert_int_equal(client_poll_sync(&b), KAFKA_REBALANCE_IN_PROGRESS);
	assert_int_equal(client_heartbeat(&a), KAFKA_UNKNOWN_MEMBER_ID);
}

static void a_static_restart_fences_without_a_rebalance(void **state)
{
	struct client restarted;

	(void)state;
	client_init(&a, "one");
	join_both();
	sync_both();
	for (int16_t version = 8; version <= 9; version++) {
		client_init(&restarted, "one");
		restarted.version = version;
		assert_int_equal(client_join(&restarted), KAFKA_OK);
		ASSERT_TEXT(restarted.joined.leader, version == 9 ? restarted.id : "");
		assert_int_equal(restarted.joined.skips_assignment, version == 9);
		assert_int_equal(client_sync(&restarted, NULL, 0), KAFKA_OK);
		ASSERT_TEXT(restarted.synced.assignment, "first");
	}
	assert_int_equal(client_heartbeat(&b), KAFKA_OK);
	assert_int_equal(client_heartbeat(&a), KAFKA_FENCED_INSTANCE_ID);
	a.id[strlen("one-")] = 'x'; /* as if another coordinator had given out the id */
	assert_int_equal(client_heartbeat(&a), KAFKA_UNKNOWN_MEMBER_ID);
}

static void a_refused_restart_keeps_its_assignment(void **state)
{
	struct kafka_assignment row = {.bytes = kafka_text("second")};
	struct client restarted;

	(void)state;
	client_init(&b, "two");
	client_init(&restarted, "two");
	join_both();
	rig.failure_percent = 100;
	assert_int_equal(client_join(&restarted), KAFKA_GROUP_MAX_SIZE_REACHED);
	rig.failure_percent = 0;
	row.member = kafka_text(b.id);
	assert_int_equal(client_sync(&a, &row, 1), KAFKA_OK);
	assert_int_equal(client_join(&restarted), KAFKA_OK);
	assert_int_equal(client_sync(&restarted, NULL, 0), KAFKA_OK);
	ASSERT_TEXT(restarted.synced.assignment, "second");
}

static void a_new_coordinator_starts_empty_and_waits(void **state)
{
	(void)state;
	assert_int_equal(client_join(&a), KAFKA_OK);
	assert_int_equal(client_join(&b), DELAYED);
	rig_set_others(true);
	assert_int_equal(client_poll_join(&b), KAFKA_NOT_COORDINATOR);
	rig_pass(100);
	rig_set_others(false);
	assert_int_equal(client_heartbeat(&a), KAFKA_UNKNOWN_MEMBER_ID);
	assert_int_equal(client_join(&b), DELAYED);
	rig_pass(TAKEOVER_MS - 1);
	assert_int_equal(client_poll_join(&b), DELAYED);
	rig_pass(1);
	assert_int_equal(client_poll_join(&b), KAFKA_OK);
}

static void commits_need_the_current_generation(void **state)
{
	struct client tool;

	(void)state;
	client_init(&tool, NULL);
	assert_int_equal(commit(&tool, false), KAFKA_OK);
	join_both();
	assert_int_equal(commit(&tool, false), KAFKA_UNKNOWN_MEMBER_ID);
	assert_int_equal(commit(&tool, true), KAFKA_OK);
	assert_int_equal(commit(&a, false), KAFKA_REBALANCE_IN_PROGRESS);
	assert_int_equal(commit(&a, true), KAFKA_OK);
	kafka_classic_evict(&rig.coordinator, client_caller(&b));
	assert_int_equal(commit(&b, true), KAFKA_UNKNOWN_MEMBER_ID);
	assert_int_equal(commit(&a, false), KAFKA_OK);
	a.generation--;
	assert_int_equal(commit(&a, false), KAFKA_ILLEGAL_GENERATION);
}

static void the_first_rebalance_waits_for_more_members(void **state)
{
	(void)state;
	rig.coordinator.initial_delay_ns = 3 * QR_SECOND;
	assert_int_equal(client_join(&a), DELAYED);
	rig_pass(2999);
	assert_int_equal(client_join(&b), DELAYED);
	rig_pass(1);
	assert_int_equal(client_poll_join(&a), DELAYED);
	rig_pass(REBALANCE_MS - 3000); /* the rebalance timeout ends the second wait */
	assert_int_equal(client_poll_join(&a), KAFKA_OK);
	assert_int_equal(client_poll_join(&b), KAFKA_OK);
	assert_int_equal(b.generation, 1);
	assert_int_equal(client_leave(&b), KAFKA_OK);
	assert_int_equal(client_join(&a), KAFKA_OK);
}

static void a_delayed_join_gets_its_generation(void **state)
{
	(void)state;
	assert_int_equal(client_join(&a), KAFKA_OK);
	assert_int_equal(client_join(&b), DELAYED);
	assert_int_equal(client_join(&a), KAFKA_OK);
	assert_int_equal(client_leave(&a), KAFKA_OK);
	assert_int_equal(client_poll_join(&b), KAFKA_OK);
	assert_int_equal(b.generation, 2);
	assert_int_equal(client_sync(&b, NULL, 0), KAFKA_REBALANCE_IN_PROGRESS);
}

static void an_id_begins_with_whole_characters_of_the_client_id(void **state)
{
	uint8_t name[301] = "x";

	(void)state;
	for (size_t at = 1; at < sizeof(name); at++)
		name[at] = at % 2 == 1 ? 0xc3 : 0xa9;
	a.context.client = kafka_text("billing");
	b.context.client = (struct qr_span){name, sizeof(name)};
	join_both();
	assert_memory_equal(a.id, "billing-", 8);
	assert_int_equal(strlen(a.id), 8 + 36);
	assert_memory_equal(b.id, name, 217);
	assert_int_equal(b.id[217], '-');
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(the_first_rebalance_waits_for_more_members, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(a_delayed_join_gets_its_generation, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(an_id_begins_with_whole_characters_of_the_client_id,
						set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_pending_member_disturbs_nobody, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(an_invalid_join_leaves_nothing_behind, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(members_need_a_protocol_in_common, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(a_follower_rebalances_only_with_new_metadata,
						set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_rebalance_drops_a_late_member, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_late_static_member_stays_but_does_not_lead,
						set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_silent_member_expires, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_waiting_member_does_not_expire, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(a_leader_that_never_assigns_is_removed, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(a_static_restart_fences_without_a_rebalance, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(a_refused_restart_keeps_its_assignment, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(a_new_coordinator_starts_empty_and_waits, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(commits_need_the_current_generation, set_up,
						tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

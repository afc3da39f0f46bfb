/* Ages under stepping clocks, places in full tables, and the health of compaction. */
#include "consensus/base/crc.h"
#include "consensus/base/prng.h"
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/leader/leader.h"
#include "tests/fuzz/node_peer.h"
#include "tests/unit/unit.h"

#include <stdio.h>

#define HERE ((struct dp_address){.ip = qr_ip_of_v4(0x7f000001), .udp = 9000})
#define MINUTE ((int64_t)60 * 1000000000)
#define HOUR (60 * MINUTE)
#define DAY (24 * HOUR)

static struct snapshot snapshot;
static struct rig *rig;

static struct dp_group *group(void)
{
	return rig_group(rig, 0);
}

/** Let time pass without a turn. All wall clocks are then ahead by `ahead_ns`. */
static void pass(int64_t for_ns, int64_t ahead_ns)
{
	rig->now_ns += (qr_ns)for_ns;
	dp_core_set_wall_clock(rig->core, rig_time(rig) + (uint64_t)ahead_ns, rig->now_ns);
	peer_tell_time(rig, 1, rig_time(rig) + (uint64_t)ahead_ns);
	peer_tell_time(rig, 3, rig_time(rig) + (uint64_t)ahead_ns);
}

static int set_up(void **state)
{
	(void)state;
	if (snapshot.size_bytes == 0)
		snapshot_init(&snapshot, rig_size_bytes());
	snapshot.count = 0;
	rig = rig_create(snapshot_prepare(&snapshot));
	rig_drain(rig);
	peer_follow(rig);
	pass(0, 0);
	return 0;
}

/* ---- ages ---- */

static void no_series_of_steps_overstates_an_age(void **state)
{
	for (uint64_t seed = 0; seed < 50; seed++) {
		uint64_t stamps[40];
		qr_ns born[40];
		int64_t ahead_ns = 0;
		struct qr_prng prng;

		(void)set_up(state);
		qr_prng_init(&prng, seed);
		for (uint32_t n = 0; n < 40; n++) {
			stamps[n] = dp_clock_stamp(rig->core);
			born[n] = rig->now_ns;
			if (n % 2 == 0)
				ahead_ns += (2 * (int64_t)qr_prng_below(&prng, 30) - 29) * DAY;
			pass((int64_t)qr_prng_below(&prng, 25 * MINUTE), ahead_ns);
			for (uint32_t s = 0; s <= n; s++) {
				struct qr_guarded_clock clock =
					dp_clock_guarded(rig->core, group());
				qr_ns age_ns = rig->now_ns - born[s];

				assert_false(qr_is_older(&clock, stamps[s], age_ns + 1));
				assert_true(stamps[s] >= qr_age_limit(&clock, age_ns));
			}
		}
		pass(DAY, ahead_ns);
		for (uint32_t s = 0; s < 40; s++) {
			struct qr_guarded_clock clock = dp_clock_guarded(rig->core, group());

			assert_true(qr_is_older(&clock, stamps[s], DAY) ||
				    stamps[s] - (clock.now_ns - DAY) <= DAY + HOUR);
		}
	}
}

static void a_started_node_learns_of_a_leap_from_its_peers(void **state)
{
	const struct wire_clock told = {.time_ns = rig_time(rig),
					.agreed_ns = rig_time(rig),
					.leap_ns = 30 * DAY,
					.steady_ns = HOUR};
	uint64_t stamp_ns = rig_time(rig) - 31 * DAY;
	uint8_t datagram[WIRE_DATAGRAM_MIN];
	struct qr_writer writer = qr_writer_over(datagram, sizeof(datagram));
	struct qr_guarded_clock clock;

	(void)state;
	wire_begin(&writer);
	wire_put_clock(&writer, &told);
	rig_send(rig, 1, &writer);
	pass(2 * HOUR, 0);
	clock = dp_clock_guarded(rig->core, group());
	assert_int_equal(qr_age(&clock, stamp_ns), DAY + 2 * HOUR);
}

static qr_ns age_after_hearing(uint64_t agreed_ns)
{
	const struct wire_clock told = {
		.time_ns = agreed_ns, .agreed_ns = agreed_ns, .steady_ns = 2 * HOUR};
	uint8_t datagram[WIRE_DATAGRAM_MIN];
	struct qr_writer writer = qr_writer_over(datagram, sizeof(datagram));
	struct qr_guarded_clock clock;

	wire_begin(&writer);
	wire_put_clock(&writer, &told);
	rig_send(rig, 1, &writer);
	clock = dp_clock_guarded(rig->core, group());
	return qr_age(&clock, rig_time(rig) - DAY);
}

static void a_peer_vouches_only_for_its_own_time(void **state)
{
	(void)state;
	assert_true(age_after_hearing(rig_time(rig) - DAY) < MINUTE);
	assert_true(age_after_hearing(rig_time(rig)) > DAY - MINUTE);
}

static void daemons_get_a_leap_only_after_an_hour(void **state)
{
	struct dp_clock_view view;

	(void)state;
	pass(DAY, 30 * DAY);
	dp_clock_view(rig->core, &view);
	assert_int_equal(view.settled_ns, rig_time(rig));
	pass(HOUR, 30 * DAY);
	dp_clock_view(rig->core, &view);
	assert_int_equal(view.settled_ns, rig_time(rig) + 30 * DAY);
}

/* ---- places ---- */

static bool has_cursor(const char *name)
{
	const struct dp_partition_state *partition = group()->partition;

	return dp_cursors_find(&partition->cursors, name, partition->applied) != DP_ROW_NONE;
}

static void write_cursor(enum wire_cursor_op op, const char *name)
{
	struct wire_cursor request = {.op = op, .seen = group()->partition->applied};

	(void)snprintf(request.name, sizeof(request.name), "%s", name);
	rig->idle_until = 0;
	dp_cursors_request(rig->core, group(), &request, HERE);
	peer_agree(rig);
}

static void fill_table(void)
{
	for (unsigned n = 0; n < QR_CURSORS_SMALL; n++) {
		char name[16];

		(void)snprintf(name, sizeof(name), n % 2 == 0 ? "g%u" : "@t%u", n);
		write_cursor(WIRE_CURSOR_SET, name);
		assert_true(has_cursor(name));
	}
}

/** QR_BUSY means that an unused cursor gives way. */
static enum qr_error find_room(void)
{
	return dp_cursors_find_room(rig->core, group(), "new", &(uint32_t){0});
}

static void a_step_evicts_no_group_and_no_transactor(void **state)
{
	(void)state;
	fill_table();
	pass(DAY, 30 * DAY);
	assert_int_equal(find_room(), QR_TOO_LARGE);
	pass(6 * DAY + HOUR, 30 * DAY);
	assert_int_equal(find_room(), QR_BUSY);
}

static void a_cursor_from_the_future_expires_in_time(void **state)
{
	(void)state;
	pass(0, 30 * DAY);
	fill_table();
	pass(0, 0);
	pass(6 * DAY, 0);
	assert_int_equal(find_room(), QR_TOO_LARGE);
	pass(DAY, 0);
	assert_int_equal(find_room(), QR_BUSY);
}

static void the_base_has_a_place_in_a_full_table(void **state)
{
	(void)state;
	fill_table();
	group()->config.settings.compaction = QR_COMPACTION_ON;
	write_cursor(WIRE_CURSOR_SET, WIRE_BASE_CURSOR);
	assert_true(has_cursor(WIRE_BASE_CURSOR));
	write_cursor(WIRE_CURSOR_DELETE, WIRE_BASE_CURSOR);
	assert_int_equal(find_room(), QR_TOO_LARGE);
}

static void claim(uint64_t number, const char *name, qr_offset offset, enum qr_error expected)
{
	struct wire_part header = {{3, number, number},
				   .expected = WIRE_ANY_OFFSET,
				   .offset = {.member = 1, .until = offset}};
	uint8_t bytes[WIRE_PART_HEADER_MAX];
	struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));
	struct wire_step step = {1,	    WIRE_STEP_JOIN,	  0,
				 header.id, WIRE_RELAYED_SUBJECT, .limit = offset};

	(void)snprintf(header.offset.name, sizeof(header.offset.name), "%s", name);
	wire_put_part(&writer, &header);
	step.header = (struct qr_span){bytes, qr_writer_size(&writer)};
	rig->idle_until = 0;
	assert_int_equal(dp_relayed_join(rig->core, group(), &step), expected);
	peer_agree(rig);
}

static void a_claim_secures_its_place(void **state)
{
	const struct dp_partition_state *partition = group()->partition;

	(void)state;
	fill_table();
	write_cursor(WIRE_CURSOR_DELETE, "g0");
	claim(1, "claimed", 99, QR_OK);
	claim(2, "claimed", 99, QR_OK);
	claim(3, "late", 0, QR_TOO_LARGE);
	write_cursor(WIRE_CURSOR_SET, "g0");
	assert_false(has_cursor("g0"));
	assert_int_equal(dp_steps_mark(rig->core, group(), partition->transactions.parts[0],
				       WIRE_STEP_COMMIT),
			 QR_BUSY);
	assert_int_equal(dp_cursor_named(&partition->cursors, "claimed")->offset, 99);
}

static void only_names_of_transactors_expire_while_there_is_room(void **state)
{
	(void)state;
	fill_table();
	write_cursor(WIRE_CURSOR_DELETE, "g2");
	pass(30 * DAY, 0);
	assert_int_equal(find_room(), QR_OK);
	assert_int_equal(dp_cursors_find_room(rig->core, group(), "@new", &(uint32_t){0}), QR_BUSY);
	assert_int_equal(dp_cursor_named(&group()->partition->cursors, "@t1")->index, 0);
}

/** The reply to a request that writes nothing. */
static struct wire_cursor_reply ask(struct wire_cursor request, struct dp_address from)
{
	request.seen = group()->partition->applied;
	rig->core->clients.reply_head = rig->core->clients.reply_count = 0;
	dp_cursors_request(rig->core, group(), &request, from);
	assert_int_equal(rig->core->clients.reply_count, 1);
	return rig->core->clients.replies[0].cursor;
}

static void only_gateways_use_an_offset_beyond_the_end(void **state)
{
	struct wire_cursor request = {1, WIRE_CURSOR_SET, .offset = 99, .name = "ahead"};

	(void)state;
	assert_int_equal(ask(request, HERE).status, QR_OUT_OF_RANGE);
	request.slot = WIRE_CURSOR_UNBOUNDED;
	rig->idle_until = 0;
	dp_cursors_request(rig->core, group(), &request, HERE);
	peer_agree(rig);
	request.op = WIRE_CURSOR_GET;
	assert_int_equal(ask(request, HERE).cursor.offset, 99);
	request.slot = 0;
	assert_int_equal(ask(request, HERE).cursor.offset, 0);
}

static void one_subject_leaves_room_for_others(void **state)
{
	static struct dp_caller channels[2] = {[1] = {.subject = 7, .guest.ticket.issued = 5}};
	const struct wire_cursor request = {1, WIRE_CURSOR_SET, .name = "new"};

	(void)state;
	fill_table();
	write_cursor(WIRE_CURSOR_DELETE, "g0");
	for (uint32_t s = 1; s <= DP_SUBJECT_QUOTA(QR_CURSORS_SMALL); s++) {
		struct dp_cursor_slot *slot = dp_rows_at(&group()->partition->cursors.slots, s);

		slot->cursor.creator = 7;
	}
	rig->core->edge.guard.channels = channels;
	assert_int_equal(ask(request, (struct dp_address){.channel = 1}).status, QR_TOO_LARGE);
	assert_int_equal(find_room(), QR_OK);
}

static uint32_t open_session(uint64_t transactor)
{
	const struct wire_session_open open = {.nonce = {1, transactor}};

	rig->idle_until = 0;
	dp_producers_open(rig->core, group(), &open, HERE);
	return dp_sessions_find_nonce(group()->sessions, open.nonce);
}

static void a_session_with_an_open_transaction_is_not_evicted(void **state)
{
	(void)state;
	for (uint64_t id = 1; id <= RIG_SESSIONS; id++) {
		const struct wire_part header = {{1, id, 1},
						 id == 1 ? WIRE_PART_ADD : WIRE_PART_FORGET,
						 id == 1,
						 .expected = WIRE_ANY_OFFSET};
		struct store_chunk chunk = {
			.session = dp_sessions_id(group()->sessions, open_session(id)),
			.count = 1,
			.kind = WIRE_CHUNK_PART};
		uint8_t body[WIRE_PART_HEADER_MAX];
		struct qr_writer writer = qr_writer_over(body, sizeof(body));

		wire_put_part(&writer, &header);
		chunk.body_bytes = (uint32_t)qr_writer_size(&writer);
		chunk.crc = qr_crc32c(0, body, chunk.body_bytes);
		assert_int_equal(dp_chunks_append_part(rig->core, group(), &header, &chunk, body),
				 QR_OK);
		dp_append_flush(rig->core, group());
		peer_agree(rig);
	}
	pass(MINUTE, 0);
	assert_int_not_equal(open_session(9), DP_SESSION_NONE);
	assert_int_equal(dp_sessions_find_nonce(group()->sessions, (uint64_t[]){1, 2}),
			 DP_SESSION_NONE);
}

/* ---- health ---- */

static void report(uint64_t round, enum qr_error error, qr_offset obstacle)
{
	const struct wire_cursor outcome = {
		.slot = WIRE_CURSOR_OUTCOME, .seen = round, .member = error, .offset = obstacle};

	dp_cleaning_hear(rig->core, group(), &outcome);
}

static uint8_t health(void)
{
	struct wire_health_group health = {0};

	dp_cleaning_tick(rig->core, group());
	dp_cleaning_describe(rig->core, group(), &health);
	return health.compaction_error;
}

static void three_failures_or_one_obstacle_are_unhealthy(void **state)
{
	(void)state;
	group()->config.settings.compaction = QR_COMPACTION_ON;
	for (uint64_t round = 1; round <= 3; round++) {
		assert_int_equal(health(), QR_OK);
		report(round, QR_NO_SPACE, UINT64_MAX);
		report(round, QR_NO_SPACE, UINT64_MAX); /* a retransmission */
	}
	assert_int_equal(health(), QR_NO_SPACE);
	report(4, QR_OK, UINT64_MAX);
	assert_int_equal(health(), QR_OK);
	report(5, QR_TOO_LARGE, 0);
	assert_int_equal(health(), QR_TOO_LARGE);
	group()->config.settings.compaction = QR_COMPACTION_OFF;
	assert_int_equal(health(), QR_OK);
}

static void a_growing_log_without_a_cleaner_is_unhealthy(void **state)
{
	(void)state;
	for (unsigned n = 0; n < RIG_SEGMENT_BLOCKS; n++)
		write_cursor(WIRE_CURSOR_SET, "filler");
	group()->partition->committed_end = 1;
	pass(DAY, 0);
	assert_int_equal(health(), QR_OK);
	group()->config.settings.compaction = QR_COMPACTION_ON;
	pass(9 * MINUTE, 0);
	assert_int_equal(health(), QR_OK);
	pass(MINUTE, 0);
	assert_int_equal(health(), QR_AGAIN);
	dp_cleaning_hear(rig->core, group(), &(struct wire_cursor){0});
	assert_int_equal(health(), QR_OK);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(no_series_of_steps_overstates_an_age),
		cmocka_unit_test_setup(a_started_node_learns_of_a_leap_from_its_peers, set_up),
		cmocka_unit_test_setup(daemons_get_a_leap_only_after_an_hour, set_up),
		cmocka_unit_test_setup(a_peer_vouches_only_for_its_own_time, set_up),
		cmocka_unit_test_setup(a_step_evicts_no_group_and_no_transactor, set_up),
		cmocka_unit_test_setup(a_cursor_from_the_future_expires_in_time, set_up),
		cmocka_unit_test_setup(the_base_has_a_place_in_a_full_table, set_up),
		cmocka_unit_test_setup(only_gateways_use_an_offset_beyond_the_end, set_up),
		cmocka_unit_test_setup(one_subject_leaves_room_for_others, set_up),
		cmocka_unit_test_setup(a_claim_secures_its_place, set_up),
		cmocka_unit_test_setup(only_names_of_transactors_expire_while_there_is_room,
				       set_up),
		cmocka_unit_test_setup(a_session_with_an_open_transaction_is_not_evicted, set_up),
		cmocka_unit_test_setup(three_failures_or_one_obstacle_are_unhealthy, set_up),
		cmocka_unit_test_setup(a_growing_log_without_a_cleaner_is_unhealthy, set_up),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Ages under stepping clocks, the place of the base's cursor, and the health of compaction. */
#include "consensus/base/prng.h"
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/group/life.h"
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

	return dp_cursors_find(&partition->cursors, name, partition->applied) <
	       partition->cursors.used;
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
	for (unsigned n = 0; n < QR_CURSORS_MAX; n++) {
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
	assert_int_equal(group()->partition->switched[STORE_FORMAT_PACKED], 0);
	group()->config.settings.compaction = QR_COMPACTION_ON;
	write_cursor(WIRE_CURSOR_SET, WIRE_BASE_CURSOR);
	assert_true(has_cursor(WIRE_BASE_CURSOR));
	assert_int_not_equal(group()->partition->switched[STORE_FORMAT_PACKED], 0);
	write_cursor(WIRE_CURSOR_DELETE, WIRE_BASE_CURSOR);
	assert_int_equal(find_room(), QR_TOO_LARGE);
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
		cmocka_unit_test_setup(a_step_evicts_no_group_and_no_transactor, set_up),
		cmocka_unit_test_setup(a_cursor_from_the_future_expires_in_time, set_up),
		cmocka_unit_test_setup(the_base_has_a_place_in_a_full_table, set_up),
		cmocka_unit_test_setup(three_failures_or_one_obstacle_are_unhealthy, set_up),
		cmocka_unit_test_setup(a_growing_log_without_a_cleaner_is_unhealthy, set_up),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

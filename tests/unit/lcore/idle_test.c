/* What a poll loop does after a turn without work. */
#include "tests/unit/unit.h"

#include "dataplane/lcore/idle.h"

#define US ((qr_ns)1000)
#define MS ((qr_ns)1000000)
#define NEVER UINT64_MAX

static enum dp_idle_action next(enum dp_idle policy, bool isolated, qr_ns idle_ns,
				qr_ns deadline_in_ns, qr_ns *ret_sleep_ns)
{
	struct dp_idler idler;
	qr_ns start = 1000 * MS;
	qr_ns deadline = deadline_in_ns == NEVER ? NEVER : start + idle_ns + deadline_in_ns;

	dp_idler_init(&idler, policy, isolated, start);
	*ret_sleep_ns = 0;
	return dp_idler_next(&idler, start + idle_ns, deadline, ret_sleep_ns);
}

static void polling_never_sleeps_and_yields_unless_isolated(void **state)
{
	qr_ns sleep_ns;

	(void)state;
	assert_int_equal(next(DP_IDLE_POLL, false, 0, NEVER, &sleep_ns), DP_IDLE_YIELD);
	assert_int_equal(next(DP_IDLE_POLL, false, 1000 * MS, NEVER, &sleep_ns), DP_IDLE_YIELD);
	assert_int_equal(next(DP_IDLE_POLL, true, 1000 * MS, NEVER, &sleep_ns), DP_IDLE_SPIN);
}

static void adaptive_yields_while_answers_may_come(void **state)
{
	qr_ns sleep_ns;

	(void)state;
	assert_int_equal(next(DP_IDLE_ADAPTIVE, false, 0, NEVER, &sleep_ns), DP_IDLE_YIELD);
	assert_int_equal(next(DP_IDLE_ADAPTIVE, false, 199 * US, NEVER, &sleep_ns), DP_IDLE_YIELD);
	assert_int_equal(next(DP_IDLE_ADAPTIVE, false, 200 * US, NEVER, &sleep_ns), DP_IDLE_SLEEP);
}

static void thrifty_sleeps_at_once_unless_a_deadline_is_near(void **state)
{
	struct dp_idler idler;
	qr_ns sleep_ns = 0;

	(void)state;
	dp_idler_init(&idler, DP_IDLE_THRIFTY, false, 0);
	idler.awaits_write = true;
	assert_int_equal(dp_idler_next(&idler, 0, NEVER, &sleep_ns), DP_IDLE_SLEEP);
	assert_int_equal(sleep_ns, DP_IDLE_SLEEP_MIN_NS);
	assert_int_equal(dp_idler_next(&idler, 0, 19 * US, &sleep_ns), DP_IDLE_YIELD);
}

static void a_fast_disk_is_awaited_awake_and_a_slow_one_asleep(void **state)
{
	struct dp_idler idler;
	qr_ns sleep_ns = 0;

	(void)state;
	dp_idler_init(&idler, DP_IDLE_ADAPTIVE, false, 0);
	idler.awaits_write = true;
	assert_int_equal(dp_idler_next(&idler, 999 * US, NEVER, &sleep_ns), DP_IDLE_YIELD);
	assert_int_equal(dp_idler_next(&idler, 1 * MS, NEVER, &sleep_ns), DP_IDLE_SLEEP);
}

static void only_a_busy_core_neglects_a_socket_and_only_a_silent_one(void **state)
{
	(void)state;
	assert_int_equal(dp_idle_socket_pause(10 * MS, 0), 200 * US);
	assert_int_equal(dp_idle_socket_pause(9 * MS, 0), 5 * US);
	assert_int_equal(dp_idle_socket_pause(1000 * MS, 200 * US), 5 * US);
}

static void a_sleep_is_an_eighth_of_the_idle_time_within_bounds(void **state)
{
	qr_ns sleep_ns;

	(void)state;
	(void)next(DP_IDLE_ADAPTIVE, false, 200 * US, NEVER, &sleep_ns);
	assert_int_equal(sleep_ns, 50 * US);
	(void)next(DP_IDLE_ADAPTIVE, false, 4 * MS, NEVER, &sleep_ns);
	assert_int_equal(sleep_ns, 500 * US);
	(void)next(DP_IDLE_ADAPTIVE, false, 10000 * MS, NEVER, &sleep_ns);
	assert_int_equal(sleep_ns, 1 * MS);
}

static void a_sleep_ends_at_the_next_deadline(void **state)
{
	qr_ns sleep_ns;

	(void)state;
	assert_int_equal(next(DP_IDLE_ADAPTIVE, false, 100 * MS, 30 * US, &sleep_ns),
			 DP_IDLE_SLEEP);
	assert_int_equal(sleep_ns, 30 * US);
	assert_int_equal(next(DP_IDLE_ADAPTIVE, false, 100 * MS, 19 * US, &sleep_ns),
			 DP_IDLE_YIELD);
	assert_int_equal(next(DP_IDLE_ADAPTIVE, false, 100 * MS, 0, &sleep_ns), DP_IDLE_YIELD);
}

static void a_deadline_in_the_past_is_now(void **state)
{
	struct dp_idler idler;
	qr_ns sleep_ns = 0;

	(void)state;
	dp_idler_init(&idler, DP_IDLE_ADAPTIVE, false, 0);
	assert_int_equal(dp_idler_next(&idler, 100 * MS, 1 * MS, &sleep_ns), DP_IDLE_YIELD);
}

static void a_poller_without_deadlines_bounds_the_sleep(void **state)
{
	struct dp_idler idler;
	qr_ns sleep_ns = 0;

	(void)state;
	dp_idler_init(&idler, DP_IDLE_ADAPTIVE, false, 0);
	idler.sleep_max_ns = DP_IDLE_SLEEP_MIN_NS;
	assert_int_equal(dp_idler_next(&idler, 1000 * MS, NEVER, &sleep_ns), DP_IDLE_SLEEP);
	assert_int_equal(sleep_ns, DP_IDLE_SLEEP_MIN_NS);
}

static void who_is_woken_sleeps_as_long_as_ports_allow(void **state)
{
	struct dp_idler idler;
	qr_ns sleep_ns = 0;

	(void)state;
	dp_idler_init(&idler, DP_IDLE_ADAPTIVE, false, 0);
	idler.is_woken = true;
	assert_int_equal(dp_idler_next(&idler, 199 * US, NEVER, &sleep_ns), DP_IDLE_YIELD);
	assert_int_equal(dp_idler_next(&idler, 200 * US, NEVER, &sleep_ns), DP_IDLE_SLEEP);
	assert_int_equal(sleep_ns, DP_IDLE_WOKEN_MAX_NS);
	assert_int_equal(dp_idler_next(&idler, 1 * MS, 4 * MS, &sleep_ns), DP_IDLE_SLEEP);
	assert_int_equal(sleep_ns, 3 * MS);
}

static void lone_work_is_not_followed_by_spinning(void **state)
{
	struct dp_idler idler;
	qr_ns sleep_ns = 0;

	(void)state;
	dp_idler_init(&idler, DP_IDLE_ADAPTIVE, false, 0);
	idler.is_woken = true;
	for (uint32_t turn = 0; turn <= DP_IDLE_LONE_TURNS; turn++) {
		qr_ns now_ns = 10 * MS + 50 * US * turn;

		/* with more and more of it, a client may be at work */
		(void)dp_idler_busy(&idler, now_ns);
		assert_int_equal(dp_idler_next(&idler, now_ns + US, NEVER, &sleep_ns),
				 turn < DP_IDLE_LONE_TURNS ? DP_IDLE_SLEEP : DP_IDLE_YIELD);
	}
	/* A lone append sleeps during its write, too. */
	idler.awaits_write = true;
	(void)dp_idler_busy(&idler, 20 * MS);
	assert_int_equal(dp_idler_next(&idler, 20 * MS + US, NEVER, &sleep_ns), DP_IDLE_SLEEP);
	/* nothing would end the sleep */
	dp_idler_init(&idler, DP_IDLE_ADAPTIVE, false, 0);
	(void)dp_idler_busy(&idler, 30 * MS);
	assert_int_equal(dp_idler_next(&idler, 30 * MS + US, NEVER, &sleep_ns), DP_IDLE_YIELD);
}

static void a_busy_loop_yields_now_and_then_unless_isolated(void **state)
{
	struct dp_idler idler;

	(void)state;
	dp_idler_init(&idler, DP_IDLE_POLL, false, 0);
	assert_false(dp_idler_busy(&idler, 49 * US));
	assert_true(dp_idler_busy(&idler, 50 * US));
	assert_false(dp_idler_busy(&idler, 51 * US));
	assert_true(dp_idler_busy(&idler, 100 * US));
	dp_idler_init(&idler, DP_IDLE_POLL, true, 0);
	assert_false(dp_idler_busy(&idler, 1000 * MS));
}

static void slow_yields_end_the_yielding_for_a_while(void **state)
{
	struct dp_idler idler;
	qr_ns sleep_ns = 0;

	(void)state;
	dp_idler_init(&idler, DP_IDLE_ADAPTIVE, false, 0);
	dp_idler_yielded(&idler, 0, 100 * MS);
	assert_true(dp_idler_busy(&idler, 100 * MS));
	dp_idler_yielded(&idler, 100 * MS, 103 * MS);
	assert_false(dp_idler_busy(&idler, 150 * MS));
	assert_int_equal(dp_idler_next(&idler, 150 * MS, NEVER, &sleep_ns), DP_IDLE_SLEEP);
	assert_int_equal(dp_idler_next(&idler, 150 * MS, 0, &sleep_ns), DP_IDLE_SPIN);
	assert_true(dp_idler_busy(&idler, 200 * MS));
	dp_idler_yielded(&idler, 200 * MS, 200 * MS + US);
	assert_true(dp_idler_busy(&idler, 201 * MS));
}

static void a_long_wait_is_not_polled_for(void **state)
{
	struct dp_idler idler;
	qr_ns sleep_ns = 0;

	(void)state;
	dp_idler_init(&idler, DP_IDLE_ADAPTIVE, false, 0);
	idler.awaits_write = idler.expects_wait = true;
	assert_int_equal(dp_idler_next(&idler, 0, NEVER, &sleep_ns), DP_IDLE_SLEEP);
	idler.policy = DP_IDLE_POLL;
	assert_int_equal(dp_idler_next(&idler, 0, NEVER, &sleep_ns), DP_IDLE_YIELD);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(polling_never_sleeps_and_yields_unless_isolated),
		cmocka_unit_test(adaptive_yields_while_answers_may_come),
		cmocka_unit_test(thrifty_sleeps_at_once_unless_a_deadline_is_near),
		cmocka_unit_test(a_fast_disk_is_awaited_awake_and_a_slow_one_asleep),
		cmocka_unit_test(only_a_busy_core_neglects_a_socket_and_only_a_silent_one),
		cmocka_unit_test(a_sleep_is_an_eighth_of_the_idle_time_within_bounds),
		cmocka_unit_test(a_sleep_ends_at_the_next_deadline),
		cmocka_unit_test(a_deadline_in_the_past_is_now),
		cmocka_unit_test(a_poller_without_deadlines_bounds_the_sleep),
		cmocka_unit_test(who_is_woken_sleeps_as_long_as_ports_allow),
		cmocka_unit_test(lone_work_is_not_followed_by_spinning),
		cmocka_unit_test(a_busy_loop_yields_now_and_then_unless_isolated),
		cmocka_unit_test(slow_yields_end_the_yielding_for_a_while),
		cmocka_unit_test(a_long_wait_is_not_polled_for),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

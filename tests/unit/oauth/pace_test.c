#include "control/daemon/oauth/pace.h"

#include "tests/unit/unit.h"

#include <stdio.h>
#include <string.h>

#define SECOND 1000000000ull

static struct ctl_pace pace;

static int forget(void **state)
{
	(void)state;
	memset(&pace, 0, sizeof(pace));
	return 0;
}

/* How many of 100 refreshes are let through. */
static unsigned loop(const char *family, qr_ns now)
{
	unsigned taken = 0;

	for (unsigned i = 0; i < 100; i++)
		taken += ctl_pace_take(&pace, family, now) == 0;
	return taken;
}

static void a_loop_gets_twenty_and_then_one_in_ten_seconds(void **state)
{
	(void)state;
	assert_int_equal(loop("a", SECOND), 20);
	assert_int_equal(ctl_pace_take(&pace, "a", SECOND), 10);
	assert_int_equal(ctl_pace_take(&pace, "a", 11 * SECOND - 1), 1);
	assert_int_equal(loop("a", 11 * SECOND), 1);
	assert_int_equal(loop("a", 100000 * SECOND), 20);
}

static void other_logins_neither_wait_for_a_loop_nor_free_it(void **state)
{
	(void)state;
	assert_int_equal(loop("a", SECOND), 20);
	for (unsigned i = 0; i < 2 * CTL_PACE_LOGINS; i++) {
		char other[16];

		(void)snprintf(other, sizeof(other), "%u", i);
		assert_int_equal(ctl_pace_take(&pace, other, SECOND), 0);
	}
	assert_int_equal(loop("a", SECOND), 0);
	assert_int_equal(loop("b", SECOND), 20);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(a_loop_gets_twenty_and_then_one_in_ten_seconds, forget),
		cmocka_unit_test_setup(other_logins_neither_wait_for_a_loop_nor_free_it, forget),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

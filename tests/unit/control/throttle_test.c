#include "control/daemon/gate/throttle.h"

#include "tests/unit/unit.h"

#include <stdio.h>
#include <string.h>

#define SECOND 1000000000ull

static struct ctl_throttle throttle;

static int forget(void **state)
{
	(void)state;
	memset(&throttle, 0, sizeof(throttle));
	return 0;
}

/* How many of `count` guesses are let through. NULL: another one each time. */
static unsigned guess(const char *name, const char *from, unsigned count, qr_ns now)
{
	unsigned taken = 0;

	for (unsigned i = 0; i < count; i++) {
		char other[16];

		(void)snprintf(other, sizeof(other), "%u", i);
		taken += ctl_throttle_take(&throttle, name != NULL ? name : other,
					   from != NULL ? from : other, now) == 0;
	}
	return taken;
}

static void the_sixth_guess_waits_and_waiting_costs_nothing(void **state)
{
	(void)state;
	assert_int_equal(guess("ada", "a", 100, SECOND), 5);
	assert_int_equal(ctl_throttle_take(&throttle, "ada", "a", SECOND), 30);
	assert_int_equal(ctl_throttle_take(&throttle, "ada", "a", 31 * SECOND - 1), 1);
	assert_int_equal(guess("ada", "a", 100, 31 * SECOND), 1);
	assert_int_equal(guess("ada", "a", 100, 100000 * SECOND), 5);
}

static void one_address_locks_nobody_out(void **state)
{
	(void)state;
	for (qr_ns now = 0; now < 3600 * SECOND; now += SECOND) {
		(void)guess("ada", "a", 10, now);
		assert_int_equal(guess("ada", "b", 1, now), 1);
		ctl_throttle_return(&throttle, "ada", "b");
	}
}

static void many_addresses_or_many_names_do_not_help(void **state)
{
	(void)state;
	assert_int_equal(guess("ada", NULL, 1000, SECOND), 20);
	assert_int_equal(guess("ada", NULL, 1000, 11 * SECOND), 1);
	assert_int_equal(guess(NULL, "a", 1000, 11 * SECOND), 50);
	assert_int_equal(guess(NULL, "a", 1000, 12 * SECOND), 1);
}

static void a_name_that_shares_a_slot_does_so_under_one_key_only(void **state)
{
	char name[16] = "";
	unsigned wait_s = 0;

	(void)guess("ada", NULL, 20, SECOND);
	for (unsigned i = 0; wait_s == 0 && i < 1000000; i++) {
		(void)snprintf(name, sizeof(name), "n%u", i);
		wait_s = ctl_throttle_take(&throttle, name, "a", SECOND);
		if (wait_s == 0)
			ctl_throttle_return(&throttle, name, "a");
	}
	assert_int_equal(wait_s, 10);
	(void)forget(state);
	throttle.key.bytes[0] = 1;
	assert_int_equal(guess(name, NULL, 100, SECOND), 20);
	assert_int_equal(guess("ada", "b", 1, SECOND), 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(the_sixth_guess_waits_and_waiting_costs_nothing, forget),
		cmocka_unit_test_setup(one_address_locks_nobody_out, forget),
		cmocka_unit_test_setup(many_addresses_or_many_names_do_not_help, forget),
		cmocka_unit_test_setup(a_name_that_shares_a_slot_does_so_under_one_key_only,
				       forget),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

#include "control/daemon/ledger/ends.h"

#include "tests/unit/unit.h"

#define MINUTE 60000000000ull

static void nothing_is_known_before_the_log_has_answered(void **state)
{
	const struct ctl_ends ends = {0};

	(void)state;
	assert_true(ctl_ends_young(&ends, MINUTE) == UINT64_MAX);
}

/* Ten records a second, for an hour. */
static void what_is_young_is_known_to_the_minute(void **state)
{
	struct ctl_ends ends = {0};

	(void)state;
	for (uint64_t second = 1; second <= 3600; second++)
		ctl_ends_note(&ends, second * (MINUTE / 60), second * 10);
	assert_int_equal(ctl_ends_young(&ends, 60 * MINUTE), 46 * 600);
	assert_int_equal(ctl_ends_young(&ends, 61 * MINUTE - 1), 46 * 600);
	assert_int_equal(ctl_ends_young(&ends, 61 * MINUTE), 47 * 600);
	assert_true(ctl_ends_young(&ends, 75 * MINUTE) == UINT64_MAX);
}

/* Nobody heard of the log for a day: what came meanwhile may be as old. */
static void a_gap_makes_nothing_younger(void **state)
{
	struct ctl_ends ends = {0};
	qr_ns later = (24 * 60 + 3) * MINUTE;

	(void)state;
	ctl_ends_note(&ends, 2 * MINUTE, 100);
	ctl_ends_note(&ends, later, 5000);
	assert_int_equal(ctl_ends_young(&ends, later), 5000);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(nothing_is_known_before_the_log_has_answered),
		cmocka_unit_test(what_is_young_is_known_to_the_minute),
		cmocka_unit_test(a_gap_makes_nothing_younger),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

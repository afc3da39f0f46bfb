/* The figures of calls. */
#include "control/daemon/services/balance/usage.h"

#include "tests/unit/unit.h"

#include <string.h>

#define AT(seconds) ((struct ctl_moment){(seconds)*QR_SECOND, (uint64_t)(seconds)*1000})

static void recent_figures_fade_and_totals_stay(void **state)
{
	struct ctl_usage_counters usage = {0};

	(void)state;
	ctl_usage_count(&usage, AT(101).ns);
	ctl_usage_count(&usage, AT(106).ns);
	assert_int_equal(ctl_usage_recent(&usage, AT(109).ns).requests, 2);
	assert_int_equal(ctl_usage_window(AT(109).ns), AT(9).ns);
	assert_int_equal(ctl_usage_recent(&usage, AT(110).ns).requests, 1);
	assert_int_equal(ctl_usage_recent(&usage, AT(115).ns).requests, 0);
	ctl_usage_count(&usage, AT(115).ns);
	assert_int_equal(ctl_usage_recent(&usage, AT(115).ns).requests, 1);
	assert_int_equal(usage.requests, 3);
}

static void errors_are_dated_from_the_last_quiet_period(void **state)
{
	struct ctl_usage_counters usage = {0};

	(void)state;
	for (unsigned second = 100; second < 130; second += 4)
		ctl_usage_fail(&usage, "refused", AT(second));
	assert_int_equal(usage.errors_since_ms, 100000);
	assert_int_equal(usage.last_error_ms, 128000);
	ctl_usage_fail(&usage, "reset", AT(140));
	assert_int_equal(usage.errors_since_ms, 140000);
	assert_string_equal(usage.last_error, "reset");
}

static void a_long_error_is_cut_between_characters(void **state)
{
	struct ctl_usage_counters usage = {0};
	char text[3 * 40 + 1] = "";

	(void)state;
	for (size_t i = 0; i < 40; i++)
		memcpy(&text[3 * i], "語", 4);
	ctl_usage_fail(&usage, text, AT(1));
	assert_int_equal(strlen(usage.last_error), (CTL_USAGE_ERROR_BYTES - 1) / 3 * 3);
}

static void quantiles_lie_in_the_bucket_of_their_rank(void **state)
{
	struct ctl_usage_counters usage = {0};
	struct ctl_recent recent = {0};
	uint64_t value_us = 0;

	(void)state;
	assert_false(ctl_usage_quantile(&recent, 0.5, &value_us));
	for (unsigned i = 0; i < 98; i++)
		assert_int_equal(ctl_usage_time(&usage, 1000000, 0), 3); /* a bound is included */
	assert_int_equal(ctl_usage_time(&usage, 1000001, 0), 4);
	assert_int_equal(ctl_usage_time(&usage, AT(3600).ns, 0), CTL_USAGE_BUCKETS - 1);
	recent = ctl_usage_recent(&usage, 0);
	assert_true(ctl_usage_quantile(&recent, 0.49, &value_us));
	assert_int_equal(value_us, 750);
	assert_true(ctl_usage_quantile(&recent, 1, &value_us));
	assert_int_equal(value_us, 30000000);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(recent_figures_fade_and_totals_stay),
		cmocka_unit_test(errors_are_dated_from_the_last_quiet_period),
		cmocka_unit_test(a_long_error_is_cut_between_characters),
		cmocka_unit_test(quantiles_lie_in_the_bucket_of_their_rank),
	};

	return cmocka_run_group_tests_name("services/balance/usage", tests, NULL, NULL);
}

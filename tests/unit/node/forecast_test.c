/* When a disk will be full. */
#include "dataplane/node/status/forecast.h"

#include "consensus/base/prng.h"
#include "tests/unit/unit.h"

#define SECOND ((qr_ns)1000000000)
#define FREE_BYTES ((uint64_t)1 << 40)
#define SEEDS 50

static void a_steady_rate_gives_the_time_left(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		struct dp_forecast forecast = {0};
		struct qr_prng prng;
		uint64_t rate;

		qr_prng_init(&prng, seed);
		rate = 1 + qr_prng_below(&prng, 100000000);
		for (uint64_t second = 0; second < 3600; second += 1 + qr_prng_below(&prng, 3)) {
			uint64_t free_bytes = FREE_BYTES - second * rate;
			uint64_t full_in_s;

			dp_forecast_note(&forecast, second * SECOND, free_bytes);
			full_in_s = dp_forecast_full_in_s(&forecast, free_bytes);
			if (second < 120)
				assert_int_equal(full_in_s, 0);
			if (second > 130)
				assert_int_equal(full_in_s, free_bytes / rate + 1);
		}
	}
}

static void a_single_step_is_no_trend(void **state)
{
	(void)state;
	for (uint64_t step_s = 1; step_s < 1200; step_s += 7) {
		struct dp_forecast forecast = {0};

		for (uint64_t second = 0; second < 2400; second++) {
			uint64_t free_bytes = second < step_s ? FREE_BYTES : FREE_BYTES / 2;

			dp_forecast_note(&forecast, second * SECOND, free_bytes);
			assert_int_equal(dp_forecast_full_in_s(&forecast, free_bytes), 0);
		}
	}
}

static void freed_space_ends_the_forecast(void **state)
{
	struct dp_forecast forecast = {0};

	(void)state;
	for (uint64_t second = 0; second < 900; second++)
		dp_forecast_note(&forecast, second * SECOND, FREE_BYTES - second * 1000);
	assert_int_not_equal(dp_forecast_full_in_s(&forecast, FREE_BYTES), 0);
	dp_forecast_note(&forecast, 900 * SECOND, FREE_BYTES);
	assert_int_equal(dp_forecast_full_in_s(&forecast, FREE_BYTES), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_steady_rate_gives_the_time_left),
		cmocka_unit_test(a_single_step_is_no_trend),
		cmocka_unit_test(freed_space_ends_the_forecast),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

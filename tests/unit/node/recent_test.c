/* What a status says of the stages of an append is how they are now. */
#include "dataplane/node/status/recent.h"

#include "tests/unit/unit.h"

#include <string.h>

#define SLOW_NS 10000000
#define FAST_NS 10

static struct dp_stats stats;
static struct dp_recent recent;
static qr_ns now_ns;

static int set_up(void **state)
{
	(void)state;
	memset(&stats, 0, sizeof(stats));
	memset(&recent, 0, sizeof(recent));
	now_ns = 1;
	return 0;
}

/* Turns of a core, a hundred a second. @param value_ns  of a sample in each; 0: there is none. */
static void run(qr_ns duration_ns, qr_ns value_ns)
{
	for (qr_ns until_ns = now_ns + duration_ns; now_ns < until_ns; now_ns += 10000000) {
		dp_recent_turn(&recent, &stats, now_ns);
		for (uint32_t s = 0; s < DP_STAGES && value_ns != 0; s++)
			qr_histogram_record(&stats.stages[s], value_ns);
	}
}

static void expect(qr_ns median_ns, uint64_t least, uint64_t most)
{
	for (uint32_t s = 0; s < DP_STAGES; s++) {
		struct qr_histogram samples;

		dp_recent_samples(&recent, &stats, s, &samples);
		assert_in_range(qr_histogram_quantile(&samples, 0.5), median_ns,
				median_ns + median_ns / 16);
		assert_in_range(samples.count, least, most);
	}
}

static void at_first_it_is_all_there_was(void **state)
{
	(void)state;
	expect(0, 0, 0);
	run(DP_RECENT_NS / 2, FAST_NS);
	expect(FAST_NS, 250, 250);
}

static void a_slow_hour_is_forgotten_in_seconds(void **state)
{
	(void)state;
	run(3600000000000, SLOW_NS);
	expect(SLOW_NS, 500, 1000);
	run(2 * DP_RECENT_NS, FAST_NS);
	expect(FAST_NS, 500, 1000);
}

static void at_rest_it_is_the_last_there_was(void **state)
{
	(void)state;
	run(10 * DP_RECENT_NS, SLOW_NS);
	run(10 * DP_RECENT_NS, 0);
	run(DP_RECENT_NS / 5, FAST_NS);
	run(3600000000000, 0);
	expect(FAST_NS, 1, 100);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(at_first_it_is_all_there_was, set_up),
		cmocka_unit_test_setup(a_slow_hour_is_forgotten_in_seconds, set_up),
		cmocka_unit_test_setup(at_rest_it_is_the_last_there_was, set_up),
	};

	return cmocka_run_group_tests_name("node/recent", tests, NULL, NULL);
}

/* The pauses of an archive round never cost more than a fixed part of its interval. */
#include "consensus/base/prng.h"
#include "control/recovery/upload/round.h"
#include "tests/unit/unit.h"

#define TIME_NS (1800000000 * QR_SECOND)
#define BEGAN_NS (5 * QR_SECOND)
#define INTERVAL_NS (30 * QR_SECOND)

/** The sum of the pauses of a round that reads throughout. The arguments describe one partition. */
static qr_ns sum_pauses(uint64_t seed, uint64_t confirmed_ns, qr_index wanted)
{
	const struct tool_partition served[] = {
		{.group = 1}, {.group = 2, .wanted = wanted}, {.group = 3}};
	struct tool_round round = {.time_ns = TIME_NS, .interval_ns = INTERVAL_NS};
	struct qr_prng prng;
	qr_ns sum_ns = 0;

	qr_prng_init(&prng, seed);
	archive_buffer_add(&round.served, served, sizeof(served));
	archive_point_add(&round.table, 1)->confirmed_ns = TIME_NS - INTERVAL_NS;
	archive_point_add(&round.table, 2)->confirmed_ns = confirmed_ns;
	archive_point_add(&round.table, 3)->confirmed_ns = TIME_NS - INTERVAL_NS;
	archive_point_add(&round.table, 4)->confirmed_ns = 0; /* another node serves it */
	tool_round_plan_pauses(&round, BEGAN_NS);
	for (qr_ns now_ns = BEGAN_NS; now_ns < BEGAN_NS + INTERVAL_NS;) {
		qr_ns read_ns = qr_prng_below(&prng, INTERVAL_NS >> (3 + seed % 12));
		qr_ns pause_ns = tool_round_pause_ns(&round, now_ns, now_ns + read_ns);

		now_ns += read_ns + pause_ns;
		sum_ns += pause_ns;
		assert_true(pause_ns <= read_ns);
		assert_true(pause_ns == 0 || now_ns <= BEGAN_NS + INTERVAL_NS / 4);
	}
	archive_buffer_fini(&round.served);
	archive_buffer_fini(&round.table.rows);
	return sum_ns;
}

static void pauses_take_at_most_an_eighth_of_the_interval(void **state)
{
	(void)state;
	for (uint64_t seed = 0; seed < 200; seed++)
		assert_in_range(sum_pauses(seed, TIME_NS - INTERVAL_NS, seed), 1, INTERVAL_NS / 8);
}

static void a_backlog_or_a_deletion_ends_the_pauses(void **state)
{
	(void)state;
	assert_int_equal(sum_pauses(1, 0, 0), 0);
	assert_int_equal(sum_pauses(1, TIME_NS - 2 * INTERVAL_NS, 0), 0);
	assert_int_equal(sum_pauses(1, TIME_NS - INTERVAL_NS, TOOL_WANTS_ALL), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(pauses_take_at_most_an_eighth_of_the_interval),
		cmocka_unit_test(a_backlog_or_a_deletion_ends_the_pauses),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

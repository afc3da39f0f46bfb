/* The search for the last N, against looking at every record. */
#include "consensus/base/prng.h"
#include "dataplane/client/records/seek.h"
#include "tests/unit/unit.h"

#include <string.h>

#define PARTITIONS_MAX 9
#define RECORDS_MAX 120
#define SEEDS 3000

static struct qr_prng prng;
static uint32_t count;
static uint64_t times[PARTITIONS_MAX][RECORDS_MAX];
static struct dp_seek seeks[PARTITIONS_MAX];

/** Partitions of very different sizes and speeds, with many equal times. */
static void make_log(uint64_t seed)
{
	qr_prng_init(&prng, seed);
	count = 1 + (uint32_t)qr_prng_below(&prng, PARTITIONS_MAX);
	for (uint32_t p = 0; p < count; p++) {
		uint64_t end = qr_prng_below(&prng, qr_prng_below(&prng, 3) == 0 ? 3 : RECORDS_MAX);
		uint64_t pace = 1 + qr_prng_below(&prng, 6);
		uint64_t time_ns = 1 + qr_prng_below(&prng, 100);

		seeks[p] = (struct dp_seek){.low = qr_prng_below(&prng, end / 2 + 1), .high = end};
		for (uint64_t offset = 0; offset < end; offset++) {
			time_ns += qr_prng_below(&prng, pace);
			times[p][offset] = time_ns;
		}
	}
}

/** Take the newest record N times. */
static void last_slowly(uint64_t wanted, uint64_t *ret_starts)
{
	for (uint32_t p = 0; p < count; p++)
		ret_starts[p] = seeks[p].high;
	for (; wanted != 0; wanted--) {
		uint64_t newest_ns = 0;
		uint32_t newest = count;

		for (uint32_t p = 0; p < count; p++) {
			if (ret_starts[p] > seeks[p].low &&
			    times[p][ret_starts[p] - 1] >= newest_ns) {
				newest_ns = times[p][ret_starts[p] - 1];
				newest = p;
			}
		}
		if (newest == count)
			return;
		ret_starts[newest]--;
	}
}

static void last_finds_the_newest_records_whatever_order_the_times_come_in(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		uint64_t starts[PARTITIONS_MAX] = {0};
		struct dp_seek_last last = {0};

		make_log(seed);
		last.left = seed % 50 == 0 ? UINT64_MAX : qr_prng_below(&prng, seed % 2 ? 12 : 400);
		last_slowly(last.left, starts);
		while (!dp_seek_last(seeks, count, &last)) {
			uint64_t p = qr_prng_below(&prng, count);

			if (seeks[p].wants)
				dp_seek_learn(&seeks[p], times[p][seeks[p].probe]);
		}
		for (uint32_t p = 0; p < count; p++)
			assert_int_equal(seeks[p].high, starts[p]);
	}
}

/** True for about one record in `rarity`. */
static bool is_wanted(uint32_t p, uint64_t offset, uint64_t rarity)
{
	return (offset * 7 + p + times[p][offset]) % rarity == 0;
}

static void count_window(struct dp_seek_last *last, uint64_t rarity)
{
	while (!dp_seek_last(seeks, count, last)) {
		for (uint32_t p = 0; p < count; p++) {
			if (seeks[p].wants)
				dp_seek_learn(&seeks[p], times[p][seeks[p].probe]);
		}
	}
	for (uint32_t p = 0; p < count; p++) {
		for (uint64_t at = seeks[p].high; at < seeks[p].window_end; at++) {
			if (is_wanted(p, at, rarity)) {
				dp_seek_count(seeks, last,
					      (struct dp_seek_match){times[p][at], at, p});
			}
		}
	}
}

/** Take the newest record, until N wanted ones are taken. */
static void last_wanted_slowly(uint64_t wanted, uint64_t rarity, uint64_t *ret_firsts)
{
	struct dp_seek whole[PARTITIONS_MAX];
	uint64_t starts[PARTITIONS_MAX] = {0};

	memcpy(whole, seeks, sizeof(whole));
	last_slowly(0, ret_firsts);
	for (unsigned step = 0; wanted != 0 && step < PARTITIONS_MAX * RECORDS_MAX; step++) {
		last_slowly(1, starts);
		for (uint32_t p = 0; p < count; p++) {
			if (starts[p] != seeks[p].high && is_wanted(p, starts[p], rarity)) {
				ret_firsts[p] = starts[p];
				wanted--;
			}
			seeks[p].high = starts[p];
		}
	}
	memcpy(seeks, whole, sizeof(whole));
}

static void windows_find_the_newest_wanted_records_in_few_rounds(void **state)
{
	static struct dp_seek_match matches[2 * DP_SEEK_MATCHES_MAX];

	(void)state;
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		struct dp_seek_last last = {.matches = matches};
		uint64_t firsts[PARTITIONS_MAX] = {0};
		uint64_t rarity = 1 + seed % 7 * (seed % 11);
		unsigned rounds = 0;
		uint64_t wanted;

		make_log(seed);
		wanted = seed % 50 == 0 ? UINT64_MAX : qr_prng_below(&prng, seed % 2 ? 12 : 400);
		last_wanted_slowly(wanted, rarity, firsts);
		dp_seek_begin(seeks, count, &last, wanted);
		do {
			count_window(&last, rarity);
			rounds++;
		} while (dp_seek_widen(seeks, count, &last));
		assert_in_range(rounds, 1, 6);
		for (uint32_t p = 0; p < count; p++)
			assert_int_equal(seeks[p].first, firsts[p]);
	}
}

/** Partition p has a record at every (p + 1)th tick up to now. @return how many times it needed. */
static unsigned probes_for(uint32_t partitions, uint64_t wanted)
{
	const uint64_t end = (uint64_t)1 << 40;
	struct dp_seek_last last = {.left = wanted};
	unsigned probes = 0;
	uint64_t found = 0;

	for (uint32_t p = 0; p < partitions; p++)
		seeks[p] = (struct dp_seek){.high = end};
	while (!dp_seek_last(seeks, partitions, &last)) {
		for (uint32_t p = 0; p < partitions; p++) {
			if (!seeks[p].wants)
				continue;
			dp_seek_learn(&seeks[p], end * 16 - (end - seeks[p].probe) * (p + 1));
			probes++;
		}
	}
	for (uint32_t p = 0; p < partitions; p++)
		found += end - seeks[p].high;
	assert_int_equal(found, wanted);
	return probes;
}

static void last_needs_few_times_for_many_records(void **state)
{
	(void)state;
	assert_int_equal(probes_for(1, 1000000000), 0);
	assert_in_range(probes_for(8, 1), 1, 8);
	assert_in_range(probes_for(8, 1000000000), 1, 8 * 30 * 3);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(last_finds_the_newest_records_whatever_order_the_times_come_in),
		cmocka_unit_test(windows_find_the_newest_wanted_records_in_few_rounds),
		cmocka_unit_test(last_needs_few_times_for_many_records),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

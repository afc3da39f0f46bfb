/* Sticky assignment: shares are complete and even, and no partition moves without need. */
#include "consensus/base/prng.h"
#include "dataplane/node/clients/assign.h"
#include "tests/unit/unit.h"

#include <stdlib.h>

#define MEMBERS_MAX 40

static int descending(const void *left, const void *right)
{
	return (int)*(const uint32_t *)right - (int)*(const uint32_t *)left;
}

/** The most partitions that any even assignment leaves with their members. Sorts `counts`. */
static uint32_t most_kept(uint32_t *counts, uint32_t members, uint32_t partitions)
{
	uint32_t kept = 0;

	qsort(counts, members, sizeof(*counts), descending);
	for (uint32_t m = 0; m < members; m++) {
		uint32_t quota = partitions / members + (m < partitions % members);

		kept += counts[m] < quota ? counts[m] : quota;
	}
	return kept;
}

static void check_seed(struct qr_prng *prng)
{
	uint32_t members = 1 + (uint32_t)qr_prng_below(prng, MEMBERS_MAX);
	uint32_t partitions = WIRE_SHARE_PARTITIONS >> qr_prng_below(prng, 11);
	uint32_t counts[MEMBERS_MAX + 1] = {0};
	struct wire_share shares[MEMBERS_MAX + 1] = {0};
	struct wire_share *pointers[MEMBERS_MAX];
	uint32_t owners[WIRE_SHARE_PARTITIONS];
	uint32_t total = 0;
	uint32_t kept = 0;

	partitions -= (uint32_t)qr_prng_below(prng, partitions / 2 + 1);
	for (uint32_t p = 0; p < WIRE_SHARE_PARTITIONS; p++) { /* some lie beyond the log */
		owners[p] = members -
			    (uint32_t)qr_prng_below(prng, 1 + qr_prng_below(prng, members + 1));
		wire_share_add(&shares[owners[p]], p);
		counts[owners[p]] += p < partitions;
	}
	for (uint32_t m = 0; m < members; m++)
		pointers[m] = &shares[m];
	dp_assign(pointers, members, partitions);
	for (uint32_t m = 0; m < members; m++) {
		assert_true(dp_share_count(&shares[m]) - partitions / members <= 1);
		total += dp_share_count(&shares[m]);
	}
	for (uint32_t p = 0; p < partitions; p++) {
		uint32_t holders = 0;

		for (uint32_t m = 0; m < members; m++)
			holders += wire_share_has(&shares[m], p);
		assert_int_equal(holders, 1);
		kept += owners[p] < members && wire_share_has(&shares[owners[p]], p);
	}
	assert_int_equal(total, partitions);
	assert_int_equal(kept, most_kept(counts, members, partitions));
}

static void shares_are_even_and_move_least(void **state)
{
	struct qr_prng prng;

	(void)state;
	for (uint64_t seed = 1; seed <= 1000; seed++) {
		qr_prng_init(&prng, seed);
		check_seed(&prng);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(shares_are_even_and_move_least)};

	return cmocka_run_group_tests_name("node/assign", tests, NULL, NULL);
}

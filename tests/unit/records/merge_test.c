/* The heap of partitions against a search for the least rank. */
#include "consensus/base/prng.h"
#include "dataplane/client/records/merge.h"
#include "tests/unit/unit.h"

#define PARTITIONS_MAX 40
#define ABSENT UINT64_MAX

static void merge_once(uint64_t seed)
{
	struct dp_merge_head heads[PARTITIONS_MAX];
	struct dp_merge merge = {.heads = heads};
	uint64_t ranks[PARTITIONS_MAX] = {0};
	struct qr_prng prng;
	uint32_t count;

	qr_prng_init(&prng, seed);
	count = 1 + (uint32_t)qr_prng_below(&prng, PARTITIONS_MAX);
	for (uint32_t i = 0; i < count; i++) {
		ranks[i] = qr_prng_below(&prng, 20);
		dp_merge_push(&merge, ranks[i], i);
	}
	for (uint32_t left = count; left != 0;) {
		uint32_t least = 0;

		for (uint32_t i = 1; i < count; i++)
			least = ranks[i] < ranks[least] ? i : least;
		assert_int_equal(dp_merge_pop(&merge), least);
		if (qr_prng_below(&prng, 10) == 0) {
			ranks[least] = ABSENT;
			left--;
		} else {
			ranks[least] += qr_prng_below(&prng, 4);
			dp_merge_push(&merge, ranks[least], least);
		}
		assert_int_equal(merge.count, left);
	}
}

static void the_least_rank_comes_first_and_the_lower_partition_wins_a_tie(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 500; seed++)
		merge_once(seed);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_least_rank_comes_first_and_the_lower_partition_wins_a_tie),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/*
 * The index of aborted records against a list of all aborts, through evictions, trims and
 * snapshots.
 */
#include "consensus/base/prng.h"
#include "dataplane/partition/table.h"
#include "tests/unit/partition/entries.h"

#define SEEDS 100
#define ABORTS 120u
#define SPACING ((qr_offset)10)
#define SPAN_MAX 1000

static const struct store_prefix base = {.offset = ABORTS * SPACING, .block = SPAN_MAX};
static struct dp_aborted_range ranges[ABORTS];
static uint8_t image[4096];

static size_t save(const struct dp_partition_state *state)
{
	struct qr_writer writer = qr_writer_over(image, sizeof(image));

	dp_aborts_table.save(state, &writer);
	assert_false(writer.failed);
	return qr_writer_size(&writer);
}

static bool restore(struct dp_partition_state *state, size_t size_bytes)
{
	struct qr_reader reader = qr_reader_over(image, size_bytes);

	dp_partition_clear(state);
	return dp_aborts_table.restore(state, &base, &reader) && !reader.failed &&
	       qr_reader_left(&reader) == 0;
}

static void add(struct dp_partition_state *state, struct qr_prng *prng, uint32_t n)
{
	ranges[n] = (struct dp_aborted_range){
		.key.transactor = n % 3, .first = n * SPACING, .end = n * SPACING + 5};
	ranges[n].key.number = qr_prng_below(prng, 20);
	ranges[n].span_blocks = qr_prng_below(prng, SPAN_MAX);
	dp_aborts_add(&state->transactions.aborts, &ranges[n]);
}

static void expect_findable(const struct dp_aborts *aborts, const struct dp_aborted_range *range)
{
	struct dp_transaction_key stranger = range->key;

	stranger.subject++;
	for (qr_offset offset = range->first; offset < range->end; offset += 4) {
		assert_true(dp_aborts_find(aborts, &range->key, offset) != NULL ||
			    dp_aborts_scan_blocks(aborts, offset) > range->span_blocks);
	}
	assert_null(dp_aborts_find(aborts, &stranger, range->first));
	assert_null(dp_aborts_find(aborts, &range->key, range->end));
	assert_null(dp_aborts_find(aborts, &range->key, range->first - 1));
}

static void each_abort_is_listed_or_within_the_stated_scan(void **unused)
{
	struct dp_partition_state *states[] = {state_create(16), state_create(5)};

	(void)unused;
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		struct dp_partition_state *state = states[0];
		struct qr_prng prng;

		qr_prng_init(&prng, seed);
		dp_partition_clear(state);
		for (uint32_t n = 0; n < ABORTS; n++) {
			uint64_t choice = qr_prng_below(&prng, 30);

			add(state, &prng, n);
			if (choice < 2) {
				assert_true(restore(states[choice], save(state)));
				state = states[choice];
			} else if (choice == 2) {
				dp_aborts_trim(&state->transactions.aborts,
					       qr_prng_below(&prng, ranges[n].end));
			}
			for (uint32_t r = 0; r <= n; r++)
				expect_findable(&state->transactions.aborts, &ranges[r]);
		}
	}
	free(states[0]);
	free(states[1]);
}

static void only_the_shortest_ranges_need_a_scan(void **unused)
{
	struct dp_partition_state *state = state_create(16);
	const struct dp_aborts *aborts = &state->transactions.aborts;
	struct qr_prng prng;

	(void)unused;
	qr_prng_init(&prng, 1);
	for (uint32_t n = 0; n < ABORTS; n++) {
		add(state, &prng, n);
		assert_int_equal(dp_aborts_scan_blocks(aborts, 0) == 0, n < 16);
		for (uint32_t r = 0; r < aborts->count; r++)
			assert_true(aborts->ranges[r].span_blocks >= aborts->evicted_blocks);
	}
	free(state);
}

static void a_mutated_image_is_refused_or_gives_a_sound_index(void **unused)
{
	struct dp_partition_state *source = state_create(16);
	struct dp_partition_state *state = state_create(5);
	struct qr_prng prng;
	unsigned accepted = 0;

	(void)unused;
	qr_prng_init(&prng, 1);
	for (uint32_t n = 0; n < 20000; n++) {
		size_t size_bytes;

		add(source, &prng, n % ABORTS);
		size_bytes = save(source);
		assert_false(restore(state, qr_prng_below(&prng, size_bytes)));
		image[qr_prng_below(&prng, size_bytes)] = (uint8_t)n;
		if (restore(state, size_bytes)) {
			assert_in_range(state->transactions.aborts.evicted_blocks, 0, SPAN_MAX);
			assert_true(restore(state, save(state)));
			accepted++;
		}
	}
	assert_in_range(accepted, 1000, 19000);
	free(source);
	free(state);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_abort_is_listed_or_within_the_stated_scan),
		cmocka_unit_test(only_the_shortest_ranges_need_a_scan),
		cmocka_unit_test(a_mutated_image_is_refused_or_gives_a_sound_index),
	};

	return cmocka_run_group_tests_name("partition/aborts", tests, NULL, NULL);
}

#include "dataplane/partition/row_map.h"

#include "consensus/base/prng.h"
#include "tests/unit/unit.h"

#include <string.h>

#define ROWS 100

static uint8_t room[ROWS * 64];

static struct dp_row_map a_map(void)
{
	struct qr_arena arena;
	struct dp_row_map map;

	qr_arena_init(&arena, room + (64 - (uintptr_t)room % 64) % 64, sizeof(room) - 64);
	dp_row_map_init(&map, &arena, ROWS);
	return map;
}

static bool has(const struct dp_row_map *map, uint32_t hash, uint32_t row)
{
	uint32_t probe = hash;
	uint32_t found;

	do {
		found = dp_row_map_next(map, hash, &probe);
	} while (found != DP_ROW_NONE && found != row);
	return found == row;
}

static void an_empty_map_has_nothing(void **state)
{
	struct dp_row_map map = a_map();

	(void)state;
	assert_false(has(&map, 0, 0));
	assert_false(has(&map, UINT32_MAX, 0));
}

static void rows_of_one_hash_stand_side_by_side(void **state)
{
	struct dp_row_map map = a_map();

	(void)state;
	for (uint32_t row = 0; row < 5; row++)
		dp_row_map_insert(&map, UINT32_MAX, row); /* wraps around the end */
	dp_row_map_remove(&map, UINT32_MAX, 2);
	assert_false(has(&map, UINT32_MAX, 2));
	for (uint32_t row = 0; row < 5; row++)
		assert_true(row == 2 || has(&map, UINT32_MAX, row));
}

static void clearing_forgets_everything(void **state)
{
	struct dp_row_map map = a_map();

	(void)state;
	dp_row_map_insert(&map, 7, 7);
	dp_row_map_clear(&map);
	assert_false(has(&map, 7, 7));
}

/* Few distinct hashes, so that runs are long and wrap; the map is full again and again. */
static void random_pairs_against_an_array(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 50; seed++) {
		struct dp_row_map map = a_map();
		uint32_t hashes[ROWS];
		bool there[ROWS] = {false};
		struct qr_prng prng;

		qr_prng_init(&prng, seed);
		for (unsigned step = 0; step < 5000; step++) {
			uint32_t row = (uint32_t)qr_prng_below(&prng, ROWS);

			if (there[row]) {
				dp_row_map_remove(&map, hashes[row], row);
			} else {
				hashes[row] = (uint32_t)qr_prng_next(&prng) & 0x800000f7u;
				dp_row_map_insert(&map, hashes[row], row);
			}
			there[row] = !there[row];
			row = (uint32_t)qr_prng_below(&prng, ROWS);
			if (step > ROWS && has(&map, hashes[row], row) != there[row])
				fail_msg("seed %lu step %u", (unsigned long)seed, step);
		}
	}
}

static void session_ids_of_one_entry_and_of_many_spread(void **state)
{
	static uint8_t cells[1 << 13];
	unsigned taken = 0;

	(void)state;
	for (uint64_t id = 0; id < 4096; id++)
		cells[dp_row_hash((id / 16 + 1000) << 8 | id % 16) % sizeof(cells)] = 1;
	for (unsigned i = 0; i < sizeof(cells); i++)
		taken += cells[i];
	assert_in_range(taken, 4096 * 3 / 4, 4096); /* at random it would be 79 % */
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_empty_map_has_nothing),
		cmocka_unit_test(rows_of_one_hash_stand_side_by_side),
		cmocka_unit_test(clearing_forgets_everything),
		cmocka_unit_test(random_pairs_against_an_array),
		cmocka_unit_test(session_ids_of_one_entry_and_of_many_spread),
	};

	return cmocka_run_group_tests_name("node/row_map", tests, NULL, NULL);
}

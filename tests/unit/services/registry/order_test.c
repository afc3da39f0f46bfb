/*
 * The ordered set against an array that has a place for every key.
 */
#include "control/shared/registry/order.h"

#include "consensus/base/prng.h"
#include "tests/unit/unit.h"

#include <stdio.h>

#define KEYS 200

struct place {
	char key[8];
	bool is_there;
	bool is_marked;
};

static struct place places[KEYS];

static struct ctl_order_key key_of(const struct place *place)
{
	return (struct ctl_order_key){place->key, false};
}

static void compare(const struct ctl_order *root, enum ctl_order_part part, unsigned behind)
{
	struct ctl_order_cursor cursor;
	uint32_t position = 0;

	ctl_order_begin(&cursor, root, part, key_of(&places[behind]));
	for (unsigned i = 0; i < KEYS; i++) {
		struct place *place = &places[i];

		if (place->is_there &&
		    (part == CTL_ORDER_ALL || place->is_marked == (part == CTL_ORDER_MARKED))) {
			if (part == CTL_ORDER_ALL)
				assert_ptr_equal(ctl_order_at(root, position), place);
			position++;
			if (i > behind)
				assert_ptr_equal(ctl_order_next(&cursor), place);
		}
		if (part == CTL_ORDER_ALL)
			assert_int_equal(ctl_order_after(root, key_of(place)), position);
	}
	assert_null(ctl_order_next(&cursor));
	assert_null(ctl_order_at(root, ctl_order_count(root, CTL_ORDER_ALL)));
	assert_int_equal(ctl_order_count(root, part), position);
}

static void forget(void *item)
{
	struct place *place = item;

	assert_true(place->is_there);
	place->is_there = false;
}

static void run(uint64_t seed)
{
	struct ctl_order *root = NULL;
	struct qr_prng prng;

	qr_prng_init(&prng, seed);
	for (unsigned step = 0; step < 1500; step++) {
		/* Odd seeds go through the keys in order, which bends a tree most. */
		struct place *place = &places[seed % 2 ? step % KEYS : qr_prng_below(&prng, KEYS)];
		const void *before = place->is_there ? place : NULL;

		assert_ptr_equal(ctl_order_find(root, key_of(place)), before);
		place->is_there = qr_prng_below(&prng, 10) < (step / KEYS % 2 ? 1 : 9);
		place->is_marked = qr_prng_below(&prng, 8) < seed % 9;
		assert_ptr_equal(place->is_there ? ctl_order_put(&root, key_of(place), place,
								 place->is_marked)
						 : ctl_order_remove(&root, key_of(place)),
				 before);
		assert_true(ctl_order_is_sound(root, false));
		if (step % 8 == 0)
			compare(root, step % 3, (unsigned)qr_prng_below(&prng, KEYS));
	}
	ctl_order_clear(&root, forget);
	compare(root, CTL_ORDER_ALL, 0);
}

static void agrees_with_an_array(void **state)
{
	(void)state;
	for (unsigned i = 0; i < KEYS; i++)
		(void)snprintf(places[i].key, sizeof(places[i].key), "%03u", i);
	for (uint64_t seed = 0; seed < 18; seed++)
		run(seed);
}

static void folds_only_ascii(void **state)
{
	struct ctl_order *root = NULL;
	char item;

	(void)state;
	assert_null(ctl_order_put(&root, (struct ctl_order_key){"AZ[é", true}, &item, false));
	assert_ptr_equal(ctl_order_find(root, (struct ctl_order_key){"az[é", true}), &item);
	assert_null(ctl_order_find(root, (struct ctl_order_key){"az{é", true}));
	assert_null(ctl_order_find(root, (struct ctl_order_key){"az[É", true}));
	assert_null(ctl_order_find(root, (struct ctl_order_key){"az", true}));
	ctl_order_clear(&root, NULL);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(agrees_with_an_array),
		cmocka_unit_test(folds_only_ascii),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* The search finds what a walk from the beginning does. */
#include "consensus/base/prng.h"
#include "consensus/base/search.h"

#include "tests/unit/unit.h"

#define COUNT_MAX 40

struct element {
	uint64_t before;
	struct {
		uint32_t key;
	} inner;
};

static void it_finds_the_first_that_is_not_below(void **state)
{
	struct element list[COUNT_MAX] = {0};
	struct qr_prng prng;

	(void)state;
	qr_prng_init(&prng, 1);
	for (uint32_t count = 0; count <= COUNT_MAX; count++) {
		uint32_t top = 0;

		for (uint32_t i = 0; i < count; i++) /* some twice */
			list[i].inner.key = top += (uint32_t)qr_prng_below(&prng, 3);
		for (uint32_t key = 0; key <= top + 1; key++) {
			uint32_t at = 0;

			while (at < count && list[at].inner.key < key)
				at++;
			assert_int_equal(QR_SEARCH(list, count, inner.key, key), at);
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(it_finds_the_first_that_is_not_below)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

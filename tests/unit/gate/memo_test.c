/* The memo of tokens: it may forget, but never gives another key's value, or a late one. */
#include "control/shared/base/memo.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define KEYS 20000 /* more than it has room for */

static void only_what_was_kept_and_in_time(void **state)
{
	struct ctl_memo *memo = ctl_memo_create();
	unsigned found = 0;
	char key[16];

	(void)state;
	for (unsigned i = 0; i < 2 * KEYS; i++) {
		json_t *value = json_integer(i % KEYS);
		json_t *got;

		(void)snprintf(key, sizeof(key), "%u", i % KEYS);
		if (i < KEYS)
			ctl_memo_keep(memo, key, value, 100);
		got = ctl_memo_find(memo, key, 99);
		assert_true(json_equal(got, value) || (got == NULL && i >= KEYS));
		assert_null(ctl_memo_find(memo, key, 100));
		found += got != NULL && i >= KEYS;
		json_decref(got);
		json_decref(value);
	}
	assert_in_range(found, 2000, 4096);
	ctl_memo_destroy(memo);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(only_what_was_kept_and_in_time)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

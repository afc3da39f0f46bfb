#include "control/cli/config/own.h"
#include "control/shared/base/heap.h"

#include "tests/unit/unit.h"

#include <stdlib.h>

static void a_key_is_set_in_its_section_alone(void **state)
{
	static const char *const cases[][2] = {
		{"", "\n[node 1]\nhost = new\n"},
		{"[node 1]", "[node 1]\nhost = new\n"},
		{"[ Node  1 ] ; mine\n\tHOST=old ; note\n# host = older\nhostile = 1\n",
		 "[ Node  1 ] ; mine\nhost = new\n# host = older\nhostile = 1\n"},
		{"[node 12]\nhost = other\n[node 1]\ndata = d\n[node 2]\nhost = other\n",
		 "[node 12]\nhost = other\n[node 1]\nhost = new\ndata = d\n[node 2]\nhost = "
		 "other\n"},
		{"[node 1]\ndata = d\n[node 1]\nhost = old\n",
		 "[node 1]\ndata = d\n[node 1]\nhost = new\n"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		char *text = ctl_heap_print("%s", cases[i][0]);

		ctl_own_set(&text, "node 1", "host", "new");
		ctl_own_set(&text, "node 1", "data", NULL);
		assert_string_equal(text, cases[i][1]);
		free(text);
	}
}

/* A node that starts again on a full disk must find nothing to write. */
static void a_key_that_has_its_value_stays_in_place(void **state)
{
	const char *before = "[node 1]\ndata = d\nhost = h\n";
	char *text = ctl_heap_print("%s", before);

	(void)state;
	ctl_own_set(&text, "node 1", "host", "h");
	assert_string_equal(text, before);
	free(text);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_key_is_set_in_its_section_alone),
		cmocka_unit_test(a_key_that_has_its_value_stays_in_place),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

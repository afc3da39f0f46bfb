#include "control/daemon/http/media.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>

#include <cmocka.h>

static void the_most_precise_range_gives_the_weight(void **state)
{
	static const struct {
		const char *accept;
		bool wants_json;
	} cases[] = {
		{NULL, false},
		{"*/*", false},
		{"application/jsonl", false},
		{"Application/JSON", true},
		{"application/*", true},
		{"*/*, application/json", true},
		{"application/json;q=0", false},
		{"application/json ; Q=0.000, */*", false},
		{"application/json;q=0.001", true},
		{"application/json;q=0.5,text/plain;q=0.6", false},
		{"application/json;v=1;q=0,application/json;v=2", true},
		{"application/json;v=\"\\\";q=0,text/plain,\"", true},
		{"text/plain;q=0", true},
		{"*/*;q=.2,,text/*;q=0", true},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		if (ctl_http_prefers(cases[i].accept, "application/json", "text/plain") !=
		    cases[i].wants_json)
			fail_msg("case %zu", i);
	}
}

static void a_suffix_names_json(void **state)
{
	(void)state;
	assert_true(ctl_http_is_json("application/cloudevents+JSON; charset=utf-8"));
	assert_false(ctl_http_is_json("application/geo+json-seq"));
	assert_false(ctl_http_is_json("text/plain; a=b+json"));
	assert_false(ctl_http_is_json(NULL));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_most_precise_range_gives_the_weight),
		cmocka_unit_test(a_suffix_names_json),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

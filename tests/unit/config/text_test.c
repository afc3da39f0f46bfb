/* Values as people quote them. */
#include "dataplane/config/text.h"

#include "tests/unit/unit.h"

#include <string.h>

static void quotes_come_in_pairs(void **state)
{
	static const char *const all[][2] = {
		{"/srv/q", "/srv/q"},
		{" \"/srv/q\" ", "/srv/q"},
		{"'/srv/q'", "/srv/q"},
		{"“/srv/q”", "/srv/q"},
		{"„/srv/q“", "/srv/q"},
		{"«\u00a0/srv/q\u00a0»", "/srv/q"},
		{"/srv/\"q\"s", "/srv/\"q\"s"},
		{"\"\"", ""},
		{"\"", NULL},
		{"\"/srv/q", NULL},
		{"/srv/q\"", NULL},
		{"“/srv/q'", NULL},
		{"\u200b \t", ""},
		{"'\"/srv/q\"'", "/srv/q"},
		{"\"'/srv/q\"", NULL},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++) {
		char text[64];
		const char *value;

		memcpy(text, all[i][0], strlen(all[i][0]) + 1);
		value = dp_config_unquote(text);
		if (all[i][1] == NULL) {
			assert_null(value);
		} else {
			assert_non_null(value);
			assert_string_equal(value, all[i][1]);
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(quotes_come_in_pairs),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

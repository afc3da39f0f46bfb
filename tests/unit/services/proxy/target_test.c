#include "control/daemon/services/proxy/target.h"

#include "tests/unit/unit.h"

#include <stdlib.h>

static void a_path_may_have_dots_but_not_climb(void **state)
{
	static const char *const good[] = {"/",	       "/a/./b",    "/...",
					   "/..a/b..", "/a?b=/../", "//a%2fb"};
	static const char *const bad[] = {"",	     "a",	  "/..",    "/a/../b",
					  "/.%2E?x", "/a\\..\\b", "/%2f..", "/..%5C",
					  "/..;x/y", "/a b",	  "/a?\n",  "/#"};

	(void)state;
	for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++)
		assert_null(ctl_target_problem(good[i]));
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		assert_non_null(ctl_target_problem(bad[i]));
}

static void a_redirect_to_the_daemon_stays_below_the_prefix(void **state)
{
	static const char *const rows[][2] = {
		{"/x?y", "/p/call/x?y"},
		{"/p/call/x", "/p/call/x"},
		{"/p/caller", "/p/call/p/caller"},
		{"x", "/p/call/a/x"},
		{"../x", "/p/call/a/../x"},
		{"?z", "?z"},
		{"http://instance", "/p/call/"},
		{"HTTP://Instance:80?q", "/p/call/?q"},
		{"//daemon:1/v1/logs", "/p/call/v1/logs"},
		{"https://other.example/../x", "https://other.example/../x"},
		{"mailto:a@other.example", "mailto:a@other.example"},
		{"../../x", NULL},
		{"/%2e%2e/x", NULL},
		{"/p/call/../x", NULL},
		{"/a//../../x", NULL},
		{"/.\t./x", NULL},
		{"\\\\daemon:1/x", NULL},
		{"///daemon:1/x", NULL},
		{"http:/x", NULL},
		{"http://a@daemon:1/x", NULL},
	};
	const struct ctl_target_place place = {"/p/call", "/a/b?c/d", "daemon:1", "instance:80"};

	(void)state;
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		char *location = ctl_target_relocate(&place, rows[i][0]);

		assert_string_equal(location != NULL ? location : "none",
				    rows[i][1] != NULL ? rows[i][1] : "none");
		free(location);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_path_may_have_dots_but_not_climb),
		cmocka_unit_test(a_redirect_to_the_daemon_stays_below_the_prefix),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

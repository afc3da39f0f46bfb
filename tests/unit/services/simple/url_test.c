#include "control/shared/services/url.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static void urls(void **state)
{
	static const char *const rows[][2] = {
		{"http://10.0.0.7:8080", "http://10.0.0.7:8080"},
		{"HTTPS://shop.example/", "https://shop.example:443"},
		{"localhost:5001", "http://localhost:5001"},
		{"http://[fd00::7]", "http://[fd00::7]:80"},
		{"[::1]:65535/", "http://[::1]:65535"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		const char *problem;
		json_t *instance = ctl_service_url_read(rows[i][0], &problem);
		json_t *url = ctl_service_url_write(instance);

		assert_string_equal(json_string_value(url), rows[i][1]);
		json_decref(url);
		json_decref(instance);
	}
}

static void no_urls(void **state)
{
	static const char *const rows[][2] = {
		{"ftp://a", "scheme"},	  {"http://a:b@c", "password"},
		{"http://", "host"},	  {"http://[::1", "host"},
		{"http://a:", "port"},	  {"http://a:65536", "port"},
		{"a:0", "port"},	  {"a:80x", "port"},
		{"fd00::7", "brackets"},  {"http://a/b", "path"},
		{"http://a:1?b", "path"}, {"http://a//", "path"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		const char *problem = NULL;

		assert_null(ctl_service_url_read(rows[i][0], &problem));
		assert_non_null(strstr(problem, rows[i][1]));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(urls), cmocka_unit_test(no_urls)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

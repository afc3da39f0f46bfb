#include "control/daemon/oauth/redirect.h"

#include "tests/unit/unit.h"

#include <stdlib.h>
#include <string.h>

static void only_the_port_of_a_loopback_address_may_differ(void **state)
{
	static const struct {
		const char *registered;
		const char *asked;
		bool matches;
	} cases[] = {
		{"https://a.example/in", "https://a.example/in", true},
		{"https://a.example/in", "https://a.example:443/in", false},
		{"https://a.example/in", "https://a.example/in/", false},
		{"http://127.0.0.1/in", "http://127.0.0.1:65535/in", true},
		{"http://127.0.0.1:80/in", "http://127.0.0.1/in", true},
		{"http://[::1]/in", "http://[::1]:1/in", true},
		{"http://[::1]/in", "http://127.0.0.1/in", false},
		{"http://localhost/in", "http://localhost:1/in", false},
		{"https://127.0.0.1/in", "https://127.0.0.1:1/in", false},
		{"http://127.0.0.1/in", "http://127.0.0.1:65536/in", false},
		{"http://127.0.0.1/in", "http://127.0.0.1:18446744073709551617/in", false},
		{"http://127.0.0.1/in", "http://127.0.0.1:0/in", false},
		{"http://127.0.0.1/in", "http://127.0.0.1:/in", false},
		{"http://127.0.0.1/in", "http://127.0.0.11/in", false},
		{"http://127.0.0.1", "http://127.0.0.1:1@a.example", false},
		{"http://127.0.0.1.example/", "http://127.0.0.1:1.example/", false},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		if (ctl_oauth_redirect_matches(cases[i].registered, cases[i].asked) !=
		    cases[i].matches)
			fail_msg("%s for %s", cases[i].asked, cases[i].registered);
	}
}

static void values_stay_values(void **state)
{
	char *url = strdup("app:/in");

	(void)state;
	ctl_oauth_redirect_add(&url, "a", "x&b=\xc3\xbc #?+~");
	ctl_oauth_redirect_add(&url, "b", NULL);
	ctl_oauth_redirect_add(&url, "c", "1");
	assert_string_equal(url, "app:/in?a=x%26b%3D%C3%BC%20%23%3F%2B~&c=1");
	free(url);
}

static void an_origin_has_nothing_that_a_header_obeys(void **state)
{
	char *origin = ctl_oauth_origin_of("https://[fd00::1]:8443/token?a; b");

	(void)state;
	assert_string_equal(origin, "https://[fd00::1]:8443");
	free(origin);
	assert_null(ctl_oauth_origin_of("https://a.example; script-src *"));
	assert_null(ctl_oauth_origin_of("https://*.example/"));
	assert_null(ctl_oauth_origin_of("https://a@b.example/"));
	assert_null(ctl_oauth_origin_of("https:///"));
	assert_null(ctl_oauth_origin_of("a.example"));
	assert_null(ctl_oauth_origin_of(""));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_the_port_of_a_loopback_address_may_differ),
		cmocka_unit_test(values_stay_values),
		cmocka_unit_test(an_origin_has_nothing_that_a_header_obeys),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

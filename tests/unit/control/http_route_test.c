#include "control/daemon/http/route.h"

#include "tests/unit/unit.h"

#include <string.h>

static void unused(const struct ctl_http_call *call)
{
	(void)call;
}

static const struct ctl_http_route routes[] = {
	{ACTION(GET, "/", NULL, NULL, NULL, NULL), unused, CTL_RULE_PUBLIC, NULL},
	{ACTION(GET, "/v1/logs", NULL, NULL, NULL, NULL), unused, CTL_RULE_PUBLIC, NULL},
	{ACTION(POST, "/v1/logs", NULL, NULL, NULL, NULL), unused, CTL_RULE_PUBLIC, NULL},
	{ACTION(GET, "/v1/logs/{log}", NULL, NULL, NULL, NULL), unused, CTL_RULE_PUBLIC, NULL},
	{ACTION(GET, "/v1/logs/{log}/members", NULL, NULL, NULL, NULL), unused, CTL_RULE_PUBLIC,
	 NULL},
	{ACTION(GET, "/v1/a/{b}/{c}/{d}", NULL, NULL, NULL, NULL), unused, CTL_RULE_PUBLIC, NULL},
};
static const struct ctl_http_table table = CTL_HTTP_TABLE(routes);
static const struct ctl_http_table *const tables[] = {&table, NULL};

static const struct ctl_http_options options = {
	.tables = tables,
};

static void a_path_finds_its_route_and_its_parts(void **state)
{
	struct ctl_http_match match;

	(void)state;
	assert_int_equal(ctl_http_route_find(&options, "/", CTL_HTTP_GET, &match), QR_OK);
	assert_ptr_equal(match.route, &routes[0]);
	assert_int_equal(ctl_http_route_find(&options, "/v1/logs/orders", CTL_HTTP_GET, &match),
			 QR_OK);
	assert_ptr_equal(match.route, &routes[3]);
	assert_string_equal(match.parts[0], "orders");
	assert_int_equal(ctl_http_route_find(&options, "/v1/a/1/%32/3", CTL_HTTP_GET, &match),
			 QR_OK);
	assert_string_equal(match.parts[0], "1");
	assert_string_equal(match.parts[1], "2");
	assert_string_equal(match.parts[2], "3");
	assert_null(match.parts[3]);
}

static void an_encoded_slash_is_part_of_a_name(void **state)
{
	struct ctl_http_match match;

	(void)state;
	assert_int_equal(
		ctl_http_route_find(&options, "/v1/logs/a%2Fmembers", CTL_HTTP_GET, &match), QR_OK);
	assert_ptr_equal(match.route, &routes[3]);
	assert_string_equal(match.parts[0], "a/members");
}

static void another_method_is_told_from_another_path(void **state)
{
	struct ctl_http_match match;

	(void)state;
	assert_int_equal(ctl_http_route_find(&options, "/v1/logs", CTL_HTTP_DELETE, &match), QR_OK);
	assert_null(match.route);
	assert_int_equal(match.methods, 1 << CTL_HTTP_GET | 1 << CTL_HTTP_POST);
}

static void what_is_no_path_of_ours_is_not_found(void **state)
{
	static const char *const paths[] = {"",		"*",	     "v1/logs",
					    "/v1",	"/v1/logs/", "/v1/logs//members",
					    "/v1/LOGS", "//",	     "/v1/logs/a/members/b"};
	struct ctl_http_match match;

	(void)state;
	for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
		assert_int_equal(ctl_http_route_find(&options, paths[i], CTL_HTTP_GET, &match),
				 QR_NOT_FOUND);
	}
}

static void hostile_paths_are_refused(void **state)
{
	static const char *const paths[] = {"/v1/logs/%",    "/v1/logs/%4",  "/v1/logs/%zz",
					    "/v1/logs/%00",  "/v1/logs/%0a", "/v1/logs/%ff",
					    "/v1/logs/\xc0", "/%ed%a0%80"};
	struct ctl_http_match match;
	char path[CTL_HTTP_PATH_MAX + 1];

	(void)state;
	for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
		assert_int_equal(ctl_http_route_find(&options, paths[i], CTL_HTTP_GET, &match),
				 QR_MALFORMED);
	}
	memset(path, '/', sizeof(path));
	path[CTL_HTTP_PATH_MAX] = '\0';
	assert_int_equal(ctl_http_route_find(&options, path, CTL_HTTP_GET, &match), QR_TOO_LARGE);
	path[CTL_HTTP_PATH_MAX - 1] = '\0';
	assert_int_equal(ctl_http_route_find(&options, path, CTL_HTTP_GET, &match), QR_NOT_FOUND);
}

static void a_method_has_a_name(void **state)
{
	enum ctl_http_method method;

	(void)state;
	for (unsigned i = 0; i <= CTL_HTTP_DELETE; i++) {
		assert_int_equal(ctl_http_method_find(ctl_http_method_name((enum ctl_http_method)i),
						      &method),
				 QR_OK);
		assert_int_equal(method, i);
	}
	assert_int_equal(ctl_http_method_find("HEAD", &method), QR_OK);
	assert_int_equal(method, CTL_HTTP_GET);
	assert_int_equal(ctl_http_method_find("get", &method), QR_UNSUPPORTED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_path_finds_its_route_and_its_parts),
		cmocka_unit_test(an_encoded_slash_is_part_of_a_name),
		cmocka_unit_test(another_method_is_told_from_another_path),
		cmocka_unit_test(what_is_no_path_of_ours_is_not_found),
		cmocka_unit_test(hostile_paths_are_refused),
		cmocka_unit_test(a_method_has_a_name),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

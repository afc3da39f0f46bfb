/*
 * Credentials, their files, and where they may be sent. Nothing is sent here.
 */
#include "dataplane/client/auth/access.h"
#include "dataplane/client/auth/ticket_request.h"
#include "dataplane/client/http/address.h"
#include "dataplane/client/quorate.h"
#include "dataplane/host/text.h"
#include "tests/unit/unit.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* NOLINTBEGIN(concurrency-mt-unsafe): there is one thread */

static enum qr_error parse(struct dp_credentials *credentials, const char *text, uint32_t *ret_line)
{
	char decoded[128];

	assert_true(strlen(text) < sizeof(decoded));
	assert_null(dp_text_decode((struct qr_span){(const uint8_t *)text, strlen(text)}, decoded));
	return dp_credentials_parse(credentials, decoded, ret_line);
}

static void a_file_is_lines_of_names_and_values(void **state)
{
	struct dp_credentials credentials = {0};
	uint32_t line;

	(void)state;
	assert_int_equal(
		parse(&credentials, "# mine\n\n client_id = a\r\napi=x, y\nca = z\nca =", &line),
		QR_OK);
	assert_string_equal(credentials.client_id, "a");
	assert_string_equal(credentials.api, "x, y");
	assert_null(credentials.ca);
	assert_false(dp_credentials_have_secret(&credentials));
	assert_int_equal(parse(&credentials, "# old line ends\rclient_id = r\r", &line), QR_OK);
	assert_string_equal(credentials.client_id, "r");
	assert_int_equal(parse(&credentials, "client_secret = b=#c", &line), QR_OK);
	assert_string_equal(credentials.client_secret, "b=#c");
	assert_true(dp_credentials_have_secret(&credentials));
	assert_int_equal(parse(&credentials, "\ntokn = a\n", &line), QR_CONFIG);
	assert_int_equal(line, 2);
	assert_int_equal(parse(&credentials, "token", &line), QR_CONFIG);
	assert_int_equal(parse(&credentials, "token = a\rHost: b", &line), QR_CONFIG);
	dp_credentials_fini(&credentials);
}

static void a_file_may_be_written_for_a_shell(void **state)
{
	static const char *const forms[] = {"token = \"a#b\"", "export token='a#b' # it's mine",
					    "\xef\xbb\xbftoken=a#b\t# mine", "token =\xc2\xa0'a#b'",
					    "; mine\nexport\tTOKEN=a#b"};
	struct dp_credentials credentials = {0};
	uint32_t line;

	(void)state;
	for (size_t i = 0; i < sizeof(forms) / sizeof(forms[0]); i++) {
		assert_int_equal(parse(&credentials, forms[i], &line), QR_OK);
		assert_string_equal(credentials.token, "a#b");
		dp_credentials_fini(&credentials);
	}
	assert_int_equal(parse(&credentials, "token = \"'a\"b #c\"", &line), QR_OK);
	assert_string_equal(credentials.token, "'a\"b #c");
	assert_int_equal(parse(&credentials, "token = \"a", &line), QR_CONFIG);
	assert_int_equal(parse(&credentials, "token = ''", &line), QR_OK);
	assert_null(credentials.token);
}

static void a_file_is_private_and_no_problem_repeats_it(void **state)
{
	char path[] = "/tmp/quorate-credentials-XXXXXX";
	struct dp_credentials credentials = {0};
	struct dp_reason reason;
	int fd = mkstemp(path);

	(void)state;
	assert_int_equal(dp_credentials_set(&credentials, "token_file", path), QR_OK);
	assert_int_equal(dp_credentials_load_token(&credentials, &reason), QR_CONFIG);
	assert_int_equal(write(fd, "\"hidden=\"\n", 10), 10);
	assert_int_equal(dp_credentials_load_token(&credentials, &reason), QR_OK);
	assert_string_equal(credentials.token, "hidden=");
	assert_int_equal(dp_credentials_load(&credentials, path, &reason), QR_CONFIG);
	assert_non_null(strstr(reason.text, ":1: expected"));
	assert_null(strstr(reason.text, "hidden"));
	assert_int_equal(fchmod(fd, 0440), 0);
	assert_int_equal(dp_credentials_load(&credentials, path, &reason), QR_CONFIG);
	assert_non_null(strstr(reason.text, ":1: expected"));
	assert_int_equal(fchmod(fd, 0604), 0);
	assert_int_equal(dp_credentials_load(&credentials, path, &reason), QR_CONFIG);
	assert_non_null(strstr(reason.text, ":1: expected"));
	assert_int_equal(pwrite(fd, "logs = ab\n", 10, 0), 10);
	assert_int_equal(dp_credentials_load(&credentials, path, &reason), QR_CONFIG);
	assert_non_null(strstr(reason.text, "chmod 600"));
	assert_null(credentials.logs);
	assert_int_equal(ftruncate(fd, DP_CREDENTIALS_FILE_MAX + 1), 0);
	assert_int_equal(dp_credentials_load(&credentials, path, &reason), QR_CONFIG);
	assert_non_null(strstr(reason.text, "more than"));
	assert_int_equal(unlink(path) + close(fd), 0);
	assert_int_equal(dp_credentials_load(&credentials, path, &reason), QR_NOT_FOUND);
	dp_credentials_fini(&credentials);
}

static void the_environment_says_where_it_is(void **state)
{
	char path[PATH_MAX];
	bool is_named;

	(void)state;
	assert_int_equal(unsetenv("HOME") + unsetenv("XDG_CONFIG_HOME") +
				 unsetenv("QUORATE_CREDENTIALS"),
			 0);
	assert_false(dp_credentials_path("demo", path, NULL));
	assert_int_equal(setenv("HOME", "/h", 1), 0);
	assert_true(dp_credentials_path("demo", path, &is_named) && !is_named);
	assert_string_equal(path, "/h/.config/quorate/credentials/demo");
	assert_false(dp_credentials_path("../demo", path, NULL));
	assert_int_equal(setenv("XDG_CONFIG_HOME", "/x", 1), 0);
	assert_true(dp_credentials_path("demo", path, NULL));
	assert_string_equal(path, "/x/quorate/credentials/demo");
	assert_int_equal(setenv("QUORATE_CREDENTIALS", "mine", 1), 0);
	assert_true(dp_credentials_path("demo", path, &is_named) && is_named);
	assert_string_equal(path, "mine");
}

/** @param url  NULL: it is refused. */
static void leads(const char *setting, const char *address, const char *url)
{
	struct dp_credentials credentials = {0};
	struct dp_daemon_address place;
	struct dp_reason reason;
	uint32_t line;

	assert_int_equal(parse(&credentials, setting, &line), QR_OK);
	assert_int_equal(dp_daemon_parse_secure(address, &credentials, &place, &reason),
			 url != NULL ? QR_OK : QR_CONFIG);
	if (url != NULL)
		assert_string_equal(place.url, url);
	dp_credentials_fini(&credentials);
}

static void no_credential_crosses_a_network_in_the_open(void **state)
{
	(void)state;
	leads("", "127.0.0.1:7180", "http://127.0.0.1:7180");
	leads("", "[::1]:7180", "http://[::1]:7180");
	leads("", "http://localhost:7180/", "http://localhost:7180");
	leads("", "unix:/run/q.sock", "http://localhost");
	leads("ca = f", "127.0.0.1:7180", "https://127.0.0.1:7180");
	leads("", "192.0.2.1:7180", "https://192.0.2.1:7180");
	leads("", "https://", NULL); /* the path would become the host */
	leads("", "https:///", NULL);
	leads("insecure = no", "http://192.0.2.1:7180", NULL);
	leads("insecure = yes", "http://192.0.2.1:7180", "http://192.0.2.1:7180");
	leads("insecure = yes", "node.example:7180", "http://node.example:7180");
	leads("", "http://localhost.example", NULL);
	leads("", "http://127.0.0.1.example:1", NULL);
	leads("", "http://127.0.0.1:1@node.example", NULL);
	leads("", "http://[::1].example", NULL);
	leads("", "HTTP://node.example", NULL);
	leads("", "ftp://127.0.0.1", NULL);
	leads("", "", NULL);
}

static void daemons_are_beside_the_endpoints(void **state)
{
	char *api = dp_credentials_default_api("a:1, [::1]:7100,b:65500,c");

	(void)state;
	assert_string_equal(api, "a:81,[::1]:7180");
	free(api);
}

static void a_daemons_words_stay_text(void **state)
{
	char text[12];

	(void)state;
	dp_ticket_request_detail("{\"title\":\"x\", \"detail\": \"a \\\"b\\\"\x1b[\"}", text,
				 sizeof(text));
	assert_string_equal(text, "a \"b\"?[");
	dp_ticket_request_detail("{\"detail\":\"0123456789abcdef", text, sizeof(text));
	assert_string_equal(text, "0123456789a");
	dp_ticket_request_detail("{\"detail\":null}", text, sizeof(text));
	assert_string_equal(text, "");
}

static void a_setting_that_is_none_is_refused_with_its_reason(void **state)
{
	static const char *const wrong[][3] = {
		{"colour", "red", "no such setting"},	  {"timeout_ms", "1s", "a number"},
		{"timeout_ms", "4294967296", "a number"}, {"datagram_bytes", "1279", "from 1280"},
		{"insecure", "1", "yes or no"},		  {"token", "a\nb", "control character"},
	};
	struct quorate_config *config;
	struct quorate_client *client;

	(void)state;
	assert_int_equal(quorate_config_create(&config), QUORATE_OK);
	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
		assert_int_equal(quorate_config_set(config, wrong[i][0], wrong[i][1]),
				 QUORATE_CONFIG);
		assert_non_null(strstr(quorate_reason(), wrong[i][2]));
	}
	assert_int_equal(quorate_config_set(config, "endpoints", "127.0.0.1:1"), QUORATE_OK);
	assert_int_equal(quorate_config_set(config, "timeout_ms", NULL), QUORATE_OK);
	assert_int_equal(quorate_connect_config(config, &client), QUORATE_CONFIG);
	assert_non_null(strstr(quorate_reason(), "need a cluster's name"));
	quorate_config_destroy(config);
	quorate_config_destroy(NULL);
}

/* NOLINTEND(concurrency-mt-unsafe) */

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_file_is_lines_of_names_and_values),
		cmocka_unit_test(a_file_may_be_written_for_a_shell),
		cmocka_unit_test(a_file_is_private_and_no_problem_repeats_it),
		cmocka_unit_test(the_environment_says_where_it_is),
		cmocka_unit_test(no_credential_crosses_a_network_in_the_open),
		cmocka_unit_test(daemons_are_beside_the_endpoints),
		cmocka_unit_test(a_daemons_words_stay_text),
		cmocka_unit_test(a_setting_that_is_none_is_refused_with_its_reason),
	};

	return cmocka_run_group_tests_name("client/credentials", tests, NULL, NULL);
}

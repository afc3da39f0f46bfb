#include "control/cli/identity/redirect.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/json.h"

#include "tests/unit/unit.h"

#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define PATIENCE 60000000000ull

static void parameters_are_unescaped(void **state)
{
	json_t *got =
		ctl_redirect_read("GET /callback?code=a+b%2Fc&flag&state=n%C3%B6%0A HTTP/1.1\r\n");

	(void)state;
	assert_int_equal(json_object_size(got), 3);
	assert_string_equal(ctl_json_word(got, "code"), "a b/c");
	assert_string_equal(ctl_json_word(got, "state"), "nö\n");
	json_decref(got);
}

static void other_lines_are_refused(void **state)
{
	static const char *const lines[] = {
		"GET /favicon.ico HTTP/1.1",	 "POST /callback?code=1 HTTP/1.1",
		"GET /callback?code=1&c%6fde=2", "GET /callback?code=%00",
		"GET /callback?code=%f",	 "GET /callback?code=%ff",
	};

	(void)state;
	for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++)
		assert_null(ctl_redirect_read(lines[i]));
}

static int visit(uint16_t port, const char *text)
{
	struct sockaddr_in address = {.sin_family = AF_INET,
				      .sin_port = htons(port),
				      .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	assert_int_equal(connect(fd, (struct sockaddr *)&address, sizeof(address)), 0);
	assert_int_equal(write(fd, text, strlen(text)), strlen(text));
	return fd;
}

static void expect_status(int fd, const char *status)
{
	char answer[256] = "";

	assert_true(read(fd, answer, sizeof(answer) - 1) > 0);
	assert_non_null(strstr(answer, status));
	(void)close(fd);
}

static void only_our_state_ends_the_wait(void **state)
{
	uint16_t port = 0;
	int listener = ctl_redirect_listen(&port);
	int silent = visit(port, "GET /call");
	int stranger = visit(port, "GET /callback?code=planted&state=theirs HTTP/1.1\r\n\r\n");
	int browser = visit(port, "GET /callback?code=good&state=ours HTTP/1.1\r\n\r\n");
	json_t *got = ctl_redirect_await(listener, "ours", ctl_clock_now() + PATIENCE);

	(void)state;
	assert_string_equal(ctl_json_word(got, "code"), "good");
	expect_status(stranger, " 400 ");
	expect_status(browser, " 200 ");
	assert_null(ctl_redirect_await(listener, "ours", ctl_clock_now() + 1));
	json_decref(got);
	(void)close(silent);
	(void)close(listener);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(parameters_are_unescaped),
		cmocka_unit_test(other_lines_are_refused),
		cmocka_unit_test(only_our_state_ends_the_wait),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Routes that pass requests on: their paths, both directions at once, and their share. */
#include "control/daemon/http/relay.h"
#include "control/daemon/http/route.h"
#include "control/daemon/http/text.h"

#include "tests/unit/control/http_client.h"
#include "tests/unit/control/http_rig.h"
#include "tests/unit/unit.h"

#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define UPLOAD " HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n"

static atomic_int begun;
static atomic_int closed;

/* The stream is a pair of sockets: what is uploaded comes back as the answer. */
struct loop {
	int ends[2];
	bool is_patient; /* it answers only after the end of the upload */
};

static void take(void *stream, const char *bytes, size_t size_bytes)
{
	struct loop *loop = stream;

	if (size_bytes == 0) {
		(void)shutdown(loop->ends[0], SHUT_WR);
	} else if (!loop->is_patient) {
		(void)send(loop->ends[0], bytes, size_bytes, MSG_NOSIGNAL);
	}
}

static ssize_t more(void *stream, char *buffer, size_t size_bytes)
{
	ssize_t got = recv(((struct loop *)stream)->ends[1], buffer, size_bytes, 0);

	if (got > 0 && buffer[0] == '!')
		return CTL_HTTP_BROKEN;
	return got > 0 ? got : -1;
}

static void await(void *stream, struct ctl_http_answer *answer)
{
	static const struct ctl_http_passed passed = {.length = CTL_HTTP_LENGTH_UNKNOWN};
	char byte;

	if (((struct loop *)stream)->is_patient)
		(void)more(stream, &byte, 1);
	answer->status = 200;
	answer->passed = &passed;
	answer->more = more;
}

static void stop(void *stream)
{
	(void)shutdown(((struct loop *)stream)->ends[0], SHUT_RDWR);
}

static void close_loop(void *stream)
{
	(void)close(((struct loop *)stream)->ends[0]);
	(void)close(((struct loop *)stream)->ends[1]);
	free(stream);
	closed++;
}

static void relay(const struct ctl_http_call *call)
{
	static const struct ctl_http_duplex duplex = {take, await, stop};
	struct loop *loop = calloc(1, sizeof(*loop));

	(void)socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, loop->ends);
	loop->is_patient = strcmp(call->request->parts[0], "patient") == 0;
	call->answer->duplex = &duplex;
	call->answer->stream = loop;
	call->answer->close = close_loop;
	begun++;
}

static void get_tag(const struct ctl_http_call *call)
{
	if (!ctl_http_flag(call->request, "wait") || ctl_http_begin_wait(call))
		call->answer->json = json_pack("[s?]", ctl_http_query_at(call->request, "tag", 1));
}

static const struct ctl_api_text text = {.intake = CTL_INTAKE_RELAY};
static const struct ctl_http_route routes[] = {
	{ACTION(POST, "/to/{name}/{path}", NULL, NULL, NULL, NULL), relay, CTL_RULE_SERVICE_CALL,
	 &text},
	{ACTION(GET, "/tags", NULL, "tag* wait?", NULL, NULL), get_tag, CTL_RULE_PUBLIC, NULL},
};
static const struct ctl_http_table table = CTL_HTTP_TABLE(routes);
static const struct ctl_http_table *const tables[] = {&table, NULL};
static struct ctl_http_options options = {.tables = tables, .connections_max = 4, .timeout_s = 600};
static struct ctl_http_server *server;

static int start(void **state)
{
	(void)state;
	begun = closed = 0;
	server = NULL;
	options.ip = qr_ip_of_v4(INADDR_LOOPBACK);
	for (int tries = 0; tries < 10 && server == NULL; tries++) {
		options.port = http_free_port();
		if (ctl_http_start(&options, &server) != QR_OK)
			server = NULL;
	}
	return server == NULL;
}

static int finish(void **state)
{
	(void)state;
	ctl_http_stop(server);
	return begun != closed;
}

static int begin(const char *request)
{
	int connection = http_connect(options.port);

	http_send(connection, request);
	return connection;
}

static void the_rest_of_a_path_is_not_looked_at(void **state)
{
	static const char *const paths[] = {"/to/%61", "/to/%61/", "/to/%61/b//%zz%00"};
	struct ctl_http_match match;

	(void)state;
	for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
		assert_int_equal(ctl_http_route_find(&options, paths[i], CTL_HTTP_POST, &match),
				 QR_OK);
		assert_string_equal(match.parts[0], "a");
		assert_int_equal(match.prefix_bytes, strlen(paths[0]));
	}
	assert_int_equal(ctl_http_route_find(&options, "/to", CTL_HTTP_POST, &match), QR_NOT_FOUND);
	assert_int_equal(ctl_http_route_find(&options, "/to/%zz/b", CTL_HTTP_POST, &match),
			 QR_MALFORMED);
}

static void an_answer_behind_the_upload_keeps_the_connection(void **state)
{
	int connection = http_connect(options.port);

	(void)state;
	for (int i = 0; i < 20; i++) {
		http_send(connection, "POST /to/patient" UPLOAD "1\r\na\r\n0\r\n\r\n");
		assert_true(http_await(connection, "\r\n0\r\n\r\n"));
	}
	(void)close(connection);
}

static void an_early_answer_flows_and_may_break(void **state)
{
	int connection = begin("POST /to/echo" UPLOAD "3\r\none\r\n");
	struct http_reply rest;

	(void)state;
	assert_true(http_await(connection, "3\r\none\r\n"));
	http_send(connection, "3\r\ntwo\r\n");
	assert_true(http_await(connection, "3\r\ntwo\r\n"));
	http_send(connection, "1\r\n!\r\n");
	rest = http_receive(connection);
	assert_string_equal(rest.text, "");
	http_reply_fini(&rest);
}

static void calls_leave_room_for_requests_and_for_waiting(void **state)
{
	int calls[] = {begin("POST /to/patient" UPLOAD), begin("POST /to/patient" UPLOAD)};
	struct ctl_http_counts counts;
	struct http_reply reply;
	int refused;

	(void)state;
	http_rig_await(&begun, 2);
	refused = begin("POST /to/patient" UPLOAD "0\r\n\r\n");
	assert_true(http_await(refused, "too-many-requests"));
	(void)close(refused);
	ctl_http_count(server, &counts);
	assert_int_equal(counts.refused, 1);
	reply = http_receive(begin("POST /to/patient" UPLOAD));
	assert_true(http_is_problem(&reply, 429, "too-many-requests"));
	http_reply_fini(&reply);
	reply = http_ask(http_connect(options.port), "GET /tags?tag=a&wait&tag=b", "", NULL);
	assert_string_equal(reply.body, "[\"b\"]\n");
	http_reply_fini(&reply);
	(void)close(calls[0]);
	(void)close(calls[1]);
	http_rig_await(&closed, 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_rest_of_a_path_is_not_looked_at),
		cmocka_unit_test_setup_teardown(an_answer_behind_the_upload_keeps_the_connection,
						start, finish),
		cmocka_unit_test_setup_teardown(an_early_answer_flows_and_may_break, start, finish),
		cmocka_unit_test_setup_teardown(calls_leave_room_for_requests_and_for_waiting,
						start, finish),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* What a server answers: methods, bodies, headers, and who may do what. */
#include "tests/unit/control/http_client.h"
#include "tests/unit/control/http_rig.h"

#include "tests/unit/unit.h"

#include <microhttpd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

static struct http_rig rig;

#define JSON "Content-Type: application/json\r\n"

static int start(void **state)
{
	(void)state;
	http_rig_start(&rig, &(struct ctl_http_options){.names = "pages.example,node1.example"});
	return 0;
}

static int stop(void **state)
{
	(void)state;
	http_rig_stop(&rig);
	return 0;
}

static struct http_reply ask(const char *line, const char *headers, const char *body)
{
	return http_ask(http_rig_connect(&rig), line, headers, body);
}

/* Whether a request is answered with a problem. */
static bool fails(const char *line, const char *headers, const char *body, int status,
		  const char *code)
{
	struct http_reply reply = ask(line, headers, body);
	bool is = http_is_problem(&reply, status, code);

	http_reply_fini(&reply);
	return is;
}

static int status_of(const char *line, const char *headers, const char *body)
{
	struct http_reply reply = ask(line, headers, body);
	int status = reply.status;

	http_reply_fini(&reply);
	return status;
}

static void a_handler_sees_names_and_queries_decoded(void **state)
{
	struct http_reply reply = ask("GET /echo/a%20b?q=%C3%A4+1&flag", "", NULL);
	json_t *value = http_json(&reply);
	const char *name;
	const char *query;
	const char *peer;
	int flag;
	int local;

	(void)state;
	assert_int_equal(reply.status, 200);
	assert_true(http_has_header(&reply, "Content-Type: application/json"));
	assert_int_equal(json_unpack(value, "{s:s, s:s, s:b, s:s, s:b}", "name", &name, "query",
				     &query, "flag", &flag, "peer", &peer, "local", &local),
			 0);
	assert_string_equal(name, "a b");
	assert_string_equal(query, "\xc3\xa4 1");
	assert_string_equal(peer, "127.0.0.1");
	assert_true(flag);
	assert_true(local);
	json_decref(value);
	http_reply_fini(&reply);
}

static void a_body_comes_as_an_object(void **state)
{
	struct http_reply reply = ask("POST /echo", JSON, "{\"a\": [1]}");

	(void)state;
	assert_int_equal(reply.status, 201);
	assert_string_equal(reply.body, "{\"body\":{\"a\":[1]}}\n");
	assert_true(http_has_header(&reply, "Location: /echo/1"));
	http_reply_fini(&reply);
	reply = ask("POST /echo", "", NULL);
	assert_string_equal(reply.body, "{\"body\":null}\n");
	http_reply_fini(&reply);
}

static void a_chunked_body_is_a_body(void **state)
{
	struct http_reply reply = ask(
		"POST /echo",
		JSON "Transfer-Encoding: chunked\r\n\r\n3\r\n{\"a\r\n4\r\n\":1}\r\n0\r\n", NULL);

	(void)state;
	assert_string_equal(reply.body, "{\"body\":{\"a\":1}}\n");
	http_reply_fini(&reply);
}

static void a_malformed_body_is_told_with_its_place(void **state)
{
	struct http_reply reply = ask("POST /echo", JSON, "{\"a\": 1,\n \"b\": }");

	(void)state;
	assert_true(http_is_problem(&reply, 400, "json-malformed"));
	assert_non_null(strstr(reply.body, "line 2, column 7"));
	http_reply_fini(&reply);
	assert_true(fails("POST /echo", JSON, "[1]", 400, "json-no-object"));
	assert_true(fails("POST /echo", JSON, "{\"a\":1,\"a\":2}", 400, "json-malformed"));
	assert_true(fails("POST /echo", JSON, "{\"a\":\"\xff\"}", 400, "json-malformed"));
}

static void a_deep_body_does_not_end_the_server(void **state)
{
	char *body = malloc(CTL_HTTP_BODY_MAX + 1);

	(void)state;
	memset(body, '[', CTL_HTTP_BODY_MAX);
	body[CTL_HTTP_BODY_MAX] = '\0';
	assert_true(fails("POST /echo", JSON, body, 400, "json-malformed"));
	free(body);
	assert_int_equal(status_of("GET /echo/a", "", NULL), 200);
}

static void a_body_that_is_not_json_by_name_is_refused(void **state)
{
	(void)state;
	assert_true(fails("POST /echo", "", "{}", 415, "not-json"));
	assert_true(fails("POST /echo", "Content-Type: text/plain\r\n", "{}", 415, "not-json"));
	assert_true(
		fails("POST /echo", "Content-Type: application/jsonp\r\n", "{}", 415, "not-json"));
	assert_int_equal(
		status_of("POST /echo", "Content-Type: application/json; charset=utf-8\r\n", "{}"),
		201);
}

static void a_large_body_is_refused_and_the_client_hears_it(void **state)
{
	static const size_t sizes[] = {CTL_HTTP_BODY_MAX + 1, (size_t)1 << 20};

	(void)state;
	for (unsigned i = 0; i < 2; i++) {
		char *body = malloc(sizes[i] + 1);

		memset(body, ' ', sizes[i]);
		body[sizes[i]] = '\0';
		assert_true(fails("POST /echo", JSON, body, 413, "body-too-large"));
		free(body);
	}
	/* Told before anything of it is sent. */
	assert_true(fails("POST /echo", JSON "Content-Length: 99999999\r\n", NULL, 413,
			  "body-too-large"));
	assert_true(fails("POST /echo", JSON "Expect: 100-continue\r\nContent-Length: 65537\r\n",
			  NULL, 413, "body-too-large"));
}

static void an_unknown_path_or_method_is_told(void **state)
{
	struct http_reply reply = ask("DELETE /echo", "", NULL);

	(void)state;
	assert_true(http_is_problem(&reply, 405, "method-not-allowed"));
	assert_true(http_has_header(&reply, "Allow: OPTIONS, POST"));
	http_reply_fini(&reply);
	assert_true(fails("BREW /constant", "", NULL, 501, "method-unknown"));
	assert_true(fails("TRACE /nothing", "", NULL, 501, "method-unknown"));
	assert_true(fails("get /constant", "", NULL, 501, "method-unknown"));
	assert_true(fails("GET /nothing", "", NULL, 404, "no-such-route"));
	assert_true(fails("GET /echo/%00", "", NULL, 400, "path-malformed"));
	assert_true(fails("GET /echo/a?q=%ff", "", NULL, 400, "query-malformed"));
}

static void head_and_options_say_what_get_would(void **state)
{
	struct http_reply reply = ask("HEAD /constant", "", NULL);

	(void)state;
	assert_int_equal(reply.status, 200);
	assert_true(http_has_header(&reply, "Content-Length: 10"));
	assert_string_equal(reply.body, "");
	http_reply_fini(&reply);
	reply = ask("OPTIONS /constant", "", NULL);
	assert_int_equal(reply.status, 204);
	assert_null(strstr(reply.text, "Content-Length")); /* RFC 9110 8.6 */
	assert_null(strstr(reply.text, "Transfer-Encoding"));
	assert_true(http_has_header(&reply, "Allow: OPTIONS, GET, HEAD"));
	http_reply_fini(&reply);
	reply = ask("HEAD /stream", "", NULL);
	assert_int_equal(reply.status, 200);
	assert_string_equal(reply.body, "");
	http_reply_fini(&reply);
}

static void a_constant_is_sent_once(void **state)
{
	struct http_reply reply = ask("GET /constant", "", NULL);

	(void)state;
	assert_string_equal(reply.body, "let a = 1;");
	assert_true(http_has_header(&reply, "ETag: \"abc\""));
	assert_true(http_has_header(&reply, "Cache-Control: no-cache"));
	http_reply_fini(&reply);
	reply = ask("GET /constant", "If-None-Match: W/\"x\", \"abc\"\r\n", NULL);
	assert_int_equal(reply.status, 304);
	assert_string_equal(reply.body, "");
	assert_null(
		strstr(reply.text, "Content-Length: 0")); /* RFC 9110 8.6: that of 200, or none */
	assert_true(http_has_header(&reply, "ETag: \"abc\""));
	http_reply_fini(&reply);
	assert_int_equal(status_of("GET /constant", "If-None-Match: \"ab\"\r\n", NULL), 200);
}

/* RFC 9112 3.2.2: a server takes that form, too. */
static void a_target_may_name_its_host(void **state)
{
	(void)state;
	assert_int_equal(status_of("GET http://localhost/echo/a?q=1", "", NULL), 200);
	assert_int_equal(status_of("GET HTTP://localhost/constant", "", NULL), 200);
	assert_true(fails("GET http://localhost", "", NULL, 404, "no-such-route"));
	assert_true(fails("GET http://evil.example/constant", "", NULL, 400, "host-missing"));
}

/* RFC 9110 10.1.1. */
static void who_waits_for_leave_to_send_gets_it(void **state)
{
	int connection = http_rig_connect(&rig);

	(void)state;
	http_send(connection,
		  "POST /echo HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\n" JSON
		  "Content-Length: 2\r\n\r\n");
	assert_true(http_await(connection, "HTTP/1.1 100 Continue\r\n\r\n"));
	http_send(connection, "{}");
	assert_true(http_await(connection, "HTTP/1.1 201 Created\r\n"));
	(void)close(connection);
}

/* Since version 1.0, libmicrohttpd refuses some requests before the server sees them. */
static bool is_refusal(const struct http_reply *reply, int status, const char *code)
{
	if (MHD_VERSION >= 0x01000000 && strstr(reply->text, "<html>") != NULL)
		return reply->status == 400;
	return http_is_problem(reply, status, code);
}

/* RFC 9112 3.2 and 6: what two programs could read in two ways is refused, and the connection goes.
 */
static void what_can_be_read_in_two_ways_is_refused(void **state)
{
	static const struct {
		const char *headers;
		int status;
		const char *code;
	} cases[] = {
		{"Host: a\r\n", 400, "host-missing"},
		{JSON "Transfer-Encoding: chunked\r\nContent-Length: 2\r\n\r\n2\r\n{}\r\n0\r\n",
		 400, "length-ambiguous"},
		{JSON "Content-Length: 2\r\nContent-Length: 3\r\n\r\n{} ", 400, "length-ambiguous"},
		{JSON "Transfer-Encoding: gzip\r\n\r\n", 501, "coding-unknown"},
		{JSON "Content-Encoding: gzip\r\n", 415, "not-json"},
	};

	(void)state;
	for (unsigned i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct http_reply reply = ask("POST /echo", cases[i].headers, i == 4 ? "{}" : NULL);

		if (!is_refusal(&reply, cases[i].status, cases[i].code))
			fail_msg("%s: %s", cases[i].headers, reply.text);
		http_reply_fini(&reply);
	}
}

static void every_answer_keeps_browsers_from_harm(void **state)
{
	static const char *const lines[] = {"GET /constant", "GET /nothing", "GET /echo/a"};

	(void)state;
	for (unsigned i = 0; i < 3; i++) {
		struct http_reply reply = ask(lines[i], "", NULL);

		assert_non_null(strstr(reply.text, "Content-Security-Policy: default-src 'none'"));
		assert_null(strstr(reply.text, "unsafe"));
		assert_null(strstr(reply.text, "Access-Control-Allow"));
		assert_true(http_has_header(&reply, "X-Content-Type-Options: nosniff"));
		http_reply_fini(&reply);
	}
}

static void pages_of_other_sites_change_nothing(void **state)
{
	(void)state;
	assert_true(
		fails("POST /echo", "Origin: https://evil.example\r\n", NULL, 403, "cross-site"));
	assert_true(fails("POST /echo", "Origin: null\r\n", NULL, 403, "cross-site"));
	assert_true(fails("POST /echo", "Sec-Fetch-Site: same-site\r\n", NULL, 403, "cross-site"));
	assert_int_equal(status_of("POST /echo",
				   "Origin: http://localhost\r\nSec-Fetch-Site: same-origin\r\n",
				   NULL),
			 201);
}

static void who_means_another_cluster_is_told(void **state)
{
	(void)state;
	assert_true(
		fails("GET /constant", "Quorate-Cluster: other\r\n", NULL, 403, "other-cluster"));
	assert_true(fails("POST /echo", "Quorate-Cluster: other\r\n", NULL, 403, "other-cluster"));
	assert_int_equal(status_of("GET /constant", "Quorate-Cluster: own\r\n", NULL), 200);
}

/* With a Host of one's own, and over HTTP/1.0 where none is given. */
static struct http_reply ask_as(int connection, const char *line, const char *host,
				const char *headers)
{
	char text[512];

	(void)snprintf(text, sizeof(text), "%s HTTP/1.%d\r\nConnection: close\r\n%s%s%s%s\r\n",
		       line, host == NULL ? 0 : 1,
		       host == NULL ? "" : "Host: ", host == NULL ? "" : host,
		       host == NULL ? "" : "\r\n", headers);
	http_send(connection, text);
	return http_receive(connection);
}

static struct http_reply ask_host(const char *line, const char *host)
{
	return ask_as(http_rig_connect(&rig), line, host, "");
}

static void a_name_that_was_bound_anew_is_refused(void **state)
{
	static const char *const own[] = {
		NULL, "127.0.0.1:7180", "[::1]:80", "LOCALHOST:7180", "10.1.2.3", "[FD00::1]"};
	static const char *const others[] = {
		"evil.example:7180",	  "127.0.0.1.evil.example", "", "[::1",
		"localhost.evil.example", "[evil.example]:7180"};
	struct http_reply reply;

	(void)state;
	for (unsigned i = 0; i < 6; i++) {
		reply = ask_host("GET /echo/a", own[i]);
		assert_int_equal(reply.status, 200);
		http_reply_fini(&reply);
		reply = ask_host("GET /echo/a", others[i]);
		assert_true(http_is_problem(&reply, 403, "host-unknown"));
		http_reply_fini(&reply);
	}
}

static void the_name_of_this_machine_is_ours(void **state)
{
	char name[256] = "";
	struct http_reply reply;

	(void)state;
	assert_int_equal(gethostname(name, sizeof(name) - 1), 0);
	reply = ask_host("POST /echo", name);
	assert_int_equal(reply.status, 201);
	http_reply_fini(&reply);
}

/* A name that was given to the daemon is one of it, also for a browser that asks for a change. */
static void a_configured_name_is_ours(void **state)
{
	static const char *const names[] = {"node1.example:7180", "Pages.Example", "example",
					    "pages.example.evil"};

	(void)state;
	for (unsigned i = 0; i < 4; i++) {
		struct http_reply reply;
		char origin[64];

		(void)snprintf(origin, sizeof(origin), "Origin: http://%s\r\n", names[i]);
		reply = ask_as(http_rig_connect(&rig), "POST /echo", names[i], origin);
		assert_int_equal(reply.status, i < 2 ? 201 : 403);
		http_reply_fini(&reply);
	}
}

static void http_1_1_without_a_host_is_refused(void **state)
{
	int connection = http_rig_connect(&rig);
	struct http_reply reply;

	(void)state;
	http_send(connection, "GET /constant HTTP/1.1\r\nConnection: close\r\n\r\n");
	reply = http_receive(connection);
	assert_true(is_refusal(&reply, 400, "host-missing"));
	http_reply_fini(&reply);
}

static void who_is_behind_a_proxy_may_only_look(void **state)
{
	(void)state;
	assert_int_equal(status_of("GET /echo/a", "X-Forwarded-For: 10.0.0.1\r\n", NULL), 200);
	assert_true(fails("POST /echo", "X-Forwarded-For: 10.0.0.1\r\n", NULL, 403, "not-local"));
	assert_true(fails("POST /echo", "Forwarded: for=10.0.0.1\r\n", NULL, 403, "not-local"));
}

static void who_may_only_look_is_told_the_way_in(void **state)
{
	struct http_reply reply = ask("POST /echo", "Via: 1.1 proxy\r\n", NULL);
	char way[64];

	(void)state;
	(void)snprintf(way, sizeof(way), "'ssh -L %u:127.0.0.1:%u NODE'", rig.options.port,
		       rig.options.port);
	assert_non_null(strstr(reply.body, way));
	http_reply_fini(&reply);
}

static void the_unix_socket_is_for_its_owner_who_may_do_everything(void **state)
{
	struct http_reply reply;
	struct stat status;
	char name[32];

	(void)state;
	assert_int_equal(stat(rig.socket_path, &status), 0);
	assert_int_equal(status.st_mode & 07777, 0600);
	reply = http_ask(http_connect_unix(rig.socket_path), "POST /echo", "", NULL);
	assert_int_equal(reply.status, 201);
	http_reply_fini(&reply);
	reply = http_ask(http_connect_unix(rig.socket_path), "GET /echo/a", "", NULL);
	(void)snprintf(name, sizeof(name), "\"peer\":\"uid %u\"", getuid());
	assert_non_null(strstr(reply.body, name));
	http_reply_fini(&reply);
}

/* As through 'ssh -L 7180:RUN_DIR/control-1.sock HOST', or a proxy with the socket behind it. */
static void a_browser_or_proxy_at_the_unix_socket_is_held_to_the_rules(void **state)
{
	static const struct {
		const char *host;
		const char *headers;
		const char *code; /* NULL: it may */
	} cases[] = {
		{"localhost:7180", "Origin: https://evil.example\r\n", "cross-site"},
		{"localhost:7180", "Sec-Fetch-Site: cross-site\r\n", "cross-site"},
		{"localhost", "X-Forwarded-For: 10.0.0.9\r\n", "not-local"},
		{"evil.example:7180", "Origin: http://evil.example:7180\r\n", "host-unknown"},
		{"localhost:7180", "Origin: http://localhost:7180\r\n", NULL},
		{"whatever", "", NULL}, /* a program: the name is of no use there */
	};

	(void)state;
	for (unsigned i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct http_reply reply = ask_as(http_connect_unix(rig.socket_path), "POST /echo",
						 cases[i].host, cases[i].headers);

		if (cases[i].code != NULL) {
			assert_true(http_is_problem(&reply, 403, cases[i].code));
		} else {
			assert_int_equal(reply.status, 201);
		}
		http_reply_fini(&reply);
	}
}

static void headers_have_a_limit(void **state)
{
	char *headers = NULL;

	(void)state;
	assert_true(asprintf(&headers, "X: %020000d\r\n", 0) > 0);
	assert_true(fails("GET /constant", headers, NULL, 431, "headers-too-large"));
	free(headers);
}

static void a_query_has_its_own_limit(void **state)
{
	char *headers = NULL;
	char *line = NULL;

	(void)state;
	assert_true(asprintf(&headers, "X: %015000d\r\n", 0) > 0);
	assert_true(asprintf(&line, "GET /absent?from=%032000d", 0) > 0);
	assert_true(fails(line, headers, NULL, 404, "no-such-route"));
	free(line);
	assert_true(asprintf(&line, "GET /absent?from=%033000d", 0) > 0);
	assert_true(fails(line, "", NULL, 414, "query-too-long"));
	free(line);
	free(headers);
}

static void what_is_no_http_does_not_end_the_server(void **state)
{
	static const char *const texts[] = {
		"\r\n\r\n",
		"GET\r\n\r\n",
		"\x16\x03\x01\x02\x01\x01\xff\xff",
		"GET /constant\r\n\r\n",
		"POST /echo HTTP/1.1\r\nHost: a\r\nContent-Length: -1\r\n\r\n",
		"GET /constant HTTP/9.9\r\nHost: a\r\n\r\n",
		"GET / HTTP/1.1\r\n: \r\n\r\n"};

	(void)state;
	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
		int connection = http_rig_connect(&rig);
		struct http_reply reply;

		http_send(connection, texts[i]);
		assert_int_equal(shutdown(connection, SHUT_WR), 0);
		reply = http_receive(connection);
		assert_true(reply.status == 0 || reply.status >= 400);
		http_reply_fini(&reply);
	}
	assert_int_equal(status_of("GET /constant", "", NULL), 200);
}

static void one_connection_takes_many_requests(void **state)
{
	int connection = http_rig_connect(&rig);

	(void)state;
	for (unsigned i = 0; i < 100; i++) {
		http_send(connection, "GET /constant HTTP/1.1\r\nHost: localhost\r\n\r\n");
		assert_true(http_await(connection, "let a = 1;"));
	}
	(void)close(connection);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_handler_sees_names_and_queries_decoded),
		cmocka_unit_test(a_body_comes_as_an_object),
		cmocka_unit_test(a_chunked_body_is_a_body),
		cmocka_unit_test(a_malformed_body_is_told_with_its_place),
		cmocka_unit_test(a_deep_body_does_not_end_the_server),
		cmocka_unit_test(a_body_that_is_not_json_by_name_is_refused),
		cmocka_unit_test(a_large_body_is_refused_and_the_client_hears_it),
		cmocka_unit_test(an_unknown_path_or_method_is_told),
		cmocka_unit_test(head_and_options_say_what_get_would),
		cmocka_unit_test(a_constant_is_sent_once),
		cmocka_unit_test(a_target_may_name_its_host),
		cmocka_unit_test(who_waits_for_leave_to_send_gets_it),
		cmocka_unit_test(what_can_be_read_in_two_ways_is_refused),
		cmocka_unit_test(every_answer_keeps_browsers_from_harm),
		cmocka_unit_test(pages_of_other_sites_change_nothing),
		cmocka_unit_test(who_means_another_cluster_is_told),
		cmocka_unit_test(a_name_that_was_bound_anew_is_refused),
		cmocka_unit_test(the_name_of_this_machine_is_ours),
		cmocka_unit_test(a_configured_name_is_ours),
		cmocka_unit_test(http_1_1_without_a_host_is_refused),
		cmocka_unit_test(who_is_behind_a_proxy_may_only_look),
		cmocka_unit_test(who_may_only_look_is_told_the_way_in),
		cmocka_unit_test(the_unix_socket_is_for_its_owner_who_may_do_everything),
		cmocka_unit_test(a_browser_or_proxy_at_the_unix_socket_is_held_to_the_rules),
		cmocka_unit_test(headers_have_a_limit),
		cmocka_unit_test(a_query_has_its_own_limit),
		cmocka_unit_test(what_is_no_http_does_not_end_the_server),
		cmocka_unit_test(one_connection_takes_many_requests),
	};

	return cmocka_run_group_tests(tests, start, stop);
}

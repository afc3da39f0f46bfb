#include "tests/unit/control/http_client.h"

#include "tests/unit/unit.h"

#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#define ANSWER_MAX ((size_t)4 << 20)

uint16_t http_free_port(void)
{
	struct sockaddr_in address = {.sin_family = AF_INET,
				      .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t size_bytes = sizeof(address);
	int probe = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	assert_true(probe >= 0);
	assert_int_equal(bind(probe, (struct sockaddr *)&address, size_bytes), 0);
	assert_int_equal(getsockname(probe, (struct sockaddr *)&address, &size_bytes), 0);
	(void)close(probe);
	return ntohs(address.sin_port);
}

static int patient(int connection)
{
	const struct timeval limit = {.tv_sec = 60};

	assert_int_equal(setsockopt(connection, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit)), 0);
	return connection;
}

int http_connect(uint16_t port)
{
	return http_connect_to(qr_ip_of_v4(INADDR_LOOPBACK), port);
}

int http_connect_to(struct qr_ip ip, uint16_t port)
{
	union qr_socket_address address;
	socklen_t address_bytes = qr_address_to_socket(ip, port, qr_ip_family(ip), &address);
	int connection = socket(qr_ip_family(ip), SOCK_STREAM | SOCK_CLOEXEC, 0);

	assert_true(connection >= 0);
	assert_int_equal(connect(connection, &address.any, address_bytes), 0);
	return patient(connection);
}

int http_connect_unix(const char *path)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	int connection = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

	assert_true(connection >= 0);
	(void)snprintf(address.sun_path, sizeof(address.sun_path), "%s", path);
	assert_int_equal(connect(connection, (struct sockaddr *)&address, sizeof(address)), 0);
	return patient(connection);
}

/* The other side may have closed: its answer tells. */
void http_send(int connection, const char *text)
{
	size_t left = strlen(text);

	while (left > 0) {
		ssize_t sent = send(connection, text, left, MSG_NOSIGNAL);

		if (sent <= 0)
			return;
		text += sent;
		left -= (size_t)sent;
	}
}

struct http_reply http_receive(int connection)
{
	struct http_reply reply = {.text = calloc(1, ANSWER_MAX + 1)};
	size_t size_bytes = 0;
	ssize_t taken = 1;

	assert_non_null(reply.text);
	while (taken > 0 && size_bytes < ANSWER_MAX) {
		taken = recv(connection, reply.text + size_bytes, ANSWER_MAX - size_bytes, 0);
		size_bytes += taken > 0 ? (size_t)taken : 0;
	}
	(void)close(connection);
	if (strncmp(reply.text, "HTTP/1.", 7) == 0)
		reply.status = (int)strtol(reply.text + 9, NULL, 10);
	reply.body = strstr(reply.text, "\r\n\r\n");
	reply.body = reply.body == NULL ? "" : reply.body + 4;
	return reply;
}

bool http_await(int connection, const char *text)
{
	char seen[16384] = "";
	size_t size_bytes = 0;

	while (strstr(seen, text) == NULL && size_bytes < sizeof(seen) - 1) {
		ssize_t taken = recv(connection, seen + size_bytes, 1, 0);

		if (taken <= 0)
			return false;
		size_bytes += (size_t)taken;
	}
	return strstr(seen, text) != NULL;
}

struct http_reply http_ask(int connection, const char *line, const char *headers, const char *body)
{
	char *text = NULL;

	assert_true(asprintf(&text, "%s HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n%s",
			     line, headers) > 0);
	http_send(connection, text);
	free(text);
	if (body != NULL) {
		assert_true(asprintf(&text, "Content-Length: %zu\r\n\r\n%s", strlen(body), body) >
			    0);
		http_send(connection, text);
		free(text);
	} else {
		http_send(connection, "\r\n");
	}
	return http_receive(connection);
}

void http_reply_fini(struct http_reply *reply)
{
	free(reply->text);
	*reply = (struct http_reply){0};
}

bool http_has_header(const struct http_reply *reply, const char *line)
{
	char *whole = NULL;
	const char *at;
	bool has;

	assert_true(asprintf(&whole, "\r\n%s\r\n", line) > 0);
	at = strcasestr(reply->text, whole);
	has = at != NULL && at < reply->body;
	free(whole);
	return has;
}

json_t *http_json(const struct http_reply *reply)
{
	json_error_t error;
	json_t *value = json_loads(reply->body, 0, &error);

	if (value == NULL)
		fail_msg("no JSON (%s): %s", error.text, reply->text);
	return value;
}

bool http_is_problem(const struct http_reply *reply, int status, const char *code)
{
	json_t *problem;
	const char *type = "";
	const char *detail = "";
	const char *next = "";
	const char *title = "";
	int told = 0;
	bool is;

	if (reply->status != status ||
	    !http_has_header(reply, "Content-Type: application/problem+json")) {
		print_message("# wanted %d %s, got: %s\n", status, code, reply->text);
		return false;
	}
	problem = http_json(reply);
	if (strcmp(code, "no-room") == 0) /* only this problem may have a sixth member */
		(void)json_object_del(problem, "lacks");
	is = json_unpack(problem, "{s:s, s:s, s:i, s:s, s:s !}", "type", &type, "title", &title,
			 "status", &told, "detail", &detail, "next", &next) == 0 &&
	     told == status && strrchr(type, '/') != NULL &&
	     strcmp(strrchr(type, '/') + 1, code) == 0 && detail[0] != '\0' && next[0] != '\0' &&
	     title[0] != '\0';
	if (!is)
		print_message("# wanted %d %s, got: %s\n", status, code, reply->text);
	json_decref(problem);
	return is;
}

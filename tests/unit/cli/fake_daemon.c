#include "tests/unit/cli/fake_daemon.h"

#include "tests/unit/unit.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

static int listen_on_loopback(uint16_t *ret_port)
{
	struct sockaddr_in address = {.sin_family = AF_INET,
				      .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t size = sizeof(address);
	int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	assert_true(listener >= 0);
	assert_int_equal(bind(listener, (struct sockaddr *)&address, sizeof(address)), 0);
	assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &size), 0);
	*ret_port = ntohs(address.sin_port);
	return listener;
}

static int listen_at(const char *path)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	int listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

	assert_true(listener >= 0);
	(void)snprintf(address.sun_path, sizeof(address.sun_path), "%s", path);
	assert_int_equal(bind(listener, (struct sockaddr *)&address, sizeof(address)), 0);
	return listener;
}

/* Head and body of one request. */
static void read_request(int connection, struct fake_request *request)
{
	char text[1024] = "";
	size_t used = 0;
	size_t wanted = sizeof(text);
	char *body = NULL;

	while (used < sizeof(text) - 1 && used < wanted) {
		ssize_t got = read(connection, text + used, sizeof(text) - 1 - used);
		const char *length;

		if (got <= 0)
			break;
		used += (size_t)got;
		text[used] = '\0';
		body = strstr(text, "\r\n\r\n");
		if (body == NULL)
			continue;
		if (strstr(text, "Transfer-Encoding: chunked") != NULL &&
		    strstr(body, "\r\n0\r\n\r\n") == NULL)
			continue;
		length = strstr(text, "Content-Length: ");
		wanted = (size_t)(body - text) + 4 +
			 (length != NULL && length < body ? strtoul(length + 16, NULL, 10) : 0);
	}
	if (body != NULL) {
		*body = '\0';
		(void)snprintf(request->body, sizeof(request->body), "%s", body + 4);
	}
	(void)snprintf(request->head, sizeof(request->head), "%.511s", text);
}

static void *serve(void *context)
{
	struct fake_daemon *daemon = context;
	const char *const *answer = daemon->answers;
	int connection;

	while ((connection = accept(daemon->listener, NULL, NULL)) >= 0) {
		struct fake_request dropped;
		unsigned number = daemon->request_count++;

		read_request(connection,
			     number < FAKE_REQUESTS_MAX ? &daemon->requests[number] : &dropped);
		(void)!write(connection, *answer, strlen(*answer));
		(void)shutdown(connection, SHUT_WR);
		(void)close(connection);
		if (answer[1] != NULL)
			answer++;
	}
	return NULL;
}

void fake_daemon_start(struct fake_daemon *daemon, const char *socket_path,
		       const char *const *answers)
{
	*daemon = (struct fake_daemon){.answers = answers};
	daemon->listener =
		socket_path != NULL ? listen_at(socket_path) : listen_on_loopback(&daemon->port);
	assert_int_equal(listen(daemon->listener, 8), 0);
	assert_int_equal(pthread_create(&daemon->thread, NULL, serve, daemon), 0);
}

void fake_daemon_stop(struct fake_daemon *daemon)
{
	(void)shutdown(daemon->listener, SHUT_RDWR); /* accept() ends */
	assert_int_equal(pthread_join(daemon->thread, NULL), 0);
	(void)close(daemon->listener);
}

const char *fake_daemon_header(const struct fake_daemon *daemon, unsigned request, const char *name)
{
	static char value[256];
	char start[64];
	const char *found;

	assert_true(request < daemon->request_count);
	(void)snprintf(start, sizeof(start), "\r\n%s: ", name);
	found = strstr(daemon->requests[request].head, start);
	value[0] = '\0';
	if (found != NULL) {
		found += strlen(start);
		(void)snprintf(value, sizeof(value), "%.*s", (int)strcspn(found, "\r"), found);
	}
	return value;
}

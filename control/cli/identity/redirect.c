/*
 * A server for one request. Browsers open connections that they never use, and every local program
 * can connect, so several are read side by side and a new one takes the place of the oldest.
 */
#include "control/cli/identity/redirect.h"
#include "control/cli/terminal/interrupt.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/complain.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/percent.h"
#include "control/shared/token/secret.h"

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define VISITORS 8
#define ANSWER(status, text)                                                                       \
	"HTTP/1.1 " status "\r\nContent-Type: text/plain\r\nCache-Control: no-store\r\n"           \
	"Connection: close\r\n\r\n" text "\n"

json_t *ctl_redirect_read(const char *line)
{
	static const char head[] = "GET " CTL_REDIRECT_PATH "?";
	const char *problem;

	if (strncmp(line, head, strlen(head)) != 0)
		return NULL;
	line += strlen(head);
	/* A provider's description of an error may have several lines. */
	return ctl_percent_read_form(line, strcspn(line, " \r\n"), CTL_PERCENT_ANY, &problem);
}

int ctl_redirect_listen(uint16_t *port)
{
	struct sockaddr_in address = {.sin_family = AF_INET,
				      .sin_port = htons(*port),
				      .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t address_bytes = sizeof(address);
	int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	if (listener >= 0 &&
	    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) == 0 &&
	    bind(listener, (struct sockaddr *)&address, address_bytes) == 0 &&
	    listen(listener, VISITORS) == 0 &&
	    getsockname(listener, (struct sockaddr *)&address, &address_bytes) == 0) {
		*port = ntohs(address.sin_port);
		return listener;
	}
	ctl_complain("the browser cannot come back to 127.0.0.1:%u (%s): give another --port",
		     *port, strerrordesc_np(errno));
	if (listener >= 0)
		(void)close(listener);
	return -1;
}

struct visitor {
	size_t used_bytes;
	char line[CTL_REDIRECT_LINE_MAX + 1];
};

static void dismiss(struct pollfd *connection)
{
	char unread[CTL_REDIRECT_LINE_MAX]; /* a close with unread bytes takes the answer back */

	if (connection->fd < 0)
		return;
	(void)recv(connection->fd, unread, sizeof(unread), 0);
	(void)close(connection->fd);
	connection->fd = -1;
}

/* @return the parameters, if this is the request that is waited for. */
static json_t *serve(struct pollfd *connection, struct visitor *visitor, const char *state)
{
	const char *answer = ANSWER("200 OK", "You can close this window, and go back to quorate.");
	ssize_t got = recv(connection->fd, visitor->line + visitor->used_bytes,
			   CTL_REDIRECT_LINE_MAX - visitor->used_bytes, 0);
	json_t *parameters = NULL;

	visitor->used_bytes += got > 0 ? (size_t)got : 0;
	visitor->line[visitor->used_bytes] = '\0';
	if (strchr(visitor->line, '\n') != NULL) {
		parameters = ctl_redirect_read(visitor->line);
	} else if (got > 0 && visitor->used_bytes < CTL_REDIRECT_LINE_MAX) {
		return NULL;
	}
	if (!ctl_secret_is_same(ctl_json_word(parameters, "state"), state)) {
		answer = ANSWER("400 Bad Request", "This is not the login that quorate waits for.");
		json_decref(parameters);
		parameters = NULL;
	}
	(void)send(connection->fd, answer, strlen(answer), MSG_NOSIGNAL);
	dismiss(connection);
	return parameters;
}

json_t *ctl_redirect_await(int listener, const char *state, qr_ns until)
{
	struct visitor *visitors = ctl_heap_take(VISITORS, sizeof(*visitors));
	struct pollfd fds[VISITORS + 2];
	json_t *parameters = NULL;
	unsigned next = 0;

	for (unsigned i = 0; i < VISITORS + 2; i++)
		fds[i] = (struct pollfd){.fd = -1, .events = POLLIN};
	fds[VISITORS].fd = listener;
	fds[VISITORS + 1].fd = ctl_interrupt_fd();
	while (parameters == NULL && !ctl_interrupt_is_wanted() && ctl_clock_now() < until) {
		if (poll(fds, VISITORS + 2, ctl_clock_poll_ms(ctl_clock_now(), until)) <= 0)
			continue;
		for (unsigned i = 0; i < VISITORS && parameters == NULL; i++) {
			if (fds[i].revents != 0)
				parameters = serve(&fds[i], &visitors[i], state);
		}
		if (fds[VISITORS].revents == 0)
			continue;
		dismiss(&fds[next]);
		fds[next].fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
		visitors[next].used_bytes = 0;
		next = (next + 1) % VISITORS;
	}
	for (unsigned i = 0; i < VISITORS; i++)
		dismiss(&fds[i]);
	free(visitors);
	return parameters;
}

/*
 * Owns the accepted connections that have sent nothing yet. They have the deadline of any idle
 * connection. If there are too many, the oldest counts as one without TLS, and link.c's limits
 * apply to it.
 */
#include "control/daemon/http/sorter.h"

#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"

#include "consensus/base/address.h"
#include "consensus/base/assert.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define SILENT_MAX 128u
#define TLS_FIRST_BYTE 22
#define SHORTAGE_MS 100 /* between two looks whether a descriptor is free again */

struct arrival {
	int descriptor;
	union qr_socket_address address;
	socklen_t address_bytes;
	qr_ns deadline;
};

struct ctl_http_sorter {
	struct ctl_thread thread;
	struct ctl_http_port *port;
	unsigned count;
	struct arrival silent[SILENT_MAX]; /* the oldest first */
};

/* libmicrohttpd closes the socket if it cannot take it. */
static void pass_on(const struct ctl_http_port *port, const struct arrival *arrival)
{
	struct ctl_certificate *certificate = NULL;
	uint8_t first = 0;

	if (recv(arrival->descriptor, &first, 1, MSG_PEEK) == 1 && first == TLS_FIRST_BYTE)
		certificate = ctl_tls_files_certificate(port->server->tls);
	(void)MHD_add_connection(certificate != NULL ? port->tls_daemon : port->daemon,
				 arrival->descriptor, &arrival->address.any,
				 arrival->address_bytes);
	ctl_certificate_release(certificate);
}

static void take(struct ctl_http_sorter *sorter)
{
	struct arrival arrival = {.address_bytes = sizeof(arrival.address),
				  .deadline = ctl_clock_now() + sorter->port->links.timeout};

	arrival.descriptor = accept4(sorter->port->listener, &arrival.address.any,
				     &arrival.address_bytes, SOCK_NONBLOCK | SOCK_CLOEXEC);
	if (arrival.descriptor < 0) {
		if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM)
			(void)poll(NULL, 0, SHORTAGE_MS);
		return;
	}
	if (sorter->count == SILENT_MAX) {
		pass_on(sorter->port, &sorter->silent[0]);
		memmove(sorter->silent, sorter->silent + 1, --sorter->count * sizeof(arrival));
	}
	QR_ASSERT(sorter->count < SILENT_MAX);
	sorter->silent[sorter->count++] = arrival;
}

/** Returns false once the listener has been shut down. */
static bool take_turn(struct ctl_http_sorter *sorter)
{
	struct pollfd looks[1 + SILENT_MAX] = {{.fd = sorter->port->listener, .events = POLLIN}};
	unsigned count = sorter->count;
	qr_ns now = ctl_clock_now();

	for (unsigned i = 0; i < count; i++) {
		looks[1 + i] =
			(struct pollfd){.fd = sorter->silent[i].descriptor, .events = POLLIN};
	}
	(void)poll(looks, 1 + count,
		   count != 0 ? ctl_clock_poll_ms(now, sorter->silent[0].deadline) : -1);
	now = ctl_clock_now();
	sorter->count = 0;
	for (unsigned i = 0; i < count; i++) {
		if (looks[1 + i].revents != 0) {
			pass_on(sorter->port, &sorter->silent[i]);
		} else if (sorter->silent[i].deadline <= now) {
			(void)close(sorter->silent[i].descriptor);
		} else {
			sorter->silent[sorter->count++] = sorter->silent[i];
		}
	}
	if ((looks[0].revents & POLLIN) != 0)
		take(sorter);
	return (looks[0].revents & POLLHUP) == 0;
}

static void *run(void *context)
{
	struct ctl_http_sorter *sorter = context;

	(void)pthread_setname_np(pthread_self(), "http-accept");
	while (take_turn(sorter))
		continue;
	while (sorter->count != 0)
		(void)close(sorter->silent[--sorter->count].descriptor);
	return NULL;
}

struct ctl_http_sorter *ctl_http_sorter_start(struct ctl_http_port *port)
{
	struct ctl_http_sorter *sorter = ctl_heap_take(1, sizeof(*sorter));

	sorter->port = port;
	if (fcntl(port->listener, F_SETFL, O_NONBLOCK) == 0 &&
	    ctl_thread_start(&sorter->thread, run, sorter))
		return sorter;
	free(sorter);
	return NULL;
}

void ctl_http_sorter_stop(struct ctl_http_sorter *sorter)
{
	if (sorter == NULL)
		return;
	(void)shutdown(sorter->port->listener, SHUT_RDWR);
	ctl_thread_stop(&sorter->thread);
	free(sorter);
}

/*
 * Any bytes as what a client sends to a control daemon: through libmicrohttpd, the limits, the
 * routes and the handlers, over a fake cluster. By the Unix socket, where programs may do
 * everything.
 *
 * What is answered is HTTP, and JSON where it says so; and the daemon lives.
 */
#include "consensus/base/assert.h"
#include "control/daemon/api/routes.h"
#include "control/daemon/gate/life.h"
#include "tests/fuzz/fuzz.h"
#include "tests/unit/control/fake_daemon.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define ANSWER_MAX ((size_t)1 << 20)
#define EVENTS_MAX 200 /* then the state begins anew, or it would only grow */

static struct fake_daemon fake;
static char directory[] = "/tmp/quorate-fuzz-XXXXXX";
static struct sockaddr_un address = {.sun_family = AF_UNIX};
static char answer[ANSWER_MAX + 1];

static void stop(void)
{
	ctl_http_stop(fake.daemon.server);
	fake_daemon_stop(&fake);
	(void)rmdir(directory);
}

static void start(void)
{
	struct ctl_http_options options = {
		.socket_path = address.sun_path,
		.tables = ctl_api_tables,
		.guard = &ctl_gate_guard,
		.context = &fake.daemon,
	};
	enum qr_error error;

	QR_ASSERT(mkdtemp(directory) != NULL);
	(void)snprintf(address.sun_path, sizeof(address.sun_path), "%s/socket", directory);
	fake_daemon_start(&fake);
	error = ctl_http_start(&options, &fake.daemon.server);
	QR_ASSERT(error == QR_OK);
	QR_ASSERT(atexit(stop) == 0);
}

static void begin_anew(void)
{
	(void)ctl_ledger_lock(&fake.ledger);
	if (json_array_size(fake.ledger.events) > EVENTS_MAX) {
		ctl_state_destroy(fake.ledger.state);
		fake.ledger.state = ctl_state_create();
		(void)json_array_clear(fake.ledger.events);
	}
	ctl_ledger_unlock(&fake.ledger);
}

/* @return the bytes of the answer. */
static size_t exchange(const uint8_t *data, size_t size_bytes)
{
	int connection = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	size_t got = 0;
	ssize_t taken = 1;

	QR_ASSERT(connection >= 0);
	QR_ASSERT(connect(connection, (const struct sockaddr *)&address, sizeof(address)) == 0);
	(void)send(connection, data, size_bytes, MSG_NOSIGNAL);
	(void)shutdown(connection, SHUT_WR);
	while (taken > 0 && got < ANSWER_MAX) {
		taken = recv(connection, answer + got, ANSWER_MAX - got, 0);
		got += taken > 0 ? (size_t)taken : 0;
	}
	(void)close(connection);
	answer[got] = '\0';
	return got;
}

/* The first answer; a HEAD has no body, whatever its headers say. */
static void judge(size_t size_bytes)
{
	const char *body = strstr(answer, "\r\n\r\n");
	const char *length = strcasestr(answer, "\r\nContent-Length: ");
	const char *type = strcasestr(answer, "\r\nContent-Type: ");
	const char *json = type != NULL ? strcasestr(type, "json\r\n") : NULL;
	size_t body_bytes;

	QR_ASSERT(strncmp(answer, "HTTP/1.", 7) == 0);
	if (body == NULL || length == NULL || json == NULL || length > body || json > body)
		return;
	body += 4;
	body_bytes = strtoull(length + 18, NULL, 10);
	if (body_bytes > 0 && body_bytes <= size_bytes - (size_t)(body - answer)) {
		json_t *value = json_loadb(body, body_bytes, JSON_DECODE_ANY, NULL);

		QR_ASSERT(value != NULL);
		json_decref(value);
	}
}

/* NOLINTNEXTLINE(readability-identifier-naming) */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	size_t got;

	if (fake.daemon.server == NULL)
		start();
	begin_anew();
	got = exchange(data, size_bytes);
	if (got > 0 && memmem(data, size_bytes, "HEAD", 4) == NULL)
		judge(got);
	return 0;
}

#include "tests/unit/control/http_rig.h"
#include "tests/unit/control/http_client.h"

#include "control/shared/base/clock.h"
#include "control/shared/base/resource.h"

#include "tests/unit/unit.h"

#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static void get_echo(const struct ctl_http_call *call)
{
	const char *query = ctl_http_query(call->request, "q");

	call->answer->json =
		json_pack("{s:s, s:s?, s:b, s:s, s:b, s:b}", "name", call->request->parts[0],
			  "query", query, "flag", ctl_http_flag(call->request, "flag"), "peer",
			  call->request->peer.name, "local", call->request->peer.local,
			  "confidential", call->request->peer.confidential);
}

static void post_echo(const struct ctl_http_call *call)
{
	call->answer->status = 201;
	call->answer->json = json_pack("{s:O?}", "body", call->request->body);
	(void)snprintf(call->answer->location, sizeof(call->answer->location), "/echo/1");
}

static void get_constant(const struct ctl_http_call *call)
{
	call->answer->constant = "let a = 1;";
	call->answer->constant_bytes = 10;
	call->answer->type = "text/javascript";
	call->answer->tag = "abc";
}

static void get_large(const struct ctl_http_call *call)
{
	call->answer->text_bytes = 1 << 20;
	call->answer->text = malloc(call->answer->text_bytes);
	memset(call->answer->text, 'x', call->answer->text_bytes);
	call->answer->type = "text/plain";
}

static void get_wait(const struct ctl_http_call *call)
{
	struct http_rig *rig = (void *)call->daemon;

	atomic_fetch_add(&rig->waiting, 1);
	while (!atomic_load(&rig->go) && !ctl_http_is_ending(call->request))
		(void)poll(NULL, 0, 1);
	atomic_fetch_sub(&rig->waiting, 1);
	call->answer->text = strdup("went");
	call->answer->type = "text/plain";
}

static ssize_t tick(void *stream, char *buffer, size_t size_bytes)
{
	int *count = stream;

	if (*count == 3)
		(void)poll(NULL, 0, 10);
	return *count == 3 ? 0 : snprintf(buffer, size_bytes, "tick %d\n", ++*count);
}

static ssize_t flood(void *stream, char *buffer, size_t size_bytes)
{
	(void)stream;
	memset(buffer, 'f', size_bytes);
	return (ssize_t)size_bytes;
}

struct stream {
	int count; /* first: what tick sees */
	struct http_rig *rig;
};

static void close_stream(void *stream)
{
	atomic_fetch_add(&((struct stream *)stream)->rig->closed, 1);
	free(stream);
}

static void get_stream(const struct ctl_http_call *call)
{
	struct stream *stream = calloc(1, sizeof(*stream));

	stream->rig = (void *)call->daemon;
	call->answer->stream = stream;
	call->answer->more = ctl_http_flag(call->request, "flood") ? flood : tick;
	call->answer->close = close_stream;
	call->answer->type = "text/event-stream";
}

static const struct ctl_resource anything;

static const struct ctl_http_route routes[] = {
	{ACTION(GET, "/echo/{name}", &anything, NULL, NULL, NULL), get_echo, CTL_RULE_PUBLIC, NULL},
	{ACTION(POST, "/echo", &anything, NULL, NULL, NULL), post_echo, CTL_RULE_PUBLIC, NULL},
	{ACTION(GET, "/constant", &anything, NULL, NULL, NULL), get_constant, CTL_RULE_PUBLIC,
	 NULL},
	{ACTION(GET, "/large", &anything, NULL, NULL, NULL), get_large, CTL_RULE_PUBLIC, NULL},
	{ACTION(GET, "/wait", &anything, NULL, NULL, NULL), get_wait, CTL_RULE_PUBLIC, NULL},
	{ACTION(GET, "/stream", &anything, NULL, NULL, NULL), get_stream, CTL_RULE_PUBLIC, NULL},
};
static const struct ctl_http_table table = CTL_HTTP_TABLE(routes);
static const struct ctl_http_table *const tables[] = {&table, NULL};

void http_rig_start_at(struct http_rig *rig, const struct ctl_http_options *change, struct qr_ip ip)
{
	*rig = (struct http_rig){.options = *change, .directory = "/tmp/quorate-http-XXXXXX"};
	assert_non_null(mkdtemp(rig->directory));
	(void)snprintf(rig->socket_path, sizeof(rig->socket_path), "%s/socket", rig->directory);
	rig->options.ip = ip;
	rig->options.socket_path = rig->socket_path;
	rig->options.cluster = "own";
	rig->options.tables = tables;
	rig->options.context = rig;
	for (int tries = 0; tries < 10 && rig->server == NULL; tries++) {
		rig->options.port = http_free_port(); /* which somebody else may take meanwhile */
		if (ctl_http_start(&rig->options, &rig->server) != QR_OK)
			rig->server = NULL;
	}
	assert_non_null(rig->server);
}

void http_rig_start(struct http_rig *rig, const struct ctl_http_options *change)
{
	http_rig_start_at(rig, change, qr_ip_of_v4(INADDR_LOOPBACK));
}

void http_rig_stop(struct http_rig *rig)
{
	ctl_http_stop(rig->server);
	assert_int_equal(rmdir(rig->directory), 0); /* so the socket's name is gone */
}

int http_rig_connect(const struct http_rig *rig)
{
	return http_connect_to(rig->options.ip, rig->options.port);
}

void http_rig_await(const atomic_int *counter, int value)
{
	qr_ns until = ctl_clock_now() + 60000000000;

	while (atomic_load(counter) != value && ctl_clock_now() < until)
		(void)poll(NULL, 0, 1);
	assert_int_equal(atomic_load(counter), value);
}

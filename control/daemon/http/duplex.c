/*
 * Uploads that are answered while they arrive, and WebSocket. Owns the second thread of such an
 * exchange, and the handler's stream until the answer is handed back.
 *
 * libmicrohttpd takes no answer in the midst of a body, and its thread sleeps until the client
 * sends more. So the second thread waits for the answer. If the body is complete by then, the
 * answer goes back to libmicrohttpd and the connection can be used again. Otherwise the second
 * thread writes it to the socket itself, and the connection ends with it. The library writes
 * nothing meanwhile, except its own answer to a malformed chunk: see ctl_http_flow_yield.
 */
#include "control/daemon/http/duplex.h"

#include "control/daemon/http/relay.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#define GRACE_NS (20 * QR_MS)	 /* an answer waits so long for the end of the body */
#define SEND_NS (60000 * QR_MS)	 /* for the client to take a block */
#define LINGER_NS (5000 * QR_MS) /* for it to read the answer, before a reset may destroy that */
#define BLOCK_BYTES ((size_t)32 << 10)

struct ctl_http_flow {
	struct ctl_http_line line;
	const struct ctl_http_duplex *duplex;
	void *stream;
	void (*close)(void *stream);
	struct ctl_http_answer answer; /* of the second thread, while that runs */
	pthread_t thread;
	bool has_thread;
	pthread_mutex_t lock;
	pthread_cond_t changed;
	bool is_complete; /* the body has ended */
	bool is_over;	  /* nothing more is read from the client, for whatever reason */
	bool is_early;	  /* the second thread writes the answer */
};

static _Thread_local struct ctl_http_flow *running; /* of a connection's thread, with its second */

/* ---- the second thread ---- */

static struct ctl_channel_wait patience(void)
{
	return (struct ctl_channel_wait){ctl_clock_now() + SEND_NS, -1};
}

static void add_line(void *head, const char *name, const char *value)
{
	ctl_heap_add(head, "%s: %s\r\n", name, value);
}

/* @param length  of the body, or CTL_HTTP_LENGTH_UNKNOWN. */
static bool send_head(struct ctl_http_flow *flow, uint64_t length, bool in_chunks)
{
	unsigned status = flow->answer.status;
	char *head =
		ctl_heap_print("HTTP/1.1 %u %s\r\n", status, MHD_get_reason_phrase_for(status));
	bool is_sent;

	ctl_http_answer_list(&flow->answer, add_line, &head);
	if (status == MHD_HTTP_SWITCHING_PROTOCOLS) {
		ctl_heap_add(&head, "Connection: Upgrade\r\nUpgrade: websocket\r\n");
	} else {
		add_line(&head, "Connection", "close");
	}
	if (in_chunks)
		add_line(&head, "Transfer-Encoding", "chunked");
	if (length != CTL_HTTP_LENGTH_UNKNOWN && status != MHD_HTTP_NO_CONTENT)
		ctl_heap_add(&head, "Content-Length: %llu\r\n", (unsigned long long)length);
	ctl_heap_add(&head, "\r\n");
	is_sent = ctl_channel_send(&flow->line.channel, head, strlen(head), patience()) ==
		  CTL_CHANNEL_OK;
	free(head);
	return is_sent;
}

static bool send_stream(struct ctl_http_flow *flow, bool in_chunks)
{
	const struct ctl_channel *channel = &flow->line.channel;
	enum ctl_channel_result result = CTL_CHANNEL_OK;
	char *block = ctl_heap_resize(NULL, BLOCK_BYTES, 1);
	ssize_t got = 0;

	while (result == CTL_CHANNEL_OK && got >= 0) {
		got = flow->answer.more(flow->stream, block, BLOCK_BYTES);
		if (got > 0 && in_chunks) {
			result = ctl_channel_send_chunk(channel, block, (size_t)got, patience());
		} else if (got > 0) {
			result = ctl_channel_send(channel, block, (size_t)got, patience());
		}
	}
	free(block);
	if (result != CTL_CHANNEL_OK || got == CTL_HTTP_BROKEN)
		return false;
	return !in_chunks || ctl_channel_send_chunk(channel, "", 0, patience()) == CTL_CHANNEL_OK;
}

/* @return whether all of it went out. */
static bool send_answer(struct ctl_http_flow *flow)
{
	struct ctl_http_answer *answer = &flow->answer;
	bool has_body = !flow->line.headers_only && answer->status != MHD_HTTP_NO_CONTENT &&
			answer->status != MHD_HTTP_NOT_MODIFIED;
	uint64_t length;
	bool in_chunks;

	ctl_http_answer_print(answer);
	length = answer->more != NULL ? answer->passed->length : answer->text_bytes;
	in_chunks = has_body && length == CTL_HTTP_LENGTH_UNKNOWN && !flow->line.is_old &&
		    answer->status != MHD_HTTP_SWITCHING_PROTOCOLS;
	if (!send_head(flow, length, in_chunks))
		return false;
	if (has_body && answer->more != NULL)
		return send_stream(flow, in_chunks);
	return !has_body || ctl_channel_send(&flow->line.channel, answer->text, answer->text_bytes,
					     patience()) == CTL_CHANNEL_OK;
}

/* Under the lock. */
static void await_client(struct ctl_http_flow *flow, qr_ns timeout)
{
	qr_ns until = ctl_clock_now() + timeout;
	bool has_time = true;

	while (!flow->is_over && has_time)
		has_time = ctl_clock_await(&flow->changed, &flow->lock, until);
}

static void answer_early(struct ctl_http_flow *flow)
{
	const struct ctl_channel *channel = &flow->line.channel;
	const int on = 1;
	const int off = 0;
	bool is_whole;

	(void)setsockopt(channel->descriptor, IPPROTO_TCP, TCP_CORK, &off, sizeof(off));
	(void)setsockopt(channel->descriptor, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	is_whole = send_answer(flow);
	flow->duplex->stop(flow->stream);
	if (is_whole && channel->tls != NULL)
		(void)gnutls_bye(channel->tls, GNUTLS_SHUT_WR);
	if (!is_whole && flow->line.is_old)
		ctl_channel_reset(channel->descriptor);
	(void)shutdown(channel->descriptor, SHUT_WR);
	(void)pthread_mutex_lock(&flow->lock);
	await_client(flow, LINGER_NS);
	if (!flow->is_over)
		ctl_http_link_cut(flow->line.links, flow->line.link);
	(void)pthread_mutex_unlock(&flow->lock);
}

static void *run(void *argument)
{
	struct ctl_http_flow *flow = argument;
	bool is_tunnel = flow->answer.status == MHD_HTTP_SWITCHING_PROTOCOLS;

	if (flow->answer.status == 0)
		flow->duplex->await(flow->stream, &flow->answer);
	(void)pthread_mutex_lock(&flow->lock);
	await_client(flow, is_tunnel ? 0 : GRACE_NS);
	flow->is_early = !flow->is_complete;
	(void)pthread_mutex_unlock(&flow->lock);
	if (flow->is_early)
		answer_early(flow);
	return NULL;
}

/* ---- the connection's thread ---- */

static void discard(void *stream, const char *bytes, size_t size_bytes)
{
	(void)stream;
	(void)bytes;
	(void)size_bytes;
}

static void stop_nothing(void *stream)
{
	(void)stream;
}

static const struct ctl_http_duplex unwanted = {.take = discard, .stop = stop_nothing};

struct ctl_http_flow *ctl_http_flow_create(struct ctl_http_answer *answer,
					   const struct ctl_http_line *line)
{
	struct ctl_http_flow *flow = ctl_heap_take(1, sizeof(*flow));

	flow->line = *line;
	flow->duplex = answer->duplex != NULL ? answer->duplex : &unwanted;
	flow->stream = answer->stream;
	flow->close = answer->close;
	flow->answer = *answer;
	flow->answer.duplex = NULL;
	flow->answer.close = NULL;
	*answer = (struct ctl_http_answer){0};
	(void)pthread_mutex_init(&flow->lock, NULL);
	(void)pthread_cond_init(&flow->changed, NULL);
	return flow;
}

bool ctl_http_flow_start(struct ctl_http_flow *flow)
{
	if (!flow->has_thread) {
		ctl_http_link_rest(flow->line.links,
				   flow->line.link); /* `await` has the deadlines */
		flow->has_thread = pthread_create(&flow->thread, NULL, run, flow) == 0;
		running = flow->has_thread ? flow : NULL;
	}
	return flow->has_thread;
}

void ctl_http_flow_take(struct ctl_http_flow *flow, const char *bytes, size_t size_bytes)
{
	flow->duplex->take(flow->stream, bytes, size_bytes);
}

static void end_client(struct ctl_http_flow *flow, bool is_complete)
{
	(void)pthread_mutex_lock(&flow->lock);
	flow->is_complete = is_complete;
	flow->is_over = true;
	(void)pthread_cond_signal(&flow->changed);
	(void)pthread_mutex_unlock(&flow->lock);
}

static void join(struct ctl_http_flow *flow)
{
	(void)pthread_join(flow->thread, NULL);
	flow->has_thread = false;
	running = NULL;
}

void ctl_http_flow_yield(void)
{
	if (running == NULL)
		return;
	/* The library answers a malformed body, but not one that has broken off. */
	end_client(running, !ctl_http_link_is_gone(running->line.link));
	running->duplex->stop(running->stream);
	join(running);
}

bool ctl_http_flow_finish(struct ctl_http_flow *flow, struct ctl_http_answer *ret_answer)
{
	flow->duplex->take(flow->stream, "", 0);
	end_client(flow, true);
	join(flow);
	if (flow->is_early)
		return false;
	*ret_answer = flow->answer;
	ret_answer->stream = flow->stream;
	ret_answer->close = flow->close;
	flow->answer = (struct ctl_http_answer){0};
	flow->close = NULL;
	return true;
}

void ctl_http_flow_tunnel(struct ctl_http_flow *flow)
{
	const struct ctl_channel_wait endless = {UINT64_MAX, -1}; /* the second thread cuts it */
	char *block = ctl_heap_resize(NULL, BLOCK_BYTES, 1);
	size_t got;

	while (ctl_channel_receive(&flow->line.channel, block, BLOCK_BYTES, endless, &got) ==
	       CTL_CHANNEL_OK)
		flow->duplex->take(flow->stream, block, got);
	free(block);
}

void ctl_http_flow_destroy(struct ctl_http_flow *flow)
{
	if (flow == NULL)
		return;
	if (flow->has_thread) {
		flow->duplex->stop(flow->stream);
		end_client(flow, false);
		join(flow);
	}
	ctl_http_answer_fini(&flow->answer);
	if (flow->close != NULL)
		flow->close(flow->stream);
	(void)pthread_cond_destroy(&flow->changed);
	(void)pthread_mutex_destroy(&flow->lock);
	free(flow);
}

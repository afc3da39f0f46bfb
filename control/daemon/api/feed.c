/*
 * Streams of events. Owns the stream, which the server closes.
 */
#include "control/daemon/api/feed.h"

#include "control/daemon/gate/gate.h"
#include "control/daemon/http/media.h"
#include "control/daemon/http/relay.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"

#include <stdlib.h>
#include <string.h>

#define PAGE_MAX 1000
#define PAGE 100
#define SIGN_OF_LIFE (15 * QR_SECOND) /* proxies and clients give up on who is silent */
#define NOTHING_NEW ": nothing new\n\n"

struct stream {
	struct ctl_api_feed feed;
	enum ctl_http_rule rule;
	qr_ns last; /* when something was sent */
	char *text; /* of events, of which some has gone; NULL: nothing waits */
	size_t sent_bytes;
	bool is_held; /* none of the text may be sent yet */
};

bool ctl_api_feed_window(const struct ctl_http_call *call, struct ctl_api_window *ret_window)
{
	const char *accept = ctl_http_header(call->request, "Accept");
	const char *last = ctl_http_header(call->request, "Last-Event-ID");
	char *end = NULL;

	*ret_window = (struct ctl_api_window){
		.is_page = ctl_http_prefers(accept, "application/json", "text/event-stream"),
		.from = UINT64_MAX,
		.limit = PAGE,
	};
	if (!ctl_api_query_number(call, "limit", PAGE_MAX, &ret_window->limit) ||
	    !ctl_api_query_number(call, "from", INT64_MAX, &ret_window->from))
		return false;
	if (last != NULL && last[0] >= '0' && last[0] <= '9') {
		uint64_t seen = strtoull(last, &end, 10);

		if (*end == '\0' && seen < INT64_MAX)
			ret_window->from = seen + 1;
	}
	return true;
}

uint64_t ctl_api_feed_from(const struct ctl_api_window *window, uint64_t end)
{
	if (window->from != UINT64_MAX)
		return window->from;
	if (!window->is_page)
		return end;
	return end > window->limit ? end - window->limit : 0;
}

static void add_event(struct stream *stream, const json_t *event)
{
	char *data = json_dumps(event, JSON_COMPACT);
	const char *type = stream->feed.event != NULL
				   ? stream->feed.event
				   : json_string_value(json_object_get(event, "type"));
	json_int_t offset = json_integer_value(json_object_get(event, "offset"));

	/* A line end in `type` would end the field: only types of ours are names of events. */
	if (type == NULL || strspn(type, "abcdefghijklmnopqrstuvwxyz.") != strlen(type))
		type = "unknown";
	ctl_heap_add(&stream->text, "id: %lld\nevent: %s\ndata: %s\n\n", (long long)offset, type,
		     data != NULL ? data : "{}");
	free(data);
	stream->feed.next = (uint64_t)offset + 1;
}

/* The right is looked at after the wait, so nothing goes that came after its loss. */
static bool look(struct stream *stream)
{
	struct ctl_api_feed *feed = &stream->feed;
	json_t *events = feed->read(feed);
	bool goes_on = events != NULL &&
		       ctl_gate_still_permits(feed->daemon->gate, &feed->caller, stream->rule);

	for (size_t i = 0; goes_on && i < json_array_size(events); i++)
		add_event(stream, json_array_get(events, i));
	json_decref(events);
	return goes_on;
}

static bool print(struct stream *stream)
{
	size_t size_bytes;
	FILE *out = ctl_api_text_open(&stream->text, &size_bytes);
	bool continues = stream->feed.print(&stream->feed, out);

	ctl_api_text_close(out);
	if (size_bytes == 0) {
		free(stream->text);
		stream->text = NULL;
	}
	stream->is_held = stream->text != NULL && stream->feed.must_wait != NULL;
	return continues;
}

static ssize_t read_stream(void *context, char *buffer, size_t size_bytes)
{
	struct stream *stream = context;
	qr_ns now = ctl_clock_now();
	const char *rest;
	size_t taken;

	if (stream->text == NULL && !(stream->feed.print != NULL ? print(stream) : look(stream)))
		return -1;
	stream->is_held = stream->is_held && stream->feed.must_wait(&stream->feed);
	if (stream->feed.is_overdue != NULL && stream->feed.is_overdue(stream->feed.source))
		return CTL_HTTP_BROKEN;
	if (stream->text == NULL || stream->is_held) {
		if (now - stream->last < SIGN_OF_LIFE || size_bytes < sizeof(NOTHING_NEW))
			return 0;
		stream->last = now;
		return stpcpy(buffer, NOTHING_NEW) - buffer;
	}
	rest = stream->text + stream->sent_bytes;
	if (stream->feed.expand != NULL) {
		taken = stream->feed.expand(&rest, buffer, size_bytes);
	} else {
		taken = strnlen(rest, size_bytes);
		memcpy(buffer, rest, taken);
		rest += taken;
	}
	stream->sent_bytes = (size_t)(rest - stream->text);
	stream->last = now;
	if (*rest == '\0') {
		free(stream->text);
		stream->text = NULL;
		stream->sent_bytes = 0;
	}
	return (ssize_t)taken;
}

static void close_stream(void *context)
{
	struct stream *stream = context;

	if (stream->feed.close != NULL)
		stream->feed.close(stream->feed.source);
	ctl_http_caller_fini(&stream->feed.caller);
	free(stream->text);
	free(stream);
}

void ctl_api_feed_answer(const struct ctl_http_call *call, const struct ctl_api_feed *feed)
{
	struct stream *stream = ctl_heap_take(1, sizeof(*stream));

	stream->feed = *feed;
	stream->feed.daemon = call->daemon;
	stream->feed.caller = ctl_gate_caller_copy(&call->request->caller);
	stream->rule = call->request->route->rule;
	stream->last = ctl_clock_now();
	/* Something at once, so that the client knows that it is connected. */
	ctl_heap_add(&stream->text, "retry: 1000\n: from %llu\n\n", (unsigned long long)feed->next);
	call->answer->type = "text/event-stream";
	call->answer->stream = stream;
	call->answer->more = read_stream;
	call->answer->close = close_stream;
}

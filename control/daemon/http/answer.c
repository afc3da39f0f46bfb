/*
 * Responses and their headers. Owns the answer's memory from the time that the response is made;
 * libmicrohttpd frees it with the response.
 *
 * Every response has the headers that keep browsers from doing harm with it: it is what its type
 * says, may not be part of another site, and scripts come from files of this server only.
 */
#include "control/daemon/http/answer.h"

#include "control/daemon/http/relay.h"
#include "control/daemon/http/route.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"

#include "consensus/base/assert.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define STREAM_BLOCK_BYTES ((size_t)16 << 10)
#define PASSED_BLOCK_BYTES ((size_t)64 << 10)

static const char *const every_response[][2] = {
	{"X-Content-Type-Options", "nosniff"},
	{"Referrer-Policy", "no-referrer"},
	{"Cross-Origin-Resource-Policy", "same-origin"},
	{"Content-Security-Policy",
	 "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; "
	 "font-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; "
	 "frame-ancestors 'none'"},
};

struct stream {
	struct ctl_http_line line;
	bool is_passed; /* its source watches the client, and only its source may end it */
	bool is_sized;	/* it is sent as a text is: whole, and within one deadline */
	ctl_http_more more;
	void *source;
	void (*close)(void *source);
};

static ssize_t read_stream(void *context, uint64_t position, char *buffer, size_t size_bytes)
{
	struct stream *stream = context;
	ssize_t taken;

	(void)position;
	if (stream->is_sized)
		return stream->more(stream->source, buffer, size_bytes);
	ctl_http_link_rest(stream->line.links, stream->line.link);
	/* A quiet stream would find out only when it has something to say. */
	if (!stream->is_passed &&
	    (atomic_load_explicit(stream->line.ending, memory_order_relaxed) ||
	     ctl_http_link_is_gone(stream->line.link)))
		return MHD_CONTENT_READER_END_OF_STREAM;
	taken = stream->more(stream->source, buffer, size_bytes);
	QR_ASSERT(taken <= (ssize_t)size_bytes);
	if (taken == CTL_HTTP_BROKEN) {
		if (stream->line.is_old) /* without chunks, a closed connection means "complete" */
			ctl_channel_reset(stream->line.channel.descriptor);
		return MHD_CONTENT_READER_END_WITH_ERROR;
	}
	if (taken < 0)
		return MHD_CONTENT_READER_END_OF_STREAM;
	if (taken > 0)
		ctl_http_link_send(stream->line.links, stream->line.link);
	return taken;
}

static void free_stream(void *context)
{
	struct stream *stream = context;

	if (stream->close != NULL)
		stream->close(stream->source);
	free(stream);
}

static struct MHD_Response *make_stream(struct ctl_http_answer *answer,
					const struct ctl_http_line *line)
{
	struct stream *stream = ctl_heap_take(1, sizeof(*stream));
	bool is_passed = answer->passed != NULL;
	bool is_sized = !is_passed && answer->text_bytes != 0;
	uint64_t length = is_passed ? answer->passed->length : MHD_SIZE_UNKNOWN;
	struct MHD_Response *response;

	if (is_sized)
		length = answer->text_bytes;
	*stream = (struct stream){.line = *line,
				  .is_passed = is_passed,
				  .is_sized = is_sized,
				  .more = answer->more,
				  .source = answer->stream,
				  .close = answer->close};
	answer->close = NULL;
	response = MHD_create_response_from_callback(
		length, length == MHD_SIZE_UNKNOWN ? STREAM_BLOCK_BYTES : PASSED_BLOCK_BYTES,
		read_stream, stream, free_stream);
	/*
	 * libmicrohttpd 0.9.75 sends a last chunk even where no body may follow. With this
	 * option it sends neither chunks nor a length, and closes the connection.
	 */
	if (response != NULL && (line->headers_only || answer->status == MHD_HTTP_NOT_MODIFIED) &&
	    length == MHD_SIZE_UNKNOWN) {
		(void)MHD_set_response_options(response, MHD_RF_HTTP_1_0_COMPATIBLE_STRICT,
					       MHD_RO_END);
	}
	return response;
}

/* Problems are mostly read by people. */
void ctl_http_answer_print(struct ctl_http_answer *answer)
{
	size_t flags = JSON_REAL_PRECISION(9) |
		       (answer->status >= 400 ? (size_t)JSON_INDENT(2) : (size_t)JSON_COMPACT);

	if (answer->json == NULL)
		return;
	answer->text = json_dumps(answer->json, flags);
	QR_ASSERT(answer->text != NULL);
	answer->text_bytes = strlen(answer->text) + 1;
	answer->text[answer->text_bytes - 1] = '\n'; /* in place of its zero: the size is told */
}

static struct MHD_Response *make_body(struct ctl_http_answer *answer,
				      const struct ctl_http_line *line)
{
	/* The response of libmicrohttpd takes what it never writes to as void *. */
	union {
		const void *constant;
		void *buffer;
	} data = {.constant = answer->constant};
	struct MHD_Response *response;

	ctl_http_answer_print(answer);
	if (answer->more != NULL)
		return make_stream(answer, line);
	if (answer->text == NULL) {
		return MHD_create_response_from_buffer(answer->constant_bytes, data.buffer,
						       MHD_RESPMEM_PERSISTENT);
	}
	response = MHD_create_response_from_buffer(answer->text_bytes > 0 ? answer->text_bytes
									  : strlen(answer->text),
						   answer->text, MHD_RESPMEM_MUST_FREE);
	if (response != NULL)
		answer->text = NULL;
	return response;
}

/* libmicrohttpd refuses an empty value; to a client a blank is the same. */
static void add_header(void *response, const char *name, const char *value)
{
	(void)MHD_add_response_header(response, name, value[0] != '\0' ? value : " ");
}

void ctl_http_answer_header(struct ctl_http_answer *answer, const char *name, const char *value)
{
	if (answer->headers == NULL)
		answer->headers = json_object();
	if (ctl_json_is_clean(value))
		(void)json_object_set_new(answer->headers, name, json_string(value));
}

void ctl_http_redirect(struct ctl_http_answer *answer, const char *url)
{
	ctl_http_answer_fini(answer);
	answer->status = MHD_HTTP_SEE_OTHER;
	ctl_http_answer_header(answer, "Location", url);
}

static void add_allow(struct MHD_Response *response, unsigned methods)
{
	char text[64] = "OPTIONS";

	for (unsigned i = 0; i <= CTL_HTTP_DELETE; i++) {
		size_t size_bytes = strlen(text);

		if ((methods & 1u << i) != 0) {
			(void)snprintf(text + size_bytes, sizeof(text) - size_bytes, ", %s%s",
				       ctl_http_method_name((enum ctl_http_method)i),
				       i == CTL_HTTP_GET ? ", HEAD" : "");
		}
	}
	add_header(response, "Allow", text);
	if ((methods & 1u << CTL_HTTP_PATCH) != 0) { /* RFC 5789 3.1 */
		add_header(response, "Accept-Patch",
			   "application/merge-patch+json, application/json");
	}
}

void ctl_http_answer_list(const struct ctl_http_answer *answer, ctl_http_header_taker add,
			  void *context)
{
	char number[16];
	const char *name;
	json_t *value;

	if (answer->passed != NULL) {
		for (unsigned i = 0; i < answer->passed->field_count; i++) {
			add(context, answer->passed->fields[i].name,
			    answer->passed->fields[i].value);
		}
		return;
	}
	for (unsigned i = 0; i < sizeof(every_response) / sizeof(every_response[0]); i++) {
		if (json_object_get(answer->headers, every_response[i][0]) == NULL)
			add(context, every_response[i][0], every_response[i][1]);
	}
	json_object_foreach(answer->headers, name, value)
	{
		add(context, name, json_string_value(value));
	}
	if (answer->type != NULL) {
		add(context, "Content-Type", answer->type);
	} else if (answer->json != NULL) {
		add(context, "Content-Type", "application/json");
	}
	/* A constant changes with the daemon: it may be kept, but is asked for each time. */
	if (json_object_get(answer->headers, "Cache-Control") == NULL)
		add(context, "Cache-Control", answer->tag != NULL ? "no-cache" : "no-store");
	if (answer->location[0] != '\0')
		add(context, "Location", answer->location);
	if (answer->retry_after_s > 0) {
		(void)snprintf(number, sizeof(number), "%u", answer->retry_after_s);
		add(context, "Retry-After", number);
	}
}

struct MHD_Response *ctl_http_answer_make(struct ctl_http_answer *answer, const char *known,
					  unsigned methods, const struct ctl_http_line *line,
					  unsigned *ret_status)
{
	struct MHD_Response *response;
	char tag[80] = "";

	if (answer->tag != NULL)
		(void)snprintf(tag, sizeof(tag), "\"%s\"", answer->tag);
	if (answer->status == 0)
		answer->status = MHD_HTTP_OK;
	if (tag[0] != '\0' && known != NULL &&
	    (strcmp(known, "*") == 0 || strstr(known, tag) != NULL)) {
		/* without a body, but with the length of the one that 200 would have: RFC 9110 8.6
		 */
		answer->status = MHD_HTTP_NOT_MODIFIED;
	}
	response = make_body(answer, line);
	if (response != NULL) {
		ctl_http_answer_list(answer, add_header, response);
		if (tag[0] != '\0')
			add_header(response, "ETag", tag);
		if (methods != 0)
			add_allow(response, methods);
	}
	*ret_status = answer->status;
	ctl_http_answer_fini(answer);
	return response;
}

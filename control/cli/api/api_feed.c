/*
 * Records of the control log, the audit or the registry, in pages and as a stream of events. Owns
 * the event that is not whole yet. A stream that ends goes on at any daemon, from the next offset.
 */
#include "control/cli/api/api_internal.h"
#include "control/cli/terminal/interrupt.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"

#include <stdlib.h>
#include <string.h>

#define SILENCE_S 45L /* a daemon sends a line at least every 15 s */

struct stream {
	const struct ctl_api_subscription *feed;
	uint64_t next;	/* offset of the event that is expected */
	bool is_afresh; /* instead: all that is there is expected */
	char *line;	/* not whole yet */
	size_t line_bytes;
	json_t *event; /* these two count once an empty line ends them */
	json_t *id;
	bool has_begun;
	bool has_moved; /* in this round of the daemons */
	bool enough;

	struct dp_bytes path; /* of the next request */
	CURL *handle;
	struct quorate_response *response;
};

static void drop_event(struct stream *stream)
{
	json_decref(stream->event);
	json_decref(stream->id);
	stream->event = stream->id = NULL;
}

/* An id may come alone, as progress. A reset begins a listing of all, which cannot be resumed. */
static void end_event(struct stream *stream)
{
	const json_t *offset = json_object_get(stream->event, "offset");
	bool is_of_log = stream->feed->afresh == NULL;
	const json_t *position = is_of_log ? offset : stream->id;

	if (json_is_integer(position)) {
		stream->next = (uint64_t)json_integer_value(position) + 1;
		stream->is_afresh =
			strcmp(ctl_json_word(stream->event, "type"), "reset") == 0 && !is_of_log;
	}
	if (is_of_log ? json_is_integer(offset) : json_is_object(stream->event))
		stream->enough = !stream->feed->take(stream->feed->context, stream->event);
	drop_event(stream);
}

static void take_field(json_t **value, const char *field, const char *line, size_t size_bytes)
{
	size_t length = strlen(field);

	if (size_bytes > length && strncmp(line, field, length) == 0) {
		json_decref(*value);
		*value = json_loadb(line + length, size_bytes - length, JSON_DECODE_ANY, NULL);
	}
}

static void take_line(struct stream *stream, const char *line, size_t size_bytes)
{
	take_field(&stream->event, "data:", line, size_bytes);
	take_field(&stream->id, "id:", line, size_bytes);
	if (size_bytes == 0 || (size_bytes == 1 && line[0] == '\r'))
		end_event(stream);
}

/* Only status 200 begins a stream. The body of any other answer explains a refusal. */
static size_t take_bytes(const char *bytes, size_t one, size_t size_bytes, void *context)
{
	struct stream *stream = context;
	long status = 0;
	char *end;

	(void)one; /* it is 1 */
	(void)dp_curl.easy_getinfo(stream->handle, CURLINFO_RESPONSE_CODE, &status);
	if (status != 200)
		return ctl_api_add_refusal(stream->response, bytes, size_bytes);
	stream->has_begun = stream->has_moved = true;
	stream->line = ctl_heap_resize(stream->line, stream->line_bytes + size_bytes, 1);
	memcpy(stream->line + stream->line_bytes, bytes, size_bytes);
	stream->line_bytes += size_bytes;
	while (!stream->enough && (end = memchr(stream->line, '\n', stream->line_bytes)) != NULL) {
		size_t line_bytes = (size_t)(end - stream->line);

		take_line(stream, stream->line, line_bytes);
		stream->line_bytes -= line_bytes + 1;
		memmove(stream->line, end + 1, stream->line_bytes);
	}
	return stream->enough ? 0 : size_bytes;
}

static void set_path(struct stream *stream)
{
	const struct ctl_api_subscription *feed = stream->feed;
	char *path = ctl_heap_print("%s?%s", feed->path, feed->query != NULL ? feed->query : "");

	if (stream->is_afresh) {
		ctl_heap_add(&path, "%s", feed->afresh);
	} else if (stream->next != UINT64_MAX) {
		ctl_heap_add(&path, "from=%llu", (unsigned long long)stream->next);
	} else {
		path[strlen(path) - 1] = '\0';
	}
	free(stream->path.data);
	stream->path.data = path;
}

static void begin_transfer(void *context, CURL *handle, struct quorate_response *response)
{
	struct stream *stream = context;

	stream->handle = handle;
	stream->response = response;
	(void)dp_curl.easy_setopt(handle, CURLOPT_WRITEFUNCTION, take_bytes);
	(void)dp_curl.easy_setopt(handle, CURLOPT_WRITEDATA, stream);
	(void)dp_curl.easy_setopt(handle, CURLOPT_LOW_SPEED_LIMIT, 1L);
	(void)dp_curl.easy_setopt(handle, CURLOPT_LOW_SPEED_TIME, SILENCE_S);
}

/* The next daemon is asked for the events that this one has not delivered. */
static CURLcode end_transfer(void *context, CURLcode code)
{
	struct stream *stream = context;

	stream->line_bytes = 0;
	drop_event(stream);
	set_path(stream);
	return stream->enough ? CURLE_OK : code;
}

/* One round of the daemons, until the last stream has ended. False: do not begin another. */
static bool follow_all(struct ctl_api *api, struct stream *stream, enum ctl_exit *ret_exit)
{
	static const struct ctl_api_request plain_get;
	static const atomic_bool one_round;
	const struct dp_request request = {
		.method = "GET",
		.path = &stream->path,
		.headers = (const char *[]){"Accept: text/event-stream", NULL},
		.until_ns = UINT64_MAX,
		.is_stopped = &one_round,
		.context = &(struct ctl_api_transfer){
			.begin = begin_transfer, .end = end_transfer, .context = stream}};
	struct dp_daemons_result result;
	json_t *answer = NULL;
	bool waits;

	stream->has_moved = false;
	result = dp_daemons_run(api->daemons, &request);
	/* After a stream that broke, the failures before it are old: another round decides. */
	waits = result.verdict != DP_DAEMONS_DECIDED &&
		(stream->has_moved || (stream->feed->outlasts && stream->has_begun));
	if (waits && !stream->has_moved && !ctl_interrupt_is_wanted()) {
		ctl_complain("no control daemon serves the stream now: it continues without a gap "
			     "when one does");
	} else if (!waits && !ctl_interrupt_is_wanted() && result.response.status != 200) {
		*ret_exit = ctl_api_conclude(api, &plain_get, &result, false, &answer);
	}
	dp_response_fini(&result.response);
	json_decref(answer);
	return *ret_exit == CTL_EXIT_OK;
}

enum ctl_exit ctl_api_follow(struct ctl_options *options, const struct ctl_api_subscription *feed)
{
	struct stream stream = {.feed = feed, .next = feed->from, .is_afresh = feed->begins_afresh};
	enum ctl_exit result = ctl_api_open(options);

	set_path(&stream);
	while (result == CTL_EXIT_OK && !stream.enough && !ctl_interrupt_is_wanted() &&
	       follow_all(options->daemons, &stream, &result)) {
		if (ctl_interrupt_wait_until(ctl_clock_now() + CTL_API_PAUSE))
			break;
	}
	free(stream.path.data);
	free(stream.line);
	return result;
}

/* What follows a page is asked for with the next one: it may end before the last record. */
static size_t read_page(struct ctl_options *options, struct ctl_api_subscription *feed,
			enum ctl_exit *ret_exit)
{
	const json_t *record;
	json_t *page;
	size_t count = 0;
	size_t i;

	*ret_exit = feed->from == UINT64_MAX
			    ? ctl_api_call(options, NULL, &page, "%s", feed->path)
			    : ctl_api_call(options, NULL, &page, "%s?from=%llu", feed->path,
					   (unsigned long long)feed->from);
	json_array_foreach(json_object_get(page, feed->key), i, record) count +=
		feed->take(feed->context, record);
	feed->from = (uint64_t)json_integer_value(json_object_get(page, "next"));
	json_decref(page);
	return count;
}

enum ctl_exit ctl_api_read(struct ctl_options *options, const struct ctl_api_subscription *feed)
{
	struct ctl_api_subscription rest = *feed;
	enum ctl_exit result;

	while (read_page(options, &rest, &result) != 0 && !ctl_interrupt_is_wanted())
		;
	return result == CTL_EXIT_OK && feed->follow ? ctl_api_follow(options, &rest) : result;
}

/*
 * A streaming call as the HTTP server sees it. Owns the trip, and the headers of the answer, until
 * the server closes the stream.
 */
#include "control/daemon/services/proxy/proxy.h"

#include "control/daemon/services/proxy/plan.h"
#include "control/daemon/services/proxy/target.h"
#include "control/shared/base/heap.h"

#include <stdlib.h>
#include <string.h>

struct relay {
	struct ctl_trip trip;
	struct ctl_wording prefix;
	struct ctl_wording target;
	struct ctl_wording host; /* that the caller asked for, if any */
	char *location;
	char *challenges;
	struct ctl_wording instance; /* its id, as a header can carry it */
	struct ctl_http_passed passed;
	struct ctl_http_field fields[CTL_HTTP_FIELDS_MAX + CTL_HEADERS_ADDED + 1];
};

static void close_relay(void *stream)
{
	struct relay *relay = stream;

	ctl_trip_fini(&relay->trip);
	free(relay->prefix.bytes);
	free(relay->target.bytes);
	free(relay->host.bytes);
	free(relay->location);
	free(relay->challenges);
	free(relay->instance.bytes);
	free(relay);
}

static ssize_t more(void *stream, char *buffer, size_t size_bytes)
{
	return ctl_trip_read(&((struct relay *)stream)->trip, buffer, size_bytes);
}

static void pass_headers(struct relay *relay)
{
	const struct ctl_reply *reply = &relay->trip.reply;
	const struct ctl_target_place place = {relay->prefix.bytes, relay->target.bytes,
					       relay->host.bytes, relay->trip.authority};
	unsigned count = ctl_headers_return(reply->fields, reply->field_count, relay->fields);
	unsigned kept = 0;

	for (unsigned i = 0; i < count; i++) {
		struct ctl_http_field field = relay->fields[i];

		if (strcasecmp(field.name, "Location") == 0) {
			if (relay->location != NULL) /* an answer has one */
				continue;
			field.value = relay->location = ctl_target_relocate(&place, field.value);
		}
		if (field.value != NULL)
			relay->fields[kept++] = field;
	}
	relay->challenges = ctl_headers_bearer_challenges(reply->fields, reply->field_count);
	if (relay->challenges != NULL) { /* in the room of the field that it came from */
		relay->fields[kept++] =
			(struct ctl_http_field){"WWW-Authenticate", relay->challenges};
	}
	ctl_wording_add_encoded(&relay->instance, relay->trip.balance.instance->id, true);
	relay->fields[kept++] = (struct ctl_http_field){CTL_HEADER_INSTANCE, relay->instance.bytes};
	relay->passed = (struct ctl_http_passed){relay->fields, kept, reply->length};
}

/* Fill the answer, but for its stream. */
static void pass_answer(struct relay *relay, struct ctl_http_answer *answer)
{
	struct ctl_trip *trip = &relay->trip;
	/* These describe a body that does not follow, with its length or without. */
	bool is_outline = trip->plan.is_head || trip->reply.status == 304;

	pass_headers(relay);
	answer->status = trip->reply.status;
	answer->passed = &relay->passed;
	if (is_outline || !ctl_trip_is_whole(trip)) {
		answer->more = more;
	} else if (trip->filled_bytes >
		   trip->used_bytes) { /* it leaves in one packet with the head */
		answer->text_bytes = trip->filled_bytes - trip->used_bytes;
		answer->text = ctl_heap_resize(NULL, answer->text_bytes, 1);
		memcpy(answer->text, trip->buffer + trip->used_bytes, answer->text_bytes);
	}
}

static void take(void *stream, const char *bytes, size_t size_bytes)
{
	ctl_trip_upload(&((struct relay *)stream)->trip, bytes, size_bytes);
}

static void await(void *stream, struct ctl_http_answer *answer)
{
	struct relay *relay = stream;

	if (ctl_trip_await(&relay->trip)) {
		pass_answer(relay, answer);
	} else {
		ctl_trip_explain(&relay->trip, answer);
	}
}

static void stop(void *stream)
{
	ctl_trip_stop(&((struct relay *)stream)->trip);
}

static const struct ctl_http_duplex duplex = {take, await, stop};

static bool start(const struct ctl_http_call *call, const struct ctl_http_relayed *request,
		  struct relay *relay)
{
	const char *rest = request->target + request->prefix_bytes;
	const char *host = ctl_http_header(call->request, "Host");
	struct ctl_plan_source source = {
		.service = call->request->parts[0], .body = call->request->raw, .request = request};

	ctl_wording_add(&relay->prefix, "/v1/services/");
	ctl_wording_add_encoded(&relay->prefix, source.service, true);
	ctl_wording_add(&relay->prefix, "/call");
	ctl_wording_add(&relay->target, rest[0] == '/' ? "" : "/");
	ctl_wording_add(&relay->target, rest);
	if (host != NULL)
		ctl_wording_add(&relay->host, host);
	source.prefix = relay->prefix.bytes;
	source.target = relay->target.bytes;
	relay->trip.daemon = call->daemon;
	if (!ctl_plan_make(call, &source, &relay->trip.plan))
		return false;
	if (ctl_trip_start(&relay->trip))
		return true;
	ctl_trip_explain(&relay->trip, call->answer);
	return false;
}

/* An instance may meet Expect with the head of a success, and need the body for the rest of it. */
static bool wants_body(const struct ctl_trip *trip)
{
	return !trip->has_head || (trip->plan.is_streamed && !trip->is_deaf &&
				   trip->reply.status < 300 && !ctl_trip_is_whole(trip));
}

void ctl_proxy_relay(const struct ctl_http_call *call)
{
	struct ctl_http_answer *answer = call->answer;
	struct ctl_http_relayed request;
	struct relay *relay;

	if (!ctl_http_relayed(call, &request))
		return;
	relay = ctl_heap_take(1, sizeof(*relay));
	if (!start(call, &request, relay)) {
		close_relay(relay);
		return;
	}
	if (!wants_body(&relay->trip))
		pass_answer(relay, answer);
	if (answer->status == 0 || answer->status == 101)
		answer->duplex = &duplex;
	answer->stream = relay;
	answer->close = close_relay;
}

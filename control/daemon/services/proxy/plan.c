/*
 * The checks of a call, and the head of its request. Owns nothing. The daemon frames every request
 * itself: no Content-Length, Transfer-Encoding or line end of the caller reaches an instance.
 */
#include "control/daemon/services/proxy/plan.h"

#include "control/daemon/oauth/callee.h"
#include "control/daemon/services/proxy/target.h"

#include "consensus/base/assert.h"
#include "dataplane/client/internal/call.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define HOPS_MAX 10
#define DRAWS 16
#define TIME_MAX_MS 86400000ull

static bool is_one_of(const char *method, const char *const *methods)
{
	while (*methods != NULL && strcmp(method, *methods) != 0)
		methods++;
	return *methods != NULL;
}

static bool lists(const struct ctl_http_relayed *request, const char *name, const char *word)
{
	return ctl_fields_list(request->fields, request->field_count, name, word);
}

/* `value_ms` stays if the header is not there. */
static bool read_time(const struct ctl_http_call *call, const char *name, uint64_t *value_ms)
{
	const char *text = ctl_http_header(call->request, name);

	if (text == NULL)
		return true;
	*value_ms = text[strspn(text, "0123456789")] == '\0' ? strtoull(text, NULL, 10) : 0;
	if (*value_ms >= 1 && *value_ms <= TIME_MAX_MS)
		return true;
	return ctl_http_problem(call->answer, 400, "bad-argument",
				"give a whole number of milliseconds from 1 to 86400000",
				"the header %s is '%.32s'", name, text);
}

static bool check(const struct ctl_http_call *call, const struct ctl_plan_source *source)
{
	const char *problem = ctl_target_problem(source->target);
	struct ctl_registry_refusal refusal;

	if (!ctl_service_check_name(source->service, &refusal)) {
		ctl_http_problem(call->answer, 400, refusal.problem,
				 "'quorate service list' shows the names", "%s", refusal.detail);
	} else if (problem != NULL) {
		ctl_http_problem(
			call->answer, 400, "path-malformed",
			"send the path as the service should receive it, with percent signs",
			"the path for the service %s", problem);
	} else if (ctl_headers_count_hops(source->request) >= HOPS_MAX) {
		ctl_http_problem(call->answer, 508, "call-loop",
				 "check whether an instance passes its requests back to a daemon",
				 "the request for service '%s' has come through %d daemons already",
				 source->service, HOPS_MAX);
	}
	return call->answer->status == 0;
}

/* arc4random_buf is a system call, so a thread draws for several traces at a time. */
static const uint8_t *draw(void)
{
	static _Thread_local uint8_t stock[DRAWS][CTL_TRACE_RANDOM_BYTES];
	static _Thread_local unsigned left;

	if (left == 0) {
		arc4random_buf(stock, sizeof(stock));
		left = DRAWS;
	}
	return stock[--left];
}

/* @return `room`, with a new traceparent; NULL: the caller has sent one that is valid. */
static const char *find_trace(const struct ctl_http_relayed *request, struct ctl_trip_plan *plan,
			      char room[CTL_TRACE_BYTES + 1])
{
	const char *header = NULL;
	unsigned count = 0;

	for (unsigned i = 0; i < request->field_count; i++) {
		if (strcasecmp(request->fields[i].name, "traceparent") == 0) {
			header = request->fields[i].value;
			count++;
		}
	}
	if (count != 1 || !ctl_trace_is_valid(header)) {
		ctl_trace_begin(draw(), room);
		header = room;
	}
	memcpy(plan->trace_id, header + CTL_TRACE_ID_AT, CTL_TRACE_ID_BYTES);
	return header == room ? room : NULL;
}

static void add_framing(const struct ctl_http_relayed *request, struct ctl_trip_plan *plan)
{
	static const char *const without_body[] = {"GET", "HEAD", "OPTIONS", "DELETE", NULL};

	plan->wants_body = !is_one_of(request->method, without_body);
	plan->has_body = request->length > 0;
	if (!plan->in_chunks && (plan->has_body || plan->wants_body))
		ctl_wording_add_number(&plan->head, "Content-Length", request->length);
	if (plan->is_upgrade)
		ctl_wording_add(&plan->head, "Connection: Upgrade\r\nUpgrade: websocket\r\n");
}

bool ctl_plan_make(const struct ctl_http_call *call, const struct ctl_plan_source *source,
		   struct ctl_trip_plan *plan)
{
	const struct ctl_http_relayed *request = source->request;
	struct ctl_headers_origin origin = {.peer = &call->request->peer,
					    .host = ctl_http_header(call->request, "Host"),
					    .prefix = source->prefix};
	char trace[CTL_TRACE_BYTES + 1];
	char *token;

	plan->idle_ms = CTL_TRIP_IDLE_MS;
	if (!check(call, source) || !read_time(call, CTL_HEADER_TIMEOUT, &plan->timeout_ms) ||
	    !read_time(call, CTL_HEADER_IDLE, &plan->idle_ms) ||
	    !ctl_http_begin_call(call, source->service) ||
	    !ctl_oauth_callee_token(call, source->service, &token))
		return false;
	if (source->timeout_ms != 0)
		plan->timeout_ms = MIN(source->timeout_ms, TIME_MAX_MS);
	QR_ASSERT(strlen(source->service) < sizeof(plan->service));
	memcpy(plan->service, source->service, strlen(source->service) + 1);
	plan->body = source->body;
	plan->body_bytes = request->is_streamed ? 0 : request->length;
	plan->caller = request->descriptor;
	plan->identity = &call->request->caller;
	plan->is_head = strcmp(request->method, "HEAD") == 0;
	plan->is_repeatable = dp_call_is_idempotent(request->method);
	plan->is_streamed = request->is_streamed;
	plan->in_chunks = request->length == CTL_HTTP_LENGTH_UNKNOWN;
	plan->expects = request->is_streamed && !request->is_old &&
			lists(request, "Expect", "100-continue");
	/* Only WebSocket: a tunnel for h2c would carry requests past the daemon's checks. */
	plan->is_upgrade = strcmp(request->method, "GET") == 0 && request->length == 0 &&
			   !request->is_old && lists(request, "Connection", "upgrade") &&
			   lists(request, "Upgrade", "websocket");
	origin.trace = find_trace(request, plan, trace);
	origin.token = token;
	ctl_wording_add(&plan->head, request->method);
	ctl_wording_add(&plan->head, " ");
	ctl_wording_add_encoded(&plan->head, source->target, false);
	ctl_wording_add(&plan->head, " HTTP/1.1\r\n");
	ctl_headers_forward(request, &origin, &plan->head);
	add_framing(request, plan);
	free(token);
	return true;
}

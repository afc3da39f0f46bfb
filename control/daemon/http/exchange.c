/*
 * A request on its way through the server: its line, its headers, its body, the handler, the
 * answer. Owns the exchange, which libmicrohttpd carries from call to call.
 *
 * What is wrong is found as early as possible, but told only after the body was read and thrown
 * away: a client that is still sending when the connection is closed loses the answer (its kernel
 * gets a reset). Only a client that waits for leave to send (Expect), or wants to send very much,
 * is told at once, and its connection is drained before it closes. In the middle of a body only
 * duplex.c can answer; it also takes the long body of a relay.
 *
 * libmicrohttpd answers by itself, in HTML, what it cannot parse: a line that is no header, a
 * length that is no number, headers of more than its 64 KiB. Since version 1.0 it also refuses a
 * missing Host, an unknown Transfer-Encoding, and stray blanks or CRs. The rest is told here.
 */
#include "control/daemon/http/exchange.h"

#include "control/daemon/http/answer.h"
#include "control/daemon/http/authorize.h"
#include "control/daemon/http/duplex.h"
#include "control/daemon/http/intake.h"
#include "control/daemon/http/peer.h"
#include "control/daemon/http/query.h"
#include "control/daemon/http/relay.h"
#include "control/daemon/http/request.h"
#include "control/daemon/http/text.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"

#include "dataplane/client/internal/kafka_batch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define HEADERS_MAX ((size_t)16 << 10)
#define QUERY_MAX ((size_t)32 << 10)	/* holds any position, with its separators escaped */
#define DISCARD_MAX ((uint64_t)1 << 20) /* bytes of a body that are read only to be thrown away */
#define LARGE_MAX ((size_t)128 << 20)	/* of all large bodies together */
#define AUDITED_MAX 1024u		/* a refused body up to this size is parsed for the audit */
#define GROWTH 4u /* of the buffer for a decompressed body, from one try to the next */

/* ---- the request's line and headers ---- */

/* A server has to take "http://HOST/PATH", too: RFC 9112 3.2.2. */
static void take_target(struct exchange *exchange, const char *uri)
{
	const char *rest = NULL;

	if (strncasecmp(uri, "http://", 7) == 0)
		rest = uri + 7;
	if (strncasecmp(uri, "https://", 8) == 0)
		rest = uri + 8;
	if (rest != NULL) {
		uri = rest + strcspn(rest, "/?");
		exchange->authority = ctl_heap_print("%.*s", (int)(uri - rest), rest);
	}
	exchange->target = ctl_heap_print("%s%s", rest != NULL && uri[0] != '/' ? "/" : "", uri);
	exchange->path =
		ctl_heap_print("%.*s", (int)strcspn(exchange->target, "?"), exchange->target);
}

void *ctl_http_exchange_begin(void *context, const char *uri, struct MHD_Connection *connection)
{
	struct exchange *exchange = ctl_heap_take(1, sizeof(*exchange));
	const union MHD_ConnectionInfo *info;

	exchange->port = context;
	exchange->server = exchange->port->server;
	exchange->connection = connection;
	exchange->request.connection = exchange;
	take_target(exchange, uri == NULL ? "" : uri);
	exchange->request.raw = "";
	exchange->request.path = exchange->path;
	info = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT);
	exchange->link = info->socket_context;
	info = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD);
	exchange->descriptor = info->connect_fd;
	return exchange;
}

static enum MHD_Result check_argument(void *context, enum MHD_ValueKind kind, const char *name,
				      const char *value)
{
	bool *clean = context;

	(void)kind;
	*clean = *clean && (name == NULL || ctl_json_is_clean(name)) &&
		 (value == NULL || ctl_json_is_clean(value));
	return MHD_YES;
}

/* Headers that decide where a request ends and whom it is for. */
struct framing {
	unsigned hosts;
	unsigned lengths;   /* Content-Length and Transfer-Encoding */
	bool is_malformed;  /* some header is */
	const char *coding; /* Transfer-Encoding; NULL: none */
};

static enum MHD_Result count_framing(void *context, enum MHD_ValueKind kind, const char *name,
				     const char *value)
{
	struct framing *framing = context;

	(void)kind;
	framing->hosts += strcasecmp(name, "Host") == 0;
	framing->lengths += strcasecmp(name, "Content-Length") == 0;
	if (strcasecmp(name, "Transfer-Encoding") == 0) {
		framing->lengths++;
		framing->coding = value != NULL ? value : "";
	}
	if (!ctl_http_is_field((struct ctl_http_field){name, value != NULL ? value : ""}))
		framing->is_malformed = true;
	return MHD_YES;
}

/* Whether headers of the request may reach a service. */
static bool is_passed_on(const struct exchange *exchange)
{
	return exchange->match.route != NULL &&
	       exchange->match.route->rule == CTL_RULE_SERVICE_CALL;
}

/*
 * Whether every program reads the request alike (RFC 9112 3.2, 6.1, 6.3). One that reads it in
 * another way, such as a proxy, would take the end of its body for somebody else's request.
 */
static bool check_framing(struct exchange *exchange, const char *version)
{
	const char *host = ctl_http_header(&exchange->request, "Host");
	struct ctl_http_answer *answer = &exchange->answer;
	struct framing framing = {0};

	(void)MHD_get_connection_values(exchange->connection, MHD_HEADER_KIND, count_framing,
					&framing);
	if (framing.coding != NULL && strcasecmp(framing.coding, "chunked") != 0) {
		ctl_http_problem(answer, 501, "coding-unknown",
				 "send the body as it is, with its length, or in chunks",
				 "'%.64s' is not a Transfer-Encoding that this server supports",
				 framing.coding);
	} else if (framing.lengths > 1) {
		ctl_http_problem(answer, 400, "length-ambiguous",
				 "send one Content-Length, or chunks without one",
				 "the request states the length of its body in two ways");
	} else if (framing.is_malformed && is_passed_on(exchange)) {
		ctl_http_problem(answer, 400, "header-malformed",
				 "send each header on one line, as 'Name: value'",
				 "a header has a blank in its name, or a control character");
	}
	exchange->unclear = answer->status != 0;
	if (answer->status == 0 && exchange->authority != NULL &&
	    (host == NULL || strcasecmp(host, exchange->authority) != 0)) {
		ctl_http_problem(answer, 400, "host-missing", "name the same host in both",
				 "the request's first line names another host than its Host "
				 "header");
	} else if (answer->status == 0 &&
		   (framing.hosts > 1 ||
		    (framing.hosts == 0 && strcmp(version, "HTTP/1.1") == 0))) {
		ctl_http_problem(answer, 400, "host-missing", "send one Host header",
				 "HTTP/1.1 requires exactly one Host header");
	}
	return answer->status == 0;
}

/* What is wrong with the request whatever it is for. */
static bool check_form(struct exchange *exchange, const char *version)
{
	struct ctl_http_answer *answer = &exchange->answer;
	const union MHD_ConnectionInfo *info = MHD_get_connection_info(
		exchange->connection, MHD_CONNECTION_INFO_REQUEST_HEADER_SIZE);
	const char *credentials = ctl_http_header(&exchange->request, "Authorization");
	size_t query_bytes = strlen(exchange->target) - strlen(exchange->path);
	/* The token and the query have their own limits. */
	size_t exempt_bytes = query_bytes + (credentials != NULL ? strlen(credentials) : 0);
	size_t header_bytes = info == NULL ? 0 : info->header_size - exempt_bytes;
	bool clean = true;

	(void)MHD_get_connection_values(exchange->connection, MHD_GET_ARGUMENT_KIND, check_argument,
					&clean);
	if (query_bytes > QUERY_MAX) {
		ctl_http_problem(answer, 414, "query-too-long", "send fewer or shorter parameters",
				 "the query has more than %zu bytes", QUERY_MAX);
	} else if (header_bytes > HEADERS_MAX) {
		ctl_http_problem(answer, 431, "headers-too-large",
				 "send fewer or shorter headers; a browser may have cookies to "
				 "delete",
				 "the request's headers have %zu bytes; the limit is %zu",
				 header_bytes, HEADERS_MAX);
	} else if (check_framing(exchange, version) && !clean && !exchange->is_relay) {
		ctl_http_problem(answer, 400, "query-malformed",
				 "encode the query as UTF-8 with percent signs",
				 "the query has control characters or is not UTF-8");
	}
	return answer->status == 0;
}

/* Find what the request is for. Errors: as ctl_http_route_find. */
static enum qr_error find_route(struct exchange *exchange)
{
	enum ctl_http_method *wanted = &exchange->request.method;
	bool is_known = ctl_http_method_find(exchange->method, wanted) == QR_OK;
	enum qr_error error;

	if (!is_known)
		*wanted = CTL_HTTP_POST; /* the row that a relay has for other methods */
	error = ctl_http_route_find(&exchange->server->options, exchange->path, *wanted,
				    &exchange->match);
	exchange->is_relay = ctl_http_intake_of(exchange->match.route) == CTL_INTAKE_RELAY &&
			     ctl_http_may_relay(exchange->method);
	exchange->is_unknown = !is_known && !exchange->is_relay;
	exchange->options = exchange->is_unknown && strcmp(exchange->method, "OPTIONS") == 0;
	exchange->head = strcmp(exchange->method, "HEAD") == 0;
	return error;
}

/* OPTIONS only asks what there is. @param error  of find_route. */
static bool check_route(struct exchange *exchange, enum qr_error error)
{
	struct ctl_http_answer *answer = &exchange->answer;
	struct ctl_http_request *request = &exchange->request;
	const char *method = exchange->method;

	if (exchange->is_unknown && !exchange->options) { /* of no resource: RFC 9110 15.6.2 */
		ctl_http_problem(answer, 501, "method-unknown",
				 "use GET, HEAD, OPTIONS, POST, PUT, PATCH or DELETE",
				 "this server has no method '%.32s'", method);
	} else if (exchange->options && strcmp(exchange->path, "*") == 0) {
		exchange->match.methods = (1u << (CTL_HTTP_DELETE + 1)) - 1;
	} else if (error == QR_NOT_FOUND) {
		ctl_http_problem(answer, 404, "no-such-route",
				 "GET /openapi.json describes all routes",
				 "there is nothing at %.128s", exchange->path);
	} else if (error != QR_OK) {
		ctl_http_problem(answer, error == QR_TOO_LARGE ? 414 : 400,
				 error == QR_TOO_LARGE ? "path-too-long" : "path-malformed",
				 "encode names in a path as UTF-8 with percent signs; paths have "
				 "fewer than 2048 bytes",
				 "the request's path cannot be read");
	} else if (!exchange->options && exchange->match.route == NULL) {
		ctl_http_problem(answer, 405, "method-not-allowed",
				 "the Allow header of this answer names the methods",
				 "%.128s has no method %.32s", exchange->path, method);
	}
	if (answer->status == 0 && !exchange->options)
		request->route = exchange->match.route;
	memcpy(request->parts, exchange->match.parts, sizeof(request->parts));
	return answer->status == 0;
}

/* ---- the answer ---- */

static struct ctl_http_call call_of(struct exchange *exchange)
{
	return (struct ctl_http_call){exchange->server->options.context, &exchange->request,
				      &exchange->answer};
}

static struct ctl_http_line line_of(struct exchange *exchange)
{
	struct ctl_http_line line = {.links = &exchange->port->links,
				     .link = exchange->link,
				     .ending = &exchange->server->ending,
				     .headers_only = exchange->head,
				     .is_old = exchange->is_old,
				     .channel.descriptor = exchange->descriptor};

	if (exchange->request.peer.tls) {
		line.channel.tls = MHD_get_connection_info(exchange->connection,
							   MHD_CONNECTION_INFO_GNUTLS_SESSION)
					   ->tls_session;
	}
	return line;
}

/* Calls have figures of their own: a slow or failing service is not a slow or failing daemon. */
static bool is_counted(const struct exchange *exchange)
{
	return !exchange->handled || !is_passed_on(exchange);
}

static void count_answer(const struct exchange *exchange, unsigned status)
{
	struct ctl_http_server *server = exchange->server;

	if (!is_counted(exchange))
		return;
	atomic_fetch_add_explicit(&server->answered[status / 100 % 6], 1, memory_order_relaxed);
	if (status == 413 || status == 414 || status == 429 || status == 431)
		atomic_fetch_add_explicit(&server->refused, 1, memory_order_relaxed);
}

/* Show the answer to the guard, once. An instance's 401 or 403 is no refusal by the daemon. */
static void finish(struct exchange *exchange)
{
	const struct ctl_http_guard *guard = exchange->server->options.guard;
	const struct ctl_http_call call = call_of(exchange);

	if (guard != NULL && exchange->request.route != NULL && !exchange->is_finished &&
	    (is_counted(exchange) || exchange->answer.json != NULL))
		guard->finish(&call, exchange->handled);
	exchange->is_finished = true;
}

static enum MHD_Result answer(struct exchange *exchange)
{
	struct ctl_http_server *server = exchange->server;
	const struct ctl_http_line line = line_of(exchange);
	bool tells_methods =
		exchange->options || (exchange->answer.status == 405 && !exchange->handled);
	struct MHD_Response *response;
	enum MHD_Result result;
	bool was_counted = exchange->is_finished; /* by answer_during_body */
	unsigned status;

	finish(exchange);
	response = ctl_http_answer_make(
		&exchange->answer, ctl_http_header(&exchange->request, "If-None-Match"),
		tells_methods ? exchange->match.methods : 0, &line, &status);
	if (response == NULL)
		return MHD_NO;
	if (exchange->must_drain || atomic_load_explicit(&server->ending, memory_order_relaxed))
		(void)MHD_add_response_header(response, "Connection", "close");
	if (!was_counted)
		count_answer(exchange, status);
	ctl_http_link_send(&exchange->port->links, exchange->link);
	result = MHD_queue_response(exchange->connection, status, response);
	MHD_destroy_response(response);
	return result;
}

/* ---- the body's memory ---- */

/* Set the exchange's part of the budget that all large bodies share. False: that is overdrawn. */
static bool reserve_body(struct exchange *exchange, size_t size_bytes)
{
	size_t counted = size_bytes > CTL_HTTP_BODY_MAX ? size_bytes : 0;
	size_t more = counted - exchange->large_bytes; /* wraps around when the part shrinks */

	exchange->large_bytes = counted;
	return more == 0 || atomic_fetch_add_explicit(&exchange->server->large_bytes, more,
						      memory_order_relaxed) +
					    more <=
				    LARGE_MAX;
}

static void drop_body(struct exchange *exchange)
{
	(void)reserve_body(exchange, 0);
	free(exchange->body);
	exchange->body = NULL;
	exchange->request.raw = "";
	exchange->request.raw_bytes = 0;
}

/* Replace the body with its decompressed form. Errors: QR_BUSY; those of dp_kafka_decompress. */
static enum qr_error decompress_within(struct exchange *exchange, unsigned format,
				       size_t room_bytes)
{
	struct ctl_http_request *request = &exchange->request;
	const struct qr_span input = {(const uint8_t *)request->raw, request->raw_bytes};
	struct qr_writer output;
	enum qr_error error;
	uint8_t *plain;

	if (!reserve_body(exchange, input.size_bytes + room_bytes))
		return QR_BUSY;
	plain = ctl_heap_resize(NULL, room_bytes, 1);
	output = qr_writer_over(plain, room_bytes);
	error = dp_kafka_decompress(format, input, &output);
	if (error != QR_OK) {
		free(plain);
		return error;
	}
	free(exchange->body);
	request->raw_bytes = qr_writer_size(&output);
	request->raw = exchange->body = ctl_heap_resize(plain, request->raw_bytes + 1, 1);
	exchange->body[request->raw_bytes] = '\0';
	(void)reserve_body(exchange, request->raw_bytes);
	return QR_OK;
}

/* A stream may lie about its size, so the buffer grows by trial, up to the route's limit. */
static bool decompress(struct exchange *exchange)
{
	const struct ctl_http_request *request = &exchange->request;
	unsigned format = ctl_http_intake_compression(request);
	size_t max_bytes = ctl_http_intake_max(request->route);
	size_t room_bytes = GROWTH * request->raw_bytes;
	enum qr_error error;

	if (format == 0 || request->raw_bytes == 0)
		return true;
	do {
		room_bytes = qr_earlier(GROWTH * room_bytes, max_bytes);
		error = decompress_within(exchange, format, room_bytes);
	} while (error == QR_TOO_LARGE && room_bytes < max_bytes);
	if (error == QR_OK)
		return true;
	drop_body(exchange);
	if (error == QR_BUSY || error == QR_NO_MEMORY) {
		ctl_http_refuse_busy(exchange, "uploads");
	} else {
		ctl_http_intake_refuse_compressed(request, error, &exchange->answer);
	}
	return false;
}

/* ---- the handler ---- */

void ctl_http_caller_fini(struct ctl_http_caller *caller)
{
	json_decref(caller->signer);
	json_decref(caller->roles);
	json_decref(caller->claims);
	*caller = (struct ctl_http_caller){0};
}

static bool pace(struct exchange *exchange, enum ctl_http_stage stage)
{
	const struct ctl_http_guard *guard = exchange->server->options.guard;
	const struct ctl_http_call call = call_of(exchange);

	exchange->is_paced = true;
	return guard == NULL || guard->throttle == NULL ||
	       guard->throttle(&call, &exchange->request.caller, stage);
}

static bool admit(struct exchange *exchange)
{
	const struct ctl_http_guard *guard = exchange->server->options.guard;
	const struct ctl_http_call call = call_of(exchange);
	const char *token = ctl_http_header(call.request, "Authorization");
	size_t token_bytes = token != NULL ? CTL_HTTP_EXPANSION * strlen(token) : 0;
	bool is_admitted;

	ctl_http_caller_fini(&exchange->request.caller);
	if (!ctl_http_budget_take(&exchange->server->trees, token_bytes)) {
		ctl_http_refuse_busy(exchange, "large tokens");
		return false;
	}
	is_admitted = guard == NULL || guard->admit(&call, &exchange->request.caller);
	ctl_http_budget_return(&exchange->server->trees, token_bytes);
	return is_admitted && (exchange->is_paced || pace(exchange, CTL_STAGE_ADMITTED));
}

/* If the body names the log, the caller needs the right on any log first, and then on that one. */
static bool admit_and_parse(struct exchange *exchange)
{
	struct ctl_http_request *request = &exchange->request;
	const struct ctl_http_call call = call_of(exchange);
	bool names_log = request->route->rule == CTL_RULE_LOG_CREATE;

	if (!admit(exchange)) {
		struct ctl_http_answer unused = {0};

		if (request->raw_bytes <= AUDITED_MAX)
			(void)ctl_http_intake_read(request, &unused);
		ctl_http_answer_fini(&unused);
		return false;
	}
	return decompress(exchange) && pace(exchange, CTL_STAGE_BODY) &&
	       ctl_http_reserve(&call, ctl_http_intake_cost(request)) &&
	       ctl_http_intake_read(request, &exchange->answer) && (!names_log || admit(exchange));
}

static void handle(struct exchange *exchange)
{
	struct ctl_http_server *server = exchange->server;
	const struct ctl_http_call call = call_of(exchange);
	qr_ns begun = ctl_clock_now();

	if (!admit_and_parse(exchange) ||
	    (call.request->method != CTL_HTTP_GET && !ctl_http_may_change(&call)))
		return;
	if (ctl_http_is_recorded(call.request->route)) {
		call.request->route->text->serve_once(&call);
	} else {
		call.request->route->handle(&call);
	}
	exchange->handled = true;
	if (is_counted(exchange)) {
		atomic_fetch_add_explicit(&server->seconds_ns, ctl_clock_now() - begun,
					  memory_order_relaxed);
	}
	(void)pace(exchange, CTL_STAGE_ANSWER);
}

/* Fill the answer, unless the request is refused already. */
static void serve(struct exchange *exchange)
{
	enum ctl_http_load load = exchange->is_relay ? CTL_LOAD_CALL : CTL_LOAD_REQUEST;

	if (ctl_http_link_begin(&exchange->port->links, exchange->link, load) != QR_OK) {
		ctl_http_refuse_busy(exchange, exchange->is_relay ? "calls" : "requests");
	} else if (exchange->options && !exchange->refused) {
		exchange->answer.status = MHD_HTTP_NO_CONTENT;
	} else if (!exchange->refused) {
		handle(exchange);
	}
	if (exchange->answer.more != NULL && exchange->answer.text_bytes == 0 &&
	    !exchange->is_relay) {
		const struct ctl_http_call call = call_of(exchange);

		(void)ctl_http_begin_wait(&call);
	}
	if (exchange->answer.duplex != NULL) {
		const struct ctl_http_line line = line_of(exchange);

		exchange->flow = ctl_http_flow_create(&exchange->answer, &line);
	}
}

/* ---- from call to call of libmicrohttpd ---- */

static bool expects(const struct exchange *exchange)
{
	return ctl_http_header(&exchange->request, "Expect") != NULL;
}

static enum MHD_Result answer_before_body(struct exchange *exchange)
{
	exchange->must_drain = true;
	return answer(exchange);
}

/*
 * A flow answers at once, and keeps reading for a while. The connection counts as idle meanwhile,
 * or refused uploads could fill the server.
 */
static enum MHD_Result answer_during_body(struct exchange *exchange)
{
	const struct ctl_http_line line = line_of(exchange);

	finish(exchange);
	count_answer(exchange, exchange->answer.status);
	ctl_http_link_end(&exchange->port->links, exchange->link);
	exchange->is_streamed = true;
	exchange->flow = ctl_http_flow_create(&exchange->answer, &line);
	return ctl_http_flow_start(exchange->flow) ? MHD_YES : MHD_NO;
}

/* The handler of a relay runs before a long body comes, and takes it or answers without it. */
static enum MHD_Result begin_upload(struct exchange *exchange)
{
	exchange->is_streamed = true;
	serve(exchange);
	if (exchange->flow == NULL && expects(exchange))
		return answer_before_body(exchange);
	if (exchange->flow == NULL)
		return answer_during_body(exchange);
	if (!expects(exchange))
		return ctl_http_flow_start(exchange->flow) ? MHD_YES : MHD_NO;
	/*
	 * libmicrohttpd is about to write "100 Continue", and no other thread may write meanwhile.
	 */
	ctl_http_link_send(&exchange->port->links, exchange->link);
	return MHD_YES;
}

static uint64_t discard_max(const struct exchange *exchange)
{
	uint64_t twice = 2 * ctl_http_intake_max(exchange->request.route);

	return twice > DISCARD_MAX ? twice : DISCARD_MAX;
}

static enum MHD_Result look_at_headers(struct exchange *exchange, const char *version)
{
	struct ctl_http_request *request = &exchange->request;
	struct ctl_http_answer *refusal = &exchange->answer;
	uint64_t length = ctl_http_body_length(exchange);
	enum qr_error error = find_route(exchange);

	exchange->is_old = strcmp(version, "HTTP/1.0") == 0;
	ctl_http_peer_name(&exchange->server->options, exchange->connection, exchange->descriptor,
			   &request->peer);
	exchange->refused = !check_form(exchange, version) || !check_route(exchange, error);
	if (!exchange->refused && !exchange->options) {
		exchange->refused =
			!ctl_http_authorize(&exchange->server->options, request, refusal) ||
			!ctl_http_query_check(exchange->connection, request->route, refusal) ||
			(!exchange->is_relay && !ctl_http_intake_check(request, length, refusal));
	}
	if (!exchange->refused && exchange->is_relay && length > CTL_HTTP_BODY_MAX)
		return begin_upload(exchange);
	/* A large body needs the right before it takes memory, and again when it has arrived. */
	if (!exchange->refused && length > CTL_HTTP_BODY_MAX &&
	    ctl_http_intake_max(request->route) > CTL_HTTP_BODY_MAX)
		exchange->refused = !admit(exchange);
	/* of a body in an unknown coding nobody knows the end */
	if (exchange->refused &&
	    (exchange->unclear || refusal->status == 501 || expects(exchange) ||
	     (length > discard_max(exchange) && length != UINT64_MAX)))
		return answer_before_body(exchange);
	return MHD_YES;
}

static enum MHD_Result take_body(struct exchange *exchange, const char *body, size_t *body_bytes)
{
	size_t max_bytes = ctl_http_intake_max(exchange->request.route);
	size_t more = *body_bytes;

	*body_bytes = 0; /* all of it is taken */
	if (exchange->flow != NULL) {
		if (!ctl_http_flow_start(exchange->flow))
			return MHD_NO;
		ctl_http_flow_take(exchange->flow, body, more);
		return MHD_YES;
	}
	exchange->body_bytes += more;
	if (exchange->body_bytes > discard_max(exchange)) {
		if (!exchange->refused)
			ctl_http_intake_refuse_size(exchange->request.route, &exchange->answer);
		return answer_during_body(exchange);
	}
	if (exchange->refused || exchange->options)
		return MHD_YES;
	if (exchange->body_bytes > max_bytes) {
		ctl_http_intake_refuse_size(exchange->request.route, &exchange->answer);
	} else if (!reserve_body(exchange, exchange->body_bytes)) {
		ctl_http_refuse_busy(exchange, "uploads");
	}
	if (exchange->answer.status != 0) {
		exchange->refused = true;
		drop_body(exchange);
		return MHD_YES;
	}
	exchange->body = ctl_heap_resize(exchange->body, exchange->body_bytes + 1, 1);
	memcpy(exchange->body + exchange->body_bytes - more, body, more);
	exchange->body[exchange->body_bytes] = '\0';
	exchange->request.raw = exchange->body;
	exchange->request.raw_bytes = exchange->body_bytes;
	return MHD_YES;
}

static enum MHD_Result end_body(struct exchange *exchange)
{
	if (!exchange->is_streamed)
		serve(exchange);
	if (exchange->flow == NULL)
		return answer(exchange);
	if (!ctl_http_flow_start(exchange->flow))
		return MHD_NO;
	if (!exchange->is_streamed) {
		ctl_http_flow_tunnel(exchange->flow);
		return MHD_NO;
	}
	return ctl_http_flow_finish(exchange->flow, &exchange->answer) ? answer(exchange) : MHD_NO;
}

/* NOLINTNEXTLINE(readability-function-size): libmicrohttpd decides how many parameters */
enum MHD_Result ctl_http_exchange_take(void *context, struct MHD_Connection *connection,
				       const char *url, const char *method, const char *version,
				       const char *body, size_t *body_bytes,
				       void **context_exchange)
{
	struct exchange *exchange = *context_exchange;

	(void)context;
	(void)connection;
	(void)url;
	if (!exchange->begun) {
		exchange->begun = true;
		exchange->method = method;
		return look_at_headers(exchange, version);
	}
	return *body_bytes > 0 ? take_body(exchange, body, body_bytes) : end_body(exchange);
}

void ctl_http_exchange_end(void *context, struct MHD_Connection *connection,
			   void **context_exchange, enum MHD_RequestTerminationCode how)
{
	struct exchange *exchange = *context_exchange;

	(void)context;
	(void)connection;
	if (exchange == NULL)
		return;
	ctl_http_flow_destroy(exchange->flow);
	ctl_http_link_end(&exchange->port->links, exchange->link);
	if (exchange->must_drain && how == MHD_REQUEST_TERMINATED_COMPLETED_OK) {
		const struct ctl_http_line line = line_of(exchange);

		ctl_channel_drain(&line.channel);
	}
	ctl_http_answer_fini(&exchange->answer);
	json_decref(exchange->request.body);
	ctl_http_release_parsed(exchange);
	ctl_http_budget_return(&exchange->server->reads, exchange->read_bytes);
	ctl_http_budget_return(&exchange->server->pages, exchange->page_bytes);
	ctl_http_caller_fini(&exchange->request.caller);
	free(exchange->authority);
	free(exchange->path);
	free(exchange->target);
	drop_body(exchange);
	free(exchange);
	*context_exchange = NULL;
}

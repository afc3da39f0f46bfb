/*
 * Tries, retries and deadlines. Owns a call's connection, its buffer and its place in the balancer.
 *
 * A request is sent again only if no connection was made, or if its method is idempotent (RFC 9110
 * 9.2.2) and the whole body is still at hand. An instance may close an idle connection just as a
 * request sets out. A repeatable request then goes to the same instance again, at no cost. Other
 * requests avoid the race: they take only connections that were in use within the last second.
 *
 * Only an instance that is known to speak HTTP/1.1 gets chunks (RFC 9112 6.1): any other would run
 * the request with an empty body. For such an instance the daemon collects the body first.
 */
#include "control/daemon/services/proxy/trip.h"

#include "control/daemon/gate/gate.h"
#include "control/daemon/services/catalog/catalog.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>

#define TIMEOUT_NS (CTL_TRIP_TIMEOUT_MS * QR_MS)
#define FRESH_NS (1000 * QR_MS)
#define CONTINUE_NS (1000 * QR_MS) /* then the body is sent without "100 Continue" */
#define REVIEW_NS (2000 * QR_MS)   /* between two looks at the caller's right */
#define CATCH_UP_NS (2000 * QR_MS)

static bool has_failed(const struct ctl_trip *trip)
{
	return trip->failure.cause != CTL_CAUSE_NONE;
}

static bool is_tunnel(const struct ctl_trip *trip)
{
	return trip->has_head && trip->reply.status == 101;
}

/* ---- time ---- */

/* Whether a body is on its way, in either direction. Then only silence is limited by default. */
static bool is_flowing(const struct ctl_trip *trip)
{
	return trip->has_head || trip->sent == 0;
}

static qr_ns limit_of(const struct ctl_trip *trip)
{
	if (is_flowing(trip))
		return qr_earlier(trip->deadline, trip->moved + trip->plan.idle_ms * QR_MS);
	return trip->plan.timeout_ms != 0 ? trip->deadline : trip->sent + TIMEOUT_NS;
}

static void fail_late(struct ctl_trip *trip)
{
	unsigned long long idle_ms = trip->plan.idle_ms;
	unsigned long long timeout_ms =
		trip->plan.timeout_ms != 0 ? trip->plan.timeout_ms : CTL_TRIP_TIMEOUT_MS;

	if (!is_flowing(trip) || ctl_clock_now() >= trip->deadline) {
		ctl_failure_set(&trip->failure, CTL_CAUSE_TIMEOUT, "no %sanswer within %llu ms",
				trip->has_heard ? "complete " : "", timeout_ms);
	} else if (trip->has_head || trip->is_sending || trip->is_deaf) {
		ctl_failure_set(&trip->failure, CTL_CAUSE_TIMEOUT, "it %s for %llu ms",
				trip->has_head ? "sent nothing" : "took none of the body", idle_ms);
	} else {
		trip->is_stalled = true;
		ctl_failure_set(&trip->failure, CTL_CAUSE_ABANDONED,
				"the caller sent none of its body for %llu ms", idle_ms);
	}
}

static void fail(struct ctl_trip *trip, enum ctl_channel_result result)
{
	if (has_failed(trip))
		return;
	if (trip->needs_length) {
		ctl_failure_set(&trip->failure, CTL_CAUSE_ABANDONED,
				"the caller's body is too large to collect");
	} else if (result == CTL_CHANNEL_ABANDONED || trip->is_stopped) {
		ctl_failure_set(&trip->failure, CTL_CAUSE_ABANDONED,
				"the caller left, or the daemon is being stopped");
	} else if (result == CTL_CHANNEL_LATE) {
		fail_late(trip);
	} else {
		ctl_failure_set(&trip->failure, CTL_CAUSE_RESET, "it %s the connection %s",
				result == CTL_CHANNEL_END ? "closed" : "broke",
				trip->has_head	  ? "in the middle of its answer"
				: trip->has_heard ? "in the middle of its headers"
						  : "without an answer");
	}
}

/*
 * A revocation ends a call. Expiry does not, and neither does a control log without a quorum: an
 * upload may outlast both, and cannot be resumed.
 */
static bool review(struct ctl_trip *trip, qr_ns now)
{
	struct ctl_gate *gate = trip->daemon->gate;
	struct ctl_http_caller caller = ctl_gate_caller_copy(trip->plan.identity);
	bool holds;

	caller.expires_ms = 0;
	/* Revoked credentials lose their roles here; a state that is only old leaves them. */
	holds = ctl_gate_still_permits(gate, &caller, CTL_RULE_SERVICE_CALL) ||
		(caller.roles != NULL && caller.via != CTL_VIA_KEY);
	if (!holds || !ctl_gate_permits(gate, &caller, CTL_RULE_SERVICE_CALL, trip->plan.service)) {
		ctl_failure_set(&trip->failure, CTL_CAUSE_ABANDONED,
				"the caller has lost the right to call it");
	}
	ctl_http_caller_fini(&caller);
	trip->next_review = now + REVIEW_NS;
	return !has_failed(trip);
}

/*
 * The uploading thread may bring the limit nearer, to TIMEOUT_NS after its last piece. The waking
 * for reviews notices that in time.
 * @param until  gives up earlier than the limit; or UINT64_MAX.
 */
static enum ctl_channel_result receive(struct ctl_trip *trip, char *buffer, size_t size_bytes,
				       qr_ns until, size_t *ret_bytes)
{
	/* A WebSocket's last frames may still be on their way when its client has closed. */
	struct ctl_channel_wait wait = {.watched = is_tunnel(trip) ? -1 : trip->plan.caller};
	enum ctl_channel_result result;
	qr_ns now = ctl_clock_now();

	*ret_bytes = 0;
	if (trip->has_head) /* the time that the caller took for the last block is no silence */
		trip->moved = now;
	do {
		if (now >= trip->next_review && !review(trip, now))
			return CTL_CHANNEL_ABANDONED;
		wait.until = qr_earlier(qr_earlier(until, limit_of(trip)), trip->next_review);
		result = ctl_channel_receive(&trip->upstream->channel, buffer, size_bytes, wait,
					     ret_bytes);
		now = ctl_clock_now();
	} while (result == CTL_CHANNEL_LATE && now < qr_earlier(until, limit_of(trip)));
	if (result == CTL_CHANNEL_OK) {
		trip->moved = now;
		trip->has_heard = true;
	}
	return result;
}

static void report(struct ctl_trip *trip)
{
	uint64_t timeout_ms = trip->plan.timeout_ms;
	struct ctl_balance_outcome outcome = {
		.cause = trip->failure.cause,
		.status = trip->has_head ? trip->reply.status : 0,
		.detail = has_failed(trip) ? trip->failure.detail : NULL,
		/* a caller can make any instance look slow by these */
		.is_impatient =
			is_flowing(trip) || (timeout_ms != 0 && timeout_ms < CTL_TRIP_TIMEOUT_MS),
	};

	if (!trip->is_reported) /* the time of an upload is not the instance's */
		trip->latency_ns = ctl_clock_now() - MAX(trip->picked, (qr_ns)trip->sent);
	outcome.latency_ns = trip->latency_ns;
	trip->is_reported = true;
	ctl_balance_report(trip->daemon->balance, &trip->balance, &outcome);
}

/* ---- the head of the answer ---- */

/* Strip the framing from the part of the body that came with the head. */
static const char *take_head(struct ctl_trip *trip, size_t head_bytes)
{
	const struct ctl_reply *reply = &trip->reply;
	size_t data_bytes = trip->filled_bytes - head_bytes;
	const char *problem;

	if (reply->status == 101 &&
	    (!trip->plan.is_upgrade ||
	     !ctl_fields_list(reply->fields, reply->field_count, "Upgrade", "websocket")))
		return "switches to a protocol that the caller did not ask for";
	problem = ctl_reply_read_body(&trip->reply, trip->buffer + head_bytes, &data_bytes);
	trip->used_bytes = head_bytes;
	trip->filled_bytes = head_bytes + data_bytes;
	trip->has_head = problem == NULL;
	return problem;
}

/* Look at what has come, and drop interim answers. @return whether "100 Continue" was one. */
static bool parse(struct ctl_trip *trip)
{
	const char *problem = NULL;
	bool may_continue = false;

	while (problem == NULL && !trip->has_head) {
		size_t head_bytes;

		problem = ctl_reply_read_head(trip->buffer, trip->filled_bytes, trip->plan.is_head,
					      &trip->reply, &head_bytes);
		if (problem != NULL || head_bytes == 0)
			break;
		if (trip->reply.status >= 200 || trip->reply.status == 101) {
			problem = take_head(trip, head_bytes);
		} else {
			may_continue = may_continue || trip->reply.status == 100;
			trip->filled_bytes -= head_bytes;
			memmove(trip->buffer, trip->buffer + head_bytes, trip->filled_bytes);
		}
	}
	if (problem != NULL)
		ctl_failure_set(&trip->failure, CTL_CAUSE_PROTOCOL, "its answer %s", problem);
	return may_continue;
}

/* @param until  stop waiting then, or at "100 Continue"; UINT64_MAX: at neither. */
static void await_head(struct ctl_trip *trip, qr_ns until)
{
	while (!trip->has_head && !has_failed(trip)) {
		size_t got;
		enum ctl_channel_result result =
			receive(trip, trip->buffer + trip->filled_bytes,
				CTL_REPLY_HEAD_MAX - trip->filled_bytes, until, &got);

		if (result == CTL_CHANNEL_LATE && until != UINT64_MAX)
			return;
		trip->filled_bytes += got;
		if (result != CTL_CHANNEL_OK) {
			fail(trip, result);
		} else if (parse(trip) && until != UINT64_MAX) {
			return;
		}
	}
}

/* ---- tries ---- */

static enum ctl_channel_result send_request(struct ctl_trip *trip, struct ctl_channel_wait wait)
{
	struct ctl_wording *head = &trip->plan.head;
	size_t common_bytes = head->size_bytes;
	enum ctl_channel_result result;

	ctl_wording_add_field(head, "Host", trip->authority);
	if (trip->plan.timeout_ms != 0) {
		qr_ns now = qr_earlier(ctl_clock_now(), trip->deadline - QR_MS);

		ctl_wording_add_number(head, CTL_HEADER_TIMEOUT, (trip->deadline - now) / QR_MS);
	}
	if (trip->is_collecting) {
		ctl_wording_add_number(head, "Content-Length", trip->collected.size_bytes);
	} else if (trip->plan.in_chunks) {
		ctl_wording_add_field(head, "Transfer-Encoding", "chunked");
	}
	if (trip->plan.expects && !trip->is_collecting)
		ctl_wording_add_field(head, "Expect", "100-continue");
	ctl_wording_add(head, "\r\n");
	ctl_wording_add_bytes(head, trip->plan.body, trip->plan.body_bytes);
	result = ctl_channel_send(&trip->upstream->channel, head->bytes, head->size_bytes, wait);
	head->size_bytes = common_bytes;
	return result;
}

static void forget_answer(struct ctl_trip *trip)
{
	trip->failure.cause = CTL_CAUSE_NONE;
	trip->used_bytes = trip->filled_bytes = 0;
	trip->has_heard = trip->has_head = false;
	trip->is_deaf = false;
}

/* @param idle_ns  how long a connection may have been idle; 0: make a new one. */
static bool reconnect(struct ctl_trip *trip, qr_ns idle_ns, struct ctl_channel_wait wait)
{
	struct ctl_dock *dock = trip->daemon->proxy->dock;
	const struct ctl_instance *instance = trip->balance.instance;

	ctl_upstream_close(trip->upstream);
	forget_answer(trip);
	trip->upstream = idle_ns > 0 ? ctl_dock_take(dock, instance, idle_ns) : NULL;
	if (trip->upstream == NULL)
		trip->upstream = ctl_dial(trip->daemon, instance, wait, &trip->failure);
	return trip->upstream != NULL;
}

/*
 * Set `is_collecting` from the version of the answer to "OPTIONS *", which has no effect (RFC 9110
 * 9.3.7). Any status will do. Returns false if the try has failed; otherwise the trip has a
 * connection for the real request.
 */
static bool ask_version(struct ctl_trip *trip, struct ctl_channel_wait wait)
{
	char *request = ctl_heap_print(
		"OPTIONS * HTTP/1.1\r\nHost: %s\r\nUser-Agent: quorate/" QUORATE_VERSION "\r\n\r\n",
		trip->authority);

	trip->is_sending = true; /* a timeout is not the caller's fault */
	(void)ctl_channel_send(&trip->upstream->channel, request, strlen(request), wait);
	await_head(trip, UINT64_MAX); /* this also notices a failed send */
	trip->is_sending = false;
	free(request);
	if (trip->failure.cause == CTL_CAUSE_TIMEOUT || trip->failure.cause == CTL_CAUSE_ABANDONED)
		return false;
	trip->is_collecting = !trip->has_head || trip->reply.is_http_1_0;
	if (!trip->has_head || !ctl_trip_is_whole(trip) || !trip->reply.is_reusable)
		return reconnect(trip, 0, wait);
	forget_answer(trip);
	return true;
}

/* @param idle_ns  as for reconnect. */
static void exchange(struct ctl_trip *trip, qr_ns idle_ns)
{
	const struct ctl_channel_wait wait = {limit_of(trip), trip->plan.caller};
	enum ctl_channel_result result;

	trip->is_collecting = false;
	if (!reconnect(trip, idle_ns, wait))
		return;
	/* A connection from the dock has carried an HTTP/1.1 answer. */
	if (trip->plan.in_chunks && trip->upstream->docked == 0 &&
	    (!ask_version(trip, wait) || trip->is_collecting))
		return;
	result = send_request(trip, wait);
	trip->is_deaf = result != CTL_CHANNEL_OK;
	if (result == CTL_CHANNEL_LATE || result == CTL_CHANNEL_ABANDONED) {
		fail(trip, result);
	} else if (!trip->plan.is_streamed ||
		   trip->is_deaf) { /* it may have answered, and closed */
		await_head(trip, UINT64_MAX);
	} else if (trip->plan.expects) {
		await_head(trip, ctl_clock_now() + CONTINUE_NS);
	}
}

static void try_instance(struct ctl_trip *trip)
{
	const struct ctl_instance *instance = trip->balance.instance;
	const struct ctl_trip_plan *plan = &trip->plan;

	(void)snprintf(trip->authority, sizeof(trip->authority),
		       strchr(instance->address, ':') != NULL ? "[%s]:%u" : "%s:%u",
		       instance->address, instance->port);
	trip->is_reported = false;
	trip->moved = trip->picked = ctl_clock_now();
	exchange(trip, plan->is_repeatable && !plan->is_streamed ? CTL_DOCK_IDLE_NS : FRESH_NS);
	if (trip->failure.cause == CTL_CAUSE_RESET && trip->upstream->docked != 0 &&
	    !trip->has_heard && plan->is_repeatable)
		exchange(trip, 0);
	if (trip->has_head || has_failed(trip))
		report(trip);
}

static bool wants_retry(const struct ctl_trip *trip)
{
	enum ctl_cause cause = trip->failure.cause;

	if (cause == CTL_CAUSE_CONNECT || cause == CTL_CAUSE_FORBIDDEN)
		return true;
	if (cause == CTL_CAUSE_RESET || cause == CTL_CAUSE_PROTOCOL)
		return trip->plan.is_repeatable;
	return trip->has_head && trip->plan.is_repeatable && trip->reply.status >= 502 &&
	       trip->reply.status <= 504;
}

/* A caller may come here right after it registered the service at another daemon. */
static enum ctl_pick pick_first(struct ctl_trip *trip)
{
	enum ctl_pick pick = ctl_balance_pick(trip->daemon->balance, &trip->balance);
	qr_ns now;

	if (pick != CTL_PICK_NO_SERVICE && pick != CTL_PICK_NO_INSTANCE)
		return pick;
	now = qr_earlier(ctl_clock_now(), trip->deadline);
	trip->is_unsure =
		ctl_catalog_catch_up(trip->daemon->catalog,
				     qr_earlier(CATCH_UP_NS, trip->deadline - now)) != QR_OK;
	return trip->is_unsure ? pick : ctl_balance_pick(trip->daemon->balance, &trip->balance);
}

bool ctl_trip_start(struct ctl_trip *trip)
{
	const struct ctl_trip_plan *plan = &trip->plan;
	qr_ns now = ctl_clock_now();

	trip->deadline = plan->timeout_ms != 0 ? now + plan->timeout_ms * QR_MS : UINT64_MAX;
	trip->next_review = now + REVIEW_NS;
	trip->sent = plan->is_streamed ? 0 : now;
	trip->balance.service = plan->service;
	trip->pick = pick_first(trip);
	if (trip->pick != CTL_PICK_OK)
		return false;
	trip->buffer = ctl_heap_resize(NULL, CTL_REPLY_HEAD_MAX, 1);
	do {
		try_instance(trip);
	} while (wants_retry(trip) && ctl_clock_now() < limit_of(trip) &&
		 ctl_balance_pick(trip->daemon->balance, &trip->balance) == CTL_PICK_OK);
	return !has_failed(trip);
}

/* ---- bodies ---- */

/* Keep a piece of the body. At the end of the body, send the whole request. */
static enum ctl_channel_result collect(struct ctl_trip *trip, const char *bytes, size_t size_bytes,
				       struct ctl_channel_wait wait)
{
	struct ctl_wording *body = &trip->collected;
	enum ctl_channel_result result;

	if (size_bytes > CTL_TRIP_COLLECTED_MAX - body->size_bytes) {
		trip->needs_length = true;
		ctl_trip_stop(trip);
		return CTL_CHANNEL_ABANDONED;
	}
	if (size_bytes > 0) {
		ctl_wording_add_bytes(body, bytes, size_bytes);
		return CTL_CHANNEL_OK;
	}
	result = send_request(trip, wait);
	return result != CTL_CHANNEL_OK ? result
					: ctl_channel_send(&trip->upstream->channel, body->bytes,
							   body->size_bytes, wait);
}

void ctl_trip_upload(struct ctl_trip *trip, const char *bytes, size_t size_bytes)
{
	const struct ctl_channel *channel = &trip->upstream->channel;
	enum ctl_channel_result result;
	/* The thread that reads keeps the time, and stops the trip. */
	const struct ctl_channel_wait wait = {UINT64_MAX, trip->plan.caller};

	if (trip->is_deaf)
		return;
	trip->moved = ctl_clock_now();
	trip->is_sending = true;
	if (trip->is_collecting) {
		result = collect(trip, bytes, size_bytes, wait);
	} else if (trip->plan.in_chunks) {
		result = ctl_channel_send_chunk(channel, bytes, size_bytes, wait);
	} else {
		result = ctl_channel_send(channel, bytes, size_bytes, wait);
	}
	trip->is_deaf = result != CTL_CHANNEL_OK;
	trip->moved = ctl_clock_now();
	trip->is_sending = false;
	if (size_bytes == 0)
		trip->sent = trip->moved;
}

bool ctl_trip_await(struct ctl_trip *trip)
{
	await_head(trip, UINT64_MAX);
	if (!trip->is_reported)
		report(trip);
	return !has_failed(trip);
}

bool ctl_trip_is_whole(const struct ctl_trip *trip)
{
	return trip->reply.stage == CTL_REPLY_COMPLETE;
}

ssize_t ctl_trip_read(struct ctl_trip *trip, char *buffer, size_t size_bytes)
{
	size_t got = MIN(size_bytes, trip->filled_bytes - trip->used_bytes);

	memcpy(buffer, trip->buffer + trip->used_bytes, got);
	trip->used_bytes += got;
	while (got == 0 && !ctl_trip_is_whole(trip) && !has_failed(trip)) {
		enum ctl_channel_result result =
			receive(trip, buffer, size_bytes, UINT64_MAX, &got);
		const char *problem = ctl_reply_read_body(&trip->reply, buffer, &got);

		if (result == CTL_CHANNEL_END && trip->reply.stage == CTL_REPLY_UNTIL_CLOSE &&
		    !trip->is_stopped) {
			trip->reply.stage = CTL_REPLY_COMPLETE;
		} else if (result != CTL_CHANNEL_OK) {
			fail(trip, result);
		} else if (problem != NULL) {
			ctl_failure_set(&trip->failure, CTL_CAUSE_PROTOCOL, "its answer %s",
					problem);
		}
		if (has_failed(trip) && trip->failure.cause != CTL_CAUSE_ABANDONED &&
		    !is_tunnel(trip))
			report(trip);
	}
	if (got > 0)
		return (ssize_t)got;
	return has_failed(trip) ? CTL_HTTP_BROKEN : -1;
}

void ctl_trip_stop(struct ctl_trip *trip)
{
	trip->is_stopped = true;
	(void)shutdown(trip->upstream->channel.descriptor, SHUT_RDWR);
}

/*
 * Many servers leave the body of a GET unread, or that of a request which they refuse. They would
 * take it for the start of the next caller's request.
 */
static bool may_have_left_body(const struct ctl_trip *trip)
{
	return trip->plan.has_body && (!trip->plan.wants_body || trip->reply.status >= 300);
}

static void release_upstream(struct ctl_trip *trip)
{
	bool is_done = trip->has_head && ctl_trip_is_whole(trip) && trip->sent != 0 &&
		       !trip->is_deaf && !trip->is_stopped;

	if (is_done && trip->reply.is_reusable && !may_have_left_body(trip)) {
		ctl_dock_put(trip->daemon->proxy->dock, trip->upstream);
		return;
	}
	/* These may be many, and each orderly close would keep a local port for a minute. */
	if (is_done && (trip->plan.is_head || may_have_left_body(trip)))
		ctl_channel_reset(trip->upstream->channel.descriptor);
	ctl_upstream_close(trip->upstream);
}

void ctl_trip_fini(struct ctl_trip *trip)
{
	if (trip->balance.tries > 0 && !trip->is_reported) {
		fail(trip, CTL_CHANNEL_ABANDONED);
		report(trip);
	}
	if (trip->balance.service != NULL)
		ctl_balance_end(trip->daemon->balance, &trip->balance);
	release_upstream(trip);
	free(trip->buffer);
	free(trip->collected.bytes);
	free(trip->plan.head.bytes);
}

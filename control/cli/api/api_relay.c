/*
 * Relays a call of a service. The upload pauses while its descriptor has nothing, so the answer
 * keeps coming meanwhile.
 *
 * A daemon that hangs still accepts connections, and then looks like a slow instance. So a daemon
 * must answer /livez before it gets the call, unless it is the last one.
 */
#include "control/cli/api/api_relay.h"
#include "control/cli/api/api_internal.h"
#include "control/cli/terminal/interrupt.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"

#include "dataplane/client/internal/call.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define ALIVE_TIMEOUT (1000 * QR_MS)
#define VERDICT (1000 * QR_MS) /* after the deadline, for the daemon to say who was late */
#define BUFFER_BYTES (256L << 10)

#define SET(option, value) (void)dp_curl.easy_setopt(handle, CURLOPT_##option, value)

struct call {
	const struct ctl_api_relay *relay;
	struct dp_request request;
	struct ctl_api_transfer transfer;
	CURL *handle;
	struct quorate_response *response;

	off_t start; /* of the body in its file; negative: it is not a regular file */
	off_t size_bytes;
	bool has_read;
	int read_error;
	atomic_bool is_spent; /* the call cannot be sent again */
	bool is_delivering;   /* an instance's answer is going to the takers */
	bool is_unwanted;     /* a taker has refused it */
};

/* ---- the two directions ---- */

static size_t give(char *bytes, size_t one, size_t room_bytes, void *context)
{
	struct call *call = context;
	struct pollfd ready = {.fd = call->relay->fd, .events = POLLIN};
	ssize_t got;

	(void)one; /* it is 1 */
	call->transfer.is_paused = poll(&ready, 1, 0) <= 0;
	if (call->transfer.is_paused)
		return CURL_READFUNC_PAUSE;
	got = read(ready.fd, bytes, room_bytes);
	if (got < 0) {
		call->read_error = errno;
		return CURL_READFUNC_ABORT;
	}
	call->has_read = call->has_read || got > 0;
	return (size_t)got;
}

static size_t take_line(const char *line, size_t one, size_t size_bytes, void *context)
{
	struct call *call = context;
	const struct dp_bytes *head = &call->response->head;
	char *text = NULL;
	long status = 0;

	(void)one;
	if (call->is_delivering)
		return size_bytes; /* a trailer */
	if (!dp_response_add_line(call->response, line, size_bytes))
		return 0;
	(void)dp_curl.easy_getinfo(call->handle, CURLINFO_RESPONSE_CODE, &status);
	if ((line[0] != '\r' && line[0] != '\n') || status < 200 ||
	    !dp_response_is_of_instance(call->response))
		return size_bytes;
	for (size_t at = 0; at < head->size_bytes; at += strlen(head->data + at) + 1)
		ctl_heap_add(&text, "%s\n", head->data + at);
	call->is_delivering = true;
	call->is_unwanted = !call->relay->take_head(call->relay->context, (unsigned)status, text);
	free(text);
	return call->is_unwanted ? 0 : size_bytes;
}

static size_t take_body(const char *bytes, size_t one, size_t size_bytes, void *context)
{
	struct call *call = context;

	(void)one;
	if (!call->is_delivering)
		return ctl_api_add_refusal(call->response, bytes, size_bytes);
	call->is_unwanted = !call->relay->take_body(call->relay->context, bytes, size_bytes);
	return call->is_unwanted ? 0 : size_bytes;
}

static void begin_transfer(void *context, CURL *handle, struct quorate_response *response)
{
	struct call *call = context;

	call->handle = handle;
	call->response = response;
	call->transfer.is_paused = false;
	SET(TCP_KEEPALIVE, 1L);
	SET(BUFFERSIZE, BUFFER_BYTES);
	SET(HEADERFUNCTION, take_line);
	SET(HEADERDATA, call);
	SET(WRITEFUNCTION, take_body);
	SET(WRITEDATA, call);
	if (call->relay->text == NULL && call->relay->fd >= 0) {
		SET(UPLOAD, 1L);
		SET(UPLOAD_BUFFERSIZE, BUFFER_BYTES);
		SET(INFILESIZE_LARGE, (curl_off_t)call->size_bytes);
		SET(READFUNCTION, give);
		SET(READDATA, call);
	}
}

/* Rewind the body for the next daemon. The library stops if the call is spent or unsafe. */
static CURLcode end_transfer(void *context, CURLcode code)
{
	struct call *call = context;

	if (call->read_error != 0 ||
	    (call->has_read && !call->is_delivering &&
	     (call->start < 0 || lseek(call->relay->fd, call->start, SEEK_SET) < 0)))
		call->is_spent = true;
	call->request.is_unsafe = call->is_spent || code == CURLE_OPERATION_TIMEDOUT ||
				  !dp_call_is_idempotent(call->relay->method);
	return code;
}

/* ---- the call ---- */

static struct dp_daemons_result send_call(struct call *call, const struct ctl_api *api,
					  qr_ns timeout)
{
	struct dp_daemons_result best = {.verdict = DP_DAEMONS_ABSENT};
	size_t count = json_array_size(api->addresses);

	for (uint32_t i = 0; i < count && best.verdict != DP_DAEMONS_DECIDED && !call->is_spent;
	     i++) {
		const struct dp_request probe = {
			.method = "GET",
			.path = &(struct dp_bytes){.data = (char *)"/livez"},
			.until_ns = ctl_clock_now() + ALIVE_TIMEOUT,
			.is_anonymous = true};
		struct dp_daemons_result result = {0};
		bool is_last = i + 1 == count;

		if (!is_last)
			result = dp_daemons_run_at(api->daemons, &probe, i);
		if (is_last || result.response.status != 0) {
			dp_response_fini(&result.response);
			call->request.until_ns =
				timeout != 0 ? ctl_clock_now() + timeout + VERDICT : UINT64_MAX;
			result = dp_daemons_run_at(api->daemons, &call->request, i);
		}
		if (call->is_spent) /* earlier refusals no longer describe the call's fate */
			best.verdict = DP_DAEMONS_ABSENT;
		dp_daemons_keep(&best, &result);
	}
	return best;
}

static void complain(const struct ctl_api *api, const struct call *call,
		     const struct dp_daemons_result *result)
{
	static const struct ctl_api_request plain_get;
	const char *cause = dp_curl.easy_strerror(result->code);
	json_t *answer = NULL;

	if (call->read_error != 0) {
		ctl_complain("the body cannot be read (%s): give a file or a pipe",
			     strerrordesc_np(call->read_error));
	} else if (call->is_delivering) {
		ctl_complain("the answer broke off (%s), so the output is incomplete: 'quorate "
			     "service top' says whether the instance failed",
			     cause);
	} else if (result->verdict == DP_DAEMONS_DECIDED && result->was_sent &&
		   result->response.status == 0) {
		ctl_complain(
			"the daemon gave no answer (%s), and an instance may have acted on the "
			"call: find out before you repeat it",
			cause);
	} else if (ctl_api_conclude(api, &plain_get, result, false, &answer) == CTL_EXIT_OK) {
		ctl_complain("the server is not a control daemon: check --api, and any proxy in "
			     "between");
	}
	json_decref(answer);
}

/* To free. `idle` holds the last line. */
static const char **headers_of(const struct ctl_api_relay *relay, qr_ns timeout, char idle[64])
{
	size_t count = json_array_size(relay->headers);
	const char **headers = ctl_heap_take(count + 2, sizeof(*headers));

	for (size_t i = 0; i < count; i++)
		headers[i] = json_string_value(json_array_get(relay->headers, i));
	(void)snprintf(idle, 64, "Quorate-Idle-Timeout-Ms: %" PRIu64, timeout / QR_MS);
	headers[count] = timeout != 0 ? idle : NULL;
	return headers;
}

enum ctl_exit ctl_api_relay(struct ctl_options *options, const struct ctl_api_relay *relay)
{
	enum ctl_exit outcome = ctl_api_open(options);
	struct call call = {.relay = relay, .start = -1, .size_bytes = -1};
	struct dp_daemons_result result;
	char idle[64];
	struct stat file;

	if (outcome != CTL_EXIT_OK)
		return outcome;
	/* Files of /proc have content, but no size. */
	if (fstat(relay->fd, &file) == 0 && S_ISREG(file.st_mode) && file.st_size > 0) {
		call.start = lseek(relay->fd, 0, SEEK_CUR);
		call.size_bytes = file.st_size - call.start;
	}
	call.transfer = (struct ctl_api_transfer){
		.begin = begin_transfer, .end = end_transfer, .context = &call, .fd = relay->fd};
	call.request = (struct dp_request){
		.method = relay->method,
		.path = &(struct dp_bytes){.data = (char *)relay->path},
		.headers = headers_of(relay, options->timeout, idle),
		.body = relay->text,
		.body_bytes = relay->text != NULL ? strlen(relay->text) : 0,
		.is_call = true,
		.call_timeout_ns = options->timeout,
		.is_unsafe = !dp_call_is_idempotent(relay->method),
		.is_stopped = &call.is_spent,
		.context = &call.transfer,
	};
	result = send_call(&call, options->daemons, options->timeout);
	outcome = call.is_delivering && result.error == QR_OK ? CTL_EXIT_OK : CTL_EXIT_FAILED;
	if (outcome != CTL_EXIT_OK && !call.is_unwanted && !ctl_interrupt_is_wanted())
		complain(options->daemons, &call, &result);
	dp_response_fini(&result.response);
	free((void *)call.request.headers);
	return outcome;
}

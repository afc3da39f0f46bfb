/*
 * One exchange by libcurl. Owns the idle handles, each with its connections.
 */
#include "dataplane/client/http/daemons.h"

#include "consensus/base/verify_result.h"

#define RESPONSE_MAX ((size_t)64 << 20)
#define RETRY_AFTER_MAX_S 3600

static CURL *take_handle(struct dp_daemons *daemons)
{
	CURL *handle = NULL;

	(void)pthread_mutex_lock(&daemons->lock);
	if (daemons->idle_count > 0)
		handle = daemons->idle[--daemons->idle_count];
	(void)pthread_mutex_unlock(&daemons->lock);
	return handle != NULL ? handle : dp_curl.easy_init();
}

static void give_handle_back(struct dp_daemons *daemons, CURL *handle)
{
	bool is_kept;

	dp_curl.easy_reset(handle);
	(void)pthread_mutex_lock(&daemons->lock);
	is_kept = daemons->idle_count < DP_DAEMONS_IDLE_MAX;
	if (is_kept)
		daemons->idle[daemons->idle_count++] = handle;
	(void)pthread_mutex_unlock(&daemons->lock);
	if (!is_kept)
		dp_curl.easy_cleanup(handle);
}

static size_t response_max(const struct dp_request *request)
{
	return request->response_max_bytes != 0 ? request->response_max_bytes : RESPONSE_MAX;
}

static size_t take_line(const char *line, size_t one, size_t size_bytes, void *response)
{
	(void)one; /* it is 1 */
	return dp_response_add_line(response, line, size_bytes) ? size_bytes : 0;
}

/* A daemon's refusal has room, however little the caller expects of an instance. */
static size_t take_body(const char *bytes, size_t one, size_t size_bytes, void *context)
{
	struct dp_attempt *attempt = context;
	struct dp_bytes *body = &attempt->result.response.body;
	size_t total = body->size_bytes + size_bytes;

	(void)one;
	if (total > response_max(attempt->request) &&
	    (total > RESPONSE_MAX || dp_response_is_of_instance(&attempt->result.response)))
		return 0;
	return dp_bytes_add(body, bytes, size_bytes) ? size_bytes : 0;
}

/* libcurl sends a request again if a reused connection dies before the answer, whatever it is. */
/* NOLINTNEXTLINE(readability-non-const-parameter): libcurl gives the type */
static int allow_once(void *context, char *peer, char *own, int peer_port, int own_port)
{
	struct dp_attempt *attempt = context;
	bool is_repetition = attempt->result.was_sent && attempt->request->is_unsafe;

	(void)peer;
	(void)own;
	(void)peer_port;
	(void)own_port;
	attempt->result.was_sent = true;
	return is_repetition ? CURL_PREREQFUNC_ABORT : CURL_PREREQFUNC_OK;
}

static bool add_header(struct curl_slist **headers, const char *line)
{
	struct curl_slist *longer = line != NULL ? dp_curl.slist_append(*headers, line) : NULL;

	if (longer != NULL)
		*headers = longer;
	return longer != NULL;
}

static bool make_headers(const struct dp_daemons *daemons, const struct dp_attempt *attempt,
			 struct curl_slist **headers)
{
	bool is_made = add_header(headers, "Expect:");

	for (const char *const *line = attempt->request->headers; line != NULL && *line != NULL;
	     line++)
		is_made = is_made && add_header(headers, *line);
	if (attempt->authorization.size_bytes != 0 || attempt->authorization.is_short) {
		is_made = is_made && !attempt->authorization.is_short &&
			  add_header(headers, attempt->authorization.data);
	}
	if (daemons->cluster != NULL) {
		struct dp_bytes line = {0};

		dp_bytes_add_text(&line, "Quorate-Cluster: ");
		dp_bytes_add_text(&line, daemons->cluster);
		is_made = is_made && !line.is_short && add_header(headers, line.data);
		dp_bytes_fini(&line);
	}
	return is_made;
}

static bool prepare(CURL *handle, struct dp_attempt *attempt)
{
	const struct dp_request *request = attempt->request;
	qr_ns now_ns = dp_time_now();
	qr_ns left_ns = attempt->until_ns > now_ns ? attempt->until_ns - now_ns : 0;
	long timeout_ms = attempt->until_ns == UINT64_MAX ? 0 : (long)(left_ns / QR_MS + 1);
	struct dp_bytes url = {0};
	bool is_set;

	dp_bytes_add_text(&url, attempt->place.url);
	dp_bytes_add_text(&url, request->path->data);
	is_set = !url.is_short && DP_CURL_SET(handle, URL, url.data);
	dp_bytes_fini(&url);
	if (request->body != NULL) {
		is_set =
			is_set &&
			DP_CURL_SET(handle, POSTFIELDSIZE_LARGE, (curl_off_t)request->body_bytes) &&
			DP_CURL_SET(handle, POSTFIELDS, request->body);
	}
	/* libcurl before 7.80 lacks this callback, but repeats no request on a new connection. */
	if (!DP_CURL_SET(handle, PREREQDATA, attempt) ||
	    !DP_CURL_SET(handle, PREREQFUNCTION, allow_once))
		is_set = is_set && DP_CURL_SET(handle, FRESH_CONNECT, (long)request->is_unsafe);
	if (strcmp(request->method, "HEAD") == 0)
		is_set = is_set && DP_CURL_SET(handle, NOBODY, 1L);
	return is_set && DP_CURL_SET(handle, CUSTOMREQUEST, request->method) &&
	       DP_CURL_SET(handle, PATH_AS_IS, 1L) &&
	       dp_daemon_prepare(handle, &attempt->place, attempt->credentials.ca) &&
	       DP_CURL_SET(handle, TIMEOUT_MS, timeout_ms) &&
	       DP_CURL_SET(handle, HEADERFUNCTION, take_line) &&
	       DP_CURL_SET(handle, HEADERDATA, &attempt->result.response) &&
	       DP_CURL_SET(handle, WRITEFUNCTION, take_body) &&
	       DP_CURL_SET(handle, WRITEDATA, attempt);
}

static enum qr_error explain(struct dp_attempt *attempt, CURLcode code)
{
	const struct quorate_response *response = &attempt->result.response;
	const char *cause = code == CURLE_ABORTED_BY_CALLBACK ? "the connection was closed"
							      : dp_curl.easy_strerror(code);
	enum qr_error error = code == CURLE_OPERATION_TIMEDOUT ? QR_TIMED_OUT : QR_IO;
	const char *date_problem = qr_verify_result_date_problem(attempt->result.verify_result);

	if (code == CURLE_OUT_OF_MEMORY || response->head.is_short || response->body.is_short) {
		return dp_reason_give(&attempt->result.reason, QR_NO_MEMORY,
				      "no memory for the exchange");
	}
	if (code == CURLE_WRITE_ERROR) {
		return dp_reason_give(&attempt->result.reason, QR_TOO_LARGE,
				      "the response has more than %zu bytes: raise "
				      "response_max_bytes, or ask for less",
				      response_max(attempt->request));
	}
	if (code == CURLE_PEER_FAILED_VERIFICATION && date_problem != NULL) {
		return dp_reason_give(&attempt->result.reason, QR_CONFIG,
				      "the library sent no request to %s: %s",
				      attempt->daemon->address, date_problem);
	}
	if (code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE ||
	    code == CURLE_SSL_CONNECT_ERROR || code == CURLE_URL_MALFORMAT) {
		return dp_reason_give(
			&attempt->result.reason,
			code == CURLE_SSL_CONNECT_ERROR ? QR_IO : QR_CONFIG,
			"the library sent no request to %s: %s; check the settings api and ca",
			attempt->daemon->address, cause);
	}
	if (dp_response_is_of_instance(response)) {
		return dp_reason_give(&attempt->result.reason, error,
				      "the instance took the call, and its answer broke off (%s): "
				      "'quorate service top' says whether it failed",
				      cause);
	}
	if (attempt->result.was_sent && attempt->request->is_unsafe) {
		return dp_reason_give(&attempt->result.reason, error,
				      "the call through %s broke off (%s): the instance may have "
				      "acted on it, so find out before you repeat it",
				      attempt->daemon->address, cause);
	}
	return dp_reason_give(&attempt->result.reason, error,
			      "no control daemon answers; at %s: %s. Start one, or name one in the "
			      "setting api",
			      attempt->daemon->address, cause);
}

enum qr_error dp_daemons_send(struct dp_daemons *daemons, struct dp_attempt *attempt)
{
	struct dp_daemons_result *result = &attempt->result;
	CURL *handle = take_handle(daemons);
	struct curl_slist *headers = NULL;
	struct curl_slist *connect_to =
		qr_ip_is_none(attempt->ip) ? NULL : dp_daemon_connect_to(attempt->ip);
	CURLcode code = CURLE_OUT_OF_MEMORY;
	long sent_bytes = 0;
	curl_off_t retry_after_s = 0;
	long status = 0;

	if (handle != NULL && make_headers(daemons, attempt, &headers) &&
	    DP_CURL_SET(handle, HTTPHEADER, headers) &&
	    DP_CURL_SET(handle, CONNECT_TO, connect_to) && prepare(handle, attempt)) {
		code = daemons->cli != NULL
			       ? daemons->cli->perform(handle, attempt->request, &result->response)
			       : dp_curl.easy_perform(handle);
		/* It counts a first copy too, which libcurl sent on a connection that then died. */
		(void)dp_curl.easy_getinfo(handle, CURLINFO_REQUEST_SIZE, &sent_bytes);
		(void)dp_curl.easy_getinfo(handle, CURLINFO_RESPONSE_CODE, &status);
		(void)dp_curl.easy_getinfo(handle, CURLINFO_SSL_VERIFYRESULT,
					   &result->verify_result);
		(void)dp_curl.easy_getinfo(handle, CURLINFO_RETRY_AFTER, &retry_after_s);
	}
	if (handle != NULL)
		give_handle_back(daemons, handle);
	for (struct curl_slist *line = headers; line != NULL; line = line->next)
		explicit_bzero(line->data, strlen(line->data));
	dp_curl.slist_free_all(headers);
	dp_curl.slist_free_all(connect_to);
	result->code = code;
	result->was_sent = sent_bytes != 0;
	result->response.status = code == CURLE_OK ? (int)status : 0;
	/* Curl 7.88 turns a Retry-After date in the past into a negative pause. */
	if (retry_after_s < 0)
		retry_after_s = 0;
	result->retry_after_ns =
		(qr_ns)(retry_after_s < RETRY_AFTER_MAX_S ? retry_after_s : RETRY_AFTER_MAX_S) *
		1000 * QR_MS;
	return code == CURLE_OK ? QR_OK : explain(attempt, code);
}

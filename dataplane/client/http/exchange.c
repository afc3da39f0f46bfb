/* The options, the callbacks and the verdict of every HTTP exchange. Owns no state. */
#include "dataplane/client/http/exchange.h"

#include "consensus/base/address.h"
#include "consensus/base/assert.h"
#include "consensus/base/verify_result.h"
#include "dataplane/client/internal/call.h"
#include "dataplane/host/clock.h"

#include <inttypes.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#define RESPONSE_MAX ((size_t)64 << 20)
#define RETRY_AFTER_MAX_S 3600
#define CONNECT_MS 1000L
#define PEM_START "-----BEGIN "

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
	struct dp_exchange *exchange = context;
	struct dp_bytes *body = &exchange->result->response.body;
	size_t total = body->size_bytes + size_bytes;
	bool is_refusal = exchange->request->is_call &&
			  !dp_response_is_of_instance(&exchange->result->response);

	(void)one;
	if (total > response_max(exchange->request) && (total > RESPONSE_MAX || !is_refusal))
		return 0;
	return dp_bytes_add(body, bytes, size_bytes) ? size_bytes : 0;
}

/* libcurl sends a request again if a reused connection dies before the answer, whatever it is. */
/* NOLINTNEXTLINE(readability-non-const-parameter): libcurl gives the type */
static int allow_once(void *context, char *peer, char *own, int peer_port, int own_port)
{
	struct dp_exchange *exchange = context;
	bool is_repetition = exchange->result->was_sent && exchange->request->is_unsafe;

	(void)peer;
	(void)own;
	(void)peer_port;
	(void)own_port;
	exchange->result->was_sent = true;
	return is_repetition ? CURL_PREREQFUNC_ABORT : CURL_PREREQFUNC_OK;
}

/* A program that the process runs must not inherit a connection: a Unix socket is a credential. */
static curl_socket_t open_socket(void *context, curlsocktype purpose, struct curl_sockaddr *address)
{
	(void)context;
	(void)purpose;
	return socket(address->family, address->socktype | SOCK_CLOEXEC, address->protocol);
}

void dp_exchange_add_header(struct dp_exchange *exchange, const char *start, const char *value)
{
	struct dp_bytes line = {0};
	struct curl_slist *longer;

	if (value == NULL)
		return;
	dp_bytes_add_text(&line, start);
	dp_bytes_add_text(&line, value);
	longer = line.is_short ? NULL : dp_curl.slist_append(exchange->headers, line.data);
	dp_bytes_fini(&line);
	exchange->is_short |= longer == NULL;
	if (longer != NULL)
		exchange->headers = longer;
}

bool dp_http_is_inline_ca(const char *ca)
{
	return strncmp(ca, PEM_START, strlen(PEM_START)) == 0;
}

/* libcurl with GnuTLS, or before 7.77, reads authorities only from a file. */
static bool set_ca_in_memory(struct dp_exchange *exchange, const struct dp_bytes *pem)
{
	int fd = memfd_create("authorities", MFD_CLOEXEC);
	char path[32];

	QR_ASSERT(exchange->authorities == NULL);
	exchange->authorities = fd >= 0 ? fdopen(fd, "w") : NULL;
	if (exchange->authorities == NULL) {
		if (fd >= 0)
			(void)close(fd);
		return false;
	}
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	return fputs(pem->data, exchange->authorities) >= 0 && fflush(exchange->authorities) == 0 &&
	       DP_CURL_SET(exchange->handle, CAINFO, path);
}

static bool set_ca(struct dp_exchange *exchange, const char *ca)
{
	struct dp_bytes pem = {0};
	struct curl_blob blob;
	bool is_set;

	if (!dp_http_is_inline_ca(ca))
		return DP_CURL_SET(exchange->handle, CAINFO, ca);
	for (const char *end; (end = strstr(ca, "\\n")) != NULL; ca = end + strlen("\\n")) {
		(void)dp_bytes_add(&pem, ca, (size_t)(end - ca));
		dp_bytes_add_text(&pem, "\n");
	}
	dp_bytes_add_text(&pem, ca);
	blob = (struct curl_blob){pem.data, pem.size_bytes, CURL_BLOB_COPY};
	is_set = !pem.is_short && DP_CURL_SET(exchange->handle, CAINFO, NULL) &&
		 (DP_CURL_SET(exchange->handle, CAINFO_BLOB, &blob) ||
		  set_ca_in_memory(exchange, &pem));
	dp_bytes_fini(&pem);
	return is_set;
}

static bool set_target(struct dp_exchange *exchange, const struct dp_http_target *target)
{
	const struct dp_bytes *path = exchange->request->path;
	CURL *handle = exchange->handle;
	long connect_ms = target->connect_ns != 0 ? (long)(target->connect_ns / QR_MS) : CONNECT_MS;
	struct dp_bytes url = {0};
	bool is_set;

	dp_bytes_add_text(&url, target->url);
	dp_bytes_add_text(&url, path != NULL ? path->data : "");
	is_set = !url.is_short && DP_CURL_SET(handle, URL, url.data);
	dp_bytes_fini(&url);
	exchange->has_ca = target->ca != NULL;
	/* Some builds of libcurl lack these three options. */
	if (target->ca != NULL)
		(void)DP_CURL_SET(handle, CAPATH, NULL);
	(void)DP_CURL_SET(handle, CA_CACHE_TIMEOUT, 0L); /* else a new file counts after a day */
	(void)DP_CURL_SET(handle, PROTOCOLS_STR, "http,https");
	return is_set && (target->ca == NULL || set_ca(exchange, target->ca)) &&
	       DP_CURL_SET(handle, PATH_AS_IS, (long)(path != NULL)) &&
	       DP_CURL_SET(handle, UNIX_SOCKET_PATH, target->socket_path) &&
	       DP_CURL_SET(handle, PROXY, "") && DP_CURL_SET(handle, NOSIGNAL, 1L) &&
	       DP_CURL_SET(handle, OPENSOCKETFUNCTION, open_socket) &&
	       DP_CURL_SET(handle, CONNECTTIMEOUT_MS, connect_ms);
}

static void add_headers(struct dp_exchange *exchange)
{
	const struct dp_request *request = exchange->request;
	char timeout_ms[24];

	/* A header without a value only removes libcurl's default. */
	dp_exchange_add_header(exchange, "Expect:", "");
	for (const char *const *line = request->headers; line != NULL && *line != NULL; line++)
		dp_exchange_add_header(exchange, "", *line);
	if (request->is_call) {
		dp_exchange_add_header(exchange, "Content-Type:", "");
	} else { /* Web application firewalls refuse requests without it. */
		dp_exchange_add_header(exchange, "User-Agent: quorate/", QUORATE_VERSION);
	}
	if (request->call_timeout_ns != 0) {
		(void)snprintf(timeout_ms, sizeof(timeout_ms), "%" PRIu64,
			       request->call_timeout_ns / QR_MS);
		dp_exchange_add_header(exchange, DP_CALL_DEADLINE ": ", timeout_ms);
	}
}

bool dp_exchange_begin(struct dp_exchange *exchange, const struct dp_http_target *target,
		       qr_ns until_ns)
{
	const struct dp_request *request = exchange->request;
	long timeout_ms = until_ns == UINT64_MAX ? 0 : (long)(dp_time_left(until_ns) / QR_MS + 1);
	CURL *handle = exchange->handle;
	bool is_set = true;

	add_headers(exchange);
	if (handle == NULL || exchange->is_short || !set_target(exchange, target))
		return false;
	if (request->body != NULL) {
		is_set =
			DP_CURL_SET(handle, POSTFIELDSIZE_LARGE, (curl_off_t)request->body_bytes) &&
			DP_CURL_SET(handle, POSTFIELDS, request->body);
	}
	/* libcurl before 7.80 lacks this callback, but repeats no request on a new connection. */
	if (!DP_CURL_SET(handle, PREREQDATA, exchange) ||
	    !DP_CURL_SET(handle, PREREQFUNCTION, allow_once))
		is_set = is_set && DP_CURL_SET(handle, FRESH_CONNECT, (long)request->is_unsafe);
	if (strcmp(request->method, "HEAD") == 0)
		is_set = is_set && DP_CURL_SET(handle, NOBODY, 1L);
	return is_set && DP_CURL_SET(handle, CUSTOMREQUEST, request->method) &&
	       DP_CURL_SET(handle, HTTPHEADER, exchange->headers) &&
	       DP_CURL_SET(handle, TIMEOUT_MS, timeout_ms) &&
	       DP_CURL_SET(handle, HEADERFUNCTION, take_line) &&
	       DP_CURL_SET(handle, HEADERDATA, &exchange->result->response) &&
	       DP_CURL_SET(handle, WRITEFUNCTION, take_body) &&
	       DP_CURL_SET(handle, WRITEDATA, exchange);
}

bool dp_exchange_connect_to(struct dp_exchange *exchange, struct qr_ip ip)
{
	char address[INET6_ADDRSTRLEN];
	char rule[sizeof(address) + sizeof("::[]:")];

	(void)snprintf(rule, sizeof(rule),
		       qr_ip_is_v4(ip) ? "::%s:" : "::[%s]:", qr_ip_print(ip, address));
	dp_curl.slist_free_all(exchange->connect_to);
	exchange->connect_to = dp_curl.slist_append(NULL, rule);
	return exchange->connect_to != NULL &&
	       DP_CURL_SET(exchange->handle, CONNECT_TO, exchange->connect_to);
}

static enum qr_error explain(struct dp_exchange *exchange, CURLcode code)
{
	const struct quorate_response *response = &exchange->result->response;
	struct dp_reason *reason = &exchange->result->reason;
	const char *cause = code == CURLE_ABORTED_BY_CALLBACK ? "the connection was closed"
							      : dp_curl.easy_strerror(code);
	enum qr_error error = code == CURLE_OPERATION_TIMEDOUT ? QR_TIMED_OUT : QR_IO;
	const char *date_problem = qr_verify_result_date_problem(exchange->result->verify_result);

	if (code == CURLE_OUT_OF_MEMORY || response->head.is_short || response->body.is_short) {
		return dp_reason_give(reason, QR_NO_MEMORY, "no memory for the exchange");
	}
	if (code == CURLE_WRITE_ERROR) {
		return dp_reason_give(reason, QR_TOO_LARGE,
				      "the response has more than %zu bytes: raise "
				      "response_max_bytes, or ask for less",
				      response_max(exchange->request));
	}
	if (code == CURLE_PEER_FAILED_VERIFICATION && date_problem != NULL) {
		return dp_reason_give(reason, QR_CONFIG, "the library sent no request to %s: %s",
				      exchange->name, date_problem);
	}
	if (exchange->result->is_untrusted || code == CURLE_SSL_CONNECT_ERROR ||
	    code == CURLE_URL_MALFORMAT) {
		return dp_reason_give(
			reason, code == CURLE_SSL_CONNECT_ERROR ? QR_IO : QR_CONFIG,
			"the library sent no request to %s: %s; check the settings api and ca%s",
			exchange->name, cause,
			code == CURLE_PEER_FAILED_VERIFICATION
				? ", and renew ca after five rotations of the cluster's key"
				: "");
	}
	if (dp_response_is_of_instance(response)) {
		return dp_reason_give(reason, error,
				      "the instance took the call, and its answer broke off (%s): "
				      "'quorate service top' says whether it failed",
				      cause);
	}
	if (exchange->result->was_sent && exchange->request->is_unsafe) {
		return dp_reason_give(reason, error,
				      "the call through %s broke off (%s): the instance may have "
				      "acted on it, so find out before you repeat it",
				      exchange->name, cause);
	}
	if ((code == CURLE_GOT_NOTHING || code == CURLE_RECV_ERROR) &&
	    strncmp(exchange->name, "http:", strlen("http:")) == 0) {
		return dp_reason_give(
			reason, error,
			"no control daemon answers; %s closed the connection. If it uses "
			"TLS, write https:// in the setting api",
			exchange->name);
	}
	return dp_reason_give(reason, error,
			      "no control daemon answers; at %s: %s. Start one, or name one in the "
			      "setting api",
			      exchange->name, cause);
}

enum qr_error dp_exchange_end(struct dp_exchange *exchange, CURLcode code)
{
	struct dp_daemons_result *result = exchange->result;
	CURL *handle = exchange->handle;
	curl_off_t retry_after_s = 0;
	long sent_bytes = 0;
	long status = 0;

	if (handle != NULL) {
		/* It counts a first copy too, which libcurl sent on a connection that then died. */
		(void)dp_curl.easy_getinfo(handle, CURLINFO_REQUEST_SIZE, &sent_bytes);
		(void)dp_curl.easy_getinfo(handle, CURLINFO_RESPONSE_CODE, &status);
		(void)dp_curl.easy_getinfo(handle, CURLINFO_SSL_VERIFYRESULT,
					   &result->verify_result);
		(void)dp_curl.easy_getinfo(handle, CURLINFO_RETRY_AFTER, &retry_after_s);
	}
	if (code == CURLE_SSL_CACERT_BADFILE && !exchange->has_ca)
		code = CURLE_PEER_FAILED_VERIFICATION; /* the system has no authorities */
	result->code = code;
	result->was_sent = sent_bytes != 0;
	result->is_untrusted =
		code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE;
	result->response.status = code == CURLE_OK ? (int)status : 0;
	/* Curl 7.88 turns a Retry-After date in the past into a negative pause. */
	result->retry_after_ns =
		retry_after_s > 0
			? qr_earlier((uint64_t)retry_after_s, RETRY_AFTER_MAX_S) * QR_SECOND
			: 0;
	return code == CURLE_OK ? QR_OK : explain(exchange, code);
}

void dp_exchange_fini(struct dp_exchange *exchange)
{
	for (struct curl_slist *line = exchange->headers; line != NULL; line = line->next)
		explicit_bzero(line->data, strlen(line->data));
	dp_curl.slist_free_all(exchange->headers);
	if (exchange->authorities != NULL)
		(void)fclose(exchange->authorities);
	dp_curl.slist_free_all(exchange->connect_to);
}

struct dp_daemons_result dp_http_ask(const struct dp_http_target *target,
				     const struct dp_request *request)
{
	struct dp_daemons_result result = {.error = QR_UNSUPPORTED, .code = CURLE_FAILED_INIT};
	struct dp_exchange exchange = {.request = request, .result = &result, .name = target->url};
	CURLcode code = CURLE_OUT_OF_MEMORY;

	if (!dp_loaded_curl())
		return result;
	exchange.handle = dp_curl.easy_init();
	if (dp_exchange_begin(&exchange, target, request->until_ns))
		code = dp_curl.easy_perform(exchange.handle);
	result.error = dp_exchange_end(&exchange, code);
	dp_curl.easy_cleanup(exchange.handle);
	dp_exchange_fini(&exchange);
	return result;
}

/*
 * Owns one request and its libcurl handles. A host name may stand for several daemons.
 * libcurl would stay with the first one that accepts a connection, so the request resolves the name
 * itself, and tries each address in turn. The certificate must still match the name.
 */
#include "dataplane/client/auth/ticket_request.h"

#include "consensus/base/verify_result.h"
#include "dataplane/client/auth/daemon_address.h"
#include "dataplane/keys/keys.h"

#include <stdlib.h>

#define WHOLE_MS 6000L /* a daemon may have to ask an external issuer for its keys */
#define ANSWER_MAX 2048
#define LOGS_MAX 1024

struct dp_ticket_request {
	CURLM *multi;
	CURL *handle;
	struct curl_slist *headers;
	char address[DP_DAEMON_URL_BYTES];
	struct dp_hostname host; /* zeroed unless `address` has a name to resolve */
	uint32_t first; /* random, so that a daemon with bad passes is not asked for ever */
	uint32_t tried;
	bool has_silent_daemon;
	struct curl_slist *connect_to;
	size_t answer_bytes;
	char answer[ANSWER_MAX + 1];
};

void dp_ticket_request_detail(const char *document, char *ret_text, size_t size_bytes)
{
	const char *at = strstr(document, "\"detail\"");
	size_t length = 0;

	if (at != NULL) {
		at += strlen("\"detail\"");
		at += strspn(at, ": \t\r\n");
		at = *at == '"' ? at + 1 : NULL;
	}
	for (; at != NULL && *at != '\0' && *at != '"' && length + 1 < size_bytes; at++) {
		at += at[0] == '\\' && (at[1] == '"' || at[1] == '\\' || at[1] == '/');
		ret_text[length++] = (char)(*at >= ' ' && *at <= '~' ? *at : '?');
	}
	ret_text[length] = '\0';
}

/** What is too long for a pass explains a refusal, and its beginning does for that. */
static size_t take(const char *bytes, size_t one, size_t size_bytes, void *context)
{
	struct dp_ticket_request *request = context;
	size_t room = ANSWER_MAX - request->answer_bytes;
	size_t taken = size_bytes < room ? size_bytes : room;

	(void)one; /* it is 1 */
	memcpy(request->answer + request->answer_bytes, bytes, taken);
	request->answer_bytes += taken;
	return size_bytes;
}

static bool set_credentials(CURL *handle, const struct dp_credentials *credentials)
{
	if (credentials->token != NULL) {
		return DP_CURL_SET(handle, HTTPAUTH, CURLAUTH_BEARER) &&
		       DP_CURL_SET(handle, XOAUTH2_BEARER, credentials->token);
	}
	return credentials->client_secret == NULL ||
	       (DP_CURL_SET(handle, HTTPAUTH, CURLAUTH_BASIC) &&
		DP_CURL_SET(handle, USERNAME, credentials->client_id) &&
		DP_CURL_SET(handle, PASSWORD, credentials->client_secret));
}

static bool set_request(struct dp_ticket_request *request, const struct dp_daemon_address *place,
			const char *cluster, const char *logs)
{
	char text[sizeof(place->url) + LOGS_MAX + 32];
	CURL *handle = request->handle;

	request->headers = dp_curl.slist_append(NULL, "Content-Type: application/json");
	(void)snprintf(text, sizeof(text), "Quorate-Cluster: %s", cluster);
	if (request->headers == NULL || (strpbrk(cluster, "\r\n") == NULL &&
					 dp_curl.slist_append(request->headers, text) == NULL))
		return false;
	(void)snprintf(text, sizeof(text), "%s/v1/tickets%s%s", place->url,
		       logs != NULL ? "?logs=" : "", logs != NULL ? logs : "");
	return DP_CURL_SET(handle, URL, text) && DP_CURL_SET(handle, POSTFIELDS, "") &&
	       DP_CURL_SET(handle, HTTPHEADER, request->headers) &&
	       DP_CURL_SET(handle, TIMEOUT_MS, WHOLE_MS) &&
	       DP_CURL_SET(handle, USERAGENT, "libquorate/" QUORATE_VERSION) &&
	       DP_CURL_SET(handle, WRITEFUNCTION, take) && DP_CURL_SET(handle, WRITEDATA, request);
}

enum qr_error dp_ticket_request_create(const char *address, const char *cluster,
				       const struct dp_credentials *credentials,
				       struct dp_ticket_request **ret_request,
				       struct dp_reason *ret_reason)
{
	const char *logs = credentials->logs;
	struct dp_daemon_address place = {0};
	struct dp_ticket_request *request;
	enum qr_error error = dp_daemon_parse_secure(address, credentials, &place, ret_reason);

	if (error != QR_OK)
		return error;
	if (logs != NULL &&
	    (strlen(logs) > LOGS_MAX || logs[strspn(logs, DP_ALPHANUMERIC "._-*,")])) {
		return dp_reason_give(ret_reason, QR_CONFIG,
				      "logs: expected names with commas between, %u bytes at most",
				      LOGS_MAX);
	}
	if (!dp_loaded_curl()) {
		return dp_reason_give(
			ret_reason, QR_UNSUPPORTED,
			"a ticket is fetched with libcurl, and libcurl.so.4 cannot be "
			"loaded: install it (Debian: libcurl4)");
	}
	request = calloc(1, sizeof(*request));
	if (request != NULL) {
		(void)snprintf(request->address, sizeof(request->address), "%s",
			       place.socket_path != NULL ? place.socket_path : place.url);
		request->multi = dp_curl.multi_init();
		request->handle = dp_curl.easy_init();
	}
	if (request == NULL || request->multi == NULL || request->handle == NULL ||
	    !set_request(request, &place, cluster, logs) ||
	    !dp_daemon_prepare(request->handle, &place, credentials->ca) ||
	    !set_credentials(request->handle, credentials) ||
	    (!dp_daemon_hostname(&place, &request->host) &&
	     dp_curl.multi_add_handle(request->multi, request->handle) != CURLM_OK)) {
		dp_ticket_request_destroy(request);
		return dp_reason_give(ret_reason, QR_NO_MEMORY, "no memory to ask for a ticket");
	}
	if (request->host.error == QR_AGAIN) {
		dp_keys_random(&request->first, sizeof(request->first));
		dp_hostname_resolve(&request->host);
	}
	*ret_request = request;
	return QR_OK;
}

static enum qr_error judge_failure(const struct dp_ticket_request *request, CURLcode code,
				   struct dp_reason *ret_reason)
{
	bool is_of_tls = code == CURLE_PEER_FAILED_VERIFICATION ||
			 code == CURLE_SSL_CACERT_BADFILE || code == CURLE_SSL_CONNECT_ERROR;
	const char *date_problem;
	long verify_result = 0;

	(void)dp_curl.easy_getinfo(request->handle, CURLINFO_SSL_VERIFYRESULT, &verify_result);
	date_problem = qr_verify_result_date_problem(verify_result);
	if (code == CURLE_PEER_FAILED_VERIFICATION && date_problem != NULL) {
		return dp_reason_give(ret_reason, QR_CONFIG, "no ticket from %s: %s",
				      request->address, date_problem);
	}
	/* A handshake also breaks off when the daemon stops, or is down behind a forwarded port. */
	if (is_of_tls || code == CURLE_URL_MALFORMAT) {
		return dp_reason_give(ret_reason,
				      code == CURLE_SSL_CONNECT_ERROR ? QR_TIMED_OUT : QR_CONFIG,
				      "no ticket from %s: %s; check the settings api and ca",
				      request->address, dp_curl.easy_strerror(code));
	}
	if ((code == CURLE_GOT_NOTHING || code == CURLE_RECV_ERROR) &&
	    strncmp(request->address, "http:", strlen("http:")) == 0) {
		return dp_reason_give(
			ret_reason, QR_TIMED_OUT,
			"no control daemon issues a ticket; %s closed the connection. If it uses "
			"TLS, write https:// in the setting api",
			request->address);
	}
	return dp_reason_give(
		ret_reason, QR_TIMED_OUT,
		"no control daemon issues a ticket; at %s: %s. Start one, or name one "
		"in the setting api",
		request->address, dp_curl.easy_strerror(code));
}

/** Continue the exchange with one daemon. Errors: those of dp_ticket_request_poll. */
static enum qr_error poll_exchange(struct dp_ticket_request *request, struct seal_pass *ret_pass,
				   struct dp_reason *ret_reason)
{
	char detail[DP_REASON_BYTES];
	const CURLMsg *message;
	long status = 0;
	int count;

	if (dp_curl.multi_perform(request->multi, &count) != CURLM_OK)
		return judge_failure(request, CURLE_OUT_OF_MEMORY, ret_reason);
	message = dp_curl.multi_info_read(request->multi, &count);
	if (message == NULL)
		return QR_AGAIN;
	if (message->data.result != CURLE_OK)
		return judge_failure(request, message->data.result, ret_reason);
	(void)dp_curl.easy_getinfo(request->handle, CURLINFO_RESPONSE_CODE, &status);
	if (status / 100 == 2) {
		if (seal_pass_read(
			    (struct qr_span){(uint8_t *)request->answer, request->answer_bytes},
			    ret_pass))
			return QR_OK;
		return dp_reason_give(ret_reason, QR_CONFIG,
				      "the answer from %s is not a ticket: check the setting api",
				      request->address);
	}
	dp_ticket_request_detail(request->answer, detail, sizeof(detail));
	(void)dp_reason_give(ret_reason, QR_OK,
			     "the control daemon at %s refused to issue a ticket (%ld)%s%s",
			     request->address, status, detail[0] != '\0' ? ": " : "", detail);
	if (status == 401 || (status == 403 && strstr(request->answer, "/other-cluster\"") == NULL))
		return QR_DENIED;
	return status >= 500 || status == 408 || status == 429 ? QR_TIMED_OUT : QR_CONFIG;
}

static enum qr_error try_next_address(struct dp_ticket_request *request,
				      struct dp_reason *ret_reason)
{
	uint32_t at =
		(request->first % request->host.count + request->tried++) % request->host.count;
	CURL *handle = request->handle;

	(void)dp_curl.multi_remove_handle(request->multi, handle);
	memset(request->answer, 0, sizeof(request->answer));
	request->answer_bytes = 0;
	dp_curl.slist_free_all(request->connect_to);
	request->connect_to = dp_daemon_connect_to(request->host.addresses[at]);
	if (request->connect_to == NULL || !DP_CURL_SET(handle, CONNECT_TO, request->connect_to) ||
	    dp_curl.multi_add_handle(request->multi, handle) != CURLM_OK)
		return judge_failure(request, CURLE_OUT_OF_MEMORY, ret_reason);
	return QR_AGAIN;
}

enum qr_error dp_ticket_request_poll(struct dp_ticket_request *request, struct seal_pass *ret_pass,
				     struct dp_reason *ret_reason)
{
	enum qr_error error;

	if (dp_hostname_poll(&request->host))
		return QR_AGAIN;
	if (request->host.error != QR_OK)
		return judge_failure(request, CURLE_COULDNT_RESOLVE_HOST, ret_reason);
	if (request->tried == 0 && request->host.count != 0)
		return try_next_address(request, ret_reason);
	error = poll_exchange(request, ret_pass, ret_reason);
	if (error != QR_TIMED_OUT && error != QR_CONFIG)
		return error;
	request->has_silent_daemon |= error == QR_TIMED_OUT;
	if (request->tried < request->host.count)
		return try_next_address(request, ret_reason);
	return request->has_silent_daemon ? QR_TIMED_OUT : error;
}

void dp_ticket_request_destroy(struct dp_ticket_request *request)
{
	if (request == NULL)
		return;
	if (request->multi != NULL && request->handle != NULL)
		(void)dp_curl.multi_remove_handle(request->multi, request->handle);
	dp_curl.easy_cleanup(request->handle);
	if (request->multi != NULL)
		(void)dp_curl.multi_cleanup(request->multi);
	dp_curl.slist_free_all(request->headers);
	dp_curl.slist_free_all(request->connect_to);
	dp_hostname_fini(&request->host);
	explicit_bzero(request, sizeof(*request));
	free(request);
}

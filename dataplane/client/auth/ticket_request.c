/*
 * Owns one request and its libcurl handles. A host name may stand for several daemons.
 * libcurl would stay with the first one that accepts a connection, so the request resolves the name
 * itself, and tries each address in turn. The certificate must still match the name.
 */
#include "dataplane/client/auth/ticket_request.h"

#include "dataplane/client/http/address.h"
#include "dataplane/client/http/exchange.h"
#include "dataplane/host/clock.h"
#include "dataplane/keys/keys.h"

#include <stdlib.h>

#define WHOLE_NS (6 * QR_SECOND) /* a daemon may have to ask an external issuer for its keys */
#define LOGS_MAX 1024

static const struct dp_request post = {
	.method = "POST",
	.headers = (const char *const[]){"Content-Type: application/json", NULL},
	.body = "",
	.response_max_bytes = 1u << 20};

struct dp_ticket_request {
	CURLM *multi;
	struct dp_exchange exchange;
	struct dp_daemons_result result;
	char address[DP_DAEMON_URL_BYTES];
	struct dp_hostname host; /* zeroed unless `address` has a name to resolve */
	uint32_t first; /* random, so that a daemon with bad passes is not asked for ever */
	uint32_t tried;
	bool has_silent_daemon;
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

static bool begin(struct dp_ticket_request *request, const struct dp_daemon_address *place,
		  const char *cluster, const struct dp_credentials *credentials)
{
	char url[sizeof(place->url) + LOGS_MAX + 32];
	const struct dp_http_target target = {
		.url = url, .socket_path = place->socket_path, .ca = credentials->ca};
	const char *logs = credentials->logs;

	(void)snprintf(url, sizeof(url), "%s/v1/tickets%s%s", place->url,
		       logs != NULL ? "?logs=" : "", logs != NULL ? logs : "");
	(void)snprintf(request->address, sizeof(request->address), "%s",
		       place->socket_path != NULL ? place->socket_path : place->url);
	request->multi = dp_curl.multi_init();
	request->exchange = (struct dp_exchange){.handle = dp_curl.easy_init(),
						 .request = &post,
						 .result = &request->result,
						 .name = request->address};
	dp_exchange_add_header(&request->exchange, "Quorate-Cluster: ",
			       strpbrk(cluster, "\r\n") == NULL ? cluster : NULL);
	return request->multi != NULL &&
	       dp_exchange_begin(&request->exchange, &target, dp_time_now() + WHOLE_NS) &&
	       set_credentials(request->exchange.handle, credentials);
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
	if (request == NULL || !begin(request, &place, cluster, credentials) ||
	    (!dp_daemon_hostname(&place, &request->host) &&
	     dp_curl.multi_add_handle(request->multi, request->exchange.handle) != CURLM_OK)) {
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

/** Every failure counts as an outage, except a bad certificate or address. */
static enum qr_error end_exchange(struct dp_ticket_request *request, CURLcode code,
				  struct dp_reason *ret_reason)
{
	enum qr_error error = dp_exchange_end(&request->exchange, code);

	if (error != QR_OK) {
		(void)dp_reason_give(ret_reason, error, "no ticket: %s",
				     request->result.reason.text);
	}
	return error == QR_OK || error == QR_CONFIG ? error : QR_TIMED_OUT;
}

/** Continue the exchange with one daemon. Errors: those of dp_ticket_request_poll. */
static enum qr_error poll_exchange(struct dp_ticket_request *request, struct seal_pass *ret_pass,
				   struct dp_reason *ret_reason)
{
	char detail[DP_REASON_BYTES];
	const CURLMsg *message;
	enum qr_error error;
	const char *answer;
	size_t size_bytes;
	int status;
	int count;

	if (dp_curl.multi_perform(request->multi, &count) != CURLM_OK)
		return end_exchange(request, CURLE_OUT_OF_MEMORY, ret_reason);
	message = dp_curl.multi_info_read(request->multi, &count);
	if (message == NULL)
		return QR_AGAIN;
	error = end_exchange(request, message->data.result, ret_reason);
	if (error != QR_OK)
		return error;
	status = request->result.response.status;
	answer = quorate_response_body(&request->result.response, &size_bytes);
	if (status / 100 == 2) {
		if (seal_pass_read((struct qr_span){(const uint8_t *)answer, size_bytes}, ret_pass))
			return QR_OK;
		return dp_reason_give(ret_reason, QR_CONFIG,
				      "the answer from %s is not a ticket: check the setting api",
				      request->address);
	}
	dp_ticket_request_detail(answer, detail, sizeof(detail));
	(void)dp_reason_give(ret_reason, QR_OK,
			     "the control daemon at %s refused to issue a ticket (%d)%s%s",
			     request->address, status, detail[0] != '\0' ? ": " : "", detail);
	if (status == 401 || (status == 403 && strstr(answer, "/other-cluster\"") == NULL))
		return QR_DENIED;
	return status >= 500 || status == 408 || status == 429 ? QR_TIMED_OUT : QR_CONFIG;
}

static enum qr_error try_next_address(struct dp_ticket_request *request,
				      struct dp_reason *ret_reason)
{
	uint32_t at =
		(request->first % request->host.count + request->tried++) % request->host.count;
	CURL *handle = request->exchange.handle;

	(void)dp_curl.multi_remove_handle(request->multi, handle);
	dp_response_fini(&request->result.response);
	if (!dp_exchange_connect_to(&request->exchange, request->host.addresses[at]) ||
	    dp_curl.multi_add_handle(request->multi, handle) != CURLM_OK)
		return end_exchange(request, CURLE_OUT_OF_MEMORY, ret_reason);
	return QR_AGAIN;
}

enum qr_error dp_ticket_request_poll(struct dp_ticket_request *request, struct seal_pass *ret_pass,
				     struct dp_reason *ret_reason)
{
	enum qr_error error;

	if (dp_hostname_poll(&request->host))
		return QR_AGAIN;
	if (request->host.error != QR_OK)
		return end_exchange(request, CURLE_COULDNT_RESOLVE_HOST, ret_reason);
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
	if (request->multi != NULL && request->exchange.handle != NULL)
		(void)dp_curl.multi_remove_handle(request->multi, request->exchange.handle);
	dp_curl.easy_cleanup(request->exchange.handle);
	if (request->multi != NULL)
		(void)dp_curl.multi_cleanup(request->multi);
	dp_exchange_fini(&request->exchange);
	dp_response_fini(&request->result.response);
	dp_hostname_fini(&request->host);
	free(request);
}

/*
 * Addresses of daemons, and one request for a pass. A host name may stand for several daemons.
 * libcurl would stay with the first one that accepts a connection, so the request resolves the name
 * itself, and tries each address in turn. The certificate must still match the name.
 */
#include "dataplane/client/auth/daemon_address.h"

#include "consensus/base/address.h"
#include "consensus/base/verify_result.h"
#include "dataplane/client/base/hostname.h"
#include "dataplane/keys/keys.h"

#include <stdlib.h>
#include <sys/socket.h>

#define CONNECT_MS 1000L
#define WHOLE_MS 6000L /* a daemon may have to ask an external issuer for its keys */
#define ANSWER_MAX 2048
#define LOGS_MAX 1024
#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

struct dp_post {
	CURLM *multi;
	CURL *handle;
	struct curl_slist *headers;
	char address[DP_POST_URL_BYTES];
	struct dp_hostname host; /* zeroed unless `address` has a name to resolve */
	uint32_t first; /* random, so that a daemon with bad passes is not asked for ever */
	uint32_t tried;
	bool has_silent_daemon;
	struct curl_slist *connect_to;
	size_t answer_bytes;
	char answer[ANSWER_MAX + 1];
};

/* ---- addresses and texts ---- */

static bool begins(const char *text, const char *with)
{
	return strncmp(text, with, strlen(with)) == 0;
}

/** HOST[:PORT][/...]. Only what no parser of URLs could read as another host is taken. */
static bool is_loopback(const char *authority)
{
	bool in_brackets = authority[0] == '[';
	size_t length = strcspn(authority + in_brackets, in_brackets ? "]" : ":/");
	const char *rest = authority + in_brackets + length;
	char host[INET6_ADDRSTRLEN];
	struct qr_ip ip;

	if (length >= sizeof(host) || (in_brackets && *rest++ != ']'))
		return false;
	(void)snprintf(host, sizeof(host), "%.*s", (int)length, authority + in_brackets);
	if (*rest == ':')
		rest += 1 + strspn(rest + 1, "0123456789");
	if (*rest != '\0' && *rest != '/')
		return false;
	if (in_brackets && strchr(host, ':') == NULL)
		return false;
	return strcmp(host, "localhost") == 0 || (qr_ip_read(host, &ip) && qr_ip_is_loopback(ip));
}

static bool is_insecure(const struct dp_credentials *credentials)
{
	return credentials->insecure != NULL && strcmp(credentials->insecure, "yes") == 0;
}

bool dp_post_is_socket(const char *address)
{
	return address[0] == '/' || begins(address, "unix:");
}

enum qr_error dp_post_parse(const char *address, bool defaults_to_tls,
			    struct dp_post_place *ret_place, struct dp_reason *ret_reason)
{
	size_t length = strlen(address);
	const char *mark = strstr(address, "://");
	const char *host = mark != NULL ? mark + strlen("://") : address;
	const char *colon = memrchr(host, ':', strcspn(host, "/"));
	bool has_tls = mark != NULL ? begins(address, "https://") : defaults_to_tls;

	if (dp_post_is_socket(address)) {
		*ret_place = (struct dp_post_place){
			.url = "http://localhost",
			.socket_path = address + (address[0] == '/' ? 0 : strlen("unix:")),
			.is_private = true};
		return QR_OK;
	}
	if (strcspn(host, ":/") == 0 || length > DP_POST_ADDRESS_MAX ||
	    strpbrk(address, "@?#\\") != NULL ||
	    (mark != NULL && !has_tls && !begins(address, "http://"))) {
		return dp_reason_give(ret_reason, QR_CONFIG,
				      "api: expected https://HOST:PORT, HOST:PORT or the path of a "
				      "socket, of at most %u bytes",
				      DP_POST_ADDRESS_MAX);
	}
	while (address[length - 1] == '/')
		length--;
	*ret_place = (struct dp_post_place){.is_private = has_tls || is_loopback(host)};
	if (colon != NULL && strchr(colon, ']') == NULL)
		ret_place->port = (uint16_t)strtoul(colon + 1, NULL, 10);
	(void)snprintf(ret_place->url, sizeof(ret_place->url), "%s://%.*s",
		       has_tls ? "https" : "http", (int)(address + length - host), host);
	return QR_OK;
}

bool dp_post_may_show(const struct dp_post_place *place, const struct dp_credentials *credentials)
{
	return place->is_private || is_insecure(credentials);
}

enum qr_error dp_post_place(const char *address, const struct dp_credentials *credentials,
			    struct dp_post_place *ret_place, struct dp_reason *ret_reason)
{
	bool defaults_to_tls =
		credentials->ca != NULL || !(is_insecure(credentials) || is_loopback(address));
	enum qr_error error = dp_post_parse(address, defaults_to_tls, ret_place, ret_reason);

	if (error != QR_OK || dp_post_may_show(ret_place, credentials))
		return error;
	return dp_reason_give(ret_reason, QR_CONFIG,
			      "credentials would travel to %s unencrypted: use https, or set "
			      "insecure = yes",
			      address);
}

bool dp_post_hostname(const struct dp_post_place *place, struct dp_hostname *ret_host)
{
	const char *host = strstr(place->url, "://") + strlen("://");
	size_t length = strspn(host, ALPHANUMERIC "._-");

	if (place->socket_path == NULL && strchr(":/", host[length]) != NULL &&
	    dp_hostname_init(ret_host, host, length) && !ret_host->is_constant)
		return true;
	*ret_host = (struct dp_hostname){0};
	return false;
}

struct curl_slist *dp_post_connect_to(struct qr_ip ip)
{
	char address[INET6_ADDRSTRLEN];
	char rule[sizeof(address) + sizeof("::[]:")];

	(void)snprintf(rule, sizeof(rule),
		       qr_ip_is_v4(ip) ? "::%s:" : "::[%s]:", qr_ip_print(ip, address));
	return dp_curl.slist_append(NULL, rule);
}

void dp_post_key_token(const struct seal_pass *pass, char ret_token[DP_POST_KEY_TOKEN_BYTES])
{
	uint8_t bytes[SEAL_PASS_MAX];
	size_t size_bytes = seal_pass_write(pass, bytes);
	char *at = stpcpy(ret_token, "qk.");

	for (size_t i = 0; i < size_bytes; i++)
		(void)snprintf(at + 2 * i, 3, "%02x", bytes[i]);
	seal_wipe(bytes, sizeof(bytes));
}

void dp_post_detail(const char *document, char *ret_text, size_t size_bytes)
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

/* ---- the request ---- */

/** What is too long for a pass explains a refusal, and its beginning does for that. */
static size_t take(const char *bytes, size_t one, size_t size_bytes, void *context)
{
	struct dp_post *post = context;
	size_t room = ANSWER_MAX - post->answer_bytes;
	size_t taken = size_bytes < room ? size_bytes : room;

	(void)one; /* it is 1 */
	memcpy(post->answer + post->answer_bytes, bytes, taken);
	post->answer_bytes += taken;
	return size_bytes;
}

#define SET(option, value) (dp_curl.easy_setopt(handle, CURLOPT_##option, value) == CURLE_OK)

/* A program that the process runs must not inherit a connection: a Unix socket is a credential. */
static curl_socket_t open_socket(void *context, curlsocktype purpose, struct curl_sockaddr *address)
{
	(void)context;
	(void)purpose;
	return socket(address->family, address->socktype | SOCK_CLOEXEC, address->protocol);
}

bool dp_post_prepare(CURL *handle, const struct dp_post_place *place, const char *ca)
{
	if (ca != NULL) /* a build without this option has no such directory */
		(void)SET(CAPATH, NULL);
	(void)SET(CA_CACHE_TIMEOUT, 0L); /* Otherwise a replaced file takes effect after a day. */
	return (ca == NULL || SET(CAINFO, ca)) && SET(UNIX_SOCKET_PATH, place->socket_path) &&
	       SET(PROXY, "") && SET(NOSIGNAL, 1L) && SET(OPENSOCKETFUNCTION, open_socket) &&
	       SET(CONNECTTIMEOUT_MS, CONNECT_MS);
}

static bool set_credentials(CURL *handle, const struct dp_credentials *credentials)
{
	if (credentials->token != NULL)
		return SET(HTTPAUTH, CURLAUTH_BEARER) && SET(XOAUTH2_BEARER, credentials->token);
	return credentials->client_secret == NULL ||
	       (SET(HTTPAUTH, CURLAUTH_BASIC) && SET(USERNAME, credentials->client_id) &&
		SET(PASSWORD, credentials->client_secret));
}

static bool set_request(struct dp_post *post, const struct dp_post_place *place,
			const char *cluster, const char *logs)
{
	char text[sizeof(place->url) + LOGS_MAX + 32];
	CURL *handle = post->handle;

	post->headers = dp_curl.slist_append(NULL, "Content-Type: application/json");
	(void)snprintf(text, sizeof(text), "Quorate-Cluster: %s", cluster);
	if (post->headers == NULL ||
	    (strpbrk(cluster, "\r\n") == NULL && dp_curl.slist_append(post->headers, text) == NULL))
		return false;
	(void)snprintf(text, sizeof(text), "%s/v1/tickets%s%s", place->url,
		       logs != NULL ? "?logs=" : "", logs != NULL ? logs : "");
	return SET(URL, text) && SET(POSTFIELDS, "") && SET(HTTPHEADER, post->headers) &&
	       SET(TIMEOUT_MS, WHOLE_MS) && SET(USERAGENT, "libquorate/" QUORATE_VERSION) &&
	       SET(WRITEFUNCTION, take) && SET(WRITEDATA, post);
}

enum qr_error dp_post_create(const char *address, const char *cluster,
			     const struct dp_credentials *credentials, struct dp_post **ret_post,
			     struct dp_reason *ret_reason)
{
	const char *logs = credentials->logs;
	struct dp_post_place place = {0};
	struct dp_post *post;
	enum qr_error error = dp_post_place(address, credentials, &place, ret_reason);

	if (error != QR_OK)
		return error;
	if (logs != NULL && (strlen(logs) > LOGS_MAX || logs[strspn(logs, ALPHANUMERIC "._-*,")])) {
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
	post = calloc(1, sizeof(*post));
	if (post != NULL) {
		(void)snprintf(post->address, sizeof(post->address), "%s",
			       place.socket_path != NULL ? place.socket_path : place.url);
		post->multi = dp_curl.multi_init();
		post->handle = dp_curl.easy_init();
	}
	if (post == NULL || post->multi == NULL || post->handle == NULL ||
	    !set_request(post, &place, cluster, logs) ||
	    !dp_post_prepare(post->handle, &place, credentials->ca) ||
	    !set_credentials(post->handle, credentials) ||
	    (!dp_post_hostname(&place, &post->host) &&
	     dp_curl.multi_add_handle(post->multi, post->handle) != CURLM_OK)) {
		dp_post_destroy(post);
		return dp_reason_give(ret_reason, QR_NO_MEMORY, "no memory to ask for a ticket");
	}
	if (post->host.error == QR_AGAIN) {
		dp_keys_random(&post->first, sizeof(post->first));
		dp_hostname_resolve(&post->host);
	}
	*ret_post = post;
	return QR_OK;
}

static enum qr_error judge_failure(const struct dp_post *post, CURLcode code,
				   struct dp_reason *ret_reason)
{
	bool is_of_tls = code == CURLE_PEER_FAILED_VERIFICATION ||
			 code == CURLE_SSL_CACERT_BADFILE || code == CURLE_SSL_CONNECT_ERROR;
	const char *date_problem;
	long verify_result = 0;

	(void)dp_curl.easy_getinfo(post->handle, CURLINFO_SSL_VERIFYRESULT, &verify_result);
	date_problem = qr_verify_result_date_problem(verify_result);
	if (code == CURLE_PEER_FAILED_VERIFICATION && date_problem != NULL) {
		return dp_reason_give(ret_reason, QR_CONFIG, "no ticket from %s: %s", post->address,
				      date_problem);
	}
	/* A handshake also breaks off when the daemon stops, or is down behind a forwarded port. */
	if (is_of_tls || code == CURLE_URL_MALFORMAT) {
		return dp_reason_give(ret_reason,
				      code == CURLE_SSL_CONNECT_ERROR ? QR_TIMED_OUT : QR_CONFIG,
				      "no ticket from %s: %s; check the settings api and ca",
				      post->address, dp_curl.easy_strerror(code));
	}
	return dp_reason_give(
		ret_reason, QR_TIMED_OUT,
		"no control daemon issues a ticket; at %s: %s. Start one, or name one "
		"in the setting api",
		post->address, dp_curl.easy_strerror(code));
}

/** Continue the exchange with one daemon. Errors: those of dp_post_poll. */
static enum qr_error poll_exchange(struct dp_post *post, struct seal_pass *ret_pass,
				   struct dp_reason *ret_reason)
{
	char detail[DP_REASON_BYTES];
	const CURLMsg *message;
	long status = 0;
	int count;

	if (dp_curl.multi_perform(post->multi, &count) != CURLM_OK)
		return judge_failure(post, CURLE_OUT_OF_MEMORY, ret_reason);
	message = dp_curl.multi_info_read(post->multi, &count);
	if (message == NULL)
		return QR_AGAIN;
	if (message->data.result != CURLE_OK)
		return judge_failure(post, message->data.result, ret_reason);
	(void)dp_curl.easy_getinfo(post->handle, CURLINFO_RESPONSE_CODE, &status);
	if (status / 100 == 2) {
		if (seal_pass_read((struct qr_span){(uint8_t *)post->answer, post->answer_bytes},
				   ret_pass))
			return QR_OK;
		return dp_reason_give(ret_reason, QR_CONFIG,
				      "the answer from %s is not a ticket: check the setting api",
				      post->address);
	}
	dp_post_detail(post->answer, detail, sizeof(detail));
	(void)dp_reason_give(ret_reason, QR_OK,
			     "the control daemon at %s refused to issue a ticket (%ld)%s%s",
			     post->address, status, detail[0] != '\0' ? ": " : "", detail);
	if (status == 401 || (status == 403 && strstr(post->answer, "/other-cluster\"") == NULL))
		return QR_DENIED;
	return status >= 500 || status == 408 || status == 429 ? QR_TIMED_OUT : QR_CONFIG;
}

static enum qr_error try_next_address(struct dp_post *post, struct dp_reason *ret_reason)
{
	uint32_t at = (post->first % post->host.count + post->tried++) % post->host.count;
	CURL *handle = post->handle;

	(void)dp_curl.multi_remove_handle(post->multi, handle);
	memset(post->answer, 0, sizeof(post->answer));
	post->answer_bytes = 0;
	dp_curl.slist_free_all(post->connect_to);
	post->connect_to = dp_post_connect_to(post->host.addresses[at]);
	if (post->connect_to == NULL || !SET(CONNECT_TO, post->connect_to) ||
	    dp_curl.multi_add_handle(post->multi, handle) != CURLM_OK)
		return judge_failure(post, CURLE_OUT_OF_MEMORY, ret_reason);
	return QR_AGAIN;
}

enum qr_error dp_post_poll(struct dp_post *post, struct seal_pass *ret_pass,
			   struct dp_reason *ret_reason)
{
	enum qr_error error;

	if (dp_hostname_poll(&post->host))
		return QR_AGAIN;
	if (post->host.error != QR_OK)
		return judge_failure(post, CURLE_COULDNT_RESOLVE_HOST, ret_reason);
	if (post->tried == 0 && post->host.count != 0)
		return try_next_address(post, ret_reason);
	error = poll_exchange(post, ret_pass, ret_reason);
	if (error != QR_TIMED_OUT && error != QR_CONFIG)
		return error;
	post->has_silent_daemon |= error == QR_TIMED_OUT;
	if (post->tried < post->host.count)
		return try_next_address(post, ret_reason);
	return post->has_silent_daemon ? QR_TIMED_OUT : error;
}

void dp_post_destroy(struct dp_post *post)
{
	if (post == NULL)
		return;
	if (post->multi != NULL && post->handle != NULL)
		(void)dp_curl.multi_remove_handle(post->multi, post->handle);
	dp_curl.easy_cleanup(post->handle);
	if (post->multi != NULL)
		(void)dp_curl.multi_cleanup(post->multi);
	dp_curl.slist_free_all(post->headers);
	dp_curl.slist_free_all(post->connect_to);
	dp_hostname_fini(&post->host);
	explicit_bzero(post, sizeof(*post));
	free(post);
}

/*
 * One exchange by libcurl. Owns nothing. The address that a request names is the one that is asked:
 * no proxy of the environment, no redirection.
 */
#include "control/shared/base/curl.h"
#include "control/shared/base/complain.h"
#include "control/shared/base/heap.h"
#include "dataplane/host/loaded.h"

#include "consensus/base/verify_result.h"
#include "control/shared/base/percent.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ANSWER_MAX ((size_t)64 << 20)
#define CONNECT_MS 1000L

struct exchange {
	const struct ctl_curl_request *request;
	struct ctl_curl_answer *answer;
	CURL *handle;
	size_t room;
	size_t max_bytes;
	bool too_long;
};

static size_t take(char *bytes, size_t one, size_t size_bytes, void *context)
{
	struct exchange *exchange = context;
	struct ctl_curl_answer *answer = exchange->answer;

	(void)one; /* it is 1 */
	exchange->too_long = answer->size_bytes + size_bytes > exchange->max_bytes;
	if (exchange->too_long)
		return 0;
	if (answer->size_bytes + size_bytes >= exchange->room) {
		exchange->room = 2 * (answer->size_bytes + size_bytes) + 1;
		answer->text = ctl_heap_resize(answer->text, exchange->room, 1);
	}
	memcpy(answer->text + answer->size_bytes, bytes, size_bytes);
	answer->size_bytes += size_bytes;
	answer->text[answer->size_bytes] = '\0';
	return size_bytes;
}

static struct curl_slist *headers_of(const struct ctl_curl_request *request)
{
	char *accept = ctl_heap_print("Accept: %s", request->accept != NULL ? request->accept
									    : "application/json");
	char *cluster = ctl_heap_print("Quorate-Cluster: %s",
				       request->cluster != NULL ? request->cluster : "");
	struct curl_slist *headers = dp_curl.slist_append(NULL, accept);

	if (request->cluster != NULL && request->cluster[0] != '\0')
		headers = dp_curl.slist_append(headers, cluster);
	free(accept);
	free(cluster);
	return headers;
}

static void prepare(struct exchange *exchange, const struct curl_slist *headers)
{
	const struct ctl_curl_request *request = exchange->request;
	CURL *handle = exchange->handle;

	(void)dp_curl.easy_setopt(handle, CURLOPT_URL, request->url);
	(void)dp_curl.easy_setopt(handle, CURLOPT_PROTOCOLS_STR, "http,https");
	(void)dp_curl.easy_setopt(handle, CURLOPT_PROXY, "");
	(void)dp_curl.easy_setopt(handle, CURLOPT_NOSIGNAL, 1L);
	(void)dp_curl.easy_setopt(handle, CURLOPT_CUSTOMREQUEST, request->method);
	(void)dp_curl.easy_setopt(handle, CURLOPT_HTTPHEADER, headers);
	/* Web application firewalls refuse requests without this header. */
	(void)dp_curl.easy_setopt(handle, CURLOPT_USERAGENT, "quorate/" QUORATE_VERSION);
	(void)dp_curl.easy_setopt(handle, CURLOPT_WRITEFUNCTION, take);
	(void)dp_curl.easy_setopt(handle, CURLOPT_WRITEDATA, exchange);
	(void)dp_curl.easy_setopt(handle, CURLOPT_CONNECTTIMEOUT_MS,
				  request->connect_timeout != 0
					  ? (long)(request->connect_timeout / 1000000)
					  : CONNECT_MS);
	(void)dp_curl.easy_setopt(handle, CURLOPT_TIMEOUT_MS, (long)(request->timeout / 1000000));
	if (request->socket_path != NULL)
		(void)dp_curl.easy_setopt(handle, CURLOPT_UNIX_SOCKET_PATH, request->socket_path);
	if (request->form != NULL) /* which is the type that libcurl names by itself */
		(void)dp_curl.easy_setopt(handle, CURLOPT_POSTFIELDS, request->form);
	if (request->ca != NULL) { /* and nobody else: the system's directory is there by default */
		(void)dp_curl.easy_setopt(handle, CURLOPT_CAINFO, request->ca);
		(void)dp_curl.easy_setopt(handle, CURLOPT_CAPATH, NULL);
	}
}

const char *ctl_curl_problem(int code, long verify_result)
{
	const char *date_problem = qr_verify_result_date_problem(verify_result);

	if (code == CURLE_PEER_FAILED_VERIFICATION && date_problem != NULL)
		return date_problem;
	if (code == CURLE_PEER_FAILED_VERIFICATION)
		return "its certificate is not trusted: name its authority with --ca FILE";
	if (code == CURLE_SSL_CACERT_BADFILE)
		return "the file of --ca cannot be read, or holds no certificate in PEM";
	if (code == CURLE_GOT_NOTHING)
		return "it hung up: does it speak HTTPS?";
	return dp_loaded_curl() ? dp_curl.easy_strerror((CURLcode)code) : "libcurl is missing";
}

static void judge(const struct exchange *exchange, CURLcode code)
{
	struct ctl_curl_answer *answer = exchange->answer;
	long status = 0;
	long verify_result = 0;

	(void)dp_curl.easy_getinfo(exchange->handle, CURLINFO_RESPONSE_CODE, &status);
	(void)dp_curl.easy_getinfo(exchange->handle, CURLINFO_SSL_VERIFYRESULT, &verify_result);
	if (code == CURLE_OK) {
		answer->status = (unsigned)status;
		if (answer->text == NULL)
			answer->text = ctl_heap_take(1, 1);
		return;
	}
	answer->refused = code == CURLE_COULDNT_CONNECT || code == CURLE_COULDNT_RESOLVE_HOST;
	answer->untrusted =
		code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE;
	if (exchange->too_long) {
		(void)snprintf(answer->problem, sizeof(answer->problem),
			       "its answer is longer than %zu bytes", exchange->max_bytes);
	} else {
		(void)snprintf(answer->problem, sizeof(answer->problem), "%s",
			       ctl_curl_problem((int)code, verify_result));
	}
}

bool ctl_curl_ask(const struct ctl_curl_request *request, struct ctl_curl_answer *ret_answer)
{
	struct exchange exchange = {
		.request = request,
		.answer = ret_answer,
		.max_bytes =
			request->answer_max_bytes != 0 ? request->answer_max_bytes : ANSWER_MAX,
	};
	struct curl_slist *headers;

	*ret_answer = (struct ctl_curl_answer){0};
	if (!dp_loaded_curl()) {
		ctl_complain("libcurl cannot be loaded, and requests to control daemons and "
			     "issuers need it: install it (Debian: apt-get install libcurl4)");
		return false;
	}
	exchange.handle = dp_curl.easy_init();
	if (exchange.handle == NULL) {
		(void)snprintf(ret_answer->problem, sizeof(ret_answer->problem), "out of memory");
		return true;
	}
	headers = headers_of(request);
	prepare(&exchange, headers);
	judge(&exchange, dp_curl.easy_perform(exchange.handle));
	dp_curl.slist_free_all(headers);
	dp_curl.easy_cleanup(exchange.handle);
	return true;
}

void ctl_curl_answer_fini(struct ctl_curl_answer *answer)
{
	free(answer->text);
	*answer = (struct ctl_curl_answer){0};
}

void ctl_curl_form_add(char **form, const char *name, const char *value)
{
	ctl_heap_add(form, "%s%s", *form != NULL ? "&" : "", name);
	ctl_percent_add(form, "=", value, DP_PERCENT_UNRESERVED);
}

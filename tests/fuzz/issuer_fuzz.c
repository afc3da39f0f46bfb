/*
 * Hostile descriptions of issuers, and hostile answers of theirs. The lines of the input are a
 * description, claims, and the answers to its requests, of which an empty one is 404. No request
 * leaves the process. Each that would goes by https or to loopback, as libcurl reads its address;
 * every key that is kept is good and public; every role is one that a mapping names.
 */
#include "consensus/base/assert.h"
#include "control/shared/base/curl.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/token/discovery.h"
#include "control/shared/token/issuer.h"
#include "control/shared/token/key.h"
#include "tests/fuzz/fuzz.h"

#include <arpa/inet.h>
#include <curl/curl.h>
#include <stdlib.h>

static char *rest;

static void check_address(const char *url)
{
	CURLU *parsed = curl_url();
	char *host = NULL;
	uint8_t ip[4];

	QR_ASSERT(strncmp(url, "https://", 8) == 0 || strncmp(url, "http://", 7) == 0);
	if (url[4] == ':' && curl_url_set(parsed, CURLUPART_URL, url, 0) == CURLUE_OK &&
	    curl_url_get(parsed, CURLUPART_HOST, &host, 0) == CURLUE_OK) {
		QR_ASSERT(strcmp(host, "localhost") == 0 || strcmp(host, "[::1]") == 0 ||
			  (inet_pton(AF_INET, host, ip) == 1 && ip[0] == 127));
	}
	curl_free(host);
	curl_url_cleanup(parsed);
}

/** In the place of the library's, by the linker's --wrap. */
struct dp_daemons_result fake_ask(const struct dp_http_target *target,
				  const struct dp_request *request) __asm__("__wrap_dp_http_ask");

struct dp_daemons_result fake_ask(const struct dp_http_target *target,
				  const struct dp_request *request)
{
	const char *line = strsep(&rest, "\n");
	struct dp_daemons_result result = {.error = QR_IO, .code = CURLE_GOT_NOTHING};

	QR_ASSERT(request->path == NULL);
	check_address(target->url);
	if (line != NULL) {
		result = (struct dp_daemons_result){.response.status = line[0] != '\0' ? 200 : 404};
		QR_ASSERT(dp_bytes_add(&result.response.body, line, strlen(line)));
	}
	return result;
}

static json_t *next_line(void)
{
	const char *line = strsep(&rest, "\n");

	return line != NULL ? json_loads(line, 0, NULL) : NULL;
}

static void check_roles(const json_t *issuer, const json_t *claims)
{
	const json_t *mappings = json_object_get(issuer, "mappings");
	json_t *roles = ctl_issuer_roles(issuer, claims);
	size_t at = 0;

	for (size_t i = 0; i < json_array_size(mappings); i++) {
		at += json_equal(json_object_get(json_array_get(mappings, i), "role"),
				 json_array_get(roles, at)) != 0;
	}
	QR_ASSERT(at == json_array_size(roles));
	json_decref(roles);
}

static void check_keys(const json_t *issuer)
{
	json_t *keys = ctl_issuer_own_keys(issuer);
	bool may_be_secret = ctl_json_word(issuer, "secret")[0] != '\0';
	char *problem = NULL;

	if (keys == NULL)
		keys = ctl_discovery_keys(issuer, &problem);
	QR_ASSERT((keys == NULL) == (problem != NULL));
	QR_ASSERT(json_array_size(keys) <= CTL_ISSUER_KEYS_MAX);
	for (size_t i = 0; i < json_array_size(keys); i++) {
		QR_ASSERT(ctl_jwk_problem(json_array_get(keys, i)) == NULL);
		QR_ASSERT(ctl_jwk_is_secret(json_array_get(keys, i)) == may_be_secret);
	}
	json_decref(keys);
	free(problem);
}

static void check_endpoints(const json_t *issuer)
{
	char *problem;
	json_t *endpoints = ctl_discovery_endpoints(issuer, &problem);
	const char *name;
	json_t *url;

	QR_ASSERT((endpoints == NULL) == (problem != NULL));
	json_object_foreach(endpoints, name, url)
	{
		check_address(json_string_value(url));
	}
	json_decref(endpoints);
	free(problem);
}

/* NOLINTNEXTLINE(readability-identifier-naming) */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	char *input = ctl_heap_take(size_bytes + 1, 1);
	json_t *issuer;
	json_t *claims;
	char *problem;

	if (size_bytes != 0)
		memcpy(input, data, size_bytes);
	rest = input;
	issuer = next_line();
	claims = next_line();
	problem = ctl_issuer_problem(issuer);
	if (problem == NULL) {
		check_roles(issuer, claims);
		check_keys(issuer);
		check_endpoints(issuer);
	}
	free(problem);
	json_decref(claims);
	json_decref(issuer);
	free(input);
	return 0;
}

/*
 * An issuer's metadata (OpenID Connect Discovery, else RFC 8414) and its JWKS. Owns nothing. Only
 * safe URLs are asked, and only an answer of 200 counts: a redirection is a failure.
 */
#include "control/shared/token/discovery.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/curl.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/token/issuer.h"
#include "control/shared/token/issuers.h"

#include <stdlib.h>
#include <string.h>

struct visit {
	const json_t *issuer;
	qr_ns until;
	unsigned status; /* of the last answer */
	char *problem;
};

static struct visit begin(const json_t *issuer)
{
	return (struct visit){.issuer = issuer,
			      .until = ctl_clock_now() + QR_MS * 1000 * CTL_ISSUERS_PATIENCE_S};
}

static json_t *document_of(struct visit *visit, const char *url,
			   const struct dp_daemons_result *result)
{
	const struct quorate_response *answer = &result->response;
	json_t *document = NULL;

	visit->status = (unsigned)answer->status;
	if (result->is_untrusted) {
		ctl_heap_add(&visit->problem,
			     "%s: its certificate has expired or is not trusted, or the issuer's "
			     "ca cannot be read",
			     url);
	} else if (result->error == QR_TOO_LARGE) {
		ctl_heap_add(&visit->problem, "%s: its answer is longer than %zu bytes", url,
			     (size_t)CTL_DISCOVERY_ANSWER_MAX);
	} else if (answer->status == 0) {
		ctl_heap_add(&visit->problem, "%s: %s", url, ctl_curl_problem(result));
	} else if (answer->status != 200) {
		ctl_heap_add(&visit->problem, "%s answers with status %d%s", url, answer->status,
			     answer->status / 100 == 3 ? ", and redirections are not followed"
						       : "");
	} else {
		document = json_loadb(answer->body.data, answer->body.size_bytes,
				      JSON_REJECT_DUPLICATES, NULL);
		if (document == NULL) {
			ctl_heap_add(&visit->problem, "%s is not JSON, or names a member twice",
				     url);
		}
	}
	return document;
}

static json_t *get(struct visit *visit, const char *url)
{
	const char *ca = ctl_json_word(visit->issuer, "ca");
	qr_ns now = ctl_clock_now();
	qr_ns left = visit->until > now + QR_MS ? visit->until - now : QR_MS;
	const struct dp_http_target target = {
		.url = url, .ca = ca[0] != '\0' ? ca : NULL, .connect_ns = left};
	const struct dp_request request = {
		.method = "GET",
		.headers = (const char *[]){"Accept: application/json, application/jwk-set+json",
					    NULL},
		.response_max_bytes = CTL_DISCOVERY_ANSWER_MAX,
		.until_ns = now + left,
	};
	struct dp_daemons_result result;
	json_t *document;

	if (!ctl_issuer_is_safe_url(url)) {
		ctl_heap_add(&visit->problem, "its address is neither https nor on loopback");
		return NULL;
	}
	result = dp_http_ask(&target, &request);
	document = document_of(visit, url, &result);
	dp_response_fini(&result.response);
	return document;
}

/* RFC 8414 puts its name between host and path, OpenID Connect behind the path. */
static json_t *metadata_of(struct visit *visit)
{
	const char *issuer = ctl_json_word(visit->issuer, "url");
	size_t end = strlen(issuer);
	json_t *metadata;
	char *url;

	end -= end > 0 && issuer[end - 1] == '/';
	url = ctl_heap_print("%.*s/.well-known/openid-configuration", (int)end, issuer);
	metadata = get(visit, url);
	free(url);
	if (visit->status == 404 && end > strlen("https://")) {
		size_t path = strlen("https://") + strcspn(issuer + strlen("https://"), "/");

		url = ctl_heap_print("%.*s/.well-known/oauth-authorization-server%.*s", (int)path,
				     issuer, (int)(end - path), issuer + path);
		ctl_heap_add(&visit->problem, "; ");
		metadata = get(visit, url);
		free(url);
	}
	if (metadata == NULL)
		return NULL;
	free(visit->problem);
	visit->problem = NULL;
	if (strcmp(ctl_json_word(metadata, "issuer"), issuer) == 0)
		return metadata;
	visit->problem =
		ctl_heap_print("it calls itself \"%.200s\", and its url must match that exactly",
			       ctl_json_word(metadata, "issuer"));
	json_decref(metadata);
	return NULL;
}

/* NULL: none that is safe. An issuer that speaks https cannot send us to http on this machine. */
static const char *address_in(const json_t *metadata, const char *name)
{
	const char *url = ctl_json_word(metadata, name);
	bool is_weaker = strncmp(url, "http:", 5) == 0 &&
			 strncmp(ctl_json_word(metadata, "issuer"), "http:", 5) != 0;

	return ctl_issuer_is_safe_url(url) && !is_weaker ? url : NULL;
}

static json_t *keys_at(struct visit *visit, const char *url)
{
	json_t *set = get(visit, url);
	const json_t *all = json_object_get(set, "keys");
	json_t *keys = NULL;

	if (json_is_array(all) && json_array_size(all) <= CTL_ISSUER_KEYS_MAX) {
		keys = ctl_issuer_sift(visit->issuer, all);
	} else if (set != NULL) {
		visit->problem = ctl_heap_print("%s is not a JWKS with %d keys at most", url,
						CTL_ISSUER_KEYS_MAX);
	}
	json_decref(set);
	return keys;
}

json_t *ctl_discovery_keys(const json_t *issuer, char **ret_problem)
{
	struct visit visit = begin(issuer);
	const char *url = ctl_json_word(issuer, "jwks_url");
	json_t *metadata = NULL;
	json_t *keys = NULL;

	if (url[0] == '\0') {
		metadata = metadata_of(&visit);
		url = address_in(metadata, "jwks_uri");
	}
	if (url != NULL) {
		keys = keys_at(&visit, url);
	} else if (metadata != NULL) {
		visit.problem = ctl_heap_print(
			"its metadata names no jwks_uri with https: give it a jwks_url");
	}
	json_decref(metadata);
	*ret_problem = visit.problem;
	return keys;
}

json_t *ctl_discovery_endpoints(const json_t *issuer, char **ret_problem)
{
	static const char *const names[] = {"authorization_endpoint", "token_endpoint",
					    "revocation_endpoint"};
	struct visit visit = begin(issuer);
	json_t *metadata = metadata_of(&visit);
	json_t *endpoints = metadata != NULL ? json_object() : NULL;

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		const char *url = address_in(metadata, names[i]);

		if (url != NULL)
			ctl_json_set(endpoints, names[i], json_string(url));
	}
	if (json_is_true(
		    json_object_get(metadata, "authorization_response_iss_parameter_supported")))
		ctl_json_set(endpoints, "sends_iss", json_true());
	json_decref(metadata);
	*ret_problem = visit.problem;
	return endpoints;
}

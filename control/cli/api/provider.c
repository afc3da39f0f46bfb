/*
 * Posting forms to a provider. A code and a refresh token work once, so their form goes to the next
 * daemon only if the one before has certainly done nothing with it.
 */
#include "control/cli/api/provider.h"
#include "control/cli/api/addresses.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/curl.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/token/issuer.h"
#include "control/shared/token/secret.h"

#include <stdlib.h>
#include <string.h>

#define TIMEOUT 10000000000ull
#define ANSWER_MAX 65536

struct posting {
	struct dp_http_target target;
	struct dp_request request;
	struct dp_daemons_result result;
	struct dp_reason *reason;
	bool may_repeat; /* it does no harm twice */
};

/* @return false: it may go to another. */
static bool post_to(struct posting *posting, const char *url)
{
	struct dp_daemons_result *result = &posting->result;

	dp_response_fini(&result->response);
	posting->target.url = url;
	posting->request.until_ns = ctl_clock_now() + (posting->may_repeat ? TIMEOUT / 2 : TIMEOUT);
	*result = dp_http_ask(&posting->target, &posting->request);
	if (result->error != QR_OK) {
		(void)dp_reason_give(posting->reason, QR_IO, "%s: %s", url,
				     ctl_curl_problem(result));
		return result->was_sent && !posting->may_repeat;
	}
	(void)dp_reason_give(posting->reason, QR_IO, "%s answers with HTTP status %d", url,
			     result->response.status);
	return result->response.status != 503;
}

static void post_to_daemons(struct posting *posting, const struct dp_credentials *credentials,
			    const char *path)
{
	json_t *addresses = json_array();
	bool is_done = false;

	(void)ctl_addresses_add_list(addresses, credentials->api, credentials->ca);
	for (size_t i = 0; i < json_array_size(addresses) && !is_done; i++) {
		struct dp_daemon_address place;
		struct dp_reason unused;
		char *url;

		if (dp_daemon_parse_secure(json_string_value(json_array_get(addresses, i)),
					   credentials, &place, &unused) != QR_OK)
			continue;
		url = ctl_heap_print("%s%s", place.url, path);
		posting->target.socket_path = place.socket_path;
		is_done = post_to(posting, url);
		free(url);
	}
	json_decref(addresses);
}

/* The authority of the daemons may be that of an external provider too, or the system's may. */
static void post_elsewhere(struct posting *posting, const char *url)
{
	if (!ctl_issuer_is_safe_url(url) || post_to(posting, url) ||
	    !posting->result.is_untrusted || posting->target.ca == NULL)
		return;
	posting->target.ca = NULL;
	(void)post_to(posting, url);
}

/* A refusal in the words of OAuth, or of a problem document. */
static void explain(const json_t *document, struct dp_reason *ret_reason)
{
	static const char *const keys[] = {"error", "detail", "error_description"};

	for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
		if (ctl_json_word(document, keys[i])[0] != '\0') {
			(void)dp_reason_give(ret_reason, QR_DENIED, "%s",
					     ctl_json_word(document, keys[i]));
		}
	}
}

/* @param ret_document  what was answered, or NULL. */
static enum ctl_provider_outcome post(const struct dp_credentials *credentials, bool revokes,
				      const char *form, json_t **ret_document,
				      struct dp_reason *ret_reason)
{
	char *whole = ctl_heap_print("%s", form);
	struct posting posting = {
		.target.ca = credentials->ca,
		.request = {.method = "POST",
			    .headers = (const char *[]){"Accept: application/json", NULL},
			    .response_max_bytes = ANSWER_MAX},
		.reason = ret_reason,
		.may_repeat = revokes || credentials->client_secret != NULL};
	const struct dp_bytes *body = &posting.result.response.body;
	int status;

	if (credentials->client_id != NULL)
		ctl_curl_form_add(&whole, "client_id", credentials->client_id);
	posting.request.body = whole; /* libcurl calls it a form by itself */
	posting.request.body_bytes = strlen(whole);
	(void)dp_reason_give(
		ret_reason, QR_CONFIG,
		"the provider has no endpoint for that with https, or on this machine");
	if (credentials->token_endpoint == NULL) {
		post_to_daemons(&posting, credentials, revokes ? "/oauth/revoke" : "/oauth/token");
	} else if (!revokes) {
		post_elsewhere(&posting, credentials->token_endpoint);
	} else if (credentials->revocation_endpoint != NULL) {
		post_elsewhere(&posting, credentials->revocation_endpoint);
	}
	status = posting.result.response.status;
	*ret_document = status != 0 ? json_loadb(body->data, body->size_bytes, 0, NULL) : NULL;
	explain(*ret_document, ret_reason);
	dp_response_fini(&posting.result.response);
	ctl_secret_free(whole);
	if (status == 200)
		return CTL_PROVIDER_DONE;
	return status >= 400 && status < 500 && status != 429 ? CTL_PROVIDER_REFUSED
							      : CTL_PROVIDER_AWAY;
}

static bool take_tokens(struct dp_credentials *credentials, const json_t *document)
{
	const char *token = ctl_json_word(document, "access_token");
	const char *refresh_token = ctl_json_word(document, "refresh_token");

	return token[0] != '\0' &&
	       strcasecmp(ctl_json_word(document, "token_type"), "Bearer") == 0 &&
	       dp_credentials_set(credentials, "token", token) == QR_OK &&
	       (refresh_token[0] == '\0' ||
		dp_credentials_set(credentials, "refresh_token", refresh_token) == QR_OK);
}

enum ctl_provider_outcome ctl_provider_grant(struct dp_credentials *credentials, const char *form,
					     struct dp_reason *ret_reason)
{
	json_t *document;
	enum ctl_provider_outcome outcome = post(credentials, false, form, &document, ret_reason);

	if (outcome == CTL_PROVIDER_DONE && !take_tokens(credentials, document)) {
		(void)dp_reason_give(ret_reason, QR_MALFORMED,
				     "the provider sends no bearer token");
		outcome = CTL_PROVIDER_REFUSED;
	}
	json_decref(document);
	return outcome;
}

enum ctl_provider_outcome ctl_provider_revoke(const struct dp_credentials *credentials,
					      struct dp_reason *ret_reason)
{
	const char *token = credentials->refresh_token != NULL ? credentials->refresh_token
							       : credentials->token;
	enum ctl_provider_outcome outcome;
	json_t *document;
	char *form = NULL;

	if (token == NULL)
		return CTL_PROVIDER_DONE;
	ctl_curl_form_add(&form, "token", token);
	outcome = post(credentials, true, form, &document, ret_reason);
	json_decref(document);
	ctl_secret_free(form);
	return outcome;
}

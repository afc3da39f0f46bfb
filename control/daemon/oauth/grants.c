/*
 * The token endpoint: a code, a refresh token or a client's secret for an access token. Owns the
 * count of refreshes. The state decides whether a code or a refresh token is used for the first
 * time, so two daemons cannot both take it. A daemon that dies behind that record has used it up:
 * the user logs in again. What the state does not know at all is refused without a record.
 */
#include "control/daemon/oauth/handlers.h"

#include "control/daemon/gate/gate.h"
#include "control/daemon/oauth/endpoint.h"
#include "control/daemon/oauth/pace.h"
#include "control/daemon/oauth/signer.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/token/secret.h"

#include <stdlib.h>
#include <string.h>

#define ACCESS_LIFE_S 900
#define VERIFIER_SIGNS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~"

#define TOKENS(X)                                                                                  \
	X(TEXT, access_token, "A JWT (RFC 9068)", ctl_json_word(made, "token"))                    \
	X(TEXT, token_type, "Bearer", "Bearer")                                                    \
	X(WHOLE, expires_in, "Seconds", ACCESS_LIFE_S)
#define REFRESH(X)                                                                                 \
	X(TEXT, refresh_token, "Works once; not for client credentials", refresh, .optional = true)
#define ALL(X) TOKENS(X) REFRESH(X)
const struct ctl_resource ctl_oauth_tokens = CTL_RESOURCE("OAuthTokens", ALL);

static void answer(const struct ctl_oauth_request *request, const json_t *signer,
		   struct ctl_oauth_access *access, const char *refresh)
{
	const struct ctl_http_call *call = request->call;
	json_t *made;

	access->client = request->client;
	access->life_s = ACCESS_LIFE_S;
	made = ctl_oauth_sign(call, signer, access);
	if (made == NULL)
		return;
	call->answer->json = refresh != NULL ? CTL_OBJECT(ALL) : CTL_OBJECT(TOKENS);
	ctl_gate_audit(call, access->subject, "grantToken", request->subject, "ok");
	json_decref(made);
}

/* A refusal of the state. `subject` is whose code or login it is. */
static void refuse(const struct ctl_oauth_request *request, const char *subject,
		   const struct ctl_ledger_result *result)
{
	if (strstr(result->problem, "-reused") != NULL) {
		ctl_gate_audit(request->call, subject, "endLogin", request->subject,
			       result->problem);
		ctl_oauth_refuse(request, "invalid_grant",
				 "it was used before, so the login has been ended: log in again");
	} else if (strcmp(result->problem, "bad-grant") == 0) {
		ctl_oauth_refuse(request, "invalid_grant",
				 "it has expired, or was revoked: log in again");
	} else {
		ctl_oauth_cannot(request->call, result);
	}
}

/*
 * Have the state take a code or a refresh token, and remember `refresh` in its place.
 * @param thing  the code or the family. @param args  taken over.
 */
static void exchange(const struct ctl_oauth_request *request, const json_t *thing, const char *type,
		     json_t *args, const char *refresh)
{
	const char *subject = ctl_json_word(thing, "subject");
	json_t *signer = ctl_oauth_signer(request->call); /* first: without it nothing is used up */
	char *family = ctl_oauth_refresh_family(refresh);
	struct ctl_ledger_result result = {0};
	struct ctl_oauth_access access = {.subject = subject, .family = family};

	ctl_json_set(args, "family", json_string(family));
	ctl_json_set(args, "client", json_string(request->client));
	if (signer != NULL &&
	    ctl_oauth_submit(request->call, type, subject, json_incref(args), &result)) {
		access.position = ctl_oauth_position_of(request->call, result.offset + 1);
		if (result.accepted) {
			answer(request, signer, &access, refresh);
		} else {
			refuse(request, subject, &result);
		}
	}
	ctl_ledger_result_fini(&result);
	ctl_oauth_signer_drop(signer);
	json_decref(args);
	free(family);
}

static json_t *digest_of(const char *secret)
{
	char *digest = ctl_secret_digest(secret);
	json_t *text = json_string(digest);

	free(digest);
	return text;
}

/* RFC 7636 4.1 */
static bool is_verifier(const char *text)
{
	size_t size_bytes = strspn(text, VERIFIER_SIGNS);

	return text[size_bytes] == '\0' && size_bytes >= 43 && size_bytes <= 128;
}

static void by_code(const struct ctl_oauth_request *request, const json_t *form)
{
	const char *verifier = ctl_json_word(form, "code_verifier");
	const char *redirect = ctl_oauth_field(form, "redirect_uri");
	char *name = ctl_secret_digest(ctl_json_word(form, "code"));
	json_t *code = ctl_oauth_find(request->call, CTL_IDENTITY_CODE, name);
	char *challenge = ctl_secret_digest(verifier);
	char *refresh = ctl_oauth_refresh_draw(NULL);

	if (ctl_oauth_field(form, "code") == NULL || redirect == NULL || !is_verifier(verifier)) {
		ctl_oauth_refuse(request, "invalid_request",
				 "the request needs code, redirect_uri, and a code_verifier of 43 "
				 "to 128 letters, digits and -._~");
	} else if (strcmp(ctl_json_word(code, "redirect"), redirect) != 0 ||
		   strcmp(ctl_json_word(code, "client"), request->client) != 0 ||
		   !ctl_secret_is_same(ctl_json_word(code, "challenge"), challenge)) {
		ctl_oauth_refuse(request, "invalid_grant",
				 "no such code is known for this client, redirect_uri and "
				 "code_verifier: log in again");
	} else {
		exchange(request, code, "code.redeem",
			 json_pack("{s:s, s:s, s:s, s:o}", "code", name, "redirect", redirect,
				   "challenge", challenge, "refresh", digest_of(refresh)),
			 refresh);
	}
	ctl_secret_free(refresh);
	free(challenge);
	json_decref(code);
	free(name);
}

/* False: it is refused. A token that was used before never waits: it has to end the login. */
static bool keeps_pace(const struct ctl_oauth_request *request, const json_t *family,
		       const char *token)
{
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
	static struct ctl_pace pace;
	char *digest = ctl_secret_digest(token);
	bool is_newest = ctl_secret_is_same(digest, ctl_json_word(family, "refresh"));
	unsigned wait_s;
	char *why;

	free(digest);
	if (!is_newest)
		return true;
	(void)pthread_mutex_lock(&lock);
	wait_s = ctl_pace_take(&pace, ctl_json_word(family, "name"), ctl_clock_now());
	(void)pthread_mutex_unlock(&lock);
	if (wait_s == 0)
		return true;
	why = ctl_heap_print(
		"a login is refreshed %d times in a row at most, then every %d s: use "
		"the access token until it expires, or send this refresh token again in %u s",
		CTL_PACE_BURST, CTL_PACE_COST_S, wait_s);
	ctl_oauth_refuse(request, "slow_down", why);
	request->call->answer->status = 429;
	request->call->answer->retry_after_s = wait_s;
	free(why);
	return false;
}

static void by_refresh_token(const struct ctl_oauth_request *request, const json_t *form)
{
	const char *token = ctl_json_word(form, "refresh_token");
	json_t *family = ctl_oauth_refresh_find(request, token);
	char *next = ctl_oauth_refresh_draw(token);

	if (token[0] == '\0') {
		ctl_oauth_refuse(request, "invalid_request", "refresh_token is missing");
	} else if (family == NULL) {
		ctl_oauth_refuse(request, "invalid_grant",
				 "the login has ended, or is not this client's: log in again");
	} else if (keeps_pace(request, family, token)) {
		exchange(request, family, "family.refresh",
			 json_pack("{s:o, s:o}", "refresh", digest_of(token), "next",
				   digest_of(next)),
			 next);
	}
	ctl_secret_free(next);
	json_decref(family);
}

static void by_secret(const struct ctl_oauth_request *request)
{
	struct ctl_oauth_access access = {.subject = request->subject};
	struct ctl_oauth_request again;
	json_t *signer;

	if (request->is_public) {
		ctl_oauth_refuse(request, "unauthorized_client",
				 "a public client has no credentials of its own");
		return;
	}
	signer = ctl_oauth_signer(request->call);
	access.position = ctl_oauth_position(request->call);
	/* The secret may have been replaced before that position, while a key was being made. */
	if (signer != NULL && ctl_oauth_begin(request->call, &again))
		answer(request, signer, &access, NULL);
	ctl_oauth_signer_drop(signer);
}

void ctl_oauth_post_token(const struct ctl_http_call *call)
{
	const json_t *form = call->request->body;
	const char *type = ctl_json_word(form, "grant_type");
	struct ctl_oauth_request request;

	if (!ctl_oauth_begin(call, &request))
		return;
	if (ctl_oauth_field(form, "scope") != NULL) {
		ctl_oauth_refuse(&request, "invalid_scope",
				 "there are no scopes, since roles decide: leave scope out");
	} else if (strcmp(type, "authorization_code") == 0) {
		by_code(&request, form);
	} else if (strcmp(type, "refresh_token") == 0) {
		by_refresh_token(&request, form);
	} else if (strcmp(type, "client_credentials") == 0) {
		by_secret(&request);
	} else {
		ctl_oauth_refuse(&request,
				 type[0] == '\0' ? "invalid_request" : "unsupported_grant_type",
				 "grant_type has to be authorization_code, refresh_token or "
				 "client_credentials");
	}
}

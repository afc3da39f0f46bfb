/*
 * What a client asks about a token: that it end (RFC 7009), and whether it holds (RFC 7662). A
 * token tells by its form what it is, so token_type_hint is not looked at. Owns nothing.
 */
#include "control/daemon/oauth/handlers.h"

#include "control/daemon/gate/gate.h"
#include "control/daemon/oauth/endpoint.h"
#include "control/daemon/oauth/signer.h"
#include "control/shared/base/clock.h"
#include "control/shared/token/secret.h"

#include <stdlib.h>
#include <string.h>

/* NULL: the request is refused. */
static const char *begin(const struct ctl_http_call *call, struct ctl_oauth_request *ret_request)
{
	const char *token = ctl_oauth_field(call->request->body, "token");

	if (!ctl_oauth_begin(call, ret_request))
		return NULL;
	if (token == NULL)
		ctl_oauth_refuse(ret_request, "invalid_request", "token is missing");
	return token;
}

/* @param args  taken over. */
static void end(const struct ctl_oauth_request *request, const char *subject, const char *type,
		json_t *args)
{
	struct ctl_ledger_result result;

	if (!ctl_oauth_submit(request->call, type, subject, args, &result))
		return;
	if (result.accepted) {
		ctl_gate_audit(request->call, subject, "logout", request->subject, "ok");
	} else {
		ctl_oauth_cannot(request->call, &result);
	}
	ctl_ledger_result_fini(&result);
}

void ctl_oauth_post_revoke(const struct ctl_http_call *call)
{
	struct ctl_oauth_request request;
	const char *token = begin(call, &request);
	const char *why;
	json_t *family;
	json_t *claims;

	if (token == NULL)
		return;
	family = ctl_oauth_refresh_find(&request, token);
	claims = ctl_gate_verify_token(call->daemon->gate, token, &why);
	if (family != NULL) {
		end(&request, ctl_json_word(family, "subject"), "family.revoke",
		    json_pack("{s:s}", "family", ctl_json_word(family, "name")));
	} else if (strcmp(ctl_json_word(claims, "client_id"), request.client) == 0) {
		end(&request, ctl_json_word(claims, "sub"), "token.revoke",
		    ctl_oauth_revocation_of(claims));
	} else if (claims != NULL) {
		ctl_oauth_refuse(&request, "invalid_grant",
				 "the token was issued to another client");
	} /* What does not hold is as the client wants it: RFC 7009 2.2. */
	json_decref(claims);
	json_decref(family);
}

/* NULL: it does not hold, or is not this client's. */
static json_t *describe_refresh(const struct ctl_oauth_request *request, const char *token)
{
	json_t *family = ctl_oauth_refresh_find(request, token);
	uint64_t expires_ms = ctl_json_number(family, "expires_ms");
	char *digest = ctl_secret_digest(token);
	json_t *told = NULL;

	if (expires_ms > ctl_clock_wall_ms() &&
	    ctl_secret_is_same(digest, ctl_json_word(family, "refresh"))) {
		told = json_pack("{s:s, s:s, s:I}", "sub", ctl_json_word(family, "subject"),
				 "client_id", request->client, "exp",
				 (json_int_t)(expires_ms / 1000));
	}
	free(digest);
	json_decref(family);
	return told;
}

void ctl_oauth_post_introspect(const struct ctl_http_call *call)
{
	struct ctl_oauth_request request;
	const char *token = begin(call, &request);
	const char *why;
	json_t *told;

	if (token == NULL)
		return;
	if (request.is_public) {
		ctl_oauth_refuse(&request, "invalid_client", "only a client with a secret may ask");
		return;
	}
	told = ctl_gate_verify_token(call->daemon->gate, token, &why);
	if (told != NULL) {
		(void)json_object_del(told, "ctl");
		(void)json_object_del(told, "fam");
		ctl_json_set(told, "token_type", json_string("Bearer"));
	} else {
		told = describe_refresh(&request, token);
	}
	call->answer->json = told != NULL ? told : json_object();
	ctl_json_set(call->answer->json, "active", json_boolean(told != NULL));
}

/*
 * What anybody may know: the provider's endpoints (RFC 8414), its public keys, and where people of
 * this cluster log in. Owns nothing.
 */
#include "control/daemon/oauth/handlers.h"

#include "control/daemon/gate/gate.h"
#include "control/daemon/oauth/endpoint.h"
#include "control/daemon/oauth/redirect.h"
#include "control/daemon/oauth/routes.h"
#include "control/shared/base/heap.h"

#include <stdlib.h>

#define AT(origin, path) json_sprintf("%s/oauth/" path, (origin))
#define SECRETS "client_secret_basic", "client_secret_post"

#define METADATA(X)                                                                                \
	X(TEXT, issuer, "'url' of [security], or else the address that was asked", issuer)         \
	X(TEXT, authorization_endpoint, "", AT(issuer, "authorize"))                               \
	X(TEXT, token_endpoint, "", AT(issuer, "token"))                                           \
	X(TEXT, revocation_endpoint, "", AT(issuer, "revoke"))                                     \
	X(TEXT, introspection_endpoint, "", AT(issuer, "introspect"))                              \
	X(TEXT, jwks_uri, "", AT(issuer, "jwks"))                                                  \
	X(LIST, response_types_supported, "", json_pack("[s]", "code"))                            \
	X(LIST, response_modes_supported, "", json_pack("[s]", "query"))                           \
	X(LIST, grant_types_supported, "",                                                         \
	  json_pack("[s, s, s]", "authorization_code", "refresh_token", "client_credentials"))     \
	X(LIST, code_challenge_methods_supported, "", json_pack("[s]", "S256"))                    \
	X(LIST, token_endpoint_auth_methods_supported, "",                                         \
	  json_pack("[s, s, s]", SECRETS, "none"))                                                 \
	X(LIST, revocation_endpoint_auth_methods_supported, "",                                    \
	  json_pack("[s, s, s]", SECRETS, "none"))                                                 \
	X(LIST, introspection_endpoint_auth_methods_supported, "", json_pack("[s, s]", SECRETS))   \
	X(FLAG, authorization_response_iss_parameter_supported, "RFC 9207", true)
const struct ctl_resource ctl_oauth_metadata = CTL_RESOURCE("OAuthMetadata", METADATA);

void ctl_oauth_get_metadata(const struct ctl_http_call *call)
{
	char *issuer = ctl_oauth_issuer(call);

	call->answer->json = CTL_OBJECT(METADATA);
	free(issuer);
}

void ctl_oauth_get_jwks(const struct ctl_http_call *call)
{
	json_t *public = json_array();
	json_t *keys;

	/* Who asks may have a token of a key that another daemon has just made. */
	ctl_oauth_try_to_catch_up(call);
	keys = ctl_oauth_list(call, CTL_IDENTITY_KEY);
	for (size_t i = 0; i < json_array_size(keys); i++) {
		const json_t *key = json_array_get(keys, i);

		ctl_json_append(public, json_deep_copy(json_object_get(key, "public")));
	}
	call->answer->json = json_pack("{s:o}", "keys", public);
	json_decref(keys);
}

/* ---- where people log in ---- */

#define PROVIDER(X)                                                                                \
	X(TEXT, name, "", ctl_json_word(issuer, "name"))                                           \
	X(FLAG, built_in, "The page is the client quorate-page there", built_in)                   \
	X(TEXT, issuer, "", ctl_json_word(issuer, "url"))                                          \
	X(TEXT, client_id, "", ctl_json_word(issuer, "client_id"))                                 \
	X(TEXT, scope, "", ctl_oauth_field(issuer, "scope"), .none = true)                         \
	X(TEXT, audience, "For the authorization request", ctl_oauth_field(issuer, "audience"),    \
	  .none = true)                                                                            \
	X(FLAG, sends_iss, "Whether it announces the parameter iss of RFC 9207",                   \
	  built_in || json_is_true(json_object_get(endpoints, "sends_iss")))                       \
	X(TEXT, authorization_endpoint, "", ctl_json_word(endpoints, "authorization_endpoint"))    \
	X(TEXT, token_endpoint, "", ctl_json_word(endpoints, "token_endpoint"))                    \
	X(TEXT, revocation_endpoint, "", ctl_oauth_field(endpoints, "revocation_endpoint"),        \
	  .none = true)
static const struct ctl_resource provider = CTL_RESOURCE("Provider", PROVIDER);

#define LOGIN(X)                                                                                   \
	X(TEXT, cluster, "Its name", call->daemon->config->cluster)                                \
	X(FLAG, secured, "Whether every request needs credentials",                                \
	  ctl_gate_mode(call->daemon->gate) == SEAL_MODE_REQUIRED)                                 \
	X(FLAG, read_only, "Without credentials, changes from this caller's address are refused",  \
	  !ctl_http_trusts_anonymous(call))                                                        \
	X(LIST, providers, "External ones first; none in a cluster without a key", providers,      \
	  .of = &provider)                                                                         \
	X(LIST, unreachable, "Issuers whose endpoints cannot be determined now", unreachable)
const struct ctl_resource ctl_oauth_login = CTL_RESOURCE("Login", LOGIN);

static json_t *provider_json(const json_t *issuer, const json_t *endpoints, bool built_in)
{
	return CTL_OBJECT(PROVIDER);
}

/* The issuers that have a client for us. @param unreachable  gets names; or NULL. */
static json_t *external_providers(const struct ctl_http_call *call, json_t *unreachable)
{
	json_t *issuers = ctl_oauth_list(call, CTL_IDENTITY_ISSUER);
	json_t *providers = json_array();

	for (size_t i = 0; i < json_array_size(issuers); i++) {
		const json_t *issuer = json_array_get(issuers, i);
		json_t *endpoints;

		if (ctl_oauth_field(issuer, "client_id") == NULL)
			continue;
		endpoints = ctl_gate_endpoints(call->daemon->gate, issuer);
		if (ctl_oauth_field(endpoints, "authorization_endpoint") != NULL &&
		    ctl_oauth_field(endpoints, "token_endpoint") != NULL) {
			ctl_json_append(providers, provider_json(issuer, endpoints, false));
		} else if (unreachable != NULL) {
			ctl_json_append(unreachable, json_string(ctl_json_word(issuer, "name")));
		}
		json_decref(endpoints);
	}
	json_decref(issuers);
	return providers;
}

/* Its endpoints are those of the daemon that was asked, which the caller is known to reach. */
static json_t *own_provider(const struct ctl_http_call *call)
{
	char *origin = ctl_oauth_origin(call);
	char *url = ctl_oauth_issuer(call);
	json_t *own = json_pack("{s:s, s:s, s:s, s:o, s:o, s:o}", "name", "quorate", "url", url,
				"client_id", CTL_OAUTH_CLI, "authorization_endpoint",
				AT(origin, "authorize"), "token_endpoint", AT(origin, "token"),
				"revocation_endpoint", AT(origin, "revoke"));
	json_t *shown = provider_json(own, own, true);

	json_decref(own);
	free(url);
	free(origin);
	return shown;
}

static bool has_passwords(const struct ctl_http_call *call)
{
	json_t *users = ctl_oauth_list(call, CTL_IDENTITY_USER);
	bool found = false;

	for (size_t i = 0; !found && i < json_array_size(users); i++)
		found = ctl_oauth_field(json_array_get(users, i), "password") != NULL;
	json_decref(users);
	return found;
}

void ctl_oauth_get_login(const struct ctl_http_call *call)
{
	bool has_key = ctl_gate_has_key(call->daemon->gate);
	json_t *unreachable = json_array();
	json_t *providers;

	if (has_key)
		ctl_oauth_try_to_catch_up(call);
	providers = has_key ? external_providers(call, unreachable) : json_array();
	if (has_key &&
	    (json_array_size(providers) + json_array_size(unreachable) == 0 || has_passwords(call)))
		ctl_json_append(providers, own_provider(call));
	call->answer->json = CTL_OBJECT(LOGIN);
}

void ctl_oauth_admit_providers(const struct ctl_http_call *call)
{
	static const char *const asked[] = {"token_endpoint", "revocation_endpoint"};
	json_t *providers = external_providers(call, NULL);
	char *policy = ctl_heap_print("default-src 'none'; script-src 'self'; style-src 'self'; "
				      "img-src 'self'; base-uri 'none'; form-action 'none'; "
				      "frame-ancestors 'none'; connect-src 'self'");

	for (size_t i = 0; i < json_array_size(providers); i++) {
		for (unsigned j = 0; j < sizeof(asked) / sizeof(asked[0]); j++) {
			char *origin = ctl_oauth_origin_of(
				ctl_json_word(json_array_get(providers, i), asked[j]));

			if (origin != NULL)
				ctl_heap_add(&policy, " %s", origin);
			free(origin);
		}
	}
	ctl_http_answer_header(call->answer, "Content-Security-Policy", policy);
	free(policy);
	json_decref(providers);
}

/*
 * The secrets in a request, before it becomes a record: a password is hashed, a client's secret is
 * drawn and hashed, an issuer's is sealed. The first two get a verifier for SCRAM if that is
 * wanted. Owns nothing.
 */
#include "control/daemon/api/identity.h"

#include "control/daemon/api/api.h"
#include "control/daemon/gate/gate.h"
#include "control/daemon/gate/scram.h"
#include "control/daemon/identity/password.h"
#include "control/daemon/oauth/provider.h"
#include "control/shared/token/secret.h"

#include <stdlib.h>

#define SECRET_BYTES 32

/* A member that is absent, null, or a text of this length. False: in the answer. */
static bool take_text(const struct ctl_http_call *call, const char *name, size_t min_bytes,
		      const char **ret_text)
{
	const json_t *given = json_object_get(call->request->body, name);
	size_t size_bytes = json_string_length(given);

	*ret_text = json_string_value(given);
	if (given == NULL || json_is_null(given) ||
	    (size_bytes >= min_bytes && size_bytes <= CTL_PASSWORD_MAX))
		return true;
	return ctl_http_problem(call->answer, 400, "bad-argument", "choose another one",
				"'%s' has to be a text of %zu to %d bytes", name, min_bytes,
				CTL_PASSWORD_MAX);
}

/* The choice stays until a request changes it. @param secret  the new one, or NULL. */
static bool prepare_scram(const struct ctl_http_call *call, json_t *args, const char *secret)
{
	static const struct ctl_field field = {
		.name = "scram", .kind = CTL_FIELD_FLAG, .size_bytes = sizeof(bool)};
	json_t *holder =
		ctl_oauth_find(call, ctl_api_kind_of(call)->kind, ctl_json_word(args, "name"));
	bool has_verifier = ctl_scram_iterations(ctl_scram_of(holder, false), false) != 0 ||
			    ctl_scram_iterations(ctl_scram_of(holder, true), true) != 0;
	bool drops_imports = json_is_false(json_object_get(args, field.name)) ||
			     json_is_null(json_object_get(args, "password"));
	bool is_wanted = has_verifier;
	json_t *verifier;

	for (unsigned i = 0; i < 2 && drops_imports; i++) {
		if (json_object_get(holder, CTL_IDENTITY_SCRAM(i)) != NULL &&
		    !json_is_string(json_object_get(call->request->body, CTL_IDENTITY_SCRAM(i))))
			ctl_json_set(args, CTL_IDENTITY_SCRAM(i), json_null());
	}
	json_decref(holder);
	if (!ctl_api_member(call, &field, &is_wanted))
		return false;
	if (!is_wanted && json_object_get(args, field.name) != NULL) {
		ctl_json_set(args, field.name, json_null());
		return true;
	}
	(void)json_object_del(args, field.name);
	if (!is_wanted || (has_verifier && secret == NULL))
		return true;
	verifier = secret != NULL ? ctl_scram_verifier(secret) : NULL;
	if (verifier == NULL) {
		return ctl_http_problem(
			call->answer, 400, "bad-argument",
			"set a new password or secret in the same request",
			"SCRAM needs a verifier, which cannot be derived from a hash");
	}
	ctl_json_set(args, field.name, verifier);
	return true;
}

/* A deleted credential becomes "off", which also hides the verifier of the user's password. */
static bool prepare_import(const struct ctl_http_call *call, json_t *args, bool is_sha512)
{
	const char *member = CTL_IDENTITY_SCRAM(is_sha512);
	const json_t *given = json_object_get(args, member);
	json_t *verifier;

	if (given == NULL)
		return true;
	verifier = json_is_null(given) ? json_string("off")
				       : ctl_scram_import(ctl_json_word(args, member), is_sha512);
	if (verifier == NULL) {
		return ctl_http_problem(
			call->answer, 400, "bad-argument", "correct it",
			"'%s' needs 4096 to 16384 iterations, a salted password, and a "
			"salt of 1 to 96 bytes",
			member);
	}
	ctl_json_set(args, member, verifier);
	return true;
}

bool ctl_api_prepare_user(const struct ctl_http_call *call, json_t *args, char **ret_secret)
{
	struct ctl_password_hash hash;
	const char *password;
	enum qr_error error;

	(void)ret_secret;
	if (!take_text(call, "password", CTL_PASSWORD_MIN, &password) ||
	    !prepare_import(call, args, false) || !prepare_import(call, args, true) ||
	    !prepare_scram(call, args, password))
		return false;
	if (password == NULL)
		return true;
	error = ctl_password_hash(password, &hash);
	if (error != QR_OK) {
		ctl_http_problem(call->answer, 429, "too-many-requests", "try again in a second",
				 "the password cannot be hashed now (%s)", qr_error_text(error));
		call->answer->retry_after_s = 1;
		return false;
	}
	ctl_json_set(args, "password", json_string(hash.text));
	return true;
}

bool ctl_api_prepare_client(const struct ctl_http_call *call, json_t *args, char **ret_secret)
{
	static const struct ctl_field field = {
		.name = "new_secret", .kind = CTL_FIELD_FLAG, .size_bytes = sizeof(bool)};
	bool is_public = json_is_true(json_object_get(args, "public"));
	bool draws = false;

	if (!ctl_api_member(call, &field, &draws))
		return false;
	(void)json_object_del(args, field.name);
	if (draws || (call->request->method == CTL_HTTP_POST && !is_public)) {
		char *hash;

		*ret_secret = ctl_secret_draw(SECRET_BYTES);
		hash = ctl_secret_digest(*ret_secret);
		ctl_json_set(args, "secret", json_string(hash));
		free(hash);
	} else if (is_public) {
		ctl_json_set(args, "secret", json_null());
	}
	return prepare_scram(call, args, *ret_secret);
}

bool ctl_api_prepare_issuer(const struct ctl_http_call *call, json_t *args, char **ret_secret)
{
	const char *secret;
	char *sealed;

	(void)ret_secret;
	if (!take_text(call, "secret", SECRET_BYTES, &secret))
		return false;
	if (secret == NULL)
		return true;
	sealed = ctl_gate_seal(call->daemon->gate, CTL_GATE_ISSUER_SECRET, secret);
	if (sealed == NULL) {
		return ctl_http_problem(
			call->answer, 409, "no-key",
			"create one with 'quorate cluster key', and copy it to all nodes",
			"the cluster has no key to encrypt the issuer's secret with");
	}
	ctl_json_set(args, "secret", json_string(sealed));
	free(sealed);
	return true;
}

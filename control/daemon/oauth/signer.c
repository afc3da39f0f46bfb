/*
 * Signing keys. The control log holds the private half sealed under the cluster key; it is in the
 * clear only while a request needs it.
 */
#include "control/daemon/oauth/signer.h"

#include "control/daemon/gate/gate.h"
#include "control/daemon/oauth/provider.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/token/key.h"
#include "control/shared/token/secret.h"
#include "control/shared/token/token.h"

#include <stdlib.h>
#include <string.h>

#define PURPOSE "signing key"

void ctl_oauth_signer_drop(json_t *signer)
{
	json_t *private = json_object_get(signer, "d");
	/* Jansson has no way to wipe a string. */
	const union {
		const char *value;
		void *bytes;
	} text = {json_string_value(private)};

	if (private != NULL)
		seal_wipe(text.bytes, json_string_length(private));
	json_decref(signer);
}

static void cannot_sign(const struct ctl_http_call *call)
{
	ctl_http_problem(
		call->answer, 503, "cannot-issue",
		"see what quorate-controld printed, and that all machines have the same key "
		"file",
		"this daemon can neither create nor use a signing key");
}

/* The number of the cluster key that is in use; 0: there is none. */
static uint32_t key_in_use(const struct ctl_http_call *call)
{
	struct seal_keyring ring;
	uint32_t id = ctl_gate_keyring(call->daemon->gate, &ring) ? ring.keys[0].id : 0;

	seal_wipe(&ring, sizeof(ring));
	return id;
}

json_t *ctl_oauth_key_make(const struct ctl_http_call *call)
{
	uint32_t under = key_in_use(call);
	json_t *key = ctl_jwk_generate();
	char *sealed = key != NULL
			       ? ctl_gate_seal(call->daemon->gate, PURPOSE, ctl_json_word(key, "d"))
			       : NULL;
	json_t *args = NULL;

	if (sealed != NULL) {
		args = json_pack("{s:s, s:o, s:s, s:I}", "name", ctl_json_word(key, "kid"),
				 "public", ctl_jwk_public(key), "sealed", sealed, "under",
				 (json_int_t)under);
	} else {
		cannot_sign(call);
	}
	free(sealed);
	ctl_oauth_signer_drop(key);
	return args;
}

/*
 * Whether a signing key was ever made under the cluster key that is in use here. While the files of
 * the machines differ in their order, a daemon that is behind thus does not undo the replacement.
 */
static bool is_served(const struct ctl_identity *identity, uint32_t in_use)
{
	json_t *keys = ctl_identity_list(identity, CTL_IDENTITY_KEY);
	bool served = false;

	for (size_t i = 0; i < json_array_size(keys); i++)
		served = served || ctl_json_number(json_array_get(keys, i), "under") == in_use;
	json_decref(keys);
	return served;
}

/* NULL: a new one is needed. */
static json_t *open_current(const struct ctl_http_call *call, bool *ret_is_first)
{
	uint32_t in_use = key_in_use(call);
	const struct ctl_identity *identity =
		ctl_state_identity(ctl_ledger_lock(call->daemon->ledger));
	json_t *stored = json_incref((json_t *)ctl_identity_signing_key(identity));
	bool is_good = is_served(identity, in_use);
	char *private = NULL;
	json_t *key = NULL;

	ctl_ledger_unlock(call->daemon->ledger);
	*ret_is_first = stored == NULL;
	if (is_good) {
		private = ctl_gate_unseal(call->daemon->gate, PURPOSE,
					  ctl_json_word(stored, "sealed"));
	}
	if (private != NULL) {
		key = json_copy(json_object_get(stored, "public")); /* the state shares its own */
		ctl_json_set(key, "d", json_string(private));
	}
	ctl_secret_free(private);
	json_decref(stored);
	return key;
}

json_t *ctl_oauth_signer(const struct ctl_http_call *call)
{
	struct ctl_ledger_result result;
	bool is_first;
	json_t *key = open_current(call, &is_first);
	json_t *args = key == NULL ? ctl_oauth_key_make(call) : NULL;
	char by[16];

	if (args == NULL)
		return key;
	(void)snprintf(by, sizeof(by), "node:%u", call->daemon->node);
	ctl_json_set(args, "first", json_boolean(is_first));
	if (!ctl_oauth_submit(call, "key.create", by, args, &result))
		return NULL;
	if (result.accepted)
		ctl_gate_audit(call, by, "makeSigningKey", NULL, "ok");
	key = open_current(call, &is_first); /* ours, or that of a daemon that was faster */
	if (key == NULL && result.accepted) {
		cannot_sign(call);
	} else if (key == NULL) {
		ctl_oauth_cannot(call, &result);
	}
	ctl_ledger_result_fini(&result);
	return key;
}

json_t *ctl_oauth_sign(const struct ctl_http_call *call, const json_t *signer,
		       const struct ctl_oauth_access *access)
{
	json_int_t now_s = (json_int_t)(ctl_clock_wall_ms() / 1000);
	json_int_t end_s = now_s + (json_int_t)access->life_s;
	char *issuer = ctl_oauth_issuer(call);
	char *drawn = ctl_secret_draw(16);
	char *id =
		ctl_heap_print("t%s", drawn); /* no '-' in front: people type it as an argument */
	char *audience = ctl_heap_print("quorate:%s%s%s", call->daemon->config->cluster,
					access->service != NULL ? ":service:" : "",
					access->service != NULL ? access->service : "");
	json_t *claims =
		json_pack("{s:s, s:s, s:s, s:s, s:I, s:I, s:s, s:s*, s:I, s:O*}", "iss", issuer,
			  "sub", access->subject, "aud", audience, "client_id", access->client,
			  "iat", now_s, "exp", end_s, "jti", id, "fam", access->family, "ctl",
			  (json_int_t)access->position, "roles", access->roles);
	char *token = ctl_token_sign(signer, claims);
	json_t *made = NULL;

	if (token != NULL) {
		made = json_pack("{s:s, s:s, s:s, s:I}", "token", token, "id", id, "subject",
				 access->subject, "expires_ms", end_s * 1000);
	} else {
		cannot_sign(call);
	}
	ctl_secret_free(token);
	json_decref(claims);
	free(audience);
	free(id);
	free(drawn);
	free(issuer);
	return made;
}

json_t *ctl_oauth_revocation_of(const json_t *claims)
{
	return json_pack("{s:s, s:s, s:I}", "id", ctl_json_word(claims, "jti"), "subject",
			 ctl_json_word(claims, "sub"), "expires_ms",
			 (json_int_t)ctl_json_number(claims, "exp") * 1000);
}

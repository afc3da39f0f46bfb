/*
 * A session is base64url of a JSON object with as much of a caller as ctl_gate_review needs. It
 * holds no secret. All logins of a subject with one password give the same text. Owns nothing.
 */
#include "control/daemon/gate/session.h"
#include "control/daemon/gate/internal.h"

#include "control/shared/base/json.h"
#include "control/shared/token/base64url.h"
#include "control/shared/token/issuer.h"
#include "control/shared/token/secret.h"

#include <stdlib.h>
#include <string.h>

#define SESSION_MAX_BYTES 6144u /* before base64url; it must fit a header */

struct ctl_http_caller ctl_gate_caller_of(enum ctl_identity_kind kind, const json_t *holder)
{
	struct ctl_http_caller caller = {
		.via = CTL_VIA_SECRET,
		.claims = json_pack("{s:O}", "since", json_object_get(holder, "since")),
	};

	(void)snprintf(caller.subject, sizeof(caller.subject), "%s:%s",
		       kind == CTL_IDENTITY_USER ? "user" : "client",
		       ctl_json_word(holder, "name"));
	return caller;
}

/* Any change of an issuer ends the sessions that it vouched for. */
static json_t *digest_of(const json_t *issuer)
{
	char *text = json_dumps(issuer, JSON_COMPACT | JSON_SORT_KEYS);
	char *digest = ctl_secret_digest(text != NULL ? text : "");
	json_t *value = json_string(digest);

	free(digest);
	free(text);
	return value;
}

/* Of an issuer's role claim, only the values that gave the caller a role remain. */
static json_t *needed_claims(const struct ctl_http_caller *caller)
{
	static const char *const names[] = {"jti", "fam", "ctl", "iat", "since", "certificate"};
	const char *role_claim = ctl_json_word(caller->signer, "claim");
	json_t *claims = json_object();

	if (caller->via == CTL_VIA_ISSUER) {
		ctl_json_set(claims, role_claim[0] != '\0' ? role_claim : "roles",
			     ctl_issuer_values(caller->signer, caller->claims));
	}
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		json_t *value = json_object_get(caller->claims, names[i]);

		if (value != NULL)
			ctl_json_set(claims, names[i], json_incref(value));
	}
	return claims;
}

char *ctl_gate_session_of(const struct ctl_http_caller *caller)
{
	json_t *object = json_pack(
		"{s:s, s:i, s:I, s:o, s:O*, s:o*}", "subject", caller->subject, "via",
		(int)caller->via, "expires_ms", (json_int_t)caller->expires_ms, "claims",
		needed_claims(caller), "signer", json_object_get(caller->signer, "name"), "issuer",
		caller->via == CTL_VIA_ISSUER ? digest_of(caller->signer) : NULL);
	char *text = json_dumps(object, JSON_COMPACT | JSON_SORT_KEYS);
	char *session = text != NULL && strlen(text) <= SESSION_MAX_BYTES
				? ctl_base64url(text, strlen(text))
				: NULL;

	free(text);
	json_decref(object);
	return session;
}

static bool resume(const struct ctl_state *state, const json_t *object,
		   struct ctl_http_caller *caller)
{
	const char *signer = ctl_json_word(object, "signer");
	uint64_t via = ctl_json_number(object, "via");
	bool is_known = via == CTL_VIA_TOKEN || via == CTL_VIA_SECRET || via == CTL_VIA_CERTIFICATE;

	if (via == CTL_VIA_ISSUER) {
		json_t *digest;

		caller->signer = json_incref((json_t *)ctl_identity_find(
			ctl_state_identity(state), CTL_IDENTITY_ISSUER, signer));
		digest = digest_of(caller->signer);
		is_known = json_equal(digest, json_object_get(object, "issuer"));
		json_decref(digest);
	} else {
		caller->signer = json_pack("{s:s}", "name", signer);
	}
	if (!is_known)
		return false;
	caller->via = (enum ctl_http_via)via;
	caller->expires_ms = ctl_json_number(object, "expires_ms");
	caller->claims = json_incref(json_object_get(object, "claims"));
	(void)snprintf(caller->subject, sizeof(caller->subject), "%s",
		       ctl_json_word(object, "subject"));
	return ctl_gate_review(state, caller) == NULL;
}

bool ctl_gate_resume_session(const struct ctl_state *state, const char *session,
			     struct ctl_http_caller *caller)
{
	size_t size_bytes = 0;
	uint8_t *text = ctl_base64url_read(session, strlen(session), &size_bytes);
	json_t *object = text != NULL ? json_loadb((char *)text, size_bytes, 0, NULL) : NULL;
	bool holds = resume(state, object, caller);

	if (!holds)
		caller->via = CTL_VIA_NONE;
	json_decref(object);
	free(text);
	return holds;
}

json_t *ctl_gate_session_grants(struct ctl_gate *gate, const char *session)
{
	const struct ctl_state *state = ctl_ledger_lock(gate->daemon->ledger);
	struct ctl_http_caller caller = {0};
	json_t *grants = NULL;

	if (ctl_gate_resume_session(state, session, &caller)) {
		grants = ctl_identity_patterns(
			ctl_state_identity(state),
			&(struct ctl_identity_who){caller.subject, caller.roles});
	}
	ctl_ledger_unlock(gate->daemon->ledger);
	ctl_http_caller_fini(&caller);
	return grants;
}

/*
 * What the API takes and shows of users, clients, roles and issuers. Owns nothing. A member is
 * shown only if it has a row here, so no hash leaves by mistake. The state judges what comes in.
 */
#include "control/daemon/api/identity.h"

#include "consensus/base/assert.h"
#include "control/daemon/gate/scram.h"
#include "control/shared/token/issuer.h"

#include <string.h>

static json_t *kept(const json_t *thing, const char *member)
{
	const json_t *value = json_object_get(thing, member);

	return value != NULL ? json_deep_copy(value) : json_null();
}

static json_t *own_grants(const json_t *thing)
{
	return json_object_get(thing, "grants") != NULL ? kept(thing, "grants") : json_array();
}

/* clang-format off */

/* A member that requests give and answers show; `thing` is at hand. */
#define BOTH(X, kind, name, about, ...) X(kind, name, about, kept(thing, #name), .unread = true, ##__VA_ARGS__)
/* One that only requests have. */
#define TAKEN(X, kind, name, about, ...) X(kind, name, about, NULL, .unread = true, ##__VA_ARGS__)
#define HAS(name) (json_object_get(thing, #name) != NULL)
#define NAME(X) BOTH(X, TEXT, name, "Up to 40 letters, digits, '.', '_', '-' and '@'", .needed = true)
#define CREATED(X) X(WHOLE, created_ms, "Since 1970; null: it is built in", kept(thing, "created_ms"), .none = true)
#define ITERATIONS(is_sha512) ctl_scram_iterations(ctl_scram_of(thing, is_sha512), is_sha512)
#define SCRAM(X) X(FLAG, scram, "Kafka's clients may use SCRAM. Switching it on needs a new password or secret", ITERATIONS(false) + ITERATIONS(true) != 0, .unread = true)
#define CERTIFICATE(X) BOTH(X, TEXT, certificate, "The name of the client certificates that identify it, such as CN=app,O=Acme", .none = true)
#define BUILT_IN(X) X(FLAG, built_in, "It cannot be changed", HAS(built_in))

#define LOSS(X) \
	X(TEXT, subject, "Or ISSUER:CLAIM=VALUE: any subject whose token has that claim", NULL) \
	X(WORD, verb, "", NULL, .words = ctl_identity_verbs) \
	X(TEXT, resource, "Such as nodes, or logs:PATTERN; a part of a pattern may remain", NULL)
static const struct ctl_resource loss = CTL_RESOURCE("Loss", LOSS);
#define LOSSES(X) X(LIST, losses, "The rights that each subject loses", NULL, .of = &loss)

#define GRANT(X) \
	X(WORD, resource, "", NULL, .words = ctl_identity_resources) \
	X(TEXT, pattern, "Of logs, consumer groups or services: a name, or its beginning and '*'", NULL, .optional = true) \
	X(LIST, verbs, "append, create, transact and trim (logs only), describe and delete (logs and consumer-groups), read, admin (not the audit), register and call (services only), consume (consumer-groups only); none implies another", NULL)
static const struct ctl_resource grant = CTL_RESOURCE("Grant", GRANT);

#define OWN_GRANT(X) \
	X(TEXT, label, "Names the grant, such as the ACL that it stands for. Alone it grants nothing", NULL) \
	X(WORD, resource, "", NULL, .words = ctl_identity_resources, .optional = true) \
	X(TEXT, pattern, "", NULL, .optional = true) \
	X(LIST, verbs, "", NULL, .optional = true)
static const struct ctl_resource own_grant = CTL_RESOURCE("OwnGrant", OWN_GRANT);

#define HOLDER_TAKEN(X) \
	TAKEN(X, LIST, grant, "Grants to add to its own role", .of = &own_grant) \
	TAKEN(X, LIST, revoke, "The labels of grants to remove from its own role")
#define HOLDER_SHOWN(X) \
	X(LIST, grants, "Its own role, which holds its ACLs", own_grants(thing), .of = &own_grant) \
	X(WHOLE, scram_sha_256_iterations, "0: it has no such credential", ITERATIONS(false)) \
	X(WHOLE, scram_sha_512_iterations, "Likewise", ITERATIONS(true))

#define MAPPING(X) \
	X(TEXT, value, "The claim's value that grants the role", NULL) \
	X(TEXT, role, "has this role", NULL)
static const struct ctl_resource mapping = CTL_RESOURCE("Mapping", MAPPING);
static const struct ctl_resource jwk = {.name = "PublicKey"};

/* KIND_BOTH, KIND_TAKEN and KIND_SHOWN are the members of a kind, besides its name. */
#define USER_BOTH(X, is_new) \
	BOTH(X, LIST, roles, "") \
	BOTH(X, WHOLE, uid, "The local user that acts as this user on the Unix socket", .none = true) \
	CERTIFICATE(X) SCRAM(X)
#define USER_TAKEN(X) HOLDER_TAKEN(X) \
	TAKEN(X, TEXT, scram_sha_256, "A credential to import, in hexadecimal: two bytes of iterations, SaltedPassword, and the salt. Or '=' and base64url of the iterations, StoredKey, ServerKey and the salt", .none = true) \
	TAKEN(X, TEXT, scram_sha_512, "Likewise", .none = true) \
	TAKEN(X, TEXT, password, "8 to 1,024 bytes; a change ends the user's tokens", .none = true)
#define USER_SHOWN(X) HOLDER_SHOWN(X) X(FLAG, has_password, "", HAS(password))

#define CLIENT_BOTH(X, is_new) \
	BOTH(X, LIST, roles, "Its roles when it authenticates with its own secret") \
	BOTH(X, LIST, redirects, "Where a login may return to; they match exactly") \
	BOTH(X, FLAG, public, "It has no secret and no roles, and only acts for users") \
	CERTIFICATE(X) SCRAM(X)
#define CLIENT_TAKEN(X) HOLDER_TAKEN(X) TAKEN(X, FLAG, new_secret, "Generate a new secret, and end the client's tokens")
#define CLIENT_SHOWN(X) HOLDER_SHOWN(X) BUILT_IN(X)

#define ROLE_BOTH(X, is_new) BOTH(X, LIST, grants, "", .of = &grant)
#define ROLE_TAKEN(X)
#define ROLE_SHOWN(X) BUILT_IN(X)

#define ISSUER_BOTH(X, is_new) \
	BOTH(X, TEXT, url, "The iss of its tokens; discovery begins there", .needed = (is_new)) \
	BOTH(X, TEXT, audience, "What their aud must be or hold", .needed = (is_new)) \
	BOTH(X, TEXT, type, "Their typ: at+jwt (the default) or JWT", .none = true) \
	BOTH(X, TEXT, claim, "Where roles come from: a name (roles by default), or a path with dots", .none = true) \
	BOTH(X, LIST, mappings, "", .of = &mapping) \
	BOTH(X, TEXT, client_id, "The client id of 'quorate login' and the page at the issuer", .none = true) \
	BOTH(X, TEXT, scope, "The scopes that they request", .none = true) \
	BOTH(X, TEXT, jwks_url, "Where its keys are, in place of discovery", .none = true) \
	BOTH(X, LIST, keys, "Its public keys, in place of fetching any", .of = &jwk) \
	BOTH(X, TEXT, algorithm, "The algorithm of RSA keys that name none: RS256 (the default) or PS256", .none = true) \
	BOTH(X, TEXT, ca, "A file of certificates on the daemons' machines", .none = true)
#define ISSUER_TAKEN(X) TAKEN(X, TEXT, secret, "32 bytes at least, for HS256, in place of keys", .none = true)
#define ISSUER_SHOWN(X) X(FLAG, has_secret, "", HAS(secret))

/* NOLINTNEXTLINE(bugprone-macro-parentheses): they are initializers */
#define FIELDS(rows) .fields = (const struct ctl_field[]){rows{0}}
#define SHOWN(KIND, X) NAME(X) KIND##_BOTH(X, false) KIND##_SHOWN(X) CREATED(X)
/* The five resources of a kind, and how one is shown. `more`: in the answer to a change. */
#define DESCRIBE(kind, title, KIND, more) \
	const struct ctl_resource ctl_api_##kind = {title, FIELDS(SHOWN(KIND, CTL_ROW))}; \
	const struct ctl_resource ctl_api_##kind##s = {title "s", \
		FIELDS(CTL_ROW(LIST, kind##s, "By name", NULL, .of = &ctl_api_##kind))}; \
	const struct ctl_resource ctl_api_new_##kind = {"New" title, .is_body = true, \
		FIELDS(NAME(CTL_ROW) KIND##_BOTH(CTL_ROW, true) KIND##_TAKEN(CTL_ROW))}; \
	const struct ctl_resource ctl_api_##kind##_patch = {title "Patch", .is_body = true, \
		.about = "Omitted members keep their values; a list replaces the old one; null removes", \
		FIELDS(KIND##_BOTH(CTL_ROW, false) KIND##_TAKEN(CTL_ROW))}; \
	const struct ctl_resource ctl_api_changed_##kind = {"Changed" title, .base = &ctl_api_##kind, \
		FIELDS(LOSSES(CTL_ROW) more(CTL_ROW))}; \
	static json_t *show_##kind(const json_t *thing) \
	{ \
		json_t *object = json_object(); \
		SHOWN(KIND, CTL_SET) \
		return object; \
	}
#define NOTHING(X)
#define SECRET(X) X(TEXT, secret, "Shown once: not in a dry run, nor to a repeated request", NULL, .optional = true)

DESCRIBE(user, "User", USER, NOTHING)
DESCRIBE(client, "Client", CLIENT, SECRET)
DESCRIBE(role, "Role", ROLE, NOTHING)
DESCRIBE(issuer, "Issuer", ISSUER, NOTHING)

#define RATES(X) \
	BOTH(X, WHOLE, append_rate, "Bytes a second, at each server; null: the default applies", .none = true) \
	BOTH(X, WHOLE, read_rate, "Likewise", .none = true)
#define QUOTA(X) BOTH(X, TEXT, name, "A subject, default, client-id=ID or default-client-id") RATES(X)
static const struct ctl_resource quota = CTL_RESOURCE("Quota", QUOTA);
const struct ctl_resource ctl_api_quotas = {"Quotas", FIELDS(CTL_ROW(LIST, quotas, "By name", NULL, .of = &quota))};
const struct ctl_resource ctl_api_quota_patch = {"QuotaPatch", .is_body = true, FIELDS(RATES(CTL_ROW))};
const struct ctl_resource ctl_api_changed_quota = {"ChangedQuota", .base = &quota, FIELDS(LOSSES(CTL_ROW))};

static json_t *show_quota(const json_t *thing)
{
	return CTL_OBJECT(QUOTA);
}

const struct ctl_resource ctl_api_deleted_thing = {"Deleted", FIELDS(NAME(CTL_ROW) LOSSES(CTL_ROW))};

static const struct ctl_api_kind kinds[] = {
	{CTL_IDENTITY_USER, "user", "users", show_user, ctl_api_prepare_user, NULL},
	{CTL_IDENTITY_CLIENT, "client", "clients", show_client, ctl_api_prepare_client, NULL},
	{CTL_IDENTITY_ROLE, "role", "roles", show_role, NULL, NULL},
	{CTL_IDENTITY_ISSUER, "issuer", "issuers", show_issuer, ctl_api_prepare_issuer, ctl_issuer_problem},
	{CTL_IDENTITY_QUOTA, "quota", "quotas", show_quota, NULL, NULL},
};
/* clang-format on */

const struct ctl_api_kind *ctl_api_kind_of(const struct ctl_http_call *call)
{
	const char *plural = call->request->route->path + strlen("/v1/");
	const struct ctl_api_kind *kind = kinds;

	while (strncmp(plural, kind->plural, strlen(kind->plural)) != 0) {
		kind++;
		QR_ASSERT(kind < kinds + sizeof(kinds) / sizeof(kinds[0]));
	}
	return kind;
}

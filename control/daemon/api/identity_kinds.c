/*
 * What the API takes and shows of users, clients, roles and issuers. Owns nothing. A member is
 * shown only if it has a row here, so no hash leaves by mistake. The state judges what comes in.
 */
#include "control/daemon/api/identity.h"

#include "consensus/base/assert.h"
#include "control/daemon/gate/scram.h"
#include "control/shared/api/identity.h"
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

#define HAS(name) (json_object_get(thing, #name) != NULL)
#define CREATED(X) X(WHOLE, created_ms, "Since 1970; null: it is built in", kept(thing, "created_ms"), .none = true)
#define ITERATIONS(is_sha512) ctl_scram_iterations(ctl_scram_of(thing, is_sha512), is_sha512)
#define BUILT_IN(X) X(FLAG, built_in, "It cannot be changed", HAS(built_in))

#define LOSS(X) \
	X(TEXT, subject, "Or ISSUER:CLAIM=VALUE: any subject whose token has that claim", NULL) \
	X(WORD, verb, "", NULL, .words = ctl_identity_verbs) \
	X(TEXT, resource, "Such as nodes, or logs:PATTERN; a part of a pattern may remain", NULL)
static const struct ctl_resource loss = CTL_RESOURCE("Loss", LOSS);
#define LOSSES(X) X(LIST, losses, "The rights that each subject loses", NULL, .of = &loss)

#define HOLDER_SHOWN(X) \
	X(LIST, grants, "Its own role, which holds its ACLs", own_grants(thing), .of = &ctl_api_own_grant) \
	X(WHOLE, scram_sha_256_iterations, "0: it has no such credential", ITERATIONS(false)) \
	X(WHOLE, scram_sha_512_iterations, "Likewise", ITERATIONS(true))

/* KIND_SHOWN are the members that only answers have. */
#define USER_SHOWN(X) HOLDER_SHOWN(X) X(FLAG, has_password, "", HAS(password))
#define CLIENT_SHOWN(X) HOLDER_SHOWN(X) BUILT_IN(X)
#define ROLE_SHOWN(X) BUILT_IN(X)

#define ISSUER_SHOWN(X) X(FLAG, has_secret, "", HAS(secret))

#define SHOWN(KIND, X) NAME(X) KIND##_BOTH(X, false) KIND##_SHOWN(X) CREATED(X)
/* The answers about a kind, and how one is shown. `more`: in the answer to a change. */
#define DESCRIBE(kind, title, KIND, more) \
	const struct ctl_resource ctl_api_##kind = {title, FIELDS(SHOWN(KIND, CTL_ROW))}; \
	const struct ctl_resource ctl_api_##kind##s = {title "s", \
		FIELDS(CTL_ROW(LIST, kind##s, "By name", NULL, .of = &ctl_api_##kind))}; \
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

#define QUOTA(X) BOTH(X, TEXT, name, "A subject, default, client-id=ID or default-client-id") RATES(X)
static const struct ctl_resource quota = CTL_RESOURCE("Quota", QUOTA);
const struct ctl_resource ctl_api_quotas = {"Quotas", FIELDS(CTL_ROW(LIST, quotas, "By name", NULL, .of = &quota))};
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
	const char *plural = call->request->route->action->path + strlen("/v1/");
	const struct ctl_api_kind *kind = kinds;

	while (strncmp(plural, kind->plural, strlen(kind->plural)) != 0) {
		kind++;
		QR_ASSERT(kind < kinds + sizeof(kinds) / sizeof(kinds[0]));
	}
	return kind;
}

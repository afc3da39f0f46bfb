/* The bodies of the requests that change users, clients, roles, issuers and quotas. */
#include "control/shared/api/identity.h"
#include "control/shared/api/bodies.h"
#include "control/shared/base/rights.h"

/* clang-format off */
#define GRANT(X) \
	X(WORD, resource, "", NULL, .words = ctl_identity_resources) \
	X(TEXT, pattern, "Of logs, consumer groups or services: a name, or its beginning and '*'", NULL, .optional = true) \
	X(LIST, verbs, "append, create, transact and trim (logs only), describe and delete (logs and consumer-groups), read, admin (not the audit), register and call (services only), consume (consumer-groups only); none implies another", NULL)
const struct ctl_resource ctl_api_grant = CTL_RESOURCE("Grant", GRANT);

#define OWN_GRANT(X) \
	X(TEXT, label, "Names the grant, such as the ACL that it stands for. Alone it grants nothing", NULL) \
	X(WORD, resource, "", NULL, .words = ctl_identity_resources, .optional = true) \
	X(TEXT, pattern, "", NULL, .optional = true) \
	X(LIST, verbs, "", NULL, .optional = true)
const struct ctl_resource ctl_api_own_grant = CTL_RESOURCE("OwnGrant", OWN_GRANT);

#define MAPPING(X) \
	X(TEXT, value, "The claim's value that grants the role", NULL) \
	X(TEXT, role, "has this role", NULL)
const struct ctl_resource ctl_api_mapping = CTL_RESOURCE("Mapping", MAPPING);
const struct ctl_resource ctl_api_jwk = {.name = "PublicKey"};

#define DESCRIBE(kind, title, KIND) \
	const struct ctl_resource ctl_api_new_##kind = {"New" title, .is_body = true, \
		FIELDS(NAME(CTL_ROW) KIND##_BOTH(CTL_ROW, true) KIND##_TAKEN(CTL_ROW, true))}; \
	const struct ctl_resource ctl_api_##kind##_patch = {title "Patch", .is_body = true, \
		.about = "Omitted members keep their values; a list replaces the old one; null removes", \
		FIELDS(KIND##_BOTH(CTL_ROW, false) KIND##_TAKEN(CTL_ROW, false))}

DESCRIBE(user, "User", USER);
DESCRIBE(client, "Client", CLIENT);
DESCRIBE(role, "Role", ROLE);
DESCRIBE(issuer, "Issuer", ISSUER);
const struct ctl_resource ctl_api_quota_patch = {"QuotaPatch", .is_body = true, FIELDS(RATES(CTL_ROW))};
/* clang-format on */

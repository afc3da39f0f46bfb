/*
 * The routes of users, clients, roles and issuers: the same five for each.
 */
#include "control/daemon/api/identity.h"
#include "control/daemon/http/text.h"

#define LISTED(resource) ANSWERS(OBJECT(200, "By name", resource))
#define SHOWN(resource) ANSWERS(OBJECT(200, "As it is", resource))
#define CREATED(resource)                                                                          \
	ANSWERS(OBJECT(200, "Dry run: the result that it would have", resource),                   \
		MADE(201, "It was created", resource))
#define ALTERED(resource)                                                                          \
	ANSWERS(OBJECT(200, "Its new state; in a dry run, the state that it would have", resource))
#define DELETED ANSWERS(OBJECT(200, "It is deleted; or a dry run", ctl_api_deleted_thing))

/* clang-format off */
static const struct ctl_http_route routes[] = {
	{ACTION(GET, "/v1/users", NULL, "fresh?", "getUsers", "All users"),
	 ctl_api_get_things, CTL_RULE_IDENTITY_READ, TEXT("identity", LISTED(ctl_api_users))},
	{&ctl_action_create_user, ctl_api_change_thing, CTL_RULE_IDENTITY_ADMIN,
	 TEXT("identity", CREATED(ctl_api_changed_user),
	      .problems = "user-exists no-such-user too-many no-such-role in-use")},
	{ACTION(GET, "/v1/users/{user}", NULL, "fresh?", "getUser", "A user"),
	 ctl_api_get_thing, CTL_RULE_IDENTITY_READ, TEXT("identity", SHOWN(ctl_api_user), .problems = "no-such-user")},
	{&ctl_action_alter_user, ctl_api_change_thing, CTL_RULE_IDENTITY_ADMIN,
	 TEXT("identity", ALTERED(ctl_api_changed_user),
	      .problems = "no-such-user no-such-role in-use too-many")},
	{&ctl_action_delete_user, ctl_api_change_thing, CTL_RULE_IDENTITY_ADMIN,
	 TEXT("identity", DELETED, .problems = "bad-argument no-such-user",
	      .about = "Its tokens and tickets end, and do not come back with its name.")},

	{ACTION(GET, "/v1/clients", NULL, "fresh?", "getClients", "All clients"),
	 ctl_api_get_things, CTL_RULE_IDENTITY_READ, TEXT("identity", LISTED(ctl_api_clients))},
	{&ctl_action_create_client, ctl_api_change_thing, CTL_RULE_IDENTITY_ADMIN,
	 TEXT("identity", CREATED(ctl_api_changed_client),
	      .problems = "client-exists no-such-client too-many no-such-role in-use")},
	{ACTION(GET, "/v1/clients/{client}", NULL, "fresh?", "getClient", "A client"),
	 ctl_api_get_thing, CTL_RULE_IDENTITY_READ, TEXT("identity", SHOWN(ctl_api_client), .problems = "no-such-client")},
	{&ctl_action_alter_client, ctl_api_change_thing, CTL_RULE_IDENTITY_ADMIN,
	 TEXT("identity", ALTERED(ctl_api_changed_client),
	      .problems = "no-such-client built-in no-such-role in-use too-many")},
	{&ctl_action_delete_client, ctl_api_change_thing, CTL_RULE_IDENTITY_ADMIN,
	 TEXT("identity", DELETED, .problems = "bad-argument no-such-client built-in",
	      .about = "Its tokens and tickets end, and so do the logins that were created through it.")},

	{ACTION(GET, "/v1/roles", NULL, "fresh?", "getRoles", "All roles"),
	 ctl_api_get_things, CTL_RULE_IDENTITY_READ, TEXT("identity", LISTED(ctl_api_roles))},
	{&ctl_action_create_role, ctl_api_change_thing, CTL_RULE_IDENTITY_ADMIN,
	 TEXT("identity", CREATED(ctl_api_changed_role),
	      .problems = "role-exists no-such-role too-many")},
	{ACTION(GET, "/v1/roles/{role}", NULL, "fresh?", "getRole", "A role"),
	 ctl_api_get_thing, CTL_RULE_IDENTITY_READ, TEXT("identity", SHOWN(ctl_api_role), .problems = "no-such-role")},
	{&ctl_action_alter_role, ctl_api_change_thing, CTL_RULE_IDENTITY_ADMIN,
	 TEXT("identity", ALTERED(ctl_api_changed_role),
	      .problems = "no-such-role built-in")},
	{&ctl_action_delete_role, ctl_api_change_thing, CTL_RULE_IDENTITY_ADMIN,
	 TEXT("identity", DELETED, .problems = "bad-argument no-such-role built-in",
	      .about = "Users, clients and mappings lose the role.")},

	{ACTION(GET, "/v1/issuers", NULL, "fresh?", "getIssuers", "All issuers"),
	 ctl_api_get_things, CTL_RULE_IDENTITY_READ, TEXT("identity", LISTED(ctl_api_issuers))},
	{&ctl_action_create_issuer, ctl_api_change_thing, CTL_RULE_IDENTITY_ADMIN,
	 TEXT("identity", CREATED(ctl_api_changed_issuer),
	      .problems = "issuer-exists no-such-issuer too-many no-such-role in-use bad-name no-key")},
	{ACTION(GET, "/v1/issuers/{issuer}", NULL, "fresh?", "getIssuer", "An issuer"),
	 ctl_api_get_thing, CTL_RULE_IDENTITY_READ, TEXT("identity", SHOWN(ctl_api_issuer), .problems = "no-such-issuer")},
	{&ctl_action_alter_issuer, ctl_api_change_thing, CTL_RULE_IDENTITY_ADMIN,
	 TEXT("identity", ALTERED(ctl_api_changed_issuer),
	      .problems = "no-such-issuer no-such-role in-use bad-name no-key")},
	{&ctl_action_delete_issuer, ctl_api_change_thing, CTL_RULE_IDENTITY_ADMIN,
	 TEXT("identity", DELETED, .problems = "bad-argument no-such-issuer",
	      .about = "The tokens that it has issued end, and do not come back with its name.")},

	{ACTION(GET, "/v1/quotas", NULL, "fresh?", "getQuotas", "All quotas"),
	 ctl_api_get_things, CTL_RULE_NODES_READ, TEXT("identity", LISTED(ctl_api_quotas))},
	{&ctl_action_alter_quota, ctl_api_change_thing, CTL_RULE_NODES_ADMIN,
	 TEXT("identity", ALTERED(ctl_api_changed_quota),
	      .problems = "too-many", .about = "An omitted rate stays, and null removes one. A quota exists while it has a rate.")},

	{&ctl_action_can_i, ctl_api_can_i, CTL_RULE_SUBJECT,
	 TEXT("identity", ANSWERS(OBJECT(200, "Yes or no", ctl_api_permission)),
	      .about = "Asking about another subject requires 'read' on identity.",
	      .problems = "bad-argument no-such-user no-such-client")},
};
/* clang-format on */

const struct ctl_http_table ctl_api_identity_routes = CTL_HTTP_TABLE(routes);

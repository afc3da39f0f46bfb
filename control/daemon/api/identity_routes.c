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
	{CTL_HTTP_GET, "/v1/users", ctl_api_get_things, CTL_RULE_IDENTITY_READ, NULL, "fresh?",
	 TEXT("getUsers", "identity", "All users", LISTED(ctl_api_users))},
	{CTL_HTTP_POST, "/v1/users", ctl_api_change_thing, CTL_RULE_IDENTITY_ADMIN, &ctl_api_new_user, "dry_run?",
	 TEXT("createUser", "identity", "Create a user", CREATED(ctl_api_changed_user),
	      .problems = "user-exists no-such-user too-many no-such-role in-use")},
	{CTL_HTTP_GET, "/v1/users/{user}", ctl_api_get_thing, CTL_RULE_IDENTITY_READ, NULL, "fresh?",
	 TEXT("getUser", "identity", "A user", SHOWN(ctl_api_user), .problems = "no-such-user")},
	{CTL_HTTP_PATCH, "/v1/users/{user}", ctl_api_change_thing, CTL_RULE_IDENTITY_ADMIN, &ctl_api_user_patch, "dry_run?",
	 TEXT("alterUser", "identity", "Change a user", ALTERED(ctl_api_changed_user),
	      .problems = "no-such-user no-such-role in-use too-many")},
	{CTL_HTTP_DELETE, "/v1/users/{user}", ctl_api_change_thing, CTL_RULE_IDENTITY_ADMIN, NULL, "dry_run?",
	 TEXT("deleteUser", "identity", "Delete a user", DELETED, .problems = "bad-argument no-such-user",
	      .about = "Its tokens and tickets end, and do not come back with its name.")},

	{CTL_HTTP_GET, "/v1/clients", ctl_api_get_things, CTL_RULE_IDENTITY_READ, NULL, "fresh?",
	 TEXT("getClients", "identity", "All clients", LISTED(ctl_api_clients))},
	{CTL_HTTP_POST, "/v1/clients", ctl_api_change_thing, CTL_RULE_IDENTITY_ADMIN, &ctl_api_new_client, "dry_run?",
	 TEXT("createClient", "identity", "Create a client", CREATED(ctl_api_changed_client),
	      .problems = "client-exists no-such-client too-many no-such-role in-use")},
	{CTL_HTTP_GET, "/v1/clients/{client}", ctl_api_get_thing, CTL_RULE_IDENTITY_READ, NULL, "fresh?",
	 TEXT("getClient", "identity", "A client", SHOWN(ctl_api_client), .problems = "no-such-client")},
	{CTL_HTTP_PATCH, "/v1/clients/{client}", ctl_api_change_thing, CTL_RULE_IDENTITY_ADMIN, &ctl_api_client_patch, "dry_run?",
	 TEXT("alterClient", "identity", "Change a client", ALTERED(ctl_api_changed_client),
	      .problems = "no-such-client built-in no-such-role in-use too-many")},
	{CTL_HTTP_DELETE, "/v1/clients/{client}", ctl_api_change_thing, CTL_RULE_IDENTITY_ADMIN, NULL, "dry_run?",
	 TEXT("deleteClient", "identity", "Delete a client", DELETED, .problems = "bad-argument no-such-client built-in",
	      .about = "Its tokens and tickets end, and so do the logins that were created through it.")},

	{CTL_HTTP_GET, "/v1/roles", ctl_api_get_things, CTL_RULE_IDENTITY_READ, NULL, "fresh?",
	 TEXT("getRoles", "identity", "All roles", LISTED(ctl_api_roles))},
	{CTL_HTTP_POST, "/v1/roles", ctl_api_change_thing, CTL_RULE_IDENTITY_ADMIN, &ctl_api_new_role, "dry_run?",
	 TEXT("createRole", "identity", "Create a role", CREATED(ctl_api_changed_role),
	      .problems = "role-exists no-such-role too-many")},
	{CTL_HTTP_GET, "/v1/roles/{role}", ctl_api_get_thing, CTL_RULE_IDENTITY_READ, NULL, "fresh?",
	 TEXT("getRole", "identity", "A role", SHOWN(ctl_api_role), .problems = "no-such-role")},
	{CTL_HTTP_PATCH, "/v1/roles/{role}", ctl_api_change_thing, CTL_RULE_IDENTITY_ADMIN, &ctl_api_role_patch, "dry_run?",
	 TEXT("alterRole", "identity", "Change a role", ALTERED(ctl_api_changed_role),
	      .problems = "no-such-role built-in")},
	{CTL_HTTP_DELETE, "/v1/roles/{role}", ctl_api_change_thing, CTL_RULE_IDENTITY_ADMIN, NULL, "dry_run?",
	 TEXT("deleteRole", "identity", "Delete a role", DELETED, .problems = "bad-argument no-such-role built-in",
	      .about = "Users, clients and mappings lose the role.")},

	{CTL_HTTP_GET, "/v1/issuers", ctl_api_get_things, CTL_RULE_IDENTITY_READ, NULL, "fresh?",
	 TEXT("getIssuers", "identity", "All issuers", LISTED(ctl_api_issuers))},
	{CTL_HTTP_POST, "/v1/issuers", ctl_api_change_thing, CTL_RULE_IDENTITY_ADMIN, &ctl_api_new_issuer, "dry_run?",
	 TEXT("createIssuer", "identity", "Create an issuer", CREATED(ctl_api_changed_issuer),
	      .problems = "issuer-exists no-such-issuer too-many no-such-role in-use bad-name no-key")},
	{CTL_HTTP_GET, "/v1/issuers/{issuer}", ctl_api_get_thing, CTL_RULE_IDENTITY_READ, NULL, "fresh?",
	 TEXT("getIssuer", "identity", "An issuer", SHOWN(ctl_api_issuer), .problems = "no-such-issuer")},
	{CTL_HTTP_PATCH, "/v1/issuers/{issuer}", ctl_api_change_thing, CTL_RULE_IDENTITY_ADMIN, &ctl_api_issuer_patch, "dry_run?",
	 TEXT("alterIssuer", "identity", "Change an issuer", ALTERED(ctl_api_changed_issuer),
	      .problems = "no-such-issuer no-such-role in-use bad-name no-key")},
	{CTL_HTTP_DELETE, "/v1/issuers/{issuer}", ctl_api_change_thing, CTL_RULE_IDENTITY_ADMIN, NULL, "dry_run?",
	 TEXT("deleteIssuer", "identity", "Delete an issuer", DELETED, .problems = "bad-argument no-such-issuer",
	      .about = "The tokens that it has issued end, and do not come back with its name.")},

	{CTL_HTTP_GET, "/v1/quotas", ctl_api_get_things, CTL_RULE_NODES_READ, NULL, "fresh?",
	 TEXT("getQuotas", "identity", "All quotas", LISTED(ctl_api_quotas))},
	{CTL_HTTP_PATCH, "/v1/quotas/{quota}", ctl_api_change_thing, CTL_RULE_NODES_ADMIN, &ctl_api_quota_patch, "dry_run?",
	 TEXT("alterQuota", "identity", "Set or remove a quota's rates", ALTERED(ctl_api_changed_quota),
	      .problems = "too-many", .about = "An omitted rate stays, and null removes one. A quota exists while it has a rate.")},

	{CTL_HTTP_GET, "/v1/can-i", ctl_api_can_i, CTL_RULE_SUBJECT, NULL, "verb resource log service consumer_group as fresh?",
	 TEXT("canI", "identity", "Whether the roles of a subject permit something",
	      ANSWERS(OBJECT(200, "Yes or no", ctl_api_permission)),
	      .about = "Asking about another subject requires 'read' on identity.",
	      .problems = "bad-argument no-such-user no-such-client")},
};
/* clang-format on */

const struct ctl_http_table ctl_api_identity_routes = CTL_HTTP_TABLE(routes);

/*
 * Users, clients, roles and issuers in the API. One set of handlers serves all four: a description
 * says what differs.
 */
#ifndef CTL_API_IDENTITY_H
#define CTL_API_IDENTITY_H

#include "control/daemon/api/handlers.h"
#include "control/daemon/identity/identity.h"

struct ctl_api_kind {
	enum ctl_identity_kind kind;
	const char *name;   /* as the types of its records begin */
	const char *plural; /* behind /v1/ */
	json_t *(*show)(const json_t *thing);
	/**
	 * Turn a copy of the body into the arguments of a record; or NULL. False: in the answer.
	 * @param ret_secret  one that it has drawn, to ctl_secret_free.
	 */
	bool (*prepare)(const struct ctl_http_call *call, json_t *args, char **ret_secret);
	/** What is wrong with the thing as the request would leave it, to free; or NULL. */
	char *(*find_problem)(const json_t *thing);
};

/* identity_kinds.c */
/** The one that the route of a call is about. */
const struct ctl_api_kind *ctl_api_kind_of(const struct ctl_http_call *call);

#define CTL_API_RESOURCES_OF(kind) ctl_api_##kind, ctl_api_##kind##s, ctl_api_changed_##kind
extern const struct ctl_resource CTL_API_RESOURCES_OF(user), CTL_API_RESOURCES_OF(client),
	CTL_API_RESOURCES_OF(role),
	CTL_API_RESOURCES_OF(issuer), ctl_api_quotas, ctl_api_changed_quota, ctl_api_deleted_thing;

/* identity_secrets.c: their `prepare` */
bool ctl_api_prepare_user(const struct ctl_http_call *call, json_t *args, char **ret_secret);
bool ctl_api_prepare_client(const struct ctl_http_call *call, json_t *args, char **ret_secret);
bool ctl_api_prepare_issuer(const struct ctl_http_call *call, json_t *args, char **ret_secret);

/* identity_things.c */
ctl_api_handler ctl_api_get_things;
ctl_api_handler ctl_api_get_thing;
ctl_api_handler ctl_api_change_thing;

/* identity_rights.c */
ctl_api_handler ctl_api_can_i;
extern const struct ctl_resource ctl_api_permission;

/* identity_routes.c */
extern const struct ctl_http_table ctl_api_identity_routes;

#endif

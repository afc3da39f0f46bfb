/*
 * The handlers of the provider's routes.
 */
#ifndef CTL_OAUTH_HANDLERS_H
#define CTL_OAUTH_HANDLERS_H

#include "control/daemon/http/server.h"
#include "control/shared/base/resource.h"

typedef void ctl_oauth_handler(const struct ctl_http_call *call);

/* authorize.c */
ctl_oauth_handler ctl_oauth_get_authorize;
ctl_oauth_handler ctl_oauth_post_authorize;

/* grants.c */
ctl_oauth_handler ctl_oauth_post_token;
extern const struct ctl_resource ctl_oauth_tokens;

/* inquiry.c */
ctl_oauth_handler ctl_oauth_post_revoke;
ctl_oauth_handler ctl_oauth_post_introspect;

/* discovery.c */
ctl_oauth_handler ctl_oauth_get_metadata;
ctl_oauth_handler ctl_oauth_get_jwks;
ctl_oauth_handler ctl_oauth_get_login;
extern const struct ctl_resource ctl_oauth_metadata, ctl_oauth_login;

#endif

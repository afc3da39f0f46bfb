/*
 * The client's side of OAuth 2.0: getting tokens (RFC 6749) and revoking them (RFC 7009). The
 * provider is the one whose endpoints the credentials name; without any, it is the built-in one,
 * at whichever of their daemons answers. Any thread.
 */
#ifndef CTL_CLI_PROVIDER_H
#define CTL_CLI_PROVIDER_H

#include "dataplane/client/internal/credentials.h"

enum ctl_provider_outcome {
	CTL_PROVIDER_DONE,
	CTL_PROVIDER_REFUSED, /* for good */
	CTL_PROVIDER_AWAY,    /* it may work later */
};

/**
 * Exchange a grant. `token` and, if one comes, `refresh_token` are set.
 * @param form  without client_id, which the credentials have.
 */
enum ctl_provider_outcome ctl_provider_grant(struct dp_credentials *credentials, const char *form,
					     struct dp_reason *ret_reason);
/** Revoke the refresh token, or without one the access token. */
enum ctl_provider_outcome ctl_provider_revoke(const struct dp_credentials *credentials,
					      struct dp_reason *ret_reason);

#endif

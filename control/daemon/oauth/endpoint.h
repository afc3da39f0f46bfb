/*
 * What the endpoints for programs share: who the client is, the fields of its form, errors as
 * RFC 6749 5.2 has them, and the form of a refresh token.
 */
#ifndef CTL_OAUTH_ENDPOINT_H
#define CTL_OAUTH_ENDPOINT_H

#include "control/daemon/oauth/provider.h"

/** A request of a client that has said, and where it can proved, who it is. */
struct ctl_oauth_request {
	const struct ctl_http_call *call;
	char client[CTL_IDENTITY_NAME_MAX + 1];
	char subject[sizeof("client:") + CTL_IDENTITY_NAME_MAX]; /* "": it is not known */
	bool is_public;
};

/** False: it is refused; in the answer, and in the audit log. */
QR_MUST_USE bool ctl_oauth_begin(const struct ctl_http_call *call,
				 struct ctl_oauth_request *ret_request);
/** NULL: it is absent or empty, which is the same (RFC 6749 3.1). */
const char *ctl_oauth_field(const json_t *form, const char *name);
/** Answer with an error, and audit it. `description` has neither '"' nor '\'. */
void ctl_oauth_refuse(const struct ctl_oauth_request *request, const char *error,
		      const char *description);

/*
 * A refresh token is HANDLE.SECRET. The handle stays through all rotations, and its hash names the
 * family: access tokens show that name, yet only who has had a refresh token can present one.
 */

/** The one that follows `before`; NULL: the first of a family. To ctl_secret_free. */
char *ctl_oauth_refresh_draw(const char *before);
/** The name of its family, to free. */
char *ctl_oauth_refresh_family(const char *token);
/** That family, as of ctl_oauth_find; NULL: there is none, or it is another client's. */
json_t *ctl_oauth_refresh_find(const struct ctl_oauth_request *request, const char *token);

#endif

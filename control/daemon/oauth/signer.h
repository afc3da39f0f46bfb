/*
 * The key that signs the provider's access tokens, and those tokens (RFC 9068).
 *
 * Any thread, and never under the ledger's lock. Where a call fails, the answer says why.
 */
#ifndef CTL_OAUTH_SIGNER_H
#define CTL_OAUTH_SIGNER_H

#include "control/daemon/http/server.h"

/** The arguments of a key.create: a new key, sealed under the cluster key in use. Or NULL. */
json_t *ctl_oauth_key_make(const struct ctl_http_call *call);
/**
 * The key that signs, with its private half; made if there is none, and replaced if the cluster has
 * another key now. To ctl_oauth_signer_drop; or NULL.
 */
json_t *ctl_oauth_signer(const struct ctl_http_call *call);
/** Wipes it. Takes NULL. */
void ctl_oauth_signer_drop(json_t *signer);

struct ctl_oauth_access {
	const char *subject;
	const char *client;
	const char *family;  /* or NULL */
	const char *service; /* it is meant for this service; NULL: for the cluster */
	json_t *roles;	     /* for that service to read; or NULL */
	uint64_t position;   /* of the state that vouches for it; taken after the signer was */
	uint64_t life_s;
};

/** {token, id, subject, expires_ms}: a new reference. Or NULL. */
json_t *ctl_oauth_sign(const struct ctl_http_call *call, const json_t *signer,
		       const struct ctl_oauth_access *access);
/** The arguments of the token.revoke for a token with these claims. */
json_t *ctl_oauth_revocation_of(const json_t *claims);

#endif

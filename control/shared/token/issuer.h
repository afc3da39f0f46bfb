/*
 * An external issuer of tokens, as the control state describes it. Only the first three members
 * are required; one that is null, "" or [] counts as absent.
 *
 *   name       what its subjects begin with
 *   url        the iss of its tokens, to the letter; discovery begins there
 *   audience   what their aud must be or hold
 *   type       their typ: "at+jwt" (default), or "JWT" for providers that ignore RFC 9068
 *   claim      where the roles come from: a claim's name, or a path as "realm_access.roles";
 *              default "roles"
 *   mappings   [{"value": ..., "role": ...}]: who has the value in that claim has the role
 *   jwks_url   where its keys are, instead of discovery
 *   keys       public JWKs, instead of fetching any
 *   secret     text of 32 bytes at least for HS256, instead of keys
 *   algorithm  "PS256" for RSA keys that name none; default "RS256"
 *   ca         a file of certificates on the daemons' machines; default: the system's
 *   client_id, scope   what `quorate login` and the page ask it for; not read here
 *
 * Pure but for memory; any thread.
 */
#ifndef CTL_TOKEN_ISSUER_H
#define CTL_TOKEN_ISSUER_H

#include "consensus/base/types.h"

#include <jansson.h>

#define CTL_ISSUER_KEYS_MAX 64

/** What is wrong with a description and how to mend it, to free. NULL: nothing. */
char *ctl_issuer_problem(const json_t *issuer);
/** May keys and tokens travel there? It is https, or http to a loopback address or localhost. */
bool ctl_issuer_is_safe_url(const char *url);
/** Those of an array of JWKs that are good and public, as the issuer uses them: a new array. */
json_t *ctl_issuer_sift(const json_t *issuer, const json_t *keys);
/** The keys that the description itself gives, as a new array; NULL: they are to be fetched. */
json_t *ctl_issuer_own_keys(const json_t *issuer);
/**
 * The roles that claims give, each once: a new array of names. The claim is a list of texts, or one
 * text. Only in the claims `scope` and `scp` does each word of a text count by itself.
 */
json_t *ctl_issuer_roles(const json_t *issuer, const json_t *claims);
/** The values of the claim that give these roles; a new reference. */
json_t *ctl_issuer_values(const json_t *issuer, const json_t *claims);

#endif

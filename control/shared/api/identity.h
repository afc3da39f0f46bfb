/*
 * The members of users, clients, roles, issuers and quotas, as rows of base/resource.h. The daemon
 * describes its answers with the same rows, and only it evaluates their values.
 */
#ifndef CTL_API_IDENTITY_ROWS_H
#define CTL_API_IDENTITY_ROWS_H

#include "control/shared/base/resource.h"

extern const struct ctl_resource ctl_api_grant, ctl_api_own_grant, ctl_api_mapping, ctl_api_jwk;

/* clang-format off */
/* A member that requests give and answers show; `thing` is at hand. */
#define BOTH(X, kind, name, about, ...) X(kind, name, about, kept(thing, #name), .unread = true, ##__VA_ARGS__)
/* One that only requests have. */
#define TAKEN(X, kind, name, about, ...) X(kind, name, about, NULL, .unread = true, ##__VA_ARGS__)
#define NAME(X) BOTH(X, TEXT, name, "Up to 40 letters, digits, '.', '_', '-' and '@'", .needed = true)
#define SCRAM(X) X(FLAG, scram, "Kafka's clients may use SCRAM. Switching it on needs a new password or secret", ITERATIONS(false) + ITERATIONS(true) != 0, .unread = true, \
	     CTL_OPTION("scram", "on|off"))
#define CERTIFICATE(X) BOTH(X, TEXT, certificate, "The name of the client certificates that identify it, such as CN=app,O=Acme", .none = true, \
	     CTL_OPTION("certificate", "NAME|none"))

/* KIND_BOTH and KIND_TAKEN are the members of a kind, besides its name. */
#define HOLDER_TAKEN(X) \
	TAKEN(X, LIST, grant, "Grants to add to its own role", .of = &ctl_api_own_grant) \
	TAKEN(X, LIST, revoke, "The labels of grants to remove from its own role")
#define USER_BOTH(X, is_new) \
	BOTH(X, LIST, roles, "", \
	     CTL_OPTION("role", "ROLE,...", "all of its roles; can be repeated")) \
	BOTH(X, WHOLE, uid, "The local user that acts as this user on the Unix socket", .none = true, \
	     CTL_OPTION("uid", "N|none", .max = UINT32_MAX - 1, .what = "a uid: give what 'id -u' prints, or 'none'")) \
	CERTIFICATE(X) SCRAM(X)
#define USER_TAKEN(X, is_new) HOLDER_TAKEN(X) \
	TAKEN(X, TEXT, scram_sha_256, "A credential to import, in hexadecimal: two bytes of iterations, SaltedPassword, and the salt. Or '=' and base64url of the iterations, StoredKey, ServerKey and the salt", .none = true) \
	TAKEN(X, TEXT, scram_sha_512, "Likewise", .none = true) \
	TAKEN(X, TEXT, password, "8 to 1,024 bytes; a change ends the user's tokens", .none = true)

#define CLIENT_BOTH(X, is_new) \
	BOTH(X, LIST, roles, "Its roles when it authenticates with its own secret", \
	     CTL_OPTION("role", "ROLE,...", "all of its roles; can be repeated")) \
	BOTH(X, LIST, redirects, "Where a login may return to; they match exactly", \
	     CTL_OPTION("redirect", "URI", "a redirect address for logins; can be repeated")) \
	BOTH(X, FLAG, public, "It has no secret and no roles, and only acts for users", \
	     CTL_OPTION((is_new) ? "public" : NULL)) \
	CERTIFICATE(X) SCRAM(X)
#define CLIENT_TAKEN(X, is_new) HOLDER_TAKEN(X) TAKEN(X, FLAG, new_secret, "Generate a new secret, and end the client's tokens", \
	     CTL_OPTION((is_new) ? NULL : "new-secret"))

#define ROLE_BOTH(X, is_new) BOTH(X, LIST, grants, "", .of = &ctl_api_grant)
#define ROLE_TAKEN(X, is_new)

#define ISSUER_BOTH(X, is_new) \
	BOTH(X, TEXT, url, "The iss of its tokens; discovery begins there", .needed = (is_new), CTL_OPTION("url", "URL")) \
	BOTH(X, TEXT, audience, "What their aud must be or hold", .needed = (is_new), CTL_OPTION("audience", "TEXT")) \
	BOTH(X, TEXT, type, "Their typ: at+jwt (the default) or JWT", .none = true, CTL_OPTION("type", "at+jwt|JWT")) \
	BOTH(X, TEXT, claim, "Where roles come from: a name (roles by default), or a path with dots", .none = true, CTL_OPTION("claim", "NAME")) \
	BOTH(X, LIST, mappings, "", .of = &ctl_api_mapping) \
	BOTH(X, TEXT, client_id, "The client id of 'quorate login' and the page at the issuer", .none = true, CTL_OPTION("client-id", "ID")) \
	BOTH(X, TEXT, scope, "The scopes that they request", .none = true, CTL_OPTION("scope", "TEXT")) \
	BOTH(X, TEXT, jwks_url, "Where its keys are, in place of discovery", .none = true, CTL_OPTION("jwks-url", "URL")) \
	BOTH(X, LIST, keys, "Its public keys, in place of fetching any", .of = &ctl_api_jwk) \
	BOTH(X, TEXT, algorithm, "The algorithm of RSA keys that name none: RS256 (the default) or PS256", .none = true, CTL_OPTION("algorithm", "RS256|PS256")) \
	BOTH(X, TEXT, ca, "A file of certificates on the daemons' machines", .none = true, \
	     CTL_OPTION("issuer-ca", "FILE", "the authority that signed its certificate, on the daemons' machines"))
#define ISSUER_TAKEN(X, is_new) TAKEN(X, TEXT, secret, "32 bytes at least, for HS256, in place of keys", .none = true)

#define RATE CTL_UNIT_BYTES, .min = 1, .what = "a rate: give a size such as 10M, or 'none'"
#define RATES(X) \
	BOTH(X, WHOLE, append_rate, "Bytes a second, at each server; null: the default applies", .none = true, \
	     CTL_OPTION("append", "SIZE|none", "bytes a second that it may append", RATE)) \
	BOTH(X, WHOLE, read_rate, "Likewise", .none = true, \
	     CTL_OPTION("read", "SIZE|none", "bytes a second that it may read", RATE))

/* NOLINTNEXTLINE(bugprone-macro-parentheses): they are initializers */
#define FIELDS(rows) .fields = (const struct ctl_field[]){rows{0}}
/* clang-format on */

#endif

/*
 * JSON Web Tokens in the compact form (RFC 7515, 7519), by the rules of RFC 8725 and RFC 9068.
 *
 * A token is judged in three steps: ctl_token_read takes it apart and refuses bad forms,
 * ctl_token_verify finds its signature good, ctl_token_check its claims. Until the last has said
 * CTL_TOKEN_GOOD, a token is a stranger's text.
 *
 * Any thread. Keys are JWKs (key.h), which are only read.
 */
#ifndef CTL_TOKEN_TOKEN_H
#define CTL_TOKEN_TOKEN_H

#include "consensus/base/types.h"

#include <jansson.h>

/* Bytes. An access token and an ID token of this size fit into one 64 KiB answer of a provider. */
#define CTL_TOKEN_MAX 24576
#define CTL_TOKEN_SKEW_MS 30000
#define CTL_TOKEN_SUBJECT_MAX 255 /* bytes: OpenID Connect Core, section 2 */
#define CTL_TOKEN_ACCESS "at+jwt" /* the type of an access token: RFC 9068 */

/* The texts hold no quote and no backslash, so that they fit into WWW-Authenticate. */
#define CTL_TOKEN_VERDICTS(X)                                                                      \
	X(GOOD, "the token is good")                                                               \
	X(TOO_LARGE,                                                                               \
	  "the token is longer than 24576 bytes: let the provider put fewer groups into it")       \
	X(MALFORMED, "the token is not a signed JWT in canonical base64url")                       \
	X(DUPLICATE, "the token names a member twice")                                             \
	X(ALGORITHM, "the algorithm of the token is not that of its key")                          \
	X(OWN_KEY, "the token brings a key or its address: jwk, jku, x5c or x5u")                  \
	X(CRITICAL, "the token demands an extension that is unknown here")                         \
	X(NO_KEY, "the key of the token is unknown or unusable: get a new token")                  \
	X(SIGNATURE, "the signature of the token is wrong")                                        \
	X(TYPE, "the typ of the token is not that of an access token")                             \
	X(GENERIC_TYPE, "the typ of the token is JWT or absent, not at+jwt: use an access token, " \
			"or set '--type JWT' on the issuer if its access tokens look like this")   \
	X(CLAIMS, "the token lacks exp, iss, aud or sub, or has a claim of a wrong form")          \
	X(ISSUER, "the token is from another issuer")                                              \
	X(NO_ISSUER,                                                                               \
	  "the iss of the token is not the url of any issuer: they must match exactly, including " \
	  "a final slash ('quorate token inspect', 'quorate issuer list')")                        \
	X(AUDIENCE, "the token is meant for another audience")                                     \
	X(EXPIRED, "the token has expired: get a new one")                                         \
	X(EARLY, "the token is not valid yet: compare the clocks")                                 \
	X(UNAVAILABLE, "the keys of the issuer cannot be fetched: try again later")

enum ctl_token_verdict {
#define CTL_TOKEN_ENUM(name, text) CTL_TOKEN_##name,
	CTL_TOKEN_VERDICTS(CTL_TOKEN_ENUM)
#undef CTL_TOKEN_ENUM
};

/** Zeroed memory is an empty one. */
struct ctl_token {
	const char *text; /* borrowed */
	json_t *header;
	json_t *claims; /* NULL: what is signed is no JSON object */
};

struct ctl_token_rules {
	const char *issuer;   /* iss is this; NULL: any, for keys that only one issuer has */
	const char *audience; /* aud is this, or a list with it */
	const char *type;     /* CTL_TOKEN_ACCESS; or "JWT", which admits that and no typ too */
	uint64_t now_ms;      /* since 1970 */
};

/** A sentence for a person. */
const char *ctl_token_verdict_text(enum ctl_token_verdict verdict);

/**
 * Look into a token without believing it.
 * @param ret_token  to give to ctl_token_fini; empty unless the verdict is good.
 */
enum ctl_token_verdict ctl_token_read(const char *text, struct ctl_token *ret_token);
void ctl_token_fini(struct ctl_token *token);

/**
 * Has one of the keys signed it? Where both have a `kid`, they must agree. Each key has one
 * algorithm, and the header must name that one.
 * @param keys  an array of JWKs; those that ctl_jwk_problem refuses count for nothing.
 */
enum ctl_token_verdict ctl_token_verify(const struct ctl_token *token, const json_t *keys);
/** Judge typ, iss, aud, sub, exp, and nbf and iat where they are. */
enum ctl_token_verdict ctl_token_check(const struct ctl_token *token,
				       const struct ctl_token_rules *rules);
/** Its exp, without the skew; 0: it has none. */
uint64_t ctl_token_expires_ms(const struct ctl_token *token);

/**
 * An access token: ES256, with the key's kid and the type CTL_TOKEN_ACCESS.
 * @param key  of ctl_jwk_generate.
 * @return to free; NULL: the key does not sign, or the token would be too long.
 */
char *ctl_token_sign(const json_t *key, const json_t *claims);

#endif

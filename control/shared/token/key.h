/*
 * JSON Web Keys (RFC 7517, 7518, 8037). A key is its JSON, and has exactly one algorithm:
 *
 *   kty  RSA, 2048 to 8192 bits    RS256, or PS256 if its `alg` says so
 *   kty  EC, crv P-256             ES256
 *   kty  OKP, crv Ed25519          EdDSA
 *   kty  oct, 32 bytes at least    HS256
 *
 * Any thread.
 */
#ifndef CTL_TOKEN_KEY_H
#define CTL_TOKEN_KEY_H

#include "consensus/base/types.h"

#include <jansson.h>

/** Why a key verifies nothing, as a constant sentence. NULL: it is good. */
const char *ctl_jwk_problem(const json_t *key);
/** NULL: it has a problem. */
const char *ctl_jwk_algorithm(const json_t *key);
/** Is it one of the four above? */
bool ctl_jwk_is_algorithm(const char *name);
/** How long each signature of a good key is. */
size_t ctl_jwk_signature_bytes(const json_t *key);
/** Can tokens be made with it? Such a key is not published. */
bool ctl_jwk_is_secret(const json_t *key);

/**
 * A new key for ES256: kty, crv, x, y, alg, use, kid (its thumbprint, RFC 7638), and the private
 * half d, which is 43 signs long. NULL: the library failed.
 */
json_t *ctl_jwk_generate(void);
/** A copy with what verifying needs: no d, no k, no certificates, no addresses. */
json_t *ctl_jwk_public(const json_t *key);

#endif

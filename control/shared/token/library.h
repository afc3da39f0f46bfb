/*
 * The mathematics of signatures. Only control/shared/token calls this, and only with keys that
 * ctl_jwk_problem and tokens that ctl_token_read have let pass. Any thread.
 */
#ifndef CTL_TOKEN_LIBRARY_H
#define CTL_TOKEN_LIBRARY_H

#include "consensus/base/types.h"

#include <jansson.h>

/** @param text  a token whose header names the key's algorithm. */
bool ctl_library_verify(const json_t *key, const char *text);
/** @return a token, to free; NULL: the key does not sign. */
char *ctl_library_sign(const json_t *key, json_t *header, const char *payload);
/** A JWK on P-256 with kty, crv, x, y and d; NULL: the library failed. */
json_t *ctl_library_generate(void);

#endif

/*
 * Secrets as text: drawn, hashed, compared and forgotten. Any thread.
 */
#ifndef CTL_TOKEN_SECRET_H
#define CTL_TOKEN_SECRET_H

#include "consensus/base/types.h"

#include <stddef.h>

#define CTL_SECRET_HASH_BYTES 32

/** Random bytes of the kernel, 256 at most. */
void ctl_secret_fill(void *ret_bytes, size_t size_bytes);
/** The same as base64url. To free. */
char *ctl_secret_draw(size_t size_bytes);
/** SHA-256. */
void ctl_secret_hash(const void *bytes, size_t size_bytes, uint8_t ret_hash[CTL_SECRET_HASH_BYTES]);
/** The SHA-256 of a text as base64url, 43 signs: also the challenge S256 of RFC 7636. To free. */
char *ctl_secret_digest(const char *text);
/** The time that it takes does not tell where they differ. */
bool ctl_secret_is_same(const char *one, const char *other);
/** Wipe and free a text; takes NULL. */
void ctl_secret_free(char *text);

#endif

/*
 * What is kept in the place of a password: its argon2id (RFC 9106), by libargon2.
 *
 * Any thread. A password takes tens of milliseconds and 19 MiB, so never under the state's lock.
 * Two are worked on at once, a few more wait, and the rest is turned away.
 */
#ifndef CTL_IDENTITY_PASSWORD_H
#define CTL_IDENTITY_PASSWORD_H

#include "consensus/base/error.h"

#include <stdbool.h>

#define CTL_PASSWORD_MIN 8 /* bytes */
#define CTL_PASSWORD_MAX 1024
#define CTL_PASSWORD_HASH_MAX 127

struct ctl_password_hash {
	char text[CTL_PASSWORD_HASH_MAX + 1]; /* $argon2id$v=19$... */
};

/** Errors: QR_BUSY  too many at once: answer 503; QR_NO_MEMORY. */
QR_MUST_USE enum qr_error ctl_password_hash(const char *password,
					    struct ctl_password_hash *ret_hash);
/**
 * @param hash  NULL or "": there is no such user, or no password. That takes as long.
 * Errors: QR_DENIED; QR_BUSY.
 */
QR_MUST_USE enum qr_error ctl_password_check(const char *password, const char *hash);

#endif

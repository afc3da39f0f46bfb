/*
 * Base64url without padding (RFC 7515 section 2), in which any bytes have one spelling only.
 */
#ifndef CTL_TOKEN_BASE64URL_H
#define CTL_TOKEN_BASE64URL_H

#include "consensus/base/types.h"

#include <stddef.h>

/** Text to free. */
char *ctl_base64url(const void *bytes, size_t size_bytes);
/**
 * @return the bytes and a 0 behind them, to free. NULL: the text is not what ctl_base64url makes
 *         of any bytes: it has padding, blanks, other signs, or spare bits that are not 0.
 */
uint8_t *ctl_base64url_read(const char *text, size_t text_bytes, size_t *ret_size_bytes);
/** How many bytes a text stands for; -1: as NULL above. */
long ctl_base64url_size(const char *text);

#endif

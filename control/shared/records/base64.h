/*
 * Base64 (RFC 4648 section 4), for bytes in JSON.
 */
#ifndef CTL_RECORDS_BASE64_H
#define CTL_RECORDS_BASE64_H

#include "consensus/base/codec.h"

#define CTL_BASE64_BYTES(size_bytes) (((size_bytes) + 2) / 3 * 4)

/** Write CTL_BASE64_BYTES digits, and return their end. */
char *ctl_base64_write(char *to, struct qr_span bytes);
/** Text to free(). */
char *ctl_base64(struct qr_span bytes);
/**
 * Decode; the padding is optional.
 * @param ret_bytes  has room for `text_bytes`, and may be `text`.
 * @return false: the text is not base64.
 */
bool ctl_base64_read(const char *text, size_t text_bytes, uint8_t *ret_bytes,
		     size_t *ret_size_bytes);

#endif

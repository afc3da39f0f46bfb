/* Percent-encoding (RFC 3986 §2.1), with the upper-case digits that S3's signatures require. */
#ifndef DP_HOST_PERCENT_H
#define DP_HOST_PERCENT_H

#include <stddef.h>

#define DP_PERCENT_UNRESERVED "-._~" /* RFC 3986 §2.3 */

/**
 * Escape every byte except ASCII letters, digits and those in `plain`.
 * @param ret_text  has room for 3 * size_bytes + 1.
 * @return the length of the result, which ends with a NUL.
 */
size_t dp_percent_encode(char *ret_text, const void *data, size_t size_bytes, const char *plain);

#endif

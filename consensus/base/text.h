/* Strings that people type or read. */
#ifndef QR_BASE_TEXT_H
#define QR_BASE_TEXT_H

#include <stddef.h>

#define QR_WORD_MAX 64 /* A longer word has this distance from every other. */

/** Count the insertions, deletions, replacements and swaps of neighbours that turn `a` into `b`. */
unsigned qr_text_distance(const char *a, const char *b);
/** Copy as many whole characters of UTF-8 as fit, and a NUL. Returns the length of the copy. */
size_t qr_text_copy(char *to, size_t size_bytes, const char *from);

#endif

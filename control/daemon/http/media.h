/*
 * Media types in Content-Type and Accept (RFC 9110 8.3, 12.5.1). Pure. A header may be NULL.
 */
#ifndef CTL_HTTP_MEDIA_H
#define CTL_HTTP_MEDIA_H

#include <stdbool.h>
#include <stddef.h>

#define CTL_HTTP_CHARSET_BYTES 40

/** How much a client wants a media type. */
struct ctl_http_preference {
	/* Rises with q, and for equal q with the range's precision. 1: not mentioned; 0: q=0. */
	unsigned rank;
	size_t position; /* of the deciding range in the header */
};

/** True for application/json, and for every type with the suffix +json (RFC 6839). */
bool ctl_http_is_json(const char *type);
/** The charset that a type declares, or NULL. */
const char *ctl_http_charset(const char *type, char room[CTL_HTTP_CHARSET_BYTES]);
/** True if a type declares a charset with code units of several bytes, such as UTF-16. */
bool ctl_http_is_wide(const char *type);
struct ctl_http_preference ctl_http_preference_for(const char *accept, const char *type);
/** True if the header ranks `type` above `other`. */
bool ctl_http_prefers(const char *accept, const char *type, const char *other);

#endif

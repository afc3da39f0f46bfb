/*
 * Finding the route of a request: pure.
 */
#ifndef CTL_HTTP_ROUTE_H
#define CTL_HTTP_ROUTE_H

#include "control/daemon/http/server.h"

#include "control/shared/base/names.h"

#define CTL_HTTP_PATH_MAX 2048 /* bytes, as sent; of a relay, before its rest */

/** What a path gave. `parts` borrow from `text` and `aliases`. */
struct ctl_http_match {
	const struct ctl_http_route *route; /* NULL: none for this method */
	unsigned methods;		    /* 1 << method: those that the path has */
	size_t prefix_bytes;		    /* of the path, without the rest of a relay */
	const char *parts[CTL_HTTP_PARTS_MAX];
	char text[CTL_HTTP_PATH_MAX];
	char aliases[2][QR_NAME_MAX + 1]; /* replace the full names of a log and a group */
};

/**
 * @param path  as it stands in the request line, without its query: still encoded, so that an
 *              encoded slash is a part of a name and not a border of it.
 * Errors: QR_TOO_LARGE; QR_MALFORMED: an escape that is none, or one for a control character, or
 * what is no UTF-8. QR_NOT_FOUND: no route has this path.
 */
QR_MUST_USE enum qr_error ctl_http_route_find(const struct ctl_http_options *options,
					      const char *path, enum ctl_http_method method,
					      struct ctl_http_match *ret_match);

/** "GET", and the other way round. */
const char *ctl_http_method_name(enum ctl_http_method method);
/** HEAD is GET here. Errors: QR_UNSUPPORTED. */
QR_MUST_USE enum qr_error ctl_http_method_find(const char *name, enum ctl_http_method *ret_method);

#endif

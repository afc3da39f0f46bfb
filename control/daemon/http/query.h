/*
 * What stands behind the '?' of a request, held against what its route takes.
 */
#ifndef CTL_HTTP_QUERY_H
#define CTL_HTTP_QUERY_H

#include "control/daemon/http/server.h"

#include <microhttpd.h>

/** Whether the value of a flag says yes; NULL: it was not given. */
bool ctl_http_query_is_yes(const char *value);

/** @return false: it is refused, which `answer` says. */
bool ctl_http_query_check(struct MHD_Connection *connection, const struct ctl_http_route *route,
			  struct ctl_http_answer *answer);

#endif

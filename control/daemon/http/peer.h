/*
 * Where a request comes from.
 */
#ifndef CTL_HTTP_PEER_H
#define CTL_HTTP_PEER_H

#include "control/daemon/http/server.h"

#include <microhttpd.h>

/** @param peer  zeroed; it is filled. */
void ctl_http_peer_name(const struct ctl_http_options *options, struct MHD_Connection *connection,
			int descriptor, struct ctl_http_peer *peer);

#endif

/*
 * What a request is held to whoever makes it: the cluster that it is meant for, and the site that a
 * browser makes it for.
 */
#ifndef CTL_HTTP_AUTHORIZE_H
#define CTL_HTTP_AUTHORIZE_H

#include "control/daemon/http/server.h"

/** @return whether the request may go on; if not `answer` says why, and what to do. */
bool ctl_http_authorize(const struct ctl_http_options *options,
			const struct ctl_http_request *request, struct ctl_http_answer *answer);
/** ctl_http_admit_anonymous. */
bool ctl_http_authorize_anonymous(const struct ctl_http_options *options,
				  const struct ctl_http_request *request,
				  struct ctl_http_answer *answer);
/** Whether the peer may make changes and read records without credentials. */
bool ctl_http_is_trusted(const struct ctl_http_options *options,
			 const struct ctl_http_request *request);

#endif

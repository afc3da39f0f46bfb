/*
 * The body of a request that has a route. False: the request is refused, which `answer` says.
 */
#ifndef CTL_HTTP_INTAKE_H
#define CTL_HTTP_INTAKE_H

#include "control/daemon/http/server.h"

#define CTL_HTTP_EXPANSION                                                                         \
	80 /* parsing a form, XML or a token counts as this many times its size */

/** Before the body is read. @param length  UINT64_MAX: it comes in chunks. */
bool ctl_http_intake_check(const struct ctl_http_request *request, uint64_t length,
			   struct ctl_http_answer *answer);
/** The format for dp_kafka_decompress that Content-Encoding names; 0: none that the route takes. */
unsigned ctl_http_intake_compression(const struct ctl_http_request *request);
/** @param error  of dp_kafka_decompress. */
void ctl_http_intake_refuse_compressed(const struct ctl_http_request *request, enum qr_error error,
				       struct ctl_http_answer *answer);
/** The memory to reserve for parsing the body. The handlers of records reserve their own. */
size_t ctl_http_intake_cost(const struct ctl_http_request *request);
/** Make the request's `body` of its `raw`. */
bool ctl_http_intake_read(struct ctl_http_request *request, struct ctl_http_answer *answer);
/** The most bytes that the route takes. */
size_t ctl_http_intake_max(const struct ctl_http_route *route);
void ctl_http_intake_refuse_size(const struct ctl_http_route *route,
				 struct ctl_http_answer *answer);

#endif

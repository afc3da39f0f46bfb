/*
 * What a call of a service may say, for the library and the command line. Pure. Not for users.
 */
#ifndef DP_CLIENT_INTERNAL_CALL_H
#define DP_CLIENT_INTERNAL_CALL_H

#include <stdbool.h>

#define DP_CALL_DEADLINE "Quorate-Timeout-Ms"
#define DP_CALL_INSTANCE "Quorate-Instance" /* only an instance's answer has this header */

/** Why these cannot stand in a request's first line, with the next step; NULL: they can. */
const char *dp_call_refusal(const char *method, const char *path);
/** Likewise of a header, "Name: value". */
const char *dp_call_header_refusal(const char *line);
/** Whether sending it twice does what sending it once does. RFC 9110 section 9.2.2. */
bool dp_call_is_idempotent(const char *method);

#endif

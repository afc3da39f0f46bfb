/*
 * W3C Trace Context: pure. The daemon reports no spans, so it passes a valid `traceparent` on as it
 * is; a span of its own would be a hole in the trace.
 */
#ifndef CTL_SERVICES_PROXY_TRACE_H
#define CTL_SERVICES_PROXY_TRACE_H

#include <stdbool.h>
#include <stdint.h>

#define CTL_TRACE_BYTES 55 /* "00-TRACE-PARENT-FLAGS" */
#define CTL_TRACE_ID_AT 3
#define CTL_TRACE_ID_BYTES 32
#define CTL_TRACE_RANDOM_BYTES 24

/** Whether a header is a `traceparent`, of this version or a later one. */
bool ctl_trace_is_valid(const char *header);
/** The header of a new trace. It is sampled, as a service would decide for a trace of its own. */
void ctl_trace_begin(const uint8_t random[CTL_TRACE_RANDOM_BYTES],
		     char ret_header[CTL_TRACE_BYTES + 1]);

#endif

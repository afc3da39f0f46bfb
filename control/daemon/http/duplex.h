/*
 * An exchange whose two directions run at the same time. All calls are for the connection's thread.
 */
#ifndef CTL_HTTP_DUPLEX_H
#define CTL_HTTP_DUPLEX_H

#include "control/daemon/http/answer.h"

struct ctl_http_flow;

/** @param answer  is taken over. Without a `duplex` it is complete, and the body is discarded. */
struct ctl_http_flow *ctl_http_flow_create(struct ctl_http_answer *answer,
					   const struct ctl_http_line *line);
/** Begin to wait for the answer, unless that has begun. False: there is no thread for it. */
bool ctl_http_flow_start(struct ctl_http_flow *flow);
/** A piece of the request's body. */
void ctl_http_flow_take(struct ctl_http_flow *flow, const char *bytes, size_t size_bytes);
/**
 * The body is complete: wait for the answer.
 * @return false: the client has it already, and the connection has to be closed.
 */
bool ctl_http_flow_finish(struct ctl_http_flow *flow, struct ctl_http_answer *ret_answer);
/** After ctl_http_flow_start for the status 101: pass on what the client sends, to its end. */
void ctl_http_flow_tunnel(struct ctl_http_flow *flow);
/**
 * libmicrohttpd gives up on a body, and may answer by itself. End the second thread, if this
 * thread has one: two writers would mix their answers, and corrupt the buffers of a TLS session.
 */
void ctl_http_flow_yield(void);
/** Stops what still runs. NULL is fine. */
void ctl_http_flow_destroy(struct ctl_http_flow *flow);

#endif

/*
 * A worker is a thread that does blocking work for one request, such as a call to a control daemon.
 * Until it ends, it alone uses the request's messages, pool and state, and the handler is not
 * called. It may read the gateway's configuration and `is_stopped`, but none of its tables.
 */
#ifndef CTL_KAFKA_SERVER_WORKER_H
#define CTL_KAFKA_SERVER_WORKER_H

#include "control/gateway/server/request.h"

/**
 * Start `work` on a thread. The handler returns false then, and is called again after `work` ended.
 * @return false if too many workers run. The handler tries again in its next call.
 */
QR_MUST_USE bool kafka_worker_start(struct kafka_request *request,
				    void (*work)(struct kafka_request *request));
/** True while a worker runs for the request. One that has ended is joined. */
bool kafka_worker_is_busy(struct kafka_request *request);
/** Wait for the request's worker, if it has one. */
void kafka_worker_join(struct kafka_request *request);
/** The memory that the request held when its worker started. */
size_t kafka_worker_bytes(const struct kafka_worker *worker);
/** The event of gateway->workers. */
void kafka_workers_hear(struct kafka_gateway *gateway, struct kafka_watch *watch, uint32_t events);

#endif

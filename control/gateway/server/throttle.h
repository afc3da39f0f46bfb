/*
 * Holds clients to their quotas, as in KIP-219: a response says how long to wait, and the
 * connection's next Produce or Fetch does not start earlier.
 */
#ifndef CTL_KAFKA_SERVER_THROTTLE_H
#define CTL_KAFKA_SERVER_THROTTLE_H

#include "control/gateway/server/request.h"

/** A connection's state for one kind of traffic. */
struct kafka_throttle {
	struct qr_quota quota;
	qr_ns until_ns;
};

/** Replace the process's quotas (control/shared/base/quotas.h). Borrows the table. Any thread. */
void kafka_throttle_set_quotas(json_t *table);
/** The time until which a frame must wait; 0 if it may start now. */
qr_ns kafka_throttle_check(struct kafka_connection *connection, struct qr_span frame);
/** Charge a new Produce, or limit the size of a new Fetch. */
void kafka_throttle_begin(struct kafka_request *request, size_t frame_bytes);
/** Charge a Fetch that is done, and put the time to wait into its response, or a Produce's. */
void kafka_throttle_finish(struct kafka_request *request);

#endif

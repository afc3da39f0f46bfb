/*
 * The gateway's event loop. Each folder below it includes only the folders before it in this list,
 * and the server reaches the handlers through the table in server/dispatch.c.
 *
 *   protocol/      messages, their codec and their memory
 *   coordinator/   pure state machines: the members of groups, and the choice of brokers
 *   cluster/       what the gateway knows of the logs
 *   server/        connections, the life of a request, workers, probes, reading ahead, TLS and SASL
 *   groups/        the requests of consumer groups, and the log that stores the groups
 *   transactions/  the requests of transactional producers
 *   admin/         the requests of administrators' tools
 *   handlers/      Produce, Fetch, ListOffsets and Metadata
 */
#ifndef CTL_KAFKA_LOOP_H
#define CTL_KAFKA_LOOP_H

#include "control/gateway/server/gateway.h"

/**
 * Complete a loop whose members up to `client` are set, and whose others are zero. The first loop
 * listens at the node's `kafka` address. Errors, already printed: QR_CONFIG, QR_PORT_TAKEN, QR_IO.
 */
QR_MUST_USE enum qr_error kafka_loop_init(struct kafka_gateway *gateway, qr_node node);
/**
 * Close a loop and its client, also after a failed kafka_loop_init. No loop may run any more,
 * and `is_stopped` must be set. The first loop is closed last.
 */
void kafka_loop_fini(struct kafka_gateway *gateway);
/**
 * Wait for events, for a tenth of a second at most, and act on them.
 * Errors: QR_DENIED  the nodes refuse the gateway's client; QR_IO.
 */
QR_MUST_USE enum qr_error kafka_loop_turn(struct kafka_gateway *gateway);

#endif

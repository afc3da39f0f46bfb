/*
 * Senders append Kafka's batches to partitions. An idempotent producer has one sender for each
 * partition, with a session that any gateway can resume. All other producers share one.
 */
#ifndef CTL_KAFKA_HANDLERS_SENDER_H
#define CTL_KAFKA_HANDLERS_SENDER_H

#include "control/gateway/server/request.h"

#include "dataplane/client/internal/kafka_batch.h"

/** A checked batch, and where its result goes. */
struct kafka_append {
	struct qr_span bytes;
	struct dp_kafka_batch batch;
	struct dp_location location;
	struct wire_transaction_id transaction; /* all zeros: the batch belongs to none */
	uint32_t log_max_bytes;			/* the log's own limit, if the batch needs it */
	bool is_oldest; /* its producer owes no earlier batch (sequences.h) */
	struct kafka_produced_partition *result;
	struct kafka_request *request; /* counts the batch while it has no result */
};

/** Queue a batch, or give it its error. Returns false if the caller must try again later. */
bool kafka_senders_append(struct kafka_gateway *gateway, const struct kafka_append *append);
/** True if so many batches are under way that more would only queue in the nodes' sockets. */
bool kafka_senders_are_crowded(const struct kafka_gateway *gateway);
/** Fail the batches that cannot wait, resend those that met a gap, and close idle senders. */
void kafka_senders_tick(struct kafka_gateway *gateway);
/** Close all senders. Their pending batches get no results. */
void kafka_senders_fini(struct kafka_gateway *gateway);

#endif

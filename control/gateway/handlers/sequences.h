/*
 * Tells from the order of a connection's batches whether their producer still owes earlier ones.
 *
 * A batch can arrive before its predecessor, which was lost with a connection or has failed. But a
 * client always repeats its oldest unacknowledged batch first. So a batch is the oldest if the
 * connection's sequences go back to it, or if its predecessor was acknowledged on the connection.
 */
#ifndef CTL_KAFKA_HANDLERS_SEQUENCES_H
#define CTL_KAFKA_HANDLERS_SEQUENCES_H

#include "control/shared/kafka/protocol/messages.h"

#define KAFKA_SEQUENCES ((uint64_t)1 << 31) /* Kafka's sequences wrap here */

/**
 * Note a batch, whatever its result will be. Call this in the order of the connection's requests.
 * Returns true if the batch is known to be its producer's oldest unacknowledged one.
 */
bool kafka_sequences_arrive(struct kafka_buffer *table, struct qr_span topic,
			    const struct kafka_produce_partition *batch);
/** Note that the batch is in the log. */
void kafka_sequences_acknowledge(struct kafka_buffer *table, struct qr_span topic,
				 const struct kafka_produce_partition *batch);

#endif

/*
 * Turns what a partition holds into the batches of a Fetch response.
 */
#ifndef CTL_KAFKA_HANDLERS_CONVERT_H
#define CTL_KAFKA_HANDLERS_CONVERT_H

#include "control/shared/kafka/protocol/memory.h"

#include "dataplane/client/internal/kafka_batch.h"

/**
 * Append one batch that takes the chunk's offsets.
 *
 *   a Kafka batch         stays as it is, but gets its offset
 *   native records        keep their keys, headers and timestamps
 *   another opaque chunk  becomes the value of one record
 */
void kafka_convert(struct kafka_buffer *buffer, const struct dp_read_batch *chunk);
/** The same for a topic with LogAppendTime, where native records may need several batches. */
void kafka_convert_stamped(struct kafka_buffer *buffer, const struct dp_read_batch *chunk);
/** The same for a Kafka batch that lies at the buffer's end already. False for any other chunk. */
bool kafka_convert_in_place(struct kafka_buffer *buffer, const struct dp_read_batch *chunk);
/** Append a control batch, which moves a consumer past a gap whose last offset is `last`. */
void kafka_convert_gap(struct kafka_buffer *buffer, qr_offset last);
/** The timestamp that Kafka's clients see: the producer's, or else the append time. */
int64_t kafka_record_time_ms(const struct wire_record *record, uint64_t append_time_ns);

#endif

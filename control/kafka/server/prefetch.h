/*
 * A reader reads one topic ahead for one connection. It is a relayed consumer of the library, whose
 * inlets start where the client's fetches ask.
 */
#ifndef CTL_KAFKA_SERVER_PREFETCH_H
#define CTL_KAFKA_SERVER_PREFETCH_H

#include "control/kafka/server/connection.h"

#include "dataplane/client/records/consumer.h"

struct kafka_reader {
	LIST_ENTRY(kafka_reader) link;
	struct quorate_consumer *consumer;
	qr_group id; /* the topic's first group */
	qr_ns used_ns;
	qr_ns wanted_ns[DP_LOG_PARTITIONS_MAX]; /* when a fetch last named each partition */
};

/** Find or open the connection's reader of a topic. Returns NULL if memory is short. */
struct kafka_reader *kafka_reader_of(struct kafka_connection *connection,
				     const struct kafka_topic *topic);
void kafka_reader_close(struct kafka_reader *reader);
/**
 * Make a partition's inlet read from `offset`, unless it does so already.
 * @return the inlet once it has started or failed; NULL until then.
 */
struct dp_inlet *kafka_reader_seek(struct kafka_reader *reader, uint32_t partition,
				   qr_offset offset);
/** Stop reading a partition, and forget its records and its error. */
void kafka_reader_stop(struct dp_inlet *inlet);
/** Stop the partitions that the client no longer asks for. */
void kafka_reader_prune(struct kafka_reader *reader);
/** Close the readers that have long been unused at `now_ns`. Returns the memory of the others. */
size_t kafka_readers_prune(struct kafka_connection *connection, qr_ns now_ns);

#endif

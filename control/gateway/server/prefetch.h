/*
 * A prefetch reads one topic ahead for one connection, from the offsets that its fetches name.
 * Fetches that get undecided records have prefetches of their own.
 */
#ifndef CTL_KAFKA_SERVER_PREFETCH_H
#define CTL_KAFKA_SERVER_PREFETCH_H

#include "control/gateway/server/connection.h"

#define KAFKA_STARTING_NS (250 * QR_MS) /* a fetch waits so long for a leader's first answer */

/** One partition of a prefetch. It is stopped, asks its leader for its range, or is fetched. */
struct kafka_source {
	struct dp_queue *queue;
	struct dp_fetch_position at;
	qr_offset next;	 /* that the client's next fetch should name */
	qr_ns wanted_ns; /* when a fetch last named the partition */
	struct kafka_prefetch *prefetch;
	qr_ns asked_ns; /* when the leader was last asked */
	TAILQ_ENTRY(kafka_source) link;
	enum { KAFKA_QUESTION_NONE, KAFKA_QUESTION_QUEUED, KAFKA_QUESTION_SENT } question;
	bool has_visible_end; /* the leader has told it since the source stopped */
	bool has_append_time; /* the topic has LogAppendTime */
};

/** A replica among `nodes` that is in sync: this node, else the leader, else any. 0: none is. */
qr_node kafka_prefetch_replica(const struct kafka_gateway *gateway, qr_group group, qr_nodes nodes);
/**
 * Find or open the connection's prefetch of a topic. Returns NULL if there is no room for it.
 * @param rack  the nodes that reads prefer to the leader.
 * @param undecided  as in dp_fetcher_config.
 */
struct kafka_prefetch *kafka_prefetch_of(struct kafka_connection *connection,
					 const struct kafka_topic *topic, qr_nodes rack,
					 bool undecided);
/** Make a partition continue at `offset`. Returns NULL until the source has started or failed. */
struct kafka_source *kafka_prefetch_seek(struct kafka_prefetch *prefetch, uint32_t partition,
					 qr_offset offset);
/** True if the question for a partition that has not started may still be answered soon. */
bool kafka_prefetch_is_starting(const struct kafka_prefetch *prefetch, uint32_t partition);
/** Move past the source's first batch, and free that. */
void kafka_source_advance(struct kafka_source *source);
/** Stop reading a partition, and forget its records and its error. */
void kafka_source_stop(struct kafka_source *source);
/** Kafka's last stable offset, as last heard. */
qr_offset kafka_source_stable_end(const struct kafka_source *source);
/** True if the source has batches, and gets no more until the client takes some. */
bool kafka_source_is_full(const struct kafka_source *source);
/**
 * Call this after a fetch has placed all its sources, and again when it has its answer. It stops
 * the partitions that the client no longer asks for, or that cannot be reached.
 */
void kafka_prefetches_await(struct kafka_connection *connection, bool is_waiting);
/** Close the prefetches that are long unused at `now_ns`, and give back memory that is needed. */
void kafka_prefetches_prune(struct kafka_connection *connection, qr_ns now_ns);
/** Send the queued questions for which there is room. */
void kafka_prefetches_ask(struct kafka_gateway *gateway);

#endif

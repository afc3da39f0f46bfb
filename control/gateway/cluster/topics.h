/*
 * The cluster's logs as topics: an index of the client's description. The cluster's own logs are
 * not in it. Pointers into the index last until the next turn of the gateway.
 */
#ifndef CTL_KAFKA_CLUSTER_TOPICS_H
#define CTL_KAFKA_CLUSTER_TOPICS_H

#include "control/gateway/cluster/health.h"
#include "control/shared/kafka/protocol/codec.h"

#include "dataplane/client/internal/client.h"

struct kafka_topic {
	struct qr_span name; /* a NUL follows it */
	const struct quorate_partition *partitions;
	uint32_t count;
};

struct kafka_topics {
	struct kafka_pool pool;
	struct kafka_topic *all; /* by name */
	uint32_t count;
	bool is_known;			   /* a majority of the nodes has described the cluster */
	const struct kafka_health *health; /* the first loop's */
	uint64_t cluster;
	struct kafka_numbered
		*numbered; /* the topics' partitions, by the numbers of their groups */
	uint32_t numbered_count;
	uint64_t edition; /* of the client's metadata, which the index shows */
	struct dp_lookup_state lookup;
	qr_ns lookup_ns;  /* when the next one is due */
	qr_ns renewed_ns; /* when a Metadata request last renewed the description */
	qr_ns leaders_ns; /* when the last one began that renewed the leaders too */
};

/** Follow the client's description, and renew it regularly. Errors: QR_DENIED. */
QR_MUST_USE enum qr_error kafka_topics_follow(struct kafka_topics *topics,
					      struct quorate_client *client, qr_ns now_ns);
/** These return NULL if there is no such topic or partition. `topic` may be NULL. */
const struct kafka_topic *kafka_topics_find(const struct kafka_topics *topics, struct qr_span name);
const struct kafka_topic *kafka_topics_find_id(const struct kafka_topics *topics,
					       const struct kafka_uuid *id);
const struct quorate_partition *kafka_topics_find_group(const struct kafka_topics *topics,
							qr_group group);
const struct quorate_partition *kafka_topic_partition(const struct kafka_topic *topic,
						      int32_t index);
/** True if the partition has had no leader for clearly longer than an election takes. */
bool kafka_topics_is_offline(const struct kafka_topics *topics, qr_group group);
/** True for the logs in which the gateways keep their own state. */
bool kafka_topic_is_internal(const struct kafka_topic *topic);
/** A log that is deleted and created again gets another id. */
struct kafka_uuid kafka_topic_id(const struct kafka_topics *topics,
				 const struct kafka_topic *topic);

#endif

/*
 * Classic members in a consumer group, and the conversion of a running group in both directions.
 * Only this folder, the images and the daemon's mirror use this header.
 */
#ifndef CTL_KAFKA_COORDINATOR_MIGRATION_H
#define CTL_KAFKA_COORDINATOR_MIGRATION_H

#include "control/shared/kafka/coordinator/consumer.h"

/** A list of topics within a classic subscription or assignment. */
struct kafka_topic_reader {
	struct qr_reader bytes;
	uint32_t left;
	struct qr_span name; /* of the topic that was read last */
	bool lacks_room;     /* the group could not add the rows of a topic */
};

struct kafka_topic_reader kafka_subscribed_names(const struct kafka_member *member);
struct kafka_topic_size kafka_read_topic(const struct kafka_coordinator *coordinator,
					 struct kafka_topic_reader *reader);

/** Call `take` for each of the topic's partitions in a classic assignment. Accepts any bytes. */
void kafka_read_assigned(struct qr_span assignment, struct qr_span topic,
			 void (*take)(void *context, uint32_t partition), void *context);

/**
 * Convert a classic group. Its members keep their partitions.
 * Errors: KAFKA_GROUP_ID_NOT_FOUND  the members are no ordinary consumers;
 *         KAFKA_COORDINATOR_LOAD_IN_PROGRESS  try again, for example after a rebalance.
 */
int16_t kafka_migration_upgrade(struct kafka_group *group);
/** Discard a group's consumer state. The caller starts a rebalance if the group has members. */
void kafka_migration_downgrade(struct kafka_group *group);
/** True if a consumer group has only classic members, and all have reached the group's epoch. */
bool kafka_migration_is_over(const struct kafka_group *group);

/** True if a consumer group can take a classic member that offers these protocols. */
bool kafka_migration_admits(struct qr_span type, const struct kafka_protocol_list *protocols);
/** Reconcile a classic member that has joined, and prepare the response to its SyncGroup. */
int16_t kafka_migration_join(struct kafka_member *member);
/** Returns KAFKA_REBALANCE_IN_PROGRESS if the classic member must join again. */
int16_t kafka_migration_heartbeat(struct kafka_member *member);

#endif

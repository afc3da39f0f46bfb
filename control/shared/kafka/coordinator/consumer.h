/*
 * The events of Kafka's consumer protocol (KIP-848). A group that uses this protocol has the state
 * KAFKA_CONSUMER. Classic members may belong to such a group too (migration.h).
 *
 * Members of both kinds keep their subscription in their first protocol, in the classic encoding
 * and with the topics' full names. For a member of the consumer protocol, that protocol's name is
 * the assignor, and the subscription's user data is the regular expression.
 */
#ifndef CTL_KAFKA_COORDINATOR_CONSUMER_H
#define CTL_KAFKA_COORDINATOR_CONSUMER_H

#include "control/shared/kafka/coordinator/coordinator.h"

#define KAFKA_CONSUMER_TYPE "consumer"
#define KAFKA_CONSUMER_SESSION_MS 45000 /* as Kafka's group.consumer.session.timeout.ms */
#define KAFKA_CONSUMER_INTERVAL_MS 3000
#define KAFKA_SUBSCRIBED_NAMES_MAX 8192u
#define KAFKA_EPOCH_JOIN 0
#define KAFKA_EPOCH_LEAVE (-1)
#define KAFKA_EPOCH_LEAVE_STATIC (-2)

/** The context of one ConsumerGroupHeartbeat. None of its spans may point into a member. */
struct kafka_consumer_call {
	struct qr_span client;
	struct qr_ip host;
	/* If `subscription.metadata` is null, the member keeps its subscription and its topics. */
	struct kafka_protocol subscription;
	struct kafka_topic_size *matches; /* the topics that match the regular expression */
	uint32_t match_count;
	uint64_t topics_version; /* the member remembers this value for the caller */

	/* output: the member, if the response must list its assignment */
	const struct kafka_member *assignee;
};

/** The response starts zeroed, and is valid until the next event. Returns the response's error. */
int16_t kafka_consumer_heartbeat(struct kafka_coordinator *coordinator,
				 struct kafka_consumer_call *call,
				 const struct kafka_consumer_group_heartbeat_request *in,
				 struct kafka_consumer_group_heartbeat_response *out);
/** Check the member that an OffsetFetch names, if it names one. `group` may be NULL. */
int16_t kafka_consumer_validate_fetch(struct kafka_group *group, struct qr_span id, int32_t epoch);
/** Kafka's name for the state of a consumer group. */
const char *kafka_consumer_state(const struct kafka_group *group);

/** True if the partition belongs in the assignment that the member receives. */
static inline bool kafka_consumer_is_assigned(const struct kafka_ownership *row,
					      const struct kafka_member *member)
{
	return row->owner == member && !row->is_revoking;
}

/* ---- for this folder only ---- */

/** Check the epoch in any request but ConsumerGroupHeartbeat. */
int16_t kafka_consumer_validate(struct kafka_member *member, int32_t epoch);
/** Begin a new epoch of the group, whose targets are computed after at most this delay. */
void kafka_consumer_bump(struct kafka_group *group, qr_ns delay_ns);
/** Compute the targets, if they are outdated and due. False means there is no memory. */
bool kafka_consumer_assign(struct kafka_group *group);
/** Set a member's topics to these, and to those that it names. False means there is no room. */
bool kafka_consumer_resolve(struct kafka_member *member, const struct kafka_topic_size *matches,
			    uint32_t match_count);
/** True if the member must give up a partition, or can take one. */
bool kafka_consumer_has_work(const struct kafka_member *member);
/**
 * Move a member towards its target, and clear all marks.
 * @param has_reported  the rows that the member still holds are marked. Otherwise it may hold all.
 */
void kafka_consumer_reconcile(struct kafka_member *member, bool has_reported);
/** Free a member's partitions, and destroy the member. */
void kafka_consumer_remove(struct kafka_member *member);

#endif

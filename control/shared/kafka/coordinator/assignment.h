/*
 * What Kafka's consumer protocol (KIP-848) adds to groups and members. In that protocol, the
 * coordinator assigns the partitions. A group has one row for each partition, with the member that
 * may be reading the partition now, and the member that should read it.
 */
#ifndef CTL_KAFKA_COORDINATOR_ASSIGNMENT_H
#define CTL_KAFKA_COORDINATOR_ASSIGNMENT_H

#include "control/shared/kafka/protocol/messages.h"

#define KAFKA_ASSIGNOR_UNIFORM "uniform"
#define KAFKA_ASSIGNOR_RANGE "range"

struct kafka_group;
struct kafka_member;

/** A topic's id is the consensus group of its first partition. */
struct kafka_topic_size {
	qr_group id;
	uint32_t partition_count; /* 0 if the topic is unknown */
};

struct kafka_ownership {
	qr_group topic;
	uint32_t index;
	struct kafka_member *owner;  /* or NULL */
	struct kafka_member *target; /* NULL if no member subscribes to the topic */
	bool is_revoking;	     /* the owner has been told to give the partition up */
	bool is_marked;		     /* scratch; false between events */
};

struct kafka_consumer_member {
	bool is_upgraded; /* the member uses the consumer protocol, and not the classic one */
	bool has_left;	  /* a static member is away, and keeps its partitions */
	int32_t epoch;
	int32_t commit_epoch; /* the member has given up no partition since reaching this epoch */
	qr_group *topics;     /* sorted: the existing topics to which the member subscribes */
	uint32_t topic_count;

	/* The rest is not durable. */
	int32_t acknowledged_epoch; /* from the latest heartbeat */
	int32_t settled_epoch;	    /* the member owns exactly its targets of this epoch; 0: none */
	bool is_confirmed;	    /* the member has reported exactly its assignment */
	int16_t position;	    /* scratch for saving an image, and for assigning */
	bool must_revoke;	    /* scratch for advancing all members at once */
	qr_ns deadline_ns;	    /* for revoking partitions or for joining again; 0: none */
	qr_ns resolved_ns;	    /* when `topics` was last computed */
	uint64_t topics_version;    /* of the cluster's topics at that time */
};

/** The group's epoch is its `generation`. */
struct kafka_consumer_group {
	int32_t assignment_epoch; /* the group's epoch for which the targets were computed */
	qr_ns assign_ns;	  /* outdated targets are kept until then; not durable */
	/* Sorted by topic. A topic has a row for each index from 0 on. */
	struct kafka_ownership *rows;
	uint32_t row_count;
	uint32_t row_room;
};

/* NOLINTBEGIN(bugprone-macro-parentheses): `row` is the name of a variable */
#define KAFKA_EACH_OWNERSHIP(row, group)                                                           \
	for (struct kafka_ownership *row = (group)->consumer.rows;                                 \
	     row != NULL && row < (group)->consumer.rows + (group)->consumer.row_count; row++)
/* NOLINTEND(bugprone-macro-parentheses) */

/** Returns NULL if the group has no row for this partition. */
struct kafka_ownership *kafka_assignment_find(const struct kafka_group *group, qr_group topic,
					      uint32_t index);
/**
 * Add the rows that the group lacks for these topics, whose ids must rise. This can move all rows,
 * so pass many topics in one call. Returns false, and adds nothing, if there is no room.
 */
bool kafka_assignment_cover(struct kafka_group *group, const struct kafka_topic_size *topics,
			    uint32_t topic_count);
bool kafka_assignment_subscribes(const struct kafka_member *member, qr_group topic);
/** True if more members ask for the assignor `range` than for `uniform`. */
bool kafka_assignment_uses_range(const struct kafka_group *group);
/**
 * Compute every row's target, and drop the topics that have neither owners nor subscribers.
 * Returns the work done, in steps of constant cost. 0 means that there is no memory.
 */
uint64_t kafka_assignment_compute(struct kafka_group *group);

#endif

/*
 * The consumer groups that this gateway coordinates, with Kafka's classic protocol: members join,
 * the leader among them assigns the partitions, and all of them sync. A group exists here only
 * while it has members. Its offsets are the partitions' cursors (commits.c).
 */
#ifndef CTL_KAFKA_GROUPS_GROUP_H
#define CTL_KAFKA_GROUPS_GROUP_H

#include "control/kafka/server/request.h"

#define KAFKA_MEMBER_ID_BYTES 33		   /* hexadecimal digits, and a NUL */
#define KAFKA_MEMBERS_MAX_BYTES ((size_t)64 << 20) /* of all groups */

enum kafka_group_state { KAFKA_PREPARING, KAFKA_COMPLETING, KAFKA_STABLE };

struct kafka_member {
	TAILQ_ENTRY(kafka_member) link;
	char id[KAFKA_MEMBER_ID_BYTES];
	bool is_pending; /* it has been given its id, and has yet to join with it */
	bool is_waiting; /* in JoinGroup or SyncGroup, where it cannot send heartbeats */
	qr_ns heard_ns;
	qr_ns session_ns;
	qr_ns rebalance_ns;
	char host[INET6_ADDRSTRLEN + 1];

	struct kafka_pool pool; /* holds the next four */
	struct qr_span instance;
	struct qr_span client;
	struct qr_span protocol_type;
	struct kafka_protocol_list protocols;
	struct kafka_buffer assignment;
};

struct kafka_group {
	LIST_ENTRY(kafka_group) link;
	struct kafka_gateway *gateway;
	char name[QR_NAME_MAX + 1];
	char prefix[KAFKA_MEMBER_ID_BYTES / 2 + 1]; /* of the ids that this coordinator gives out */
	enum kafka_group_state state;
	int32_t generation;
	qr_ns deadline_ns;		    /* of the present state, unless that is stable */
	TAILQ_HEAD(, kafka_member) members; /* the oldest first */
	uint32_t member_count;
	struct kafka_member *leader;   /* of the generation; NULL: it has left */
	struct kafka_buffer protocol;  /* of the generation */
	struct kafka_buffer positions; /* positions.c */
};

/** Who a request claims to be. */
struct kafka_caller {
	struct qr_span group;
	struct qr_span member;
	struct qr_span instance;
	int32_t generation;
};

/**
 * Find a group. @param ret_group  NULL if the group has no members.
 * Errors: KAFKA_INVALID_GROUP_ID, KAFKA_NOT_COORDINATOR.
 */
int16_t kafka_group_find(struct kafka_gateway *gateway, struct qr_span name,
			 struct kafka_group **ret_group);
/**
 * Find a member by its id, or by its instance if the id is empty. `group` may be NULL.
 * Errors: KAFKA_UNKNOWN_MEMBER_ID, KAFKA_FENCED_INSTANCE_ID.
 */
int16_t kafka_group_find_member(struct kafka_group *group, struct qr_span id,
				struct qr_span instance, struct kafka_member **ret_member);
/** Find the group and the member, check the generation, and renew the session. */
int16_t kafka_group_admit(struct kafka_gateway *gateway, const struct kafka_caller *caller,
			  struct kafka_group **ret_group, struct kafka_member **ret_member);

/**
 * Add a pending member. @param group  points to NULL if the group must be created first.
 * @return NULL if the gateway or the group has no room.
 */
struct kafka_member *kafka_group_add(struct kafka_gateway *gateway, struct qr_span name,
				     struct kafka_group **group);
void kafka_member_draw_id(const struct kafka_group *group, struct kafka_member *member);
/** Copy what a member says of itself. Returns false if the gateway has no room for it. */
bool kafka_member_update(struct kafka_member *member, const struct kafka_request *request);
/** The member's metadata for a protocol; NULL if it does not offer that protocol. */
const struct qr_span *kafka_member_metadata(const struct kafka_member *member,
					    struct qr_span protocol);
/** The first of `protocols` that all members but `except` offer; NULL: there is none. */
const struct qr_span *kafka_group_choose(const struct kafka_group *group,
					 const struct kafka_protocol_list *protocols,
					 const struct kafka_member *except);
/** Remove a member, and rebalance the others. An empty group goes at the next tick. */
void kafka_group_remove(struct kafka_group *group, struct kafka_member *member);
/** Make all members join again, unless they are doing so. */
void kafka_group_rebalance(struct kafka_group *group);
/** Begin the next generation, if all members have joined or the time is over. */
void kafka_group_settle(struct kafka_group *group);
/** Take the leader's assignments. Returns false if the gateway has no room for them. */
bool kafka_group_assign(struct kafka_group *group, const struct kafka_assignment_list *assignments);

/** Note the offset that OffsetFetch gives out for a group of this name; 0 if the group has none. */
void kafka_position_fetched(const struct kafka_request *request, struct qr_span name,
			    qr_group partition, qr_offset offset);
void kafka_position_committed(struct kafka_gateway *gateway, struct qr_span name,
			      qr_group partition, qr_offset offset);
/** How far this coordinator knows the group to have come; WIRE_ANY_OFFSET if it does not know. */
qr_offset kafka_position(struct kafka_gateway *gateway, struct qr_span name, qr_group partition);

/** Expire members, and drop the groups that are empty or belong to another gateway. */
void kafka_groups_tick(struct kafka_gateway *gateway);
void kafka_groups_fini(struct kafka_gateway *gateway);

static inline struct qr_span kafka_group_protocol(const struct kafka_group *group)
{
	return (struct qr_span){group->protocol.data, group->protocol.size_bytes};
}

#endif

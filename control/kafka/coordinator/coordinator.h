/*
 * The group coordinator. It is pure: its caller supplies the time, a seed and an allocator, and
 * only one thread uses it. This header has the groups, and classic.h the events that change them.
 * A group exists here only while it has members. Its offsets are the partitions' cursors.
 */
#ifndef CTL_KAFKA_COORDINATOR_COORDINATOR_H
#define CTL_KAFKA_COORDINATOR_COORDINATOR_H

#include "control/kafka/coordinator/brokers.h"

#include "consensus/base/ip.h"
#include "consensus/base/prng.h"

#include <sys/queue.h>

#define KAFKA_GROUPS_MAX 4096u
#define KAFKA_MEMBERS_MAX 1024u			   /* in one group */
#define KAFKA_MEMBERS_MAX_BYTES ((size_t)64 << 20) /* for all groups' members and positions */
#define KAFKA_MEMBER_ID_BYTES 33		   /* hexadecimal digits, and a NUL */

enum kafka_group_state { KAFKA_PREPARING_REBALANCE, KAFKA_COMPLETING_REBALANCE, KAFKA_STABLE };

struct kafka_member {
	TAILQ_ENTRY(kafka_member) link;
	struct kafka_group *group;
	char id[KAFKA_MEMBER_ID_BYTES];
	bool is_pending; /* the member has been given its id, and has yet to join with that id */
	bool is_waiting; /* the member is in JoinGroup or SyncGroup, and cannot send heartbeats */
	qr_ns heartbeat_ns;
	qr_ns session_timeout_ns;
	qr_ns rebalance_timeout_ns;
	struct qr_ip host;
	struct qr_span assignment;

	size_t metadata_bytes; /* one allocation, at `protocols.at`, holds the next four */
	struct kafka_protocol_list protocols;
	struct qr_span protocol_type;
	struct qr_span instance; /* null unless the member is static */
	struct qr_span client;
};

struct kafka_group {
	LIST_ENTRY(kafka_group) link;
	struct kafka_coordinator *coordinator;
	char name[QR_NAME_MAX + 1];
	char prefix[KAFKA_MEMBER_ID_BYTES / 2]; /* begins the ids that this coordinator gives out */
	enum kafka_group_state state;
	int32_t generation;
	qr_ns deadline_ns;		    /* ends the present state, unless that is stable */
	TAILQ_HEAD(, kafka_member) members; /* the oldest first */
	uint32_t member_count;
	struct kafka_member *leader; /* NULL if the generation's leader has left */
	struct qr_span protocol;
	struct kafka_position *positions; /* sorted by partition */
	uint32_t position_count;
};

/** Set the members up to `prng`, and zero the others. */
struct kafka_coordinator {
	const struct kafka_brokers *brokers;
	void *(*resize)(void *memory, size_t count, size_t size_bytes); /* like reallocarray */
	void (*release)(void *memory);					/* like free */
	struct qr_prng prng; /* for member ids, which DescribeGroups shows anyway */

	qr_ns now_ns;
	qr_ns wake_ns;	  /* output: the caller must poll its delayed requests by this time */
	uint64_t version; /* counts the events that may complete a delayed request */
	LIST_HEAD(, kafka_group) groups;
	uint32_t group_count;
	size_t used_bytes; /* counts towards KAFKA_MEMBERS_MAX_BYTES */
	struct kafka_joined_member joined[KAFKA_MEMBERS_MAX]; /* for the latest response */
};

/** Begin a turn, whose events all happen at this time, and in which delayed requests are polled. */
static inline void kafka_coordinator_begin(struct kafka_coordinator *coordinator, qr_ns now_ns)
{
	coordinator->now_ns = now_ns;
	coordinator->wake_ns = UINT64_MAX;
}

/** True if a delayed request is worth polling. @param seen  belongs to the request; 0 at first. */
bool kafka_coordinator_has_changed(const struct kafka_coordinator *coordinator, uint64_t *seen);
void kafka_coordinator_fini(struct kafka_coordinator *coordinator);

/** Find a group, or else write NULL. Errors: KAFKA_INVALID_GROUP_ID, KAFKA_NOT_COORDINATOR. */
int16_t kafka_group_find(const struct kafka_coordinator *coordinator, struct qr_span name,
			 struct kafka_group **ret_group);
/** The member's metadata for a protocol; NULL if the member does not offer that protocol. */
const struct qr_span *kafka_member_metadata(const struct kafka_member *member,
					    struct qr_span protocol);

/** Note the offset (0 for none) that an OffsetFetch, which began at `started_ns`, gives out. */
void kafka_position_fetched(struct kafka_coordinator *coordinator, struct qr_span name,
			    qr_group partition, qr_offset offset, qr_ns started_ns);
void kafka_position_committed(struct kafka_coordinator *coordinator, struct qr_span name,
			      qr_group partition, qr_offset offset);
/** How far this coordinator knows the group to have come; WIRE_ANY_OFFSET if it does not know. */
qr_offset kafka_position(const struct kafka_coordinator *coordinator, struct qr_span name,
			 qr_group partition);

/* ---- for this folder only; NULL and false mean that there is no room ---- */

struct kafka_position {
	qr_group partition;
	int32_t generation; /* in which the offset was fetched */
	qr_offset offset;
	qr_ns committed_ns;
};

/** Allocate or resize memory within the budget. A failure leaves the old memory as it was. */
void *kafka_coordinator_resize(struct kafka_coordinator *coordinator, const void *memory,
			       size_t old_bytes, size_t new_bytes);
void kafka_coordinator_wake(struct kafka_coordinator *coordinator);
bool kafka_coordinator_owns(const struct kafka_coordinator *coordinator, struct qr_span name);
void kafka_group_destroy(struct kafka_group *group);
/**
 * Find a member by its instance, or by its id if the instance is null. `group` may be NULL.
 * Errors: KAFKA_UNKNOWN_MEMBER_ID, KAFKA_FENCED_INSTANCE_ID.
 */
int16_t kafka_member_find(struct kafka_group *group, struct qr_span id, struct qr_span instance,
			  struct kafka_member **ret_member);
/** Add a pending member. If `group` is NULL, first create a group with this name. */
struct kafka_member *kafka_member_create(struct kafka_coordinator *coordinator,
					 struct kafka_group *group, struct qr_span name);
void kafka_member_renew_id(struct kafka_member *member);
/** Copy what a member says of itself. */
bool kafka_member_update(struct kafka_member *member, const struct kafka_join_group_request *in,
			 struct qr_span client);
bool kafka_member_assign(struct kafka_member *member, struct qr_span assignment);
void kafka_member_destroy(struct kafka_member *member);

#endif

/*
 * The group coordinator. It is pure: its caller supplies the time, a seed and an allocator, and
 * only one thread uses it. This header has the groups, and classic.h the events that change them.
 * A group exists while it has members or positions. Its offsets are the partitions' cursors.
 *
 * Each group has a home, a partition of KAFKA_GROUPS_LOG. The caller says which homes this
 * coordinator holds, and stores the images of the groups that have changed.
 */
#ifndef CTL_KAFKA_COORDINATOR_COORDINATOR_H
#define CTL_KAFKA_COORDINATOR_COORDINATOR_H

#include "control/shared/kafka/coordinator/assignment.h"
#include "control/shared/kafka/coordinator/brokers.h"

#include "consensus/base/ip.h"
#include "consensus/base/prng.h"
#include "consensus/wire/known.h"

#include <sys/queue.h>

#define KAFKA_TAKEOVER_NS (3500 * QR_MS) /* clients send a heartbeat every 3 s by default */
#define KAFKA_GROUPS_MAX 200000u
#define KAFKA_GROUP_BUCKETS 16384u
#define KAFKA_MEMBERS_MAX 1024u			    /* in one group */
#define KAFKA_MEMBERS_MAX_BYTES ((size_t)256 << 20) /* for all groups' members and positions */
#define KAFKA_MEMBER_ID_BYTES 256		    /* with a NUL */

/* Images hold these numbers. A classic group without members is stable. */
enum kafka_group_state {
	KAFKA_PREPARING_REBALANCE,
	KAFKA_COMPLETING_REBALANCE,
	KAFKA_STABLE,
	KAFKA_CONSUMER, /* the group uses the consumer protocol, also if it is empty (consumer.h) */
};

enum kafka_home_state {
	KAFKA_HOME_ABSENT,  /* there is no log, so the live brokers divide the groups */
	KAFKA_HOME_FOREIGN, /* another gateway holds the home, or none does */
	KAFKA_HOME_LOADING,
	KAFKA_HOME_SERVING,
	KAFKA_HOME_PAUSED, /* the groups stay in memory, but get no answers and do not time out */
};

struct kafka_home {
	enum kafka_home_state state;
	qr_ns entered_ns;
	bool is_volatile; /* nothing can be written now, so responses do not wait for that */
	LIST_HEAD(, kafka_group) dirty; /* the groups that have changed since their last image */
	uint64_t taken_count;		/* of images */
	uint64_t durable_count;
};

/**
 * Each timeout begins again when a home resumes service. So that repeated faults cannot keep a
 * member for ever, a second count adds up the time that coordinators have waited for that member.
 */
struct kafka_wait {
	qr_ns total_ns;	  /* is durable, and grows in steps of KAFKA_TAKEOVER_NS */
	bool is_counting; /* the wait may have begun before the home last resumed */
};

struct kafka_member {
	TAILQ_ENTRY(kafka_member) link;
	struct kafka_group *group;
	char id[KAFKA_MEMBER_ID_BYTES];
	bool is_pending; /* the member has been given its id, and has yet to join with that id */
	bool is_waiting; /* the member is in JoinGroup or SyncGroup, and cannot send heartbeats */
	qr_ns heartbeat_ns;
	qr_ns session_timeout_ns;
	qr_ns rebalance_timeout_ns;
	struct kafka_wait silence; /* for any request */
	struct kafka_wait stall;   /* for the member to join, assign or revoke */
	bool is_overdue;	   /* `stall` has reached the rebalance timeout */
	struct qr_ip host;
	struct qr_span assignment;
	struct kafka_consumer_member consumer;

	size_t metadata_bytes; /* one allocation, at `protocols.at`, holds the next four */
	struct kafka_protocol_list protocols;
	struct qr_span protocol_type;
	struct qr_span instance; /* null unless the member is static */
	struct qr_span client;
};

struct kafka_group {
	LIST_ENTRY(kafka_group) link;
	LIST_ENTRY(kafka_group) bucket_link;
	LIST_ENTRY(kafka_group) active_link;
	LIST_ENTRY(kafka_group) dirty_link;
	bool is_active;
	bool is_dirty;
	uint64_t image; /* the home's `taken_count` at the group's latest image */
	struct kafka_home *home;
	struct kafka_coordinator *coordinator;
	char name[QR_NAME_MAX + 1];
	struct qr_span full_name; /* for lists, if `name` is an alias; or empty */
	uint64_t nonce;		  /* is part of each member id that the group gives out */
	enum kafka_group_state state;
	int32_t generation;
	qr_ns deadline_ns; /* ends the present state, unless that is stable */
	qr_ns delayed_ns;  /* the first rebalance waits until then for more members */
	qr_ns count_ns;	   /* when the members' waits grow by their next step; 0: never */
	bool has_newcomer; /* a member has joined during that wait, which is then repeated */
	TAILQ_HEAD(, kafka_member) members; /* the oldest first */
	uint32_t member_count;
	struct kafka_member *leader; /* NULL if the generation's leader has left */
	struct qr_span protocol;
	struct kafka_consumer_group consumer;
	struct kafka_position *positions; /* sorted by partition */
	uint32_t position_count;
	size_t positions_bytes;
	qr_ns review_ns;   /* no position is due for a review earlier */
	qr_ns save_ns;	   /* when to store the known offsets; 0: they have not changed */
	qr_ns announce_ns; /* when to tell the topics of the members again */
	uint32_t announced_count;
};

/** Set the members up to `prng`, and zero the others. */
struct kafka_coordinator {
	const struct kafka_brokers *brokers;
	void *(*resize)(void *memory, size_t count, size_t size_bytes); /* like reallocarray */
	void (*release)(void *memory);					/* like free */
	/** Look a topic up by its full name. Only the consumer protocol needs this function. */
	struct kafka_topic_size (*find_topic)(const struct kafka_coordinator *coordinator,
					      struct qr_span name);
	qr_ns initial_delay_ns; /* as Kafka's group.initial.rebalance.delay.ms */
	qr_ns retention_ns;	/* for the offsets of an empty group */
	struct qr_prng prng;	/* for member ids, which DescribeGroups shows anyway */

	qr_ns now_ns;
	qr_ns wake_ns;	  /* output: the caller must poll its delayed requests by this time */
	uint64_t version; /* counts the events that may complete a delayed request */
	LIST_HEAD(, kafka_group) groups;
	LIST_HEAD(, kafka_group) active; /* ticks visit only these, and take the empty ones out */
	LIST_HEAD(, kafka_group) buckets[KAFKA_GROUP_BUCKETS];
	struct kafka_home homes[KAFKA_GROUP_HOMES];
	uint64_t swept_version; /* of the brokers */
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

uint32_t kafka_home_index(struct qr_span name);
/** Change a home's state. Unless the home then serves or is paused, its groups are dropped. */
void kafka_home_enter(struct kafka_coordinator *coordinator, struct kafka_home *home,
		      enum kafka_home_state state);
/** A group whose image the caller must now save, and then write; or NULL. */
struct kafka_group *kafka_home_take_dirty(struct kafka_home *home);
/** Report that all images taken so far are durable. */
void kafka_home_written(struct kafka_coordinator *coordinator, struct kafka_home *home);
/** Call this after changing anything that the group's image holds. */
void kafka_group_changed(struct kafka_group *group);
/** A response that reveals a change waits for this, and looks its group up again at each poll. */
bool kafka_group_is_durable(const struct kafka_group *group);

/** True if the group holds nothing. A tick deletes such a group once that state is durable. */
static inline bool kafka_group_is_vacant(const struct kafka_group *group)
{
	return group->member_count == 0 && group->position_count == 0;
}

/**
 * Find a group, or else write NULL.
 * Errors: KAFKA_INVALID_GROUP_ID, KAFKA_NOT_COORDINATOR, KAFKA_COORDINATOR_LOAD_IN_PROGRESS.
 */
int16_t kafka_group_find(const struct kafka_coordinator *coordinator, struct qr_span name,
			 struct kafka_group **ret_group);
/** The member's metadata for a protocol; NULL if the member does not offer that protocol. */
const struct qr_span *kafka_member_metadata(const struct kafka_member *member,
					    struct qr_span protocol);

/* ---- for this folder and for images; NULL and false mean that there is no room ---- */

/** Allocate or resize memory within the budget. A failure leaves the old memory as it was. */
void *kafka_coordinator_resize(struct kafka_coordinator *coordinator, const void *memory,
			       size_t old_bytes, size_t new_bytes);
void kafka_coordinator_release(struct kafka_coordinator *coordinator, const void *memory,
			       size_t size_bytes);
void kafka_coordinator_wake(struct kafka_coordinator *coordinator);
bool kafka_coordinator_owns(const struct kafka_coordinator *coordinator, struct qr_span name);
/** Errors: KAFKA_NOT_COORDINATOR, KAFKA_COORDINATOR_LOAD_IN_PROGRESS. */
int16_t kafka_coordinator_check(const struct kafka_coordinator *coordinator, struct qr_span name);
/** Drop the groups without a home that a change of brokers has given to another coordinator. */
void kafka_coordinator_sweep(struct kafka_coordinator *coordinator);
/** The group with this name, whatever the state of its home; or NULL. */
struct kafka_group *kafka_group_lookup(const struct kafka_coordinator *coordinator,
				       struct qr_span name);
struct kafka_group *kafka_group_create(struct kafka_coordinator *coordinator, struct qr_span name);
/** Have the next tick visit the group. */
void kafka_group_activate(struct kafka_group *group);
/** Give the present state the longest rebalance timeout of any member, from now. */
void kafka_group_renew_deadline(struct kafka_group *group);
/** Returns false also if the group already has its full name. */
bool kafka_group_set_full_name(struct kafka_group *group, struct qr_span name);
bool kafka_group_set_protocol(struct kafka_group *group, struct qr_span name);
/** Free the group's memory. Its stored image stays. `group` may be NULL. */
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
/** Give the member a new id: `label`, which may be shortened, a hyphen and a UUID. */
void kafka_member_renew_id(struct kafka_member *member, struct qr_span label);
/** Copy what a member says of itself. */
bool kafka_member_update(struct kafka_member *member, const struct kafka_join_group_request *in,
			 struct qr_span client);
/** Call this for each request that shows that the member is alive. */
void kafka_member_renew_session(struct kafka_member *member);
/** Call this when the member no longer holds up a rebalance, or gets a new timeout for that. */
void kafka_member_end_stall(struct kafka_member *member);
bool kafka_member_assign(struct kafka_member *member, struct qr_span assignment);
bool kafka_member_set_topics(struct kafka_member *member, const qr_group *topics, uint32_t count);
void kafka_group_clear_ownerships(struct kafka_group *group);
void kafka_member_destroy(struct kafka_member *member);

#endif

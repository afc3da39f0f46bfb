/*
 * The events of Kafka's classic group protocol: members join, the leader among them assigns the
 * partitions, and all of them sync. Responses start zeroed, and are valid until the next event.
 *
 * JoinGroup and SyncGroup return false while they are delayed, and the caller polls them with the
 * same arguments. The coordinator keeps no pointer to a request, so the caller may drop one at any
 * time. Each poll looks the member up, and so notices expiry, fencing and a change of coordinator.
 */
#ifndef CTL_KAFKA_COORDINATOR_CLASSIC_H
#define CTL_KAFKA_COORDINATOR_CLASSIC_H

#include "control/shared/kafka/coordinator/coordinator.h"

/** Who a request claims to be. */
struct kafka_caller {
	struct qr_span group;
	struct qr_span member;
	struct qr_span instance;
	int32_t generation;
};

#define KAFKA_CALLER(in)                                                                           \
	((struct kafka_caller){(in)->group, (in)->member, (in)->instance, (in)->generation})

/** The context of one JoinGroup. The caller sets the members up to `is_loading`. */
struct kafka_join {
	int16_t version;
	struct qr_span client;
	struct qr_ip host;
	bool is_loading; /* the group cannot take members yet */
	uint64_t seen;	 /* for kafka_coordinator_has_changed */
	int32_t ending;	 /* the generation whose end the request awaits; -1 if there is none */
	char member[KAFKA_MEMBER_ID_BYTES];
};

bool kafka_classic_join(struct kafka_coordinator *coordinator, struct kafka_join *join,
			const struct kafka_join_group_request *in,
			struct kafka_join_group_response *out);
bool kafka_classic_sync(struct kafka_coordinator *coordinator,
			const struct kafka_sync_group_request *in,
			struct kafka_sync_group_response *out);
int16_t kafka_classic_heartbeat(struct kafka_coordinator *coordinator, struct kafka_caller caller);
/** Remove members, and set the error of each. Errors: those of kafka_group_find. */
int16_t kafka_classic_leave(struct kafka_coordinator *coordinator, struct qr_span name,
			    struct kafka_left_member *members, uint32_t count);
/** Check that the caller may commit offsets, and renew its session. */
int16_t kafka_classic_validate_commit(struct kafka_coordinator *coordinator,
				      struct kafka_caller caller, bool is_transactional);
/** Remove a member, which then loses its partitions and fetches their offsets again. */
void kafka_classic_evict(struct kafka_coordinator *coordinator, struct kafka_caller caller);
void kafka_classic_evict_all(struct kafka_group *group);
/** True if a restored group has the invariants that classic.c relies on. */
bool kafka_classic_is_valid(const struct kafka_group *group);
/** Act on timeouts, and drop the groups that are vacant or belong to another coordinator. */
void kafka_classic_tick(struct kafka_coordinator *coordinator);

#endif

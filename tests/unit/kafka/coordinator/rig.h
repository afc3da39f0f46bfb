/*
 * A coordinator with a counting allocator that can fail, and clients that keep their requests.
 */
#ifndef QR_TESTS_KAFKA_COORDINATOR_RIG_H
#define QR_TESTS_KAFKA_COORDINATOR_RIG_H

#include "control/shared/kafka/coordinator/classic.h"
#include "tests/unit/unit.h"

#define SESSION_MS 10000
#define REBALANCE_MS 4000
#define TAKEOVER_MS 3500
#define DELAYED INT16_MAX /* stands in place of an error code */

struct rig {
	struct kafka_brokers brokers;
	struct kafka_coordinator coordinator;
	struct qr_prng prng;
	unsigned failure_percent; /* of allocations */
	size_t allocation_count;
	size_t resize_count; /* of all successful calls */
};

struct client {
	char id[KAFKA_MEMBER_ID_BYTES];
	int32_t generation;
	int16_t version;
	struct kafka_protocol offers[2];
	struct kafka_join context;
	struct kafka_join_group_request join;
	struct kafka_join_group_response joined;
	struct kafka_sync_group_request sync;
	struct kafka_sync_group_response synced;
};

extern struct rig rig;

/** Start broker 1, alone, long after the last change of brokers. */
void rig_init(uint64_t seed);
/** Stop the coordinator, and check that it has freed everything. */
void rig_fini(void);
/** Let time pass, and tick once. */
void rig_pass(uint64_t ms);
/** Bring all other brokers to life, which takes the group "g" away, or let them die. */
void rig_set_others(bool are_alive);

/** A consumer of the group "g" that offers "range" and "sticky". @param instance  may be NULL. */
void client_init(struct client *client, const char *instance);
struct kafka_caller client_caller(const struct client *client);
/* These return the response's error, or DELAYED. A client adopts its id and its generation. */
int client_join(struct client *client);
int client_poll_join(struct client *client);
int client_sync(struct client *client, struct kafka_assignment *assignments, uint32_t count);
int client_poll_sync(struct client *client);
int client_heartbeat(const struct client *client);
int client_leave(const struct client *client);

#endif

/*
 * Topics "a", "b" and "c", and clients of the consumer protocol. A set of partitions has one byte
 * for each topic, and a set of topics one bit.
 */
#ifndef QR_TESTS_KAFKA_COORDINATOR_CONSUMER_RIG_H
#define QR_TESTS_KAFKA_COORDINATOR_CONSUMER_RIG_H

#include "control/shared/kafka/coordinator/consumer.h"
#include "tests/unit/kafka/coordinator/rig.h"

#define TOPICS 3u
#define MESSAGE_BYTES 256

struct consumer {
	char id[16];
	const char *instance; /* or NULL */
	const char *assignor; /* or NULL */
	unsigned topics;
	int32_t rebalance_timeout_ms; /* 0 stands for REBALANCE_MS */
	int32_t epoch;
	uint32_t assigned;
	uint32_t held;
	bool is_brief; /* heartbeats leave out the timeout and the held partitions */
};

extern uint32_t topic_sizes[TOPICS];

/** Like rig_init. Each topic has six partitions. */
void consumer_rig_init(uint64_t seed);
struct kafka_group *the_group(void);
uint32_t partitions_of(unsigned topics);
struct qr_span encode_subscription(uint8_t room[MESSAGE_BYTES], unsigned topics, uint32_t owned);
struct qr_span encode_assignment(uint8_t room[MESSAGE_BYTES], uint32_t partitions);
/** Read the list of partitions that begins after so many bytes. */
uint32_t decode_partitions(struct qr_span message, size_t skipped_bytes);
/** Returns the error. The consumer adopts its epoch and its assignment, but `held` stays. */
int consumer_heartbeat(struct consumer *consumer);
int consumer_commit(const struct consumer *consumer, int32_t epoch, bool is_transactional);

#endif

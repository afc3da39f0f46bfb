/*
 * The requests that the gateway offers, their structs, and the error codes that it uses.
 */
#ifndef CTL_KAFKA_PROTOCOL_MESSAGES_H
#define CTL_KAFKA_PROTOCOL_MESSAGES_H

#include "control/shared/kafka/protocol/codec.h"

#define KAFKA_APIS(X)                                                                              \
	KAFKA_CLUSTER_APIS(X)                                                                      \
	KAFKA_RECORDS_APIS(X)                                                                      \
	KAFKA_GROUPS_APIS(X) KAFKA_TRANSACTIONS_APIS(X) KAFKA_ADMIN_APIS(X) KAFKA_SECURITY_APIS(X)

/* The protocol's own names and numbers. */
enum kafka_error {
	KAFKA_UNKNOWN_SERVER_ERROR = -1,
	KAFKA_OK = 0,
	KAFKA_OFFSET_OUT_OF_RANGE = 1,
	KAFKA_CORRUPT_MESSAGE = 2,
	KAFKA_UNKNOWN_TOPIC_OR_PARTITION = 3,
	KAFKA_LEADER_NOT_AVAILABLE = 5,
	KAFKA_NOT_LEADER_OR_FOLLOWER = 6,
	KAFKA_REQUEST_TIMED_OUT = 7,
	KAFKA_MESSAGE_TOO_LARGE = 10,
	KAFKA_OFFSET_METADATA_TOO_LARGE = 12,
	KAFKA_COORDINATOR_LOAD_IN_PROGRESS = 14,
	KAFKA_COORDINATOR_NOT_AVAILABLE = 15,
	KAFKA_NOT_COORDINATOR = 16,
	KAFKA_INVALID_TOPIC_EXCEPTION = 17,
	KAFKA_INVALID_REQUIRED_ACKS = 21,
	KAFKA_ILLEGAL_GENERATION = 22,
	KAFKA_INCONSISTENT_GROUP_PROTOCOL = 23,
	KAFKA_INVALID_GROUP_ID = 24,
	KAFKA_UNKNOWN_MEMBER_ID = 25,
	KAFKA_INVALID_SESSION_TIMEOUT = 26,
	KAFKA_REBALANCE_IN_PROGRESS = 27,
	KAFKA_INVALID_COMMIT_OFFSET_SIZE = 28,
	KAFKA_TOPIC_AUTHORIZATION_FAILED = 29,
	KAFKA_GROUP_AUTHORIZATION_FAILED = 30,
	KAFKA_CLUSTER_AUTHORIZATION_FAILED = 31,
	KAFKA_INVALID_TIMESTAMP = 32,
	KAFKA_UNSUPPORTED_SASL_MECHANISM = 33,
	KAFKA_ILLEGAL_SASL_STATE = 34,
	KAFKA_UNSUPPORTED_VERSION = 35,
	KAFKA_TOPIC_ALREADY_EXISTS = 36,
	KAFKA_INVALID_PARTITIONS = 37,
	KAFKA_INVALID_REPLICATION_FACTOR = 38,
	KAFKA_INVALID_REPLICA_ASSIGNMENT = 39,
	KAFKA_INVALID_CONFIG = 40,
	KAFKA_INVALID_REQUEST = 42,
	KAFKA_POLICY_VIOLATION = 44,
	KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER = 45,
	KAFKA_DUPLICATE_SEQUENCE_NUMBER = 46,
	KAFKA_INVALID_PRODUCER_EPOCH = 47,
	KAFKA_INVALID_TXN_STATE = 48,
	KAFKA_INVALID_PRODUCER_ID_MAPPING = 49,
	KAFKA_INVALID_TRANSACTION_TIMEOUT = 50,
	KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED = 53,
	KAFKA_SECURITY_DISABLED = 54,
	KAFKA_OPERATION_NOT_ATTEMPTED = 55,
	KAFKA_STORAGE_ERROR = 56,
	KAFKA_LOG_DIR_NOT_FOUND = 57,
	KAFKA_SASL_AUTHENTICATION_FAILED = 58,
	KAFKA_UNKNOWN_PRODUCER_ID = 59,
	KAFKA_NON_EMPTY_GROUP = 68,
	KAFKA_GROUP_ID_NOT_FOUND = 69,
	KAFKA_FETCH_SESSION_ID_NOT_FOUND = 70,
	KAFKA_INVALID_FETCH_SESSION_EPOCH = 71,
	KAFKA_UNSUPPORTED_COMPRESSION_TYPE = 76,
	KAFKA_MEMBER_ID_REQUIRED = 79,
	KAFKA_PREFERRED_LEADER_NOT_AVAILABLE = 80,
	KAFKA_GROUP_MAX_SIZE_REACHED = 81,
	KAFKA_FENCED_INSTANCE_ID = 82,
	KAFKA_ELIGIBLE_LEADERS_NOT_AVAILABLE = 83,
	KAFKA_ELECTION_NOT_NEEDED = 84,
	KAFKA_NO_REASSIGNMENT_IN_PROGRESS = 85,
	KAFKA_GROUP_SUBSCRIBED_TO_TOPIC = 86,
	KAFKA_INVALID_RECORD = 87,
	KAFKA_UNSTABLE_OFFSET_COMMIT = 88,
	KAFKA_PRODUCER_FENCED = 90,
	KAFKA_RESOURCE_NOT_FOUND = 91,
	KAFKA_DUPLICATE_RESOURCE = 92,
	KAFKA_UNACCEPTABLE_CREDENTIAL = 93,
	KAFKA_UNKNOWN_TOPIC_ID = 100,
	KAFKA_TRANSACTIONAL_ID_NOT_FOUND = 105,
	KAFKA_FETCH_SESSION_TOPIC_ID_ERROR = 106,
	KAFKA_FENCED_MEMBER_EPOCH = 110,
	KAFKA_UNRELEASED_INSTANCE_ID = 111,
	KAFKA_UNSUPPORTED_ASSIGNOR = 112,
	KAFKA_STALE_MEMBER_EPOCH = 113,
	KAFKA_MISMATCHED_ENDPOINT_TYPE = 114,
	KAFKA_INVALID_REGULAR_EXPRESSION = 128,
};

/* Each message gets a struct, the type of a list of it, and a function that returns its shape. */
/* clang-format off */
/* NOLINTBEGIN(bugprone-macro-parentheses): these are the names of members */
#define STRUCT(name)                                                                               \
	const struct kafka_shape *kafka_##name##_shape(void);                                      \
	struct kafka_##name##_list { struct kafka_##name *at; uint32_t count; bool is_null; };     \
	struct kafka_##name { char never_empty;
#define BARE(name) STRUCT(name)
#define END };
#define INT(bits, name, first, last, fallback) int##bits##_t name;
#define SPAN(type, name, first, last, null) struct qr_span name;
#define UUID(name, first, last) struct kafka_uuid name;
#define LIST_AS(element, shape, name, first, last, null) struct kafka_##element##_list name;
#define FIXED(type, name, first, last, value)
#include "control/shared/kafka/protocol/messages.inc"
/* NOLINTEND(bugprone-macro-parentheses) */
/* clang-format on */

#define KAFKA_KEY(name, key, first, last, flexible) KAFKA_KEY_##name = (key),
/* NOLINTNEXTLINE(readability-identifier-naming): the names come from the table */
enum kafka_key { KAFKA_APIS(KAFKA_KEY) };

#endif

/*
 * One request's work on a producer's transaction (docs/formats/transactions.md). All state is in
 * the transaction's home, a partition of KAFKA_HOMES_LOG, so any gateway serves any request.
 */
#ifndef CTL_KAFKA_TRANSACTIONS_TRANSACTION_H
#define CTL_KAFKA_TRANSACTIONS_TRANSACTION_H

#include "control/gateway/transactions/home.h"

#include "dataplane/client/internal/resolver.h"

enum kafka_goal {
	KAFKA_GOAL_INIT,     /* end the id's transaction, and fence its earlier producers */
	KAFKA_GOAL_BEGIN,    /* add the participants, and begin a transaction unless one is open */
	KAFKA_GOAL_CONTINUE, /* add the participants to the open transaction */
	KAFKA_GOAL_COMMIT,
	KAFKA_GOAL_ABORT,
};

/** The producer that a request claims to be. */
struct kafka_producer {
	struct qr_span name; /* its transactional id */
	int64_t id;	     /* -1: INIT without an earlier epoch */
	int16_t epoch;
	int32_t timeout_ms; /* INIT */
	bool is_bumping;    /* each transaction has an epoch of its own, as in KIP-890 */
};

struct kafka_transaction {
	/* the result */
	int16_t error;
	struct wire_transaction_id id; /* BEGIN, CONTINUE */
	int64_t next_id;	       /* INIT, and the end of a bumping producer's transaction */
	int16_t next_epoch;

	struct kafka_request *request;
	struct kafka_producer producer;
	enum kafka_goal goal;
	uint64_t token;	 /* the producer's; INIT: that of its empty transaction, once chosen */
	uint64_t tag;	 /* tells an empty transaction of this request from those of others */
	bool has_opened; /* the home has shown a part with that tag */
	bool may_pass;	 /* the home's committed part waits for an offline participant */
	uint32_t wanted_count;
	uint32_t wanted_max;
	qr_group *wanted; /* may repeat a group */

	/* A reply has only the first page of a list, so these track a wide transaction's joins. */
	uint64_t joined_number; /* the part that lists the first `joined_count` wanted groups */
	uint32_t joined_count;
	uint32_t joining_count; /* that count if the part takes the latest join */

	struct kafka_home_search search;
	bool is_asked;
	qr_ns asked_ns;	 /* when the latest question for the home was started */
	bool is_decided; /* the result is known, and at most `marks` is left to do */
	struct wire_step step;
	uint8_t header[WIRE_PART_HEADER_MAX];
	struct wire_step_reply home; /* its participants are those of the latest part */
	uint8_t participants[WIRE_PAGE_BYTES];
	struct dp_resolution marks;
};

/** It lives in the request's pool. */
struct kafka_transaction *kafka_transaction_create(struct kafka_request *request,
						   const struct kafka_producer *producer,
						   enum kafka_goal goal);
/** Name a participant, before the first run. */
void kafka_transaction_add(struct kafka_transaction *transaction, qr_group group);
/**
 * Before the first run, take the home's answer to the connection's previous request, if that asked
 * after this request had arrived. An older answer could name a transaction that has since aborted.
 */
void kafka_transaction_share(struct kafka_transaction *transaction,
			     const struct kafka_transaction *previous);
/**
 * Do what can be done now. Returns true once `error` is the result.
 * Errors: KAFKA_PRODUCER_FENCED, KAFKA_INVALID_PRODUCER_ID_MAPPING, KAFKA_INVALID_TXN_STATE;
 *         KAFKA_POLICY_VIOLATION, KAFKA_INVALID_TRANSACTION_TIMEOUT  the home needs log format 5;
 *         KAFKA_COORDINATOR_LOAD_IN_PROGRESS, KAFKA_NOT_COORDINATOR  the client should retry.
 */
bool kafka_transaction_run(struct kafka_transaction *transaction);

/** The producer's id and epoch that a home's memo stands for. */
struct kafka_producer kafka_memo_producer(uint64_t memo);
enum wire_ending kafka_memo_ending(uint64_t memo);

#endif

/* The parts of a transactor of the public interface, as its own files see them. Not for users. */
#ifndef DP_CLIENT_RECORDS_TRANSACTION_H
#define DP_CLIENT_RECORDS_TRANSACTION_H

#include "dataplane/client/protocol/transactor.h"
#include "dataplane/client/quorate_transactions.h"
#include "dataplane/client/records/consumer.h"

/** A participant, with the names that the caller knows it by. */
struct dp_used_partition {
	struct dp_participant *participant; /* at the start of its own mapping */
	struct dp_transaction_log *log;
	uint32_t partition;
	struct quorate_consumer *consumer; /* whose offset it commits now; NULL: none */
};

/** A log that the transactor has used. */
struct dp_transaction_log {
	struct dp_handle handle;
	struct dp_transaction_log *next;
	uint64_t chosen_for; /* the number of the transaction that has chosen `chosen` */
	uint32_t chosen;     /* the partition for records without a key */
	bool knows_kind;     /* A state machine's outputs need the next field. */
	bool is_of_machine;
	bool is_gone; /* the name must be looked up again */
	struct dp_used_partition *partitions[DP_LOG_PARTITIONS_MAX]; /* NULL: not in use */
};

struct quorate_transactor {
	struct quorate_client *client;
	struct dp_task task;
	struct dp_transactor_settings settings;
	uint32_t nodes_max_bytes; /* 0: not known */
	struct dp_transactor machine;
	struct dp_transaction_log *logs;
	uint32_t partition_count; /* in use, of all logs */

	bool has_name;
	bool is_of_machine;	  /* A state machine's transactor serves no consumer. */
	bool is_running;	  /* from the caller's begin to its commit or abort */
	struct dp_outcome result; /* of the latest transaction; AGAIN while the machine works */
	uint64_t size_bytes;
	uint64_t blocked_bytes;		      /* `size_bytes` when a record last had to wait */
	const struct dp_idempotency_key *key; /* valid while the machine's transaction has a key */
	struct dp_used_partition *parts[WIRE_PARTICIPANTS_MAX]; /* as the machine's participants */
};

/* outcomes.c */
void dp_transaction_id_print(const struct wire_transaction_id *id,
			     char ret_text[QUORATE_TRANSACTION_ID_BYTES]);
/** Accepts only what dp_transaction_id_print writes. Errors: CONFIG; the id is then undefined. */
int dp_transaction_id_parse(const char *text, struct wire_transaction_id *ret_id);

/* transaction.c */
/** The error of a call that the present transaction cannot take; QUORATE_OK if it can. */
int dp_transaction_check_open(struct quorate_transactor *transactor);
/** Abort the transaction unless `error` is OK, AGAIN or INTERRUPTED. Keeps the reason. */
int dp_transaction_conclude(struct quorate_transactor *transactor, int error);

/* transaction_parts.c */
/** Find a log without blocking. Errors: AGAIN; those of dp_handle_init and its search. */
int dp_transaction_find_log(struct quorate_transactor *transactor, const char *name,
			    struct dp_transaction_log **ret_log);
/** Errors: NOT_FOUND, NO_MEMORY. */
int dp_transaction_find_partition(struct quorate_transactor *transactor,
				  struct dp_transaction_log *log, uint32_t partition,
				  struct dp_used_partition **ret_partition);
uint32_t dp_transaction_partition_of(const struct dp_transaction_log *log,
				     const struct quorate_record *record);
/** Add a partition without records or conditions. Blocks. */
int dp_transaction_enlist(struct quorate_transactor *transactor, const char *log,
			  uint32_t partition);
/** As quorate_transaction_send with timeout 0. */
int dp_transaction_send_decoded(struct quorate_transactor *transactor, const char *log,
				uint32_t partition, const struct wire_record *record);
/** Let the commit move a cursor in a log that the caller has found. Does not block. */
int dp_transaction_claim(struct quorate_transactor *transactor, const struct dp_handle *known,
			 uint32_t partition, const struct wire_claim *claim);
/** Between transactions: free the partitions of deleted logs, or all but the name's if too many. */
void dp_transaction_drop_partitions(struct quorate_transactor *transactor, bool drops_all);

#endif

/* What Quorate's programs ask of consumers, transactors and elections, beyond the public API. */
#ifndef DP_CLIENT_INTERNAL_RECORDS_H
#define DP_CLIENT_INTERNAL_RECORDS_H

#include "dataplane/client/quorate_elections.h"
#include "dataplane/client/quorate_transactions.h"

/** Whether the consumer waits for an undecided transaction. One that follows may not know. */
bool dp_admin_is_held_back(struct quorate_consumer *consumer);
/**
 * Make the setting `last` count only the records that `counts` accepts. The consumer still returns
 * the others after its start. Call it straight after the open.
 */
void dp_admin_count_only(struct quorate_consumer *consumer,
			 bool (*counts)(const void *context, const struct quorate_record *record),
			 const void *context);
/**
 * End each partition p before ends[p], or at its end if that comes first. The setting `last` counts
 * back from there. Call it straight after the open.
 * @param ends  has an element for each possible partition; borrowed until the close.
 */
void dp_admin_end_before(struct quorate_consumer *consumer, const uint64_t *ends);
/** Whether the partition was added after its log was created. The consumer must be ready. */
bool dp_admin_is_added(const struct quorate_consumer *consumer, uint32_t partition);
/**
 * Whether compaction has dropped a record that the consumer has passed before offset `until`, and
 * may have done so in favour of one from `until` on.
 */
bool dp_admin_may_lack_keys(const struct quorate_consumer *consumer, uint32_t partition,
			    uint64_t until);

/**
 * Let consumers take turns with large records, and with batches that decompress to a large size.
 * While those are not allowed, a call whose next record needs one returns INTERRUPTED.
 * `false` frees them, and ends the loan of the last record. The consumer will read them again.
 */
void dp_admin_allow_large(struct quorate_consumer *consumer, bool is_allowed);
/** True if the next record is large, or lies in a large batch, and the consumer waits for it. */
bool dp_admin_needs_large(const struct quorate_consumer *consumer);

/**
 * Like quorate_group_commit, but a partition in which the group has an offset keeps it. That offset
 * then replaces the one in `offsets`.
 */
int dp_admin_start_group(struct quorate_client *client, const char *log, const char *group,
			 const uint32_t *partitions, uint64_t *offsets, size_t count);

/** The size that a log's limit applies to. SIZE_MAX: no writer takes the record. */
size_t dp_admin_record_bytes(const struct quorate_record *record);

/** Tell the transactor the nodes' `record_max`, so that it refuses a record before the commit. */
void dp_transactor_set_nodes_max(struct quorate_transactor *transactor, uint32_t max_bytes);

/** What quorate_election_observe saw left of the lease, even if its holder has lost the fence. */
uint32_t dp_admin_lease_left_ms(const struct quorate_election *election);

/* ---- running a repeated request at most once ---- */

struct dp_idempotency_key {
	uint64_t hash;
	uint64_t fingerprint; /* of the request */
	uint64_t created_s;   /* since 1970; 0: the key has no date */
	/* NULL, or a function that learns ranges of consecutive offsets. They may still abort. */
	void (*on_stored)(void *context, uint32_t partition, uint64_t offset, uint32_t count);
	void *context;
};

enum dp_key_verdict {
	DP_KEY_NO_OBSTACLE, /* the transaction has committed, or has failed for another cause */
	DP_KEY_UNDECIDED,
	DP_KEY_REPEATED,
	DP_KEY_TAKEN,
	DP_KEY_NO_ROOM,
	DP_KEY_TOO_OLD,
	DP_KEY_UNSUPPORTED, /* a node is too old, or the log takes no transactions */
};

/** What lets a new transactor continue under the id of a closed one. */
struct dp_transactor_identity {
	uint64_t transactor;
	uint64_t number;
};

/**
 * The first call after the begin. Blocks, and borrows the key until the transaction has ended.
 * The home follows from the key, and from the first record and its log.
 * Errors: those of quorate_transaction_expect.
 */
int dp_transaction_set_key(struct quorate_transactor *transactor,
			   const struct dp_idempotency_key *key, const char *log,
			   const struct quorate_record *first);
/** The number of partitions that the key and these records of its log need together. */
uint32_t dp_transaction_count_partitions(const struct quorate_transactor *transactor,
					 const struct quorate_record *records, size_t count);
/** What the home has said about the latest transaction's key. */
enum dp_key_verdict dp_transaction_key_verdict(const struct quorate_transactor *transactor);

/** Call it just before the close. Returns false if no other transactor may have the identity. */
bool dp_transactor_get_identity(const struct quorate_transactor *transactor,
				struct dp_transactor_identity *ret_identity);
/** Call it before the first transaction. */
void dp_transactor_set_identity(struct quorate_transactor *transactor,
				struct dp_transactor_identity identity);

#endif

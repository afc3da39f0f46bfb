/* What the control daemons ask of a transactor, to run a repeated request at most once. */
#ifndef DP_CLIENT_RECORDS_IDEMPOTENCY_H
#define DP_CLIENT_RECORDS_IDEMPOTENCY_H

#include "dataplane/client/quorate_transactions.h"

#include <stdbool.h>

struct dp_idempotency_key {
	uint64_t hash;
	uint64_t fingerprint; /* of the request */
	/* NULL, or a function that learns ranges of consecutive offsets. They may still abort. */
	void (*on_stored)(void *context, uint32_t partition, uint64_t offset, uint32_t count);
	void *context;
};

enum dp_key_verdict {
	DP_KEY_NO_OBSTACLE, /* the transaction has committed, or has failed for another cause */
	DP_KEY_UNDECIDED,
	DP_KEY_REPEATED,
	DP_KEY_TAKEN,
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

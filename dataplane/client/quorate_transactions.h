/*
 * libquorate: transactions, which append to any partitions of any logs together or not at all. The
 * conventions of quorate_records.h apply.
 *
 *	error = quorate_transactor_open(client, NULL, &transactor);
 *	error = quorate_transaction_begin(transactor, -1);
 *	error = quorate_transaction_send(transactor, "orders", order, -1);
 *	error = quorate_transaction_send(transactor, "payments", payment, -1);
 *	error = quorate_transaction_commit(transactor, -1);
 *
 * A transactor runs one transaction at a time, and keeps its sessions from one to the next. If a
 * call of a transaction fails with anything but AGAIN or INTERRUPTED, the transaction is aborted,
 * and its later calls return the same error. So it is enough to check the commit.
 */
#ifndef QUORATE_TRANSACTIONS_H
#define QUORATE_TRANSACTIONS_H

#include "quorate_groups.h"

#ifdef __cplusplus
extern "C" {
#endif

#define QUORATE_TRANSACTION_PARTITIONS_MAX 256
#define QUORATE_TRANSACTION_BYTES_MAX (256u << 20) /* of all records together */
#define QUORATE_TRANSACTION_ID_BYTES 48 /* digits, 'a' to 'f' and '-', with the final NUL */

struct quorate_transactor;

/**
 *   timeout_ms        the nodes abort a transaction that stays open so long after it has streamed
 *                     its first records; 10000, at most 900000
 *   name              fences the older transactors of this name: their open transactions abort,
 *                     and their later ones fail with FENCED. At most 62 letters, digits, '.', '_'
 *                     and '-'
 *   name_log          needed with a name: partition 0 of this log keeps the name, and takes part in
 *                     every transaction. All instances of a program must choose the same log
 *   record_max_bytes  key, headers and value together; 33619968. The log's limit applies too,
 *                     or else that of the nodes
 *
 * Errors: CONFIG, NO_MEMORY.
 */
QUORATE_API int quorate_transactor_open(struct quorate_client *client, const char *const *settings,
					struct quorate_transactor **ret_transactor);
/** Abort an open transaction, and leave the rest to the nodes. NULL is fine. Does not block. */
QUORATE_API void quorate_transactor_close(struct quorate_transactor *transactor);
/**
 * Wait until all partitions show the outcomes of the finished transactions. Readers do not need
 * this call. Before quorate_transactor_close, it spares the nodes some work.
 * Errors: AGAIN, INTERRUPTED.
 */
QUORATE_API int quorate_transactor_settle(struct quorate_transactor *transactor, int timeout_ms);

/**
 * Begin a transaction. Only the first call of a named transactor waits: it takes the name, and
 * returns when all transactions of the name's earlier holders are decided.
 * Errors: AGAIN, INTERRUPTED; CONFIG: a transaction is under way; NOT_FOUND, DENIED, NO_QUORUM,
 *         TIMED_OUT, UNSUPPORTED.
 */
QUORATE_API int quorate_transaction_begin(struct quorate_transactor *transactor, int timeout_ms);
/**
 * Add a record. Its partition is the explicit one, else that of its key, else one that the
 * transaction chooses once for the log. Records wait in memory until the commit. Beyond 256 KiB the
 * transaction streams them instead, and readers of those partitions wait for its outcome.
 *
 * With QUORATE_RECORD_OFFSET, the record must be the transaction's first in its partition, and the
 * call includes quorate_transaction_expect.
 * Errors: AGAIN, INTERRUPTED; NOT_FOUND, TOO_LARGE, CONFIG, NO_MEMORY; those of the commit.
 */
QUORATE_API int quorate_transaction_send(struct quorate_transactor *transactor, const char *log,
					 const struct quorate_record *record, int timeout_ms);
/**
 * Commit only if the partition ends at `offset` when the transaction reaches it, and no other
 * undecided transaction has such a condition there. Otherwise the commit fails with CONFLICT. The
 * transaction need not append to the partition. If it does, call this before the first record.
 * Errors: as quorate_transaction_send.
 */
QUORATE_API int quorate_transaction_expect(struct quorate_transactor *transactor, const char *log,
					   uint32_t partition, uint64_t offset, int timeout_ms);
/**
 * Commit only if `epoch`, from quorate_writer_fence, still holds the partition's fence. Otherwise
 * the commit fails with FENCED. A transaction needs this call to append behind a fence.
 * Errors: as quorate_transaction_expect.
 */
QUORATE_API int quorate_transaction_hold_fence(struct quorate_transactor *transactor,
					       const char *log, uint32_t partition, uint64_t epoch,
					       int timeout_ms);
/**
 * Commit the group's offsets with the transaction, for all records that the consumer has returned
 * so far. If the transaction aborts, the consumer returns those records again. The consumer needs
 * commit=explicit and the same client, and the program must not mark records itself. Take no
 * further records before the transaction has ended, and give the consumer to no other transaction
 * until then. Does not block.
 * Errors: CONFIG, TOO_LARGE, NO_MEMORY; FENCED: the member has lost a partition of those records;
 *         ABORTED: an earlier transaction failed before this call, and the program has asked for
 *         more records since. After these errors too, the consumer returns the records again.
 */
QUORATE_API int quorate_transaction_consume(struct quorate_transactor *transactor,
					    struct quorate_consumer *consumer);
/** Stream the records so far, and wait until they are durable. Errors: those of the commit. */
QUORATE_API int quorate_transaction_flush(struct quorate_transactor *transactor, int timeout_ms);
/**
 * The transaction's id, for quorate_transaction_outcome. Store it before the commit if another
 * process may have to ask. The transaction needs a record or a condition first. After a commit
 * that returned IN_DOUBT, the call gives that transaction's id.
 * Errors: CONFIG; those of the commit.
 */
QUORATE_API int quorate_transaction_id(struct quorate_transactor *transactor, int timeout_ms,
				       char ret_id[QUORATE_TRANSACTION_ID_BYTES]);
/**
 * Commit. QUORATE_OK: all records are durable, and will become visible. Every result but AGAIN and
 * INTERRUPTED ends the transaction.
 *
 * Errors: AGAIN, INTERRUPTED: repeat the call; IN_DOUBT: the cluster did not answer, and
 *         quorate_transaction_outcome can tell later. After any other error the transaction is
 *         aborted: CONFLICT, FENCED; ABORTED: the nodes gave up on it, so try again; DENIED,
 *         NO_QUORUM, TIMED_OUT, NO_SPACE, UNKNOWN_GROUP, UNSUPPORTED, TOO_LARGE.
 */
QUORATE_API int quorate_transaction_commit(struct quorate_transactor *transactor, int timeout_ms);
/**
 * End the transaction without its records. Does not block, and does nothing without a transaction.
 * Errors: IN_DOUBT: a commit that returned AGAIN or INTERRUPTED may still succeed.
 */
QUORATE_API int quorate_transaction_abort(struct quorate_transactor *transactor);
/**
 * After a transaction has ended: keep later commits of this transactor from making its outcome
 * FORGOTTEN. The next transaction then opens new sessions. IN_DOUBT includes this call.
 */
QUORATE_API void quorate_transaction_keep_outcome(struct quorate_transactor *transactor);

/**
 * The `offset` of a part whose acknowledgement was lost. Its records are committed all the same.
 */
#define QUORATE_UNKNOWN_OFFSET UINT64_MAX

/** What a committed transaction has appended to one partition. */
struct quorate_part {
	size_t size;
	const char *log; /* borrowed until the next transaction begins */
	uint32_t partition;
	uint64_t offset; /* of the first record; those of other writers may lie between the rest */
	uint64_t count;	 /* 0: the partition only had a condition, a name or a group's offset */
};

/**
 * One partition of the latest transaction, in the order of first use, after a successful commit.
 * Errors: NOT_FOUND: `index` is beyond the last one; CONFIG.
 */
QUORATE_API int quorate_transaction_part(const struct quorate_transactor *transactor, size_t index,
					 struct quorate_part *ret_part);

/* ---- outcomes: these calls block; the client's timeout applies to each step ---- */

enum quorate_transaction_state {
	QUORATE_TRANSACTION_OPEN = 0,	  /* it may still add records */
	QUORATE_TRANSACTION_PREPARED = 1, /* its commit has begun */
	QUORATE_TRANSACTION_COMMITTED = 2,
	QUORATE_TRANSACTION_ABORTED = 3,
	/* The transactor has committed a later transaction, or 4,096 other transactors have. */
	QUORATE_TRANSACTION_FORGOTTEN = 4
};

/**
 * The final outcome of a transaction: COMMITTED, ABORTED or FORGOTTEN. If the transaction is
 * undecided, the call decides it: it commits if all its parts are durable, and aborts otherwise.
 * In a secured cluster, only the transaction's subject or an administrator may ask.
 * Errors: CONFIG: that is no id; DENIED, NO_QUORUM, TIMED_OUT, UNKNOWN_GROUP.
 */
QUORATE_API int quorate_transaction_outcome(struct quorate_client *client, const char *id,
					    int *ret_state);
/**
 * The present state of a transaction, without deciding it. ABORTED is not final here: it also
 * stands for a transaction that has not reached the nodes yet. Errors: as above.
 */
QUORATE_API int quorate_transaction_state(struct quorate_client *client, const char *id,
					  int *ret_state);

/** The part of an undecided transaction in one partition. */
struct quorate_undecided {
	size_t size;
	const char *id;
	const char *name; /* of its transactor, if this partition keeps the name; else empty */
	const char *log;
	uint32_t partition;
	int32_t state;	 /* OPEN or PREPARED */
	uint64_t offset; /* readers wait here; UINT64_MAX: the part has no records */
	uint64_t end;	 /* of the partition */
	uint64_t age_ns;
};

typedef void (*quorate_undecided_fn)(void *user, const struct quorate_undecided *part);

/**
 * Report the undecided parts that the leaders of all partitions know, ordered by id. `each` runs
 * after the last answer has come, and its argument is borrowed until it returns. Nodes that do not
 * answer within a second are left out. The call needs the right to monitor.
 * Errors: DENIED, TIMED_OUT, NO_MEMORY.
 */
QUORATE_API int quorate_transactions_undecided(struct quorate_client *client,
					       quorate_undecided_fn each, void *user);
/**
 * For an operator, when another partition of the transaction is lost for good: commit or abort its
 * part in this partition, whatever the others do. A part that is still OPEN always aborts.
 * @param ret_state  what the part's state is now.
 * Errors: those of quorate_transaction_outcome; NOT_FOUND.
 */
QUORATE_API int quorate_transaction_force(struct quorate_client *client, const char *id,
					  const char *log, uint32_t partition, int commits,
					  int *ret_state);

#ifdef __cplusplus
}
#endif

#endif

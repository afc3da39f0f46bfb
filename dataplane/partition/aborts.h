/*
 * The index of a partition's aborted records, which gives a reader its verdict without a scan.
 *
 * The index has a fixed size. When it is full, it evicts the range whose abort mark lies closest to
 * its records, because a reader finds that mark most cheaply (dataplane/node/clients/lookahead.c).
 * Replicas may list different ranges, but each index states truthfully what it may lack.
 */
#ifndef DP_PARTITION_ABORTS_H
#define DP_PARTITION_ABORTS_H

#include "consensus/base/entry.h"

#define DP_ABORTS_MAX 4096u

/** Identifies a transaction. Another subject's transaction with the same id is another one. */
struct dp_transaction_key {
	uint64_t transactor;
	uint64_t number;
	uint64_t subject; /* 0: the cluster was not secured */
};

/** The records that this transaction has between `first` and its mark at `end` are aborted. */
struct dp_aborted_range {
	struct dp_transaction_key key;
	qr_offset first;
	qr_offset end;
	uint64_t span_blocks; /* The mark's entry begins at most this far after that of `first`. */
};

struct dp_aborts {
	struct dp_aborted_range *ranges; /* sorted by the transaction's number */
	uint32_t count;
	uint32_t capacity;
	qr_offset unindexed_end; /* Any range before this offset may be missing. */
	qr_offset evicted_end;	 /* Evicted ranges lie before this offset. */
	uint64_t evicted_blocks; /* No evicted range has a longer span. */
};

static inline bool dp_transaction_is_same(const struct dp_transaction_key *left,
					  const struct dp_transaction_key *right)
{
	return left->transactor == right->transactor && left->number == right->number &&
	       left->subject == right->subject;
}

static inline bool dp_aborted_range_has(const struct dp_aborted_range *range,
					const struct dp_transaction_key *key, qr_offset offset)
{
	return offset >= range->first && offset < range->end &&
	       dp_transaction_is_same(&range->key, key);
}

/** Add a range whose abort mark is committed. */
void dp_aborts_add(struct dp_aborts *aborts, const struct dp_aborted_range *range);
/** Drop the ranges that end at or before the log's new start. */
void dp_aborts_trim(struct dp_aborts *aborts, qr_offset start);
/** The listed range with this transaction's record at `offset`, or NULL. */
const struct dp_aborted_range *dp_aborts_find(const struct dp_aborts *aborts,
					      const struct dp_transaction_key *key,
					      qr_offset offset);
/**
 * A decided record that is not listed is committed, unless its abort mark is in an entry that
 * begins fewer than this many blocks after the record's entry. So 0 means that no scan is needed.
 */
uint64_t dp_aborts_scan_blocks(const struct dp_aborts *aborts, qr_offset offset);

#endif

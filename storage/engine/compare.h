/*
 * Where two replicas' logs part. Entries are linked by a chain: each header has the digest of the
 * one before. So equal digests at one committed index mean equal logs up to there, and different
 * ones mean that some entry up to there is another one; halving the range in between finds it.
 *
 * Pure: knows digests only; the node fetches them (dataplane/node/repair/digest.h).
 */
#ifndef QR_STORE_ENGINE_COMPARE_H
#define QR_STORE_ENGINE_COMPARE_H

#include "storage/engine/log.h"

/** What is known of this log and another one. All zero: nothing. */
struct store_comparison {
	qr_index same;	  /* both are the same up to here, */
	qr_offset offset; /* which is so many records */
	qr_index blind;	  /* of this entry, above `same`, one of them has no digest any more */
	qr_index other;	  /* the logs differ here; 0: nowhere, as far as is known */
};

/**
 * Both digests of an entry are known.
 * @param own    the prefix of this log that ends with the entry.
 * @param chain  the digest that the other log has there.
 * @return whether they are the same.
 */
bool store_compare_note(struct store_comparison *comparison, const struct store_prefix *own,
			uint64_t chain);
/** One of the logs begins behind entry `index` by now. */
void store_compare_skip(struct store_comparison *comparison, qr_index index);
/** The entry to compare next; 0: nothing is left to be found out. */
qr_index store_compare_next(const struct store_comparison *comparison);
/** Whether `other` is the first entry that differs; else an earlier one, gone here, may. */
bool store_compare_is_exact(const struct store_comparison *comparison);

#endif

/* The packed pieces that a round would write, and what retention by size charges for each. */
#ifndef CTL_COMPACTION_ESTIMATE_H
#define CTL_COMPACTION_ESTIMATE_H

#include "consensus/wire/base.h"

struct ctl_piece_size {
	qr_offset end;
	uint64_t plain_bytes;
	uint64_t packed_bytes;
	double charged_bytes;
};

/** All zeros: empty. The caller frees `pieces`. */
struct ctl_estimate {
	struct ctl_piece_size *pieces;
	size_t count;
	size_t charged_count;
};

void ctl_estimate_add(struct ctl_estimate *estimate, struct ctl_piece_size piece);
/**
 * Charge the pieces that were added since the last call: their packed size less the discount, but
 * no more than the `source_bytes` that their offsets take in the log.
 */
void ctl_estimate_charge(struct ctl_estimate *estimate, uint32_t discount_ppm,
			 uint64_t source_bytes);
/**
 * Keep the newest pieces whose charges reach the base's `retention_bytes`, or all if that is 0.
 * Those with offsets from `unread` on stay too; `retention_bytes` then becomes 0, as not applied.
 * Sets the base's start and discount. Returns the sums over the kept pieces.
 */
struct ctl_piece_size ctl_estimate_retain(const struct ctl_estimate *estimate, qr_offset unread,
					  struct wire_base *base);

#endif

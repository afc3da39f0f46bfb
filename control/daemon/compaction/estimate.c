/*
 * Owns a list of sizes. Retention charges survivors their packed size even while they are stored
 * plain, so the form of a base never decides what is deleted. Where the producers have compressed
 * better than the cleaner, the charge is their size, and the base's note keeps that as a discount.
 */
#include "control/daemon/compaction/estimate.h"

#include "control/shared/base/heap.h"

#define GROWTH_PIECES 1024
#define PPM 1e6

void ctl_estimate_add(struct ctl_estimate *estimate, struct ctl_piece_size piece)
{
	if (estimate->count % GROWTH_PIECES == 0) {
		estimate->pieces = ctl_heap_resize(estimate->pieces,
						   estimate->count + GROWTH_PIECES, sizeof(piece));
	}
	estimate->pieces[estimate->count++] = piece;
}

void ctl_estimate_charge(struct ctl_estimate *estimate, uint32_t discount_ppm,
			 uint64_t source_bytes)
{
	double share = 1 - discount_ppm / PPM;
	double packed_bytes = 0;

	for (size_t p = estimate->charged_count; p < estimate->count; p++)
		packed_bytes += (double)estimate->pieces[p].packed_bytes;
	if (share * packed_bytes > (double)source_bytes)
		share = (double)source_bytes / packed_bytes;
	for (size_t p = estimate->charged_count; p < estimate->count; p++) {
		estimate->pieces[p].charged_bytes =
			share * (double)estimate->pieces[p].packed_bytes;
	}
	estimate->charged_count = estimate->count;
}

struct ctl_piece_size ctl_estimate_retain(const struct ctl_estimate *estimate, qr_offset unread,
					  struct wire_base *base)
{
	struct ctl_piece_size kept = {0};
	double limit_bytes = (double)base->retention_bytes;

	for (size_t p = estimate->count; p-- > 0 && estimate->pieces[p].end > base->start;) {
		const struct ctl_piece_size *piece = &estimate->pieces[p];

		if (limit_bytes > 0 && kept.charged_bytes >= limit_bytes) {
			if (piece->end <= unread) {
				base->start = piece->end;
				break;
			}
			base->retention_bytes = 0;
		}
		kept.plain_bytes += piece->plain_bytes;
		kept.packed_bytes += piece->packed_bytes;
		kept.charged_bytes += piece->charged_bytes;
	}
	base->discount_ppm =
		kept.charged_bytes > 0
			? (uint32_t)(PPM * (1 - kept.charged_bytes / (double)kept.packed_bytes))
			: 0;
	return kept;
}

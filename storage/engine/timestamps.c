/*
 * Fills and searches the timestamps of the checkpoints (index.c). Owns nothing.
 *
 * Invariant: a search skips only offsets for which a checkpoint has a bound. A bound may be too
 * high, because it also covers records that were truncated, aborted or deleted.
 */
#include "storage/engine/timestamps.h"

#include "consensus/base/assert.h"
#include "storage/engine/internal.h"

/** The checkpoint whose interval has the entry, or NULL. */
static struct store_checkpoint *checkpoint_of(const struct store_log *log, qr_index index)
{
	uint32_t count = index == log->last.index ? log->index.checkpoint_count
						  : store_index_checkpoints_upto(log, index);

	return count != 0 && index <= log->last.index ? &log->index.checkpoints[count - 1] : NULL;
}

bool store_timestamps_are_wanted(const struct store_log *log, qr_index index)
{
	const struct store_checkpoint *checkpoint = checkpoint_of(log, index);

	return checkpoint != NULL && checkpoint->unexamined == index;
}

void store_timestamps_add(struct store_log *log, qr_index index,
			  const struct store_timestamps *timestamps)
{
	struct store_checkpoint *checkpoint = checkpoint_of(log, index);

	QR_ASSERT(checkpoint != NULL && checkpoint->unexamined == index);
	store_timestamps_merge(&checkpoint->timestamps, timestamps);
	checkpoint->unexamined++;
}

/** Apply the bound of the offsets [first, end). Returns false if the search has its result. */
static bool skip(struct store_time_search *search, qr_offset first, qr_offset end, uint64_t end_ms)
{
	if (end <= search->first || first >= end)
		return true;
	if (first > search->first || end_ms > search->time_ms) {
		search->end = qr_earlier(search->end, first > search->first ? first : end);
		return false;
	}
	search->first = qr_earlier(search->end, end);
	search->skipped_end_ms = qr_later(search->skipped_end_ms, end_ms);
	return search->first < search->end;
}

void store_timestamps_narrow(const struct store_log *log, struct store_time_search *search)
{
	const struct store_checkpoint end = {.index = log->last.index + 1,
					     .first_offset = log->last.offset};

	for (uint32_t c = 0; c < log->index.checkpoint_count; c++) {
		const struct store_checkpoint *at = &log->index.checkpoints[c];
		const struct store_checkpoint *next =
			c + 1 < log->index.checkpoint_count ? at + 1 : &end;

		if (at->unexamined == next->index &&
		    !skip(search, at->first_offset, next->first_offset,
			  at->timestamps.records_end_ms))
			return;
	}
}

void store_timestamps_narrow_base(const struct store_log *log, uint64_t base_id,
				  struct store_time_search *search)
{
	for (uint32_t c = 0; c < log->index.checkpoint_count; c++) {
		const struct store_pieces *pieces = &log->index.checkpoints[c].timestamps.pieces;

		if (pieces->base_id == base_id &&
		    !skip(search, pieces->first, pieces->end, pieces->end_ms))
			return;
	}
}

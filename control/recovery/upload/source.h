/* This node's replica of a partition, as the source of uploads and repairs. */
#ifndef CTL_RECOVERY_UPLOAD_SOURCE_H
#define CTL_RECOVERY_UPLOAD_SOURCE_H

#include "control/recovery/archive/gaps.h"
#include "control/recovery/upload/round.h"

#define TOOL_OBJECT_BYTES ((size_t)16 << 20) /* a volume or a bundle ends after so many */

/** The caller zeroes this, and sets the first two fields. */
struct tool_source {
	struct tool_round *round;
	const struct tool_partition *partition;

	struct store_problem problem; /* the cause of any error below */
	struct tool_replica replica;

	/* After tool_source_load_snapshots: */
	struct tool_snapshot snapshots[STORE_SNAPSHOTS];
	struct store_prefix beginning; /* the replica has all entries after it */
};

/** The caller closes `replica`, also after a failure. */
QR_MUST_USE enum qr_error tool_source_open(struct tool_source *source);
void tool_source_load_snapshots(struct tool_source *source);
/**
 * Check that the replica has the same history as the archive's entries up to `end`.
 * Errors: QR_AGAIN  the replica has not got so far; QR_CORRUPT.
 */
QR_MUST_USE enum qr_error tool_source_check_history(struct tool_source *source,
						    const struct store_prefix *end);
/** The prefix that ends with a committed entry. Needs the snapshots. Errors: QR_CORRUPT. */
QR_MUST_USE enum qr_error tool_source_seek(struct tool_source *source, qr_index index,
					   struct store_prefix *ret_prefix);

/**
 * Add the entries after `last` to `out`, up to `until` or until that is full. `last` moves, also
 * before a failure. Errors: QR_CORRUPT.
 */
QR_MUST_USE enum qr_error tool_source_read(struct tool_source *source, struct store_prefix *last,
					   qr_index until, struct archive_buffer *out);
/** Upload such entries as one volume. */
QR_MUST_USE enum qr_error tool_source_put_volume(struct tool_source *source,
						 struct store_prefix *last, qr_index until);
/** Returns false if the node has no sound snapshot that ends with this entry. */
bool tool_source_put_snapshot(struct tool_source *source, qr_index index);
/**
 * Upload what the replica has of the gap, and shrink the gap to the rest. Returns true if nothing
 * is left. Needs the snapshots, and a checked history. Failures become the round's problem.
 */
bool tool_source_repair(struct tool_source *source, struct archive_gap *gap);

#endif

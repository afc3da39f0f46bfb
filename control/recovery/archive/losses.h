/*
 * A *loss* is an object whose name records a gap that no node has repaired, or a bundle that is
 * missing or damaged. It tells all nodes and tools which times and records the archive no longer
 * promises. Nothing is deleted because of a loss, so the object may still be put back. Pure.
 *
 * rank: the group, or ARCHIVE_LOST_BUNDLE. detail: the index before the gap, or the bundle's time.
 * digest: earlier times may not restore. first, end: the gap's offsets.
 *
 * A *skip* is a loss for entries that the nodes freed before volumes had them, because their disks
 * were full. rank: ARCHIVE_SKIP plus the group. detail, end: the index before those entries, and
 * their last. first, digest: the times between these may not restore; equal if bundles fill in.
 */
#ifndef CTL_RECOVERY_ARCHIVE_LOSSES_H
#define CTL_RECOVERY_ARCHIVE_LOSSES_H

#include "control/recovery/archive/gaps.h"

#define ARCHIVE_LOST_BUNDLE ((uint64_t)1 << 32)
#define ARCHIVE_SKIP ((uint64_t)2 << 32)
#define ARCHIVE_LOST_SNAPSHOT UINT64_MAX /* as `end` */
#define ARCHIVE_NO_TIME UINT64_MAX	 /* as `digest`: not even the newest time restores */

/** The loss for a gap, before its harm is known. */
struct archive_object archive_loss_of(qr_group group, const struct archive_gap *gap);
/** True if both name the same gap or bundle. */
bool archive_loss_is_same(const struct archive_object *loss, const struct archive_object *other);
/**
 * The time from which restores do not need the gap, or ARCHIVE_NO_TIME; 0 if no restore is known to
 * need it.
 * @param older  any point of the window.
 * @param known  the gap's loss, or NULL.
 */
uint64_t archive_loss_judge(qr_group group, const struct archive_gap *gap,
			    const struct archive_point *newest, const struct archive_point *older,
			    const struct archive_object *known);
/** True if a row needs the bundle of this time, so that a volume must replace it. */
bool archive_row_needs_bundle(const struct archive_row *row, uint64_t bundle_ns);
/** True if no time in the window and no reader is affected any more. */
bool archive_loss_has_ended(const struct archive_object *loss, const struct archive_point *newest);

/** The group's first skip that ends after this index, or NULL. */
const struct archive_object *archive_find_skip(const struct archive_buffer *losses, qr_group group,
					       qr_index index);

static inline bool archive_skip_costs_times(const struct archive_object *skip)
{
	return skip->first < skip->digest;
}

/** What the losses of a timeline amount to. */
struct archive_harm {
	uint64_t oldest_ns; /* the oldest time that still restores; it may exceed the newest */
	char text[512];	    /* the worst loss and the next step; empty if none does harm */
	char gap[512];	    /* the times that skips have cost; empty if none are in the window */
};

/** @param losses  of struct archive_object. */
struct archive_harm archive_losses_sum(const struct archive_buffer *losses,
				       const struct archive_point *newest);

#endif

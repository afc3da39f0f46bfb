/*
 * Compares the listing of a partition's folder with what points claim. A *gap* is a run of entries,
 * or a snapshot, that the archive cannot supply. Pure.
 *
 * `listed` is always an array of struct archive_object, from archive_list.
 */
#ifndef CTL_RECOVERY_ARCHIVE_GAPS_H
#define CTL_RECOVERY_ARCHIVE_GAPS_H

#include "control/recovery/archive/timeline.h"

/** The position after the entry `index`, whose records end before `offset`. */
struct archive_position {
	qr_index index;
	qr_offset offset;
};

struct archive_gap {
	struct archive_position from;
	struct archive_position to;
	bool is_snapshot; /* the snapshot at `from` is lacking, and no entry */
};

/**
 * Of two volumes with the same entry, readers take the one that begins later, or else the shorter
 * one. So a node can replace any part of a damaged volume that it still has.
 */
static inline bool archive_is_preferred(const struct archive_object *volume,
					const struct archive_object *other)
{
	return volume->detail != other->detail ? volume->detail > other->detail
					       : volume->rank < other->rank;
}

/** The volume from which readers take the entry; NULL if none has it. */
const struct archive_object *archive_find_volume(const struct archive_buffer *listed,
						 qr_index index);
/** Readers take the entries from `first` up to the returned position from this volume. */
struct archive_position archive_last_taken(const struct archive_buffer *listed,
					   const struct archive_object *volume, qr_index first);
/** Returns NULL if no snapshot ends with the entry. */
const struct archive_object *archive_find_snapshot(const struct archive_buffer *listed,
						   qr_index index);
/** Find the first entries between `from` and `end` that no volume has. False: there are none. */
bool archive_next_gap(const struct archive_buffer *listed, struct archive_position from,
		      struct archive_position end, struct archive_gap *ret_gap);
/** What is lacking if this volume or snapshot is damaged. */
struct archive_gap archive_gap_of(const struct archive_object *object);

/** True if a restore that begins at the row's base needs the gap. Accepts NULL for the row. */
bool archive_gap_breaks_restore(const struct archive_gap *gap, const struct archive_row *row);
/** True if the gap has offloaded records that the row's readers may want. Accepts NULL likewise. */
bool archive_gap_hides_records(const struct archive_gap *gap, const struct archive_row *row);

#endif

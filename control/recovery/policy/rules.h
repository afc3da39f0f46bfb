/*
 * Decides what an archive may delete: the window, pins, sweeps and retirement
 * (docs/formats/archive.md). Pure: sweep.c, pins.c and retire.c make the requests.
 *
 * A *pin* is a row that stands for a partition's records from `oldest_kept` up to `linked`. A
 * timeline reads them through its link, so the other timelines must keep them.
 */
#ifndef CTL_RECOVERY_POLICY_RULES_H
#define CTL_RECOVERY_POLICY_RULES_H

#include "control/recovery/archive/timeline.h"

/* ---- the window ---- */

/** The window's new start. It moves slowly, so that a leap of all clocks spares the window. */
uint64_t tool_window_start(const struct archive_point *table, qr_ns window_ns, qr_ns interval_ns);
/** A restore cuts back for whole transactions, so it needs a little more than the window. */
uint64_t tool_with_margin(uint64_t time_ns, qr_ns window_ns);
/** No bundle before this time holds an entry that the point needs, or that follows its ends. */
uint64_t tool_first_bundle_ns(const struct archive_point *point);

/* ---- pins ---- */

/** Widen the group's pin by the records from `first` up to `end`. */
void tool_pin(struct archive_point *pins, qr_group group, qr_offset first, qr_offset end);
/** Widen the pins by those of a point. */
void tool_pins_add(struct archive_point *pins, const struct archive_point *point);
/** True if the pins keep records that the anchor's own timeline no longer needs. */
bool tool_pins_keep_expired(const struct archive_point *pins, const struct archive_point *anchor);
/** Narrow a timeline's own pins to what its window needs. Returns true if one has changed. */
bool tool_pins_release(struct archive_point *table, const struct archive_point *anchor);

/* ---- sweeps ---- */

/** What a sweep may delete of one partition. */
struct tool_sweep {
	qr_index base;	 /* the objects before this snapshot; UINT64_MAX: all */
	qr_offset kept;	 /* readers may want the records from this one on */
	bool keeps_more; /* some of those lie before `base` */
};

/** Returns false if earlier sweeps have deleted all that may go. @param pin  NULL: none. */
bool tool_sweep_plan(const struct archive_row *row, const struct archive_point *anchor,
		     const struct archive_row *pin, struct tool_sweep *ret_sweep);

/* ---- retirement ---- */

/**
 * The time by which a running cluster would have written another point.
 * @param points  of struct archive_object, the newest first.
 */
uint64_t tool_overdue_ns(const struct archive_point *newest, const struct archive_buffer *points);
/** Add the offsets up to which a timeline has linked to offloaded records. */
void tool_succession_add(struct archive_point *succession, const struct archive_point *point);
/** A partition whose last offloaded records no other timeline has taken over; NULL: none. */
const struct archive_row *tool_find_last_copy(const struct archive_point *newest,
					      const struct archive_point *succession);

#endif

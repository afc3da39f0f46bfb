/*
 * Where a partition ends in a restore to a time. The archive's points bound that end by positions.
 * Append times only refine it between the bounds, and only if no point shows them to be false:
 * they never fall, so one wrong clock spoils them for as long as it was ahead. Pure.
 */
#ifndef CTL_RECOVERY_RESTORE_BOUNDS_H
#define CTL_RECOVERY_RESTORE_BOUNDS_H

#include "control/recovery/archive/point.h"

/* A round's time errs on the early side, so it may upload entries that are this much younger. */
#define TOOL_ROUND_SLACK_NS UINT64_C(3000000000)

/** The caller zeroes this, and sets the first field. */
struct tool_bounds {
	uint64_t time_ns;

	/* From the points: */
	qr_index least;	    /* the archive had the entries up to here before the time */
	qr_index most;	    /* no later entry was committed before the time */
	uint64_t most_ns;   /* the archive had the entry `most` by this time */
	uint64_t listed_ns; /* of the point that was added last; 0: none was */

	/* From the entries: */
	struct store_prefix by_stamps; /* ends before the first append time after `time_ns` */
	struct store_prefix by_points; /* ends with `most`, or with the last entry */
	bool has_false_stamp;
};

/** Add a point's row. The point that gives the logs' ends comes first, and older ones follow. */
void tool_bounds_add_point(struct tool_bounds *bounds, uint64_t listed_ns,
			   const struct archive_row *row);
/** Begin the log's entries after this prefix, or begin them again. */
void tool_bounds_begin(struct tool_bounds *bounds, const struct store_prefix *before);
/** Add the next entry, with which `prefix` ends. */
void tool_bounds_add_entry(struct tool_bounds *bounds, const struct store_prefix *prefix,
			   uint64_t stamp_ns);
/** The entries to restore. They end after `by_stamps` if the append times are false. */
struct store_prefix tool_bounds_end(const struct tool_bounds *bounds);

#endif

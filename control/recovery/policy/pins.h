/*
 * A *pin* is a range of a partition's records that a timeline reads through its link, and that the
 * other timelines must therefore keep (docs/formats/archive.md).
 */
#ifndef CTL_RECOVERY_POLICY_PINS_H
#define CTL_RECOVERY_POLICY_PINS_H

#include "control/recovery/archive/timeline.h"

/** A timeline that is not retired. */
struct tool_pinner {
	uint64_t id;
	struct archive_point pins;
};

/** The caller zeroes this, and may set the first field. */
struct tool_pins {
	const struct archive_point *anchor; /* a timeline without a later point is silent */

	struct archive_point all;      /* each row pins from its `oldest_kept` up to its `linked` */
	uint64_t silent;	       /* a silent timeline that pins more than the anchor, or 0 */
	uint64_t damaged;	       /* the timeline whose damaged points failed the load, or 0 */
	struct archive_buffer retired; /* the ids of such timelines under this key */
	struct archive_buffer pinners; /* of struct tool_pinner */
	uint64_t newest_ns;	       /* the newest past time that one of the points can restore */
};

/** Read the pins of all other timelines that have the same cluster name and key. */
QR_MUST_USE enum qr_error tool_pins_load(struct tool_pins *pins,
					 const struct archive_timeline *timeline,
					 struct store_problem *ret_problem);
/** Widen the pins by those of a point. */
void tool_pins_add(struct archive_point *pins, const struct archive_point *point);
void tool_pins_fini(struct tool_pins *pins);

#endif

/* Reads what the other timelines of a cluster's name pin; rules.h explains pins. */
#ifndef CTL_RECOVERY_POLICY_PINS_H
#define CTL_RECOVERY_POLICY_PINS_H

#include "control/recovery/policy/rules.h"

/** A timeline that is not retired. */
struct tool_pinner {
	uint64_t id;
	struct archive_point pins;
};

/** The caller zeroes this, and may set the first field. */
struct tool_pins {
	const struct archive_point *anchor; /* a timeline without a later point is silent */

	struct archive_point all;
	struct archive_point succession; /* see tool_succession_add */
	uint64_t silent; /* a timeline that has damaged points, or is silent and pins more; or 0 */
	struct archive_buffer retired; /* the ids of such timelines under this key */
	struct archive_buffer pinners; /* of struct tool_pinner */
	uint64_t newest_ns;	       /* the newest past time that one of the points can restore */
};

/** Read the pins of all other timelines that have the same cluster name and key. */
QR_MUST_USE enum qr_error tool_pins_load(struct tool_pins *pins,
					 const struct archive_timeline *timeline,
					 struct store_problem *ret_problem);
void tool_pins_fini(struct tool_pins *pins);

#endif

/* A leader's side of compaction and of expiry by age: cleaning.c. */
#ifndef DP_NODE_LEADER_CLEANING_H
#define DP_NODE_LEADER_CLEANING_H

#include "consensus/wire/groups.h"
#include "consensus/wire/health.h"

struct dp_core;
struct dp_group;

/** The records below `end` were committed by the monotonic time `at_ns`. */
struct dp_age_mark {
	qr_offset end;
	qr_ns at_ns;
};

struct dp_cleaning {
	struct dp_age_mark expiring[2]; /* for retention_age, the newer one first */
	struct dp_age_mark maturing[2]; /* for compact_after */

	qr_ns visited_ns;  /* when a cleaner last asked or read, or none was needed */
	uint32_t failures; /* of rounds in a row; the rest describes the last one */
	uint64_t round;	   /* tells a repeated report from the next one */
	qr_ns failed_ns;
	uint8_t error;
	qr_offset obstacle;
};

/** Call this with each upkeep of the group, in any role. */
void dp_cleaning_tick(const struct dp_core *core, struct dp_group *group);
/** The records below the result have passed retention_age, whatever their append times say. */
qr_offset dp_cleaning_expired_end(const struct dp_core *core, const struct dp_group *group);
/** The first record that retention must keep for stalled readers or a state machine (stalls.c). */
qr_offset dp_cleaning_first_unread(const struct dp_group *group);
struct wire_ages dp_cleaning_ages(const struct dp_core *core, const struct dp_group *group,
				  const struct qr_cursor *cursor);
/** Note a cleaner's request for the base's cursor. */
void dp_cleaning_hear(const struct dp_core *core, struct dp_group *group,
		      const struct wire_cursor *request);
/** Set the fields about compaction. The node leads the group. */
void dp_cleaning_describe(const struct dp_core *core, const struct dp_group *group,
			  struct wire_health_group *health);

#endif

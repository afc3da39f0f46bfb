/* A crowded core limits how many of its groups hold elections at a time: pace.c. */
#ifndef DP_NODE_GROUP_PACE_H
#define DP_NODE_GROUP_PACE_H

#include "consensus/base/types.h"

#define DP_PERMITS_MAX 256u

struct dp_core;
struct dp_group;

struct dp_pace {
	bool checks_rests; /* the next turn queues all resting groups */
	bool has_queue;	   /* some groups may have DP_MARK_QUEUED */
	uint32_t cursor;   /* the position at which the queue continues */
	qr_ns next_ns;
	qr_ns checked_ns;  /* when the resting groups were last queued */
	uint32_t withheld; /* of the queue's permits, because elections have failed */
	uint32_t count;
	struct dp_permit {
		struct dp_group *group;
		qr_ns since_ns;
		qr_ns until_ns;
	} permits[DP_PERMITS_MAX];
};

/** True if the group may begin an election now. Otherwise it has joined the queue. */
bool dp_pace_admit(struct dp_core *core, struct dp_group *group);
/** A client or a candidate waits for this group, so it does not rest until its turn. */
void dp_pace_expedite(struct dp_core *core, struct dp_group *group);
/** The group's next tick of consensus; UINT64_MAX if it rests, or waits in the queue. */
qr_ns dp_pace_deadline(const struct dp_core *core, const struct dp_group *group);
void dp_pace_turn(struct dp_core *core);

#endif

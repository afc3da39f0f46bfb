/*
 * A pass of the scrub over all logs: how one is asked for, and what it has seen. dp_published
 * carries the request to every core; dp_core_scrub_group tells of each group.
 */
#ifndef DP_NODE_REPAIR_SCRUB_H
#define DP_NODE_REPAIR_SCRUB_H

#include "consensus/base/error.h"
#include "consensus/base/types.h"

/** A pass of the scrub over all logs, now, in the place of the one that always goes on. */
struct dp_scrub_request {
	uint64_t pass; /* its name; 0: none so far. Another one begins when this changes */
	uint64_t bytes_per_second; /* 0: as the disk gives them, one read at a time */
};

#define DP_SCRUB_LOST_MAX 8

enum dp_scrub_state {
	DP_SCRUB_WAITS,	   /* its turn has not come, or it is being read */
	DP_SCRUB_DONE,	   /* all that was to be read has been */
	DP_SCRUB_LEFT_OUT, /* the group did not serve, and did not come back in time */
};

/** An entry that no member gave. */
struct dp_scrub_lost {
	qr_index index;
	qr_index next; /* where reading went on: what lies between was not looked at */
};

/** What a pass has seen of a group. Its goal is what was applied when the pass began. */
struct dp_scrub_group {
	uint64_t pass; /* 0: none so far */
	enum dp_scrub_state state;
	enum qr_error reason; /* left out: why */
	bool begun;	      /* the goal is known */
	bool unheard;	      /* of what is lost: a member did not say whether it has it */
	qr_index next;	      /* entry */
	qr_index goal;
	qr_block first;		 /* where the log began, */
	uint64_t total_bytes;	 /* log space from there to the goal, */
	uint64_t passed_bytes;	 /* and from there to the next entry */
	uint64_t verified_bytes; /* of sound entries: less by what is lost and by gaps */
	uint64_t damaged;	 /* entries: repaired, lost, or on their way */
	uint64_t repaired;
	uint64_t lost;
	struct dp_scrub_lost first_lost[DP_SCRUB_LOST_MAX];
};

#endif

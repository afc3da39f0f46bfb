/*
 * The request for an on-demand scrub of all logs, and its results. dp_published carries the request
 * to every core, and dp_core_scrub_group returns the result for each group.
 */
#ifndef DP_NODE_REPAIR_SCRUB_H
#define DP_NODE_REPAIR_SCRUB_H

#include "consensus/base/error.h"
#include "consensus/base/types.h"

/** An on-demand pass starts at once, and replaces the background pass. */
struct dp_scrub_request {
	uint64_t pass;		   /* an id; 0: none yet. A new pass begins when it changes */
	uint64_t bytes_per_second; /* 0: unlimited, but one read at a time */
};

#define DP_SCRUB_LOST_MAX 8

enum dp_scrub_state {
	DP_SCRUB_WAITS,	   /* the group waits for its turn, or is being read */
	DP_SCRUB_DONE,	   /* the group was read up to its goal */
	DP_SCRUB_LEFT_OUT, /* the group did not serve, and did not come back in time */
};

/** An entry that no member could supply. */
struct dp_scrub_lost {
	qr_index index;
	qr_index next; /* where reading resumed; the entries between were not checked */
};

/** The result of a pass for one group. The goal is the applied index when the pass began. */
struct dp_scrub_group {
	uint64_t pass; /* 0: none so far */
	enum dp_scrub_state state;
	enum qr_error reason; /* why the group was left out */
	bool begun;	      /* the goal is known */
	bool unheard;	      /* a member did not say whether it has a lost entry */
	qr_index next;	      /* the next entry to read */
	qr_index goal;
	qr_block first;		 /* the start of the log when the goal was set */
	uint64_t total_bytes;	 /* log space from `first` to the goal */
	uint64_t passed_bytes;	 /* log space from `first` to the next entry */
	uint64_t verified_bytes; /* of intact entries, without lost ones and gaps */
	uint64_t damaged;	 /* entries that are repaired, lost, or under repair */
	uint64_t repaired;
	uint64_t lost;
	struct dp_scrub_lost first_lost[DP_SCRUB_LOST_MAX];
};

#endif

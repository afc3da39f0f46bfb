/*
 * What time it is, as far as the nodes agree.
 *
 * Each core tells its peers what its wall clock says, one of them a second. The agreed time is that
 * of the largest set of clocks that are within DP_CLOCK_LIMIT_NS of each other, if they are more
 * than half of those that are known. It goes on with the monotonic clock when they part, so no
 * clock that jumps takes it along. A node without peers follows its own clock.
 *
 * Entries are stamped with the agreed time, and records are given up for their age by it: see
 * dp_clock_age_limit.
 */
#ifndef DP_NODE_CLUSTER_CLOCK_H
#define DP_NODE_CLUSTER_CLOCK_H

#include "dataplane/node/core.h"

#define DP_CLOCK_LIMIT_NS ((uint64_t)10 * 1000000000) /* clocks further apart do not agree */

/** This core's view of the cluster's clocks, for status and metrics. */
struct dp_clock_view {
	bool known;  /* there is an agreed time, and offset_ns counts */
	bool agreed; /* more than half of the cluster's nodes agree on it now */
	bool paused; /* logs of this core give up nothing for its age: their clocks disagree */
	int64_t offset_ns; /* this node's clock less the agreed time */
	qr_nodes heard;	   /* nodes whose clocks are known, this one included */
	qr_nodes off;	   /* those of them that are too far from the agreed time */
};

/** Context: the owning core only, between turns. */
void dp_clock_view(const struct dp_core *core, struct dp_clock_view *ret_view);

/* ---- inside of the core ---- */

struct dp_group;
struct dp_peer;

/** What a peer's clock said. Times of clocks are kept as what they are ahead of the core's own
 * monotonic clock; differences of them are signed. */
struct dp_clock_reading {
	qr_ns heard_ns; /* 0: never */
	uint64_t ahead_ns;
	uint32_t incarnation; /* of the peer that said so */
};

struct dp_clock {
	struct dp_clock_reading readings[DP_PEERS_MAX]; /* by peer position */
	qr_ns look_at_ns;				/* when to compare them next */
	qr_ns next_at_ns;				/* when the next peer is told */
	uint32_t next;
	qr_nodes told; /* since the start */
	qr_nodes owed; /* they are to be told at once */
	qr_nodes heard;
	qr_nodes agreeing; /* none: no half agrees */

	/* The agreed time: it stays when nobody agrees any more. */
	bool known;
	qr_ns since_ns;	      /* when it became known */
	uint64_t earliest_ns; /* of those that agreed, */
	uint64_t middle_ns;
	uint64_t latest_ns;

	/* It went forward by so much, all at once, and what was stamped before looks too old. */
	uint64_t leap_ns;
	uint64_t leapt_to_ns; /* the time after it */
};

/** Compare the clocks, and tell a peer: now and then, in the turn. */
void dp_clock_pump(struct dp_core *core);
/** @return false: the datagram says something else. */
bool dp_clock_receive(struct dp_core *core, const struct dp_peer *peer,
		      const struct qr_reader *messages);
/** The agreed time, or this node's own until there is one; ns since 1970. */
uint64_t dp_clock_time(const struct dp_core *core);
/** What an entry that is closed now is stamped with, ns since 1970; 0: not known. */
uint64_t dp_clock_stamp(const struct dp_core *core);
/**
 * Entries of the group that were stamped before this are older than its retention age.
 * 0: none is, or a quorum of the group's voters does not agree on the time.
 */
uint64_t dp_clock_age_limit(const struct dp_core *core, const struct dp_group *group);

#endif

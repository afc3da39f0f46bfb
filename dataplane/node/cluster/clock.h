/*
 * The time on which the nodes agree.
 *
 * Each core sends its wall clock to one peer a second. The agreed time comes from the largest set
 * of clocks within DP_CLOCK_LIMIT_NS of each other, if that set has more than half of the known
 * clocks. When the clocks drift apart, the agreed time continues with the monotonic clock, so a
 * clock that jumps does not move it. A node without peers follows its own clock.
 *
 * The agreed time stamps entries, and gives all stamps their ages (dp_clock_guarded).
 */
#ifndef DP_NODE_CLUSTER_CLOCK_H
#define DP_NODE_CLUSTER_CLOCK_H

#include "consensus/base/age.h"
#include "dataplane/node/core.h"

#define DP_CLOCK_LIMIT_NS ((uint64_t)10 * 1000000000) /* clocks further apart do not agree */

/** This core's view of the cluster's clocks, for status and metrics. */
struct dp_clock_view {
	bool known;	     /* there is an agreed time, and offset_ns is valid */
	bool agreed;	     /* more than half of the cluster's nodes agree on it now */
	bool paused;	     /* a log's retention by age is paused, because clocks disagree */
	int64_t offset_ns;   /* this node's clock minus the agreed time */
	uint64_t settled_ns; /* the agreed time without a leap of the last hour; 0: not known */
	qr_nodes heard;	     /* nodes whose clocks are known, this one included */
	qr_nodes off;	     /* those of `heard` that are too far from the agreed time */
};

/** Context: the owning core only, between turns. */
void dp_clock_view(const struct dp_core *core, struct dp_clock_view *ret_view);

/** Give a new core the leap that its node has stored, before the core's first turn. */
void dp_core_set_leap(struct dp_core *core, struct qr_leap leap);
/**
 * The leap that the node should store. Safe on any thread; a torn result is right a second later.
 */
struct qr_leap dp_core_leap(const struct dp_core *core);

/* ---- inside the core ---- */

struct dp_group;
struct dp_peer;

/** A peer's wall clock. All clocks here are stored as offsets from the core's monotonic clock. */
struct dp_clock_reading {
	qr_ns heard_ns; /* 0: never */
	uint64_t ahead_ns;
	uint64_t sample_ns;   /* the latest measurement of ahead_ns, which may be unconfirmed */
	uint32_t incarnation; /* of the peer that sent the reading */
};

struct dp_clock {
	struct dp_clock_reading readings[DP_PEERS_MAX]; /* by peer position */
	qr_ns look_at_ns;				/* when to compare them next */
	qr_ns next_at_ns;				/* when the next peer gets a reading */
	qr_ns asks_until_ns; /* without an agreed time, peers are asked and leaders wait so long */
	uint32_t next;
	qr_nodes told; /* peers that have been sent a reading since the start */
	qr_nodes owed; /* peers that must get a reading at once */
	qr_nodes heard;
	qr_nodes agreeing; /* empty unless most of the known clocks agree */

	/* The agreed time, which remains in use when the clocks stop agreeing. */
	bool known;
	qr_ns since_ns;	      /* when it became known */
	uint64_t earliest_ns; /* the range and the median of the clocks that agreed */
	uint64_t middle_ns;
	uint64_t latest_ns;

	uint64_t leap_ns; /* the forward steps of the agreed time that have not been taken back */
	qr_ns stepped_ns; /* when it last stepped in either direction, or became known */
	struct qr_leap earlier; /* from before this start; peers are not told of it */
	struct qr_leap shown;	/* both leaps as one; another thread reads it */
};

/** Compare the clocks and send readings, when either is due. Call this in every turn. */
void dp_clock_pump(struct dp_core *core);
/** Returns false if the datagram is not a CLOCK message. */
bool dp_clock_receive(struct dp_core *core, const struct dp_peer *peer,
		      const struct qr_reader *messages);
/** The agreed time, or this node's own until there is one; ns since 1970. */
uint64_t dp_clock_time(const struct dp_core *core);
/** False while a new leader of the group must wait for its voters' clocks after a start. */
bool dp_clock_can_stamp(const struct dp_core *core, const struct dp_group *group);
/** The append time for an entry that closes now, in ns since 1970; 0: unknown. */
uint64_t dp_clock_stamp(const struct dp_core *core);
/** The clock for all ages in a group. All zeros unless most of its voters agree on the time. */
struct qr_guarded_clock dp_clock_guarded(const struct dp_core *core, const struct dp_group *group);
/**
 * The group's entries with an append time before the result have passed their retention age.
 * Returns 0 if none has, or if no quorum of the group's voters agrees on the time.
 */
uint64_t dp_clock_age_limit(const struct dp_core *core, const struct dp_group *group);

#endif

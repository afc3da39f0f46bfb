/*
 * Where partitions go, and who leads them: pure. A partition's replicas go to different racks where
 * that is possible, and then to different machines. After that, nodes with roomy disks come first,
 * and of those the ones that host least. No node is given more partitions than it can make while
 * running.
 */
#ifndef CTL_PLACEMENT_PLACEMENT_H
#define CTL_PLACEMENT_PLACEMENT_H

#include "control/daemon/placement/disks.h"

#define CTL_PLACEMENT_CORES_MAX 16
#define CTL_PLACEMENT_CORE_MAX QR_PARTITIONS_MAX /* a node that lacks the memory refuses them */
#define CTL_PLACEMENT_REPLICAS 3u	/* of a log, unless its creator chooses otherwise */
#define CTL_PLACEMENT_CHOSEN "replicas" /* the property of a log whose creator chose fewer */

/** True if the cluster was founded with too few nodes for the default number of replicas. */
static inline bool ctl_placement_began_small(const struct dp_config *config)
{
	return qr_nodes_count(config->control_nodes) < CTL_PLACEMENT_REPLICAS;
}

struct ctl_placement {
	qr_nodes among;
	qr_nodes absent;		  /* these nodes do not answer, and are not drained */
	uint8_t cores;			  /* of each node; group g runs on core g % cores */
	uint32_t spare;			  /* partitions that each core can make */
	qr_group next;			  /* the number that the next partition gets */
	uint32_t hosted[QR_NODE_MAX + 1]; /* partitions of all kinds */
	uint32_t made[QR_NODE_MAX + 1][CTL_PLACEMENT_CORES_MAX]; /* of the spare ones, by core */
	qr_nodes rack[QR_NODE_MAX + 1];	   /* the nodes in each node's rack; 0: it names none */
	qr_nodes machine[QR_NODE_MAX + 1]; /* likewise; all 0 if there is only one machine */
	struct ctl_disks disks;
	uint64_t empty_bytes; /* that a new partition takes */
};

/**
 * What nodes bear now, and among those that answer and are not drained.
 * @param disks  from ctl_disks_find for the same picture; NULL: they are found here.
 */
struct ctl_placement ctl_placement_now(const struct dp_config *config,
				       const struct ctl_cluster *cluster,
				       const struct ctl_state *state,
				       const struct ctl_disks *disks);
/**
 * The number for a new log's first partition: `next`, and a gap. A control log that is begun anew,
 * or restored as it was earlier, gives numbers of before a second time; with a gap it hardly hits
 * one of a node that is away. Gaps shrink, so that numbers do not run out, and leave `next` its
 * core.
 * @param is_first  no number was ever given out: the gap is half of all that are left.
 */
qr_group ctl_placement_number(qr_group next, bool is_first, uint8_t cores, uint32_t random);
/**
 * The nodes for the next partition. Absent nodes make up for a lack, as long as they stay a
 * minority. @return as many as there are, when that is less than wanted.
 */
qr_nodes ctl_placement_next(struct ctl_placement *placement, unsigned replicas);
/**
 * The best of some nodes for one more replica of a partition, whether or not it has room.
 * @param staying    the partition's other voters.
 * @param footprint  NULL if the partition's size is not known.
 * @return 0 if there is no candidate. Nothing is noted.
 */
qr_node ctl_placement_best(const struct ctl_placement *placement, qr_nodes candidates,
			   qr_nodes staying, const struct ctl_footprint *footprint);
/**
 * Likewise among all nodes that can make another partition. The caller checks the disks.
 * @param hosts  who have it already, and do not come into question.
 */
qr_node ctl_placement_substitute(const struct ctl_placement *placement, qr_group group,
				 qr_nodes hosts, qr_nodes staying,
				 const struct ctl_footprint *footprint);

/* ---- rebalancing ---- */

/** A partition's voters, as they are and as they should be. */
struct ctl_voters {
	qr_group group;
	qr_nodes now;
	qr_nodes barred; /* may not become voters */
	unsigned least;	 /* how many there should be at least */
	bool is_pinned;	 /* none of the voters may be replaced */
	qr_node full;	 /* its disk is full, so no other voter may be replaced; or 0 */
	struct ctl_footprint footprint;
	qr_nodes target;
	qr_nodes unfit; /* would be in the target too, if their disks had room */
};

/** How much a rebalance does. Each scope includes those before it. */
enum ctl_placement_scope {
	CTL_PLACEMENT_VOTERS, /* add the voters that are missing */
	CTL_PLACEMENT_SPACE,  /* move replicas off tight disks */
	CTL_PLACEMENT_ALL,    /* spread them over racks and machines, and evenly over nodes */
};

/**
 * Set the targets, within the limits of disks.h. A single replica never moves, and the control log
 * only moves to another rack or machine. Afterwards `hosted` and `disks` describe the targets.
 */
void ctl_placement_rebalance(struct ctl_placement *placement, struct ctl_voters *partitions,
			     uint32_t count, enum ctl_placement_scope scope);
/** After a rebalance of CTL_PLACEMENT_ALL, set `unfit`. */
void ctl_placement_find_unfit(const struct ctl_placement *placement, struct ctl_voters *partitions,
			      uint32_t count);

/** Nodes that become voters, and the one voter that they replace, or 0. */
struct ctl_shift {
	qr_nodes in;
	qr_node out;
};

/** The next change towards the target, with additions first; `in` is 0 if the target is reached. */
struct ctl_shift ctl_placement_shift(const struct ctl_placement *placement,
				     const struct ctl_voters *partition);

/* ---- leaders ---- */

/** A partition, as far as leading it matters. */
struct ctl_led {
	qr_group group;
	qr_node leader; /* 0: nobody */
	qr_nodes able;	/* voters that could lead: they answer, and lack little */
	qr_node placed; /* the one of them that an operator wants to lead; or 0 */
};

struct ctl_transfer {
	qr_group group;
	qr_node to; /* 0: there is none to make */
};

/** The first hand-over that takes leading from one of `avoid`; to whoever leads least. */
struct ctl_transfer ctl_placement_relieve(const struct ctl_led *led, uint32_t count,
					  qr_nodes avoid);
/**
 * The hand-over that evens out best how many partitions each node leads: from one that leads at
 * least two more than the other. Nodes that cannot lead anything do not count. Placed leaders
 * come first, and then stay.
 */
struct ctl_transfer ctl_placement_even_out(const struct ctl_led *led, uint32_t count,
					   qr_nodes avoid);
/** Change the leaders in `led` until no transfer would even them out further. None is placed. */
void ctl_placement_spread(struct ctl_led *led, uint32_t count, qr_nodes avoid);

#endif

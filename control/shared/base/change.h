/*
 * A change of the members of a log, as it is asked for: by a command, in a request, in a record of
 * the control log, of whoever carries it out.
 */
#ifndef CTL_BASE_CHANGE_H
#define CTL_BASE_CHANGE_H

#include "consensus/base/types.h"

enum ctl_change_verb {
	CTL_CHANGE_ADD,
	CTL_CHANGE_PROMOTE,
	CTL_CHANGE_REMOVE,
	CTL_CHANGE_REPLACE,
	CTL_CHANGE_TRANSFER,
};
/** Their words, in this order; NULL at the end. */
extern const char *const ctl_change_verbs[];

#define CTL_CHANGE_ALL UINT64_MAX /* partitions */
#define CTL_CHANGE_PARTITIONS_MAX 4096

struct ctl_change {
	enum ctl_change_verb verb;
	uint64_t partition;  /* or CTL_CHANGE_ALL */
	qr_nodes nodes;	     /* that come in, are promoted, or go; none: TRANSFER */
	qr_node old;	     /* REPLACE: the one that goes */
	qr_node leader;	     /* TRANSFER: to lead; 0: any other */
	bool learner;	     /* ADD: they stay learners */
	uint64_t kept_up_ms; /* how long a node has to keep up before it votes */
	qr_nodes force;	     /* also without a quorum: of its nodes, those that are named for it */
	uint64_t parent;     /* the rebalance that began it; 0: none did */
	uint64_t chosen[CTL_CHANGE_PARTITIONS_MAX /
			64]; /* with a parent: a bit for each partition */
};

/** Whether the change applies to this partition of its log. */
bool ctl_change_covers(const struct ctl_change *change, uint32_t partition);

#endif

/*
 * What the groups of a core show of the directory that they are in: whether it is new, or lost what
 * it had.
 */
#ifndef DP_NODE_REPAIR_FOUNDING_H
#define DP_NODE_REPAIR_FOUNDING_H

#include "dataplane/node/core.h"

/** What a replica that began with nothing shows of where it is (consensus/raft/found.c). */
enum dp_proof {
	DP_PROOF_OPEN,	/* it cannot tell yet whether it is new */
	DP_PROOF_ALONE, /* no other node has it: what the other groups show is true of it, too */
	DP_PROOF_NONE,	/* it shows nothing: no founder, the only one, or the group alone is new */
	DP_PROOF_NEW,	/* all founders began with nothing at all */
	DP_PROOF_LOST,	/* it had something */
};
struct dp_founding {
	qr_nodes awaits; /* OPEN: founders that have not answered */
	enum dp_proof proof;
};
/** Errors: QR_NOT_FOUND  beyond the last group, or a spare place that is free. */
QR_MUST_USE enum qr_error dp_core_group_founding(const struct dp_core *core, uint32_t position,
						 struct dp_founding *ret_founding);

#endif

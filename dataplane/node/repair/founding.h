/* Evidence from a core's groups on whether the data directory is new or has lost its contents. */
#ifndef DP_NODE_REPAIR_FOUNDING_H
#define DP_NODE_REPAIR_FOUNDING_H

#include "dataplane/node/core.h"

/** What a replica that started empty proves about its directory (consensus/raft/found.c). */
enum dp_proof {
	DP_PROOF_OPEN,	/* the replica cannot tell yet whether it is new */
	DP_PROOF_ALONE, /* no other node has the log, so the other groups decide for it */
	DP_PROOF_NONE,	/* no evidence: not a founder, the only one, or only the group is new */
	DP_PROOF_NEW,	/* all founders started with empty directories */
	DP_PROOF_LOST,	/* the replica had data before */
};
struct dp_founding {
	qr_nodes awaits; /* OPEN: founders that have not answered */
	enum dp_proof proof;
};
/** Errors: QR_NOT_FOUND  no group is at this position. */
QR_MUST_USE enum qr_error dp_core_group_founding(const struct dp_core *core, uint32_t position,
						 struct dp_founding *ret_founding);

#endif

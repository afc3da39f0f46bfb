/*
 * How long the stages of an append took lately. The histograms of a core count from its start on,
 * for those who compute rates of them; who looks at a cluster wants to know how it is now.
 */
#ifndef DP_NODE_STATUS_RECENT_H
#define DP_NODE_STATUS_RECENT_H

#include "dataplane/node/core.h"

#define DP_RECENT_STEP_NS 1000000000 /* a stage has its turn after the other */
#define DP_RECENT_NS ((qr_ns)DP_STAGES * DP_RECENT_STEP_NS)

/** Begins as zeros. */
struct dp_recent {
	qr_ns next_ns;
	uint32_t stage; /* whose turn it is */
	struct {
		struct qr_histogram before[2]; /* what it was at two moments, */
		uint32_t older;		       /* of which this one was first */
	} stages[DP_STAGES];
};

/** Called at any time, best in every turn; copies a histogram a second. */
void dp_recent_turn(struct dp_recent *recent, const struct dp_stats *stats, qr_ns now_ns);

/**
 * The samples of a stage since one to two times DP_RECENT_NS ago; if there were none, the last ones
 * before. So a cluster at rest still says how long its last appends took.
 */
void dp_recent_samples(const struct dp_recent *recent, const struct dp_stats *stats, uint32_t stage,
		       struct qr_histogram *ret_samples);

#endif

/*
 * The recent latency of each stage of an append. A core's histograms are cumulative, which suits
 * monitoring systems that compute rates, but a status report must show the present.
 */
#ifndef DP_NODE_STATUS_RECENT_H
#define DP_NODE_STATUS_RECENT_H

#include "dataplane/node/core.h"

#define DP_RECENT_STEP_NS 1000000000 /* the stages are copied in turn, one in each step */
#define DP_RECENT_NS ((qr_ns)DP_STAGES * DP_RECENT_STEP_NS)

/** Zeroed memory is a valid initial state. */
struct dp_recent {
	qr_ns next_ns;
	uint32_t stage; /* the next to be copied */
	struct {
		struct qr_histogram copies[2]; /* the histogram at two earlier times */
		uint32_t older;		       /* the index of the older copy */
	} stages[DP_STAGES];
};

/** Call this often, ideally in every turn. It copies at most one histogram a second. */
void dp_recent_turn(struct dp_recent *recent, const struct dp_stats *stats, qr_ns now_ns);

/**
 * The samples of a stage from the last one to two DP_RECENT_NS. If there are none, the latest
 * earlier samples, so that an idle cluster still reports how long its last appends took.
 */
void dp_recent_samples(const struct dp_recent *recent, const struct dp_stats *stats, uint32_t stage,
		       struct qr_histogram *ret_samples);

#endif

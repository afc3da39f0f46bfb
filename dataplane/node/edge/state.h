/* How a core identifies and seals its datagrams, and the buffers in which they leave. */
#ifndef DP_NODE_EDGE_STATE_H
#define DP_NODE_EDGE_STATE_H

#include "dataplane/node/edge/guard.h"

struct dp_edge {
	struct dp_guard guard;
	uint32_t incarnation;
	uint32_t heard;	  /* this node's highest incarnation that a peer knew at first contact */
	uint64_t counter; /* of outgoing datagrams */
	struct dp_tx *tx;
	unsigned tx_max;
	unsigned tx_used;
	bool is_saturated; /* the last turn used all its buffers */
};

#endif

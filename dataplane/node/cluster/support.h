/* Which log formats each node supports: support.c. */
#ifndef DP_NODE_CLUSTER_SUPPORT_H
#define DP_NODE_CLUSTER_SUPPORT_H

#include "dataplane/node/core.h"

/** What a core has learned about the nodes since it started. */
struct dp_formats {
	struct store_support support;
	qr_nodes heard; /* nodes that have announced their own format since their last start */
};

/** Safe on any thread. The copy is not atomic as a whole, but the next call corrects it. */
struct dp_formats dp_core_formats(const struct dp_core *core);

/** The nodes that are known to support `format`, this one included. */
qr_nodes dp_formats_supporting(const struct dp_core *core, enum store_format format);
/** Add the announcement to a message that is about to leave. */
void dp_formats_announce(const struct dp_core *core, struct qr_message *message);
/** Learn from a message, and remove its announcement. */
void dp_formats_hear(struct dp_core *core, struct qr_message *message);
/** The node has restarted or left, so it may run another release. */
void dp_formats_forget(struct dp_core *core, qr_node node);

#endif

/* Which nodes understand records with attributes, and what follows for a group: attributes.c. */
#ifndef DP_NODE_ATTRIBUTES_H
#define DP_NODE_ATTRIBUTES_H

#include "dataplane/node/core.h"

/* A member has an election timeout and this long for its first answer. */
#define DP_ATTRIBUTES_PATIENCE_NS ((qr_ns)2000000000)

struct dp_group;

/** No node is in both sets. Of a node in neither, nothing is known. */
struct dp_attributes {
	qr_nodes understood;
	qr_nodes old; /* they run release 0.1.0 */
};

/** Complete a message that is about to leave. */
void dp_attributes_say(const struct dp_core *core, struct raft_message *message);
/** Learn from a message, and remove what dp_attributes_say added. */
void dp_attributes_hear(struct dp_core *core, struct raft_message *message);
/** The node has restarted or left, so it may run another release. */
void dp_attributes_forget(struct dp_core *core, qr_node node);
/**
 * Whether the leader may append a chunk with attributes.
 * Errors: QR_BUSY         a member has not answered yet;
 *         QR_UNSUPPORTED  a member runs release 0.1.0; or its release is not known, and it has not
 *                         answered in time.
 */
QR_MUST_USE enum qr_error dp_attributes_refusal(struct dp_core *core, struct dp_group *group);
/** The cause of that QR_UNSUPPORTED. */
struct wire_obstacle dp_attributes_obstacle(struct dp_core *core, const struct dp_group *group);
/** Whether one of the nodes is known to be unable to store the group's log. */
bool dp_attributes_bar(const struct dp_core *core, const struct dp_group *group, qr_nodes nodes);

#endif

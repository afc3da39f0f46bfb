/*
 * The gate for log formats (formats.c). Before a leader writes an entry of a format above 1, it
 * asks dp_format_refusal, and it then marks the entry with store_entry_raise_format.
 */
#ifndef DP_NODE_FORMATS_H
#define DP_NODE_FORMATS_H

#include "dataplane/node/core.h"

/* A member has an election timeout and this long for its first answer. */
#define DP_FORMAT_PATIENCE_NS ((qr_ns)2000000000)

struct dp_group;

/** What a core has learned about the nodes since it started. */
struct dp_formats {
	struct store_support support;
	qr_nodes heard; /* nodes that have announced their own format since their last start */
};

/** A leader's wait for the members of one log. */
struct dp_format_gate {
	qr_nodes awaited;	       /* members whose announcement the leader waits for */
	qr_ns awaited_ns;	       /* when that wait began */
	struct wire_obstacle obstacle; /* the cause of the latest QR_UNSUPPORTED */
};

/** Any thread. A result that mixes two moments is corrected by the next call. */
struct dp_formats dp_core_formats(const struct dp_core *core);

/** Add the announcement to a message that is about to leave. */
void dp_formats_announce(const struct dp_core *core, struct qr_message *message);
/** Learn from a message, and remove its announcement. */
void dp_formats_hear(struct dp_core *core, struct qr_message *message);
/** The node has restarted or left, so it may run another release. */
void dp_formats_forget(struct dp_core *core, qr_node node);

/**
 * Whether the leader may append an entry of this format.
 * Errors: QR_BUSY         a member has not answered yet;
 *         QR_UNSUPPORTED  a member runs an older release; or its release is not known, and it has
 *                         not answered in time. group->gate.obstacle names the member.
 */
QR_MUST_USE enum qr_error dp_format_refusal(struct dp_core *core, struct dp_group *group,
					    enum store_format format);
/** The format of the leader's next trim entry, which may switch the log. It never waits. */
enum store_format dp_format_of_trim(struct dp_core *core, struct dp_group *group);
/** Whether one of the nodes has announced that it is too old to store the group's log. */
bool dp_format_excludes(const struct dp_core *core, const struct dp_group *group, qr_nodes nodes);

#endif

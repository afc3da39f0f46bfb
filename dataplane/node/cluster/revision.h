/* Keeps a leader from deleting records by settings that a peer has replaced: revision.c. */
#ifndef DP_NODE_CLUSTER_REVISION_H
#define DP_NODE_CLUSTER_REVISION_H

#include "consensus/base/types.h"

struct dp_core;
struct dp_group;
struct dp_peer;
struct qr_message;

/** The highest revision of a group's settings that a peer has reported. */
struct dp_peer_revision {
	uint64_t revision;
	qr_node node;
	uint32_t incarnation; /* of that node */
	qr_ns since_ns;
};

/** The peers whose settings the node should fetch. Each is returned once. Safe on any thread. */
qr_nodes dp_core_take_newer_peers(struct dp_core *core);

/* ---- inside the core ---- */

/** True while a peer has newer settings, so that the own ones must delete nothing. */
bool dp_revision_is_stale(const struct dp_group *group);
/** The peer whose newer settings are overdue, for the group's health; or none. */
qr_nodes dp_revision_awaited(const struct dp_core *core, const struct dp_group *group);
void dp_revision_announce(const struct dp_group *group, struct qr_message *message);
/** @param level  of the sender, as dp_level_hear returns it. */
void dp_revision_hear(const struct dp_core *core, struct dp_group *group,
		      const struct dp_peer *peer, struct qr_message *message, uint64_t level);
void dp_revision_tick(struct dp_core *core, struct dp_group *group);

#endif

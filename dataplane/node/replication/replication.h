/* Entries, acknowledgements and consensus messages between the replicas of a group. */
#ifndef DP_NODE_REPLICATION_REPLICATION_H
#define DP_NODE_REPLICATION_REPLICATION_H

#include "dataplane/node/lookup.h"

/* ---- replicate.c ---- */

void dp_replicate_message(struct dp_core *core, struct dp_group *group,
			  const struct qr_message *message);
void dp_replicate_ack(struct dp_core *core, struct dp_group *group, struct dp_peer *peer,
		      const struct wire_ack *ack);
/** Send the group's pending fragments while buffers last. Returns true if more remain. */
bool dp_replicate_pump(struct dp_core *core, struct dp_group *group);
/** Send for the links that have waited for their paths, while those have room. */
void dp_replicate_resume(struct dp_core *core);
/** The leader's log grew by `bytes`: lagging followers may get that much beyond the rate limit. */
void dp_replicate_grew(const struct dp_core *core, struct dp_group *group, uint64_t bytes);
void dp_replicate_stop(struct dp_core *core, struct dp_group *group);
/** The configuration has changed: stop the streams to nodes that are no longer members. */
void dp_replicate_members(struct dp_core *core, struct dp_group *group);
/** The peer at this position has left. */
void dp_replicate_forget(struct dp_core *core, struct dp_group *group, uint32_t peer);
/** True if the follower has received or been offered something within retention_hold_ns. */
bool dp_replicate_advances(const struct dp_core *core, struct dp_peer_link *link,
			   const struct qr_follower *follower);
qr_ns dp_replicate_deadline(const struct dp_core *core, const struct dp_group *group);

/* ---- lanes.c ---- */

/** Give the peer a new path, for which no link waits. */
void dp_lanes_init(const struct dp_core *core, struct dp_peer *peer);
bool dp_lanes_are_empty(const struct dp_peer *peer);
/** The link of this group waits at the end of a lane. */
void dp_lanes_enter(struct dp_peer *peer, struct dp_group *group, struct dp_peer_link *link,
		    enum dp_lane lane);
/** Accepts a link that does not wait. */
void dp_lanes_leave(struct dp_peer *peer, struct dp_peer_link *link);
/** The link that may send the path's next datagram. A link must wait. */
struct dp_peer_link *dp_lanes_choose(struct dp_peer *peer);
/** When a path for which links wait has room by time alone. */
qr_ns dp_lanes_deadline(const struct dp_core *core);
/** Count the other cores that fill each path. Call once in each heartbeat interval. */
void dp_lanes_share(struct dp_core *core);

/* ---- follow.c ---- */

void dp_follow_fragment(struct dp_core *core, struct dp_group *group, struct dp_peer *peer,
			const struct wire_fragment *fragment);

/* ---- ack.c ---- */

/** Consensus has handled a probe. If `from` is the leader, send it our credit in an ACK. */
void dp_ack_probed(struct dp_group *group, qr_node from);
/** The follower had no room for the next entry and now has: ask the leader to resend it. */
void dp_ack_ask(struct dp_group *group);
/** True if an ACK should leave in this turn. */
bool dp_ack_is_due(const struct dp_core *core, const struct dp_group *group);
void dp_ack_put(struct dp_core *core, struct dp_group *group, struct qr_writer *writer);
/** Discard partly received entries, and expect the entry after the log's last. */
void dp_ack_reset_stream(struct dp_group *group);

/* ---- mail.c ---- */

void dp_mail_create(struct dp_core *core, struct qr_arena *arena,
		    const struct dp_core_config *config);
void dp_mail_post(struct dp_core *core, struct dp_group *group, const struct qr_message *message);
/** Queue the held messages whose prerequisites have become durable. */
void dp_mail_release(struct dp_core *core, struct dp_group *group);
/** Pack the queued messages and the due ACKs into datagrams. */
void dp_mail_flush(struct dp_core *core);
/** Drop the group's held and queued messages. */
void dp_mail_forget(struct dp_core *core, struct dp_group *group);

#endif

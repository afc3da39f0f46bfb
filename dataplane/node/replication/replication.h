/* Entries, acknowledgements and consensus messages between the replicas of a group. */
#ifndef DP_NODE_REPLICATION_REPLICATION_H
#define DP_NODE_REPLICATION_REPLICATION_H

#include "dataplane/node/lookup.h"

/* ---- replicate.c ---- */

void dp_replicate_message(struct dp_core *core, struct dp_group *group,
			  const struct qr_message *message);
void dp_replicate_ack(struct dp_core *core, struct dp_group *group, struct dp_peer *peer,
		      const struct wire_ack *ack);
/** Send what the streams of this group have, while there are buffers. @return whether more is left.
 */
bool dp_replicate_pump(struct dp_core *core, struct dp_group *group);
/** The leader's log is longer by so much: so much more may go to those that lag. */
void dp_replicate_grew(const struct dp_core *core, struct dp_group *group, uint64_t bytes);
void dp_replicate_stop(struct dp_core *core, struct dp_group *group);
/** The leader's configuration is another one: nothing more goes to who is no member any more. */
void dp_replicate_members(struct dp_core *core, struct dp_group *group);
/** The peer at this position has left. */
void dp_replicate_forget(struct dp_core *core, struct dp_group *group, uint32_t peer);
/** True if the follower has received or been offered something within retention_hold_ns. */
bool dp_replicate_advances(const struct dp_core *core, struct dp_link *link,
			   const struct qr_follower *follower);
qr_ns dp_replicate_deadline(const struct dp_core *core, const struct dp_group *group);

/* ---- follow.c ---- */

void dp_follow_fragment(struct dp_core *core, struct dp_group *group, struct dp_peer *peer,
			const struct wire_fragment *fragment);

/* ---- ack.c ---- */

/** Consensus has taken a probe of `from`: if that leads, the answer tells it our credit. */
void dp_ack_probed(struct dp_group *group, qr_node from);
/** There was no room for the next entry, and now there is: its leader is told so. */
void dp_ack_ask(struct dp_group *group);
/** The ACK that is due, if it is due now. */
bool dp_ack_is_due(const struct dp_core *core, const struct dp_group *group);
void dp_ack_put(struct dp_core *core, struct dp_group *group, struct qr_writer *writer);
void dp_follow_reset(struct dp_group *group);

/* ---- mail.c ---- */

/** @param places  how many groups there can be at a time. */
void dp_mail_create(struct dp_core *core, struct qr_arena *arena,
		    const struct dp_core_config *config);
void dp_mail_post(struct dp_core *core, struct dp_group *group, const struct qr_message *message);
/** Messages that waited for the disk may leave now. */
void dp_mail_release(struct dp_core *core, struct dp_group *group);
/** Pack what is ready, and ACKs, into datagrams. */
void dp_mail_flush(struct dp_core *core);
/** What has not left yet does not leave any more. */
void dp_mail_forget(struct dp_core *core, struct dp_group *group);

#endif

/* Repair of data that this node's disk, or a peer's, has lost. */
#ifndef DP_NODE_REPAIR_REPAIRS_H
#define DP_NODE_REPAIR_REPAIRS_H

#include "dataplane/node/lookup.h"

/* ---- damage.c ---- */

/** Report a lost entry. Returns false if no peer can supply it, at least for now. */
bool dp_damage_report(struct dp_core *core, struct dp_group *group,
		      const struct store_missing *missing);
/** True if an entry of this group is being repaired, or waits for that. Its readers must wait. */
bool dp_damage_is_repairing(const struct dp_core *core, const struct dp_group *group);
/** True if all members were asked for the entry recently, and none had it. */
bool dp_damage_is_hopeless(const struct dp_core *core, const struct dp_group *group,
			   qr_index index);

/* ---- repair.c ---- */

void dp_repair_create(struct dp_core *core, struct qr_arena *arena,
		      const struct dp_core_config *config);
void dp_repair_fetched(struct dp_core *core, struct dp_group *group, const struct dp_peer *peer,
		       const struct wire_fetched *fetched);
/** Advance the repair and the scrub, with the transmit buffers that the turn has left. */
void dp_repair_pump(struct dp_core *core);
qr_ns dp_repair_deadline(const struct dp_core *core);

/* ---- fetch.c ---- */

void dp_fetch_request(struct dp_core *core, struct dp_group *group, const struct dp_peer *peer,
		      const struct wire_fetch *request);
void dp_fetch_pump(struct dp_core *core);
/** Drop the request of the peer at this position, which has left the cluster. */
void dp_fetch_forget_peer(struct dp_core *core, uint32_t peer);
void dp_fetch_create(struct dp_core *core, struct qr_arena *arena);
/** Drop the peers' requests and the digest comparisons of a group that stops serving. */
void dp_fetch_forget(struct dp_core *core, struct dp_group *group);

/* ---- install.c ---- */

/** Consensus reports that the leader's log starts after the end of this replica's log. */
void dp_install_wanted(struct dp_core *core, struct dp_group *group,
		       const struct qr_effects *effects);
/** A recovering group misses an entry that `peer` has deleted: fetch its snapshot at `index`. */
void dp_install_for_recovery(struct dp_core *core, struct dp_group *group, qr_node peer,
			     qr_index index);
void dp_install_fetched(struct dp_core *core, struct dp_group *group, const struct dp_peer *peer,
			const struct wire_fetched *fetched);
void dp_install_pump(struct dp_core *core);
qr_ns dp_install_deadline(const struct dp_core *core);

/* ---- scrub.c ---- */

/** Stop reading the group's log. */
void dp_scrub_leave(struct dp_core *core, const struct dp_group *group);
/** The group is being removed: a running pass counts it as done. */
void dp_scrub_forget(struct dp_core *core, struct dp_group *group);
void dp_scrub_pump(struct dp_core *core);
qr_ns dp_scrub_deadline(const struct dp_core *core);

/* ---- forget.c ---- */

/** Handle a peer's message for a group that has lost its hard state. */
void dp_forget_heard(struct dp_core *core, struct dp_group *group,
		     const struct qr_message *message);

/* ---- founding.c ---- */

/** Hold back or release empty groups when the published enum dp_doubt changes. */
void dp_founding_turn(struct dp_core *core);
/** Set whom the group's replica asks if it is empty, and what the node knows of the log. */
void dp_founding_prepare(const struct dp_core *core, const struct dp_group *group,
			 struct qr_replica_parameters *parameters);
/** Add what the roster knows of the log to an outgoing message of term 0. */
void dp_founding_tell(const struct dp_core *core, qr_group group, struct qr_message *message);
/**
 * Answer an empty replica that shares no group with this core. Returns false for other messages.
 */
bool dp_founding_answer(struct dp_core *core, struct dp_peer *peer,
			const struct wire_message *message);
/** True for a reply to the group's question whether it is new, which any node may send. */
bool dp_founding_is_answer(const struct dp_group *group, const struct wire_message *message);
/** True if the group must wait until it is known whether the directory has lost data. */
bool dp_founding_waits(const struct dp_core *core, const struct dp_group *group);

/* ---- give_up.c ---- */

/** The nodes for which a replica without a leader waits after a loss. A sole voter names itself. */
qr_nodes dp_give_up_awaited(const struct dp_core *core, const struct dp_group *group);
/**
 * Stop waiting for `nodes`. QR_OK also if there are none, or the replica does not wait.
 * Errors: QR_STALE  its last entry is not `last`, or it waits for further nodes; QR_NO_QUORUM  the
 *         other voters could elect no leader; those of dp_group_refusal.
 */
QR_MUST_USE enum qr_error dp_give_up(struct dp_core *core, struct dp_group *group, qr_nodes nodes,
				     qr_index last);
/** At the end of a recovery, give an abandoned empty log its voter. False: call again next turn. */
bool dp_give_up_prepare(struct dp_core *core, struct dp_group *group);
/** Once the replica runs, finish a request that has restarted its recovery. */
void dp_give_up_tick(struct dp_core *core, struct dp_group *group);

#endif

/* What a node does about disks that have lost something, its own and its peers'. */
#ifndef DP_NODE_REPAIR_REPAIRS_H
#define DP_NODE_REPAIR_REPAIRS_H

#include "dataplane/node/lookup.h"

/* ---- damage.c ---- */

/** @return whether it will be tried; else nobody can help, or not now. */
bool dp_damage_report(struct dp_core *core, struct dp_group *group,
		      const struct store_missing *missing);
/** An entry of this group is being repaired: its readers wait. */
bool dp_damage_is_repairing(const struct dp_core *core, const struct dp_group *group);
/** All members were asked for the entry a short while ago, and none had it. */
bool dp_damage_is_hopeless(const struct dp_core *core, const struct dp_group *group,
			   qr_index index);

/* ---- repair.c ---- */

void dp_repair_create(struct dp_core *core, struct qr_arena *arena,
		      const struct dp_core_config *config);
void dp_repair_fetched(struct dp_core *core, struct dp_group *group, const struct dp_peer *peer,
		       const struct wire_fetched *fetched);
/** Ask, write, scrub: with the buffers that the turn has left. */
void dp_repair_pump(struct dp_core *core);
qr_ns dp_repair_deadline(const struct dp_core *core);

/* ---- fetch.c ---- */

void dp_fetch_request(struct dp_core *core, struct dp_group *group, const struct dp_peer *peer,
		      const struct wire_fetch *request);
void dp_fetch_pump(struct dp_core *core);
/** The peer at this position has left. */
void dp_fetch_forget_peer(struct dp_core *core, uint32_t peer);
void dp_fetch_create(struct dp_core *core, struct qr_arena *arena);
/** The group serves nothing for now. */
void dp_fetch_forget(struct dp_core *core, const struct dp_group *group);

/* ---- install.c ---- */

/** Consensus says that the leader's log begins behind what this one has. */
void dp_install_wanted(struct dp_core *core, struct dp_group *group,
		       const struct qr_effects *effects);
/** A group that recovers misses an entry which `peer` does not keep any more, but a snapshot. */
void dp_install_instead(struct dp_core *core, struct dp_group *group, qr_node peer, qr_index index);
void dp_install_fetched(struct dp_core *core, struct dp_group *group, const struct dp_peer *peer,
			const struct wire_fetched *fetched);
void dp_install_pump(struct dp_core *core);
qr_ns dp_install_deadline(const struct dp_core *core);

/* ---- scrub.c ---- */

/** The scrub does not read the group's log any more. */
void dp_scrub_leave(struct dp_core *core, const struct dp_group *group);
/** There is nothing to be read any more: a pass has done with it. */
void dp_scrub_forget(struct dp_core *core, struct dp_group *group);
void dp_scrub_pump(struct dp_core *core);
qr_ns dp_scrub_deadline(const struct dp_core *core);

/* ---- forget.c ---- */

/** A peer's message for a group that has lost its hard state. */
void dp_forget_heard(struct dp_core *core, struct dp_group *group,
		     const struct qr_message *message);

/* ---- founding.c ---- */

/** Groups that wait for what is published of the directory begin to, and end it. */
void dp_founding_turn(struct dp_core *core);
/** Whether a group that is there is one of them. */
bool dp_founding_waits(const struct dp_core *core, const struct dp_group *group);

#endif

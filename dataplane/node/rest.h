/* Groups in which nothing happens, and are left alone: what the rest of a core calls. */
#ifndef DP_NODE_REST_H
#define DP_NODE_REST_H

#include "dataplane/node/state.h"

/** It is no member of those that rest any more, and nothing is made up for it. */
void dp_rest_end(struct dp_core *core, struct dp_group *group);
/** Something is going to happen to its log. */
void dp_rest_wake(struct dp_core *core, struct dp_group *group);
/** An event comes to a group that rests. */
void dp_rest_interrupt(struct dp_core *core, struct dp_group *group, const struct qr_event *event);
/** At a tick: may it rest, and does it now? */
void dp_rest_consider(struct dp_core *core, struct dp_group *group);
/** When a group that rests is to be looked at. */
qr_ns dp_rest_next_look(const struct dp_core *core, const struct dp_group *group);
/** What `rests` of an outgoing message is. */
bool dp_rest_says(const struct dp_group *group, const struct qr_message *message);
/** A message of a peer, before consensus takes it. */
void dp_rest_hear(struct dp_core *core, struct dp_group *group, const struct qr_message *message);
/** One WATCH, now. */
void dp_rest_tell(struct dp_core *core, struct dp_peer *peer);
/** Tell the peers that this node is there, and notice those that are not. */
void dp_rest_turn(struct dp_core *core);
void dp_rest_restarted(struct dp_core *core, struct dp_peer *peer);
/** @return false: the datagram says something else. */
bool dp_rest_receive(struct dp_core *core, struct dp_peer *peer, const struct qr_reader *messages);

#endif

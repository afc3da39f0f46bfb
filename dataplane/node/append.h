/* What a leader writes into its log, and what clients are told of it: append.c. */
#ifndef DP_NODE_APPEND_H
#define DP_NODE_APPEND_H

#include "dataplane/node/state.h"

/** Why the group takes no chunk now; QR_OK if it does. */
enum qr_error dp_append_refusal(const struct dp_core *core, const struct dp_group *group);
/** Check a chunk's whole body. Errors: QR_CHECKSUM, QR_MALFORMED, QR_TOO_LARGE. */
QR_MUST_USE enum qr_error dp_append_check(const struct dp_core *core,
					  const struct wire_chunk *chunk, const uint8_t *body);
/** Append a checked chunk that is next in its session. Errors: QR_BUSY, QR_NO_SPACE, ... */
QR_MUST_USE enum qr_error dp_append_chunk(struct dp_core *core, struct dp_group *group,
					  const struct wire_chunk *chunk, const uint8_t *body);
/** Take the chunk without records that ends a session. */
void dp_append_end(struct dp_group *group, const struct wire_chunk *chunk);
void dp_append_session(struct dp_core *core, struct dp_group *group,
		       const struct wire_session_open *open, struct dp_address from);
/** Close the open entry if there is one with anything in it, and propose it. */
void dp_append_close(struct dp_core *core, struct dp_group *group);
/** Lay out what a new leader owes: its no-op. */
void dp_append_noop(struct dp_core *core, struct dp_group *group);
/** Propose another configuration: raft_can_change holds. Errors: no room now. */
QR_MUST_USE enum qr_error dp_append_configuration(struct dp_core *core, struct dp_group *group,
						  const struct qr_configuration *configuration);
/** Leave the joint configuration, which is committed. */
void dp_append_leave(struct dp_core *core, struct dp_group *group);
/** Expire the sessions whose clients have left: now, or else in a later turn. */
void dp_append_expiries(struct dp_core *core, struct dp_group *group);
/** Say in the log where it begins. Errors: no room now. */
QR_MUST_USE enum qr_error dp_append_trim(struct dp_core *core, struct dp_group *group,
					 const struct store_start *start);
/** Sessions may have become committed: answer the clients that wait for theirs. */
void dp_append_sessions_committed(struct dp_core *core, struct dp_group *group);
/** Leadership is lost: clients that wait are told to look elsewhere. */
void dp_append_lost(struct dp_core *core, struct dp_group *group);
/** Append the entry that closes the log. Errors: those of store_entry_open. */
QR_MUST_USE enum qr_error dp_append_closure(struct dp_core *core, struct dp_group *group);

#endif

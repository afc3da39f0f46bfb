/*
 * Clients that wait for new records in many groups of a core.
 */
#ifndef DP_NODE_WAIT_H
#define DP_NODE_WAIT_H

#include "consensus/wire/wait.h"
#include "dataplane/node/state.h"

/** `core` is NULL while the arena measures. */
void dp_wait_create(struct dp_core *core, struct qr_arena *arena,
		    const struct dp_core_config *config);
/** Answer a WAIT. This checks the client's right to each group. Errors: QR_MALFORMED. */
QR_MUST_USE enum qr_error dp_wait_request(struct dp_core *core, const struct wire_message *message,
					  struct dp_address from);
/** The group has new committed records. */
void dp_wait_committed(struct dp_core *core, struct dp_group *group);
/** The group stops serving. Its waiters learn that from the answer to their next WAIT. */
void dp_wait_forget(struct dp_core *core, const struct dp_group *group);
/** Send news while the turn has buffers. core->waits.has_news stays true if some are left. */
void dp_wait_pump(struct dp_core *core);

#endif

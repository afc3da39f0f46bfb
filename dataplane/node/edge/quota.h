/*
 * Holds a client to the rates in its ticket.
 */
#ifndef DP_NODE_EDGE_QUOTA_H
#define DP_NODE_EDGE_QUOTA_H

#include "dataplane/node/edge/guard.h"

/** When the client should repeat its request, as in consensus/wire/throttle.h; 0: serve it now. */
uint32_t dp_quota_retry_us(struct dp_core *core, const struct dp_address *client,
			   enum qr_traffic traffic);
void dp_quota_charge(struct dp_core *core, const struct dp_address *client, enum qr_traffic traffic,
		     uint32_t size_bytes);
/** How many of `wanted_bytes` the client may have in flight. */
uint32_t dp_quota_portion(struct dp_core *core, const struct dp_address *client,
			  enum qr_traffic traffic, uint32_t wanted_bytes);
/** Narrow a new session's window, so that its backlog takes only seconds at the client's rate. */
void dp_quota_limit_session(struct dp_core *core, const struct dp_address *client,
			    struct wire_session_reply *reply);

#endif

/* The buffers in which a turn builds its outgoing datagrams. */
#ifndef DP_NODE_EDGE_SEND_H
#define DP_NODE_EDGE_SEND_H

#include "dataplane/node/lookup.h"

/** A buffer for a datagram: begun; NULL when this turn has no more. */
struct dp_tx *dp_core_tx_begin(struct dp_core *core, struct qr_writer *writer);
/** The way that clients come by who come by this port. */
const struct dp_entrance *dp_core_entrance(const struct dp_core *core, uint8_t port);
/** A buffer for a datagram to a client: no larger than what its way carries. */
struct dp_tx *dp_core_tx_begin_for(struct dp_core *core, const struct dp_address *to,
				   struct qr_writer *writer);
/** The same for a peer: no larger than what it takes. */
struct dp_tx *dp_core_tx_begin_to(struct dp_core *core, const struct dp_peer *peer,
				  struct qr_writer *writer);
/** Finish it to a peer (peer != 0) or an address; the buffer counts as used, if it may leave. */
void dp_core_tx_finish(struct dp_core *core, struct dp_tx *tx, struct qr_writer *writer);
/** A datagram that is whole as it is. */
void dp_core_tx_take(struct dp_core *core, struct dp_tx *tx, size_t size_bytes);

#endif

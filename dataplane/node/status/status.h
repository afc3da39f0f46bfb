/* Answers to STATUS and DESCRIBE. */
#ifndef DP_NODE_STATUS_STATUS_H
#define DP_NODE_STATUS_STATUS_H

#include "dataplane/node/lookup.h"

/** @param room_bytes  the space for the reply's body, which limits the number of groups in it. */
void dp_status_fill(struct dp_core *core, const struct wire_status *request, size_t room_bytes,
		    struct wire_status_reply *ret_reply);
/** These write a reply with as many partitions as fit. */
void dp_status_put(struct dp_core *core, struct qr_writer *writer,
		   const struct wire_status *request);
void dp_status_put_description(struct dp_core *core, struct qr_writer *writer,
			       const struct wire_describe *request,
			       const struct dp_address *client);

#endif

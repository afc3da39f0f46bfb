/* HISTORY: a node introduces its history to a peer, or completes a STATUS_REPLY with it. */
#ifndef QR_WIRE_HISTORY_H
#define QR_WIRE_HISTORY_H

#include "consensus/base/history.h"
#include "consensus/wire/wire.h"

#define WIRE_HISTORY 11
#define WIRE_HISTORY_BYTES (QR_HISTORY_BYTES + 17)
/* An introduction has this in place of the history's tag, so that every history receives it. */
#define WIRE_INTRODUCTION_TAG UINT64_C(0x59524f5453494851) /* "QHISTORY" */

struct wire_history {
	struct qr_history history;
	qr_nodes nodes;	  /* that the sender knows, including itself */
	qr_nodes foreign; /* its peers that have lately introduced another history */
	bool wants_reply;
	bool is_replaced; /* the sender has withdrawn, so no empty node should join it */
};

void wire_put_history(struct qr_writer *writer, const struct wire_history *message);
/** The datagram's last message. Errors: QR_NOT_FOUND  it has another type; QR_MALFORMED. */
QR_MUST_USE enum qr_error wire_get_history(const struct qr_reader *messages,
					   struct wire_history *ret_message);

struct wire_status_reply;

/** Complete a status with the HISTORY that may follow it, and move past that message. */
void wire_next_history(struct qr_reader *rest, struct wire_status_reply *status);

#endif

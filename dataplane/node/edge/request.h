/* A client's request, decoded together with the messages that complete it: request.c. */
#ifndef DP_NODE_EDGE_REQUEST_H
#define DP_NODE_EDGE_REQUEST_H

#include "consensus/wire/client.h"
#include "consensus/wire/election.h"
#include "consensus/wire/groups.h"
#include "consensus/wire/mailbox.h"
#include "consensus/wire/members.h"
#include "consensus/wire/status.h"
#include "consensus/wire/transactions.h"

struct dp_client_request {
	enum wire_type type;
	qr_group group;
	bool is_outdated;	       /* the client could not decode the answer */
	struct wire_search search;     /* after a TAIL */
	struct wire_campaign campaign; /* likewise */
	union {			       /* by `type`; WAIT and PATH stay encoded */
		struct wire_chunk chunk;
		struct wire_session_open open;
		struct wire_read read;
		struct wire_tail tail;
		struct wire_members members;
		struct wire_cursor cursor;
		struct wire_heartbeat heartbeat;
		struct wire_step step;
		struct wire_check_in check_in;
		struct wire_letter letter;
		struct wire_describe describe;
		struct wire_status status;
		struct wire_undecided undecided;
		uint16_t serial; /* of a PING */
	};
};

/** `rest` is the part of the datagram after `message`. Errors: QR_MALFORMED. */
QR_MUST_USE enum qr_error dp_request_decode(const struct wire_message *message,
					    struct qr_reader *rest,
					    struct dp_client_request *ret_request);

#endif

/* Decodes a client's request once, for the check of its rights and its handler. Owns no state. */
#include "dataplane/node/edge/request.h"

#include "consensus/wire/loan.h"
#include "consensus/wire/receipt.h"

static enum qr_error decode_read(const struct wire_message *message, struct qr_reader *rest,
				 struct dp_client_request *request)
{
	struct wire_read *read = &request->read;
	unsigned copies = wire_next_read_copies(rest, message);

	if (wire_get_read(message, read) != QR_OK ||
	    wire_next_framing(rest, &read->framing) != QR_OK)
		return QR_MALFORMED;
	read->attributes = copies >= WIRE_READ_COPIES_TIME;
	read->undecided = copies >= WIRE_READ_COPIES_UNDECIDED;
	if (copies >= WIRE_READ_COPIES_ATTRIBUTES)
		return wire_next_borrow(rest, &read->memory_id);
	request->is_outdated = read->attributes && read->max_bytes != 0;
	return QR_OK;
}

enum qr_error dp_request_decode(const struct wire_message *message, struct qr_reader *rest,
				struct dp_client_request *ret_request)
{
	ret_request->type = message->type;
	ret_request->group = message->group;
	ret_request->is_outdated = false;
	switch ((unsigned)message->type) {
	case WIRE_CHUNK:
		return wire_get_chunk(message, &ret_request->chunk);
	case WIRE_SESSION_OPEN:
		if (wire_get_session_open(message, &ret_request->open) != QR_OK)
			return QR_MALFORMED;
		return wire_next_fence(rest, &ret_request->open.fence);
	case WIRE_READ:
		return decode_read(message, rest, ret_request);
	case WIRE_TAIL:
		if (wire_get_tail(message, &ret_request->tail) != QR_OK ||
		    wire_next_search(rest, &ret_request->search) != QR_OK)
			return QR_MALFORMED;
		return wire_next_campaign(rest, &ret_request->campaign);
	case WIRE_MEMBERS:
		return wire_get_members(message, &ret_request->members);
	case WIRE_CURSOR:
		return wire_get_cursor(message, &ret_request->cursor);
	case WIRE_HEARTBEAT:
		return wire_get_heartbeat(message, &ret_request->heartbeat);
	case WIRE_STEP:
		return wire_get_step(message, &ret_request->step);
	case WIRE_CHECK_IN:
		return wire_get_check_in(message, &ret_request->check_in);
	case WIRE_LETTER:
		return wire_get_letter(message, &ret_request->letter);
	case WIRE_DESCRIBE:
		if (wire_get_describe(message, &ret_request->describe) != QR_OK)
			return QR_MALFORMED;
		return wire_next_wanted(rest, &ret_request->describe);
	case WIRE_STATUS:
		return wire_get_status(message, &ret_request->status);
	case WIRE_UNDECIDED:
		return wire_get_undecided(message, &ret_request->undecided);
	case WIRE_PING:
		return wire_get_ping(message, &ret_request->serial);
	default:
		return message->type == WIRE_WAIT || message->type == WIRE_PATH ? QR_OK
										: QR_MALFORMED;
	}
}

/*
 * Short replies to clients wait in a queue, as structs, until a turn has a buffer for them. A full
 * queue drops new replies, which is safe because clients can repeat every request.
 */
#include "dataplane/node/clients/clients.h"

struct dp_reply *dp_reply_post(struct dp_core *core, enum dp_reply_kind kind, qr_group group,
			       struct dp_address to)
{
	struct dp_reply *reply;

	if (core->clients.reply_count == DP_REPLIES_MAX)
		return NULL;
	reply = &core->clients.replies[(core->clients.reply_head + core->clients.reply_count++) %
				       DP_REPLIES_MAX];
	reply->kind = kind;
	reply->group = group;
	reply->to = to;
	return reply;
}

void dp_reply_decline(struct dp_core *core, const struct dp_client_request *request,
		      enum qr_error status, struct dp_address to)
{
	struct dp_reply reply = {.group = request->group, .to = to};
	struct dp_reply *place;

	if (request->type == WIRE_CHUNK) {
		if (request->chunk.count == 0)
			return; /* the end of a session gets no reply */
		reply.kind = DP_REPLY_CHUNK;
		reply.chunk = (struct dp_chunk_refusal){.session = request->chunk.session,
							.owner = request->chunk.owner,
							.status = status,
							.sequence = request->chunk.sequence};
	} else if (request->type == WIRE_SESSION_OPEN) {
		reply.kind = DP_REPLY_SESSION;
		reply.session = (struct wire_session_reply){
			.nonce = {request->open.nonce[0], request->open.nonce[1]},
			.status = status};
	} else if (request->type == WIRE_READ) {
		reply.kind = DP_REPLY_RECORDS;
		reply.records = (struct wire_records){
			.request = request->read.request, .status = status, .last = true};
	} else if (request->type == WIRE_TAIL) {
		reply.kind = DP_REPLY_TAIL;
		reply.tail = (struct wire_tail_reply){.request = request->tail.request,
						      .status = status};
	} else if (request->type == WIRE_MEMBERS) {
		reply.kind = DP_REPLY_MEMBERS;
		reply.members =
			(struct wire_members_reply){request->members.request, .status = status};
	} else if (request->type == WIRE_CURSOR) {
		reply.kind = DP_REPLY_CURSOR;
		reply.cursor =
			(struct wire_cursor_reply){request->cursor.request, .status = status};
	} else if (request->type == WIRE_HEARTBEAT) {
		reply.kind = DP_REPLY_ASSIGNMENT;
		reply.assignment =
			(struct wire_assignment){request->heartbeat.request, .status = status};
	} else if (request->type == WIRE_CHECK_IN) {
		reply.kind = DP_REPLY_CHECK_IN;
		reply.check_in = (struct dp_check_in_answer){
			.reply = {.request = request->check_in.request, .status = status}};
	} else if (request->type == WIRE_LETTER) {
		return; /* The sender's next check-in gets the refusal. */
	} else {
		QR_ASSERT(request->type == WIRE_STEP);
		reply.kind = DP_REPLY_STEP;
		reply.step.status = status;
		reply.step.step = request->step;
	}
	place = dp_reply_post(core, reply.kind, reply.group, to);
	if (place != NULL)
		*place = reply;
}

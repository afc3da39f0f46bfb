/* Sends the queued replies (reply_queue.c), acknowledgements and refusals to clients. */
#include "consensus/wire/layout.h"
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/edge/send.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/leader/leader.h"
#include "dataplane/node/probe.h"
#include "dataplane/node/status/status.h"

#define REFUSAL_PAUSE_NS 1000000u /* at most 1,000 refusals a second */
#define IPV6_MTU_MIN 1280u

_Static_assert(QR_IPV6_UDP_BYTES + WIRE_HEADER_BYTES + WIRE_MESSAGE_HEADER_BYTES +
			       WIRE_CHUNK_REPLY_BYTES + DP_ANSWERS_PER_REPLY * WIRE_ANSWER_BYTES <=
		       IPV6_MTU_MIN,
	       "every link carries a full reply");

static void put_chunk_reply(struct qr_writer *writer, const struct dp_reply *reply)
{
	struct wire_chunk_reply chunk;

	chunk.session = reply->chunk.session;
	chunk.owner = reply->chunk.owner;
	chunk.status = reply->chunk.status;
	chunk.refusal = reply->chunk.refusal;
	chunk.sequence = reply->chunk.sequence;
	chunk.expected = reply->chunk.expected;
	chunk.answer_count = 0;
	wire_put_chunk_reply(writer, reply->group, &chunk);
}

static void put(struct dp_core *core, struct qr_writer *writer, const struct dp_reply *reply)
{
	switch (reply->kind) {
	case DP_REPLY_SESSION:
		wire_put_session_reply(writer, reply->group, &reply->session);
		break;
	case DP_REPLY_CHUNK:
		put_chunk_reply(writer, reply);
		break;
	case DP_REPLY_TAIL:
		wire_put_tail_reply(writer, reply->group, &reply->tail);
		break;
	case DP_REPLY_RECORDS:
		wire_put_records(writer, reply->group, &reply->records);
		break;
	case DP_REPLY_DESCRIPTION:
		dp_status_put_description(core, writer, &reply->describe, &reply->to);
		break;
	case DP_REPLY_DELETED:
		wire_put_deleted(writer, reply->group);
		break;
	case DP_REPLY_CLOSED:
		wire_put_closed(writer, reply->group);
		break;
	case DP_REPLY_STATUS:
		dp_status_put(core, writer, &reply->status);
		break;
	case DP_REPLY_MEMBERS:
		wire_put_members_reply(writer, reply->group, &reply->members);
		break;
	case DP_REPLY_NEWS:
		wire_put_news(writer, &reply->news);
		break;
	case DP_REPLY_CURSOR:
		dp_cursors_put(core, writer, reply);
		break;
	case DP_REPLY_ASSIGNMENT:
		wire_put_assignment(writer, reply->group, &reply->assignment);
		break;
	case DP_REPLY_STEP:
		dp_steps_put(core, writer, reply);
		break;
	case DP_REPLY_CHECK_IN:
		dp_mailboxes_put(core, writer, reply);
		break;
	case DP_REPLY_UNDECIDED:
		dp_undecided_put(core, writer, &reply->undecided);
		break;
	}
}

static bool flush_one(struct dp_core *core)
{
	const struct dp_reply *reply = &core->clients.replies[core->clients.reply_head];
	struct qr_writer writer;
	struct dp_tx *tx = dp_send_begin_client(core, &reply->to, &writer);

	if (tx == NULL)
		return false;
	put(core, &writer, reply);
	core->clients.reply_head = (core->clients.reply_head + 1) % DP_REPLIES_MAX;
	core->clients.reply_count--;
	dp_send_finish(core, tx, &writer);
	return true;
}

/** Acknowledge committed chunks, many of a session in one datagram. False: no buffer is left. */
static bool flush_acks(struct dp_core *core, struct dp_group *group)
{
	struct wire_chunk_reply reply;
	struct dp_address to;

	while (dp_sessions_has_reply(group->sessions)) {
		struct qr_writer writer;
		struct dp_tx *tx = dp_send_begin(core, &writer);

		if (tx == NULL)
			return false;
		if (!dp_sessions_next_reply(group->sessions, DP_ANSWERS_PER_REPLY, &reply, &to))
			break;
		wire_put_chunk_reply(&writer, group->config.group, &reply);
		tx->to = to;
		dp_send_finish(core, tx, &writer);
		qr_histogram_record(&core->stats.stages[WIRE_STAGE_ACK],
				    core->now_ns - group->committed_ns);
		DP_PROBE_ACK(group->config.group, reply.answer_count,
			     core->now_ns - group->committed_ns);
	}
	return true;
}

/*
 * The reply is a bare header with the request's incarnation and counter, so it cannot amplify
 * traffic. Nothing answers a bare header, so a forged address cannot start a loop between nodes.
 */
void dp_reply_foreign(struct dp_core *core, struct qr_span datagram, struct dp_address from)
{
	struct dp_refusal *refusal = &core->clients.refusal;
	struct wire_header request;

	if ((core->config.client_ports >> from.port & 1) == 0 || refusal->due ||
	    core->now_ns < refusal->next_ns || !wire_may_be_question(datagram, &request))
		return;
	*refusal = (struct dp_refusal){
		.due = true,
		.to = from,
		.incarnation = request.incarnation,
		.counter = request.counter,
		.next_ns = core->now_ns + REFUSAL_PAUSE_NS,
	};
}

static void flush_refusal(struct dp_core *core)
{
	const struct wire_header header = {
		.source = WIRE_FROM_CLIENT,
		.from = core->config.node,
		.cluster = core->config.cluster,
		.incarnation = core->clients.refusal.incarnation,
		.counter = core->clients.refusal.counter,
	};
	struct qr_writer writer;
	struct dp_tx *tx = dp_send_begin(core, &writer);

	if (tx == NULL)
		return;
	tx->to = core->clients.refusal.to;
	dp_send_raw(core, tx, wire_finish(&writer, &header));
	core->clients.refusal.due = false;
}

void dp_reply_flush(struct dp_core *core)
{
	if (core->clients.refusal.due)
		flush_refusal(core);
	DP_FOR_MARKED(core, g, DP_MARK_TOUCHED)
	{
		if (dp_group_is_leader(&core->groups[g]) && !flush_acks(core, &core->groups[g]))
			return;
	}
	while (core->clients.reply_count != 0 && flush_one(core))
		continue;
	dp_mailboxes_flush(core);
}

#include "tests/fuzz/node_peer.h"

void peer_send(struct rig *rig, qr_node from, qr_group group, const struct qr_message *message)
{
	struct qr_message sent = *message;
	uint8_t datagram[WIRE_DATAGRAM_MIN];
	struct qr_writer writer = qr_writer_over(datagram, sizeof(datagram));

	dp_level_announce(&sent);
	wire_begin(&writer);
	wire_put_raft(&writer, group, &sent);
	rig_send(rig, from, &writer);
}

void peer_tell_time(struct rig *rig, qr_node from, uint64_t time_ns)
{
	const struct wire_clock clock = {.time_ns = time_ns};
	uint8_t datagram[WIRE_DATAGRAM_MIN];
	struct qr_writer writer = qr_writer_over(datagram, sizeof(datagram));

	wire_begin(&writer);
	wire_put_clock(&writer, &clock);
	rig_send(rig, from, &writer);
}

void peer_watch(struct rig *rig, qr_node from, const struct wire_watch *watch)
{
	uint8_t datagram[WIRE_DATAGRAM_MIN];
	struct qr_writer writer = qr_writer_over(datagram, sizeof(datagram));

	wire_begin(&writer);
	wire_put_watch(&writer, watch);
	rig_send(rig, from, &writer);
}

void peer_reply(struct rig *rig, uint32_t age, bool reject, qr_index index)
{
	uint32_t kept = rig->sent_count < RIG_SENT_MAX ? rig->sent_count : RIG_SENT_MAX;
	const struct rig_sent *sent;
	const struct qr_message *asked;
	struct qr_message reply;

	if (age >= kept)
		return;
	sent = &rig->sent[(rig->sent_count - 1 - age) % RIG_SENT_MAX];
	asked = &sent->message;
	reply = (struct qr_message){
		.kind = asked->kind + 1,
		.term = asked->term,
		.reject = reject,
		.index = reject ? asked->index : index,
		.hint_index = index,
		.hint_term = asked->log_term,
		.round = asked->round,
		.rests = asked->rests,
	};
	if (asked->kind == QR_MESSAGE_HEARTBEAT) /* its log_term is the announcement of level.c */
		reply.hint_term = 0;
	if (asked->kind == QR_MESSAGE_PREPARE || asked->kind == QR_MESSAGE_PROMISE) {
		reply.log_term = asked->log_term; /* of the PROMISE, or of the ADOPT */
		peer_send(rig, asked->to, sent->group, &reply);
	}
	if (asked->kind == QR_MESSAGE_PRE_VOTE || asked->kind == QR_MESSAGE_VOTE ||
	    asked->kind == QR_MESSAGE_APPEND || asked->kind == QR_MESSAGE_HEARTBEAT)
		peer_send(rig, asked->to, sent->group, &reply);
}

void peer_agree(struct rig *rig)
{
	for (unsigned round = 0; round < 12; round++) {
		rig->now_ns += RIG_TIMEOUT_NS / 4;
		rig->core->cluster.clock.asks_until_ns = 0; /* only peer_tell_time sends a clock */
		rig_drain(rig);
		for (uint32_t age = 0; age < 2 * RIG_GROUPS; age++) {
			const struct rig_sent *sent =
				&rig->sent[(rig->sent_count - 1 - age) % RIG_SENT_MAX];

			if (rig->sent_count > age) {
				peer_reply(
					rig, age, false,
					rig_group(rig, (uint8_t)(sent->group - 1))->status->last);
			}
		}
		rig_drain(rig);
	}
}

static bool leads(struct rig *rig)
{
	bool all = true;

	for (uint8_t g = 0; g < RIG_GROUPS; g++)
		all = all && rig_group(rig, g)->status->role == QR_ROLE_LEADER;
	return all;
}

void peer_follow(struct rig *rig)
{
	for (unsigned round = 0; round < 4 && !leads(rig); round++) {
		rig->now_ns += 3 * (qr_ns)RIG_TIMEOUT_NS;
		rig_drain(rig);
		peer_agree(rig);
	}
	QR_ASSERT(leads(rig));
}

void peer_begin_adoption(struct rig *rig, uint8_t which, bool adopts)
{
	const struct dp_group *group = rig_group(rig, which);
	const struct qr_replica_status *status = group->status;
	struct qr_message message = {
		.kind = adopts ? QR_MESSAGE_PRE_VOTE_REPLY : QR_MESSAGE_PREPARE,
		.term = status->term + 1,
		.index = status->last + (adopts ? 3 : 0),
		.log_term = dp_partition_term(group->partition, status->last),
	};

	peer_send(rig, 1, group->config.group, &message);
	rig_drain(rig);
	message.kind = adopts ? QR_MESSAGE_PROMISE : QR_MESSAGE_ADOPT;
	message.term = status->term;
	peer_send(rig, 1, group->config.group, &message);
	rig_drain(rig);
	QR_ASSERT(adopts ? status->source == 1 : status->supplies);
}

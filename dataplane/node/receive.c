/*
 * A core's input: datagrams from peers and clients, and disk completions. Each is checked and
 * passed to its group; decisions wait for dp_core_poll. Invalid input is dropped and counted.
 */
#include "consensus/wire/rows.h"
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/cluster/peers.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/leader/leader.h"
#include "dataplane/node/probe.h"
#include "dataplane/node/repair/repairs.h"
#include "dataplane/node/replication/replication.h"

#define CROWDED_OPS 32u

/**
 * A recovering group that lacks an entry still sends and serves fetches. A group without hard state
 * listens to consensus messages, to find the leader.
 */
static bool accepts_message(const struct dp_group *group, enum wire_type type)
{
	return group->phase == DP_PHASE_RUNNING ||
	       (group->phase == DP_PHASE_LOST && type == WIRE_RAFT) ||
	       (group->awaits_repair && (type == WIRE_FETCH || type == WIRE_FETCHED));
}

static void receive_fetch(struct dp_core *core, struct dp_group *group, const struct dp_peer *peer,
			  const struct wire_fetch *fetch)
{
	struct qr_event event = {
		.kind = QR_EVENT_COMMITTED,
		.position = {.index = fetch->committed_index, .term = fetch->committed_term},
	};

	if (group->phase == DP_PHASE_RUNNING) {
		dp_group_step(core, group, &event);
	} else {
		dp_group_note_committed(group, fetch->committed_index, fetch->committed_term);
	}
	dp_fetch_request(core, group, peer, fetch);
}

static enum qr_error receive_repair(struct dp_core *core, struct dp_group *group,
				    const struct dp_peer *peer, const struct wire_message *message)
{
	struct wire_fetched fetched;
	struct wire_fetch fetch;
	enum qr_error error;

	if (message->type == WIRE_FETCH) {
		error = wire_get_fetch(message, &fetch);
		if (error == QR_OK)
			receive_fetch(core, group, peer, &fetch);
	} else {
		error = wire_get_fetched(message, &fetched);
		if (error == QR_OK && fetched.block == WIRE_FETCH_SNAPSHOT) {
			dp_install_fetched(core, group, peer, &fetched);
		} else if (error == QR_OK) {
			dp_repair_fetched(core, group, peer, &fetched);
		}
	}
	return error;
}

static enum qr_error receive_consensus(struct dp_core *core, struct dp_group *group,
				       struct dp_peer *peer, const struct wire_message *message)
{
	struct qr_message received;
	struct qr_event event = {.kind = QR_EVENT_MESSAGE, .message = &received};
	enum qr_error error = wire_get_raft(message, &received);
	uint64_t level;

	if (error != QR_OK)
		return error;
	received.from = peer->config.node;
	received.to = core->config.node;
	level = dp_level_hear(core, peer, &received);
	if (peer->is_outdated)
		return QR_VERSION;
	dp_revision_hear(core, group, peer, &received, level);
	if (group->phase == DP_PHASE_LOST) {
		dp_forget_heard(core, group, &received);
		return QR_OK;
	}
	dp_room_heard(core, group, peer, &received);
	dp_pace_expedite(core, group);
	dp_rest_hear(core, group, &received);
	dp_group_step(core, group, &event);
	if (qr_message_suspects_leader(&received))
		dp_gone_suspect(core, group);
	if (received.kind == QR_MESSAGE_APPEND)
		dp_ack_probed(group, peer->config.node);
	return QR_OK;
}

static void receive_from_peer(struct dp_core *core, struct dp_peer *peer,
			      const struct wire_message *message)
{
	struct dp_group *group = dp_core_find_group(core, message->group);
	bool is_host = group != NULL && qr_nodes_has(group->config.replicas, peer->config.node);
	enum qr_error error = QR_MALFORMED;

	if (message->type == WIRE_PROBE) {
		dp_paths_take_probe(core, peer, message);
		return;
	}
	if (!is_host && dp_founding_answer(core, peer, message))
		return;
	if (group == NULL || !accepts_message(group, message->type)) {
		dp_core_drop(core, WIRE_DROP_UNKNOWN_GROUP);
		return;
	}
	/* Accept non-members: a leader may have added this replica, or have removed itself. */
	if (!is_host && !dp_founding_is_answer(group, message)) {
		dp_core_drop(core, WIRE_DROP_NOT_PEER);
		return;
	}
	if (message->type == WIRE_RAFT) {
		error = receive_consensus(core, group, peer, message);
	} else if (peer->is_outdated) {
		error = QR_VERSION;
	} else if (message->type == WIRE_FETCH || message->type == WIRE_FETCHED) {
		error = receive_repair(core, group, peer, message);
	} else if (message->type == WIRE_FRAGMENT) {
		struct wire_fragment fragment;

		error = wire_get_fragment(message, &fragment);
		if (error == QR_OK && !group->leader.resigns)
			dp_follow_fragment(core, group, peer, &fragment);
	} else if (message->type == WIRE_ACK) {
		struct wire_ack ack;

		error = wire_get_ack(message, &ack);
		if (error == QR_OK)
			dp_replicate_ack(core, group, peer, &ack);
	}
	if (error != QR_OK)
		dp_core_drop(core, error == QR_VERSION ? WIRE_DROP_VERSION : WIRE_DROP_MALFORMED);
}

static void receive_tail(struct dp_core *core, struct dp_group *group,
			 const struct dp_client_request *request, struct dp_address from)
{
	struct dp_tail tail = {.group = group,
			       .to = from,
			       .search = request->search,
			       .campaign = request->campaign};

	tail.step.request = request->tail.request;
	tail.search.undecided = (request->tail.request & WIRE_REQUEST_UNCOMMITTED) != 0;
	if (tail.campaign.op != WIRE_CAMPAIGN_NONE) {
		dp_election_request(core, &tail);
	} else {
		dp_tail_confirm(core, &tail);
	}
}

static void serve_group_request(struct dp_core *core, struct dp_group *group,
				const struct dp_client_request *request, struct dp_address from)
{
	/* A consumer reads all partitions, even the quiet ones, and an idle machine checks in. */
	if (request->type != WIRE_READ && request->type != WIRE_CHECK_IN)
		dp_pace_expedite(core, group);
	if (request->type == WIRE_CHUNK || request->type == WIRE_SESSION_OPEN)
		dp_gone_suspect(core, group);
	if (request->type == WIRE_CHUNK) {
		dp_intake_chunk(core, group, &request->chunk, from);
	} else if (request->type == WIRE_SESSION_OPEN) {
		dp_producers_open(core, group, &request->open, from);
	} else if (request->type == WIRE_READ) {
		dp_read_request(core, group, &request->read, from);
	} else if (request->type == WIRE_TAIL) {
		receive_tail(core, group, request, from);
	} else if (request->type == WIRE_MEMBERS) {
		dp_membership_request(core, group, &request->members, from);
	} else if (request->type == WIRE_CURSOR) {
		dp_cursors_request(core, group, &request->cursor, from);
	} else if (request->type == WIRE_HEARTBEAT) {
		dp_coordinator_heartbeat(core, group, &request->heartbeat, from);
	} else if (request->type == WIRE_CHECK_IN) {
		dp_mailboxes_check_in(core, group, &request->check_in, from);
	} else if (request->type == WIRE_LETTER) {
		dp_mailboxes_forward(core, group, &request->letter, from);
	} else {
		QR_ASSERT(request->type == WIRE_STEP);
		dp_steps_request(core, group, request->step, from);
	}
}

/** Queue the answer to a request that concerns the node, not a log. */
static void serve_node_request(struct dp_core *core, const struct dp_client_request *request,
			       struct dp_address from)
{
	struct dp_reply *reply = dp_reply_post(core, DP_REPLY_UNDECIDED, 0, from);

	if (reply == NULL)
		return;
	if (request->type == WIRE_DESCRIBE) {
		reply->kind = DP_REPLY_DESCRIPTION;
		reply->describe = request->describe;
	} else if (request->type == WIRE_STATUS) {
		reply->kind = DP_REPLY_STATUS;
		reply->status = request->status;
	} else {
		reply->undecided = request->undecided;
	}
}

/** Refuse a request for a group that is closed, or not here (NULL). */
static void decline_absent(struct dp_core *core, const struct dp_group *closed,
			   const struct dp_client_request *request, struct dp_address from)
{
	dp_reply_decline(core, request, QR_UNKNOWN_GROUP, from);
	if (closed == NULL && !dp_core_is_deleted(core, request->group))
		return;
	if (request->type == WIRE_STEP && request->step.op == WIRE_STEP_PROBE) {
		/* Only a committed close entry proves that the partition had no part. */
		if (closed == NULL && !dp_core_saw_close(core, request->group))
			return;
		(void)dp_reply_post(core, DP_REPLY_CLOSED, request->group, from);
	}
	(void)dp_reply_post(core, DP_REPLY_DELETED, request->group, from);
}

/** The type of request whose rights this one needs. */
static enum wire_type judged_type(const struct dp_client_request *request)
{
	if (request->type == WIRE_SESSION_OPEN && request->open.fence.fencing != WIRE_FENCING_NONE)
		return (enum wire_type)WIRE_FENCE; /* which an ACL does not allow */
	if (request->type == WIRE_TAIL && request->search.is_present)
		return WIRE_READ; /* the reply reveals timestamps of records */
	if (request->type == WIRE_TAIL && request->campaign.op > WIRE_CAMPAIGN_OBSERVE)
		return (enum wire_type)WIRE_FENCE;
	if (request->type == WIRE_READ && request->read.attributes && request->read.max_bytes == 0)
		return WIRE_TAIL; /* the reply has one append time, and no records */
	return request->type;
}

static void receive_group_request(struct dp_core *core, const struct dp_client_request *request,
				  struct dp_address from)
{
	struct dp_group *group = dp_core_find_group(core, request->group);
	const enum wire_type type = judged_type(request);

	if (!dp_history_may_serve(core))
		return; /* The client repeats its request, here or at another node. */
	if (group == NULL) {
		dp_core_drop(core, WIRE_DROP_UNKNOWN_GROUP);
		decline_absent(core, NULL, request, from);
	} else if (!dp_callers_permit(
			   core, &from,
			   type == request->type
				   ? request
				   : &(struct dp_client_request){.type = type,
								 .group = request->group},
			   group->config.name)) {
		dp_reply_decline(core, request, QR_DENIED, from);
	} else if (request->is_outdated) {
		dp_reply_decline(core, request, QR_VERSION, from);
	} else if (dp_partition_is_closed(group->partition) && request->type != WIRE_MEMBERS) {
		decline_absent(core, group, request, from);
	} else {
		serve_group_request(core, group, request, from);
	}
}

/** `rest` is the part of the datagram after `message`. Errors: QR_MALFORMED. */
static enum qr_error receive_from_client(struct dp_core *core, const struct wire_message *message,
					 struct qr_reader *rest, struct dp_address from)
{
	struct dp_client_request request;

	if (dp_request_decode(message, rest, &request) != QR_OK ||
	    (request.type == WIRE_STATUS && dp_level_confirm(core, rest, &from) != QR_OK))
		return QR_MALFORMED;
	if (request.type == WIRE_WAIT)
		return dp_wait_request(core, message, from);
	if (request.type == WIRE_PING) {
		dp_receipts_note(core, request.serial, true, from);
	} else if (request.type != WIRE_DESCRIBE && request.type != WIRE_STATUS &&
		   request.type != WIRE_UNDECIDED && request.type != WIRE_PATH) {
		receive_group_request(core, &request, from);
	} else if (dp_callers_permit(core, &from, &request, NULL)) {
		if (request.type == WIRE_PATH)
			return dp_paths_request(core, message, from);
		serve_node_request(core, &request, from);
	}
	return QR_OK;
}

/** Replicas compare their logs. Such a datagram holds nothing else. */
static void receive_digests(struct dp_core *core, const struct dp_peer *peer,
			    struct qr_reader *messages)
{
	struct wire_digest digest;
	qr_group group;

	while (wire_next_digest(messages, &group, &digest) == QR_OK)
		dp_digest_receive(core, peer, group, &digest);
}

static void receive_datagram(struct dp_core *core, struct qr_span datagram, struct dp_address from,
			     qr_ns now_ns)
{
	struct wire_message message;
	struct qr_reader messages;
	struct wire_rows rows;
	struct dp_peer *peer;
	enum qr_error error;

	core->now_ns = now_ns;
	core->stats.rx_datagrams++;
	core->stats.rx_bytes += datagram.size_bytes;
	if (!dp_admit(core, datagram, &from, &peer, &messages))
		return;
	if (peer != NULL) {
		receive_digests(core, peer, &messages);
		if (dp_clock_receive(core, peer, &messages) ||
		    dp_rest_receive(core, peer, &messages) ||
		    dp_layout_receive(core, peer, &messages) ||
		    dp_level_receive(core, peer, &messages))
			return;
	}
	qr_histogram_record(&core->stats.stages[WIRE_STAGE_RX], now_ns - core->polled_ns);
	DP_PROBE_RX(datagram.size_bytes, now_ns - core->polled_ns);
	rows.reader = (struct qr_reader){0};
	while ((error = wire_next_unpacked(&messages, &rows, &message)) == QR_OK) {
		bool between_peers = message.type < WIRE_DESCRIBE;

		if (between_peers != (peer != NULL)) {
			dp_core_drop(core, WIRE_DROP_NOT_PEER);
		} else if (peer != NULL) {
			receive_from_peer(core, peer, &message);
		} else if (receive_from_client(core, &message, &messages, from) != QR_OK) {
			dp_core_drop(core, WIRE_DROP_MALFORMED);
		}
	}
	if (error != QR_AGAIN)
		dp_core_drop(core, WIRE_DROP_MALFORMED);
}

void dp_core_receive(struct dp_core *core, struct qr_span datagram, struct dp_address from,
		     qr_ns now_ns)
{
	enum qr_error error = wire_is_cell(datagram)
				      ? wire_joins_add(core->edge.joins, datagram, &datagram)
				      : QR_OK;

	if (error == QR_OK) {
		receive_datagram(core, datagram, from, now_ns);
	} else if (error != QR_AGAIN) {
		dp_core_drop(core, WIRE_DROP_MALFORMED);
	}
}

void dp_core_complete(struct dp_core *core, const struct store_completion *completion, qr_ns now_ns)
{
	struct dp_group *group = dp_hosted_find(core, completion->group);
	struct dp_cold_reader *reader;

	core->now_ns = now_ns;
	QR_ASSERT(group != NULL && group->inflight != 0 && core->shared.inflight != 0);
	group->inflight--;
	dp_group_mark(group, DP_MARK_DISK);
	core->shared.inflight--;
	core->shared.answered_ns = now_ns;
	dp_bulk_note_write(core, completion);
	if (core->shared.inflight >= CROWDED_OPS)
		core->shared.crowded_until_ns = now_ns + 4 * core->config.election_timeout_ns;
	if (completion->kind == STORE_OP_READ && dp_reader_of_tag(core, completion->tag, &reader)) {
		store_reader_complete(reader->reader, completion);
		dp_group_touch(group);
		return;
	}
	if (!dp_group_is_here(group))
		return; /* the group is closing, and needs no result */
	core->reports.dropped_segments -= store_log_counters(group->log).dropped;
	store_log_complete(group->log, completion, now_ns);
	core->reports.dropped_segments += store_log_counters(group->log).dropped;
	dp_group_touch(group);
}

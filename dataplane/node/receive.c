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

	if (error != QR_OK)
		return error;
	received.from = peer->config.node;
	received.to = core->config.node;
	dp_level_hear(peer, &received);
	if (peer->is_outdated)
		return QR_VERSION;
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
	enum qr_error error = QR_MALFORMED;

	if (message->type == WIRE_PROBE) {
		dp_paths_take_probe(core, peer->config.node, message);
		return;
	}
	if (group == NULL || !accepts_message(group, message->type)) {
		dp_core_drop(core, WIRE_DROP_UNKNOWN_GROUP);
		return;
	}
	/* Accept non-members: a leader may have added this replica, or have removed itself. */
	if (!qr_nodes_has(group->config.replicas, peer->config.node)) {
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

/** What may follow a request in its datagram, and completes it. */
struct trailer {
	unsigned copies;    /* of a READ */
	uint64_t memory_id; /* of a BORROW */
	struct wire_fence fence;
	struct wire_search search;
	struct wire_campaign campaign;
};

static enum qr_error receive_read(struct dp_core *core, struct dp_group *group,
				  const struct wire_message *message, const struct trailer *trailer,
				  struct dp_address from)
{
	struct wire_read read;
	enum qr_error error = wire_get_read(message, &read);

	if (error != QR_OK)
		return error;
	read.attributes = trailer->copies >= WIRE_READ_COPIES_TIME;
	read.undecided = trailer->copies >= WIRE_READ_COPIES_UNDECIDED;
	read.memory_id = trailer->memory_id;
	/* Only an outdated client asks for records like this, and it cannot decode all of them. */
	if (read.attributes && read.max_bytes != 0 && trailer->copies < WIRE_READ_COPIES_ATTRIBUTES)
		return dp_reply_decline(core, message, QR_VERSION, from);
	dp_read_request(core, group, &read, from);
	return QR_OK;
}

static enum qr_error receive_tail(struct dp_core *core, struct dp_group *group,
				  const struct wire_message *message, const struct trailer *trailer,
				  struct dp_address from)
{
	struct dp_tail request = {.group = group,
				  .to = from,
				  .search = trailer->search,
				  .campaign = trailer->campaign};
	struct wire_tail tail;
	enum qr_error error = wire_get_tail(message, &tail);

	if (error != QR_OK)
		return error;
	request.step.request = tail.request;
	request.search.undecided = (tail.request & WIRE_REQUEST_UNCOMMITTED) != 0;
	if (request.campaign.op != WIRE_CAMPAIGN_NONE) {
		dp_election_request(core, &request);
	} else {
		dp_tail_confirm(core, &request);
	}
	return QR_OK;
}

static enum qr_error receive_group_request(struct dp_core *core, struct dp_group *group,
					   const struct wire_message *message,
					   const struct trailer *trailer, struct dp_address from)
{
	enum qr_error error = QR_MALFORMED;

	if (message->type != WIRE_READ) /* a consumer reads all partitions, even the quiet ones */
		dp_pace_expedite(core, group);
	if (message->type == WIRE_CHUNK || message->type == WIRE_SESSION_OPEN)
		dp_gone_suspect(core, group);
	if (message->type == WIRE_CHUNK) {
		struct wire_chunk chunk;

		error = wire_get_chunk(message, &chunk);
		if (error == QR_OK)
			dp_intake_chunk(core, group, &chunk, from);
	} else if (message->type == WIRE_SESSION_OPEN) {
		struct wire_session_open open;

		error = wire_get_session_open(message, &open);
		open.fence = trailer->fence;
		if (error == QR_OK)
			dp_producers_open(core, group, &open, from);
	} else if (message->type == WIRE_READ) {
		error = receive_read(core, group, message, trailer, from);
	} else if (message->type == WIRE_TAIL) {
		error = receive_tail(core, group, message, trailer, from);
	} else if (message->type == WIRE_MEMBERS) {
		struct wire_members members;

		error = wire_get_members(message, &members);
		if (error == QR_OK)
			dp_membership_request(core, group, &members, from);
	} else if (message->type == WIRE_CURSOR) {
		struct wire_cursor cursor;

		error = wire_get_cursor(message, &cursor);
		if (error == QR_OK)
			dp_cursors_request(core, group, &cursor, from);
	} else if (message->type == WIRE_HEARTBEAT) {
		struct wire_heartbeat heartbeat;

		error = wire_get_heartbeat(message, &heartbeat);
		if (error == QR_OK)
			dp_coordinator_heartbeat(core, group, &heartbeat, from);
	} else if (message->type == WIRE_STEP) {
		struct wire_step step;

		error = wire_get_step(message, &step);
		if (error == QR_OK)
			dp_steps_request(core, group, step, from);
	}
	return error;
}

/** Requests that concern the node, not a log. */
static enum qr_error receive_node_request(struct dp_core *core, const struct wire_message *message,
					  struct dp_address from)
{
	struct dp_reply *reply;
	enum qr_error error = QR_MALFORMED;

	if (message->type == WIRE_DESCRIBE) {
		struct wire_describe describe;

		error = wire_get_describe(message, &describe);
		reply = error == QR_OK ? dp_reply_post(core, DP_REPLY_DESCRIPTION, 0, from) : NULL;
		if (reply != NULL)
			reply->describe = describe;
	} else if (message->type == WIRE_STATUS) {
		struct wire_status status;

		error = wire_get_status(message, &status);
		reply = error == QR_OK ? dp_reply_post(core, DP_REPLY_STATUS, 0, from) : NULL;
		if (reply != NULL)
			reply->status = status;
	} else if (message->type == WIRE_PATH) {
		error = dp_paths_request(core, message, from);
	} else if (message->type == WIRE_UNDECIDED) {
		struct wire_undecided undecided;

		error = wire_get_undecided(message, &undecided);
		reply = error == QR_OK ? dp_reply_post(core, DP_REPLY_UNDECIDED, 0, from) : NULL;
		if (reply != NULL)
			reply->undecided = undecided;
	}
	return error;
}

static bool is_probe(const struct wire_message *message)
{
	struct wire_step step;

	return message->type == WIRE_STEP && wire_get_step(message, &step) == QR_OK &&
	       step.op == WIRE_STEP_PROBE;
}

/** Refuse a request for a group that is closed, or not here (NULL). */
static enum qr_error decline_absent(struct dp_core *core, const struct dp_group *closed,
				    const struct wire_message *message, struct dp_address from)
{
	enum qr_error error = dp_reply_decline(core, message, QR_UNKNOWN_GROUP, from);

	if (closed == NULL && !dp_core_is_deleted(core, message->group))
		return error;
	if (is_probe(message)) {
		/* Only a committed close entry proves that the partition had no part. */
		if (closed == NULL && !dp_core_saw_close(core, message->group))
			return error;
		(void)dp_reply_post(core, DP_REPLY_CLOSED, message->group, from);
	}
	(void)dp_reply_post(core, DP_REPLY_DELETED, message->group, from);
	return error;
}

/** A READ of one append time returns no records, so it needs only the rights of a TAIL. */
static bool is_permitted(struct dp_core *core, const struct dp_group *group,
			 const struct wire_message *message, const struct trailer *trailer,
			 const struct dp_address *from)
{
	const struct wire_message tail = {.type = WIRE_TAIL, .group = message->group};
	const struct wire_message reading = {.type = WIRE_READ, .group = message->group};
	const struct wire_message fence = {.type = WIRE_FENCE, .group = message->group};
	struct wire_read read;

	if (trailer->fence.fencing != WIRE_FENCING_NONE || /* which an ACL does not allow */
	    trailer->campaign.op > WIRE_CAMPAIGN_OBSERVE)
		message = &fence;
	if (trailer->copies >= WIRE_READ_COPIES_TIME && wire_get_read(message, &read) == QR_OK &&
	    read.max_bytes == 0)
		message = &tail;
	if (trailer->search.is_present) /* the reply reveals timestamps of records */
		message = &reading;
	return dp_callers_permit(core, from, message, group->config.name);
}

/** `rest` is the part of the datagram after `message`. */
static void receive_from_client(struct dp_core *core, const struct wire_message *message,
				struct qr_reader *rest, struct dp_address from)
{
	struct trailer trailer = {
		.copies = message->type == WIRE_READ ? wire_next_read_copies(rest, message) : 0};
	bool is_for_node = message->type == WIRE_DESCRIBE || message->type == WIRE_STATUS ||
			   message->type == WIRE_UNDECIDED || message->type == WIRE_PATH;
	struct dp_group *group = is_for_node ? NULL : dp_core_find_group(core, message->group);
	enum qr_error error = QR_OK;

	if ((message->type == WIRE_SESSION_OPEN &&
	     wire_next_fence(rest, &trailer.fence) != QR_OK) ||
	    (trailer.copies >= WIRE_READ_COPIES_ATTRIBUTES &&
	     wire_next_borrow(rest, &trailer.memory_id) != QR_OK) ||
	    (message->type == WIRE_STATUS && dp_level_confirm(core, rest, &from) != QR_OK) ||
	    (message->type == WIRE_TAIL &&
	     (wire_next_search(rest, &trailer.search) != QR_OK ||
	      wire_next_campaign(rest, &trailer.campaign) != QR_OK))) {
		error = QR_MALFORMED;
	} else if (message->type == WIRE_WAIT) {
		error = dp_wait_request(core, message, from);
	} else if (message->type == WIRE_PING) {
		uint16_t serial;

		error = wire_get_ping(message, &serial);
		if (error == QR_OK)
			dp_receipts_note(core, serial, true, from);
	} else if (is_for_node) {
		if (dp_callers_permit(core, &from, message, NULL))
			error = receive_node_request(core, message, from);
	} else if (group == NULL) {
		dp_core_drop(core, WIRE_DROP_UNKNOWN_GROUP);
		error = decline_absent(core, NULL, message, from);
	} else if (!is_permitted(core, group, message, &trailer, &from)) {
		error = dp_reply_decline(core, message, QR_DENIED, from);
	} else if (dp_partition_is_closed(group->partition) && message->type != WIRE_MEMBERS) {
		error = decline_absent(core, group, message, from);
	} else {
		error = receive_group_request(core, group, message, &trailer, from);
	}
	if (error != QR_OK)
		dp_core_drop(core, WIRE_DROP_MALFORMED);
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

void dp_core_receive(struct dp_core *core, struct qr_span datagram, struct dp_address from,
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
		} else {
			receive_from_client(core, &message, &messages, from);
		}
	}
	if (error != QR_AGAIN)
		dp_core_drop(core, WIRE_DROP_MALFORMED);
}

void dp_core_complete(struct dp_core *core, const struct store_completion *completion, qr_ns now_ns)
{
	struct dp_group *group = dp_hosted_find(core, completion->group);
	struct dp_cold_reader *reader;

	core->now_ns = now_ns;
	QR_ASSERT(group != NULL && group->inflight != 0 && core->inflight != 0);
	group->inflight--;
	dp_group_mark(group, DP_MARK_DISK);
	core->inflight--;
	core->answered_ns = now_ns;
	if (core->inflight >= CROWDED_OPS)
		core->crowded_until_ns = now_ns + 4 * core->config.election_timeout_ns;
	if (completion->kind == STORE_OP_READ && dp_reader_of_tag(core, completion->tag, &reader)) {
		store_reader_complete(reader->reader, completion);
		dp_group_touch(group);
		return;
	}
	if (!dp_group_is_here(group))
		return; /* the group is closing, and needs no result */
	core->dropped_segments -= store_log_counters(group->log).dropped;
	store_log_complete(group->log, completion, now_ns);
	core->dropped_segments += store_log_counters(group->log).dropped;
	dp_group_touch(group);
}

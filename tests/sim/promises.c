/*
 * What a node promises to others, and whether its media and the committed log bear it out: terms,
 * votes and acknowledgements to its peers, answers to clients. Every datagram is looked at before
 * it leaves, every write once it is there.
 */
#include "consensus/wire/rows.h"
#include "dataplane/client/protocol/machine.h"
#include "dataplane/node/state.h"
#include "storage/engine/internal.h"
#include "tests/sim/oracle.h"
#include "tests/sim/world.h"

/** What the device promised of a slot. */
static enum qr_error promised_slot(struct sim_world *world, qr_node node, struct sim_place place,
				   struct store_slot *ret_slot)
{
	return store_slot_decode(sim_media_promised(&world->nodes[node].disk.media, place),
				 ret_slot);
}

struct qr_hard_state sim_promised_state(struct sim_world *world, qr_node node, qr_group group)
{
	struct store_slot chosen = {0};

	for (uint32_t s = 0; s < STORE_SLOTS; s++) {
		struct store_slot slot;

		if (promised_slot(world, node, (struct sim_place){group, SIM_SLOTS_SEGMENT, s},
				  &slot) == QR_OK &&
		    slot.serial > chosen.serial)
			chosen = slot;
	}
	return chosen.state;
}

void sim_oracle_slot(struct sim_world *world, qr_node node, qr_group group, uint32_t number)
{
	struct sim_place place = {group, SIM_SLOTS_SEGMENT, number};
	struct store_slot slot;
	struct store_slot twin;

	if (promised_slot(world, node, place, &slot) != QR_OK)
		return;
	if (sim_media_is_zero(sim_media_at(&world->nodes[node].disk.media, place)))
		return; /* the device has lost the slot's first write, unknown to the node */
	place.block = STORE_SLOTS - 1 - number;
	if (promised_slot(world, node, place, &twin) != QR_OK || twin.serial < slot.serial) {
		sim_fail(world, 10, "node %u writes over the only copy of state %lu of group %u",
			 node, (unsigned long)slot.serial, group);
	}
}

static void check_state_is_stable(struct sim_world *world, qr_node node, qr_group group,
				  const struct qr_message *message)
{
	struct sim_seen *seen = &world->nodes[node].seen[group];
	bool vote =
		(message->kind == QR_MESSAGE_VOTE_REPLY || message->kind == QR_MESSAGE_PROMISE) &&
		!message->reject;
	qr_term term = message->term;
	struct qr_hard_state state;

	/* Asks about the term above its own, and so does the grant. */
	if (message->kind == QR_MESSAGE_PRE_VOTE || message->kind == QR_MESSAGE_PRE_VOTE_REPLY)
		return;
	if (vote)
		sim_rows_note_vote(world, group, message);
	if (!vote && term <= seen->stable_term)
		return;
	state = sim_promised_state(world, node, group);
	if (state.term < term) {
		sim_fail(world, 10, "node %u sends term %lu, its media say %lu", node,
			 (unsigned long)term, (unsigned long)state.term);
	}
	if (vote && state.term == term && (state.vote != message->to || state.amnesia)) {
		sim_fail(world, 10, "node %u grants its vote of term %lu to %u, its media say %u",
			 node, (unsigned long)term, message->to, state.vote);
	}
	seen->stable_term = state.term;
}

/** Entries up to `index` are promised: they must be there. */
static void check_log_is_stable(struct sim_world *world, qr_node node, qr_group group,
				qr_index index)
{
	struct sim_seen *seen = &world->nodes[node].seen[group];
	const struct store_log *log = sim_node_group(&world->nodes[node], group)->log;
	const struct store_index_entry *at = store_index_at(log, seen->checked);

	/* What was checked may have been replaced since; what is committed is not. */
	if (seen->checked != 0 && (at == NULL || at->digest != seen->checked_digest))
		seen->checked = 0;
	if (seen->checked == 0)
		seen->checked = sim_node_group(&world->nodes[node], group)->status->commit;
	if (index > log->last.index) {
		sim_fail(world, 8, "node %u acknowledges entry %lu, its log ends at %lu", node,
			 (unsigned long)index, (unsigned long)log->last.index);
	}
	for (; seen->checked < index; seen->checked++) {
		struct store_entry entry;
		struct sim_entry wanted = {0};

		at = store_index_at(log, seen->checked + 1);
		if (at == NULL || seen->checked < world->oracle.logs[group].start.before)
			continue;
		wanted.block = at->block;
		wanted.blocks = at->blocks;
		wanted.digest = at->digest;
		if (sim_entry_on_media(world, node, group, &wanted, &entry) == NULL) {
			sim_fail(world, 8,
				 "node %u acknowledges entry %lu of group %u, which is not on its "
				 "media",
				 node, (unsigned long)seen->checked + 1, group);
		}
	}
	at = store_index_at(log, seen->checked);
	seen->checked_digest = at == NULL ? 0 : at->digest;
}

/** The transport of a follower speaks of entries: they are its leader's, also before they count. */
static void check_ack(struct sim_world *world, qr_node node, qr_node to, qr_group group,
		      const struct wire_ack *ack)
{
	const struct dp_group *follower = sim_node_group(&world->nodes[node], group);
	const struct dp_group *leader = sim_node_group(&world->nodes[to], group);
	const struct store_index_entry *here;
	const struct store_index_entry *there;

	if (leader == NULL || leader->status->role != QR_ROLE_LEADER ||
	    leader->status->term != ack->term || follower->status->term != ack->term)
		return;
	here = store_index_at(follower->log, ack->received);
	there = store_index_at(leader->log, ack->received);
	if (ack->received > leader->status->last ||
	    (here != NULL && there != NULL && here->digest != there->digest)) {
		sim_fail(world, 3,
			 "node %u tells its leader %u that it has entry %lu of group %u, and has "
			 "another one",
			 node, to, (unsigned long)ack->received, group);
	}
}

static void check_raft(struct sim_world *world, qr_node node, qr_group group,
		       const struct qr_message *raft)
{
	check_state_is_stable(world, node, group, raft);
	if (raft->kind == QR_MESSAGE_RECALL_REPLY)
		return; /* its sender may have lost its slots, and not run the group */
	/* Written in this turn, before a newer leader was heard in it: it was so. */
	if (raft->term < sim_node_group(&world->nodes[node], group)->status->term)
		return;
	if ((raft->kind == QR_MESSAGE_APPEND_REPLY || raft->kind == QR_MESSAGE_HEARTBEAT_REPLY) &&
	    !raft->reject && raft->index != 0)
		check_log_is_stable(world, node, group, raft->index);
}

/** A deleted log says nothing, from the turn on in which its node hears of that. */
static void check_hosted(struct sim_world *world, qr_node node, qr_group group)
{
	if (!sim_groups_has(world->nodes[node].keeper.hosts, group)) {
		sim_fail(world, 23, "node %u speaks for group %u, which it does not host", node,
			 group);
	}
}

void sim_oracle_sent(struct sim_world *world, qr_node node, struct qr_span datagram)
{
	struct qr_reader messages = qr_reader_over(datagram.data + WIRE_HEADER_BYTES,
						   datagram.size_bytes - WIRE_HEADER_BYTES);
	qr_node to = datagram.data[SIM_HEADER_TO];
	struct wire_message message;
	struct wire_rows rows = {0};
	struct wire_digest digest;
	qr_group group;

	while (wire_next_digest(&messages, &group, &digest) == QR_OK)
		check_hosted(world, node, group);
	while (wire_next_unpacked(&messages, &rows, &message) == QR_OK) {
		struct qr_message raft;
		struct wire_ack ack;
		bool is_raft = message.type == WIRE_RAFT && wire_get_raft(&message, &raft) == QR_OK;

		/* Any node answers an empty founder from its roster. Term 0 promises nothing. */
		if (!is_raft || raft.kind != QR_MESSAGE_RECALL_REPLY || raft.term != 0)
			check_hosted(world, node, message.group);
		if (is_raft) {
			raft.to = to;
			check_raft(world, node, message.group, &raft);
		}
		if (message.type == WIRE_ACK && wire_get_ack(&message, &ack) == QR_OK)
			check_ack(world, node, to, message.group, &ack);
	}
}

/** Entries have reached the media: the state of their term was there before them. */
void sim_oracle_written(struct sim_world *world, qr_node node, qr_group group,
			struct qr_span written)
{
	struct sim_seen *seen = &world->nodes[node].seen[group];
	struct store_entry entry;

	for (size_t at = 0; at < written.size_bytes; at += (size_t)entry.blocks * QR_BLOCK_BYTES) {
		if (store_entry_decode(written.data + at, &entry) != QR_OK)
			return; /* zeros */
		if (entry.term <= seen->stable_term)
			continue;
		seen->stable_term = sim_promised_state(world, node, group).term;
		if (entry.term > seen->stable_term) {
			sim_fail(world, 10,
				 "node %u writes entry %lu of group %u in term %lu, its media say "
				 "term %lu",
				 node, (unsigned long)entry.index, group, (unsigned long)entry.term,
				 (unsigned long)seen->stable_term);
		}
	}
}

/* ---- what clients are told ---- */

static void check_session_reply(struct sim_world *world, qr_node node, qr_group group,
				const struct wire_session_reply *reply)
{
	if (reply->status == QR_OK &&
	    sim_find_session(&world->oracle.logs[group], reply->session) == NULL) {
		sim_fail(world, 14, "node %u opens session %lx of group %u, not committed", node,
			 (unsigned long)reply->session, group);
	}
}

static void check_chunk_reply(struct sim_world *world, qr_node node, qr_group group,
			      const struct wire_chunk_reply *reply)
{
	const struct sim_session *session =
		sim_find_session(&world->oracle.logs[group], reply->session);

	if (reply->status == QR_EXPIRED && session != NULL && !session->expired) {
		sim_fail(world, 14, "node %u says that session %lx of group %u expired", node,
			 (unsigned long)reply->session, group);
	}
	if (reply->answer_count != 0)
		check_hosted(world, node, group);
	if (reply->answer_count != 0 && (session == NULL || session->owner != reply->owner)) {
		sim_fail(world, 14, "node %u answers for session %lx of group %u to another client",
			 node, (unsigned long)reply->session, group);
	}
}

/**
 * A node names the agreed start, or an earlier one. The exception is a replica that was filled from
 * a later snapshot before the switch to format 3, because older snapshots lack the agreed start.
 */
static void check_start(struct sim_world *world, qr_node node, qr_group group, qr_offset start)
{
	const struct sim_log *log = &world->oracle.logs[group];
	const struct dp_group *running = sim_node_group(&world->nodes[node], group);

	if (start <= log->deleted_before)
		return;
	if (world->count.installs == 0 || running == NULL || start > log->unswitched_end ||
	    start > store_log_start(running->log).offset ||
	    store_log_origin(running->log).index != store_log_start(running->log).before) {
		sim_fail(world, 9,
			 "node %u says that group %u begins at record %lu, it does at %lu", node,
			 group, (unsigned long)start, (unsigned long)log->start.offset);
	}
}

/** Nor is anything in front of it given to anybody, also where it is still there. */
static void check_not_given_up(struct sim_world *world, qr_node node, qr_group group,
			       const struct wire_records *records)
{
	const struct dp_group *serving = sim_node_group(&world->nodes[node], group);

	check_hosted(world, node, group);
	if (serving != NULL &&
	    records->offset < (world->plan->local_blocks != 0
				       ? store_log_agreed_offset(serving->log)
				       : store_log_start(serving->log).offset) &&
	    !sim_plan_compacts(world->plan)) {
		sim_fail(world, 9, "node %u serves record %lu of group %u, and begins at %lu", node,
			 (unsigned long)records->offset, group,
			 (unsigned long)store_log_start(serving->log).offset);
	}
}

void sim_oracle_served(struct sim_world *world, qr_node node, struct qr_span datagram)
{
	struct qr_reader messages = qr_reader_over(datagram.data + WIRE_HEADER_BYTES,
						   datagram.size_bytes - WIRE_HEADER_BYTES);
	struct wire_message message;

	while (wire_next(&messages, &message) == QR_OK) {
		struct wire_records records;
		struct wire_session_reply opened;
		struct wire_chunk_reply reply;
		struct wire_tail_reply tail;

		if (message.type == WIRE_RECORDS && wire_get_records(&message, &records) == QR_OK &&
		    records.status == QR_OK && records.piece_total == 0) {
			sim_check_served(world, node, message.group, &records);
		}
		if (message.type == WIRE_RECORDS && wire_get_records(&message, &records) == QR_OK &&
		    records.status == QR_OK && records.count != 0)
			check_not_given_up(world, node, message.group, &records);
		if (message.type == WIRE_RECORDS && wire_get_records(&message, &records) == QR_OK &&
		    records.status == QR_OUT_OF_RANGE)
			check_start(world, node, message.group, records.offset);
		if (message.type == WIRE_TAIL_REPLY &&
		    wire_get_tail_reply(&message, &tail) == QR_OK)
			check_start(world, node, message.group, tail.start);
		if (message.type == WIRE_SESSION_REPLY &&
		    wire_get_session_reply(&message, &opened) == QR_OK)
			check_session_reply(world, node, message.group, &opened);
		if (message.type == WIRE_CHUNK_REPLY &&
		    wire_get_chunk_reply(&message, &reply) == QR_OK)
			check_chunk_reply(world, node, message.group, &reply);
	}
}

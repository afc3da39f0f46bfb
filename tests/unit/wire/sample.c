#include "tests/unit/wire/sample.h"

#include "consensus/wire/groups.h"
#include "consensus/wire/mailbox.h"
#include "consensus/wire/receipt.h"
#include "consensus/wire/transactions.h"
#include "consensus/wire/wait.h"

const enum wire_type sample_types[SAMPLE_TYPES] = {
	WIRE_RAFT,
	WIRE_FRAGMENT,
	WIRE_ACK,
	WIRE_DESCRIBE,
	WIRE_DESCRIPTION,
	WIRE_SESSION_OPEN,
	WIRE_SESSION_REPLY,
	WIRE_CHUNK,
	WIRE_CHUNK_REPLY,
	WIRE_READ,
	WIRE_RECORDS,
	WIRE_TAIL,
	WIRE_TAIL_REPLY,
	WIRE_STATUS,
	WIRE_STATUS_REPLY,
	WIRE_FETCH,
	WIRE_FETCHED,
	WIRE_MEMBERS,
	WIRE_MEMBERS_REPLY,
	WIRE_WAIT,
	WIRE_NEWS,
	WIRE_PING,
	WIRE_RECEIPT,
	WIRE_CURSOR,
	WIRE_CURSOR_REPLY,
	WIRE_HEARTBEAT,
	WIRE_ASSIGNMENT,
	WIRE_STEP,
	WIRE_STEP_REPLY,
	WIRE_UNDECIDED,
	WIRE_UNDECIDED_REPLY,
	WIRE_PROBE,
	WIRE_PATH,
	WIRE_PATH_REPLY,
	WIRE_CHECK_IN,
	WIRE_CHECK_IN_REPLY,
	WIRE_LETTER,
};

static uint8_t bulk_bytes[SAMPLE_BULK_MAX];

static uint64_t any(struct qr_prng *prng)
{
	return qr_prng_next(prng) >> qr_prng_below(prng, 64);
}

static uint32_t any32(struct qr_prng *prng)
{
	return (uint32_t)qr_prng_next(prng);
}

static unsigned up_to(struct qr_prng *prng, unsigned max)
{
	return (unsigned)qr_prng_below(prng, (uint64_t)max + 1);
}

static qr_node any_node(struct qr_prng *prng)
{
	return (qr_node)up_to(prng, QR_NODE_MAX);
}

static struct qr_span any_bulk(struct qr_prng *prng, unsigned min)
{
	size_t size_bytes = min + up_to(prng, SAMPLE_BULK_MAX - min);

	for (size_t i = 0; i < size_bytes; i++)
		bulk_bytes[i] = (uint8_t)qr_prng_next(prng);
	return (struct qr_span){bulk_bytes, size_bytes};
}

static enum qr_error any_error(struct qr_prng *prng)
{
	enum qr_error status = (enum qr_error)up_to(prng, WIRE_STATUS_MAX);

	return status == QR_AGAIN ? QR_BUSY : status; /* no answer says AGAIN */
}

void sample_raft(struct qr_prng *prng, struct qr_message *ret_message)
{
	*ret_message = (struct qr_message){
		.kind = (enum qr_message_kind)(1 + up_to(prng, QR_MESSAGE_MAX - 1)),
		.term = any(prng),
		.index = any(prng) / 2,
		.log_term = any(prng),
		.commit = any(prng),
		.next_term = any(prng),
		.reject = up_to(prng, 1) != 0,
		.transfer = up_to(prng, 1) != 0,
		.full = up_to(prng, 1) != 0,
		.amnesia = up_to(prng, 1) != 0,
		.rests = up_to(prng, 1) != 0,
		.supply = up_to(prng, 1) != 0,
		.hint_index = any(prng),
		.hint_term = any(prng),
		.round = any(prng),
	};
	ret_message->last = ret_message->index + up_to(prng, 10);
}

void sample_fragment(struct qr_prng *prng, struct wire_fragment *ret_fragment)
{
	*ret_fragment = (struct wire_fragment){
		.term = any(prng) / 2,
		.supply = up_to(prng, 1) != 0,
		.index = any(prng),
		.entry_term = any(prng),
		.prev_term = any(prng),
		.block = any(prng),
		.commit = any(prng),
		.offset = up_to(prng, 1 << 20),
		.sent_ns = any(prng),
		.bulk = any_bulk(prng, 1),
	};
	ret_fragment->entry_bytes =
		ret_fragment->offset + (uint32_t)ret_fragment->bulk.size_bytes + up_to(prng, 99);
}

static void sample_fetch(struct qr_prng *prng, struct wire_fetch *ret_fetch)
{
	*ret_fetch = (struct wire_fetch){
		.index = 1 + any(prng) / 2,
		.block = any(prng),
		.offset = any32(prng),
		.size_bytes = any32(prng) | 1,
	};
	if (up_to(prng, 3) == 0)
		return;
	ret_fetch->committed_index = any(prng) | 1;
	ret_fetch->committed_term = any(prng) | 1;
	ret_fetch->chain = any(prng);
}

static void sample_fetched(struct qr_prng *prng, struct wire_fetched *ret_fetched)
{
	*ret_fetched = (struct wire_fetched){
		.index = any(prng),
		.block = any(prng),
		.entry_bytes = any32(prng),
		.offset = up_to(prng, 1 << 20),
		.status = up_to(prng, 3) == 0 ? any_error(prng) : QR_OK,
	};
	if (ret_fetched->status != QR_OK)
		return;
	ret_fetched->bulk = any_bulk(prng, 1);
	ret_fetched->entry_bytes =
		ret_fetched->offset + (uint32_t)ret_fetched->bulk.size_bytes + up_to(prng, 99);
}

void sample_ack(struct qr_prng *prng, struct wire_ack *ret_ack)
{
	*ret_ack = (struct wire_ack){
		.term = any(prng),
		.received = any(prng),
		.received_bytes = any32(prng),
		.credit = any(prng),
		.echo_ns = any(prng),
		.arrived_bytes = any32(prng) & WIRE_ARRIVED_MASK,
		.missing_count = up_to(prng, WIRE_MISSING_MAX),
	};
	for (uint32_t i = 0; i < ret_ack->missing_count; i++) {
		ret_ack->missing[i].index = any(prng);
		ret_ack->missing[i].from = any32(prng) / 2;
		if (up_to(prng, 3) != 0) {
			ret_ack->missing[i].until =
				ret_ack->missing[i].from + 1 + up_to(prng, 9999);
		}
	}
}

void sample_description(struct qr_prng *prng, struct wire_description *ret_description)
{
	*ret_description = (struct wire_description){
		.request = any(prng),
		.first = up_to(prng, 1000),
		.partition_count = up_to(prng, WIRE_DESCRIPTION_PARTITIONS),
		.node_count = up_to(prng, WIRE_DESCRIPTION_NODES),
	};
	ret_description->total =
		ret_description->first + ret_description->partition_count + up_to(prng, 9);
	for (uint32_t i = 0; i < ret_description->partition_count; i++) {
		struct wire_partition *partition = &ret_description->partitions[i];

		partition->group = any32(prng);
		partition->partition = any32(prng);
		partition->leader = any_node(prng);
		partition->replicas = qr_prng_next(prng) & ~(uint64_t)1;
		partition->durability = (uint8_t)up_to(prng, WIRE_DURABLE_MEMORY);
		for (unsigned j = up_to(prng, WIRE_NAME_MAX - 1) + 1; j-- > 0;)
			partition->name[j] = (char)('a' + up_to(prng, 25));
	}
	for (uint32_t i = 0; i < ret_description->node_count; i++) {
		struct wire_endpoint *node = &ret_description->nodes[i];

		/* Each once, in no particular order. */
		node->node = (qr_node)(1 + (i * 5 + ret_description->total) % QR_NODE_MAX);
		node->cores = (uint8_t)(1 + up_to(prng, 254));
		node->port = (uint16_t)up_to(prng, 60000);
		node->ip = qr_ip_of_v4(any32(prng));
	}
}

void sample_session_reply(struct qr_prng *prng, struct wire_session_reply *ret_reply)
{
	*ret_reply = (struct wire_session_reply){
		.nonce = {any(prng), any(prng)},
		.status = any_error(prng),
		.leader = any_node(prng),
		.retry_us = any32(prng),
		.session = any(prng),
		.window_chunks = 1 + up_to(prng, WIRE_WINDOW_CHUNKS - 1),
		.record_max_bytes = any32(prng),
		.chunk_max_bytes = any32(prng),
	};
	if (ret_reply->status == QR_DENIED && ret_reply->retry_us == UINT32_MAX) {
		ret_reply->status = QR_FENCED;
		ret_reply->retry_us = 0;
	}
}

void sample_chunk(struct qr_prng *prng, struct wire_chunk *ret_chunk)
{
	*ret_chunk = (struct wire_chunk){
		.session = any(prng),
		.owner = any32(prng),
		.sequence = any(prng) / 2,
		.count = 1,
		.crc = any32(prng),
		.time_ns = any(prng),
		.offset = up_to(prng, 100000),
		.kind = (enum wire_chunk_kind)up_to(prng, WIRE_CHUNK_BASE),
		.bulk = any_bulk(prng, 4),
	};
	ret_chunk->total_bytes =
		ret_chunk->offset + (uint32_t)ret_chunk->bulk.size_bytes + up_to(prng, 9);
	ret_chunk->count += up_to(prng, ret_chunk->total_bytes / 4 - 1);
	if (ret_chunk->time_ns % 2 != 0) {
		ret_chunk->is_conditional = true;
		ret_chunk->expected_offset = ret_chunk->time_ns / 2;
		ret_chunk->time_ns = 0;
	}
	if (up_to(prng, 1) == 0)
		return;
	ret_chunk->is_numbered = true;
	ret_chunk->wants_receipt = up_to(prng, 1) != 0;
	ret_chunk->is_query = up_to(prng, 1) != 0;
	ret_chunk->serial = (uint16_t)any(prng);
}

static struct wire_refusal any_refusal(struct qr_prng *prng, enum qr_error status)
{
	qr_node node = any_node(prng);

	if (status == QR_UNSUPPORTED)
		return (struct wire_refusal){.obstacle = {node, up_to(prng, 1) != 0}};
	if (status == QR_TOO_LARGE)
		return (struct wire_refusal){.record_max_bytes = any32(prng)};
	if (status == QR_EXPIRED)
		return (struct wire_refusal){.quiet_us = any32(prng)};
	if (status == QR_BUSY && up_to(prng, 1) != 0)
		return (struct wire_refusal){.is_held = true};
	return (struct wire_refusal){.leader = node, .retry_us = any32(prng) / 2};
}

void sample_chunk_reply(struct qr_prng *prng, struct wire_chunk_reply *ret_reply)
{
	*ret_reply = (struct wire_chunk_reply){
		.session = any(prng),
		.owner = any32(prng),
		.status = any_error(prng),
		.sequence = any(prng),
		.expected = any(prng),
		.answer_count = up_to(prng, WIRE_ANSWERS_MAX),
	};
	ret_reply->refusal = any_refusal(prng, ret_reply->status);
	if (ret_reply->status == QR_OUT_OF_RANGE) {
		ret_reply->status = QR_CONFLICT;
		ret_reply->refusal.end = ret_reply->expected;
		ret_reply->expected = 0;
	}
	for (uint32_t i = 0; i < ret_reply->answer_count; i++) {
		ret_reply->answers[i] = (struct wire_answer){
			.sequence = any(prng) / 2,
			.count = 1 + up_to(prng, 1000),
			.crc = any32(prng),
			.offset = any(prng) / 2,
		};
	}
}

void sample_records(struct qr_prng *prng, struct wire_records *ret_records)
{
	*ret_records = (struct wire_records){
		.request = any(prng),
		.status = any_error(prng),
		.offset = any(prng) / 2,
		.kind = (enum wire_chunk_kind)up_to(prng, WIRE_CHUNK_OPAQUE),
		.last = up_to(prng, 1) != 0,
		.slice = any32(prng),
		.committed = any(prng),
		.count = up_to(prng, 3) != 0,
	};
	if (ret_records->count == 0)
		return;
	ret_records->bulk = any_bulk(prng, 4);
	if (up_to(prng, 1) != 0) {
		ret_records->piece_offset = up_to(prng, 100000);
		ret_records->piece_total = ret_records->piece_offset +
					   (uint32_t)ret_records->bulk.size_bytes + up_to(prng, 9);
	} else {
		ret_records->count += up_to(prng, (unsigned)ret_records->bulk.size_bytes / 4 - 1);
	}
}

void sample_tail_reply(struct qr_prng *prng, struct wire_tail_reply *ret_reply)
{
	*ret_reply = (struct wire_tail_reply){
		.request = any(prng),
		.status = any_error(prng),
		.leader = any_node(prng),
		.start = any(prng) / 2,
	};
	ret_reply->end = ret_reply->start + up_to(prng, 100000);
}

static void sample_members(struct qr_prng *prng, struct wire_members *ret_members)
{
	*ret_members = (struct wire_members){
		.request = any(prng),
		.op = (enum wire_members_op)up_to(prng, WIRE_MEMBERS_CONTINUE),
		.to = any_node(prng),
		.known = any(prng),
		.voters = any(prng),
		.learners = any(prng),
	};
}

static void sample_members_reply(struct qr_prng *prng, struct wire_members_reply *ret_reply)
{
	*ret_reply = (struct wire_members_reply){
		.request = any(prng),
		.status = any_error(prng),
		.leader = any_node(prng),
		.committed = up_to(prng, 1) != 0,
		.index = any(prng),
		.configuration = {any(prng), any(prng), any(prng), {0}},
		.format = (uint8_t)any(prng),
		.obstacle = any_node(prng),
		.is_unreachable = up_to(prng, 1) != 0,
	};
}

static void sample_receipt(struct qr_prng *prng, struct wire_receipt *ret_receipt)
{
	ret_receipt->core = (uint8_t)any(prng);
	ret_receipt->highest = (uint16_t)any(prng);
	ret_receipt->credit_bytes = any32(prng) | 1;
	for (uint32_t w = 0; w < WIRE_RECEIPT_SERIALS / 64; w++)
		ret_receipt->arrived[w] = any(prng);
}

static void sample_session_open(struct qr_prng *prng, struct wire_session_open *ret_open)
{
	ret_open->nonce[0] = any(prng);
	ret_open->nonce[1] = any(prng);
	ret_open->ticket = any_bulk(prng, 0);
	if (ret_open->ticket.size_bytes > WIRE_TICKET_MAX)
		ret_open->ticket.size_bytes = WIRE_TICKET_MAX;
}

static void sample_wait(struct qr_prng *prng, struct wire_wait *ret_wait)
{
	ret_wait->request = any(prng) | 1;
	ret_wait->count = up_to(prng, WIRE_WAIT_GROUPS);
	for (uint32_t i = 0; i < ret_wait->count; i++) {
		ret_wait->groups[i].group = any32(prng);
		ret_wait->groups[i].offset = any(prng);
	}
}

static void sample_news(struct qr_prng *prng, struct wire_news *ret_news)
{
	if (up_to(prng, 1) != 0) {
		ret_news->request = any(prng) | 1;
		ret_news->declined = any(prng);
		ret_news->is_full = up_to(prng, 1) != 0;
		return;
	}
	ret_news->count = up_to(prng, WIRE_WAIT_GROUPS);
	for (uint32_t i = 0; i < ret_news->count; i++)
		ret_news->groups[i] = any32(prng);
}

static void sample_group(struct qr_prng *prng, struct wire_status_group *ret_group)
{
	*ret_group = (struct wire_status_group){
		.group = any32(prng),
		.role = (uint8_t)up_to(prng, QR_ROLE_LEADER),
		.leader = any_node(prng),
		.condition = (uint8_t)any_error(prng),
		.durability = (uint8_t)up_to(prng, WIRE_DURABLE_MEMORY),
		.term = any(prng),
		.last = any(prng),
		.durable = any(prng),
		.commit = any(prng),
		.start = any(prng),
		.end = any(prng),
		.log_bytes = any(prng),
		.sessions = any32(prng),
		.elections = any(prng),
		.configuration = {any(prng), any(prng), any(prng), {0}},
		.peer_count = up_to(prng, WIRE_STATUS_PEERS),
	};
	for (uint32_t i = 0; i < ret_group->peer_count; i++) {
		ret_group->peers[i] = (struct wire_status_peer){
			.node = any_node(prng),
			.match = any(prng),
			.lag_bytes = any(prng),
			.connected = up_to(prng, 1) != 0,
		};
	}
}

void sample_status_reply(struct qr_prng *prng, struct wire_status_reply *ret_reply)
{
	*ret_reply = (struct wire_status_reply){
		.request = any(prng),
		.node = any_node(prng),
		.core = (uint8_t)any32(prng),
		.cores = (uint8_t)any32(prng),
		.direct_io = (uint8_t)up_to(prng, 1),
		.uptime_ns = any(prng),
		.rx_datagrams = any(prng),
		.tx_datagrams = any(prng),
		.rx_bytes = any(prng),
		.tx_bytes = any(prng),
		.acked_records = any(prng),
		.busy_replies = any(prng),
		.polls = any(prng),
		.polls_empty = any(prng),
		.retransmits = any(prng),
		.damaged_entries = any(prng),
		.repaired_entries = any(prng),
		.scrubbed_bytes = any(prng),
		.total = any32(prng),
		.first = any32(prng),
		.group_count = up_to(prng, WIRE_STATUS_GROUPS),
	};
	for (unsigned i = 0; i < WIRE_DROPS; i++)
		ret_reply->drops[i] = any(prng);
	for (unsigned i = 0; i < WIRE_STAGES; i++) {
		ret_reply->stages[i].count = any(prng);
		ret_reply->stages[i].p50_ns = any(prng);
		ret_reply->stages[i].p99_ns = any(prng);
	}
	for (uint32_t i = 0; i < ret_reply->group_count; i++)
		sample_group(prng, &ret_reply->groups[i]);
}

/* Decoded forms of every type, so that one function can put any of them. */
union anything {
	struct wire_probe probe;
	struct wire_path path;
	struct wire_path_reply path_reply;
	struct wire_cursor cursor;
	struct wire_cursor_reply cursor_reply;
	struct wire_heartbeat heartbeat;
	struct wire_assignment assignment;
	struct wire_step step;
	struct wire_step_reply step_reply;
	struct wire_undecided undecided;
	struct wire_undecided_reply undecided_reply;
	struct qr_message raft;
	struct wire_fragment fragment;
	struct wire_ack ack;
	struct wire_describe describe;
	struct wire_description description;
	struct wire_session_open open;
	struct wire_session_reply session;
	struct wire_chunk chunk;
	struct wire_chunk_reply answers;
	struct wire_read read;
	struct wire_records records;
	struct wire_tail tail;
	struct wire_tail_reply tail_reply;
	struct wire_members members;
	struct wire_members_reply members_reply;
	struct wire_status status;
	struct wire_status_reply status_reply;
	struct wire_fetch fetch;
	struct wire_fetched fetched;
	struct wire_wait wait;
	struct wire_news news;
	uint16_t ping;
	struct wire_receipt receipt;
	struct wire_check_in check_in;
	struct wire_check_in_reply check_in_reply;
	struct wire_letter letter;
};

static void put_peer(struct qr_writer *writer, enum wire_type type, qr_group group,
		     const union anything *it)
{
	if (type == WIRE_RAFT) {
		wire_put_raft(writer, group, &it->raft);
	} else if (type == WIRE_ACK) {
		wire_put_ack(writer, group, &it->ack);
	} else if (type == WIRE_FETCH) {
		wire_put_fetch(writer, group, &it->fetch);
	} else if (type == WIRE_FETCHED) {
		wire_put_fetched(writer, group, &it->fetched);
		qr_write_bytes(writer, it->fetched.bulk.data, it->fetched.bulk.size_bytes);
	} else {
		wire_put_fragment(writer, group, &it->fragment);
		qr_write_bytes(writer, it->fragment.bulk.data, it->fragment.bulk.size_bytes);
	}
}

static void put_of_group(struct qr_writer *writer, enum wire_type type, qr_group group,
			 const union anything *it)
{
	if (type == WIRE_CURSOR)
		wire_put_cursor(writer, group, &it->cursor);
	if (type == WIRE_CURSOR_REPLY)
		wire_put_cursor_reply(writer, group, &it->cursor_reply);
	if (type == WIRE_HEARTBEAT)
		wire_put_heartbeat(writer, group, &it->heartbeat);
	if (type == WIRE_ASSIGNMENT)
		wire_put_assignment(writer, group, &it->assignment);
}

static struct qr_note any_note(struct qr_prng *prng)
{
	struct qr_note note = {.size_bytes = (uint8_t)(up_to(prng, 1) * up_to(prng, QR_NOTE_MAX))};

	memset(note.bytes, (int)up_to(prng, UINT8_MAX), note.size_bytes);
	return note;
}

static void sample_of_group(struct qr_prng *prng, enum wire_type type, union anything *ret_it)
{
	struct qr_cursor cursor = {"",	      any(prng), any(prng),	any(prng),
				   any(prng), any(prng), any_note(prng)};
	uint8_t slot = (uint8_t)up_to(prng, QR_CURSORS_SMALL - 1);
	struct wire_share share;

	memset(cursor.name, 'g', 1 + up_to(prng, QR_NAME_MAX - 1));
	for (uint32_t w = 0; w < WIRE_SHARE_WORDS; w++)
		share.words[w] = any(prng);
	if (type == WIRE_CURSOR) {
		ret_it->cursor = (struct wire_cursor){any(prng), up_to(prng, WIRE_CURSOR_DELETE),
						      slot,	 any(prng),
						      any(prng), any(prng),
						      "",	 cursor.note};
		if (ret_it->cursor.op != WIRE_CURSOR_LIST) {
			memcpy(ret_it->cursor.name, cursor.name, sizeof(cursor.name));
		} else {
			ret_it->cursor.slot *= slot;
		}
	} else if (type == WIRE_CURSOR_REPLY) {
		ret_it->cursor_reply = (struct wire_cursor_reply){
			any(prng), any_error(prng), any_node(prng), slot,      slot % 2 != 0,
			any(prng), any(prng),	    any(prng),	    any(prng), .cursor = cursor};
		if (slot % 4 == 0) {
			static const uint8_t page[84] = {1, 'a', [42] = 1, 'b'};

			ret_it->cursor_reply.has_page = true;
			ret_it->cursor_reply.next_slot *= slot;
			ret_it->cursor_reply.page = (struct qr_span){page, sizeof(page)};
		}
		ret_it->cursor_reply.level = (uint8_t)(slot % 7);
		if (slot % 3 == 0) {
			ret_it->cursor_reply.has_ages = true;
			ret_it->cursor_reply.ages =
				(struct wire_ages){{any(prng), any(prng), any(prng), any(prng)},
						   any(prng),
						   any(prng),
						   any(prng),
						   any(prng),
						   any(prng),
						   any(prng)};
		}
	} else if (type == WIRE_HEARTBEAT) {
		ret_it->heartbeat = (struct wire_heartbeat){
			any(prng), any(prng), up_to(prng, WIRE_LEASE_MAX_MS), slot, "g", share};
	} else {
		ret_it->assignment = (struct wire_assignment){
			any(prng), any_error(prng), any_node(prng), slot % 2 != 0, slot, share};
	}
}

static void sample_of_transaction(struct qr_prng *prng, enum wire_type type, union anything *ret_it)
{
	const struct wire_transaction_id id = {any32(prng), any(prng), any(prng) | 1};
	enum wire_transaction_state state = up_to(prng, WIRE_TRANSACTION_FORGOTTEN);
	struct qr_span groups = any_bulk(prng, 0);

	groups.size_bytes -= groups.size_bytes % sizeof(qr_group);
	if (type == WIRE_STEP) {
		ret_it->step = (struct wire_step){.request = any(prng),
						  .op = up_to(prng, WIRE_STEP_LIST),
						  .id = id,
						  .subject = any(prng)};
		if (ret_it->step.op > WIRE_STEP_ABORT)
			ret_it->step.subject = WIRE_RELAYED_SUBJECT;
		if (ret_it->step.op == WIRE_STEP_JOIN) {
			ret_it->step.memo = any(prng);
			ret_it->step.header = groups;
		} else if (ret_it->step.op == WIRE_STEP_LOOK) {
			ret_it->step.page = up_to(prng, 2);
		}
	} else if (type == WIRE_STEP_REPLY) {
		ret_it->step_reply = (struct wire_step_reply){
			any(prng),	     any_error(prng), any_node(prng), state,	 groups,
			up_to(prng, 1) != 0, any(prng),	      any(prng),      any(prng), any(prng),
			any(prng),	     any(prng),	      any_note(prng), 0,	 false};
		if (ret_it->step_reply.is_relayed && up_to(prng, 1) != 0) {
			ret_it->step_reply.listed_count = WIRE_PAGE_GROUPS + 1 + up_to(prng, 32768);
			ret_it->step_reply.has_joined = up_to(prng, 1) != 0;
		}
	} else if (type == WIRE_UNDECIDED) {
		ret_it->undecided = (struct wire_undecided){any(prng), state % 2 != 0, any32(prng)};
	} else {
		ret_it->undecided_reply.request = any(prng);
		ret_it->undecided_reply.count = up_to(prng, WIRE_UNDECIDED_PARTS);
		for (uint32_t p = 0; p < WIRE_UNDECIDED_PARTS; p++) {
			ret_it->undecided_reply.parts[p] = (struct wire_undecided_part){
				id,	   any(prng), any32(prng), state,
				any(prng), any(prng), any(prng),   "@mover"};
		}
	}
}

/* NOLINTNEXTLINE(readability-function-size): one case for each type */
static void put_anything(struct qr_writer *writer, enum wire_type type, qr_group group,
			 const union anything *it)
{
	switch (type) {
	case WIRE_RAFT:
	case WIRE_FRAGMENT:
	case WIRE_ACK:
	case WIRE_FETCH:
	case WIRE_FETCHED:
		put_peer(writer, type, group, it);
		break;
	case WIRE_DESCRIBE:
		wire_put_describe(writer, &it->describe);
		break;
	case WIRE_DESCRIPTION:
		wire_put_description(writer, &it->description);
		break;
	case WIRE_SESSION_OPEN:
		wire_put_session_open(writer, group, &it->open);
		break;
	case WIRE_SESSION_REPLY:
		wire_put_session_reply(writer, group, &it->session);
		break;
	case WIRE_CHUNK:
		wire_put_chunk(writer, group, &it->chunk);
		qr_write_bytes(writer, it->chunk.bulk.data, it->chunk.bulk.size_bytes);
		break;
	case WIRE_CHUNK_REPLY:
		wire_put_chunk_reply(writer, group, &it->answers);
		break;
	case WIRE_READ:
		wire_put_read(writer, group, &it->read);
		break;
	case WIRE_RECORDS:
		wire_put_records(writer, group, &it->records);
		qr_write_bytes(writer, it->records.bulk.data, it->records.bulk.size_bytes);
		break;
	case WIRE_TAIL:
		wire_put_tail(writer, group, &it->tail);
		break;
	case WIRE_TAIL_REPLY:
		wire_put_tail_reply(writer, group, &it->tail_reply);
		break;
	case WIRE_STATUS:
		wire_put_status(writer, &it->status);
		break;
	case WIRE_STATUS_REPLY:
		wire_put_status_reply(writer, &it->status_reply);
		break;
	case WIRE_MEMBERS:
		wire_put_members(writer, group, &it->members);
		break;
	case WIRE_MEMBERS_REPLY:
		wire_put_members_reply(writer, group, &it->members_reply);
		break;
	case WIRE_WAIT:
		wire_put_wait(writer, &it->wait);
		break;
	case WIRE_NEWS:
		wire_put_news(writer, &it->news);
		break;
	case WIRE_PING:
		wire_put_ping(writer, it->ping);
		break;
	case WIRE_RECEIPT:
		wire_put_receipt(writer, &it->receipt);
		break;
	case WIRE_CURSOR:
	case WIRE_CURSOR_REPLY:
	case WIRE_HEARTBEAT:
	case WIRE_ASSIGNMENT:
		put_of_group(writer, type, group, it);
		break;
	case WIRE_CHECK_IN:
		wire_put_check_in(writer, group, &it->check_in);
		break;
	case WIRE_CHECK_IN_REPLY:
		wire_put_check_in_reply(writer, group, &it->check_in_reply);
		break;
	case WIRE_LETTER:
		wire_put_letter(writer, group, &it->letter);
		break;
	case WIRE_STEP:
		wire_put_step(writer, group, &it->step);
		break;
	case WIRE_STEP_REPLY:
		wire_put_step_reply(writer, group, &it->step_reply);
		break;
	case WIRE_UNDECIDED:
		wire_put_undecided(writer, &it->undecided);
		break;
	case WIRE_UNDECIDED_REPLY:
		wire_put_undecided_reply(writer, &it->undecided_reply);
		break;
	case WIRE_PROBE:
		wire_put_probe(writer, &it->probe);
		break;
	case WIRE_PATH:
		wire_put_path(writer, &it->path);
		break;
	case WIRE_PATH_REPLY:
		wire_put_path_reply(writer, &it->path_reply);
		break;
	}
}

/* NOLINTNEXTLINE(readability-function-size): one case for each type */
void sample_put(struct qr_writer *writer, enum wire_type type, struct qr_prng *prng)
{
	static union anything it;

	memset(&it, 0, sizeof(it));
	switch (type) {
	case WIRE_RAFT:
		sample_raft(prng, &it.raft);
		break;
	case WIRE_FRAGMENT:
		sample_fragment(prng, &it.fragment);
		break;
	case WIRE_ACK:
		sample_ack(prng, &it.ack);
		break;
	case WIRE_FETCH:
		sample_fetch(prng, &it.fetch);
		break;
	case WIRE_FETCHED:
		sample_fetched(prng, &it.fetched);
		break;
	case WIRE_DESCRIPTION:
		sample_description(prng, &it.description);
		break;
	case WIRE_SESSION_OPEN:
		sample_session_open(prng, &it.open);
		break;
	case WIRE_SESSION_REPLY:
		sample_session_reply(prng, &it.session);
		break;
	case WIRE_CHUNK:
		sample_chunk(prng, &it.chunk);
		break;
	case WIRE_CHUNK_REPLY:
		sample_chunk_reply(prng, &it.answers);
		break;
	case WIRE_READ:
		it.read = (struct wire_read){any(prng),
					     any(prng),
					     any32(prng),
					     any32(prng),
					     false,
					     false,
					     any(prng) * up_to(prng, 1),
					     (uint32_t)(any(prng) * up_to(prng, 1)),
					     {0},
					     0};
		break;
	case WIRE_RECORDS:
		sample_records(prng, &it.records);
		break;
	case WIRE_TAIL_REPLY:
		sample_tail_reply(prng, &it.tail_reply);
		break;
	case WIRE_STATUS_REPLY:
		sample_status_reply(prng, &it.status_reply);
		break;
	case WIRE_MEMBERS:
		sample_members(prng, &it.members);
		break;
	case WIRE_MEMBERS_REPLY:
		sample_members_reply(prng, &it.members_reply);
		break;
	case WIRE_WAIT:
		sample_wait(prng, &it.wait);
		break;
	case WIRE_NEWS:
		sample_news(prng, &it.news);
		break;
	case WIRE_RECEIPT:
		sample_receipt(prng, &it.receipt);
		break;
	case WIRE_CURSOR:
	case WIRE_CURSOR_REPLY:
	case WIRE_HEARTBEAT:
	case WIRE_ASSIGNMENT:
		sample_of_group(prng, type, &it);
		break;
	case WIRE_STEP:
	case WIRE_STEP_REPLY:
	case WIRE_UNDECIDED:
	case WIRE_UNDECIDED_REPLY:
		sample_of_transaction(prng, type, &it);
		break;
	case WIRE_CHECK_IN:
		it.check_in = (struct wire_check_in){any(prng), any(prng), .first = any(prng)};
		break;
	case WIRE_CHECK_IN_REPLY:
		it.check_in_reply = (struct wire_check_in_reply){
			any(prng),	any_error(prng), any_node(prng), up_to(prng, 1),
			up_to(prng, 1), any(prng),	 any(prng),	 .last = any(prng)};
		break;
	case WIRE_LETTER:
		it.letter = (struct wire_letter){any(prng) | 1, any(prng) | 1, 1 + up_to(prng, 2),
						 any_bulk(prng, 1)};
		break;
	case WIRE_PROBE:
		it.probe = (struct wire_probe){
			any(prng), any(prng),
			(uint16_t)(WIRE_PROBE_MIN + up_to(prng, SAMPLE_BULK_MAX)), up_to(prng, 1)};
		break;
	case WIRE_PATH:
		it.path = (struct wire_path){any(prng), any(prng), any_node(prng) | 1,
					     (uint16_t)any32(prng),
					     (uint16_t)(any32(prng) | WIRE_PROBE_MIN)};
		break;
	case WIRE_PATH_REPLY:
		for (size_t i = 0; i < sizeof(it.path_reply); i++)
			((uint8_t *)&it.path_reply)[i] = (uint8_t)any32(prng);
		it.path_reply.is_closed = up_to(prng, 1);
		it.path_reply.card.state %= WIRE_NETWORK_STATES;
		break;
	case WIRE_PING:
	case WIRE_DESCRIBE:
	case WIRE_TAIL:
	case WIRE_STATUS:
		it.describe = (struct wire_describe){any(prng), any32(prng), ""};
		break;
	}
	put_anything(writer, type, any32(prng), &it);
}

size_t sample_datagram(uint8_t *buffer, size_t size_bytes, enum wire_type type,
		       struct qr_prng *prng)
{
	struct qr_writer writer = qr_writer_over(buffer, size_bytes);
	bool client = up_to(prng, 1) != 0;
	struct wire_header header = {
		.source = client ? WIRE_FROM_CLIENT : WIRE_FROM_PEER,
		.from = client ? 0 : (qr_node)(1 + up_to(prng, QR_NODE_MAX - 1)),
		.to = any_node(prng),
		.cluster = any(prng),
		.incarnation = any32(prng),
		.counter = any(prng),
	};

	wire_begin(&writer);
	sample_put(&writer, type, prng);
	return wire_finish(&writer, &header);
}

static enum qr_error get_peer(const struct wire_message *message, union anything *ret_it)
{
	if (message->type == WIRE_RAFT)
		return wire_get_raft(message, &ret_it->raft);
	if (message->type == WIRE_ACK)
		return wire_get_ack(message, &ret_it->ack);
	if (message->type == WIRE_FETCH)
		return wire_get_fetch(message, &ret_it->fetch);
	if (message->type == WIRE_FETCHED)
		return wire_get_fetched(message, &ret_it->fetched);
	return wire_get_fragment(message, &ret_it->fragment);
}

/* NOLINTNEXTLINE(readability-function-size): one case for each type */
static enum qr_error get_anything(const struct wire_message *message, union anything *ret_it)
{
	switch (message->type) {
	case WIRE_RAFT:
	case WIRE_FRAGMENT:
	case WIRE_ACK:
	case WIRE_FETCH:
	case WIRE_FETCHED:
		return get_peer(message, ret_it);
	case WIRE_DESCRIBE:
		return wire_get_describe(message, &ret_it->describe);
	case WIRE_DESCRIPTION:
		return wire_get_description(message, &ret_it->description);
	case WIRE_SESSION_OPEN:
		return wire_get_session_open(message, &ret_it->open);
	case WIRE_SESSION_REPLY:
		return wire_get_session_reply(message, &ret_it->session);
	case WIRE_CHUNK:
		return wire_get_chunk(message, &ret_it->chunk);
	case WIRE_CHUNK_REPLY:
		return wire_get_chunk_reply(message, &ret_it->answers);
	case WIRE_READ:
		return wire_get_read(message, &ret_it->read);
	case WIRE_RECORDS:
		return wire_get_records(message, &ret_it->records);
	case WIRE_TAIL:
		return wire_get_tail(message, &ret_it->tail);
	case WIRE_TAIL_REPLY:
		return wire_get_tail_reply(message, &ret_it->tail_reply);
	case WIRE_STATUS:
		return wire_get_status(message, &ret_it->status);
	case WIRE_STATUS_REPLY:
		return wire_get_status_reply(message, &ret_it->status_reply);
	case WIRE_MEMBERS:
		return wire_get_members(message, &ret_it->members);
	case WIRE_MEMBERS_REPLY:
		return wire_get_members_reply(message, &ret_it->members_reply);
	case WIRE_WAIT:
		return wire_get_wait(message, &ret_it->wait);
	case WIRE_NEWS:
		return wire_get_news(message, &ret_it->news);
	case WIRE_PING:
		return wire_get_ping(message, &ret_it->ping);
	case WIRE_RECEIPT:
		return wire_get_receipt(message, &ret_it->receipt);
	case WIRE_CURSOR:
		return wire_get_cursor(message, &ret_it->cursor);
	case WIRE_CURSOR_REPLY:
		return wire_get_cursor_reply(message, &ret_it->cursor_reply);
	case WIRE_HEARTBEAT:
		return wire_get_heartbeat(message, &ret_it->heartbeat);
	case WIRE_ASSIGNMENT:
		return wire_get_assignment(message, &ret_it->assignment);
	case WIRE_CHECK_IN:
		return wire_get_check_in(message, &ret_it->check_in);
	case WIRE_CHECK_IN_REPLY:
		return wire_get_check_in_reply(message, &ret_it->check_in_reply);
	case WIRE_LETTER:
		return wire_get_letter(message, &ret_it->letter);
	case WIRE_STEP:
		return wire_get_step(message, &ret_it->step);
	case WIRE_STEP_REPLY:
		return wire_get_step_reply(message, &ret_it->step_reply);
	case WIRE_UNDECIDED:
		return wire_get_undecided(message, &ret_it->undecided);
	case WIRE_UNDECIDED_REPLY:
		return wire_get_undecided_reply(message, &ret_it->undecided_reply);
	case WIRE_PROBE:
		return wire_get_probe(message, &ret_it->probe);
	case WIRE_PATH:
		return wire_get_path(message, &ret_it->path);
	case WIRE_PATH_REPLY:
		return wire_get_path_reply(message, &ret_it->path_reply);
	}
	return QR_MALFORMED;
}

enum qr_error sample_reencode(const struct wire_message *message, struct qr_writer *writer)
{
	static union anything it;
	enum qr_error error;

	memset(&it, 0, sizeof(it));
	error = get_anything(message, &it);
	if (error == QR_OK)
		put_anything(writer, message->type, message->group, &it);
	return error;
}

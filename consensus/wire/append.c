/*
 * Sessions and appending: SESSION_OPEN, SESSION_REPLY, FENCE, CHUNK, CHUNK_REPLY. Owns no state.
 * The byte table is docs/formats/wire.md.
 */
#include "consensus/base/assert.h"
#include "consensus/wire/client.h"
#include "consensus/wire/message.h"

/* A chunk's flags. The other bits are room for a codec. */
#define NUMBERED 1u
#define WANTS_RECEIPT 2u
#define QUERY 4u
#define CONDITIONAL 8u
/* Added to a chunk's size, this stands for WIRE_CHUNK_ATTRIBUTED. */
#define ATTRIBUTED_BIT 0x80000000u
#define RECORD_PREFIX_BYTES 4
/* QR_FENCED travels as QR_DENIED with this number. */
#define DENIED_BY_FENCE UINT32_MAX

_Static_assert(8 + 8 + 4 + 4 + 8 + 4 + 4 + 1 + 1 + 2 + 4 == WIRE_CHUNK_BYTES,
	       "the fixed fields of a chunk");
_Static_assert(8 + 8 + 8 + 4 + 1 + 1 + 1 + 1 + 4 == WIRE_CHUNK_REPLY_BYTES,
	       "the fixed fields of a chunk reply");
_Static_assert(8 + 8 + 4 + 4 == WIRE_ANSWER_BYTES, "the fields of an answer");
_Static_assert((WIRE_DATAGRAM_MIN - WIRE_HEADER_BYTES - WIRE_MESSAGE_HEADER_BYTES -
		WIRE_CHUNK_REPLY_BYTES) /
			       WIRE_ANSWER_BYTES ==
		       WIRE_ANSWERS_FIT_MIN,
	       "what fits the smallest datagram");
_Static_assert(WIRE_ANSWERS_MAX <= UINT8_MAX, "the count of answers fits its field");

/* A status travels as its position in the list: a new error goes to the end. See wire.md. */
_Static_assert(QR_NOT_LEADER == 2 && QR_EXPIRED == 13 && QR_POISONED == 27,
	       "the numbers of the errors are part of the format");

static void put_fence(struct qr_writer *writer, qr_group group, const struct wire_fence *fence)
{
	uint8_t *header;

	if (!fence->is_present)
		return;
	header = wire_message_begin(writer, (enum wire_type)WIRE_FENCE, group);
	qr_write_u64(writer, fence->epoch);
	qr_write_u64(writer, fence->end);
	qr_write_u8(writer, (uint8_t)fence->fencing);
	qr_write_u8(writer, fence->obstacle.node);
	qr_write_u8(writer, fence->obstacle.is_unreachable);
	wire_message_end(writer, header, 0);
}

enum qr_error wire_next_fence(struct qr_reader *rest, struct wire_fence *ret_fence)
{
	struct wire_fence fence = {0};
	qr_group group;

	fence.is_present = wire_enter_last(rest, WIRE_FENCE, &group);
	if (fence.is_present) {
		fence.epoch = qr_read_u64(rest);
		fence.end = qr_read_u64(rest);
		fence.fencing = (enum wire_fencing)wire_read_at_most(rest, WIRE_FENCING_LIFT);
		fence.obstacle.node = wire_read_node(rest);
		fence.obstacle.is_unreachable = wire_read_bool(rest);
		if (!wire_message_is_whole(rest))
			return QR_MALFORMED;
	}
	*ret_fence = fence;
	return QR_OK;
}

void wire_put_session_open(struct qr_writer *writer, qr_group group,
			   const struct wire_session_open *open)
{
	uint8_t *header = wire_message_begin(writer, WIRE_SESSION_OPEN, group);

	QR_ASSERT(open->ticket.size_bytes <= WIRE_TICKET_MAX);

	qr_write_u64(writer, open->nonce[0]);
	qr_write_u64(writer, open->nonce[1]);
	qr_write_u16(writer, (uint16_t)open->ticket.size_bytes);
	qr_write_bytes(writer, open->ticket.data, open->ticket.size_bytes);
	wire_message_end(writer, header, 0);
	put_fence(writer, group, &open->fence);
}

enum qr_error wire_get_session_open(const struct wire_message *message,
				    struct wire_session_open *ret_open)
{
	struct qr_reader reader = wire_message_reader(message, WIRE_SESSION_OPEN);
	struct wire_session_open open = {0};

	open.nonce[0] = qr_read_u64(&reader);
	open.nonce[1] = qr_read_u64(&reader);
	open.ticket.size_bytes = qr_read_u16(&reader);
	open.ticket.data = qr_read_bytes(&reader, open.ticket.size_bytes);
	wire_require(&reader, open.ticket.size_bytes <= WIRE_TICKET_MAX);
	return wire_message_accept(&reader, ret_open, &open, sizeof(open));
}

void wire_put_session_reply(struct qr_writer *writer, qr_group group,
			    const struct wire_session_reply *reply)
{
	uint8_t *header = wire_message_begin(writer, WIRE_SESSION_REPLY, group);
	bool is_fenced = reply->status == QR_FENCED;

	QR_ASSERT(reply->window_chunks <= WIRE_WINDOW_CHUNKS);

	qr_write_u64(writer, reply->nonce[0]);
	qr_write_u64(writer, reply->nonce[1]);
	qr_write_u64(writer, reply->session);
	qr_write_u8(writer, (uint8_t)(is_fenced ? QR_DENIED : reply->status));
	qr_write_u8(writer, reply->leader);
	qr_write_zeros(writer, 2);
	qr_write_u32(writer, is_fenced ? DENIED_BY_FENCE : reply->retry_us);
	qr_write_u32(writer, reply->window_chunks);
	qr_write_u32(writer, reply->record_max_bytes);
	qr_write_u32(writer, reply->chunk_max_bytes);
	wire_message_end(writer, header, 0);
	put_fence(writer, group, &reply->fence);
}

enum qr_error wire_get_session_reply(const struct wire_message *message,
				     struct wire_session_reply *ret_reply)
{
	struct qr_reader reader = wire_message_reader(message, WIRE_SESSION_REPLY);
	struct wire_session_reply reply = {0};

	reply.nonce[0] = qr_read_u64(&reader);
	reply.nonce[1] = qr_read_u64(&reader);
	reply.session = qr_read_u64(&reader);
	reply.status = wire_read_status(&reader);
	reply.leader = wire_read_node(&reader);
	wire_read_zeros(&reader, 2);
	reply.retry_us = qr_read_u32(&reader);
	if (reply.status == QR_DENIED && reply.retry_us == DENIED_BY_FENCE) {
		reply.status = QR_FENCED;
		reply.retry_us = 0;
	}
	reply.window_chunks = qr_read_u32(&reader);
	reply.record_max_bytes = qr_read_u32(&reader);
	reply.chunk_max_bytes = qr_read_u32(&reader);
	wire_require(&reader, reply.window_chunks <= WIRE_WINDOW_CHUNKS);
	wire_require(&reader, reply.status != QR_OK || reply.window_chunks != 0);
	return wire_message_accept(&reader, ret_reply, &reply, sizeof(reply));
}

void wire_put_chunk(struct qr_writer *writer, qr_group group, const struct wire_chunk *chunk)
{
	struct qr_writer out = *writer;
	uint8_t *header = wire_message_begin(&out, WIRE_CHUNK, group);
	bool is_attributed = chunk->kind == WIRE_CHUNK_ATTRIBUTED;

	qr_write_u64(&out, chunk->session);
	qr_write_u64(&out, chunk->sequence);
	qr_write_u32(&out, chunk->count);
	qr_write_u32(&out, chunk->crc);
	qr_write_u64(&out, chunk->is_conditional ? chunk->expected_offset : chunk->time_ns);
	qr_write_u32(&out, chunk->total_bytes | (is_attributed ? ATTRIBUTED_BIT : 0));
	qr_write_u32(&out, chunk->offset);
	qr_write_u8(&out, (uint8_t)(is_attributed ? WIRE_CHUNK_RECORDS : chunk->kind));
	qr_write_u8(&out,
		    (uint8_t)(chunk->is_numbered * NUMBERED | chunk->wants_receipt * WANTS_RECEIPT |
			      chunk->is_query * QUERY | chunk->is_conditional * CONDITIONAL));
	qr_write_u16(&out, chunk->serial);
	qr_write_u32(&out, chunk->owner);
	wire_message_end(&out, header, chunk->bulk.size_bytes);
	*writer = out;
}

static bool has_records(const struct wire_chunk *chunk)
{
	return chunk->sequence <= UINT64_MAX - chunk->count && chunk->bulk.size_bytes != 0 &&
	       chunk->offset < chunk->total_bytes &&
	       chunk->bulk.size_bytes <= chunk->total_bytes - chunk->offset &&
	       (chunk->kind == WIRE_CHUNK_OPAQUE || chunk->kind == WIRE_CHUNK_RELAYED ||
		chunk->count <= chunk->total_bytes / RECORD_PREFIX_BYTES);
}

/** Everything that speaks of records is zero. */
static bool is_end(const struct wire_chunk *chunk)
{
	return chunk->session != 0 && chunk->bulk.size_bytes == 0 && chunk->total_bytes == 0 &&
	       chunk->offset == 0 && chunk->crc == 0 && chunk->time_ns == 0 &&
	       chunk->kind == WIRE_CHUNK_RECORDS && !chunk->is_numbered && !chunk->is_conditional;
}

enum qr_error wire_get_chunk(const struct wire_message *message, struct wire_chunk *ret_chunk)
{
	struct qr_reader reader = wire_message_reader(message, WIRE_CHUNK);
	struct wire_chunk chunk;
	uint64_t time_or_offset;
	uint8_t flags;

	chunk.session = qr_read_u64(&reader);
	chunk.sequence = qr_read_u64(&reader);
	chunk.count = qr_read_u32(&reader);
	chunk.crc = qr_read_u32(&reader);
	time_or_offset = qr_read_u64(&reader);
	chunk.total_bytes = qr_read_u32(&reader);
	chunk.offset = qr_read_u32(&reader);
	chunk.kind = (enum wire_chunk_kind)wire_read_at_most(&reader, WIRE_CHUNK_BASE);
	wire_require(&reader, chunk.kind != WIRE_CHUNK_ATTRIBUTED); /* ATTRIBUTED_BIT says that */
	flags = wire_read_at_most(&reader, NUMBERED | WANTS_RECEIPT | QUERY | CONDITIONAL);
	chunk.is_numbered = (flags & NUMBERED) != 0;
	chunk.wants_receipt = (flags & WANTS_RECEIPT) != 0;
	chunk.is_query = (flags & QUERY) != 0;
	chunk.is_conditional = (flags & CONDITIONAL) != 0;
	chunk.time_ns = chunk.is_conditional ? 0 : time_or_offset;
	chunk.expected_offset = chunk.is_conditional ? time_or_offset : 0;
	chunk.serial = qr_read_u16(&reader);
	wire_require(&reader,
		     chunk.is_numbered || ((flags & ~CONDITIONAL) == 0 && chunk.serial == 0));
	chunk.owner = qr_read_u32(&reader);
	chunk.bulk = wire_read_rest(&reader);
	if (chunk.kind == WIRE_CHUNK_RECORDS && chunk.total_bytes >= ATTRIBUTED_BIT) {
		chunk.kind = WIRE_CHUNK_ATTRIBUTED;
		chunk.total_bytes -= ATTRIBUTED_BIT;
	}
	wire_require(&reader, chunk.count == 0 ? is_end(&chunk) : has_records(&chunk));
	if (!wire_message_is_whole(&reader))
		return QR_MALFORMED;

	*ret_chunk = chunk;
	return QR_OK;
}

/* On the wire, all details of a refusal share one number and one node. */
#define BUSY_HELD UINT32_MAX

static uint32_t pack_refusal(enum qr_error status, const struct wire_refusal *refusal)
{
	if (status == QR_UNSUPPORTED)
		return refusal->obstacle.is_unreachable;
	if (status == QR_TOO_LARGE)
		return refusal->record_max_bytes;
	if (status == QR_EXPIRED)
		return refusal->quiet_us;
	if (status == QR_FENCED)
		return DENIED_BY_FENCE;
	return refusal->is_held ? BUSY_HELD : refusal->retry_us;
}

static struct wire_refusal unpack_refusal(enum qr_error status, uint32_t number, qr_node node)
{
	if (status == QR_UNSUPPORTED)
		return (struct wire_refusal){.obstacle = {node, number != 0}};
	if (status == QR_TOO_LARGE)
		return (struct wire_refusal){.leader = node, .record_max_bytes = number};
	if (status == QR_EXPIRED)
		return (struct wire_refusal){.leader = node, .quiet_us = number};
	if (status == QR_BUSY && number == BUSY_HELD)
		return (struct wire_refusal){.leader = node, .is_held = true};
	return (struct wire_refusal){.leader = node, .retry_us = number};
}

static enum qr_error pack_status(enum qr_error status)
{
	if (status == QR_FENCED)
		return QR_DENIED;
	return status == QR_CONFLICT ? QR_OUT_OF_RANGE : status;
}

static void unpack_status(struct wire_chunk_reply *reply)
{
	if (reply->status == QR_DENIED && reply->refusal.retry_us == DENIED_BY_FENCE) {
		reply->status = QR_FENCED;
		reply->refusal.retry_us = 0;
	} else if (reply->status == QR_OUT_OF_RANGE) {
		reply->status = QR_CONFLICT;
		reply->refusal.end = reply->expected;
		reply->expected = 0;
	}
}

void wire_put_chunk_reply(struct qr_writer *writer, qr_group group,
			  const struct wire_chunk_reply *reply)
{
	struct qr_writer out = *writer;
	uint8_t *header = wire_message_begin(&out, WIRE_CHUNK_REPLY, group);

	QR_ASSERT(reply->answer_count <= WIRE_ANSWERS_MAX);

	qr_write_u64(&out, reply->session);
	qr_write_u64(&out, reply->sequence);
	qr_write_u64(&out, reply->status == QR_CONFLICT ? reply->refusal.end : reply->expected);
	qr_write_u32(&out, pack_refusal(reply->status, &reply->refusal));
	qr_write_u8(&out, (uint8_t)pack_status(reply->status));
	qr_write_u8(&out, reply->status == QR_UNSUPPORTED ? reply->refusal.obstacle.node
							  : reply->refusal.leader);
	qr_write_u8(&out, (uint8_t)reply->answer_count);
	qr_write_u8(&out, 0);
	qr_write_u32(&out, reply->owner);
	for (uint32_t i = 0; i < reply->answer_count; i++) {
		qr_write_u64(&out, reply->answers[i].sequence);
		qr_write_u64(&out, reply->answers[i].offset);
		qr_write_u32(&out, reply->answers[i].count);
		qr_write_u32(&out, reply->answers[i].crc);
	}
	wire_message_end(&out, header, 0);
	*writer = out;
}

enum qr_error wire_get_chunk_reply(const struct wire_message *message,
				   struct wire_chunk_reply *ret_reply)
{
	struct qr_reader reader = wire_message_reader(message, WIRE_CHUNK_REPLY);
	struct wire_chunk_reply reply;
	uint32_t number;

	reply.session = qr_read_u64(&reader);
	reply.sequence = qr_read_u64(&reader);
	reply.expected = qr_read_u64(&reader);
	number = qr_read_u32(&reader);
	reply.status = wire_read_status(&reader);
	reply.refusal = unpack_refusal(reply.status, number, wire_read_node(&reader));
	wire_require(&reader, reply.status != QR_UNSUPPORTED || number <= 1);
	unpack_status(&reply);
	reply.answer_count = wire_read_at_most(&reader, WIRE_ANSWERS_MAX);
	wire_read_zeros(&reader, 1);
	reply.owner = qr_read_u32(&reader);
	if (reader.failed ||
	    qr_reader_left(&reader) != (size_t)reply.answer_count * WIRE_ANSWER_BYTES)
		return QR_MALFORMED;
	for (uint32_t i = 0; i < reply.answer_count; i++) {
		struct wire_answer *answer = &reply.answers[i];

		answer->sequence = qr_read_u64(&reader);
		answer->offset = qr_read_u64(&reader);
		answer->count = qr_read_u32(&reader);
		answer->crc = qr_read_u32(&reader);
		wire_require(&reader, answer->count != 0);
		wire_require(&reader, answer->sequence <= UINT64_MAX - answer->count);
		wire_require(&reader, answer->offset <= UINT64_MAX - answer->count);
	}
	if (!wire_message_is_whole(&reader))
		return QR_MALFORMED;

	/* The unused tail is not copied: most replies carry a few answers. */
	memcpy(ret_reply, &reply, offsetof(struct wire_chunk_reply, answers));
	memcpy(ret_reply->answers, reply.answers, reply.answer_count * sizeof(reply.answers[0]));
	return QR_OK;
}

/* Parts, STEP, UNDECIDED and their replies. Owns no state. Byte tables: docs/formats/wire.md. */
#include "consensus/wire/transactions.h"
#include "consensus/base/assert.h"
#include "consensus/wire/message.h"

#define IS_FIRST 1u
#define HAS_EXPECTED 2u
#define ID_BYTES 20
#define CLAIM_MAX_BYTES (1 + QR_NOTE_MAX + 1 + QR_NAME_MAX + 3 * 8)

_Static_assert(4 + ID_BYTES + 15 + 2 * CLAIM_MAX_BYTES + 8 * WIRE_FORGETS_MAX + WIRE_PAGE_BYTES <=
		       WIRE_PART_HEADER_MAX,
	       "the largest header");
_Static_assert(WIRE_HEADER_BYTES + WIRE_MESSAGE_HEADER_BYTES + 9 +
			       WIRE_UNDECIDED_PARTS * (ID_BYTES + 38 + QR_NAME_MAX) <=
		       WIRE_DATAGRAM_SMALL,
	       "every path carries a full reply");
_Static_assert(WIRE_HEADER_BYTES + WIRE_MESSAGE_HEADER_BYTES + 14 + WIRE_PAGE_BYTES +
			       6 * sizeof(uint64_t) + 7 <=
		       WIRE_DATAGRAM_SMALL,
	       "and the reply to a step");

static void put_id(struct qr_writer *writer, const struct wire_transaction_id *id)
{
	qr_write_u32(writer, id->home);
	qr_write_u64(writer, id->transactor);
	qr_write_u64(writer, id->number);
}

static struct wire_transaction_id read_id(struct qr_reader *reader)
{
	struct wire_transaction_id id;

	id.home = qr_read_u32(reader);
	id.transactor = qr_read_u64(reader);
	id.number = qr_read_u64(reader);
	wire_require(reader, id.number != 0);
	return id;
}

static enum wire_transaction_state read_state(struct qr_reader *reader)
{
	return (enum wire_transaction_state)wire_read_at_most(reader, WIRE_TRANSACTION_FORGOTTEN);
}

static struct qr_span read_participants(struct qr_reader *reader)
{
	struct qr_span groups = wire_read_rest(reader);

	wire_require(reader, groups.size_bytes % sizeof(qr_group) == 0 &&
				     groups.size_bytes <= WIRE_PAGE_BYTES);
	return groups;
}

/* ---- parts ---- */

bool wire_is_participant(struct qr_span participants, qr_group group)
{
	for (size_t at = 0; at < participants.size_bytes; at += sizeof(group)) {
		struct qr_reader reader = qr_reader_over(participants.data + at, sizeof(group));

		if (qr_read_u32(&reader) == group)
			return true;
	}
	return false;
}

static void put_claim(struct qr_writer *writer, const struct wire_claim *claim)
{
	qr_note_write(writer, &claim->note);
	qr_name_write(writer, claim->name);
	if (claim->name[0] == '\0')
		return;
	qr_write_u64(writer, claim->member);
	qr_write_u64(writer, claim->from);
	qr_write_u64(writer, claim->until);
}

static void read_claim(struct qr_reader *reader, struct wire_claim *ret_claim)
{
	*ret_claim = (struct wire_claim){0};
	qr_note_read(reader, &ret_claim->note);
	qr_name_read(reader, ret_claim->name);
	wire_require(reader, ret_claim->name[0] != '\0' || ret_claim->note.size_bytes == 0);
	if (ret_claim->name[0] == '\0')
		return;
	ret_claim->member = qr_read_u64(reader);
	ret_claim->from = qr_read_u64(reader);
	ret_claim->until = qr_read_u64(reader);
	wire_require(reader, ret_claim->member != 0 && ret_claim->from <= ret_claim->until);
}

void wire_put_part(struct qr_writer *writer, const struct wire_part *part)
{
	struct qr_writer length = *writer;
	bool has_expected = part->expected != WIRE_ANY_OFFSET;

	QR_ASSERT(part->forget_count <= WIRE_FORGETS_MAX);
	qr_write_u32(writer, 0);
	put_id(writer, &part->id);
	qr_write_u8(writer, (uint8_t)part->op);
	qr_write_u8(writer, (uint8_t)(part->is_first * IS_FIRST | has_expected * HAS_EXPECTED));
	qr_write_u32(writer, part->timeout_ms);
	if (has_expected)
		qr_write_u64(writer, part->expected);
	put_claim(writer, &part->holder);
	put_claim(writer, &part->offset);
	qr_write_u8(writer, (uint8_t)part->forget_count);
	for (uint32_t f = 0; f < part->forget_count; f++)
		qr_write_u64(writer, part->forgets[f]);
	qr_write_bytes(writer, part->participants.data, part->participants.size_bytes);
	if (!writer->failed)
		qr_write_u32(&length, (uint32_t)(writer->at - length.at) - 4);
}

enum qr_error wire_next_part(struct qr_reader *body, struct wire_part *ret_part)
{
	uint32_t size_bytes = qr_read_u32(body);
	const uint8_t *header = qr_read_bytes(body, size_bytes);
	struct qr_reader reader;
	uint8_t flags;

	if (header == NULL)
		return QR_MALFORMED;
	reader = qr_reader_over(header, size_bytes);
	ret_part->id = read_id(&reader);
	ret_part->op = (enum wire_part_op)wire_read_at_most(&reader, WIRE_PART_WITHDRAW);
	flags = wire_read_at_most(&reader, IS_FIRST | HAS_EXPECTED);
	ret_part->is_first = (flags & IS_FIRST) != 0;
	ret_part->timeout_ms = qr_read_u32(&reader);
	ret_part->expected = (flags & HAS_EXPECTED) != 0 ? qr_read_u64(&reader) : WIRE_ANY_OFFSET;
	wire_require(&reader,
		     (flags & HAS_EXPECTED) == 0 ||
			     (ret_part->is_first && ret_part->expected != WIRE_ANY_OFFSET));
	read_claim(&reader, &ret_part->holder);
	read_claim(&reader, &ret_part->offset);
	ret_part->forget_count = wire_read_at_most(&reader, WIRE_FORGETS_MAX);
	for (uint32_t f = 0; f < ret_part->forget_count; f++)
		ret_part->forgets[f] = qr_read_u64(&reader);
	ret_part->participants = read_participants(&reader);
	wire_require(&reader, ret_part->timeout_ms <= WIRE_RELAYED_OPEN_MAX_MS);
	wire_require(&reader, ret_part->holder.name[0] == '\0' ||
				      ret_part->holder.name[0] == QR_NAME_OF_TRANSACTOR);
	wire_require(&reader, ret_part->offset.name[0] != QR_NAME_OF_TRANSACTOR);
	wire_require(&reader, ret_part->op <= WIRE_PART_PREPARE || qr_reader_left(body) == 0);
	return wire_message_is_whole(&reader) ? QR_OK : QR_MALFORMED;
}

/* ---- steps ---- */

void wire_put_step(struct qr_writer *writer, qr_group group, const struct wire_step *step)
{
	uint8_t *header = wire_message_begin(writer, WIRE_STEP, group);

	qr_write_u64(writer, step->request);
	qr_write_u8(writer, (uint8_t)step->op);
	put_id(writer, &step->id);
	qr_write_u64(writer, step->subject);
	if (step->op == WIRE_STEP_JOIN) {
		qr_write_u64(writer, step->memo);
		qr_write_u16(writer, (uint16_t)step->header.size_bytes);
		qr_write_bytes(writer, step->header.data, step->header.size_bytes);
	} else if (step->page != 0) {
		qr_write_u32(writer, step->page);
	}
	wire_message_end(writer, header, 0);
}

enum qr_error wire_get_step(const struct wire_message *message, struct wire_step *ret_step)
{
	struct qr_reader reader = wire_message_reader(message, WIRE_STEP);
	struct wire_step step = {0};

	step.request = qr_read_u64(&reader);
	step.op = (enum wire_step_op)wire_read_at_most(&reader, WIRE_STEP_LIST);
	step.id = read_id(&reader);
	step.subject = qr_read_u64(&reader);
	wire_require(&reader, step.op <= WIRE_STEP_ABORT || step.subject == WIRE_RELAYED_SUBJECT);
	if (step.op == WIRE_STEP_JOIN) {
		step.memo = qr_read_u64(&reader);
		step.header.size_bytes = qr_read_u16(&reader);
		step.header.data = qr_read_bytes(&reader, step.header.size_bytes);
	} else if (step.op == WIRE_STEP_LOOK && qr_reader_left(&reader) != 0) {
		step.page = qr_read_u32(&reader);
		wire_require(&reader, step.page != 0);
	}
	return wire_message_accept(&reader, ret_step, &step, sizeof(step));
}

void wire_put_step_reply(struct qr_writer *writer, qr_group group,
			 const struct wire_step_reply *reply)
{
	uint8_t *header = wire_message_begin(writer, WIRE_STEP_REPLY, group);

	qr_write_u64(writer, reply->request);
	qr_write_u8(writer, (uint8_t)reply->status);
	qr_write_u8(writer, reply->leader);
	qr_write_u8(writer, (uint8_t)reply->state);
	qr_write_u8(writer, (uint8_t)(reply->participants.size_bytes / sizeof(qr_group)));
	qr_write_bytes(writer, reply->participants.data, reply->participants.size_bytes);
	qr_write_u8(writer, reply->is_relayed);
	if (reply->is_relayed) {
		qr_write_u64(writer, reply->visible_end);
		qr_write_u64(writer, reply->memo);
		qr_write_u64(writer, reply->transactor);
		qr_write_u64(writer, reply->number);
		qr_write_u64(writer, reply->tag);
		qr_write_u64(writer, reply->time_ns);
		qr_note_write(writer, &reply->note);
		qr_write_u8(writer, 0); /* where the name of a note would begin */
	}
	if (reply->listed_count != 0) {
		QR_ASSERT(reply->is_relayed && reply->listed_count > WIRE_PAGE_GROUPS);
		qr_write_u32(writer, reply->listed_count);
		qr_write_u8(writer, reply->has_joined);
	}
	wire_message_end(writer, header, 0);
}

enum qr_error wire_get_step_reply(const struct wire_message *message,
				  struct wire_step_reply *ret_reply)
{
	struct qr_reader reader = wire_message_reader(message, WIRE_STEP_REPLY);
	struct wire_step_reply reply = {0};

	reply.request = qr_read_u64(&reader);
	reply.status = wire_read_status(&reader);
	reply.leader = wire_read_node(&reader);
	reply.state = read_state(&reader);
	reply.participants.size_bytes = qr_read_u8(&reader) * sizeof(qr_group);
	reply.participants.data = qr_read_bytes(&reader, reply.participants.size_bytes);
	reply.is_relayed = wire_read_bool(&reader);
	if (reply.is_relayed) {
		reply.visible_end = qr_read_u64(&reader);
		reply.memo = qr_read_u64(&reader);
		reply.transactor = qr_read_u64(&reader);
		reply.number = qr_read_u64(&reader);
		reply.tag = qr_read_u64(&reader);
		reply.time_ns = qr_read_u64(&reader);
		qr_note_read(&reader, &reply.note);
		wire_read_zeros(&reader, 1);
	}
	if (reply.is_relayed && qr_reader_left(&reader) != 0) {
		reply.listed_count = qr_read_u32(&reader);
		reply.has_joined = wire_read_bool(&reader);
		wire_require(&reader, reply.listed_count > WIRE_PAGE_GROUPS);
	}
	return wire_message_accept(&reader, ret_reply, &reply, sizeof(reply));
}

/* ---- undecided parts ---- */

void wire_put_undecided(struct qr_writer *writer, const struct wire_undecided *request)
{
	uint8_t *header = wire_message_begin(writer, WIRE_UNDECIDED, 0);

	qr_write_u64(writer, request->request);
	qr_write_u8(writer, request->is_overdue);
	qr_write_u32(writer, request->skip);
	wire_message_end(writer, header, 0);
}

enum qr_error wire_get_undecided(const struct wire_message *message,
				 struct wire_undecided *ret_request)
{
	struct qr_reader reader = wire_message_reader(message, WIRE_UNDECIDED);
	struct wire_undecided request;

	request.request = qr_read_u64(&reader);
	request.is_overdue = wire_read_bool(&reader);
	request.skip = qr_read_u32(&reader);
	return wire_message_accept(&reader, ret_request, &request, sizeof(request));
}

void wire_put_undecided_reply(struct qr_writer *writer, const struct wire_undecided_reply *reply)
{
	uint8_t *header = wire_message_begin(writer, WIRE_UNDECIDED_REPLY, 0);

	QR_ASSERT(reply->count <= WIRE_UNDECIDED_PARTS);
	qr_write_u64(writer, reply->request);
	qr_write_u8(writer, (uint8_t)reply->count);
	for (uint32_t p = 0; p < reply->count; p++) {
		const struct wire_undecided_part *part = &reply->parts[p];

		put_id(writer, &part->id);
		qr_write_u64(writer, part->subject);
		qr_write_u32(writer, part->group);
		qr_write_u8(writer, (uint8_t)part->state);
		qr_write_u64(writer, part->first);
		qr_write_u64(writer, part->end);
		qr_write_u64(writer, part->age_ns);
		qr_name_write(writer, part->name);
	}
	wire_message_end(writer, header, 0);
}

enum qr_error wire_get_undecided_reply(const struct wire_message *message,
				       struct wire_undecided_reply *ret_reply)
{
	struct qr_reader reader = wire_message_reader(message, WIRE_UNDECIDED_REPLY);
	struct wire_undecided_reply reply = {0};

	reply.request = qr_read_u64(&reader);
	reply.count = wire_read_at_most(&reader, WIRE_UNDECIDED_PARTS);
	for (uint32_t p = 0; p < reply.count; p++) {
		struct wire_undecided_part *part = &reply.parts[p];

		part->id = read_id(&reader);
		part->subject = qr_read_u64(&reader);
		part->group = qr_read_u32(&reader);
		part->state = read_state(&reader);
		part->first = qr_read_u64(&reader);
		part->end = qr_read_u64(&reader);
		part->age_ns = qr_read_u64(&reader);
		qr_name_read(&reader, part->name);
	}
	return wire_message_accept(&reader, ret_reply, &reply, sizeof(reply));
}

/* The codecs of mailbox.h. They own nothing, and accept any bytes. */
#include "consensus/wire/mailbox.h"

#include "consensus/wire/message.h"

#define REPLY_BYTES (8 + 1 + 1 + 1 + 1 + 8 + 8 + 8)

_Static_assert(WIRE_HEADER_BYTES + WIRE_MESSAGE_HEADER_BYTES + REPLY_BYTES + WIRE_PRESENCES_BYTES <=
		       WIRE_DATAGRAM_SMALL,
	       "a reply passes every path");
_Static_assert(WIRE_HEADER_BYTES + WIRE_LETTER_HEADER_BYTES + WIRE_LETTER_BYTES <=
		       WIRE_DATAGRAM_SMALL,
	       "a letter passes every path");

void wire_write_presence(struct qr_writer *writer, const struct wire_presence *presence)
{
	qr_write_u64(writer, presence->id);
	qr_write_u8(writer, (uint8_t)presence->state);
	qr_write_u8(writer, presence->is_elected);
	qr_write_u8(writer, presence->answers);
	qr_write_u64(writer, presence->applied);
	qr_write_u32(writer, presence->version);
	qr_write_u32(writer, presence->version_min);
	qr_write_u32(writer, presence->version_max);
	qr_name_write(writer, presence->name);
}

bool wire_next_presence(struct qr_reader *page, struct wire_presence *ret_presence)
{
	struct wire_presence presence = {0};
	struct qr_span name;

	if (page->failed || qr_reader_left(page) == 0)
		return false;
	presence.id = qr_read_u64(page);
	presence.state = (enum wire_instance_state)wire_read_at_most(page, WIRE_INSTANCE_LEFT);
	presence.is_elected = wire_read_bool(page);
	presence.answers = wire_read_bool(page);
	presence.applied = qr_read_u64(page);
	presence.version = qr_read_u32(page);
	presence.version_min = qr_read_u32(page);
	presence.version_max = qr_read_u32(page);
	name.size_bytes = qr_read_u8(page);
	name.data = qr_read_bytes(page, name.size_bytes);
	wire_require(page, !page->failed && presence.id != 0 && presence.state != 0 &&
				   wire_candidate_name_is_valid(name));
	if (page->failed)
		return false;
	memcpy(presence.name, name.data, name.size_bytes);
	*ret_presence = presence;
	return true;
}

void wire_put_check_in(struct qr_writer *writer, qr_group group,
		       const struct wire_check_in *check_in)
{
	uint8_t *header = wire_message_begin(writer, WIRE_CHECK_IN, group);

	qr_write_u64(writer, check_in->request);
	qr_write_u64(writer, check_in->caller);
	qr_write_u64(writer, check_in->first);
	if (check_in->presence.id != 0)
		wire_write_presence(writer, &check_in->presence);
	wire_message_end(writer, header, 0);
}

enum qr_error wire_get_check_in(const struct wire_message *message,
				struct wire_check_in *ret_check_in)
{
	struct qr_reader reader = wire_message_reader(message, WIRE_CHECK_IN);
	struct wire_check_in check_in = {.request = qr_read_u64(&reader)};

	check_in.caller = qr_read_u64(&reader);
	check_in.first = qr_read_u64(&reader);
	if (wire_next_presence(&reader, &check_in.presence))
		wire_require(&reader, check_in.caller == 0);
	return wire_message_accept(&reader, ret_check_in, &check_in, sizeof(check_in));
}

void wire_put_check_in_reply(struct qr_writer *writer, qr_group group,
			     const struct wire_check_in_reply *reply)
{
	uint8_t *header = wire_message_begin(writer, WIRE_CHECK_IN_REPLY, group);

	qr_write_u64(writer, reply->request);
	qr_write_u8(writer, (uint8_t)reply->status);
	qr_write_u8(writer, reply->leader);
	qr_write_u8(writer, reply->is_settled);
	qr_write_u8(writer, reply->may_query);
	qr_write_u64(writer, reply->end);
	qr_write_u64(writer, reply->applied);
	qr_write_u64(writer, reply->last);
	qr_write_bytes(writer, reply->presences.data, reply->presences.size_bytes);
	wire_message_end(writer, header, 0);
}

enum qr_error wire_get_check_in_reply(const struct wire_message *message,
				      struct wire_check_in_reply *ret_reply)
{
	struct qr_reader reader = wire_message_reader(message, WIRE_CHECK_IN_REPLY);
	struct wire_check_in_reply reply = {.request = qr_read_u64(&reader)};
	struct wire_presence presence;

	reply.status = wire_read_status(&reader);
	reply.leader = wire_read_node(&reader);
	reply.is_settled = wire_read_bool(&reader);
	reply.may_query = wire_read_bool(&reader);
	reply.end = qr_read_u64(&reader);
	reply.applied = qr_read_u64(&reader);
	reply.last = qr_read_u64(&reader);
	reply.presences = (struct qr_span){reader.at, qr_reader_left(&reader)};
	wire_require(&reader, reply.presences.size_bytes <= WIRE_PRESENCES_BYTES);
	while (wire_next_presence(&reader, &presence))
		continue;
	return wire_message_accept(&reader, ret_reply, &reply, sizeof(reply));
}

void wire_put_letter(struct qr_writer *writer, qr_group group, const struct wire_letter *letter)
{
	uint8_t *header = wire_message_begin(writer, WIRE_LETTER, group);

	qr_write_u64(writer, letter->to);
	qr_write_u64(writer, letter->from);
	qr_write_u8(writer, (uint8_t)letter->kind);
	qr_write_bytes(writer, letter->body.data, letter->body.size_bytes);
	wire_message_end(writer, header, 0);
}

enum qr_error wire_get_letter(const struct wire_message *message, struct wire_letter *ret_letter)
{
	struct qr_reader reader = wire_message_reader(message, WIRE_LETTER);
	struct wire_letter letter = {.to = qr_read_u64(&reader)};

	letter.from = qr_read_u64(&reader);
	letter.kind = (enum wire_letter_kind)wire_read_at_most(&reader, WIRE_LETTER_QUERIES);
	letter.body = wire_read_rest(&reader);
	wire_require(&reader, letter.kind != 0 && letter.to != 0 && letter.from != 0 &&
				      letter.body.size_bytes <= WIRE_LETTER_BYTES);
	return wire_message_accept(&reader, ret_letter, &letter, sizeof(letter));
}

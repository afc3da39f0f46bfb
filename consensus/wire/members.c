/*
 * MEMBERS and MEMBERS_REPLY: who belongs to a group. Owns no state. The byte table is
 * docs/formats/wire.md.
 */
#include "consensus/wire/members.h"
#include "consensus/wire/message.h"

void wire_put_members(struct qr_writer *writer, qr_group group, const struct wire_members *members)
{
	uint8_t *header = wire_message_begin(writer, WIRE_MEMBERS, group);

	qr_write_u64(writer, members->request);
	qr_write_u8(writer, (uint8_t)members->op);
	qr_write_u8(writer, members->to);
	qr_write_zeros(writer, 6);
	qr_write_u64(writer, members->known);
	qr_write_u64(writer, members->voters);
	qr_write_u64(writer, members->learners);
	wire_message_end(writer, header, 0);
}

enum qr_error wire_get_members(const struct wire_message *message, struct wire_members *ret_members)
{
	struct qr_reader reader = wire_message_reader(message, WIRE_MEMBERS);
	struct wire_members members;

	members.request = qr_read_u64(&reader);
	members.op = (enum wire_members_op)wire_read_at_most(&reader, WIRE_MEMBERS_CONTINUE);
	members.to = wire_read_node(&reader);
	wire_read_zeros(&reader, 6);
	members.known = qr_read_u64(&reader);
	members.voters = qr_read_u64(&reader);
	members.learners = qr_read_u64(&reader);
	return wire_message_accept(&reader, ret_members, &members, sizeof(members));
}

void wire_put_members_reply(struct qr_writer *writer, qr_group group,
			    const struct wire_members_reply *reply)
{
	uint8_t *header = wire_message_begin(writer, WIRE_MEMBERS_REPLY, group);

	qr_write_u64(writer, reply->request);
	qr_write_u8(writer, (uint8_t)reply->status);
	qr_write_u8(writer, reply->leader);
	qr_write_u8(writer, reply->committed);
	qr_write_u8(writer, reply->format);
	qr_write_u8(writer, reply->obstacle);
	qr_write_u8(writer, reply->is_unreachable);
	qr_write_zeros(writer, 2);
	qr_write_u64(writer, reply->index);
	qr_write_u64(writer, reply->configuration.voters);
	qr_write_u64(writer, reply->configuration.voters_outgoing);
	qr_write_u64(writer, reply->configuration.learners);
	wire_message_end(writer, header, 0);
}

enum qr_error wire_get_members_reply(const struct wire_message *message,
				     struct wire_members_reply *ret_reply)
{
	struct qr_reader reader = wire_message_reader(message, WIRE_MEMBERS_REPLY);
	struct wire_members_reply reply;

	reply.request = qr_read_u64(&reader);
	reply.status = wire_read_status(&reader);
	reply.leader = wire_read_node(&reader);
	reply.committed = wire_read_bool(&reader);
	reply.format = qr_read_u8(&reader);
	reply.obstacle = wire_read_node(&reader);
	reply.is_unreachable = wire_read_bool(&reader);
	wire_read_zeros(&reader, 2);
	reply.index = qr_read_u64(&reader);
	reply.configuration = (struct qr_configuration){.voters = qr_read_u64(&reader)};
	reply.configuration.voters_outgoing = qr_read_u64(&reader);
	reply.configuration.learners = qr_read_u64(&reader);
	return wire_message_accept(&reader, ret_reply, &reply, sizeof(reply));
}

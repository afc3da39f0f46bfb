/*
 * LAYOUT, DELETED and CLOSED. Owns no state. The byte tables are in docs/formats/wire.md.
 */
#include "consensus/wire/layout.h"

#include "consensus/wire/message.h"

void wire_put_layout(struct qr_writer *writer, const struct wire_layout *layout)
{
	uint8_t *header = wire_message_begin(writer, (enum wire_type)WIRE_LAYOUT, 0);

	qr_write_u64(writer, layout->version);
	qr_write_u32(writer, layout->crc);
	qr_write_u32(writer, layout->total_bytes);
	qr_write_u32(writer, layout->offset);
	qr_write_u8(writer, (uint8_t)layout->kind);
	qr_write_zeros(writer, 3);
	qr_write_bytes(writer, layout->bulk.data, layout->bulk.size_bytes);
	wire_message_end(writer, header, 0);
}

enum qr_error wire_get_layout(const struct qr_reader *messages, struct wire_layout *ret_layout)
{
	struct qr_reader reader = *messages;
	struct wire_layout layout;
	qr_group group;

	if (!wire_enter_last(&reader, WIRE_LAYOUT, &group))
		return QR_NOT_FOUND;
	layout.version = qr_read_u64(&reader);
	layout.crc = qr_read_u32(&reader);
	layout.total_bytes = qr_read_u32(&reader);
	layout.offset = qr_read_u32(&reader);
	layout.kind = (enum wire_layout_kind)wire_read_at_most(&reader, WIRE_LAYOUT_ANSWER);
	wire_read_zeros(&reader, 3);
	layout.bulk = wire_read_rest(&reader);
	wire_require(&reader, group == 0);
	wire_require(&reader, layout.kind == WIRE_LAYOUT_ANSWER
				      ? layout.offset + layout.bulk.size_bytes <= layout.total_bytes
				      : layout.bulk.size_bytes == 0);
	return wire_message_accept(&reader, ret_layout, &layout, sizeof(layout));
}

void wire_put_deleted(struct qr_writer *writer, qr_group group)
{
	wire_message_end(writer, wire_message_begin(writer, (enum wire_type)WIRE_DELETED, group),
			 0);
}

void wire_put_closed(struct qr_writer *writer, qr_group group)
{
	wire_message_end(writer, wire_message_begin(writer, (enum wire_type)WIRE_CLOSED, group), 0);
}

static enum qr_error get_empty(const struct qr_reader *messages, uint8_t type, qr_group *ret_group)
{
	struct qr_reader reader = *messages;
	qr_group group;

	if (!wire_enter_last(&reader, type, &group))
		return QR_NOT_FOUND;
	if (!wire_message_is_whole(&reader))
		return QR_MALFORMED;

	*ret_group = group;
	return QR_OK;
}

enum qr_error wire_get_deleted(const struct qr_reader *messages, qr_group *ret_group)
{
	return get_empty(messages, WIRE_DELETED, ret_group);
}

enum qr_error wire_get_closed(const struct qr_reader *messages, qr_group *ret_group)
{
	return get_empty(messages, WIRE_CLOSED, ret_group);
}

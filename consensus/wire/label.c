/* The codec of label.h. It owns nothing, and accepts any bytes. */
#include "consensus/wire/label.h"

struct qr_span wire_label_encode(const struct wire_label *label,
				 uint8_t ret_bytes[WIRE_LABEL_MAX_BYTES])
{
	struct qr_writer writer = qr_writer_over(ret_bytes, WIRE_LABEL_MAX_BYTES);

	qr_write_u8(&writer, (uint8_t)label->kind);
	qr_write_u64(&writer, label->author);
	if (wire_label_has_sender(label)) {
		qr_write_u64(&writer, label->sender.words[0]);
		qr_write_u64(&writer, label->sender.words[1]);
		qr_write_u64(&writer, label->sequence);
	}
	if (wire_label_is_call(label)) {
		qr_write_u32(&writer, label->ticket);
		qr_write_u32(&writer, label->answerer);
	}
	return (struct qr_span){ret_bytes, qr_writer_size(&writer)};
}

enum qr_error wire_label_decode(const struct wire_record *record, struct wire_label *ret_label)
{
	struct qr_reader reader =
		qr_reader_over(record->header_bytes.data, record->header_bytes.size_bytes);
	struct wire_record_header header;
	struct wire_label label = {.kind = WIRE_LABEL_COMMAND};

	if (record->header_count != 0 && wire_record_next_header(&reader, &header) &&
	    header.name.size_bytes == strlen(WIRE_LABEL_NAME) &&
	    memcmp(header.name.data, WIRE_LABEL_NAME, strlen(WIRE_LABEL_NAME)) == 0) {
		reader = qr_reader_over(header.value.data, header.value.size_bytes);
		label.kind = (enum wire_label_kind)qr_read_u8(&reader);
		label.author = qr_read_u64(&reader);
		if (wire_label_has_sender(&label)) {
			label.sender.words[0] = qr_read_u64(&reader);
			label.sender.words[1] = qr_read_u64(&reader);
			label.sequence = qr_read_u64(&reader);
		}
		if (wire_label_is_call(&label)) {
			label.ticket = qr_read_u32(&reader);
			label.answerer = qr_read_u32(&reader);
		}
		if (reader.failed || qr_reader_left(&reader) != 0 ||
		    label.kind < WIRE_LABEL_COMMAND || label.kind > WIRE_LABEL_SENT_CALL)
			return QR_MALFORMED;
	}
	*ret_label = label;
	return QR_OK;
}

static bool fits_kind(struct qr_span value, enum wire_label_kind kind)
{
	if (kind == WIRE_LABEL_CONTROL)
		return wire_machine_op_is_known(value);
	if (kind == WIRE_LABEL_TICK)
		return value.size_bytes == 0;
	return kind != WIRE_LABEL_DIGESTS || value.size_bytes % WIRE_DIGEST_PAIR_BYTES == 0;
}

enum qr_error wire_machine_check(const struct wire_record *record, struct wire_label *ret_label)
{
	return record->value.size_bytes <= WIRE_COMMAND_MAX_BYTES &&
			       wire_label_decode(record, ret_label) == QR_OK &&
			       fits_kind(record->value, ret_label->kind)
		       ? QR_OK
		       : QR_CONFIG;
}

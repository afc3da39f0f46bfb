/* Names, notes and cursors as bytes. Owns no state. */
#include "consensus/base/cursor.h"

#define NOTE_BIT 0x80u /* in the length of a note; no name is that long */

bool qr_name_is_valid(struct qr_span name)
{
	for (size_t i = 0; i < name.size_bytes; i++) {
		uint8_t byte = name.data[i];
		uint8_t lower = byte | 0x20;

		if (!(lower >= 'a' && lower <= 'z') && !(byte >= '0' && byte <= '9') &&
		    byte != '.' && byte != '_' && byte != '-')
			return false;
	}
	return name.size_bytes != 0 && name.size_bytes <= QR_NAME_MAX && name.data[0] != '.';
}

void qr_name_write(struct qr_writer *writer, const char *name)
{
	qr_write_u8(writer, (uint8_t)strlen(name));
	qr_write_bytes(writer, name, strlen(name));
}

void qr_name_read(struct qr_reader *reader, char ret_name[QR_NAME_MAX + 1])
{
	struct qr_span name = {.size_bytes = qr_read_u8(reader)};
	size_t prefix;

	memset(ret_name, 0, QR_NAME_MAX + 1);
	name.data = qr_read_bytes(reader, name.size_bytes);
	if (reader->failed || name.size_bytes == 0)
		return;
	prefix = name.data[0] == QR_NAME_OF_TRANSACTOR;
	if (name.size_bytes == prefix ||
	    (name.size_bytes <= QR_NAME_MAX &&
	     qr_name_is_valid((struct qr_span){name.data + prefix, name.size_bytes - prefix}))) {
		memcpy(ret_name, name.data, name.size_bytes);
	} else {
		reader->failed = true;
	}
}

void qr_note_write(struct qr_writer *writer, const struct qr_note *note)
{
	if (note->size_bytes == 0)
		return;
	qr_write_u8(writer, (uint8_t)(NOTE_BIT | note->size_bytes));
	qr_write_bytes(writer, note->bytes, note->size_bytes);
}

void qr_note_read(struct qr_reader *reader, struct qr_note *ret_note)
{
	struct qr_reader ahead = *reader;
	uint8_t length = qr_read_u8(&ahead);
	const uint8_t *bytes;

	*ret_note = (struct qr_note){0};
	if (length <= NOTE_BIT)
		return;
	*reader = ahead;
	bytes = qr_read_bytes(reader, length - NOTE_BIT);
	if (bytes == NULL)
		return;
	ret_note->size_bytes = (uint8_t)(length - NOTE_BIT);
	memcpy(ret_note->bytes, bytes, ret_note->size_bytes);
}

void qr_slot_write(struct qr_writer *writer, uint32_t slot)
{
	qr_write_u8(writer, slot < UINT8_MAX ? (uint8_t)slot : UINT8_MAX);
	if (slot >= UINT8_MAX)
		qr_write_u16(writer, (uint16_t)(slot - UINT8_MAX));
}

uint32_t qr_slot_read(struct qr_reader *reader)
{
	uint32_t slot = qr_read_u8(reader);

	return slot < UINT8_MAX ? slot : slot + qr_read_u16(reader);
}

void qr_cursor_write(struct qr_writer *writer, const struct qr_cursor *cursor)
{
	qr_note_write(writer, &cursor->note);
	qr_name_write(writer, cursor->name);
	qr_write_u64(writer, cursor->index);
	qr_write_u64(writer, cursor->offset);
	qr_write_u64(writer, cursor->member);
	qr_write_u64(writer, cursor->time_ns);
	qr_write_u64(writer, cursor->creator);
}

struct qr_cursor qr_cursor_read(struct qr_reader *reader)
{
	struct qr_cursor cursor;

	qr_note_read(reader, &cursor.note);
	qr_name_read(reader, cursor.name);
	cursor.index = qr_read_u64(reader);
	cursor.offset = qr_read_u64(reader);
	cursor.member = qr_read_u64(reader);
	cursor.time_ns = qr_read_u64(reader);
	cursor.creator = qr_read_u64(reader);
	return cursor;
}

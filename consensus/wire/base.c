/* A base's cursor, pieces and survivors as bytes. Owns no state. */
#include "consensus/wire/base.h"

#define NOTE_FIELDS(FIELD)                                                                         \
	FIELD(start)                                                                               \
	FIELD(after)                                                                               \
	FIELD(last)                                                                                \
	FIELD(size_bytes)                                                                          \
	FIELD(tail)                                                                                \
	FIELD(pause_ns)                                                                            \
	FIELD(oldest_ns)                                                                           \
	FIELD(tombstones)                                                                          \
	FIELD(horizon)                                                                             \
	FIELD(horizon_ns)
#define READ_FIELD(name) base.name = qr_read_u64(&reader);
#define WRITE_FIELD(name) qr_write_u64(&writer, base->name);

struct wire_base wire_base_of(const struct qr_cursor *cursor)
{
	struct qr_reader reader = qr_reader_over(cursor->note.bytes, cursor->note.size_bytes);
	struct wire_base base = {.id = cursor->member, .end = cursor->offset};

	NOTE_FIELDS(READ_FIELD)
	if (base.last == 0)
		base.last = cursor->index;
	if (base.horizon_ns == 0)
		base.horizon_ns = cursor->time_ns;
	if (reader.failed || base.start > base.end || base.after >= base.last ||
	    base.last > cursor->index)
		return (struct wire_base){0};
	return base;
}

struct qr_note wire_base_note(const struct wire_base *base)
{
	struct qr_note note = {0};
	struct qr_writer writer = qr_writer_over(note.bytes, sizeof(note.bytes));

	NOTE_FIELDS(WRITE_FIELD)
	note.size_bytes = (uint8_t)qr_writer_size(&writer);
	return note;
}

void wire_put_base_piece(struct qr_writer *writer, const struct wire_base_piece *piece)
{
	qr_write_u64(writer, piece->id);
	qr_write_u64(writer, piece->first);
	qr_write_u64(writer, piece->end);
	qr_write_u64(writer, piece->time_ns);
	qr_write_bytes(writer, piece->survivors.data, piece->survivors.size_bytes);
}

enum qr_error wire_get_base_piece(struct qr_span body, struct wire_base_piece *ret_piece)
{
	struct qr_reader reader = qr_reader_over(body.data, body.size_bytes);
	struct wire_base_piece piece;

	piece.id = qr_read_u64(&reader);
	piece.first = qr_read_u64(&reader);
	piece.end = qr_read_u64(&reader);
	piece.time_ns = qr_read_u64(&reader);
	if (reader.failed || piece.first >= piece.end)
		return QR_MALFORMED;
	piece.survivors = (struct qr_span){reader.at, qr_reader_left(&reader)};
	*ret_piece = piece;
	return QR_OK;
}

bool wire_next_survivor(struct qr_reader *survivors, struct wire_survivor *ret_survivor)
{
	struct wire_survivor survivor;

	if (qr_reader_left(survivors) == 0)
		return false;
	survivor.offset = qr_read_u64(survivors);
	survivor.time_ns = qr_read_u64(survivors);
	survivor.record.data = survivors->at;
	(void)qr_read_bytes(survivors, qr_read_u32(survivors));
	if (survivors->failed)
		return false;
	survivor.record.size_bytes = (size_t)(survivors->at - survivor.record.data);
	*ret_survivor = survivor;
	return true;
}

bool wire_survivors_are_valid(struct qr_span survivors, qr_offset first, qr_offset end)
{
	struct qr_reader reader = qr_reader_over(survivors.data, survivors.size_bytes);
	struct wire_survivor survivor;

	while (wire_next_survivor(&reader, &survivor)) {
		struct qr_reader bytes =
			qr_reader_over(survivor.record.data, survivor.record.size_bytes);
		struct wire_record record;

		if (survivor.offset < first || survivor.offset >= end ||
		    wire_record_next(&bytes, true, &record) != QR_OK)
			return false;
		first = survivor.offset + 1;
	}
	return !reader.failed;
}

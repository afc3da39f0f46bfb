/* A base's cursor, pieces and survivors as bytes. Owns no state. */
#include "consensus/wire/base.h"

/* No survivor can have this offset, so it marks a packed piece. */
#define PACKED_MARK UINT64_MAX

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
	if (qr_reader_left(&reader) != 0) {
		base.retention_bytes = qr_read_u64(&reader);
		base.discount_ppm = qr_read_u32(&reader);
		base.is_packed = qr_read_u8(&reader) != 0;
		base.is_thorough = qr_read_u8(&reader) != 0;
	}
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
	qr_write_u64(&writer, base->retention_bytes);
	qr_write_u32(&writer, base->discount_ppm);
	qr_write_u8(&writer, base->is_packed);
	qr_write_u8(&writer, base->is_thorough);
	note.size_bytes = (uint8_t)qr_writer_size(&writer);
	return note;
}

void wire_put_base_piece(struct qr_writer *writer, const struct wire_base_piece *piece)
{
	qr_write_u64(writer, piece->id);
	qr_write_u64(writer, piece->first);
	qr_write_u64(writer, piece->end);
	qr_write_u64(writer, piece->time_ns);
	if (piece->is_packed) {
		qr_write_u64(writer, PACKED_MARK);
		qr_write_u64(writer, piece->end_ms);
	}
	qr_write_bytes(writer, piece->survivors.data, piece->survivors.size_bytes);
}

bool wire_piece_is_packed(struct qr_span body)
{
	struct qr_reader reader = qr_reader_over(body.data, body.size_bytes);

	(void)qr_read_bytes(&reader, WIRE_PIECE_HEADER_BYTES);
	return qr_read_u64(&reader) == PACKED_MARK && !reader.failed;
}

enum qr_error wire_get_base_piece(struct qr_span body, struct wire_base_piece *ret_piece)
{
	struct qr_reader reader = qr_reader_over(body.data, body.size_bytes);
	struct wire_base_piece piece = {0};

	piece.id = qr_read_u64(&reader);
	piece.first = qr_read_u64(&reader);
	piece.end = qr_read_u64(&reader);
	piece.time_ns = qr_read_u64(&reader);
	piece.is_packed = wire_piece_is_packed(body);
	if (piece.is_packed) {
		(void)qr_read_u64(&reader);
		piece.end_ms = qr_read_u64(&reader);
	}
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

uint64_t wire_survivors_end_ms(struct qr_span survivors)
{
	struct qr_reader reader = qr_reader_over(survivors.data, survivors.size_bytes);
	struct wire_survivor survivor;
	uint64_t end_ms = 0;

	while (wire_next_survivor(&reader, &survivor))
		end_ms = qr_later(end_ms, wire_records_end_ms(survivor.record, survivor.time_ns));
	return end_ms;
}

static void recode(uint8_t *survivors, size_t size_bytes, bool subtracts)
{
	struct qr_reader reader = qr_reader_over(survivors, size_bytes);
	struct wire_survivor previous = {0};
	struct wire_survivor one;

	for (size_t at = 0; wire_next_survivor(&reader, &one);
	     at = (size_t)(reader.at - survivors)) {
		struct qr_writer writer =
			qr_writer_over(survivors + at, WIRE_SURVIVOR_HEADER_BYTES);

		if (subtracts) {
			qr_write_u64(&writer, one.offset - previous.offset);
			qr_write_u64(&writer, one.time_ns - previous.time_ns);
		} else {
			one.offset += previous.offset;
			one.time_ns += previous.time_ns;
			qr_write_u64(&writer, one.offset);
			qr_write_u64(&writer, one.time_ns);
		}
		previous = one;
	}
}

void wire_survivors_subtract(uint8_t *survivors, size_t size_bytes)
{
	recode(survivors, size_bytes, true);
}

void wire_survivors_accumulate(uint8_t *survivors, size_t size_bytes)
{
	recode(survivors, size_bytes, false);
}

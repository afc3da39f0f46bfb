/*
 * A row is a series of steps, and a zero byte. A step is one byte, which says how many bytes of the
 * last row stay (5 bits) and how many are then replaced (3 bits), and the new bytes.
 */
#include "consensus/wire/rows.h"

#include "consensus/base/assert.h"
#include "consensus/wire/message.h"

#define WORD_BYTES 8u /* most are equal, and are skipped whole */
#define KEPT_MAX 31u
#define REPLACED_MAX 7u
#define REPLACED_BITS 3

bool wire_rows_put(struct wire_rows *rows, const struct qr_writer *row)
{
	size_t size_bytes = qr_writer_size(row);
	struct qr_writer writer = rows->writer;
	size_t done = 0;

	QR_ASSERT(!row->failed && size_bytes <= sizeof(rows->last));
	for (size_t at = 0; at < size_bytes; at++) {
		size_t end = at;

		if (at % WORD_BYTES == 0 && at + WORD_BYTES <= size_bytes &&
		    memcmp(row->start + at, rows->last + at, WORD_BYTES) == 0)
			at += WORD_BYTES - 1;
		if (at < done || row->start[at] == rows->last[at])
			continue;
		while (end < size_bytes && end - at < REPLACED_MAX &&
		       row->start[end] != rows->last[end])
			end++;
		for (; at - done > KEPT_MAX; done += KEPT_MAX)
			qr_write_u8(&writer, KEPT_MAX << REPLACED_BITS);
		qr_write_u8(&writer, (uint8_t)((at - done) << REPLACED_BITS | (end - at)));
		qr_write_bytes(&writer, row->start + at, end - at);
		done = end;
	}
	qr_write_u8(&writer, 0);
	if (writer.failed)
		return false;
	rows->writer = writer;
	memcpy(rows->last, row->start, size_bytes);
	return true;
}

struct qr_reader wire_rows_next(struct wire_rows *rows)
{
	struct qr_writer last = qr_writer_over(rows->last, sizeof(rows->last));
	struct qr_reader row = qr_reader_over(rows->last, sizeof(rows->last));

	for (uint8_t step; (step = qr_read_u8(&rows->reader)) != 0;) {
		(void)qr_write_room(&last, step >> REPLACED_BITS);
		for (unsigned i = 0; i < (step & REPLACED_MAX); i++)
			qr_write_u8(&last, qr_read_u8(&rows->reader));
	}
	wire_require(&row, !rows->reader.failed && !last.failed);
	return row;
}

/* The codecs of letters.h. They own nothing, and accept any bytes. */
#include "dataplane/client/state_machine/letters.h"

#include "consensus/base/assert.h"
#include "consensus/base/crc.h"

#define OF_QUERY 1u /* a flag */
#define IS_SPLIT 2u /* a flag: the total, the position and the checksum follow */
#define RESULT_BYTES (4 + 1 + 1 + 2)
#define SPLIT_BYTES (4u + 4 + 4)
#define PIECE_BYTES (WIRE_LETTER_BYTES - RESULT_BYTES - SPLIT_BYTES)
#define REMINDER_BYTES (4 + 8 + 4)
#define QUERY_BYTES (4 + 2)

_Static_assert(QUERY_BYTES + QUORATE_QUERY_BYTES_MAX <= WIRE_LETTER_BYTES, "a query is one letter");

static bool begin_item(struct dp_mailbox *mailbox, uint64_t to, enum wire_letter_kind kind,
		       size_t size_bytes, struct qr_writer *ret_writer)
{
	uint8_t *room = dp_mailbox_write(mailbox, to, kind, size_bytes);

	if (room != NULL)
		*ret_writer = qr_writer_over(room, size_bytes);
	return room != NULL;
}

bool dp_letters_send_result(struct dp_mailbox *mailbox, uint64_t to, struct dp_result_piece result)
{
	const struct qr_span whole = result.bytes;
	bool is_split = whole.size_bytes > PIECE_BYTES;
	uint32_t checksum = is_split ? qr_crc32c(0, whole.data, whole.size_bytes) : 0;
	size_t at = is_split && result.at < whole.size_bytes ? result.at : 0;

	QR_ASSERT(whole.size_bytes <= QUORATE_REPLY_BYTES_MAX);
	do {
		size_t size_bytes = qr_earlier(whole.size_bytes - at, PIECE_BYTES);
		struct qr_writer writer;

		if (!begin_item(mailbox, to, WIRE_LETTER_RESULTS,
				RESULT_BYTES + (is_split ? SPLIT_BYTES : 0) + size_bytes, &writer))
			return false;
		qr_write_u32(&writer, result.ticket);
		qr_write_u8(&writer,
			    (result.is_of_query ? OF_QUERY : 0) | (is_split ? IS_SPLIT : 0));
		qr_write_u8(&writer, (uint8_t)result.status);
		qr_write_u16(&writer, (uint16_t)size_bytes);
		if (is_split) {
			qr_write_u32(&writer, (uint32_t)whole.size_bytes);
			qr_write_u32(&writer, (uint32_t)at);
			qr_write_u32(&writer, checksum);
		}
		if (size_bytes != 0)
			qr_write_bytes(&writer, whole.data + at, size_bytes);
		at += size_bytes;
	} while (at < whole.size_bytes);
	return true;
}

bool dp_letters_next_piece(struct qr_reader *body, struct dp_result_piece *ret_piece)
{
	struct dp_result_piece piece = {.ticket = qr_read_u32(body)};
	uint8_t flags = qr_read_u8(body);
	uint8_t status = qr_read_u8(body);

	piece.total_bytes = qr_read_u16(body);
	piece.bytes.size_bytes = piece.total_bytes;
	if ((flags & IS_SPLIT) != 0) {
		piece.total_bytes = qr_read_u32(body);
		piece.at = qr_read_u32(body);
		piece.checksum = qr_read_u32(body);
	}
	piece.bytes.data = qr_read_bytes(body, piece.bytes.size_bytes);
	if (body->failed || flags > (OF_QUERY | IS_SPLIT) || status >= QR_ERROR_COUNT ||
	    status == QR_AGAIN || piece.total_bytes > QUORATE_REPLY_BYTES_MAX ||
	    piece.at + piece.bytes.size_bytes > piece.total_bytes)
		return false;
	piece.is_of_query = (flags & OF_QUERY) != 0;
	piece.status = (enum qr_error)status;
	*ret_piece = piece;
	return true;
}

bool dp_letters_send_reminder(struct dp_mailbox *mailbox, uint64_t to,
			      const struct dp_reminder *reminder)
{
	struct qr_writer writer;

	if (!begin_item(mailbox, to, WIRE_LETTER_REMINDER, REMINDER_BYTES, &writer))
		return false;
	qr_write_u32(&writer, reminder->ticket);
	qr_write_u64(&writer, reminder->offset);
	qr_write_u32(&writer, reminder->at);
	return true;
}

bool dp_letters_next_reminder(struct qr_reader *body, struct dp_reminder *ret_reminder)
{
	ret_reminder->ticket = qr_read_u32(body);
	ret_reminder->offset = qr_read_u64(body);
	ret_reminder->at = qr_read_u32(body);
	return !body->failed;
}

bool dp_letters_send_query(struct dp_mailbox *mailbox, uint64_t to, const struct dp_query *query)
{
	struct qr_writer writer;

	if (!begin_item(mailbox, to, WIRE_LETTER_QUERIES, QUERY_BYTES + query->bytes.size_bytes,
			&writer))
		return false;
	qr_write_u32(&writer, query->ticket);
	qr_write_u16(&writer, (uint16_t)query->bytes.size_bytes);
	qr_write_bytes(&writer, query->bytes.data, query->bytes.size_bytes);
	return true;
}

bool dp_letters_next_query(struct qr_reader *body, struct dp_query *ret_query)
{
	ret_query->ticket = qr_read_u32(body);
	ret_query->bytes.size_bytes = qr_read_u16(body);
	ret_query->bytes.data = qr_read_bytes(body, ret_query->bytes.size_bytes);
	return !body->failed && ret_query->bytes.size_bytes <= QUORATE_QUERY_BYTES_MAX;
}

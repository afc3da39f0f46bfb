/* Recognizes urgent records and pieces of checkpoints. Owns no state. */
#include "consensus/wire/control.h"

#include <string.h>

#define DIGITS_MAX 18

static bool take_text(struct qr_reader *cursor, const char *text)
{
	size_t length = strlen(text);

	if ((size_t)(cursor->end - cursor->at) < length || memcmp(cursor->at, text, length) != 0)
		return false;
	cursor->at += length;
	return true;
}

static bool take_number(struct qr_reader *cursor, uint64_t *ret_number, const char *suffix)
{
	unsigned digits = 0;

	*ret_number = 0;
	while (digits < DIGITS_MAX && cursor->at < cursor->end && *cursor->at >= '0' &&
	       *cursor->at <= '9') {
		*ret_number = *ret_number * 10 + (uint64_t)(*cursor->at++ - '0');
		digits++;
	}
	return digits > 0 && take_text(cursor, suffix);
}

bool wire_control_is_urgent(struct qr_span record)
{
	struct qr_reader cursor = qr_reader_over(record.data, record.size_bytes);

	return take_text(&cursor, WIRE_URGENT_PREFIX);
}

bool wire_piece_parse(const void *record, size_t size_bytes, struct wire_piece *ret_piece)
{
	struct qr_reader cursor = qr_reader_over(record, size_bytes);
	struct wire_piece piece;
	uint64_t last;

	if (!take_text(&cursor, WIRE_PIECE_PREFIX) ||
	    !take_number(&cursor, &piece.checkpoint, ",") ||
	    !take_number(&cursor, &piece.at.next, ",") ||
	    !take_number(&cursor, &piece.at.cost_bytes, ",") ||
	    !take_number(&cursor, &piece.base.next, ",") ||
	    !take_number(&cursor, &piece.base.cost_bytes, ",") ||
	    !take_number(&cursor, &piece.number, ",") ||
	    !take_number(&cursor, &last, WIRE_PIECE_INFIX))
		return false;
	if (last > 1 || cursor.at == cursor.end || cursor.end[-1] != '}' ||
	    piece.base.next > piece.at.next || piece.base.cost_bytes > piece.at.cost_bytes)
		return false;
	piece.is_last = last == 1;
	piece.text = (const char *)cursor.at;
	piece.text_bytes = (size_t)(cursor.end - cursor.at) - 1;
	*ret_piece = piece;
	return true;
}

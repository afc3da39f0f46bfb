/* The table of levels, and LEVEL. Owns no state. The byte table is docs/formats/wire.md. */
#include "consensus/wire/level.h"

#include "consensus/wire/message.h"
#include "consensus/wire/revocations.h"

#define ROW(major, minor, patch, log, state) {#major "." #minor "." #patch, log, state},

const struct wire_level_row *wire_level_row(uint64_t level)
{
	static const struct wire_level_row rows[] = {WIRE_LEVELS(ROW)};

	return &rows[qr_later(qr_earlier(level, WIRE_LEVEL_NEWEST), 1) - 1];
}

void wire_put_peer_level(struct qr_writer *writer, const struct wire_level *level,
			 struct wire_revocations revocations)
{
	uint8_t *header = wire_message_begin(writer, (enum wire_type)WIRE_LEVEL, 0);

	qr_write_u8(writer, level->confirmed);
	qr_write_u8(writer, level->newest);
	qr_write_u8(writer, level->daemon);
	if (revocations.is_present)
		qr_write_u64(writer, revocations.end);
	wire_message_end(writer, header, 0);
}

void wire_put_level(struct qr_writer *writer, const struct wire_level *level)
{
	wire_put_peer_level(writer, level, (struct wire_revocations){0});
}

enum qr_error wire_next_peer_level(struct qr_reader *rest, struct wire_level *ret_level,
				   struct wire_revocations *ret_revocations)
{
	struct wire_revocations revocations = {0};
	struct wire_level level = {0};
	qr_group group;

	if (wire_enter_last(rest, WIRE_LEVEL, &group)) {
		level.confirmed = qr_read_u8(rest);
		level.newest = qr_read_u8(rest);
		level.daemon = qr_read_u8(rest);
		revocations.is_present = qr_reader_left(rest) >= sizeof(revocations.end);
		revocations.end = revocations.is_present ? qr_read_u64(rest) : 0;
		(void)wire_read_rest(rest); /* A later release may add fields. */
		if (rest->failed || level.newest == 0 || level.confirmed > level.newest)
			return QR_MALFORMED;
	}
	*ret_level = level;
	*ret_revocations = revocations;
	return QR_OK;
}

enum qr_error wire_next_level(struct qr_reader *rest, struct wire_level *ret_level)
{
	struct wire_revocations ignored;

	return wire_next_peer_level(rest, ret_level, &ignored);
}

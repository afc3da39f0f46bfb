/*
 * The snapshot where this log begins, for a replica that lacks what lies in front of it: its file,
 * a piece at a time. The receiver verifies it. The giver only follows the file's checksum to notice
 * damage, so that it can offer the next snapshot in an emergency. The header that it sends names
 * the current agreed start, which may be before that snapshot (start.c).
 *
 * The file may be used again between two pieces. Then it has another base, and the next piece is
 * refused; what was mixed in between does not hold.
 */
#include "consensus/base/assert.h"
#include "consensus/base/crc.h"
#include "storage/engine/internal.h"

#define FAILURES_MAX 2 /* one may be a bad read of a sound file */

/** The earliest that is neither in front of the origin nor skipped. */
const struct store_snapshot *store_snapshot_to_give(const struct store_log *log)
{
	const struct store_snapshot *first = NULL;

	for (uint32_t n = 0; n < STORE_SNAPSHOTS; n++) {
		const struct store_snapshot *file = &log->snapshots.files[n];

		if (store_snapshot_can_begin(file, log->slots.current.format) &&
		    file->base.index > log->skipped_index &&
		    file->base.index >= log->origin.base.index &&
		    (first == NULL || file->base.index < first->base.index))
			first = file;
	}
	return first;
}

void store_give_skip_damaged(struct store_log *log)
{
	if (log->give_check.failures >= FAILURES_MAX && log->skipped_index < log->give_check.index)
		log->skipped_index = log->give_check.index;
}

static const struct store_snapshot *find(const struct store_log *log, qr_index base)
{
	for (uint32_t n = 0; n < STORE_SNAPSHOTS; n++) {
		const struct store_snapshot *file = &log->snapshots.files[n];

		if (file->serial != 0 && file->base.index == base)
			return file;
	}
	return NULL;
}

enum qr_error store_give_begin(struct store_log *log, qr_index base, uint32_t at_bytes,
			       struct store_snapshot_buffer piece)
{
	const struct store_snapshot *file = find(log, base);
	uint64_t file_bytes;

	QR_ASSERT(!store_give_is_busy(log) && at_bytes % QR_BLOCK_BYTES == 0);
	if (log->condition == QR_POISONED) /* it asks nothing of the disk any more */
		return QR_POISONED;
	if (file == NULL)
		return QR_NOT_FOUND;
	file_bytes = store_snapshot_file_bytes(file);
	if (at_bytes >= file_bytes)
		return QR_OUT_OF_RANGE;
	if (piece.size_bytes > file_bytes - at_bytes)
		piece.size_bytes = file_bytes - at_bytes;
	log->give = (struct store_give){.file = (uint32_t)(file - log->snapshots.files),
					.serial = file->serial,
					.at_bytes = at_bytes,
					.file_bytes = (uint32_t)file_bytes,
					.piece = piece,
					.wanted = true,
					.result = QR_AGAIN};
	return QR_OK;
}

bool store_give_is_busy(const struct store_log *log)
{
	return log->give.wanted || log->give.inflight;
}

enum qr_error store_give_end(const struct store_log *log, uint32_t *ret_bytes,
			     uint32_t *ret_file_bytes)
{
	*ret_bytes = (uint32_t)log->give.piece.size_bytes;
	*ret_file_bytes = log->give.file_bytes;
	return log->give.result;
}

unsigned store_give_poll(struct store_log *log, struct store_op *ret_op)
{
	struct store_give *give = &log->give;

	if (!give->wanted)
		return 0;
	*ret_op = (struct store_op){
		.kind = STORE_OP_READ_SNAPSHOT,
		.group = log->parameters.group,
		.segment = give->file,
		.offset_bytes = give->at_bytes,
		.data = give->piece.data,
		.size_bytes = (uint32_t)give->piece.size_bytes,
		.blocks = (uint32_t)(give->piece.size_bytes / QR_BLOCK_BYTES),
		.tag = store_tag(STORE_PART_GIVE, 0),
	};
	give->wanted = false;
	give->inflight = true;
	return 1;
}

/** Extend the checksum by the piece that was read. Errors: QR_CORRUPT. */
static enum qr_error check_piece(struct store_give_check *check, const struct store_give *give,
				 const struct store_snapshot *file)
{
	uint64_t body_end = STORE_SNAPSHOT_HEADER_BYTES + store_snapshot_body_bytes(file);
	uint64_t end = give->at_bytes + give->piece.size_bytes;
	struct store_snapshot header;

	if (give->at_bytes == 0) {
		if (store_snapshot_decode(give->piece.data, &header) != QR_OK ||
		    header.serial != file->serial)
			return QR_CORRUPT;
		check->bytes = STORE_SNAPSHOT_HEADER_BYTES;
		check->crc = 0;
	}
	end = end < body_end ? end : body_end;
	if (check->bytes < give->at_bytes || check->bytes >= end)
		return QR_OK;
	check->crc = qr_crc32c(check->crc, give->piece.data + (check->bytes - give->at_bytes),
			       end - check->bytes);
	check->bytes = end;
	if (end < body_end)
		return QR_OK;
	if (check->crc != file->body_crc)
		return QR_CORRUPT;
	check->failures = 0;
	return QR_OK;
}

void store_give_complete(struct store_log *log, enum qr_error result)
{
	struct store_give *give = &log->give;
	struct store_give_check *check = &log->give_check;
	const struct store_snapshot *file = &log->snapshots.files[give->file];

	QR_ASSERT(give->inflight);
	give->inflight = false;
	give->result = result;
	if (file->serial != give->serial)
		return; /* the file is being used again */
	if (check->serial != file->serial) {
		*check = (struct store_give_check){.serial = file->serial,
						   .index = file->base.index};
	}
	if (result == QR_OK)
		give->result = check_piece(check, give, file);
	check->failures += give->result != QR_OK;
	if (give->result == QR_OK && give->at_bytes == 0) {
		struct store_snapshot header = *file;

		store_snapshot_stamp(log, &header);
		store_snapshot_encode(give->piece.data, &header);
	}
}

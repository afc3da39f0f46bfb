/*
 * Owns the survivors of one stretch of the log, and the compressor. A piece stays plain if packing
 * fails or gains nothing. The leader stores a packed piece without decompressing it, so this file
 * checks that each one can be restored.
 */
#include "control/daemon/compaction/pieces.h"

#include "consensus/base/assert.h"
#include "control/shared/base/heap.h"

#include <stdlib.h>
#include <zstd.h>

/* A node walks a plain piece for each slice, and decompresses a packed one within a turn. */
static const struct {
	size_t survivor_bytes;
	int level;
} packings[] = {
	[CTL_PACKING_NONE] = {32u << 10, 0},
	[CTL_PACKING_FAST] = {256u << 10, 3},
	[CTL_PACKING_THOROUGH] = {1u << 20, 9},
};

struct ctl_pieces {
	uint32_t record_max_bytes;
	size_t room_bytes; /* of each of the four buffers */
	uint8_t *survivors;
	size_t added_bytes;
	size_t cut_bytes;
	uint8_t *differences;
	uint8_t *frame;
	uint8_t *body;
	ZSTD_CCtx *encoder;
	ZSTD_DCtx *decoder;
};

struct ctl_pieces *ctl_pieces_create(size_t stretch_bytes, uint32_t record_max_bytes)
{
	struct ctl_pieces *pieces = ctl_heap_take(1, sizeof(*pieces));

	pieces->record_max_bytes = record_max_bytes;
	pieces->room_bytes = stretch_bytes + record_max_bytes + CTL_PIECE_EXTRA_BYTES;
	pieces->survivors = ctl_heap_resize(NULL, pieces->room_bytes, 1);
	pieces->differences = ctl_heap_resize(NULL, pieces->room_bytes, 1);
	pieces->frame = ctl_heap_resize(NULL, pieces->room_bytes, 1);
	pieces->body = ctl_heap_resize(NULL, pieces->room_bytes, 1);
	pieces->encoder = ZSTD_createCCtx();
	pieces->decoder = ZSTD_createDCtx();
	return pieces;
}

void ctl_pieces_destroy(struct ctl_pieces *pieces)
{
	if (pieces == NULL)
		return;
	(void)ZSTD_freeCCtx(pieces->encoder);
	(void)ZSTD_freeDCtx(pieces->decoder);
	free(pieces->survivors);
	free(pieces->differences);
	free(pieces->frame);
	free(pieces->body);
	free(pieces);
}

size_t ctl_pieces_waiting_bytes(const struct ctl_pieces *pieces)
{
	return pieces->added_bytes - pieces->cut_bytes;
}

void ctl_pieces_clear(struct ctl_pieces *pieces)
{
	pieces->added_bytes = pieces->cut_bytes = 0;
}

/* A plain record gains a byte of flags. */
size_t ctl_survivor_bytes(const struct wire_survivor *stored, const struct wire_record *record)
{
	return WIRE_SURVIVOR_HEADER_BYTES +
	       (stored->record.size_bytes != 0
			? stored->record.size_bytes
			: WIRE_RECORD_PREFIX_BYTES + 1 + record->value.size_bytes);
}

void ctl_pieces_add(struct ctl_pieces *pieces, const struct wire_survivor *stored,
		    const struct wire_record *record)
{
	struct qr_writer writer = qr_writer_over(pieces->survivors + pieces->added_bytes,
						 pieces->room_bytes - pieces->added_bytes);

	qr_write_u64(&writer, stored->offset);
	qr_write_u64(&writer, stored->time_ns);
	if (stored->record.size_bytes == 0) {
		wire_put_record(&writer, record, (uint32_t)record->value.size_bytes + 1);
	} else {
		qr_write_bytes(&writer, stored->record.data, stored->record.size_bytes);
	}
	QR_ASSERT(!writer.failed);
	pieces->added_bytes += qr_writer_size(&writer);
}

/** Shorten a plain piece to `limit_bytes` of survivors, but keep at least one survivor. */
static struct wire_base_piece shorten(struct wire_base_piece piece, size_t limit_bytes)
{
	struct qr_reader reader = qr_reader_over(piece.survivors.data, piece.survivors.size_bytes);
	struct wire_survivor survivor;

	piece.survivors.size_bytes = 0;
	while (wire_next_survivor(&reader, &survivor)) {
		size_t size_bytes = (size_t)(reader.at - piece.survivors.data);

		if (piece.survivors.size_bytes != 0 && size_bytes > limit_bytes) {
			piece.end = survivor.offset;
			piece.time_ns = survivor.time_ns;
			break;
		}
		piece.survivors.size_bytes = size_bytes;
	}
	return piece;
}

/** Compress survivors into `frame`. Returns the frame's size, or 0 if they should stay plain. */
static size_t compress(struct ctl_pieces *pieces, struct qr_span plain, int level)
{
	size_t size_bytes;

	if (plain.size_bytes > WIRE_UNPACKED_MAX_BYTES || pieces->encoder == NULL ||
	    pieces->decoder == NULL)
		return 0;
	memcpy(pieces->differences, plain.data, plain.size_bytes);
	wire_survivors_subtract(pieces->differences, plain.size_bytes);
	size_bytes = ZSTD_compressCCtx(pieces->encoder, pieces->frame, pieces->room_bytes,
				       pieces->differences, plain.size_bytes, level);
	if (ZSTD_isError(size_bytes) ||
	    WIRE_PACKED_HEADER_BYTES + size_bytes >= WIRE_PIECE_HEADER_BYTES + plain.size_bytes ||
	    ZSTD_decompressDCtx(pieces->decoder, pieces->body, pieces->room_bytes, pieces->frame,
				size_bytes) != plain.size_bytes)
		return 0;
	return memcmp(pieces->body, pieces->differences, plain.size_bytes) == 0 ? size_bytes : 0;
}

struct qr_span ctl_pieces_cut(struct ctl_pieces *pieces, enum ctl_packing packing,
			      struct wire_base_piece *rest)
{
	size_t body_max_bytes = pieces->record_max_bytes + CTL_PIECE_EXTRA_BYTES;
	struct qr_writer writer = qr_writer_over(pieces->body, pieces->room_bytes);
	size_t limit_bytes = qr_earlier(packings[packing].survivor_bytes, 64 * body_max_bytes);
	struct wire_base_piece piece = {0};
	size_t frame_bytes = 0;

	rest->survivors = (struct qr_span){pieces->survivors + pieces->cut_bytes,
					   ctl_pieces_waiting_bytes(pieces)};
	while (packing != CTL_PACKING_NONE) { /* ends at the latest with a single survivor */
		piece = shorten(*rest, limit_bytes);
		frame_bytes = compress(pieces, piece.survivors, packings[packing].level);
		if (frame_bytes == 0 || WIRE_PACKED_HEADER_BYTES + frame_bytes <= body_max_bytes)
			break;
		if (piece.survivors.size_bytes > limit_bytes) {
			frame_bytes = 0; /* The leader spills no packed piece. */
			break;
		}
		limit_bytes =
			piece.survivors.size_bytes * pieces->record_max_bytes / frame_bytes * 7 / 8;
	}
	if (frame_bytes == 0) {
		piece = shorten(*rest, qr_earlier(packings[CTL_PACKING_NONE].survivor_bytes,
						  pieces->record_max_bytes));
	}
	pieces->cut_bytes += piece.survivors.size_bytes;
	rest->first = piece.end;
	piece.is_packed = frame_bytes != 0;
	if (piece.is_packed) {
		piece.end_ms = wire_survivors_end_ms(piece.survivors);
		piece.survivors = (struct qr_span){pieces->frame, frame_bytes};
	}
	wire_put_base_piece(&writer, &piece);
	QR_ASSERT(!writer.failed);
	return (struct qr_span){pieces->body, qr_writer_size(&writer)};
}

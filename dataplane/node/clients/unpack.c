/*
 * Owns the piece that was decompressed last, and the position of its last reader. Nothing here is
 * durable. A turn decompresses at most one piece, so that many readers do not hold up appends.
 */
#include "dataplane/node/clients/unpack.h"

#include "consensus/base/assert.h"

#define ZSTD_STATIC_LINKING_ONLY /* for a decoder that never allocates */
#include <zstd.h>

struct dp_unpacker {
	uint64_t next_turn;	      /* the first that may decompress */
	struct wire_base_piece piece; /* with plain survivors; all zeros: there is none */
	qr_offset from;
	struct qr_reader rest; /* the survivors from that offset on */
	ZSTD_DCtx *decoder;    /* NULL until the first piece */
	uint8_t survivors[WIRE_UNPACKED_MAX_BYTES];
	uint64_t workspace[];
};

struct dp_unpacker *dp_unpacker_create(struct qr_arena *arena)
{
	return qr_arena_take(arena, sizeof(struct dp_unpacker) + ZSTD_estimateDCtxSize(), 64);
}

static bool decompress(struct dp_unpacker *unpacker, struct wire_base_piece piece)
{
	size_t size_bytes;

	if (unpacker->decoder == NULL) {
		unpacker->decoder =
			ZSTD_initStaticDCtx(unpacker->workspace, ZSTD_estimateDCtxSize());
	}
	QR_ASSERT(unpacker->decoder != NULL);
	unpacker->piece = (struct wire_base_piece){0};
	size_bytes = ZSTD_decompressDCtx(unpacker->decoder, unpacker->survivors,
					 sizeof(unpacker->survivors), piece.survivors.data,
					 piece.survivors.size_bytes);
	if (ZSTD_isError(size_bytes))
		return false;
	wire_survivors_accumulate(unpacker->survivors, size_bytes);
	piece.survivors = (struct qr_span){unpacker->survivors, size_bytes};
	if (!wire_survivors_are_valid(piece.survivors, piece.first, piece.end))
		return false;
	unpacker->piece = piece;
	unpacker->from = UINT64_MAX;
	return true;
}

enum qr_error dp_unpack(struct dp_unpacker *unpacker, uint64_t turn, qr_offset from,
			struct wire_base_piece *piece)
{
	const struct wire_base_piece *cached = &unpacker->piece;
	struct wire_survivor survivor;
	struct qr_reader ahead;

	if (cached->id != piece->id || cached->end != piece->end) {
		if (turn < unpacker->next_turn)
			return QR_AGAIN;
		unpacker->next_turn = turn + 1;
		if (!decompress(unpacker, *piece))
			return QR_CORRUPT;
	}
	if (from < unpacker->from) {
		unpacker->rest =
			qr_reader_over(cached->survivors.data, cached->survivors.size_bytes);
	}
	unpacker->from = from;
	ahead = unpacker->rest;
	while (wire_next_survivor(&ahead, &survivor) && survivor.offset < from)
		unpacker->rest = ahead;
	piece->survivors = (struct qr_span){unpacker->rest.at, qr_reader_left(&unpacker->rest)};
	piece->is_packed = false;
	return QR_OK;
}

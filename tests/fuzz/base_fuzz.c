/*
 * Any bytes as a piece of a base, after three that choose a read. If a leader would accept the
 * piece, the slices of that read are well formed, and hold exactly the survivors that it
 * asks for. An odd first byte wraps the survivors in a zstd frame, as the differences of a packed
 * piece.
 */
#include "consensus/base/assert.h"
#include "dataplane/node/clients/slice.h"
#include "dataplane/node/clients/unpack.h"
#include "tests/fuzz/fuzz.h"

#include <zstd.h>

#define CHOICE_BYTES 3
#define SLICES_MAX 1000

/** Take the survivor that the reader must get next. */
static struct wire_survivor expect(struct qr_reader *survivors, qr_offset from)
{
	struct wire_survivor survivor = {.offset = UINT64_MAX};

	while (wire_next_survivor(survivors, &survivor) && survivor.offset < from)
		survivor.offset = UINT64_MAX;
	return survivor;
}

static void check_slice(const struct dp_slice *slice, const struct dp_read *read,
			struct qr_reader *wanted)
{
	const struct wire_records *records = &slice->records;
	struct qr_reader reader = qr_reader_over(slice->bulk, slice->bytes);
	struct qr_reader ahead = *wanted;
	struct wire_survivor got;

	QR_ASSERT(records->count != 0 && slice->bytes <= slice->room);
	if (records->kind == WIRE_CHUNK_ATTRIBUTED) {
		got = expect(read->piece_offset == 0 ? wanted : &ahead, records->offset);
		QR_ASSERT(got.offset == records->offset && got.time_ns == records->time_ns);
		QR_ASSERT(memcmp(got.record.data + records->piece_offset, slice->bulk,
				 slice->bytes) == 0);
		return;
	}
	QR_ASSERT(wire_survivors_are_valid((struct qr_span){slice->bulk, slice->bytes},
					   records->offset, read->next));
	while (wire_next_survivor(&reader, &got))
		QR_ASSERT(expect(wanted, records->offset).offset == got.offset);
	ahead = *wanted;
	QR_ASSERT(read->next == records->offset + records->count &&
		  expect(&ahead, records->offset).offset >= read->next);
}

/** Returns false if a node would refuse to serve the piece. */
static bool unpack(struct wire_base_piece *piece, bool packs)
{
	static _Alignas(64) uint8_t memory[2 * WIRE_UNPACKED_MAX_BYTES];
	static struct dp_unpacker *unpacker;
	static uint8_t frame[8192];
	static uint64_t turn;

	if (unpacker == NULL) {
		unpacker = dp_unpacker_create(
			&(struct qr_arena){.base = memory, .size_bytes = sizeof(memory)});
	}
	if (packs) {
		size_t size_bytes = ZSTD_compress(frame, sizeof(frame), piece->survivors.data,
						  piece->survivors.size_bytes, 1);

		piece->survivors =
			(struct qr_span){frame, ZSTD_isError(size_bytes) ? 0 : size_bytes};
	} else if (!piece->is_packed) {
		return wire_survivors_are_valid(piece->survivors, piece->first, piece->end);
	}
	piece->id = ++turn;
	return dp_unpack(unpacker, turn, piece->first, piece) == QR_OK;
}

/** The quick walk over timestamps agrees with the decoder of records. */
static void check_timestamps(struct qr_span survivors)
{
	struct qr_reader reader = qr_reader_over(survivors.data, survivors.size_bytes);
	struct wire_survivor one;
	uint64_t end_ms = 0;

	while (wire_next_survivor(&reader, &one)) {
		struct qr_reader bytes = qr_reader_over(one.record.data, one.record.size_bytes);
		struct wire_record record;

		QR_ASSERT(wire_record_next(&bytes, true, &record) == QR_OK);
		if (record.has_timestamp && record.timestamp_ns >= 0)
			one.time_ns = (uint64_t)record.timestamp_ns;
		end_ms = qr_later(end_ms, wire_end_ms(one.time_ns));
	}
	QR_ASSERT(end_ms == wire_survivors_end_ms(survivors));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	struct dp_read read = {.attributes = true};
	struct wire_base_piece piece;
	struct qr_reader wanted;
	uint8_t bulk[300];

	(void)wire_records_end_ms((struct qr_span){data, size_bytes}, 0);
	if (size_bytes < CHOICE_BYTES ||
	    wire_get_base_piece((struct qr_span){data + CHOICE_BYTES, size_bytes - CHOICE_BYTES},
				&piece) != QR_OK ||
	    !unpack(&piece, data[0] % 2 != 0))
		return 0;
	check_timestamps(piece.survivors);
	wanted = qr_reader_over(piece.survivors.data, piece.survivors.size_bytes);
	read.next = piece.first + data[0] % (piece.end - piece.first);
	read.base.end = piece.end;
	for (unsigned n = 0; n < SLICES_MAX && read.next < piece.end; n++) {
		struct dp_slice slice = {
			.records.offset = read.next, .bulk = bulk, .room = 24u + data[1]};

		slice.limit = data[2] % (slice.room + 1);
		dp_slice_fill_base(&slice, &read, &piece);
		check_slice(&slice, &read, &wanted);
	}
	return 0;
}

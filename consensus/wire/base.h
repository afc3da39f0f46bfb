/*
 * The base of a compacted partition: the records below an offset that have survived compaction,
 * with their offsets and append times. docs/formats/compaction.md has the bytes and the rules.
 *
 * A cleaner appends the base to the partition's own log, in *pieces* that take no offsets. It then
 * publishes the base with one write to a reserved cursor.
 */
#ifndef QR_WIRE_BASE_H
#define QR_WIRE_BASE_H

#include "consensus/base/cursor.h"
#include "consensus/wire/record.h"

#define WIRE_BASE_CURSOR "@" /* no group and no transactor can have this name */
#define WIRE_PIECE_HEADER_BYTES 32u
#define WIRE_SURVIVOR_HEADER_BYTES 16u
#define WIRE_PACKED_HEADER_BYTES (WIRE_PIECE_HEADER_BYTES + 16)
#define WIRE_UNPACKED_MAX_BYTES ((1u << 20) + 4096) /* of the survivors in one packed piece */

/** What the reserved cursor says. All zeros: the partition was never compacted. */
struct wire_base {
	uint64_t id;	 /* of its pieces; 0: there is no base yet */
	qr_offset start; /* the base replaces the records from here */
	qr_offset end;	 /* up to here */
	qr_index after;	 /* the pieces lie after this entry, */
	qr_index last;	 /* up to this one; 0 when written: the entry of that write */

	/* Only cleaners use the rest. */
	uint64_t size_bytes;
	qr_block tail;	     /* the log from here on awaits compaction, except for the pieces */
	qr_ns pause_ns;	     /* no cleaner begins sooner after the cursor was written */
	uint64_t oldest_ns;  /* the append time of the first survivor; 0: there is none */
	uint64_t tombstones; /* in the base */
	qr_offset horizon;   /* the tombstones below it were in a base by the time `horizon_ns` */
	uint64_t horizon_ns; /* 0 when written: the time of that write */

	/* These are 0 in a note of release 0.3.0. */
	uint64_t retention_bytes; /* the limit that the round applied */
	uint32_t discount_ppm;	  /* retention does not charge this share of the packed size */
	bool is_packed;
	bool is_thorough; /* fast packing has once left the survivors too large */
};

/** The body of a chunk of the kind WIRE_CHUNK_BASE. The pieces of a base leave no gaps. */
struct wire_base_piece {
	uint64_t id;
	qr_offset first;
	qr_offset end;
	uint64_t time_ns; /* stands in for the append times after the last survivor */
	struct qr_span survivors;
	bool is_packed;	 /* `survivors` is a zstd frame of the result of wire_survivors_subtract */
	bool is_spilled; /* set by a node: the only survivor is a reference */
	uint64_t end_ms; /* of a packed piece: wire_survivors_end_ms */
};

struct wire_survivor {
	qr_offset offset;
	uint64_t time_ns;
	struct qr_span record; /* with attributes, and with its length in front */
};

static inline bool wire_is_base_cursor(const char *name)
{
	return name[0] == WIRE_BASE_CURSOR[0] && name[1] == '\0';
}

struct wire_base wire_base_of(const struct qr_cursor *cursor);
/** The note that completes a cursor whose offset is the base's end, and whose member is its id. */
struct qr_note wire_base_note(const struct wire_base *base);

void wire_put_base_piece(struct qr_writer *writer, const struct wire_base_piece *piece);
/** Decode the header. Errors: QR_MALFORMED. */
QR_MUST_USE enum qr_error wire_get_base_piece(struct qr_span body,
					      struct wire_base_piece *ret_piece);
/** Returns false at the end, and when the reader fails. */
bool wire_next_survivor(struct qr_reader *survivors, struct wire_survivor *ret_survivor);
/** True if all records are well formed, and their offsets ascend within [first, end). */
bool wire_survivors_are_valid(struct qr_span survivors, qr_offset first, qr_offset end);
/** Like wire_records_end_ms; 0 if there are no survivors. */
uint64_t wire_survivors_end_ms(struct qr_span survivors);
/** True if the body of a piece needs log format 4. */
bool wire_piece_is_packed(struct qr_span body);
/** Replace each offset and append time by its difference to the previous one, in place. */
void wire_survivors_subtract(uint8_t *survivors, size_t size_bytes);
/** Undo wire_survivors_subtract. Accepts any bytes. */
void wire_survivors_accumulate(uint8_t *survivors, size_t size_bytes);

#endif

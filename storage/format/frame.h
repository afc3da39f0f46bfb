/*
 * A frame holds consecutive entries without their padding, and without the header fields that a
 * reader can compute. Unpacking restores every byte. docs/formats/frames.md has the byte tables.
 */
#ifndef QR_STORE_FORMAT_FRAME_H
#define QR_STORE_FORMAT_FRAME_H

#include "storage/format/entry.h"

#define STORE_FRAME_HEADER_BYTES 80
#define STORE_SPAN_BLOCKS 128u
#define STORE_SPAN_BYTES ((size_t)STORE_SPAN_BLOCKS * QR_BLOCK_BYTES)
#define STORE_GAIN_ONE_IN 5u /* packing must save a fifth of the blocks */
#define STORE_FRAME_FIELDS 7

/** A span is the part of the log space that one frame can cover. Each stride begins a span. */
struct store_span {
	qr_block first;
	qr_block end;
};

struct store_span store_span_of(uint32_t stride_blocks, qr_block block);

struct store_frame {
	uint64_t cluster;
	qr_group group;
	qr_block block; /* of the first entry, like the next three fields */
	qr_index index;
	qr_offset first_offset;
	uint64_t chain;
	uint32_t blocks;     /* that the entries take in the log space */
	uint32_t size_bytes; /* of the frame, with its header */
	uint32_t body_crc;
	uint64_t hash; /* of the entries as they were before packing */
};

/** The fields of the previous entry and chunk. A frame stores the differences from them. */
struct store_frame_fields {
	uint64_t entry[STORE_FRAME_FIELDS];
	uint64_t chunk[STORE_FRAME_FIELDS];
};

struct store_frame_builder {
	struct store_frame frame;
	struct store_frame_fields previous;
	struct qr_writer writer;
};

void store_frame_begin(struct store_frame_builder *builder, uint8_t *memory, uint32_t blocks);
/** Add a verified entry, which begins where the previous one ends. */
void store_frame_add(struct store_frame_builder *builder, const struct store_entry *entry,
		     const uint8_t *bytes);
/** Finish the frame. Returns its blocks, or 0 if it is no shorter than its entries. */
uint32_t store_frame_seal(struct store_frame_builder *builder);

/** Decode a frame's header. Errors: QR_NOT_FOUND  no magic; QR_CHECKSUM; QR_MALFORMED. */
QR_MUST_USE enum qr_error store_frame_decode(const uint8_t bytes[STORE_FRAME_HEADER_BYTES],
					     struct store_frame *ret_frame);
/**
 * Replace a frame by its entries, in place.
 * @param memory  has `frame->blocks` blocks, and begins with the frame's whole blocks.
 * Errors: QR_CHECKSUM  the memory is zeroed, because recomputed checksums would look valid.
 */
QR_MUST_USE enum qr_error store_frame_unpack(const struct store_frame *frame, uint8_t *memory);

#endif

/* Random spans of valid entries, for the tests and the fuzzer of frames. */
#ifndef QR_TESTS_STORAGE_FRAME_SAMPLE_H
#define QR_TESTS_STORAGE_FRAME_SAMPLE_H

#include "consensus/base/crc.h"
#include "consensus/base/prng.h"
#include "storage/format/frame.h"

#define SAMPLE_BYTES (STORE_SPAN_BLOCKS * QR_BLOCK_BYTES)

struct frame_sample {
	struct qr_prng prng;
	bool is_lone; /* every entry holds one record of 100 bytes, from the same producer */
	struct store_frame_builder builder;
	uint8_t entries[2 * SAMPLE_BYTES];
	uint8_t memory[SAMPLE_BYTES];
};

/** A number of any magnitude; in a lone sample, `usual`. */
static inline uint64_t sample_number(struct frame_sample *sample, uint64_t usual)
{
	uint64_t shift = qr_prng_below(&sample->prng, 96);

	return sample->is_lone || shift >= 64 ? usual : qr_prng_next(&sample->prng) >> shift;
}

static inline void sample_payload(struct frame_sample *sample, struct store_entry *entry,
				  uint8_t *at)
{
	entry->payload_bytes = 0;
	for (uint64_t left = sample_number(sample, 1) % 4; left > 0; left--) {
		struct store_chunk chunk = {.count = 1,
					    .crc = (uint32_t)qr_prng_next(&sample->prng)};
		uint8_t *header = at + entry->payload_bytes;

		chunk.session = sample_number(sample, 256);
		chunk.sequence = sample_number(sample, entry->index);
		chunk.body_bytes = (uint32_t)(sample_number(sample, 104) % 5000);
		chunk.kind = (uint8_t)(sample_number(sample, 0) % 6);
		chunk.effect = chunk.kind == 3 ? (uint8_t)(sample_number(sample, 2) % 6) : 0;
		chunk.refusal = chunk.effect == STORE_EFFECT_NONE;
		chunk.codec = (uint8_t)sample_number(sample, 0);
		chunk.epoch = (uint32_t)sample_number(sample, 0);
		chunk.time_ns = sample_number(sample, entry->time_ns);
		store_chunk_encode(header, &chunk);
		memset(header + STORE_CHUNK_HEADER_BYTES, (uint8_t)chunk.crc, chunk.body_bytes);
		entry->payload_bytes += store_chunk_bytes(chunk.body_bytes);
	}
	entry->blocks = qr_blocks_for(store_entry_bytes(entry));
	entry->payload_crc = qr_crc32c(0, at, entry->payload_bytes);
	entry->payload_hash = store_entry_hash(entry, at);
}

/** Fill up to `blocks` of `entries`, and pack them into `memory`. Returns the frame's blocks. */
static inline uint32_t sample_pack(struct frame_sample *sample, uint64_t seed, uint32_t blocks)
{
	struct store_entry entry = {
		.cluster = 5, .group = 7, .index = 900, .block = 1024, .chain = 3};
	uint8_t *at = sample->entries;

	qr_prng_init(&sample->prng, seed);
	memset(at, 0, (size_t)blocks * QR_BLOCK_BYTES);
	store_frame_begin(&sample->builder, sample->memory, blocks);
	for (;; entry.index++) {
		entry.format =
			(enum store_format)(1 + sample_number(sample, 2) % STORE_FORMAT_NEWEST);
		entry.kind = sample_number(sample, 1) % 5 != 0 ? QR_ENTRY_DATA : QR_ENTRY_SESSION;
		entry.term = sample_number(sample, 1) | 1;
		entry.commit = sample_number(sample, entry.index - 1) % entry.index;
		entry.time_ns = sample_number(sample, entry.time_ns + 1000000000);
		entry.record_count = (uint32_t)sample_number(sample, 1);
		sample_payload(sample, &entry, at + STORE_ENTRY_HEADER_BYTES);
		if (sample->builder.frame.blocks + entry.blocks > blocks)
			return store_frame_seal(&sample->builder);
		store_entry_encode(at, &entry);
		store_frame_add(&sample->builder, &entry, at);
		entry.block += entry.blocks;
		entry.first_offset += entry.record_count;
		entry.chain = store_entry_digest(at);
		at += (size_t)entry.blocks * QR_BLOCK_BYTES;
	}
}

#endif

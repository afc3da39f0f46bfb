/* A frame of packed entries with any changes, and with correct CRCs: it is exact, or refused. */
#include "consensus/base/assert.h"
#include "storage/format/put.h"
#include "storage/format/zero.h"
#include "tests/fuzz/fuzz.h"
#include "tests/unit/storage/frame_sample.h"

#include <stdlib.h>

#define BLOCKS 8

static struct frame_sample sample;

static void examine(struct store_frame *frame)
{
	size_t size_bytes = (size_t)frame->blocks * QR_BLOCK_BYTES;
	uint8_t *memory = malloc(size_bytes); /* of the exact size, for the sanitizer */

	QR_ASSERT(memory != NULL);
	memcpy(memory, sample.memory, size_bytes);
	frame->body_crc = qr_crc32c(0, memory + STORE_FRAME_HEADER_BYTES,
				    qr_blocks_for(frame->size_bytes) * QR_BLOCK_BYTES -
					    STORE_FRAME_HEADER_BYTES);
	if (store_frame_unpack(frame, memory) == QR_OK) {
		QR_ASSERT(memcmp(memory, sample.entries, size_bytes) == 0);
	} else {
		QR_ASSERT(store_is_zero(memory, size_bytes));
	}
	free(memory);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	struct qr_reader input = qr_reader_over(data, size_bytes);
	uint16_t seed = qr_read_u16(&input);
	struct store_frame frame;

	sample.is_lone = seed % 2 != 0;
	if (sample_pack(&sample, seed, BLOCKS) == 0)
		return 0;
	while (!input.failed && qr_reader_left(&input) != 0) {
		uint32_t at = qr_read_u16(&input) % sample.builder.frame.size_bytes;

		sample.memory[at] ^= qr_read_u8(&input);
	}
	store_put_u32(sample.memory + 4,
		      qr_crc32c_around(sample.memory, STORE_FRAME_HEADER_BYTES, 4));
	if (store_frame_decode(sample.memory, &frame) == QR_OK)
		examine(&frame);
	return 0;
}

#include "storage/format/zero.h"
#include "tests/unit/storage/frame_sample.h"
#include "tests/unit/unit.h"

static struct frame_sample sample;

static enum qr_error unpack(void)
{
	struct store_frame frame;
	enum qr_error error = store_frame_decode(sample.memory, &frame);

	return error == QR_OK ? store_frame_unpack(&frame, sample.memory) : error;
}

static void unpacking_restores_every_byte(void **state)
{
	unsigned packed = 0;

	(void)state;
	sample.is_lone = false;
	for (uint32_t seed = 0; seed < 1000; seed++) {
		if (sample_pack(&sample, seed, 1 + seed % STORE_SPAN_BLOCKS) == 0)
			continue;
		assert_int_equal(unpack(), QR_OK);
		assert_true(memcmp(sample.memory, sample.entries,
				   (size_t)sample.builder.frame.blocks * QR_BLOCK_BYTES) == 0);
		packed++;
	}
	assert_true(packed > 900);
}

static void a_lone_record_of_100_bytes_takes_128(void **state)
{
	(void)state;
	sample.is_lone = true;
	assert_int_equal(sample_pack(&sample, 1, STORE_SPAN_BLOCKS), 4);
	assert_memory_equal(sample.memory, "QRK1", 4);
	/* Stored frames must stay readable, so these bytes never change. */
	assert_int_equal(qr_crc32c(0, sample.memory, sample.builder.frame.size_bytes), 0xf8a509f5);
}

static void damage_to_any_byte_is_found(void **state)
{
	(void)state;
	sample.is_lone = true;
	for (uint32_t at = 0; at < QR_BLOCK_BYTES; at++) {
		assert_int_equal(sample_pack(&sample, 1, 8), 1);
		sample.memory[at] ^= (uint8_t)(1u << at % 8);
		assert_int_not_equal(unpack(), QR_OK);
	}
}

static void a_frame_that_was_built_wrongly_yields_nothing(void **state)
{
	const size_t header = STORE_FRAME_HEADER_BYTES;
	struct store_frame *frame = &sample.builder.frame;

	(void)state;
	sample.is_lone = true;
	assert_int_equal(sample_pack(&sample, 1, 8), 1);
	sample.memory[frame->size_bytes - 1] ^= 1;
	frame->body_crc = qr_crc32c(0, sample.memory + header, QR_BLOCK_BYTES - header);
	assert_int_equal(store_frame_unpack(frame, sample.memory), QR_CHECKSUM);
	assert_true(store_is_zero(sample.memory, (size_t)8 * QR_BLOCK_BYTES));
}

static void spans_tile_every_stride(void **state)
{
	(void)state;
	for (uint32_t stride = 1; stride < 600; stride++) {
		for (qr_block block = 0; block < 2000;) {
			const struct store_span span = store_span_of(stride, block);

			assert_true(span.first == block && span.end - block <= STORE_SPAN_BLOCKS);
			assert_int_equal(store_span_of(stride, span.end - 1).first, block);
			assert_int_equal((span.end - 1) / stride, block / stride);
			block = span.end;
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(unpacking_restores_every_byte),
		cmocka_unit_test(a_lone_record_of_100_bytes_takes_128),
		cmocka_unit_test(damage_to_any_byte_is_found),
		cmocka_unit_test(a_frame_that_was_built_wrongly_yields_nothing),
		cmocka_unit_test(spans_tile_every_stride),
	};

	return cmocka_run_group_tests_name("storage/format/frame", tests, NULL, NULL);
}

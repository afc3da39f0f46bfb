#include "control/recovery/archive/sealed.h"

#include "consensus/base/prng.h"
#include "tests/unit/unit.h"

#define NAME "backup"
#define SECTIONS 3

/* "one", "two" and "end" under the key 01 00 00 ..., from an implementation in Python. Never
 * regenerate these bytes: users keep such streams. */
static const uint8_t fixed[] = {
	0x51, 0x52, 0x41, 0x31, 0x01, 0x00, 0x00, 0x00, 0xba, 0xfe, 0xb4, 0x72, 0x00, 0x01,
	0x02, 0x03, 0x04, 0x05, 0x06, 0x07, 0x08, 0x09, 0x0a, 0x0b, 0x0c, 0x0d, 0x0e, 0x0f,
	0x10, 0x11, 0x12, 0x13, 0x14, 0x15, 0x16, 0x17, 0x18, 0x19, 0x1a, 0x1b, 0x1c, 0x1d,
	0x1e, 0x1f, 0x0c, 0x00, 0x00, 0x00, 0x03, 0x00, 0x00, 0x00, 0x0d, 0x91, 0xc6, 0x74,
	0x7c, 0x4e, 0xf5, 0x4f, 0xb5, 0xa0, 0xa3, 0x62, 0x59, 0xf7, 0x79, 0x96, 0xe4, 0xf7,
	0x9d, 0x24, 0xa8, 0xd7, 0x0a, 0x57, 0xba, 0xd6, 0x8a, 0x28, 0x0c, 0x00, 0x00, 0x00,
	0x03, 0x00, 0x00, 0x00, 0x35, 0x8a, 0xe3, 0x0b, 0xa3, 0x41, 0xfb, 0xc6, 0x13, 0xa9,
	0x18, 0x1e, 0xc2, 0x1e, 0x0b, 0x05, 0x41, 0xf8, 0xd9, 0x37, 0x0e, 0x0a, 0x8b, 0xb4,
	0xdc, 0xf4, 0xb4, 0x44, 0x0c, 0x00, 0x00, 0x00, 0x03, 0x00, 0x00, 0x80, 0x54, 0xb0,
	0xd0, 0x74, 0x66, 0x7b, 0x6d, 0xbd, 0xa7, 0xa0, 0x2b, 0xf8, 0x81, 0xee, 0x3c, 0xac,
	0x7d, 0xca, 0x46, 0x75, 0xea, 0xcc, 0x67, 0xc7, 0x83, 0x11, 0x93, 0x11,
};

static struct seal_keyring ring;
static struct archive_stream stream;
static struct archive_buffer sealed;
static struct archive_buffer opened;

static int set_up(void **state)
{
	(void)state;
	assert_int_equal(seal_keyring_add(&ring, &(struct seal_secret){{2}}), QR_OK);
	assert_int_equal(seal_keyring_add(&ring, &(struct seal_secret){{1}}), QR_OK);
	return 0;
}

/* Consumes `sealed`. */
static enum qr_error unseal(const char *name)
{
	enum qr_error error;

	archive_buffer_fini(&opened);
	error = archive_unseal_all(&stream, &ring, name, &sealed, &opened);
	archive_buffer_fini(&sealed);
	return error;
}

static void a_stream_of_version_1_opens_only_under_its_name(void **state)
{
	(void)state;
	archive_buffer_add(&sealed, fixed, sizeof(fixed));
	assert_int_equal(unseal(NAME), QR_OK);
	assert_int_equal(opened.size_bytes, 9);
	assert_memory_equal(opened.data, "onetwoend", 9);
	archive_buffer_add(&sealed, fixed, sizeof(fixed));
	assert_int_equal(unseal(NAME "2"), QR_CHECKSUM);
	assert_int_equal(opened.size_bytes, 0);
}

static void every_flipped_bit_is_noticed(void **state)
{
	static const enum qr_error by_word[] = {QR_CHECKSUM, QR_VERSION, QR_DENIED};

	(void)state;
	for (size_t bit = 0; bit < 8 * sizeof(fixed); bit++) {
		archive_buffer_add(&sealed, fixed, sizeof(fixed));
		sealed.data[bit / 8] ^= (uint8_t)(1u << bit % 8);
		assert_int_equal(unseal(NAME), bit / 32 < 3 ? by_word[bit / 32] : QR_CHECKSUM);
		assert_memory_equal(opened.data, "onetwoend", opened.size_bytes);
	}
}

static void every_other_length_is_noticed(void **state)
{
	(void)state;
	for (size_t size_bytes = 0; size_bytes <= 2 * sizeof(fixed); size_bytes++) {
		archive_buffer_add(&sealed, fixed, sizeof(fixed));
		archive_buffer_add(&sealed, fixed, sizeof(fixed));
		sealed.size_bytes = size_bytes;
		assert_int_equal(unseal(NAME), size_bytes == sizeof(fixed) ? QR_OK : QR_CHECKSUM);
	}
}

/* The digits of `order` name up to four sections, from the right. */
static void every_other_order_of_sections_is_noticed(void **state)
{
	size_t size_bytes = (sizeof(fixed) - ARCHIVE_HEADER_BYTES) / SECTIONS;

	(void)state;
	for (unsigned order = 0; order < 81; order++) {
		for (unsigned count = 1; count <= 4; count++) {
			bool is_original = count == SECTIONS;

			archive_buffer_add(&sealed, fixed, ARCHIVE_HEADER_BYTES);
			for (unsigned i = 0, rest = order; i < count; i++, rest /= SECTIONS) {
				archive_buffer_add(&sealed,
						   fixed + ARCHIVE_HEADER_BYTES +
							   rest % SECTIONS * size_bytes,
						   size_bytes);
				is_original &= rest % SECTIONS == i;
			}
			assert_int_equal(unseal(NAME), is_original ? QR_OK : QR_CHECKSUM);
		}
	}
}

static void two_streams_of_one_name_share_no_key(void **state)
{
	(void)state;
	archive_seal_begin(&stream, &ring.keys[0], NAME, &sealed);
	archive_seal_begin(&stream, &ring.keys[0], NAME, &opened);
	archive_seal(&stream, (struct qr_span){fixed, 1}, true, &sealed);
	assert_int_equal(unseal(NAME), QR_CHECKSUM);
}

static void pieces_of_any_size_come_back(void **state)
{
	static uint64_t words[7 * ARCHIVE_SECTION_BYTES / sizeof(uint64_t)];
	struct qr_prng prng;

	(void)state;
	qr_prng_init(&prng, 1);
	for (size_t i = 0; i < sizeof(words) / sizeof(words[0]) / 2; i++)
		words[i] = qr_prng_next(&prng); /* only the other half compresses */
	for (unsigned round = 0; round < 30; round++) {
		size_t at = 0;

		archive_seal_begin(&stream, &ring.keys[round % 2], NAME, &sealed);
		for (uint64_t left = 1 + qr_prng_below(&prng, 3); left > 0; left--) {
			size_t size_bytes = qr_prng_below(&prng, 3) * ARCHIVE_SECTION_BYTES +
					    qr_prng_below(&prng, 3);

			size_bytes -= size_bytes > 0;
			archive_seal(&stream, (struct qr_span){(uint8_t *)words + at, size_bytes},
				     left == 1, &sealed);
			at += size_bytes;
		}
		assert_int_equal(unseal(NAME), QR_OK);
		assert_int_equal(opened.size_bytes, at);
		assert_int_equal(memcmp(opened.data, words, at), 0);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_stream_of_version_1_opens_only_under_its_name),
		cmocka_unit_test(every_flipped_bit_is_noticed),
		cmocka_unit_test(every_other_length_is_noticed),
		cmocka_unit_test(every_other_order_of_sections_is_noticed),
		cmocka_unit_test(two_streams_of_one_name_share_no_key),
		cmocka_unit_test(pieces_of_any_size_come_back),
	};

	return cmocka_run_group_tests_name("recovery/sealed", tests, set_up, NULL);
}

/* The text of the cluster's keys. */
#include "tests/unit/seal/sample.h"

#define KEY_OF(d) d "00102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"

static struct seal_keyring ring;

static void a_key_is_read_however_it_was_saved(void **state)
{
	static const char *const texts[] = {
		SAMPLE_KEY,
		SAMPLE_KEY "\n",
		"# keys\r" SAMPLE_KEY "\r",
		"# keys\r\n\r\n \t" SAMPLE_KEY " # ours\r\n",
		"000102030405060708090A0B0C0D0E0F101112131415161718191A1B1C1D1E1F",
	};
	uint32_t line;

	(void)state;
	for (size_t t = 0; t < sizeof(texts) / sizeof(texts[0]); t++) {
		assert_int_equal(seal_keyring_read(sample_text(texts[t]), &ring, &line), QR_OK);
		assert_int_equal(ring.count, 1);
		assert_int_equal(ring.keys[0].id, SAMPLE_KEY_ID);
	}
}

static void refuse(const char *text, enum qr_error error, uint32_t expected_line)
{
	uint32_t line = 99;

	assert_int_equal(seal_keyring_read(sample_text(text), &ring, &line), error);
	assert_int_equal(line, expected_line);
	assert_int_equal(ring.count, 0);
}

static void what_is_wrong_is_named_by_its_line(void **state)
{
	(void)state;
	refuse("", QR_MALFORMED, 0);
	refuse("# nothing\n", QR_MALFORMED, 0);
	refuse(SAMPLE_KEY "\n" KEY_OF("11"), QR_MALFORMED, 2);
	refuse(KEY_OF("g"), QR_MALFORMED, 1);
	refuse("00  02030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f", QR_MALFORMED, 1);
	refuse(SAMPLE_KEY "\r\n\r\n" SAMPLE_KEY, QR_STALE, 3);
	refuse(KEY_OF("1") "\n" KEY_OF("2") "\n" KEY_OF("3") "\n" KEY_OF("4") "\n" KEY_OF("5"),
	       QR_TOO_LARGE, 5);
}

static void a_printed_ring_reads_the_same(void **state)
{
	char text[SEAL_KEYRING_TEXT_MAX + 1] = "";
	struct seal_keyring again;
	uint32_t line;

	(void)state;
	assert_int_equal(seal_keyring_read(sample_text(KEY_OF("f") "\n" SAMPLE_KEY), &ring, &line),
			 QR_OK);
	(void)seal_keyring_print(&ring, text);
	assert_int_equal(seal_keyring_read(sample_text(text), &again, &line), QR_OK);
	assert_int_equal(again.count, 2);
	assert_ptr_equal(seal_keyring_find(&again, SAMPLE_KEY_ID), &again.keys[1]);
	assert_int_equal(seal_keyring_sum(&again), ring.keys[0].id + SAMPLE_KEY_ID);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_key_is_read_however_it_was_saved),
		cmocka_unit_test(what_is_wrong_is_named_by_its_line),
		cmocka_unit_test(a_printed_ring_reads_the_same),
	};

	return cmocka_run_group_tests_name("seal/keyring", tests, NULL, NULL);
}

#include "storage/format/entry.h"

#include "tests/unit/unit.h"

#include <string.h>

static const struct qr_configuration sample = {
	.voters = 0x0102030405060708u,
	.voters_outgoing = 0x1112131415161718u,
	.learners = 0x2122232425262728u,
};

static void what_was_encoded_is_decoded(void **state)
{
	uint8_t bytes[STORE_CONFIGURATION_BYTES];
	struct qr_configuration got;

	(void)state;
	store_configuration_encode(bytes, &sample);
	assert_int_equal(store_configuration_decode((struct qr_span){bytes, sizeof(bytes)}, &got),
			 QR_OK);
	assert_memory_equal(&got, &sample, sizeof(got));
}

/** docs/formats/log.md. */
static void the_fields_are_where_the_format_has_them(void **state)
{
	static const uint8_t wanted[STORE_CONFIGURATION_BYTES] = {
		8,    7,    6,	  5,	4,    3,    2,	  1,	0x18, 0x17, 0x16, 0x15,
		0x14, 0x13, 0x12, 0x11, 0x28, 0x27, 0x26, 0x25, 0x24, 0x23, 0x22, 0x21};
	uint8_t bytes[STORE_CONFIGURATION_BYTES];

	(void)state;
	store_configuration_encode(bytes, &sample);
	assert_memory_equal(bytes, wanted, sizeof(bytes));
}

static void another_length_is_malformed(void **state)
{
	uint8_t bytes[STORE_CONFIGURATION_BYTES + 1] = {0};
	struct qr_configuration got;

	(void)state;
	for (size_t size = 0; size <= sizeof(bytes); size++) {
		enum qr_error error =
			store_configuration_decode((struct qr_span){bytes, size}, &got);

		assert_int_equal(error, size == STORE_CONFIGURATION_BYTES ? QR_OK : QR_MALFORMED);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(what_was_encoded_is_decoded),
		cmocka_unit_test(the_fields_are_where_the_format_has_them),
		cmocka_unit_test(another_length_is_malformed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

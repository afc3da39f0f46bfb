#include "control/shared/records/base64.h"

#include "tests/unit/unit.h"

#include <nettle/base64.h>
#include <stdlib.h>
#include <string.h>

static void the_vectors_of_rfc_4648_hold(void **state)
{
	static const char *const pairs[][2] = {
		{"", ""},
		{"f", "Zg=="},
		{"fo", "Zm8="},
		{"foo", "Zm9v"},
		{"foob", "Zm9vYg=="},
		{"fooba", "Zm9vYmE="},
		{"foobar", "Zm9vYmFy"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++) {
		char *text = ctl_base64((struct qr_span){.data = (const uint8_t *)pairs[i][0],
							 .size_bytes = strlen(pairs[i][0])});

		assert_string_equal(text, pairs[i][1]);
		free(text);
	}
}

static void high_bytes_use_the_last_digits(void **state)
{
	static const uint8_t bytes[] = {0xff, 0xef, 0xbe, 0x00};
	char *text = ctl_base64((struct qr_span){.data = bytes, .size_bytes = sizeof(bytes)});

	(void)state;
	assert_string_equal(text, "/+++AA==");
	free(text);
}

static void every_size_and_digit_agrees_with_nettle(void **state)
{
	(void)state;
	for (size_t round = 0; round < 2000; round++) {
		const size_t size_bytes = round % 50;
		char wanted[80] = "";
		uint8_t bytes[50];
		uint8_t back[80];
		size_t back_bytes;
		char *text;

		for (size_t i = 0; i < size_bytes; i++)
			bytes[i] = (uint8_t)((round * 50 + i) * 2654435761u >> 13);
		base64_encode_raw(wanted, size_bytes, bytes);
		text = ctl_base64((struct qr_span){bytes, size_bytes});
		assert_string_equal(text, wanted);
		assert_true(ctl_base64_read(text,
					    round % 3 != 0 ? strlen(text) : strcspn(text, "="),
					    back, &back_bytes));
		assert_int_equal(back_bytes, size_bytes);
		assert_memory_equal(back, bytes, size_bytes);
		if (size_bytes != 0) {
			text[round / 50 % strlen(text)] = "\0*,.:@[`{\xc1"[round / 7 % 10];
			assert_false(ctl_base64_read(text, strlen(wanted), back, &back_bytes));
		}
		free(text);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_vectors_of_rfc_4648_hold),
		cmocka_unit_test(high_bytes_use_the_last_digits),
		cmocka_unit_test(every_size_and_digit_agrees_with_nettle),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

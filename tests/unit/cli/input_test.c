/*
 * Lines into records: separators, JSON, and the round trip from what `read -o json` prints.
 */
#include "control/shared/records/input.h"

#include "consensus/base/prng.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/records/blocks.h"
#include "control/shared/records/format.h"
#include "control/shared/records/scanner.h"
#include "tests/unit/unit.h"

#include <stdlib.h>
#include <string.h>

#define ASSERT_BYTES(data, size_bytes, text)                                                       \
	do {                                                                                       \
		assert_non_null(data);                                                             \
		assert_int_equal(size_bytes, sizeof(text) - 1);                                    \
		assert_memory_equal(data, text, sizeof(text) - 1);                                 \
	} while (0)

static struct ctl_append_choices choices;
static struct ctl_input input;
static const struct quorate_record *const record = &input.record;

static int begin(void **state)
{
	(void)state;
	ctl_input_fini(&input);
	choices = (struct ctl_append_choices){0};
	input = (struct ctl_input){.choices = &choices};
	return 0;
}

static enum qr_error parse(const char *line)
{
	return ctl_input_parse(&input, (struct qr_span){.data = (const uint8_t *)line,
							.size_bytes = strlen(line)});
}

static void expect_refusal(const char *line, const char *words)
{
	if (parse(line) != QR_MALFORMED || strstr(input.problem, words) == NULL)
		fail_msg("%s: %s", line, input.problem);
}

static void separators_have_escapes(void **state)
{
	struct ctl_separator separator;

	(void)state;
	assert_null(ctl_input_separator("\\t", &separator));
	ASSERT_BYTES(separator.bytes, separator.size_bytes, "\t");
	assert_null(ctl_input_separator("a\\0\\x1F\\\\\\r\\n→\\", &separator));
	ASSERT_BYTES(separator.bytes, separator.size_bytes, "a\0\x1f\\\r\n→\\");
	assert_null(ctl_input_separator("0123456789abcde\\t", &separator));
	assert_non_null(ctl_input_separator("0123456789abcdef\\t", &separator));
	assert_non_null(ctl_input_separator("", &separator));
	assert_non_null(ctl_input_separator("\\q", &separator));
	assert_non_null(ctl_input_separator("\\x1", &separator));
}

static void a_plain_line_keeps_every_byte(void **state)
{
	(void)state;
	assert_int_equal(parse("\xef\xbb\xbf a:b\r"), QR_OK);
	ASSERT_BYTES(record->value, record->value_bytes, "\xef\xbb\xbf a:b\r");
	assert_null(record->key);
	assert_int_equal(parse(""), QR_OK);
	assert_int_equal(record->value_bytes, 0);
}

static void the_first_separator_ends_the_key(void **state)
{
	(void)state;
	assert_null(ctl_input_separator("::", &choices.separator));
	assert_int_equal(parse("\xef\xbb\xbfk:y:::v::w"), QR_OK);
	ASSERT_BYTES(record->key, record->key_bytes, "k:y");
	ASSERT_BYTES(record->value, record->value_bytes, ":v::w");
	assert_int_equal(parse("::"), QR_OK);
	ASSERT_BYTES(record->key, record->key_bytes, "");
	assert_int_equal(record->value_bytes, 0);
	assert_int_equal(parse("\xef\xbb\xbfk::"), QR_OK);
	assert_int_equal(record->key_bytes, 4);
	assert_int_equal(parse("\r"), QR_AGAIN);
	expect_refusal("k:v", "no key separator");
}

static void options_fill_what_an_object_leaves_out(void **state)
{
	(void)state;
	choices = (struct ctl_append_choices){.is_json = true, .key = "all", .timestamp = 7};
	choices.header_count = 1;
	choices.headers = &(struct quorate_header){"h", 1, "1", 1};
	assert_int_equal(
		parse("\xef\xbb\xbf{\"key\": \"\", \"base64\": \"/w\", \"timestamp\": \"@1\","
		      " \"headers\": [{\"name\": \"h\"}]}\r"),
		QR_OK);
	ASSERT_BYTES(record->key, record->key_bytes, "");
	ASSERT_BYTES(record->value, record->value_bytes, "\xff");
	assert_true(record->timestamp_ns == 1000000000 && record->header_count == 2);
	assert_true(record->headers[0].value_bytes == 1 && record->headers[1].value_bytes == 0);
	assert_int_equal(parse("{\"key\": null, \"data\": \"a\\u0000\", \"offset\": 5}"), QR_OK);
	ASSERT_BYTES(record->key, record->key_bytes, "all");
	ASSERT_BYTES(record->value, record->value_bytes, "a\0");
	assert_true(record->timestamp_ns == 7 && record->header_count == 1);
	assert_int_equal(parse(" \t"), QR_AGAIN);
}

static void an_object_that_would_lose_a_part_is_refused(void **state)
{
	char *many = ctl_heap_print("{\"data\": \"\", \"headers\": [{\"name\": \"\"}");
	char *line;

	(void)state;
	choices.is_json = true;
	expect_refusal("\xff\xfe{", "UTF-16");
	expect_refusal("{", "not JSON");
	expect_refusal("{\"data\": \"a\"} {\"data\": \"b\"}", "not JSON");
	expect_refusal("{\"data\": \"a\", \"data\": \"b\"}", "duplicate");
	expect_refusal("{\"data\": \"\", \"headers\": [{\"name\": \"a\", \"n\\u0061me\": \"b\"}]}",
		       "duplicate");
	expect_refusal("[]", "array");
	expect_refusal("{\"data\": \"a\",}", "no comma");
	expect_refusal("{\"value\": \"a\"}", "unknown member \"value\"");
	expect_refusal("{\"key\": \"a\"}", "neither");
	expect_refusal("{\"data\": {}}", "\"data\" that is not a string");
	expect_refusal("{\"data\": \"\", \"base64\": \"\"}", "both");
	expect_refusal("{\"base64\": \"Zm9vY\"}", "not base64");
	expect_refusal("{\"base64\": \"Zg=a\"}", "not base64");
	expect_refusal("{\"data\": \"\", \"timestamp\": 1769857200}", "not a time");
	expect_refusal("{\"data\": \"\", \"timestamp\": \"@0\"}", "no timestamp");
	expect_refusal("{\"data\": \"\", \"headers\": {}}", "not an array");
	expect_refusal("{\"data\": \"\", \"headers\": [1]}", "without a name");
	for (unsigned i = 1; i < 1000; i++)
		ctl_heap_add(&many, ", {\"name\": \"\"}");
	line = ctl_heap_print("%s]}", many);
	assert_int_equal(parse(line), QR_OK);
	assert_int_equal(record->header_count, 1000);
	free(line);
	free(many);
}

/* Printable ASCII, text with control characters, or any bytes. */
static size_t fill(struct qr_prng *prng, char bytes[40])
{
	size_t size_bytes = qr_prng_next(prng) % 40;
	unsigned least = qr_prng_next(prng) % 2 == 0 ? ' ' : 0;
	unsigned bound = qr_prng_next(prng) % 2 == 0 ? 128 : 256;

	for (size_t i = 0; i < size_bytes; i++)
		bytes[i] = (char)(least + qr_prng_next(prng) % (bound - least));
	return size_bytes;
}

static void assert_same(const void *got, size_t got_bytes, const void *wanted, size_t wanted_bytes)
{
	assert_true((got == NULL) == (wanted == NULL));
	assert_int_equal(got_bytes, wanted_bytes);
	assert_memory_equal(got, wanted, wanted_bytes);
}

/** To free. Without `spare_bytes`, it is a row of CSV. */
static char *print(const struct quorate_record *sent, const size_t *spare_bytes, size_t *ret_bytes)
{
	struct ctl_printer printer;
	char *text;
	FILE *out = open_memstream(&text, ret_bytes);

	ctl_printer_init(&printer, ctl_printer_write_file, out);
	if (spare_bytes == NULL) {
		ctl_format_row(&printer, sent);
	} else {
		printer.spare_bytes = *spare_bytes;
		ctl_printer_put(&printer, "{");
		ctl_format_members(&printer, sent, true, true);
		ctl_printer_put(&printer, "}");
	}
	ctl_printer_flush(&printer);
	assert_int_equal(fclose(out), 0);
	assert_int_equal(printer.written_bytes, *ret_bytes);
	*ret_bytes += printer.deferred_bytes;
	return text;
}

static void expect_expansion(const struct quorate_record *sent, size_t spare_bytes,
			     const char *wanted)
{
	size_t left_bytes;
	char *compact = print(sent, &spare_bytes, &left_bytes);
	const char *rest = compact;

	assert_int_equal(left_bytes, strlen(wanted));
	while (left_bytes != 0) {
		char piece[40];
		size_t size_bytes = ctl_printer_expand(&rest, piece, 6 + left_bytes % 35);

		assert_in_range(size_bytes, 1, qr_earlier(left_bytes, 6 + left_bytes % 35));
		assert_memory_equal(piece, wanted, size_bytes);
		wanted += size_bytes;
		left_bytes -= size_bytes;
	}
	assert_string_equal(rest, "");
	free(compact);
}

static void round_trip(const struct quorate_record *sent)
{
	size_t size_bytes;
	char *line = print(sent, &(size_t){SIZE_MAX}, &size_bytes);
	json_t *object = json_loads(line, JSON_ALLOW_NUL, NULL);
	char *canonical = ctl_json_text(object, JSON_COMPACT);

	assert_non_null(canonical);
	assert_string_equal(line, canonical);
	free(canonical);
	expect_expansion(sent, 0, line);
	expect_expansion(sent, size_bytes / 8, line);
	assert_int_equal(parse(line), QR_OK);
	assert_same(record->value, record->value_bytes, sent->value, sent->value_bytes);
	assert_same(record->key, record->key_bytes, sent->key, sent->key_bytes);
	assert_true(record->timestamp_ns == sent->timestamp_ns);
	assert_int_equal(record->header_count, sent->header_count);
	for (size_t i = 0; i < sent->header_count; i++) {
		const struct quorate_header *got = &record->headers[i];
		const struct quorate_header *wanted = &sent->headers[i];

		assert_same(got->name, got->name_bytes, wanted->name, wanted->name_bytes);
		assert_same(got->value, got->value_bytes, wanted->value, wanted->value_bytes);
	}
	free(line);
	json_decref(object);
}

static void any_record_survives_json(void **state)
{
	struct qr_prng prng;

	(void)state;
	choices.is_json = true;
	qr_prng_init(&prng, 21);
	for (unsigned round = 0; round < 3000; round++) {
		struct quorate_record sent = {.append_time_ns = 1, .header_count = round % 4};
		struct quorate_header headers[3];
		char bytes[8][40];

		sent.value = bytes[6];
		sent.value_bytes = fill(&prng, bytes[6]);
		if (round % 3 != 0) {
			sent.key = bytes[7];
			sent.key_bytes = fill(&prng, bytes[7]);
		}
		sent.timestamp_ns = round % 5 != 0 ? qr_prng_next(&prng) >> 2 : 0;
		for (size_t i = 0; i < 3; i++) {
			headers[i] =
				(struct quorate_header){.name = bytes[i], .value = bytes[3 + i]};
			headers[i].name_bytes = fill(&prng, bytes[i]);
			headers[i].value_bytes = fill(&prng, bytes[3 + i]);
		}
		sent.headers = headers;
		round_trip(&sent);
	}
}

static void a_long_value_is_printed_in_slices(void **state)
{
	static const char pattern[] = "\xf0\x9f\x98\x80\"\xe2\x80\xae\n\xc3\xa9";
	static char value[(sizeof(pattern) - 1) * 50000];
	const struct quorate_record sent = {.value = value, .value_bytes = sizeof(value)};

	(void)state;
	choices.is_json = true;
	for (size_t i = 0; i < sizeof(value); i++)
		value[i] = pattern[i % (sizeof(pattern) - 1)];
	round_trip(&sent);
	value[sizeof(value) - 1] = '\xff';
	round_trip(&sent);
}

static void every_character_survives_at_every_place_in_a_block(void **state)
{
	static const char *const pieces[] = {
		"\"", "\"",	      "\\", "\\",	"a",	    "n",
		"\n", "\x7f",	      "é",  "\xc2\x9b", "\xd8\x9c", "\xd8\xa7",
		"€",  "\xe2\x81\xa6", "😀"};
	static char value[3 * 0x10000];
	struct qr_prng prng;
	char *to = value;

	(void)state;
	choices.is_json = true;
	for (unsigned point = 0x80; point < 0xd800; point++) {
		if (point >= 0x800)
			*to++ = (char)(0xe0 | point >> 12);
		*to++ = (char)(point < 0x800 ? 0xc0 | point >> 6 : 0x80 | (point >> 6 & 0x3f));
		*to++ = (char)(0x80 | (point & 0x3f));
	}
	round_trip(QUORATE_RECORD(.value = value, .value_bytes = (size_t)(to - value)));
	qr_prng_init(&prng, 22);
	for (unsigned round = 0; round < 10000; round++) {
		size_t kinds = 1 + round % (sizeof(pieces) / sizeof(pieces[0]));

		for (to = value; to < value + round % 53;)
			to = stpcpy(to, pieces[qr_prng_below(&prng, kinds)]);
		round_trip(QUORATE_RECORD(.value = value, .value_bytes = (size_t)(to - value)));
	}
}

static void malformed_utf8_is_found_at_every_place_in_a_block(void **state)
{
	static const uint8_t edges[] = {'a',  0x80, 0x8f, 0x90, 0x9f, 0xa0, 0xbf, 0xc1, 0xc2,
					0xdf, 0xe0, 0xec, 0xed, 0xef, 0xf0, 0xf3, 0xf4, 0xf5};
	const size_t count = sizeof(edges);

	(void)state;
	for (size_t n = 0; n < count * count * count * count * 4; n++) {
		size_t before = 12 + n % 23;
		size_t size_bytes = before + 4 + n % 3;
		uint8_t text[48];
		json_t *string;

		memset(text, 'a', sizeof(text));
		for (size_t i = 0, rest = n / 4; i < 4; i++, rest /= count)
			text[before + i] = edges[rest % count];
		string = json_stringn((const char *)text, size_bytes);
		assert_int_equal(ctl_block_is_utf8((struct qr_span){text, size_bytes}),
				 string != NULL);
		json_decref(string);
	}
}

static void expect_row(const struct quorate_record *sent, const char *wanted)
{
	size_t size_bytes;
	char *row = print(sent, NULL, &size_bytes);

	assert_string_equal(row, wanted);
	free(row);
}

static void a_row_keeps_text_from_becoming_a_formula(void **state)
{
	(void)state;
	expect_row(QUORATE_RECORD(.offset = UINT64_MAX, .value = "-1.5e3", .value_bytes = 6,
				  .key = "=1;2", .key_bytes = 4, .timestamp_ns = 1000000007),
		   "0,18446744073709551615,,1970-01-01T00:00:01.000000007Z,\"'=1;2\",-1.5e3,,,");
	expect_row(
		QUORATE_RECORD(.partition = 10, .value = "\xf8", .value_bytes = 1, .key = "\0",
			       .key_bytes = 1, .header_count = 1,
			       .headers = &(struct quorate_header){"\"", 1, "", 0}),
		"10,0,,,,,\"[{\"\"name\"\":\"\"\\\"\"\"\",\"\"value\"\":\"\"\"\"}]\",AA==,'+A==");
}

static void expect_key(const char *line, const char *key)
{
	assert_int_equal(parse(line), QR_OK);
	assert_same(record->key, record->key_bytes, key, key != NULL ? strlen(key) : 0);
}

static void a_member_gives_the_key(void **state)
{
	(void)state;
	choices.key_field = "a.b";
	expect_key("{\"a\": {\"b\": 1}, \"\\u0061.b\": \"\\ud83d\\ude00\"}", "😀");
	expect_key("{\"a\": {\"b\": 1, \"b\": 2.0e1}, \"c\": [1e999, \"\\ud83d\"]}", "20");
	expect_key("{\"a.b\": -9223372036854775808}", "-9223372036854775808");
	expect_key("{\"a.b\": -0}", "0");
	expect_key("{\"a.b\": null}", NULL);
	expect_refusal("{\"a.b\": 9223372036854775808}", "64-bit");
	expect_refusal("{\"a.b\": 0.5}", "64-bit");
	expect_refusal("{\"a.b\": true}", "64-bit");
	expect_refusal("{\"a.b\": \"\\ud83d\\u0041\"}", "lone surrogate");
	expect_refusal("{\"a\": [{\"b\": 1}]}", "no member");
	expect_refusal("{\"a.b\": 1, \"c\": -Infinity}",
		       "(a digit expected at byte 18): JSON has no NaN");
}

static void nesting_has_a_limit(void **state)
{
	static uint8_t text[2 * (CTL_SCANNER_DEPTH_MAX + 1)];

	(void)state;
	memset(text, '[', sizeof(text) / 2);
	memset(text + sizeof(text) / 2, ']', sizeof(text) / 2);
	assert_true(ctl_input_check_json(&input, (struct qr_span){text + 1, sizeof(text) - 2}, ""));
	assert_false(ctl_input_check_json(&input, (struct qr_span){text, sizeof(text)}, ""));
	assert_non_null(strstr(input.problem, "less nesting"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(separators_have_escapes, begin),
		cmocka_unit_test_setup(a_plain_line_keeps_every_byte, begin),
		cmocka_unit_test_setup(the_first_separator_ends_the_key, begin),
		cmocka_unit_test_setup(options_fill_what_an_object_leaves_out, begin),
		cmocka_unit_test_setup(an_object_that_would_lose_a_part_is_refused, begin),
		cmocka_unit_test_setup(a_member_gives_the_key, begin),
		cmocka_unit_test_setup(nesting_has_a_limit, begin),
		cmocka_unit_test(a_row_keeps_text_from_becoming_a_formula),
		cmocka_unit_test_setup_teardown(any_record_survives_json, begin, begin),
		cmocka_unit_test_setup_teardown(a_long_value_is_printed_in_slices, begin, begin),
		cmocka_unit_test_setup_teardown(every_character_survives_at_every_place_in_a_block,
						begin, begin),
		cmocka_unit_test_setup_teardown(malformed_utf8_is_found_at_every_place_in_a_block,
						begin, begin),
	};

	return cmocka_run_group_tests_name("cli/input", tests, NULL, NULL);
}

/* The codec of records with attributes. */
#include "consensus/wire/record.h"
#include "tests/unit/unit.h"

#include "consensus/base/prng.h"

#define TEXT(literal) ((struct qr_span){(const uint8_t *)(literal), sizeof(literal) - 1})

static uint8_t source[2 * WIRE_NARROW_KEY_BYTES + 1000];
static uint8_t bytes[1 << 20];

static struct qr_reader encode(const struct wire_record *record)
{
	struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));
	uint32_t size_bytes;

	assert_int_equal(wire_record_measure(record, &size_bytes), QR_OK);
	wire_put_record(&writer, record, size_bytes);
	assert_false(writer.failed);
	return qr_reader_over(bytes, qr_writer_size(&writer));
}

static void the_bytes_are_those_of_the_table(void **state)
{
	const struct wire_record_header header = {TEXT("n"), TEXT("vv")};
	const struct wire_record record = {.value = TEXT("xyz"),
					   .key = TEXT("k"),
					   .has_key = true,
					   .has_timestamp = true,
					   .timestamp_ns = -2,
					   .header_count = 1,
					   .headers = &header};
	const struct qr_span wanted =
		TEXT("\24\0\0\0\7\376\377\377\377\377\377\377\377\1k\1\1n\2vvxyz");
	struct qr_reader reader = encode(&record);

	(void)state;
	assert_int_equal(qr_reader_left(&reader), wanted.size_bytes);
	assert_memory_equal(bytes, wanted.data, wanted.size_bytes);
}

static struct qr_span some_bytes(struct qr_prng *prng, uint32_t max_bytes)
{
	uint32_t bound = qr_prng_below(prng, 8) == 0 ? max_bytes : 2;

	return (struct qr_span){source + qr_prng_below(prng, 999), qr_prng_below(prng, bound + 1)};
}

static void expect_same(struct qr_span got, struct qr_span wanted)
{
	assert_int_equal(got.size_bytes, wanted.size_bytes);
	assert_true(got.size_bytes == 0 || memcmp(got.data, wanted.data, got.size_bytes) == 0);
}

static void any_record_comes_back(void **state)
{
	static struct wire_record_header headers[2 * WIRE_NARROW_HEADERS];
	struct qr_prng prng;

	(void)state;
	qr_prng_init(&prng, 1);
	for (size_t i = 0; i < sizeof(source); i++)
		source[i] = (uint8_t)qr_prng_next(&prng);
	for (unsigned round = 0; round < 5000; round++) {
		struct wire_record record = {.value = some_bytes(&prng, 3000), .headers = headers};
		struct wire_record_header header;
		struct wire_record got;
		struct qr_reader reader;

		record.has_key = (round & 1) != 0;
		record.key =
			record.has_key ? some_bytes(&prng, 2 * WIRE_NARROW_KEY_BYTES) : record.key;
		record.has_timestamp = (round & 2) != 0;
		record.timestamp_ns = record.has_timestamp ? (int64_t)qr_prng_next(&prng) : 0;
		record.header_count =
			(uint32_t)some_bytes(&prng, 2 * WIRE_NARROW_HEADERS).size_bytes;
		for (uint32_t h = 0; h < record.header_count; h++) {
			headers[h].name = some_bytes(&prng, WIRE_NARROW_NAME_BYTES + 20);
			headers[h].value = some_bytes(&prng, 1000);
		}
		reader = encode(&record);
		assert_int_equal(wire_record_next(&reader, true, &got), QR_OK);
		assert_int_equal(wire_record_next(&reader, true, &got), QR_AGAIN);
		assert_true(got.has_key == record.has_key &&
			    got.has_timestamp == record.has_timestamp);
		assert_true(got.timestamp_ns == record.timestamp_ns);
		expect_same(got.key, record.key);
		expect_same(got.value, record.value);
		reader = qr_reader_over(got.header_bytes.data, got.header_bytes.size_bytes);
		for (uint32_t h = 0; h < record.header_count; h++) {
			assert_true(wire_record_next_header(&reader, &header));
			expect_same(header.name, headers[h].name);
			expect_same(header.value, headers[h].value);
		}
		assert_false(wire_record_next_header(&reader, &header));
	}
}

static void one_over_a_narrow_limit_is_wide(void **state)
{
	static struct wire_record_header headers[WIRE_NARROW_HEADERS + 1];

	(void)state;
	for (unsigned over = 0; over < 8; over++) {
		struct wire_record record = {.key = {source, WIRE_NARROW_KEY_BYTES + (over & 1)},
					     .has_key = true,
					     .value = TEXT("v"),
					     .header_count = WIRE_NARROW_HEADERS + (over >> 1 & 1),
					     .headers = headers};
		struct qr_reader reader;
		struct qr_span body;

		headers[9].name = (struct qr_span){source, WIRE_NARROW_NAME_BYTES + (over >> 2)};
		reader = encode(&record);
		body = (struct qr_span){bytes + 4, qr_reader_left(&reader) - 4};
		assert_int_equal(wire_record_is_wide(body), over != 0);
		expect_same(wire_record_next_value(&reader), record.value);
		bytes[4] ^= WIRE_RECORD_WIDE;
		assert_int_equal(wire_get_record(body, &record), QR_MALFORMED);
		bytes[4] ^= WIRE_RECORD_WIDE;
		bytes[body.size_bytes] = 0; /* a wide record's size of its value */
		assert_int_equal(wire_get_record(body, &record), over != 0 ? QR_MALFORMED : QR_OK);
	}
}

static void no_size_overflows(void **state)
{
	struct wire_record_header headers[2] = {0};
	struct wire_record record = {.headers = headers, .header_count = 2};
	uint32_t size_bytes;

	(void)state;
	headers[1].value.size_bytes = SIZE_MAX;
	assert_int_equal(wire_record_measure(&record, &size_bytes), QR_TOO_LARGE);
	record = (struct wire_record){.value.size_bytes = SIZE_MAX};
	assert_int_equal(wire_record_measure(&record, &size_bytes), QR_TOO_LARGE);
}

static void malformed_records_are_refused(void **state)
{
	const struct qr_span bad[] = {
		TEXT(""),		       /* no flags */
		TEXT("\20"),		       /* an unknown flag */
		TEXT("\4\0\0\0\0\0\0\0"),      /* a short timestamp */
		TEXT("\1\2k"),		       /* a short key */
		TEXT("\1\201\0k"),	       /* a length that is not in its shortest form */
		TEXT("\1\200\200\200\200\20"), /* a length of 2^32 */
		TEXT("\2\0"),		       /* no headers */
		TEXT("\2\2\0\0"),	       /* fewer than announced */
	};
	struct wire_record record;

	(void)state;
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		assert_int_equal(wire_get_record(bad[i], &record), QR_MALFORMED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_bytes_are_those_of_the_table),
		cmocka_unit_test(any_record_comes_back),
		cmocka_unit_test(one_over_a_narrow_limit_is_wide),
		cmocka_unit_test(no_size_overflows),
		cmocka_unit_test(malformed_records_are_refused),
	};

	return cmocka_run_group_tests_name("wire/record", tests, NULL, NULL);
}

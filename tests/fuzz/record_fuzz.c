/* Any bytes as records with attributes. What is accepted must encode to the bytes it came from. */
#include "consensus/base/assert.h"
#include "consensus/wire/record.h"
#include "tests/fuzz/fuzz.h"

#define INPUT_MAX (1u << 17)

static void check(struct wire_record *record, struct qr_span bytes)
{
	static struct wire_record_header headers[INPUT_MAX / 2 + 1];
	static uint8_t again[WIRE_RECORD_PREFIX_BYTES + INPUT_MAX];
	struct qr_reader reader =
		qr_reader_over(record->header_bytes.data, record->header_bytes.size_bytes);
	struct qr_writer writer = qr_writer_over(again, sizeof(again));
	uint32_t size_bytes;
	uint32_t count = 0;
	enum qr_error error;

	while (count <= INPUT_MAX / 2 && wire_record_next_header(&reader, &headers[count]))
		count++;
	QR_ASSERT(count == record->header_count && !reader.failed);
	record->headers = headers;
	error = wire_record_measure(record, &size_bytes);
	QR_ASSERT(error == QR_OK && size_bytes == bytes.size_bytes);
	wire_put_record(&writer, record, size_bytes);
	QR_ASSERT(memcmp(again + WIRE_RECORD_PREFIX_BYTES, bytes.data, size_bytes) == 0);
	reader = qr_reader_over(again, qr_writer_size(&writer));
	QR_ASSERT(wire_record_next_value(&reader).size_bytes == record->value.size_bytes);
}

/* NOLINTNEXTLINE(readability-identifier-naming) */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	struct qr_reader reader = qr_reader_over(data, size_bytes);
	struct wire_record record;

	if (size_bytes > INPUT_MAX)
		return 0;
	if (wire_get_record((struct qr_span){data, size_bytes}, &record) == QR_OK)
		check(&record, (struct qr_span){data, size_bytes});
	for (const uint8_t *at = data; wire_record_next(&reader, true, &record) == QR_OK;
	     at = reader.at) {
		at += WIRE_RECORD_PREFIX_BYTES;
		check(&record, (struct qr_span){at, (size_t)(reader.at - at)});
	}
	reader = qr_reader_over(data, size_bytes);
	while (wire_record_next_value(&reader).data != NULL)
		continue;
	return 0;
}

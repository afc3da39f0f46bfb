/* Any bytes as a batch of the journal, and as the records of a batch whose hash holds. */
#include "consensus/base/assert.h"
#include "storage/format/journal.h"
#include "tests/fuzz/fuzz.h"

#define SECRET 7u

static uint8_t bytes[STORE_BATCH_BLOCKS_MAX * QR_BLOCK_BYTES];

/** Each record encodes to the bytes that it came from, and its block survives a trim. */
static void walk(struct qr_reader reader)
{
	uint8_t again[STORE_RECORD_HEADER_BYTES + QR_BLOCK_BYTES];
	uint8_t block[QR_BLOCK_BYTES];
	struct store_record record;

	while (store_record_next(&reader, &record) == QR_OK) {
		uint32_t size_bytes = store_record_encode(again, &record);

		QR_ASSERT(memcmp(again, record.bytes.data - STORE_RECORD_HEADER_BYTES,
				 size_bytes) == 0);
		store_record_expand(&record, block);
		record.bytes = store_record_trim(block);
		store_record_expand(&record, again);
		QR_ASSERT(memcmp(again, block, sizeof(block)) == 0);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct qr_reader reader = qr_reader_over(data, size);
	struct store_batch batch = {.size_bytes = (uint32_t)size};
	struct store_batch decoded;

	(void)store_batch_decode((struct qr_span){data, size}, SECRET, &decoded);
	if (size < STORE_BATCH_HEADER_BYTES || size > sizeof(bytes))
		return 0;
	batch.position = qr_read_u64(&reader);
	batch.tail = batch.position - qr_read_u16(&reader);
	batch.durable = batch.position - qr_read_u16(&reader);
	memcpy(bytes, data, size);
	store_batch_seal(bytes, &batch, SECRET);
	QR_ASSERT(!store_batch_decode((struct qr_span){bytes, size}, SECRET + 1, &decoded));
	QR_ASSERT(!store_batch_decode((struct qr_span){bytes, size - 1}, SECRET, &decoded));
	if (store_batch_decode((struct qr_span){bytes, size}, SECRET, &decoded)) {
		QR_ASSERT(decoded.position == batch.position && decoded.tail == batch.tail &&
			  decoded.durable == batch.durable && decoded.size_bytes == size);
		QR_ASSERT(decoded.tail <= decoded.position);
	}
	walk(qr_reader_over(bytes + STORE_BATCH_HEADER_BYTES, size - STORE_BATCH_HEADER_BYTES));
	return 0;
}

/* Any bytes as a batch of the journal, as the records and echo of one, and as damage. */
#include "consensus/base/assert.h"
#include "storage/format/sectors.h"
#include "storage/journal/replay.h"
#include "tests/fuzz/fuzz.h"

#define SECRET 7u
#define RING_BLOCKS 8u /* fewer than a real journal has, which keeps a run short */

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

static void expand(void *context, const struct store_replay_item *item)
{
	if (!item->is_lost)
		store_record_expand(&item->record, context);
}

/** Three batches with the same body. `choices` sets their headers, and the damage. */
static void replay(struct qr_reader choices, uint32_t size_bytes)
{
	static uint8_t
		file[(RING_BLOCKS + STORE_BATCH_BLOCKS_MAX + STORE_JOURNAL_MARKS) * QR_BLOCK_BYTES];
	static uint8_t batches[sizeof(file)];
	uint8_t block[QR_BLOCK_BYTES];
	struct store_scan scan = {.file = file,
				  .batches = batches,
				  .blocks = RING_BLOCKS,
				  .secret = SECRET,
				  .add = expand,
				  .context = block};
	struct store_batch batch = {.size_bytes = size_bytes};

	store_sectors_blank(file, sizeof(file) / QR_BLOCK_BYTES);
	for (unsigned n = 0; n < 3; n++) {
		uint8_t *sectors = file + batch.position % RING_BLOCKS * QR_BLOCK_BYTES;
		uint16_t damaged = qr_read_u16(&choices);

		batch.durable = qr_read_u8(&choices) % (batch.position + 1);
		batch.critical_end = qr_read_u8(&choices);
		batch.records_at = STORE_BATCH_HEADER_BYTES + qr_read_u8(&choices);
		batch.previous_records_at = qr_read_u32(&choices);
		store_batch_seal(bytes, &batch, SECRET);
		batch.previous_blocks =
			store_sectors_wrap(sectors, (struct qr_span){bytes, size_bytes},
					   (struct store_stamp){SECRET, batch.position});
		batch.position += batch.previous_blocks;
		for (unsigned s = 0; s < 16; s++)
			sectors[s * STORE_SECTOR_BYTES] ^= (uint8_t)(damaged >> s & 1);
	}
	store_replay_scan(&scan);
	QR_ASSERT(scan.critical_end <= scan.gap_end);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct qr_reader reader = qr_reader_over(data, size);
	struct store_batch batch = {.size_bytes = (uint32_t)size,
				    .records_at = STORE_BATCH_HEADER_BYTES};
	struct store_batch decoded;

	(void)store_batch_decode((struct qr_span){data, size}, SECRET, &decoded);
	if (size < STORE_BATCH_HEADER_BYTES || size > STORE_BATCH_BYTES_MAX)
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
	replay(reader, (uint32_t)size);
	return 0;
}

/*
 * Batches and records of the journal.
 *
 * The ring keeps old batches, and a record's payload may lie at the start of a block. A secret seed
 * of the hash ensures that neither passes for a batch of the current start.
 */
#include "storage/format/journal.h"

#include "storage/format/hash.h"
#include "storage/format/put.h"
#include "storage/format/slot.h"

#define BATCH_MAGIC 0x324a5251u /* "QRJ2" */
#define BARE_MAGIC 0x314a5251u	/* "QRJ1", of release 0.3.0 */
#define BARE_HEADER_BYTES 48u
#define HASH_BYTES 16u

static struct store_hash hash_batch(const uint8_t *bytes, uint32_t size_bytes, uint64_t secret)
{
	return store_hash(bytes + HASH_BYTES, size_bytes - HASH_BYTES, secret);
}

void store_batch_seal(uint8_t *bytes, const struct store_batch *batch, uint64_t secret)
{
	struct store_hash hash;

	store_put_u32(bytes + 16, BATCH_MAGIC);
	store_put_u32(bytes + 20, batch->size_bytes);
	store_put_u64(bytes + 24, batch->position);
	store_put_u64(bytes + 32, batch->tail);
	store_put_u64(bytes + 40, batch->durable);
	store_put_u64(bytes + 48, batch->critical_end);
	store_put_u32(bytes + 56, batch->records_at);
	store_put_u32(bytes + 60, batch->previous_records_at);
	store_put_u32(bytes + 64, batch->previous_blocks);
	hash = hash_batch(bytes, batch->size_bytes, secret);
	store_put_u64(bytes, hash.low);
	store_put_u64(bytes + 8, hash.high);
}

bool store_batch_decode_header(struct qr_span bytes, struct store_batch *ret_batch)
{
	struct qr_reader reader = qr_reader_over(bytes.data, bytes.size_bytes);
	struct store_batch batch = {.records_at = BARE_HEADER_BYTES};
	uint32_t magic;

	(void)qr_read_bytes(&reader, HASH_BYTES);
	magic = qr_read_u32(&reader);
	batch.size_bytes = qr_read_u32(&reader);
	batch.position = qr_read_u64(&reader);
	batch.tail = qr_read_u64(&reader);
	batch.durable = qr_read_u64(&reader);
	if (magic == BATCH_MAGIC) {
		batch.critical_end = qr_read_u64(&reader);
		batch.records_at = qr_read_u32(&reader);
		batch.previous_records_at = qr_read_u32(&reader);
		batch.previous_blocks = qr_read_u32(&reader);
	}
	if ((magic != BARE_MAGIC && batch.records_at < STORE_BATCH_HEADER_BYTES) ||
	    batch.size_bytes < batch.records_at || batch.size_bytes > bytes.size_bytes ||
	    batch.size_bytes > STORE_BATCH_BLOCKS_MAX * QR_BLOCK_BYTES ||
	    batch.position > STORE_COUNT_MAX || batch.tail > batch.position ||
	    batch.position - batch.tail > STORE_JOURNAL_BLOCKS_MAX ||
	    batch.durable > batch.position)
		return false;
	*ret_batch = batch;
	return true;
}

bool store_batch_decode(struct qr_span bytes, uint64_t secret, struct store_batch *ret_batch)
{
	struct qr_reader reader = qr_reader_over(bytes.data, bytes.size_bytes);
	struct store_batch batch;
	struct store_hash hash;

	if (!store_batch_decode_header(bytes, &batch))
		return false;
	hash = hash_batch(bytes.data, batch.size_bytes, secret);
	if (qr_read_u64(&reader) != hash.low || qr_read_u64(&reader) != hash.high)
		return false;
	*ret_batch = batch;
	return true;
}

struct qr_span store_record_trim(const uint8_t block[QR_BLOCK_BYTES])
{
	static const uint8_t zeros[32];
	size_t size_bytes = QR_BLOCK_BYTES;

	while (size_bytes != 0 &&
	       memcmp(block + size_bytes - sizeof(zeros), zeros, sizeof(zeros)) == 0)
		size_bytes -= sizeof(zeros);
	return (struct qr_span){block, size_bytes};
}

void store_record_link(uint8_t *bytes, uint32_t next)
{
	store_put_u32(bytes + 20, next);
}

uint32_t store_record_encode(uint8_t *bytes, const struct store_record *record)
{
	store_put_u16(bytes, (uint16_t)record->kind);
	store_put_u16(bytes + 2, (uint16_t)record->bytes.size_bytes);
	store_put_u32(bytes + 4, record->group);
	store_put_u64(bytes + 8, record->segment);
	store_put_u32(bytes + 16, record->block);
	store_record_link(bytes, record->next);
	if (record->bytes.size_bytes != 0) {
		memcpy(bytes + STORE_RECORD_HEADER_BYTES, record->bytes.data,
		       record->bytes.size_bytes);
	}
	return STORE_RECORD_HEADER_BYTES + (uint32_t)record->bytes.size_bytes;
}

static enum qr_error decode_record(struct qr_reader *reader, bool is_echo,
				   struct store_record *ret_record)
{
	struct store_record record;
	uint16_t size_bytes;
	uint16_t kind;
	bool has_bytes;

	if (qr_reader_left(reader) < STORE_RECORD_HEADER_BYTES)
		return qr_reader_left(reader) == 0 ? QR_AGAIN : QR_MALFORMED;
	kind = qr_read_u16(reader);
	size_bytes = qr_read_u16(reader);
	record.group = qr_read_u32(reader);
	record.segment = qr_read_u64(reader);
	record.block = qr_read_u32(reader);
	record.next = qr_read_u32(reader);
	has_bytes = !is_echo || kind != STORE_RECORD_SEGMENT;
	if (kind < STORE_RECORD_SEGMENT || kind > STORE_RECORD_VOID ||
	    size_bytes > QR_BLOCK_BYTES || (has_bytes && size_bytes > qr_reader_left(reader)) ||
	    record.block >= (kind == STORE_RECORD_SLOT ? STORE_SLOTS : STORE_SEGMENT_BLOCKS_MAX))
		return QR_MALFORMED;
	record.kind = (enum store_record_kind)kind;
	record.bytes =
		(struct qr_span){has_bytes ? qr_read_bytes(reader, size_bytes) : NULL, size_bytes};
	*ret_record = record;
	return QR_OK;
}

enum qr_error store_record_next(struct qr_reader *reader, struct store_record *ret_record)
{
	return decode_record(reader, false, ret_record);
}

enum qr_error store_echo_next(struct qr_reader *reader, struct store_record *ret_record)
{
	return decode_record(reader, true, ret_record);
}

uint32_t store_echo_encode(uint8_t *bytes, struct qr_reader records)
{
	struct store_record record;
	size_t used_bytes = 0;

	for (const uint8_t *at = records.at; store_record_next(&records, &record) == QR_OK;
	     at = records.at) {
		size_t size_bytes = record.kind == STORE_RECORD_SEGMENT ? STORE_RECORD_HEADER_BYTES
									: (size_t)(records.at - at);

		memcpy(bytes + used_bytes, at, size_bytes);
		used_bytes += size_bytes;
	}
	return (uint32_t)used_bytes;
}

void store_record_expand(const struct store_record *record, uint8_t block[QR_BLOCK_BYTES])
{
	memcpy(block, record->bytes.data, record->bytes.size_bytes);
	memset(block + record->bytes.size_bytes, 0, QR_BLOCK_BYTES - record->bytes.size_bytes);
}

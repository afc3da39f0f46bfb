/*
 * Batches and records of the journal.
 *
 * The ring keeps old batches, and a record's payload may lie at the start of a block. A secret seed
 * of the hash ensures that neither passes for a batch of the current start.
 */
#include "storage/format/journal.h"

#define XXH_INLINE_ALL /* the archive stays pure, and needs no shared library */
#include <xxhash.h>

#include "storage/format/put.h"
#include "storage/format/slot.h"

#define BATCH_MAGIC 0x314a5251u /* "QRJ1" */
#define HASH_BYTES 16u

static XXH128_hash_t hash_batch(const uint8_t *bytes, uint32_t size_bytes, uint64_t secret)
{
	return XXH3_128bits_withSeed(bytes + HASH_BYTES, size_bytes - HASH_BYTES, secret);
}

void store_batch_seal(uint8_t *bytes, const struct store_batch *batch, uint64_t secret)
{
	XXH128_hash_t hash;

	store_put_u32(bytes + 16, BATCH_MAGIC);
	store_put_u32(bytes + 20, batch->size_bytes);
	store_put_u64(bytes + 24, batch->position);
	store_put_u64(bytes + 32, batch->tail);
	store_put_u64(bytes + 40, batch->durable);
	hash = hash_batch(bytes, batch->size_bytes, secret);
	store_put_u64(bytes, hash.low64);
	store_put_u64(bytes + 8, hash.high64);
}

void store_mark_seal(uint8_t *bytes, uint64_t durable, uint64_t secret)
{
	const struct store_batch mark = {durable, durable, durable, STORE_BATCH_HEADER_BYTES};

	store_batch_seal(bytes, &mark, secret);
}

bool store_batch_decode(struct qr_span bytes, uint64_t secret, struct store_batch *ret_batch)
{
	struct qr_reader reader = qr_reader_over(bytes.data, bytes.size_bytes);
	struct store_batch batch;
	XXH128_hash_t hash;

	hash.low64 = qr_read_u64(&reader);
	hash.high64 = qr_read_u64(&reader);
	if (bytes.size_bytes < STORE_BATCH_HEADER_BYTES || qr_read_u32(&reader) != BATCH_MAGIC)
		return false;
	batch.size_bytes = qr_read_u32(&reader);
	batch.position = qr_read_u64(&reader);
	batch.tail = qr_read_u64(&reader);
	batch.durable = qr_read_u64(&reader);
	if (batch.size_bytes < STORE_BATCH_HEADER_BYTES || batch.size_bytes > bytes.size_bytes ||
	    batch.size_bytes > STORE_BATCH_BLOCKS_MAX * QR_BLOCK_BYTES ||
	    batch.position > STORE_COUNT_MAX || batch.tail > batch.position ||
	    batch.position - batch.tail > STORE_JOURNAL_BLOCKS_MAX ||
	    batch.durable > batch.position ||
	    !XXH128_isEqual(hash, hash_batch(bytes.data, batch.size_bytes, secret)))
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

uint32_t store_record_encode(uint8_t *bytes, const struct store_record *record)
{
	store_put_u16(bytes, (uint16_t)record->kind);
	store_put_u16(bytes + 2, (uint16_t)record->bytes.size_bytes);
	store_put_u32(bytes + 4, record->group);
	store_put_u64(bytes + 8, record->segment);
	store_put_u32(bytes + 16, record->block);
	store_put_u32(bytes + 20, record->previous);
	if (record->bytes.size_bytes != 0) {
		memcpy(bytes + STORE_RECORD_HEADER_BYTES, record->bytes.data,
		       record->bytes.size_bytes);
	}
	return STORE_RECORD_HEADER_BYTES + (uint32_t)record->bytes.size_bytes;
}

enum qr_error store_record_next(struct qr_reader *reader, struct store_record *ret_record)
{
	struct store_record record;
	uint16_t size_bytes;
	uint16_t kind;

	if (qr_reader_left(reader) < STORE_RECORD_HEADER_BYTES)
		return qr_reader_left(reader) == 0 ? QR_AGAIN : QR_MALFORMED;
	kind = qr_read_u16(reader);
	size_bytes = qr_read_u16(reader);
	record.group = qr_read_u32(reader);
	record.segment = qr_read_u64(reader);
	record.block = qr_read_u32(reader);
	record.previous = qr_read_u32(reader);
	if (kind < STORE_RECORD_SEGMENT || kind > STORE_RECORD_VOID ||
	    size_bytes > QR_BLOCK_BYTES || size_bytes > qr_reader_left(reader) ||
	    record.block >= (kind == STORE_RECORD_SLOT ? STORE_SLOTS : STORE_SEGMENT_BLOCKS_MAX))
		return QR_MALFORMED;
	record.kind = (enum store_record_kind)kind;
	record.bytes = (struct qr_span){qr_read_bytes(reader, size_bytes), size_bytes};
	*ret_record = record;
	return QR_OK;
}

void store_record_expand(const struct store_record *record, uint8_t block[QR_BLOCK_BYTES])
{
	memcpy(block, record->bytes.data, record->bytes.size_bytes);
	memset(block + record->bytes.size_bytes, 0, QR_BLOCK_BYTES - record->bytes.size_bytes);
}

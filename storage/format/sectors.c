/* The sectors of the journal. docs/formats/log.md has the layout. */
#include "storage/format/sectors.h"

#include "consensus/base/assert.h"
#include "consensus/base/crc.h"
#include "storage/format/put.h"

#define SECRET_AT STORE_SECTOR_PAYLOAD_BYTES
#define POSITION_AT 496
#define NUMBER_AT 504
#define BLOCKS_AT 506
#define CRC_AT 508

static void add_parity(uint8_t *restrict parity, const uint8_t *restrict sector)
{
	for (size_t at = 0; at < STORE_SECTOR_BYTES; at++)
		parity[at] ^= sector[at];
}

uint32_t store_sectors_wrap(uint8_t *file, struct qr_span batch, struct store_stamp stamp)
{
	size_t used =
		(batch.size_bytes + STORE_SECTOR_PAYLOAD_BYTES - 1) / STORE_SECTOR_PAYLOAD_BYTES;
	uint32_t blocks = (uint32_t)used / STORE_BLOCK_SECTORS + 1;
	uint32_t count = blocks * STORE_BLOCK_SECTORS;

	QR_ASSERT(batch.size_bytes <= STORE_BATCH_BYTES_MAX);
	memset(file, 0, count * STORE_SECTOR_BYTES);
	for (uint32_t s = 0; s < count; s++) {
		uint8_t *sector = file + s * STORE_SECTOR_BYTES;
		size_t at = s * STORE_SECTOR_PAYLOAD_BYTES;

		if (s < used) {
			memcpy(sector, batch.data + at,
			       s + 1 < used ? STORE_SECTOR_PAYLOAD_BYTES : batch.size_bytes - at);
			add_parity(file + (count - 1) * STORE_SECTOR_BYTES, sector);
		}
		store_put_u64(sector + SECRET_AT, stamp.secret);
		store_put_u64(sector + POSITION_AT, stamp.position);
		store_put_u16(sector + NUMBER_AT, (uint16_t)s);
		store_put_u16(sector + BLOCKS_AT, (uint16_t)blocks);
		store_put_u32(sector + CRC_AT, qr_crc32c(0, sector, CRC_AT));
	}
	return blocks;
}

void store_sectors_blank(uint8_t *file, uint32_t blocks)
{
	(void)store_sectors_wrap(file, (struct qr_span){0}, (struct store_stamp){0, UINT64_MAX});
	for (size_t b = 1; b < blocks; b++)
		memcpy(file + b * QR_BLOCK_BYTES, file, QR_BLOCK_BYTES);
}

void store_sectors_mark(uint8_t file[QR_BLOCK_BYTES], struct store_stamp stamp)
{
	(void)store_sectors_wrap(file, (struct qr_span){0}, stamp);
}

static bool is_valid(const uint8_t *sector)
{
	struct qr_reader reader = qr_reader_over(sector + CRC_AT, sizeof(uint32_t));

	return qr_read_u32(&reader) == qr_crc32c(0, sector, CRC_AT);
}

bool store_sector_decode(const uint8_t *sector, struct store_stamp *ret_stamp)
{
	struct qr_reader reader = qr_reader_over(sector + SECRET_AT, NUMBER_AT - SECRET_AT);

	if (!is_valid(sector))
		return false;
	ret_stamp->secret = qr_read_u64(&reader);
	ret_stamp->position = qr_read_u64(&reader);
	return true;
}

/** The batch's blocks according to its sector `number`; 0 if that sector is missing. */
static uint32_t read_blocks(struct qr_span file, struct store_stamp stamp, uint32_t number)
{
	const uint8_t *sector = file.data + number * STORE_SECTOR_BYTES;
	struct qr_reader reader = qr_reader_over(sector + SECRET_AT, CRC_AT - SECRET_AT);
	uint32_t blocks;

	if (qr_read_u64(&reader) != stamp.secret || qr_read_u64(&reader) != stamp.position ||
	    qr_read_u16(&reader) != number)
		return 0;
	blocks = qr_read_u16(&reader);
	return blocks <= file.size_bytes / QR_BLOCK_BYTES && is_valid(sector) ? blocks : 0;
}

void store_sectors_unwrap(struct qr_span file, struct store_stamp stamp, uint8_t *batch,
			  struct store_sectors *ret_sectors)
{
	uint8_t parity[STORE_SECTOR_BYTES] = {0};
	struct store_sectors found = {0};
	uint32_t missing = 0;

	QR_ASSERT(file.size_bytes / QR_BLOCK_BYTES <= STORE_BATCH_BLOCKS_MAX);
	for (uint32_t s = 0; found.blocks == 0 && s < file.size_bytes / STORE_SECTOR_BYTES; s++)
		found.blocks = read_blocks(file, stamp, s);
	for (uint32_t s = 0; s < (found.blocks != 0 ? found.blocks : 1) * STORE_BLOCK_SECTORS;
	     s++) {
		const uint8_t *sector = file.data + s * STORE_SECTOR_BYTES;
		uint8_t *payload = batch + s * STORE_SECTOR_PAYLOAD_BYTES;

		if (read_blocks(file, stamp, s) != 0) {
			memcpy(payload, sector, STORE_SECTOR_PAYLOAD_BYTES);
			add_parity(parity, sector);
			continue;
		}
		if (found.blocks != 0) /* otherwise this memory may hold another batch */
			memset(payload, 0, STORE_SECTOR_PAYLOAD_BYTES);
		found.stale_count += is_valid(sector);
		found.invalid_count += !is_valid(sector);
		found.is_missing[s] = true;
		missing = s;
	}
	if (found.stale_count + found.invalid_count == 1) {
		memcpy(batch + missing * STORE_SECTOR_PAYLOAD_BYTES, parity,
		       STORE_SECTOR_PAYLOAD_BYTES);
	}
	*ret_sectors = found;
}

bool store_sectors_cover(const struct store_sectors *sectors, size_t at_bytes, size_t size_bytes)
{
	for (size_t s = at_bytes / STORE_SECTOR_PAYLOAD_BYTES;
	     size_bytes != 0 && s * STORE_SECTOR_PAYLOAD_BYTES < at_bytes + size_bytes; s++) {
		if (s + 1 >= (size_t)sectors->blocks * STORE_BLOCK_SECTORS ||
		    sectors->is_missing[s])
			return false;
	}
	return true;
}

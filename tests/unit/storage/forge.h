/* Payload that a producer has crafted to mislead recovery in a reused file. */
#ifndef QR_TESTS_STORAGE_FORGE_H
#define QR_TESTS_STORAGE_FORGE_H

#include "consensus/base/crc.h"
#include "storage/format/entry.h"
#include "storage/format/put.h"

/**
 * Fill a record with sound headers of a block that no log reaches. The first record of a chunk lies
 * 4 bytes behind a multiple of 8: in one of 16 of those, the headers meet the blocks' beginnings.
 * @param from  a multiple of 8: so many bytes stay as they are.
 */
static inline void forge_headers(uint8_t *record, size_t from, size_t size_bytes)
{
	const struct store_entry entry = {.kind = QR_ENTRY_NOOP,
					  .index = UINT32_MAX,
					  .term = 1,
					  .block = UINT32_MAX,
					  .blocks = 1};

	for (size_t at = from + 4 + size_bytes % 16 * 8;
	     at + STORE_ENTRY_HEADER_BYTES <= size_bytes; at += STORE_ENTRY_HEADER_BYTES)
		store_entry_encode(record + at, &entry);
}

/**
 * End every 8 bytes with the CRC32C of their first four. Sectors that are filled this way can
 * replace each other without changing the CRC32C of the payload around them.
 */
static inline void forge_collisions(uint8_t *bytes, size_t size_bytes)
{
	for (size_t at = 0; at + 8 <= size_bytes; at += 8)
		store_put_u32(bytes + at + 4, qr_crc32c(0, bytes + at, 4));
}

/** Whether a block begins with a sound header that no earlier use of its file explains. */
static inline bool forge_could_mislead(const uint8_t *bytes, qr_group group, qr_block block)
{
	struct store_entry entry;
	enum qr_error error = store_entry_decode(bytes, &entry);

	if (error == QR_OK)
		return entry.group != group || entry.block >= block;
	return error == QR_VERSION || error == QR_MALFORMED;
}

#endif

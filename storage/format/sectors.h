/*
 * How a batch of the journal lies in its file. Every sector of 512 bytes has its own checksum and
 * names its batch, and the batch's last sector is the parity of the others.
 *
 * A new file is filled with valid sectors. So a sector that a torn write has not reached is valid
 * and names another batch, whereas a damaged sector is invalid.
 */
#ifndef QR_STORE_FORMAT_SECTORS_H
#define QR_STORE_FORMAT_SECTORS_H

#include "storage/format/journal.h"

#define STORE_SECTOR_BYTES ((size_t)512)
#define STORE_SECTOR_PAYLOAD_BYTES ((size_t)488)
#define STORE_BLOCK_SECTORS 8u
#define STORE_BATCH_SECTORS_MAX (STORE_BATCH_BLOCKS_MAX * STORE_BLOCK_SECTORS)
#define STORE_BATCH_BYTES_MAX ((STORE_BATCH_SECTORS_MAX - 1) * STORE_SECTOR_PAYLOAD_BYTES)

/** The batch that a sector belongs to. */
struct store_stamp {
	uint64_t secret;
	uint64_t position;
};

/** What the file has of one batch. */
struct store_sectors {
	uint32_t blocks;	/* 0: no sector of the batch was found */
	uint32_t stale_count;	/* valid sectors of other batches */
	uint32_t invalid_count; /* without `blocks`, both counts are of the first block */
	bool is_missing[STORE_BATCH_SECTORS_MAX];
};

/** Spread a batch over the sectors at `file`. @return the blocks that it takes. */
uint32_t store_sectors_wrap(uint8_t *file, struct qr_span batch, struct store_stamp stamp);
/** Fill blocks with valid sectors that belong to no batch. */
void store_sectors_blank(uint8_t *file, uint32_t blocks);
/** A mark that says that all batches before `stamp.position` are on stable media. */
void store_sectors_mark(uint8_t file[QR_BLOCK_BYTES], struct store_stamp stamp);
/** @return false: the sector is invalid. */
bool store_sector_decode(const uint8_t *sector, struct store_stamp *ret_stamp);
/**
 * Gather the batch that should begin at `file`. One missing sector is rebuilt from the parity.
 * @param batch  as large as `file`; missing sectors become zeros.
 */
void store_sectors_unwrap(struct qr_span file, struct store_stamp stamp, uint8_t *batch,
			  struct store_sectors *ret_sectors);
/** True if the file had these bytes of the batch. */
bool store_sectors_cover(const struct store_sectors *sectors, size_t at_bytes, size_t size_bytes);

#endif

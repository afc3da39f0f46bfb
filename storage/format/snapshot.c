/*
 * The byte layout of a snapshot's header and of a checkpoint.
 *
 * The header's checksum covers its block, and the checksum of the body lies in it: a header that
 * holds beside a body of another serial is found out.
 */
#include "storage/format/snapshot.h"

#include "consensus/base/assert.h"
#include "consensus/base/crc.h"
#include "storage/format/entry.h"
#include "storage/format/put.h"
#include "storage/format/zero.h"

#include <string.h>

#define MAGIC_AT 0
#define VERSION_AT 4
#define CRC_AT 8
#define GROUP_AT 12
#define CLUSTER_AT 16
#define SERIAL_AT 24
#define SEGMENT_BLOCKS_AT 32
#define STRIDE_BLOCKS_AT 36
#define BASE_AT 40
#define STATE_BYTES_AT 80
#define CHECKPOINT_COUNT_AT 84
#define SPACING_BLOCKS_AT 88
#define BODY_CRC_AT 92
#define TIME_AT 96
#define SEGMENT_AT 104
#define FLAGS_AT 112
#define FLAG_GIVEN 1u
#define FLAG_WIDE 2u
#define FLAG_SPILL 4u
#define RETAINED_RECORDS_AT 116
#define STORED_BYTES_AT 124
#define USED_BYTES (STORED_BYTES_AT + 8)

void store_snapshot_encode(uint8_t bytes[STORE_SNAPSHOT_HEADER_BYTES],
			   const struct store_snapshot *snapshot)
{
	/* A log of format 2 has snapshots of format 1. */
	bool is_first = snapshot->format <= STORE_FORMAT_ATTRIBUTED;

	QR_ASSERT(snapshot->serial > 0);
	QR_ASSERT(snapshot->base.index > 0 && snapshot->state_bytes > 0);

	memset(bytes, 0, STORE_SNAPSHOT_HEADER_BYTES);
	store_put_u32(bytes + MAGIC_AT, STORE_SNAPSHOT_MAGIC);
	store_put_u16(bytes + VERSION_AT,
		      is_first ? STORE_FORMAT_FIRST : (uint16_t)snapshot->format);
	store_put_u32(bytes + GROUP_AT, snapshot->group);
	store_put_u64(bytes + CLUSTER_AT, snapshot->cluster);
	store_put_u64(bytes + SERIAL_AT, snapshot->serial);
	store_put_u32(bytes + SEGMENT_BLOCKS_AT, snapshot->geometry.segment_blocks);
	store_put_u32(bytes + STRIDE_BLOCKS_AT, snapshot->geometry.stride_blocks);
	store_prefix_put(bytes + BASE_AT, &snapshot->base);
	store_put_u32(bytes + STATE_BYTES_AT, snapshot->state_bytes);
	store_put_u32(bytes + CHECKPOINT_COUNT_AT, snapshot->checkpoint_count);
	store_put_u32(bytes + SPACING_BLOCKS_AT, snapshot->spacing_blocks);
	store_put_u32(bytes + BODY_CRC_AT, snapshot->body_crc);
	store_put_u64(bytes + TIME_AT, snapshot->time_ns);
	store_put_u64(bytes + SEGMENT_AT, snapshot->segment);
	store_put_u32(bytes + FLAGS_AT, (snapshot->given ? FLAG_GIVEN : 0) |
						(snapshot->is_wide ? FLAG_WIDE : 0) |
						(snapshot->precedes_spill ? FLAG_SPILL : 0));
	store_put_u64(bytes + RETAINED_RECORDS_AT, is_first ? 0 : snapshot->retained_records);
	store_put_u64(bytes + STORED_BYTES_AT, snapshot->is_wide ? snapshot->stored_bytes : 0);
	store_put_u32(bytes + CRC_AT, qr_crc32c(0, bytes, STORE_SNAPSHOT_HEADER_BYTES));
}

/** It begins with the first stride that the base does not reach into. */
static bool is_segment_sound(const struct store_snapshot *snapshot)
{
	qr_block block = snapshot->segment * snapshot->geometry.segment_blocks;

	return snapshot->segment == 0 ||
	       (snapshot->segment <= STORE_SEGMENTS_MAX && block >= snapshot->base.block &&
		block < snapshot->base.block + snapshot->geometry.stride_blocks);
}

/** What a sound header can still get wrong: values that no writer of ours produces. */
static bool is_well_formed(const struct store_snapshot *snapshot)
{
	const struct store_prefix *base = &snapshot->base;

	if (snapshot->serial == 0 || snapshot->serial > STORE_COUNT_MAX ||
	    snapshot->state_bytes == 0)
		return false;
	if (base->index == 0 || base->index > STORE_COUNT_MAX || base->term == 0 ||
	    base->term > STORE_COUNT_MAX || base->block == 0 || base->block > STORE_COUNT_MAX ||
	    base->offset > STORE_COUNT_MAX)
		return false;
	if (snapshot->retained_records >
	    (snapshot->format == STORE_FORMAT_FIRST ? 0 : base->offset))
		return false;
	if (snapshot->is_wide ? snapshot->format < STORE_FORMAT_PACKED
			      : snapshot->stored_bytes != 0 || snapshot->precedes_spill)
		return false;
	return store_geometry_is_sound(&snapshot->geometry) && is_segment_sound(snapshot);
}

enum qr_error store_snapshot_decode(const uint8_t bytes[STORE_SNAPSHOT_HEADER_BYTES],
				    struct store_snapshot *ret_snapshot)
{
	struct qr_reader reader = qr_reader_over(bytes, STORE_SNAPSHOT_HEADER_BYTES);
	struct store_snapshot snapshot = {0};
	uint16_t version;
	uint16_t reserved;
	uint32_t flags;

	if (store_is_zero(bytes, STORE_SNAPSHOT_HEADER_BYTES))
		return QR_NOT_FOUND;
	if (qr_read_u32(&reader) != STORE_SNAPSHOT_MAGIC)
		return QR_CHECKSUM;
	version = qr_read_u16(&reader);
	reserved = qr_read_u16(&reader);
	if (qr_read_u32(&reader) != qr_crc32c_around(bytes, STORE_SNAPSHOT_HEADER_BYTES, CRC_AT))
		return QR_CHECKSUM;
	if (!store_format_is_known(version) || version == STORE_FORMAT_ATTRIBUTED)
		return QR_VERSION;
	snapshot.format = (enum store_format)version;
	snapshot.group = qr_read_u32(&reader);
	snapshot.cluster = qr_read_u64(&reader);
	snapshot.serial = qr_read_u64(&reader);
	snapshot.geometry.segment_blocks = qr_read_u32(&reader);
	snapshot.geometry.stride_blocks = qr_read_u32(&reader);
	snapshot.base = store_prefix_get(&reader);
	snapshot.state_bytes = qr_read_u32(&reader);
	snapshot.checkpoint_count = qr_read_u32(&reader);
	snapshot.spacing_blocks = qr_read_u32(&reader);
	snapshot.body_crc = qr_read_u32(&reader);
	snapshot.time_ns = qr_read_u64(&reader);
	snapshot.segment = qr_read_u64(&reader);
	flags = qr_read_u32(&reader);
	snapshot.given = (flags & FLAG_GIVEN) != 0;
	snapshot.retained_records = qr_read_u64(&reader);
	snapshot.is_wide = (flags & FLAG_WIDE) != 0;
	snapshot.precedes_spill = (flags & FLAG_SPILL) != 0;
	snapshot.stored_bytes = qr_read_u64(&reader);
	QR_ASSERT(!reader.failed && reader.at == bytes + USED_BYTES);
	if (reserved != 0 || (flags & ~(FLAG_GIVEN | FLAG_WIDE | FLAG_SPILL)) != 0 ||
	    !store_is_zero(reader.at, qr_reader_left(&reader)) || !is_well_formed(&snapshot))
		return QR_MALFORMED;
	if (!snapshot.is_wide)
		snapshot.stored_bytes = snapshot.base.block * QR_BLOCK_BYTES;
	*ret_snapshot = snapshot;
	return QR_OK;
}

void store_timestamps_merge(struct store_timestamps *timestamps,
			    const struct store_timestamps *next)
{
	struct store_pieces *pieces = &timestamps->pieces;

	timestamps->records_end_ms = qr_later(timestamps->records_end_ms, next->records_end_ms);
	if (pieces->base_id == next->pieces.base_id && pieces->end == next->pieces.first) {
		pieces->end = next->pieces.end;
		pieces->end_ms = qr_later(pieces->end_ms, next->pieces.end_ms);
	} else if (next->pieces.base_id != 0) {
		*pieces = next->pieces;
	}
}

void store_checkpoint_encode(const struct store_snapshot *snapshot, uint8_t *table, uint32_t number,
			     const struct store_checkpoint *checkpoint)
{
	uint8_t *bytes = table + number * store_checkpoint_bytes(snapshot);

	store_put_u64(bytes, checkpoint->index);
	store_put_u64(bytes + 8, checkpoint->first_offset);
	store_put_u64(bytes + 16, checkpoint->block);
	if (!snapshot->is_wide)
		return;
	store_put_u64(bytes + 24, checkpoint->time_ns);
	store_put_u64(bytes + 32, checkpoint->stored_bytes);
	store_put_u64(bytes + 40, checkpoint->unexamined);
	store_put_u64(bytes + 48, checkpoint->timestamps.records_end_ms);
	store_put_u64(bytes + 56, checkpoint->timestamps.pieces.base_id);
	store_put_u64(bytes + 64, checkpoint->timestamps.pieces.first);
	store_put_u64(bytes + 72, checkpoint->timestamps.pieces.end);
	store_put_u64(bytes + 80, checkpoint->timestamps.pieces.end_ms);
}

struct store_checkpoint store_checkpoint_decode(const struct store_snapshot *snapshot,
						const uint8_t *table, uint32_t number)
{
	size_t size_bytes = store_checkpoint_bytes(snapshot);
	struct qr_reader reader = qr_reader_over(table + number * size_bytes, size_bytes);
	struct store_checkpoint checkpoint = {0};

	checkpoint.index = qr_read_u64(&reader);
	checkpoint.first_offset = qr_read_u64(&reader);
	checkpoint.block = qr_read_u64(&reader);
	if (!snapshot->is_wide) {
		checkpoint.stored_bytes = checkpoint.block * QR_BLOCK_BYTES;
		checkpoint.unexamined = checkpoint.index;
		return checkpoint;
	}
	checkpoint.time_ns = qr_read_u64(&reader);
	checkpoint.stored_bytes = qr_read_u64(&reader);
	checkpoint.unexamined = qr_read_u64(&reader);
	checkpoint.timestamps.records_end_ms = qr_read_u64(&reader);
	checkpoint.timestamps.pieces.base_id = qr_read_u64(&reader);
	checkpoint.timestamps.pieces.first = qr_read_u64(&reader);
	checkpoint.timestamps.pieces.end = qr_read_u64(&reader);
	checkpoint.timestamps.pieces.end_ms = qr_read_u64(&reader);
	return checkpoint;
}

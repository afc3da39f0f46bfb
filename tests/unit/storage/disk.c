#include "tests/unit/storage/disk.h"

#include "consensus/base/assert.h"
#include "storage/format/zero.h"
#include "tests/unit/storage/forge.h"
#include "tests/unit/storage/rig.h"

#include <stdlib.h>
#include <string.h>

void disk_init(struct disk *disk, uint32_t segment_blocks)
{
	memset(disk, 0, sizeof(*disk));
	disk->segment_blocks = segment_blocks;
	disk->segment_limit = DISK_SEGMENTS_MAX;
}

void disk_fini(struct disk *disk)
{
	for (uint32_t i = 0; i < disk->pending_count; i++)
		free(disk->pending[i].copy);
	for (uint64_t i = disk->lent_count; i < DISK_SEGMENTS_MAX; i++)
		free(disk->segments[i]);
	memset(disk, 0, sizeof(*disk));
}

static bool is_write(const struct store_op *op)
{
	return op->kind == STORE_OP_WRITE || op->kind == STORE_OP_WRITE_LAZY ||
	       op->kind == STORE_OP_WRITE_SLOT || op->kind == STORE_OP_WRITE_SNAPSHOT;
}

static bool is_of_snapshots(const struct store_op *op)
{
	return op->kind == STORE_OP_READ_SNAPSHOT || op->kind == STORE_OP_WRITE_SNAPSHOT;
}

/** The file grows with a write, and ends a read. */
static uint8_t *target_of_snapshot(struct disk *disk, const struct store_op *op)
{
	uint64_t end_bytes = op->offset_bytes + op->size_bytes;

	QR_ASSERT(op->segment < STORE_SNAPSHOTS && end_bytes <= DISK_SNAPSHOT_BYTES);
	if (op->kind == STORE_OP_WRITE_SNAPSHOT && disk->snapshot_bytes[op->segment] < end_bytes)
		disk->snapshot_bytes[op->segment] = end_bytes;
	if (end_bytes > disk->snapshot_bytes[op->segment])
		return NULL;
	return disk->snapshots[op->segment] + op->offset_bytes;
}

/** Where an op's bytes lie; NULL where nothing is. */
static uint8_t *target(struct disk *disk, const struct store_op *op)
{
	if (op->kind == STORE_OP_READ_SLOTS || op->kind == STORE_OP_WRITE_SLOT) {
		QR_ASSERT(op->offset_bytes + op->size_bytes <= sizeof(disk->slots));
		return disk->slots + op->offset_bytes;
	}
	if (is_of_snapshots(op))
		return target_of_snapshot(disk, op);
	if (op->segment >= DISK_SEGMENTS_MAX || disk->segments[op->segment] == NULL)
		return NULL;
	QR_ASSERT(op->offset_bytes + op->size_bytes <=
		  (uint64_t)disk->segment_blocks * QR_BLOCK_BYTES);
	return disk->segments[op->segment] + op->offset_bytes;
}

static bool is_hole(const struct disk *disk, const struct store_op *op)
{
	return op->segment >= disk->lent_count &&
	       op->offset_bytes / QR_BLOCK_BYTES + op->blocks > disk->filled[op->segment];
}

static bool overlap(const struct store_op *a, const struct store_op *b)
{
	return a->kind == b->kind && a->segment == b->segment &&
	       a->offset_bytes < b->offset_bytes + b->size_bytes &&
	       b->offset_bytes < a->offset_bytes + a->size_bytes;
}

void disk_start(struct disk *disk, const struct store_op *op)
{
	struct disk_pending *pending = &disk->pending[disk->pending_count++];

	QR_ASSERT(disk->pending_count <= DISK_PENDING_MAX);
	QR_ASSERT(((uintptr_t)op->data | op->offset_bytes | op->size_bytes) % QR_BLOCK_BYTES == 0);
	*pending = (struct disk_pending){.op = *op};
	if (!is_write(op))
		return;
	QR_ASSERT(op->size_bytes > 0 && target(disk, op) != NULL);
	QR_ASSERT((op->kind != STORE_OP_WRITE && op->kind != STORE_OP_WRITE_LAZY) ||
		  !is_hole(disk, op));
	for (uint32_t i = 0; i + 1 < disk->pending_count; i++)
		QR_ASSERT(!overlap(&disk->pending[i].op, op));
	pending->copy = malloc(op->size_bytes);
	QR_ASSERT(pending->copy != NULL);
	memcpy(pending->copy, op->data, op->size_bytes);
}

/** Zeros or, once files are used again, whatever cannot be taken for an entry. */
static bool is_free(struct disk *disk, uint64_t segment, uint32_t from, uint32_t blocks)
{
	qr_block first = segment * disk->segment_blocks + from;

	for (qr_block block = first; block < first + blocks; block++) {
		const uint8_t *bytes = disk_block(disk, block);

		if (disk->extent.first == 0 ? !store_is_zero(bytes, QR_BLOCK_BYTES)
					    : forge_could_mislead(bytes, RIG_GROUP, block))
			return false;
	}
	return true;
}

/** The first one or, if nothing was ever in it, the last one. */
static void drop(struct disk *disk, uint64_t segment)
{
	bool is_first = segment == disk->extent.first;

	QR_ASSERT(disk->extent.count > 0);
	QR_ASSERT(is_first || (segment == disk->extent.first + disk->extent.count - 1 &&
			       is_free(disk, segment, 0, disk->segment_blocks)));
	if (segment >= disk->lent_count)
		free(disk->segments[segment]);
	disk->segments[segment] = NULL;
	disk->filled[segment] = 0;
	disk->extent.first += is_first;
	disk->extent.count--;
}

static bool has_room(const struct disk *disk, uint32_t blocks)
{
	for (uint32_t s = 0; s < DISK_SEGMENTS_MAX; s++)
		blocks += disk->filled[s];
	return disk->blocks_limit == 0 || blocks <= disk->blocks_limit;
}

/** What is there already stays; where nothing is, a hole begins or ends. */
static enum qr_error fill(struct disk *disk, const struct store_op *op)
{
	uint32_t from = (uint32_t)(op->offset_bytes / QR_BLOCK_BYTES);
	uint32_t *filled = &disk->filled[op->segment];
	uint32_t end = op->kind == STORE_OP_FREE ? from : from + op->blocks;

	QR_ASSERT(is_free(disk, op->segment, from, op->blocks));
	QR_ASSERT(from <= *filled && from + op->blocks <= disk->segment_blocks);
	QR_ASSERT(op->kind == STORE_OP_FILL || from + op->blocks == *filled);
	if (op->kind == STORE_OP_FILL && end <= *filled)
		return QR_OK;
	if (op->kind == STORE_OP_FILL && !has_room(disk, end - *filled))
		return QR_NO_SPACE;
	*filled = end;
	return QR_OK;
}

static enum qr_error prepare(struct disk *disk, const struct store_op *op)
{
	struct store_extent *extent = &disk->extent;
	uint8_t *kept = NULL;

	if (op->keeps) {
		QR_ASSERT(op->recycled >= disk->lent_count && op->blocks == disk->segment_blocks);
		kept = disk->segments[op->recycled];
		disk->segments[op->recycled] = NULL;
	}
	if (op->recycled != STORE_NONE_RECYCLED)
		drop(disk, op->recycled);
	if (extent->count == 0)
		extent->first = op->segment;
	QR_ASSERT(op->segment == extent->first + extent->count && op->offset_bytes == 0);
	QR_ASSERT(op->file_bytes == (uint64_t)disk->segment_blocks * QR_BLOCK_BYTES);
	if (extent->count == disk->segment_limit || op->segment == DISK_SEGMENTS_MAX ||
	    !has_room(disk, op->blocks)) {
		free(kept);
		return QR_NO_SPACE;
	}
	disk->segments[op->segment] =
		op->keeps ? kept : calloc(disk->segment_blocks, QR_BLOCK_BYTES);
	QR_ASSERT(disk->segments[op->segment] != NULL);
	disk->filled[op->segment] = op->blocks;
	extent->count++;
	return QR_OK;
}

static enum qr_error read_slots(struct disk *disk, const struct store_op *op)
{
	if (disk->slot_reads_refused > 0) {
		disk->slot_reads_refused--;
		return QR_IO;
	}
	for (uint64_t slot = op->offset_bytes / STORE_SLOT_BYTES;
	     slot * STORE_SLOT_BYTES < op->offset_bytes + op->size_bytes; slot++) {
		if (disk->slot_reads[slot] != QR_OK)
			return disk->slot_reads[slot];
	}
	memcpy(op->data, disk->slots + op->offset_bytes, op->size_bytes);
	return QR_OK;
}

static enum qr_error carry_out(struct disk *disk, struct disk_pending *pending)
{
	const struct store_op *op = &pending->op;
	uint8_t *at;
	enum qr_error error;

	if (op->kind == STORE_OP_PREPARE)
		return prepare(disk, op);
	if (op->kind == STORE_OP_FILL || op->kind == STORE_OP_FREE)
		return fill(disk, op);
	if (op->kind == STORE_OP_DROP) {
		drop(disk, op->segment);
		return QR_OK;
	}
	if (op->kind == STORE_OP_SYNC || op->kind == STORE_OP_SYNC_SNAPSHOT)
		return QR_OK;
	if (op->kind == STORE_OP_WRITE_SNAPSHOT && disk->fail_snapshots != QR_OK)
		return disk->fail_snapshots;
	at = target(disk, op);
	if (at == NULL)
		return QR_NOT_FOUND;
	if (op->kind == STORE_OP_READ_SLOTS)
		return read_slots(disk, op);
	if (!is_write(op)) {
		memcpy(op->data, at, op->size_bytes);
		return QR_OK;
	}
	QR_ASSERT(memcmp(pending->copy, op->data, op->size_bytes) == 0);
	error = disk->fail_next_write;
	disk->fail_next_write = QR_OK;
	if (error == QR_OK)
		memcpy(at, pending->copy, op->size_bytes);
	if (error == QR_OK && op->kind == STORE_OP_WRITE_SLOT)
		disk->slot_reads[op->offset_bytes / STORE_SLOT_BYTES] = QR_OK;
	return error;
}

struct store_completion disk_finish(struct disk *disk, uint32_t number)
{
	struct disk_pending pending;
	struct store_completion completion;

	QR_ASSERT(number < disk->pending_count);
	pending = disk->pending[number];
	completion = (struct store_completion){
		.kind = pending.op.kind,
		.group = pending.op.group,
		.tag = pending.op.tag,
		.result = carry_out(disk, &pending),
	};
	free(pending.copy);
	disk->pending_count--;
	memmove(&disk->pending[number], &disk->pending[number + 1],
		(disk->pending_count - number) * sizeof(pending));
	return completion;
}

static void tear(struct disk *disk, const struct disk_pending *pending, struct qr_prng *prng)
{
	uint8_t *at = target(disk, &pending->op);
	uint64_t share = qr_prng_below(prng, 5); /* 0: nothing arrives, 4: everything */

	for (uint32_t i = 0; i < pending->op.size_bytes; i += DISK_SECTOR_BYTES) {
		if (qr_prng_below(prng, 4) < share)
			memcpy(at + i, pending->copy + i, DISK_SECTOR_BYTES);
	}
}

void disk_crash(struct disk *disk, struct qr_prng *prng)
{
	for (uint32_t i = 0; i < disk->pending_count; i++) {
		struct disk_pending *pending = &disk->pending[i];

		if (is_write(&pending->op)) {
			tear(disk, pending, prng);
		} else if (pending->op.kind == STORE_OP_PREPARE && qr_prng_below(prng, 2) == 0) {
			(void)prepare(disk, &pending->op);
		} else if (pending->op.kind == STORE_OP_DROP && qr_prng_below(prng, 2) == 0) {
			drop(disk, pending->op.segment);
		} else if ((pending->op.kind == STORE_OP_FILL ||
			    pending->op.kind == STORE_OP_FREE) &&
			   qr_prng_below(prng, 2) == 0) {
			(void)fill(disk, &pending->op);
		}
		free(pending->copy);
	}
	disk->pending_count = 0;
}

struct store_extent disk_extent(const struct disk *disk)
{
	struct store_extent extent = disk->extent;
	uint64_t end = extent.first + extent.count;

	extent.unused_snapshots = STORE_SNAPSHOTS;
	for (uint32_t n = 0; n < STORE_SNAPSHOTS; n++) {
		if (disk->snapshot_bytes[n] != 0)
			extent.unused_snapshots = STORE_SNAPSHOTS - 1 - n;
	}
	for (uint64_t s = end; s > extent.first; s--) {
		bool is_whole =
			s - 1 < disk->lent_count || disk->filled[s - 1] == disk->segment_blocks;

		if (extent.until == 0) {
			extent.until = (s - 1) * disk->segment_blocks +
				       (is_whole ? disk->segment_blocks : disk->filled[s - 1]);
		} else if (!is_whole) {
			break;
		}
		extent.from = (s - 1) * disk->segment_blocks;
	}
	if (disk->hides_space) {
		extent.taken = extent.until;
		extent.from = extent.until = 0;
	}
	return extent;
}

uint8_t *disk_block(struct disk *disk, qr_block block)
{
	QR_ASSERT(block / disk->segment_blocks < DISK_SEGMENTS_MAX);
	QR_ASSERT(disk->segments[block / disk->segment_blocks] != NULL);
	return disk->segments[block / disk->segment_blocks] +
	       block % disk->segment_blocks * QR_BLOCK_BYTES;
}

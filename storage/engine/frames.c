/*
 * Each segment may have a sparse file of frames, in which a frame lies at the offset of its span.
 *
 * A frame is durable before its entries leave the segment (pack.c). So a reader that misses an
 * entry in the segment, and only then looks for the frame, cannot lose a race with the packer.
 *
 * The file of frames is removed before its segment, so a crash leaves no such file behind.
 */
#include "storage/engine/frames.h"

#include "consensus/base/assert.h"
#include "storage/engine/internal.h"

#include <string.h>

bool store_frames_may_cover(const struct store_log *log, qr_block block)
{
	return block < store_segment_block(log, log->frames.end);
}

struct store_unpack store_unpack_begin(qr_block block, uint8_t *memory, uint8_t *scratch)
{
	return (struct store_unpack){
		.block = block, .memory = memory, .scratch = scratch, .wanted_blocks = 1};
}

static uint8_t *entries_memory(const struct store_unpack *unpack)
{
	return unpack->memory - (unpack->block - unpack->frame.block) * QR_BLOCK_BYTES;
}

struct store_op store_unpack_op(const struct store_log *log, const struct store_unpack *unpack,
				uint64_t tag)
{
	struct store_op op = {.kind = STORE_OP_READ,
			      .is_frame = true,
			      .data = unpack->scratch,
			      .blocks = unpack->wanted_blocks,
			      .tag = tag};

	QR_ASSERT(op.blocks != 0);
	if (unpack->done_blocks != 0)
		op.data = entries_memory(unpack) + (size_t)unpack->done_blocks * QR_BLOCK_BYTES;
	store_op_locate(log, &op,
			store_span_of(log->stride_blocks, unpack->block).first +
				unpack->done_blocks);
	return op;
}

static bool take_header(const struct store_log *log, struct store_unpack *unpack)
{
	const struct store_span span = store_span_of(log->stride_blocks, unpack->block);
	struct store_frame frame;

	if (store_frame_decode(unpack->scratch, &frame) != QR_OK ||
	    frame.cluster != log->parameters.cluster || frame.group != log->parameters.group ||
	    frame.block < span.first || frame.block > unpack->block ||
	    frame.block + frame.blocks <= unpack->block || frame.block + frame.blocks > span.end)
		return false;
	unpack->frame = frame;
	memmove(entries_memory(unpack), unpack->scratch, QR_BLOCK_BYTES);
	return true;
}

enum qr_error store_unpack_complete(const struct store_log *log, struct store_unpack *unpack,
				    enum qr_error result)
{
	bool is_header = unpack->done_blocks == 0;
	uint32_t left;

	unpack->done_blocks += unpack->wanted_blocks;
	unpack->wanted_blocks = 0;
	if (is_header && (result != QR_OK || !take_header(log, unpack)))
		return QR_NOT_FOUND;
	if (result != QR_OK) { /* records in the half-read frame may look like entries */
		memset(entries_memory(unpack), 0, (size_t)unpack->frame.blocks * QR_BLOCK_BYTES);
		return QR_IO;
	}
	left = qr_blocks_for(unpack->frame.size_bytes) - unpack->done_blocks;
	unpack->wanted_blocks = left < STORE_READ_BLOCKS_MAX ? left : STORE_READ_BLOCKS_MAX;
	return left != 0 ? QR_AGAIN : store_frame_unpack(&unpack->frame, entries_memory(unpack));
}

bool store_frames_delete(struct store_log *log, qr_block end, struct store_op *ret_op)
{
	struct store_frames *frames = &log->frames;
	qr_block from = store_segment_block(log, log->segments.first);

	if (from < frames->freed)
		from = frames->freed;
	if (!store_frames_may_cover(log, from))
		return false;
	end = store_span_of(log->stride_blocks, end).first;
	if (from >= end)
		return false;
	*ret_op = (struct store_op){.kind = STORE_OP_DROP, .is_frame = true};
	store_op_locate(log, ret_op, from);
	frames->freeing = store_segment_block(log, ret_op->segment + 1);
	if (end < frames->freeing) {
		frames->freeing = end;
		ret_op->kind = STORE_OP_FREE;
		ret_op->blocks = (uint32_t)(end - from);
		ret_op->size_bytes = ret_op->blocks * QR_BLOCK_BYTES;
	}
	return true;
}

void store_frames_deleted(struct store_log *log, enum qr_error result)
{
	log->frames.freed = log->frames.freeing;
	if (result == QR_OK) /* the segment has holes, so it is no longer written space */
		store_reuse_forbid(log, log->frames.freed);
}

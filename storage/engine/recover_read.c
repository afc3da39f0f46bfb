/*
 * What recovery asks of the disk: both slots, strides a few ahead, and a sync of what it has read.
 */
#include "consensus/base/assert.h"
#include "storage/engine/internal.h"
#include "storage/format/zero.h"

#include <string.h>

#define UNPACK_NUMBER (STORE_RECOVERY_AHEAD_MAX + 1) /* follows the numbers of the strides */

static struct store_recovery_read *read_of(struct store_log *log, uint64_t stride)
{
	return &log->recovery.reads[stride % (log->recovery.ahead + 1)];
}

uint8_t *store_recovery_memory(const struct store_log *log, uint64_t stride)
{
	const struct store_recovery *recovery = &log->recovery;

	if (recovery->phase == STORE_RECOVERY_LOOK && stride > recovery->stride_hole) {
		stride = recovery->stride_hole + 1 +
			 (stride - recovery->stride_hole - 1) % recovery->ahead;
	}
	return store_window_at(log, stride * log->stride_blocks);
}

static uint8_t *memory_of(const struct store_log *log, qr_block block)
{
	return store_recovery_memory(log, block / log->stride_blocks) +
	       block % log->stride_blocks * QR_BLOCK_BYTES;
}

/** The window may hold anything, even the missing part of a torn entry. */
static void zero_holes(struct store_log *log, qr_block end)
{
	for (; log->recovery.zeroed_end < end; log->recovery.zeroed_end++)
		memset(memory_of(log, log->recovery.zeroed_end), 0, QR_BLOCK_BYTES);
}

void store_recovery_fill_holes(struct store_log *log, qr_block block)
{
	qr_block stride_end = block + store_stride_rest(log, block);
	struct store_entry entry;

	zero_holes(log, block + 1);
	if (log->recovery.zeroed_end < stride_end &&
	    store_entry_decode(memory_of(log, block), &entry) == QR_OK)
		zero_holes(log, qr_earlier(block + entry.blocks, stride_end));
}

uint64_t store_recovery_tail_stride(const struct store_log *log)
{
	uint64_t stride = log->last.block / log->stride_blocks;

	return stride < log->recovery.stride_first ? log->recovery.stride_first : stride;
}

/* The block may be part of a torn tail, so the header goes to the twin slot's unused memory. */
bool store_recovery_unpack(struct store_log *log, qr_block block)
{
	struct store_recovery *recovery = &log->recovery;

	if (block < recovery->unpack_next || !store_frames_may_cover(log, block) ||
	    store_recovery_stride_state(log, block / log->stride_blocks) != QR_OK)
		return false;
	zero_holes(log, store_span_of(log->stride_blocks, block).end);
	recovery->unpack_next = block + 1;
	recovery->unpack = store_unpack_begin(block, store_window_at(log, block),
					      log->slots.blocks + STORE_SLOT_BYTES);
	return true;
}

static bool is_bad_header(const uint8_t *bytes)
{
	struct store_frame frame;

	return !store_is_zero(bytes, STORE_FRAME_HEADER_BYTES) &&
	       store_frame_decode(bytes, &frame) != QR_OK;
}

static void complete_unpack(struct store_log *log, enum qr_error result)
{
	struct store_recovery *recovery = &log->recovery;
	const struct store_frame *frame = &recovery->unpack.frame;
	enum qr_error error = store_unpack_complete(log, &recovery->unpack, result);

	recovery->unpack_inflight = false;
	if (error == QR_NOT_FOUND ? result == QR_OK && is_bad_header(recovery->unpack.scratch)
				  : error != QR_OK && error != QR_AGAIN) {
		recovery->bad_frame =
			store_span_of(log->stride_blocks, recovery->unpack.block).first;
		recovery->bad_frame_index = log->last.index + 1;
	}
	if (error == QR_NOT_FOUND)
		return;
	recovery->framed_end = frame->block + frame->blocks;
	log->intact = recovery->read_again = log->last.block;
}

/** One past the last stride that may be asked for now. */
static uint64_t read_bound(const struct store_log *log)
{
	const struct store_recovery *recovery = &log->recovery;
	uint64_t bound = 0;

	if (recovery->phase == STORE_RECOVERY_SCAN) {
		bound = log->last.block / log->stride_blocks + recovery->ahead + 1;
	} else if (recovery->phase == STORE_RECOVERY_LOOK) {
		bound = recovery->stride_look + recovery->ahead;
	}
	return bound < recovery->stride_count ? bound : recovery->stride_count;
}

static void ask_stride(struct store_log *log, struct store_op *ret_op)
{
	struct store_recovery *recovery = &log->recovery;
	uint64_t stride = recovery->stride_next++;
	struct store_recovery_read *read = read_of(log, stride);
	qr_block end = qr_earlier((stride + 1) * log->stride_blocks, recovery->holes_from);
	qr_block first =
		qr_later(stride * log->stride_blocks, qr_earlier(log->last.block, end - 1));

	QR_ASSERT(!read->inflight && log->window != NULL);
	*read = (struct store_recovery_read){.stride = stride, .inflight = true};
	*ret_op = (struct store_op){
		.kind = STORE_OP_READ,
		.data = memory_of(log, first),
		.blocks = (uint32_t)(end - first),
		.tag = store_tag(STORE_PART_RECOVERY, (uint32_t)(stride % (recovery->ahead + 1))),
	};
	store_op_locate(log, ret_op, first);
}

bool store_recovery_wants_sync(const struct store_log *log)
{
	const struct store_recovery *recovery = &log->recovery;
	uint64_t next = recovery->sync_next;

	return recovery->phase == STORE_RECOVERY_SYNC && !recovery->found.is_synced &&
	       next < log->segments.end &&
	       (log->slots.current.lazy ||
		store_segment_block(log, next) < store_reach(log, log->last.block));
}

/** Both at once; where that was of no use each by itself, so that none takes the other with it. */
static uint32_t slots_at_once(const struct store_log *log)
{
	return log->recovery.slots_doubted ? 1 : STORE_SLOTS;
}

static void ask_slots(struct store_log *log, struct store_op *ret_op)
{
	uint32_t number = log->recovery.slots_asked;
	uint32_t count = slots_at_once(log);
	size_t at_bytes = (size_t)number * STORE_SLOT_BYTES;

	*ret_op = (struct store_op){
		.kind = STORE_OP_READ_SLOTS,
		.group = log->parameters.group,
		.offset_bytes = at_bytes,
		.data = log->slots.blocks + at_bytes,
		.size_bytes = count * STORE_SLOT_BYTES,
		.blocks = count,
		.tag = store_tag(STORE_PART_RECOVERY_SLOTS, number),
	};
	for (uint32_t i = 0; i < count; i++)
		log->recovery.slots_results[number + i] = QR_AGAIN;
	log->recovery.slots_asked += count;
}

unsigned store_recovery_poll(struct store_log *log, struct store_op *ops, unsigned max)
{
	struct store_recovery *recovery = &log->recovery;
	unsigned taken = 0;

	while (recovery->phase == STORE_RECOVERY_SLOTS && recovery->slots_asked < STORE_SLOTS &&
	       taken < max)
		ask_slots(log, &ops[taken++]);
	if (recovery->phase == STORE_RECOVERY_RESET && recovery->reset_is_stable && taken < max &&
	    log->segments.first < log->segments.end)
		taken += store_segments_drop(log, &ops[taken]);
	if (recovery->phase == STORE_RECOVERY_STATE && taken < max)
		taken += store_restore_poll(log, &ops[taken]);
	if (taken < max && recovery->unpack.wanted_blocks != 0 && !recovery->unpack_inflight) {
		ops[taken++] = store_unpack_op(log, &recovery->unpack,
					       store_tag(STORE_PART_RECOVERY, UNPACK_NUMBER));
		recovery->unpack_inflight = true;
	}
	while (taken < max && recovery->stride_next < read_bound(log))
		ask_stride(log, &ops[taken++]);
	if (taken < max && store_recovery_wants_sync(log) && !recovery->sync_inflight) {
		ops[taken++] = (struct store_op){
			.kind = STORE_OP_SYNC,
			.group = log->parameters.group,
			.segment = recovery->sync_next,
			.tag = store_tag(STORE_PART_RECOVERY_SYNC, 0),
		};
		recovery->sync_inflight = true;
	}
	return taken;
}

void store_recovery_complete(struct store_log *log, uint32_t number, enum qr_error result)
{
	struct store_recovery_read *read;

	if (number == UNPACK_NUMBER) {
		complete_unpack(log, result);
		return;
	}
	QR_ASSERT(number <= log->recovery.ahead);
	read = &log->recovery.reads[number];
	QR_ASSERT(read->inflight);
	read->inflight = false;
	read->done = true;
	read->result = result;
}

void store_recovery_complete_sync(struct store_log *log, enum qr_error result)
{
	QR_ASSERT(log->recovery.sync_inflight);
	log->recovery.sync_inflight = false;
	log->recovery.sync_next++;
	if (result != QR_OK)
		store_log_poison(log);
}

void store_recovery_complete_slots(struct store_log *log, uint32_t number, enum qr_error result)
{
	uint32_t end = number + slots_at_once(log);

	QR_ASSERT(end <= log->recovery.slots_asked && result != QR_AGAIN);
	for (; number < end; number++) {
		QR_ASSERT(log->recovery.slots_results[number] == QR_AGAIN);
		log->recovery.slots_results[number] = result;
	}
}

enum qr_error store_recovery_stride_state(struct store_log *log, uint64_t stride)
{
	const struct store_recovery_read *read = read_of(log, stride);

	if (stride < log->recovery.stride_first || stride >= log->recovery.stride_count)
		return QR_NOT_FOUND;
	if (read->stride != stride || !read->done || log->recovery.unpack.wanted_blocks != 0)
		return QR_AGAIN;
	if (read->result == QR_OK)
		return QR_OK;
	return read->result == QR_NOT_FOUND ? QR_CORRUPT : QR_IO; /* a file that ends too soon */
}

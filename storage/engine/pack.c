/*
 * Packing a span: gather its entries, write their frame durably, read the frame back and unpack
 * it, and only then punch the entries out of the segment. A crash at any line leaves the segment's
 * copy or a whole frame. Invariants:
 *
 * - A frame holds all entries that lie wholly within its span, so rewriting it changes no byte.
 * - A frame is written only if all its entries were read from the segment. Otherwise the existing
 *   frame is synced and checked, which finishes a punch that a crash has interrupted. A journal's
 *   frames (journal/frames.c) get their punch in the same way.
 * - The slots name format 4 before a frame exists. Older releases would take holes for damage.
 * - The last settled block stays in its segment, so the end of the written space (io/written.c)
 *   never moves back.
 *
 * The sparse index tells where padding is, so other spans are never read. The slots remember how
 * far the packer has come. That is only a hint: readers find frames without it.
 *
 * A copy of the files may have filled their holes. The packer then visits all spans of those
 * segments again, and also punches the unused blocks out of the files of frames.
 */
#include "storage/engine/pack.h"

#include "consensus/base/assert.h"
#include "consensus/base/search.h"
#include "storage/engine/internal.h"

void store_packer_init(struct store_packer *packer, struct qr_arena *arena, uint32_t stride_blocks)
{
	uint8_t *memory = qr_arena_take(arena, store_span_of(stride_blocks, 0).end * QR_BLOCK_BYTES,
					QR_BLOCK_BYTES);

	if (packer != NULL)
		*packer = (struct store_packer){.memory = memory};
}

/* ---- choosing a span ---- */

/** The number of the checkpoint whose interval holds the block, or else of the first one. */
static uint32_t interval_of(const struct store_log *log, qr_block block)
{
	const struct store_index *index = &log->index;
	uint32_t count =
		QR_BISECT(c, index->checkpoint_count, index->checkpoints[c].block <= block);

	return count != 0 ? count - 1 : 0;
}

static bool is_padded(const struct store_log *log, uint32_t interval)
{
	const struct store_checkpoint last = {.index = log->last.index + 1,
					      .block = log->last.block,
					      .stored_bytes = log->index.stored_bytes};
	const struct store_checkpoint *from = &log->index.checkpoints[interval];
	const struct store_checkpoint *to =
		interval + 1 < log->index.checkpoint_count ? from + 1 : &last;
	uint64_t space_bytes = (to->block - from->block) * QR_BLOCK_BYTES;
	uint64_t padding_bytes = space_bytes - (to->stored_bytes - from->stored_bytes);
	uint64_t most_bytes = (to->index - from->index) * QR_BLOCK_BYTES;

	/* Older snapshots count whole blocks, and the gap before a stride is no padding. */
	if (padding_bytes == 0 || padding_bytes > most_bytes)
		padding_bytes = most_bytes / 2;
	return padding_bytes * STORE_GAIN_ONE_IN >= space_bytes;
}

bool store_pack_is_likely(const struct store_log *log, qr_block block)
{
	if (block >= log->packing.redo_first && block < log->packing.redo_end)
		return false;
	return store_frames_may_cover(log, block) && block < log->slots.current.packed_end &&
	       log->index.checkpoint_count != 0 && is_padded(log, interval_of(log, block));
}

/** Move past the spans that are expired or not worth reading. False if no span is due. */
static bool find_span(struct store_log *log, struct store_span *ret_span)
{
	struct store_packing *packing = &log->packing;
	struct store_slot *slot = &log->slots.current;
	qr_block *next =
		packing->redo_first < packing->redo_end ? &packing->redo_first : &slot->packed_end;
	qr_block first = store_origin_block(log);

	if (*next < first)
		*next = store_span_of(log->stride_blocks, first - 1).end;
	for (uint32_t c = interval_of(log, *next); c < log->index.checkpoint_count; c++) {
		qr_block block = log->index.checkpoints[c].block;

		*ret_span = store_span_of(log->stride_blocks, block > *next ? block : *next);
		if (ret_span->first > slot->settled.block)
			break;
		*next = ret_span->first;
		if (is_padded(log, c) || ret_span->first < packing->inflated_end)
			return ret_span->end < slot->settled.block;
	}
	return false;
}

bool store_pack_is_due(struct store_log *log)
{
	struct store_span span;

	return !log->parameters.lazy &&
	       (log->condition == QR_OK || log->condition == QR_NO_SPACE) && find_span(log, &span);
}

void store_pack_allow(struct store_log *log)
{
	store_slots_raise_format(log, STORE_FORMAT_PACKED);
}

void store_pack_again(struct store_log *log, qr_block block)
{
	const struct store_span span = store_span_of(log->stride_blocks, block);
	struct store_packing *packing = &log->packing;

	if (span.end > log->slots.current.packed_end || !store_frames_may_cover(log, block))
		return;
	if (packing->redo_first >= packing->redo_end) {
		packing->redo_first = span.first;
		packing->redo_end = span.end;
	} else if (span.first < packing->redo_first) {
		packing->redo_first = span.first;
	} else if (span.end > packing->redo_end) {
		packing->redo_end = span.end;
	}
}

void store_pack_recovered(struct store_log *log, const struct store_extent *found)
{
	qr_block first = store_segment_block(log, found->inflated_first);
	qr_block end = qr_earlier(store_segment_block(log, found->inflated_end),
				  log->slots.current.packed_end);

	if (first >= end)
		return;
	store_pack_again(log, first);
	store_pack_again(log, end - 1);
	log->packing.inflated_end = end;
}

/** The nearest known entry that is not later than the first one of the span. */
static struct store_missing start_of(const struct store_log *log, struct store_span span)
{
	const struct store_packing *packing = &log->packing;
	struct store_checkpoint start = log->index.checkpoints[interval_of(log, span.first)];

	if (start.block > span.first || start.index <= log->origin.base.index)
		start = store_index_before(log, log->origin.base.index + 1);
	if (packing->gathered_end <= span.first && packing->gathered.index >= start.index)
		return (struct store_missing){.before = packing->gathered, .linked = true};
	return (struct store_missing){.before = {.index = start.index - 1, .block = start.block},
				      .placed = start.index != log->origin.base.index + 1};
}

bool store_pack_begin(struct store_packer *packer, struct store_log *log, qr_block goal)
{
	struct store_span *span = &packer->span;

	QR_ASSERT(packer->phase == STORE_PACK_IDLE);
	QR_ASSERT(log->slots.current.format >= STORE_FORMAT_PACKED);
	/* A power cut can undo the last punch, which no later frame has made durable. */
	if (!log->packing.has_begun && log->slots.current.packed_end != 0)
		store_pack_again(log, log->slots.current.packed_end - 1);
	log->packing.has_begun = true;
	if (packer->cannot_punch || !find_span(log, span) || span->end >= goal)
		return false;
	log->packing.packer = packer;
	packer->phase = STORE_PACK_GATHER;
	packer->has_frame = false;
	packer->next = start_of(log, *span);
	store_frame_begin(&packer->builder, packer->memory, (uint32_t)(span->end - span->first));
	return true;
}

/** The span needs no more work. The slots record that after a segment, or after the last span. */
static void pass_span(struct store_log *log)
{
	struct store_packing *packing = &log->packing;
	const struct store_span span = packing->packer->span;

	packing->packer->phase = STORE_PACK_IDLE;
	if (packing->redo_first == span.first)
		packing->redo_first = span.end;
	if (log->slots.current.packed_end != span.first)
		return;
	log->slots.current.packed_end = span.end;
	if (span.end % log->parameters.geometry.segment_blocks == 0 || !store_pack_is_due(log))
		log->slots.dirty = true;
}

/** The entries need only the first `frame_blocks` of the span in the file of frames. */
static void finish_span(struct store_log *log, uint32_t frame_blocks)
{
	struct store_packer *packer = log->packing.packer;

	packer->frame_blocks = frame_blocks;
	packer->phase = STORE_PACK_DEFLATE;
	if (packer->span.first >= log->packing.inflated_end ||
	    packer->span.first + frame_blocks >= packer->span.end ||
	    (frame_blocks == 0 && packer->has_frame))
		pass_span(log);
}

void store_pack_skip(struct store_log *log)
{
	QR_ASSERT(log->packing.packer->phase == STORE_PACK_GATHER);
	pass_span(log);
}

void store_pack_end(struct store_packer *packer, struct store_log *log)
{
	log->packing.packer = NULL;
	packer->phase = STORE_PACK_IDLE;
	packer->inflight = false;
}

/* ---- frames that a journal writes ---- */

void store_pack_enable(struct store_log *log, bool is_enabled)
{
	log->packing.is_enabled = is_enabled;
}

static bool wants_journal_frames(const struct store_log *log)
{
	const struct store_slot *slot = &log->slots.current;

	return log->packing.is_enabled && log->zeros.is_journaled && log->condition == QR_OK &&
	       !log->segments.full && slot->format >= STORE_FORMAT_PACKED && !slot->reset &&
	       slot->settled.block != 0 && log->index.checkpoint_count != 0 &&
	       is_padded(log, interval_of(log, slot->settled.block - 1));
}

bool store_pack_admit_frames(struct store_log *log)
{
	qr_block settled = log->slots.current.settled.block;

	if (!wants_journal_frames(log))
		return false;
	log->frames.end = qr_later(log->frames.end,
				   (settled - 1) / log->parameters.geometry.segment_blocks + 1);
	return true;
}

/* A busy journal cannot keep a full span until the next tick, so the slots settle it at once. */
void store_pack_note_write(struct store_log *log, const struct store_completion *completion)
{
	qr_block end = qr_earlier(log->committed_block, log->writes.flushed.block);

	log->packing.replay_floor = completion->replay_floor;
	if (completion->journaled && end != 0 &&
	    store_span_of(log->stride_blocks, end - 1).first >= log->slots.current.settled.block &&
	    wants_journal_frames(log))
		store_slots_tick(log);
}

qr_block store_pack_journal_limit(const struct store_log *log)
{
	return log->packing.replay_floor != 0 && wants_journal_frames(log)
		       ? log->packing.replay_floor
		       : UINT64_MAX;
}

/* ---- packing it ---- */

void store_pack_add(struct store_log *log, const struct store_reader *reader, const uint8_t *bytes)
{
	struct store_packer *packer = log->packing.packer;
	const struct store_frame *frame = &packer->builder.frame;
	struct store_entry entry;
	enum qr_error error = store_entry_decode(bytes, &entry);
	uint32_t blocks;

	QR_ASSERT(packer->phase == STORE_PACK_GATHER && error == QR_OK);
	QR_ASSERT(entry.index == packer->next.before.index + 1);
	if (entry.block < packer->span.end) {
		log->packing.gathered = store_prefix_with(&entry, store_entry_digest(bytes));
		log->packing.gathered_end = packer->span.end;
		packer->next =
			(struct store_missing){.before = log->packing.gathered, .linked = true};
	}
	if (entry.block >= packer->span.first && entry.block + entry.blocks <= packer->span.end) {
		packer->has_frame |= store_reader_has_unpacked(reader, entry.block);
		store_frame_add(&packer->builder, &entry, bytes);
	}
	if (entry.block + entry.blocks < packer->span.end)
		return;
	blocks = store_frame_seal(&packer->builder);
	packer->phase = STORE_PACK_WRITE;
	if (blocks == 0 || (frame->blocks - blocks) * STORE_GAIN_ONE_IN < frame->blocks)
		finish_span(log, 0);
}

bool store_pack_is_inflight(const struct store_log *log)
{
	return log->packing.packer != NULL && log->packing.packer->inflight;
}

uint32_t store_pack_inflight_blocks(const struct store_log *log)
{
	return store_pack_is_inflight(log) && log->packing.packer->phase <= STORE_PACK_CHECK
		       ? qr_blocks_for(log->packing.packer->builder.frame.size_bytes)
		       : 0;
}

/** True if the span's files may have been deleted or reused. */
static bool has_expired(const struct store_log *log, const struct store_packer *packer)
{
	if (packer->phase == STORE_PACK_DEFLATE) /* the span may have no frame */
		return packer->span.first < store_origin_block(log);
	return packer->builder.frame.index <= log->origin.base.index;
}

unsigned store_pack_poll(struct store_log *log, struct store_op *ret_op)
{
	struct store_packer *packer = log->packing.packer;
	const struct store_frame *frame;

	if (packer == NULL || packer->inflight || packer->phase < STORE_PACK_WRITE ||
	    packer->phase == STORE_PACK_FAILED)
		return 0;
	frame = &packer->builder.frame;
	if (has_expired(log, packer)) {
		packer->phase = STORE_PACK_IDLE;
		return 0;
	}
	if (packer->phase == STORE_PACK_WRITE) {
		if (store_slots_is_busy(log))
			return 0;
		*ret_op = (struct store_op){.kind = STORE_OP_WRITE,
					    .is_frame = true,
					    .data = packer->memory,
					    .blocks = qr_blocks_for(frame->size_bytes)};
		if (packer->has_frame)
			*ret_op = (struct store_op){.kind = STORE_OP_SYNC, .is_frame = true};
		store_op_locate(log, ret_op, packer->span.first);
		if (log->frames.end <= ret_op->segment)
			log->frames.end = ret_op->segment + 1;
	} else if (packer->phase == STORE_PACK_CHECK) {
		*ret_op = store_unpack_op(log, &packer->check, 0);
	} else if (packer->phase == STORE_PACK_DEFLATE) {
		qr_block from = packer->span.first + packer->frame_blocks;

		/* The frame was just read back, or else all entries came from the segment. */
		QR_ASSERT(packer->frame_blocks != 0 ? packer->check.frame.hash == frame->hash
						    : !packer->has_frame);
		*ret_op = (struct store_op){.kind = STORE_OP_FREE,
					    .is_frame = true,
					    .blocks = (uint32_t)(packer->span.end - from)};
		store_op_locate(log, ret_op, from);
	} else {
		*ret_op = (struct store_op){
			.kind = STORE_OP_FREE, .is_packed = true, .blocks = frame->blocks};
		store_op_locate(log, ret_op, frame->block);
	}
	ret_op->tag = store_tag(STORE_PART_PACK, 0);
	packer->inflight = true;
	return 1;
}

void store_pack_complete(struct store_log *log, enum qr_error result)
{
	struct store_packer *packer = log->packing.packer;
	const struct store_frame *frame = &packer->builder.frame;
	uint8_t *memory = packer->memory + (frame->block - packer->span.first) * QR_BLOCK_BYTES;

	QR_ASSERT(packer->inflight);
	packer->inflight = false;
	if (packer->phase == STORE_PACK_CHECK) {
		result = store_unpack_complete(log, &packer->check, result);
		if (result == QR_OK && packer->check.frame.hash == frame->hash) {
			packer->phase = STORE_PACK_PUNCH;
		} else if (result != QR_AGAIN) {
			pass_span(log);
		}
	} else if (packer->phase == STORE_PACK_DEFLATE) {
		pass_span(
			log); /* A failure costs only space, and the segment may have no frames. */
	} else if (result != QR_OK) {
		if (packer->phase == STORE_PACK_WRITE && result == QR_IO)
			store_log_poison(log);
		packer->cannot_punch = result == QR_UNSUPPORTED;
		packer->phase = STORE_PACK_FAILED;
	} else if (packer->phase == STORE_PACK_WRITE) {
		packer->check = store_unpack_begin(frame->block, memory, memory);
		packer->phase = STORE_PACK_CHECK;
	} else {
		if (!packer->has_frame || packer->span.first >= log->slots.current.packed_end)
			packer->freed_blocks += frame->blocks - qr_blocks_for(frame->size_bytes);
		finish_span(log, qr_blocks_for(packer->check.frame.size_bytes));
	}
}

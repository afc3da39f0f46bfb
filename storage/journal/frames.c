/*
 * Frames from the journal's memory. If all entries of a settled span are still dirty, a writeback
 * stores them as a frame and leaves their blocks in the segment unwritten. Those blocks keep their
 * space, so a replay may still write them. The packer (engine/pack.c) later finds the frame and
 * punches the blocks, as it does after a crash.
 *
 * The packer's invariants hold here too:
 *
 * - A frame holds all entries that lie wholly within its span.
 * - A durable slot names format 4 and a settled prefix beyond the span, so no entry is ever cut.
 * - Records are skipped only after their frame is durable, and has been read back and unpacked.
 *
 * Payload may look like a header. But writes and writebacks begin with an entry, so a cursor that
 * starts at a group's oldest dirty record knows where each entry begins.
 */
#include "storage/journal/internal.h"

#include "consensus/base/assert.h"

_Static_assert(STORE_SPAN_BLOCKS / STORE_JOURNAL_SHRINKS_TIMES <= STORE_WRITEBACK_BLOCKS,
	       "a frame is one write");

struct store_frame_range store_frame_range_of(const struct store_op *op)
{
	struct store_slot slot;

	if (!op->allows_frames || store_slot_decode(op->data, &slot) != QR_OK)
		return (struct store_frame_range){0};
	QR_ASSERT(slot.format >= STORE_FORMAT_PACKED && !slot.reset);
	QR_ASSERT(slot.settled.block != 0);
	return (struct store_frame_range){
		.geometry = slot.geometry,
		.first = slot.origin.block,
		.end = store_span_of(slot.geometry.stride_blocks, slot.settled.block - 1).first};
}

static qr_block block_of(const struct store_frame_range *range, const struct store_record *record)
{
	return record->segment * range->geometry.segment_blocks + record->block;
}

struct store_record store_cursor_next(const struct store_journal *journal,
				      struct store_journal_cursor *cursor,
				      const struct store_frame_range *range)
{
	const struct store_record record = store_journal_record(journal, cursor->offset);
	uint8_t header[STORE_ENTRY_HEADER_BYTES] = {0};
	qr_block block = block_of(range, &record);
	struct store_entry entry;

	cursor->offset = record.next;
	cursor->count++;
	if (range->end == 0 || record.kind != STORE_RECORD_SEGMENT || block < cursor->entry.end)
		return record;
	memcpy(header, record.bytes.data, qr_earlier(record.bytes.size_bytes, sizeof(header)));
	if (store_entry_decode(header, &entry) != QR_OK)
		entry.blocks = 1; /* zeros over a cut suffix */
	cursor->entry = (struct store_span){block, block + entry.blocks};
	return record;
}

bool store_writeback_may_frame(const struct store_writeback *writeback,
			       const struct store_record *record)
{
	const struct store_frame_range *range = &writeback->range;
	const struct store_span previous = writeback->cursor.entry;
	qr_block block = block_of(range, record);
	struct store_span span;

	if (block >= range->end || block < previous.end)
		return false;
	span = store_span_of(range->geometry.stride_blocks, block);
	return span.first >= range->first &&
	       (block == span.first || (previous.first < span.first && previous.end == block));
}

/** Copy the next entry to the scratch memory, and verify it. Returns false if there is none. */
static bool read_entry(const struct store_journal *journal, const struct store_writeback *writeback,
		       struct store_journal_cursor *cursor, struct store_entry *ret_entry)
{
	const struct store_journal_group *group = &journal->groups[writeback->group];
	struct store_expected expected = {.group = group->group};
	uint32_t blocks = 0;

	while (blocks == 0 || cursor->entry.first + blocks < cursor->entry.end) {
		struct store_record record;

		if (cursor->count == group->dirty || blocks == STORE_SPAN_BLOCKS)
			return false;
		record = store_cursor_next(journal, cursor, &writeback->range);
		if (record.kind == STORE_RECORD_SEGMENT) {
			store_record_expand(&record,
					    journal->scratch + (size_t)blocks++ * QR_BLOCK_BYTES);
		}
	}
	if (store_entry_decode(journal->scratch, ret_entry) != QR_OK)
		return false;
	expected.cluster = ret_entry->cluster;
	expected.index = ret_entry->index;
	expected.block = cursor->entry.first;
	expected.blocks_max = blocks;
	return store_entry_verify(journal->scratch, &expected, ret_entry) == QR_OK;
}

uint32_t store_writeback_build_frame(const struct store_journal *journal,
				     struct store_writeback *writeback, struct store_record *first)
{
	struct store_frame_range *range = &writeback->range;
	const struct store_span span =
		store_span_of(range->geometry.stride_blocks, block_of(range, first));
	struct store_journal_cursor cursor = writeback->cursor;
	struct store_frame_builder builder;
	struct store_entry entry;
	uint64_t chain = 0;
	uint32_t blocks;

	QR_ASSERT(span.first >= range->first && span.end <= range->end);
	range->first = span.end; /* each span gets one attempt */
	store_frame_begin(&builder, writeback->run, STORE_WRITEBACK_BLOCKS);
	do { /* the chain breaks where a write has bypassed the journal */
		if (!read_entry(journal, writeback, &cursor, &entry) ||
		    (builder.frame.blocks != 0 && entry.chain != chain))
			return 0;
		chain = store_entry_digest(journal->scratch);
		if (cursor.entry.end <= span.end)
			store_frame_add(&builder, &entry, journal->scratch);
	} while (cursor.entry.end < span.end);
	blocks = store_frame_seal(&builder);
	if (blocks == 0 || blocks * STORE_JOURNAL_SHRINKS_TIMES > builder.frame.blocks)
		return 0;
	writeback->frame = builder.frame;
	first->block = (uint32_t)(span.first % range->geometry.segment_blocks);
	return blocks;
}

void store_writeback_skip_framed(const struct store_journal *journal,
				 struct store_writeback *writeback)
{
	struct store_frame frame;

	QR_ASSERT(writeback->op.kind == STORE_OP_READ && writeback->op.is_frame);
	memcpy(journal->scratch, writeback->run, writeback->op.size_bytes);
	if (store_frame_decode(journal->scratch, &frame) != QR_OK ||
	    frame.hash != writeback->frame.hash ||
	    store_frame_unpack(&frame, journal->scratch) != QR_OK)
		return;
	QR_ASSERT(frame.block + frame.blocks <= writeback->range.end);
	for (size_t skipped = 0; skipped < frame.blocks;) {
		const struct store_record record =
			store_cursor_next(journal, &writeback->cursor, &writeback->range);

		QR_ASSERT(writeback->cursor.count <= writeback->count);
		if (record.kind != STORE_RECORD_SEGMENT)
			continue;
		/* The frame on the disk restores this very block. */
		QR_ASSERT(block_of(&writeback->range, &record) == frame.block + skipped);
		QR_ASSERT(memcmp(journal->scratch + skipped * QR_BLOCK_BYTES, record.bytes.data,
				 record.bytes.size_bytes) == 0);
		skipped++;
	}
}

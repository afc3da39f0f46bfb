/*
 * Writing a group's records from the journal's memory to its own files: one group and one write at
 * a time, so that the journal's batches find the disk free.
 *
 * Records link backwards, so the newest go first. Neighbouring blocks become one write. The slots
 * go last, one after the other: a tool that reads a running node's files then finds every entry
 * that the slots name, and one sound slot. A crash may tear any of these writes; replay repeats it.
 */
#include "storage/io/journal.h"

#include "consensus/base/assert.h"

#define AGE_NS 1000000000u /* a group gathers records for so long, unless the journal fills up */
#define PAUSE_NS 4000000u  /* between the writebacks of such groups, on average */

static struct store_record record_at(const struct io_journal *journal, uint32_t offset)
{
	struct qr_reader reader = qr_reader_over(journal->memory + offset,
						 STORE_RECORD_HEADER_BYTES + QR_BLOCK_BYTES);
	struct store_record record;
	enum qr_error error = store_record_next(&reader, &record);

	QR_ASSERT(error == QR_OK);
	return record;
}

/** Fill the run from its end, and note the newest record of each slot. @return its blocks. */
static uint32_t gather_run(struct io_journal *journal, struct store_record *ret_lowest)
{
	struct io_writeback *writeback = &journal->writeback;
	uint32_t blocks = 0;

	for (; writeback->records_left != 0 && blocks < IO_RUN_BLOCKS; writeback->records_left--) {
		struct store_record record = record_at(journal, writeback->next);

		if (record.kind == STORE_RECORD_SEGMENT) {
			if (blocks != 0 && (record.segment != ret_lowest->segment ||
					    record.block + 1 != ret_lowest->block))
				break;
			blocks++;
			store_record_expand(&record,
					    writeback->run + (size_t)(IO_RUN_BLOCKS - blocks) *
								     QR_BLOCK_BYTES);
			*ret_lowest = record;
		} else if (writeback->slots[record.block] == IO_NONE) {
			writeback->slots[record.block] = writeback->next;
		}
		writeback->next = record.previous;
	}
	return blocks;
}

static uint32_t gather_slot(struct io_journal *journal, struct store_record *ret_record)
{
	struct io_writeback *writeback = &journal->writeback;

	for (unsigned slot = 0; slot < STORE_SLOTS; slot++) {
		if (writeback->slots[slot] == IO_NONE)
			continue;
		*ret_record = record_at(journal, writeback->slots[slot]);
		store_record_expand(ret_record,
				    writeback->run + (size_t)(IO_RUN_BLOCKS - 1) * QR_BLOCK_BYTES);
		writeback->slots[slot] = IO_NONE;
		return 1;
	}
	return 0;
}

/** @return false: nothing is left to write. */
static bool write_next(struct store_io *io)
{
	struct io_journal *journal = &io->journal;
	struct store_record lowest;
	uint32_t blocks = gather_run(journal, &lowest);

	if (blocks == 0)
		blocks = gather_slot(journal, &lowest);
	if (blocks == 0)
		return false;
	io->requests[io->depth] = (struct io_request){
		.op = {.kind = lowest.kind == STORE_RECORD_SLOT ? STORE_OP_WRITE_SLOT
								: STORE_OP_WRITE,
		       .group = lowest.group,
		       .segment = lowest.segment,
		       .offset_bytes = (uint64_t)lowest.block * QR_BLOCK_BYTES,
		       .data = journal->writeback.run +
			       (size_t)(IO_RUN_BLOCKS - blocks) * QR_BLOCK_BYTES,
		       .size_bytes = blocks * QR_BLOCK_BYTES},
		.group = journal->writeback.group,
		.file = IO_NONE};
	io_request_issue(io, io->depth);
	return true;
}

void io_writeback_begin(struct store_io *io, uint32_t number)
{
	struct io_writeback *writeback = &io->journal.writeback;
	const struct io_journal_group *group = &io->groups[number].journal;
	bool has_begun;

	if (writeback->group != IO_NONE)
		return;
	writeback->group = number;
	writeback->next = group->newest;
	writeback->records_left = writeback->count = group->dirty;
	writeback->head = io->journal.head;
	writeback->high = group->high;
	for (unsigned slot = 0; slot < STORE_SLOTS; slot++)
		writeback->slots[slot] = IO_NONE;
	io->inflight++;
	has_begun = write_next(io);
	QR_ASSERT(has_begun);
}

static uint32_t find_oldest(const struct store_io *io)
{
	uint32_t oldest = IO_NONE;

	for (uint32_t g = 0; g < io->groups_used; g++) {
		const struct io_journal_group *group = &io->groups[g].journal;

		if (group->dirty != 0 &&
		    (oldest == IO_NONE || group->first < io->groups[oldest].journal.first))
			oldest = g;
	}
	return oldest;
}

void io_writeback_written(struct store_io *io, enum qr_error result)
{
	struct io_journal *journal = &io->journal;
	struct io_writeback *writeback = &journal->writeback;
	struct io_journal_group *group = &io->groups[writeback->group].journal;

	if (result != QR_OK) {
		journal->has_failed = true;
	} else if (write_next(io)) {
		return;
	} else { /* the group's remaining records have come since the writeback began */
		group->dirty -= writeback->count;
		group->first = writeback->head;
		group->since_ns = io_journal_now();
		if (group->low < writeback->high)
			group->low = writeback->high;
		journal->oldest = find_oldest(io);
	}
	writeback->group = IO_NONE;
	journal->has_progressed = true;
	io->inflight--;
}

void io_writeback_pace(struct store_io *io)
{
	struct io_journal *journal = &io->journal;
	struct io_writeback *writeback = &journal->writeback;
	uint64_t usable_blocks = journal->file.blocks - STORE_JOURNAL_MARGIN_BLOCKS;

	if (journal->oldest == IO_NONE || writeback->group != IO_NONE)
		return;
	if (journal->head - io_journal_tail(io) < usable_blocks / 4 * 3) {
		qr_ns ripe_ns = io->groups[journal->oldest].journal.since_ns + AGE_NS;

		if (writeback->due_ns < ripe_ns)
			writeback->due_ns = ripe_ns;
		if (io->is_ending || io_journal_now() < writeback->due_ns)
			return;
		writeback->due_ns +=
			PAUSE_NS; /* not from now on: a core that has slept catches up */
	}
	io_writeback_begin(io, journal->oldest);
}

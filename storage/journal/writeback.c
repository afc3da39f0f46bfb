/*
 * Writing a group's records from the journal's memory to its own files: one group and one write at
 * a time, so that the journal's batches find the disk free.
 *
 * Records link backwards, so the newest go first. Neighbouring blocks become one write. The slots
 * go last, one after the other: a tool that reads a running node's files then finds every entry
 * that the slots name, and one sound slot. A crash may tear any of these writes; replay repeats it.
 */
#include "storage/journal/internal.h"

#include "consensus/base/assert.h"

/*
 * Each writeback costs two slots and three flushes, so a group gathers records for AGE_NS. That
 * ends early when the journal is half full, or has had no batch for IDLE_NS.
 */
#define AGE_NS ((qr_ns)120 * 1000000000)
#define IDLE_NS 1000000000u

static struct store_record record_at(const struct store_journal *journal, uint32_t offset)
{
	struct qr_reader reader = qr_reader_over(journal->memory + offset,
						 STORE_RECORD_HEADER_BYTES + QR_BLOCK_BYTES);
	struct store_record record;
	enum qr_error error = store_record_next(&reader, &record);

	QR_ASSERT(error == QR_OK);
	return record;
}

/** Fill the run from its end, and note the newest record of each slot. @return its blocks. */
static uint32_t gather_run(struct store_journal *journal, struct store_record *ret_lowest)
{
	struct store_writeback *writeback = &journal->writeback;
	uint32_t blocks = 0;

	for (; writeback->records_left != 0 && blocks < STORE_WRITEBACK_BLOCKS;
	     writeback->records_left--) {
		struct store_record record = record_at(journal, writeback->next);

		if (record.kind == STORE_RECORD_SEGMENT) {
			if (blocks != 0 && (record.segment != ret_lowest->segment ||
					    record.block + 1 != ret_lowest->block))
				break;
			blocks++;
			store_record_expand(&record,
					    writeback->run +
						    (size_t)(STORE_WRITEBACK_BLOCKS - blocks) *
							    QR_BLOCK_BYTES);
			*ret_lowest = record;
		} else if (writeback->slots[record.block] == STORE_JOURNAL_NONE) {
			writeback->slots[record.block] = writeback->next;
		}
		writeback->next = record.previous;
	}
	return blocks;
}

static uint32_t gather_slot(struct store_journal *journal, struct store_record *ret_record)
{
	struct store_writeback *writeback = &journal->writeback;

	for (unsigned slot = 0; slot < STORE_SLOTS; slot++) {
		if (writeback->slots[slot] == STORE_JOURNAL_NONE)
			continue;
		*ret_record = record_at(journal, writeback->slots[slot]);
		store_record_expand(ret_record,
				    writeback->run +
					    (size_t)(STORE_WRITEBACK_BLOCKS - 1) * QR_BLOCK_BYTES);
		writeback->slots[slot] = STORE_JOURNAL_NONE;
		return 1;
	}
	return 0;
}

/** @return false: nothing is left to write. */
static bool write_next(struct store_journal *journal)
{
	struct store_record lowest;
	uint32_t blocks = gather_run(journal, &lowest);

	if (blocks == 0)
		blocks = gather_slot(journal, &lowest);
	if (blocks == 0)
		return false;
	journal->writeback.op = (struct store_op){
		.kind = lowest.kind == STORE_RECORD_SLOT ? STORE_OP_WRITE_SLOT : STORE_OP_WRITE,
		.group = lowest.group,
		.segment = lowest.segment,
		.offset_bytes = (uint64_t)lowest.block * QR_BLOCK_BYTES,
		.data = journal->writeback.run +
			(size_t)(STORE_WRITEBACK_BLOCKS - blocks) * QR_BLOCK_BYTES,
		.size_bytes = blocks * QR_BLOCK_BYTES,
		.blocks = blocks};
	journal->writeback.has_op = true;
	return true;
}

void store_writeback_begin(struct store_journal *journal, uint32_t number)
{
	struct store_writeback *writeback = &journal->writeback;
	const struct store_journal_group *group = &journal->groups[number];
	bool has_begun;

	if (writeback->group != STORE_JOURNAL_NONE)
		return;
	writeback->group = number;
	writeback->next = group->newest;
	writeback->records_left = writeback->count = group->dirty;
	writeback->head = journal->head;
	writeback->high = group->high;
	for (unsigned slot = 0; slot < STORE_SLOTS; slot++)
		writeback->slots[slot] = STORE_JOURNAL_NONE;
	has_begun = write_next(journal);
	QR_ASSERT(has_begun);
}

static uint32_t find_oldest(const struct store_journal *journal)
{
	uint32_t oldest = STORE_JOURNAL_NONE;

	for (uint32_t g = 0; g < journal->places_used; g++) {
		const struct store_journal_group *group = &journal->groups[g];

		if (group->dirty != 0 &&
		    (oldest == STORE_JOURNAL_NONE || group->first < journal->groups[oldest].first))
			oldest = g;
	}
	return oldest;
}

void store_journal_written_back(struct store_journal *journal, enum qr_error result, qr_ns now_ns)
{
	struct store_writeback *writeback = &journal->writeback;
	struct store_journal_group *group = &journal->groups[writeback->group];

	if (result != QR_OK) {
		journal->has_failed = true;
	} else if (write_next(journal)) {
		return;
	} else { /* the group's remaining records have come since the writeback began */
		group->dirty -= writeback->count;
		group->first = writeback->head;
		group->since_ns = now_ns;
		if (group->low < writeback->high)
			group->low = writeback->high;
		journal->oldest = find_oldest(journal);
	}
	writeback->group = STORE_JOURNAL_NONE;
	journal->has_progressed = true;
}

qr_ns store_writeback_deadline(const struct store_journal *journal)
{
	uint64_t usable_blocks = journal->parameters.blocks - STORE_JOURNAL_MARGIN_BLOCKS;
	uint64_t tail = store_journal_tail(journal);
	qr_ns ripe_ns;

	if (journal->oldest == STORE_JOURNAL_NONE ||
	    journal->writeback.group != STORE_JOURNAL_NONE || journal->has_failed)
		return UINT64_MAX;
	if (journal->head - tail >= usable_blocks / 4 * 3 || tail < journal->writeback.flush_end)
		return 0;
	if (journal->is_quiet)
		return UINT64_MAX;
	ripe_ns = qr_earlier(journal->groups[journal->oldest].since_ns + AGE_NS,
			     journal->sealed_ns +
				     (journal->head - tail < usable_blocks / 2 ? IDLE_NS : 0));
	return qr_later(ripe_ns, journal->writeback.due_ns);
}

bool store_journal_dirty_range(const struct store_journal *journal, uint64_t *ret_first,
			       uint64_t *ret_last)
{
	*ret_first = store_journal_tail(journal);
	*ret_last = journal->head;
	return journal->oldest != STORE_JOURNAL_NONE;
}

void store_journal_flush(struct store_journal *journal)
{
	journal->writeback.flush_end = journal->head + 1;
}

bool store_writeback_poll(struct store_journal *journal, qr_ns now_ns,
			  struct store_journal_effect *ret_effect)
{
	struct store_writeback *writeback = &journal->writeback;
	qr_ns due_ns = store_writeback_deadline(journal);

	if (due_ns <= now_ns) {
		if (due_ns != 0) /* not from now on: a core that has slept catches up */
			writeback->due_ns = due_ns + STORE_WRITEBACK_PAUSE_NS;
		store_writeback_begin(journal, journal->oldest);
	}
	if (!writeback->has_op)
		return false;
	writeback->has_op = false;
	*ret_effect = (struct store_journal_effect){
		.kind = STORE_JOURNAL_WRITE_BACK, .number = writeback->group, .op = writeback->op};
	return true;
}

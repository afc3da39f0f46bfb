/*
 * Writing a group's records from the journal's memory to its own files: one group and one write at
 * a time, so that the journal's batches find the disk free. The fuller the journal, the more groups
 * overlap. A group for which an operation waits does not queue behind the others.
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
#define AGE_NS ((qr_ns)180 * 1000000000)
#define IDLE_NS 1000000000u
#define URGENT_PERCENT 60u /* of the ring: pauses end, and each further percent adds a writeback */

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
static uint32_t gather_run(const struct store_journal *journal, struct store_writeback *writeback,
			   struct store_record *ret_lowest)
{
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

static uint32_t gather_slot(const struct store_journal *journal, struct store_writeback *writeback,
			    struct store_record *ret_record)
{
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
static bool write_next(struct store_journal *journal, uint64_t tag)
{
	struct store_writeback *writeback = &journal->writebacks[tag];
	struct store_record lowest;
	uint32_t blocks = gather_run(journal, writeback, &lowest);

	if (blocks == 0)
		blocks = gather_slot(journal, writeback, &lowest);
	if (blocks == 0)
		return false;
	writeback->op = (struct store_op){
		.kind = lowest.kind == STORE_RECORD_SLOT ? STORE_OP_WRITE_SLOT : STORE_OP_WRITE,
		.group = lowest.group,
		.segment = lowest.segment,
		.offset_bytes = (uint64_t)lowest.block * QR_BLOCK_BYTES,
		.data = writeback->run + (size_t)(STORE_WRITEBACK_BLOCKS - blocks) * QR_BLOCK_BYTES,
		.size_bytes = blocks * QR_BLOCK_BYTES,
		.blocks = blocks,
		.tag = tag};
	journal->unpolled |= 1u << tag;
	return true;
}

void store_writeback_begin(struct store_journal *journal, uint32_t number)
{
	unsigned tag = (unsigned)__builtin_ctz(~journal->running);
	struct store_writeback *writeback = journal->writebacks + tag;
	struct store_journal_group *group = &journal->groups[number];
	bool has_begun;

	if (tag == STORE_WRITEBACKS_MAX || group->has_writeback)
		return;
	journal->running |= 1u << tag;
	group->has_writeback = true;
	writeback->group = number;
	writeback->next = group->newest;
	writeback->records_left = writeback->count = group->dirty;
	writeback->head = journal->head;
	writeback->high = group->high;
	for (unsigned slot = 0; slot < STORE_SLOTS; slot++)
		writeback->slots[slot] = STORE_JOURNAL_NONE;
	has_begun = write_next(journal, tag);
	QR_ASSERT(has_begun);
}

/** Move a group to its place in the dirty list. Only the groups of the last moments are newer. */
static void requeue(struct store_journal *journal, struct store_journal_group *group)
{
	struct store_journal_group *older = TAILQ_LAST(&journal->dirty, store_journal_groups);

	while (older->first > group->first)
		older = TAILQ_PREV(older, store_journal_groups, link);
	if (group->dirty != 0 && older == group)
		return;
	TAILQ_REMOVE(&journal->dirty, group, link);
	if (group->dirty != 0)
		TAILQ_INSERT_AFTER(&journal->dirty, older, group, link);
}

void store_journal_written_back(struct store_journal *journal, uint64_t tag, enum qr_error result,
				qr_ns now_ns)
{
	struct store_writeback *writeback = &journal->writebacks[tag];
	struct store_journal_group *group = &journal->groups[writeback->group];

	if (result != QR_OK) {
		journal->has_failed = true;
	} else if (write_next(journal, tag)) {
		return;
	} else { /* the group's remaining records have come since the writeback began */
		group->dirty -= writeback->count;
		group->first = writeback->head;
		group->since_ns = now_ns;
		if (group->low < writeback->high)
			group->low = writeback->high;
		requeue(journal, group);
	}
	journal->running &= ~(1u << tag);
	group->has_writeback = false;
	journal->has_progressed = true;
}

/** The oldest dirty group without a writeback; NULL: there is none. */
static const struct store_journal_group *find_next(const struct store_journal *journal)
{
	const struct store_journal_group *group = TAILQ_FIRST(&journal->dirty);

	while (group != NULL && group->has_writeback)
		group = TAILQ_NEXT(group, link);
	return group;
}

qr_ns store_writeback_deadline(const struct store_journal *journal)
{
	const struct store_journal_group *group = find_next(journal);
	uint64_t running = (uint64_t)__builtin_popcount(journal->running);
	uint64_t percent;

	if (group == NULL || journal->has_failed || 4 * running / 3 >= STORE_WRITEBACKS_MAX)
		return UINT64_MAX;
	percent = 100 * (journal->head - group->first) /
		  (journal->parameters.blocks - STORE_JOURNAL_MARGIN_BLOCKS);
	if (percent >= URGENT_PERCENT + running ||
	    (running == 0 && group->first < journal->flush_end))
		return 0;
	if (journal->is_quiet || running != 0)
		return UINT64_MAX;
	return qr_later(journal->paced_ns,
			qr_earlier(group->since_ns + AGE_NS,
				   journal->sealed_ns + (percent < 50 ? IDLE_NS : 0)));
}

bool store_journal_dirty_range(const struct store_journal *journal, uint64_t *ret_first,
			       uint64_t *ret_last)
{
	*ret_first = store_journal_tail(journal);
	*ret_last = journal->head;
	return !TAILQ_EMPTY(&journal->dirty);
}

void store_journal_flush(struct store_journal *journal)
{
	journal->flush_end = journal->head + 1;
}

bool store_writeback_poll(struct store_journal *journal, qr_ns now_ns,
			  struct store_journal_effect *ret_effect)
{
	const struct store_writeback *writeback;
	qr_ns due_ns = store_writeback_deadline(journal);

	if (due_ns <= now_ns) {
		if (due_ns != 0) /* pacing from the due time lets a core catch up after a sleep */
			journal->paced_ns = due_ns + STORE_WRITEBACK_PAUSE_NS;
		store_writeback_begin(journal, (uint32_t)(find_next(journal) - journal->groups));
	}
	if (journal->unpolled == 0)
		return false;
	writeback = &journal->writebacks[__builtin_ctz(journal->unpolled)];
	journal->unpolled &= journal->unpolled - 1;
	*ret_effect = (struct store_journal_effect){
		.kind = STORE_JOURNAL_WRITE_BACK, .number = writeback->group, .op = writeback->op};
	return true;
}

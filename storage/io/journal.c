/*
 * Group commit across the groups of a core. While many groups write, their small writes become
 * records of one journal, and complete when a batch of records is durable. The records go to their
 * own files later, a group at a time (writeback.c). After a crash, the next start does that
 * (replay.c). The engine notices none of this: operations mean what engine/op.h says.
 *
 * The journal's memory is an image of its file, so a record is copied once, and stays there until
 * it has been written back. A write that finds no room goes straight to its file.
 *
 * A group is *dirty* while some of its records are not yet durable in their files. It is
 * *replayable* while a replay would write some of its records. Invariants:
 *
 * - A group's replayable records for segments ascend, and never overlap.
 * - A read waits while a dirty record may lie in its range.
 * - Anything else that a replay could undo waits until the group is not replayable. A VOID record
 *   brings that about once the group is clean.
 *
 * A VOID record or a tail counts only once a later batch proves that it was durable. Otherwise one
 * damaged block would pass for a torn write, and a replay would put old records over newer writes.
 *
 * After a write of the journal or of its records has failed, all operations of a replayable group
 * fail, except for reads of what is in its files. Its records stay for the next start.
 */
#include "storage/io/journal.h"

#include "consensus/base/assert.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <sys/uio.h>
#include <time.h>

#define WRITE_BLOCKS_MAX 4u /* larger writes would gain less than their second copy costs */
#define DIRECT_WRITES 8u    /* small writes that follow a large one straight to the files */
#define BATCH_BYTES_MAX (STORE_BATCH_BLOCKS_MAX * QR_BLOCK_BYTES)
#define MARK_NS 20000000u     /* at least, between two marks */
#define PERIOD_NS 1000000000u /* in which writing groups are counted */

static size_t memory_bytes(const struct io_journal *journal)
{
	return store_journal_mark_offset(journal->file.blocks, STORE_JOURNAL_MARKS) +
	       (size_t)IO_RUN_BLOCKS * QR_BLOCK_BYTES;
}

void io_journal_begin(struct store_io *io, const struct store_journal_file *file)
{
	struct io_journal *journal = &io->journal;
	void *memory;

	if (journal->memory != NULL || file == NULL)
		return;
	*journal = (struct io_journal){.file = *file,
				       .used_bytes = STORE_BATCH_HEADER_BYTES,
				       .open = {IO_NONE, IO_NONE},
				       .waiting = {IO_NONE, IO_NONE},
				       .oldest = IO_NONE,
				       .writeback.group = IO_NONE};
	memory = mmap(NULL, memory_bytes(journal), PROT_READ | PROT_WRITE,
		      MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	if (memory == MAP_FAILED)
		return; /* every write goes to its file */
	journal->memory = memory;
	journal->writeback.run =
		journal->memory + memory_bytes(journal) - (size_t)IO_RUN_BLOCKS * QR_BLOCK_BYTES;
}

void io_journal_end(struct store_io *io)
{
	if (io->journal.memory != NULL)
		(void)munmap(io->journal.memory, memory_bytes(&io->journal));
}

qr_ns io_journal_now(void)
{
	struct timespec now;

	(void)clock_gettime(CLOCK_MONOTONIC, &now);
	return (qr_ns)now.tv_sec * 1000000000u + (qr_ns)now.tv_nsec;
}

/* ---- batches ---- */

uint64_t io_journal_tail(const struct store_io *io)
{
	const struct io_journal *journal = &io->journal;

	return journal->oldest != IO_NONE ? io->groups[journal->oldest].journal.first
					  : journal->head;
}

static uint32_t open_offset(const struct io_journal *journal)
{
	return (uint32_t)(journal->head % journal->file.blocks) * QR_BLOCK_BYTES;
}

static bool has_room(const struct store_io *io, uint32_t blocks)
{
	const struct io_journal *journal = &io->journal;

	return journal->used_bytes + (blocks + 1) * STORE_RECORD_HEADER_BYTES +
			       blocks * QR_BLOCK_BYTES <=
		       BATCH_BYTES_MAX &&
	       journal->head + STORE_BATCH_BLOCKS_MAX + STORE_JOURNAL_MARGIN_BLOCKS <=
		       io_journal_tail(io) + journal->file.blocks;
}

/** @return the record's offset in the journal. */
static uint32_t put_record(struct io_journal *journal, const struct store_record *record)
{
	uint32_t offset = open_offset(journal) + journal->used_bytes;

	journal->used_bytes += store_record_encode(journal->memory + offset, record);
	return offset;
}

/** Empty batches prove a VOID record, or that all groups are clean and a replay has no work. */
static bool wants_batch(const struct store_io *io)
{
	const struct io_journal *journal = &io->journal;

	if (journal->used_bytes > STORE_BATCH_HEADER_BYTES)
		return journal->batch_count < STORE_BATCHES_INFLIGHT;
	return journal->batch_count == 0 &&
	       (journal->void_end > journal->proven.end ||
		(journal->oldest == IO_NONE && journal->records_end > journal->proven.tail)) &&
	       has_room(io, 0);
}

static void write_out(struct store_io *io, enum io_user user, uint32_t number, size_t offset,
		      uint32_t blocks)
{
	struct io_uring_sqe *sqe = io_sqe(io, user, number);

	io_uring_prep_write(sqe, io->journal.file.fd, io->journal.memory + offset,
			    blocks * QR_BLOCK_BYTES, offset);
	sqe->rw_flags = RWF_DSYNC;
	io_uring_sqe_set_data64(sqe, io_user_data(user, number));
	io->inflight++;
}

static void write_batch(struct store_io *io)
{
	struct io_journal *journal = &io->journal;
	uint32_t number = (journal->first_batch + journal->batch_count) % STORE_BATCHES_INFLIGHT;
	uint32_t offset = open_offset(journal);
	uint32_t blocks = qr_blocks_for(journal->used_bytes);
	const struct store_batch batch = {.position = journal->head,
					  .tail = io_journal_tail(io),
					  .durable = journal->durable.end,
					  .size_bytes = journal->used_bytes};

	store_batch_seal(journal->memory + offset, &batch, journal->file.secret);
	write_out(io, IO_USER_BATCH, number, offset, blocks);
	journal->batches[number] = (struct io_batch){.requests = journal->open,
						     .blocks = blocks,
						     .tail = batch.tail,
						     .durable = journal->durable};
	journal->batch_count++;
	journal->head += blocks;
	journal->used_bytes = STORE_BATCH_HEADER_BYTES;
	journal->open.head = IO_NONE;
}

static void finish_requests(struct store_io *io, struct io_list *requests)
{
	uint32_t request;

	while ((request = io_list_pop(io, requests)) != IO_NONE)
		io_request_finish(io, request, io->journal.has_failed ? QR_IO : QR_OK);
}

/* Batches count in order: a later one is durable only behind all earlier ones. */
void io_journal_written(struct store_io *io, uint32_t number, int result)
{
	struct io_journal *journal = &io->journal;

	io->inflight--;
	journal->batches[number].is_done = true;
	if (result != (int)(journal->batches[number].blocks * QR_BLOCK_BYTES))
		journal->has_failed = true;
	while (journal->batch_count != 0 && journal->batches[journal->first_batch].is_done) {
		struct io_batch *batch = &journal->batches[journal->first_batch];

		if (!journal->has_failed) {
			journal->durable.end += batch->blocks;
			journal->durable.tail = batch->tail;
			journal->proven = batch->durable;
		}
		finish_requests(io, &batch->requests);
		journal->first_batch = (journal->first_batch + 1) % STORE_BATCHES_INFLIGHT;
		journal->batch_count--;
	}
	journal->has_progressed = true;
}

/**
 * Marks lie apart from the newest batches, and tell damage to those from the journal's end. They
 * take turns, so a crash tears only one.
 */
static void write_mark(struct store_io *io)
{
	struct io_journal *journal = &io->journal;
	size_t offset;

	if (journal->is_marking || journal->marked == journal->proven.end ||
	    io_journal_now() - journal->marked_ns < MARK_NS)
		return;
	journal->is_marking = true;
	journal->marked = journal->proven.end;
	journal->marked_ns = io_journal_now();
	journal->mark = (journal->mark + 1) % STORE_JOURNAL_MARKS;
	offset = store_journal_mark_offset(journal->file.blocks, journal->mark);
	store_mark_seal(journal->memory + offset, journal->marked, journal->file.secret);
	write_out(io, IO_USER_MARK, 0, offset, 1);
}

void io_journal_marked(struct store_io *io, int result)
{
	io->inflight--;
	io->journal.is_marking = false;
	if (result != (int)QR_BLOCK_BYTES)
		io->journal.has_failed = io->journal.has_progressed = true;
}

/* ---- a group's records ---- */

static bool is_replayable(const struct io_journal *journal, const struct io_journal_group *group)
{
	return group->records_end > journal->proven.tail &&
	       (group->void_end == 0 || group->void_end > journal->proven.end);
}

/** True if enough groups have written in this period or the last one. */
static bool count_writer(struct io_journal *journal, struct io_journal_group *group, qr_ns now_ns)
{
	uint64_t period = now_ns / PERIOD_NS + 1;

	if (period != journal->period) {
		journal->writers_before = period == journal->period + 1 ? journal->writers : 0;
		journal->writers = 0;
		journal->period = period;
	}
	journal->writers += group->period != period;
	group->period = period;
	return journal->writers >= journal->file.writers_min ||
	       journal->writers_before >= journal->file.writers_min;
}

static void put_write(struct store_io *io, uint32_t number, qr_ns now_ns)
{
	struct io_journal *journal = &io->journal;
	struct io_request *request = &io->requests[number];
	struct io_journal_group *group = &io->groups[request->group].journal;
	const struct store_op *op = &request->op;
	bool is_slot = op->kind == STORE_OP_WRITE_SLOT;
	struct store_record record = {.kind = is_slot ? STORE_RECORD_SLOT : STORE_RECORD_SEGMENT,
				      .group = op->group,
				      .segment = op->segment,
				      .block = (uint32_t)(op->offset_bytes / QR_BLOCK_BYTES)};

	if (!is_replayable(journal, group))
		group->high = 0;
	if (group->dirty == 0) {
		group->first = journal->head;
		group->since_ns = now_ns;
		group->low = UINT64_MAX;
	}
	if (journal->oldest == IO_NONE)
		journal->oldest = request->group;
	if (!is_slot) {
		group->low = group->low < io_op_start(op) ? group->low : io_op_start(op);
		group->high = io_op_end(op);
	}
	for (uint32_t at = 0; at < op->size_bytes; at += QR_BLOCK_BYTES, record.block++) {
		record.previous = group->newest;
		record.bytes = store_record_trim(op->data + at);
		group->newest = put_record(journal, &record);
		group->dirty++;
	}
	journal->records_end = group->records_end = journal->head + 1;
	group->void_end = 0;
	request->journaled = true;
	io_list_push(io, &journal->open, number);
}

/** Take the next step towards a group that is not replayable. */
static void withdraw(struct store_io *io, uint32_t number)
{
	struct io_journal *journal = &io->journal;
	struct io_journal_group *group = &io->groups[number].journal;

	if (group->dirty != 0) {
		io_writeback_begin(io, number);
	} else if (group->void_end == 0 && has_room(io, 0)) {
		(void)put_record(journal,
				 &(struct store_record){.kind = STORE_RECORD_VOID,
							.group = io->groups[number].group});
		journal->void_end = group->void_end = journal->head + 1;
	}
}

bool io_journal_release(struct store_io *io, uint32_t group)
{
	if (io->journal.memory == NULL || !is_replayable(&io->journal, &io->groups[group].journal))
		return true;
	if (!io->journal.has_failed)
		withdraw(io, group);
	return false;
}

/* ---- operations ---- */

static bool is_read(enum store_op_kind kind)
{
	return kind == STORE_OP_READ || kind == STORE_OP_READ_SLOTS ||
	       kind == STORE_OP_READ_SNAPSHOT;
}

/** True if the operation may not go to its file yet. */
static bool conflicts(const struct io_journal *journal, const struct io_journal_group *group,
		      const struct store_op *op)
{
	if (op->kind == STORE_OP_READ)
		return group->dirty != 0 && io_op_end(op) > group->low;
	if (is_read(op->kind))
		return group->dirty != 0 && op->kind == STORE_OP_READ_SLOTS;
	if (op->kind == STORE_OP_WRITE || op->kind == STORE_OP_WRITE_LAZY ||
	    op->kind == STORE_OP_FILL || op->kind == STORE_OP_FREE)
		return is_replayable(journal, group) && io_op_start(op) < group->high;
	return is_replayable(journal, group);
}

/**
 * A group with waiting operations gets no new records, or it might never become clean.
 *
 * Neither does a group that has lately made a large write. Its small writes would lie scattered
 * between large ones, and writing them back one by one takes seconds on a saturated disk. While
 * it is dirty, its slots still go to the journal, so votes need not wait.
 */
static bool may_take(struct store_io *io, struct io_journal_group *group, const struct store_op *op,
		     qr_ns now_ns)
{
	uint32_t blocks = op->size_bytes / QR_BLOCK_BYTES;
	bool is_slot = op->kind == STORE_OP_WRITE_SLOT;

	if (op->kind != STORE_OP_WRITE && !is_slot)
		return false;
	if (blocks > WRITE_BLOCKS_MAX) {
		group->direct_left = DIRECT_WRITES + 1;
	} else if (group->direct_left != 0) {
		group->direct_left--;
	}
	if (!count_writer(&io->journal, group, now_ns) || group->waiters != 0 ||
	    (group->direct_left != 0 && !(is_slot && group->dirty != 0)))
		return false;
	return has_room(io, blocks) && (is_slot || !conflicts(&io->journal, group, op));
}

bool io_journal_take(struct store_io *io, uint32_t number)
{
	struct io_journal *journal = &io->journal;
	const struct io_request *request = &io->requests[number];
	struct io_journal_group *group = &io->groups[request->group].journal;
	qr_ns now_ns;

	if (journal->memory == NULL)
		return false;
	if (journal->has_failed) {
		if (is_read(request->op.kind) ? !conflicts(journal, group, &request->op)
					      : !is_replayable(journal, group))
			return false;
		io_request_finish(io, number, QR_IO);
		return true;
	}
	now_ns = io_journal_now();
	if (may_take(io, group, &request->op, now_ns)) {
		put_write(io, number, now_ns);
		return true;
	}
	if (!conflicts(journal, group, &request->op))
		return false;
	group->waiters++;
	io_list_push(io, &journal->waiting, number);
	withdraw(io, request->group);
	return true;
}

static void retry_waiting(struct store_io *io)
{
	struct io_list waiting = io->journal.waiting;
	uint32_t request;

	io->journal.waiting.head = IO_NONE;
	while ((request = io_list_pop(io, &waiting)) != IO_NONE) {
		io->groups[io->requests[request].group].journal.waiters--;
		io_request_begin(io, request);
	}
}

void io_journal_advance(struct store_io *io)
{
	struct io_journal *journal = &io->journal;

	if (journal->memory == NULL)
		return;
	if (journal->has_progressed) {
		journal->has_progressed = false;
		retry_waiting(io);
	}
	if (journal->has_failed) {
		finish_requests(io, &journal->open);
		return;
	}
	if (wants_batch(io))
		write_batch(io);
	write_mark(io);
	io_writeback_pace(io);
}

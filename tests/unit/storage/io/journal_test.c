/*
 * The journal over real files, against a model of what each block must hold. Whatever a completed
 * write has stored must be read back, by the ring, by a tool and after a power cut.
 */
#include "storage/io/internal.h"

#include "consensus/base/prng.h"
#include "storage/journal/internal.h"
#include "tests/unit/storage/io/files.h"
#include "tests/unit/unit.h"

#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>

#define GROUPS 6u
#define SEGMENT_BLOCKS 128u
#define LOG_BLOCKS (2 * SEGMENT_BLOCKS) /* the model's blocks from here on are the slots */
#define DEPTH 16u
#define OP_BLOCKS_MAX 6u
#define SECTOR_BYTES 512u
#define UNKNOWN UINT32_MAX /* the stamp of a block whose write was in flight at a cut */
#define JOURNAL_BYTES                                                                              \
	((size_t)(STORE_JOURNAL_BLOCKS_MIN + STORE_BATCH_BLOCKS_MAX) *                             \
	 QR_BLOCK_BYTES) /* without marks */
#define PATIENCE_NS (60ull * 1000000000)

struct model {
	uint32_t stamps[LOG_BLOCKS + STORE_SLOTS]; /* of the last completed write; 0: none */
	bool is_busy[LOG_BLOCKS + STORE_SLOTS];
	uint32_t tail;
};

struct flight {
	struct store_op op;
	uint32_t block;
	uint32_t stamp;
	bool is_used;
};

static char path[PATH_MAX];
static struct store_directory directory;
static struct store_journal_file journal;
static struct store_problem problem;
static struct store_io *io;
static struct model models[GROUPS];
static struct flight flights[DEPTH];
static _Alignas(QR_BLOCK_BYTES) uint8_t buffers[DEPTH][OP_BLOCKS_MAX * QR_BLOCK_BYTES];
static uint8_t durable_journal[JOURNAL_BYTES]; /* the file without the batches in flight */
static uint64_t durable_end;
static struct qr_prng prng;
static uint32_t last_stamp;
static unsigned journaled_count;
static unsigned failed_count;

static qr_ns now(void)
{
	struct timespec time;

	(void)clock_gettime(CLOCK_MONOTONIC, &time);
	return (qr_ns)time.tv_sec * 1000000000u + (qr_ns)time.tv_nsec;
}

static uint32_t draw(uint32_t below)
{
	return (uint32_t)qr_prng_below(&prng, below);
}

/* ---- the model ---- */

static void fill(uint8_t *bytes, uint32_t stamp, uint32_t block)
{
	size_t size_bytes = stamp % 5 == 0 ? QR_BLOCK_BYTES : (stamp * 37 + block) % 300;

	memset(bytes, 0, QR_BLOCK_BYTES);
	for (size_t i = 0; stamp != 0 && i < size_bytes; i++)
		bytes[i] = (uint8_t)((stamp >> i % 4 * 8) + block + i / 4);
}

static void check_blocks(const struct store_op *op, uint32_t first)
{
	uint8_t expected[QR_BLOCK_BYTES];

	for (uint32_t b = 0; b < op->blocks; b++) {
		uint32_t stamp = models[op->group].stamps[first + b];

		fill(expected, stamp, first + b);
		if (stamp != UNKNOWN &&
		    memcmp(op->data + (size_t)b * QR_BLOCK_BYTES, expected, QR_BLOCK_BYTES) != 0) {
			fail_msg("block %u of group %u lacks write %u", first + b, op->group,
				 stamp);
		}
	}
}

static struct store_op describe(qr_group group, uint32_t block, uint32_t blocks, bool is_write)
{
	bool is_slot = block >= LOG_BLOCKS;
	struct store_op op = {.kind = is_slot ? STORE_OP_READ_SLOTS : STORE_OP_READ,
			      .group = group,
			      .segment = is_slot ? 0 : block / SEGMENT_BLOCKS,
			      .offset_bytes = (uint64_t)(block % SEGMENT_BLOCKS) * QR_BLOCK_BYTES,
			      .size_bytes = blocks * QR_BLOCK_BYTES,
			      .blocks = blocks};

	if (is_write)
		op.kind = is_slot ? STORE_OP_WRITE_SLOT : STORE_OP_WRITE;
	return op;
}

static bool is_write(const struct store_op *op)
{
	return op->kind == STORE_OP_WRITE || op->kind == STORE_OP_WRITE_SLOT;
}

/** Start an operation, unless it would overlap one in flight. */
static bool start(qr_group group, uint32_t block, uint32_t blocks, bool writes)
{
	struct model *model = &models[group];
	struct flight *flight = flights;

	while (flight < flights + DEPTH && flight->is_used)
		flight++;
	if (flight == flights + DEPTH || block % SEGMENT_BLOCKS + blocks > SEGMENT_BLOCKS ||
	    memchr(&model->is_busy[block], true, blocks) != NULL)
		return false;
	*flight =
		(struct flight){describe(group, block, blocks, writes), block, ++last_stamp, true};
	flight->op.tag = (uint64_t)(flight - flights);
	flight->op.data = buffers[flight->op.tag];
	for (uint32_t b = 0; b < blocks; b++) {
		fill(flight->op.data + (size_t)b * QR_BLOCK_BYTES, flight->stamp, block + b);
		model->is_busy[block + b] = true;
	}
	assert_int_equal(store_io_submit(io, &flight->op, 1), 1);
	return true;
}

static void land(struct flight *flight, bool has_succeeded)
{
	struct model *model = &models[flight->op.group];

	if (has_succeeded && !is_write(&flight->op))
		check_blocks(&flight->op, flight->block);
	for (uint32_t b = flight->block; b < flight->block + flight->op.blocks; b++) {
		if (is_write(&flight->op))
			model->stamps[b] = has_succeeded ? flight->stamp : UNKNOWN;
		model->is_busy[b] = false;
	}
	flight->is_used = false;
}

/** Copy a batch from the journal's memory, without the links to later batches' records. */
static struct qr_span copy_as_sealed(size_t at, const struct store_batch *batch)
{
	static uint8_t copy[STORE_BATCH_BLOCKS_MAX * QR_BLOCK_BYTES];
	struct qr_reader records = store_batch_records(copy, batch);
	struct store_record record;

	memcpy(copy, io->journal->memory + at, batch->size_bytes);
	while (store_record_next(&records, &record) == QR_OK) {
		if (record.next < at || record.next >= at + batch->size_bytes) {
			store_record_link(
				copy + (record.bytes.data - copy) - STORE_RECORD_HEADER_BYTES, 0);
		}
	}
	return (struct qr_span){copy, batch->size_bytes};
}

static void note_durable_batches(void)
{
	while (durable_end < io->journal->durable.end) {
		size_t at = durable_end % journal.blocks * QR_BLOCK_BYTES;
		struct qr_span bytes = {io->journal->memory + at, JOURNAL_BYTES - at};
		struct store_batch batch;

		assert_true(store_batch_decode_header(bytes, &batch));
		bytes = copy_as_sealed(at, &batch);
		assert_true(store_batch_decode(bytes, journal.secret, &batch));
		durable_end +=
			store_sectors_wrap(durable_journal + at, bytes,
					   (struct store_stamp){journal.secret, durable_end});
	}
}

static void turn(void)
{
	struct store_completion completions[DEPTH];
	unsigned count = store_io_reap(io, completions, DEPTH);

	note_durable_batches();
	for (unsigned i = 0; i < count; i++) {
		journaled_count += completions[i].journaled;
		failed_count += completions[i].result != QR_OK;
		land(&flights[completions[i].tag], completions[i].result == QR_OK);
	}
	if (count == 0)
		(void)sched_yield();
}

#define TURN_UNTIL(condition)                                                                      \
	for (qr_ns end_ns = now() + PATIENCE_NS; !(condition); turn()) {                           \
		assert_true(now() < end_ns);                                                       \
	}

static void drain(void)
{
	TURN_UNTIL(store_io_inflight(io) == 0);
}

/* ---- files ---- */

static int open_file(const struct store_op *op)
{
	char group[STORE_NAME_BYTES];
	char file[STORE_NAME_BYTES] = STORE_STATE_NAME;
	char name[PATH_MAX + 2 * STORE_NAME_BYTES];

	store_group_name(group, op->group);
	if (op->kind == STORE_OP_READ || op->kind == STORE_OP_WRITE)
		store_segment_name(file, op->segment);
	(void)snprintf(name, sizeof(name), "%s/%s/%s", path, group, file);
	return open(name, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
}

static int open_beside(const char *file)
{
	char name[PATH_MAX + STORE_NAME_BYTES];

	(void)snprintf(name, sizeof(name), "%s/%s", path, file);
	return open(name, O_RDWR | O_CLOEXEC);
}

static void attach(qr_group group)
{
	struct store_extent segments;

	assert_int_equal(store_directory_group(&directory, group, &segments, &problem), QR_OK);
	for (uint32_t block = 0; block < LOG_BLOCKS; block += SEGMENT_BLOCKS) {
		struct store_op op = describe(group, block, 1, true);
		int fd = open_file(&op);

		assert_int_equal(posix_fallocate(fd, 0, (off_t)SEGMENT_BLOCKS * QR_BLOCK_BYTES), 0);
		(void)close(fd);
	}
	store_io_attach(io, group, &journal);
}

static enum qr_error open_directory(void)
{
	enum qr_error error =
		store_directory_open(path, FILES_CLUSTER, FILES_NODE, true, &directory, &problem);

	if (error != QR_NO_DIRECT_IO)
		return error;
	return store_directory_open(path, FILES_CLUSTER, FILES_NODE, false, &directory, &problem);
}

static void open_ring(uint32_t writers_min)
{
	const struct store_io_parameters parameters = {
		.directory = &directory, .depth = DEPTH, .places = GROUPS};
	int fd;

	journal = (struct store_journal_file){
		.blocks = STORE_JOURNAL_BLOCKS_MIN, .writers_min = writers_min, .cores = 1};
	assert_true(store_journal_open(&directory, 0, &journal));
	fd = open_beside("journal-0");
	assert_int_equal(read(fd, durable_journal, JOURNAL_BYTES), JOURNAL_BYTES);
	(void)close(fd);
	durable_end = 0;
	assert_int_equal(store_io_create(&parameters, &io, &problem), QR_OK);
	for (qr_group group = 0; group < GROUPS; group++)
		attach(group);
}

/** For tests that must not depend on how long they take: no record is written back for its age. */
static void open_timeless_ring(void)
{
	open_ring(1);
	store_journal_quiesce(io->journal);
}

static void close_files(void)
{
	(void)close(journal.fd);
	store_directory_close(&directory);
}

/** Compare the files with the model. @param replay  is laid over them; may be NULL. */
static void check_files(const struct store_replay *replay)
{
	static uint8_t bytes[SEGMENT_BLOCKS * QR_BLOCK_BYTES];

	for (uint32_t n = 0; n < 3 * GROUPS; n++) {
		uint32_t block = n % 3 * SEGMENT_BLOCKS;
		struct store_op op = describe(
			n / 3, block, block < LOG_BLOCKS ? SEGMENT_BLOCKS : STORE_SLOTS, false);
		int fd = open_file(&op);

		op.data = bytes;
		assert_int_equal(read(fd, bytes, op.size_bytes), op.size_bytes);
		(void)close(fd);
		store_replay_overlay(replay, op.group, &op);
		check_blocks(&op, block);
	}
}

/* ---- power cuts ---- */

/** Put some of the sectors back, or all, or none. @param old  NULL: garbage instead. */
static void tear(int fd, uint64_t offset_bytes, size_t size_bytes, const uint8_t *old)
{
	static const uint8_t garbage[SECTOR_BYTES] = "torn";
	uint32_t thirds = draw(4);

	for (size_t at = offset_bytes; at < offset_bytes + size_bytes; at += SECTOR_BYTES) {
		if (draw(3) < thirds) {
			assert_int_equal(pwrite(fd, old != NULL ? old + at : garbage, SECTOR_BYTES,
						(off_t)at),
					 SECTOR_BYTES);
		}
	}
	(void)close(fd);
}

static void cut_power(void)
{
	const struct store_journal state = *io->journal;
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	uint64_t position = state.durable.end;

	io_queue_fini(&io->queue);
	io->ring_exists = false;
	store_io_destroy(io);
	io = NULL;
	close_files();
	assert_int_equal(flock(fd, LOCK_EX), 0); /* the kernel has ended the ring's writes */
	(void)close(fd);
	for (uint32_t b = 0; b < state.batch_count; b++) {
		const struct store_journal_flight *batch =
			&state.batches[(state.first_batch + b) % STORE_BATCHES_INFLIGHT];

		tear(open_beside("journal-0"), position % journal.blocks * QR_BLOCK_BYTES,
		     (size_t)batch->blocks * QR_BLOCK_BYTES, durable_journal);
		position += batch->blocks;
	}
	if (state.is_marking) {
		tear(open_beside("journal-0"),
		     store_journal_mark_offset(journal.blocks, state.mark), QR_BLOCK_BYTES, NULL);
	}
	for (unsigned w = 0; w < STORE_WRITEBACKS_MAX; w++) {
		const struct store_op *op = &state.writebacks[w].op;

		if ((state.running >> w & 1) != 0)
			tear(open_file(op), op->offset_bytes, op->size_bytes, NULL);
	}
	for (unsigned f = 0; f < DEPTH; f++) {
		if (flights[f].is_used)
			land(&flights[f], false);
	}
}

static void check_after_the_cut(void)
{
	struct store_identity identity;

	assert_int_equal(store_directory_inspect(path, draw(2), &directory, &identity, &problem),
			 QR_OK);
	assert_false(directory.has_damaged_journal);
	check_files(directory.replay);
	store_directory_close(&directory);
	assert_int_equal(open_directory(), QR_OK);
	check_files(NULL);
}

/* ---- tests ---- */

static int set_up(void **state)
{
	(void)state;
	files_make(path);
	memset(models, 0, sizeof(models));
	memset(flights, 0, sizeof(flights));
	journaled_count = failed_count = 0;
	last_stamp = 0; /* the first four writes take one block of the journal each */
	qr_prng_init(&prng, 1);
	assert_int_equal(open_directory(), QR_OK);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	if (io != NULL) {
		store_io_destroy(io);
		io = NULL;
		close_files();
	}
	store_directory_close(&directory);
	files_remove(path);
	return 0;
}

/** The group leaves the node, and comes back with empty files. */
static void recreate(qr_group group)
{
	TURN_UNTIL(memchr(models[group].is_busy, true, sizeof(models[group].is_busy)) == NULL);
	TURN_UNTIL(store_io_detach(io, group));
	store_directory_discard_group(&directory, group);
	models[group] = (struct model){0};
	attach(group);
}

/** @param rarity  of everything but small appends, which let the journal fill up. */
static void step(uint32_t rarity)
{
	qr_group group = draw(GROUPS);
	struct model *model = &models[group];
	uint32_t choice = draw(rarity);
	uint32_t blocks = choice == 0 ? OP_BLOCKS_MAX : 1 + draw(2);

	if (choice == 1) {
		model->tail -= draw(model->tail % 8 + 1);
	} else if (choice == 2) {
		(void)start(group, model->tail - draw(model->tail % 8 + 1), blocks, false);
	} else if (choice == 3) {
		(void)start(group, LOG_BLOCKS, STORE_SLOTS, false);
	} else if (choice == 4) {
		io->journal->parameters.writers_min = draw(4) == 0 ? 100 : 1;
	} else if (choice == 5 && draw(10) == 0) {
		recreate(group);
	} else if (draw(8) == 0) {
		(void)start(group, LOG_BLOCKS + draw(STORE_SLOTS), 1, true);
	} else if (start(group, model->tail, blocks, true) ||
		   model->tail % SEGMENT_BLOCKS + blocks > SEGMENT_BLOCKS) {
		model->tail = (model->tail + blocks) % LOG_BLOCKS;
	}
	if (draw(3) == 0) {
		TURN_UNTIL(store_io_inflight(io) < DEPTH / 2);
	}
}

static void completed_writes_survive_power_cuts(void **state)
{
	(void)state;
	for (unsigned round = 0; round < 30; round++) {
		open_ring(1);
		for (uint32_t steps = draw(3000); steps > 0; steps--)
			step(round % 2 == 0 ? 20 : 1000);
		cut_power();
		check_after_the_cut();
	}
	assert_int_equal(failed_count, 0);
	assert_true(journaled_count > 5000);
}

static void write_each(uint32_t groups)
{
	for (qr_group group = 0; group < groups; group++)
		assert_true(start(group, models[group].tail++, 1, true));
	drain();
}

static void only_many_writers_use_the_journal(void **state)
{
	(void)state;
	open_ring(4);
	for (unsigned n = 0; n < 10; n++)
		write_each(3);
	assert_int_equal(journaled_count, 0);
	for (unsigned n = 0; n < 10; n++)
		write_each(GROUPS);
	assert_true(journaled_count >= 10 * (GROUPS - 3));
}

static void small_writes_between_large_ones_go_to_their_files(void **state)
{
	(void)state;
	open_ring(1);
	assert_true(start(0, 0, OP_BLOCKS_MAX, true));
	models[0].tail = OP_BLOCKS_MAX;
	for (unsigned n = 0; n < 8; n++)
		write_each(1);
	assert_int_equal(journaled_count, 0);
	write_each(1);
	assert_int_equal(journaled_count, 1);
}

static void the_writes_of_one_turn_share_a_batch(void **state)
{
	struct store_completion completions[GROUPS];
	struct store_op ops[GROUPS];
	unsigned done = 0;

	(void)state;
	open_timeless_ring();
	for (qr_group group = 0; group < GROUPS; group++) {
		ops[group] = describe(group, 0, 1, true);
		ops[group].data = buffers[group];
		fill(buffers[group], 1, 0);
	}
	assert_int_equal(store_io_submit(io, ops, GROUPS), GROUPS);
	for (qr_ns end_ns = now() + PATIENCE_NS; done < GROUPS; (void)sched_yield()) {
		assert_true(now() < end_ns);
		done += store_io_reap(io, completions, GROUPS);
	}
	assert_int_equal(io->journal->head, 1);
}

static void an_idle_core_leaves_nothing_to_replay(void **state)
{
	(void)state;
	open_ring(1);
	write_each(GROUPS);
	TURN_UNTIL(io->journal->proven.tail >= io->journal->records_end);
	check_files(NULL);
}

static void writes_go_to_their_files_while_the_journal_is_full(void **state)
{
	(void)state;
	open_timeless_ring();
	io->journal->running = (1u << STORE_WRITEBACKS_MAX) - 1; /* as if none ever ended */
	for (uint32_t n = 0; n < STORE_JOURNAL_BLOCKS_MIN + 100; n++) {
		assert_true(start(n % GROUPS, models[n % GROUPS].tail++, 1, true));
		drain();
	}
	io->journal->running = 0;
	assert_in_range(journaled_count, 100, STORE_JOURNAL_BLOCKS_MIN);
	cut_power();
	check_after_the_cut();
}

static void a_group_leaves_only_when_its_void_record_is_durable(void **state)
{
	(void)state;
	open_timeless_ring();
	write_each(GROUPS);
	assert_false(store_io_detach(io, 1));
	drain();
	assert_false(store_io_detach(io, 1));
	assert_int_not_equal(io->journal->groups[1].void_end, 0);
	TURN_UNTIL(store_io_detach(io, 1));
	assert_true(io->journal->durable.end > io->journal->void_end);
}

static uint16_t identity_version(void)
{
	uint8_t bytes[6];
	int fd = open_beside("node");

	assert_int_equal(read(fd, bytes, sizeof(bytes)), sizeof(bytes));
	(void)close(fd);
	return (uint16_t)(bytes[4] | bytes[5] << 8);
}

/* Earlier releases open only version 1, and must not start without the journal's records. */
static void the_identity_has_another_version_until_the_replay(void **state)
{
	(void)state;
	open_ring(1);
	write_each(GROUPS);
	assert_int_equal(identity_version(), 4);
	cut_power();
	check_after_the_cut();
	assert_int_equal(identity_version(), 1);
}

static void zero_sectors(uint64_t position, size_t count)
{
	static const uint8_t zeros[QR_BLOCK_BYTES];
	int fd = open_beside("journal-0");

	assert_int_equal(pwrite(fd, zeros, count * SECTOR_BYTES, (off_t)position * QR_BLOCK_BYTES),
			 count * SECTOR_BYTES);
	(void)close(fd);
}

static void damage_batch(uint64_t position)
{
	zero_sectors(position, STORE_BLOCK_SECTORS);
}

/** A tool finds these losses for group 0 and for the others, and then a node starts. */
static void expect_damage(enum store_loss first, enum store_loss others)
{
	struct store_identity identity;

	assert_int_equal(store_directory_inspect(path, false, &directory, &identity, &problem),
			 QR_OK);
	assert_true(directory.has_damaged_journal);
	for (qr_group group = 0; group < GROUPS; group++) {
		assert_int_equal(store_replay_loss(directory.replay, group),
				 group == 0 ? first : others);
	}
	store_directory_close(&directory);
	problem.text[0] = 0;
	assert_int_equal(open_directory(), QR_OK);
	assert_non_null(strstr(problem.text, "journal-0 is damaged or missing"));
	assert_int_equal(open_beside("journal-0"), -1);
}

static void one_damaged_sector_loses_nothing(void **state)
{
	(void)state;
	open_timeless_ring();
	write_each(1);
	cut_power();
	zero_sectors(0, 1);
	check_after_the_cut();
	assert_true(directory.has_repaired_journal);
}

static void a_loss_is_noted_in_both_slots(void **state)
{
	struct store_slot slot = {
		.serial = 1, .node = 1, .geometry = {16, 16}, .state = {.term = 3, .vote = 2}};
	const struct store_op op = describe(0, LOG_BLOCKS, 1, true);
	uint8_t bytes[STORE_SLOT_BYTES];
	int fd;

	(void)state;
	open_timeless_ring();
	write_each(1);
	write_each(1);
	cut_power();
	fd = open_file(&op);
	store_slot_encode(bytes, &slot);
	assert_int_equal(pwrite(fd, bytes, sizeof(bytes), 0), sizeof(bytes));
	damage_batch(0);
	expect_damage(STORE_LOSS_ENTRIES, STORE_LOSS_NONE);
	for (unsigned s = 0; s < STORE_SLOTS; s++) {
		assert_int_equal(read(fd, bytes, sizeof(bytes)), sizeof(bytes));
		assert_int_equal(store_slot_decode(bytes, &slot), QR_OK);
		assert_int_equal(slot.state.doubt.term, 3);
		assert_int_equal(slot.state.vote, 2);
	}
	(void)close(fd);
}

static void a_damaged_batch_is_not_taken_for_the_end(void **state)
{
	(void)state;
	open_timeless_ring();
	for (unsigned n = 0; n < 4; n++)
		write_each(1);
	cut_power();
	damage_batch(1);
	expect_damage(STORE_LOSS_ENTRIES, STORE_LOSS_NONE);
	models[0].stamps[1] = UNKNOWN;
	check_files(NULL);
}

static void damage_to_the_newest_batches_is_not_taken_for_the_end(void **state)
{
	(void)state;
	open_timeless_ring();
	for (unsigned n = 0; n < 4; n++)
		write_each(1);
	TURN_UNTIL(io->journal->marked == 3 && !io->journal->is_marking);
	cut_power();
	damage_batch(2);
	damage_batch(3);
	expect_damage(STORE_LOSS_VOTES, STORE_LOSS_VOTES);
}

static void a_journal_without_marks_is_damaged(void **state)
{
	(void)state;
	open_ring(1);
	cut_power();
	for (uint32_t mark = 0; mark < STORE_JOURNAL_MARKS; mark++)
		damage_batch(store_journal_mark_offset(journal.blocks, mark) / QR_BLOCK_BYTES);
	expect_damage(STORE_LOSS_VOTES, STORE_LOSS_VOTES);
}

static void a_file_of_another_size_is_replaced_if_it_does_not_count(void **state)
{
	int fd = openat(directory.fd, "journal-0", O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

	(void)state;
	(void)close(fd);
	open_ring(1);
	write_each(1);
	assert_int_equal(journaled_count, 1);
}

static void a_missing_journal_is_not_taken_for_an_empty_one(void **state)
{
	int folder = open(path, O_RDONLY | O_CLOEXEC);

	(void)state;
	open_ring(1);
	write_each(1);
	cut_power();
	assert_int_equal(unlinkat(folder, "journal-0", 0), 0);
	(void)close(folder);
	expect_damage(STORE_LOSS_VOTES, STORE_LOSS_VOTES);
}

static void a_damaged_last_batch_brings_no_older_vote_back(void **state)
{
	uint64_t last;

	(void)state;
	open_timeless_ring();
	assert_true(start(0, LOG_BLOCKS, 1, true));
	drain();
	io->journal->parameters.writers_min = 100;
	assert_true(start(0, LOG_BLOCKS, 1, true));
	drain();
	last = io->journal->head - 1;
	cut_power();
	damage_batch(last);
	expect_damage(STORE_LOSS_ENTRIES, STORE_LOSS_ENTRIES);
	check_files(NULL);
}

static void a_failed_batch_fails_its_writes_and_keeps_earlier_ones(void **state)
{
	int read_only = open("/dev/null", O_RDONLY | O_CLOEXEC);

	(void)state;
	open_timeless_ring();
	write_each(2);
	assert_int_equal(dup2(read_only, journal.fd), journal.fd);
	(void)close(read_only);
	write_each(1);
	assert_int_equal(failed_count, 1);
	write_each(GROUPS); /* the groups without records go on in their own files */
	assert_int_equal(failed_count, 3);
	assert_false(store_io_detach(io, 0));
	cut_power();
	check_after_the_cut();
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(only_many_writers_use_the_journal),
		TEST(small_writes_between_large_ones_go_to_their_files),
		TEST(the_writes_of_one_turn_share_a_batch),
		TEST(an_idle_core_leaves_nothing_to_replay),
		TEST(writes_go_to_their_files_while_the_journal_is_full),
		TEST(a_group_leaves_only_when_its_void_record_is_durable),
		TEST(the_identity_has_another_version_until_the_replay),
		TEST(one_damaged_sector_loses_nothing),
		TEST(a_loss_is_noted_in_both_slots),
		TEST(a_damaged_batch_is_not_taken_for_the_end),
		TEST(damage_to_the_newest_batches_is_not_taken_for_the_end),
		TEST(a_journal_without_marks_is_damaged),
		TEST(a_file_of_another_size_is_replaced_if_it_does_not_count),
		TEST(a_missing_journal_is_not_taken_for_an_empty_one),
		TEST(a_damaged_last_batch_brings_no_older_vote_back),
		TEST(a_failed_batch_fails_its_writes_and_keeps_earlier_ones),
		TEST(completed_writes_survive_power_cuts),
	};

	return cmocka_run_group_tests_name("storage/io/journal", tests, NULL, NULL);
}

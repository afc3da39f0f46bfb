/*
 * The journal's writer and replay over files in memory. After a power cut and any damage, each
 * block holds its last completed write, or the replay reports a loss for the block's group.
 */
#include "storage/journal/replay.h"

#include "consensus/base/prng.h"
#include "storage/journal/internal.h"
#include "tests/unit/unit.h"

#define GROUPS 6u /* the last one never writes */
#define LOG_BLOCKS 200u
#define BLOCKS (LOG_BLOCKS + STORE_SLOTS)
#define RING_BLOCKS STORE_JOURNAL_BLOCKS_MIN
#define FILE_BLOCKS (RING_BLOCKS + STORE_BATCH_BLOCKS_MAX + STORE_JOURNAL_MARKS)
#define FILE_BYTES ((size_t)FILE_BLOCKS * QR_BLOCK_BYTES)
#define ITEMS_MAX 4096u
#define SEEDS 200u

/** A block is known by the number of the write that stored it. Later writes have higher ones. */
struct group {
	uint32_t stored[BLOCKS];
	uint32_t completed[BLOCKS];
	uint32_t direct[BLOCKS]; /* the last write that bypassed the journal */
	uint32_t vote;		 /* the last completed one */
	uint32_t tail;
	bool is_busy;
	struct store_op op;
	uint8_t bytes[QR_BLOCK_BYTES];
	size_t item_count;
	struct store_replay_item items[ITEMS_MAX];
};

static struct group groups[GROUPS];
static uint8_t file[FILE_BYTES];
static struct store_journal *journal;
static struct store_journal_effect flights[STORE_BATCHES_INFLIGHT + 1 + STORE_WRITEBACKS_MAX];
static uint32_t flight_count;
static uint32_t last_write;
static struct qr_prng prng;
static qr_ns now_ns;

static uint32_t draw(uint64_t below)
{
	return (uint32_t)qr_prng_below(&prng, below);
}

static void fill(uint8_t *bytes, uint32_t write)
{
	memset(bytes, 0, QR_BLOCK_BYTES);
	memset(bytes, (uint8_t)write | 1, write % 5 == 0 ? QR_BLOCK_BYTES : write * 37 % 700);
	memcpy(bytes, &write, sizeof(write));
}

static uint32_t identify(const uint8_t *bytes)
{
	uint8_t expected[QR_BLOCK_BYTES];
	uint32_t write;

	memcpy(&write, bytes, sizeof(write));
	fill(expected, write);
	assert_true(memcmp(bytes, expected, sizeof(expected)) == 0);
	return write;
}

static uint32_t block_of(const struct store_op *op)
{
	return (uint32_t)(op->offset_bytes / QR_BLOCK_BYTES) +
	       (op->kind == STORE_OP_WRITE_SLOT ? LOG_BLOCKS : 0);
}

/* ---- writing ---- */

static void complete(struct group *group, bool is_direct)
{
	uint32_t block = block_of(&group->op);

	group->completed[block] = identify(group->bytes);
	if (is_direct)
		group->stored[block] = group->direct[block] = group->completed[block];
	if (group->op.is_vote)
		group->vote = group->completed[block];
	group->is_busy = false;
}

static void begin_write(qr_group number)
{
	struct group *group = &groups[number];
	bool is_slot = draw(6) == 0;

	if (group->is_busy)
		return;
	if (!is_slot && draw(30) != 0) /* otherwise the same block again, after a VOID record */
		group->tail = (group->tail + 1) % LOG_BLOCKS;
	group->op = (struct store_op){.kind = is_slot ? STORE_OP_WRITE_SLOT : STORE_OP_WRITE,
				      .group = number,
				      .data = group->bytes,
				      .size_bytes = QR_BLOCK_BYTES,
				      .is_vote = is_slot && draw(2) == 0};
	group->op.is_routine = is_slot && !group->op.is_vote && draw(2) == 0;
	group->op.offset_bytes =
		(uint64_t)(is_slot ? draw(STORE_SLOTS) : group->tail) * QR_BLOCK_BYTES;
	fill(group->bytes, ++last_write);
	group->is_busy = true;
	if (!store_journal_take(journal, number, number, &group->op, now_ns))
		complete(group, true);
}

static void land(uint32_t flight)
{
	const struct store_journal_effect effect = flights[flight];
	const struct store_op *op = &effect.op;

	flights[flight] = flights[--flight_count];
	if (effect.kind == STORE_JOURNAL_WRITE) {
		memcpy(file + op->offset_bytes, op->data, op->size_bytes);
		store_journal_written(journal, effect.number, op->size_bytes);
		return;
	}
	for (size_t b = 0; b < op->blocks; b++) {
		groups[op->group].stored[block_of(op) + b] =
			identify(op->data + b * QR_BLOCK_BYTES);
	}
	store_journal_written_back(journal, effect.op.tag, QR_OK, now_ns);
}

static void step(void)
{
	struct store_journal_effect effect;

	now_ns += draw(4000000);
	if (draw(200) == 0)
		store_journal_flush(journal);
	if (draw(20) == 0)
		journal->parameters.writers_min = draw(5) == 0 ? 100 : 1;
	for (uint32_t n = draw(4); n > 0; n--)
		begin_write(draw(GROUPS - 1));
	if (flight_count != 0)
		land(draw(flight_count));
	while (store_journal_poll(journal, now_ns, &effect)) {
		if (effect.kind == STORE_JOURNAL_ISSUE || effect.kind == STORE_JOURNAL_COMPLETE) {
			complete(&groups[effect.number], effect.kind == STORE_JOURNAL_ISSUE);
		} else {
			flights[flight_count++] = effect;
		}
	}
}

static void run(uint64_t seed)
{
	static _Alignas(QR_BLOCK_BYTES) uint8_t memory[4 * FILE_BYTES];
	const struct store_journal_parameters parameters = {RING_BLOCKS, 1,	   seed, GROUPS,
							    GROUPS,	 50000000, false};
	struct qr_arena arena;

	qr_prng_init(&prng, seed);
	qr_arena_init(&arena, memory, sizeof(memory));
	journal = store_journal_create(&arena, &parameters);
	for (qr_group group = 0; group < GROUPS; group++)
		memset(&groups[group], 0, offsetof(struct group, items));
	now_ns = flight_count = last_write = 0;
	store_sectors_blank(file, FILE_BLOCKS);
	for (uint32_t m = 0; m < STORE_JOURNAL_MARKS; m++) {
		store_sectors_mark(file + store_journal_mark_offset(RING_BLOCKS, m),
				   (struct store_stamp){seed, 0});
	}
	for (uint32_t n = 50 + draw(seed % 4 == 0 ? 2000 : 200); n > 0; n--)
		step();
}

/** Any sectors of the writes in flight arrive. @param garbles  one of each write's is garbage. */
static void cut_power(bool garbles)
{
	for (uint32_t f = 0; f < flight_count; f++) {
		const struct store_op *op = &flights[f].op;
		uint32_t thirds = draw(4);

		if (flights[f].kind != STORE_JOURNAL_WRITE)
			continue;
		for (size_t at = 0; at < op->size_bytes; at += STORE_SECTOR_BYTES) {
			if (draw(3) < thirds) {
				memcpy(file + op->offset_bytes + at, op->data + at,
				       STORE_SECTOR_BYTES);
			}
		}
		file[op->offset_bytes + draw(op->size_bytes)] ^= garbles;
	}
}

/* ---- replaying ---- */

static void add(void *context, const struct store_replay_item *item)
{
	struct group *group = &groups[item->record.group];

	(void)context;
	assert_true(group->item_count < ITEMS_MAX);
	group->items[group->item_count++] = *item;
}

static void check(const struct group *group, enum store_loss loss)
{
	for (uint32_t b = 0; b < BLOCKS; b++) {
		assert_true(group->stored[b] >= group->direct[b]);
		assert_true(group->stored[b] >= group->completed[b] || loss != STORE_LOSS_NONE);
	}
	assert_true(group->stored[LOG_BLOCKS] >= group->vote ||
		    group->stored[LOG_BLOCKS + 1] >= group->vote || loss == STORE_LOSS_VOTES);
}

/** Replay and check. @return the groups whose loss is at least `counted`, one bit each. */
static uint32_t replay(enum store_loss counted)
{
	static uint8_t batches[FILE_BYTES];
	struct store_scan scan = {.file = file,
				  .batches = batches,
				  .blocks = RING_BLOCKS,
				  .secret = journal->parameters.secret,
				  .add = add};
	uint8_t bytes[QR_BLOCK_BYTES];
	uint32_t losers = 0;

	store_replay_scan(&scan);
	for (struct group *group = groups; group < groups + GROUPS; group++) {
		enum store_loss loss = store_replay_select(&scan, group->items, &group->item_count);

		for (size_t i = 0; i < group->item_count; i++) {
			const struct store_record *record = &group->items[i].record;

			store_record_expand(record, bytes);
			group->stored[record->block +
				      (record->kind == STORE_RECORD_SLOT ? LOG_BLOCKS : 0)] =
				identify(bytes);
		}
		check(group, loss);
		losers |= (uint32_t)(loss >= counted) << (group - groups);
	}
	return losers;
}

/** One of the last durable blocks. */
static uint8_t *recent_block(uint32_t within)
{
	return file + (journal->durable.end - 1 - draw(within)) % RING_BLOCKS * QR_BLOCK_BYTES;
}

/* ---- tests ---- */

static void a_power_cut_is_never_taken_for_damage(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		run(seed);
		cut_power(seed % 2 == 0);
		assert_int_equal(replay(STORE_LOSS_ENTRIES), 0);
	}
}

static void a_flipped_bit_loses_nothing(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		uint8_t *block;

		run(seed);
		cut_power(false);
		block = recent_block(4);
		block[draw(QR_BLOCK_BYTES)] ^= 1;
		assert_int_equal(replay(STORE_LOSS_ENTRIES), 0);
	}
}

static void an_unreadable_block_loses_no_vote(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		run(seed);
		cut_power(false);
		memset(recent_block(3), 0, QR_BLOCK_BYTES);
		assert_int_equal(replay(STORE_LOSS_VOTES), 0);
	}
}

/** The groups with bytes of a segment in the first `sectors` of a batch, one bit each. */
static uint32_t groups_within(size_t batch_at, size_t sectors)
{
	const uint8_t *bytes = journal->memory + batch_at;
	struct store_record record;
	struct store_batch batch;
	struct qr_reader reader;
	uint32_t found = 0;

	assert_true(
		store_batch_decode_header((struct qr_span){bytes, STORE_BATCH_BYTES_MAX}, &batch));
	for (reader = store_batch_records(bytes, &batch);
	     store_record_next(&reader, &record) == QR_OK;) {
		if (record.kind == STORE_RECORD_SEGMENT &&
		    record.bytes.data < bytes + sectors * STORE_SECTOR_PAYLOAD_BYTES)
			found |= 1u << record.group;
	}
	return found;
}

static void only_the_groups_in_damaged_sectors_lose_records(void **state)
{
	uint32_t losses = 0;

	(void)state;
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		size_t sectors = 2 + seed % 7;
		uint64_t position;
		uint32_t losers;
		size_t at;

		run(seed);
		position = journal->head;
		at = position % RING_BLOCKS * QR_BLOCK_BYTES;
		for (unsigned n = 0; journal->proven.end <= position; n++) {
			assert_true(n < 10000);
			step();
		}
		cut_power(false);
		memset(file + at, 0, sectors * STORE_SECTOR_BYTES);
		losers = replay(STORE_LOSS_ENTRIES);
		assert_int_equal(losers & ~groups_within(at, sectors), 0);
		losses += losers != 0;
	}
	assert_true(losses > SEEDS / 4);
}

static void any_loss_is_reported(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 4ull * SEEDS; seed++) {
		run(seed);
		cut_power(seed % 2 == 0);
		for (uint32_t n = 1 + draw(4); n > 0; n--) {
			uint8_t *from = recent_block(1 + draw(30));

			from += draw(STORE_BLOCK_SECTORS) * STORE_SECTOR_BYTES;
			memset(from, 0, (1 + draw(seed % 3 == 0 ? 200 : 20)) * STORE_SECTOR_BYTES);
		}
		if (seed % 5 == 0) {
			memset(file + store_journal_mark_offset(RING_BLOCKS, 0), 0,
			       (size_t)STORE_JOURNAL_MARKS * QR_BLOCK_BYTES);
		}
		(void)replay(STORE_LOSS_ENTRIES);
	}
}

static void a_note_spares_the_only_current_slot(void **state)
{
	(void)state;
	for (size_t current = 0; current < STORE_SLOTS; current++) {
		struct store_slot slot = {.serial = 4, .node = 1, .geometry = {16, 16}};
		uint8_t slots[STORE_SLOTS * STORE_SLOT_BYTES] = {0};

		(void)store_replay_note_loss(slots, STORE_LOSS_VOTES);
		assert_int_equal(store_slot_choose(slots, &slot), QR_CORRUPT);
		store_slot_encode(slots + current * STORE_SLOT_BYTES, &slot);
		assert_int_not_equal(store_replay_note_loss(slots, STORE_LOSS_VOTES), current);
		assert_int_equal(store_slot_choose(slots, &slot), QR_OK);
		assert_true(slot.state.amnesia && slot.serial == 5);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_power_cut_is_never_taken_for_damage),
		cmocka_unit_test(a_flipped_bit_loses_nothing),
		cmocka_unit_test(an_unreadable_block_loses_no_vote),
		cmocka_unit_test(only_the_groups_in_damaged_sectors_lose_records),
		cmocka_unit_test(any_loss_is_reported),
		cmocka_unit_test(a_note_spares_the_only_current_slot),
	};

	return cmocka_run_group_tests_name("storage/journal/replay", tests, NULL, NULL);
}

/* What the journal writes for lone records, on a disk that completes every write at once. */
#include "storage/journal/journal.h"

#include "consensus/base/prng.h"
#include "storage/format/journal.h"
#include "tests/unit/unit.h"

#include <stdlib.h>

#define GROUPS 240u
#define MS 1000000u
#define ROUTINE_NS 60000000u /* as with the default timers */
#define SLOT_REQUEST(group) (GROUPS + (group))

static struct store_journal *journal;
static struct store_op ops[2 * GROUPS];
static uint8_t block[QR_BLOCK_BYTES] = {[300] = 1};
static uint64_t written_bytes;
static qr_ns now_ns;

static void write_slot(qr_group group, uint64_t slot)
{
	struct store_op *op = &ops[SLOT_REQUEST(group)];

	*op = ops[group];
	op->kind = STORE_OP_WRITE_SLOT;
	op->offset_bytes = slot * QR_BLOCK_BYTES;
	op->is_routine = true;
	op->asked_ns = now_ns;
	assert_true(store_journal_take(journal, SLOT_REQUEST(group), group, op, now_ns));
}

/** Returns true if the journal takes the write. */
static bool write_entry(qr_group group, uint8_t *data)
{
	ops[group] = (struct store_op){.kind = STORE_OP_WRITE,
				       .group = group,
				       .offset_bytes = ops[group].offset_bytes + QR_BLOCK_BYTES,
				       .data = data,
				       .size_bytes = QR_BLOCK_BYTES,
				       .asked_ns = now_ns};
	return store_journal_take(journal, group, group, &ops[group], now_ns);
}

static void run_disk(void)
{
	struct store_journal_effect effect;

	while (store_journal_poll(journal, now_ns, &effect)) {
		const struct store_op *op = &ops[effect.number];

		written_bytes += effect.op.size_bytes;
		if (effect.kind == STORE_JOURNAL_WRITE) {
			store_journal_written(journal, effect.number, effect.op.size_bytes);
		} else if (effect.kind == STORE_JOURNAL_WRITE_BACK) {
			store_journal_written_back(journal, effect.op.tag, QR_OK, now_ns);
		} else {
			assert_in_range(now_ns - op->asked_ns, 0, op->is_routine ? ROUTINE_NS : 0);
			if (op->is_routine && op->offset_bytes == 0)
				write_slot(op->group, 1);
		}
	}
}

/** The caller frees the result. */
static void *create_journal(uint32_t writers_min)
{
	const struct store_journal_parameters parameters = {
		STORE_JOURNAL_BLOCKS_MAX, writers_min, 1, 2 * GROUPS, GROUPS, ROUTINE_NS, false};
	struct qr_arena arena = {0};

	(void)store_journal_create(&arena, &parameters);
	qr_arena_init(&arena, aligned_alloc(QR_BLOCK_BYTES, arena.used_bytes), arena.used_bytes);
	journal = store_journal_create(&arena, &parameters);
	return arena.base;
}

/** Like the engine, each group notes its new entries in both slots, at most once a second. */
static uint64_t bytes_per_record(uint32_t rate)
{
	void *memory = create_journal(1);
	struct qr_prng prng;
	uint64_t count = 0;
	uint64_t unused;

	qr_prng_init(&prng, rate);
	written_bytes = 0;
	for (uint32_t ms = 0; ms < 1205000; ms++, now_ns += MS) {
		qr_group group = ms % 1000 / 4;

		if (ms < 1200000 && qr_prng_below(&prng, 1000) < rate) {
			assert_true(write_entry((qr_group)qr_prng_below(&prng, GROUPS), block));
			count++;
		}
		if (ms % 4 == 0 && group < GROUPS &&
		    ops[group].asked_ns > ops[SLOT_REQUEST(group)].asked_ns)
			write_slot(group, 0);
		run_disk();
	}
	assert_false(store_journal_dirty_range(journal, &unused, &unused));
	free(memory);
	return written_bytes / qr_later(count, 1);
}

static void a_lone_record_costs_little_more_than_two_blocks(void **state)
{
	(void)state;
	assert_in_range(bytes_per_record(50), 2 * QR_BLOCK_BYTES, 9000);
	assert_in_range(bytes_per_record(300), 2 * QR_BLOCK_BYTES, 9000);
}

/** The writes of group 0 that the journal takes in one second. Group 1 writes only once. */
static uint32_t count_journaled(uint32_t rate, uint8_t *data)
{
	uint32_t count = 0;

	assert_false(write_entry(1, block));
	for (uint32_t w = 0; w < rate; w++, now_ns += 1000 * MS / rate) {
		count += write_entry(0, data);
		run_disk();
	}
	return count;
}

static void one_group_uses_the_journal_while_it_often_writes_padding(void **state)
{
	static uint8_t dense[QR_BLOCK_BYTES] = {[QR_BLOCK_BYTES / 2] = 1};
	void *memory = create_journal(8);

	(void)state;
	now_ns = 0;
	assert_int_equal(count_journaled(200, block), 0);
	assert_int_equal(count_journaled(2000, dense), 0);
	assert_in_range(count_journaled(2000, block), 1700, 1800);
	assert_int_equal(count_journaled(2000, block), 2000);
	assert_int_equal(count_journaled(200, block), 200);
	assert_int_equal(count_journaled(200, block), 0);
	free(memory);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_lone_record_costs_little_more_than_two_blocks),
		cmocka_unit_test(one_group_uses_the_journal_while_it_often_writes_padding),
	};

	return cmocka_run_group_tests_name("storage/journal/cost", tests, NULL, NULL);
}

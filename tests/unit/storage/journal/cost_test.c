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

static void write_entry(qr_group group)
{
	ops[group] = (struct store_op){.kind = STORE_OP_WRITE,
				       .group = group,
				       .offset_bytes = ops[group].offset_bytes + QR_BLOCK_BYTES,
				       .data = block,
				       .size_bytes = QR_BLOCK_BYTES,
				       .asked_ns = now_ns};
	assert_true(store_journal_take(journal, group, group, &ops[group], now_ns));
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

/** Like the engine, each group notes its new entries in both slots, at most once a second. */
static uint64_t bytes_per_record(uint32_t rate)
{
	const struct store_journal_parameters parameters = {
		STORE_JOURNAL_BLOCKS_MAX, 1, 1, 2 * GROUPS, GROUPS, ROUTINE_NS};
	struct qr_arena arena = {0};
	struct qr_prng prng;
	uint64_t count = 0;
	uint64_t unused;

	(void)store_journal_create(&arena, &parameters);
	qr_arena_init(&arena, aligned_alloc(QR_BLOCK_BYTES, arena.used_bytes), arena.used_bytes);
	journal = store_journal_create(&arena, &parameters);
	qr_prng_init(&prng, rate);
	written_bytes = 0;
	for (uint32_t ms = 0; ms < 1205000; ms++, now_ns += MS) {
		qr_group group = ms % 1000 / 4;

		if (ms < 1200000 && qr_prng_below(&prng, 1000) < rate) {
			write_entry((qr_group)qr_prng_below(&prng, GROUPS));
			count++;
		}
		if (ms % 4 == 0 && group < GROUPS &&
		    ops[group].asked_ns > ops[SLOT_REQUEST(group)].asked_ns)
			write_slot(group, 0);
		run_disk();
	}
	assert_false(store_journal_dirty_range(journal, &unused, &unused));
	free(arena.base);
	return written_bytes / qr_later(count, 1);
}

static void a_lone_record_costs_little_more_than_two_blocks(void **state)
{
	(void)state;
	assert_in_range(bytes_per_record(50), 2 * QR_BLOCK_BYTES, 9000);
	assert_in_range(bytes_per_record(300), 2 * QR_BLOCK_BYTES, 9000);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_lone_record_costs_little_more_than_two_blocks),
	};

	return cmocka_run_group_tests_name("storage/journal/cost", tests, NULL, NULL);
}

/* Which entries of a cut tail recovery reports as possibly acknowledged. */
#include "tests/unit/storage/rig.h"

#include "tests/unit/unit.h"

#include <string.h>

#define SEEDS (400 / SEED_STEP)
#define ENTRIES 4

static struct rig rig;

static uint32_t below(uint64_t bound)
{
	return (uint32_t)qr_prng_below(&rig.prng, bound);
}

static void zero_payload(uint8_t *entry, uint32_t payload_bytes)
{
	memset(entry + STORE_ENTRY_HEADER_BYTES, 0, payload_bytes);
}

static void begin(uint64_t seed)
{
	const struct store_log_parameters parameters = rig_parameters();

	rig_init(&rig, &parameters, seed);
	assert_int_equal(rig_open(&rig), QR_NOT_FOUND);
	rig_drain(&rig);
}

static qr_index reopen(void)
{
	assert_int_equal(rig_open(&rig), QR_NOT_FOUND);
	return store_log_slot(rig.log)->state.doubt.index;
}

/** Append durable entries, and flip a bit in one of them. Returns that entry's index. */
static qr_index append_and_flip(void)
{
	qr_index victim = 1 + below(ENTRIES);

	for (qr_index index = 1; index <= ENTRIES; index++) {
		uint32_t payload_bytes = 8 + below(16000);
		uint32_t blocks = qr_blocks_for(STORE_ENTRY_HEADER_BYTES + payload_bytes);
		uint32_t at =
			below(below(3) == 0 ? STORE_ENTRY_HEADER_BYTES : blocks * QR_BLOCK_BYTES);

		assert_int_equal(rig_append(&rig, payload_bytes), QR_OK);
		rig_drain(&rig);
		if (index == victim) {
			disk_block(&rig.disk, store_log_tail(rig.log) - blocks)[at] ^=
				(uint8_t)(1u << below(8));
		}
	}
	return victim;
}

static void any_flipped_bit_puts_all_durable_entries_in_doubt(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		qr_index victim;

		begin(seed);
		rig.craft = seed % 2 == 0 ? zero_payload : NULL;
		victim = append_and_flip();
		/* The second start finds only the slots' record. */
		for (unsigned start = 0; start < 2; start++) {
			assert_in_range(reopen(), ENTRIES,
					victim == ENTRIES ? ENTRIES + 3 : ENTRIES);
			assert_int_equal(store_log_last(rig.log), victim - 1);
			assert_int_equal(store_log_tail_verdict(rig.log),
					 start == 0 ? STORE_TAIL_DAMAGED : STORE_TAIL_TORN);
		}
		rig_fini(&rig);
	}
}

static void a_power_cut_over_zeros_leaves_no_doubt(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		begin(seed);
		for (unsigned i = 0; i < ENTRIES; i++) {
			assert_int_equal(rig_append(&rig, 8 * (1 + below(2000))), QR_OK);
			rig_settle(&rig);
		}
		rig_finish(&rig, below(rig.disk.pending_count));
		assert_int_equal(reopen(), 0);
		rig_fini(&rig);
	}
}

static void the_doubt_is_durable_before_the_tail_is_zeroed(void **state)
{
	struct store_recovered_entry entry;
	struct qr_arena arena;

	(void)state;
	begin(1);
	(void)append_and_flip();
	qr_arena_init(&arena, rig.memory, rig.memory_bytes);
	rig.log = store_log_create(&arena, &rig.parameters);
	store_recover_begin(rig.log, disk_extent(&rig.disk), NULL);
	for (unsigned step = 0; rig_writes(&rig) == 0; step++) {
		assert_true(step < 1000);
		if (rig.disk.pending_count > 0)
			rig_finish(&rig, 0);
		(void)!store_recover_next(rig.log, &entry);
		(void)rig_poll(&rig);
	}
	for (size_t number = 0; number < STORE_SLOTS; number++) {
		struct store_slot slot;

		assert_int_equal(
			store_slot_decode(rig.disk.slots + number * STORE_SLOT_BYTES, &slot),
			QR_OK);
		assert_true(slot.state.doubt.index >= ENTRIES);
	}
	rig_drain(&rig);
	rig_fini(&rig);
}

/** Recover with the window as it is, from files that are synced and are holes from `until` on. */
static uint32_t count_recovery_ops(qr_block until)
{
	struct store_extent found = disk_extent(&rig.disk);
	struct store_recovered_entry entry;
	enum qr_error error;
	uint32_t ops = 0;

	found.is_synced = true;
	found.until = until;
	(void)store_log_restart(rig.log);
	store_recover_begin(rig.log, found, NULL);
	while ((error = store_recover_next(rig.log, &entry)) != QR_NOT_FOUND) {
		assert_true(error == QR_OK || error == QR_AGAIN);
		for (ops += rig_poll(&rig); rig.disk.pending_count != 0; rig_finish(&rig, 0))
			assert_true(rig.disk.pending[0].op.blocks <= 3);
	}
	return ops;
}

static void a_synced_log_is_only_read(void **state)
{
	(void)state;
	begin(1);
	assert_int_equal(rig_append(&rig, 10000), QR_OK);
	rig_drain(&rig);
	assert_int_equal(count_recovery_ops(3), 2);
	assert_int_equal(store_log_last(rig.log), 1);
	rig.disk.slots[STORE_SLOT_BYTES + 40] ^= 1;
	(void)count_recovery_ops(3);
	assert_memory_equal(rig.disk.slots, rig.disk.slots + STORE_SLOT_BYTES, STORE_SLOT_BYTES);
	rig_fini(&rig);
}

static void old_memory_does_not_complete_an_entry_that_ends_in_a_hole(void **state)
{
	(void)state;
	begin(1);
	assert_int_equal(rig_append(&rig, 10000), QR_OK);
	rig_drain(&rig);
	memset(disk_block(&rig.disk, 2), 0, QR_BLOCK_BYTES);
	(void)count_recovery_ops(2);
	assert_int_equal(store_log_last(rig.log), 0);
	assert_int_equal(store_log_slot(rig.log)->state.doubt.index, 0);
	rig_fini(&rig);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_synced_log_is_only_read),
		cmocka_unit_test(old_memory_does_not_complete_an_entry_that_ends_in_a_hole),
		cmocka_unit_test(any_flipped_bit_puts_all_durable_entries_in_doubt),
		cmocka_unit_test(a_power_cut_over_zeros_leaves_no_doubt),
		cmocka_unit_test(the_doubt_is_durable_before_the_tail_is_zeroed),
	};

	return cmocka_run_group_tests_name("storage/engine/tail", tests, NULL, NULL);
}

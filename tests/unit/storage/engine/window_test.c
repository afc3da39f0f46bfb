/* A window that a log has for a while: what it costs to lose it, and when it cannot be lost. */
#include "storage/engine/log.h"

#include "tests/unit/storage/rig.h"
#include "tests/unit/unit.h"

#include <stdlib.h>

static struct rig rig;

static void begin(uint32_t small_blocks)
{
	struct store_log_parameters parameters = rig_parameters();

	parameters.borrows = true;
	parameters.small_blocks = small_blocks;
	rig_init(&rig, &parameters, 1);
	assert_int_equal(rig_open(&rig), QR_NOT_FOUND);
	rig_drain(&rig);
}

static int set_up(void **state)
{
	(void)state;
	begin(0);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	rig_fini(&rig);
	return 0;
}

/** Another log had it meanwhile. */
static void lend_again(void)
{
	memset(rig.window, 0x5a, (size_t)rig.parameters.window_blocks * QR_BLOCK_BYTES);
	store_window_lend(rig.log, rig.window);
}

static bool is_in_window(qr_index index)
{
	struct store_location location;
	struct qr_span bytes;

	return store_window_entry(rig.log, index, &location, &bytes) == QR_OK;
}

static void without_one_the_log_keeps_what_it_has_and_takes_nothing(void **state)
{
	const uint8_t byte = 1;

	(void)state;
	for (unsigned i = 0; i < 5; i++)
		assert_int_equal(rig_append(&rig, 3000), QR_OK);
	rig_expect_durable(&rig, 5);
	assert_ptr_equal(store_window_take(rig.log), rig.window);
	assert_false(is_in_window(5));
	assert_int_equal(store_log_last(rig.log), 5);
	assert_int_equal(store_log_time(rig.log, 5), 1);
	assert_int_equal(rig_append(&rig, 100), QR_BUSY);
	assert_int_equal(
		store_place(rig.log, store_log_tail(rig.log), 0, (struct qr_span){&byte, 1}),
		QR_BUSY);

	lend_again();
	assert_false(is_in_window(5));
	assert_int_equal(rig_append(&rig, 3000), QR_OK);
	assert_true(is_in_window(6));
	assert_false(is_in_window(5));
	rig_expect_durable(&rig, 6);
	rig_crash_and_open(&rig);
	assert_int_equal(rig.recovered_last, 6);
}

static void it_stays_until_all_is_durable(void **state)
{
	(void)state;
	assert_true(store_window_is_idle(rig.log));
	assert_int_equal(store_entry_open(rig.log, 1, QR_ENTRY_DATA, 100), QR_OK);
	assert_false(store_window_is_idle(rig.log));
	store_entry_drop(rig.log);
	assert_true(store_window_is_idle(rig.log));

	assert_int_equal(rig_lay(&rig, 100), QR_OK);
	assert_false(store_window_is_idle(rig.log)); /* not written yet */
	store_write(rig.log, 1, 1, rig.generation);
	rig_settle(&rig);
	assert_int_equal(rig_writes(&rig), 1);
	assert_false(store_window_is_idle(rig.log)); /* in flight */
	rig_truncate(&rig, 0);
	assert_false(store_window_is_idle(rig.log)); /* the device still reads what was cut off */
	rig_drain(&rig);
	assert_true(store_window_is_idle(rig.log));
}

/* An uncommitted suffix is cut off that only the disk has. */
static void entries_that_it_never_had_can_be_cut(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 9; i++)
		assert_int_equal(rig_append(&rig, 3000), QR_OK);
	rig_expect_durable(&rig, 9);
	(void)store_window_take(rig.log);
	rig_truncate(&rig, 4);
	lend_again();
	assert_false(is_in_window(4));
	rig_drain(&rig);
	assert_int_equal(rig_append(&rig, 3000), QR_OK);
	assert_true(is_in_window(5));
	assert_false(is_in_window(4));
	rig_expect_durable(&rig, 5);
	rig_crash_and_open(&rig);
	assert_int_equal(rig.recovered_last, 5);
	assert_int_equal(rig.recovered_term, 2);
}

static void step(struct qr_prng *prng)
{
	if (rig.log != NULL && qr_prng_below(prng, 4) == 0 && store_window_is_idle(rig.log)) {
		(void)store_window_take(rig.log);
		lend_again();
	}
	(void)rig_append(&rig, (uint32_t)qr_prng_below(prng, 9000));
	store_release(rig.log, store_log_durable(rig.log).index);
	if (qr_prng_below(prng, 8) == 0 && store_log_durable(rig.log).index > 2)
		store_log_retry(rig.log);
	for (uint64_t n = qr_prng_below(prng, 4); n > 0; n--) {
		(void)rig_poll(&rig);
		if (rig.disk.pending_count > 0)
			rig_finish(&rig, (uint32_t)qr_prng_below(prng, rig.disk.pending_count));
	}
}

/* Whoever loses it whenever that is allowed has the same log as who keeps it. */
static void nothing_is_lost_with_it(void **state)
{
	struct qr_prng prng;

	(void)state;
	for (uint64_t seed = 1; seed <= 40; seed++) {
		qr_index durable;

		qr_prng_init(&prng, seed);
		for (unsigned n = 0; n < 100; n++)
			step(&prng);
		durable = store_log_durable(rig.log).index;
		rig_crash_and_open(&rig);
		assert_int_equal(rig.recovered, QR_NOT_FOUND);
		assert_true(rig.recovered_last >= durable);
		for (qr_index i = rig.recovered_base.index + 1; i <= rig.recovered_last; i++)
			assert_true(rig_was_laid(&rig, i, rig.recovered_digests[i]));
	}
}

static void a_small_window_takes_entries_until_it_is_full_of_unwritten_ones(void **state)
{
	(void)state;
	begin(5);
	(void)store_window_take(rig.log);
	assert_int_equal(rig_append(&rig, 5 * QR_BLOCK_BYTES), QR_BUSY);
	assert_int_equal(rig_append(&rig, 5000), QR_OK);
	assert_int_equal(rig_append(&rig, 5000), QR_OK);
	assert_int_equal(rig_append(&rig, 5000), QR_BUSY);
	rig_expect_durable(&rig, 2);
	assert_int_equal(rig_append(&rig, 5000), QR_OK); /* it crosses the end of the ring */
	assert_false(is_in_window(1));
	assert_true(is_in_window(2));
	lend_again();
	assert_true(is_in_window(2));
	rig_expect_durable(&rig, 3);
	rig_crash_and_open(&rig);
	assert_int_equal(rig.recovered_last, 3);
}

static void check_entries_in_memory(void)
{
	struct store_location location;
	struct store_entry entry;
	struct qr_span bytes;

	for (qr_index at = store_log_last(rig.log);
	     store_window_entry(rig.log, at, &location, &bytes) == QR_OK; at--) {
		assert_int_equal(store_entry_decode(bytes.data, &entry), QR_OK);
		assert_int_equal(entry.index, at);
		assert_int_equal(store_entry_check_payload(bytes.data, &entry), QR_OK);
	}
}

/** @return the entry up to which the log may no longer be cut. */
static qr_index step_between_windows(struct qr_prng *prng, qr_index released)
{
	uint64_t choice = qr_prng_below(prng, 16);
	bool is_lent = store_window_room(rig.log) == UINT64_MAX;

	if (is_lent && store_window_is_idle(rig.log)) {
		(void)store_window_take(rig.log);
	} else if (!is_lent && choice == 0) {
		lend_again();
	} else if (choice == 1 && store_log_last(rig.log) > released) {
		rig_truncate(&rig, store_log_last(rig.log) - 1);
	} else if (choice < 6) {
		released = store_log_durable(rig.log).index;
		store_release(rig.log, released);
	}
	(void)rig_append(&rig, (uint32_t)qr_prng_below(prng, 12000));
	for (uint64_t n = qr_prng_below(prng, 4); n > 0; n--) {
		(void)rig_poll(&rig);
		if (rig.disk.pending_count > 0)
			rig_finish(&rig, (uint32_t)qr_prng_below(prng, rig.disk.pending_count));
	}
	return released;
}

/* Rings of every size, with entries that cross their ends, loans at any moment, and cuts. */
static void entries_survive_moves_between_windows(void **state)
{
	struct qr_prng prng;

	(void)state;
	for (uint32_t seed = 1; seed <= 40; seed++) {
		qr_index released = 0;
		qr_index last;

		if (seed != 1)
			rig_fini(&rig);
		begin(3 + seed % 10);
		qr_prng_init(&prng, seed);
		for (unsigned n = 0; n < 150; n++) {
			released = step_between_windows(&prng, released);
			check_entries_in_memory();
		}
		last = store_log_last(rig.log);
		assert_true(last > 20);
		rig_expect_durable(&rig, last);
		rig_crash_and_open(&rig);
		assert_int_equal(rig.recovered_last, last);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(
			without_one_the_log_keeps_what_it_has_and_takes_nothing, set_up, tear_down),
		cmocka_unit_test_setup_teardown(it_stays_until_all_is_durable, set_up, tear_down),
		cmocka_unit_test_setup_teardown(entries_that_it_never_had_can_be_cut, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(nothing_is_lost_with_it, set_up, tear_down),
		cmocka_unit_test_teardown(
			a_small_window_takes_entries_until_it_is_full_of_unwritten_ones, tear_down),
		cmocka_unit_test_teardown(entries_survive_moves_between_windows, tear_down),
	};

	return cmocka_run_group_tests_name("storage/engine/window", tests, NULL, NULL);
}

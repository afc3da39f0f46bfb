#include "tests/unit/storage/rig.h"

#include "storage/engine/internal.h"
#include "tests/unit/unit.h"

#include <string.h>

#define SEGMENT_BLOCKS 512u
#define STRIDE_BLOCKS 64u
#define PIECE_BLOCKS 64u
#define BLOCKS_MAX (DISK_SEGMENTS_MAX * SEGMENT_BLOCKS)

static struct rig rig;

/** What the disk was asked for. */
static struct {
	bool written[BLOCKS_MAX];
	qr_block end;	       /* of the entries */
	uint64_t zero_blocks;  /* in pieces */
	qr_block zero_end;     /* of the latest piece */
	uint64_t first_writes; /* blocks of entries that were no overwrites */
	bool clears;	       /* the device zeroes new space by itself */
	qr_ns overwrite_ns;    /* what a write of entries takes; 0: nothing is timed */
	qr_ns first_write_ns;
	qr_ns zero_block_ns;
} seen;

static int set_up_as(bool lazy)
{
	struct store_log_parameters parameters = rig_parameters();

	parameters.geometry.segment_blocks = SEGMENT_BLOCKS;
	parameters.geometry.stride_blocks = STRIDE_BLOCKS;
	parameters.window_blocks = 8 * STRIDE_BLOCKS;
	parameters.write_max_blocks = STRIDE_BLOCKS;
	parameters.segments_ahead = 2;
	parameters.ready_blocks = 64;
	parameters.lazy = lazy;
	memset(&seen, 0, sizeof(seen));
	rig_init(&rig, &parameters, 1);
	return rig_open(&rig) == QR_NOT_FOUND ? 0 : 1;
}

static int set_up(void **state)
{
	(void)state;
	return set_up_as(false);
}

static int set_up_lazy(void **state)
{
	(void)state;
	return set_up_as(true);
}

static int tear_down(void **state)
{
	(void)state;
	rig_fini(&rig);
	return 0;
}

static bool is_piece(const struct store_op *op)
{
	return op->tag == store_tag(STORE_PART_ZEROS, 0);
}

static bool makes_space(const struct store_op *op)
{
	return op->kind == STORE_OP_PREPARE || op->kind == STORE_OP_FILL;
}

static qr_block block_of(const struct store_op *op)
{
	return op->segment * SEGMENT_BLOCKS + op->offset_bytes / QR_BLOCK_BYTES;
}

static void finish(uint32_t number)
{
	const struct store_op op = rig.disk.pending[number].op;
	struct store_completion completion = disk_finish(&rig.disk, number);
	bool is_entry = (uint8_t)(op.tag >> 32) == STORE_PART_WRITE;
	qr_block end = block_of(&op) + op.blocks;
	qr_ns took_ns = seen.written[block_of(&op)] ? seen.overwrite_ns : seen.first_write_ns;

	if (is_piece(&op))
		took_ns = op.blocks * seen.zero_block_ns;
	completion.asked_ns = 1;
	completion.written = makes_space(&op) && seen.clears;
	if (is_piece(&op)) {
		assert_true(block_of(&op) >= seen.end);
		seen.zero_blocks += op.blocks;
		seen.zero_end = end;
	}
	if (is_entry)
		seen.end = end;
	if (is_entry || is_piece(&op) || op.zeros || completion.written) {
		for (qr_block block = block_of(&op); block < end; block++) {
			seen.first_writes += is_entry && !seen.written[block];
			seen.written[block] = true;
		}
	}
	store_log_complete(rig.log, &completion, completion.asked_ns + took_ns);
}

/** @param pieces  those as well; else the device takes its time for them. */
static void drain(bool pieces)
{
	uint32_t number = 0;

	while (rig_poll(&rig) > 0 || number < rig.disk.pending_count) {
		if (!pieces && is_piece(&rig.disk.pending[number].op)) {
			number++;
		} else {
			finish(number);
		}
	}
	store_release(rig.log, store_log_durable(rig.log).index);
}

/** `count` times `at_once` entries of four blocks. */
static void append(unsigned count, unsigned at_once)
{
	for (unsigned n = 0; n < count; n++) {
		drain(true);
		for (unsigned i = 0; i < at_once; i++)
			assert_int_equal(rig_append(&rig, 3 * QR_BLOCK_BYTES + 1), QR_OK);
	}
	drain(true);
}

/** @return the piece that is in flight then. */
static struct store_op append_until_a_piece(void)
{
	for (unsigned n = 0; n < 100 && rig.disk.pending_count == 0; n++) {
		assert_int_equal(rig_append(&rig, 3 * QR_BLOCK_BYTES + 1), QR_OK);
		drain(false);
	}
	assert_int_equal(rig.disk.pending_count, 1);
	return rig.disk.pending[0].op;
}

static void a_calm_log_has_its_space_written_as_it_is_made(void **state)
{
	(void)state;
	for (unsigned second = 0; second < 100; second++) {
		append(5, 1);
		store_log_retry(rig.log);
	}
	assert_int_equal(seen.zero_blocks, 0);
	assert_int_equal(seen.first_writes, 0);
}

static void a_busy_log_keeps_zeros_a_segment_ahead(void **state)
{
	uint64_t before;

	(void)state;
	append(800, 1);
	assert_int_equal(seen.first_writes, 0);
	assert_in_range(seen.zero_end - seen.end, SEGMENT_BLOCKS,
			SEGMENT_BLOCKS + STRIDE_BLOCKS + PIECE_BLOCKS);
	before = seen.zero_blocks;
	append(160, 1);
	assert_int_equal(seen.zero_blocks - before, 160 * 4);
}

static void a_log_whose_disk_is_behind_writes_no_zeros_until_it_catches_up(void **state)
{
	uint64_t before;

	(void)state;
	append(100, 1);
	append(8, 100);
	before = seen.zero_blocks;
	append(4, 100);
	assert_int_equal(seen.zero_blocks, before);
	assert_true(seen.first_writes >= 1600);
	append(200, 1);
	before = seen.first_writes;
	append(100, 1);
	assert_int_equal(seen.first_writes, before);
}

static void a_slow_log_keeps_zeros_two_pieces_ahead(void **state)
{
	(void)state;
	for (unsigned second = 0; second < 40; second++) {
		append(25, 1);
		store_log_retry(rig.log);
	}
	assert_int_equal(seen.first_writes, 0);
	assert_in_range(seen.zero_end - seen.end, 1, 3 * PIECE_BLOCKS);
}

static void a_log_writes_no_zeros_while_its_core_is_behind(void **state)
{
	(void)state;
	store_log_set_core_backlog(rig.log, 1000);
	append(100, 1);
	assert_int_equal(seen.zero_blocks, 0);
	store_log_set_core_backlog(rig.log, 0);
	append(100, 1);
	assert_int_not_equal(seen.zero_blocks, 0);
}

/** Twenty seconds on a disk with these times. Returns the zeros for 100 blocks of entries. */
static uint64_t zeros_percent(qr_ns overwrite_us, qr_ns first_write_us, qr_ns zero_block_us)
{
	seen.overwrite_ns = overwrite_us * 1000;
	seen.first_write_ns = first_write_us * 1000;
	seen.zero_block_ns = zero_block_us * 1000;
	for (unsigned second = 0; second < 20; second++) {
		append(200, 1);
		store_log_retry(rig.log);
	}
	return seen.zero_blocks * 100 / seen.end;
}

static void cheap_zeros_are_written(void **state)
{
	(void)state;
	assert_in_range(zeros_percent(200, 400, 5), 95, 105);
	assert_int_equal(seen.first_writes, 0);
}

static void zeros_that_cost_more_than_they_save_are_only_tried(void **state)
{
	(void)state;
	assert_in_range(zeros_percent(200, 400, 100), 1, 5);
}

/* As with a file system's journal on a slow disk. */
static void costly_zeros_are_written_if_first_writes_cost_far_more(void **state)
{
	(void)state;
	assert_in_range(zeros_percent(200, 20000, 100), 90, 105);
}

static void an_entry_waits_for_zeros_in_flight_at_its_place(void **state)
{
	struct store_op piece;

	(void)state;
	append(20, 1);
	piece = append_until_a_piece();
	while (store_log_tail(rig.log) < block_of(&piece) + 2ull * PIECE_BLOCKS) {
		assert_int_equal(rig_append(&rig, 3 * QR_BLOCK_BYTES + 1), QR_OK);
		drain(false);
	}
	assert_in_range(seen.end, block_of(&piece) - 3, block_of(&piece));
	drain(true);
	assert_int_equal(store_log_durable(rig.log).index, store_log_last(rig.log));
	assert_int_equal(seen.end, store_log_tail(rig.log));
}

static void nothing_is_given_back_under_zeros_in_flight(void **state)
{
	uint64_t count;

	(void)state;
	append(400, 1);
	(void)append_until_a_piece();
	count = rig.disk.extent.count;
	for (unsigned second = 0; second < 100; second++) {
		store_log_retry(rig.log);
		drain(false);
	}
	assert_int_equal(rig.disk.extent.count, count);
	drain(true);
	assert_true(rig.disk.extent.count < count);
}

static void zeros_that_fail_poison_unless_space_is_all_that_they_lack(void **state)
{
	(void)state;
	append(20, 1);
	(void)append_until_a_piece();
	rig.disk.fail_next_write = QR_NO_SPACE;
	finish(0);
	assert_int_equal(store_log_condition(rig.log), QR_OK);
	(void)append_until_a_piece();
	rig.disk.fail_next_write = QR_IO;
	finish(0);
	assert_int_equal(store_log_condition(rig.log), QR_POISONED);
}

static void space_that_the_device_has_zeroed_gets_no_zeros(void **state)
{
	(void)state;
	seen.clears = true;
	append(400, 1);
	assert_int_equal(seen.zero_blocks, 0);
}

static void a_log_that_promises_nothing_gets_no_zeros(void **state)
{
	(void)state;
	append(400, 1);
	assert_int_equal(seen.zero_blocks, 0);
	assert_int_equal(seen.first_writes, 400 * 4);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_calm_log_has_its_space_written_as_it_is_made),
		TEST(a_busy_log_keeps_zeros_a_segment_ahead),
		TEST(a_log_whose_disk_is_behind_writes_no_zeros_until_it_catches_up),
		TEST(a_slow_log_keeps_zeros_two_pieces_ahead),
		TEST(a_log_writes_no_zeros_while_its_core_is_behind),
		TEST(cheap_zeros_are_written),
		TEST(zeros_that_cost_more_than_they_save_are_only_tried),
		TEST(costly_zeros_are_written_if_first_writes_cost_far_more),
		TEST(an_entry_waits_for_zeros_in_flight_at_its_place),
		TEST(nothing_is_given_back_under_zeros_in_flight),
		TEST(zeros_that_fail_poison_unless_space_is_all_that_they_lack),
		TEST(space_that_the_device_has_zeroed_gets_no_zeros),
		cmocka_unit_test_setup_teardown(a_log_that_promises_nothing_gets_no_zeros,
						set_up_lazy, tear_down),
	};

	return cmocka_run_group_tests_name("storage/engine/zeros", tests, NULL, NULL);
}

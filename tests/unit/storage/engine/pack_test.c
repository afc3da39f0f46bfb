/* Which spans the packer chooses, and what it waits for. sim/packing runs it with frames. */
#include "tests/unit/storage/rig.h"

#include "storage/engine/internal.h"
#include "tests/unit/unit.h"

#define SEGMENT ((qr_block)32)

static struct rig rig;
static struct store_packer packer;
static struct store_reader *reader;

static int set_up(void **state)
{
	static _Alignas(QR_BLOCK_BYTES) uint8_t memory[20 * QR_BLOCK_BYTES];
	struct store_log_parameters parameters = rig_parameters();
	struct qr_arena arena;

	(void)state;
	parameters.snapshot_blocks = SEGMENT;
	rig_init(&rig, &parameters, 1);
	rig.format = STORE_FORMAT_PACKED;
	assert_int_equal(rig_open(&rig), QR_NOT_FOUND);
	rig_drain(&rig);
	qr_arena_init(&arena, memory, sizeof(memory));
	store_packer_init(&packer, &arena, parameters.geometry.stride_blocks);
	reader = store_reader_create(&arena, parameters.geometry.stride_blocks);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	rig_fini(&rig);
	return 0;
}

static void append_until(qr_block end, uint32_t payload_bytes)
{
	while (store_log_tail(rig.log) < end) {
		qr_index before = store_log_last(rig.log);

		assert_int_equal(rig_append(&rig, payload_bytes), QR_OK);
		rig_drain(&rig);
		store_release(rig.log, before + 1);
		if (store_snapshot_is_due(rig.log, before))
			rig_snapshot(&rig, before, "state", 5);
	}
	store_log_retry(rig.log);
	rig_drain(&rig);
}

static void gather(void)
{
	struct store_completion completion;
	struct store_location location;
	struct qr_span bytes;
	struct store_op op;

	assert_true(store_pack_begin(&packer, rig.log, UINT64_MAX));
	store_reader_start_at(reader, rig.log, &packer.next, 0);
	while (packer.phase == STORE_PACK_GATHER) {
		if (store_reader_next(reader, &location, &bytes) == QR_OK) {
			store_pack_add(rig.log, reader, bytes.data);
			continue;
		}
		assert_int_equal(store_reader_poll(reader, &op), 1);
		disk_start(&rig.disk, &op);
		completion = disk_finish(&rig.disk, 0);
		store_reader_complete(reader, &completion);
	}
}

static void trim_to_segment_4(void)
{
	const struct store_start start = {
		.segment = 4, .before = 4 * SEGMENT, .offset = 4 * SEGMENT};

	assert_true(store_trim(rig.log, &start));
	store_log_retry(rig.log);
	rig_drain(&rig);
}

static void entries_with_little_padding_are_never_read(void **state)
{
	(void)state;
	append_until(128, 3500);
	assert_false(store_pack_is_due(rig.log));
	append_until(256, 17000); /* three blocks of each stride stay unused */
	assert_false(store_pack_is_due(rig.log));
	append_until(300, 100);
	gather();
	assert_int_equal(packer.span.first, 256);
}

static void the_last_settled_block_stays(void **state)
{
	(void)state;
	append_until(8, 100);
	assert_false(store_pack_is_due(rig.log));
	append_until(9, 100);
	assert_true(store_pack_is_due(rig.log));
}

static void a_frame_waits_for_the_slots_of_format_4(void **state)
{
	struct store_op op;

	(void)state;
	rig.format = STORE_FORMAT_FIRST;
	append_until(20, 100);
	store_slots_raise_format(rig.log, STORE_FORMAT_PACKED);
	gather();
	for (unsigned slot = 0; slot < STORE_SLOTS; slot++) {
		assert_int_equal(rig_poll(&rig), 1);
		rig_finish(&rig, 0);
	}
	assert_true(store_log_poll(rig.log, &op, 1) == 1 && op.is_frame);
}

static void an_expired_file_waits_for_the_packer(void **state)
{
	struct store_op op;

	(void)state;
	append_until(6 * SEGMENT + 5, 100);
	gather();
	assert_true(store_log_poll(rig.log, &op, 1) == 1 && op.is_frame);
	trim_to_segment_4();
	assert_int_equal(rig.disk.extent.first, 0);
	store_pack_complete(rig.log, QR_OK);
	assert_int_equal(store_pack_poll(rig.log, &op), 0);
	assert_true(store_log_poll(rig.log, &op, 1) == 1 && op.is_frame &&
		    op.kind == STORE_OP_DROP);
}

static void the_frame_around_the_origin_stays(void **state)
{
	struct store_op op;

	(void)state;
	rig.log->frames.end = 1;
	assert_false(store_frames_delete(rig.log, 7, &op));
	assert_true(store_frames_delete(rig.log, 23, &op));
	assert_true(op.kind == STORE_OP_FREE && op.offset_bytes == 0 && op.blocks == 16);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(entries_with_little_padding_are_never_read),
		TEST(the_last_settled_block_stays),
		TEST(a_frame_waits_for_the_slots_of_format_4),
		TEST(an_expired_file_waits_for_the_packer),
		TEST(the_frame_around_the_origin_stays),
	};

	return cmocka_run_group_tests_name("storage/engine/pack", tests, NULL, NULL);
}

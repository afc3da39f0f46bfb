/* Reused files that keep their old content: expired entries, and crafted payload. */
#include "tests/unit/storage/rig.h"

#include "consensus/base/crc.h"
#include "storage/engine/internal.h"
#include "storage/format/put.h"
#include "storage/format/zero.h"
#include "tests/unit/storage/forge.h"
#include "tests/unit/unit.h"

#include <string.h>

#define SEGMENT ((qr_block)32) /* blocks */
#define STRIDE ((qr_block)8)
#define ONE_BLOCK 1000u /* of payload */
#define TWO_BLOCKS 8000u
#define THREE_BLOCKS 12000u
#define CRASH_LOGS (150 / SEED_STEP)

static struct rig rig;
static uint8_t forged[QR_BLOCK_BYTES];

static void open_new(uint64_t seed)
{
	struct store_log_parameters parameters = rig_parameters();

	parameters.snapshot_blocks = SEGMENT;
	parameters.segments_ahead = 2;
	rig_init(&rig, &parameters, seed);
	rig.format = STORE_FORMAT_HASHED;
	assert_int_equal(rig_open(&rig), QR_NOT_FOUND);
	rig_drain(&rig);
}

static int set_up(void **state)
{
	(void)state;
	open_new(1);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	rig_fini(&rig);
	return 0;
}

/** The entry is committed; the log keeps a segment, and gives up the rest. */
static void release(qr_index index)
{
	const struct store_retention retention = {.keep_blocks = SEGMENT};
	struct store_start start;

	store_release(rig.log, index);
	if (store_snapshot_is_due(rig.log, index - 1))
		rig_snapshot(&rig, index - 1, "state", 5);
	if (store_trim_wanted(rig.log, &retention, &start) && store_trim(rig.log, &start))
		store_log_retry(rig.log);
}

static void append(uint32_t payload_bytes)
{
	assert_int_equal(rig_append(&rig, payload_bytes), QR_OK);
	rig_drain(&rig);
	release(store_log_last(rig.log));
	rig_drain(&rig);
}

static void append_upto(qr_block end, uint32_t payload_bytes)
{
	while (store_log_tail(rig.log) < end)
		append(payload_bytes);
}

static qr_block files_end(void)
{
	return (rig.disk.extent.first + rig.disk.extent.count) * SEGMENT;
}

static bool holds_something(qr_block block)
{
	return !store_is_zero(disk_block(&rig.disk, block), QR_BLOCK_BYTES);
}

static void expect_nothing_misleads(void)
{
	for (qr_block block = store_log_tail(rig.log); block < files_end(); block++)
		assert_false(forge_could_mislead(disk_block(&rig.disk, block), RIG_GROUP, block));
}

/** A start finds the log as it is. @return whether it has zeroed something. */
static bool reopen(void)
{
	const struct store_prefix last = rig.log->last;

	assert_int_equal(rig_open(&rig), QR_NOT_FOUND);
	assert_memory_equal(&rig.log->last, &last, sizeof(last));
	expect_nothing_misleads();
	rig_drain(&rig);
	return store_log_counters(rig.log).wipes > 0;
}

/* Entries of three blocks leave a gap in front of every stride. */
static void old_entries_stay_and_are_no_torn_tail(void **state)
{
	(void)state;
	append_upto(7 * SEGMENT, ONE_BLOCK);
	append_upto(10 * SEGMENT + 2 * STRIDE + 1, THREE_BLOCKS);
	assert_true(holds_something(10 * SEGMENT + STRIDE - 1));
	for (unsigned i = 0; i < STRIDE; i++) {
		assert_false(reopen());
		assert_true(holds_something(11 * SEGMENT - 1));
		append(ONE_BLOCK);
	}
}

static void expect_only_zeros_after_the_end(void)
{
	for (qr_block block = store_log_tail(rig.log); block < files_end(); block++)
		assert_false(holds_something(block));
}

static void a_log_that_erases_keeps_no_old_content(void **state)
{
	(void)state;
	rig.parameters.erases = true;
	assert_false(reopen());
	append_upto(10 * SEGMENT + 1, ONE_BLOCK);
	expect_only_zeros_after_the_end();
}

/* ---- entries without a hash ---- */

static void old_content_stays_only_after_the_switch_is_settled(void **state)
{
	(void)state;
	rig.format = STORE_FORMAT_FIRST;
	append_upto(10 * SEGMENT + 1, ONE_BLOCK);
	expect_only_zeros_after_the_end();
	rig.format = STORE_FORMAT_HASHED;
	assert_int_equal(rig_append(&rig, ONE_BLOCK), QR_OK);
	rig_drain(&rig);
	store_log_retry(rig.log);
	assert_false(store_reuse_keeps(rig.log, rig.disk.extent.first));
	release(store_log_last(rig.log));
	store_log_retry(rig.log);
	assert_true(store_reuse_keeps(rig.log, rig.disk.extent.first));
}

static enum store_format last_format(void)
{
	struct store_entry entry;
	qr_block block = store_index_at(rig.log, store_log_last(rig.log))->block;

	assert_int_equal(store_entry_decode(disk_block(&rig.disk, block), &entry), QR_OK);
	return entry.format;
}

static void a_switch_lasts_until_it_is_cut_off(void **state)
{
	(void)state;
	assert_int_equal(rig_append(&rig, ONE_BLOCK), QR_OK);
	rig_drain(&rig);
	rig.format = STORE_FORMAT_FIRST;
	assert_false(reopen());
	assert_int_equal(rig_append(&rig, ONE_BLOCK), QR_OK);
	rig_drain(&rig);
	assert_int_equal(last_format(), STORE_FORMAT_HASHED);
	rig_truncate(&rig, 0);
	append(ONE_BLOCK);
	assert_int_equal(last_format(), STORE_FORMAT_FIRST);
}

/* Later entries without a hash would be written over the payload. */
static void without_hashes_a_torn_payload_is_zeroed(void **state)
{
	qr_block block = 10 * SEGMENT + 2;

	(void)state;
	rig.format = STORE_FORMAT_FIRST;
	append_upto(block, ONE_BLOCK);
	rig.format = STORE_FORMAT_HASHED;
	assert_int_equal(rig_append(&rig, ONE_BLOCK), QR_OK); /* a switch that may be cut off */
	assert_int_equal(rig_append(&rig, THREE_BLOCKS), QR_OK);
	rig_drain(&rig);
	memset(disk_block(&rig.disk, block + 1), 0, QR_BLOCK_BYTES);
	assert_int_equal(rig_open(&rig), QR_NOT_FOUND);
	assert_int_equal(store_log_tail(rig.log), block + 1);
	expect_only_zeros_after_the_end();
}

static void after_the_switch_an_entry_without_a_hash_is_refused(void **state)
{
	struct store_entry entry = {.kind = QR_ENTRY_NOOP,
				    .cluster = RIG_CLUSTER,
				    .group = RIG_GROUP,
				    .term = 1,
				    .blocks = 1};
	uint8_t block[QR_BLOCK_BYTES] = {0};

	(void)state;
	append_upto(10 * SEGMENT + 2, ONE_BLOCK);
	entry.index = rig.log->last.index + 1;
	entry.block = rig.log->last.block;
	entry.first_offset = rig.log->last.offset;
	entry.chain = rig.log->last.chain;
	store_entry_encode(block, &entry);
	assert_int_equal(
		store_place(rig.log, entry.block, 0, (struct qr_span){block, sizeof(block)}),
		QR_OK);
	assert_int_equal(store_accept(rig.log, entry.block, STORE_ENTRY_HEADER_BYTES, &entry),
			 QR_STALE);
	memcpy(disk_block(&rig.disk, entry.block), block, sizeof(block));
	assert_true(reopen());
}

/* ---- how many files wait for reuse ---- */

static void a_long_log_keeps_the_files_that_go_at_once(void **state)
{
	const struct store_retention retention = {.keep_blocks = 24 * SEGMENT};
	struct store_start start;

	(void)state;
	while (store_log_tail(rig.log) <= 36 * SEGMENT) {
		qr_index before = store_log_last(rig.log);

		assert_int_equal(rig_append(&rig, ONE_BLOCK), QR_OK);
		rig_drain(&rig);
		store_release(rig.log, before + 1);
		if (store_snapshot_is_due(rig.log, before))
			rig_snapshot(&rig, before, "state", 5);
	}
	assert_true(store_trim_wanted(rig.log, &retention, &start) && store_trim(rig.log, &start));
	store_log_retry(rig.log);
	rig_drain(&rig);
	/* Two are to be ready, and an eighth of the 24 to 31 that are left. */
	assert_int_equal(rig.log->origin.segment - rig.disk.extent.first, 2 + 3);
	for (unsigned tick = 0; tick < 35; tick++) { /* an idle log frees them */
		store_log_retry(rig.log);
		rig_drain(&rig);
	}
	assert_int_equal(rig.log->origin.segment - rig.disk.extent.first, 2);
}

/* ---- crafted payload ---- */

static void put_forged(uint8_t *entry, uint32_t payload_bytes)
{
	if (payload_bytes >= QR_BLOCK_BYTES)
		memcpy(entry + QR_BLOCK_BYTES, forged, STORE_ENTRY_HEADER_BYTES);
}

enum forgery { SUCCESSOR, FOREIGN, NEWER_VERSION, FORGERIES };

/** A whole entry, with all checksums, that follows `before`. */
static void forge(enum forgery forgery, const struct store_prefix *before)
{
	struct store_entry entry = {
		.kind = QR_ENTRY_NOOP,
		.cluster = RIG_CLUSTER,
		.group = forgery == FOREIGN ? RIG_GROUP + 1 : RIG_GROUP,
		.index = before->index + 1,
		.term = 1,
		.block = before->block,
		.blocks = 1,
		.first_offset = before->offset,
		.chain = before->chain,
		.format = STORE_FORMAT_HASHED,
	};

	entry.payload_hash = store_entry_hash(&entry, forged);
	store_entry_encode(forged, &entry);
	if (forgery == NEWER_VERSION) {
		store_put_u16(forged + 4, STORE_FORMAT_END);
		store_put_u32(forged + 8, qr_crc32c_around(forged, STORE_ENTRY_HEADER_BYTES, 8));
	}
}

/** Append an entry whose second block begins with `forged`. */
static void append_forged(void)
{
	rig.craft = put_forged;
	append(TWO_BLOCKS);
	rig.craft = NULL;
}

/* Whichever segment its file becomes: as evidence beyond reach, or where the next entry belongs. */
static void a_forged_entry_of_the_future_keeps_no_log_from_opening(void **state)
{
	(void)state;
	for (uint64_t segment = 5; segment < 9; segment++) {
		const struct store_prefix before = {.index = 5000, .block = segment * SEGMENT + 1};

		for (enum forgery forgery = 0; forgery < FORGERIES; forgery++) {
			rig_fini(&rig);
			open_new(1);
			forge(forgery, &before);
			append_forged();
			while (files_end() <= before.block)
				append(ONE_BLOCK);
			if (forgery != SUCCESSOR)
				append_upto(before.block, ONE_BLOCK);
			assert_false(reopen());
		}
	}
}

/* The payload of every block that a start can look at was seen: also of the last one, in part. */
static void any_block_of_an_entry_forbids_its_file(void **state)
{
	const struct store_prefix before = {.index = 5000, .block = 9 * SEGMENT};

	(void)state;
	forge(SUCCESSOR, &before);
	append_upto(2 * SEGMENT - 2, ONE_BLOCK);
	rig.craft = put_forged;
	append(QR_BLOCK_BYTES);
	assert_false(store_reuse_keeps(rig.log, 1));
	assert_true(store_reuse_keeps(rig.log, 2));
}

/** Append a crafted entry in segment 1, and so many more that recovery does not read it. */
static void hide_forged_before_a_snapshot(void)
{
	forge(SUCCESSOR, &(struct store_prefix){.index = 5000, .block = 9 * SEGMENT});
	append_upto(SEGMENT, ONE_BLOCK);
	append_forged();
	append_upto(3 * SEGMENT + 2, ONE_BLOCK);
	assert_false(reopen());
	assert_true(rig.recovered_base.block >= 2 * SEGMENT);
}

static void the_slots_remember_which_files_may_keep_their_content(void **state)
{
	(void)state;
	hide_forged_before_a_snapshot();
	append(ONE_BLOCK);
	store_log_retry(rig.log);
	assert_false(store_reuse_keeps(rig.log, 1));
	assert_true(store_reuse_keeps(rig.log, 2));
}

static void slots_of_an_older_format_vouch_for_no_file(void **state)
{
	(void)state;
	rig.format = STORE_FORMAT_FIRST;
	hide_forged_before_a_snapshot();
	rig.format = STORE_FORMAT_HASHED;
	append(ONE_BLOCK);
	store_log_retry(rig.log);
	assert_false(store_reuse_keeps(rig.log, 1));
	assert_true(store_reuse_keeps(rig.log, files_end() / SEGMENT));
}

/* ---- damage, and torn tails ---- */

/** The device says that it has written the entry, and its place holds what it held. */
static void append_and_lose(void)
{
	qr_block block = store_log_tail(rig.log);
	uint8_t old[QR_BLOCK_BYTES];

	assert_true(holds_something(block));
	memcpy(old, disk_block(&rig.disk, block), sizeof(old));
	assert_int_equal(rig_append(&rig, ONE_BLOCK), QR_OK);
	rig_drain(&rig);
	memcpy(disk_block(&rig.disk, block), old, sizeof(old));
}

static void a_lost_write_that_was_settled_is_damage(void **state)
{
	qr_index lost;

	(void)state;
	append_upto(10 * SEGMENT + 2, ONE_BLOCK);
	append_and_lose();
	lost = store_log_last(rig.log);
	store_release(rig.log, lost);
	store_log_retry(rig.log);
	rig_drain(&rig);
	assert_int_equal(rig_open(&rig), QR_CORRUPT);
	assert_int_equal(store_log_damage(rig.log).index, lost);
}

static void a_lost_write_out_of_reach_is_damage(void **state)
{
	qr_index lost;

	(void)state;
	append_upto(10 * SEGMENT + 2, ONE_BLOCK);
	append_and_lose();
	lost = store_log_last(rig.log);
	for (qr_block i = 0; i < (STORE_REACH_STRIDES + 1) * STRIDE; i++) {
		assert_int_equal(rig_append(&rig, ONE_BLOCK), QR_OK);
		rig_drain(&rig);
	}
	assert_int_equal(rig_open(&rig), QR_CORRUPT);
	assert_int_equal(store_log_damage(rig.log).index, lost);
}

/* Whichever bit of it was read wrong, it might be read right the next time. */
static void a_damaged_header_behind_the_end_is_zeroed(void **state)
{
	qr_block block = 10 * SEGMENT + 2;

	(void)state;
	append_upto(block, ONE_BLOCK);
	for (size_t at = 0; at < STORE_ENTRY_HEADER_BYTES; at++) {
		assert_int_equal(rig_append(&rig, ONE_BLOCK), QR_OK);
		rig_drain(&rig);
		disk_block(&rig.disk, block)[at] ^= 1;
		assert_int_equal(rig_open(&rig), QR_NOT_FOUND);
		rig_drain(&rig);
		assert_int_equal(store_log_tail(rig.log), block);
		assert_false(holds_something(block));
	}
}

/* A tool reads from the first block that there is, and believes what the entry there says. */
static void an_old_header_is_not_where_the_log_begins(void **state)
{
	const struct store_prefix before = {.index = 4, .block = 4};
	uint8_t *buffer = rig.snapshot.data;

	(void)state;
	append_upto(10 * SEGMENT, ONE_BLOCK);
	forge(SUCCESSOR, &before);
	memcpy(disk_block(&rig.disk, rig.disk.extent.first * SEGMENT), forged, sizeof(forged));
	rig.snapshot.data = NULL;
	assert_int_equal(rig_open(&rig), QR_CORRUPT);
	rig.snapshot.data = buffer;
	assert_int_not_equal(store_log_damage(rig.log).index, before.index + 1);
}

/* ---- crash images ---- */

static void collide(uint8_t *entry, uint32_t payload_bytes)
{
	forge_collisions(entry + STORE_ENTRY_HEADER_BYTES, payload_bytes);
}

/* All 255 ways to tear a block, where old and new sectors have the same effect on the CRC32C. */
static void no_mixture_of_old_and_new_sectors_passes(void **state)
{
	const uint32_t payload_bytes = QR_BLOCK_BYTES - STORE_ENTRY_HEADER_BYTES;
	const qr_block block = 10 * SEGMENT + 2;
	uint8_t old[QR_BLOCK_BYTES];
	unsigned crc_matches = 0;

	(void)state;
	rig.craft = collide;
	append_upto(block, payload_bytes);
	memcpy(old, disk_block(&rig.disk, block), sizeof(old));
	for (unsigned lost = 1; lost < 1u << QR_BLOCK_BYTES / 512; lost++) {
		uint8_t *bytes = disk_block(&rig.disk, block);
		struct store_entry entry;

		assert_int_equal(rig_append(&rig, payload_bytes), QR_OK);
		rig_drain(&rig);
		for (size_t at = 0; at < QR_BLOCK_BYTES; at += 512) {
			if ((lost >> at / 512 & 1) != 0)
				memcpy(bytes + at, old + at, 512);
		}
		assert_int_equal(store_entry_decode(bytes, &entry), QR_OK);
		crc_matches += qr_crc32c(0, bytes + STORE_ENTRY_HEADER_BYTES, payload_bytes) ==
			       entry.payload_crc;
		assert_int_equal(rig_open(&rig), QR_NOT_FOUND);
		rig_drain(&rig);
		assert_int_equal(store_log_tail(rig.log), block);
	}
	assert_int_equal(crc_matches, 255);
}

/** Now and then a header for the very block where it will lie, in this or a later use of the file.
 */
static void craft_some(uint8_t *entry, uint32_t payload_bytes)
{
	const struct store_prefix before = {.index = 5000,
					    .block = rig.log->open.block + 1 +
						     SEGMENT * qr_prng_below(&rig.prng, 8)};

	if (qr_prng_below(&rig.prng, 60) != 0)
		return;
	forge((enum forgery)qr_prng_below(&rig.prng, FORGERIES), &before);
	put_forged(entry, payload_bytes);
}

static uint32_t random_size(void)
{
	return 1 + (uint32_t)qr_prng_below(&rig.prng, 20000);
}

/** Several writes are in flight, and some of them done. */
static void crash_and_check(void)
{
	qr_index durable;
	uint64_t digest;

	for (unsigned i = 0; i < 6 && rig_append(&rig, random_size()) == QR_OK; i++) {
		(void)rig_poll(&rig);
		if (rig.disk.pending_count > 0 && qr_prng_below(&rig.prng, 3) == 0) {
			rig_finish(&rig,
				   (uint32_t)qr_prng_below(&rig.prng, rig.disk.pending_count));
		}
	}
	durable = store_log_durable(rig.log).index;
	digest = store_index_prefix(rig.log, durable).chain;
	assert_int_equal(rig_open(&rig), QR_NOT_FOUND);
	assert_true(store_log_has_chain(rig.log, durable, digest));
	assert_true(rig_was_laid(&rig, rig.log->last.index, rig.log->last.chain));
	expect_nothing_misleads();
	rig_drain(&rig);
}

static void crash_images_over_old_and_crafted_content(void **state)
{
	unsigned over_old = 0;

	(void)state;
	for (uint64_t seed = 1; seed <= CRASH_LOGS; seed++) {
		rig_fini(&rig);
		open_new(seed);
		rig.craft = craft_some;
		while (files_end() < (DISK_SEGMENTS_MAX - 18) * SEGMENT) {
			for (uint64_t n = 60 + qr_prng_below(&rig.prng, 40); n > 0; n--)
				append(random_size());
			for (unsigned again = 0; again < 2; again++) {
				over_old += holds_something(store_log_tail(rig.log));
				crash_and_check();
			}
			release(store_log_last(rig.log));
		}
	}
	print_message("# %u crashes over old content\n", over_old);
	assert_true(over_old > CRASH_LOGS);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static void old_payload_is_only_suspect_and_a_flipped_bit_is_damage(void **state)
{
	uint8_t *block;

	(void)state;
	append_upto(8 * SEGMENT, ONE_BLOCK);
	block = disk_block(&rig.disk, 8 * SEGMENT);
	for (unsigned rots = 0; rots <= 1; rots++) {
		assert_int_equal(rig_append(&rig, TWO_BLOCKS), QR_OK);
		rig_drain(&rig);
		if (rots) {
			block[512] ^= 1;
		} else {
			memset(block + 512, 'o', 512);
		}
		assert_int_equal(rig_open(&rig), QR_NOT_FOUND);
		assert_int_equal(store_log_tail_verdict(rig.log),
				 rots ? STORE_TAIL_DAMAGED : STORE_TAIL_SUSPECT);
		store_release(rig.log, store_log_last(rig.log));
		rig_drain(&rig);
	}
}

static void an_old_header_proves_a_tear_and_a_flipped_bit_does_not(void **state)
{
	uint8_t old[QR_BLOCK_BYTES];
	qr_index last;

	(void)state;
	append_upto(8 * SEGMENT, ONE_BLOCK);
	last = store_log_last(rig.log);
	assert_true(holds_something(8 * SEGMENT + 1));
	memcpy(old, disk_block(&rig.disk, 8 * SEGMENT + 1), sizeof(old));
	for (unsigned rots = 0; rots <= 1; rots++) {
		assert_int_equal(rig_append(&rig, TWO_BLOCKS), QR_OK);
		rig_drain(&rig);
		if (rots) {
			disk_block(&rig.disk, 8 * SEGMENT)[0] ^= 1;
		} else {
			memcpy(disk_block(&rig.disk, 8 * SEGMENT + 1), old, sizeof(old));
		}
		assert_int_equal(rig_open(&rig), QR_NOT_FOUND);
		assert_int_equal(store_log_last(rig.log), last);
		assert_int_equal(store_log_slot(rig.log)->state.doubt.index, rots ? last + 1 : 0);
		store_release(rig.log, last);
		rig_drain(&rig);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(old_entries_stay_and_are_no_torn_tail),
		TEST(old_payload_is_only_suspect_and_a_flipped_bit_is_damage),
		TEST(a_log_that_erases_keeps_no_old_content),
		TEST(old_content_stays_only_after_the_switch_is_settled),
		TEST(a_switch_lasts_until_it_is_cut_off),
		TEST(without_hashes_a_torn_payload_is_zeroed),
		TEST(after_the_switch_an_entry_without_a_hash_is_refused),
		TEST(a_long_log_keeps_the_files_that_go_at_once),
		TEST(a_forged_entry_of_the_future_keeps_no_log_from_opening),
		TEST(any_block_of_an_entry_forbids_its_file),
		TEST(the_slots_remember_which_files_may_keep_their_content),
		TEST(slots_of_an_older_format_vouch_for_no_file),
		TEST(a_lost_write_that_was_settled_is_damage),
		TEST(a_lost_write_out_of_reach_is_damage),
		TEST(a_damaged_header_behind_the_end_is_zeroed),
		TEST(an_old_header_is_not_where_the_log_begins),
		TEST(no_mixture_of_old_and_new_sectors_passes),
		TEST(crash_images_over_old_and_crafted_content),
		cmocka_unit_test_setup_teardown(
			an_old_header_proves_a_tear_and_a_flipped_bit_does_not, set_up, tear_down),
	};

	return cmocka_run_group_tests_name("storage/engine/reuse", tests, NULL, NULL);
}

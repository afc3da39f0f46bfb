/*
 * Every advertised time restores, every offloaded record reads, and no history harms another.
 * Odd seeds also lose and damage objects, and every third one has full disks.
 * Usage: unit-recovery_archive_sim [FIRST-SEED COUNT]
 * With a count of 1, it prints what happens.
 */
#include "tests/unit/recovery/archive/world.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define TICKS 70
#define FAILURES_MAX 3
#define SAMPLES_MAX 200
#ifndef SEED_STEP
#define SEED_STEP 1
#endif

static uint64_t first_seed = 1;
static uint64_t seed_count = 120;

static bool keeps_properties(uint64_t seed)
{
	uint32_t tick = 0;
	bool has_failed;

	world_begin(seed);
	for (; tick < TICKS && world.failure[0] == '\0'; tick++)
		world_tick();
	if (world.failure[0] == '\0')
		world_settle();
	has_failed = world.failure[0] != '\0';
	if (has_failed)
		printf("# seed %" PRIu64 ", tick %u: %s\n", seed, tick, world.failure);
	world_end();
	return !has_failed;
}

/* In this seed, a round's proof finds a gap that its audit has not repaired. */
static void no_mark_passes_a_gap(void **state)
{
	(void)state;
	assert_true(keeps_properties(293));
}

static void seeds_keep_the_properties(void **state)
{
	unsigned failures = 0;

	(void)state;
	world_is_traced = seed_count == 1;
	for (uint64_t seed = first_seed; seed < first_seed + seed_count && failures < FAILURES_MAX;
	     seed += SEED_STEP)
		failures += !keeps_properties(seed);
	printf("# %" PRIu64 " rounds, %" PRIu64 " offloads, %" PRIu64 " restores, %" PRIu64
	       " retirements, %" PRIu64 " refusals, %" PRIu64 " swept, %" PRIu64 " links, %" PRIu64
	       " losses, %" PRIu64 " rewrites\n",
	       tally.rounds, tally.offloads, tally.restores, tally.retirements, tally.refusals,
	       tally.swept, tally.links, tally.losses, tally.rewrites);
	world_is_traced = false;
	assert_int_equal(failures, 0);
	assert_true(seed_count < 100 ||
		    (tally.offloads != 0 && tally.retirements != 0 && tally.swept != 0 &&
		     tally.links != 0 && tally.losses != 0 && tally.skips != 0));
}

static struct archive_harm run_rounds(uint32_t count)
{
	struct archive_harm harm = {0};

	for (uint32_t r = 0; r < count; r++) {
		world.now_ns += QR_SECOND / 10;
		(void)world_round(world.clusters, 2);
		harm = world_round(world.clusters, 1);
	}
	assert_string_equal(world.failure, "");
	return harm;
}

/** Group 1 has offloaded records, and group 0 ends in bundles. */
static void begin_calm(void)
{
	world_begin(2);
	world.is_calm = true;
	world.clusters->skew_ns = 0;
	world.clusters->timeline->may_lack = true;
	world.clusters->logs[1].offloads = true;
	for (uint32_t r = 0; r < 6; r++) {
		world_append(world.clusters, 0, 1);
		world_append(world.clusters, 1, 5);
		(void)run_rounds(3);
	}
}

static struct stored **find_objects(uint32_t timeline, const char *folder, size_t *ret_count)
{
	char prefix[ARCHIVE_NAME_BYTES];

	stpcpy(stpcpy(prefix, world.timelines[timeline].path), folder);
	return bucket_find(prefix, ret_count);
}

static void volumes_replace_a_damaged_or_missing_bundle(void **state)
{
	(void)state;
	for (int is_missing = 0; is_missing <= 1; is_missing++) {
		struct stored **bundle;
		size_t count;

		begin_calm();
		world.clusters->logs[1].offloads = false;
		for (uint32_t b = 0; b < 3; b++) {
			world_append(world.clusters, 1, 1);
			(void)run_rounds(1);
		}
		bundle = find_objects(0, "/bundles/", &count);
		bundle[count - 2]->is_damaged = true;
		if (is_missing)
			bucket_remove(&bundle[count - 2]);
		assert_non_null(oracle_check(world.timelines));
		assert_string_equal(run_rounds(SAMPLES_MAX).text, "");
		assert_null(oracle_check(world.timelines));
		world_end();
	}
}

static void remove_objects(uint32_t timeline, const char *folder, bool keeps_damaged_copies)
{
	size_t count;
	struct stored **objects = find_objects(timeline, folder, &count);

	while (count-- != 0) {
		objects[count]->is_damaged = true;
		if (!keeps_damaged_copies)
			bucket_remove(&objects[count]);
	}
}

static void a_timeline_without_readable_points_pins_only_its_records(void **state)
{
	(void)state;
	for (int harm = 0; harm < 4; harm++) {
		struct log *logs = world.clusters->logs;
		size_t count, pinned;
		uint64_t swept = tally.swept;
		char first[ARCHIVE_NAME_BYTES];

		begin_calm();
		(void)world_clone(world.clusters);
		remove_objects(1, "/points/", harm % 2 != 0);
		if (harm >= 2)
			remove_objects(1, "/reports/", true);
		stpcpy(first, (*find_objects(0, "/logs/00000001/", &pinned))->name);
		for (qr_group group = 0; group < 2; group++) {
			world_append(world.clusters, group, 9);
			logs[group].kept = logs[group]
						   .history->entries[logs[group].history->count]
						   .prefix.offset;
		}
		for (uint32_t r = 0; r < 30; r++) {
			world.now_ns += INTERVAL_NS;
			(void)run_rounds(1);
		}
		assert_string_equal((*find_objects(0, "/logs/00000001/", &count))->name, first);
		assert_true(count >= pinned);
		assert_true(tally.swept > swept);
		world_end();
	}
}

static void a_long_stall_does_not_count_as_the_end_of_offloaded_records(void **state)
{
	uint64_t refusals = tally.refusals;
	struct cluster *copy;

	(void)state;
	begin_calm();
	copy = world_clone(world.clusters);
	copy->logs[1].offloads = false;
	world_append(world.clusters, 1, 9);
	(void)run_rounds(8);
	for (uint32_t r = 0; r < 30; r++) {
		world.now_ns += INTERVAL_NS;
		(void)world_round(copy, 2);
		(void)world_round(copy, 1);
	}
	world_retire(world.timelines);
	assert_string_equal(world.failure, "");
	assert_int_equal(tally.refusals, refusals + 1);
	world_end();
}

static void a_damaged_offloaded_volume_is_reported_until_it_is_put_back(void **state)
{
	struct stored *volume;
	uint64_t oldest_ns, newest_ns;
	size_t count;

	(void)state;
	begin_calm();
	for (struct stored **next = find_objects(0, "/logs/00000001/", &count);; next++) {
		volume = *next;
		if (strstr(volume->name, "-0000000000000000-") == strchr(volume->name, '-'))
			break;
	}
	volume->is_damaged = true;
	assert_non_null(strstr(run_rounds(SAMPLES_MAX).text, "has lost offsets 0 to"));
	assert_null(oracle_check(world.timelines));
	volume->is_damaged = false;
	assert_string_equal(run_rounds(2).text, "");
	assert_true(oracle_times(world.timelines, &oldest_ns, &newest_ns));
	world_end();
}

/* An older copy repeats its terms, so only the digest shows that the entries are others. */
static void no_later_time_is_advertised_after_a_log_has_gone_back(void **state)
{
	(void)state;
	for (qr_node leader = 1; leader <= NODES; leader++) {
		struct log *log = &world.clusters->logs[0];
		uint64_t oldest_ns, newest_ns, before_ns;

		begin_calm();
		log->leader = leader;
		(void)run_rounds(2);
		assert_true(oracle_times(world.timelines, &oldest_ns, &before_ns));
		log->history->count -= 2;
		for (uint32_t added = 0; added <= 3; added++) { /* shorter, as long, and longer */
			world.now_ns += INTERVAL_NS;
			(void)run_rounds(2);
			assert_true(oracle_times(world.timelines, &oldest_ns, &newest_ns));
			assert_int_equal(newest_ns, before_ns);
			world_append(world.clusters, 0, 1);
		}
		world_end();
	}
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(seeds_keep_the_properties),
		cmocka_unit_test(no_mark_passes_a_gap),
		cmocka_unit_test(volumes_replace_a_damaged_or_missing_bundle),
		cmocka_unit_test(a_timeline_without_readable_points_pins_only_its_records),
		cmocka_unit_test(a_long_stall_does_not_count_as_the_end_of_offloaded_records),
		cmocka_unit_test(a_damaged_offloaded_volume_is_reported_until_it_is_put_back),
		cmocka_unit_test(no_later_time_is_advertised_after_a_log_has_gone_back),
	};

	if (argc == 3) {
		first_seed = strtoull(argv[1], NULL, 10);
		seed_count = strtoull(argv[2], NULL, 10);
	}
	return cmocka_run_group_tests(tests, NULL, NULL);
}

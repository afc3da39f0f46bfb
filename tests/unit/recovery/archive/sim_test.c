/*
 * Every advertised time restores, every offloaded record reads, and no history harms another.
 * Odd seeds also lose and damage objects. Usage: unit-recovery_archive_sim [FIRST-SEED COUNT]
 * With a count of 1, it prints what happens.
 */
#include "tests/unit/recovery/archive/world.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define TICKS 70
#define SAMPLES_MAX 200
#ifndef SEED_STEP
#define SEED_STEP 1
#endif

static uint64_t first_seed = 1;
static uint64_t seed_count = 140;

static void seeds_keep_the_properties(void **state)
{
	unsigned failures = 0;

	(void)state;
	for (uint64_t seed = first_seed; seed < first_seed + seed_count; seed += SEED_STEP) {
		uint32_t tick = 0;

		world_is_traced = seed_count == 1;
		world_begin(seed);
		for (; tick < TICKS && world.failure[0] == '\0'; tick++)
			world_tick();
		if (world.failure[0] == '\0')
			world_settle();
		if (world.failure[0] != '\0' && failures++ < 20)
			printf("# seed %" PRIu64 ", tick %u: %s\n", seed, tick, world.failure);
		world_end();
	}
	printf("# %" PRIu64 " rounds, %" PRIu64 " offloads, %" PRIu64 " restores, %" PRIu64
	       " retirements, %" PRIu64 " refusals, %" PRIu64 " swept, %" PRIu64 " links, %" PRIu64
	       " losses, %" PRIu64 " rewrites\n",
	       tally.rounds, tally.offloads, tally.restores, tally.retirements, tally.refusals,
	       tally.swept, tally.links, tally.losses, tally.rewrites);
	world_is_traced = false;
	assert_int_equal(failures, 0);
	assert_true(seed_count < 100 ||
		    (tally.offloads != 0 && tally.retirements != 0 && tally.swept != 0 &&
		     tally.links != 0 && tally.losses != 0));
}

static struct archive_harm run_rounds(uint32_t count)
{
	struct archive_harm harm = {0};

	for (uint32_t r = 0; r < count; r++) {
		world.now_ns += TOOL_NS_PER_S / 10;
		(void)world_round(world.clusters, 2);
		harm = world_round(world.clusters, 1);
	}
	assert_string_equal(world.failure, "");
	return harm;
}

/** Group 1 has offloaded records, and group 0 is only in bundles. */
static void begin_calm(void)
{
	world_begin(2);
	world.is_calm = true;
	world.clusters->timeline->may_lack = true;
	world.clusters->logs[1].offloads = true;
	for (uint32_t r = 0; r < 6; r++) {
		world_append(world.clusters, 0, 1);
		world_append(world.clusters, 1, 5);
		(void)run_rounds(3);
	}
}

static struct stored **find_objects(const char *folder, size_t *ret_count)
{
	char prefix[ARCHIVE_NAME_BYTES];

	stpcpy(stpcpy(prefix, world.timelines->path), folder);
	return bucket_find(prefix, ret_count);
}

static void samples_find_a_damaged_bundle_and_volumes_replace_it(void **state)
{
	size_t count;

	(void)state;
	begin_calm();
	(*find_objects("/bundles/", &count))->is_damaged = true;
	find_objects("/bundles/", &count)[1]->is_damaged = true;
	assert_non_null(oracle_check(world.timelines));
	assert_string_equal(run_rounds(SAMPLES_MAX).text, "");
	assert_null(oracle_check(world.timelines));
	world_end();
}

static void a_damaged_offloaded_volume_is_reported_until_it_is_put_back(void **state)
{
	struct stored *volume;
	uint64_t oldest_ns, newest_ns;
	size_t count;

	(void)state;
	begin_calm();
	for (struct stored **next = find_objects("/logs/00000001/", &count);; next++) {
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

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(seeds_keep_the_properties),
		cmocka_unit_test(samples_find_a_damaged_bundle_and_volumes_replace_it),
		cmocka_unit_test(a_damaged_offloaded_volume_is_reported_until_it_is_put_back),
	};

	if (argc == 3) {
		first_seed = strtoull(argv[1], NULL, 10);
		seed_count = strtoull(argv[2], NULL, 10);
	}
	return cmocka_run_group_tests(tests, NULL, NULL);
}

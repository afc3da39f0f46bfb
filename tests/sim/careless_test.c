/*
 * The instances of machines.h with a careless program, which throws, hangs, crashes, diverges and
 * changes its version, and with callers.
 *
 * Usage: sim-careless [FIRST_SEED COUNT]
 */
#include "tests/sim/machines.h"

#include <inttypes.h>
#include <stdlib.h>

static uint64_t first_seed = 1;
static uint64_t seed_count = 8;

static void restart_all(void)
{
	for (uint32_t id = 1; id <= INSTANCES; id++)
		restart(id);
}

static void begin_careless(uint64_t seed, uint32_t version)
{
	begin(seed)->is_careless = true;
	run->version_min = run->version_max = version;
	confirm_upgrade();
	restart_all();
	sim_client_wake(world, READER, world->now_ns);
}

/** Restart the instances one by one with new code, and switch at any point of that. */
static void roll_out(void)
{
	uint64_t switched_after = sim_between(world, 1, 2 * (uint64_t)INSTANCES);

	run->version_max++;
	for (uint32_t id = 1; id <= INSTANCES; id++) {
		restart(id);
		run_faults(1);
		if (id == qr_earlier(switched_after, INSTANCES))
			order(WIRE_MACHINE_SWITCH, run->version_max);
	}
}

static void results_hold_through_faults_and_mistakes(void **state)
{
	(void)state;
	for (uint64_t seed = first_seed; seed < first_seed + seed_count; seed++) {
		begin_careless(seed, 1);
		run->is_flaky = run->has_operator = true;
		run->poison_per_mille = 1 + seed % 2;
		await_events(20);
		for (uint32_t round = 0; round < 4; round++) {
			run_faults(4);
			restart_caller(&run->callers[round % CALLERS]);
			roll_out();
			await_events(100);
		}
		story_run(run->story, 8 * STORY_SECOND);
		settle();
		restart(1);
		await_events(100);
		settle();
		end(run);
	}
	print_message("# %" PRIu64 " results, %" PRIu64 " answers, %" PRIu64 " refusals, %" PRIu64
		      " skips, %" PRIu64 " waivers, %" PRIu64 " switches, %" PRIu64
		      " failed ones, %" PRIu64 " splits, %" PRIu64 " hangs, %" PRIu64 " ends\n",
		      seen.results, seen.answers, seen.refusals, seen.skips, seen.waivers,
		      seen.switches, seen.failed_switches, seen.splits, seen.hangs, seen.ends);
	assert_true(seen.results != 0 && seen.answers != 0 && seen.refusals != 0);
	assert_true(seed_count < 8 || (seen.skips != 0 && seen.waivers != 0 && seen.switches != 0 &&
				       seen.splits != 0 && seen.hangs != 0));
}

/** No operator helps, no call fails, and a repeated message changes nothing. */
static void a_command_that_throws_everywhere_fails_alone(void **state)
{
	(void)state;
	begin_careless(3, 0);
	await_events(20);
	(void)story_fault(run->story,
			  (struct sim_fault){.kind = SIM_FAULT_DUPLICATES, .amount = 20},
			  STORY_FOR_EVER);
	seen = (struct seen){0};
	run->poison_per_mille = 4;
	await_events(4000);
	settle();
	assert_true(seen.skips >= 5);
	assert_int_equal(seen.failures, 0);
	end(run);
}

/** Only instance 1 applies, and then dies in silence. Its successors fail at the same commands. */
static void a_result_that_was_seen_is_not_taken_back(void **state)
{
	const struct dp_rules *rules;
	uint64_t events;

	(void)state;
	begin_careless(4, 0);
	run->abandons_saves = true;
	await_events(20);
	settle();
	run->programs[2].stalled_until_ns = run->programs[3].stalled_until_ns = UINT64_MAX;
	events = run->events;
	await_events(5);
	run->is_quiet = run->expects_ends = true;
	run->programs[1].instance->end.error = QR_IO;
	story_run(run->story, 3 * STORY_SECOND);
	run->throws_always = true;
	run->programs[2].stalled_until_ns = run->programs[3].stalled_until_ns = 0;
	story_run(run->story, 10 * STORY_SECOND);
	rules = &run->observer->rules;
	assert_true(dp_rules_is_open(rules, rules->failed));
	assert_int_equal(run->observer->latest_skip, DP_NO_STEP);
	assert_int_equal(run->programs[2].state->events, events);
	run->throws_always = false;
	restart_all();
	settle();
	end(run);
}

static void a_switch_waits_for_all_members(void **state)
{
	(void)state;
	begin_careless(5, 1);
	await_events(20);
	run->version_max = 2;
	for (uint32_t id = 1; id <= INSTANCES; id++) {
		order(WIRE_MACHINE_SWITCH, 2);
		await_events(300);
		assert_int_equal(run->observer->rules.version, 1);
		restart(id);
	}
	for (uint32_t attempt = 0;
	     run->programs[1].instance == NULL || run->programs[1].state->version != 2; attempt++) {
		REQUIRE(attempt < 10);
		order(WIRE_MACHINE_SWITCH, 2);
		await_events(300);
	}
	run->version_max = 1;
	restart(1);
	STORY_AWAIT_IN(run->story, STORY_MS, 30 * STORY_SECOND,
		       run->programs[1].instance != NULL &&
			       run->programs[1].instance->end.error == QR_UNSUPPORTED);
	end(run);
}

static void the_majority_survives_the_elected_instance(void **state)
{
	(void)state;
	for (uint64_t seed = first_seed; seed < first_seed + (seed_count + 1) / 2; seed++) {
		struct program *divergent = NULL;

		(void)begin(seed);
		confirm_upgrade();
		await_events(sim_between(world, 50, 500));
		settle();
		for (uint32_t id = 1; id <= INSTANCES; id++) {
			if (run->programs[id].instance->candidate.epoch != 0)
				divergent = &run->programs[id];
		}
		REQUIRE(divergent != NULL);
		divergent->differs = divergent->may_end = true;
		STORY_AWAIT_IN(run->story, STORY_MS, 5 * STORY_SECOND,
			       divergent->instance->end.error != QR_OK);
		assert_int_equal(divergent->instance->end.error, QR_CORRUPT);
		await_events(200);
		restart((uint32_t)(divergent - run->programs));
		await_events(200);
		settle();
		end(run);
	}
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(results_hold_through_faults_and_mistakes),
		cmocka_unit_test(a_command_that_throws_everywhere_fails_alone),
		cmocka_unit_test(a_result_that_was_seen_is_not_taken_back),
		cmocka_unit_test(a_switch_waits_for_all_members),
		cmocka_unit_test(the_majority_survives_the_elected_instance),
	};

	if (argc == 3) {
		first_seed = strtoull(argv[1], NULL, 10);
		seed_count = strtoull(argv[2], NULL, 10);
	}
	return cmocka_run_group_tests_name("sim/careless", tests, NULL, NULL);
}

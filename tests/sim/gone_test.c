/*
 * Hints that a process has ended, true and false, in whole nodes with their clients. The election
 * timeout is 500 ms, and a heartbeat comes every 125, and a client backs off for 10 to 20.
 */
#include "tests/sim/story.h"

#define GROUPS 3
#define AT_ONCE_NS (80 * STORY_MS)
#define DEV_TIMEOUT_NS (150 * STORY_MS) /* the election timeout of the default profile */
#define VANISHINGS 12

static bool is_led_by_others(const struct story *story, qr_node gone)
{
	for (qr_group group = 1; group <= story->plan.group_count; group++) {
		qr_node leader = sim_oracle_leader(&story->world, group);

		if (leader == 0 || leader == gone)
			return false;
	}
	return true;
}

static void kill_for_long(struct story *story, qr_node node)
{
	(void)story_fault(story, (struct sim_fault){.kind = SIM_FAULT_KILL, .a = node},
			  20 * STORY_SECOND);
}

/** The leader dies under load; a record that is appended afterwards is acknowledged at once. */
static void kill_under_load(struct story *story)
{
	qr_node old;

	story_begin(story);
	story_run(story, STORY_SECOND); /* what waited for the first leader is done */
	old = story_leader(story);
	kill_for_long(story, old);
	story->world.quiet = true;
	assert_true(sim_client_append(&story->world, 1, 1));
	STORY_AWAIT_IN(story, STORY_MS, AT_ONCE_NS, sim_client_is_idle(&story->world, 1));
	assert_true(is_led_by_others(story, old));
	story->world.quiet = false;
	story_end(story);
}

static void appends_resume_at_once_when_links_close(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 8; seed += SEED_STEP) {
		struct story *story = story_create(seed, seed % 2 == 0 ? 3 : 5);

		story->plan.closes_links = true;
		story->plan.refusal_percent = 100;
		kill_under_load(story);
	}
}

/* Followers have nothing to say to the leader: only the client makes them find out. */
static void appends_resume_at_once_when_datagrams_are_refused(void **state)
{
	(void)state;
	for (uint64_t seed = 11; seed <= 18; seed += SEED_STEP) {
		struct story *story = story_create(seed, seed % 2 == 0 ? 3 : 5);

		story->plan.refusal_percent = 100;
		kill_under_load(story);
	}
}

/* Its sockets stay open while the process ends: a client that asked then would wait in vain. */
static void a_leader_that_stops_names_its_successor_before_it_ends(void **state)
{
	struct story *story = story_create(19, 3);
	qr_node old;

	(void)state;
	story_begin(story);
	story->world.quiet = true;
	story_run(story, STORY_SECOND);
	old = story_leader(story);
	(void)story_fault(story, (struct sim_fault){.kind = SIM_FAULT_STOP, .a = old, .amount = 1},
			  STORY_SECOND);
	STORY_AWAIT_IN(story, STORY_MS / 10, AT_ONCE_NS,
		       is_led_by_others(story, old) &&
			       story_group(story, old)->status->leader != 0);
	assert_true(sim_client_append(&story->world, 1, 1));
	STORY_AWAIT_IN(story, STORY_MS / 10, 9 * STORY_MS, sim_client_is_idle(&story->world, 1));
	STORY_AWAIT_IN(story, STORY_MS, AT_ONCE_NS, !story->world.nodes[old].up);
	story->world.quiet = false;
	story_end(story);
}

static bool all_rest(const struct story *story)
{
	for (qr_node node = 1; node <= story->plan.node_count; node++) {
		for (qr_group group = 1; group <= GROUPS; group++) {
			const struct dp_group *here =
				sim_node_group(&story->world.nodes[node], group);

			if (here == NULL || !here->rests)
				return false;
		}
	}
	return true;
}

static void groups_that_rest_elect_at_once_too(void **state)
{
	(void)state;
	for (uint64_t seed = 21; seed <= 24; seed += SEED_STEP) {
		struct story *story = story_create(seed, 3);
		qr_node old;

		story->plan.group_count = GROUPS;
		story->plan.closes_links = true;
		story_begin(story);
		story->world.quiet = true;
		STORY_AWAIT(story, all_rest(story));
		old = story_leader(story);
		kill_for_long(story, old);
		STORY_AWAIT_IN(story, STORY_MS, AT_ONCE_NS, is_led_by_others(story, old));
		story->world.quiet = false;
		story_end(story);
	}
}

static qr_term term_of_leader(const struct story *story)
{
	return story_group(story, story_leader(story))->status->term;
}

/** The leader's machine vanishes without a hint. @return how long the next append takes. */
static qr_ns vanish(uint64_t seed, bool resting)
{
	struct story *story = story_create(seed, seed % 4 == 0 ? 5 : 3);
	qr_ns began_ns;
	qr_ns elected_ns;
	qr_ns took_ns;
	qr_term term;
	qr_node old;

	story->plan.group_count = GROUPS;
	story->plan.election_timeout_ns = DEV_TIMEOUT_NS;
	story->plan.heartbeat_interval_ns = DEV_TIMEOUT_NS / 5;
	story->plan.ordered_elections = true;
	story->plan.library_timers = true;
	story->plan.uses_receipts = true;
	story_begin(story);
	story_run(story, DEV_TIMEOUT_NS + seed * 7 * STORY_MS);
	story->world.quiet = true;
	STORY_AWAIT(story, sim_client_is_idle(&story->world, 1) && (!resting || all_rest(story)));
	old = story_leader(story);
	term = term_of_leader(story);
	began_ns = story->world.now_ns;
	(void)story_fault(story, (struct sim_fault){.kind = SIM_FAULT_ISOLATE, .a = old},
			  STORY_SECOND);
	assert_true(sim_client_append(&story->world, 1, 1));
	STORY_AWAIT_IN(story, STORY_MS, DEV_TIMEOUT_NS * 13 / 10, is_led_by_others(story, old));
	elected_ns = story->world.now_ns - began_ns;
	STORY_AWAIT_IN(story, STORY_MS, DEV_TIMEOUT_NS / 2, sim_client_is_idle(&story->world, 1));
	took_ns = story->world.now_ns - began_ns;
	print_message("# elected after %.2f timeouts, acknowledged after %.2f\n",
		      (double)elected_ns / DEV_TIMEOUT_NS, (double)took_ns / DEV_TIMEOUT_NS);
	assert_int_equal(term_of_leader(story), term + 1); /* no vote was split */
	story->world.quiet = false;
	story_end(story);
	return took_ns;
}

static void appends_resume_soon_after_the_timeout_without_a_hint(void **state)
{
	qr_ns total_ns = 0;

	(void)state;
	for (uint64_t seed = 1; seed <= VANISHINGS; seed++)
		total_ns += vanish(seed, seed % 3 == 0);
	assert_in_range(total_ns / VANISHINGS, DEV_TIMEOUT_NS, DEV_TIMEOUT_NS * 14 / 10);
}

/* The third node is cut off from the leader, so every commit needs the one that is lied to. */
static void forged_hints_at_one_node_and_a_client_depose_nobody(void **state)
{
	struct story *story = story_create(31, 3);
	struct sim_fault cut = {.kind = SIM_FAULT_ONE_WAY};
	uint64_t acked;
	qr_term term;

	(void)state;
	story_begin(story);
	cut.a = story_leader(story);
	cut.b = story_next(story, cut.a, 2);
	term = story_group(story, cut.a)->status->term;
	(void)story_fault(story, cut, STORY_FOR_EVER);
	acked = story->world.count.acked;
	for (unsigned round = 0; round < 1000; round++) {
		sim_net_hint(&story->world, story_next(story, cut.a, 1), cut.a);
		sim_net_hint(&story->world, story->plan.node_count + 1, cut.a);
		story_run(story, 5 * STORY_MS);
	}
	assert_int_equal(story_leader(story), cut.a);
	assert_int_equal(story_group(story, cut.a)->status->term, term);
	assert_true(story->world.count.acked - acked >
		    (uint64_t)2 * story->plan.appends_per_second);
	story_end(story);
}

static void false_hints_everywhere_lose_nothing(void **state)
{
	struct story *story = story_create(32, 3);
	uint64_t elections;

	(void)state;
	story_begin(story);
	elections = story->world.count.elections;
	story->plan.false_hint_percent = 20;
	STORY_AWAIT(story, story->world.count.elections >= elections + 20);
	story_end(story);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(appends_resume_at_once_when_links_close),
		cmocka_unit_test(appends_resume_at_once_when_datagrams_are_refused),
		cmocka_unit_test(a_leader_that_stops_names_its_successor_before_it_ends),
		cmocka_unit_test(groups_that_rest_elect_at_once_too),
		cmocka_unit_test(appends_resume_soon_after_the_timeout_without_a_hint),
		cmocka_unit_test(forged_hints_at_one_node_and_a_client_depose_nobody),
		cmocka_unit_test(false_hints_everywhere_lose_nothing),
	};

	return cmocka_run_group_tests_name("sim/gone", tests, NULL, NULL);
}

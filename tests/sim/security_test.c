/*
 * A cluster is secured and its key replaced while clients append: nobody notices.
 */
#include "dataplane/client/protocol/machine.h"
#include "tests/sim/story.h"

#define STEP_NS STORY_SECOND
#define STEPS 11 /* both, required, and two whole rounds */

static struct story *begin(uint64_t seed, bool begins_open)
{
	struct story *story = story_create(seed, 3);

	story->plan.security_step_ns = STEP_NS;
	story->plan.begins_open = begins_open;
	story->plan.ticket_life_ns = 3 * STORY_SECOND;
	story_begin(story);
	return story;
}

static void no_step_costs_an_election_or_a_session(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 5; seed += SEED_STEP) {
		struct story *story = begin(seed, true);
		uint64_t elections = story->world.count.elections;
		uint32_t first = story->world.clients[1].incarnation;
		uint32_t second = story->world.clients[2].incarnation;

		for (unsigned step = 0; step < STEPS; step++) {
			uint64_t acked = story->world.count.acked;

			story_run(story, STEP_NS);
			assert_true(story->world.count.acked > acked + 100);
		}
		assert_int_equal(story->world.count.elections, elections);
		assert_int_equal(story->world.clients[1].incarnation, first);
		assert_int_equal(story->world.clients[2].incarnation, second);
		assert_int_equal(story->world.nodes[1].security.policy.mode, SEAL_MODE_REQUIRED);
		assert_true(story->world.count.handshakes > 6);
		story_end(story);
	}
}

static void the_leader_loses_power_in_the_middle_of_each_step(void **state)
{
	(void)state;
	for (unsigned step = 0; step < STEPS; step++) {
		struct story *story = begin(100 + step, true);

		story_run(story, step * STEP_NS);
		story_fault(story,
			    (struct sim_fault){.kind = SIM_FAULT_POWER, .a = story_leader(story)},
			    STEP_NS / 2);
		story_run_acked(story, 1000);
		story_end(story);
	}
}

static void a_leader_whose_clock_is_a_year_ahead_still_takes_tickets(void **state)
{
	struct story *story = begin(7, false);
	qr_node leader = story_leader(story);

	(void)state;
	story_run(story, 5 * STORY_SECOND); /* the nodes agree on the time */
	story->world.nodes[leader].wall_offset_ns = (int64_t)(STORY_FOR_EVER * 24 * 365);
	story_run_acked(story, 2000);
	assert_true(dp_clock_time(story->world.nodes[leader].core) <
		    SIM_WALL_START_NS + story->world.now_ns + STORY_SECOND);
	assert_int_equal(story_leader(story), leader);
	story_end(story);
}

/** Restart client 1 with a retransmission timer as slow as an outage can leave it. */
static void slow_down_client(struct story *story, qr_ns timer_ns)
{
	qr_ns usual_ns = story->plan.retransmit_min_ns;

	story->plan.retransmit_min_ns = timer_ns / 2; /* clients double it */
	sim_client_end(&story->world, 1);
	STORY_AWAIT(story, !story->world.clients[1].again);
	story->plan.retransmit_min_ns = usual_ns;
	STORY_AWAIT(story, story->world.clients[1].producers[0].answered > 0);
}

/* The node refuses the client's first datagram. That delay is no fault of the leader. */
static void an_idle_client_whose_key_was_dropped_appends_after_one_timeout(void **state)
{
	const qr_ns timer_ns = 2 * STORY_ELECTION_NS;
	struct story *story = story_create(8, 3);
	struct sim_client *client = &story->world.clients[1];
	qr_ns began_ns;

	(void)state;
	story->plan.security_step_ns = STEP_NS;
	story->plan.ticket_life_ns = STORY_FOR_EVER;
	story_begin(story);
	slow_down_client(story, timer_ns);
	story->world.quiet = true;
	dp_fetcher_remove(client->consumers[1].machine); /* its reads would renew the channel */
	client->consumers[1].machine = NULL;
	story_run(story, 6 * STEP_NS);

	began_ns = story->world.now_ns;
	sim_calm_lose_fragments(&story->world);
	STORY_AWAIT(story, sim_client_is_idle(&story->world, 1));
	assert_in_range(story->world.now_ns - began_ns, timer_ns, timer_ns + STORY_ELECTION_NS);
	story->world.quiet = false;
	story_end(story);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(no_step_costs_an_election_or_a_session),
		cmocka_unit_test(the_leader_loses_power_in_the_middle_of_each_step),
		cmocka_unit_test(a_leader_whose_clock_is_a_year_ahead_still_takes_tickets),
		cmocka_unit_test(an_idle_client_whose_key_was_dropped_appends_after_one_timeout),
	};

	return cmocka_run_group_tests_name("sim/security", tests, NULL, NULL);
}

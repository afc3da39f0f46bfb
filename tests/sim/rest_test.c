/*
 * Groups in which nothing happens rest: nobody sends their heartbeats. What a client or an operator
 * sees is the same as without.
 */
#include "dataplane/node/group/life.h"
#include "tests/sim/story.h"

#define GROUPS 3

static bool all_rest(const struct story *story)
{
	for (qr_node node = 1; node <= story->plan.node_count; node++) {
		for (qr_group group = 1; group <= story->plan.group_count; group++) {
			const struct dp_group *here =
				sim_node_group(&story->world.nodes[node], group);

			if (story->world.nodes[node].up && (here == NULL || !here->rests))
				return false;
		}
	}
	return true;
}

/** Clients are quiet until the caller says otherwise. */
static struct story *rest(struct story *story)
{
	story->plan.group_count = GROUPS;
	story_begin(story);
	story->world.quiet = true;
	STORY_AWAIT_IN(story, STORY_STEP_NS, 10 * STORY_SECOND, all_rest(story));
	return story;
}

static struct story *begin_at_rest(uint64_t seed, qr_node nodes)
{
	return rest(story_create(seed, nodes));
}

static uint64_t terms(const struct story *story)
{
	uint64_t sum = 0;

	for (qr_group group = 1; group <= GROUPS; group++) {
		const struct dp_group *here = sim_node_group(&story->world.nodes[1], group);

		sum += here->status->term;
	}
	return sum;
}

static void end(struct story *story)
{
	story->world.quiet = false;
	story_end(story);
}

static void only_the_nodes_talk_while_groups_rest(void **state)
{
	(void)state;
	for (qr_node nodes = 1; nodes <= 5; nodes += 2) {
		struct story *story = begin_at_rest(40 + nodes, nodes);
		uint64_t rests = story->world.count.rests;
		uint64_t before = terms(story);
		uint64_t datagrams = story->world.count.datagrams;
		uint64_t beats = 60 * STORY_SECOND / story->plan.heartbeat_interval_ns;

		story_run(story, 60 * STORY_SECOND);
		assert_true(all_rest(story));
		assert_int_equal(story->world.count.rests, rests);
		assert_int_equal(terms(story), before);
		/* One WATCH each way, and a few of clients. */
		assert_true(story->world.count.datagrams - datagrams <=
			    beats * (nodes * (nodes - 1u) + 1));
		end(story);
	}
}

static void the_first_append_after_a_rest_is_as_quick_as_any(void **state)
{
	struct story *story = begin_at_rest(44, 3);
	uint64_t before = terms(story);

	(void)state;
	for (uint32_t round = 0; round < 5; round++) {
		uint64_t acked = story->world.count.acked;

		assert_true(sim_client_append(&story->world, 1, 1 + round % GROUPS));
		STORY_AWAIT_IN(story, STORY_MS / 10, 10 * STORY_MS,
			       story->world.count.acked > acked);
		STORY_AWAIT_IN(story, STORY_STEP_NS, 10 * STORY_SECOND, all_rest(story));
	}
	assert_int_equal(terms(story), before);
	end(story);
}

static bool is_led_by_others(const struct story *story, qr_node gone)
{
	for (qr_group group = 1; group <= GROUPS; group++) {
		qr_node leader = sim_oracle_leader(&story->world, group);

		if (leader == 0 || leader == gone)
			return false;
	}
	return true;
}

/* As quickly as if heartbeats had been missed: a timeout, its spread, and the election. */
static void a_leader_that_dies_at_rest_is_replaced_in_time(void **state)
{
	(void)state;
	for (uint64_t seed = 45; seed < 50; seed += SEED_STEP) {
		struct story *story = begin_at_rest(seed, 3);
		qr_node old = story_leader(story);

		(void)story_fault(story, (struct sim_fault){.kind = SIM_FAULT_KILL, .a = old},
				  20 * STORY_SECOND);
		STORY_AWAIT_IN(story, STORY_STEP_NS, 4 * STORY_ELECTION_NS,
			       is_led_by_others(story, old));
		/* It comes back as a follower, and all rest again. */
		STORY_AWAIT(story, story->world.nodes[old].up && all_rest(story));
		end(story);
	}
}

static void a_leader_that_nobody_hears_steps_down_at_rest(void **state)
{
	struct story *story = begin_at_rest(50, 3);
	qr_node old = story_leader(story);
	uint32_t split =
		story_fault(story, (struct sim_fault){.kind = SIM_FAULT_SPLIT, .amount = 1u << old},
			    STORY_FOR_EVER);

	(void)state;
	STORY_AWAIT_IN(story, STORY_STEP_NS, 4 * STORY_ELECTION_NS,
		       story_group(story, old)->status->role != QR_ROLE_LEADER);
	STORY_AWAIT(story, is_led_by_others(story, old));
	story_heal(story, split);
	STORY_AWAIT(story, all_rest(story));
	end(story);
}

/* Its process starts so quickly that nobody misses it; it knows nothing of who rested. */
static void restart_a_follower(struct story *story)
{
	qr_node leader = story_leader(story);
	qr_node follower = story_next(story, leader, 1);

	(void)story_fault(story, (struct sim_fault){.kind = SIM_FAULT_KILL, .a = follower},
			  20 * STORY_MS);
	STORY_AWAIT(story, story->world.nodes[follower].up && story_all_run(story));
	STORY_AWAIT(story, all_rest(story));
}

static void a_follower_that_starts_again_finds_its_leader(void **state)
{
	struct story *story = begin_at_rest(51, 3);
	uint64_t before = terms(story);

	(void)state;
	restart_a_follower(story);
	assert_int_equal(terms(story), before);
	end(story);
}

/* They wait for a window before anybody has sent them anything: there is nobody to ask for more. */
static void logs_that_start_with_one_window_come_to_rest(void **state)
{
	(void)state;
	for (uint64_t seed = 53; seed < 57; seed += SEED_STEP) {
		struct story *story = story_create(seed, 3);

		story->plan.windows = 1;
		restart_a_follower(rest(story));
		end(story);
	}
}

/* It rests, and its leader does not know: the sums differ, and both wake. */
static void who_rests_by_mistake_is_woken(void **state)
{
	struct story *story = begin_at_rest(52, 3);
	qr_node leader = story_leader(story);
	struct dp_group *group = story_group(story, leader);

	(void)state;
	dp_rest_end(story->world.nodes[leader].core, group);
	group->replica->raft.heartbeat_at_ns = UINT64_MAX / 2; /* nor does it send any */
	STORY_AWAIT_IN(story, STORY_STEP_NS, 2 * STORY_ELECTION_NS,
		       !story_group(story, story_next(story, leader, 1))->rests);
	group->replica->raft.heartbeat_at_ns = 0;
	STORY_AWAIT(story, all_rest(story));
	end(story);
}

/* A follower accepts an offer and wakes at once, and the network swaps its two replies. */
static void an_overtaken_reply_does_not_end_the_heartbeats(void **state)
{
	struct story *story = begin_at_rest(55, 2);
	qr_node leader = story_leader(story);
	struct dp_core *core = story->world.nodes[leader].core;
	struct dp_group *group = story_group(story, leader);
	struct qr_message reply = {.kind = QR_MESSAGE_HEARTBEAT_REPLY,
				   .from = story_next(story, leader, 1),
				   .term = group->status->term};

	(void)state;
	dp_rest_wake(core, group);
	dp_rest_consider(core, group);
	assert_true(group->may_rest);
	dp_rest_hear(core, group, &reply);
	reply.rests = true;
	dp_rest_hear(core, group, &reply);
	dp_rest_consider(core, group);
	assert_false(group->rests);
	STORY_AWAIT(story, all_rest(story));
	end(story);
}

/* A crowded leader rests without a silent follower, whose reply to an earlier offer comes late. */
static void a_late_reply_does_not_let_a_lagging_follower_rest(void **state)
{
	struct story *story = story_create(57, 3);
	struct qr_message reply = {.kind = QR_MESSAGE_HEARTBEAT_REPLY, .rests = true};
	struct dp_group *group;
	qr_node leader;
	uint32_t cut;

	(void)state;
	story->plan.crowded_groups = 1;
	leader = story_leader(rest(story));
	group = story_group(story, leader);
	reply.from = story_next(story, leader, 1);
	cut = story_fault(story, (struct sim_fault){.kind = SIM_FAULT_ISOLATE, .a = reply.from},
			  STORY_FOR_EVER);
	story->world.quiet = false;
	STORY_AWAIT(story, group->status->commit > story_group(story, reply.from)->status->last);
	story->world.quiet = true;
	STORY_AWAIT(story, group->rests);
	reply.term = group->status->term;
	dp_rest_hear(story->world.nodes[leader].core, group, &reply);
	assert_false(qr_nodes_has(group->resting, reply.from));
	story_heal(story, cut);
	STORY_AWAIT(story, story_group(story, reply.from)->status->last == group->status->last);
	end(story);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_the_nodes_talk_while_groups_rest),
		cmocka_unit_test(the_first_append_after_a_rest_is_as_quick_as_any),
		cmocka_unit_test(a_leader_that_dies_at_rest_is_replaced_in_time),
		cmocka_unit_test(a_leader_that_nobody_hears_steps_down_at_rest),
		cmocka_unit_test(a_follower_that_starts_again_finds_its_leader),
		cmocka_unit_test(logs_that_start_with_one_window_come_to_rest),
		cmocka_unit_test(who_rests_by_mistake_is_woken),
		cmocka_unit_test(an_overtaken_reply_does_not_end_the_heartbeats),
		cmocka_unit_test(a_late_reply_does_not_let_a_lagging_follower_rest),
	};

	return cmocka_run_group_tests_name("sim/rest", tests, NULL, NULL);
}

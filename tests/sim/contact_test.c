/* A node's card fails in one direction or both, while its host address still works. */
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/group/life.h"
#include "tests/sim/story.h"

#define GROUPS 3

static struct dp_core *core_of(const struct story *story, qr_node node)
{
	return story->world.nodes[node].core;
}

static struct story *begin(uint64_t seed, bool rests, bool is_crowded)
{
	struct story *story = story_create(seed, 3);

	story->plan.group_count = GROUPS;
	story->plan.has_cards = true;
	story->plan.crowded_groups = is_crowded ? GROUPS : 0;
	story_begin(story);
	story->world.quiet = rests;
	story_run(story, rests ? 5 * STORY_SECOND : STORY_SECOND / 4);
	assert_true(!rests || story_group(story, story_leader(story))->rests);
	return story;
}

static void cut(struct story *story, qr_node from, qr_node to)
{
	(void)story_fault(story, (struct sim_fault){.kind = SIM_FAULT_ONE_WAY, .a = from, .b = to},
			  STORY_FOR_EVER);
}

static void fail_card(struct story *story, qr_node node, enum wire_network how)
{
	for (qr_node step = 1; step <= 2; step++) {
		if (how != WIRE_NETWORK_DEAF)
			cut(story, node, story_next(story, node, step));
		if (how != WIRE_NETWORK_MUTE)
			cut(story, story_next(story, node, step), node);
	}
}

/** The nodes that want their cards restarted within this time. */
static qr_nodes suspects_within(struct story *story, unsigned seconds)
{
	qr_nodes nodes = 0;

	for (unsigned step = 0; step < 2 * seconds; step++) {
		story_run(story, STORY_SECOND / 2);
		for (qr_node node = 1; node <= 3; node++) {
			if (story->world.nodes[node].up &&
			    dp_core_check_card(core_of(story, node), &(struct wire_card){0}))
				nodes |= qr_nodes_of(node);
		}
	}
	return nodes;
}

static void heal_and_end(struct story *story)
{
	for (uint32_t f = 0; f < story->plan.fault_count; f++) {
		if (story->plan.faults[f].kind == SIM_FAULT_ONE_WAY)
			story_heal(story, f);
	}
	(void)suspects_within(story, 2);
	assert_int_equal(suspects_within(story, 2), 0);
	for (qr_node node = 1; node <= 3; node++)
		assert_int_equal(dp_core_network(core_of(story, node)), WIRE_NETWORK_UP);
	story->world.quiet = false;
	story_end(story);
}

/** Others lead, no reader waits at the node, and no leader offers it as a successor. */
static bool is_shunned(const struct story *story, qr_node node)
{
	for (qr_group g = 1; g <= GROUPS; g++) {
		qr_node leader = sim_oracle_leader(&story->world, g);
		struct wire_status_group status;

		if (leader == 0 || leader == node ||
		    dp_read_is_current(core_of(story, node),
				       sim_node_group(&story->world.nodes[node], g)))
			return false;
		assert_int_equal(dp_core_describe_group(core_of(story, leader), g - 1, &status),
				 QR_OK);
		for (uint32_t p = 0; p < status.peer_count; p++) {
			if (status.peers[p].connected == (status.peers[p].node == node))
				return false;
		}
	}
	return true;
}

static void a_node_with_a_failed_card_steps_back_and_knows_why(void **state)
{
	(void)state;
	for (uint64_t seed = 0; seed < 12; seed += SEED_STEP) {
		enum wire_network how = WIRE_NETWORK_CUT_OFF + (unsigned)(seed % 3);
		struct story *story = begin(100 + seed, seed & 1, seed & 2);
		qr_node node = story_leader(story);

		fail_card(story, node, how);
		story_run(story, 6 * STORY_ELECTION_NS);
		assert_true(is_shunned(story, node));
		story->world.quiet = true;
		assert_int_equal(suspects_within(story, 7), qr_nodes_of(node));
		assert_true(is_shunned(story, node));
		for (qr_node n = 1; n <= 3; n++)
			assert_int_equal(dp_core_network(core_of(story, n)), n == node ? how : 0);
		heal_and_end(story);
	}
}

static void a_node_whose_peers_are_stopped_is_not_blamed(void **state)
{
	(void)state;
	for (unsigned pauses = 0; pauses <= 1; pauses++) {
		struct story *story = begin(120 + pauses, true, false);
		struct sim_fault fault = {.kind = pauses ? SIM_FAULT_PAUSE : SIM_FAULT_KILL};

		for (fault.a = 2; fault.a <= 3; fault.a++)
			(void)story_fault(story, fault, 50 * STORY_SECOND);
		for (unsigned second = 0; second < 60; second++) {
			assert_int_equal(suspects_within(story, 1), 0);
			assert_int_equal(dp_core_network(core_of(story, 1)), WIRE_NETWORK_UP);
		}
		heal_and_end(story);
	}
}

static void one_broken_path_blames_no_card(void **state)
{
	struct story *story = begin(122, true, false);

	(void)state;
	cut(story, 1, 2);
	assert_int_equal(suspects_within(story, 50), 0);
	heal_and_end(story);
}

static void cards_restart_late_if_the_switch_may_be_dead(void **state)
{
	struct story *story = begin(123, true, false);

	(void)state;
	fail_card(story, 1, WIRE_NETWORK_CUT_OFF);
	fail_card(story, 2, WIRE_NETWORK_CUT_OFF);
	assert_int_equal(suspects_within(story, 35), 0);
	assert_int_equal(qr_nodes_count(suspects_within(story, 20)), 3);
	heal_and_end(story);
}

static void a_new_link_gets_time_to_start_forwarding(void **state)
{
	struct story *story = begin(124, true, false);

	(void)state;
	fail_card(story, 1, WIRE_NETWORK_CUT_OFF);
	story_run(story, 10 * STORY_SECOND);
	assert_false(dp_core_check_card(core_of(story, 1),
					&(struct wire_card){.state = WIRE_NETWORK_NO_LINK}));
	assert_int_equal(dp_core_network(core_of(story, 1)), WIRE_NETWORK_NO_LINK);
	assert_int_equal(suspects_within(story, 35), 0);
	assert_int_equal(suspects_within(story, 20), qr_nodes_of(1));
	heal_and_end(story);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_node_with_a_failed_card_steps_back_and_knows_why),
		cmocka_unit_test(a_node_whose_peers_are_stopped_is_not_blamed),
		cmocka_unit_test(one_broken_path_blames_no_card),
		cmocka_unit_test(cards_restart_late_if_the_switch_may_be_dead),
		cmocka_unit_test(a_new_link_gets_time_to_start_forwarding),
	};

	return cmocka_run_group_tests_name("sim/contact", tests, NULL, NULL);
}

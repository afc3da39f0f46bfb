/*
 * A node's number passes to a new machine, while a peer still has an old configuration, and while
 * the earlier holder's datagrams keep arriving. The oracle checks all properties throughout.
 */
#include "dataplane/node/lookup.h"
#include "tests/sim/story.h"

#define REUSED 3
#define NODE(number) ((qr_nodes)1 << (number))

static const struct raft_group *raft_of(const struct story *story, qr_node node)
{
	return &story_group(story, node)->replica->raft;
}

static void stop(struct story *story, qr_node node, qr_ns for_ns)
{
	STORY_AWAIT(story,
		    story->world.nodes[node].up && sim_node_crash(&story->world, node, true,
								  story->world.now_ns + for_ns));
}

static uint32_t isolate(struct story *story, qr_node node)
{
	return story_fault(story, (struct sim_fault){.kind = SIM_FAULT_ISOLATE, .a = node},
			   STORY_FOR_EVER);
}

/* True if these members are committed. Otherwise the leader is asked for them. */
static bool has_members(struct story *story, qr_nodes voters, qr_nodes learners)
{
	qr_node leader = sim_oracle_leader(&story->world, 1);
	const struct raft_group *raft = leader != 0 ? raft_of(story, leader) : NULL;

	if (raft == NULL || qr_configuration_is_joint(&raft->configuration))
		return false;
	if (raft->configuration.voters == voters && raft->configuration.learners == learners)
		return raft->commit >= raft->configuration_index;
	(void)!dp_core_change_members(story->world.nodes[leader].core, 1,
				      &(struct dp_change){.known = raft->configuration_index,
							  .voters = voters,
							  .learners = learners});
	sim_node_wake(&story->world, leader);
	return false;
}

static void change(struct story *story, qr_nodes voters, qr_nodes learners)
{
	STORY_AWAIT(story, has_members(story, voters, learners));
}

static bool can_vote(const struct story *story)
{
	return sim_node_group(&story->world.nodes[REUSED], 1) != NULL &&
	       !raft_of(story, REUSED)->founding && !raft_of(story, REUSED)->state.amnesia;
}

/* Three founders and a spare node. The seed chooses the engine and the security. */
static struct story *begin(uint64_t seed)
{
	struct story *story = story_create(seed, 4);

	story->plan.configuration = (struct qr_configuration){
		.voters = NODE(1) | NODE(2) | NODE(REUSED), .learners = NODE(4)};
	story->plan.rules[1].engine = seed % 2 != 0 ? QR_ENGINE_PAXOS : QR_ENGINE_RAFT;
	story->plan.security_step_ns = seed % 4 >= 2 ? 10 * STORY_SECOND : 0;
	story->plan.ticket_life_ns = 60 * STORY_SECOND;
	story->plan.appends_per_second = 100;
	story_begin(story);
	story->world.keeps_packets = true;
	return story;
}

static void replace(struct story *story)
{
	stop(story, REUSED, 10 * STORY_MS);
	sim_joins_reuse(&story->world, REUSED);
}

/* The new holder is cut off just after it has copied the entry that made the old one sole voter. */
static void an_old_configuration_gives_no_vote(void **state)
{
	(void)state;
	for (uint64_t seed = 0; seed < 4; seed++) {
		struct story *story = begin(seed);
		uint32_t cut;

		change(story, NODE(REUSED), NODE(4));
		story_run_acked(story, 1500);
		change(story, NODE(4), 0);
		replace(story);
		change(story, NODE(4), NODE(REUSED));
		STORY_AWAIT_IN(story, STORY_MS / 20, 10 * STORY_SECOND,
			       sim_node_group(&story->world.nodes[REUSED], 1) != NULL &&
				       raft_of(story, REUSED)->configuration.voters ==
					       NODE(REUSED) &&
				       raft_of(story, REUSED)->configuration.voters_outgoing == 0);
		cut = isolate(story, REUSED);
		story_run(story, 4 * STORY_SECOND);
		assert_int_equal(raft_of(story, REUSED)->configuration.voters, NODE(REUSED));
		assert_false(can_vote(story));
		story_heal(story, cut);
		STORY_AWAIT(story, can_vote(story));
		sim_members_restore(&story->world);
		story_end(story);
	}
}

/* Node 1 has missed all changes of members, so it takes itself and the new holder for a quorum. */
static void a_stale_voter_gets_no_vote(void **state)
{
	(void)state;
	for (uint64_t seed = 0; seed < 4; seed++) {
		struct story *story = begin(seed);
		uint32_t cut = isolate(story, 1);
		uint32_t split;

		change(story, NODE(2) | NODE(4), 0);
		story_run_acked(story, 1500);
		replace(story);
		change(story, NODE(2) | NODE(4), NODE(REUSED));
		STORY_AWAIT_IN(story, STORY_MS / 50, 10 * STORY_SECOND,
			       sim_node_group(&story->world.nodes[REUSED], 1) != NULL &&
				       raft_of(story, REUSED)->leader != 0);
		split = story_fault(story,
				    (struct sim_fault){.kind = SIM_FAULT_SPLIT,
						       .amount = NODE(1) | NODE(REUSED)},
				    STORY_FOR_EVER);
		story_heal(story, cut);
		story_run(story, 5 * STORY_SECOND);
		assert_int_not_equal(raft_of(story, 1)->role, QR_ROLE_LEADER);
		story_heal(story, split);
		STORY_AWAIT(story, can_vote(story));
		sim_members_restore(&story->world);
		story_end(story);
	}
}

/* The old machine still runs, with its disk, the key and the address. */
static void the_earlier_holder_is_not_heard(void **state)
{
	(void)state;
	for (uint64_t seed = 0; seed < 4; seed++) {
		struct story *story = begin(seed);
		struct sim_world *world = &story->world;
		qr_node leader;

		stop(story, REUSED, STORY_MS);
		story_run_acked(story, 100);
		change(story, NODE(1) | NODE(2) | NODE(4), 0);
		leader = story_leader(story);
		sim_joins_reassign(world, REUSED);
		story_run(story, STORY_SECOND);
		change(story, NODE(1) | NODE(2) | NODE(4), NODE(REUSED));
		story_run(story, 3 * STORY_SECOND);
		assert_true(story_drops(story, leader, WIRE_DROP_FOREIGN) > 0);
		assert_true(story_drops(story, REUSED, WIRE_DROP_FOREIGN) > 0);
		assert_int_equal(raft_progress_of(raft_of(story, leader), REUSED)->match, 0);
		assert_int_equal(dp_core_find_peer(world->nodes[leader].core, REUSED)->incarnation,
				 0);
		replace(story);
		STORY_AWAIT(story, can_vote(story));
		sim_members_restore(&story->world);
		story_end(story);
	}
}

static void disturb(struct story *story)
{
	static const enum sim_fault_kind kinds[] = {SIM_FAULT_ISOLATE, SIM_FAULT_SPLIT,
						    SIM_FAULT_POWER, SIM_FAULT_PAUSE,
						    SIM_FAULT_LOSS};
	struct sim_world *world = &story->world;
	struct sim_fault fault = {.kind = kinds[sim_between(world, 0, 4)]};
	qr_ns for_ns = sim_between(world, STORY_MS, 2 * STORY_SECOND);
	uint32_t number;

	fault.a = (uint8_t)sim_between(world, 1, 4);
	fault.amount = 2 * (uint32_t)sim_between(world, 1, 14);
	story_run(story, sim_between(world, 0, 20 * STORY_MS));
	number = story_fault(story, fault, for_ns);
	story_run(story, for_ns);
	story_heal(story, number);
}

/* Three holders follow each other under random faults, while the network replays old datagrams. */
static void holders_follow_each_other(void **state)
{
	(void)state;
	for (uint64_t seed = 0; seed < 24; seed += SEED_STEP) {
		struct story *story = begin(seed);
		uint32_t replay = story_fault(
			story, (struct sim_fault){.kind = SIM_FAULT_REPLAY, .amount = 20},
			STORY_FOR_EVER);

		for (unsigned round = 0; round < 3; round++) {
			uint32_t cut = isolate(story, (qr_node)sim_between(&story->world, 1, 4));

			change(story, NODE(1) | NODE(2) | NODE(4), 0);
			replace(story);
			change(story, NODE(1) | NODE(2) | NODE(4), NODE(REUSED));
			story_heal(story, cut);
			disturb(story);
			disturb(story);
			STORY_AWAIT(story, can_vote(story));
			change(story, NODE(1) | NODE(2) | NODE(REUSED), 0);
			disturb(story);
		}
		story_heal(story, replay);
		sim_members_restore(&story->world);
		story_end(story);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_old_configuration_gives_no_vote),
		cmocka_unit_test(a_stale_voter_gets_no_vote),
		cmocka_unit_test(the_earlier_holder_is_not_heard),
		cmocka_unit_test(holders_follow_each_other),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/*
 * Nodes whose disks are not what they take them for: not mounted at boot, or an older copy. The
 * oracle looks whether anything that was acknowledged is lost.
 */
#include "tests/sim/story.h"

static void stop(struct story *story, qr_node node, qr_ns for_ns)
{
	STORY_AWAIT(story,
		    sim_node_crash(&story->world, node, false, story->world.now_ns + for_ns));
}

static const struct raft_group *raft_of(const struct story *story, qr_node node)
{
	return &story_group(story, node)->replica->raft;
}

static bool counts(const struct story *story, qr_node node)
{
	return sim_node_group(&story->world.nodes[node], 1) != NULL &&
	       !raft_of(story, node)->founding && !raft_of(story, node)->state.amnesia;
}

/* Two of three have the newest records; one of them starts empty, beside the one that lacks them.
 */
static void an_empty_disk_and_one_that_lags_elect_nobody(void **state)
{
	(void)state;
	for (uint64_t seed = 300; seed < 306; seed += SEED_STEP) {
		struct story *story = story_create(seed, 3);
		qr_node leader;
		qr_node emptied;
		qr_node lags;
		qr_ns back_ns;

		story_begin(story);
		story_run_acked(story, 500);
		leader = story_leader(story);
		lags = story_next(story, leader, 1);
		emptied = story_next(story, leader, 2);
		stop(story, lags, 3 * STORY_SECOND);
		story_run_acked(story, 500);
		back_ns = story->world.now_ns + 20 * STORY_SECOND;
		stop(story, leader, 20 * STORY_SECOND);
		stop(story, emptied, STORY_SECOND);
		sim_empty(&story->world, emptied);
		STORY_AWAIT(story, story->world.nodes[lags].up && story->world.nodes[emptied].up);
		story_run(story, 10 * STORY_SECOND);
		assert_true(story->world.now_ns < back_ns);
		assert_int_equal(sim_oracle_leader(&story->world, 1), 0);
		assert_true(raft_of(story, emptied)->state.amnesia);
		STORY_AWAIT(story, counts(story, emptied));
		story_end(story);
	}
}

static void an_emptied_follower_is_filled_and_counts_again(void **state)
{
	(void)state;
	for (uint64_t seed = 310; seed < 316; seed += SEED_STEP) {
		struct story *story = story_create(seed, 3);
		qr_node emptied;

		story_begin(story);
		story_run_acked(story, 1000);
		emptied = story_next(story, story_leader(story), (qr_node)(seed % 3));
		stop(story, emptied, STORY_SECOND);
		sim_empty(&story->world, emptied);
		STORY_AWAIT(story, counts(story, emptied));
		stop(story, story_next(story, emptied, 1), 5 * STORY_SECOND);
		story_run_acked(story, 300); /* with its help */
		story_end(story);
	}
}

/* The node finds an empty disk again, and writes the same slot. That breaks no promise. */
static void an_empty_disk_loses_its_first_write(void **state)
{
	struct story *story = story_create(320, 3);
	struct sim_disk *disk;
	qr_node emptied;

	(void)state;
	story_begin(story);
	story_run_acked(story, 100);
	emptied = story_next(story, story_leader(story), 1);
	disk = &story->world.nodes[emptied].disk;
	stop(story, emptied, STORY_SECOND);
	sim_empty(&story->world, emptied);
	disk->lose_writes = 1;
	STORY_AWAIT_IN(story, STORY_MS / 100, 10 * STORY_SECOND, disk->lose_writes == 0);
	stop(story, emptied, STORY_SECOND);
	STORY_AWAIT(story, counts(story, emptied));
	story_end(story);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_empty_disk_and_one_that_lags_elect_nobody),
		cmocka_unit_test(an_emptied_follower_is_filled_and_counts_again),
		cmocka_unit_test(an_empty_disk_loses_its_first_write),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

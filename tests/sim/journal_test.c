/* Stories of damaged journals. The oracle checks that every acknowledged record survives. */
#include "tests/sim/journal.h"

#include "tests/sim/story.h"

#define SEEDS 8u

static struct story *begin(uint64_t seed, qr_node nodes)
{
	struct story *story = story_create(seed, nodes);

	story->plan.group_count = 2;
	story->plan.journal_writers = 1;
	story->plan.geometry.segment_blocks = 256;
	story->plan.snapshot_blocks = 256;
	story_begin(story);
	story_run(story, seed * 170 * STORY_MS);
	return story;
}

static void cut_power(struct story *story, qr_node node, enum sim_journal_damage damage,
		      qr_ns for_ns)
{
	sim_journal_plan_damage(&story->world.nodes[node].disk, damage);
	assert_true(sim_node_crash(&story->world, node, true, story->world.now_ns + for_ns));
}

/** @return the replicas that have lost something. */
static uint64_t end(struct story *story)
{
	const struct sim_journal_count count = story->world.count.journal;

	story_run_acked(story, 200);
	story_end(story);
	return count.lost_entries + count.lost_votes;
}

static void a_single_node_survives_a_flipped_bit(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		struct story *story = begin(seed, 1);

		cut_power(story, 1, SIM_JOURNAL_BIT, STORY_MS);
		assert_int_equal(end(story), 0);
	}
}

/** Only the leader and one follower have the newest records, and the leader returns last. */
static void a_damaged_follower_waits_for_the_other_copy(void **state)
{
	uint64_t losses = 0;

	(void)state;
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		struct story *story = begin(seed, 3);
		qr_node leader = story_leader(story);

		cut_power(story, story_next(story, leader, 2), SIM_JOURNAL_SOUND, 3 * STORY_SECOND);
		story_run(story, 2 * STORY_SECOND);
		cut_power(story, story_next(story, leader, 1),
			  seed % 4 == 0 ? SIM_JOURNAL_MISSING : SIM_JOURNAL_BLOCK, STORY_SECOND);
		cut_power(story, leader, SIM_JOURNAL_SOUND, 6 * STORY_SECOND);
		story_run(story, 6 * STORY_SECOND);
		losses += end(story);
	}
	assert_true(losses != 0);
}

static void one_sound_journal_repairs_two_damaged_ones(void **state)
{
	uint64_t losses = 0;

	(void)state;
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		struct story *story = begin(seed, 3);

		story->world.quiet = true;
		story_run(story, seed * 60 * STORY_MS); /* all three have every record */
		for (qr_node node = 1; node <= 3; node++) {
			cut_power(story, node, node == 3 ? SIM_JOURNAL_SOUND : SIM_JOURNAL_BLOCK,
				  STORY_MS);
		}
		story->world.quiet = false;
		losses += end(story);
	}
	assert_true(losses != 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_single_node_survives_a_flipped_bit),
		cmocka_unit_test(a_damaged_follower_waits_for_the_other_copy),
		cmocka_unit_test(one_sound_journal_repairs_two_damaged_ones),
	};

	return cmocka_run_group_tests_name("sim/journal", tests, NULL, NULL);
}

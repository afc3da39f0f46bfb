/* Stories of logs in which most records are spilled. */
#include "tests/sim/story.h"

static struct story *create(uint64_t seed)
{
	struct story *story = story_create(seed, 3);

	story->plan.inline_max_bytes = story->plan.entry_max_bytes = 2048;
	story->plan.record_bytes = story->plan.record_max_bytes;
	story->plan.attributed_percent = 50;
	story->plan.uses_receipts = true;
	story->plan.snapshot_blocks = 32;
	story->plan.retention_blocks = 128;
	return story;
}

static void retention_keeps_up_with_steady_spills(void **state)
{
	struct story *story = create(1);

	(void)state;
	story->plan.geometry.segment_blocks *= 8; /* Few segments then begin with a record. */
	story_begin(story);
	for (unsigned step = 0; step < 20; step++) {
		const struct store_log *log = story_group(story, story_leader(story))->log;

		story_run_acked(story, 20);
		assert_in_range(store_log_last(log) - store_log_start(log).before, 0, 400);
	}
	story_end(story);
}

static bool has_half_a_spill(const struct story *story)
{
	return story->world.oracle.logs[1].spilled_bytes != 0 &&
	       story_group(story, story_leader(story))->leader.held_until_ns != 0;
}

static void a_leader_loses_power_inside_a_spill(void **state)
{
	struct story *story = create(2);

	(void)state;
	story->plan.write_depth = 1;
	story_begin(story);
	for (unsigned cut = 0; cut < 4; cut++) {
		STORY_AWAIT_IN(story, STORY_MS / 10, 60 * STORY_SECOND, has_half_a_spill(story));
		assert_true(sim_node_crash(&story->world, story_leader(story), true,
					   story->world.now_ns + STORY_MS));
		story_run(story, 4 * STORY_ELECTION_NS);
		story_run_acked(story, 10);
	}
	story_end(story);
}

static void an_abandoned_spill_does_not_stay_last(void **state)
{
	struct story *story = create(4);

	(void)state;
	story->plan.write_depth = 1;
	story_begin(story);
	STORY_AWAIT_IN(story, STORY_MS / 10, 60 * STORY_SECOND, has_half_a_spill(story));
	story_group(story, story_leader(story))->leader.next_spill_ns = UINT64_MAX;
	dp_parts_forget(&story->world.nodes[story_leader(story)].core->clients.large_parts, 1);
	story->world.quiet = true;
	story_run(story, 2 * STORY_SECOND);
	assert_int_equal(story->world.oracle.logs[1].spilled_bytes, 0);
	story_group(story, story_leader(story))->leader.next_spill_ns = 0;
	story_end(story);
}

static void spills_continue_after_full_disks(void **state)
{
	struct story *story = create(3);

	(void)state;
	story_begin(story);
	story_run_acked(story, 50);
	story_fill_disks(story, qr_nodes_of(1) | qr_nodes_of(2) | qr_nodes_of(3));
	story_run(story, 5 * STORY_SECOND);
	story_fill_disks(story, 0);
	story_run_acked(story, 50);
	story_end(story);
}

static struct dp_read *read_inside_a_spill(const struct story *story, struct dp_core **ret_core)
{
	for (qr_node node = 1; node <= 3; node++) {
		struct dp_read *reads = story->world.nodes[node].core->clients.reads;

		*ret_core = story->world.nodes[node].core;
		for (struct dp_read *read = reads; read < reads + DP_READS_MAX; read++) {
			if (read->used && read->spilled.count != 0)
				return read;
		}
	}
	return NULL;
}

static void a_trim_ends_a_read_inside_a_spill(void **state)
{
	struct story *story = create(5);
	struct dp_core *core;
	struct dp_read *read;

	(void)state;
	story_begin(story);
	story_run_acked(story, 100);
	story->world.rereads = true;
	sim_client_end(&story->world, 1);
	STORY_AWAIT_IN(story, STORY_MS / 50, 60 * STORY_SECOND,
		       (read = read_inside_a_spill(story, &core)) != NULL);
	read->burst_ns =
		story->world.now_ns + 60 * STORY_SECOND; /* a long pause of a paced reply */
	STORY_AWAIT_IN(story, STORY_MS / 50, 60 * STORY_SECOND,
		       store_log_start(read->group->log).offset > read->next);
	assert_true(read->used);
	read->burst_ns = core->clients.slots_due_ns = 0;
	sim_node_turn(&story->world, core->config.node);
	assert_false(read->used);
	story_end(story);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(retention_keeps_up_with_steady_spills),
		cmocka_unit_test(a_leader_loses_power_inside_a_spill),
		cmocka_unit_test(an_abandoned_spill_does_not_stay_last),
		cmocka_unit_test(spills_continue_after_full_disks),
		cmocka_unit_test(a_trim_ends_a_read_inside_a_spill),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

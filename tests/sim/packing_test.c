/* Stories of packing. frames.c checks every punch, and the oracle checks every record. */
#include "storage/engine/internal.h"
#include "tests/sim/journal.h"
#include "tests/sim/rot.h"

static struct story *create(uint64_t seed, qr_node nodes)
{
	struct story *story = story_create(seed, nodes);

	story->plan.pack_delay_ns = 100 * STORY_MS;
	story->plan.appends_per_second = 100;
	story->plan.burst = 1;
	story->plan.snapshot_blocks = 0; /* recovery reads every frame */
	return story;
}

static uint32_t count_holes(const struct story *story, qr_node node)
{
	const struct sim_media *media = &story->world.nodes[node].disk.media;
	uint32_t count = 0;

	for (qr_block block = 0; sim_media_block(media, 1, block) != NULL; block++)
		count += sim_media_is_hole(media, sim_media_place(media, 1, block));
	return count;
}

static bool is_packed(const struct story *story, qr_node node)
{
	return story_all_run(story) &&
	       count_holes(story, node) + story->plan.geometry.stride_blocks >=
		       store_log_tail(story_group(story, node)->log);
}

static void fill_and_pack(struct story *story)
{
	story_begin(story);
	story_run_acked(story, 300);
	story->world.quiet = true;
	story_run(story, 5 * STORY_SECOND);
	for (qr_node node = 1; node <= story->plan.node_count; node++) {
		STORY_AWAIT(story, is_packed(story, node));
	}
}

static void restart(struct story *story, qr_node node)
{
	assert_true(sim_node_crash(&story->world, node, true, story->world.now_ns + STORY_MS));
}

static void a_restart_continues_where_the_packer_was(void **state)
{
	struct story *story = create(1, 1);

	(void)state;
	fill_and_pack(story);
	story_run(story, STORY_SECOND);
	restart(story, 1);
	STORY_AWAIT(story, story_all_run(story));
	assert_false(store_pack_is_due(story_group(story, 1)->log));
	story_end(story);
}

/** Packed spans lie between dense ones, and the frames take several blocks. */
static void an_inflated_copy_is_punched_again_and_loses_nothing(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 3; seed += SEED_STEP) {
		struct story *story = create(seed, 1);
		struct sim_frames_count *count = &story->world.count.frames;
		struct sim_frames_count before;

		story_begin(story);
		for (unsigned phase = 0; phase < 5; phase++) {
			story->plan.record_bytes = phase % 2 == 0 ? 2000 : 16000;
			story_run_acked(story, 100);
		}
		story->world.quiet = true;
		story_run(story, 5 * STORY_SECOND);
		before = *count;
		story->world.nodes[1].disk.media.groups[1].is_inflated = true;
		restart(story, 1);
		STORY_AWAIT(story, count->deleted > before.deleted + 3);
		restart(story, 1);
		story_run(story, 5 * STORY_SECOND);
		assert_false(store_pack_is_due(story_group(story, 1)->log));
		assert_true(count->packed >= 2 * before.packed);
		assert_true(count->deleted - before.deleted > count->packed - before.packed);
		story_scrub(story, 1, 0);
		STORY_AWAIT(story, story_scrub_ended(story, 1));
		assert_int_equal(story_scrubbed(story, 1).damaged, 0);
		story_end(story);
	}
}

static void readers_find_frames_that_the_slots_do_not_name(void **state)
{
	struct story *story = create(1, 1);

	(void)state;
	fill_and_pack(story);
	story_group(story, 1)->log->slots.current.packed_end = 0;
	story_scrub(story, 1, 0);
	STORY_AWAIT(story, story_scrub_ended(story, 1));
	assert_int_equal(story_scrubbed(story, 1).damaged, 0);
	story_end(story);
}

static void a_damaged_frame_is_repaired_and_packed_again(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 4; seed++) {
		struct story *story = create(seed, 3);

		fill_and_pack(story);
		assert_true(rot_flip(story, 2, 20) && rot_flip(story, 2, 70));
		assert_in_range(rot_count(story, 2), 17, 32); /* two spans, less their gaps */
		if (seed % 2 == 0) {
			restart(story, 2);
		} else {
			story_scrub(story, 2, 0);
		}
		STORY_AWAIT(story, rot_count(story, 2) == 0 && is_packed(story, 2));
		story_end(story);
	}
}

static void a_repair_waits_for_space(void **state)
{
	struct story *story = create(1, 3);

	(void)state;
	story->plan.journal_writers = 1;
	story->plan.scrub_bytes_per_second = 1u << 20;
	fill_and_pack(story);
	story_fill_disks(story, qr_nodes_of(2));
	assert_true(rot_flip(story, 2, 20));
	STORY_AWAIT(story, store_repair_lacks_space(story_group(story, 2)->log));
	assert_int_not_equal(store_log_condition(story_group(story, 2)->log), QR_POISONED);
	story_fill_disks(story, 0);
	STORY_AWAIT(story, rot_count(story, 2) == 0 && is_packed(story, 2));
	story_end(story);
}

static bool is_at(const struct story *story, enum store_pack_phase phase)
{
	const struct sim_node *node = &story->world.nodes[1];

	return node->up && node->core->shared.pack.packer.phase == phase;
}

static void a_sole_copy_survives_crashes_and_lost_frames(void **state)
{
	static const enum store_pack_phase phases[] = {STORE_PACK_WRITE, STORE_PACK_CHECK,
						       STORE_PACK_PUNCH};

	(void)state;
	for (uint32_t seed = 1; seed <= 4; seed++) {
		struct story *story = create(seed, 1);

		story->plan.journal_writers = seed % 2;
		story->plan.geometry = (struct store_geometry){
			.segment_blocks = 960, .stride_blocks = seed <= 2 ? 16 : 160};
		story->plan.window_blocks = 320;
		story->plan.record_bytes = 5000;
		story->plan.lost_frames_percent = 20;
		story_begin(story);
		for (uint32_t round = 0; round < 9; round++) {
			uint64_t goal = story->world.count.frames.packed + round % 2 * 8 / seed;

			STORY_AWAIT_IN(story, STORY_MS / 20, 60 * STORY_SECOND,
				       story->world.count.frames.packed >= goal &&
					       is_at(story, phases[round % 3]));
			restart(story, 1);
		}
		story_end(story);
	}
}

static uint32_t count_stored_twice(const struct story *story)
{
	const struct sim_media *media = &story->world.nodes[1].disk.media;
	uint32_t count = 0;

	for (uint32_t s = 0; s < media->groups[1].segment_count; s++) {
		const struct sim_packed *packed = media->groups[1].segments[s].packed;

		for (uint32_t b = 0; packed != NULL && b < media->segment_blocks; b++)
			count += packed[b].frame != 0 && !packed[b].is_hole;
	}
	return count;
}

static void an_interrupted_punch_is_finished(void **state)
{
	struct story *story = create(1, 1);

	(void)state;
	story_begin(story);
	for (uint32_t round = 0; round < 20; round++) {
		story_run(story, 2 * STORY_SECOND);
		STORY_AWAIT_IN(story, STORY_MS / 20, 60 * STORY_SECOND,
			       is_at(story, STORE_PACK_PUNCH));
		restart(story, 1);
	}
	story_run_acked(story, 50);
	story->world.quiet = true;
	STORY_AWAIT(story, count_stored_twice(story) == 0);
	story_end(story);
}

static void a_full_disk_is_packed_from_the_reserve(void **state)
{
	struct story *story = create(1, 1);

	(void)state;
	story->plan.pack_delay_ns = 5 * STORY_SECOND;
	story->plan.reclaim_ns = 60 * STORY_SECOND;
	story->plan.reserve_blocks = 16;
	story_begin(story);
	story_run_acked(story, 200);
	story_fill_disks(story, qr_nodes_of(1));
	STORY_AWAIT(story, store_log_condition(story_group(story, 1)->log) == QR_NO_SPACE);
	assert_int_equal(story->world.count.frames.packed, 0);
	story_run(story, STORY_SECOND);
	story_run_acked(story, 100);
	story_fill_disks(story, 0);
	story_end(story);
}

/** The others do not pack, so they send faster than the packer works, and no switch arrives. */
static void a_new_replica_never_holds_the_whole_log_unpacked(void **state)
{
	struct story *story = create(1, 3);
	qr_block end;
	qr_node away;
	uint32_t cut;

	(void)state;
	story->plan.pack_delay_ns = 0;
	story->plan.disk_min_ns = story->plan.disk_max_ns = 20 * STORY_MS;
	story_begin(story);
	away = story_next(story, story_leader(story), 1);
	cut = story_fault(story, (struct sim_fault){.kind = SIM_FAULT_ISOLATE, .a = away},
			  STORY_FOR_EVER);
	story_run(story, 100 * STORY_SECOND);
	story->world.quiet = true;
	story->world.nodes[away].core->config.pack_delay_ns = 100 * STORY_MS;
	story_run(story, 5 * STORY_SECOND);
	end = store_log_tail(story_group(story, story_leader(story))->log);
	story_heal(story, cut);
	for (unsigned step = 0; store_log_tail(story_group(story, away)->log) < end; step++) {
		assert_true(step < 1000);
		story_run(story, 200 * STORY_MS);
		assert_in_range(store_log_tail(story_group(story, away)->log) -
					count_holes(story, away),
				0, (uint64_t)6 * STORE_SPAN_BLOCKS);
	}
	story_end(story);
}

static void commits_do_not_wait_for_the_packer_of_a_lagging_voter(void **state)
{
	struct story *story = create(1, 3);
	struct dp_core *core;
	qr_node leader;
	qr_node away;
	uint32_t cut;

	(void)state;
	story->plan.pack_delay_ns = 0;
	story->plan.disk_min_ns = story->plan.disk_max_ns = 20 * STORY_MS;
	story_begin(story);
	leader = story_leader(story);
	away = story_next(story, leader, 1);
	core = story->world.nodes[away].core;
	cut = story_fault(story, (struct sim_fault){.kind = SIM_FAULT_ISOLATE, .a = away},
			  STORY_FOR_EVER);
	story_run(story, 100 * STORY_SECOND);
	core->config.pack_delay_ns = 100 * STORY_MS;
	story_heal(story, cut);
	STORY_AWAIT(story, dp_pack_holds_back(core, story_group(story, away)));
	cut = story_fault(
		story,
		(struct sim_fault){.kind = SIM_FAULT_ISOLATE, .a = story_next(story, leader, 2)},
		STORY_FOR_EVER);
	story_run(story, 2 * STORY_ELECTION_NS);
	for (unsigned step = 0; step < 100; step++) {
		assert_false(dp_pack_holds_back(core, story_group(story, away)));
		story_run(story, 20 * STORY_MS);
	}
	story_run_acked(story, 1);
	story_heal(story, cut);
	story_end(story);
}

/** The other groups keep the journal's tail before the records of the packed one. */
static void no_replay_reaches_a_hole(void **state)
{
	struct story *story = create(1, 1);

	(void)state;
	story->plan.group_count = 3;
	story->plan.journal_writers = 1;
	story->plan.spares_journal = true;
	story->plan.pack_delay_ns = STORY_MS;
	story->plan.geometry.segment_blocks = 960;
	story_begin(story);
	for (uint32_t round = 0; round < 18; round++) {
		uint64_t goal = story->world.count.frames.packed + 1 + round;

		STORY_AWAIT_IN(story, STORY_MS / 4, 60 * STORY_SECOND,
			       story->world.count.frames.packed >= goal);
		restart(story, 1);
	}
	story_end(story);
}

/** Three busy groups, each of which fills a few spans while the journal fills by half. */
static struct story *create_journaled(uint64_t seed, qr_node nodes)
{
	struct story *story = create(seed, nodes);

	story->plan.group_count = 3;
	story->plan.journal_writers = 1;
	story->plan.spares_journal = true;
	story->plan.geometry.segment_blocks = 4096;
	story->plan.appends_per_second = 1000;
	story->plan.pack_delay_ns = STORY_SECOND;
	return story;
}

static void run_until_framed(struct story *story, uint64_t blocks)
{
	uint64_t goal = story->world.count.journal.framed + blocks;

	STORY_AWAIT_IN(story, STORY_MS / 4, 60 * STORY_SECOND,
		       story->world.count.journal.framed >= goal);
}

static uint32_t count_unpunched(const struct story *story)
{
	const struct sim_media *media = &story->world.nodes[1].disk.media;
	const struct sim_packed *packed = media->groups[1].segments[0].packed;
	uint32_t count = 0;

	for (uint32_t b = 0; b < media->segment_blocks; b++)
		count += packed[b].has_space;
	return count;
}

static void busy_logs_are_written_back_as_frames_and_punched_later(void **state)
{
	struct story *story = create_journaled(1, 1);
	struct sim_journal_count *count = &story->world.count.journal;
	const struct sim_media *media = &story->world.nodes[1].disk.media;

	(void)state;
	story_begin(story);
	while (media->groups[1].segments[0].packed == NULL)
		run_until_framed(story, 1);
	assert_true(store_frames_may_cover(sim_node_group(&story->world.nodes[1], 1)->log, 0));
	run_until_framed(story, 1000);
	count->padded = 0;
	run_until_framed(story, 4000);
	assert_in_range(count->padded, 0, 4000 / 16);
	assert_int_not_equal(count_unpunched(story), 0);
	story->world.quiet = true;
	STORY_AWAIT(story, count_unpunched(story) == 0);
	story_end(story);
}

static void a_sole_copy_survives_crashes_while_the_journal_writes_frames(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 4; seed += SEED_STEP) {
		struct story *story = create_journaled(seed, 1);

		story->plan.lost_frames_percent = 20;
		story_begin(story);
		for (uint64_t round = 0; round < 8; round++) {
			run_until_framed(story, 1 + 20 * round);
			restart(story, 1);
		}
		assert_int_not_equal(story->world.count.journal.failed_frames, 0);
		story_end(story);
	}
}

static void frames_outlive_a_damaged_journal(void **state)
{
	(void)state;
	for (unsigned damage = SIM_JOURNAL_BLOCK; damage <= SIM_JOURNAL_MISSING; damage++) {
		struct story *story = create_journaled(damage, 3);

		story_begin(story);
		run_until_framed(story, 1000);
		sim_journal_plan_damage(&story->world.nodes[2].disk, damage);
		restart(story, 2);
		assert_int_equal(story->world.count.journal.damaged, 1);
		run_until_framed(story, 1000);
		story_end(story);
	}
}

/** A punch that reached the disk late would hit the new entries in a reused file. */
static void retention_overtakes_the_packer(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 4; seed++) {
		struct story *story = create(seed, 3);

		story->plan.snapshot_blocks = 16;
		story->plan.retention_ns = STORY_SECOND;
		story->plan.disk_max_ns = 20 * STORY_MS;
		story->plan.disk_late_percent = 10;
		story->plan.election_timeout_ns = 2 * STORY_SECOND;
		story_begin(story);
		story_run(story, 30 * STORY_SECOND);
		assert_true(story->world.count.frames.deleted != 0);
		story_end(story);
	}
}

static void a_file_system_without_holes_gets_one_frame(void **state)
{
	struct story *story = create(1, 1);

	(void)state;
	story->plan.cannot_punch = qr_nodes_of(1);
	story_begin(story);
	STORY_AWAIT(story, story->world.nodes[1].core->shared.pack.packer.cannot_punch);
	story_run(story, 3 * STORY_SECOND);
	assert_int_equal(story_group(story, 1)->log->frames.end, 1);
	assert_null(story->world.nodes[1].core->shared.pack.first);
	story_end(story);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(no_replay_reaches_a_hole),
		cmocka_unit_test(a_restart_continues_where_the_packer_was),
		cmocka_unit_test(an_inflated_copy_is_punched_again_and_loses_nothing),
		cmocka_unit_test(readers_find_frames_that_the_slots_do_not_name),
		cmocka_unit_test(a_damaged_frame_is_repaired_and_packed_again),
		cmocka_unit_test(a_repair_waits_for_space),
		cmocka_unit_test(a_sole_copy_survives_crashes_and_lost_frames),
		cmocka_unit_test(an_interrupted_punch_is_finished),
		cmocka_unit_test(a_full_disk_is_packed_from_the_reserve),
		cmocka_unit_test(a_new_replica_never_holds_the_whole_log_unpacked),
		cmocka_unit_test(commits_do_not_wait_for_the_packer_of_a_lagging_voter),
		cmocka_unit_test(busy_logs_are_written_back_as_frames_and_punched_later),
		cmocka_unit_test(a_sole_copy_survives_crashes_while_the_journal_writes_frames),
		cmocka_unit_test(frames_outlive_a_damaged_journal),
		cmocka_unit_test(retention_overtakes_the_packer),
		cmocka_unit_test(a_file_system_without_holes_gets_one_frame),
	};

	return cmocka_run_group_tests_name("sim/packing", tests, NULL, NULL);
}

/*
 * Clocks that disagree for days, and logs that give up what is old. That no record goes before its
 * time, and that the times of a log never go back, is checked after every turn (faults.c).
 */
#include "dataplane/node/cluster/clock.h"
#include "dataplane/node/group/life.h"
#include "tests/sim/story.h"

#define HOUR_NS ((int64_t)3600 * 1000000000)
#define DAY_NS (24 * HOUR_NS)
#define KEPT (40 * STORY_SECOND)

static struct story *begin(uint64_t seed, qr_node nodes)
{
	struct story *story = story_create(seed, nodes);

	story->plan.retention_ns = KEPT;
	story->plan.retention_hold_ns = STORY_SECOND;
	story_begin(story);
	return story;
}

static void set_clock(struct story *story, qr_node node, int64_t ahead_ns)
{
	story->world.nodes[node].wall_offset_ns = ahead_ns;
}

static struct dp_clock_view view(const struct story *story, qr_node node)
{
	struct dp_clock_view view;

	assert_true(story->world.nodes[node].up);
	dp_clock_view(story->world.nodes[node].core, &view);
	return view;
}

/** The first record that is kept. */
static qr_offset start_of(const struct story *story)
{
	return story->world.oracle.logs[1].start.offset;
}

/** Records of now go, when they are old enough. */
static void run_until_more_is_gone(struct story *story)
{
	qr_offset end = story->world.oracle.logs[1].record_count;
	qr_ns began_ns = story->world.now_ns;

	STORY_AWAIT_IN(story, STORY_STEP_NS, 4 * KEPT, start_of(story) > end);
	assert_true(story->world.now_ns - began_ns > KEPT - 2 * STORY_SECOND);
}

/** A leader that is not `node` any more. */
static void depose(struct story *story, qr_node node)
{
	assert_true(
		sim_node_crash(&story->world, node, false, story->world.now_ns + 5 * STORY_SECOND));
	STORY_AWAIT(story, sim_oracle_leader(&story->world, 1) != 0 &&
				   sim_oracle_leader(&story->world, 1) != node);
	story_run_acked(story, 100);
	STORY_AWAIT(story, story_all_run(story));
}

static void a_leader_ten_days_ahead_gives_up_nothing_young(void **state)
{
	static const int64_t jumps[] = {10 * DAY_NS, 365 * DAY_NS, -10 * DAY_NS, -365 * DAY_NS};

	(void)state;
	for (unsigned j = 0; j < 4; j++) {
		struct story *story = begin(400 + j, 3);
		qr_node leader = story_leader(story);
		struct dp_clock_view own;

		set_clock(story, leader, jumps[j]);
		run_until_more_is_gone(story);
		assert_int_equal(story_leader(story), leader);
		own = view(story, leader);
		assert_true(own.known && own.agreed && !own.paused);
		assert_true(own.off == qr_nodes_of(leader));
		assert_in_range(own.offset_ns - jumps[j] + (int64_t)STORY_SECOND, 0,
				2 * STORY_SECOND);
		own = view(story, story_next(story, leader, 1));
		assert_true(own.off == qr_nodes_of(leader) && own.heard == 14);
		assert_in_range(own.offset_ns + (int64_t)STORY_SECOND, 0, 2 * STORY_SECOND);
		story_end(story);
	}
}

/* What it wrote is as young under the next leader, and the times go on from there. */
static void what_a_wrong_clock_wrote_is_as_young_as_it_is(void **state)
{
	(void)state;
	for (unsigned j = 0; j < 4; j++) {
		struct story *story = begin(410 + j, 3);
		qr_node leader = story_leader(story);

		set_clock(story, leader, (j % 2 == 0 ? -10 : 10) * DAY_NS);
		if (j / 2 == 0) /* it does not remember what was agreed either */
			depose(story, story_next(story, leader, 1));
		story_run_acked(story, 1000);
		depose(story, story_leader(story));
		run_until_more_is_gone(story);
		story_end(story);
	}
}

static void clocks_that_all_differ_pause_it(void **state)
{
	struct story *story = begin(420, 3);
	qr_node leader = story_leader(story);
	qr_offset start;

	(void)state;
	run_until_more_is_gone(story);
	set_clock(story, story_next(story, leader, 1), 10 * DAY_NS);
	set_clock(story, story_next(story, leader, 2), -10 * DAY_NS);
	STORY_AWAIT(story, view(story, leader).paused);
	assert_false(view(story, leader).agreed);
	assert_true(view(story, leader).off == (14 & ~qr_nodes_of(leader)));
	start = start_of(story);
	story_run(story, 3 * KEPT);
	assert_int_equal(start_of(story), start);
	set_clock(story, story_next(story, leader, 1), 0);
	STORY_AWAIT(story, !view(story, leader).paused);
	run_until_more_is_gone(story);
	story_end(story);
}

/* All nodes are on one machine, or follow one wrong server; or there is one node. */
static void clocks_that_leap_together_make_nothing_old(void **state)
{
	(void)state;
	for (qr_node nodes = 1; nodes <= 3; nodes += 2) {
		struct story *story = begin(430 + nodes, nodes);
		qr_offset end;
		qr_ns leapt_ns;

		story_run(story, KEPT);
		end = story->world.oracle.logs[1].record_count;
		leapt_ns = story->world.now_ns;
		for (qr_node node = 1; node <= nodes; node++)
			set_clock(story, node, 10 * DAY_NS);
		STORY_AWAIT_IN(story, STORY_STEP_NS, 4 * KEPT, start_of(story) > end);
		assert_true(story->world.now_ns - leapt_ns > KEPT - 2 * STORY_SECOND);
		story_end(story);
	}
}

static void set_clocks(struct story *story, int64_t ahead_ns)
{
	for (qr_node node = 1; node <= story->plan.node_count; node++)
		set_clock(story, node, ahead_ns);
	story_run(story, 5 * STORY_SECOND);
}

/* After a step forward and back, all append times lie 30 days in the future. */
static void a_step_and_its_return_neither_hasten_nor_stop_retention(void **state)
{
	(void)state;
	for (unsigned j = 0; j < 4; j++) {
		struct story *story = begin(480 + j, j < 2 ? 1 : 3);

		story_run(story, KEPT / 4);
		set_clocks(story, (j % 2 == 0 ? 30 : -30) * DAY_NS);
		if (j >= 2)
			depose(story, story_leader(story));
		set_clocks(story, 0);
		assert_int_equal(start_of(story), 0);
		run_until_more_is_gone(story);
		story_end(story);
	}
}

static void a_restarted_node_remembers_the_step(void **state)
{
	struct story *story = begin(485, 3);
	qr_node leader = story_leader(story);

	(void)state;
	story_run(story, 5 * STORY_SECOND);
	set_clocks(story, 30 * DAY_NS);
	depose(story, leader);
	STORY_AWAIT(story, story->world.nodes[leader].core->cluster.clock.leap_ns > 29 * DAY_NS);
	story_end(story);
}

/* The simulator has no directory, so the test carries the leap across the restart. */
static void a_stored_step_outlasts_a_restart_of_all_nodes(void **state)
{
	struct story *story = begin(486, 1);
	struct sim_node *node = &story->world.nodes[1];
	struct qr_guarded_clock clock;
	struct qr_leap leap;
	uint64_t before_ns;

	(void)state;
	story_run(story, 5 * STORY_SECOND);
	before_ns = dp_clock_time(node->core);
	set_clocks(story, 30 * DAY_NS);
	leap = dp_core_leap(node->core);
	assert_true(sim_node_crash(&story->world, 1, false, story->world.now_ns + STORY_SECOND));
	STORY_AWAIT(story, story_all_run(story));
	dp_core_set_leap(node->core, leap);
	story_run(story, 2 * STORY_SECOND);
	/* The pause after a start is over. */
	node->core->cluster.clock.since_ns -= DAY_NS;
	node->core->cluster.clock.stepped_ns -= DAY_NS;
	clock = dp_clock_guarded(node->core, story_group(story, 1));
	assert_in_range(qr_age(&clock, before_ns), 5 * STORY_SECOND, 20 * STORY_SECOND);
	assert_in_range(qr_age(&clock, leap.at_ns), 5 * STORY_SECOND, 20 * STORY_SECOND);
	story_end(story);
}

static void full_disks_are_freed_in_time_after_a_step(void **state)
{
	struct story *story = begin(486, 3);
	qr_offset end;

	(void)state;
	story_run(story, 5 * STORY_SECOND);
	set_clocks(story, 30 * DAY_NS);
	end = story->world.oracle.logs[1].record_count;
	story_run(story, KEPT / 4);
	story_fill_disks(story, 14);
	set_clocks(story, 0);
	assert_int_equal(start_of(story), 0);
	STORY_AWAIT_IN(story, STORY_STEP_NS, 3 * KEPT, start_of(story) > end);
	story_fill_disks(story, 0);
	story_end(story);
}

static void await_commits(struct story *story)
{
	uint64_t offsets = story->world.count.offsets;

	STORY_AWAIT(story, story->world.count.offsets > offsets + 5);
}

/* The oracle checks that the group skips no record, and that no replaced member commits. */
static void a_group_outlasts_steps_and_full_disks(void **state)
{
	struct story *story = story_create(487, 3);
	uint64_t offsets;

	(void)state;
	story->plan.has_rivals = true;
	story->plan.retention_ns = 100 * KEPT;
	story_begin(story);
	for (int64_t days = 30; days >= -30; days -= 30) {
		set_clocks(story, days * DAY_NS);
		await_commits(story);
	}
	story_fill_disks(story, 14);
	story_run(story, KEPT);
	offsets = story->world.count.offsets;
	story_run(story, 5 * STORY_SECOND);
	assert_int_equal(story->world.count.offsets, offsets);
	story_fill_disks(story, 0);
	await_commits(story);
	story_end(story);
}

/* The whole cluster starts again, and all its clocks are behind. */
static void times_go_on_after_a_start_with_clocks_that_are_behind(void **state)
{
	(void)state;
	for (unsigned s = 0; s < 20; s++) {
		struct story *story = begin(440 + s, 3);

		story_run_acked(story, (uint64_t)100 * s);
		for (qr_node node = 1; node <= 3; node++) {
			set_clock(story, node, -DAY_NS);
			assert_true(sim_node_crash(&story->world, node, s % 2 == 0,
						   story->world.now_ns + STORY_SECOND));
		}
		STORY_AWAIT(story, story_all_run(story));
		story_run_acked(story, 200);
		story_end(story);
	}
}

/*
 * A machine with an empty battery boots in the last century, and at once leads a log that was idle.
 * It sends no such time to its peers, so their readings come only in turn.
 */
static void a_leader_that_has_just_started_backdates_nothing(void **state)
{
	(void)state;
	for (unsigned s = 0; s < 4; s++) {
		struct story *story = begin(470 + s, 3);
		qr_node leader = story_leader(story);
		qr_node booted = story_next(story, leader, 1);
		struct qr_event transfer = {.kind = QR_EVENT_TRANSFER, .peer = booted};

		story->world.quiet = true;
		story_run(story, KEPT / 2 + s * STORY_SECOND / 2);
		set_clock(story, booted, -10000 * DAY_NS);
		assert_true(sim_node_crash(&story->world, booted, false,
					   story->world.now_ns + STORY_MS));
		STORY_AWAIT(story, story_all_run(story));
		dp_group_step(story->world.nodes[leader].core, story_group(story, leader),
			      &transfer);
		STORY_AWAIT(story, sim_oracle_leader(&story->world, 1) == booted);
		story->world.quiet = false;
		story_run_acked(story, 100);
		run_until_more_is_gone(story);
		story_end(story);
	}
}

/* The monotonic clock almost stops, as it does while a virtual machine is suspended. */
static void a_slow_monotonic_clock_does_not_backdate_entries(void **state)
{
	struct story *story = begin(470, 1);
	const struct dp_core *core = story->world.nodes[1].core;

	(void)state;
	sim_node_set_clock(&story->world, 1, -900000);
	for (unsigned step = 0; step < 8; step++) {
		story_run(story, STORY_SECOND);
		assert_in_range(dp_clock_stamp(core), core->cluster.wall_ns,
				core->cluster.wall_ns + STORY_MS);
	}
	story_end(story);
}

/* Readings wait in a paused node's queue, and seem to come from clocks that are behind. */
static void a_pause_moves_no_clock(void **state)
{
	(void)state;
	for (qr_ns pause_s = 3; pause_s < 30; pause_s *= 2) {
		struct story *story = begin(490 + pause_s, 3);
		qr_node node = story_next(story, story_leader(story), 1);

		story_run(story, 5 * STORY_SECOND);
		(void)story_fault(story, (struct sim_fault){.kind = SIM_FAULT_PAUSE, .a = node},
				  pause_s * STORY_SECOND);
		story_run(story, pause_s * STORY_SECOND);
		for (unsigned step = 0; step < 500; step++) {
			story_run(story, 10 * STORY_MS);
			assert_in_range(view(story, node).offset_ns + 50 * (int64_t)STORY_MS, 0,
					100 * STORY_MS);
		}
		story_end(story);
	}
}

/* A core that is preempted before it receives a reading sees a clock that is ahead. */
static void one_early_reading_postdates_no_entry(void **state)
{
	struct story *story = begin(489, 3);
	const struct dp_core *core = story->world.nodes[1].core;
	qr_ns heard_ns;

	(void)state;
	story_run(story, 5 * STORY_SECOND);
	set_clock(story, core->peers[0].config.node, (int64_t)STORY_SECOND);
	for (qr_ns ahead_ns = 0; ahead_ns <= STORY_SECOND; ahead_ns += STORY_SECOND) {
		heard_ns = core->cluster.clock.readings[0].heard_ns;
		STORY_AWAIT(story, core->cluster.clock.readings[0].heard_ns != heard_ns);
		assert_in_range(dp_clock_stamp(core) - core->cluster.wall_ns - ahead_ns +
					50 * STORY_MS,
				0, 100 * STORY_MS);
	}
	story_end(story);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_leader_ten_days_ahead_gives_up_nothing_young),
		cmocka_unit_test(what_a_wrong_clock_wrote_is_as_young_as_it_is),
		cmocka_unit_test(clocks_that_all_differ_pause_it),
		cmocka_unit_test(clocks_that_leap_together_make_nothing_old),
		cmocka_unit_test(a_step_and_its_return_neither_hasten_nor_stop_retention),
		cmocka_unit_test(a_restarted_node_remembers_the_step),
		cmocka_unit_test(a_stored_step_outlasts_a_restart_of_all_nodes),
		cmocka_unit_test(full_disks_are_freed_in_time_after_a_step),
		cmocka_unit_test(a_group_outlasts_steps_and_full_disks),
		cmocka_unit_test(times_go_on_after_a_start_with_clocks_that_are_behind),
		cmocka_unit_test(a_leader_that_has_just_started_backdates_nothing),
		cmocka_unit_test(a_slow_monotonic_clock_does_not_backdate_entries),
		cmocka_unit_test(a_pause_moves_no_clock),
		cmocka_unit_test(one_early_reading_postdates_no_entry),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/*
 * Logs that give up what is old, and nodes that were away meanwhile.
 */
#include "consensus/wire/rows.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/leader/leader.h"
#include "dataplane/node/status/status.h"
#include "tests/sim/story.h"

#include <string.h>

#define ALL_OF_3 ((qr_nodes)(1u << 1 | 1u << 2 | 1u << 3))

static struct story *begin(uint64_t seed, uint32_t segments)
{
	struct story *story = story_create(seed, 3);

	story->plan.retention_blocks = segments * story->plan.geometry.segment_blocks;
	story->plan.retention_hold_ns = STORY_SECOND;
	story_begin(story);
	return story;
}

static const struct sim_log *log_of(const struct story *story)
{
	return &story->world.oracle.logs[1];
}

static uint32_t segments_of(const struct story *story, qr_node node)
{
	const struct sim_media_group *group = &story->world.nodes[node].disk.media.groups[1];

	return group->segment_count - group->segment_first;
}

/** Until the log begins after record `offset`. */
static void run_until_gone(struct story *story, qr_offset offset)
{
	STORY_AWAIT_IN(story, STORY_STEP_NS, 300 * STORY_SECOND,
		       log_of(story)->start.offset > offset);
}

static bool all_others_lack(const struct story *story, qr_node away, qr_index index)
{
	for (qr_node node = 1; node <= 3; node++) {
		if (node != away && store_log_origin(story_group(story, node)->log).index <= index)
			return false;
	}
	return true;
}

/** Until nobody has the next entry that the node lacks, and some time longer. */
static void run_until_it_is_lost(struct story *story, qr_node away)
{
	qr_index last = story_group(story, away)->status->last;

	run_until_gone(story, log_of(story)->record_count);
	STORY_AWAIT_IN(story, STORY_STEP_NS, 300 * STORY_SECOND,
		       all_others_lack(story, away, last + 50));
}

/** Nobody hears it until the log has gone on without it. @return the fault. */
static uint32_t fall_behind(struct story *story, qr_node away)
{
	uint32_t cut = story_fault(story, (struct sim_fault){.kind = SIM_FAULT_ISOLATE, .a = away},
				   STORY_FOR_EVER);

	run_until_it_is_lost(story, away);
	return cut;
}

/** It is heard again, and begins to fetch. */
static void begin_to_fill(struct story *story, qr_node away, uint32_t cut)
{
	story_heal(story, cut);
	STORY_AWAIT_IN(story, STORY_MS / 20, 60 * STORY_SECOND,
		       story->world.nodes[away].core->repairs.install.group != NULL);
}

/** It loses power, with its device's cache every second time, and takes part again. */
static void crash_and_go_on(struct story *story, qr_node node, unsigned turns)
{
	story_run(story, turns * STORY_MS / 20);
	assert_true(sim_node_crash(&story->world, node, turns % 2 == 0,
				   story->world.now_ns + STORY_SECOND));
	story_run_acked(story, 100);
	story_end(story);
}

static void a_log_grows_no_further_than_it_is_kept(void **state)
{
	struct story *story = begin(51, 4);

	(void)state;
	for (unsigned round = 0; round < 5; round++) {
		run_until_gone(story, log_of(story)->record_count);
		for (qr_node node = 1; node <= 3; node++)
			assert_true(segments_of(story, node) < 16);
	}
	story_end(story);
}

static void await_settings(struct story *story, bool awaits)
{
	for (qr_node node = 1; node <= 3; node++) {
		story->world.nodes[node].core->cluster.history.own.flags =
			awaits ? QR_HISTORY_GOVERNED : 0;
	}
}

static void a_restored_node_deletes_nothing_before_it_has_its_settings(void **state)
{
	struct story *story = begin(51, 2);

	(void)state;
	await_settings(story, true);
	STORY_AWAIT_IN(story, STORY_STEP_NS, 300 * STORY_SECOND,
		       segments_of(story, 1) > 16 || log_of(story)->start.offset != 0);
	assert_int_equal(log_of(story)->start.offset, 0);
	await_settings(story, false);
	run_until_gone(story, 0);
	story_end(story);
}

static void set_retention(struct story *story, uint32_t segments)
{
	struct qr_log_settings settings = story->world.logs.rows.control.logs[1].settings;

	settings.retention_bytes =
		(uint64_t)segments * story->plan.geometry.segment_blocks * QR_BLOCK_BYTES;
	sim_rows_alter(&story->world, 1, settings);
	sim_logs_announce(&story->world);
}

static uint64_t revision_of(const struct story *story, qr_node node)
{
	return story_group(story, node)->config.revision;
}

/** The plan's retention is raised beyond reach, and `missing` neither hears nor fetches that. */
static void raise_retention(struct story *story, qr_nodes missing)
{
	story->world.logs.rows.without_daemon = missing;
	story->world.logs.rows.never_fetch = true;
	story->world.quiet = true; /* A late daemon would let the log outgrow the old retention. */
	set_retention(story, 1000);
	for (qr_node node = 1; node <= 3; node++) {
		STORY_AWAIT(story, qr_nodes_has(missing, node) || revision_of(story, node) == 2);
	}
	story->world.quiet = false;
}

static void assert_all_is_kept(struct story *story, qr_node node)
{
	STORY_AWAIT_IN(story, STORY_STEP_NS, 300 * STORY_SECOND,
		       segments_of(story, node) > 16 || log_of(story)->start.offset != 0);
	assert_int_equal(log_of(story)->start.offset, 0);
	assert_int_equal(log_of(story)->cutoff, 0);
}

static void end_with_low_retention(struct story *story)
{
	story->world.logs.rows.without_daemon = 0;
	set_retention(story, 0);
	run_until_gone(story, 0);
	story_end(story);
}

static void a_new_leader_that_missed_a_raised_retention_deletes_nothing(void **state)
{
	struct story *story = begin(51, 4);
	qr_node old = story_leader(story);
	qr_node stale = story_next(story, old, 1);
	qr_node elector = story_next(story, old, 2);
	uint32_t cut;

	(void)state;
	raise_retention(story, qr_nodes_of(stale));
	cut = story_fault(story, (struct sim_fault){.kind = SIM_FAULT_ISOLATE, .a = elector},
			  STORY_FOR_EVER);
	story_run_acked(story, 100); /* so that the elector cannot win */
	assert_true(sim_node_crash(&story->world, stale, false, story->world.now_ns + STORY_MS));
	story_fault(story, (struct sim_fault){.kind = SIM_FAULT_ISOLATE, .a = old},
		    5 * STORY_SECOND);
	story_heal(story, cut);
	story_run(story, 4 * STORY_SECOND);
	assert_true(dp_group_is_leader(story_group(story, stale)));
	assert_all_is_kept(story, stale);
	assert_int_equal(revision_of(story, stale), 1);
	story->world.logs.rows.never_fetch = false;
	STORY_AWAIT(story, revision_of(story, stale) == 2);
	end_with_low_retention(story);
}

static void an_older_control_log_lowers_no_retention(void **state)
{
	struct story *story = begin(51, 4);

	(void)state;
	raise_retention(story, 0);
	sim_rows_rewind(&story->world);
	assert_all_is_kept(story, 1);
	assert_true(sim_rows_agree(&story->world));
	end_with_low_retention(story);
}

static void newer_settings_of_a_silent_node_stop_retention_until_they_are_replaced(void **state)
{
	struct story *story = begin(51, 4);
	qr_node leader = story_leader(story);
	qr_node dead = story_next(story, leader, 1);
	uint32_t cut;

	(void)state;
	raise_retention(story, ALL_OF_3 & ~qr_nodes_of(dead));
	STORY_AWAIT(story, dp_revision_is_stale(story_group(story, leader)));
	cut = story_fault(story, (struct sim_fault){.kind = SIM_FAULT_ISOLATE, .a = dead},
			  STORY_FOR_EVER);
	assert_all_is_kept(story, leader);
	dp_core_find_peer(story->world.nodes[leader].core, dead)->heard_ns -= 60 * QR_MINUTE;
	story_run(story, 6 * STORY_SECOND);
	assert_all_is_kept(story, leader);
	assert_int_equal(
		dp_revision_awaited(story->world.nodes[leader].core, story_group(story, leader)),
		qr_nodes_of(dead));
	story->world.logs.rows.without_daemon = 0;
	set_retention(story, 0);
	run_until_gone(story, 0);
	story_heal(story, cut);
	story_end(story);
}

static uint32_t kept_of(const struct story *story, qr_node node)
{
	return story->world.nodes[node].disk.media.groups[1].kept;
}

/* Each node in turn loses power while it writes over old content. */
static void reused_files_keep_their_content(void **state)
{
	struct story *story = begin(50, 2);

	(void)state;
	for (qr_node node = 1; node <= 3; node++) {
		uint32_t kept = kept_of(story, node);

		STORY_AWAIT(story, kept_of(story, node) > kept + 3);
		STORY_AWAIT_IN(story, STORY_MS / 20, 60 * STORY_SECOND,
			       story_group(story, node)->log->writes.inflight > 0);
		assert_true(sim_node_crash(&story->world, node, true,
					   story->world.now_ns + STORY_SECOND));
		STORY_AWAIT(story, story_all_run(story));
	}
	story_end(story);
}

/* The follower receives entries without a hash while the others already keep old content. */
static void a_follower_catches_up_across_the_switch_to_hashes(void **state)
{
	struct story *story = story_create(50, 3);
	qr_node leader;
	qr_node away;
	uint32_t cut;

	(void)state;
	story->plan.retention_blocks = 6 * story->plan.geometry.segment_blocks;
	story->plan.retention_hold_ns = STORY_MS;
	story->plan.level = WIRE_LEVEL_0_1_0;
	story_begin(story);
	leader = story_leader(story);
	away = story_next(story, leader, 1);
	run_until_gone(story, log_of(story)->record_count);
	run_until_gone(story, log_of(story)->record_count);
	assert_int_equal(kept_of(story, 1) + kept_of(story, 2) + kept_of(story, 3), 0);
	cut = story_fault(story, (struct sim_fault){.kind = SIM_FAULT_ISOLATE, .a = away},
			  STORY_FOR_EVER);
	story_run_acked(story, 10);
	for (qr_node node = 1; node <= 3; node++)
		story->world.nodes[node].published.level.confirmed = WIRE_LEVEL_NEWEST;
	STORY_AWAIT(story, kept_of(story, leader) > 0);
	assert_int_equal(story_group(story, away)->log->hashed_from, 0);
	story_heal(story, cut);
	STORY_AWAIT(story, kept_of(story, away) > 0);
	story_end(story);
}

/* Records of this seed are full of headers, and some of those lie at the beginning of a block. */
static void files_with_crafted_records_are_zeroed(void **state)
{
	struct story *story = story_create(48, 3);

	(void)state;
	story->plan.retention_blocks = 4 * story->plan.geometry.segment_blocks;
	story->plan.retention_hold_ns = STORY_SECOND;
	story->plan.record_bytes = 16000;
	story->plan.appends_per_second = 100;
	story_begin(story);
	STORY_AWAIT(story, store_log_slot(story_group(story, 1)->log)->reusable_from > 0);
	for (unsigned round = 0; round < 12; round++) {
		run_until_gone(story, log_of(story)->record_count);
		assert_true(sim_node_crash(&story->world, (qr_node)(round % 3 + 1), true,
					   story->world.now_ns + STORY_MS));
		STORY_AWAIT(story, story_all_run(story));
	}
	story_end(story);
}

/* What it lacks is not there any more: it gets the state, and the log from there on. */
static void a_node_that_was_away_too_long_begins_with_a_snapshot(void **state)
{
	struct story *story = begin(52, 3);
	qr_node away = story_next(story, story_leader(story), 1);
	uint32_t cut;

	(void)state;
	story_run_acked(story, 300);
	cut = fall_behind(story, away);
	assert_true(story_group(story, away)->status->last < log_of(story)->start.before);
	assert_int_equal(story->world.count.installs, 0);
	story_heal(story, cut);
	STORY_AWAIT(story, story->world.count.installs > 0);
	STORY_AWAIT(story,
		    sim_node_group(&story->world.nodes[away], 1) != NULL &&
			    story_group(story, away)->status->commit + 50 > log_of(story)->count);
	story_run_acked(story, 300);
	story_end(story);
}

/* It is not the leader's turn to wait, nor anybody's: appends go on. */
static void nobody_waits_for_a_node_that_is_being_filled(void **state)
{
	struct story *story = begin(53, 3);
	qr_node leader = story_leader(story);
	qr_node away = story_next(story, leader, 1);
	uint64_t acked;
	uint32_t cut;

	(void)state;
	cut = fall_behind(story, away);
	story_heal(story, cut);
	acked = story->world.count.acked;
	STORY_AWAIT(story, story->world.count.installs > 0);
	story_run_acked(story, 200);
	assert_int_equal(story_leader(story), leader);
	assert_true(story->world.count.acked > acked);
	story_end(story);
}

/* The power fails at any moment while it puts another log in the place of its own. */
static void a_crash_while_it_is_filled_begins_it_again(void **state)
{
	(void)state;
	for (unsigned turns = 1; turns < 60; turns += 3) {
		struct story *story = begin(60 + turns, 2);
		qr_node away = story_next(story, story_leader(story), 1);

		begin_to_fill(story, away, fall_behind(story, away));
		crash_and_go_on(story, away, turns);
	}
}

/* The same once all of it has come: while it is written, named, and the old segments go. */
static void a_crash_while_it_takes_the_place_leaves_one_of_the_two(void **state)
{
	(void)state;
	for (unsigned turns = 0; turns < 60; turns++) {
		struct story *story = begin(200 + turns, 2);
		qr_node away = story_next(story, story_leader(story), 1);

		begin_to_fill(story, away, fall_behind(story, away));
		STORY_AWAIT_IN(story, STORY_MS / 20, 60 * STORY_SECOND,
			       story->world.nodes[away].core->repairs.install.writing);
		crash_and_go_on(story, away, turns);
	}
}

/* Who leads has nothing that is older than the snapshot: also a leader of another term. */
static void the_leader_may_change_meanwhile(void **state)
{
	struct story *story = begin(54, 2);
	qr_node leader = story_leader(story);
	qr_node away = story_next(story, leader, 1);

	(void)state;
	begin_to_fill(story, away, fall_behind(story, away));
	assert_true(sim_node_crash(&story->world, leader, false,
				   story->world.now_ns + 5 * STORY_SECOND));
	STORY_AWAIT(story, story->world.count.installs > 0);
	story_run_acked(story, 300);
	story_end(story);
}

/*
 * The leader dies with a trim that its followers have stored, but do not know as committed. Its
 * successor checks the retention before its first commit. The oracle refuses a repeated trim.
 */
static void a_new_leader_does_not_repeat_the_trim_of_the_old_one(void **state)
{
	struct story *story = story_create(80, 3);
	struct sim_world *world = &story->world;
	struct dp_group *group;
	qr_node old;

	(void)state;
	story->plan.retention_blocks = 2 * story->plan.geometry.segment_blocks;
	story->plan.retention_hold_ns = STORY_MS; /* no leader waits for the dead node */
	story_begin(story);
	old = story_leader(story);
	group = story_group(story, old);
	STORY_AWAIT_IN(story, STORY_MS / 20, 60 * STORY_SECOND,
		       group->leader.trim_index > group->status->commit);
	world->quiet = true;
	for (qr_node step = 1; step <= 2; step++)
		world->net.cut[story_next(story, old, step)][old] = true;
	story_run(story, 10 * STORY_MS);
	assert_true(sim_node_crash(world, old, false, world->now_ns + 10 * STORY_SECOND));
	sim_net_rewire(world);
	story->plan.disk_min_ns = story->plan.disk_max_ns = STORY_ELECTION_NS / 3;
	STORY_AWAIT(story, sim_oracle_leader(world, 1) != 0);
	group = story_group(story, story_leader(story));
	assert_int_equal(world->count.trims, 0);
	for (unsigned step = 0; step < 100; step++) {
		group->upkeep_ns = 0; /* check at every tick, not once a second */
		story_run(story, 10 * STORY_MS);
	}
	assert_true(world->count.trims > 0);
	story->plan.disk_min_ns = story->plan.disk_max_ns = STORY_MS / 10;
	world->quiet = false;
	story_end(story);
}

/** A bit flips in what a block says. */
static void flip(struct story *story, qr_node node, struct sim_place place)
{
	struct sim_media *media = &story->world.nodes[node].disk.media;
	uint8_t bytes[QR_BLOCK_BYTES];

	memcpy(bytes, sim_media_at(media, place), sizeof(bytes));
	bytes[0] ^= 1;
	sim_media_damage(media, place, bytes);
}

/* What it is sent does not hold: it waits for another one. */
static void a_damaged_snapshot_fills_nobody(void **state)
{
	struct story *story = begin(55, 2);
	qr_node leader = story_leader(story);
	qr_node away = story_next(story, leader, 1);
	uint32_t cut = story_fault(story, (struct sim_fault){.kind = SIM_FAULT_ISOLATE, .a = away},
				   STORY_FOR_EVER);

	(void)state;
	run_until_gone(story, log_of(story)->record_count + 500);
	story->world.quiet = true;
	story_run(story, 3 * STORY_SECOND);
	for (uint32_t n = 0; n < STORE_SNAPSHOTS; n++) { /* the body */
		if (story->world.nodes[leader].disk.media.groups[1].snapshot_blocks[n] > 1)
			flip(story, leader, (struct sim_place){1, SIM_SNAPSHOT_SEGMENT + n, 1});
	}
	story_heal(story, cut);
	story_run(story, 5 * STORY_SECOND);
	assert_int_equal(story->world.count.installs, 0);
	story->world.quiet = false;
	STORY_AWAIT(story, story->world.count.installs > 0);
	story_run_acked(story, 300);
	story_end(story);
}

/**
 * A follower needs the leader's first snapshot, which is damaged. The next one lacks the oldest
 * records, so it is given only when the log is stuck. @return the fault that makes it stuck.
 */
static uint32_t fill_from_the_next_snapshot(struct story *story, qr_node leader, qr_node away)
{
	uint32_t cut = story_fault(story, (struct sim_fault){.kind = SIM_FAULT_ISOLATE, .a = away},
				   STORY_FOR_EVER);
	const struct store_log *log;
	uint32_t first;

	run_until_gone(story, log_of(story)->record_count + 500);
	story->world.quiet = true;
	story_run(story, 3 * STORY_SECOND);
	log = story_group(story, leader)->log;
	first = (uint32_t)(store_snapshot_to_give(log) - log->snapshots.files);
	flip(story, leader, (struct sim_place){1, SIM_SNAPSHOT_SEGMENT + first, 1});
	story_heal(story, cut);
	story_run(story, 5 * STORY_SECOND);
	assert_int_equal(story->world.count.installs, 0);
	cut = story_fault(
		story,
		(struct sim_fault){.kind = SIM_FAULT_ISOLATE, .a = story_next(story, leader, 2)},
		STORY_FOR_EVER);
	story->world.quiet = false;
	STORY_AWAIT(story, story->world.count.installs > 0);
	return cut;
}

static void a_damaged_first_snapshot_gives_way_to_the_next(void **state)
{
	struct story *story = begin(55, 2);
	qr_node leader = story_leader(story);
	uint32_t cut = fill_from_the_next_snapshot(story, leader, story_next(story, leader, 1));

	(void)state;
	story_run_acked(story, 300);
	assert_int_equal(story->world.count.installs, 1);
	story_heal(story, cut);
	story_end(story);
}

static void expect_the_agreed_start(struct story *story, qr_node node)
{
	const struct dp_group *group = story_group(story, node);
	qr_offset agreed = log_of(story)->start.offset;

	assert_true(store_log_start(group->log).offset > agreed);
	assert_int_equal(dp_group_start(group), agreed);
	assert_false(dp_group_has_deleted(group, agreed));
	assert_true(dp_group_has_deleted(group, agreed - 1));
}

/* A reader would skip the records that only the other replicas have. */
static void a_replica_that_starts_later_calls_nothing_more_deleted(void **state)
{
	struct story *story = begin(55, 8);
	qr_node leader = story_leader(story);
	qr_node late = story_next(story, leader, 1);
	uint32_t cut;

	(void)state;
	cut = fill_from_the_next_snapshot(story, leader, late);
	story_group(story, leader)->config.settings.retention_bytes = 0; /* the start stays */
	story_run_acked(story, 500); /* the replica takes snapshots of its own */
	expect_the_agreed_start(story, late);
	story_heal(story, cut);
	story->world.quiet = true;
	story_run(story, 3 * STORY_SECOND);
	assert_true(sim_node_crash(&story->world, late, true, story->world.now_ns + STORY_SECOND));
	story_run(story, 5 * STORY_SECOND);
	expect_the_agreed_start(story, late);
	story_end(story);
}

/*
 * The device says that the snapshot is there, and has lost a part of it. The node looks before it
 * gives its own log up, which is sound: it keeps that, and is given the snapshot again.
 */
static void a_log_stays_until_the_snapshot_is_there(void **state)
{
	static const enum store_snapshot_phase phases[] = {STORE_SNAPSHOT_BODY,
							   STORE_SNAPSHOT_HEADER};

	(void)state;
	for (unsigned n = 0; n < 6; n++) {
		struct story *story = begin(70 + n, 2);
		qr_node away = story_next(story, story_leader(story), 1);
		struct sim_node *node = &story->world.nodes[away];
		const struct dp_group *group = story_group(story, away);
		uint32_t cut = fall_behind(story, away);
		qr_index last = group->status->last;

		begin_to_fill(story, away, cut);
		STORY_AWAIT_IN(story, STORY_MS / 20, 60 * STORY_SECOND,
			       group->log->snapshots.phase == phases[n % 2]);
		node->disk.lose_writes = 1;
		STORY_AWAIT_IN(story, STORY_MS / 20, 60 * STORY_SECOND,
			       group->phase == DP_PHASE_RUNNING);
		assert_int_equal(group->status->last, last);
		assert_int_equal(story->world.count.installs, 0);
		STORY_AWAIT(story,
			    story->world.count.installs > 0 && group->phase == DP_PHASE_RUNNING);
		assert_false(group->status->amnesia);
		story_run_acked(story, 100);
		story_end(story);
	}
}

/* The leader does not have it any more, and says so: nobody asks on until patience ends. */
static void a_snapshot_that_is_refused_is_not_waited_for(void **state)
{
	struct story *story = begin(57, 2);
	qr_node leader = story_leader(story);
	qr_node away = story_next(story, leader, 1);
	uint32_t cut = fall_behind(story, away);
	const struct dp_install *install;

	(void)state;
	story->world.quiet = true;
	story_run(story, 3 * STORY_SECOND);
	for (uint32_t n = 0; n < STORE_SNAPSHOTS; n++)
		story->world.nodes[leader].disk.media.groups[1].snapshot_blocks[n] = 0;
	begin_to_fill(story, away, cut);
	install = &story->world.nodes[away].core->repairs.install;
	STORY_AWAIT_IN(story, STORY_MS / 20, DP_PATIENCE_TIMES * story->plan.retransmit_min_ns,
		       install->group == NULL);
	story->world.quiet = false;
	STORY_AWAIT(story, story->world.count.installs > 0);
	story_run_acked(story, 300);
	story_end(story);
}

/* It has lost entries that the others have given up since: it begins where they do. */
static void damage_that_nobody_can_repair_is_replaced_by_a_snapshot(void **state)
{
	struct story *story = begin(56, 2);
	qr_node away = story_next(story, story_leader(story), 1);
	const struct store_log *log;
	qr_block end;

	(void)state;
	story_run_acked(story, 300);
	story_run(story, 2 * STORY_SECOND);
	log = story_group(story, away)->log;
	end = sim_disk_settled(&story->world.nodes[away].disk, 1);
	assert_true(end > store_snapshot_newest(log)->base.block);
	assert_true(sim_node_crash(&story->world, away, false,
				   story->world.now_ns + 30 * STORY_SECOND));
	for (qr_block block = end - 8; block < end; block++)
		flip(story, away, sim_media_place(&story->world.nodes[away].disk.media, 1, block));
	STORY_AWAIT(story, story->world.count.installs > 0 ||
				   sim_node_group(&story->world.nodes[away], 1) != NULL);
	story_run_acked(story, 300);
	story_end(story);
}

/*
 * It led, and what it wrote last lost; the others gave up what would have told it so. Then nobody
 * appends any more.
 */
static void a_loser_that_goes_further_than_the_floor_is_filled(void **state)
{
	(void)state;
	for (unsigned extra = 20; extra < 400; extra += 20) {
		struct story *story = story_create(55, 3);
		qr_node away;
		uint32_t cut;

		story->plan.client_count = 4;
		story->plan.retention_blocks = 2 * story->plan.geometry.segment_blocks;
		story->plan.retention_hold_ns = STORY_SECOND;
		story_begin(story);
		story_run_acked(story, extra);
		away = story_leader(story);
		cut = story_fault(story,
				  (struct sim_fault){.kind = SIM_FAULT_SPLIT, .amount = 1u << away},
				  STORY_FOR_EVER);
		STORY_AWAIT(story, story_group(story, away)->status->role != QR_ROLE_LEADER);
		story->world.quiet = true;
		story_run(story, 10 * STORY_SECOND);
		story_heal(story, cut);
		STORY_AWAIT(story, sim_node_group(&story->world.nodes[away], 1) != NULL &&
					   story_group(story, away)->status->commit ==
						   log_of(story)->count);
		story->world.quiet = false;
		story_end(story);
	}
}

/*
 * The leader has room and its followers have none: what it took would never be committed, nor would
 * the entry behind it that makes room.
 */
static void a_leader_of_full_followers_takes_nothing(void **state)
{
	(void)state;
	for (uint64_t seed = 340; seed < 350; seed += SEED_STEP) {
		struct story *story = story_create(seed, 3);
		const struct raft_group *raft;
		uint64_t acked;

		story->plan.client_count = 4;
		story->plan.retention_ns = 60 * STORY_SECOND;
		story->plan.retention_hold_ns = STORY_SECOND;
		story_begin(story);
		story_run_acked(story, 20 * seed);
		story_fill_disks(story, ALL_OF_3 & ~qr_nodes_of(story_leader(story)));
		story_run(story, 20 * STORY_SECOND);
		raft = &story_group(story, story_leader(story))->replica->raft;
		assert_true(raft->commit == raft->last);
		acked = story->world.count.acked;
		story_run(story, 10 * STORY_SECOND);
		assert_int_equal(story->world.count.acked, acked);
		STORY_AWAIT_IN(story, STORY_STEP_NS, 200 * STORY_SECOND,
			       story->world.count.acked > acked + 100);
		story_end(story);
	}
}

#define FILL_BYTES (200u << 10) /* a second: less than the clients append */

/** The leader and who was away, far behind what is in the leader's memory. */
static struct story *begin_far_behind(uint64_t seed, uint32_t burst, qr_node *ret_away)
{
	struct story *story = story_create(seed, 3);
	const struct store_log *leader;
	const struct store_log *away;
	uint32_t cut;

	story->plan.fill_bytes_per_second = FILL_BYTES;
	story->plan.burst = burst;
	story_begin(story);
	*ret_away = story_next(story, story_leader(story), 1);
	leader = story_group(story, story_leader(story))->log;
	away = story_group(story, *ret_away)->log;
	cut = story_fault(story, (struct sim_fault){.kind = SIM_FAULT_ISOLATE, .a = *ret_away},
			  STORY_FOR_EVER);
	STORY_AWAIT(story, store_log_tail(leader) > store_log_tail(away) + 1000);
	story_heal(story, cut);
	return story;
}

static uint64_t sent_bytes(const struct story *story)
{
	return story->world.nodes[story_leader(story)].core->stats.tx_bytes;
}

static bool has_all(const struct story *story, qr_node node)
{
	return story_group(story, node)->status->durable ==
	       story_group(story, story_leader(story))->status->last;
}

/* Not all at once, and not slower either. */
static void a_node_far_behind_is_filled_at_a_pace(void **state)
{
	qr_node away;
	struct story *story = begin_far_behind(58, 16, &away);
	qr_ns began_ns = story->world.now_ns;
	uint64_t bytes = sent_bytes(story);
	qr_ns pace_ns;

	(void)state;
	story->world.quiet = true;
	STORY_AWAIT(story, has_all(story, away));
	/* What it may have at once: what was saved up for it, and what is in memory. */
	bytes = sent_bytes(story) - bytes - story->plan.inflight_bytes -
		(uint64_t)story->plan.window_blocks * QR_BLOCK_BYTES;
	pace_ns = bytes * STORY_SECOND / FILL_BYTES;
	assert_true(pace_ns > STORY_SECOND);
	assert_in_range(story->world.now_ns - began_ns, pace_ns, 3 * pace_ns);
	story->world.quiet = false;
	story_end(story);
}

/* Else it would never arrive: also where an entry is more than the pace allows at once. */
static void the_pace_is_on_top_of_what_the_log_grows_by(void **state)
{
	(void)state;
	for (uint32_t burst = 16; burst <= 128; burst *= 2) {
		qr_node away;
		struct story *story = begin_far_behind(59, burst, &away);
		uint64_t appended = story->world.count.acked;
		qr_ns began_ns = story->world.now_ns;

		story->plan.record_bytes = 1600; /* at most: the average record has half of it */
		STORY_AWAIT_IN(story, STORY_STEP_NS, 60 * STORY_SECOND, has_all(story, away));
		/* They appended more than the pace alone would have brought. */
		assert_true((story->world.count.acked - appended) * story->plan.record_bytes / 2 >
			    (story->world.now_ns - began_ns) * FILL_BYTES / STORY_SECOND);
		story_end(story);
	}
}

/* Each burst of appends is many times what may be in flight to a follower. */
static void the_pace_is_on_top_of_large_bursts(void **state)
{
	qr_node away;
	struct story *story = begin_far_behind(60, 64, &away);

	(void)state;
	story->world.nodes[story_leader(story)].core->config.inflight_bytes = 4 * QR_BLOCK_BYTES;
	story->plan.record_bytes = 8000;
	STORY_AWAIT_IN(story, STORY_STEP_NS, 60 * STORY_SECOND, has_all(story, away));
	story_end(story);
}

/* What is sent again brings the follower no nearer, so it must not use up the log's growth. */
static void the_pace_is_on_top_of_retransmissions(void **state)
{
	qr_node away;
	struct story *story = begin_far_behind(62, 64, &away);
	uint32_t loss = story_fault(story, (struct sim_fault){.kind = SIM_FAULT_LOSS, .amount = 10},
				    STORY_FOR_EVER);

	(void)state;
	story->plan.record_bytes = 8000;
	STORY_AWAIT_IN(story, STORY_STEP_NS, 60 * STORY_SECOND, has_all(story, away));
	story_heal(story, loss);
	story_end(story);
}

/* The group waits for it, so it is filled as fast as it goes; nobody pays for that afterwards. */
static void a_node_that_is_needed_has_no_pace(void **state)
{
	qr_node away;
	struct story *story = begin_far_behind(61, 16, &away);
	qr_node leader = story_leader(story);
	uint64_t bytes = sent_bytes(story);
	qr_ns began_ns = story->world.now_ns;
	const struct dp_core *core = story->world.nodes[leader].core;

	(void)state;
	(void)story_fault(
		story,
		(struct sim_fault){.kind = SIM_FAULT_ISOLATE, .a = (uint8_t)(6 - leader - away)},
		10 * STORY_SECOND);
	STORY_AWAIT(story, has_all(story, away));
	bytes = sent_bytes(story) - bytes - story->plan.inflight_bytes -
		(uint64_t)story->plan.window_blocks * QR_BLOCK_BYTES;
	assert_true(story->world.now_ns - began_ns < bytes * STORY_SECOND / FILL_BYTES / 2);
	assert_true(core->streams.fill_at_ns < core->now_ns + STORY_SECOND / 10);
	story_end(story);
}

static bool all_have_segments(const struct story *story, uint32_t count)
{
	for (qr_node node = 1; node <= 3; node++) {
		if (segments_of(story, node) < count)
			return false;
	}
	return true;
}

/** The segments that the log takes up at most, while it gives up as much as it takes. */
static uint32_t most_segments(struct story *story)
{
	uint32_t most = 0;

	for (unsigned step = 0; step < 3000; step++) {
		qr_node leader = story_leader(story);

		story_run(story, 5 * STORY_STEP_NS);
		if (segments_of(story, leader) > most)
			most = segments_of(story, leader);
	}
	return most;
}

/* It has all the space that it ever takes, and goes on in what it gives up. */
static void a_full_disk_is_enough_for_a_log_that_gives_up_as_much_as_it_takes(void **state)
{
	(void)state;
	for (uint64_t seed = 300; seed < 310; seed += SEED_STEP) {
		struct story *story = begin(seed, 4);

		uint32_t most;

		run_until_gone(story, 300);
		most = most_segments(story);
		STORY_AWAIT(story, all_have_segments(story, most - 1));
		story_fill_disks(story, ALL_OF_3);
		story_run_acked(story, 5000);
		story_end(story);
	}
}

/*
 * Nothing is old enough to be given up when the disks are full. When it is, somebody must be able
 * to say so, in an entry, which takes space.
 */
static void a_full_log_goes_on_when_what_it_holds_is_old_enough(void **state)
{
	(void)state;
	for (uint64_t seed = 320; seed < 340; seed += SEED_STEP) {
		struct story *story = story_create(seed, 3);
		uint64_t acked;

		story->plan.client_count = 4;
		story->plan.retention_ns = 100 * STORY_SECOND;
		story->plan.retention_hold_ns = STORY_SECOND;
		story_begin(story);
		story_run_acked(story, 20 * seed);
		story_fill_disks(story, seed % 2 == 0 ? ALL_OF_3 : ALL_OF_3 & ~2u);
		story_run(story, 50 * STORY_SECOND);
		acked = story->world.count.acked;
		story_run(story, 10 * STORY_SECOND);
		assert_int_equal(story->world.count.acked, acked);
		STORY_AWAIT_IN(story, STORY_STEP_NS, 200 * STORY_SECOND,
			       story->world.count.acked > acked + 100);
		story_end(story);
	}
}

static bool is_reported(struct story *story, qr_node leader, qr_node follower)
{
	static struct wire_status_reply reply;
	uint8_t bytes[WIRE_DATAGRAM_MIN];
	struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));
	struct wire_replica_row row;
	const struct wire_health_group *group = &row.health;
	struct wire_message message;
	struct qr_reader reader;
	struct wire_rows rows;

	dp_status_put(story->world.nodes[leader].core, &writer,
		      &(struct wire_status){.first = WIRE_REPLICA_ROWS});
	reader = qr_reader_over(bytes, qr_writer_size(&writer));
	assert_int_equal(wire_next(&reader, &message), QR_OK);
	assert_int_equal(wire_get_status_reply(&message, &reply), QR_OK);
	rows = wire_rows_over(reply.rows);
	assert_true(wire_next_replica_row(&rows, &row));
	for (uint32_t p = 0; p < group->peer_count; p++) {
		if (group->peers[p].node == follower)
			return group->peers[p].lags_retention;
	}
	return false;
}

/* It makes progress all the time, but less than the log does. */
static void a_slow_follower_delays_retention_within_a_bound(void **state)
{
	const uint32_t kept_segments = 64;
	struct story *story = story_create(57, 3);
	uint64_t segment_blocks = story->plan.geometry.segment_blocks;
	const struct store_log *log;
	uint64_t most_segments = 0;
	bool was_reported = false;
	qr_node leader;
	qr_node slow;

	(void)state;
	story->plan.retention_blocks = kept_segments * story->plan.geometry.segment_blocks;
	story->plan.retention_hold_ns = 10 * STORY_SECOND;
	story_begin(story);
	leader = story_leader(story);
	slow = story_next(story, leader, 1);
	log = story_group(story, leader)->log;
	(void)story_fault(
		story, (struct sim_fault){.kind = SIM_FAULT_DISK_SLOW, .a = slow, .amount = 1000},
		STORY_FOR_EVER);
	for (unsigned turn = 0; store_log_tail(log) < 8 * segment_blocks * kept_segments; turn++) {
		uint64_t segments =
			store_log_tail(log) / segment_blocks - store_log_start(log).segment;

		assert_true(turn < 6000);
		most_segments = segments > most_segments ? segments : most_segments;
		was_reported |= is_reported(story, leader, slow);
		assert_false(is_reported(story, leader, story_next(story, leader, 2)));
		story_run(story, 100 * STORY_MS);
	}
	/* The leader looks once a second, and the log grows meanwhile. */
	assert_in_range(most_segments, 2 * kept_segments, 3 * kept_segments);
	assert_true(was_reported);
	story->world.nodes[slow].disk.slow_until_ns = 0;
	STORY_AWAIT(story, !is_reported(story, leader, slow));
	story_end(story);
}

static bool leases_start(const struct story *story, qr_node node)
{
	return dp_start_leases_grant(story->world.nodes[node].core, story_group(story, node));
}

/** Request a trim until it is appended, which must take a whole lease from `leased_ns`. */
static void trim_after_lease(struct story *story, qr_offset before, qr_ns leased_ns)
{
	qr_node leader = story_leader(story);
	struct dp_core *core = story->world.nodes[leader].core;
	struct dp_group *group = story_group(story, leader);

	while (dp_retain_request(core, group, before) == QR_BUSY &&
	       group->partition->cutoff.offset != before) {
		if (group->partition->applied >= group->status->term_start)
			assert_false(leases_start(story, leader));
		story_wait(story, leased_ns + 5 * STORY_SECOND, STORY_STEP_NS, "the trim");
	}
	assert_true(story->world.now_ns >= leased_ns + WIRE_START_LEASE_MS * STORY_MS * 7 / 8);
	STORY_AWAIT(story, dp_retain_request(core, group, before) == QR_OK);
}

static void a_trim_waits_for_the_start_leases_of_every_leader(void **state)
{
	struct story *story = story_create(31, 3);
	qr_node leader;
	qr_ns leased_ns;

	(void)state;
	story->plan.level = WIRE_LEVEL_0_6_0;
	story_begin(story);
	story_run(story, STORY_SECOND);
	leader = story_leader(story);
	assert_true(leases_start(story, leader));
	trim_after_lease(story, 1, story->world.now_ns);
	STORY_AWAIT(story, leases_start(story, leader));
	leased_ns = story->world.now_ns;
	dp_group_step(story->world.nodes[leader].core, story_group(story, leader),
		      &(struct qr_event){.kind = QR_EVENT_TRANSFER});
	sim_node_wake(&story->world, leader);
	STORY_AWAIT(story,
		    sim_oracle_leader(&story->world, 1) != 0 && story_leader(story) != leader);
	trim_after_lease(story, 2, leased_ns);
	story_end(story);
}

static void no_start_is_leased_before_the_upgrade_is_confirmed(void **state)
{
	struct story *story = story_create(32, 3);

	(void)state;
	story->plan.level = WIRE_LEVEL_0_6_0 - 1;
	story_begin(story);
	assert_false(leases_start(story, story_leader(story)));
	story_end(story);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_log_grows_no_further_than_it_is_kept),
		cmocka_unit_test(a_restored_node_deletes_nothing_before_it_has_its_settings),
		cmocka_unit_test(a_new_leader_that_missed_a_raised_retention_deletes_nothing),
		cmocka_unit_test(an_older_control_log_lowers_no_retention),
		cmocka_unit_test(
			newer_settings_of_a_silent_node_stop_retention_until_they_are_replaced),
		cmocka_unit_test(reused_files_keep_their_content),
		cmocka_unit_test(a_follower_catches_up_across_the_switch_to_hashes),
		cmocka_unit_test(files_with_crafted_records_are_zeroed),
		cmocka_unit_test(a_node_that_was_away_too_long_begins_with_a_snapshot),
		cmocka_unit_test(nobody_waits_for_a_node_that_is_being_filled),
		cmocka_unit_test(a_crash_while_it_is_filled_begins_it_again),
		cmocka_unit_test(a_crash_while_it_takes_the_place_leaves_one_of_the_two),
		cmocka_unit_test(the_leader_may_change_meanwhile),
		cmocka_unit_test(a_new_leader_does_not_repeat_the_trim_of_the_old_one),
		cmocka_unit_test(a_loser_that_goes_further_than_the_floor_is_filled),
		cmocka_unit_test(a_damaged_snapshot_fills_nobody),
		cmocka_unit_test(a_damaged_first_snapshot_gives_way_to_the_next),
		cmocka_unit_test(a_replica_that_starts_later_calls_nothing_more_deleted),
		cmocka_unit_test(a_log_stays_until_the_snapshot_is_there),
		cmocka_unit_test(a_snapshot_that_is_refused_is_not_waited_for),
		cmocka_unit_test(damage_that_nobody_can_repair_is_replaced_by_a_snapshot),
		cmocka_unit_test(a_node_far_behind_is_filled_at_a_pace),
		cmocka_unit_test(the_pace_is_on_top_of_what_the_log_grows_by),
		cmocka_unit_test(the_pace_is_on_top_of_large_bursts),
		cmocka_unit_test(the_pace_is_on_top_of_retransmissions),
		cmocka_unit_test(a_node_that_is_needed_has_no_pace),
		cmocka_unit_test(a_full_disk_is_enough_for_a_log_that_gives_up_as_much_as_it_takes),
		cmocka_unit_test(a_full_log_goes_on_when_what_it_holds_is_old_enough),
		cmocka_unit_test(a_leader_of_full_followers_takes_nothing),
		cmocka_unit_test(a_slow_follower_delays_retention_within_a_bound),
		cmocka_unit_test(a_trim_waits_for_the_start_leases_of_every_leader),
		cmocka_unit_test(no_start_is_leased_before_the_upgrade_is_confirmed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

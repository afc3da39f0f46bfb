/* Expiry in quiet logs, and logs that begin inside a segment. */
#include "consensus/raft/internal.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/leader/leader.h"
#include "storage/engine/internal.h"
#include "tests/sim/attributes.h"
#include "tests/sim/rot.h"

#define RECLAIM_NS (12 * STORY_SECOND)
#define KEPT_NS (30 * STORY_SECOND)
#define READY_BLOCKS 16u

static const struct sim_log *log_of(const struct story *story)
{
	return &story->world.oracle.logs[1];
}

static struct story *create(uint64_t seed)
{
	struct story *story = story_create(seed, 3);

	story->plan.geometry.segment_blocks = 1024;
	story->plan.snapshot_blocks = 2048;
	story->plan.ready_blocks = READY_BLOCKS;
	story->plan.reclaim_ns = RECLAIM_NS;
	story->plan.retention_ns = KEPT_NS;
	story->plan.retention_hold_ns = STORY_SECOND;
	story->plan.scrub_bytes_per_second = 1u << 20;
	story->plan.appends_per_second = 20;
	story->plan.burst = 1;
	return story;
}

static void append(struct story *story, uint64_t records)
{
	story->world.quiet = false;
	story_run_acked(story, records);
	story->world.quiet = true;
	story_run(story, STORY_SECOND);
}

static void restart(struct story *story, qr_node node)
{
	assert_true(sim_node_crash(&story->world, node, true, story->world.now_ns + STORY_MS));
	STORY_AWAIT(story, story_all_run(story));
}

static uint64_t taken_blocks(const struct story *story, qr_node node)
{
	const struct sim_media *media = &story->world.nodes[node].disk.media;
	const struct sim_media_group *group = &media->groups[1];
	uint64_t blocks = 0;

	for (uint32_t s = group->segment_first; s < group->segment_count; s++) {
		const struct sim_segment *segment = &group->segments[s];

		blocks +=
			(segment->whole ? media->segment_blocks : segment->filled) - segment->freed;
	}
	return blocks;
}

static void await_empty(struct story *story, qr_node node)
{
	STORY_AWAIT_IN(story, 100 * STORY_MS, KEPT_NS + 4 * RECLAIM_NS,
		       story_all_run(story) &&
			       taken_blocks(story, node) <= (uint64_t)3 * READY_BLOCKS &&
			       store_log_origin(story_group(story, node)->log).offset ==
				       log_of(story)->record_count);
}

static void a_restore_gives_old_records_their_whole_retention_again(void **state)
{
	struct story *story = create(77);

	(void)state;
	story_begin(story);
	append(story, 20);
	story_run(story, KEPT_NS * 2 / 3);
	for (qr_node node = 1; node <= 3; node++) {
		struct dp_core *core = story->world.nodes[node].core;

		core->cluster.history.own.origin = 1;
		core->cluster.history.own.id ^= 1; /* The tag stays the same. */
		core->cluster.history.own.begun_ns = dp_clock_time(core);
		story->world.nodes[node].published.history = core->cluster.history.own;
	}
	story_run(story, KEPT_NS - 2 * STORY_SECOND);
	assert_int_equal(dp_group_start(story_group(story, 1)), 0);
	await_empty(story, 1);
	story_end(story);
}

/** Follow the cutoff to the log's end: no record goes early, or more than two seconds late. */
static void expect_punctual_cutoffs(struct story *story)
{
	const struct sim_log *log = log_of(story);
	/* A leader reads the archive only once its index may be a hundredth of the age late. */
	qr_ns late_ns = 2 * STORY_SECOND +
			(story->plan.local_blocks != 0 ? story->plan.retention_ns / 100 : 0);

	for (unsigned step = 0; log->cutoff < log->record_count; step++) {
		uint64_t limit_ns =
			dp_clock_time(story->world.nodes[1].core) - story->plan.retention_ns;

		assert_true(step < 1000);
		assert_true(log->cutoff == 0 ||
			    sim_append_time(log, log->cutoff - 1) < limit_ns + STORY_SECOND / 2);
		assert_true(sim_append_time(log, log->cutoff) + late_ns > limit_ns);
		story_run(story, 100 * STORY_MS);
	}
}

static void a_resting_log_expires_shrinks_and_then_writes_nothing(void **state)
{
	struct story *story = create(1);
	struct store_log_counters before;
	struct store_log_counters after;
	qr_index entries;

	(void)state;
	story_start(story);
	append(story, 300);
	for (unsigned lone = 0; lone < 5; lone++) {
		story_run(story, STORY_SECOND);
		append(story, 1);
	}
	entries = log_of(story)->count;
	STORY_AWAIT(story, story_group(story, 1)->rests);
	expect_punctual_cutoffs(story);
	for (qr_node node = 1; node <= 3; node++)
		await_empty(story, node);
	assert_true(log_of(story)->count < entries + 30);
	story_run(story, RECLAIM_NS);
	before = store_log_counters(story_group(story, 1)->log);
	story_run(story, 3 * KEPT_NS);
	after = store_log_counters(story_group(story, 1)->log);
	assert_memory_equal(&before, &after, sizeof(before));
	assert_true(story_group(story, 1)->rests);
	story_end(story);
}

/* Only the snapshot and the entry itself have that time, and the entry may be damaged. */
static void a_snapshot_of_the_last_entry_keeps_its_append_time(void **state)
{
	struct story *story = create(20);
	const struct dp_group *group;
	uint64_t time_ns;
	qr_node node;

	(void)state;
	story->plan.retention_ns = 0;
	story_start(story);
	append(story, 1);
	node = story_next(story, story_leader(story), 1);
	group = story_group(story, node);
	for (unsigned round = 0;
	     store_snapshot_newest(group->log) == NULL ||
	     store_snapshot_newest(group->log)->base.index != store_log_last(group->log);
	     round++) {
		assert_true(round < 20);
		append(story, 100);
		story_run(story, RECLAIM_NS);
	}
	time_ns = group->partition->applied_time_ns;
	restart(story, node);
	assert_int_equal(story_group(story, node)->partition->applied_time_ns, time_ns);
	story_end(story);
}

static void a_restart_reads_no_entries_and_expiry_finds_their_times(void **state)
{
	struct story *story = create(2);

	(void)state;
	story_start(story);
	append(story, 300);
	story_run(story, RECLAIM_NS);
	for (qr_node node = 1; node <= 3; node++) {
		restart(story, node);
		assert_true(story_group(story, node)->log->index.base.index +
				    STORE_WORTHWHILE_BLOCKS >
			    log_of(story)->count);
		assert_int_not_equal(story_group(story, node)->partition->applied_time_ns, 0);
	}
	STORY_AWAIT(story, log_of(story)->cutoff != 0); /* a restart delays the guarded clock */
	expect_punctual_cutoffs(story);
	story_end(story);
}

static void a_formerly_busy_log_returns_its_spare_space(void **state)
{
	struct story *story = create(4);

	(void)state;
	story->plan.appends_per_second = 500;
	story->plan.record_bytes = 16000;
	story_start(story);
	append(story, 1500);
	assert_true(store_snapshot_boundary(story_group(story, 1)->log) != 0);
	for (qr_node node = 1; node <= 3; node++)
		await_empty(story, node);
	story_end(story);
}

static void the_limit_counts_bytes_without_padding(void **state)
{
	struct story *story = create(5);
	const struct sim_log *log = log_of(story);
	uint64_t kept_bytes = 0;
	uint64_t oldest_bytes = 0; /* that entry stays whole */

	(void)state;
	story->plan.retention_ns = 0;
	story->plan.retention_blocks = 8;
	story_start(story);
	append(story, 500);
	story_run(story, 5 * RECLAIM_NS);
	for (qr_index i = log->count;
	     i-- > 0 && log->entries[i].first_offset >= log->deleted_before;) {
		oldest_bytes = log->entries[i].bytes;
		kept_bytes += oldest_bytes;
	}
	assert_in_range(kept_bytes, 8 * QR_BLOCK_BYTES,
			oldest_bytes + (uint64_t)10 * QR_BLOCK_BYTES);
	story_end(story);
}

/* Large entries often skip the rest of the stride in which the snapshot ends. */
static void a_follower_is_filled_from_inside_a_segment(void **state)
{
	(void)state;
	for (unsigned turns = 0; turns < 30; turns += 2 * SEED_STEP) {
		struct story *story = create(10 + turns);
		qr_node away;
		uint32_t cut;

		story->plan.record_bytes = 16000;
		story->plan.retention_ns = 4 * STORY_SECOND;
		story->plan.reclaim_ns = 2 * STORY_SECOND;
		story_start(story);
		append(story, 5);
		away = story_next(story, story_leader(story), 1);
		cut = story_fault(story, (struct sim_fault){.kind = SIM_FAULT_ISOLATE, .a = away},
				  STORY_FOR_EVER);
		story->world.quiet = false;
		STORY_AWAIT(story,
			    store_log_origin(story_group(story, story_leader(story))->log).offset >
				    50);
		story_heal(story, cut);
		STORY_AWAIT_IN(story, STORY_MS / 20, 60 * STORY_SECOND,
			       story->world.nodes[away].core->repairs.install.writing);
		story_run(story, turns * STORY_MS / 10);
		restart(story, away);
		append(story, 20);
		assert_int_equal(story->world.count.repairs, 0);
		story_end(story);
	}
}

/* Recovery keeps the segment, so the blocks between its old space and the origin stay a hole. */
static void a_damaged_follower_begins_beyond_the_space_of_its_segment(void **state)
{
	struct story *story = create(40);
	struct sim_world *world = &story->world;
	qr_block taken;
	qr_node away;

	(void)state;
	story->plan.retention_ns = 4 * STORY_SECOND;
	story->plan.reclaim_ns = 2 * STORY_SECOND;
	story_start(story);
	append(story, 5);
	away = story_next(story, story_leader(story), 1);
	STORY_AWAIT(story, sim_disk_settled(&world->nodes[away].disk, 1) > 3);
	assert_true(rot_flip(story, away, 2));
	assert_true(sim_node_crash(world, away, false, STORY_FOR_EVER));
	taken = taken_blocks(story, away);
	append(story, 3 * taken);
	STORY_AWAIT(story,
		    store_log_origin(story_group(story, story_leader(story))->log).block > taken);
	sim_node_start(world, away);
	STORY_AWAIT(story, story_all_run(story));
	assert_int_equal(world->nodes[away].core->stats.installs, 1);
	append(story, 10);
	restart(story, away);
	append(story, 10);
	story_end(story);
}

/* Older snapshots are still on the disk, but their entries are freed. */
static void a_damaged_snapshot_does_not_move_the_origin_back(void **state)
{
	static const uint8_t zeros[QR_BLOCK_BYTES];
	struct story *story = create(7);
	const struct store_log *log;
	qr_index origin;
	uint32_t file;

	(void)state;
	story_start(story);
	append(story, 300);
	await_empty(story, 2);
	log = story_group(story, 2)->log;
	origin = store_log_origin(log).index;
	file = (uint32_t)(store_snapshot_to_give(log) - log->snapshots.files);
	sim_media_write(&story->world.nodes[2].disk.media,
			(struct sim_place){1, SIM_SNAPSHOT_SEGMENT + file, 0}, zeros, UINT8_MAX,
			true);
	restart(story, 2);
	assert_int_equal(store_log_origin(story_group(story, 2)->log).index, origin);
	story_end(story);
}

static void full_disks_recover_when_the_records_expire(void **state)
{
	(void)state;
	for (uint64_t seed = 50; seed < 56; seed += SEED_STEP) {
		struct story *story = create(seed);
		uint64_t acked;

		story->plan.geometry.segment_blocks = 128;
		story->plan.snapshot_blocks = 128;
		story->plan.ready_blocks = 64;
		story_start(story);
		story_run_acked(story, 8 * seed);
		story_fill_disks(story, 1u << 1 | 1u << 2 | 1u << 3);
		STORY_AWAIT(story, store_log_condition(story_group(story, 1)->log) == QR_NO_SPACE);
		acked = story->world.count.acked;
		STORY_AWAIT_IN(story, STORY_STEP_NS, 10 * KEPT_NS,
			       story->world.count.acked > acked + 800);
		story_end(story);
	}
}

/* The log has no snapshot yet, and elections use up its own ready blocks. */
static void expire_on_full_disks(uint64_t seed)
{
	struct story *story = create(seed);
	qr_node leader;

	story->plan.reserve_blocks = 64;
	story->plan.retention_ns = 2 * KEPT_NS;
	story_start(story);
	story_run_acked(story, 40);
	story_fill_disks(story, 1u << 1 | 1u << 2 | 1u << 3);
	leader = story_leader(story); /* It stops appending before the last replica is full. */
	STORY_AWAIT(story,
		    dp_room_is_full(story->world.nodes[leader].core, story_group(story, leader)));
	story->world.quiet = true;
	for (unsigned round = 0; round < READY_BLOCKS; round++) {
		restart(story, story_leader(story));
		story_run(story, 3 * STORY_SECOND);
	}
	for (qr_node node = 1; node <= 3; node++) {
		STORY_AWAIT_IN(story, 100 * STORY_MS, 10 * KEPT_NS,
			       store_log_origin(story_group(story, node)->log).offset >= 40);
	}
	story_fill_disks(story, 0);
	story_end(story);
}

static void a_quiet_log_on_full_disks_expires_from_the_reserve(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 8; seed += SEED_STEP)
		expire_on_full_disks(seed);
}

static void a_long_retention_is_punctual_after_a_rolling_restart(void **state)
{
	struct story *story = create(9);

	(void)state;
	story->plan.retention_ns = 600 * STORY_SECOND;
	story->plan.scrub_bytes_per_second = 0;
	story_start(story);
	append(story, 300);
	story_run(story, 550 * STORY_SECOND);
	for (qr_node node = 1; node <= 3; node++) {
		restart(story, node);
		story_run(story, 5 * STORY_SECOND);
	}
	expect_punctual_cutoffs(story);
	story_end(story);
}

static void most_of_a_burst_returns_its_space(void **state)
{
	struct story *story = create(6);

	(void)state;
	story->plan.retention_ns = 0;
	story->plan.retention_blocks = 64;
	story->plan.appends_per_second = 500;
	story->plan.record_bytes = 16000;
	story_start(story);
	STORY_AWAIT(story,
		    story_all_run(story) && store_log_tail(story_group(story, 1)->log) > 1500);
	story->world.quiet = true;
	STORY_AWAIT(story, store_log_origin(story_group(story, 1)->log).block > 1000);
	story_end(story);
}

/* The next leader may replace that entry with a smaller one, which still fits the old segment. */
static void an_uncommitted_entry_does_not_end_a_segment_for_a_snapshot(void **state)
{
	struct story *story = create(7);
	struct dp_group *group;
	qr_node old;
	uint32_t split;

	(void)state;
	story->plan.retention_ns = 0;
	story_start(story);
	append(story, 10);
	old = story_leader(story);
	group = story_group(story, old);
	for (qr_block block = store_log_tail(group->log); block < 1023; block++) {
		dp_append_noop(story->world.nodes[old].core, group);
		STORY_AWAIT(story, group->status->commit == group->status->last);
	}
	split = story_fault(story, (struct sim_fault){.kind = SIM_FAULT_SPLIT, .amount = 1u << old},
			    STORY_FOR_EVER);
	assert_int_equal(dp_append_open(story->world.nodes[old].core, group, QR_ENTRY_NOOP,
					QR_BLOCK_BYTES, false),
			 QR_OK);
	dp_append_propose(story->world.nodes[old].core, group);
	assert_int_equal(store_log_locate(group->log, group->status->commit + 1).block, 1024);
	story_run(story, RECLAIM_NS);
	story_heal(story, split);
	story_run(story, STORY_SECOND);
	assert_int_not_equal(store_snapshot_boundary(group->log), 1023);
	story_end(story);
}

/** The archive is on, and uploads nothing. */
static struct story *begin_unarchived(uint64_t seed, qr_ns kept_ns)
{
	struct story *story = create(seed);

	story->plan.retention_ns = kept_ns;
	story->plan.geometry.segment_blocks = 128;
	story->plan.snapshot_blocks = 128;
	story->plan.archive_ns = STORY_SECOND;
	story_begin(story);
	story->world.archive_at_ns = UINT64_MAX;
	append(story, 100);
	return story;
}

static enum qr_error give_mark(struct story *story, qr_index mark, uint64_t chain)
{
	qr_node leader = story_leader(story);

	return dp_archive_mark(story->world.nodes[leader].core, story_group(story, leader),
			       SIM_TIMELINE, mark, chain);
}

static void expired_records_are_hidden_but_stay_until_they_are_archived(void **state)
{
	struct story *story = begin_unarchived(71, KEPT_NS);
	struct sim_log *log = &story->world.oracle.logs[1];
	qr_index mark;

	(void)state;
	expect_punctual_cutoffs(story);
	story_run(story, 3 * RECLAIM_NS);
	mark = log->count;
	restart(story, story_leader(story));
	append(story, 100);
	story_run(story, KEPT_NS + 3 * RECLAIM_NS);
	assert_int_equal(log->cutoff, log->record_count);
	assert_int_equal(give_mark(story, log->count + 1, 0), QR_OUT_OF_RANGE);
	assert_int_equal(give_mark(story, 0, 0), QR_OK);
	story_run(story, STORY_MS);
	assert_true(story_group(story, story_leader(story))->rests);
	assert_int_equal(log->start.before, 0);

	log->archived = mark;
	assert_int_equal(give_mark(story, mark, 0), QR_OK);
	story_run(story, 3 * RECLAIM_NS);
	assert_in_range(log->start.offset, 100, log->record_count - 100);

	story->world.archive_at_ns = 0;
	for (qr_node node = 1; node <= 3; node++)
		await_empty(story, node);
	story_end(story);
}

/** The archive uploads nothing, while records expire and others await offloading. */
static struct story *begin_outage(uint64_t seed, bool skips_marks, qr_ns kept_ns)
{
	struct story *story = create(seed);

	story->plan.retention_ns = kept_ns;
	story->plan.geometry.segment_blocks = 128;
	story->plan.snapshot_blocks = 128;
	story->plan.archive_ns = STORY_SECOND;
	story->plan.local_blocks = 16;
	story->plan.reserve_blocks = 32;
	story->plan.skips_marks = skips_marks;
	story_begin(story);
	story->world.archive_at_ns = UINT64_MAX;
	story_run(story, 6 * RECLAIM_NS);
	assert_int_equal(log_of(story)->start.before, 0);
	return story;
}

static void end_outage(struct story *story)
{
	story_fill_disks(story, 0);
	story->world.archive_at_ns = 0;
	STORY_AWAIT(story, story->world.count.offloads != 0);
	story_end(story);
}

static void full_disks_free_expired_records_that_the_archive_lacks(void **state)
{
	struct story *story = begin_outage(74, true, KEPT_NS);

	(void)state;
	story_fill_disks(story, sim_all_nodes(&story->world));
	STORY_AWAIT(story, log_of(story)->start.before != 0);
	for (unsigned part = 0; part < 5; part++) /* more than the first trim has freed */
		story_run_acked(story, 300);
	assert_int_equal(story->world.count.offloads, 0);
	end_outage(story);
}

static void full_disks_keep_what_has_not_expired_or_must_be_archived(void **state)
{
	(void)state;
	for (unsigned has_expired = 0; has_expired <= 1; has_expired++) {
		struct story *story = begin_outage(75, !has_expired, has_expired ? KEPT_NS : 0);

		story_fill_disks(story, sim_all_nodes(&story->world));
		story_run(story, 3 * RECLAIM_NS);
		assert_true(dp_room_is_full(story->world.nodes[story_leader(story)].core,
					    story_group(story, story_leader(story))));
		assert_int_equal(log_of(story)->start.before, 0);
		end_outage(story);
	}
}

static void a_full_follower_that_commits_do_not_need_skips_no_mark(void **state)
{
	struct story *story = begin_outage(77, true, KEPT_NS);
	qr_node follower = story_next(story, story_leader(story), 1);

	(void)state;
	story_fill_disks(story, qr_nodes_of(follower));
	story_run(story, 3 * RECLAIM_NS);
	assert_int_equal(store_log_condition(story_group(story, follower)->log), QR_NO_SPACE);
	end_outage(story);
}

/* The world lets no quorum lose its hard state, so the leader is only told of the losses. */
static void followers_without_hard_state_are_not_taken_for_full(void **state)
{
	struct story *story = begin_outage(78, true, KEPT_NS);
	qr_node leader = story_leader(story);
	struct dp_group *group = story_group(story, leader);
	struct raft_group *raft = &group->replica->raft;

	(void)state;
	for (qr_node n = 1; n <= 2; n++)
		raft_progress_forget(raft, raft_progress_find(raft, story_next(story, leader, n)));
	dp_retain_tick(story->world.nodes[leader].core, group);
	story_run(story, RECLAIM_NS);
	end_outage(story);
}

static void a_nearly_full_disk_skips_only_an_archive_that_gives_no_marks(void **state)
{
	struct story *story = begin_outage(76, true, KEPT_NS);
	struct dp_core *core = story->world.nodes[story_leader(story)].core;

	(void)state;
	dp_core_set_disk(core, 100u << 20, 6u << 20);
	story_run(story, 2 * RECLAIM_NS);
	for (unsigned period = 0; period < 8; period++) {
		assert_int_equal(give_mark(story, 1, 0), QR_OK);
		dp_core_set_disk(core, 100u << 20, 4u << 20);
		story_run(story, RECLAIM_NS);
	}
	assert_int_equal(log_of(story)->start.before, 0);
	story_run(story, 5 * RECLAIM_NS);
	assert_int_not_equal(log_of(story)->start.before, 0);
	assert_int_equal(story->world.count.no_space, 0);
	end_outage(story);
}

static void an_idle_log_frees_a_disk_that_other_logs_have_filled(void **state)
{
	struct story *story = begin_outage(77, true, KEPT_NS);

	(void)state;
	story_run(story, 2 * RECLAIM_NS);
	assert_int_equal(give_mark(story, 1, 0), QR_OK);
	dp_core_set_disk(story->world.nodes[story_leader(story)].core, 100u << 20, QR_BLOCK_BYTES);
	story_run(story, 2 * RECLAIM_NS);
	assert_int_not_equal(log_of(story)->start.before, 0);
	assert_int_equal(story->world.count.no_space, 0);
	end_outage(story);
}

static void a_mark_needs_the_digest_of_this_history_and_expires(void **state)
{
	struct story *story = begin_unarchived(73, 3 * KEPT_NS);
	struct sim_log *log = &story->world.oracle.logs[1];
	const struct store_snapshot *snapshot;
	const struct dp_group *group;
	struct store_prefix last;

	(void)state;
	group = story_group(story, story_leader(story));
	assert_true(store_log_prefix(group->log, log->count, &last));
	assert_int_equal(give_mark(story, last.index, last.chain + 1), QR_STALE);
	assert_int_equal(give_mark(story, last.index - 1, last.chain), QR_STALE);
	assert_int_equal(give_mark(story, last.index, last.chain), QR_OK);
	story_run(story, 3 * KEPT_NS + 3 * RECLAIM_NS);
	assert_int_equal(log->cutoff, log->record_count);
	assert_int_equal(log->start.before, 0);

	group = story_group(story, story_leader(story));
	snapshot = store_snapshot_newest(group->log);
	log->archived = snapshot->base.index;
	assert_int_equal(give_mark(story, log->archived, snapshot->base.chain + 1), QR_STALE);
	assert_int_equal(give_mark(story, log->archived, snapshot->base.chain), QR_OK);
	story_run(story, 3 * RECLAIM_NS);
	assert_int_not_equal(log->start.before, 0);
	story_end(story);
}

static void full_disks_wait_until_the_archive_returns_or_is_disabled(void **state)
{
	(void)state;
	for (int returns = 0; returns <= 1; returns++) {
		struct story *story = begin_unarchived(72, KEPT_NS);

		story_run(story, RECLAIM_NS);
		story_fill_disks(story, sim_all_nodes(&story->world));
		story->world.quiet = false;
		story_run(story, 3 * KEPT_NS);
		assert_int_equal(store_log_condition(story_group(story, 1)->log), QR_NO_SPACE);
		assert_int_equal(log_of(story)->start.before, 0);
		story->world.archive_at_ns = 0;
		story->plan.archive_ns = returns ? STORY_SECOND : 0;
		story_run_acked(story, 20);
		assert_int_not_equal(log_of(story)->start.before, 0);
		story_end(story);
	}
}

static void offload(struct story *story)
{
	story->plan.geometry.segment_blocks = 128;
	story->plan.snapshot_blocks = 128;
	story->plan.archive_ns = STORY_SECOND;
	story->plan.local_blocks = 1;
	story_begin(story);
	append(story, 500);
	STORY_AWAIT(story, log_of(story)->start.offset >= 250);
}

static void a_new_replica_serves_offloaded_records_and_an_outage_skips_none(void **state)
{
	struct story *story = create(73);
	const struct sim_consumer *reader = &story->world.clients[1].consumers[1];

	(void)state;
	story->plan.retention_ns = 0;
	story->plan.retention_blocks = 1000000; /* a limit that is far away deletes nothing */
	offload(story);
	assert_true(
		sim_node_crash(&story->world, 2, true, story->world.now_ns + 90 * STORY_SECOND));
	append(story, 1000);
	STORY_AWAIT_IN(story, 100 * STORY_MS, 100 * STORY_SECOND,
		       story->world.count.installs != 0 && story_all_run(story));
	for (qr_node node = 1; node <= 3; node++) {
		restart(story, node);
		assert_int_equal(dp_group_start(story_group(story, node)), 0);
		assert_true(dp_group_offloaded(story_group(story, node)) >= 500);
		assert_int_not_equal(
			store_log_checkpoint_at(story_group(story, node)->log, 0).index, 0);
	}
	story->world.is_archive_down = story->world.rereads = true;
	sim_client_end(&story->world, 1);
	story_run(story, 5 * STORY_SECOND);
	assert_int_equal(reader->next, 0);
	assert_int_equal(dp_fetcher_error(reader->machine), QR_OK);
	story->world.is_archive_down = false;
	STORY_AWAIT(story, reader->next == log_of(story)->record_count);
	assert_int_not_equal(story->world.nodes[2].core->stats.failed_recalls, 0);
	story_end(story);
}

static void offloaded_records_expire_on_time(void **state)
{
	(void)state;
	for (uint64_t seed = 70; seed < 82; seed += SEED_STEP) {
		struct story *story = create(seed);

		story->plan.retention_ns = 2 * KEPT_NS;
		story->plan.has_sound_archive = true; /* a failed recall costs a further step */
		offload(story);
		assert_int_equal(log_of(story)->cutoff, 0);
		expect_punctual_cutoffs(story);
		assert_int_not_equal(story->world.count.recalls, 0);
		story_end(story);
	}
}

static void retention_bytes_counts_offloaded_records(void **state)
{
	struct story *story = create(75);
	const struct sim_log *log = log_of(story);
	uint64_t kept_bytes = 0;

	(void)state;
	story->plan.retention_ns = 0;
	story->plan.retention_blocks = 40;
	offload(story);
	append(story, 750);
	append(story, 750);
	story_run(story, 3 * RECLAIM_NS);
	for (qr_index i = 0; i < log->count; i++) {
		kept_bytes += log->entries[i].first_offset >= log->deleted_before
				      ? log->entries[i].bytes
				      : 0;
	}
	assert_in_range(log->deleted_before, 1, log->start.offset - 1);
	assert_in_range(kept_bytes / QR_BLOCK_BYTES, 40, 52);
	story_end(story);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_restore_gives_old_records_their_whole_retention_again),
		cmocka_unit_test(a_resting_log_expires_shrinks_and_then_writes_nothing),
		cmocka_unit_test(a_snapshot_of_the_last_entry_keeps_its_append_time),
		cmocka_unit_test(a_restart_reads_no_entries_and_expiry_finds_their_times),
		cmocka_unit_test(a_formerly_busy_log_returns_its_spare_space),
		cmocka_unit_test(the_limit_counts_bytes_without_padding),
		cmocka_unit_test(a_follower_is_filled_from_inside_a_segment),
		cmocka_unit_test(a_damaged_follower_begins_beyond_the_space_of_its_segment),
		cmocka_unit_test(a_damaged_snapshot_does_not_move_the_origin_back),
		cmocka_unit_test(full_disks_recover_when_the_records_expire),
		cmocka_unit_test(a_quiet_log_on_full_disks_expires_from_the_reserve),
		cmocka_unit_test(a_long_retention_is_punctual_after_a_rolling_restart),
		cmocka_unit_test(most_of_a_burst_returns_its_space),
		cmocka_unit_test(an_uncommitted_entry_does_not_end_a_segment_for_a_snapshot),
		cmocka_unit_test(expired_records_are_hidden_but_stay_until_they_are_archived),
		cmocka_unit_test(full_disks_free_expired_records_that_the_archive_lacks),
		cmocka_unit_test(full_disks_keep_what_has_not_expired_or_must_be_archived),
		cmocka_unit_test(a_full_follower_that_commits_do_not_need_skips_no_mark),
		cmocka_unit_test(followers_without_hard_state_are_not_taken_for_full),
		cmocka_unit_test(a_nearly_full_disk_skips_only_an_archive_that_gives_no_marks),
		cmocka_unit_test(an_idle_log_frees_a_disk_that_other_logs_have_filled),
		cmocka_unit_test(a_mark_needs_the_digest_of_this_history_and_expires),
		cmocka_unit_test(full_disks_wait_until_the_archive_returns_or_is_disabled),
		cmocka_unit_test(a_new_replica_serves_offloaded_records_and_an_outage_skips_none),
		cmocka_unit_test(offloaded_records_expire_on_time),
		cmocka_unit_test(retention_bytes_counts_offloaded_records),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* A log is deleted in the middle of something, and the next one takes its place and its window. */
#include "dataplane/node/leader/leader.h"
#include "tests/sim/story.h"

#define MADE 2 /* the number of the first log that is made */

static struct story *create(uint64_t seed)
{
	struct story *story = story_create(seed, 3);

	story->plan.spare_places = 1;
	story->plan.scrub_bytes_per_second = 1u << 22;
	return story;
}

static uint32_t make(struct story *story)
{
	uint64_t acked = story->world.count.logs.acked;
	uint32_t fault =
		story_fault(story, (struct sim_fault){.kind = SIM_FAULT_LOG}, STORY_FOR_EVER);

	STORY_AWAIT(story, story->world.count.logs.acked >= acked + 500);
	return fault;
}

/** The log goes as soon as a node does that; all nodes serve the next one in its place. */
static void replace_while(struct story *story, uint32_t fault, enum sim_doing doing)
{
	const struct sim_log_count *count = &story->world.count.logs;

	story->plan.faults[fault].amount = 1u << doing;
	story->plan.faults[fault].until_ns = story->plan.faults[fault].at_ns;
	STORY_AWAIT(story, count->deleted == 1);
	assert_int_not_equal(count->doing[doing], 0);
	STORY_AWAIT(story, sim_logs_are_settled(&story->world));
	(void)make(story);
	STORY_AWAIT(story, count->places_reused == 3);
	story_end(story);
}

static qr_node follower(const struct story *story)
{
	return story_next(story, sim_oracle_leader(&story->world, MADE), 1);
}

/** A follower has missed several windows of the log. */
static void keep_one_away(struct story *story)
{
	struct sim_fault fault = {.kind = SIM_FAULT_ISOLATE, .a = follower(story)};
	uint32_t cut = story_fault(story, fault, STORY_FOR_EVER);

	story_run_acked(story, 3000);
	story_heal(story, cut);
}

static void a_log_goes_while_it_is_written(void **state)
{
	struct story *story = create(71);

	(void)state;
	story->plan.windows = 1;
	story_begin(story);
	replace_while(story, make(story), SIM_DOING_WRITE);
}

static void a_log_goes_while_its_snapshot_is_written(void **state)
{
	struct story *story = create(72);

	(void)state;
	story_begin(story);
	replace_while(story, make(story), SIM_DOING_SNAPSHOT);
}

static void a_log_goes_while_a_client_reads_it_from_the_disk(void **state)
{
	struct story *story = create(73);
	uint32_t fault;

	(void)state;
	story_begin(story);
	fault = make(story);
	story_run_acked(story, 3000);
	sim_client_end(&story->world, 1); /* the next one begins further back */
	replace_while(story, fault, SIM_DOING_READ);
}

static void a_log_goes_while_a_follower_is_filled(void **state)
{
	struct story *story = create(74);
	uint32_t fault;

	(void)state;
	story_begin(story);
	fault = make(story);
	keep_one_away(story);
	replace_while(story, fault, SIM_DOING_FILL);
}

static void a_log_goes_while_a_follower_fetches_its_snapshot(void **state)
{
	struct story *story = create(75);
	uint32_t fault;

	(void)state;
	story->plan.retention_blocks = story->plan.geometry.segment_blocks;
	story->plan.retention_hold_ns = 10 * STORY_MS;
	story_begin(story);
	fault = make(story);
	keep_one_away(story);
	replace_while(story, fault, SIM_DOING_INSTALL);
}

static void a_log_goes_while_an_entry_is_repaired(void **state)
{
	struct story *story = create(76);
	const uint8_t noise[QR_BLOCK_BYTES] = {1};
	struct sim_disk *disk;
	uint32_t fault;

	(void)state;
	story_begin(story);
	fault = make(story);
	disk = &story->world.nodes[follower(story)].disk;
	STORY_AWAIT(story, sim_disk_settled(disk, MADE) > story->plan.window_blocks);
	sim_media_damage(&disk->media, sim_media_place(&disk->media, MADE, 1), noise);
	replace_while(story, fault, SIM_DOING_REPAIR);
}

static void a_log_that_goes_keeps_the_repair_buffer_until_its_write_ends(void **state)
{
	struct story *story = create(76);
	const uint8_t noise[QR_BLOCK_BYTES] = {1};
	struct sim_node *node;
	uint32_t fault;

	(void)state;
	story_begin(story);
	fault = make(story);
	node = &story->world.nodes[follower(story)];
	STORY_AWAIT(story, sim_disk_settled(&node->disk, MADE) > story->plan.window_blocks);
	sim_media_damage(&node->disk.media, sim_media_place(&node->disk.media, MADE, 1), noise);
	STORY_AWAIT_IN(story, STORY_MS / 100, 60 * STORY_SECOND,
		       node->core->repairs.repair.writing);
	story_heal(story, fault);
	node->keeper.looks_at_ns = story->world.now_ns;
	sim_node_wake(&story->world, node->id);
	STORY_AWAIT_IN(story, STORY_MS / 100, STORY_SECOND, node->keeper.closing != 0);
	assert_non_null(node->core->repairs.repair.group);
	assert_int_equal(node->core->repairs.repair.group->phase, DP_PHASE_CLOSING);
	STORY_AWAIT(story, node->core->repairs.repair.group == NULL);
	story_end(story);
}

static void a_log_goes_while_it_recovers(void **state)
{
	struct story *story = create(177);
	uint32_t fault;

	(void)state;
	story_begin(story);
	fault = make(story);
	(void)story_fault(story, (struct sim_fault){.kind = SIM_FAULT_POWER_ALL}, 10 * STORY_MS);
	replace_while(story, fault, SIM_DOING_START);
}

/* ---- deletions that close the log ---- */

/** A log with appends. No node hears of a later change before announce(). */
static uint32_t begin_closable(struct story *story)
{
	uint32_t fault;

	story->plan.closes_logs = true;
	story_begin(story);
	fault = make(story);
	STORY_AWAIT(story, sim_logs_are_settled(&story->world));
	story->world.logs.is_unannounced = true;
	return fault;
}

static void announce(struct sim_world *world)
{
	world->logs.is_unannounced = false;
	sim_logs_announce(world);
}

static struct dp_group *replica(struct story *story, qr_node node)
{
	return dp_core_find_group(story->world.nodes[node].core, MADE);
}

static void no_stale_node_acknowledges_after_a_confirmed_deletion(void **state)
{
	struct story *story = create(79);
	uint32_t fault = begin_closable(story);
	struct sim_world *world = &story->world;
	qr_node leader = sim_oracle_leader(world, MADE);

	(void)state;
	story_heal(story, fault);
	STORY_AWAIT(story, world->count.logs.confirmed == 1);
	(void)story_fault(story, (struct sim_fault){.kind = SIM_FAULT_KILL, .a = leader},
			  2 * STORY_SECOND);
	story_run(story, 4 * STORY_SECOND);
	(void)story_fault(story, (struct sim_fault){.kind = SIM_FAULT_POWER_ALL}, 10 * STORY_MS);
	story_run(story, 4 * STORY_SECOND);
	for (qr_node node = 1; node <= 3; node++)
		assert_true(dp_partition_is_closed(replica(story, node)->partition));
	announce(world);
	(void)make(story);
	story_end(story);
}

static void a_close_entry_that_is_cut_off_closes_nothing(void **state)
{
	struct story *story = create(80);
	uint32_t fault = begin_closable(story);
	struct sim_world *world = &story->world;
	qr_node leader = sim_oracle_leader(world, MADE);
	uint32_t cut = story_fault(
		story, (struct sim_fault){.kind = SIM_FAULT_ISOLATE, .a = leader}, STORY_FOR_EVER);
	uint64_t acked;

	(void)state;
	story_heal(story, fault);
	STORY_AWAIT(story, replica(story, leader)->partition->close_index != 0);
	story_run(story, STORY_STEP_NS);
	world->logs.doomed = 0; /* the daemon dies */
	story_run(story, 3 * STORY_SECOND);
	story_heal(story, cut);
	acked = world->count.logs.acked;
	STORY_AWAIT(story, world->count.logs.acked >= acked + 500);

	/* Only the old leader is asked again. */
	assert_int_equal(dp_close_request(world->nodes[leader].core, replica(story, leader)),
			 QR_NOT_LEADER);
	assert_int_equal(replica(story, leader)->partition->close_index, 0);
	announce(world);
	story_end(story);
}

static void a_log_is_closed_on_full_disks(void **state)
{
	struct story *story = create(81);
	uint32_t fault = begin_closable(story);
	struct sim_world *world = &story->world;
	qr_node leader = sim_oracle_leader(world, MADE);

	(void)state;
	story_fill_disks(story, 0xe);
	STORY_AWAIT(story, store_log_condition(replica(story, leader)->log) == QR_NO_SPACE);
	story_run(story, 3 * STORY_SECOND);
	story_heal(story, fault);
	STORY_AWAIT_IN(story, STORY_STEP_NS, STORY_SECOND, world->count.logs.confirmed == 1);
	story_fill_disks(story, 0);
	announce(world);
	story_end(story);
}

/** Close a log whose followers are full. Returns true if they lacked some of its records. */
static bool close_with_full_followers(uint64_t seed)
{
	struct story *story = create(seed);
	struct sim_world *world = &story->world;
	bool is_stranded;
	uint32_t fault;
	qr_node leader;

	story->plan.ready_blocks = 8;
	story->plan.record_bytes = 4000;
	story->plan.snapshot_blocks = 1u << 20; /* with a snapshot, a log keeps two windows ready */
	fault = begin_closable(story);
	leader = sim_oracle_leader(world, MADE);
	story_fill_disks(story, 0xe & ~qr_nodes_of(leader));
	story_run(story, 3 * STORY_SECOND);
	is_stranded = replica(story, leader)->status->commit < replica(story, leader)->status->last;
	story_heal(story, fault);
	STORY_AWAIT_IN(story, STORY_STEP_NS, 10 * STORY_SECOND, world->count.logs.confirmed == 1);
	story_fill_disks(story, 0);
	announce(world);
	story_end(story);
	return is_stranded;
}

static void a_log_is_closed_behind_records_that_no_quorum_can_store(void **state)
{
	unsigned stranded = 0;

	(void)state;
	for (uint64_t seed = 140; stranded < 2; seed++) {
		assert_true(seed < 200);
		stranded += close_with_full_followers(seed);
	}
}

/* It is the only voter when it is asked to. */
static void a_node_leaves_for_good(void **state)
{
	struct story *story = story_create(78, 4);
	struct sim_world *world = &story->world;

	(void)state;
	story->plan.configuration = (struct qr_configuration){.voters = 0xe, .learners = 0x10};
	story->plan.restless = true;
	story_begin(story);
	assert_int_equal(dp_core_change_members(world->nodes[story_leader(story)].core, 1,
						&(struct dp_change){.voters = 0x10}),
			 QR_OK);
	STORY_AWAIT(story, sim_oracle_leader(world, 1) == 4);
	(void)story_fault(story, (struct sim_fault){.kind = SIM_FAULT_LEAVE, .a = 4},
			  STORY_FOR_EVER);
	STORY_AWAIT(story, world->node_count == 3 && sim_logs_are_settled(world));
	story_run_acked(story, 100);
	for (qr_node node = 1; node <= 3; node++)
		assert_int_equal(world->nodes[node].core->config.nodes.peer_count, 2);
	story_end(story);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_log_goes_while_it_is_written),
		cmocka_unit_test(a_log_goes_while_its_snapshot_is_written),
		cmocka_unit_test(a_log_goes_while_a_client_reads_it_from_the_disk),
		cmocka_unit_test(a_log_goes_while_a_follower_is_filled),
		cmocka_unit_test(a_log_goes_while_a_follower_fetches_its_snapshot),
		cmocka_unit_test(a_log_goes_while_an_entry_is_repaired),
		cmocka_unit_test(a_log_that_goes_keeps_the_repair_buffer_until_its_write_ends),
		cmocka_unit_test(a_log_goes_while_it_recovers),
		cmocka_unit_test(no_stale_node_acknowledges_after_a_confirmed_deletion),
		cmocka_unit_test(a_close_entry_that_is_cut_off_closes_nothing),
		cmocka_unit_test(a_log_is_closed_on_full_disks),
		cmocka_unit_test(a_log_is_closed_behind_records_that_no_quorum_can_store),
		cmocka_unit_test(a_node_leaves_for_good),
	};

	return cmocka_run_group_tests_name("sim/logs", tests, NULL, NULL);
}

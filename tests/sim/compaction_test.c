/*
 * Stories of compaction where it meets tiny records, clock steps, transactions and full disks.
 */
#include "dataplane/node/leader/leader.h"
#include "tests/sim/bases.h"
#include "tests/sim/story.h"

#define DAY_MS ((uint64_t)24 * 3600 * 1000)

static struct story *create(struct qr_log_settings settings)
{
	struct story *story = story_create(1, 3);

	settings.compaction = QR_COMPACTION_WITH_RETENTION;
	settings.compact_every_ms = 1000;
	if (settings.tombstone_age_ms == 0)
		settings.tombstone_age_ms = DAY_MS;
	story->plan.compacted = settings;
	story->plan.key_count = SIM_KEYS_MAX - 1;
	story->plan.attributed_percent = 100;
	story->plan.is_scripted = true;
	story->plan.client_count = 1;
	story->plan.appends_per_second = 100;
	story->plan.record_bytes = SIM_RECORD_MIN_BYTES;
	return story;
}

/** Records of 20 bytes fill their entries, and take 37 in a plain base. */
static struct story *create_dense(struct qr_log_settings settings)
{
	struct story *story = create(settings);

	story->plan.record_max_bytes = 1024;
	story->plan.attributed_percent = 1;
	story->plan.appends_per_second = 2000;
	story->plan.turn_ns = 2 * STORY_MS;
	story->plan.datagram_max = SIM_DATAGRAM_MAX;
	story->plan.burst = 2000;
	return story;
}

static void a_base_of_tiny_records_is_smaller_than_its_log(void **state)
{
	struct story *story = create_dense((struct qr_log_settings){0});
	const struct sim_log *log = &story->world.oracle.logs[1];
	qr_offset end;

	(void)state;
	story_begin(story);
	story_run(story, 8 * STORY_SECOND);
	end = log->record_count;
	assert_int_equal(story->world.count.compaction.failures, 0);
	STORY_AWAIT(story, log->base.end >= end);
	assert_true(log->base.size_bytes < 20 * log->base.end);
	story_end(story);
}

static void tombstones_delete_among_tiny_records(void **state)
{
	struct story *story = create_dense((struct qr_log_settings){.tombstone_age_ms = 3000});

	(void)state;
	story->plan.tombstone_percent = 50;
	story_begin(story);
	STORY_AWAIT(story, story->world.count.compaction.tombstones > 50);
	story_end(story);
}

static void retention_deletes_tiny_records(void **state)
{
	const struct qr_log_settings limits[] = {{.retention_age_ms = 6000},
						 {.retention_bytes = 400000}};

	(void)state;
	for (size_t l = 0; l < sizeof(limits) / sizeof(limits[0]); l++) {
		struct story *story = create_dense(limits[l]);

		story_begin(story);
		STORY_AWAIT(story, story->world.count.compaction.expired > 2000);
		story_end(story);
	}
}

static void a_step_of_all_clocks_expires_nothing(void **state)
{
	struct story *story = create((struct qr_log_settings){.retention_age_ms = 7 * DAY_MS});

	(void)state;
	story->plan.tombstone_percent = 10;
	story->plan.step_at_ns = 8 * STORY_SECOND;
	story->plan.step_back_at_ns = 18 * STORY_SECOND;
	story_begin(story);
	story_run(story, 25 * STORY_SECOND);
	assert_false(story->world.has_lost_time);
	story_end(story);
}

static void retention_waits_for_a_transaction_and_its_readers(void **state)
{
	struct story *story =
		create((struct qr_log_settings){.retention_age_ms = 1000, .retention_bytes = 4096});
	const struct sim_log *log = &story->world.oracle.logs[1];
	struct sim_client *client = &story->world.clients[1];
	qr_offset undecided;

	(void)state;
	story->plan.has_transactions = true;
	story->plan.transaction_timeout_ns = 60 * STORY_SECOND;
	story->plan.open_timeout_ms = 60000;
	story->plan.stream_bytes = 512;
	story_begin(story);
	sim_transactor_open(&story->world, client);
	sim_transactor_add(&story->world, client, 1, 3);
	(void)dp_transactor_flush(&client->transactor.machine);
	story_run(story, 10 * STORY_SECOND);
	undecided = log->visible_end;
	assert_true(undecided < log->record_count);
	assert_int_equal(sim_bases_start(log), undecided);
	dp_transactor_commit(&client->transactor.machine);
	story_run(story, 5 * STORY_SECOND);
	assert_true(log->base.end > undecided);
	assert_int_equal(sim_bases_start(log), undecided);
	STORY_AWAIT(story, sim_bases_start(log) > undecided);
	story_end(story);
}

static void retention_by_age_frees_full_disks(void **state)
{
	struct story *story = create((struct qr_log_settings){.retention_age_ms = 20000});
	const struct sim_log *log = &story->world.oracle.logs[1];
	qr_index last;

	(void)state;
	story_begin(story);
	STORY_AWAIT(story, log->base.id != 0);
	story->plan.compacted.compact_after_ms = 120000; /* the log grows behind its base */
	story_run(story, 10 * STORY_SECOND);
	story_fill_disks(story, sim_all_nodes(&story->world));
	last = log->base.last;
	STORY_AWAIT(story, log->start.before >= last);
	story_fill_disks(story, 0);
	story->plan.compacted.compact_after_ms = 0;
	story_run_acked(story, 100);
	story_end(story);
}

/** The log grows uncompacted, until no disk takes another record. */
static struct story *fill_uncompacted(uint64_t seed, qr_node nodes, uint32_t reserve_blocks)
{
	struct story *story = create((struct qr_log_settings){0});

	story->plan.seed = seed;
	story->plan.node_count = nodes;
	story->plan.configuration.voters = ((qr_nodes)2 << nodes) - 2;
	story->plan.reclaim_ns = 12 * STORY_SECOND;
	story->plan.ready_blocks = 16;
	story->plan.reserve_blocks = reserve_blocks;
	story->plan.key_count = 600;
	story->plan.record_bytes = 800;
	story->plan.compacted.compaction = QR_COMPACTION_ON;
	story_start(story);
	story->world.are_cleaners_down = true;
	story_run_acked(story, 2000);
	story_fill_disks(story, sim_all_nodes(&story->world));
	story_run(story, 15 * STORY_SECOND);
	return story;
}

static void compaction_frees_full_disks(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 4; seed += SEED_STEP) {
		struct story *story = fill_uncompacted(seed, seed == 2 ? 1 : 3, 400);
		const struct sim_log *log = &story->world.oracle.logs[1];
		qr_offset end = log->record_count;

		story_run(story, 5 * STORY_SECOND);
		assert_int_equal(log->record_count, end);
		story->world.are_cleaners_down = false;
		STORY_AWAIT(story, log->base.id != 0);
		assert_true(story->world.nodes[story_leader(story)].disk.has_released[1]);
		assert_int_equal(log->base.end, end);
		assert_int_equal(log->record_count, end); /* no record has taken the reserve */
		story_run_acked(story, 200);
		story_fill_disks(story, 0);
		story_end(story);
	}
}

static void a_base_that_exceeds_its_reserve_leaves_room_for_a_trim(void **state)
{
	struct story *story = fill_uncompacted(5, 3, 16);
	const struct sim_log *log = &story->world.oracle.logs[1];
	qr_offset end = log->record_count;
	qr_node leader;

	(void)state;
	story->world.are_cleaners_down = false;
	story_run(story, 30 * STORY_SECOND);
	assert_int_equal(log->base.id, 0);
	assert_true(story->world.count.compaction.failures != 0);
	STORY_AWAIT(story, (leader = sim_oracle_leader(&story->world, 1)) != 0 &&
				   dp_retain_request(story->world.nodes[leader].core,
						     story_group(story, leader), end) == QR_OK);
	story_run_acked(story, 200);
	story_fill_disks(story, 0);
	story_end(story);
}

static uint64_t headroom_bytes(const struct story *story, qr_node node)
{
	return dp_core_compaction_bytes(story->world.nodes[node].core, &(uint64_t){0});
}

/* Otherwise each round would stop the appends on a disk that has just enough room for it. */
static void the_pieces_of_a_round_lower_the_headroom(void **state)
{
	(void)state;
	for (qr_node node = 1; node <= 3; node++) {
		struct story *story = create((struct qr_log_settings){0});
		const struct sim_log *log = &story->world.oracle.logs[1];
		uint64_t before_bytes;

		story->plan.key_count = 200;
		story_start(story);
		story->world.are_cleaners_down = true;
		story_run_acked(story, 2000);
		story->world.are_cleaners_down = false;
		do {
			before_bytes = headroom_bytes(story, node);
			story_run(story, STORY_MS / 50);
			assert_int_equal(log->base.id, 0);
		} while (headroom_bytes(story, node) >= before_bytes);
		STORY_AWAIT(story, log->base.id != 0);
		STORY_AWAIT(story, headroom_bytes(story, node) < before_bytes / 4);
		story_end(story);
	}
}

static void trim(struct story *story, qr_offset before)
{
	qr_node leader = story_leader(story);

	STORY_AWAIT(story, dp_retain_request(story->world.nodes[leader].core,
					     story_group(story, leader), before) == QR_OK);
}

static void a_former_base_prevents_offloading_until_all_of_it_is_trimmed(void **state)
{
	struct story *story = create((struct qr_log_settings){.local_bytes = QR_BLOCK_BYTES});
	const struct sim_log *log = &story->world.oracle.logs[1];
	qr_offset end;

	(void)state;
	story->plan.archive_ns = story->plan.reclaim_ns = STORY_SECOND;
	story->plan.local_blocks = 1;
	story_begin(story);
	STORY_AWAIT(story, log->base.end > 100);
	for (qr_node node = 1; node <= 3; node++)
		story_group(story, node)->config.settings.compaction = QR_COMPACTION_OFF;
	story_run(story, 3 * STORY_SECOND);
	end = log->base.end;
	trim(story, end - 1);
	story_run_acked(story, 1000);
	assert_int_equal(log->base.end, end);
	assert_int_equal(story->world.count.offloads, 0);
	trim(story, end);
	STORY_AWAIT(story, story->world.count.offloads != 0);
	assert_int_equal(log->base.id, 0);
	assert_int_equal(sim_bases_start(log), end);
	trim(story, log->record_count); /* the calm compacts again */
	for (qr_node node = 1; node <= 3; node++)
		story_group(story, node)->config.settings.compaction = QR_COMPACTION_WITH_RETENTION;
	story_end(story);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_base_of_tiny_records_is_smaller_than_its_log),
		cmocka_unit_test(tombstones_delete_among_tiny_records),
		cmocka_unit_test(retention_deletes_tiny_records),
		cmocka_unit_test(a_step_of_all_clocks_expires_nothing),
		cmocka_unit_test(retention_waits_for_a_transaction_and_its_readers),
		cmocka_unit_test(retention_by_age_frees_full_disks),
		cmocka_unit_test(compaction_frees_full_disks),
		cmocka_unit_test(the_pieces_of_a_round_lower_the_headroom),
		cmocka_unit_test(a_base_that_exceeds_its_reserve_leaves_room_for_a_trim),
		cmocka_unit_test(a_former_base_prevents_offloading_until_all_of_it_is_trimmed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/*
 * The instances of machines.h with a careful program: faults, snapshots, restores and digests.
 *
 * Usage: sim-machines [FIRST_SEED COUNT]
 */
#include "dataplane/client/protocol/internal.h"
#include "tests/sim/machines.h"

#include <inttypes.h>
#include <stdlib.h>

static uint64_t first_seed = 1;
static uint64_t seed_count = 8;

static void instances_agree_through_faults(void **state)
{
	(void)state;
	for (uint64_t seed = first_seed; seed < first_seed + seed_count; seed++) {
		const struct sim_log *commands;

		(void)begin(seed);
		commands = &world->oracle.logs[COMMANDS_GROUP];
		await_events(20);
		run_faults(10);
		confirm_upgrade();
		run_faults(15);
		story_run(run->story, 8 * STORY_SECOND);
		settle();
		restart(1); /* A new instance needs a snapshot, and the commands after it. */
		await_events(100);
		settle();
		assert_true(commands->cutoff != 0 &&
			    world->oracle.logs[COMMANDS_GROUP + 1].cutoff != 0);
		end(run);
	}
	print_message("# %" PRIu64 " saves, %" PRIu64 " loads, %" PRIu64 " reloads, %" PRIu64
		      " aborted loads, %" PRIu64 " duplicates, %" PRIu64 " failures, %" PRIu64
		      " timers, %" PRIu64 " elections, %" PRIu64 " syncs\n",
		      seen.saves, seen.loads, seen.reloads, seen.aborted_loads, seen.duplicates,
		      seen.failures, seen.timers, seen.elections, seen.syncs);
	assert_true(seed_count < 8 ||
		    (seen.aborted_loads != 0 && seen.reloads != 0 && seen.failures != 0));
	assert_true(seen.duplicates != 0 && seen.timers != 0);
}

/** The machine takes version 2 under load, and new instances load snapshots of both versions. */
static void no_request_applies_twice_within_its_time(void **state)
{
	(void)state;
	for (uint64_t seed = first_seed; seed < first_seed + (seed_count + 3) / 4; seed++) {
		begin(seed)->has_requests = true;
		for (uint32_t id = 1; id <= INSTANCES; id++)
			restart(id);
		await_events(500);
		run_faults(3);
		for (uint32_t id = 1; id <= INSTANCES; id++) {
			assert_true(run->programs[id].instance == NULL ||
				    run->programs[id].instance->version == 1);
		}
		confirm_upgrade();
		run_faults(12);
		story_run(run->story, 12 * STORY_SECOND);
		settle();
		restart(1);
		await_events(100);
		settle();
		assert_int_equal(run->programs[1].instance->feed.head.version, 2);
		end(run);
	}
	print_message("# %" PRIu64 " conflicts, %" PRIu64 " refusals, %" PRIu64 " forgotten\n",
		      seen.conflicts, seen.refusals, seen.forgotten);
	assert_true(seen.conflicts != 0 && seen.refusals != 0 && seen.forgotten != 0);
}

/** The same seed repeats a world, so a second run up to the backup's time is that backup. */
static void restore_under_an_instance(uint64_t new_events)
{
	struct run *lost = begin(5);
	struct sim_client *survivor = &world->clients[1];
	struct program swapped;
	uint8_t *memory;
	qr_ns lost_ns;

	await_events(40);
	await_events(40);
	settle();
	lost_ns = world->now_ns;
	(void)begin(5);
	await_events(40);
	for (uint32_t id = 1; id <= INSTANCES; id++)
		restart(id);
	(void)story_fault(run->story, (struct sim_fault){.kind = SIM_FAULT_POWER_ALL},
			  2 * STORY_SECOND);
	run->is_quiet = true;
	story_run(run->story, lost_ns + 2 * STORY_SECOND - world->now_ns);
	settle();
	await_events(new_events);
	settle();

	swapped = run->programs[1];
	run->programs[1] = lost->programs[1];
	lost->programs[1] = swapped;
	run->programs[1].instance->config.publisher.context = &run->programs[1];
	run->programs[1].transactor.active = NULL;
	for (uint32_t p = 0; p < 3; p++)
		run->programs[1].participants[p]->transactor = &run->programs[1].transactor;
	memory = world->clients[1].memory;
	world->clients[1].memory = survivor->memory;
	world->clients[1].machine = survivor->machine;
	survivor->memory = memory;
	run->is_quiet = run->expects_ends = true;
	sim_client_wake(world, 1, world->now_ns);
	STORY_AWAIT_IN(run->story, STORY_MS, 3 * STORY_SECOND,
		       run->programs[1].instance->end.error != QR_OK);
	assert_int_equal(run->programs[1].instance->end.error, QR_CONFLICT);
	assert_int_equal(run->programs[1].state->events, lost->events);
	end(run);
	end(lost);
}

static void an_instance_ends_after_a_restore_has_shortened_its_log(void **state)
{
	(void)state;
	restore_under_an_instance(0);
}

static void an_instance_ends_after_a_restore_has_replaced_its_commands(void **state)
{
	(void)state;
	restore_under_an_instance(70);
}

static bool have_all_ended(void)
{
	for (uint32_t id = 1; id <= INSTANCES; id++) {
		if (run->programs[id].instance->end.error != QR_CONFLICT)
			return false;
	}
	return true;
}

/** The instances remember a history in which their last outputs were published. */
static void instances_end_after_a_restore_has_taken_back_only_outputs(void **state)
{
	(void)state;
	(void)begin(8);
	await_events(10);
	settle();
	run->refuses_outputs = true;
	await_events(10);
	run->is_quiet = run->expects_ends = true;
	story_run(run->story, STORY_SECOND);
	assert_true(run->outputs > run->outputs_read);
	(void)story_fault(run->story, (struct sim_fault){.kind = SIM_FAULT_POWER_ALL},
			  3 * STORY_SECOND);
	story_run(run->story, 2 * STORY_SECOND);
	for (uint32_t id = 1; id <= INSTANCES; id++) {
		struct dp_instance *instance = run->programs[id].instance;

		instance->outbox.published = (struct wire_output_position){instance->applied, 0};
		dp_fifo_clear(&instance->outbox.outputs);
		dp_instance_request_snapshot(instance);
	}
	run->refuses_outputs = false;
	STORY_AWAIT_IN(run->story, 10 * STORY_MS, 30 * STORY_SECOND, have_all_ended());
	for (uint32_t id = 1; id <= INSTANCES; id++)
		restart(id);
	settle();
	end(run);
}

static void on_catalog(void *context, const struct dp_answer *answer)
{
	*(struct wire_cursor_reply *)context = answer->cursor;
}

static struct wire_cursor_reply ask_catalog(struct wire_cursor request)
{
	struct wire_cursor_reply reply = {0};
	const struct dp_question question = {.group = COMMANDS_GROUP,
					     .replicas = sim_all_nodes(world),
					     .timeout_ns = TIMEOUT_NS,
					     .on_answer = on_catalog,
					     .context = &reply};

	memcpy(request.name, WIRE_MACHINE_CURSOR, sizeof(WIRE_MACHINE_CURSOR));
	assert_int_equal(dp_client_ask_cursor(world->clients[READER].machine, &question, &request),
			 QR_OK);
	sim_client_wake(world, READER, world->now_ns);
	STORY_AWAIT(run->story, reply.applied != 0);
	return reply;
}

/** A restore may keep a catalog without the chunks of its latest snapshot, or with other chunks. */
static void a_torn_snapshot_gives_way_to_the_previous_one(void **state)
{
	(void)state;
	for (uint32_t way = 0; way < 3; way++) {
		struct wire_cursor_reply reply;
		struct dp_catalog catalog;

		(void)begin(6);
		STORY_AWAIT(run->story, world->oracle.logs[COMMANDS_GROUP].cutoff != 0);
		run->is_quiet = true;
		story_run(run->story, 5 * STORY_SECOND);
		reply = ask_catalog((struct wire_cursor){0});
		assert_int_equal(dp_catalog_decode(&reply.cursor.note, &catalog), QR_OK);
		if (way == 0) {
			catalog.latest.id += 2;
		} else {
			catalog.latest.count = world->oracle.logs[COMMANDS_GROUP + 1].record_count -
					       catalog.latest.first + way;
		}
		(void)ask_catalog((struct wire_cursor){.op = WIRE_CURSOR_SET,
						       .seen = reply.applied,
						       .note = dp_catalog_encode(&catalog)});
		restart(1);
		settle();
		assert_int_equal(run->programs[1].instance->feed.snapshot.id, catalog.previous.id);
		await_events(1500);
		restart(2);
		settle();
		end(run);
	}
}

static void no_snapshot_replaces_commands_with_unpublished_outputs(void **state)
{
	(void)state;
	(void)begin(8);
	await_events(10);
	settle();
	run->refuses_outputs = true;
	story_run(run->story, STORY_SECOND);
	assert_true(run->outputs > run->outputs_read);
	for (uint32_t id = 1; id <= INSTANCES; id++) {
		/* An open transaction would hold the listing back too. */
		if (!run->programs[id].instance->outbox.is_transacting)
			dp_instance_request_snapshot(run->programs[id].instance);
		sim_client_wake(world, id, world->now_ns);
	}
	story_run(run->story, 15 * STORY_SECOND);
	assert_true(world->oracle.logs[COMMANDS_GROUP + 1].record_count != 0);
	for (uint32_t id = 1; id <= INSTANCES; id++)
		restart(id);
	run->refuses_outputs = false;
	settle();
	end(run);
}

static void a_differing_digest_names_its_offset(void **state)
{
	struct program *program;
	qr_offset applied;

	(void)state;
	(void)begin(7);
	await_events(50);
	settle();
	program = &run->programs[run->programs[1].instance->candidate.epoch != 0 ? 2 : 1];
	program->differs = run->expects_ends = true;
	program->submit_ns = 0;
	story_run(run->story, 0);
	applied = program->instance->applied;
	STORY_AWAIT_IN(run->story, STORY_MS, STORY_SECOND, program->instance->end.error != QR_OK);
	assert_int_equal(program->instance->end.error, QR_CORRUPT);
	assert_in_range(program->instance->end.offset, applied, applied + 1);
	await_events(50);
	end(run);
}

static struct dp_catalog read_catalog(void)
{
	const struct wire_cursor_reply reply = ask_catalog((struct wire_cursor){0});
	struct dp_catalog catalog;

	assert_int_equal(dp_catalog_decode(&reply.cursor.note, &catalog), QR_OK);
	return catalog;
}

static uint64_t snapshot_offset(void)
{
	return read_catalog().latest.offset;
}

/** Let the instances try to save, until they have written so many more chunks. */
static void attempt_saves(uint64_t count, bool has_faults)
{
	const struct sim_log *chunks = &world->oracle.logs[COMMANDS_GROUP + 1];
	uint64_t goal = chunks->record_count + count;

	for (uint32_t step = 0; chunks->record_count < goal; step++) {
		REQUIRE(step < 2000);
		for (uint32_t id = 1; id <= INSTANCES; id++) {
			if (run->programs[id].instance != NULL)
				dp_instance_request_snapshot(run->programs[id].instance);
			sim_client_wake(world, id, world->now_ns);
		}
		if (has_faults && sim_percent(world, 25))
			inject_fault();
		story_run(run->story, sim_between(world, 1, 500) * STORY_MS);
	}
}

/** With no listed snapshot, with one, and with two. New instances then load the moved ones. */
static void dead_chunks_stay_bounded(void **state)
{
	(void)state;
	for (uint64_t seed = first_seed; seed < first_seed + (seed_count + 3) / 4; seed++) {
		const struct sim_log *chunks;

		begin(seed)->abandons_saves = true;
		chunks = &world->oracle.logs[COMMANDS_GROUP + 1];
		for (uint32_t round = 0; round < 3; round++) {
			struct dp_catalog before, after;

			await_events(20);
			before = read_catalog();
			attempt_saves(50, true);
			story_run(run->story, 8 * STORY_SECOND);
			attempt_saves(50, false);
			settle();
			after = read_catalog();
			REQUIRE(chunks->record_count - chunks->cutoff <= 6 * SNAPSHOT_CHUNKS_MAX);
			REQUIRE(after.latest.offset == before.latest.offset &&
				after.previous.offset == before.previous.offset);
			REQUIRE(after.latest.first >= chunks->cutoff &&
				after.previous.first >= chunks->cutoff);
			run->unloadable = after.previous.id != 0 ? after.latest.offset : 0;
			restart(1);
			settle();
			for (uint32_t id = 2; id <= INSTANCES; id++)
				restart(id);
			settle();
			attempt_saves(50, false); /* by instances that cannot load the latest */
			REQUIRE(chunks->record_count - chunks->cutoff <= 6 * SNAPSHOT_CHUNKS_MAX);
			run->unloadable = 0;
			restart(2);
			settle();
			run->abandons_saves = false;
			for (uint32_t step = 0; snapshot_offset() == after.latest.offset; step++) {
				REQUIRE(step < 100);
				attempt_saves(1, false);
			}
			run->abandons_saves = true;
			story_run(run->story, 2 * STORY_SECOND); /* for a save that is complete */
		}
		end(run);
	}
}

static void a_failed_load_gets_the_previous_snapshot(void **state)
{
	struct dp_catalog catalog;
	uint64_t failures;

	(void)state;
	(void)begin(6);
	STORY_AWAIT(run->story, world->oracle.logs[COMMANDS_GROUP].cutoff != 0);
	run->abandons_saves = true;
	story_run(run->story, 2 * STORY_SECOND);
	settle();
	catalog = read_catalog();
	run->unloadable = catalog.latest.offset;
	failures = seen.failures;
	restart(1);
	await_events(50);
	settle();
	assert_int_equal(run->programs[1].instance->warnings[DP_LOADING].error, QR_ABORTED);
	assert_int_equal(seen.failures, failures);

	run->unloadable = catalog.previous.offset;
	run->expects_ends = true;
	restart(1);
	STORY_AWAIT_IN(run->story, 10 * STORY_MS, 30 * STORY_SECOND,
		       run->programs[1].instance != NULL &&
			       run->programs[1].instance->end.error != QR_OK);
	assert_int_equal(run->programs[1].instance->end.error, QR_CORRUPT);
	end(run);
}

static void a_program_without_digests_replaces_no_state(void **state)
{
	const struct dp_instance *foreigner;

	(void)state;
	(void)begin(9);
	confirm_upgrade();
	await_events(50);
	run->foreigner = 3;
	restart(3);
	await_events(600);
	restart(1);
	restart(2);
	await_events(600);
	foreigner = run->programs[3].instance;
	assert_int_equal(foreigner->warnings[DP_CHECKING].error, QR_CONFIG);
	assert_int_equal(foreigner->candidate.campaign.op, WIRE_CAMPAIGN_OBSERVE);

	/* Only the snapshot tells a new instance of the digests. */
	run->foreigner = 0;
	restart(3);
	settle();
	run->is_quiet = true;
	story_run(run->story, STORY_SECOND);
	for (uint32_t attempt = 0; attempt < 3; attempt++) { /* The program abandons some saves. */
		dp_instance_request_snapshot(run->programs[1].instance);
		sim_client_wake(world, 1, world->now_ns);
		story_run(run->story, 5 * STORY_SECOND);
	}
	assert_int_equal(snapshot_offset(), run->programs[1].instance->applied);
	run->foreigner = 3;
	restart(3);
	story_run(run->story, STORY_SECOND);
	assert_int_equal(run->programs[3].instance->candidate.campaign.op, WIRE_CAMPAIGN_OBSERVE);
	run->programs[1].stalled_until_ns = run->programs[2].stalled_until_ns = UINT64_MAX;
	for (uint32_t attempt = 0; attempt < 2;
	     attempt++) { /* The first may only open a session. */
		submit(&run->programs[3]);
		story_run(run->story, STORY_SECOND);
	}
	story_run(run->story, 3 * STORY_SECOND);
	foreigner = run->programs[3].instance;
	assert_true(foreigner->applied > snapshot_offset());
	assert_int_equal(foreigner->agreement, DP_UNCOMPARED);
	end(run);
}

/** It learns the machine's program from a control record, and later from a snapshot. */
static void a_program_of_another_name_replaces_no_state(void **state)
{
	(void)state;
	(void)begin(9);
	confirm_upgrade();
	run->ignores_digests = true;
	for (uint32_t id = 1; id <= INSTANCES; id++)
		restart(id);
	await_events(50);
	run->foreigner = 3;
	run->foreign_name = "summary";
	for (uint32_t round = 0; round < 4; round++) {
		const struct dp_instance *foreigner;

		run->foreigner_campaigns = round % 2 == 0;
		restart(3);
		await_events(600);
		foreigner = run->programs[3].instance;
		assert_int_equal(run->foreigner_campaigns
					 ? foreigner->end.activity
					 : foreigner->warnings[DP_IDENTIFYING].activity,
				 DP_IDENTIFYING);
	}
	assert_true(world->oracle.logs[COMMANDS_GROUP].cutoff != 0);
	run->foreigner = 0;
	restart(3);
	settle();
	end(run);
}

static void a_wrong_load_ends_its_instance(void **state)
{
	(void)state;
	(void)begin(9);
	confirm_upgrade();
	STORY_AWAIT(run->story, world->oracle.logs[COMMANDS_GROUP].cutoff != 0);
	settle();
	run->loads_wrongly = run->expects_ends = true;
	restart(1);
	STORY_AWAIT_IN(run->story, 10 * STORY_MS, 30 * STORY_SECOND,
		       run->programs[1].instance != NULL &&
			       run->programs[1].instance->end.error != QR_OK);
	assert_int_equal(run->programs[1].instance->end.error, QR_CORRUPT);
	assert_int_equal(run->programs[1].instance->end.activity, DP_CHECKING_LOAD);
	run->ignores_digests = true;
	restart(1);
	settle();
	end(run);
}

/** While no instance confirms digests, nothing is listed, until all instances ignore them. */
static void an_unconfirmed_snapshot_is_not_listed(void **state)
{
	uint64_t listed;

	(void)state;
	(void)begin(10);
	confirm_upgrade();
	await_events(20);
	settle();
	for (uint32_t id = 1; id <= INSTANCES; id++)
		run->programs[id].instance->config.is_candidate = false;
	await_events(10);
	run->is_quiet = true;
	story_run(run->story, STORY_SECOND);
	listed = snapshot_offset();
	for (uint32_t id = 1; id <= INSTANCES; id++) {
		/* Unpublished outputs would hold the listing back too. */
		dp_fifo_clear(&run->programs[id].instance->outbox.outputs);
		dp_instance_request_snapshot(run->programs[id].instance);
		sim_client_wake(world, id, world->now_ns);
	}
	story_run(run->story, 15 * STORY_SECOND);
	assert_true(world->oracle.logs[COMMANDS_GROUP + 1].record_count != 0);
	assert_int_equal(snapshot_offset(), listed);

	run->ignores_digests = true;
	for (uint32_t id = 1; id <= INSTANCES; id++)
		restart(id);
	settle();
	await_events(1000);
	story_run(run->story, 12 * STORY_SECOND); /* the dead saver's lease */
	settle();
	assert_true(snapshot_offset() > listed);
	end(run);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(instances_agree_through_faults),
		cmocka_unit_test(no_request_applies_twice_within_its_time),
		cmocka_unit_test(an_instance_ends_after_a_restore_has_shortened_its_log),
		cmocka_unit_test(an_instance_ends_after_a_restore_has_replaced_its_commands),
		cmocka_unit_test(instances_end_after_a_restore_has_taken_back_only_outputs),
		cmocka_unit_test(a_torn_snapshot_gives_way_to_the_previous_one),
		cmocka_unit_test(no_snapshot_replaces_commands_with_unpublished_outputs),
		cmocka_unit_test(a_differing_digest_names_its_offset),
		cmocka_unit_test(dead_chunks_stay_bounded),
		cmocka_unit_test(a_failed_load_gets_the_previous_snapshot),
		cmocka_unit_test(a_program_without_digests_replaces_no_state),
		cmocka_unit_test(a_program_of_another_name_replaces_no_state),
		cmocka_unit_test(a_wrong_load_ends_its_instance),
		cmocka_unit_test(an_unconfirmed_snapshot_is_not_listed),
	};

	if (argc == 3) {
		first_seed = strtoull(argv[1], NULL, 10);
		seed_count = strtoull(argv[2], NULL, 10);
	}
	return cmocka_run_group_tests_name("sim/machines", tests, NULL, NULL);
}

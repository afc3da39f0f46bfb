/* One transaction over two logs, and one thing that goes wrong with it. Client 2 runs it. */
#include "consensus/wire/idempotency.h"
#include "dataplane/node/leader/leader.h"
#include "tests/sim/story.h"
#include "tests/sim/verdicts.h"

#define CLIENT 2
#define HOME 1
#define OTHER 2
#define DOOMED 3 /* a log that is created and deleted */

static struct story *create(uint64_t seed)
{
	struct story *story = story_create(seed, 3);

	story->plan.group_count = 2;
	story->plan.ordered_elections = true; /* the groups get different leaders */
	story->plan.appends_per_second = 100;
	story->plan.has_transactions = story->plan.is_scripted = true;
	story->plan.transaction_timeout_ns = 200 * STORY_MS;
	story->plan.open_timeout_ms = 2000;
	story->plan.stream_bytes = 32768;
	story->plan.think_ms = 1;
	return story;
}

static struct sim_transactor *transactor(struct story *story)
{
	return &story->world.clients[CLIENT].transactor;
}

static enum sim_fate fate(const struct story *story, uint32_t number, qr_group group)
{
	return sim_verdicts_get(&story->world, number)->parts[group].fate;
}

static uint32_t parts(const struct story *story, qr_group group)
{
	return story->world.oracle.logs[group].part_count;
}

/** Begin a transaction with records for the home and for `other`. Returns its number. */
static uint32_t stage(struct story *story, qr_group other)
{
	struct sim_world *world = &story->world;

	STORY_AWAIT(story, !world->clients[CLIENT].again);
	sim_transactor_open(world, &world->clients[CLIENT]);
	sim_transactor_add(world, &world->clients[CLIENT], HOME, 2);
	sim_transactor_add(world, &world->clients[CLIENT], other, 2);
	return transactor(story)->number;
}

/** The client sends its PREPAREs at once, if its sessions are open. */
static void commit(struct story *story)
{
	dp_transactor_commit(&transactor(story)->machine);
	sim_client_turn(&story->world, CLIENT);
}

static void stream(struct story *story)
{
	(void)dp_transactor_flush(&transactor(story)->machine);
	sim_client_turn(&story->world, CLIENT);
	STORY_AWAIT(story, dp_transactor_flush(&transactor(story)->machine));
}

static enum qr_error result(struct story *story)
{
	STORY_AWAIT(story, transactor(story)->number == 0);
	return transactor(story)->machine.error;
}

/** Commit one transaction, so that the client has its sessions. */
static void warm_up(struct story *story, qr_group other)
{
	(void)stage(story, other);
	commit(story);
	assert_int_equal(result(story), QR_OK);
	STORY_AWAIT(story, dp_transactor_is_settled(&transactor(story)->machine));
}

static struct story *begin(struct story *story)
{
	story_begin(story);
	warm_up(story, OTHER);
	assert_int_not_equal(sim_oracle_leader(&story->world, HOME),
			     sim_oracle_leader(&story->world, OTHER));
	return story;
}

/** Whether the client's datagrams to the group's leader get lost. */
static void cut(struct story *story, qr_group group, bool is_cut)
{
	story->world.net
		.cut[story->plan.node_count + CLIENT][sim_oracle_leader(&story->world, group)] =
		is_cut;
}

/** The datagrams of the client to the leader of this group wait for so long. */
static void delay(struct story *story, qr_group group, qr_ns for_ns)
{
	story->world.net.clogged_until_ns[story->plan.node_count + CLIENT]
					 [sim_oracle_leader(&story->world, group)] =
		story->world.now_ns + for_ns;
}

/** The client dies without a word. */
static void kill_client(struct story *story)
{
	story->world.clients[CLIENT].again = true;
	story->world.clients[CLIENT].again_at_ns = story->world.now_ns + STORY_MS;
	sim_client_wake(&story->world, CLIENT, story->world.now_ns);
}

static void pause_resolvers(struct story *story, bool are_paused)
{
	for (qr_node node = 1; node <= story->plan.node_count; node++) {
		struct sim_client *resolver = &story->world.clients[SIM_CLIENTS_MAX + node];

		resolver->paused_until_ns = are_paused ? story->world.now_ns + STORY_FOR_EVER : 0;
		resolver->turn_at_ns = UINT64_MAX;
	}
}

static void await_no_parts(struct story *story, qr_ns within_ns)
{
	STORY_AWAIT_IN(story, STORY_STEP_NS, within_ns,
		       parts(story, HOME) + parts(story, OTHER) == 0);
}

/** The client dies after it has sent PREPARE to all groups but `lost`, which may be 0. */
static uint32_t die_in_commit(struct story *story, qr_group lost)
{
	uint32_t number = stage(story, OTHER);

	if (lost != 0)
		cut(story, lost, true);
	commit(story);
	kill_client(story);
	sim_net_rewire(&story->world);
	STORY_AWAIT(story, fate(story, number, lost == HOME ? OTHER : HOME) == SIM_FATE_PREPARED);
	return number;
}

static void the_nodes_finish_a_dead_clients_commit_within_a_second(void **state)
{
	(void)state;
	for (qr_group lost = 0; lost <= OTHER; lost++) {
		struct story *story = begin(create(1 + lost));
		uint32_t number = die_in_commit(story, lost);

		await_no_parts(story, STORY_SECOND);
		assert_int_equal(sim_verdicts_get(&story->world, number)->fate,
				 lost == 0 ? SIM_FATE_COMMITTED : SIM_FATE_ABORTED);
		story_end(story);
	}
}

static void a_prepare_that_arrives_after_the_abort_is_refused(void **state)
{
	(void)state;
	for (qr_group late = HOME; late <= OTHER; late++) {
		struct story *story = create(4 + late);
		uint32_t number;

		story->plan.transaction_timeout_ns = 5 * STORY_SECOND;
		number = stage(begin(story), OTHER);
		delay(story, late, STORY_SECOND);
		commit(story);
		assert_int_equal(result(story), QR_ABORTED);
		story_run(story, STORY_SECOND);
		assert_int_equal(fate(story, number, late), SIM_FATE_NONE);
		story_end(story);
	}
}

/* The transactor once took a mark that had timed out for a durable one, and let the home forget. */
static void the_home_keeps_a_commit_whose_other_mark_is_lost(void **state)
{
	struct story *story = begin(create(7));
	uint32_t number = stage(story, OTHER);

	(void)state;
	commit(story);
	cut(story, OTHER, true);
	assert_int_equal(result(story), QR_OK);
	await_no_parts(story, STORY_SECOND);
	assert_int_equal(fate(story, number, OTHER), SIM_FATE_COMMITTED);
	story_end(story);
}

static void an_open_transaction_holds_readers_up_until_its_timeout(void **state)
{
	struct story *story = begin(create(8));
	const struct sim_consumer *reader = &story->world.clients[1].consumers[OTHER];
	uint32_t number = stage(story, OTHER);
	qr_offset first;

	(void)state;
	stream(story);
	first = transactor(story)->participants[OTHER]->first_offset;
	story_run(story, 1900 * STORY_MS);
	assert_int_equal(reader->next, first);
	assert_true(story->world.oracle.logs[OTHER].record_count > first + 2);
	STORY_AWAIT_IN(story, STORY_STEP_NS, STORY_SECOND, reader->next > first + 2);
	commit(story);
	assert_int_equal(result(story), QR_ABORTED);
	assert_int_equal(fate(story, number, OTHER), SIM_FATE_ABORTED);
	story_end(story);
}

static void only_a_home_that_streams_without_records_stays_a_guest(void **state)
{
	struct story *story = create(17);
	struct sim_client *client = &story->world.clients[CLIENT];

	(void)state;
	story_begin(story);
	sim_transactor_open(&story->world, client);
	sim_transactor_add(&story->world, client, HOME, 0);
	sim_transactor_add(&story->world, client, OTHER, 0);
	assert_false(dp_participant_is_guest(transactor(story)->participants[HOME]));
	stream(story);
	assert_true(dp_participant_is_guest(transactor(story)->participants[HOME]));
	assert_false(dp_participant_is_guest(transactor(story)->participants[OTHER]));
	sim_transactor_add(&story->world, client, OTHER, 2);
	commit(story);
	assert_int_equal(result(story), QR_OK);
	story_end(story);
}

static bool is_full(struct story *story, qr_group group)
{
	return dp_producer_trouble(story->world.clients[1].producers[group - 1].machine) ==
	       QR_NO_SPACE;
}

static void full_disks_hold_no_verdict_up(void **state)
{
	(void)state;
	for (qr_group lost = 0; lost <= OTHER; lost++) {
		struct story *story = begin(create(9 + lost));

		pause_resolvers(story, true);
		(void)die_in_commit(story, lost);
		story_fill_disks(story, sim_all_nodes(&story->world));
		STORY_AWAIT(story, is_full(story, HOME) && is_full(story, OTHER));
		pause_resolvers(story, false);
		await_no_parts(story, 2 * STORY_SECOND);
		story_fill_disks(story, 0);
		story_end(story);
	}
}

/** The client has sessions with HOME and DOOMED. Returns the fault whose end deletes DOOMED. */
static uint32_t begin_with_doomed_log(struct story *story, bool closes)
{
	uint32_t fault;

	story->plan.spare_places = 1;
	story->plan.closes_logs = closes;
	story_begin(story);
	fault = story_fault(story, (struct sim_fault){.kind = SIM_FAULT_LOG}, STORY_FOR_EVER);
	STORY_AWAIT(story, story->world.count.logs.acked >= 300);
	warm_up(story, DOOMED);
	return fault;
}

static void delete_everywhere(struct story *story, uint32_t fault)
{
	story_heal(story, fault);
	STORY_AWAIT(story, sim_logs_are_settled(&story->world));
}

static bool is_blocked(const struct story *story, qr_group group)
{
	const struct sim_node *leader =
		&story->world.nodes[sim_oracle_leader(&story->world, group)];

	return dp_undecided_find_blocked(leader->core, sim_node_group(leader, group)) != NULL;
}

static void a_deletion_waits_for_the_parts_of_its_log(void **state)
{
	struct story *story = create(12);
	uint32_t fault = begin_with_doomed_log(story, true);
	uint32_t number;

	(void)state;
	pause_resolvers(story, true);
	number = stage(story, DOOMED);
	commit(story);
	kill_client(story);
	STORY_AWAIT(story, sim_verdicts_get(&story->world, number)->fate == SIM_FATE_COMMITTED);
	story_heal(story, fault);
	story_run(story, STORY_SECOND);
	assert_int_equal(story->world.count.logs.confirmed, 0);
	pause_resolvers(story, false);
	STORY_AWAIT(story, story->world.count.logs.confirmed == 1 && parts(story, HOME) == 0);
	assert_int_equal(fate(story, number, HOME), SIM_FATE_COMMITTED);
	story_end(story);
}

static void take_pipeline(struct story *story, qr_group group)
{
	struct sim_pipeline *pipeline = &transactor(story)->pipeline;

	pipeline->group = group;
	for (unsigned tries = 0; !pipeline->is_held; tries++) {
		assert_true(tries < 10);
		sim_transactor_claim(&story->world, &story->world.clients[CLIENT]);
		sim_client_turn(&story->world, CLIENT);
		STORY_AWAIT(story, !pipeline->is_asking);
	}
}

/* An abort would also repeat a pipeline's input. The operator decides at the story's end. */
static void a_log_that_is_deleted_by_force_proves_no_abort(void **state)
{
	(void)state;
	for (unsigned is_home = 0; is_home <= 1; is_home++) {
		struct story *story = create(12);
		struct sim_client *client = &story->world.clients[CLIENT];
		uint32_t fault = begin_with_doomed_log(story, false);
		uint32_t number;

		take_pipeline(story, HOME);
		pause_resolvers(story, true);
		sim_transactor_open(&story->world, client);
		sim_transactor_add(&story->world, client, is_home ? DOOMED : HOME, 2);
		sim_transactor_add(&story->world, client, is_home ? HOME : DOOMED, 2);
		sim_transactor_consume(&story->world, transactor(story));
		number = transactor(story)->number;
		commit(story);
		kill_client(story);
		STORY_AWAIT(story,
			    sim_verdicts_get(&story->world, number)->fate == SIM_FATE_COMMITTED);
		delete_everywhere(story, fault);
		pause_resolvers(story, false);
		story_run(story, 4 * STORY_SECOND);
		assert_int_equal(fate(story, number, HOME), SIM_FATE_PREPARED);
		assert_true(is_blocked(story, HOME));
		assert_int_not_equal(story->world.oracle.logs[HOME].consumed_end, 0);
		story_end(story);
	}
}

static void a_log_that_was_closed_proves_an_abort_after_its_removal(void **state)
{
	struct story *story = create(12);
	uint32_t fault = begin_with_doomed_log(story, true);
	uint32_t number;

	(void)state;
	assert_int_not_equal(sim_oracle_leader(&story->world, HOME),
			     sim_oracle_leader(&story->world, DOOMED));
	pause_resolvers(story, true);
	number = stage(story, DOOMED);
	cut(story, DOOMED, true);
	commit(story);
	kill_client(story);
	sim_net_rewire(&story->world);
	STORY_AWAIT(story, fate(story, number, HOME) == SIM_FATE_PREPARED);
	delete_everywhere(story, fault);
	pause_resolvers(story, false);
	await_no_parts(story, 2 * STORY_SECOND);
	assert_int_equal(fate(story, number, HOME), SIM_FATE_ABORTED);
	story_end(story);
}

static void no_part_is_prepared_with_a_deleted_log(void **state)
{
	struct story *story = create(12);
	uint32_t fault = begin_with_doomed_log(story, false);
	uint32_t number = stage(story, DOOMED);

	(void)state;
	story->world.clients[CLIENT].paused_until_ns = story->world.now_ns + STORY_FOR_EVER;
	story->world.clients[CLIENT].renews_at_ns = UINT64_MAX; /* It does not learn of this. */
	delete_everywhere(story, fault);
	story->world.clients[CLIENT].paused_until_ns = 0;
	commit(story);
	STORY_AWAIT(story, fate(story, number, HOME) != SIM_FATE_NONE);
	assert_int_equal(fate(story, number, HOME), SIM_FATE_ABORTED);
	story_end(story);
}

static void a_node_that_lacks_a_new_log_does_not_prove_its_deletion(void **state)
{
	(void)state;
	for (qr_node late = 1; late <= 3; late++) {
		struct story *story = create(12);
		struct sim_keeper *keeper = &story->world.nodes[late].keeper;
		const qr_group made = OTHER + 1;
		uint32_t number;

		story->plan.spare_places = 1;
		story->plan.closes_logs = true;
		story_begin(story);
		(void)story_fault(story, (struct sim_fault){.kind = SIM_FAULT_LOG}, STORY_FOR_EVER);
		keeper->looks_at_ns = UINT64_MAX;
		STORY_AWAIT(story, story->world.count.logs.acked >= 300);
		warm_up(story, made);
		number = stage(story, made);
		commit(story);
		kill_client(story);
		STORY_AWAIT(story, fate(story, number, HOME) > SIM_FATE_PREPARED);
		assert_int_equal(fate(story, number, HOME), SIM_FATE_COMMITTED);
		assert_false(sim_groups_has(keeper->hosts, made));
		keeper->looks_at_ns = story->world.now_ns;
		story_end(story);
	}
}

static const struct dp_resolution *ask(struct story *story, uint32_t id, uint32_t number)
{
	struct sim_client *client = &story->world.clients[id];

	sim_transactor_ask(&story->world, client, number);
	STORY_AWAIT(story, client->transactor.asked == 0);
	return &client->transactor.question;
}

/* The home then remembers two commits of one transactor: one without a subject, and one with. */
static void an_outcome_stays_right_when_the_cluster_becomes_secured(void **state)
{
	struct story *story = create(16);
	uint32_t number;

	(void)state;
	story->plan.security_step_ns = 2 * STORY_SECOND;
	story->plan.begins_open = true;
	story->plan.ticket_life_ns = 100 * STORY_SECOND;
	story->plan.transaction_timeout_ns = 20 * STORY_SECOND;
	pause_resolvers(begin(story), true);
	(void)stage(story, OTHER);
	commit(story);
	assert_int_equal(result(story), QR_OK);
	story_run(story, 5 * STORY_MS); /* for the marks, but not for forgetting */
	(void)story_fault(story, (struct sim_fault){.kind = SIM_FAULT_CLIENT_PAUSE, .a = CLIENT},
			  6 * STORY_SECOND);
	number = stage(story, OTHER);
	dp_transactor_commit(&transactor(story)->machine);
	assert_int_equal(result(story), QR_OK);
	STORY_AWAIT(story, dp_transactor_is_settled(&transactor(story)->machine));
	assert_int_equal(parts(story, HOME), 1); /* the first part outlasts the second */
	pause_resolvers(story, false);
	await_no_parts(story, STORY_SECOND);
	assert_int_equal(ask(story, CLIENT, number)->state, WIRE_TRANSACTION_COMMITTED);
	assert_int_equal(ask(story, 1, number)->error, QR_DENIED);
	story_end(story);
}

/* The old leader's clock is so slow that it still leads after its successor has committed. */
static void a_deposed_leader_tells_no_outcome(void **state)
{
	struct story *story = create(18);
	struct sim_world *world = &story->world;
	qr_node deposed;
	uint32_t split;
	uint32_t number;

	(void)state;
	story->plan.transaction_timeout_ns = 20 * STORY_SECOND;
	story_begin(story); /* no warm-up: the old leader would have to expire the session first */
	deposed = sim_oracle_leader(world, HOME);
	sim_node_set_clock(world, deposed, -900000);
	split = story_fault(story,
			    (struct sim_fault){.kind = SIM_FAULT_SPLIT, .amount = 1U << deposed},
			    STORY_FOR_EVER);
	for (qr_node node = 1; node <= story->plan.node_count; node++) {
		uint32_t client = node == deposed ? CLIENT : 1;

		world->net.cut[story->plan.node_count + client][node] = true;
	}
	number = stage(story, OTHER);
	commit(story);
	assert_int_equal(result(story), QR_OK);
	assert_int_equal(story_group(story, deposed)->status->leader, deposed);
	assert_int_not_equal(ask(story, 1, number)->error, QR_OK);
	sim_node_set_clock(world, deposed, 0);
	story_heal(story, split);
	story_run(story, STORY_SECOND);
	assert_int_equal(ask(story, 1, number)->state, WIRE_TRANSACTION_COMMITTED);
	story_end(story);
}

static void restart_all(struct story *story)
{
	(void)story_fault(story, (struct sim_fault){.kind = SIM_FAULT_POWER_ALL}, 10 * STORY_MS);
	story_run(story, 20 * STORY_MS);
	story_run_acked(story, 20);
}

static struct story *begin_with_retention(uint64_t seed, qr_ns reclaim_ns)
{
	struct story *story = create(seed);

	story->plan.retention_blocks = reclaim_ns != 0 ? 2 : story->plan.geometry.segment_blocks;
	story->plan.retention_hold_ns = 10 * STORY_MS;
	story->plan.reclaim_ns = reclaim_ns;
	story->plan.open_timeout_ms = 60000;
	return begin(story);
}

static void await_entries(struct story *story, qr_group group, uint64_t count)
{
	const struct sim_log *log = &story->world.oracle.logs[group];

	count += log->count;
	STORY_AWAIT_IN(story, STORY_STEP_NS, 600 * STORY_SECOND, log->count >= count);
}

static void retention_waits_for_an_undecided_part_across_a_restart(void **state)
{
	struct story *story = begin_with_retention(13, STORY_SECOND);
	const struct sim_log *log = &story->world.oracle.logs[OTHER];
	uint32_t number;
	qr_offset first;

	(void)state;
	pause_resolvers(story, true);
	number = die_in_commit(story, 0);
	first = log->visible_end;
	await_entries(story, OTHER, 200);
	restart_all(story);
	story_run(story, 2 * STORY_SECOND);
	assert_true(log->deleted_before <= first);
	pause_resolvers(story, false);
	await_no_parts(story, 2 * STORY_SECOND);
	assert_int_equal(fate(story, number, OTHER), SIM_FATE_COMMITTED);
	STORY_AWAIT(story, log->start.offset > first);
	story_end(story);
}

/** Keep a transaction open for ten seconds, and commit it. Returns its first offset in OTHER. */
static qr_offset stall_readers(struct story *story)
{
	(void)stage(story, OTHER);
	stream(story);
	story_run(story, 10 * STORY_SECOND);
	commit(story);
	assert_int_equal(result(story), QR_OK);
	return transactor(story)->participants[OTHER]->first_offset;
}

static void stalled_readers_get_time_to_catch_up_under_a_new_leader(void **state)
{
	struct story *story = begin_with_retention(19, STORY_SECOND);
	const struct sim_log *log = &story->world.oracle.logs[OTHER];
	qr_offset first = stall_readers(story);
	qr_node leader = sim_oracle_leader(&story->world, OTHER);

	(void)state;
	(void)story_fault(story, (struct sim_fault){.kind = SIM_FAULT_KILL, .a = leader},
			  3 * STORY_SECOND);
	story_run(story, 8 * STORY_SECOND);
	assert_true(log->deleted_before <= first);
	STORY_AWAIT_IN(story, STORY_STEP_NS, 6 * STORY_SECOND, log->start.offset > first);
	story_end(story);
}

/** The records from `first` on stay for `hold_ns`, and go within `spare_ns` after that. */
static void expect_hold(struct story *story, qr_offset first, qr_ns hold_ns, qr_ns spare_ns)
{
	const struct sim_log *log = &story->world.oracle.logs[OTHER];

	story_run(story, hold_ns);
	assert_true(log->has_stalls);
	assert_true(log->deleted_before <= first);
	STORY_AWAIT_IN(story, STORY_STEP_NS, spare_ns, log->start.offset > first);
	assert_false(log->has_stalls);
	story_end(story);
}

static void a_restart_of_all_nodes_does_not_shorten_a_stall(void **state)
{
	struct story *story = begin_with_retention(22, STORY_SECOND);

	(void)state;
	(void)stage(story, OTHER);
	stream(story);
	story_run(story, 14 * STORY_SECOND);
	restart_all(story);
	commit(story);
	(void)result(story);
	expect_hold(story, transactor(story)->participants[OTHER]->first_offset, 12 * STORY_SECOND,
		    10 * STORY_SECOND);
}

/** In the first run, the leader has had no time to store the end of the stall. */
static void a_restart_of_all_nodes_keeps_the_time_to_catch_up(void **state)
{
	(void)state;
	for (qr_ns pause_ns = 0; pause_ns <= 3 * STORY_SECOND; pause_ns += 3 * STORY_SECOND) {
		struct story *story = begin_with_retention(23, STORY_SECOND);
		qr_offset first = stall_readers(story);

		story_run(story, pause_ns);
		restart_all(story);
		expect_hold(story, first, 8 * STORY_SECOND - pause_ns, 10 * STORY_SECOND);
	}
}

static void one_long_transaction_after_another_does_not_stop_retention(void **state)
{
	struct story *story = begin_with_retention(20, STORY_SECOND);
	qr_offset first = stall_readers(story);

	(void)state;
	(void)stall_readers(story);
	(void)stall_readers(story);
	assert_true(story->world.oracle.logs[OTHER].start.offset > first);
	story_end(story);
}

static void full_disks_end_the_time_to_catch_up(void **state)
{
	struct story *story = begin_with_retention(21, 0); /* the other log frees nothing */
	qr_offset first = stall_readers(story);

	(void)state;
	story_fill_disks(story, sim_all_nodes(&story->world));
	STORY_AWAIT_IN(story, STORY_STEP_NS, 7 * STORY_SECOND,
		       story->world.oracle.logs[OTHER].start.offset > first);
	story_fill_disks(story, 0);
	story_end(story);
}

/** Abort a transaction in HOME after so many entries of other writers. */
static void abort_after(struct story *story, uint64_t entries)
{
	(void)stage(story, HOME);
	stream(story);
	await_entries(story, HOME, entries);
	dp_transactor_abort(&transactor(story)->machine, QR_ABORTED);
	sim_client_turn(&story->world, CLIENT);
}

/** Let the readers reach the end of HOME. Returns the blocks of any node's longest scan. */
static uint64_t longest_scan(struct story *story)
{
	qr_offset end = story->world.oracle.logs[HOME].record_count;
	uint64_t blocks = 0;

	STORY_AWAIT(story, story->world.clients[1].consumers[HOME].next >= end);
	for (qr_node node = 1; node <= story->plan.node_count; node++) {
		const struct dp_lookaheads *all =
			&story->world.nodes[node].core->clients.lookaheads;

		for (uint32_t s = 0; s < all->used; s++) {
			blocks = blocks > all->slots[s].read_blocks ? blocks
								    : all->slots[s].read_blocks;
		}
	}
	return blocks;
}

/** Client 1 opens a transaction in HOME, at which all readers wait. */
static struct story *begin_with_waiting_readers(uint64_t seed)
{
	struct story *story = create(seed);
	struct sim_client *client = &story->world.clients[1];

	story->plan.open_timeout_ms = 600000;
	story->plan.transaction_timeout_ns = 20 * STORY_SECOND;
	(void)begin(story);
	sim_transactor_open(&story->world, client);
	sim_transactor_add(&story->world, client, HOME, 1);
	STORY_AWAIT(story, dp_transactor_flush(&client->transactor.machine));
	return story;
}

static void release_readers(struct story *story)
{
	dp_transactor_commit(&story->world.clients[1].transactor.machine);
	STORY_AWAIT(story, story->world.count.transactions.results[QR_OK] == 2);
}

static void a_verdict_needs_no_scan_even_after_a_restart(void **state)
{
	struct story *story = begin_with_waiting_readers(22);

	(void)state;
	abort_after(story, 100);
	await_entries(story, HOME, 100);
	restart_all(story);
	release_readers(story);
	assert_int_equal(longest_scan(story), 0);
	story_end(story);
}

static void a_full_index_keeps_the_distant_marks(void **state)
{
	struct story *story = begin_with_waiting_readers(23);

	(void)state;
	abort_after(story, 600);
	for (uint32_t n = 0; n < 3 * story->plan.sessions_max; n++)
		abort_after(story, n % 5);
	release_readers(story);
	assert_in_range(longest_scan(story), 1, 300);
	story_end(story);
}

/** Leave the nodes as a snapshot of format 3 would. */
static void drop_indexes(struct story *story)
{
	story_run(story, STORY_SECOND);
	for (qr_node node = 1; node <= story->plan.node_count; node++) {
		struct dp_transactions *table = &story_group(story, node)->partition->transactions;

		dp_aborts_trim(&table->aborts, table->aborted_end);
	}
}

static void a_log_without_an_index_is_scanned_up_to_the_mark(void **state)
{
	struct story *story = begin_with_waiting_readers(24);

	(void)state;
	abort_after(story, 1500);
	drop_indexes(story);
	release_readers(story);
	assert_true(longest_scan(story) >= 1500);
	story_end(story);
}

/* Without snapshots, recovery meets more parts than the table holds before it knows any commit. */
static void a_full_table_refuses_parts_and_recovers(void **state)
{
	struct story *story = create(14);

	(void)state;
	story->plan.snapshot_blocks = 0;
	story->plan.sessions_max = 600;
	story->plan.open_timeout_ms = 60000;
	(void)begin(story);
	while (parts(story, HOME) < DP_TRANSACTIONS_SMALL) {
		(void)stage(story, OTHER);
		stream(story);
		kill_client(story);
	}
	(void)stage(story, OTHER);
	commit(story);
	assert_int_equal(result(story), QR_BUSY);
	await_no_parts(story, 70 * STORY_SECOND);
	warm_up(story, OTHER);
	restart_all(story);
	story_end(story);
}

/* A reader looks ahead for the open transaction's mark, with too little room for the aborts. */
static void a_reader_passes_more_aborts_than_it_can_remember(void **state)
{
	struct story *story = begin_with_waiting_readers(15);

	(void)state;
	for (uint32_t n = 0; n < DP_ABORTED_RANGES_MAX + 20; n++)
		abort_after(story, 0);
	drop_indexes(story);
	release_readers(story);
	story_end(story);
}

/* Each attempt ends before its first retransmission, and so before its route would move on. */
static void short_timeouts_do_not_tie_a_transactor_to_a_dead_node(void **state)
{
	struct story *story = create(12);
	uint32_t attempts = 0;

	(void)state;
	story->plan.retransmit_min_ns = 50 * STORY_MS;
	story_begin(story);
	(void)story_fault(story, (struct sim_fault){.kind = SIM_FAULT_KILL, .a = 1},
			  10 * STORY_SECOND);
	story_run(story, 5 * STORY_SECOND);
	do {
		assert_in_range(++attempts, 1, 3);
		(void)stage(story, OTHER);
		commit(story);
	} while (result(story) != QR_OK);
	story_end(story);
}

/* ---- idempotency keys ---- */

static uint32_t commit_with_key(struct story *story, uint64_t key, uint64_t fingerprint)
{
	uint32_t number = stage(story, OTHER);

	transactor(story)->machine.key = wire_key_claim(key, fingerprint);
	commit(story);
	return number;
}

/** The home's refusal of a transaction with this key. Nothing may reach the other group. */
static enum qr_error refusal_of(struct story *story, uint64_t key, uint64_t fingerprint)
{
	for (uint32_t attempt = 0; attempt < 20; attempt++) {
		(void)commit_with_key(story, key, fingerprint);
		assert_int_not_equal(result(story), QR_OK);
		assert_false(transactor(story)->participants[OTHER]->has_chunks);
		if (transactor(story)->machine.key_refusal != QR_OK)
			break;
	}
	return transactor(story)->machine.key_refusal;
}

static void a_key_is_held_until_its_abort_or_beyond_its_records(void **state)
{
	struct story *story = begin_with_retention(31, STORY_SECOND);
	const struct sim_log *log = &story->world.oracle.logs[HOME];
	uint32_t number;
	qr_offset end;

	(void)state;
	(void)commit_with_key(story, 1, 7);
	assert_int_equal(result(story), QR_OK);
	assert_int_equal(refusal_of(story, 1, 7), WIRE_KEY_REPEATED);
	story_run(story, STORY_SECOND);
	end = log->record_count;
	STORY_AWAIT(story, log->start.offset > end);
	restart_all(story);
	assert_int_equal(refusal_of(story, 1, 7), WIRE_KEY_REPEATED);
	assert_int_equal(refusal_of(story, 1, 8), WIRE_KEY_TAKEN);

	pause_resolvers(story, true);
	number = commit_with_key(story, 2, 7);
	kill_client(story);
	STORY_AWAIT(story, fate(story, number, HOME) == SIM_FATE_PREPARED);
	assert_int_equal(refusal_of(story, 2, 7), WIRE_KEY_UNDECIDED);
	pause_resolvers(story, false);
	await_no_parts(story, 2 * STORY_SECOND);
	(void)commit_with_key(story, 2, 8);
	assert_int_equal(result(story), QR_OK);
	story_end(story);
}

/** Lose the first attempt's client at a random moment, and repeat. Returns the commits. */
static uint32_t repeat_through_faults(struct story *story, uint64_t key)
{
	struct sim_world *world = &story->world;
	uint32_t first = commit_with_key(story, key, key);
	uint32_t commits = 0;
	uint32_t last;

	story_run(story, sim_between(world, 1, (uint64_t)20000 << key % 10));
	kill_client(story);
	if (key % 3 == 0) {
		(void)story_fault(story,
				  (struct sim_fault){.kind = key % 2 == 0 ? SIM_FAULT_KILL
									  : SIM_FAULT_POWER_ALL,
						     .a = sim_oracle_leader(world, HOME)},
				  100 * STORY_MS);
	}
	do {
		story_run(story, sim_between(world, 1, 200) * STORY_MS);
		last = commit_with_key(story, key, key);
		assert_in_range(last - first, 1, 100);
	} while (result(story) != QR_OK &&
		 transactor(story)->machine.key_refusal != WIRE_KEY_REPEATED);
	await_no_parts(story, 10 * STORY_SECOND);
	for (uint32_t number = first; number <= last; number++)
		commits += fate(story, number, OTHER) == SIM_FATE_COMMITTED;
	return commits;
}

static void a_repeated_key_commits_exactly_once(void **state)
{
	struct story *story = begin(create(32));

	(void)state;
	(void)commit_with_key(story, 1, 1);
	assert_int_equal(result(story), QR_OK);
	for (uint64_t key = 2; key <= 40; key++)
		assert_int_equal(repeat_through_faults(story, key), 1);
	story_end(story);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_nodes_finish_a_dead_clients_commit_within_a_second),
		cmocka_unit_test(a_prepare_that_arrives_after_the_abort_is_refused),
		cmocka_unit_test(the_home_keeps_a_commit_whose_other_mark_is_lost),
		cmocka_unit_test(an_open_transaction_holds_readers_up_until_its_timeout),
		cmocka_unit_test(only_a_home_that_streams_without_records_stays_a_guest),
		cmocka_unit_test(full_disks_hold_no_verdict_up),
		cmocka_unit_test(a_deletion_waits_for_the_parts_of_its_log),
		cmocka_unit_test(a_log_that_is_deleted_by_force_proves_no_abort),
		cmocka_unit_test(a_log_that_was_closed_proves_an_abort_after_its_removal),
		cmocka_unit_test(no_part_is_prepared_with_a_deleted_log),
		cmocka_unit_test(a_node_that_lacks_a_new_log_does_not_prove_its_deletion),
		cmocka_unit_test(an_outcome_stays_right_when_the_cluster_becomes_secured),
		cmocka_unit_test(a_deposed_leader_tells_no_outcome),
		cmocka_unit_test(retention_waits_for_an_undecided_part_across_a_restart),
		cmocka_unit_test(stalled_readers_get_time_to_catch_up_under_a_new_leader),
		cmocka_unit_test(a_restart_of_all_nodes_does_not_shorten_a_stall),
		cmocka_unit_test(a_restart_of_all_nodes_keeps_the_time_to_catch_up),
		cmocka_unit_test(one_long_transaction_after_another_does_not_stop_retention),
		cmocka_unit_test(full_disks_end_the_time_to_catch_up),
		cmocka_unit_test(a_verdict_needs_no_scan_even_after_a_restart),
		cmocka_unit_test(a_full_index_keeps_the_distant_marks),
		cmocka_unit_test(a_log_without_an_index_is_scanned_up_to_the_mark),
		cmocka_unit_test(a_full_table_refuses_parts_and_recovers),
		cmocka_unit_test(a_reader_passes_more_aborts_than_it_can_remember),
		cmocka_unit_test(short_timeouts_do_not_tie_a_transactor_to_a_dead_node),
		cmocka_unit_test(a_key_is_held_until_its_abort_or_beyond_its_records),
		cmocka_unit_test(a_repeated_key_commits_exactly_once),
	};

	return cmocka_run_group_tests_name("sim/transactions", tests, NULL, NULL);
}

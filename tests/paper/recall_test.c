/*
 * Replicas that have lost their hard state. No paper of Raft tells how they come back; what goes
 * wrong with a majority's word is in Michael et al., "Recovering Shared Objects Without Stable
 * Storage" (2017). Random clusters do it under everything else in sim/raft.
 */
#include "tests/paper/harness/cluster.h"
#include "tests/paper/harness/rig.h"

static void lose_disk(struct cluster *cluster, qr_node node)
{
	cluster_crash(cluster, node, 0);
	cluster_forget(cluster, node);
	cluster_restart(cluster, node);
}

static bool counts(struct cluster *cluster, qr_node node)
{
	return !cluster_group(cluster, node)->state.amnesia;
}

static void end(struct cluster *cluster)
{
	assert_true(cluster_is_sound(cluster));
	cluster_destroy(cluster);
}

/* Two of three hold it, and one of these may have promised anything. */
static void what_only_it_confirms_is_not_decided(void **state)
{
	struct cluster *cluster = cluster_create(3, 1);
	qr_index index;

	(void)state;
	cluster_elect(cluster, 1);
	cluster_live_for(cluster, CLUSTER_ELECTION_NS / 4);
	cluster_isolate(cluster, 2);
	lose_disk(cluster, 3);
	index = cluster_propose(cluster, 1, 7);
	cluster_live_for(cluster, CLUSTER_ELECTION_NS / 2);
	assert_int_equal(cluster_group(cluster, 3)->last, index); /* it is filled */
	assert_true(cluster_group(cluster, 1)->commit < index);
	/* Nor does it keep a leader in power. */
	cluster_live_for(cluster, CLUSTER_ELECTION_NS);
	assert_int_equal(cluster_leader(cluster), 0);
	end(cluster);
}

static void it_elects_nobody(void **state)
{
	struct cluster *cluster = cluster_create(3, 2);

	(void)state;
	lose_disk(cluster, 3);
	cluster_isolate(cluster, 2);
	cluster_live_for(cluster, 20ull * CLUSTER_ELECTION_NS);
	assert_int_equal(cluster_leader(cluster), 0);
	assert_int_equal(cluster_group(cluster, 3)->role, QR_ROLE_FOLLOWER);
	end(cluster);
}

static void it_counts_again_when_it_is_filled_and_has_heard_everybody(void **state)
{
	struct cluster *cluster = cluster_create(3, 3);

	(void)state;
	cluster_elect(cluster, 1);
	for (uint64_t value = 1; value <= 20; value++)
		cluster_propose(cluster, 1, value);
	cluster_live_for(cluster, CLUSTER_ELECTION_NS / 4);
	lose_disk(cluster, 3);
	cluster_live_for(cluster, CLUSTER_ELECTION_NS);
	assert_true(counts(cluster, 3));
	assert_int_equal(cluster_group(cluster, 3)->commit, cluster_group(cluster, 1)->commit);
	/* Without it there is no quorum now. */
	cluster_crash(cluster, 2, 0);
	cluster_propose(cluster, 1, 21);
	cluster_live_for(cluster, CLUSTER_ELECTION_NS);
	assert_int_equal(cluster_group(cluster, 1)->commit, cluster_group(cluster, 1)->last);
	end(cluster);
}

/* The one that was not asked may hold its vote. */
static void it_waits_for_the_last_of_the_others(void **state)
{
	struct cluster *cluster = cluster_create(5, 4);

	(void)state;
	cluster_elect(cluster, 1);
	cluster_crash(cluster, 2, 0);
	lose_disk(cluster, 3);
	cluster_live_for(cluster, 20ull * CLUSTER_ELECTION_NS);
	assert_false(counts(cluster, 3));
	cluster_restart(cluster, 2);
	cluster_live_for(cluster, CLUSTER_ELECTION_NS);
	assert_true(counts(cluster, 3));
	end(cluster);
}

/** Nothing of these kinds arrives. */
static void drop_all_of(struct cluster *cluster, qr_node from, enum qr_message_kind kind)
{
	for (uint32_t i = cluster->packet_count; i > 0; i--) {
		const struct qr_message *message = &cluster->packets[i - 1].message;

		if (message->from == from && message->kind == kind)
			cluster_drop_one(cluster, i - 1);
	}
}

/** Node 3 is filled up to an entry, and asks nobody. */
static void fill_unasked(struct cluster *cluster, qr_index until)
{
	while (cluster_group(cluster, 3)->commit < until) {
		if (cluster->packet_count == 0)
			cluster_run_for(cluster, CLUSTER_HEARTBEAT_NS);
		drop_all_of(cluster, 3, QR_MESSAGE_RECALL);
		if (cluster->packet_count > 0)
			cluster_deliver_one(cluster, 0, false, false);
	}
}

/*
 * The leader of the term decided with its help, filled it with a part of that after the loss, and
 * is no leader any more when it is asked: it must have all that anybody has of that term.
 */
static void what_it_helped_to_decide_before_is_waited_for(void **state)
{
	struct cluster *cluster = cluster_create(3, 5);
	struct raft_group *leader = cluster_group(cluster, 1);
	qr_index decided;

	(void)state;
	cluster_elect(cluster, 1);
	cluster_propose(cluster, 1, 1);
	cluster_live_for(cluster, CLUSTER_ELECTION_NS / 4);
	cluster_isolate(cluster, 2);
	decided = cluster_propose(cluster, 1, 2);
	cluster_live_for(cluster, CLUSTER_ELECTION_NS / 4);
	assert_int_equal(leader->commit, decided); /* 1 and 3 have it */
	lose_disk(cluster, 3);
	cluster->piece_entries = 1;
	fill_unasked(cluster, decided - 1);
	assert_int_equal(cluster_group(cluster, 3)->commit, decided - 1);
	cluster_drop_all(cluster);
	cluster_crash(cluster, 1, 0);
	cluster_restart(cluster, 1);
	cluster_heal(cluster);
	cluster_live_for(cluster, 4ull * CLUSTER_HEARTBEAT_NS);
	assert_int_equal(cluster_group(cluster, 3)->recalled,
			 qr_nodes_of(1) | qr_nodes_of(2)); /* all have answered */
	assert_false(counts(cluster, 3));
	cluster_live_for(cluster, 20ull * CLUSTER_ELECTION_NS);
	assert_true(counts(cluster, 3));
	end(cluster);
}

/* It was granted for a log that is lost, and comes late. */
static void a_grant_to_an_earlier_life_elects_nobody(void **state)
{
	static struct rig rig;
	struct qr_message grant = {.kind = QR_MESSAGE_PRE_VOTE_REPLY, .from = 2, .term = 5};

	(void)state;
	rig_start(&rig, 3, 4, "11");
	rig.group.state.life = 7;
	while (rig.group.role != QR_ROLE_PRE_CANDIDATE)
		rig_tick_after(&rig, RIG_ELECTION_NS);
	assert_int_equal(rig_sent(&rig, QR_MESSAGE_PRE_VOTE, 2)->round, 7);
	rig_receive(&rig, grant);
	assert_int_equal(rig.group.role, QR_ROLE_PRE_CANDIDATE);
	grant.round = 7;
	rig_receive(&rig, grant);
	assert_int_equal(rig.group.role, QR_ROLE_CANDIDATE);
}

/*
 * Whom it promised something is said by the log that it lost, unless it belonged to the group from
 * the first. Until it is told it knows nobody to ask.
 */
static void it_waits_until_it_knows_whom_to_ask(void **state)
{
	struct cluster *cluster = cluster_create_with_others(3, 1, 6);
	qr_index change;

	(void)state;
	cluster_elect(cluster, 1);
	for (uint64_t value = 1; value <= 4; value++)
		change = cluster_propose(cluster, 1, value) + 1;
	cluster_live_for(cluster, CLUSTER_ELECTION_NS / 4);
	assert_true(cluster_change(cluster, 1, cluster->configuration.voters | qr_nodes_of(4), 0));
	cluster_live_for(cluster, CLUSTER_ELECTION_NS / 4);
	lose_disk(cluster, 4);
	cluster->piece_entries = 1;
	for (unsigned bound = 0; cluster_group(cluster, 4)->last < change; bound++) {
		assert_true(bound < 10000);
		assert_false(counts(cluster, 4));
		if (cluster->packet_count == 0)
			cluster_run_for(cluster, CLUSTER_HEARTBEAT_NS);
		if (cluster->packet_count > 0)
			cluster_deliver_one(cluster, 0, false, false);
	}
	cluster_live_for(cluster, 2ull * CLUSTER_ELECTION_NS);
	assert_true(counts(cluster, 4));
	end(cluster);
}

/* The group of {1,2,3} becomes {4,5,6}: 4 and 5 decide the last step of it, 6 does not see it. */
static struct cluster *move_to_others(void)
{
	struct cluster *cluster = cluster_create_with_others(3, 3, 7);
	qr_nodes others = qr_nodes_of(4) | qr_nodes_of(5) | qr_nodes_of(6);
	qr_index joint;

	cluster_elect(cluster, 1);
	cluster_live_for(cluster, CLUSTER_ELECTION_NS / 4);
	assert_true(cluster_change(cluster, 1, cluster->configuration.voters, others));
	cluster_live_for(cluster, CLUSTER_ELECTION_NS / 4);
	/* Node 1 hears of nothing that follows. */
	for (qr_node node = 2; node <= 6; node++)
		cluster->cut[node][1] = true;
	assert_true(cluster_change(cluster, 1, others, 0));
	joint = cluster_group(cluster, 1)->last;
	cluster_deliver(cluster);
	cluster_isolate(cluster, 1);
	cluster->now_ns += 2ull * CLUSTER_ELECTION_NS;
	cluster_time_out(cluster, 5);
	while (cluster_group(cluster, 5)->last < joint + 2) {
		assert_true(cluster->packet_count > 0);
		cluster_deliver_one(cluster, 0, false, false);
	}
	cluster->cut[5][6] = true;
	cluster_deliver(cluster);
	assert_int_equal(cluster_group(cluster, 4)->last, joint + 2);
	assert_int_equal(cluster_group(cluster, 6)->last, joint + 1);
	assert_int_equal(cluster->decided_count, joint + 2);
	return cluster;
}

/* It is filled by node 1, which still leads in its own mind, and all that this knows is over. */
static void what_it_decided_as_a_later_voter_is_not_undone(void **state)
{
	struct cluster *cluster = move_to_others();

	(void)state;
	lose_disk(cluster, 4);
	cluster_isolate(cluster, 5);
	cluster->cut[1][4] = false;
	cluster->cut[4][1] = false;
	cluster->piece_entries = 1;
	cluster_tick(cluster, 1);
	for (unsigned i = 0; i < 1000 && !counts(cluster, 4); i++) {
		if (cluster->packet_count == 0) {
			cluster->now_ns += CLUSTER_HEARTBEAT_NS;
			cluster_tick(cluster, 1);
		}
		if (cluster->packet_count > 0)
			cluster_deliver_one(cluster, 0, false, false);
	}
	cluster_isolate(cluster, 1);
	cluster->now_ns += 2ull * CLUSTER_ELECTION_NS;
	cluster_time_out(cluster, 6);
	cluster_deliver(cluster);
	assert_int_not_equal(cluster_group(cluster, 6)->role, QR_ROLE_LEADER);
	end(cluster);
}

static struct rig rig;

static void tell(qr_node from)
{
	rig_receive(&rig, (struct qr_message){
				  .kind = QR_MESSAGE_RECALL_REPLY,
				  .from = from,
				  .term = 4,
				  .index = rig.group.last,
				  .log_term = 4,
				  .round = rig.group.recall_round,
			  });
}

/*
 * Node 1 is filled with a no-op and the first of the two entries by which 4 was removed, or both;
 * the first is committed. All but 4 have told what they know.
 */
static void be_filled_amid_a_change(qr_index last)
{
	static const struct qr_configuration all = {.voters = 1 << 1 | 1 << 2 | 1 << 3 | 1 << 4};
	static const struct qr_configuration final = {.voters = 1 << 1 | 1 << 2 | 1 << 3};
	const struct qr_configuration joint = {.voters = final.voters,
					       .voters_outgoing = all.voters};

	rig_start(&rig, 4, 4, "");
	rig_restart(&rig, (struct qr_hard_state){.amnesia = true}, "", 0);
	for (qr_index index = 1; index <= 3; index++) {
		rig.entries[index - 1] = (struct qr_entry){
			.index = index,
			.term = 4,
			.kind = QR_ENTRY_NOOP,
		};
	}
	rig.entries[1].kind = QR_ENTRY_CONFIGURATION;
	rig.entries[1].configuration = &joint;
	rig.entries[2].kind = QR_ENTRY_CONFIGURATION;
	rig.entries[2].configuration = &final;
	rig_receive(&rig, (struct qr_message){
				  .kind = QR_MESSAGE_APPEND,
				  .from = 2,
				  .term = 4,
				  .last = last,
				  .next_term = 4,
				  .entries = rig.entries,
				  .commit = 2,
			  });
	rig_durable(&rig, last);
	rig_state_durable(&rig);
	rig_tick_after(&rig, RIG_HEARTBEAT_NS);
	assert_int_equal(rig_count(&rig, QR_MESSAGE_RECALL), 3);
	tell(2);
	tell(3);
}

/* "any server from either configuration may serve as leader" (Raft §6) */
static void it_asks_the_old_voters_and_the_new(void **state)
{
	(void)state;
	be_filled_amid_a_change(2);
	assert_int_equal(rig.group.commit, rig.group.configuration_index);
	assert_true(rig.group.state.amnesia);
	tell(4);
	assert_false(rig.group.state.amnesia);
}

/* What it promised may have been promised to 4: a quorum without the latest needs 4's word. */
static void it_asks_whom_an_uncommitted_change_removes(void **state)
{
	(void)state;
	be_filled_amid_a_change(3);
	assert_true(rig.group.state.amnesia);
	tell(4);
	assert_false(rig.group.state.amnesia);
}

static void it_does_not_wait_for_whom_a_committed_change_removed(void **state)
{
	(void)state;
	be_filled_amid_a_change(3);
	assert_true(rig.group.state.amnesia);
	rig_receive(&rig, (struct qr_message){
				  .kind = QR_MESSAGE_HEARTBEAT,
				  .from = 2,
				  .term = 4,
				  .commit = 3,
			  });
	assert_int_equal(rig.group.commit, 3);
	assert_false(rig.group.state.amnesia);
}

static void an_intact_majority_reinstates_two_replicas(void **state)
{
	struct cluster *cluster = cluster_create(5, 8);

	(void)state;
	cluster_elect(cluster, 1);
	lose_disk(cluster, 1);
	lose_disk(cluster, 2);
	cluster_live_for(cluster, 10ull * CLUSTER_ELECTION_NS);
	assert_true(counts(cluster, 1) && counts(cluster, 2));
	end(cluster);
}

/** Node 1 of five has lost its hard state, and leader 2 has filled it. */
static void be_filled(void)
{
	rig_start(&rig, 5, 4, "");
	rig_restart(&rig, (struct qr_hard_state){.amnesia = true}, "", 0);
	rig_append(&rig, 2, 4, 0, 0, "4", 1);
	rig_durable(&rig, 1);
	rig_tick_after(&rig, RIG_HEARTBEAT_NS);
}

static void tell_loss(qr_node from, bool is_aware)
{
	rig_receive(&rig, (struct qr_message){.kind = QR_MESSAGE_RECALL_REPLY,
					      .from = from,
					      .amnesia = is_aware,
					      .round = rig.group.recall_round});
}

/* After node 3 had answered, node 5 may have won with its vote and node 1's forgotten one. */
static void answers_from_before_another_loss_do_not_count(void **state)
{
	(void)state;
	for (unsigned is_aware = 0; is_aware <= 1; is_aware++) {
		struct qr_message early = {.kind = QR_MESSAGE_RECALL_REPLY, .from = 3, .term = 4};

		be_filled();
		early.round = rig.group.recall_round;
		rig_receive(&rig, early);
		tell_loss(5, is_aware);
		rig_receive(&rig, early);
		tell(2);
		tell(4);
		assert_true(rig.group.state.amnesia);
		tell(3);
		assert_false(rig.group.state.amnesia);
	}
}

/* Nodes 1, 4 and 5 may have elected a leader, and committed entries, unknown to the others. */
static void an_intact_minority_reinstates_nobody(void **state)
{
	(void)state;
	be_filled();
	tell_loss(4, true);
	tell_loss(5, true);
	tell(2);
	tell(3);
	assert_true(rig.group.state.amnesia);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(what_only_it_confirms_is_not_decided),
		cmocka_unit_test(it_elects_nobody),
		cmocka_unit_test(it_counts_again_when_it_is_filled_and_has_heard_everybody),
		cmocka_unit_test(it_waits_for_the_last_of_the_others),
		cmocka_unit_test(what_it_helped_to_decide_before_is_waited_for),
		cmocka_unit_test(a_grant_to_an_earlier_life_elects_nobody),
		cmocka_unit_test(it_waits_until_it_knows_whom_to_ask),
		cmocka_unit_test(what_it_decided_as_a_later_voter_is_not_undone),
		cmocka_unit_test(it_asks_the_old_voters_and_the_new),
		cmocka_unit_test(it_asks_whom_an_uncommitted_change_removes),
		cmocka_unit_test(it_does_not_wait_for_whom_a_committed_change_removed),
		cmocka_unit_test(an_intact_majority_reinstates_two_replicas),
		cmocka_unit_test(answers_from_before_another_loss_do_not_count),
		cmocka_unit_test(an_intact_minority_reinstates_nobody),
	};

	return cmocka_run_group_tests_name("paper/recall", tests, NULL, NULL);
}

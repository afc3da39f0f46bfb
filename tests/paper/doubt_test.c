/*
 * Replicas whose recovery has cut off entries that they may have acknowledged: Alagappan et al.,
 * "Protocol-Aware Recovery for Consensus-Based Storage" (FAST 2018). sim/raft adds all other
 * faults.
 */
#include "tests/paper/harness/cluster.h"
#include "tests/paper/harness/rig.h"

#define LONG_NS (10ull * CLUSTER_ELECTION_NS)
#define NODES_1_4_5 (qr_nodes_of(1) | qr_nodes_of(4) | qr_nodes_of(5))

static struct rig rig;

/** Node 1 leads. Only nodes 1 to `holders` run, and have the last entry, which is committed. */
static struct cluster *begin(qr_node voters, qr_node holders, unsigned engine, uint8_t quorum)
{
	struct cluster *cluster =
		cluster_create_with_rules(voters, 2, (struct qr_rules){(uint8_t)engine, quorum, 0});

	cluster_elect(cluster, 1);
	for (qr_node node = holders + 1; node <= voters; node++)
		cluster_crash(cluster, node, 0);
	cluster_propose(cluster, 1, 7);
	cluster_deliver(cluster);
	assert_int_equal(cluster->decided_count, 2);
	return cluster;
}

static void restart_in_doubt(struct cluster *cluster, qr_node node, qr_index last, qr_index bound)
{
	cluster_crash(cluster, node, 0);
	cluster_cut_tail(cluster, node, last, bound);
	cluster_restart(cluster, node);
}

static void expect_no_leader(struct cluster *cluster)
{
	cluster_live_for(cluster, LONG_NS);
	assert_int_equal(cluster_leader(cluster), 0);
}

static void expect_recovery(struct cluster *cluster)
{
	qr_nodes voters;

	cluster_live_for(cluster, LONG_NS);
	assert_int_not_equal(cluster_leader(cluster), 0);
	voters = cluster_group(cluster, cluster_leader(cluster))->configuration.voters;
	while (voters != 0)
		assert_int_equal(cluster->nodes[qr_nodes_take(&voters)].disk_state.doubt.term, 0);
	assert_true(cluster_has_converged(cluster) && cluster_is_sound(cluster));
	cluster_destroy(cluster);
}

static void a_log_waits_for_the_only_other_copy(void **state)
{
	(void)state;
	for (unsigned n = 0; n < 6; n++) {
		qr_node voters = (qr_node)(3 + n / 2);
		struct cluster *cluster = begin(voters, 2, n % 2, 2);

		cluster_crash(cluster, 1, 0);
		restart_in_doubt(cluster, 2, 1, 2);
		for (qr_node node = 3; node <= voters; node++)
			cluster_restart(cluster, node);
		expect_no_leader(cluster);
		assert_int_equal(cluster_group(cluster, 2)->doubt.awaits, qr_nodes_of(1));
		cluster_restart(cluster, 1);
		expect_recovery(cluster);
	}
}

static void a_candidate_that_covers_the_doubt_needs_no_other_voter(void **state)
{
	(void)state;
	for (unsigned engine = QR_ENGINE_RAFT; engine <= QR_ENGINE_PAXOS; engine++) {
		struct cluster *cluster = begin(3, 3, engine, 0);

		cluster_crash(cluster, 1, 0);
		restart_in_doubt(cluster, 2, 1, 2);
		expect_recovery(cluster);
	}
}

static void a_leader_ends_the_doubt_without_an_election(void **state)
{
	struct cluster *cluster = begin(3, 2, QR_ENGINE_RAFT, 0);

	(void)state;
	restart_in_doubt(cluster, 2, 1, QR_INDEX_UNKNOWN);
	cluster->now_ns += CLUSTER_HEARTBEAT_NS;
	cluster_tick(cluster, 1); /* its heartbeat still names the lost entry as acknowledged */
	cluster_live_for(cluster, LONG_NS);
	assert_int_equal(cluster_group(cluster, 1)->state.term, 1);
	expect_recovery(cluster);
}

static void a_leader_that_has_stepped_down_still_knows_its_term(void **state)
{
	struct cluster *cluster = begin(3, 2, QR_ENGINE_RAFT, 0);

	(void)state;
	cluster_crash(cluster, 2, 0);
	expect_no_leader(cluster);
	restart_in_doubt(cluster, 2, 1, QR_INDEX_UNKNOWN);
	expect_recovery(cluster);
}

static void a_cluster_starts_although_every_log_is_in_doubt(void **state)
{
	(void)state;
	for (unsigned n = 0; n < 10; n++) {
		qr_node voters = (qr_node)(1 + n / 2);
		struct cluster *cluster = begin(voters, voters, n % 2, 0);

		for (qr_node node = 1; node <= voters; node++)
			restart_in_doubt(cluster, node, node == voters ? 2 : 1, 9);
		expect_recovery(cluster);
	}
}

static void a_sole_voter_does_not_hide_certain_damage(void **state)
{
	struct cluster *cluster = begin(1, 1, QR_ENGINE_RAFT, 0);

	(void)state;
	restart_in_doubt(cluster, 1, 1, QR_INDEX_UNKNOWN);
	expect_no_leader(cluster);
	assert_int_equal(cluster_group(cluster, 1)->doubt.awaits, qr_nodes_of(1));
	cluster_destroy(cluster);
}

static void two_intact_logs_of_four_rule_out_a_commit(void **state)
{
	struct cluster *cluster = begin(4, 4, QR_ENGINE_RAFT, 0);

	(void)state;
	cluster_crash(cluster, 1, 0);
	restart_in_doubt(cluster, 2, 2, 3);
	expect_recovery(cluster);
}

static void a_log_in_doubt_rules_out_nothing(void **state)
{
	struct cluster *cluster = begin(4, 3, QR_ENGINE_RAFT, 0);

	(void)state;
	cluster_crash(cluster, 1, 0);
	restart_in_doubt(cluster, 2, 1, 2);
	restart_in_doubt(cluster, 3, 1, 2);
	cluster_restart(cluster, 4);
	expect_no_leader(cluster);
	cluster_restart(cluster, 1);
	expect_recovery(cluster);
}

static void a_voter_with_a_new_disk_ends_the_wait(void **state)
{
	struct cluster *cluster = begin(3, 3, QR_ENGINE_RAFT, 0);

	(void)state;
	cluster_crash(cluster, 1, 0);
	restart_in_doubt(cluster, 2, 2, 3);
	expect_no_leader(cluster);
	cluster_forget(cluster, 1);
	cluster_restart(cluster, 1);
	expect_recovery(cluster);
}

/* Nodes 2 and 3 know only the first voters, of which they are a majority. */
static void the_lost_entries_may_have_changed_the_voters(void **state)
{
	struct cluster *cluster = begin(3, 2, QR_ENGINE_RAFT, 0);

	(void)state;
	assert_true(cluster_change(cluster, 1, qr_nodes_of(4) | qr_nodes_of(5), 0));
	cluster_live_for(cluster, LONG_NS);
	cluster_isolate(cluster, 4);
	cluster_isolate(cluster, 5);
	restart_in_doubt(cluster, 2, 1, QR_INDEX_UNKNOWN);
	cluster_restart(cluster, 3);
	expect_no_leader(cluster);
	cluster_heal(cluster);
	expect_recovery(cluster);
}

/* The highest log that answers ends in the joint configuration, which nodes 1 and 4 have left. */
static void the_incoming_voters_may_have_committed_alone(void **state)
{
	(void)state;
	for (unsigned engine = QR_ENGINE_RAFT; engine <= QR_ENGINE_PAXOS; engine++) {
		struct cluster *cluster = begin(3, 3, engine, 0);

		cluster_crash(cluster, 5, 0);
		assert_true(cluster_change(cluster, 1, NODES_1_4_5, 0));
		cluster_live_for(cluster, LONG_NS);
		cluster_propose(cluster, 1, 8);
		cluster_deliver(cluster);
		assert_int_equal(cluster->decided_count, 5);
		assert_true(qr_configuration_is_joint(&cluster_group(cluster, 2)->configuration));
		cluster_crash(cluster, 4, 0);
		restart_in_doubt(cluster, 1, 2, 5);
		cluster_restart(cluster, 5);
		expect_no_leader(cluster);
		cluster_restart(cluster, 4);
		expect_recovery(cluster);
	}
}

/* The highest log that answers ends in a joint configuration that a later leader never had. */
static void the_outgoing_voters_may_have_committed_alone(void **state)
{
	struct cluster *cluster = begin(3, 3, QR_ENGINE_RAFT, 0);

	(void)state;
	cluster_crash(cluster, 2, 0);
	cluster_crash(cluster, 3, 0);
	assert_true(cluster_change(cluster, 1, NODES_1_4_5, 0));
	cluster_deliver(cluster);
	cluster_crash(cluster, 1, 0);
	cluster_isolate(cluster, 4);
	cluster_isolate(cluster, 5);
	cluster_restart(cluster, 2);
	cluster_restart(cluster, 3);
	cluster_live_for(cluster, LONG_NS);
	assert_int_equal(cluster->decided_count, 3);
	cluster_crash(cluster, 2, 0);
	restart_in_doubt(cluster, 3, 2, 3);
	cluster_restart(cluster, 1);
	cluster_heal(cluster);
	expect_no_leader(cluster);
	cluster_restart(cluster, 2);
	expect_recovery(cluster);
}

/* Until it is asked, the leader believes that the replica has all that it once acknowledged. */
static void the_lost_entries_may_have_named_the_leader(void **state)
{
	(void)state;
	for (unsigned engine = QR_ENGINE_RAFT; engine <= QR_ENGINE_PAXOS; engine++) {
		struct cluster *cluster = begin(3, 3, engine, 0);

		assert_true(cluster_change(cluster, 1, NODES_1_4_5, 0));
		cluster_live_for(cluster, LONG_NS);
		cluster_transfer(cluster, 1, 5);
		cluster_live_for(cluster, LONG_NS);
		assert_int_equal(cluster_leader(cluster), 5);
		cluster_crash(cluster, 2, 0);
		cluster_crash(cluster, 3, 0);
		restart_in_doubt(cluster, 4, 2, CLUSTER_LOG_MAX);
		expect_recovery(cluster);
	}
}

static void start_rig(void)
{
	rig_start(&rig, 3, 4, "");
	rig_restart(&rig, (struct qr_hard_state){.term = 4, .doubt = {4, 3}}, "44", 0);
	rig_tick_after(&rig, RIG_ELECTION_NS);
}

/** Both other voters show a log like node 1's, with only the fields that release 0.3.0 fills. */
static void answer_in(qr_term term)
{
	struct qr_message reply = {.kind = QR_MESSAGE_RECALL_REPLY,
				   .term = term,
				   .index = 2,
				   .log_term = 4,
				   .round = rig.group.recall_round};

	for (reply.from = 2; reply.from <= 3; reply.from++)
		rig_receive(&rig, reply);
	rig_tick_after(&rig, RIG_HEARTBEAT_NS);
}

/* A voter that is still in term 4 could accept entry 3 after it has answered. */
static void answers_count_only_from_a_later_term(void **state)
{
	(void)state;
	for (unsigned has_leader = 0; has_leader <= 1; has_leader++) {
		start_rig();
		if (has_leader)
			rig_append(&rig, 2, 4, 2, 4, "", 0);
		answer_in(4);
		assert_int_equal(rig.group.state.doubt.index, 3);
		assert_int_equal(rig.group.state.term, 5);
		answer_in(5);
		assert_int_equal(rig.group.state.doubt.term, 0);
	}
}

static void only_a_proposer_that_covers_the_doubt_gets_a_promise(void **state)
{
	struct qr_message prepare = {
		.kind = QR_MESSAGE_PREPARE, .from = 2, .term = 66, .log_term = 4};

	(void)state;
	for (prepare.index = 2; prepare.index <= 3; prepare.index++) {
		start_rig();
		rig_receive(&rig, prepare);
		assert_int_equal(rig_sent(&rig, QR_MESSAGE_PROMISE, 2)->reject, prepare.index == 2);
	}
}

static void the_doubt_ends_only_when_the_entries_are_durable(void **state)
{
	(void)state;
	start_rig();
	rig_append(&rig, 2, 4, 2, 4, "4", 0);
	assert_int_equal(rig.group.state.doubt.term, 4);
	rig_durable(&rig, 3);
	assert_true(rig.effects.save_state && rig.effects.state.doubt.term == 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_log_waits_for_the_only_other_copy),
		cmocka_unit_test(a_candidate_that_covers_the_doubt_needs_no_other_voter),
		cmocka_unit_test(a_leader_ends_the_doubt_without_an_election),
		cmocka_unit_test(a_leader_that_has_stepped_down_still_knows_its_term),
		cmocka_unit_test(a_cluster_starts_although_every_log_is_in_doubt),
		cmocka_unit_test(a_sole_voter_does_not_hide_certain_damage),
		cmocka_unit_test(two_intact_logs_of_four_rule_out_a_commit),
		cmocka_unit_test(a_log_in_doubt_rules_out_nothing),
		cmocka_unit_test(a_voter_with_a_new_disk_ends_the_wait),
		cmocka_unit_test(the_lost_entries_may_have_changed_the_voters),
		cmocka_unit_test(the_incoming_voters_may_have_committed_alone),
		cmocka_unit_test(the_outgoing_voters_may_have_committed_alone),
		cmocka_unit_test(the_lost_entries_may_have_named_the_leader),
		cmocka_unit_test(answers_count_only_from_a_later_term),
		cmocka_unit_test(only_a_proposer_that_covers_the_doubt_gets_a_promise),
		cmocka_unit_test(the_doubt_ends_only_when_the_entries_are_durable),
	};

	return cmocka_run_group_tests_name("paper/doubt", tests, NULL, NULL);
}

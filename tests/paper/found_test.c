/*
 * Replicas that begin with nothing, and cannot tell whether they ever had anything. The paper takes
 * stable storage for granted; a disk that was not mounted at boot looks like a new one.
 */
#include "tests/paper/harness/cluster.h"
#include "tests/paper/harness/rig.h"

#define LONG_NS (30ull * CLUSTER_ELECTION_NS)

static void end(struct cluster *cluster)
{
	assert_true(cluster_is_sound(cluster));
	cluster_destroy(cluster);
}

static struct cluster *found(qr_node node_count, uint64_t seed)
{
	struct cluster *cluster = cluster_create(node_count, seed);

	cluster_found(cluster);
	return cluster;
}

static void stop(struct cluster *cluster, qr_node node)
{
	cluster_crash(cluster, node, 0);
}

static bool counts(struct cluster *cluster, qr_node node)
{
	const struct raft_group *group = cluster_group(cluster, node);

	return !group->state.amnesia && !group->founding;
}

static void new_nodes_begin_as_soon_as_they_have_met(void **state)
{
	struct cluster *cluster = found(3, 1);

	(void)state;
	cluster_live_for(cluster, 4ull * CLUSTER_ELECTION_NS);
	assert_int_not_equal(cluster_leader(cluster), 0);
	for (qr_node node = 1; node <= 3; node++) {
		assert_true(counts(cluster, node));
		assert_int_equal(raft_found_awaits(cluster_group(cluster, node)), 0);
	}
	end(cluster);
}

static void they_wait_for_a_founder_that_is_away(void **state)
{
	struct cluster *cluster = found(3, 2);

	(void)state;
	stop(cluster, 3);
	cluster_live_for(cluster, LONG_NS);
	assert_int_equal(cluster_leader(cluster), 0);
	assert_int_equal(raft_found_awaits(cluster_group(cluster, 1)), qr_nodes_of(3));
	cluster_restart(cluster, 3);
	cluster_live_for(cluster, 4ull * CLUSTER_ELECTION_NS);
	assert_int_not_equal(cluster_leader(cluster), 0);
	end(cluster);
}

/* One of those that run was told; the one that comes later has nothing to lose, and is filled. */
static void an_operator_can_vouch_for_the_one_that_is_away(void **state)
{
	struct cluster *cluster = found(3, 3);

	(void)state;
	stop(cluster, 3);
	stop(cluster, 1);
	cluster->vouched = true;
	cluster_restart(cluster, 1);
	cluster->vouched = false;
	cluster_live_for(cluster, 4ull * CLUSTER_ELECTION_NS);
	assert_int_not_equal(cluster_leader(cluster), 0);
	cluster_propose(cluster, cluster_leader(cluster), 7);
	cluster_restart(cluster, 3);
	cluster_live_for(cluster, 4ull * CLUSTER_ELECTION_NS);
	assert_true(counts(cluster, 3));
	assert_true(cluster_has_converged(cluster));
	end(cluster);
}

/* The record of nodes 1 and 2 is not known to node 3, and node 2 comes back with nothing. */
static void an_empty_disk_elects_nobody(void **state)
{
	struct cluster *cluster = found(3, 4);
	qr_index index;

	(void)state;
	cluster_live_for(cluster, 4ull * CLUSTER_ELECTION_NS);
	stop(cluster, 3);
	cluster_live_for(cluster, 4ull * CLUSTER_ELECTION_NS);
	index = cluster_propose(cluster, cluster_leader(cluster), 7);
	cluster_live_for(cluster, CLUSTER_ELECTION_NS);
	assert_int_equal(cluster->decided_count, index);
	stop(cluster, 1);
	stop(cluster, 2);
	cluster_empty(cluster, 2);
	cluster_restart(cluster, 2);
	cluster_restart(cluster, 3);
	cluster_live_for(cluster, LONG_NS);
	assert_int_equal(cluster_leader(cluster), 0);
	cluster_restart(cluster, 1);
	cluster_live_for(cluster, 8ull * CLUSTER_ELECTION_NS);
	assert_int_equal(cluster_leader(cluster), 1);
	assert_true(counts(cluster, 2));
	assert_true(cluster_has_converged(cluster));
	end(cluster);
}

/* That all others were ready is on its disk: it was only slower than they. */
static void one_that_was_ready_has_lost_nothing(void **state)
{
	struct cluster *cluster = found(3, 5);

	(void)state;
	while (cluster_group(cluster, 3)->state.vote != 3) {
		cluster_run_for(cluster, CLUSTER_HEARTBEAT_NS);
		for (uint32_t i = 0, count = cluster->packet_count; i < count; i++)
			cluster_deliver_one(cluster, 0, false, false);
	}
	cluster_isolate(cluster, 3);
	cluster_live_for(cluster, 4ull * CLUSTER_ELECTION_NS);
	stop(cluster, 3);
	cluster_heal(cluster);
	cluster_restart(cluster, 3);
	while (cluster_group(cluster, 3)->founding) {
		assert_false(cluster_group(cluster, 3)->state.amnesia);
		cluster_live_for(cluster, CLUSTER_HEARTBEAT_NS);
	}
	assert_false(cluster_group(cluster, 3)->state.amnesia);
	end(cluster);
}

/* The only founder can ask nobody but those that have joined it since. */
static void the_only_founder_asks_all_that_host_the_log(void **state)
{
	struct cluster *cluster = cluster_create_with_others(1, 2, 6);
	qr_index index;

	(void)state;
	cluster_found(cluster);
	cluster_live_for(cluster, 4ull * CLUSTER_ELECTION_NS);
	assert_int_equal(cluster_leader(cluster), 1);
	assert_true(cluster_change(cluster, 1, 6, 0)); /* nodes 1 and 2 */
	cluster_live_for(cluster, 4ull * CLUSTER_ELECTION_NS);
	index = cluster_propose(cluster, cluster_leader(cluster), 7);
	cluster_live_for(cluster, 4ull * CLUSTER_ELECTION_NS);
	assert_int_equal(cluster->decided_count, index);
	stop(cluster, 1);
	cluster_empty(cluster, 1);
	cluster_restart(cluster, 1);
	cluster_live_for(cluster, LONG_NS);
	assert_true(cluster->decided_count >= index);
	end(cluster);
}

/* It had become a voter, and waits to be told who belongs to the group, like a new one. */
static void one_that_joined_later_is_told_by_its_leader(void **state)
{
	struct cluster *cluster = cluster_create_with_others(3, 1, 7);
	qr_node leader;

	(void)state;
	cluster_found(cluster);
	cluster_live_for(cluster, 20ull * CLUSTER_ELECTION_NS);
	leader = cluster_leader(cluster);
	assert_true(cluster_change(cluster, leader, 14 | qr_nodes_of(4), 0));
	cluster_live_for(cluster, 4ull * CLUSTER_ELECTION_NS);
	assert_true(counts(cluster, 4));
	stop(cluster, 4);
	cluster_empty(cluster, 4);
	stop(cluster, leader == 1 ? 2 : 1);
	cluster_restart(cluster, 4);
	cluster_live_for(cluster, 4ull * CLUSTER_ELECTION_NS);
	assert_true(cluster_group(cluster, 4)->state.amnesia); /* not all others have answered */
	cluster_restart(cluster, leader == 1 ? 2 : 1);
	cluster_live_for(cluster, 4ull * CLUSTER_ELECTION_NS);
	assert_true(counts(cluster, 4));
	end(cluster);
}

/* A removed voter never learns that the joint configuration has ended, and asks for ever. */
static void a_removed_voter_does_not_tell_it_that_it_is_new(void **state)
{
	struct cluster *cluster = cluster_create_with_others(3, 1, 7);
	qr_node leader;
	qr_node removed;
	qr_node third;

	(void)state;
	cluster_found(cluster);
	cluster_live_for(cluster, 20ull * CLUSTER_ELECTION_NS);
	leader = cluster_leader(cluster);
	removed = (qr_node)(leader % 3 + 1);
	third = (qr_node)(removed % 3 + 1);
	assert_true(cluster_change(cluster, leader, 30 & ~qr_nodes_of(removed), 0));
	cluster_live_for(cluster, 4ull * CLUSTER_ELECTION_NS);
	assert_true(qr_configuration_is_joint(&cluster_group(cluster, removed)->configuration));
	stop(cluster, third);
	stop(cluster, leader);
	stop(cluster, 4);
	cluster_empty(cluster, 4);
	cluster_restart(cluster, 4);
	cluster_live_for(cluster, 4ull * CLUSTER_ELECTION_NS);
	cluster_restart(cluster, third);
	cluster_live_for(cluster, LONG_NS);
	assert_int_equal(cluster_leader(cluster), 0);
	cluster_restart(cluster, leader);
	cluster_live_for(cluster, LONG_NS);
	assert_true(counts(cluster, 4));
	end(cluster);
}

/* Its leader knows what it had acknowledged, and says so, although nothing is appended. */
static void an_older_copy_of_the_disk_is_noticed(void **state)
{
	struct cluster *cluster = found(3, 8);
	qr_node leader;
	qr_node old;

	(void)state;
	cluster_live_for(cluster, 4ull * CLUSTER_ELECTION_NS);
	leader = cluster_leader(cluster);
	old = leader == 1 ? 2 : 1;
	for (uint64_t value = 1; value <= 20; value++)
		cluster_propose(cluster, leader, value);
	cluster_live_for(cluster, CLUSTER_ELECTION_NS);
	stop(cluster, old);
	cluster_roll_back(cluster, old, 3);
	cluster_restart(cluster, old);
	assert_int_equal(cluster_group(cluster, old)->state.life, 0);
	cluster_live_for(cluster, 4ull * CLUSTER_ELECTION_NS);
	assert_int_equal(cluster_leader(cluster), leader);
	assert_int_not_equal(cluster_group(cluster, old)->state.life, 0); /* it was without one */
	assert_true(counts(cluster, old));
	assert_true(cluster_has_converged(cluster));
	end(cluster);
}

/* The configuration file names the founders for ever, also when others have the log. */
static void a_log_that_has_moved_is_not_founded_again(void **state)
{
	struct cluster *cluster = cluster_create_with_others(3, 3, 9);
	const qr_nodes others = qr_nodes_of(4) | qr_nodes_of(5) | qr_nodes_of(6);

	(void)state;
	cluster_found(cluster);
	cluster_live_for(cluster, 4ull * CLUSTER_ELECTION_NS);
	assert_true(cluster_change(cluster, cluster_leader(cluster), others | 14, 0));
	cluster_live_for(cluster, 4ull * CLUSTER_ELECTION_NS);
	assert_true(cluster_change(cluster, cluster_leader(cluster), others, 0));
	cluster_live_for(cluster, 8ull * CLUSTER_ELECTION_NS);
	assert_true(cluster_leader(cluster) > 3);
	for (qr_node node = 1; node <= 6; node++)
		stop(cluster, node);
	for (qr_node node = 1; node <= 3; node++) {
		cluster_empty(cluster, node);
		cluster_restart(cluster, node);
	}
	cluster_live_for(cluster, LONG_NS); /* the others take longer to start */
	assert_int_equal(cluster_leader(cluster), 0);
	for (qr_node node = 4; node <= 6; node++)
		cluster_restart(cluster, node);
	cluster_live_for(cluster, LONG_NS);
	assert_true(cluster_leader(cluster) > 3);
	end(cluster);
}

/* It knows that it is new, and stands; that shows the others nothing. */
static void one_that_need_not_ask_waits_for_those_that_do(void **state)
{
	(void)state;
	for (uint64_t seed = 10; seed < 30; seed++) {
		struct cluster *cluster = found(3, seed);

		for (qr_node node = 1; node <= 3; node++)
			stop(cluster, node);
		cluster->asks = false;
		cluster_restart(cluster, 1);
		cluster->asks = true;
		cluster_restart(cluster, 2);
		cluster_live_for(cluster, seed % 5 * CLUSTER_ELECTION_NS);
		cluster_restart(cluster, 3);
		cluster_live_for(cluster, 10ull * CLUSTER_ELECTION_NS);
		assert_int_not_equal(cluster_leader(cluster), 0);
		for (qr_node node = 1; node <= 3; node++)
			assert_int_equal(cluster_group(cluster, node)->state.life, 0);
		end(cluster);
	}
}

/* Nothing was promised for a crash, and the vote is on stable media. */
static void a_log_in_memory_loses_entries_and_no_votes(void **state)
{
	struct cluster *cluster = cluster_create(3, 31);
	qr_node leader;

	(void)state;
	cluster->parameters.lazy = true;
	cluster_found(cluster);
	cluster_live_for(cluster, 4ull * CLUSTER_ELECTION_NS);
	leader = cluster_leader(cluster);
	for (uint64_t value = 1; value <= 20; value++)
		cluster_propose(cluster, leader, value);
	cluster_live_for(cluster, CLUSTER_ELECTION_NS);
	for (qr_node node = 1; node <= 3; node++) {
		if (node != leader)
			stop(cluster, node);
	}
	for (qr_node node = 1; node <= 3; node++) {
		if (node == leader)
			continue;
		cluster_roll_back(cluster, node, 3);
		cluster_restart(cluster, node);
	}
	cluster_live_for(cluster, 8ull * CLUSTER_ELECTION_NS);
	for (qr_node node = 1; node <= 3; node++)
		assert_int_equal(cluster_group(cluster, node)->state.life, 0);
	assert_int_equal(cluster_leader(cluster), leader);
	assert_true(cluster_has_converged(cluster));
	cluster_destroy(cluster);
}

/* Node 4 stands for a host that a command has added. No patience ends the wait for it. */
static void a_chosen_host_must_answer(void **state)
{
	struct cluster *cluster = cluster_create_with_others(3, 1, 12);

	(void)state;
	cluster->parameters.past.holders = qr_nodes_of(4);
	cluster_found(cluster);
	stop(cluster, 4);
	for (unsigned second = 0; second < 60; second++)
		cluster_live_for(cluster, QR_SECOND);
	assert_int_equal(cluster_leader(cluster), 0);
	assert_int_equal(raft_found_awaits(cluster_group(cluster, 1)), qr_nodes_of(4));
	cluster_restart(cluster, 4);
	cluster_live_for(cluster, LONG_NS);
	assert_int_not_equal(cluster_leader(cluster), 0);
	end(cluster);
}

static void a_log_that_has_begun_is_not_founded_again(void **state)
{
	struct cluster *cluster = cluster_create(3, 13);

	(void)state;
	cluster->parameters.past.has_begun = true;
	cluster_found(cluster);
	cluster_live_for(cluster, LONG_NS);
	assert_int_equal(cluster_leader(cluster), 0);
	for (qr_node node = 1; node <= 3; node++)
		assert_true(cluster_group(cluster, node)->state.amnesia);
	end(cluster);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(new_nodes_begin_as_soon_as_they_have_met),
		cmocka_unit_test(they_wait_for_a_founder_that_is_away),
		cmocka_unit_test(an_operator_can_vouch_for_the_one_that_is_away),
		cmocka_unit_test(an_empty_disk_elects_nobody),
		cmocka_unit_test(one_that_was_ready_has_lost_nothing),
		cmocka_unit_test(the_only_founder_asks_all_that_host_the_log),
		cmocka_unit_test(one_that_joined_later_is_told_by_its_leader),
		cmocka_unit_test(a_removed_voter_does_not_tell_it_that_it_is_new),
		cmocka_unit_test(an_older_copy_of_the_disk_is_noticed),
		cmocka_unit_test(a_log_that_has_moved_is_not_founded_again),
		cmocka_unit_test(a_chosen_host_must_answer),
		cmocka_unit_test(a_log_that_has_begun_is_not_founded_again),
		cmocka_unit_test(one_that_need_not_ask_waits_for_those_that_do),
		cmocka_unit_test(a_log_in_memory_loses_entries_and_no_votes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

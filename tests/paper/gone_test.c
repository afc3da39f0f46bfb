/* A hint that the leader is gone: not in the paper; docs/internals/raft-deviations.md. */
#include "tests/paper/harness/cluster.h"

#define BIT(node) ((qr_nodes)1 << (node))
#define SEEDS 300

/* Node 1 leads, and all have heard it just now. */
static struct cluster *begin(qr_node nodes, uint64_t seed)
{
	struct cluster *cluster = cluster_create(nodes, seed);

	cluster_elect(cluster, 1);
	cluster_live_for(cluster, (qr_ns)2 * CLUSTER_HEARTBEAT_NS);
	return cluster;
}

static void end(struct cluster *cluster)
{
	assert_true(cluster_is_sound(cluster));
	cluster_destroy(cluster);
}

static qr_term term_of(struct cluster *cluster, qr_node node)
{
	return cluster_group(cluster, node)->state.term;
}

static void cut(struct cluster *cluster, qr_node a, qr_node b)
{
	cluster->cut[a][b] = cluster->cut[b][a] = true;
}

/* Hints and messages come in any order, and no time passes. */
static void tell_in_any_order(struct cluster *cluster, qr_nodes untold)
{
	while (untold != 0 || cluster->packet_count != 0) {
		qr_node node =
			(qr_node)qr_prng_below(&cluster->prng, (uint64_t)2 * cluster->node_count);

		if (qr_nodes_has(untold, node)) {
			untold &= ~BIT(node);
			cluster_hint(cluster, node, 1);
		} else if (cluster->packet_count != 0) {
			cluster_deliver_one(
				cluster,
				(uint32_t)qr_prng_below(&cluster->prng, cluster->packet_count),
				false, false);
		}
	}
}

static void of_three_one_leads_at_once_and_no_vote_is_split(void **state)
{
	qr_nodes winners = 0;

	(void)state;
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		struct cluster *cluster = begin(3, seed);

		cluster_crash(cluster, 1, 0);
		tell_in_any_order(cluster, BIT(2) | BIT(3));
		assert_int_not_equal(cluster_leader(cluster), 0);
		assert_int_equal(term_of(cluster, 2), 2);
		winners |= BIT(cluster_leader(cluster));
		end(cluster);
	}
	assert_int_equal(winners, BIT(2) | BIT(3)); /* a dead node's groups are spread */
}

/* Here a vote can be split, and is seen to be: nobody waits for the dead one's. */
static void of_five_one_leads_long_before_the_timeout(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		struct cluster *cluster = begin(5, seed);

		cluster_crash(cluster, 1, 0);
		tell_in_any_order(cluster, BIT(2) | BIT(3) | BIT(4) | BIT(5));
		cluster_live_for(cluster, (qr_ns)2 * CLUSTER_HEARTBEAT_NS);
		assert_int_not_equal(cluster_leader(cluster), 0);
		end(cluster);
	}
}

static void the_longest_log_stands(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		struct cluster *cluster = begin(5, seed);
		qr_node longest = (qr_node)(2 + seed % 4);

		for (qr_node node = 2; node <= 5; node++)
			cluster->cut[1][node] = node != longest;
		(void)cluster_propose(cluster, 1, 7);
		cluster_deliver(cluster);
		cluster_crash(cluster, 1, 0);
		for (qr_node node = 2; node <= 5; node++)
			cluster_hint(cluster, node, 1);
		cluster_deliver(cluster);
		assert_int_equal(cluster_leader(cluster), longest);
		assert_int_equal(term_of(cluster, longest), 2);
		end(cluster);
	}
}

static void of_equal_logs_the_higher_priority_stands(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 20; seed++) {
		struct cluster *cluster = begin(3, seed);
		qr_node preferred = (qr_node)(2 + seed % 2);

		cluster_group(cluster, preferred)->parameters.priority = 51;
		cluster_group(cluster, 5 - preferred)->parameters.priority = 50;
		cluster_crash(cluster, 1, 0);
		tell_in_any_order(cluster, BIT(2) | BIT(3));
		assert_int_equal(cluster_leader(cluster), preferred);
		end(cluster);
	}
}

static void lost_requests_are_repeated_long_before_the_timeout(void **state)
{
	struct cluster *cluster = begin(3, 1);

	(void)state;
	cluster_crash(cluster, 1, 0);
	cluster_hint(cluster, 2, 1);
	cluster_hint(cluster, 3, 1);
	cluster_drop_all(cluster);
	cluster_live_for(cluster, CLUSTER_HEARTBEAT_NS);
	assert_int_not_equal(cluster_leader(cluster), 0);
	end(cluster);
}

/* So it is beside a node of a release without hints, too. */
static void with_one_hint_the_timeout_decides(void **state)
{
	struct cluster *cluster = begin(3, 1);

	(void)state;
	cluster_crash(cluster, 1, 0);
	cluster_hint(cluster, 2, 1);
	cluster_live_for(cluster, CLUSTER_ELECTION_NS / 2);
	assert_int_equal(term_of(cluster, 2), 1);
	cluster_live_for(cluster, (qr_ns)4 * CLUSTER_ELECTION_NS);
	assert_int_not_equal(cluster_leader(cluster), 0);
	end(cluster);
}

/* For ten election timeouts these nodes are told again and again that node 1 is gone. */
static void lie(struct cluster *cluster, qr_nodes nodes)
{
	for (unsigned round = 0; round < 100; round++) {
		for (qr_nodes left = nodes; left != 0;)
			cluster_hint(cluster, qr_nodes_take(&left), 1);
		cluster_deliver(cluster);
		cluster_live_for(cluster, CLUSTER_HEARTBEAT_NS);
		assert_int_equal(cluster_leader(cluster), 1);
		assert_int_equal(term_of(cluster, 2), 1);
	}
	assert_int_equal(cluster_group(cluster, 2)->leader, 1);
}

static void false_hints_at_a_minority_depose_nobody(void **state)
{
	(void)state;
	for (qr_node nodes = 3; nodes <= 5; nodes += 2) {
		struct cluster *cluster = begin(nodes, 1);

		lie(cluster, nodes == 3 ? BIT(2) : BIT(2) | BIT(3));
		end(cluster);
	}
}

/* Node 3 hears no leader and would vote for anybody; nodes 1 and 2 are a quorum. */
static void a_false_hint_finds_no_ally_in_a_node_that_is_cut_off(void **state)
{
	struct cluster *cluster = begin(3, 1);

	(void)state;
	cut(cluster, 1, 3);
	lie(cluster, BIT(2));
	end(cluster);
}

static void a_hint_about_another_node_changes_nothing(void **state)
{
	struct cluster *cluster = begin(3, 1);

	(void)state;
	cluster_hint(cluster, 2, 3);
	cluster_hint(cluster, 2, 0);
	cluster_hint(cluster, 1, 2);
	cluster_hint(cluster, 1, 1);
	assert_int_equal(cluster->packet_count, 0);
	assert_int_equal(cluster_group(cluster, 2)->leader, 1);
	assert_int_equal(cluster_leader(cluster), 1);
	end(cluster);
}

static void a_word_of_the_leader_cancels_the_hint(void **state)
{
	struct cluster *cluster = begin(3, 1);

	(void)state;
	cluster_hint(cluster, 2, 1);
	cluster_live_for(cluster, (qr_ns)2 * CLUSTER_HEARTBEAT_NS);
	cluster_hint(cluster, 3, 1);
	cluster_deliver(cluster);
	assert_int_equal(term_of(cluster, 2), 1);
	assert_int_equal(term_of(cluster, 3), 1);
	end(cluster);
}

/* The old leader lives, and no time has passed for it: a read by lease would be stale. */
static void a_leader_that_false_hints_replaced_serves_no_read(void **state)
{
	struct cluster *cluster = begin(3, 1);

	(void)state;
	cluster_isolate(cluster, 1);
	tell_in_any_order(cluster, BIT(2) | BIT(3));
	assert_int_not_equal(cluster_leader(cluster), 1);
	(void)cluster_propose(cluster, cluster_leader(cluster), 7);
	cluster_deliver(cluster);
	assert_int_equal(cluster_group(cluster, 1)->role, QR_ROLE_LEADER);
	cluster_heal(cluster);
	cluster_read(cluster, 1, 0);
	cluster_deliver(cluster);
	assert_int_equal(cluster->nodes[1].read_count, 1);
	assert_true(cluster->nodes[1].read.failed);
	end(cluster);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(of_three_one_leads_at_once_and_no_vote_is_split),
		cmocka_unit_test(of_five_one_leads_long_before_the_timeout),
		cmocka_unit_test(the_longest_log_stands),
		cmocka_unit_test(of_equal_logs_the_higher_priority_stands),
		cmocka_unit_test(lost_requests_are_repeated_long_before_the_timeout),
		cmocka_unit_test(with_one_hint_the_timeout_decides),
		cmocka_unit_test(false_hints_at_a_minority_depose_nobody),
		cmocka_unit_test(a_false_hint_finds_no_ally_in_a_node_that_is_cut_off),
		cmocka_unit_test(a_hint_about_another_node_changes_nothing),
		cmocka_unit_test(a_word_of_the_leader_cancels_the_hint),
		cmocka_unit_test(a_leader_that_false_hints_replaced_serves_no_read),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

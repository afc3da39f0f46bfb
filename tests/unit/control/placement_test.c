#include "control/daemon/placement/placement.h"

#include "tests/unit/unit.h"

#include "consensus/base/configuration.h"
#include "consensus/base/prng.h"

static struct ctl_placement nodes(qr_nodes among, uint8_t cores, uint32_t spare)
{
	return (struct ctl_placement){
		.among = among, .cores = cores, .spare = spare, .next = 65536};
}

static void partitions_spread_over_nodes(void **state)
{
	struct ctl_placement placement = nodes(0x7e, 1, 100); /* 1 to 6 */

	(void)state;
	for (unsigned i = 0; i < 20; i++)
		assert_int_equal(qr_nodes_count(ctl_placement_next(&placement, 3)), 3);
	for (qr_node node = 1; node <= 6; node++)
		assert_int_equal(placement.hosted[node], 10);
}

static void who_hosts_least_comes_first(void **state)
{
	struct ctl_placement placement = nodes(0x1e, 1, 8);

	(void)state;
	placement.hosted[1] = 9;
	placement.hosted[3] = 5;
	assert_int_equal(ctl_placement_next(&placement, 3), 0x1c); /* 2, 3, 4 */
	assert_int_equal(ctl_placement_next(&placement, 1), 0x04);
}

static void absent_nodes_come_last_and_stay_a_minority(void **state)
{
	struct ctl_placement placement = nodes(0x0c, 1, 8);

	(void)state;
	placement.absent = 0x32;
	placement.hosted[2] = placement.hosted[3] = 9;
	assert_int_equal(ctl_placement_next(&placement, 2), 0x0c);
	assert_int_equal(ctl_placement_next(&placement, 3), 0x0e);
	assert_int_equal(ctl_placement_next(&placement, 4), 0x0c);
	assert_int_equal(ctl_placement_next(&placement, 5), 0x0c);
}

/* Each core has room of its own, and a group's number says which core it is. */
static void a_full_core_takes_no_more(void **state)
{
	struct ctl_placement placement = nodes(0x06, 2, 1);

	(void)state;
	placement.made[1][(65536 - 2) % placement.cores]++; /* core 0 of node 1 */
	assert_int_equal(ctl_placement_next(&placement, 2), 0x04);
	assert_int_equal(ctl_placement_next(&placement, 2), 0x06); /* core 1 */
	assert_int_equal(ctl_placement_next(&placement, 2), 0);
	assert_int_equal(ctl_placement_next(&placement, 2), 0);
}

static void a_substitute_has_room_on_the_core_of_the_group(void **state)
{
	struct ctl_placement placement = nodes(0x3e, 2, 1); /* 1 to 5 */

	(void)state;
	placement.hosted[4] = 1;
	assert_int_equal(ctl_placement_substitute(&placement, 65536, 0x0e, 0x06, NULL), 5);
	placement.made[5][65538 % placement.cores]++; /* the same core of node 5 */
	assert_int_equal(ctl_placement_substitute(&placement, 65536, 0x0e, 0x06, NULL), 4);
	assert_int_equal(ctl_placement_substitute(&placement, 65537, 0x0e, 0x06, NULL),
			 5); /* another core */
	assert_int_equal(ctl_placement_substitute(&placement, 65536, 0x1e, 0x06, NULL), 0);
}

/* ---- racks, and rebalancing ---- */

#define PARTITIONS_MAX 200

static void put_in_rack(struct ctl_placement *placement, qr_nodes rack)
{
	for (qr_nodes left = rack; left != 0;)
		placement->rack[qr_nodes_take(&left)] = rack;
}

/* The pairs of voters that share a rack. */
static unsigned pairs_of(const struct ctl_placement *placement, qr_nodes voters)
{
	unsigned pairs = 0;

	while (voters != 0) {
		qr_node node = qr_nodes_take(&voters);

		pairs += qr_nodes_count(placement->rack[node] & voters);
	}
	return pairs;
}

static void another_rack_counts_for_more_than_any_load(void **state)
{
	struct ctl_placement placement = nodes(0x3e, 1, 100); /* 1 to 5 */

	(void)state;
	put_in_rack(&placement, 0x0e);
	put_in_rack(&placement, 0x30);
	placement.hosted[4] = placement.hosted[5] = 4000;
	assert_int_equal(ctl_placement_next(&placement, 2), 0x12);
	assert_int_equal(ctl_placement_next(&placement, 4), 0x3c);
	assert_int_equal(ctl_placement_substitute(&placement, 65536, 0x16, 0x06, NULL), 5);
}

static void some_partitions_do_not_move_for_load(void **state)
{
	struct ctl_placement placement = nodes(0x3e, 1, 100);
	struct ctl_voters partitions[] = {
		{.group = 0, .now = 0x0e},
		{.group = 1, .now = 0x02},
		{.group = 2, .now = 0x0e, .is_pinned = true},
		{.group = 3, .now = 0x0e, .barred = 0x30},
	};

	(void)state;
	ctl_placement_rebalance(&placement, partitions, 4, CTL_PLACEMENT_ALL);
	for (unsigned i = 0; i < 4; i++)
		assert_int_equal(partitions[i].target, partitions[i].now);
	put_in_rack(&placement, 0x06);
	ctl_placement_rebalance(&placement, partitions, 4, CTL_PLACEMENT_ALL);
	assert_int_equal(pairs_of(&placement, partitions[0].target), 0);
}

static void a_new_node_receives_its_share_and_no_more_moves(void **state)
{
	struct ctl_placement placement = nodes(0x1e, 1, 100);
	struct ctl_voters partitions[100];
	unsigned moves = 0;

	(void)state;
	for (unsigned i = 0; i < 100; i++)
		partitions[i] = (struct ctl_voters){.group = i + 1, .now = 0x0e};
	ctl_placement_rebalance(&placement, partitions, 100, CTL_PLACEMENT_ALL);
	for (unsigned i = 0; i < 100; i++)
		moves += qr_nodes_count(partitions[i].target & ~partitions[i].now);
	assert_int_equal(moves, 75);
}

static unsigned fewest_pairs(const struct ctl_placement *placement, unsigned voters)
{
	unsigned fewest = UINT32_MAX;

	for (qr_nodes set = 2; set <= placement->among; set += 2) {
		if (qr_nodes_count(set) == voters && pairs_of(placement, set) < fewest)
			fewest = pairs_of(placement, set);
	}
	return fewest;
}

/* Follow the shifts to the target; none may lose a voter. */
static void reach_target(const struct ctl_placement *placement, struct ctl_voters *partition)
{
	for (unsigned steps = 0; partition->now != partition->target; steps++) {
		struct ctl_shift shift = ctl_placement_shift(placement, partition);

		assert_true(steps < QR_VOTERS_MAX && shift.in != 0 &&
			    (shift.in & partition->now) == 0);
		assert_true(shift.out == 0 || qr_nodes_count(shift.in) == 1);
		partition->now = (partition->now | shift.in) & ~qr_nodes_of(shift.out);
	}
	assert_int_equal(ctl_placement_shift(placement, partition).in, 0);
}

static void rebalance_once(struct qr_prng *prng)
{
	static struct ctl_voters partitions[PARTITIONS_MAX];
	unsigned node_count = 2 + (unsigned)qr_prng_below(prng, 6);
	unsigned rack_count = (unsigned)qr_prng_below(prng, 4);
	unsigned least = 2 + (unsigned)qr_prng_below(prng, node_count - 1);
	uint32_t count = 1 + (uint32_t)qr_prng_below(prng, PARTITIONS_MAX);
	struct ctl_placement placement = nodes(((qr_nodes)2 << node_count) - 2, 1, 4096);
	qr_nodes racks[4] = {0};

	for (unsigned node = 1; rack_count != 0 && node <= node_count; node++)
		racks[qr_prng_below(prng, rack_count)] |= qr_nodes_of((qr_node)node);
	for (unsigned i = 0; i < rack_count; i++)
		put_in_rack(&placement, racks[i]);
	for (uint32_t i = 0; i < count; i++) {
		qr_nodes half = qr_prng_next(prng) & placement.among;
		qr_nodes now = 2 | (half & qr_prng_next(prng));

		partitions[i] = (struct ctl_voters){.group = i + 1, .now = now, .least = least};
	}
	ctl_placement_rebalance(&placement, partitions, count, CTL_PLACEMENT_ALL);
	for (uint32_t i = 0; i < count; i++) {
		unsigned voters = qr_nodes_count(partitions[i].now);

		voters = voters > least ? voters : least;
		assert_int_equal(qr_nodes_count(partitions[i].target), voters);
		assert_int_equal(pairs_of(&placement, partitions[i].target),
				 fewest_pairs(&placement, voters));
		reach_target(&placement, &partitions[i]);
	}
	for (unsigned one = 1; one <= node_count; one++) {
		for (unsigned other = 1; other <= node_count; other++) {
			assert_true(placement.rack[one] != placement.rack[other] ||
				    placement.hosted[one] <= placement.hosted[other] + 1);
		}
	}
	ctl_placement_rebalance(&placement, partitions, count, CTL_PLACEMENT_ALL);
	for (uint32_t i = 0; i < count; i++)
		assert_int_equal(partitions[i].target, partitions[i].now);
}

static void any_cluster_ends_spread_over_racks_and_even_within_them(void **state)
{
	struct qr_prng prng;

	(void)state;
	qr_prng_init(&prng, 36);
	for (unsigned round = 0; round < 300; round++)
		rebalance_once(&prng);
}

/* ---- disks ---- */

#define MIB (1ull << 20)

static void give_disk(struct ctl_placement *placement, qr_node node, uint64_t capacity_mib,
		      uint64_t used_mib)
{
	placement->disks.first[node] = node;
	placement->disks.of[node] = (struct ctl_disk){.capacity_bytes = capacity_mib * MIB,
						      .used_bytes = used_mib * MIB};
}

static struct ctl_voters store(struct ctl_placement *placement, qr_group group, qr_nodes voters,
			       uint64_t size_mib)
{
	struct ctl_voters partition = {
		.group = group, .now = voters, .footprint.size_bytes = size_mib * MIB};

	while (voters != 0)
		ctl_disks_add(&placement->disks, qr_nodes_take(&voters), &partition.footprint);
	return partition;
}

static void new_partitions_avoid_a_filling_disk(void **state)
{
	struct ctl_placement placement = nodes(0x1e, 1, 1000);

	(void)state;
	placement.empty_bytes = MIB;
	give_disk(&placement, 2, 100, 60);
	for (unsigned i = 0; i < 100; i++)
		assert_int_equal(qr_nodes_count(ctl_placement_next(&placement, 3)), 3);
	assert_int_equal(placement.hosted[2], 10);
	assert_int_equal(qr_nodes_count(ctl_placement_next(&placement, 4)), 4);
}

static void a_new_node_gets_its_share_of_the_bytes_too(void **state)
{
	struct ctl_placement placement = nodes(0x1e, 1, 100);
	struct ctl_voters partitions[40];

	(void)state;
	for (qr_node node = 1; node <= 4; node++)
		give_disk(&placement, node, 1000, 0);
	for (unsigned i = 0; i < 40; i++)
		partitions[i] = store(&placement, i + 1, 0x0e, i < 32 ? 1 : 70);
	ctl_placement_rebalance(&placement, partitions, 40, CTL_PLACEMENT_ALL);
	for (qr_node node = 1; node <= 4; node++) {
		assert_int_equal(placement.hosted[node], 30);
		assert_in_range(ctl_disks_percent(&placement.disks, node, NULL), 37, 52);
	}
}

static void the_headroom_for_compaction_counts(void **state)
{
	struct ctl_placement placement = nodes(0x1e, 1, 100);
	struct ctl_footprint compacted = {9 * MIB, 8 * MIB, 24 * MIB, 0, false};

	(void)state;
	give_disk(&placement, 1, 100, 0);
	assert_int_equal(ctl_disks_percent(&placement.disks, 1, &compacted), 17);
	for (unsigned i = 0; i < 5; i++) {
		compacted.counted = 0;
		ctl_disks_add(&placement.disks, 1, &compacted);
	}
	assert_int_equal(ctl_disks_percent(&placement.disks, 1, NULL), 45 + 24);
}

static qr_nodes a_quarter_of(struct qr_prng *prng, qr_nodes nodes)
{
	qr_nodes half = nodes & qr_prng_next(prng);

	return half & qr_prng_next(prng);
}

static void rebalance_disks_once(struct qr_prng *prng, enum ctl_placement_scope scope)
{
	static struct ctl_voters partitions[PARTITIONS_MAX];
	qr_node node_count = (qr_node)(3 + qr_prng_below(prng, 5));
	uint32_t count = 1 + (uint32_t)qr_prng_below(prng, 60);
	struct ctl_placement placement = nodes(((qr_nodes)2 << node_count) - 2, 1, 4096);
	struct ctl_disks before;

	put_in_rack(&placement, a_quarter_of(prng, placement.among));
	for (qr_node node = 1; node <= node_count; node++) {
		give_disk(&placement, node, 200 + qr_prng_below(prng, 1000),
			  qr_prng_below(prng, 100));
	}
	if (qr_prng_below(prng, 4) == 0)
		placement.disks.first[3] = 2;
	for (uint32_t i = 0; i < count; i++) {
		partitions[i] = store(&placement, i + 1, 6 | (a_quarter_of(prng, placement.among)),
				      qr_prng_below(prng, 1ull << qr_prng_below(prng, 8)));
		partitions[i].least = 2 + (unsigned)qr_prng_below(prng, 2);
	}
	before = placement.disks;
	ctl_placement_rebalance(&placement, partitions, count, scope);
	ctl_placement_find_unfit(&placement, partitions, count);
	for (qr_node node = 1; node <= node_count; node++) {
		assert_true(ctl_disks_percent(&placement.disks, node, NULL) <= CTL_DISK_FULL ||
			    ctl_disks_used_bytes(&placement.disks, node) <=
				    ctl_disks_used_bytes(&before, node));
	}
	for (uint32_t i = 0; i < count; i++) {
		struct ctl_voters *partition = &partitions[i];

		assert_true(qr_nodes_count(partition->target) >= qr_nodes_count(partition->now));
		assert_true(qr_nodes_count(partition->target | partition->unfit) >=
			    partition->least);
		assert_true(qr_nodes_count(partition->target) > qr_nodes_count(partition->now) ||
			    pairs_of(&placement, partition->target) <=
				    pairs_of(&placement, partition->now));
		reach_target(&placement, partition);
	}
	ctl_placement_rebalance(&placement, partitions, count, scope);
	for (uint32_t i = 0; i < count; i++)
		assert_int_equal(partitions[i].target, partitions[i].now);
}

static void no_plan_overfills_a_disk_or_is_undone_by_the_next(void **state)
{
	struct qr_prng prng;

	(void)state;
	qr_prng_init(&prng, 73);
	for (unsigned round = 0; round < 2000; round++) {
		rebalance_disks_once(&prng,
				     round % 2 == 0 ? CTL_PLACEMENT_ALL : CTL_PLACEMENT_SPACE);
	}
}

/* ---- leaders ---- */

#define ALL 0x0e /* 1, 2, 3 */

static void who_is_to_rest_leads_nothing(void **state)
{
	struct ctl_led led[] = {
		{1, 1, ALL, 0}, {2, 2, ALL, 0}, {3, 2, ALL, 0}, {4, 3, ALL, 0}, {5, 1, ALL, 0}};
	struct ctl_transfer next;
	unsigned steps = 0;

	(void)state;
	while ((next = ctl_placement_relieve(led, 5, 0x04)).to != 0) {
		assert_int_not_equal(next.to, 2);
		assert_int_equal(led[next.group - 1].leader, 2);
		led[next.group - 1].leader = next.to;
		steps++;
	}
	assert_int_equal(steps, 2);
	assert_int_equal(led[1].leader, 3); /* which led least */
}

static void who_cannot_lead_is_not_asked(void **state)
{
	const struct ctl_led led[] = {{1, 0, ALL, 0}, {2, 2, 0x04, 0}, {3, 2, 0x06, 0}};

	(void)state;
	assert_int_equal(ctl_placement_relieve(led, 3, 0x04).group, 3);
	assert_int_equal(ctl_placement_relieve(led, 2, 0x04).to, 0);
}

static void leaders_are_evened_out_and_then_stay(void **state)
{
	struct ctl_led led[9];
	struct ctl_transfer next;
	uint32_t leads[4] = {0};
	unsigned steps = 0;

	(void)state;
	for (unsigned i = 0; i < 9; i++)
		led[i] = (struct ctl_led){.group = i, .leader = 1, .able = ALL};
	while ((next = ctl_placement_even_out(led, 9, 0)).to != 0) {
		led[next.group].leader = next.to;
		assert_true(++steps <= 6);
	}
	for (unsigned i = 0; i < 9; i++)
		leads[led[i].leader]++;
	assert_int_equal(leads[1], 3);
	assert_int_equal(leads[2], 3);
	assert_int_equal(leads[3], 3);
}

static void many_leaders_are_spread_at_once(void **state)
{
	static struct ctl_led led[30000];
	uint32_t staying = 0;

	(void)state;
	for (unsigned i = 0; i < 30000; i++)
		led[i] = (struct ctl_led){.group = i, .leader = 1 + i % 2, .able = 0x1e};
	ctl_placement_spread(led, 30000, 0x10);
	assert_int_equal(ctl_placement_even_out(led, 30000, 0x10).to, 0);
	for (unsigned i = 0; i < 30000; i++)
		staying += led[i].leader == 1 + i % 2;
	assert_int_equal(staying, 20000);
}

static void one_more_than_another_is_even_enough(void **state)
{
	const struct ctl_led led[] = {{1, 1, 0x06, 0}, {2, 1, 0x06, 0}, {3, 2, 0x06, 0}};

	(void)state;
	assert_int_equal(ctl_placement_even_out(led, 3, 0).to, 0);
	assert_int_equal(ctl_placement_even_out(led, 2, 0).to, 2);
	assert_int_equal(ctl_placement_even_out(led, 2, 0x04).to, 0); /* which is to lead nothing */
}

/* A number that comes after a control log was lost may be one that a node still has. */
static void numbers_leave_gaps_and_do_not_run_out(void **state)
{
	struct qr_prng prng;
	qr_group next = 65536;
	uint32_t logs = 0;

	(void)state;
	qr_prng_init(&prng, 1);
	assert_int_equal(ctl_placement_number(65536, true, 4, 0), 65536);
	assert_int_equal(ctl_placement_number(65537, true, 4, 1u << 30), 65537 + (1u << 30));
	assert_int_equal(ctl_placement_number(65537, false, 4, 4095), 65537 + 4092);
	next = ctl_placement_number(next, true, 16, UINT32_MAX);
	while (next < UINT32_MAX - 1024) {
		qr_group number =
			ctl_placement_number(next, false, 16, (uint32_t)qr_prng_next(&prng));

		assert_true(number >= next && number % 16 == next % 16);
		next = number + 1;
		logs++;
	}
	assert_true(logs > 5000000);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(partitions_spread_over_nodes),
		cmocka_unit_test(numbers_leave_gaps_and_do_not_run_out),
		cmocka_unit_test(who_hosts_least_comes_first),
		cmocka_unit_test(absent_nodes_come_last_and_stay_a_minority),
		cmocka_unit_test(a_full_core_takes_no_more),
		cmocka_unit_test(a_substitute_has_room_on_the_core_of_the_group),
		cmocka_unit_test(another_rack_counts_for_more_than_any_load),
		cmocka_unit_test(some_partitions_do_not_move_for_load),
		cmocka_unit_test(a_new_node_receives_its_share_and_no_more_moves),
		cmocka_unit_test(any_cluster_ends_spread_over_racks_and_even_within_them),
		cmocka_unit_test(new_partitions_avoid_a_filling_disk),
		cmocka_unit_test(a_new_node_gets_its_share_of_the_bytes_too),
		cmocka_unit_test(the_headroom_for_compaction_counts),
		cmocka_unit_test(no_plan_overfills_a_disk_or_is_undone_by_the_next),
		cmocka_unit_test(who_is_to_rest_leads_nothing),
		cmocka_unit_test(who_cannot_lead_is_not_asked),
		cmocka_unit_test(leaders_are_evened_out_and_then_stay),
		cmocka_unit_test(many_leaders_are_spread_at_once),
		cmocka_unit_test(one_more_than_another_is_even_enough),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

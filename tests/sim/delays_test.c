/* Busy is not dead: a leader is replaced when another replica would do better, and only then. */
#include "dataplane/node/lookup.h"
#include "tests/sim/story.h"

#define TIMEOUT_NS (10 * STORY_MS) /* of the profile bare-metal */

static struct story *create(uint64_t seed, qr_ns timeout_ns)
{
	struct story *story = story_create(seed, 3);

	story->plan.election_timeout_ns = timeout_ns;
	story->plan.heartbeat_interval_ns = timeout_ns / 5;
	story->plan.retransmit_min_ns = STORY_MS;
	story->plan.ordered_elections = true;
	story->plan.appends_per_second = 200;
	return story;
}

/** Records are acknowledged for a while, and the leader stays. */
static void expect_no_election(struct story *story, qr_ns for_ns)
{
	uint64_t elections = story->world.count.elections;
	uint64_t acked = story->world.count.acked;

	story_run(story, for_ns);
	assert_int_equal(story->world.count.elections, elections);
	assert_true(story->world.count.acked > acked);
}

/** Without a hint, the others replace a leader that stops. */
static void expect_failover(struct story *story, qr_ns within_ns)
{
	qr_node old = story_leader(story);

	(void)story_fault(story, (struct sim_fault){.kind = SIM_FAULT_PAUSE, .a = old},
			  STORY_FOR_EVER);
	STORY_AWAIT_IN(story, STORY_MS, within_ns, story_leader(story) != old);
	story_resume(story, old);
}

/** The story's end expects everything to settle within a number of timeouts. */
static void finish(struct story *story)
{
	story->plan.election_timeout_ns = STORY_ELECTION_NS;
	story->plan.heartbeat_interval_ns = STORY_ELECTION_NS / 4;
	story_end(story);
}

static void a_new_log_waits_for_no_timeout(void **state)
{
	struct story *story = create(1, STORY_ELECTION_NS);

	(void)state;
	story_start(story);
	STORY_AWAIT(story, story_all_run(story));
	STORY_AWAIT_IN(story, STORY_MS, STORY_ELECTION_NS * 3 / 4,
		       sim_oracle_leader(&story->world, 1) != 0);
	finish(story);
}

static void equally_busy_disks_cause_no_election(void **state)
{
	struct story *story = create(2, TIMEOUT_NS);

	(void)state;
	story->plan.group_count = 3;
	story->plan.record_bytes = 4000;
	story_begin(story);
	story_run(story, STORY_SECOND);
	story->plan.disk_bytes_per_second = 200000;
	expect_no_election(story, 5 * STORY_SECOND);
	story->plan.disk_bytes_per_second = 0;
	finish(story);
}

static void votes_may_take_longer_than_the_timeout(void **state)
{
	struct story *story = create(3, TIMEOUT_NS);

	(void)state;
	story->plan.disk_min_ns = 2 * TIMEOUT_NS;
	story->plan.disk_max_ns = 4 * TIMEOUT_NS;
	story_begin(story);
	expect_no_election(story, 3 * STORY_SECOND);
	expect_failover(story, STORY_SECOND / 2);
	finish(story);
}

static void all_writes_may_take_many_seconds(void **state)
{
	struct story *story = create(10, 15 * TIMEOUT_NS);
	const struct sim_plan usual = story->plan;

	(void)state;
	story_begin(story);
	story->plan.disk_min_ns = 5 * STORY_SECOND;
	story->plan.disk_max_ns = 8 * STORY_SECOND;
	expect_no_election(story, 25 * STORY_SECOND);
	story->plan.disk_min_ns = usual.disk_min_ns;
	story->plan.disk_max_ns = usual.disk_max_ns;
	story_run(story, 60 * STORY_SECOND); /* A new segment takes as long as eight writes. */
	finish(story);
}

static void a_single_voter_learns_to_wait_for_its_disk(void **state)
{
	struct story *story = story_create(11, 1);
	const struct sim_plan usual = story->plan;

	(void)state;
	story_begin(story);
	story->plan.disk_min_ns = story->plan.disk_max_ns = 5 * STORY_SECOND;
	story_run(story, 100 * STORY_SECOND);
	expect_no_election(story, 60 * STORY_SECOND);
	story->plan.disk_min_ns = usual.disk_min_ns;
	story->plan.disk_max_ns = usual.disk_max_ns;
	story_run(story, 60 * STORY_SECOND);
	story_end(story);
}

static void round_trips_may_be_longer_than_the_timeout(void **state)
{
	struct story *story = create(4, TIMEOUT_NS);
	qr_ns timeout_ns;

	(void)state;
	story->plan.link_bytes_per_second = 100000000;
	story->plan.link_queue_bytes = 1000000;
	story->plan.link_delay_ns = 4 * TIMEOUT_NS;
	story_begin(story);
	expect_no_election(story, 3 * STORY_SECOND);
	expect_failover(story, 3 * STORY_SECOND / 2);
	story->plan.link_delay_ns = 0;
	story_run(story, STORY_SECOND);
	timeout_ns = story_group(story, 1)->delays.election_ns;
	story_run(story, 11 * STORY_SECOND);
	assert_in_range(story_group(story, 1)->delays.election_ns, timeout_ns / 3, timeout_ns / 2);
	finish(story);
}

/* Only the former leader has a log that can win, and it stepped down under a long timeout. */
static void a_wait_from_a_slow_peer_ends_when_a_fast_peer_returns(void **state)
{
	(void)state;
	for (unsigned is_disk = 0; is_disk <= 1; is_disk++) {
		struct story *story = create(20, STORY_ELECTION_NS);
		struct sim_fault isolate = {.kind = SIM_FAULT_ISOLATE};
		const struct dp_group *group;
		struct dp_peer *slow;
		qr_node leader;
		uint32_t cut;

		story_begin(story);
		leader = story_leader(story);
		group = story_group(story, leader);
		isolate.a = story_next(story, leader, 1);
		cut = story_fault(story, isolate, STORY_FOR_EVER);
		story_run(story, 4 * STORY_SECOND);
		isolate.a = story_next(story, leader, 2);
		(void)story_fault(story, isolate, STORY_FOR_EVER);
		story_run(story, STORY_MS);
		slow = dp_core_find_peer(story->world.nodes[leader].core, isolate.a);
		*(is_disk ? &slow->delays.disk_ns : &slow->delays.trip.value_ns) =
			(1 + 2 * is_disk) * STORY_SECOND;
		STORY_AWAIT(story, group->status->role != QR_ROLE_LEADER);
		assert_true(group->delays.write_ns > 4 * STORY_ELECTION_NS);
		story_heal(story, cut);
		STORY_AWAIT_IN(story, STORY_MS, 7 * STORY_ELECTION_NS,
			       group->status->role == QR_ROLE_LEADER);
		finish(story);
	}
}

/** The nodes pause one after the other. */
static void starve(struct story *story, qr_nodes nodes, qr_ns pause_ns, uint32_t rounds)
{
	while (rounds-- > 0) {
		for (qr_nodes left = nodes; left != 0;) {
			const struct sim_fault pause = {.kind = SIM_FAULT_PAUSE,
							.a = qr_nodes_take(&left)};

			(void)story_fault(story, pause, STORY_FOR_EVER);
			story_run(story, pause_ns);
			story_resume(story, pause.a);
			story_run(story, STORY_MS);
		}
	}
}

static void pauses_of_all_nodes_soon_cause_no_election(void **state)
{
	struct story *story = create(5, TIMEOUT_NS);
	uint64_t elections;

	(void)state;
	story_begin(story);
	starve(story, story->plan.configuration.voters, 3 * TIMEOUT_NS, 4);
	elections = story->world.count.elections;
	starve(story, story->plan.configuration.voters, 3 * TIMEOUT_NS, 8);
	assert_int_equal(story->world.count.elections, elections);
	finish(story);
}

/* Whether a peer measures the pause depends on the moment at which it begins. */
static void one_long_pause_does_not_delay_a_failover(void **state)
{
	(void)state;
	for (uint64_t seed = 6; seed < 12; seed++) {
		struct story *story = create(seed, TIMEOUT_NS);

		story_begin(story);
		starve(story, qr_nodes_of(story_next(story, story_leader(story), 1)), STORY_SECOND,
		       1);
		story_run(story, STORY_SECOND / 5);
		expect_failover(story, 5 * TIMEOUT_NS);
		finish(story);
	}
}

static void a_leader_with_a_slow_disk_hands_over(void **state)
{
	struct story *story = create(7, 5 * TIMEOUT_NS);
	qr_node old;

	(void)state;
	story->plan.appends_per_second = 1000;
	story_begin(story);
	old = story_leader(story);
	(void)story_fault(story,
			  (struct sim_fault){.kind = SIM_FAULT_DISK_SLOW, .a = old, .amount = 150},
			  STORY_FOR_EVER);
	STORY_AWAIT_IN(story, STORY_MS, 5 * STORY_SECOND,
		       dp_core_stats(story->world.nodes[old].core)->transfers != 0);
	story_run(story, STORY_SECOND / 2);
	assert_int_not_equal(story_leader(story), old);
	expect_no_election(story, 3 * STORY_SECOND);
	for (qr_node node = 1; node <= 3; node++) {
		assert_int_equal(story->world.nodes[node].core->cluster.delays.slow_until_ns != 0,
				 node == old);
	}
	story->world.nodes[old].disk.slow_until_ns = 0;
	finish(story);
}

static void a_leader_without_cpu_time_hands_over(void **state)
{
	struct story *story = create(8, 5 * TIMEOUT_NS);
	qr_node old;

	(void)state;
	story_begin(story);
	old = story_leader(story);
	starve(story, qr_nodes_of(old), 4 * TIMEOUT_NS, 60);
	assert_int_not_equal(dp_core_stats(story->world.nodes[old].core)->transfers, 0);
	assert_int_not_equal(story_leader(story), old);
	finish(story);
}

static void a_follower_with_readers_learns_each_commit_at_once(void **state)
{
	struct story *story = create(9, STORY_ELECTION_NS);
	struct dp_group *leader;
	struct dp_group *follower;

	(void)state;
	story->plan.appends_per_second = 20;
	story->plan.burst = 1;
	story_begin(story);
	leader = story_group(story, story_leader(story));
	follower = story_group(story, story_next(story, story_leader(story), 1));
	story_run(story, STORY_SECOND);
	for (unsigned round = 0; round < 20; round++) {
		qr_index commit = leader->status->commit + 1;

		follower->followed_until_ns = UINT64_MAX;
		STORY_AWAIT_IN(story, STORY_MS / 10, STORY_SECOND,
			       leader->status->commit >= commit);
		STORY_AWAIT_IN(story, STORY_MS / 10, 5 * STORY_MS,
			       follower->status->commit >= commit);
	}
	finish(story);
}

static void a_paced_leader_loses_nothing_with_its_open_entry(void **state)
{
	(void)state;
	for (uint64_t seed = 90; seed < 94; seed++) {
		struct story *story = story_create(seed, 3);
		const struct dp_core *core;
		qr_node leader;

		story->plan.appends_per_second = 3000;
		story->plan.burst = 1;
		story_begin(story);
		leader = story_leader(story);
		core = story->world.nodes[leader].core;
		story_run(story, STORY_SECOND);
		assert_int_equal(core->stats.entries_paced, 0);
		for (unsigned slice = 0; core->stats.entries_paced == 0; slice++) {
			assert_in_range(slice, 0, 50);
			for (qr_node node = 1; node <= 3; node++) {
				story->world.nodes[node].disk.stuck_until_ns =
					story->world.now_ns + 30 * STORY_MS;
			}
			story_run(story, 100 * STORY_MS);
		}
		STORY_AWAIT_IN(story, STORY_MS / 10, STORY_SECOND,
			       store_entry_is_open(story_group(story, leader)->log) &&
				       core->now_ns < dp_cadence_due(&core->leaders.cadence,
								     core->now_ns));
		starve(story, qr_nodes_of(leader), 4 * STORY_ELECTION_NS, 1);
		assert_int_not_equal(story_leader(story), leader);
		story_run(story, STORY_SECOND / 4);
		assert_false(dp_core_is_paced(core));
		story_run_acked(story, 100);
		story_end(story);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_new_log_waits_for_no_timeout),
		cmocka_unit_test(equally_busy_disks_cause_no_election),
		cmocka_unit_test(votes_may_take_longer_than_the_timeout),
		cmocka_unit_test(all_writes_may_take_many_seconds),
		cmocka_unit_test(a_single_voter_learns_to_wait_for_its_disk),
		cmocka_unit_test(round_trips_may_be_longer_than_the_timeout),
		cmocka_unit_test(a_wait_from_a_slow_peer_ends_when_a_fast_peer_returns),
		cmocka_unit_test(pauses_of_all_nodes_soon_cause_no_election),
		cmocka_unit_test(one_long_pause_does_not_delay_a_failover),
		cmocka_unit_test(a_leader_with_a_slow_disk_hands_over),
		cmocka_unit_test(a_leader_without_cpu_time_hands_over),
		cmocka_unit_test(a_follower_with_readers_learns_each_commit_at_once),
		cmocka_unit_test(a_paced_leader_loses_nothing_with_its_open_entry),
	};

	return cmocka_run_group_tests_name("sim/delays", tests, NULL, NULL);
}

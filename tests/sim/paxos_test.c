/*
 * Multi-Paxos and flexible quorums in whole nodes.
 *
 * Most stories use a star of five nodes. The leader is cut off, and the three leaves reach only the
 * hub. So only the hub reaches a quorum, and its log is behind.
 */
#include "consensus/raft/internal.h"
#include "dataplane/node/cluster/clock.h"
#include "dataplane/node/group/life.h"
#include "tests/sim/memory.h"
#include "tests/sim/story.h"

#define FINE_STEP_NS (STORY_MS / 20)

static void await_rules(struct story *story)
{
	const struct sim_world *world = &story->world;
	const struct qr_configuration *committed = &world->oracle.logs[1].configuration;

	STORY_AWAIT_IN(story, STORY_STEP_NS, 2 * STORY_ELECTION_NS,
		       committed->voters_outgoing == 0 &&
			       committed->rules.engine == world->logs.rules[1].engine &&
			       committed->rules.commit_quorum ==
				       world->logs.rules[1].commit_quorum);
}

static struct story *begin(struct story *story, unsigned engine, unsigned commit_quorum)
{
	story->plan.rules[1] = (struct qr_rules){(uint8_t)engine, (uint8_t)commit_quorum, 0};
	story->plan.ordered_elections = story->plan.seed % 2 == 0;
	story->plan.library_timers = true;
	story_begin(story);
	await_rules(story);
	return story;
}

/** Each node hears of the new settings at a time of its own. */
static void alter(struct story *story, unsigned engine, unsigned commit_quorum)
{
	struct sim_world *world = &story->world;

	sim_logs_set_rules(world, 1, (struct qr_rules){(uint8_t)engine, (uint8_t)commit_quorum, 0});
	STORY_AWAIT(story, sim_logs_are_settled(world));
	await_rules(story);
}

static uint32_t strike(struct story *story, enum sim_fault_kind kind, qr_node node)
{
	return story_fault(story, (struct sim_fault){.kind = kind, .a = node}, STORY_FOR_EVER);
}

static const struct qr_replica_status *status_of(const struct story *story, qr_node node)
{
	return story_group(story, node)->status;
}

static void expect_appends_within(struct story *story, qr_ns within_ns)
{
	qr_offset end = story->world.oracle.logs[1].record_count;

	STORY_AWAIT_IN(story, STORY_STEP_NS, within_ns,
		       story->world.oracle.logs[1].acked_end > end);
}

static void expect_no_commit(struct story *story)
{
	qr_index count;

	story_run(story, STORY_ELECTION_NS); /* for what was under way */
	count = story->world.oracle.logs[1].count;
	story_run(story, 12 * STORY_ELECTION_NS);
	assert_int_equal(story->world.oracle.logs[1].count, count);
}

/* ---- adoption ---- */

struct star {
	struct story *story;
	qr_node hub;
	uint32_t absence; /* the fault that keeps the hub behind */
};

static struct star fall_behind(struct story *story, unsigned engine)
{
	struct star star = {.story = begin(story, engine, 0)};

	star.hub = story_next(story, story_leader(story), (qr_node)(1 + story->plan.seed % 4));
	star.absence = strike(story, SIM_FAULT_ISOLATE, star.hub);
	story_run_acked(story, 1000);
	return star;
}

static void form(const struct star *star)
{
	story_heal(star->story, star->absence);
	(void)strike(star->story, SIM_FAULT_STAR, star->hub);
}

/** Returns the acceptor whose log the hub has begun to adopt. */
static qr_node await_source(const struct star *star)
{
	const struct qr_replica_status *hub = status_of(star->story, star->hub);

	STORY_AWAIT_IN(star->story, FINE_STEP_NS, 8 * STORY_ELECTION_NS,
		       hub->role == QR_ROLE_CANDIDATE && hub->source != 0);
	return hub->source;
}

static void expect_hub_to_serve(const struct star *star, qr_ns within_ns)
{
	STORY_AWAIT_IN(star->story, STORY_STEP_NS, within_ns,
		       sim_oracle_leader(&star->story->world, 1) == star->hub);
	story_run_acked(star->story, 100);
	assert_int_equal(story_leader(star->story), star->hub);
}

static void a_stale_hub_serves_within_four_timeouts_under_paxos(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 8; seed += SEED_STEP) {
		struct star star = fall_behind(story_create(seed, 5), QR_ENGINE_PAXOS);

		form(&star);
		story_run(star.story, STORY_ELECTION_NS / 2); /* for what was under way */
		expect_appends_within(star.story, 7 * STORY_ELECTION_NS / 2);
		assert_int_equal(story_leader(star.story), star.hub);
		assert_int_equal(star.story->world.count.adoptions.led, 1);
		story_end(star.story);
	}
}

static void a_stale_hub_never_leads_under_raft(void **state)
{
	struct star star = fall_behind(story_create(1, 5), QR_ENGINE_RAFT);

	(void)state;
	form(&star);
	expect_no_commit(star.story);
	assert_int_equal(sim_oracle_leader(&star.story->world, 1), 0);
	story_end(star.story);
}

/* A replica that has every entry can serve at once, so it goes first. */
static void a_stale_replica_lets_a_fresh_one_lead(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 4; seed += SEED_STEP) {
		struct star star = fall_behind(story_create(seed, 5), QR_ENGINE_PAXOS);

		(void)strike(star.story, SIM_FAULT_KILL, story_leader(star.story));
		story_heal(star.story, star.absence);
		story_run_acked(star.story, 500);
		assert_int_not_equal(story_leader(star.story), star.hub);
		assert_int_equal(star.story->world.count.adoptions.begun, 0);
		story_end(star.story);
	}
}

static bool reads_for_a_peer(const struct story *story, qr_node node)
{
	for (uint32_t p = 0; p < story->world.nodes[node].core->peer_count; p++) {
		if (story_group(story, node)->links[p].reader != NULL)
			return true;
	}
	return false;
}

/* The hub's disk is so slow that the copy takes longer than any election timer. */
static void a_long_adoption_from_the_segments_needs_one_ballot(void **state)
{
	struct star star = fall_behind(story_create(2, 5), QR_ENGINE_PAXOS);
	struct story *story = star.story;
	struct sim_fault slow = {.kind = SIM_FAULT_DISK_SLOW, .a = star.hub, .amount = 400};
	qr_node source;
	qr_ns begun_ns;

	(void)state;
	story_run_acked(story, 2000);
	form(&star);
	source = await_source(&star);
	begun_ns = story->world.now_ns;
	(void)story_fault(story, slow, STORY_FOR_EVER);
	STORY_AWAIT_IN(story, FINE_STEP_NS, STORY_ELECTION_NS, reads_for_a_peer(story, source));
	STORY_AWAIT(story, status_of(story, star.hub)->role != QR_ROLE_CANDIDATE);
	assert_true(story->world.now_ns - begun_ns > 3 * STORY_ELECTION_NS);
	assert_int_equal(story_leader(story), star.hub);
	assert_int_equal(story->world.count.adoptions.begun, 1);
	story_end(story);
}

/* The snapshot also brings a commit quorum that the hub has never heard of. */
static void a_hub_adopts_a_log_through_its_snapshot(void **state)
{
	struct story *story = story_create(3, 5);
	struct star star;
	qr_index altered;

	(void)state;
	story->plan.retention_blocks = 2 * story->plan.geometry.segment_blocks;
	story->plan.retention_hold_ns = STORY_SECOND;
	star = fall_behind(story, QR_ENGINE_PAXOS);
	alter(story, QR_ENGINE_PAXOS, 2);
	altered = story->world.oracle.logs[1].count;
	STORY_AWAIT(story, story->world.oracle.logs[1].start.before > altered + 200);
	story_run(story, 3 * STORY_SECOND);
	form(&star);
	expect_hub_to_serve(&star, 10 * STORY_ELECTION_NS);
	assert_int_equal(story->world.count.adoptions.snapshots, 1);
	assert_int_equal(story->world.count.changes.quorums, 1);
	story_end(story);
}

static void a_former_leader_adopts_a_log_over_its_own_suffix(void **state)
{
	struct story *story = begin(story_create(4, 5), QR_ENGINE_PAXOS, 0);
	struct star star = {.story = story, .hub = story_leader(story)};
	struct sim_fault split = {.kind = SIM_FAULT_SPLIT, .amount = 1u << star.hub};

	(void)state;
	star.absence = story_fault(story, split, STORY_FOR_EVER);
	story_run_acked(story, 500);
	assert_true(status_of(story, star.hub)->last > status_of(story, star.hub)->commit);
	form(&star);
	expect_hub_to_serve(&star, 4 * STORY_ELECTION_NS);
	assert_int_equal(story->world.count.adoptions.truncations, 1);
	assert_int_equal(story->world.count.adoptions.led, 1);
	story_end(story);
}

/* The hub is then under Raft's rules again, and has no source from which to fetch the snapshot. */
static void a_snapshot_can_cut_off_the_entry_that_chose_paxos(void **state)
{
	struct story *story = begin(story_create(4, 5), QR_ENGINE_RAFT, 0);
	struct sim_world *world = &story->world;
	struct star star = {.story = story, .hub = story_leader(story)};
	const struct qr_replica_status *hub = status_of(story, star.hub);
	struct sim_fault split = {.kind = SIM_FAULT_SPLIT, .amount = 1u << star.hub};
	struct qr_message offer = {.kind = QR_MESSAGE_SNAPSHOT, .to = star.hub, .supply = true};
	struct qr_event event = {.kind = QR_EVENT_MESSAGE, .message = &offer};

	(void)state;
	sim_logs_set_rules(world, 1, (struct qr_rules){.engine = QR_ENGINE_PAXOS});
	STORY_AWAIT_IN(story, FINE_STEP_NS / 10, 10 * STORY_SECOND,
		       story_group(story, star.hub)->config.settings.engine == QR_ENGINE_PAXOS);
	star.absence = story_fault(story, split, STORY_FOR_EVER);
	story_run_acked(story, 2000);
	assert_int_equal(hub->configuration.rules.engine, QR_ENGINE_PAXOS);
	assert_true(hub->configuration_index > hub->commit);
	form(&star);
	offer.from = await_source(&star);
	offer.term = hub->term;
	offer.index = hub->configuration_index;
	offer.log_term = raft_term_at(&story_group(story, offer.from)->replica->raft, offer.index);
	dp_group_step(world->nodes[star.hub].core, story_group(story, star.hub), &event);
	assert_int_equal(hub->configuration.rules.engine, QR_ENGINE_RAFT);
	assert_int_equal(hub->role, QR_ROLE_FOLLOWER);
	assert_null(world->nodes[star.hub].core->repairs.install.group);
	story_end(story);
}

static void a_hub_that_adopts_other_members_needs_a_new_ballot(void **state)
{
	struct story *story = story_create(4, 5);
	struct dp_change change;
	struct star star;
	qr_node leader;
	qr_term ballot;

	(void)state;
	story->plan.restless = true;
	star = fall_behind(story, QR_ENGINE_PAXOS);
	leader = story_leader(story);
	change = (struct dp_change){.known = status_of(story, leader)->configuration_index,
				    .voters = story->plan.configuration.voters &
					      ~qr_nodes_of(story_next(story, star.hub, 1))};
	assert_int_equal(dp_core_change_members(story->world.nodes[leader].core, 1, &change),
			 QR_OK);
	story_run_acked(story, 200);
	form(&star);
	(void)await_source(&star);
	ballot = status_of(story, star.hub)->term;
	expect_hub_to_serve(&star, STORY_ELECTION_NS);
	assert_true(status_of(story, star.hub)->term > ballot);
	assert_int_equal(status_of(story, star.hub)->configuration.voters, change.voters);
	story_end(story);
}

static void adoption_survives_a_power_cut_of_either_side(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 12; seed += SEED_STEP) {
		struct star star = fall_behind(story_create(seed, 5), QR_ENGINE_PAXOS);
		struct sim_fault crash = {.kind = SIM_FAULT_CRASH_MIDWAY,
					  .amount = (uint32_t)(1 + seed * seed / 4)};
		struct story *story = star.story;
		qr_node source;

		form(&star);
		source = await_source(&star);
		crash.a = seed % 2 == 0 ? star.hub : source;
		(void)story_fault(story, crash, STORY_FOR_EVER);
		STORY_AWAIT_IN(story, FINE_STEP_NS, STORY_ELECTION_NS,
			       !story->world.nodes[crash.a].up);
		assert_int_equal(story->world.count.adoptions.led, 0);
		expect_hub_to_serve(&star, 10 * STORY_ELECTION_NS);
		story_end(story);
	}
}

/** A fragment that is on its way to the node; NULL if there is none. */
static const struct sim_packet *fragment_for(const struct story *story, qr_node node)
{
	const struct sim_queue *queue = &story->world.queue;

	for (uint32_t e = 0; e < queue->count; e++) {
		const struct sim_packet *packet = queue->events[e].data;

		if (queue->events[e].kind == SIM_EVENT_PACKET && packet->to == node &&
		    packet->data[WIRE_HEADER_BYTES] == WIRE_FRAGMENT)
			return packet;
	}
	return NULL;
}

/* After its restart, the proposer is a follower without a leader, in the ballot of the supply. */
static void a_late_supply_makes_nobody_a_leader(void **state)
{
	struct star star = fall_behind(story_create(5, 5), QR_ENGINE_PAXOS);
	struct story *story = star.story;
	struct sim_packet *late = sim_take(sizeof(*late));
	uint64_t drops;
	qr_index last;

	(void)state;
	form(&star);
	(void)await_source(&star);
	STORY_AWAIT_IN(story, FINE_STEP_NS, STORY_ELECTION_NS,
		       fragment_for(story, star.hub) != NULL);
	*late = *fragment_for(story, star.hub);
	expect_hub_to_serve(&star, STORY_ELECTION_NS);
	(void)strike(story, SIM_FAULT_ISOLATE, star.hub);
	assert_true(sim_node_crash(&story->world, star.hub, false, story->world.now_ns + STORY_MS));
	STORY_AWAIT(story, story_all_run(story));
	last = status_of(story, star.hub)->last;
	drops = story_drops(story, star.hub, WIRE_DROP_STALE);
	sim_node_arrive(&story->world, late);
	story_run(story, STORY_MS);
	assert_int_equal(status_of(story, star.hub)->leader, 0);
	assert_int_equal(status_of(story, star.hub)->last, last);
	assert_true(story_drops(story, star.hub, WIRE_DROP_STALE) > drops);
	story_end(story);
}

/* The acceptor cannot count again, because it never reaches one of the other voters. */
static void an_acceptor_without_hard_state_neither_promises_nor_supplies(void **state)
{
	struct star star = fall_behind(story_create(4, 5), QR_ENGINE_PAXOS);
	struct story *story = star.story;
	qr_node lost = story_next(story, star.hub, 1);
	qr_node dead = story_next(story, star.hub, 2);

	(void)state;
	(void)story_fault(story,
			  (struct sim_fault){.kind = SIM_FAULT_ONE_WAY, .a = lost, .b = dead},
			  STORY_FOR_EVER);
	assert_true(sim_node_crash(&story->world, lost, false, story->world.now_ns + STORY_MS));
	sim_forget(&story->world, lost, 1);
	STORY_AWAIT(story, story_all_run(story) && status_of(story, lost)->last >=
							   story->world.oracle.logs[1].count);
	(void)strike(story, SIM_FAULT_KILL, dead);
	form(&star);
	expect_no_commit(story);
	sim_node_start(&story->world, dead);
	assert_int_not_equal(await_source(&star), lost);
	expect_hub_to_serve(&star, STORY_ELECTION_NS);
	assert_true(status_of(story, lost)->amnesia);
	assert_int_equal(story_group(story, lost)->replica->raft.state.vote, 0);
	story_end(story);
}

/* ---- flexible quorums ---- */

/** Run until an entry is appended and committed. Returns how long the leader took to commit it. */
static qr_ns time_a_commit(struct story *story)
{
	const struct qr_replica_status *leader = status_of(story, story_leader(story));
	qr_index next = leader->last + 1;
	qr_ns begun_ns;

	STORY_AWAIT_IN(story, FINE_STEP_NS, STORY_SECOND, leader->last >= next);
	begun_ns = story->world.now_ns;
	STORY_AWAIT_IN(story, FINE_STEP_NS, STORY_SECOND, leader->commit >= next);
	return story->world.now_ns - begun_ns;
}

static void two_of_four_commit_at_the_pace_of_the_fast_disks(void **state)
{
	(void)state;
	for (unsigned engine = QR_ENGINE_RAFT; engine <= QR_ENGINE_PAXOS; engine++) {
		struct story *story = begin(story_create(6, 4), engine, 2);
		struct sim_fault slow = {.kind = SIM_FAULT_DISK_SLOW, .amount = 250};
		qr_ns slow_ns = slow.amount * story->plan.disk_min_ns;

		for (qr_node n = 1; n <= 2; n++) {
			slow.a = story_next(story, story_leader(story), n);
			(void)story_fault(story, slow, STORY_FOR_EVER);
		}
		for (unsigned n = 0; n < 20; n++)
			assert_true(time_a_commit(story) < slow_ns / 4);
		alter(story, engine, 0);
		assert_true(time_a_commit(story) >= slow_ns);
		story_end(story);
	}
}

static void two_of_four_keep_their_leader_but_elect_none(void **state)
{
	(void)state;
	for (unsigned engine = QR_ENGINE_RAFT; engine <= QR_ENGINE_PAXOS; engine++) {
		struct story *story = begin(story_create(7, 4), engine, 2);
		struct qr_event transfer = {.kind = QR_EVENT_TRANSFER};
		qr_node leader = story_leader(story);
		qr_term term = status_of(story, leader)->term;
		uint64_t tails;

		(void)strike(story, SIM_FAULT_KILL, story_next(story, leader, 1));
		(void)strike(story, SIM_FAULT_KILL, story_next(story, leader, 2));
		story_run(story, 3 * STORY_ELECTION_NS);
		dp_group_step(story->world.nodes[leader].core, story_group(story, leader),
			      &transfer);
		assert_int_equal(status_of(story, leader)->transfer_to, 0);
		tails = story->world.count.tails;
		story_run_acked(story, 500);
		STORY_AWAIT(story, story->world.count.tails > tails);
		assert_int_equal(status_of(story, story_leader(story))->term, term);
		assert_true(sim_node_crash(&story->world, leader, false,
					   story->world.now_ns + STORY_MS));
		expect_no_commit(story);
		sim_node_start(&story->world, story_next(story, leader, 1));
		expect_appends_within(story, 10 * STORY_ELECTION_NS);
		story_end(story);
	}
}

/* The three that lack the newest entries are a majority, but no election quorum. */
static void three_of_five_elect_nobody_while_two_commit(void **state)
{
	(void)state;
	for (unsigned engine = QR_ENGINE_RAFT; engine <= QR_ENGINE_PAXOS; engine++) {
		struct story *story = begin(story_create(8, 5), engine, 2);
		qr_node leader = story_leader(story);
		struct sim_fault split = {.kind = SIM_FAULT_SPLIT,
					  .amount = 1u << leader |
						    1u << story_next(story, leader, 1)};

		(void)story_fault(story, split, STORY_FOR_EVER);
		story_run(story, 8 * STORY_ELECTION_NS);
		expect_appends_within(story, STORY_ELECTION_NS);
		assert_int_equal(story->world.count.elections, 1);
		story_end(story);
	}
}

static void the_rules_change_under_load_without_an_election(void **state)
{
	static const uint8_t quorums[] = {2, 4, 0, 6, 2, 3};
	struct story *story = begin(story_create(9, 5), QR_ENGINE_RAFT, 0);

	(void)state;
	for (unsigned n = 0; n < sizeof(quorums); n++) {
		alter(story, (n + 1) % 2, quorums[n]);
		expect_appends_within(story, STORY_ELECTION_NS / 2);
	}
	assert_int_equal(story->world.count.changes.quorums, sizeof(quorums));
	assert_int_equal(story->world.count.changes.engines, sizeof(quorums));
	assert_int_equal(story->world.count.elections, 1);
	story_end(story);
}

static void a_larger_quorum_waits_until_it_answers(void **state)
{
	(void)state;
	for (unsigned engine = QR_ENGINE_RAFT; engine <= QR_ENGINE_PAXOS; engine++) {
		struct story *story = begin(story_create(12, 4), engine, 2);
		qr_node leader = story_leader(story);
		uint32_t absence = strike(story, SIM_FAULT_ISOLATE, story_next(story, leader, 1));

		(void)strike(story, SIM_FAULT_ISOLATE, story_next(story, leader, 2));
		story_run(story, 3 * STORY_ELECTION_NS);
		sim_logs_set_rules(&story->world, 1, (struct qr_rules){(uint8_t)engine, 0, 0});
		STORY_AWAIT(story, sim_logs_are_settled(&story->world));
		story_run(story, 6 * STORY_ELECTION_NS);
		expect_appends_within(story, STORY_ELECTION_NS);
		assert_int_equal(status_of(story, leader)->configuration.rules.commit_quorum, 2);
		story_heal(story, absence);
		STORY_AWAIT(story,
			    status_of(story, leader)->configuration.rules.commit_quorum == 0);
		await_rules(story);
		assert_int_equal(story->world.count.elections, 1);
		story_end(story);
	}
}

static bool is_retention_paused(const struct story *story, qr_node node)
{
	struct dp_clock_view view;

	dp_clock_view(story->world.nodes[node].core, &view);
	return view.paused;
}

/* With the learner's clock, most of the cluster agrees on the time, but only half of the voters. */
static void two_clocks_of_four_expire_nothing(void **state)
{
	struct story *story = story_create(12, 5);

	(void)state;
	story->plan.configuration = (struct qr_configuration){.voters = 0x1e, .learners = 0x20};
	story->plan.retention_ns = 2 * STORY_SECOND;
	story->plan.retention_hold_ns = STORY_SECOND;
	story->plan.appends_per_second = 100;
	(void)begin(story, QR_ENGINE_RAFT, 2);
	story->world.nodes[1].wall_offset_ns = story->world.nodes[2].wall_offset_ns =
		STORY_FOR_EVER;
	STORY_AWAIT(story, is_retention_paused(story, 3));
	story_end(story);
}

/* ---- full disks, and rest ---- */

static void two_of_four_with_room_are_enough(void **state)
{
	struct story *story = begin(story_create(10, 4), QR_ENGINE_PAXOS, 2);
	qr_node leader = story_leader(story);

	(void)state;
	story_fill_disks(story, qr_nodes_of(leader) | qr_nodes_of(story_next(story, leader, 1)));
	story_run_acked(story, 3000);
	assert_int_not_equal(story_leader(story), leader);
	story_end(story);
}

/* Adoption would bring back the records that the abstaining leader wants to have cut off. */
static void reads_go_on_behind_records_that_no_quorum_can_store(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 6; seed += SEED_STEP) {
		struct story *story = story_create(seed, seed % 3 == 0 ? 5 : 3);
		qr_nodes full = 0;
		uint64_t tails;
		qr_node old;

		story->plan.ready_blocks = 16;
		old = story_leader(begin(story, QR_ENGINE_PAXOS, 0));
		for (qr_node n = 1; n < story->plan.node_count; n++) {
			full |= qr_nodes_of(story_next(story, old, n));
			story_fill_disks(story, full);
			story_run(story, 20 * STORY_MS);
		}
		story_run(story, 5 * STORY_SECOND);
		story_fill_disks(story, full | qr_nodes_of(old));
		(void)story_fault(story, (struct sim_fault){.kind = SIM_FAULT_POWER_ALL}, STORY_MS);
		story_run(story, STORY_ELECTION_NS);
		tails = story->world.count.tails;
		STORY_AWAIT_IN(story, STORY_STEP_NS, 20 * STORY_SECOND,
			       story->world.count.tails > tails);
		story_end(story);
	}
}

static bool all_rest(const struct story *story)
{
	for (qr_node node = 1; node <= story->plan.node_count; node++) {
		if (story->world.nodes[node].up && !story_group(story, node)->rests)
			return false;
	}
	return true;
}

static void a_resting_group_changes_its_rules_and_its_leader(void **state)
{
	struct story *story = begin(story_create(11, 4), QR_ENGINE_RAFT, 0);

	(void)state;
	story->world.quiet = true;
	STORY_AWAIT(story, all_rest(story));
	alter(story, QR_ENGINE_PAXOS, 2);
	STORY_AWAIT(story, all_rest(story));
	(void)strike(story, SIM_FAULT_POWER, story_leader(story));
	STORY_AWAIT_IN(story, STORY_STEP_NS, 4 * STORY_ELECTION_NS,
		       story->world.count.ballots == 1);
	story->world.quiet = false;
	story_end(story);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_stale_hub_serves_within_four_timeouts_under_paxos),
		cmocka_unit_test(a_stale_hub_never_leads_under_raft),
		cmocka_unit_test(a_stale_replica_lets_a_fresh_one_lead),
		cmocka_unit_test(a_long_adoption_from_the_segments_needs_one_ballot),
		cmocka_unit_test(a_hub_adopts_a_log_through_its_snapshot),
		cmocka_unit_test(a_former_leader_adopts_a_log_over_its_own_suffix),
		cmocka_unit_test(a_snapshot_can_cut_off_the_entry_that_chose_paxos),
		cmocka_unit_test(a_hub_that_adopts_other_members_needs_a_new_ballot),
		cmocka_unit_test(adoption_survives_a_power_cut_of_either_side),
		cmocka_unit_test(a_late_supply_makes_nobody_a_leader),
		cmocka_unit_test(an_acceptor_without_hard_state_neither_promises_nor_supplies),
		cmocka_unit_test(two_of_four_commit_at_the_pace_of_the_fast_disks),
		cmocka_unit_test(two_of_four_keep_their_leader_but_elect_none),
		cmocka_unit_test(three_of_five_elect_nobody_while_two_commit),
		cmocka_unit_test(the_rules_change_under_load_without_an_election),
		cmocka_unit_test(a_larger_quorum_waits_until_it_answers),
		cmocka_unit_test(two_clocks_of_four_expire_nothing),
		cmocka_unit_test(two_of_four_with_room_are_enough),
		cmocka_unit_test(reads_go_on_behind_records_that_no_quorum_can_store),
		cmocka_unit_test(a_resting_group_changes_its_rules_and_its_leader),
	};

	return cmocka_run_group_tests_name("sim/paxos", tests, NULL, NULL);
}

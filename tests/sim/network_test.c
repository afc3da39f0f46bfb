/*
 * Clusters and what comes over their links, one story per fault: what a person would see. That
 * nothing acknowledged is lost, and everything else that must hold, is checked by the oracle
 * throughout.
 */
#include "dataplane/partition/sessions_table.h"
#include "tests/sim/story.h"

#include <string.h>

/* ---- clusters ---- */

static void three_nodes_replicate_what_clients_append(void **state)
{
	struct story *story = story_create(1, 3);

	(void)state;
	story_begin(story);
	story_run_acked(story, 3000);
	assert_int_equal(story->world.count.elections, 1);
	story_end(story);
}

static void one_node_is_a_cluster(void **state)
{
	struct story *story = story_create(2, 1);

	(void)state;
	story_begin(story);
	story_run_acked(story, 1500);
	story_end(story);
}

static void a_crashed_leader_is_replaced_and_comes_back(void **state)
{
	struct story *story = story_create(3, 3);
	qr_node old;

	(void)state;
	story_begin(story);
	old = story_leader(story);
	(void)story_fault(story, (struct sim_fault){.kind = SIM_FAULT_POWER, .a = old},
			  5 * STORY_SECOND);
	story_run_acked(story, 500);
	assert_false(story->world.nodes[old].up);
	assert_int_not_equal(story_leader(story), old);
	STORY_AWAIT(story, sim_node_group(&story->world.nodes[old], 1) != NULL);
	STORY_AWAIT(story, sim_oracle_is_converged(&story->world));
	story_end(story);
}

static void a_follower_far_behind_is_filled_from_the_segments(void **state)
{
	struct story *story = story_create(4, 3);
	struct store_location location;
	struct qr_span bytes;
	qr_block window = story->plan.window_blocks;
	qr_node follower;
	qr_node leader;
	qr_index last;

	(void)state;
	story_begin(story);
	leader = story_leader(story);
	follower = story_next(story, leader, 1);
	last = story_group(story, follower)->status->last;
	(void)story_fault(story, (struct sim_fault){.kind = SIM_FAULT_POWER, .a = follower},
			  STORY_FOR_EVER);
	STORY_AWAIT(story, store_log_tail(story_group(story, leader)->log) > 4 * window);
	assert_int_equal(
		store_window_entry(story_group(story, leader)->log, last + 2, &location, &bytes),
		QR_NOT_FOUND);
	sim_node_start(&story->world, follower);
	STORY_AWAIT(story, sim_oracle_is_converged(&story->world));
	story_end(story);
}

/* ---- hostile datagrams ---- */

static void loss_and_duplicates_only_slow_it_down(void **state)
{
	struct story *story = story_create(11, 3);

	(void)state;
	story_begin(story);
	(void)story_fault(story, (struct sim_fault){.kind = SIM_FAULT_LOSS, .amount = 30},
			  STORY_FOR_EVER);
	(void)story_fault(story, (struct sim_fault){.kind = SIM_FAULT_DUPLICATES, .amount = 50},
			  STORY_FOR_EVER);
	story_run_acked(story, 2000);
	for (qr_node node = 1; node <= 3; node++)
		assert_true(story_drops(story, node, WIRE_DROP_REPLAYED) > 100);
	story_end(story);
}

/* The clients have receipts for these chunks, so only a query can reveal that they are gone. */
static void drop_held_chunks(bool must_query_wait)
{
	struct story *story = story_create(30, 3);
	struct sim_world *world = &story->world;
	struct dp_group *group;
	struct dp_parts *parts;
	uint32_t cut;

	story->plan.election_timeout_ns = 2 * STORY_SECOND;
	story->plan.retransmit_min_ns = 200 * STORY_MS;
	story->plan.record_bytes = 40;
	story->plan.burst = 1;
	story->plan.appends_per_second = 100;
	story->plan.uses_receipts = true;
	story->plan.client_count = 1;
	story->plan.window_blocks = 32;
	story_begin(story);
	parts = &world->nodes[story_leader(story)].core->clients.parts;
	group = sim_node_group(&world->nodes[story_leader(story)], 1);
	cut = story_fault(
		story,
		(struct sim_fault){.kind = SIM_FAULT_SPLIT, .amount = 1u << story_leader(story)},
		STORY_FOR_EVER);
	STORY_AWAIT_IN(story, STORY_MS, 2 * STORY_SECOND, parts->count >= 20);
	world->quiet = true;
	story_run(story, 5 * STORY_MS);
	dp_parts_forget(parts, 1);
	story_heal(story, cut);
	for (unsigned ms = 0; ms < 1500 && !sim_client_is_idle(world, 1); ms++) {
		group->leader.held_until_ns = must_query_wait && parts->count == 0 ? UINT64_MAX : 0;
		story_run(story, STORY_MS);
	}
	assert_true(sim_client_is_idle(world, 1));
	group->leader.held_until_ns = 0;
	world->quiet = false;
	story_end(story);
}

static void chunks_that_the_leader_has_dropped_cost_one_timeout(void **state)
{
	(void)state;
	drop_held_chunks(false);
}

static void dropped_chunks_cost_one_timeout_if_the_query_waits_for_room(void **state)
{
	(void)state;
	drop_held_chunks(true);
}

static void garbage_is_dropped_and_counted(void **state)
{
	struct story *story = story_create(12, 3);

	(void)state;
	story_begin(story);
	for (uint32_t n = 0; n < 3000; n++) {
		sim_net_garbage(&story->world, (qr_node)(1 + n % 3)); /* 8 of them */
		story_run(story, STORY_MS);
	}
	story_run_acked(story, 300);
	for (qr_node node = 1; node <= 3; node++) {
		assert_true(story_drops(story, node, WIRE_DROP_MALFORMED) > 5000);
		assert_true(story_drops(story, node, WIRE_DROP_FOREIGN) > 1000);
		assert_true(story_drops(story, node, WIRE_DROP_NOT_PEER) > 1000);
	}
	assert_int_equal(story->world.count.elections, 1);
	story_end(story);
}

static void flipped_bits_are_caught_by_the_checksum(void **state)
{
	struct story *story = story_create(13, 3);

	(void)state;
	story_begin(story);
	(void)story_fault(story, (struct sim_fault){.kind = SIM_FAULT_FLIPS, .amount = 20},
			  STORY_FOR_EVER);
	story_run_acked(story, 2000);
	for (qr_node node = 1; node <= 3; node++)
		assert_true(story_drops(story, node, WIRE_DROP_CHECKSUM) > 100);
	story_end(story);
}

static struct qr_span sealed(uint8_t *buffer, size_t room, const struct wire_header *header)
{
	struct qr_writer writer = qr_writer_over(buffer, room);

	wire_begin(&writer);
	wire_put_status(&writer, &(struct wire_status){.request = 1});
	return (struct qr_span){buffer, wire_finish(&writer, header)};
}

static void another_clusters_datagrams_change_nothing(void **state)
{
	struct story *story = story_create(14, 3);
	uint8_t buffer[256];
	const struct wire_header foreign = {
		.cluster = SIM_CLUSTER + 1, .counter = 1, .incarnation = 1};
	const struct wire_header stranger = {.source = WIRE_FROM_PEER,
					     .from = 9,
					     .to = 1,
					     .cluster = SIM_CLUSTER,
					     .counter = 1,
					     .incarnation = 1};

	(void)state;
	story_begin(story);
	story_deliver(story, 1, sealed(buffer, sizeof(buffer), &foreign), 0);
	assert_int_equal(story_drops(story, 1, WIRE_DROP_FOREIGN), 1);
	story_deliver(story, 1, sealed(buffer, sizeof(buffer), &stranger), 0);
	assert_int_equal(story_drops(story, 1, WIRE_DROP_NOT_PEER), 1);
	story_end(story);
}

/* Who can reach the clients' port could otherwise start a new incarnation of a node, and mute it.
 */
static void what_claims_to_be_a_peer_at_the_clients_port_mutes_nobody(void **state)
{
	struct story *story = story_create(15, 3);
	uint8_t buffer[256];
	const struct wire_header forged = {.source = WIRE_FROM_PEER,
					   .from = 2,
					   .to = 1,
					   .cluster = SIM_CLUSTER,
					   .counter = 1u << 30,
					   .incarnation = 0xf04};

	(void)state;
	story_begin(story);
	story->world.nodes[1].config.client_ports = 1u << 1;
	(void)story_fault(story, (struct sim_fault){.kind = SIM_FAULT_KILL, .a = 1}, STORY_MS);
	story_run_acked(story, 300);
	story_deliver(story, 1, sealed(buffer, sizeof(buffer), &forged), 1);
	assert_int_equal(story_drops(story, 1, WIRE_DROP_NOT_PEER), 1);
	story_run_acked(story, 300);
	/* Hundreds, were it muted; a very late one may be older than the window. */
	assert_true(story_drops(story, 1, WIRE_DROP_REPLAYED) < 10);
	story_end(story);
}

static struct dp_peer *peer_of(const struct story *story, qr_node node, qr_node peer)
{
	struct dp_core *core = story->world.nodes[node].core;

	for (uint32_t p = 0; p < core->peer_count; p++) {
		if (core->peers[p].config.node == peer)
			return &core->peers[p];
	}
	fail_msg("node %u does not know node %u", node, peer);
	return NULL;
}

static const struct sim_packet *remembered(const struct story *story, qr_node from, qr_node to)
{
	for (uint32_t r = 0; r < SIM_REMEMBERED; r++) {
		const struct sim_packet *packet = story->world.net.remembered[r];

		if (packet != NULL && packet->from == from && packet->to == to)
			return packet;
	}
	return NULL;
}

/* Found by quorate-sim: taken for a newer incarnation, it made the living one the old one. */
static void a_datagram_of_an_earlier_life_does_not_mute_the_node(void **state)
{
	struct story *story = story_create(16, 3);
	uint8_t old[SIM_DATAGRAM_MAX];
	struct qr_span datagram = {.data = old};
	uint64_t drops;
	qr_node leader;
	qr_node node;
	qr_ns heard_ns;

	(void)state;
	story_begin(story);
	story->world.keeps_packets = true;
	leader = story_leader(story);
	node = story_next(story, leader, 1);
	STORY_AWAIT(story, remembered(story, node, leader) != NULL);
	datagram.size_bytes = remembered(story, node, leader)->size_bytes;
	memcpy(old, remembered(story, node, leader)->data, datagram.size_bytes);
	(void)story_fault(story, (struct sim_fault){.kind = SIM_FAULT_KILL, .a = node},
			  10 * STORY_MS);
	STORY_AWAIT(story, story->world.nodes[node].up &&
				   peer_of(story, leader, node)->replay.incarnation ==
					   story->world.nodes[node].incarnation);
	drops = story_drops(story, leader, WIRE_DROP_REPLAYED);
	for (unsigned times = 0; times < 3; times++)
		story_deliver(story, leader, datagram, 0);
	assert_int_equal(story_drops(story, leader, WIRE_DROP_REPLAYED), drops + 3);
	heard_ns = peer_of(story, leader, node)->heard_ns;
	STORY_AWAIT_IN(story, STORY_STEP_NS, STORY_ELECTION_NS,
		       peer_of(story, leader, node)->heard_ns > heard_ns);
	story_end(story);
}

/** A client that did not come before opens a session. */
static struct qr_span open_of(uint64_t nonce, uint8_t buffer[256])
{
	const struct wire_header header = {.cluster = SIM_CLUSTER, .counter = 1, .incarnation = 1};
	const struct wire_session_open open = {.nonce = {nonce, nonce}};
	struct qr_writer writer = qr_writer_over(buffer, 256);

	wire_begin(&writer);
	wire_put_session_open(&writer, 1, &open);
	return (struct qr_span){buffer, wire_finish(&writer, &header)};
}

/* So many at once. */
static void open_sessions(struct story *story, qr_node leader, uint64_t first, uint64_t count)
{
	uint8_t buffer[256];

	for (uint64_t nonce = first; nonce < first + count; nonce++)
		story_deliver(story, leader, open_of(nonce, buffer), 0);
}

static uint32_t waiting_opens(const struct story *story, qr_node node)
{
	const struct dp_core *core = story->world.nodes[node].core;
	uint32_t count = 0;

	for (uint32_t o = 0; o < DP_OPENS_MAX; o++)
		count += core->clients.opens[o].used;
	return count;
}

/* Else a crowd that was refused, and left, would be waited for as long as this node leads. */
static void an_open_that_is_refused_is_forgotten(void **state)
{
	struct story *story = story_create(17, 3);
	qr_node leader;

	(void)state;
	story->plan.sessions_max = 2 * DP_SESSIONS_EXPIRING_MAX;
	story_begin(story);
	leader = story_leader(story);
	for (uint64_t nonce = 1; nonce <= story->plan.sessions_max; nonce += 32) {
		open_sessions(story, leader, nonce, 32);
		story_run(story, 100 * STORY_MS);
	}
	assert_int_equal(waiting_opens(story, leader), 0);
	open_sessions(story, leader, 1000, DP_SESSIONS_EXPIRING_MAX + 10);
	story_run(story, 100 * STORY_MS);
	assert_int_equal(story_leader(story), leader);
	assert_int_equal(waiting_opens(story, leader), 0);
	story_end(story);
}

/** Nobody who follows `leader` can tell it anything, for 20 ms in which a crowd opens sessions. */
static void open_uncommitted(struct story *story, qr_node leader, uint64_t first, uint64_t count)
{
	uint32_t mute[2];

	for (qr_node next = 1; next <= 2; next++) {
		mute[next - 1] =
			story_fault(story,
				    (struct sim_fault){.kind = SIM_FAULT_ONE_WAY,
						       .a = story_next(story, leader, next),
						       .b = leader},
				    STORY_FOR_EVER);
	}
	open_sessions(story, leader, first, count);
	story_run(story, 20 * STORY_MS);
	story_heal(story, mute[0]);
	story_heal(story, mute[1]);
}

/*
 * As many come at once as there is room for, and then as many as can be expired at a time; all that
 * is committed at once, and the next opening is the first by which the followers hear of it. They
 * have to forget a session for it before they have walked the log up to its expiry: what they save
 * on that way must not lack it, or they refuse their own log at the next start.
 */
static void a_crowd_leaves_snapshots_that_fit_the_log(void **state)
{
	const uint32_t room = 31;
	struct story *story = story_create(18, 3);
	uint8_t buffer[256];
	uint64_t nonce = 1;
	qr_node leader;
	qr_index last;

	(void)state;
	story->plan.sessions_max = 2 * DP_SESSIONS_EXPIRING_MAX;
	story->plan.inflight_bytes = 1u << 20;
	story->plan.window_blocks = 256;
	story->plan.segments_ahead = 8;
	story_begin(story);
	leader = story_leader(story);
	while (dp_sessions_count(story_group(story, leader)->sessions) <
	       story->plan.sessions_max - room) {
		open_sessions(story, leader, nonce++, 1);
		story_run(story, STORY_MS);
	}
	for (uint8_t client = 1; client <= 2; client++) {
		(void)story_fault(story,
				  (struct sim_fault){.kind = SIM_FAULT_CLIENT_PAUSE, .a = client},
				  100 * STORY_MS);
	}
	open_uncommitted(story, leader, nonce, room + DP_SESSIONS_EXPIRING_MAX);
	nonce += room + DP_SESSIONS_EXPIRING_MAX;
	last = story_group(story, leader)->status->last;
	while (story_group(story, leader)->partition->applied < last) {
		struct qr_span open = open_of(nonce++, buffer);

		sim_net_send(&story->world, (uint8_t)(story->plan.node_count + 1), leader,
			     open.data, (uint32_t)open.size_bytes);
		story_run(story, story->plan.turn_ns / 10);
	}
	story_run(story, 20 * STORY_MS); /* until what they save is written */
	assert_true(story_group(story, story_next(story, leader, 1))->sessions->ended != 0);
	(void)story_fault(story, (struct sim_fault){.kind = SIM_FAULT_POWER_ALL}, 10 * STORY_MS);
	story_run_acked(story, 100);
	story_end(story);
}

static enum qr_error condition_of(const struct story *story, qr_node node)
{
	struct wire_status_group status;

	assert_int_equal(dp_core_describe_group(story->world.nodes[node].core, 0, &status), QR_OK);
	return (enum qr_error)status.condition;
}

/** With another configuration than before. */
static void restart_with(struct story *story, qr_node node, uint32_t sessions_max)
{
	story->world.nodes[node].config.sessions_max = sessions_max;
	STORY_AWAIT(story, sim_node_crash(&story->world, node, false,
					  story->world.now_ns + 10 * STORY_MS));
	STORY_AWAIT(story, sim_node_group(&story->world.nodes[node], 1) != NULL);
}

/* It cannot take what the leader opens, and says why; with as much room it goes on. */
static void a_follower_with_room_for_fewer_sessions_says_so(void **state)
{
	struct story *story = story_create(19, 3);
	qr_node leader;
	qr_node small;

	(void)state;
	story_begin(story);
	leader = story_leader(story);
	small = story_next(story, leader, 1);
	restart_with(story, small, 3);
	assert_int_equal(condition_of(story, small), QR_OK);
	open_sessions(story, leader, 1, 4);
	STORY_AWAIT(story, condition_of(story, small) == QR_CONFIG);
	story_run_acked(story, 100);
	assert_int_equal(condition_of(story, leader), QR_OK);
	restart_with(story, small, 8);
	STORY_AWAIT(story, dp_sessions_count(story_group(story, small)->sessions) > 3);
	assert_int_equal(condition_of(story, small), QR_OK);
	story_end(story);
}

/* Its window has room for much more, and the leader has much more for it. */
static void a_follower_is_sent_no_more_at_once_than_it_allows(void **state)
{
	struct story *story = story_create(20, 3);
	const qr_block allowed = 16;
	const struct dp_group *leading;
	const struct dp_group *following;
	const struct dp_stream *stream;
	uint32_t cut;
	qr_node away;

	(void)state;
	story->plan.inflight_bytes = (uint32_t)allowed * QR_BLOCK_BYTES;
	story->plan.window_blocks = 256;
	story->plan.segments_ahead = 8;
	story_begin(story);
	away = story_next(story, story_leader(story), 1);
	leading = story_group(story, story_leader(story));
	following = story_group(story, away);
	stream = &leading->links[away - 1 - (away > story_leader(story))].stream;
	cut = story_fault(story, (struct sim_fault){.kind = SIM_FAULT_ISOLATE, .a = away},
			  STORY_FOR_EVER);
	STORY_AWAIT(story,
		    store_log_tail(leading->log) > store_log_tail(following->log) + 8 * allowed);
	story_heal(story, cut);
	for (uint32_t steps = 0; following->status->last < leading->status->last; steps++) {
		assert_true(steps < 100000);
		story_run(story, story->plan.turn_ns);
		/* An entry takes a block at least. One more may be the timer's. */
		assert_true(stream->cursor.index - 1 <= following->status->last + allowed + 1);
	}
	story_end(story);
}

static void entries_above_what_a_follower_allows_arrive(void **state)
{
	struct story *story = story_create(21, 3);

	(void)state;
	story->plan.inflight_bytes = QR_BLOCK_BYTES;
	story->plan.record_bytes = story->plan.record_max_bytes;
	story->plan.appends_per_second = 100;
	story->plan.entry_max_bytes = 1024;
	story->plan.retransmit_min_ns = 50 * STORY_MS;
	story_begin(story);
	assert_int_equal(story->world.count.elections, 1);
	/* If each entry waited for the retransmission timer, this would take ten seconds. */
	STORY_AWAIT_IN(story, STORY_STEP_NS, 3 * STORY_SECOND, story->world.count.acked >= 200);
	story_end(story);
}

/* The log that it refuses at its start does not keep the only window from the other one. */
static void a_refused_log_gives_its_window_back(void **state)
{
	struct story *story = story_create(20, 3);
	struct dp_core *core;
	qr_node leader;
	qr_node small;

	(void)state;
	story->plan.group_count = 2;
	story->plan.windows = 1;
	story_begin(story);
	leader = story_leader(story);
	small = story_next(story, leader, 1);
	open_sessions(story, leader, 1, 4);
	STORY_AWAIT(story, dp_sessions_count(story_group(story, small)->sessions) > 3);
	story_run_acked(story, 100);
	story->world.nodes[small].config.sessions_max = 3;
	STORY_AWAIT(story, sim_node_crash(&story->world, small, false,
					  story->world.now_ns + 10 * STORY_MS));
	STORY_AWAIT(story, sim_node_group(&story->world.nodes[small], 2) != NULL);
	core = story->world.nodes[small].core;
	STORY_AWAIT(story, dp_core_is_recovered(core));
	assert_int_equal(condition_of(story, small), QR_CONFIG);
	restart_with(story, small, 8);
	story_end(story);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(three_nodes_replicate_what_clients_append),
		cmocka_unit_test(one_node_is_a_cluster),
		cmocka_unit_test(a_crashed_leader_is_replaced_and_comes_back),
		cmocka_unit_test(a_follower_far_behind_is_filled_from_the_segments),
		cmocka_unit_test(loss_and_duplicates_only_slow_it_down),
		cmocka_unit_test(chunks_that_the_leader_has_dropped_cost_one_timeout),
		cmocka_unit_test(dropped_chunks_cost_one_timeout_if_the_query_waits_for_room),
		cmocka_unit_test(garbage_is_dropped_and_counted),
		cmocka_unit_test(flipped_bits_are_caught_by_the_checksum),
		cmocka_unit_test(another_clusters_datagrams_change_nothing),
		cmocka_unit_test(what_claims_to_be_a_peer_at_the_clients_port_mutes_nobody),
		cmocka_unit_test(a_datagram_of_an_earlier_life_does_not_mute_the_node),
		cmocka_unit_test(an_open_that_is_refused_is_forgotten),
		cmocka_unit_test(a_crowd_leaves_snapshots_that_fit_the_log),
		cmocka_unit_test(a_refused_log_gives_its_window_back),
		cmocka_unit_test(a_follower_with_room_for_fewer_sessions_says_so),
		cmocka_unit_test(a_follower_is_sent_no_more_at_once_than_it_allows),
		cmocka_unit_test(entries_above_what_a_follower_allows_arrive),
	};

	return cmocka_run_group_tests_name("sim/network", tests, NULL, NULL);
}

/* Three crowded cores, whose disks need many election timeouts for one vote of every group. */
#include "dataplane/node/group/life.h"
#include "dataplane/node/leader/leader.h"
#include "tests/unit/storage/disk.h"
#include "tests/unit/unit.h"

#include <stdlib.h>
#include <sys/mman.h>

#define NODES 3
#define GROUPS 600u
#define STEP_NS ((qr_ns)QR_MS)
#define OPS_PER_STEP 4u
#define TIMEOUT_STEPS 40u
#define PATIENCE_STEPS 20000u
#define SEGMENT_BLOCKS 16u
#define TX_BYTES 1400u
#define TX_MAX 64
#define HUGE_BYTES ((size_t)2 << 20)

static struct node {
	struct dp_partition partitions[GROUPS];
	struct dp_roster roster;
	struct dp_published published;
	struct disk *disks;
	struct dp_core *core;
	void *memory;
	size_t memory_bytes;
	uint32_t incarnation;
	bool is_cut_off;
	struct store_op ops[GROUPS];
	unsigned op_count;
} nodes[NODES + 1];
static qr_ns now_ns = 1000000000;
static uint32_t permits = 8;
static bool is_slow;	  /* disks queue all operations, and complete one in each step */
static bool hides_delays; /* the peers' delays stay unknown */
static uint64_t sent_bytes;

static struct dp_core_config config_of(qr_node id)
{
	return (struct dp_core_config){
		.cluster = 0xc1,
		.node = id,
		.cores = 1,
		.incarnation = nodes[id].incarnation,
		.election_timeout_ns = TIMEOUT_STEPS * STEP_NS,
		.heartbeat_interval_ns = TIMEOUT_STEPS / 5 * STEP_NS,
		.retransmit_min_ns = 4 * STEP_NS,
		.geometry = {.segment_blocks = SEGMENT_BLOCKS, .stride_blocks = 8},
		.window_blocks = 16,
		.small_blocks = 4,
		.windows = 16,
		.crowded_groups = permits,
		.write_depth = 3,
		.write_max_blocks = 4,
		.segments_ahead = 1,
		.checkpoints_max = 8,
		.entry_max_bytes = 8192,
		.record_max_bytes = 4096,
		.sessions_max = 8,
		.inflight_bytes = 8 * QR_BLOCK_BYTES,
		.readers = 6,
		.entrances = {{.datagram_max = TX_BYTES}},
		.nodes = {.peer_count = 2,
			  .peers = {{.node = id == 1 ? 2 : 1, .cores = 1, .datagram_max = TX_BYTES},
				    {.node = id == 3 ? 2 : 3,
				     .cores = 1,
				     .datagram_max = TX_BYTES}}},
		.places = GROUPS,
	};
}

static void start(qr_node id)
{
	struct node *node = &nodes[id];
	struct dp_core_config config;
	struct qr_arena arena = {0};

	node->incarnation++;
	node->is_cut_off = false;
	config = config_of(id);
	for (uint32_t g = 0; g < GROUPS; g++) {
		node->partitions[g] =
			(struct dp_partition){.config = {.group = g + 1,
							 .partition = g,
							 .name = "crowd",
							 .replicas = 0xe,
							 .order = {.equal = 0xe, .rotation = g}},
					      .segments = disk_extent(&node->disks[g]),
					      .here = true};
		node->partitions[g].segments.is_synced = true;
	}
	node->roster =
		(struct dp_roster){.version = 1, .count = GROUPS, .partitions = node->partitions};
	node->published.roster = &node->roster;
	(void)dp_core_create(&arena, &config, 0);
	if (node->memory != NULL)
		assert_int_equal(munmap(node->memory, node->memory_bytes), 0);
	node->memory_bytes = arena.used_bytes + HUGE_BYTES;
	node->memory = mmap(NULL, node->memory_bytes, PROT_READ | PROT_WRITE,
			    MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
	assert_true(node->memory != MAP_FAILED);
	qr_arena_init(&arena, (uint8_t *)node->memory + -(uintptr_t)node->memory % HUGE_BYTES,
		      arena.used_bytes);
	arena.fresh = true;
	node->core = dp_core_create(&arena, &config, now_ns);
}

static void turn(qr_node id)
{
	static uint8_t bytes[TX_MAX][TX_BYTES];
	struct node *node = &nodes[id];
	const struct dp_turn told = {.now_ns = now_ns,
				     .random = dp_row_hash(now_ns + id),
				     .published = &node->published};
	struct dp_tx tx[TX_MAX];
	unsigned count;

	for (unsigned t = 0; t < TX_MAX; t++)
		tx[t] = (struct dp_tx){.data = bytes[t], .capacity_bytes = TX_BYTES};
	for (unsigned p = 0; hides_delays && p < NODES - 1; p++)
		node->core->peers[p].delays = (struct dp_peer_delays){0};
	count = dp_core_poll(node->core, &told, tx, TX_MAX);
	for (unsigned t = 0; t < count && !node->is_cut_off; t++) {
		sent_bytes += tx[t].size_bytes;
		if (!nodes[tx[t].peer].is_cut_off) {
			dp_core_receive(nodes[tx[t].peer].core,
					(struct qr_span){tx[t].data, tx[t].size_bytes},
					(struct dp_address){0}, now_ns);
		}
	}
	node->op_count += dp_core_poll_disk(node->core, node->ops + node->op_count,
					    (is_slow ? GROUPS : OPS_PER_STEP) - node->op_count);
	count = is_slow ? node->op_count != 0 : node->op_count;
	for (unsigned o = 0; o < count; o++) {
		struct disk *disk = &node->disks[node->ops[o].group - 1];
		struct store_completion done;

		disk_start(disk, &node->ops[o]);
		done = disk_finish(disk, 0);
		dp_core_complete(node->core, &done, now_ns);
	}
	node->op_count -= count;
	memmove(node->ops, node->ops + count, node->op_count * sizeof(node->ops[0]));
}

static void run(uint32_t steps)
{
	for (uint32_t step = 0; step < steps; step++) {
		now_ns += STEP_NS;
		for (qr_node id = 1; id <= NODES; id++)
			turn(id);
	}
}

/** True if all connected replicas rest under the same connected leader. Node 1 is never cut off. */
static bool is_calm(void)
{
	for (uint32_t g = 0; g < GROUPS; g++) {
		qr_node leader = nodes[1].core->groups[g].status->leader;

		for (qr_node id = 1; id <= NODES; id++) {
			const struct dp_group *group = &nodes[id].core->groups[g];

			if (nodes[id].is_cut_off ? id == leader
						 : !group->rests || group->status->leader != leader)
				return false;
		}
	}
	return true;
}

/** Run until all is calm, and check that only the nodes talk from then on. */
static void calm_down(void)
{
	uint32_t steps = 0;

	do {
		run(TIMEOUT_STEPS);
		steps += TIMEOUT_STEPS;
		assert_true(steps < PATIENCE_STEPS);
	} while (!is_calm() || nodes[1].core->shared.sweep_left != 0);
	sent_bytes = 0;
	run(10 * TIMEOUT_STEPS);
	assert_in_range(sent_bytes, 1, 200 * GROUPS);
}

static uint64_t sum_terms(void)
{
	uint64_t sum = 0;

	for (uint32_t g = 0; g < GROUPS; g++)
		sum += nodes[1].core->groups[g].status->term;
	return sum;
}

static uint32_t count_led(qr_node id)
{
	uint32_t count = 0;

	for (uint32_t g = 0; g < GROUPS; g++)
		count += dp_group_is_leader(&nodes[id].core->groups[g]);
	return count;
}

/** Nearly every election succeeds at the first attempt, and groups then rest without the node. */
static void fail_over(qr_node id)
{
	uint64_t terms = sum_terms();
	uint32_t led = count_led(id);

	assert_true(led >= GROUPS / 4);
	nodes[id].is_cut_off = true;
	calm_down();
	assert_in_range(sum_terms() - terms, led, led + led / 8);
}

static void a_node_is_cut_off_and_returns(void **state)
{
	(void)state;
	fail_over(3);
	run(PATIENCE_STEPS / 3);
	assert_int_equal(count_led(3), 0);
	nodes[3].is_cut_off = false;
	calm_down();
}

static void a_process_ends_and_starts_again(void **state)
{
	(void)state;
	dp_core_peer_gone(nodes[1].core, 2, now_ns);
	dp_core_peer_gone(nodes[3].core, 2, now_ns);
	fail_over(2);
	start(2);
	calm_down();
}

static void a_node_restarts_unnoticed(void **state)
{
	(void)state;
	start(3);
	calm_down();
}

static void all_nodes_restart(void **state)
{
	uint64_t terms = sum_terms();

	(void)state;
	for (qr_node id = 1; id <= NODES; id++)
		start(id);
	calm_down();
	assert_in_range(sum_terms() - terms, GROUPS, GROUPS + GROUPS / 4);
	assert_in_range(count_led(1), GROUPS / 5, GROUPS / 2);
}

/** Known delays would lengthen the timeouts, which protects the leaders too. */
static void leaders_outlast_a_long_queue_of_entries(void **state)
{
	uint64_t terms = sum_terms();

	(void)state;
	hides_delays = true;
	run(30 * TIMEOUT_STEPS);
	is_slow = true;
	for (uint32_t g = 0; g < GROUPS; g++) {
		if (dp_group_is_leader(&nodes[1].core->groups[g]))
			dp_append_noop(nodes[1].core, &nodes[1].core->groups[g]);
	}
	calm_down();
	for (unsigned step = 0; nodes[1].op_count + nodes[2].op_count + nodes[3].op_count != 0;
	     step++) {
		assert_true(step < PATIENCE_STEPS);
		run(1);
	}
	is_slow = hides_delays = false;
	assert_int_equal(sum_terms(), terms);
}

static void the_permits_adapt_to_a_slow_disk(void **state)
{
	uint64_t terms;

	(void)state;
	permits = DP_PERMITS_MAX / 2;
	for (qr_node id = 1; id <= NODES; id++)
		start(id);
	calm_down();
	terms = sum_terms();
	is_slow = true;
	nodes[3].is_cut_off = true;
	calm_down();
	assert_true(sum_terms() - terms <= GROUPS / 2);
}

static int set_up(void **state)
{
	(void)state;
	for (qr_node id = 1; id <= NODES; id++) {
		nodes[id].disks = calloc(GROUPS, sizeof(struct disk));
		assert_non_null(nodes[id].disks);
		for (uint32_t g = 0; g < GROUPS; g++) { /* disk_init would touch gigabytes */
			nodes[id].disks[g].segment_blocks = SEGMENT_BLOCKS;
			nodes[id].disks[g].segment_limit = DISK_SEGMENTS_MAX;
		}
		start(id);
	}
	calm_down();
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_node_is_cut_off_and_returns),
		cmocka_unit_test(a_process_ends_and_starts_again),
		cmocka_unit_test(a_node_restarts_unnoticed),
		cmocka_unit_test(all_nodes_restart),
		cmocka_unit_test(leaders_outlast_a_long_queue_of_entries),
		cmocka_unit_test(the_permits_adapt_to_a_slow_disk),
	};

	return cmocka_run_group_tests(tests, set_up, NULL);
}

/* One core with more groups than a few hundred: all of them are heard. */
#include "consensus/wire/rows.h"
#include "consensus/wire/wire.h"
#include "dataplane/node/core.h"
#include "tests/unit/storage/disk.h"
#include "tests/unit/unit.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#define CLUSTER 0xc1u
#define GROUPS 700
#define ALL_NODES ((qr_nodes)0xe)
#define TIMEOUT_NS 20000000u
#define SEGMENT_BLOCKS 64u
#define TX_BYTES 1400u
#define TX_MAX 32
#define ROUNDS_MAX 1000
#define HUGE_BYTES ((size_t)2 << 20)

static struct crowd {
	struct dp_partition partitions[GROUPS];
	struct dp_roster roster;
	struct dp_published published;
	struct disk disks[GROUPS];
	struct dp_core *core;
	void *memory;
	size_t memory_bytes;
	qr_ns now_ns;
	bool heard[GROUPS]; /* by node 2 */
} * crowd;

static struct dp_core_config config_of(void)
{
	struct dp_core_config config = {
		.cluster = CLUSTER,
		.node = 1,
		.cores = 1,
		.incarnation = 1,
		.election_timeout_ns = TIMEOUT_NS,
		.heartbeat_interval_ns = TIMEOUT_NS / 5,
		.retransmit_min_ns = TIMEOUT_NS / 10,
		.geometry = {.segment_blocks = SEGMENT_BLOCKS, .stride_blocks = 8},
		.window_blocks = 32,
		.write_depth = 3,
		.write_max_blocks = 4,
		.segments_ahead = 1,
		.checkpoints_max = 64,
		.entry_max_bytes = 8192,
		.record_max_bytes = 4096,
		.sessions_max = 8,
		.inflight_bytes = 8 * QR_BLOCK_BYTES,
		.readers = 4,
		.entrances = {{.datagram_max = TX_BYTES}},
		.nodes = {.peer_count = 2,
			  .peers = {{.node = 2, .cores = 1, .datagram_max = TX_BYTES},
				    {.node = 3, .cores = 1, .datagram_max = TX_BYTES}}},
		.places = GROUPS,
	};

	return config;
}

static void hear(const struct dp_tx *tx)
{
	struct wire_header header;
	struct wire_message message;
	struct qr_reader messages;
	struct wire_rows rows = {0};

	assert_int_equal(wire_open((struct qr_span){tx->data, tx->size_bytes}, &header, &messages),
			 QR_OK);
	while (tx->peer == 2 && wire_next_unpacked(&messages, &rows, &message) == QR_OK)
		crowd->heard[message.group - 1] |= message.type == WIRE_RAFT;
}

/** @return whether anything happened. */
static bool turn(void)
{
	static uint8_t bytes[TX_MAX][TX_BYTES];
	const struct dp_turn told = {
		.now_ns = crowd->now_ns, .random = 7, .published = &crowd->published};
	struct dp_tx tx[TX_MAX];
	struct store_op ops[64];
	unsigned sent;
	unsigned started;

	for (unsigned t = 0; t < TX_MAX; t++)
		tx[t] = (struct dp_tx){.data = bytes[t], .capacity_bytes = TX_BYTES};
	sent = dp_core_poll(crowd->core, &told, tx, TX_MAX);
	for (unsigned t = 0; t < sent; t++)
		hear(&tx[t]);
	started = dp_core_poll_disk(crowd->core, ops, 64);
	for (unsigned o = 0; o < started; o++) {
		struct disk *disk = &crowd->disks[ops[o].group - 1];
		struct store_completion done;

		disk_start(disk, &ops[o]);
		done = disk_finish(disk, 0);
		dp_core_complete(crowd->core, &done, crowd->now_ns);
	}
	return sent + started != 0;
}

static int set_up(void **state)
{
	struct dp_core_config config;
	struct qr_arena arena;

	(void)state;
	crowd = calloc(1, sizeof(*crowd));
	assert_non_null(crowd);
	crowd->now_ns = 1000000000;
	for (uint32_t g = 0; g < GROUPS; g++) {
		crowd->partitions[g] = (struct dp_partition){.config = {.group = g + 1,
									.partition = g,
									.name = "crowd",
									.replicas = ALL_NODES},
							     .here = true};
		disk_init(&crowd->disks[g], SEGMENT_BLOCKS);
	}
	crowd->roster =
		(struct dp_roster){.version = 1, .count = GROUPS, .partitions = crowd->partitions};
	crowd->published.roster = &crowd->roster;
	config = config_of();
	qr_arena_init(&arena, NULL, 0);
	(void)dp_core_create(&arena, &config, 0);
	/* As in a real node, only the pages that the core touches cost time. */
	crowd->memory_bytes = arena.used_bytes + HUGE_BYTES;
	crowd->memory = mmap(NULL, crowd->memory_bytes, PROT_READ | PROT_WRITE,
			     MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	assert_true(crowd->memory != MAP_FAILED);
	qr_arena_init(&arena, (uint8_t *)crowd->memory + -(uintptr_t)crowd->memory % HUGE_BYTES,
		      arena.used_bytes);
	arena.fresh = true;
	crowd->core = dp_core_create(&arena, &config, crowd->now_ns);
	for (unsigned round = 0; !dp_core_is_recovered(crowd->core); round++) {
		assert_true(round < ROUNDS_MAX);
		(void)turn();
	}
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	for (uint32_t g = 0; g < GROUPS; g++)
		disk_fini(&crowd->disks[g]);
	assert_int_equal(munmap(crowd->memory, crowd->memory_bytes), 0);
	free(crowd);
	return 0;
}

/* After a pause all timers are due at once. What does not leave then never does: the same groups
 * come last each time. */
static void all_groups_speak_in_one_turn(void **state)
{
	uint32_t heard = 0;

	(void)state;
	memset(crowd->heard, 0, sizeof(crowd->heard));
	crowd->now_ns += 10ull * TIMEOUT_NS;
	for (unsigned round = 0; turn(); round++)
		assert_true(round < ROUNDS_MAX);
	for (uint32_t g = 0; g < GROUPS; g++)
		heard += crowd->heard[g];
	assert_int_equal(heard, GROUPS);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(all_groups_speak_in_one_turn, set_up, tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

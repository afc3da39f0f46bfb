/* What one core reads from its disk, and what it sends, while clients read backlogs. */
#include "consensus/base/crc.h"
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/group/life.h"
#include "tests/unit/storage/disk.h"
#include "tests/unit/unit.h"

#include <stdlib.h>
#include <sys/mman.h>

#define CLUSTER 0xc1u
#define GROUPS_MAX 1001
#define TIMEOUT_NS 20000000u
#define TX_BYTES 16384u
#define TX_MAX 32
#define TURNS_MAX 400000
#define REQUESTS_MAX 32
#define MEMORY_ID 77u
#define HUGE_BYTES ((size_t)2 << 20)

struct shape {
	uint32_t groups;
	uint32_t entries; /* in each group */
	uint32_t records; /* in each entry */
	uint32_t record_bytes;
	uint32_t stride_blocks;
	uint32_t cache_blocks;
};

struct consumer {
	qr_offset next;
	bool is_waiting;
	enum qr_error error;
};

static struct bench {
	struct shape shape;
	struct dp_partition partitions[GROUPS_MAX];
	struct dp_roster roster;
	struct dp_published published;
	struct disk disks[GROUPS_MAX];
	uint64_t sessions[GROUPS_MAX];
	struct consumer consumers[GROUPS_MAX];
	struct dp_core *core;
	void *memory;
	size_t memory_bytes;
	qr_ns now_ns;
	uint8_t *frames[GROUPS_MAX];
	uint32_t first_group; /* that consumers read */
	uint64_t memory_id;
	uint32_t waiting;
	uint64_t read_blocks;
	uint32_t inflight_max_blocks;
	uint64_t datagrams;
} * bench;

static struct qr_span borrow(struct qr_span bulk)
{
	static uint8_t copy[WIRE_LENT_MAX_BYTES];
	const struct qr_span memory = {bench->core->clients.cache->shared,
				       bench->memory_bytes - HUGE_BYTES};
	struct wire_loan loan;

	assert_int_equal(wire_get_loan(bulk, &loan), QR_OK);
	assert_true(wire_loan_copy(memory, &loan, copy));
	return (struct qr_span){copy, loan.size_bytes};
}

static void take_records(const struct wire_message *message)
{
	struct wire_records records;
	struct consumer *consumer;
	struct qr_reader reader;

	assert_int_equal(wire_get_records(message, &records), QR_OK);
	if (records.is_lent)
		records.bulk = borrow(records.bulk);
	consumer = &bench->consumers[records.request];
	reader = qr_reader_over(records.bulk.data, records.bulk.size_bytes);
	assert_true(records.count == 0 || records.offset == consumer->next);
	for (uint32_t r = 0; r < records.count; r++) {
		assert_int_equal(qr_read_u32(&reader), bench->shape.record_bytes);
		assert_int_equal(qr_read_u32(&reader), message->group);
		assert_int_equal(qr_read_u32(&reader), consumer->next++);
		assert_non_null(qr_read_bytes(&reader, bench->shape.record_bytes - 8));
	}
	assert_true(consumer->is_waiting);
	consumer->error = records.status;
	consumer->is_waiting = !records.last;
	bench->waiting -= records.last;
}

static void hear(const struct dp_tx *tx)
{
	struct wire_session_reply reply;
	struct wire_header header;
	struct wire_message message;
	struct qr_reader messages;

	assert_int_equal(wire_open((struct qr_span){tx->data, tx->size_bytes}, &header, &messages),
			 QR_OK);
	bench->datagrams++;
	while (wire_next(&messages, &message) == QR_OK) {
		if (message.type == WIRE_RECORDS)
			take_records(&message);
		if (message.type == WIRE_SESSION_REPLY &&
		    wire_get_session_reply(&message, &reply) == QR_OK)
			bench->sessions[message.group - 1] = reply.session;
	}
}

/** The simulated disk knows no frames, so they are kept here. */
static struct store_completion carry_out(const struct store_op *op)
{
	struct disk *disk = &bench->disks[op->group - 1];
	uint8_t **frames = &bench->frames[op->group - 1];
	size_t segment_bytes = (size_t)disk->segment_blocks * QR_BLOCK_BYTES;
	size_t at = op->segment * segment_bytes + op->offset_bytes;

	if (!op->is_frame && !op->is_packed) {
		disk_start(disk, op);
		return disk_finish(disk, 0);
	}
	if (*frames == NULL)
		*frames = calloc(DISK_SEGMENTS_MAX, segment_bytes);
	QR_ASSERT(*frames != NULL);
	if (op->kind == STORE_OP_READ) {
		memcpy(op->data, *frames + at, op->size_bytes);
	} else if (op->kind == STORE_OP_WRITE) {
		memcpy(*frames + at, op->data, op->size_bytes);
	} else if (op->is_packed) {
		memset(disk_block(disk, at / QR_BLOCK_BYTES), 0, op->size_bytes);
	}
	return (struct store_completion){.kind = op->kind, .group = op->group, .tag = op->tag};
}

static void turn(void)
{
	static uint8_t bytes[TX_MAX][TX_BYTES];
	const struct dp_turn told = {
		.now_ns = bench->now_ns += 1000, .random = 7, .published = &bench->published};
	struct dp_tx tx[TX_MAX];
	struct store_op ops[64];
	uint32_t blocks = 0;
	unsigned count;

	assert_true(bench->core->turn < TURNS_MAX);
	for (unsigned t = 0; t < TX_MAX; t++)
		tx[t] = (struct dp_tx){.data = bytes[t], .capacity_bytes = TX_BYTES};
	count = dp_core_poll(bench->core, &told, tx, TX_MAX);
	for (unsigned t = 0; t < count; t++)
		hear(&tx[t]);
	count = dp_core_poll_disk(bench->core, ops, 64);
	for (unsigned o = 0; o < count; o++) {
		const struct store_completion done = carry_out(&ops[o]);

		blocks += ops[o].kind == STORE_OP_READ ? ops[o].blocks : 0;
		dp_core_complete(bench->core, &done, bench->now_ns);
	}
	bench->read_blocks += blocks;
	if (bench->inflight_max_blocks < blocks)
		bench->inflight_max_blocks = blocks;
}

static void fill(uint32_t g)
{
	static uint8_t body[128 << 10];
	const struct wire_session_open open = {.nonce = {1, 2}};
	const struct shape *shape = &bench->shape;
	struct dp_group *group = dp_core_find_group(bench->core, g + 1);

	for (; bench->sessions[g] == 0; turn()) {
		dp_producers_open(bench->core, group, &open, (struct dp_address){.udp = 1});
		dp_group_touch(group);
	}
	for (uint32_t next = 0; next < shape->entries * shape->records;) {
		struct qr_writer writer = qr_writer_over(body, sizeof(body));
		struct wire_chunk chunk = {.session = bench->sessions[g],
					   .owner = wire_session_owner(open.nonce),
					   .sequence = next,
					   .count = shape->records};

		for (uint32_t r = 0; r < shape->records; r++) {
			qr_write_u32(&writer, shape->record_bytes);
			qr_write_u32(&writer, g + 1);
			qr_write_u32(&writer, next++);
			assert_non_null(qr_write_room(&writer, shape->record_bytes - 8));
		}
		chunk.total_bytes = (uint32_t)qr_writer_size(&writer);
		chunk.bulk = (struct qr_span){body, chunk.total_bytes};
		chunk.crc = qr_crc32c(0, body, chunk.total_bytes);
		for (; group->partition->committed_end < next; turn()) {
			dp_intake_chunk(bench->core, group, &chunk, (struct dp_address){.udp = 1});
			dp_group_touch(group);
		}
	}
}

/** One further group takes the only window in the end, so all other records are on the disk. */
static void begin(struct shape shape)
{
	const struct dp_core_config config = {
		.cluster = CLUSTER,
		.node = 1,
		.cores = 1,
		.incarnation = 1,
		.election_timeout_ns = TIMEOUT_NS,
		.heartbeat_interval_ns = TIMEOUT_NS / 5,
		.retransmit_min_ns = TIMEOUT_NS / 10,
		.geometry = {.segment_blocks = shape.stride_blocks,
			     .stride_blocks = shape.stride_blocks},
		.window_blocks = 2 * shape.stride_blocks,
		.windows = 1,
		.write_depth = 3,
		.write_max_blocks = shape.stride_blocks,
		.segments_ahead = 1,
		.checkpoints_max = 4,
		.entry_max_bytes = shape.stride_blocks * QR_BLOCK_BYTES / 4,
		.record_max_bytes = shape.stride_blocks * QR_BLOCK_BYTES / 4,
		.sessions_max = 8,
		.readers = 4,
		.cache_blocks = shape.cache_blocks,
		.shared_id = MEMORY_ID,
		.entrances = {{.datagram_max = TX_BYTES}},
		.places = shape.groups + 1,
	};
	struct qr_arena arena = {0};

	bench = calloc(1, sizeof(*bench));
	assert_non_null(bench);
	bench->shape = shape;
	bench->now_ns = 1000000000;
	for (uint32_t g = 0; g <= shape.groups; g++) {
		bench->partitions[g] = (struct dp_partition){
			.config = {.group = g + 1, .name = "log", .replicas = 2}, .here = true};
		disk_init(&bench->disks[g], shape.stride_blocks);
	}
	bench->roster = (struct dp_roster){
		.version = 1, .count = config.places, .partitions = bench->partitions};
	bench->published.roster = &bench->roster;
	(void)dp_core_create(&arena, &config, 0);
	bench->memory_bytes = arena.used_bytes + HUGE_BYTES;
	bench->memory = mmap(NULL, bench->memory_bytes, PROT_READ | PROT_WRITE,
			     MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	assert_true(bench->memory != MAP_FAILED);
	qr_arena_init(&arena, (uint8_t *)bench->memory + -(uintptr_t)bench->memory % HUGE_BYTES,
		      arena.used_bytes);
	arena.fresh = true;
	bench->core = dp_core_create(&arena, &config, bench->now_ns);
	while (!dp_core_is_recovered(bench->core))
		turn();
	for (uint32_t g = 0; g <= shape.groups; g++) {
		bench->now_ns += g == 0 ? 3 * TIMEOUT_NS : 0;
		fill(g);
	}
	turn();
}

static int end(void **state)
{
	(void)state;
	for (uint32_t g = 0; g <= bench->shape.groups; g++) {
		disk_fini(&bench->disks[g]);
		free(bench->frames[g]);
	}
	assert_int_equal(munmap(bench->memory, bench->memory_bytes), 0);
	free(bench);
	return 0;
}

static void ask(uint32_t c, uint32_t max_bytes)
{
	const struct wire_header header = {.cluster = CLUSTER, .incarnation = 1, .counter = 1};
	const struct wire_read read = {.request = c,
				       .offset = bench->consumers[c].next,
				       .max_bytes = max_bytes,
				       .attributes = true,
				       .memory_id = bench->memory_id};
	uint8_t bytes[WIRE_DATAGRAM_MIN];
	struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));

	wire_begin(&writer);
	wire_put_read(&writer, 1 + bench->first_group + c % bench->shape.groups, &read);
	dp_core_receive(bench->core, (struct qr_span){bytes, wire_finish(&writer, &header)},
			(struct dp_address){.udp = 2}, bench->now_ns);
	bench->consumers[c].is_waiting = true;
	bench->waiting++;
}

/** The consumers take turns. Returns the bytes read from the disk for 100 bytes of records. */
static uint64_t drain(uint32_t consumers, uint32_t max_bytes)
{
	const struct shape *shape = &bench->shape;
	qr_offset last = (qr_offset)shape->entries * shape->records;

	memset(bench->consumers, 0, sizeof(bench->consumers));
	bench->read_blocks = bench->datagrams = bench->inflight_max_blocks = 0;
	for (uint32_t c = 0, ended = 0; ended < consumers; c = (c + 1) % consumers) {
		const struct consumer *consumer = &bench->consumers[c];

		while (consumer->is_waiting || bench->waiting == REQUESTS_MAX)
			turn();
		ended = consumer->next == last || consumer->error != QR_OK ? ended + 1 : 0;
		if (ended == 0)
			ask(c, max_bytes);
	}
	return 100 * bench->read_blocks * QR_BLOCK_BYTES /
	       (shape->groups * last * shape->record_bytes);
}

/* The log is longer than the dense index and the cache, and has only four checkpoints. */
static void one_reader_or_ten_read_a_log_once(void **state)
{
	(void)state;
	begin((struct shape){1, 900, 12, 1000, 64, 256});
	assert_in_range(drain(1, 50000), 100, 110);
	assert_in_range(drain(10, 50000), 90, 110);
	assert_in_range(drain(1, 5000), 90, 110);
}

static void partitions_that_take_turns_are_read_once(void **state)
{
	(void)state;
	begin((struct shape){64, 24, 28, 1000, 64, 2048});
	assert_in_range(drain(64, 16384), 100, 115);
	assert_in_range(drain(64, 150000), 80, 115);
}

static void a_thousand_partitions_are_read_once(void **state)
{
	(void)state;
	begin((struct shape){1000, 7, 7, 1100, 8, 6000});
	assert_in_range(drain(1000, 4096), 100, 115);
}

static void a_cache_that_is_far_too_small_still_serves_everybody(void **state)
{
	(void)state;
	begin((struct shape){40, 6, 15, 1000, 16, 0});
	(void)drain(40, 20000);
	for (uint32_t c = 0; c < 40; c++)
		assert_int_equal(bench->consumers[c].next, 90);
}

static void more_is_in_flight_only_without_appends(void **state)
{
	(void)state;
	begin((struct shape){4, 200, 16, 1000, 128, 1024});
	(void)drain(4, 1 << 20);
	assert_int_equal(bench->inflight_max_blocks, STORE_READ_BLOCKS_MAX);
	bench->now_ns += 1000000000;
	(void)drain(4, 1 << 20);
	assert_in_range(bench->inflight_max_blocks, 2 * STORE_READ_BLOCKS_MAX, DP_IDLE_READ_BLOCKS);
}

static void lone_entries_share_datagrams(void **state)
{
	(void)state;
	begin((struct shape){1, 1000, 1, 100, 64, 1024});
	(void)drain(1, 1 << 20);
	assert_int_equal(bench->consumers[0].next, 1000);
	assert_in_range(bench->datagrams, 11, 30);
}

static void a_repair_or_a_cut_makes_reads_go_to_the_disk_again(void **state)
{
	(void)state;
	begin((struct shape){1, 20, 4, 950, 64, 1024});
	assert_true(drain(1, 9000) >= 100);
	assert_int_equal(drain(1, 9000), 0);
	dp_reader_forget(bench->core, dp_core_find_group(bench->core, 1));
	assert_true(drain(1, 9000) >= 100);
	dp_reader_cut(bench->core, dp_core_find_group(bench->core, 1), 0);
	assert_true(drain(1, 9000) >= 100);
}

static void a_new_log_in_the_place_of_a_deleted_one_has_its_own_records(void **state)
{
	(void)state;
	begin((struct shape){1, 100, 4, 950, 16, 1024});
	ask(0, 1 << 20);
	while (bench->consumers[0].next == 0)
		turn();
	assert_int_equal(bench->core->clients.load_count, 1);
	bench->partitions[0].here = false;
	for (bench->roster.version++; dp_core_roster_settled(bench->core) != 2;)
		turn();
	assert_int_equal(bench->core->clients.load_count, 0);
	disk_fini(&bench->disks[0]);
	disk_init(&bench->disks[0], 16);
	bench->sessions[0] = 0;
	bench->shape.record_bytes = 900;
	bench->partitions[0].here = true;
	bench->roster.version++;
	for (turn(); !dp_core_is_recovered(bench->core);)
		turn();
	fill(0);
	(void)drain(1, 9000);
	assert_int_equal(bench->consumers[0].next, 400);
}

static void damage_ends_a_read_only_at_the_damaged_entry(void **state)
{
	(void)state;
	begin((struct shape){1, 20, 4, 950, 64, 1024});
	disk_block(&bench->disks[0], 12)[500] ^= 1; /* a no-op and a session come first */
	(void)drain(1, 1 << 20);
	assert_int_equal(bench->consumers[0].next, 40);
	assert_int_equal(bench->consumers[0].error, QR_CORRUPT);
}

static void only_a_client_that_names_the_memory_gets_loans(void **state)
{
	(void)state;
	begin((struct shape){1, 30, 50, 996, 64, 1024});
	bench->memory_id = MEMORY_ID + 1;
	(void)drain(1, 70000);
	assert_int_equal(bench->core->stats.lent_bytes, 0);
	bench->memory_id = MEMORY_ID;
	(void)drain(1, 70000);
	assert_int_equal(bench->core->stats.lent_bytes, 1500000);
	assert_int_equal(bench->datagrams, 22); /* one for each request, within its limit */
}

static void short_loans_from_the_window_copy_little_in_one_turn(void **state)
{
	(void)state;
	begin((struct shape){1, 8, 100, 996, 128, 1024});
	bench->first_group = 1;
	bench->memory_id = MEMORY_ID;
	for (uint32_t c = 0; c < 8; c++) {
		bench->consumers[c].next = (qr_offset)100 * c;
		ask(c, 2000);
	}
	while (bench->waiting != 0) {
		uint64_t before_bytes = bench->core->clients.cache->added_bytes;

		turn();
		assert_in_range(bench->core->clients.cache->added_bytes - before_bytes, 0,
				2 * DP_READ_TURN_BYTES);
	}
	assert_in_range(bench->core->clients.cache->added_bytes, 800000, 810000);
}

static void pack(void)
{
	bench->core->config.pack_delay_ns = 1;
	for (uint32_t round = 0; round < 100; round++) {
		bench->now_ns += 10 * (qr_ns)TIMEOUT_NS;
		for (uint32_t g = 0; g < bench->shape.groups; g++) {
			struct dp_group *group = dp_core_find_group(bench->core, g + 1);

			store_pack_allow(group->log);
			dp_group_touch(group);
			dp_pack_offer(bench->core, group);
		}
		for (turn(); bench->core->shared.pack.first != NULL;)
			turn();
	}
	assert_true(bench->core->stats.packed_bytes != 0);
}

/* The cache holds 21 of these frames. */
static void reading_ahead_evicts_no_frames_that_fit_the_cache(void **state)
{
	(void)state;
	begin((struct shape){10, 520, 3, 1000, 128, 2048});
	pack();
	assert_in_range(drain(10, 1 << 20), 100, 110);
}

static void twice_as_many_frames_as_fit_are_read_about_twice(void **state)
{
	(void)state;
	begin((struct shape){40, 520, 3, 1000, 128, 2048});
	pack();
	assert_in_range(drain(40, 64 << 10), 100, 220);
}

/** Let the core be the first of `count`. All others use the disk as `use` says. */
static void add_cores(uint8_t count, struct dp_disk_use use)
{
	static struct dp_disk_use uses[16];

	for (uint8_t c = 0; c < count; c++)
		uses[c] = use;
	uses[0] = bench->core->shared.disk_use = (struct dp_disk_use){0};
	bench->core->config.cores = count;
	bench->core->config.disk_uses = uses;
}

static uint32_t most_in_flight(uint8_t cores, struct dp_disk_use use)
{
	add_cores(cores, use);
	for (uint32_t g = 0; g < bench->shape.groups; g++)
		dp_reader_forget(bench->core, dp_core_find_group(bench->core, g + 1));
	assert_in_range(drain(bench->shape.groups, 1 << 20), 90, 115);
	return bench->inflight_max_blocks;
}

static void the_cores_of_a_node_share_one_budget(void **state)
{
	const struct dp_disk_use appends = {.appending_until_ns = UINT64_MAX};
	const struct dp_disk_use reads = {.reading_until_ns = UINT64_MAX};
	struct dp_disk_use both = {UINT64_MAX, UINT64_MAX, 0};

	(void)state;
	begin((struct shape){4, 200, 16, 1000, 128, 1024});
	assert_in_range(most_in_flight(8, (struct dp_disk_use){0}), 2 * STORE_READ_BLOCKS_MAX,
			DP_IDLE_READ_BLOCKS);
	assert_true(bench->core->config.disk_uses[0].reading_until_ns > bench->now_ns);
	assert_int_equal(most_in_flight(8, reads), DP_IDLE_READ_BLOCKS / 8);
	assert_int_equal(most_in_flight(8, appends), STORE_READ_BLOCKS_MAX);
	assert_int_equal(most_in_flight(2, both), STORE_READ_BLOCKS_MAX / 2);
	assert_int_equal(most_in_flight(16, both), DP_SHORT_READ_BLOCKS);
	both.append_blocks = 48;
	assert_int_equal(most_in_flight(16, both), 15 * 48 / 16);
	both.append_blocks = 1000;
	assert_int_equal(most_in_flight(16, both), STORE_READ_BLOCKS_MAX);
}

static void a_frame_is_read_within_the_share(void **state)
{
	(void)state;
	begin((struct shape){4, 520, 3, 1000, 128, 2048});
	pack();
	assert_int_equal(most_in_flight(16, (struct dp_disk_use){UINT64_MAX, UINT64_MAX, 0}),
			 DP_SHORT_READ_BLOCKS);
}

#define TEST(name) cmocka_unit_test_teardown(name, end)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(one_reader_or_ten_read_a_log_once),
		TEST(partitions_that_take_turns_are_read_once),
		TEST(a_thousand_partitions_are_read_once),
		TEST(a_cache_that_is_far_too_small_still_serves_everybody),
		TEST(more_is_in_flight_only_without_appends),
		TEST(lone_entries_share_datagrams),
		TEST(a_repair_or_a_cut_makes_reads_go_to_the_disk_again),
		TEST(a_new_log_in_the_place_of_a_deleted_one_has_its_own_records),
		TEST(damage_ends_a_read_only_at_the_damaged_entry),
		TEST(only_a_client_that_names_the_memory_gets_loans),
		TEST(short_loans_from_the_window_copy_little_in_one_turn),
		TEST(reading_ahead_evicts_no_frames_that_fit_the_cache),
		TEST(twice_as_many_frames_as_fit_are_read_about_twice),
		TEST(the_cores_of_a_node_share_one_budget),
		TEST(a_frame_is_read_within_the_share),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

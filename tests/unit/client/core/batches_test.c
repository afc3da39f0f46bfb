/*
 * The interface for batches, on a client without sockets. Every queue reads the fake's one log.
 */
#include "dataplane/client/core/client.h"
#include "dataplane/client/core/prefetcher.h"
#include "tests/unit/client/protocol/fake.h"
#include "tests/unit/unit.h"

#define QUEUES_MAX 40u /* more than can fetch at once */
#define RECORDS 600u
#define RECORD_BYTES 500u
#define BUFFER_BYTES (64u << 10)

static const struct dp_location location = {.group = FAKE_GROUP, .replicas = 0xe, .node = 1};
static struct fake *fake;
static struct quorate_client client;
static struct dp_prefetcher *prefetcher;
static struct dp_fetch_position positions[QUEUES_MAX];
static struct dp_queue *queues[QUEUES_MAX];

static int set_up(void **state)
{
	uint8_t record[RECORD_BYTES];

	(void)state;
	fake = fake_create(1, 1452);
	client = (struct quorate_client){.machine = fake->client, .timeout_ns = 30000000000u};
	prefetcher = NULL;
	for (uint32_t r = 0; r < RECORDS; r++) {
		memset(record, (int)r, sizeof(record));
		fake_put(fake, record, sizeof(record));
	}
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	dp_prefetcher_destroy(prefetcher);
	fake_destroy(fake);
	return 0;
}

static void open_queues(uint32_t count)
{
	const struct dp_prefetch_config config = {.buffer_bytes = BUFFER_BYTES,
						  .record_max_bytes = 4096};

	prefetcher = dp_prefetcher_create(&client, &config);
	for (uint32_t q = 0; q < count; q++) {
		positions[q] = (struct dp_fetch_position){
			.location = location, .end = RECORDS, .until = RECORDS};
		queues[q] = dp_prefetcher_add(prefetcher, &positions[q], NULL);
	}
}

static void run(uint32_t turns)
{
	while (turns-- != 0) {
		dp_prefetcher_collect(prefetcher, fake->now_ns);
		dp_prefetcher_start(prefetcher, fake->now_ns);
		fake_run(fake, QR_MS);
	}
}

/** Check a batch against the log, and return the offset after it. */
static qr_offset expect_batch(const struct dp_read_batch *batch, qr_offset next)
{
	struct qr_reader reader = qr_reader_over(batch->body.data, batch->body.size_bytes);

	assert_int_equal(batch->offset, next);
	for (uint32_t r = 0; r < batch->count; r++) {
		assert_int_equal(qr_read_u32(&reader), RECORD_BYTES);
		assert_memory_equal(qr_read_bytes(&reader, RECORD_BYTES),
				    fake->records[next + r].data, RECORD_BYTES);
	}
	return next + batch->count;
}

/** Each of the first `count` queues must deliver the log from its offset in `next` on. */
static void expect_rest(uint32_t count, qr_offset *next)
{
	for (uint32_t turn = 0; turn < 5000; turn++) {
		run(1);
		for (uint32_t q = 0; q < count; q++) {
			for (; dp_queue_peek(queues[q]) != NULL; dp_queue_pop(queues[q]))
				next[q] = expect_batch(dp_queue_peek(queues[q]), next[q]);
		}
		dp_prefetcher_release(prefetcher);
	}
	for (uint32_t q = 0; q < count; q++)
		assert_int_equal(next[q], RECORDS);
	assert_int_equal(dp_prefetcher_bytes(prefetcher), 0);
}

static void a_full_queue_pauses_and_resumes(void **state)
{
	(void)state;
	open_queues(1);
	run(100);
	assert_true(dp_queue_is_full(queues[0]));
	assert_true(dp_queue_bytes(queues[0]) < BUFFER_BYTES + 4096);
	assert_int_equal(dp_prefetcher_deadline(prefetcher), UINT64_MAX);
	expect_rest(1, (qr_offset[]){0});
}

static void many_queues_take_turns_despite_losses(void **state)
{
	(void)state;
	fake->loss_percent = 2;
	open_queues(QUEUES_MAX);
	expect_rest(QUEUES_MAX, (qr_offset[QUEUES_MAX]){0});
}

static void a_stopped_queue_moves_and_the_others_continue(void **state)
{
	const struct dp_read_batch *borrowed;

	(void)state;
	open_queues(2);
	run(100);
	borrowed = dp_queue_peek(queues[0]);
	dp_queue_stop(queues[0]);
	assert_int_equal(dp_prefetcher_deadline(prefetcher), 0);
	run(100);
	assert_null(dp_queue_peek(queues[0]));
	(void)expect_batch(borrowed, 0);
	positions[0].fetched = 7;
	positions[0].until = RECORDS;
	expect_rest(2, (qr_offset[]){7, 0});
}

static void a_queue_moves_to_a_preferred_replica_once_it_has_caught_up(void **state)
{
	struct dp_location leader = location;

	(void)state;
	leader.node = 2;
	open_queues(1);
	positions[0].until = UINT64_MAX;
	run(100);
	dp_queue_prefer(queues[0], leader);
	for (qr_offset next = 0, turn = 0; next < RECORDS; turn++) {
		assert_true(turn < 5000);
		run(1);
		for (; dp_queue_peek(queues[0]) != NULL; dp_queue_pop(queues[0]))
			next = expect_batch(dp_queue_peek(queues[0]), next);
		dp_prefetcher_release(prefetcher);
	}
	assert_int_equal(fake->received[2], 0);
	dp_queue_prefer(queues[0], leader);
	run(10);
	assert_int_not_equal(fake->received[2], 0);
	assert_null(dp_queue_peek(queues[0]));
}

static void an_error_ends_only_its_own_queue(void **state)
{
	(void)state;
	fake->start = 100;
	open_queues(2);
	positions[0].fetched = 100;
	expect_rest(1, (qr_offset[]){100});
	assert_int_equal(positions[0].error, QUORATE_OK);
	assert_int_equal(positions[1].error, QUORATE_OUT_OF_RANGE);
}

static void a_loose_position_skips_deleted_records(void **state)
{
	(void)state;
	open_queues(1);
	positions[0].start = 100;
	positions[0].is_loose = true;
	dp_queue_skip_deleted(queues[0]);
	expect_rest(1, (qr_offset[]){100});
	assert_int_equal(positions[0].skipped, 100);
}

static void on_done(void *context, uint64_t sequence, uint32_t count, qr_offset offset,
		    enum qr_error error)
{
	assert_int_equal(error, QR_OK);
	assert_int_equal(sequence, 0);
	*(qr_offset *)context = offset + count;
}

static void a_following_queue_gets_what_a_producer_appends(void **state)
{
	static const uint8_t record[RECORD_BYTES] = {1, 2, 3};
	struct dp_producer *producer;
	qr_offset end = 0;
	uint64_t sequence;

	(void)state;
	open_queues(1);
	positions[0].fetched = RECORDS;
	positions[0].until = UINT64_MAX;
	assert_int_equal(
		dp_producer_open(&client, location, fake_producer_config(on_done, &end), &producer),
		QUORATE_OK);
	assert_int_equal(dp_producer_append(producer, record, sizeof(record), &sequence), QR_OK);
	run(3000);
	dp_producer_close(&client, producer, false);
	assert_int_equal(end, RECORDS + 1);
	assert_int_equal(expect_batch(dp_queue_peek(queues[0]), RECORDS), end);
}

static void large_records_take_turns_within_the_buffer(void **state)
{
	enum { LARGE = 6, LARGE_BYTES = 3 * BUFFER_BYTES / 2, END = RECORDS + LARGE };
	static const uint8_t record[LARGE_BYTES];
	const struct dp_prefetch_config config = {.buffer_bytes = BUFFER_BYTES,
						  .record_max_bytes = 4 * BUFFER_BYTES};
	qr_offset next[QUEUES_MAX];
	uint32_t taken = 0;

	(void)state;
	for (uint32_t r = 0; r < LARGE; r++)
		fake_put(fake, record, sizeof(record));
	prefetcher = dp_prefetcher_create(&client, &config);
	for (uint32_t q = 0; q < QUEUES_MAX; q++) {
		next[q] = RECORDS;
		positions[q] = (struct dp_fetch_position){
			.location = location, .fetched = RECORDS, .end = END, .until = END};
		queues[q] = dp_prefetcher_add(prefetcher, &positions[q], NULL);
	}
	for (uint32_t turn = 0; turn < 5000 && taken < QUEUES_MAX * LARGE; turn++) {
		uint32_t held = 0;

		run(5);
		for (uint32_t q = 0; q < QUEUES_MAX; q++) {
			for (; dp_queue_peek(queues[q]) != NULL; dp_queue_pop(queues[q]), held++) {
				assert_int_equal(dp_queue_peek(queues[q])->offset, next[q]++);
				assert_true(next[q] <= RECORDS + 2 + taken / QUEUES_MAX);
			}
		}
		assert_true(held <= 1);
		taken += held;
		dp_prefetcher_release(prefetcher);
	}
	assert_int_equal(taken, QUEUES_MAX * LARGE);
}

/* ---- pools ---- */

#define READERS 30u /* more than a pool has slots */
#define POOL_BYTES (2u << 20)

static struct dp_prefetch_pool pool;
static struct reader {
	struct dp_prefetcher *prefetcher;
	struct dp_fetch_position positions[2];
	struct dp_queue *queues[2];
	qr_offset next[2];
	bool is_woken;
} readers[READERS];

static void wake(void *context)
{
	((struct reader *)context)->is_woken = true;
}

static void open_reader(struct reader *reader, struct dp_location at)
{
	const struct dp_prefetch_config config = {.buffer_bytes = 8u << 20,
						  .record_max_bytes = 4096,
						  .pool = &pool,
						  .on_change = wake};

	*reader = (struct reader){dp_prefetcher_create(&client, &config), .is_woken = true};
	for (uint32_t q = 0; q < 2; q++) {
		reader->positions[q] = (struct dp_fetch_position){
			.location = at, .end = RECORDS, .visible_end = RECORDS, .until = RECORDS};
		reader->queues[q] =
			dp_prefetcher_add(reader->prefetcher, &reader->positions[q], reader);
	}
}

static void take_batches(struct reader *reader)
{
	for (uint32_t q = 0; q < 2; q++) {
		for (; dp_queue_peek(reader->queues[q]) != NULL; dp_queue_pop(reader->queues[q])) {
			reader->next[q] =
				expect_batch(dp_queue_peek(reader->queues[q]), reader->next[q]);
		}
	}
	dp_prefetcher_release(reader->prefetcher);
	dp_prefetcher_await(reader->prefetcher, true);
	reader->is_woken = false;
}

/** The readers from `first` on look only when they are woken, and the others never do. */
static void run_pool(uint32_t first, uint32_t turns)
{
	while (turns-- != 0) {
		if (dp_pool_deadline(&pool) <= fake->now_ns)
			dp_pool_serve(&pool, &client, fake->now_ns);
		fake_run(fake, QR_MS);
		assert_true(pool.held_bytes < POOL_BYTES + POOL_BYTES / 2);
		for (uint32_t r = first; r < READERS; r++) {
			if (readers[r].is_woken && (dp_prefetcher_is_full(readers[r].prefetcher) ||
						    qr_prng_below(&fake->prng, 4) == 0))
				take_batches(&readers[r]);
		}
	}
}

/** Expect that the readers from `first` on have read everything, and close all. */
static void close_readers(uint32_t first)
{
	for (uint32_t r = 0; r < READERS; r++) {
		assert_int_equal(readers[r].next[0] + readers[r].next[1],
				 r < first ? 0 : 2 * RECORDS);
		dp_prefetcher_destroy(readers[r].prefetcher);
	}
	assert_int_equal(pool.held_bytes + pool.holder_count + pool.line_count, 0);
	assert_int_equal(pool.fetch_count + pool.follow_count + pool.slot_count, 0);
	assert_int_equal(dp_pool_deadline(&pool), UINT64_MAX);
}

static void absent_readers_neither_fill_a_pool_nor_stop_the_others(void **state)
{
	(void)state;
	fake->loss_percent = 2;
	dp_pool_init(&pool, POOL_BYTES);
	for (uint32_t r = 0; r < READERS; r++) {
		open_reader(&readers[r], location);
		run_pool(READERS, 50);
	}
	assert_int_equal(dp_pool_deadline(&pool), UINT64_MAX);
	run_pool(READERS / 2, 5000);
	close_readers(READERS / 2);
}

static void readers_of_a_pool_advance_together_once_it_has_room(void **state)
{
	(void)state;
	dp_pool_init(&pool, POOL_BYTES);
	pool.unsent_bytes = POOL_BYTES;
	for (uint32_t r = 0; r < READERS; r++)
		open_reader(&readers[r], location);
	run_pool(0, 100);
	assert_int_equal(fake->received[1], 0);
	pool.unsent_bytes = 0;
	for (uint32_t turn = 0; turn < 5000 && readers[0].next[0] != RECORDS; turn++)
		run_pool(0, 1);
	for (uint32_t r = 0; r < READERS; r++)
		assert_true(readers[r].next[0] != 0 && readers[r].next[1] != 0);
	run_pool(0, 5000);
	close_readers(0);
}

static void a_dead_partition_does_not_keep_the_slots(void **state)
{
	const struct dp_location dead = {.group = FAKE_GROUP + 1, .replicas = 0x8, .node = 3};

	(void)state;
	fake->node_down[3] = true;
	dp_pool_init(&pool, POOL_BYTES);
	for (uint32_t r = 0; r < READERS; r++)
		open_reader(&readers[r], r < READERS - 1 ? dead : location);
	run_pool(READERS - 1, 2000);
	assert_true(pool.fetch_count < READERS / 2);
	close_readers(READERS - 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_full_queue_pauses_and_resumes),
		TEST(many_queues_take_turns_despite_losses),
		TEST(a_stopped_queue_moves_and_the_others_continue),
		TEST(a_queue_moves_to_a_preferred_replica_once_it_has_caught_up),
		TEST(an_error_ends_only_its_own_queue),
		TEST(a_loose_position_skips_deleted_records),
		TEST(a_following_queue_gets_what_a_producer_appends),
		TEST(large_records_take_turns_within_the_buffer),
		TEST(absent_readers_neither_fill_a_pool_nor_stop_the_others),
		TEST(readers_of_a_pool_advance_together_once_it_has_room),
		TEST(a_dead_partition_does_not_keep_the_slots),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

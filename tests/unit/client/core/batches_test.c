/*
 * The interface for batches, on a client without sockets. Every queue reads the fake's one log.
 */
#include "dataplane/client/core/client.h"
#include "tests/unit/client/machine/fake.h"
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

static void open_queues(uint32_t count, uint32_t burst_bytes)
{
	const struct dp_prefetch_config config = {
		.buffer_bytes = BUFFER_BYTES, .record_max_bytes = 4096, .burst_bytes = burst_bytes};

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
		fake_run(fake, DP_MS);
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
	open_queues(1, 0);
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
	for (uint32_t burst_bytes = 0; burst_bytes <= BUFFER_BYTES; burst_bytes += BUFFER_BYTES) {
		dp_prefetcher_destroy(prefetcher);
		open_queues(QUEUES_MAX, burst_bytes);
		expect_rest(QUEUES_MAX, (qr_offset[QUEUES_MAX]){0});
	}
}

static void a_stopped_queue_moves_and_the_others_continue(void **state)
{
	const struct dp_read_batch *borrowed;

	(void)state;
	open_queues(2, 0);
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

static void an_error_ends_only_its_own_queue(void **state)
{
	(void)state;
	fake->start = 100;
	open_queues(2, 0);
	positions[0].fetched = 100;
	expect_rest(1, (qr_offset[]){100});
	assert_int_equal(positions[0].error, QUORATE_OK);
	assert_int_equal(positions[1].error, QUORATE_OUT_OF_RANGE);
}

static void a_loose_position_skips_deleted_records(void **state)
{
	(void)state;
	open_queues(1, 0);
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
	open_queues(1, 0);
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

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_full_queue_pauses_and_resumes),
		TEST(many_queues_take_turns_despite_losses),
		TEST(a_stopped_queue_moves_and_the_others_continue),
		TEST(an_error_ends_only_its_own_queue),
		TEST(a_loose_position_skips_deleted_records),
		TEST(a_following_queue_gets_what_a_producer_appends),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

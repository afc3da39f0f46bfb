#include "consensus/wire/loan.h"
#include "dataplane/client/protocol/internal.h"
#include "tests/unit/client/protocol/fake.h"
#include "tests/unit/unit.h"

#include <stdlib.h>

#define SECOND ((qr_ns)1000000000)

static struct fake *fake;
static struct dp_fetcher *consumer;
static struct dp_fetcher_config config;
static qr_offset seen_next; /* delivered up to here */
static uint64_t seen_records;
static uint64_t seen_batches;

/** A record's content is a function of its offset. */
static uint32_t content(qr_offset offset, uint32_t size_max, uint8_t *data)
{
	struct qr_prng prng;
	uint32_t size_bytes;

	qr_prng_init(&prng, offset);
	size_bytes = (uint32_t)qr_prng_below(&prng, size_max + 1);
	for (uint32_t i = 0; i < size_bytes; i++)
		data[i] = (uint8_t)(offset * 29 + (uint64_t)i * 5 + (i >> 8));
	return size_bytes;
}

static void on_batch(void *context, const struct dp_read_batch *batch)
{
	struct qr_reader reader = qr_reader_over(batch->body.data, batch->body.size_bytes);

	assert_ptr_equal(context, &seen_next);
	assert_int_equal(batch->kind, WIRE_CHUNK_RECORDS);
	assert_true(batch->offset == seen_next);
	assert_true(batch->count != 0);
	for (uint32_t i = 0; i < batch->count; i++) {
		const struct fake_record *record = &fake->records[batch->offset + i];
		uint32_t size_bytes = qr_read_u32(&reader);
		const uint8_t *data = qr_read_bytes(&reader, size_bytes);

		assert_non_null(data);
		assert_int_equal(size_bytes, record->size_bytes);
		assert_memory_equal(data, record->data, size_bytes);
	}
	assert_int_equal(qr_reader_left(&reader), 0);
	seen_next += batch->count;
	seen_records += batch->count;
	seen_batches++;
}

static void put(uint32_t count, uint32_t size_max)
{
	static uint8_t data[1 << 21];

	while (count-- > 0) {
		uint32_t size_bytes = content(fake->record_count, size_max, data);

		fake_put(fake, data, size_bytes);
	}
}

static void start(uint64_t seed, uint32_t records, uint32_t size_max)
{
	fake = fake_create(seed, 1452);
	config = fake_consumer_config(on_batch, &seen_next);
	consumer = NULL;
	seen_next = 0;
	seen_records = 0;
	seen_batches = 0;
	put(records, size_max);
}

static void open_consumer(void)
{
	seen_next = config.from;
	consumer = fake_consumer(fake, &config);
	assert_non_null(consumer);
}

static void run_to_the_end(qr_ns limit_ns)
{
	qr_ns until_ns = fake->now_ns + limit_ns;

	while (fake->now_ns < until_ns && !dp_fetcher_is_done(consumer))
		fake_step(fake, fake->now_ns + SECOND / 100);
}

static int finish(void **state)
{
	(void)state;
	free(consumer);
	fake_destroy(fake);
	return 0;
}

static void everything_is_read_in_order(void **state)
{
	(void)state;
	start(1, 20000, 100);
	open_consumer();
	run_to_the_end(SECOND);
	assert_true(dp_fetcher_is_done(consumer));
	assert_int_equal(dp_fetcher_error(consumer), QR_OK);
	assert_true(seen_records == 20000);
	assert_true(dp_fetcher_next(consumer) == 20000);
	assert_true(dp_fetcher_committed(consumer) == 20000);
	assert_true(dp_client_stats(fake->client)->timeouts == 0);
}

/* It reads its log, perhaps for ever; any other replica will do. */
static void a_busy_replica_is_left(void **state)
{
	(void)state;
	start(2, 100, 100);
	config.prefer = 2;
	fake->node_busy[2] = true;
	open_consumer();
	run_to_the_end(SECOND);
	assert_true(dp_fetcher_is_done(consumer));
	assert_int_equal(dp_fetcher_error(consumer), QR_OK);
	assert_true(seen_records == 100);
	assert_true(fake->received[2] > 0);
}

static void on_gap_or_batch(void *context, const struct dp_read_batch *batch)
{
	(void)context;
	seen_next = batch->offset + batch->count;
}

/** Read until 10. A late answer from a base has no survivors below 20, in a log of 100 records. */
static void read_past_a_base(bool until_is_end, uint32_t after_base)
{
	const struct wire_records slice = {.kind = WIRE_CHUNK_BASE,
					   .count = 20,
					   .committed = 100,
					   .after_base = after_base,
					   .bulk = {(const uint8_t *)"", 0}};

	start(2, 100, 100);
	config.until = 10;
	config.until_is_end = until_is_end;
	config.attributes = true;
	config.on_batch = on_gap_or_batch;
	open_consumer();
	dp_fetcher_received(consumer, 1, &slice);
	run_to_the_end(SECOND);
	assert_true(dp_fetcher_is_done(consumer));
	assert_int_equal(dp_fetcher_error(consumer), QR_OK);
}

static void the_end_moves_past_a_base_and_no_further(void **state)
{
	read_past_a_base(true, 70);
	assert_int_equal(seen_next, 30);
	(void)finish(state);
	read_past_a_base(true, 0); /* the base reaches the end */
	assert_int_equal(seen_next, 100);
	(void)finish(state);
	read_past_a_base(false, 70);
	assert_int_equal(seen_next, 10);
}

static void an_empty_log_ends_at_once(void **state)
{
	(void)state;
	start(2, 0, 0);
	open_consumer();
	run_to_the_end(SECOND / 100);
	assert_true(dp_fetcher_is_done(consumer));
	assert_int_equal(dp_fetcher_error(consumer), QR_OK);
}

static void losses_doubles_and_reordering_do_no_harm(void **state)
{
	(void)state;
	for (uint64_t seed = 0; seed < 20; seed += SEED_STEP) {
		start(seed, 5000, 300);
		fake->loss_percent = (unsigned)(seed * 3 / 2);
		fake->double_percent = (unsigned)(seed * 5 / 2);
		fake->delay_max_ns = 20000 + seed * 20000;
		open_consumer();
		run_to_the_end(100 * SECOND);
		assert_int_equal(dp_fetcher_error(consumer), QR_OK);
		assert_true(seen_records == 5000);
		(void)finish(NULL);
	}
	start(0, 0, 0);
}

static void large_records_come_in_pieces(void **state)
{
	(void)state;
	for (uint64_t seed = 0; seed < 5; seed++) {
		start(10 + seed, 40, 1 << 19);
		fake->loss_percent = (unsigned)(seed + 1) / 2;
		fake->delay_max_ns = seed == 4 ? 60000 : 20000;
		open_consumer();
		run_to_the_end(100 * SECOND);
		assert_int_equal(dp_fetcher_error(consumer), QR_OK);
		assert_true(seen_records == 40);
		(void)finish(NULL);
	}
	start(0, 0, 0);
}

static void reading_begins_and_ends_where_asked(void **state)
{
	(void)state;
	start(20, 1000, 100);
	config.from = 123;
	config.until = 456;
	open_consumer();
	run_to_the_end(SECOND);
	assert_true(dp_fetcher_is_done(consumer));
	assert_true(seen_next == 456);
	assert_true(seen_records == 333);
}

static void an_empty_or_reversed_range_gives_no_record(void **state)
{
	static const qr_offset ranges[][2] = {{50, 50}, {50, 20}, {100, 100}, {100, 20}};

	for (size_t r = 0; r < sizeof(ranges) / sizeof(ranges[0]); r++) {
		if (r != 0)
			(void)finish(state);
		start(20, 100, 100);
		config.from = ranges[r][0];
		config.until = ranges[r][1];
		open_consumer();
		run_to_the_end(SECOND);
		assert_true(dp_fetcher_is_done(consumer));
		assert_int_equal(dp_fetcher_error(consumer), QR_OK);
		assert_int_equal(seen_records, 0);
	}
}

static void what_is_not_there_yet_is_waited_for(void **state)
{
	(void)state;
	start(21, 100, 100);
	config.until = 150;
	open_consumer();
	fake_run(fake, SECOND / 100);
	assert_true(seen_next == 100);
	assert_false(dp_fetcher_is_done(consumer));
	put(100, 100);
	fake_run(fake, SECOND / 100);
	assert_true(seen_next == 150);
	assert_true(dp_fetcher_is_done(consumer));
}

static void following_goes_on(void **state)
{
	(void)state;
	start(22, 100, 100);
	config.follow = true;
	open_consumer();
	for (unsigned i = 0; i < 50; i++) {
		fake_run(fake, SECOND / 100);
		put(10, 100);
	}
	fake_run(fake, SECOND / 100);
	assert_true(seen_next == 600);
	assert_false(dp_fetcher_is_done(consumer));
	/* The fake never holds a request: the client must not ask without a pause. */
	assert_true(dp_client_stats(fake->client)->tx_datagrams < 2000);
}

static void held_reads_do_not_delay_leaving_a_dead_replica(void **state)
{
	(void)state;
	start(34, 1, 100);
	config.follow = true;
	open_consumer();
	fake_run(fake, SECOND / 10);
	fake->delay_min_ns = fake->delay_max_ns = SECOND / 6; /* as if the node held each read */
	fake_run(fake, 5 * SECOND);
	fake->delay_min_ns = fake->delay_max_ns = SECOND / 10000;
	fake->node_down[1] = true;
	put(1, 100);
	fake_run(fake, SECOND * 3 / 4);
	assert_true(seen_next == 2);
}

/* What it has may not be all that there is. */
static void a_replica_that_hears_no_leader_is_left(void **state)
{
	(void)state;
	start(31, 100, 100);
	config.follow = true;
	config.prefer = 1;
	fake->node_alone[1] = true;
	open_consumer();
	fake_run(fake, SECOND / 10);
	put(10, 100);
	fake->lag[1] = 10;
	fake_run(fake, SECOND);
	assert_true(seen_next == 110);
	assert_false(dp_fetcher_is_done(consumer));
}

/* Following has no end for that. */
static void a_log_without_a_leader_is_waited_for(void **state)
{
	(void)state;
	start(32, 100, 100);
	config.follow = true;
	config.timeout_ns = SECOND;
	for (qr_node node = 1; node <= FAKE_NODES; node++)
		fake->node_alone[node] = true;
	open_consumer();
	fake_run(fake, 5 * SECOND);
	assert_false(dp_fetcher_is_done(consumer));
	assert_true(dp_client_stats(fake->client)->tx_datagrams < 500);
	put(10, 100);
	fake_run(fake, SECOND);
	assert_true(seen_next == 110);
}

static void another_replica_is_asked_when_one_is_silent(void **state)
{
	(void)state;
	start(23, 5000, 100);
	fake->node_down[1] = true;
	open_consumer();
	run_to_the_end(SECOND);
	assert_true(seen_records == 5000);
	assert_true(fake->received[2] + fake->received[3] != 0);
}

/* A control daemon follows its log with a timeout of two seconds, and its founders may be gone. */
static void a_follower_passes_silent_replicas_within_a_short_timeout(void **state)
{
	(void)state;
	start(33, 100, 100);
	config.follow = true;
	config.timeout_ns = SECOND;
	fake->node_down[1] = fake->node_down[2] = true;
	open_consumer();
	fake_run(fake, 2 * SECOND);
	assert_true(seen_next == 100);
	assert_false(dp_fetcher_is_done(consumer));
}

static void a_replica_that_lags_is_left(void **state)
{
	(void)state;
	start(24, 1000, 100);
	config.from = 600;
	config.prefer = 2;
	fake->lag[2] = 500;
	open_consumer();
	run_to_the_end(SECOND);
	assert_int_equal(dp_fetcher_error(consumer), QR_OK);
	assert_true(seen_next == 1000);
}

static void an_offset_beyond_the_end_is_an_error(void **state)
{
	(void)state;
	start(25, 10, 100);
	config.from = 11;
	open_consumer();
	run_to_the_end(SECOND);
	assert_int_equal(dp_fetcher_error(consumer), QR_OUT_OF_RANGE);
	assert_int_equal(dp_fetcher_start(consumer), 0);
	assert_true(seen_records == 0);
}

static void an_offset_before_the_start_is_an_error(void **state)
{
	(void)state;
	start(26, 100, 100);
	fake->start = 50;
	config.from = 49;
	open_consumer();
	run_to_the_end(SECOND);
	assert_int_equal(dp_fetcher_error(consumer), QR_OUT_OF_RANGE);
	assert_int_equal(dp_fetcher_start(consumer), 50);
}

static void what_is_given_up_while_it_is_read_names_the_new_start(void **state)
{
	(void)state;
	start(27, 100, 100);
	config.follow = true;
	open_consumer();
	run_to_the_end(SECOND);
	assert_true(seen_next == 100);
	dp_fetcher_pause(consumer, true);
	run_to_the_end(SECOND);
	put(100, 100);
	fake->start = 150;
	dp_fetcher_pause(consumer, false);
	run_to_the_end(SECOND);
	assert_true(dp_fetcher_is_done(consumer));
	assert_int_equal(dp_fetcher_error(consumer), QR_OUT_OF_RANGE);
	assert_int_equal(dp_fetcher_start(consumer), 150);
	assert_true(seen_next == 100);
}

static void without_any_node_the_wait_has_an_end(void **state)
{
	(void)state;
	start(27, 10, 100);
	fake->loss_percent = 100;
	config.timeout_ns = SECOND;
	open_consumer();
	run_to_the_end(5 * SECOND);
	assert_int_equal(dp_fetcher_error(consumer), QR_TIMED_OUT);
	assert_true(fake->now_ns < 4 * SECOND);
}

static void a_pause_stops_the_asking(void **state)
{
	uint64_t before;

	(void)state;
	start(28, 50000, 100);
	config.timeout_ns = SECOND;
	open_consumer();
	while (seen_records == 0)
		fake_step(fake, UINT64_MAX);
	dp_fetcher_pause(consumer, true);
	fake_run(fake, SECOND / 100);
	before = seen_records;
	fake_run(fake, 10 * SECOND);
	assert_true(seen_records == before && before < 50000);
	dp_fetcher_pause(consumer, false);
	run_to_the_end(SECOND);
	assert_true(seen_records == 50000);
	assert_int_equal(dp_fetcher_error(consumer), QR_OK);
}

static void a_record_larger_than_the_memory_for_it_is_an_error(void **state)
{
	static uint8_t data[5000];

	(void)state;
	start(29, 3, 100);
	fake_put(fake, data, sizeof(data));
	config.record_max_bytes = 4000;
	open_consumer();
	run_to_the_end(SECOND);
	assert_int_equal(dp_fetcher_error(consumer), QR_TOO_LARGE);
	assert_true(seen_next == 3);
}

/** A slice that lies about the lengths inside is not delivered, not even in part. */
static void a_slice_that_does_not_add_up_is_dropped(void **state)
{
	static const uint8_t lies[][12] = {
		{4, 0, 0, 0, 'a', 'b', 'c', 'd', 1, 0, 0, 0}, /* the second leaves the slice */
		{1, 0, 0, 0, 'a', 1, 0, 0, 0, 'b', 'c', 'd'}, /* bytes are left over */
		{255, 255, 255, 255, 1, 0, 0, 0, 0, 0, 0, 0}, /* as long as can be */
	};
	const struct wire_header header = {.from = 1, .cluster = FAKE_CLUSTER};

	(void)state;
	start(30, 10, 100);
	config.follow = true;
	open_consumer();
	fake_run(fake, SECOND / 100);
	assert_true(seen_next == 10);
	for (unsigned i = 0; i < 3; i++) {
		const struct wire_records records = {
			.offset = 10,
			.count = 2,
			.committed = 100,
			.bulk = {lies[i], sizeof(lies[i])},
		};
		uint8_t bytes[WIRE_DATAGRAM_MIN];

		/* Which request is under way is in the client: try those that it may have sent. */
		for (uint64_t serial = 0; serial < 64; serial++) {
			struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));
			struct wire_records guess = records;

			guess.request = fake->last_read_request - (serial << 8);
			wire_begin(&writer);
			wire_put_records(&writer, FAKE_GROUP, &guess);
			qr_write_bytes(&writer, lies[i], sizeof(lies[i]));
			fake_deliver(fake, bytes, wire_finish(&writer, &header));
		}
	}
	assert_true(seen_next == 10);
	put(10, 100);
	fake_run(fake, SECOND / 10);
	assert_true(seen_next == 20);
}

static void small_datagrams_pass_where_large_ones_are_lost(void **state)
{
	(void)state;
	start(40, 2000, 3000);
	fake->path_max = 1232;
	open_consumer();
	run_to_the_end(SECOND);
	assert_int_equal(dp_fetcher_error(consumer), QR_OK);
	assert_true(seen_next == 2000);
}

/* Only the short last slice of each answer passes. */
static void useless_slices_do_not_extend_the_timeout(void **state)
{
	static const uint8_t data[1400];

	(void)state;
	start(42, 0, 0);
	fake_put(fake, data, sizeof(data));
	fake->path_max = 1000;
	config.timeout_ns = SECOND;
	open_consumer();
	run_to_the_end(SECOND + SECOND / 50);
	assert_int_equal(dp_fetcher_error(consumer), QR_TIMED_OUT);
}

static void a_long_round_trip_is_learnt(void **state)
{
	(void)state;
	start(43, 100, 100);
	fake->delay_min_ns = fake->delay_max_ns = SECOND / 10;
	open_consumer();
	run_to_the_end(2 * SECOND);
	assert_true(dp_fetcher_is_done(consumer));
	assert_int_equal(dp_fetcher_error(consumer), QR_OK);
}

/** Node 1 is the only one that answers, and cannot serve offset 60, until the others return. */
static void check_outage_then_success(void)
{
	config.from = 60;
	config.timeout_ns = SECOND;
	fake->leader = fake->hint = 2;
	for (unsigned is_healed = 0; is_healed < 2; is_healed++) {
		fake->node_down[2] = fake->node_down[3] = true;
		open_consumer();
		run_to_the_end(SECOND / 2);
		assert_false(dp_fetcher_is_done(consumer));
		fake->node_down[2] = !is_healed;
		run_to_the_end(SECOND / 2 + SECOND / 20);
		assert_true(dp_fetcher_is_done(consumer));
		assert_int_equal(dp_fetcher_error(consumer), is_healed ? QR_OK : QR_NO_QUORUM);
		dp_fetcher_remove(consumer);
		free(consumer);
		consumer = NULL;
	}
	assert_true(seen_next == 100);
}

static void one_lagging_replica_proves_no_wrong_offset(void **state)
{
	(void)state;
	start(44, 100, 100);
	fake->lag[1] = 50;
	check_outage_then_success();
}

static void one_damaged_replica_proves_no_corruption(void **state)
{
	(void)state;
	start(45, 100, 100);
	fake->read_error[1] = QR_CORRUPT;
	check_outage_then_success();
}

static void a_stuck_replica_does_not_hide_known_records(void **state)
{
	(void)state;
	start(46, 100, 100);
	fake->lag[1] = 40;
	config.until = config.known_end = 100;
	check_outage_then_success();
}

static void a_cut_off_replica_does_not_hide_known_records(void **state)
{
	(void)state;
	start(47, 100, 100);
	fake->lag[1] = 40;
	fake->node_alone[1] = true;
	config.until = config.known_end = 100;
	check_outage_then_success();
}

/* After a restart, no replica knows what is committed until one of them leads. */
static void replicas_without_a_leader_prove_no_wrong_offset(void **state)
{
	(void)state;
	start(48, 100, 100);
	fake->lag[1] = fake->lag[2] = fake->lag[3] = 50;
	fake_elect(fake, 0);
	config.from = 60;
	open_consumer();
	run_to_the_end(SECOND);
	assert_false(dp_fetcher_is_done(consumer));
	memset(fake->lag, 0, sizeof(fake->lag));
	run_to_the_end(SECOND);
	assert_true(seen_next == 100);
}

static void damage_on_every_replica_is_an_error(void **state)
{
	(void)state;
	start(49, 100, 100);
	fake->read_error[1] = fake->read_error[2] = fake->read_error[3] = QR_CORRUPT;
	open_consumer();
	run_to_the_end(SECOND / 10);
	assert_int_equal(dp_fetcher_error(consumer), QR_CORRUPT);
}

static void a_consumer_that_needs_a_leader_tries_each_replica_once(void **state)
{
	(void)state;
	start(50, 0, 0);
	fake->node_alone[1] = fake->node_alone[2] = fake->node_alone[3] = true;
	config.needs_leader = true;
	open_consumer();
	run_to_the_end(SECOND / 10);
	assert_int_equal(dp_fetcher_error(consumer), QR_AGAIN);
	assert_true(fake->received[2] != 0 && fake->received[3] != 0);
}

/** Answer the current request with a loan of one empty record. */
static void lend(qr_node from, uint64_t generation, uint64_t records_at)
{
	uint8_t bulk[WIRE_LOAN_BYTES];
	struct qr_writer writer = qr_writer_over(bulk, sizeof(bulk));

	wire_put_loan(&writer, &(struct wire_loan){generation, 0, records_at, 4});
	dp_fetcher_received(consumer, from,
			    &(struct wire_records){.request = consumer->request,
						   .offset = seen_next,
						   .count = 1,
						   .committed = 9,
						   .last = true,
						   .is_lent = true,
						   .bulk = {bulk, sizeof(bulk)}});
}

/** True if the request that is due now ends with a BORROW. */
static bool asks_for_loans(void)
{
	uint8_t bytes[1452];
	struct dp_client_tx tx = {.data = bytes, .capacity_bytes = sizeof(bytes)};

	dp_scheduler_renew(&fake->client->scheduler, consumer);
	assert_int_equal(dp_client_poll(fake->client, fake->now_ns, &tx, 1), 1);
	return bytes[tx.size_bytes - 16] == WIRE_BORROW;
}

static void a_void_loan_is_followed_by_an_ordinary_read(void **state)
{
	static const uint64_t memory[] = {5, 0};
	static uint8_t copy[4];
	static const struct dp_lender lender = {
		1, 77, {(const void *)memory, sizeof(memory)}, copy};

	(void)state;
	start(1, 9, 0);
	config.prefer = 1;
	config.attributes = true;
	config.lender = &lender;
	open_consumer();
	assert_true(asks_for_loans());
	lend(1, 4, 8); /* revoked */
	assert_false(asks_for_loans());
	lend(2, 5, 8); /* of another node */
	assert_false(asks_for_loans());
	lend(1, 5, UINT64_MAX - 1);
	assert_false(asks_for_loans());
	assert_int_equal(seen_records, 0);
	lend(1, 5, 8);
	assert_int_equal(seen_records, 1);
	assert_true(asks_for_loans());
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(everything_is_read_in_order, finish),
		cmocka_unit_test_teardown(a_busy_replica_is_left, finish),
		cmocka_unit_test_teardown(the_end_moves_past_a_base_and_no_further, finish),
		cmocka_unit_test_teardown(an_empty_log_ends_at_once, finish),
		cmocka_unit_test_teardown(losses_doubles_and_reordering_do_no_harm, finish),
		cmocka_unit_test_teardown(large_records_come_in_pieces, finish),
		cmocka_unit_test_teardown(reading_begins_and_ends_where_asked, finish),
		cmocka_unit_test_teardown(an_empty_or_reversed_range_gives_no_record, finish),
		cmocka_unit_test_teardown(what_is_not_there_yet_is_waited_for, finish),
		cmocka_unit_test_teardown(following_goes_on, finish),
		cmocka_unit_test_teardown(held_reads_do_not_delay_leaving_a_dead_replica, finish),
		cmocka_unit_test_teardown(a_replica_that_hears_no_leader_is_left, finish),
		cmocka_unit_test_teardown(a_log_without_a_leader_is_waited_for, finish),
		cmocka_unit_test_teardown(another_replica_is_asked_when_one_is_silent, finish),
		cmocka_unit_test_teardown(a_follower_passes_silent_replicas_within_a_short_timeout,
					  finish),
		cmocka_unit_test_teardown(a_replica_that_lags_is_left, finish),
		cmocka_unit_test_teardown(an_offset_beyond_the_end_is_an_error, finish),
		cmocka_unit_test_teardown(an_offset_before_the_start_is_an_error, finish),
		cmocka_unit_test_teardown(what_is_given_up_while_it_is_read_names_the_new_start,
					  finish),
		cmocka_unit_test_teardown(without_any_node_the_wait_has_an_end, finish),
		cmocka_unit_test_teardown(a_pause_stops_the_asking, finish),
		cmocka_unit_test_teardown(a_record_larger_than_the_memory_for_it_is_an_error,
					  finish),
		cmocka_unit_test_teardown(a_slice_that_does_not_add_up_is_dropped, finish),
		cmocka_unit_test_teardown(small_datagrams_pass_where_large_ones_are_lost, finish),
		cmocka_unit_test_teardown(useless_slices_do_not_extend_the_timeout, finish),
		cmocka_unit_test_teardown(a_long_round_trip_is_learnt, finish),
		cmocka_unit_test_teardown(a_void_loan_is_followed_by_an_ordinary_read, finish),
		cmocka_unit_test_teardown(one_lagging_replica_proves_no_wrong_offset, finish),
		cmocka_unit_test_teardown(one_damaged_replica_proves_no_corruption, finish),
		cmocka_unit_test_teardown(a_stuck_replica_does_not_hide_known_records, finish),
		cmocka_unit_test_teardown(a_cut_off_replica_does_not_hide_known_records, finish),
		cmocka_unit_test_teardown(replicas_without_a_leader_prove_no_wrong_offset, finish),
		cmocka_unit_test_teardown(damage_on_every_replica_is_an_error, finish),
		cmocka_unit_test_teardown(a_consumer_that_needs_a_leader_tries_each_replica_once,
					  finish),
	};

	return cmocka_run_group_tests_name("client/consumer", tests, NULL, NULL);
}

/* Datagrams are as large as the node takes that they go to, and chunks as large as datagrams. */
#include "dataplane/client/protocol/internal.h"
#include "tests/unit/client/protocol/fake.h"
#include "tests/unit/unit.h"

#include <stdlib.h>

#define SECOND ((qr_ns)1000000000)
#define LARGE 16384u
#define SMALL 1280u
#define OLD 1452u /* for a node that does not say */

static struct fake *fake;
static struct dp_producer *producer;
static uint64_t done; /* records, in order, each once */

static void on_done(void *context, uint64_t sequence, uint32_t count, qr_offset offset,
		    enum qr_error error)
{
	(void)context;
	assert_int_equal(error, QR_OK);
	assert_true(sequence == done && offset == done);
	done += count;
}

static void start(uint32_t datagram_max)
{
	fake = fake_create(1, datagram_max);
	done = 0;
}

static void open_producer(uint32_t window_bytes)
{
	struct dp_producer_config config = fake_producer_config(on_done, NULL);

	config.window_bytes = window_bytes;
	producer = fake_producer(fake, &config);
	assert_non_null(producer);
	fake_run(fake, SECOND / 1000);
}

static int finish(void **state)
{
	(void)state;
	free(producer);
	fake_destroy(fake);
	return 0;
}

static void fill(uint64_t sequence, uint8_t *data, uint32_t size_bytes)
{
	for (uint32_t i = 0; i < size_bytes; i++)
		data[i] = (uint8_t)(sequence * 31 + (uint64_t)i * 7 + (i >> 8));
}

static void append(uint32_t size_bytes)
{
	static uint8_t data[1 << 20];
	uint64_t sequence = done + dp_producer_pending(producer);
	uint64_t got;

	fill(sequence, data, size_bytes);
	assert_int_equal(dp_producer_append(producer, data, size_bytes, &got), QR_OK);
	assert_true(got == sequence);
}

static void check_log(uint64_t count, uint32_t size_bytes)
{
	static uint8_t data[1 << 20];

	assert_true(done == count);
	assert_int_equal(fake->committed_records, count);
	for (uint64_t i = 0; i < count; i++) {
		fill(i, data, size_bytes);
		assert_int_equal(fake->records[i].size_bytes, size_bytes);
		assert_memory_equal(fake->records[i].data, data, size_bytes);
	}
}

static void ignore_answer(void *context, const struct dp_answer *answer)
{
	(void)context;
	assert_int_equal(answer->error, QR_OK);
}

/** Returns the limit of node 2 after a description from `node`, which names no limits. */
static uint32_t limit_after_asking(qr_node node)
{
	const struct dp_question question = {
		.node = node, .timeout_ns = SECOND, .on_answer = ignore_answer};

	assert_int_equal(dp_client_ask_describe(fake->client, &question), QR_OK);
	fake_run(fake, SECOND / 10);
	return dp_client_datagram_max(fake->client, 2);
}

/** The other nodes do not know that the client shares a machine with node 2. */
static void only_a_node_itself_lowers_its_limit(void **state)
{
	(void)state;
	start(LARGE);
	open_producer(32768);
	assert_int_equal(limit_after_asking(2), OLD);
	fake->client->nodes[2].datagram_max = LARGE;
	assert_int_equal(limit_after_asking(1), LARGE);
	assert_int_equal(limit_after_asking(2), OLD);
}

/** A leader goes while it has a part of the record, and the next one takes other datagrams. */
static void a_record_in_pieces_goes_on_at_a_leader_with_another_limit(void **state)
{
	const uint32_t size_bytes = 300000;

	(void)state;
	start(LARGE);
	fake_announce(fake, 2, SMALL);
	fake_announce(fake, 3, 0);
	open_producer(32768); /* so pieces are paced */
	for (uint64_t number = 1; number <= 6; number++) {
		unsigned before = fake->pieces;

		append(size_bytes);
		while (fake->pieces < before + 3)
			fake_step(fake, fake->now_ns + SECOND);
		assert_true(done == number - 1);
		fake_elect(fake, (qr_node)(number % FAKE_NODES + 1));
		fake_run(fake, SECOND);
		assert_true(done == number);
	}
	check_log(6, size_bytes);
	assert_int_equal(fake->largest[1], LARGE);
	assert_int_equal(fake->largest[2], SMALL);
	assert_int_equal(fake->largest[3], OLD);
}

/** Each chunk is one datagram of whoever leads, also behind a leader that took more, or less. */
static void chunks_follow_the_leader(void **state)
{
	static const uint32_t limits[] = {[1] = LARGE, [2] = SMALL, [3] = OLD};

	(void)state;
	start(LARGE);
	fake_announce(fake, 2, SMALL);
	fake_announce(fake, 3, 0);
	open_producer(0);
	for (qr_node leader = 1; leader <= FAKE_NODES; leader++) {
		uint32_t chunks;

		fake_elect(fake, leader);
		append(100);
		fake_run(fake, SECOND); /* by now the producer knows who leads */
		fake->pieces = 0;
		chunks = fake->chunk_count;
		for (unsigned i = 0; i < 400; i++)
			append(100);
		fake_run(fake, SECOND);
		assert_int_equal(fake->pieces, 0);
		assert_true(fake->chunk_count - chunks <= 400 * 104 / (limits[leader] - 200) + 1);
		assert_true(fake->largest[leader] > limits[leader] - 110);
	}
	check_log((uint64_t)FAKE_NODES * 401, 100);
}

/** What a user says goes for nodes that say nothing, and is a bound for the others. */
static void a_node_without_a_known_size_gets_datagrams_that_fit_anywhere(void **state)
{
	struct dp_client_config config = dp_client_config_default();
	struct qr_arena arena;
	struct dp_client *client;
	void *memory;

	(void)state;
	start(LARGE);
	open_producer(0);
	config.datagram_max = 9000;
	config.random_seed = 1;
	qr_arena_init(&arena, NULL, 0);
	(void)dp_client_create(&arena, &config, 1);
	memory = aligned_alloc(64, (arena.used_bytes + 63) / 64 * 64);
	assert_non_null(memory);
	qr_arena_init(&arena, memory, arena.used_bytes);
	client = dp_client_create(&arena, &config, 1);
	for (qr_node node = 1; node <= 3; node++) {
		static const uint16_t told[] = {[1] = 0, [2] = LARGE, [3] = SMALL};

		dp_client_set_node(client, &(struct wire_endpoint){.node = node,
								   .cores = 1,
								   .datagram_max = told[node]});
	}
	assert_int_equal(dp_client_datagram_max(client, 1), 1452);
	assert_int_equal(dp_client_datagram_max(client, 2), 9000);
	assert_int_equal(dp_client_datagram_max(client, 3), SMALL);
	free(memory);
}

static void reply(const struct wire_chunk_reply *reply)
{
	const struct wire_header header = {.from = 1, .cluster = FAKE_CLUSTER};
	uint8_t bytes[WIRE_DATAGRAM_MIN];
	struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));

	wire_begin(&writer);
	wire_put_chunk_reply(&writer, FAKE_GROUP, reply);
	fake_deliver(fake, bytes, wire_finish(&writer, &header));
}

/**
 * A chunk is being sent again in pieces when its answer comes, and the one before it is unanswered
 * still, since that answer was lost: the next chunk begins at its beginning.
 */
static void a_copy_that_is_not_needed_any_more_leaves_no_trace(void **state)
{
	struct wire_chunk_reply from_node;

	(void)state;
	start(SMALL);
	open_producer(65536);
	append(10); /* confirms the leader */
	fake_run(fake, SECOND / 100);
	fake->hold_commits = true;
	append(10);
	fake_step(fake, fake->now_ns + 1000);
	append(20000);
	fake_step(fake, fake->now_ns + 1000);
	append(10);
	fake_run(fake, SECOND / 1000);
	assert_int_equal(fake->chunk_count, 4);
	from_node = (struct wire_chunk_reply){.session = fake->sessions[0].id,
					      .owner = wire_session_owner(fake->sessions[0].nonce),
					      .status = QR_GAP,
					      .sequence = 3,
					      .expected = 2};
	reply(&from_node);
	assert_int_equal(producer->next, 2);
	producer->burst_bytes = producer->allowed_bytes - 5000; /* of others: a pause is near */
	fake_step(fake, fake->now_ns + 1000);
	assert_int_equal(producer->next, 2);
	assert_in_range(producer->piece_at, 5000, 10000);
	from_node.status = QR_OK;
	from_node.expected = 4;
	from_node.answer_count = 1;
	from_node.answers[0] =
		(struct wire_answer){2, 1, fake->chunks[2].crc, fake->chunks[2].offset};
	reply(&from_node);
	fake_run(fake, SECOND / 1000); /* the last chunk again, whole */
	fake->hold_commits = false;
	fake_commit(fake);
	fake_run(fake, SECOND);
	assert_true(done == 4);
}

static void appends_find_a_size_that_passes_and_try_the_full_size_again_later(void **state)
{
	(void)state;
	start(OLD);
	fake->path_max = 1232;
	open_producer(0);
	for (unsigned i = 0; i < 50; i++)
		append(1300);
	fake_run(fake, SECOND);
	check_log(50, 1300);
	fake->path_max = 0;
	fake_run(fake, 60 * SECOND);
	fake->pieces = 0;
	append(1300);
	fake_run(fake, SECOND);
	check_log(51, 1300);
	assert_int_equal(fake->pieces, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(a_record_in_pieces_goes_on_at_a_leader_with_another_limit,
					  finish),
		cmocka_unit_test_teardown(only_a_node_itself_lowers_its_limit, finish),
		cmocka_unit_test_teardown(chunks_follow_the_leader, finish),
		cmocka_unit_test_teardown(
			a_node_without_a_known_size_gets_datagrams_that_fit_anywhere, finish),
		cmocka_unit_test_teardown(a_copy_that_is_not_needed_any_more_leaves_no_trace,
					  finish),
		cmocka_unit_test_teardown(
			appends_find_a_size_that_passes_and_try_the_full_size_again_later, finish),
	};

	return cmocka_run_group_tests_name("client/datagram", tests, NULL, NULL);
}

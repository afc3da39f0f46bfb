/* What a transactor's participants queue when their sessions fail. The test plays the leaders. */
#include "dataplane/client/protocol/internal.h"
#include "dataplane/client/protocol/transactor.h"
#include "tests/unit/client/protocol/fake.h"
#include "tests/unit/unit.h"

#include <stdlib.h>

#define MS ((qr_ns)1000000)
#define ARENA_BYTES (1u << 20)

static struct fake *fake;
static void *memory;
static struct dp_transactor transactor;
static struct dp_participant *home, *other;

static void turn(void)
{
	fake->now_ns += 50 * MS;
	dp_transactor_turn(&transactor, fake->now_ns);
}

static void open_session(struct dp_participant *participant)
{
	const struct wire_session_reply reply = {.session = 0x100,
						 .fence.is_present = true,
						 .window_chunks = 2,
						 .record_max_bytes = 1u << 20,
						 .chunk_max_bytes = 1u << 20};

	dp_producer_opened(participant->producer, 1, &reply);
	assert_true(dp_producer_is_open(participant->producer));
}

static void acknowledge(struct dp_participant *participant)
{
	struct dp_producer *producer = participant->producer;

	for (uint64_t number = producer->first; number < producer->closed; number++) {
		dp_producer_chunk(producer, number)->sends = 1;
		dp_producer_chunk(producer, number)->answered = true;
		dp_producer_chunk(producer, number)->offset = WIRE_PART_ANSWER;
	}
	dp_producer_complete(producer);
}

static void begin_with_both(void)
{
	const struct wire_record record = {0};

	dp_transactor_begin(&transactor, fake->now_ns);
	assert_int_equal(dp_transactor_enlist(&transactor, home), QR_OK);
	assert_int_equal(dp_transactor_enlist(&transactor, other), QR_OK);
	assert_int_equal(dp_transactor_add(&transactor, home, &record), QR_OK);
	assert_int_equal(dp_transactor_add(&transactor, other, &record), QR_OK);
}

/** Commit a transaction. Both marks are then queued, and neither is acknowledged. */
static int begin(void **state)
{
	const struct dp_transactor_config config = {60000 * MS, 1000, 4096, NULL};
	struct dp_participant_config partition = {
		.group = 1, .replicas = 0xe, .leader = 1, .record_max_bytes = 100};
	struct qr_arena arena;

	(void)state;
	fake = fake_create(1, 1452);
	memory = aligned_alloc(64, ARENA_BYTES);
	qr_arena_init(&arena, memory, ARENA_BYTES);
	dp_transactor_init(&transactor, fake->client, &config);
	home = dp_participant_create(&arena, &transactor, &partition);
	partition.group = 2;
	other = dp_participant_create(&arena, &transactor, &partition);
	begin_with_both();
	dp_transactor_commit(&transactor);
	turn();
	open_session(home);
	open_session(other);
	turn();
	acknowledge(home);
	acknowledge(other);
	turn();
	assert_int_equal(transactor.phase, DP_TRANSACTOR_IDLE);
	assert_int_equal(transactor.error, QR_OK);
	return 0;
}

static int end(void **state)
{
	(void)state;
	fake_destroy(fake);
	free(memory);
	return 0;
}

static void parts_are_forgotten_once_all_marks_are_durable(void **state)
{
	(void)state;
	acknowledge(home);
	turn();
	assert_int_equal(dp_producer_pending(home->producer), 0);
	acknowledge(other);
	turn();
	assert_int_equal(dp_producer_pending(home->producer), 1);
	assert_int_equal(dp_producer_pending(other->producer), 1);
}

static void no_part_is_forgotten_if_a_session_ends_before_its_mark(void **state)
{
	(void)state;
	acknowledge(home);
	dp_producer_end(other->producer, QR_EXPIRED);
	turn();
	turn();
	assert_int_equal(dp_producer_pending(home->producer), 0);
	assert_true(dp_transactor_is_settled(&transactor));
}

static void no_part_begins_before_the_homes(void **state)
{
	(void)state;
	begin_with_both();
	(void)dp_transactor_flush(&transactor);
	turn(); /* fills the home's window */
	dp_transactor_abort(&transactor, QR_ABORTED);
	acknowledge(other);
	begin_with_both();
	(void)dp_transactor_flush(&transactor);
	turn();
	assert_false(home->has_chunks);
	assert_false(other->has_chunks);
	acknowledge(home);
	turn();
	assert_true(home->has_chunks);
	assert_true(other->has_chunks);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(parts_are_forgotten_once_all_marks_are_durable,
						begin, end),
		cmocka_unit_test_setup_teardown(
			no_part_is_forgotten_if_a_session_ends_before_its_mark, begin, end),
		cmocka_unit_test_setup_teardown(no_part_begins_before_the_homes, begin, end),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

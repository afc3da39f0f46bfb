/* A producer that pauses, and one that leaves: what becomes of their sessions. */
#include "consensus/wire/client.h"
#include "dataplane/client/protocol/internal.h"
#include "tests/unit/client/protocol/fake.h"
#include "tests/unit/unit.h"

#include <stdlib.h>

#define SECOND ((qr_ns)1000000000)
#define MS ((qr_ns)1000000)
#define RECORDS_MAX 4000
#define SEEDS 60

static struct fake *fake;
static struct dp_producer *producer;
static qr_offset offsets[RECORDS_MAX];
static uint64_t appended;
static uint64_t done;
static enum qr_error ended;

static void on_done(void *context, uint64_t sequence, uint32_t count, qr_offset offset,
		    enum qr_error error)
{
	(void)context;
	assert_true(sequence == done);
	done += count;
	if (error != QR_OK)
		ended = error;
	for (uint32_t i = 0; i < count; i++)
		offsets[sequence + i] = offset + i;
}

static void start(uint64_t seed)
{
	const struct dp_producer_config config = fake_producer_config(on_done, NULL);

	fake = fake_create(seed, 1452);
	producer = fake_producer(fake, &config);
	appended = 0;
	done = 0;
	ended = QR_OK;
	fake_run(fake, MS);
	assert_true(dp_producer_is_open(producer));
}

static int finish(void **state)
{
	(void)state;
	free(producer);
	fake_destroy(fake);
	return 0;
}

static void append(uint64_t count)
{
	for (; count > 0; count--) {
		uint64_t sequence;

		if (dp_producer_append(producer, &appended, sizeof(appended), &sequence) != QR_OK)
			return;
		assert_true(sequence == appended++);
	}
}

static void await(uint64_t count)
{
	qr_ns end_ns = fake->now_ns + 60 * SECOND;

	while (done < count && ended == QR_OK) {
		assert_true(fake->now_ns < end_ns);
		fake_step(fake, end_ns);
	}
}

/** The log holds every record once, in order, where the answers said. */
static void check_log(void)
{
	uint64_t at = 0;

	assert_int_equal(ended, QR_OK);
	assert_true(done == appended);
	assert_int_equal(fake->committed_records, appended);
	for (; at < appended; at++) {
		assert_true(offsets[at] == at);
		assert_memory_equal(fake->records[at].data, &at, sizeof(at));
	}
}

static void a_session_that_expired_in_a_pause_is_opened_anew(void **state)
{
	(void)state;
	start(1);
	for (unsigned round = 1; round <= 5; round++) {
		append(10);
		await(appended);
		fake_run(fake, SECOND);
		fake_expire_quiet(fake);
		assert_int_equal(fake->session_count, round);
		assert_true(dp_producer_is_open(producer));
	}
	append(1);
	await(appended);
	check_log();
}

static void a_pause_costs_a_question_and_keeps_the_session(void **state)
{
	unsigned received;

	(void)state;
	start(2);
	append(1);
	await(1);
	received = fake->received[1];
	fake_run(fake, SECOND);
	assert_int_equal(fake->received[1], received); /* nobody asks while nothing is appended */
	append(1);
	await(2);
	assert_int_equal(fake->received[1], received + 2);
	append(1);
	await(3);
	assert_int_equal(fake->received[1], received + 3);
	assert_int_equal(fake->session_count, 1);
	check_log();
}

/** Then nobody can say whether it is in the log. */
static void a_session_that_expires_with_something_unanswered_ends_the_producer(void **state)
{
	(void)state;
	start(3);
	fake->loss_percent = 100;
	append(1);
	fake_step(fake, fake->now_ns + MS / 100);
	fake->loss_percent = 0;
	fake->sessions[0].expired = true;
	await(1);
	assert_int_equal(ended, QR_EXPIRED);
	assert_int_equal(fake->committed_records, 0);
}

/** It had been heard long before the chunk came, says the leader. */
static void what_came_too_late_for_its_session_goes_to_another_one(void **state)
{
	(void)state;
	start(6);
	append(5);
	await(5);
	fake->quiet_us = WIRE_SESSION_QUIET_MS * 1000;
	fake->sessions[0].expired = true;
	append(500);
	await(505);
	assert_int_equal(fake->session_count, 2);
	check_log();
}

/** The first copy could have been taken before the session expired. */
static void what_was_sent_long_ago_is_not_sent_again_to_another_session(void **state)
{
	(void)state;
	start(7);
	fake->quiet_us = WIRE_SESSION_QUIET_MS * 1000;
	fake->hold_commits = true;
	append(1);
	fake_run(fake, 10 * MS);
	assert_int_equal(fake->record_count, 1);
	fake->loss_percent = 100;
	fake_commit(fake);
	fake_run(fake, WIRE_SESSION_QUIET_MS * MS);
	fake_expire_quiet(fake);
	fake->loss_percent = 0;
	await(1);
	assert_int_equal(ended, QR_EXPIRED);
	assert_int_equal(fake->committed_records, 1);
}

static void pauses_losses_and_expiries_lose_and_double_nothing(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		start(seed);
		fake->loss_percent = 15;
		fake->double_percent = 15;
		fake->delay_max_ns = 5 * MS;
		for (unsigned round = 0; round < 40; round++) {
			append(1 + qr_prng_below(&fake->prng, 60));
			if (qr_prng_below(&fake->prng, 3) != 0)
				await(appended);
			fake_run(fake, qr_prng_below(&fake->prng, SECOND));
			if (qr_prng_below(&fake->prng, 8) == 0)
				fake_elect(fake, (qr_node)(1 + qr_prng_below(&fake->prng, 3)));
			fake_expire_quiet(fake);
		}
		await(appended);
		check_log();
		if (seed != SEEDS)
			(void)finish(NULL);
	}
}

/* The first session's answer comes a second time, when the producer asks for its second one. */
static void an_old_answer_leads_back_to_no_old_session(void **state)
{
	const struct wire_header header = {
		.source = WIRE_FROM_CLIENT, .from = 1, .cluster = FAKE_CLUSTER, .incarnation = 1};
	struct wire_session_reply late = {.status = QR_OK};
	uint8_t bytes[256];
	struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));

	(void)state;
	start(40);
	fake->quiet_us = WIRE_SESSION_QUIET_MS * 1000;
	late.nonce[0] = producer->nonce[0];
	late.nonce[1] = producer->nonce[1];
	late.session = producer->session;
	late.window_chunks = fake->window_chunks;
	late.record_max_bytes = fake->record_max_bytes;
	late.chunk_max_bytes = 1u << 20;
	append(1);
	await(1);
	fake_run(fake, SECOND);
	fake_expire_quiet(fake);
	append(1);
	await(2);
	fake_run(fake, SECOND / 2 - 1000);
	append(1);
	fake_step(fake, fake->now_ns + 1000); /* it asks whether its session is open */
	wire_begin(&writer);
	wire_put_session_reply(&writer, FAKE_GROUP, &late);
	fake_deliver(fake, bytes, wire_finish(&writer, &header));
	await(3);
	check_log();
	assert_int_equal(fake->committed_records, 3);
}

static void who_leaves_frees_its_session(void **state)
{
	(void)state;
	start(4);
	append(5);
	await(5);
	fake_run(fake, SECOND);
	fake_expire_quiet(fake);
	append(5);
	await(10);
	assert_int_equal(fake->session_count, 2); /* its sequences begin anew: the end is the 5th */
	assert_true(fake_leave(fake, producer));
	dp_producer_remove(producer);
	fake_run(fake, MS);
	assert_true(fake->sessions[1].left);
	check_log();
}

static void who_was_never_open_leaves_without_a_word(void **state)
{
	const struct dp_producer_config config = fake_producer_config(on_done, NULL);
	struct dp_producer *other;

	(void)state;
	start(5);
	fake->loss_percent = 100;
	other = fake_producer(fake, &config);
	fake_run(fake, MS);
	assert_false(dp_producer_is_open(other));
	assert_false(fake_leave(fake, other));
	dp_producer_remove(other);
	free(other);
}

/* Another partition's producer has shown that the node sends receipts. */
static void chunks_grow_only_once_the_nodes_limit_is_known(void **state)
{
	const struct dp_producer_config config = fake_producer_config(on_done, NULL);
	struct dp_flow flow = {.has_receipts = true};

	(void)state;
	fake = fake_create(1, 1452);
	producer = fake_producer(fake, &config);
	producer->flow = &flow;
	appended = 0;
	append(RECORDS_MAX);
	assert_in_range(producer->closed, 10, RECORDS_MAX);
	for (uint64_t c = 0; c < producer->closed; c++)
		assert_in_range(dp_producer_chunk(producer, c)->body_bytes, 1, 1452);
}

static void a_replacement_opens_its_own_session_at_the_known_leader(void **state)
{
	(void)state;
	start(1);
	fake_elect(fake, 3);
	append(10);
	await(appended);
	check_log();
	dp_producer_replace(producer, fake_producer_config(on_done, NULL));
	assert_int_equal(producer->route.target, 3);
	appended = done = 0;
	append(5);
	await(appended);
	assert_int_equal(ended, QR_OK);
	assert_int_equal(fake->session_count, 2);
	assert_int_equal(fake->committed_records, 15);
	assert_int_equal(offsets[0], 10);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(a_session_that_expired_in_a_pause_is_opened_anew, finish),
		cmocka_unit_test_teardown(a_pause_costs_a_question_and_keeps_the_session, finish),
		cmocka_unit_test_teardown(
			a_session_that_expires_with_something_unanswered_ends_the_producer, finish),
		cmocka_unit_test_teardown(what_came_too_late_for_its_session_goes_to_another_one,
					  finish),
		cmocka_unit_test_teardown(
			what_was_sent_long_ago_is_not_sent_again_to_another_session, finish),
		cmocka_unit_test_teardown(pauses_losses_and_expiries_lose_and_double_nothing,
					  finish),
		cmocka_unit_test_teardown(an_old_answer_leads_back_to_no_old_session, finish),
		cmocka_unit_test_teardown(chunks_grow_only_once_the_nodes_limit_is_known, finish),
		cmocka_unit_test_teardown(a_replacement_opens_its_own_session_at_the_known_leader,
					  finish),
		cmocka_unit_test_teardown(who_leaves_frees_its_session, finish),
		cmocka_unit_test_teardown(who_was_never_open_leaves_without_a_word, finish),
	};

	return cmocka_run_group_tests_name("client/session", tests, NULL, NULL);
}

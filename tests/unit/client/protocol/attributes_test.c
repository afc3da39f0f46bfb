/* Attributes in a log that cannot switch its format, and a client of many partitions. */
#include "dataplane/client/protocol/internal.h"
#include "tests/unit/client/protocol/fake.h"
#include "tests/unit/unit.h"

#include <stdlib.h>

#define SECOND ((qr_ns)1000000000)
#define MANY 200

static const uint8_t value[100];
static const struct wire_record keyed = {.value = {value, 10}, .has_key = true};

static struct fake *fake;
static struct dp_producer *producer;
static uint64_t done_ok;
static enum qr_error done_error;
static struct dp_answer answer_seen;

static void on_done(void *context, uint64_t sequence, uint32_t count, qr_offset offset,
		    enum qr_error error)
{
	(void)context;
	(void)sequence;
	(void)offset;
	done_ok += error == QR_OK ? count : 0;
	done_error = error;
}

static void on_answer(void *context, const struct dp_answer *answer)
{
	(void)context;
	answer_seen = *answer;
}

static int start(void **state)
{
	struct dp_producer_config config = fake_producer_config(on_done, NULL);

	(void)state;
	fake = fake_create(1, 1452);
	fake->refuses_attributes = true;
	config.record_max_bytes = 100;
	producer = fake_producer(fake, &config);
	fake_run(fake, SECOND / 10);
	done_ok = 0;
	done_error = QR_OK;
	answer_seen.error = QR_AGAIN;
	return 0;
}

static int finish(void **state)
{
	(void)state;
	free(producer);
	fake_destroy(fake);
	return 0;
}

static enum qr_error append_plain(struct dp_producer *to, uint32_t size_bytes)
{
	uint64_t sequence;

	return dp_producer_append(to, value, size_bytes, &sequence);
}

static void a_refused_format_ends_the_producer_after_its_plain_records(void **state)
{
	uint64_t sequence;

	(void)state;
	fake->hold_commits = true;
	assert_int_equal(append_plain(producer, 5), QR_OK);
	assert_int_equal(dp_producer_append_record(producer, &keyed, &sequence), QR_OK);
	assert_int_equal(append_plain(producer, 5), QR_OK);
	fake_run(fake, SECOND / 10);
	assert_int_equal(done_error, QR_OK);
	fake_commit(fake);
	fake_run(fake, SECOND / 10);
	assert_int_equal(done_ok, 1);
	assert_int_equal(done_error, QR_UNSUPPORTED);
	assert_int_equal(dp_producer_doubt_end(producer), 3); /* a late copy could be accepted */
	assert_int_equal(fake->record_count, 1);
	assert_int_equal(dp_producer_append_record(producer, &keyed, &sequence), QR_UNSUPPORTED);
}

static void only_what_was_sent_is_in_doubt(void **state)
{
	(void)state;
	fake->hold_commits = true;
	assert_int_equal(append_plain(producer, 5), QR_OK);
	fake_run(fake, SECOND / 10);
	assert_int_equal(append_plain(producer, 5), QR_OK);
	dp_client_deny(fake->client);
	assert_int_equal(dp_producer_doubt_end(producer), 1);
}

static void alternating_records_share_a_chunk_and_obey_the_limit(void **state)
{
	struct wire_record largest = {.value = {value, 98}, .has_key = true};
	uint64_t sequence;

	(void)state;
	for (unsigned i = 0; i < 10; i++) {
		assert_int_equal(dp_producer_append_record(producer, &keyed, &sequence), QR_OK);
		assert_int_equal(append_plain(producer, 5), QR_OK);
	}
	assert_int_equal(dp_producer_append_record(producer, &largest, &sequence), QR_OK);
	largest.value.size_bytes++;
	assert_int_equal(dp_producer_append_record(producer, &largest, &sequence), QR_TOO_LARGE);
	assert_true(producer->closed == 0 && producer->open_count == 21);
	assert_int_equal(append_plain(producer, 100), QR_OK); /* no byte is left for the flags */
	assert_true(producer->closed == 1 && producer->open_kind == WIRE_CHUNK_RECORDS);
}

static void search(void)
{
	const struct dp_question question = {.group = FAKE_GROUP,
					     .replicas = 0xe,
					     .timeout_ns = 30 * SECOND,
					     .on_answer = on_answer,
					     .context = fake};

	answer_seen.error = QR_AGAIN;
	assert_int_equal(dp_client_ask_time(fake->client, &question), QR_OK);
}

static void a_search_ends_in_an_empty_log_or_when_it_is_cancelled(void **state)
{
	(void)state;
	search();
	fake_run(fake, SECOND / 10);
	assert_true(answer_seen.error == QR_OK && answer_seen.found.end == 0);
	fake_put(fake, "one", 3);
	search();
	dp_client_cancel(fake->client, fake);
	fake_run(fake, 40 * SECOND);
	assert_int_equal(answer_seen.error, QR_AGAIN);
}

static void idle_producers_leave_the_turn_and_return_with_a_record(void **state)
{
	struct dp_producer_config config = fake_producer_config(on_done, NULL);
	struct dp_producer *many[MANY];

	(void)state;
	config.record_max_bytes = 100;
	config.buffer_bytes = 4096;
	for (unsigned i = 0; i < MANY; i++)
		many[i] = fake_producer(fake, &config);
	fake_run(fake, SECOND);
	assert_int_equal(fake->client->scheduler.busy_count, 0);
	assert_true(dp_client_next_deadline(fake->client) == UINT64_MAX);
	for (unsigned i = 0; i < MANY; i += 2)
		assert_int_equal(append_plain(many[i], 5), QR_OK);
	for (unsigned i = 0; i < MANY; i++) {
		if (i % 4 < 2)
			dp_producer_remove(many[i]); /* busy ones and idle ones */
	}
	assert_int_equal(fake->client->scheduler.busy_count, MANY / 4);
	fake_run(fake, SECOND);
	assert_true(done_ok == MANY / 4 && fake->client->scheduler.busy_count == 0);
	for (unsigned i = 0; i < MANY; i++)
		dp_producer_remove(many[i]);
	assert_int_equal(fake->client->scheduler.producer_count, 1);
	for (unsigned i = 0; i < MANY; i++)
		free(many[i]);
}

#define STORY(name) cmocka_unit_test_setup_teardown(name, start, finish)

int main(void)
{
	const struct CMUnitTest tests[] = {
		STORY(a_refused_format_ends_the_producer_after_its_plain_records),
		STORY(only_what_was_sent_is_in_doubt),
		STORY(alternating_records_share_a_chunk_and_obey_the_limit),
		STORY(a_search_ends_in_an_empty_log_or_when_it_is_cancelled),
		STORY(idle_producers_leave_the_turn_and_return_with_a_record),
	};

	return cmocka_run_group_tests_name("client/attributes", tests, NULL, NULL);
}

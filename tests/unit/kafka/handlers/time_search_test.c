/* Searches by timestamp against a model of a leader, whose bounds include aborted records. */
#include "control/gateway/handlers/time_search.h"

#include "consensus/base/prng.h"
#include "tests/unit/unit.h"

#define RECORDS 400
#define INTERVAL 10

static struct qr_prng prng;
static struct {
	int64_t time_ms[RECORDS];
	bool is_aborted[RECORDS];
	qr_offset start;
	qr_offset indexed_from;
} model;

static struct wire_tail_reply answer(struct wire_search question)
{
	struct wire_tail_reply reply = {.start = model.start, .end = RECORDS};
	struct wire_interval *found = &reply.interval;

	*found = (struct wire_interval){true, qr_later(question.from, model.start), RECORDS, 0};
	for (; found->first < RECORDS; found->first = found->end) {
		uint64_t end_ms = 0;

		found->end = (found->first / INTERVAL + 1) * INTERVAL;
		for (qr_offset at = found->end - INTERVAL; at < found->end; at++)
			end_ms = qr_later(end_ms, (uint64_t)model.time_ms[at] + 1);
		if (end_ms > question.time_ms || found->first < model.indexed_from)
			break;
		found->skipped_end_ms = qr_later(found->skipped_end_ms, end_ms);
	}
	return reply;
}

static int64_t expected(int64_t time_ms)
{
	int64_t best = -1;

	for (int64_t at = RECORDS - 1; at >= (int64_t)model.start; at--) {
		int64_t least_ms =
			time_ms == KAFKA_MAX_TIMESTAMP && best >= 0 ? model.time_ms[best] : time_ms;

		if (!model.is_aborted[at] && model.time_ms[at] >= least_ms)
			best = at;
	}
	return best;
}

/** Check a search, and return how many records it has read. */
static unsigned check(int64_t time_ms)
{
	struct kafka_time_search search = kafka_time_search_begin(time_ms);
	unsigned count = 0;

	for (unsigned round = 0; !search.is_done; round++) {
		const struct wire_tail_reply reply = answer(kafka_time_search_question(&search));

		assert_true(round < 2000);
		kafka_time_search_answer(&search, &reply);
		for (qr_offset at = search.from; at < qr_earlier(search.until, RECORDS);
		     at++, count++) {
			if (!model.is_aborted[at])
				kafka_time_search_record(&search, at, model.time_ms[at]);
		}
		if (search.from < search.until)
			kafka_time_search_advance(&search, search.until);
	}
	assert_int_equal(search.offset, expected(time_ms));
	assert_int_equal(search.time_ms, search.offset < 0 ? -1 : model.time_ms[search.offset]);
	return count;
}

static void searches_match_the_model(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 2000; seed++) {
		uint64_t range = 1ull << (seed % 5 == 0 ? 62 : seed % 12);

		qr_prng_init(&prng, seed);
		model.start = qr_prng_below(&prng, RECORDS + 1);
		model.indexed_from = qr_prng_below(&prng, RECORDS);
		for (unsigned at = 0; at < RECORDS; at++) {
			model.time_ms[at] = (int64_t)qr_prng_below(&prng, range);
			model.is_aborted[at] = qr_prng_below(&prng, 10) < seed % 11;
		}
		(void)check(KAFKA_MAX_TIMESTAMP);
		(void)check((int64_t)(range - qr_prng_below(&prng, range / 16 + 2)));
	}
}

static void searches_read_little(void **state)
{
	(void)state;
	memset(&model, 0, sizeof(model));
	assert_int_equal(check(KAFKA_MAX_TIMESTAMP), INTERVAL); /* all timestamps are equal */
	for (int64_t at = 0; at < RECORDS; at++)
		model.time_ms[at] = 1000 * at;
	assert_int_equal(check(123456), INTERVAL);
	assert_int_equal(check(INT64_MAX), 0);
	assert_int_equal(check(KAFKA_MAX_TIMESTAMP), INTERVAL);
	model.time_ms[5] = INT64_MAX / 2;
	model.is_aborted[5] = true;
	assert_int_equal(check(KAFKA_MAX_TIMESTAMP), 3 * INTERVAL);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(searches_match_the_model),
		cmocka_unit_test(searches_read_little),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

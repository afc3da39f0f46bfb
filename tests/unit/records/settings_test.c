/* The settings of writers and consumers: what they mean, and what a refusal says. */
#include "consensus/base/prng.h"
#include "dataplane/client/quorate_records.h"
#include "dataplane/client/records/settings.h"
#include "tests/unit/unit.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static struct dp_consumer_settings consumer;
static struct dp_writer_settings writer;
static struct dp_reason reason;

static void refused(const char *const *list, const char *words)
{
	assert_int_equal(dp_consumer_settings_parse(list, &consumer, &reason), QR_CONFIG);
	if (strstr(reason.text, words) == NULL)
		fail_msg("'%s' is not in: %s", words, reason.text);
}

static void taken(const char *const *list)
{
	assert_int_equal(dp_consumer_settings_parse(list, &consumer, &reason), QR_OK);
}

static void no_list_and_empty_values_mean_the_defaults(void **state)
{
	(void)state;
	taken(QUORATE_LIST("from", "", "last", "", "follow", "", "until", "", "partitions", ""));
	assert_int_equal(consumer.start, DP_START_FIRST);
	assert_int_equal(consumer.until, UINT64_MAX);
	assert_false(consumer.follows || consumer.has_partitions || consumer.skips_deleted);
	assert_int_equal(dp_writer_settings_parse(NULL, &writer, &reason), QR_OK);
	assert_false(writer.keeps_all);
	assert_int_equal(writer.buffer_bytes, 33554432);
	assert_int_equal(writer.pending_records, 262144);
}

static void each_start_has_its_value(void **state)
{
	(void)state;
	taken(QUORATE_LIST("from", "end", "follow", "yes", "deleted", "skip"));
	assert_true(consumer.start == DP_START_END && consumer.follows && consumer.skips_deleted);
	taken(QUORATE_LIST("from", "17", "until", "0"));
	assert_true(consumer.start == DP_START_OFFSET && consumer.start_value == 17);
	assert_int_equal(consumer.until, 0);
	taken(QUORATE_LIST("since_ns", "18446744073709551615"));
	assert_true(consumer.start == DP_START_SINCE && consumer.start_value == UINT64_MAX);
	taken(QUORATE_LIST("last", "0", "order", "time"));
	assert_true(consumer.start == DP_START_LAST && consumer.by_time);
}

static void refusals_name_the_cause(void **state)
{
	(void)state;
	refused(QUORATE_LIST("form", ""), "no setting 'form': use partitions, from");
	refused(QUORATE_LIST("from"), "has no value");
	refused(QUORATE_LIST("last", "1", "last", "2"), "occurs twice");
	refused(QUORATE_LIST("last", "1", "from", "end"), "last and from both");
	refused(QUORATE_LIST("last", "1", "offsets", "0:1"), "last and offsets both");
	refused(QUORATE_LIST("last", "18446744073709551616"), "expected a number");
	refused(QUORATE_LIST("last", "-1"), "not '-1'");
	refused(QUORATE_LIST("from", "1\033[2J"), "not '1?[2J'");
	refused(QUORATE_LIST("follow", "true"), "expected no or yes");
	refused(QUORATE_LIST("follow", "yes", "order", "time"), "idle partition");
	refused(QUORATE_LIST("partitions", "1024"), "below 1024");
	refused(QUORATE_LIST("partitions", "3-2"), "such as 0,2,5-7");
	refused(QUORATE_LIST("partitions", "1,"), "such as 0,2,5-7");
	refused(QUORATE_LIST("offsets", "1:2,1:3"), "once for each");
	refused(QUORATE_LIST("offsets", "1:2", "partitions", "0"), "names partition 1");
	assert_int_equal(
		dp_writer_settings_parse(QUORATE_LIST("window_chunks", "65"), &writer, &reason),
		QR_CONFIG);
	assert_string_equal(reason.text, "window_chunks: expected a number from 1 to 64, not '65'");
}

static void round_trip(uint64_t seed)
{
	static struct dp_consumer_settings wanted;
	static char partitions[16 * DP_LOG_PARTITIONS_MAX];
	static char offsets[32 * DP_LOG_PARTITIONS_MAX];
	struct qr_prng prng;
	size_t partitions_at = 0;
	size_t offsets_at = 0;

	memset(&wanted, 0, sizeof(wanted));
	qr_prng_init(&prng, seed);
	for (uint64_t first = qr_prng_below(&prng, 9); first < DP_LOG_PARTITIONS_MAX - 8;) {
		uint64_t last = first + qr_prng_below(&prng, 9);

		memset(&wanted.is_chosen[first], true, last - first + 1);
		wanted.has_offset[last] = true;
		wanted.offsets[last] = qr_prng_next(&prng) >> (1 + qr_prng_below(&prng, 63));
		partitions_at += (size_t)sprintf(partitions + partitions_at,
						 ",%" PRIu64 "-%" PRIu64, first, last);
		offsets_at += (size_t)sprintf(offsets + offsets_at, ",%" PRIu64 ":%" PRIu64, last,
					      wanted.offsets[last]);
		first = last + 1 + qr_prng_below(&prng, seed);
	}
	taken(QUORATE_LIST("partitions", partitions + 1, "offsets", offsets + 1));
	assert_memory_equal(consumer.is_chosen, wanted.is_chosen, sizeof(wanted.is_chosen));
	assert_memory_equal(consumer.has_offset, wanted.has_offset, sizeof(wanted.has_offset));
	assert_memory_equal(consumer.offsets, wanted.offsets, sizeof(wanted.offsets));
}

static void printed_partitions_and_offsets_come_back(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 300; seed++)
		round_trip(seed);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(no_list_and_empty_values_mean_the_defaults),
		cmocka_unit_test(each_start_has_its_value),
		cmocka_unit_test(refusals_name_the_cause),
		cmocka_unit_test(printed_partitions_and_offsets_come_back),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/*
 * What `append` knows of its lines: what --acks prints, and which lines a failure leaves open.
 */
#include "control/cli/records/tracker.h"

#include "consensus/base/prng.h"
#include "control/shared/base/clock.h"
#include "tests/unit/unit.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

static struct ctl_tracker tracker;
static char *printed;
static size_t printed_bytes;

static void begin(bool is_json, bool is_whole, uint64_t lines)
{
	tracker = (struct ctl_tracker){.acks = open_memstream(&printed, &printed_bytes),
				       .is_json = is_json,
				       .is_whole = is_whole};
	ctl_tracker_init(&tracker, 3);
	for (uint64_t line = 1; line <= lines; line++)
		ctl_tracker_send(&tracker, line);
}

static int end(void **state)
{
	(void)state;
	assert_int_equal(fclose(tracker.acks), 0);
	free(printed);
	ctl_tracker_fini(&tracker);
	return 0;
}

static void ack(uint64_t sequence, uint32_t partition, qr_offset offset, uint64_t batch_left)
{
	ctl_tracker_answer(&tracker, &(struct quorate_result){.sequence = sequence,
							      .partition = partition,
							      .offset = offset,
							      .batch_left = batch_left});
}

static void lose(uint64_t sequence, uint32_t partition, bool in_doubt)
{
	ctl_tracker_answer(&tracker, &(struct quorate_result){.sequence = sequence,
							      .partition = partition,
							      .error = QUORATE_NO_QUORUM,
							      .in_doubt = in_doubt});
}

static const char *output(void)
{
	assert_int_equal(fflush(tracker.acks), 0);
	return printed;
}

static void each_batch_is_a_line_even_if_offsets_follow_each_other(void **state)
{
	(void)state;
	begin(false, false, 5);
	ack(0, 0, 7, 1);
	ack(1, 0, 8, 0);
	ack(2, 0, 20, 1);
	ack(3, 0, 21, 0);
	ack(4, 0, 22, 0);
	assert_string_equal(output(), "7\t2\n20\t2\n22\t1\n");
}

static void a_batch_was_sent_when_its_last_record_was(void **state)
{
	json_int_t figures[4];
	json_t *object;
	qr_ns between;
	qr_ns after;

	(void)state;
	begin(true, false, 1);
	between = ctl_clock_now();
	ctl_tracker_send(&tracker, 2);
	after = ctl_clock_now();
	ack(0, 0, 7, 1);
	ack(1, 0, 8, 0);
	object = json_loads(output(), 0, NULL);
	assert_int_equal(json_unpack(object, "{sIsIsIsI!}", "offset", &figures[0], "records",
				     &figures[1], "sent_ns", &figures[2], "acked_ns", &figures[3]),
			 0);
	assert_true(figures[0] == 7 && figures[1] == 2);
	assert_in_range(figures[2], between, after);
	assert_in_range(figures[3], after, ctl_clock_now());
	json_decref(object);
}

static void partitions_are_printed_in_the_order_of_the_input(void **state)
{
	(void)state;
	begin(false, true, 4);
	ack(1, 1, 50, 1);
	ack(2, 1, 51, 0);
	assert_string_equal(output(), "");
	ack(0, 0, 9, 1);
	ack(3, 0, 10, 0);
	assert_string_equal(output(), "0:9\t1\t1\n1:50\t2\t2\n0:10\t1\t4\n");
}

static void a_failure_leaves_exact_ranges(void **state)
{
	uint64_t cursor = 0;
	uint64_t lines[2];

	(void)state;
	begin(false, true, 7);
	ack(0, 0, 0, 1);
	ack(3, 0, 1, 0);
	lose(1, 1, true);
	lose(2, 1, true);
	lose(4, 1, true);
	lose(5, 1, false);
	ack(6, 2, 0, 0);
	ctl_tracker_finish(&tracker);
	assert_string_equal(output(), "0:0\t1\t1\n0:1\t1\t4\n2:0\t1\t7\n");
	assert_true(ctl_tracker_next_range(&tracker, CTL_FATE_IN_DOUBT, &cursor, lines));
	assert_true(lines[0] == 2 && lines[1] == 3);
	assert_true(ctl_tracker_next_range(&tracker, CTL_FATE_IN_DOUBT, &cursor, lines));
	assert_true(lines[0] == 5 && lines[1] == 5);
	assert_false(ctl_tracker_next_range(&tracker, CTL_FATE_IN_DOUBT, &cursor, lines));
	cursor = 0;
	assert_true(ctl_tracker_next_range(&tracker, CTL_FATE_ABSENT, &cursor, lines));
	assert_true(lines[0] == 6 && lines[1] == 6);
	assert_true(tracker.has_failed && tracker.acked == 3 &&
		    tracker.partitions[1].in_doubt == 3);
}

/* Record i goes to partition i % 3 and gets offset i / 3. Partitions answer at their own pace. */
static void any_order_of_answers_prints_every_line_once(void **state)
{
	const uint64_t total = 3ull * CTL_TRACKER_RECORDS;
	uint64_t next[3] = {0, 1, 2};
	struct qr_prng prng;
	const char *at;

	(void)state;
	begin(false, true, 0);
	qr_prng_init(&prng, 21);
	while (tracker.acked < total) {
		uint32_t partition = (uint32_t)(qr_prng_next(&prng) % 3);

		while (tracker.sent < total && !ctl_tracker_is_full(&tracker))
			ctl_tracker_send(&tracker, tracker.sent + 1);
		for (uint64_t left = qr_prng_next(&prng) % 9000;
		     left > 0 && next[partition] < tracker.sent; left--, next[partition] += 3)
			ack(next[partition], partition, next[partition] / 3, 0);
	}
	at = output();
	for (unsigned i = 0; i < total; i++) {
		char line[40];
		int size = snprintf(line, sizeof(line), "%u:%u\t1\t%u\n", i % 3, i / 3, i + 1);

		assert_memory_equal(at, line, (size_t)size);
		at += size;
	}
	assert_int_equal(*at, '\0');
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(each_batch_is_a_line_even_if_offsets_follow_each_other,
					  end),
		cmocka_unit_test_teardown(a_batch_was_sent_when_its_last_record_was, end),
		cmocka_unit_test_teardown(partitions_are_printed_in_the_order_of_the_input, end),
		cmocka_unit_test_teardown(a_failure_leaves_exact_ranges, end),
		cmocka_unit_test_teardown(any_order_of_answers_prints_every_line_once, end),
	};

	return cmocka_run_group_tests_name("cli/tracker", tests, NULL, NULL);
}

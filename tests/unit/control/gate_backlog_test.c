#include "control/daemon/gate/backlog.h"

#include "consensus/base/prng.h"
#include "control/shared/base/json.h"

#include "tests/unit/unit.h"

#include <stdio.h>

#define SECOND 1000000000ull

static bool add(struct ctl_backlog *backlog, enum ctl_backlog_lane lane, unsigned object,
		uint64_t time_ms)
{
	struct ctl_audit_entry entry = {.time_ms = time_ms,
					.count = 1,
					.node = 1,
					.action = "getLog",
					.result = "forbidden"};

	(void)snprintf(entry.object, sizeof(entry.object), "%u", object);
	return ctl_backlog_add(backlog, lane, &entry);
}

static json_int_t number(const json_t *records, size_t at, const char *name)
{
	return json_integer_value(json_object_get(json_array_get(records, at), name));
}

static void repeats_are_one_record_with_the_time_of_the_first(void **state)
{
	struct ctl_backlog backlog = {0};
	json_t *records;

	(void)state;
	assert_int_equal(ctl_backlog_due(&backlog), UINT64_MAX);
	for (unsigned i = 0; i < 1000; i++)
		assert_true(add(&backlog, CTL_BACKLOG_STRANGERS, i % 2, 10 + i));
	records = ctl_backlog_take(&backlog, SECOND);
	assert_int_equal(json_array_size(records), 2);
	assert_int_equal(number(records, 1, "time_ms"), 11);
	assert_int_equal(number(records, 1, "count"), 500);
	assert_true(json_is_null(json_object_get(json_array_get(records, 0), "subject")));
	assert_int_equal(ctl_backlog_due(&backlog), UINT64_MAX);
	json_decref(records);
	ctl_backlog_fini(&backlog);
}

static void a_change_is_due_at_once_and_takes_the_others_along_in_order(void **state)
{
	struct ctl_backlog backlog = {0};
	json_t *records;

	(void)state;
	(void)add(&backlog, CTL_BACKLOG_KNOWN, 0, 1);
	json_decref(ctl_backlog_take(&backlog, SECOND));
	(void)add(&backlog, CTL_BACKLOG_KNOWN, 1, 3);
	assert_int_equal(ctl_backlog_due(&backlog), 2 * SECOND);
	(void)add(&backlog, CTL_BACKLOG_CHANGES, 0, 2);
	(void)add(&backlog, CTL_BACKLOG_CHANGES, 0, 4);
	assert_int_equal(ctl_backlog_due(&backlog), 0);
	records = ctl_backlog_take(&backlog, SECOND);
	assert_int_equal(json_array_size(records), 3);
	for (size_t i = 0; i < 3; i++)
		assert_int_equal(number(records, i, "time_ms"), i + 2);
	json_decref(records);
	ctl_backlog_fini(&backlog);
}

static void changes_that_find_no_place_are_told_as_lost(void **state)
{
	struct ctl_backlog backlog = {0};
	json_t *records;

	(void)state;
	for (unsigned i = 0; i < 4100; i++)
		assert_int_equal(add(&backlog, CTL_BACKLOG_CHANGES, 0, i), i < 4096);
	records = ctl_backlog_take(&backlog, SECOND);
	assert_int_equal(json_array_size(records), 4097);
	assert_string_equal(ctl_json_word(json_array_get(records, 4096), "result"), "lost");
	assert_int_equal(number(records, 4096, "count"), 4);
	json_decref(records);
	ctl_backlog_fini(&backlog);
}

static void refusals_take_no_place_from_logins(void **state)
{
	struct ctl_backlog backlog = {0};

	(void)state;
	for (unsigned i = 0; i < 300; i++)
		assert_int_equal(add(&backlog, CTL_BACKLOG_KNOWN, i, 1), i < 256);
	assert_true(add(&backlog, CTL_BACKLOG_GRANTED, 0, 1));
	ctl_backlog_fini(&backlog);
}

/* An hour of a hundred different refusals a second. */
static void a_flood_is_written_once_a_minute_and_counted_exactly(void **state)
{
	struct ctl_backlog backlog = {0};
	json_int_t counted = 0;
	unsigned writes = 0;

	(void)state;
	for (unsigned second = 1; second <= 3600; second++) {
		json_t *records;

		for (unsigned i = 0; i < 100; i++)
			(void)add(&backlog, CTL_BACKLOG_STRANGERS, second * 100 + i, second);
		records = ctl_backlog_take(&backlog, second < 3600 ? second * SECOND : UINT64_MAX);
		assert_in_range(json_array_size(records), 0, 65);
		writes += json_array_size(records) > 0;
		for (size_t i = 0; i < json_array_size(records); i++)
			counted += number(records, i, "count");
		json_decref(records);
	}
	assert_in_range(writes, CTL_BACKLOG_BURST + 59, CTL_BACKLOG_BURST + 61);
	assert_int_equal(counted, 360000);
	/* Subjects are not held up by it. */
	(void)add(&backlog, CTL_BACKLOG_KNOWN, 0, 1);
	assert_int_equal(ctl_backlog_due(&backlog), 0);
	ctl_backlog_fini(&backlog);
}

static void a_refusal_that_keeps_coming_is_written_every_ten_minutes(void **state)
{
	struct ctl_backlog backlog = {0};
	size_t written = 0;

	(void)state;
	for (unsigned second = 1; second <= 3600; second++) {
		json_t *records;

		(void)add(&backlog, CTL_BACKLOG_KNOWN, 0, second);
		if (second == 100) /* another refusal is not held up */
			(void)add(&backlog, CTL_BACKLOG_KNOWN, 1, second);
		records = ctl_backlog_take(&backlog, second * SECOND);
		assert_int_equal(json_array_size(records), second % 600 == 1 || second == 100);
		if (second == 601) {
			assert_int_equal(number(records, 0, "count"), 600);
			assert_int_equal(number(records, 0, "time_ms"), 2);
		}
		written += json_array_size(records);
		json_decref(records);
	}
	assert_int_equal(written, 7);
	assert_int_equal(ctl_backlog_due(&backlog), 3601 * SECOND);
	ctl_backlog_fini(&backlog);
}

/* A writer that sleeps until the backlog is due never wakes in vain, and gets every count. */
static void any_mix_is_counted_exactly(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 20; seed++) {
		struct ctl_backlog backlog = {0};
		json_int_t waiting = 0;
		struct qr_prng prng;

		qr_prng_init(&prng, seed);
		for (unsigned second = 1; second <= 1500; second++) {
			json_t *records;

			for (uint64_t i = second <= 800 ? qr_prng_below(&prng, 6) : 0; i > 0; i--) {
				(void)add(&backlog,
					  (enum ctl_backlog_lane)(1 + qr_prng_below(&prng, 3)),
					  (unsigned)qr_prng_below(&prng, seed * seed), second);
				waiting++;
			}
			if (ctl_backlog_due(&backlog) > second * SECOND)
				continue;
			records = ctl_backlog_take(&backlog, second * SECOND);
			assert_true(json_array_size(records) > 0);
			for (size_t i = 0; i < json_array_size(records); i++)
				waiting -= number(records, i, "count");
			json_decref(records);
		}
		assert_int_equal(waiting, 0);
		ctl_backlog_fini(&backlog);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(repeats_are_one_record_with_the_time_of_the_first),
		cmocka_unit_test(a_change_is_due_at_once_and_takes_the_others_along_in_order),
		cmocka_unit_test(changes_that_find_no_place_are_told_as_lost),
		cmocka_unit_test(refusals_take_no_place_from_logins),
		cmocka_unit_test(a_flood_is_written_once_a_minute_and_counted_exactly),
		cmocka_unit_test(a_refusal_that_keeps_coming_is_written_every_ten_minutes),
		cmocka_unit_test(any_mix_is_counted_exactly),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

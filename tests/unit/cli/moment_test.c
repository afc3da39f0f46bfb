/*
 * Times as people type them, in a zone whose clocks change. The expected values are GNU date's.
 */
#include "control/shared/records/moment.h"

#include "consensus/base/prng.h"
#include "tests/unit/unit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define SECOND 1000000000ull
#define NOON (1769857200 * SECOND) /* 2026-01-31 12:00 +01:00 */
#define NOW (NOON + 600 * SECOND)
#define BERLIN "CET-1CEST,M3.5.0,M10.5.0/3"

static void move_to(const char *zone)
{
	assert_int_equal(setenv("TZ", zone, 1), 0); /* NOLINT(concurrency-mt-unsafe): one thread */
	tzset();
}

static void expect(const char *text, qr_ns wanted)
{
	qr_ns moment = 1;
	const char *problem = ctl_moment_parse(text, NOW, &moment);

	if (problem != NULL || moment != wanted)
		fail_msg("'%s' %s: %ju", text, problem != NULL ? problem : "is", (uintmax_t)moment);
}

static void expect_refusal(const char *text, const char *words)
{
	qr_ns moment = 1;
	const char *problem = ctl_moment_parse(text, NOW, &moment);

	if (problem == NULL || strstr(problem, words) == NULL || moment != 1)
		fail_msg("'%s' %s", text, problem != NULL ? problem : "was accepted");
}

static void all_spellings_of_a_time_agree(void **state)
{
	static const char *const texts[] = {
		"2026-01-31T11:00:00Z",
		"2026-01-31t11:00:00z",
		"2026-01-31 11:00 UTC",
		"2026-01-31T12:00:00+01:00",
		"2026-01-31 12:00:00 +0100",
		"2026-01-31T12:00+01",
		"2026-01-31T05:30:00-05:30",
		"2026-01-31 12:00",
		"2026/1/31 12:00:00",
		" 2026-01-31T12:00\r",
		"12:00",
		"11:00Z",
		"@1769857200",
		"10m",
		"-10m",
		"10 minutes ago",
		"9m60s",
		"2026-01-31T10:59:60Z",
	};

	(void)state;
	move_to(BERLIN);
	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
		expect(texts[i], NOON);
}

static void days_fractions_and_edges(void **state)
{
	(void)state;
	move_to(BERLIN);
	expect("now", NOW);
	expect("today", NOON - SECOND * 12 * 3600);
	expect("2026-01-31", NOON - SECOND * 12 * 3600);
	expect("yesterday", NOON - SECOND * 36 * 3600);
	expect("12:00:00.5", NOON + SECOND / 2);
	expect("12:00:00,0000000019", NOON + 1);
	expect("@1769857200.25", NOON + SECOND / 4);
	expect("2024-02-29T00:00Z", 1709164800 * SECOND);
	expect("1970-01-01T00:00Z", 0);
	expect("2261-12-31T23:59:59.999999999Z", CTL_MOMENT_MAX - 1);
	expect("5000w", 0);
}

static void what_is_unclear_is_refused(void **state)
{
	(void)state;
	move_to(BERLIN);
	expect_refusal("", "not a time");
	expect_refusal("01/02/2026", "not a time");
	expect_refusal("31.01.2026", "not a time");
	expect_refusal("2026-01-31 12:00 CET", "not a time");
	expect_refusal("2026-01-31 1:00 PM", "not a time");
	expect_refusal("2026-01-311", "not a time");
	expect_refusal("12:00+24:00", "not a time");
	expect_refusal("@-1", "not a time");
	expect_refusal("10", "no unit");
	expect_refusal("1769857200", "no unit");
	expect_refusal("@1769857200000", "not milliseconds");
	expect_refusal("2026-02-29", "calendar");
	expect_refusal("2026-31-01", "calendar");
	expect_refusal("24:00", "calendar");
	expect_refusal("12:60", "calendar");
	expect_refusal("12:00:61", "calendar");
	expect_refusal("1969-12-31T23:59:59Z", "out of range");
	expect_refusal("2262-01-01T00:00Z", "out of range");
}

static void a_change_of_the_clocks_is_not_guessed(void **state)
{
	(void)state;
	move_to(BERLIN);
	expect_refusal("2026-03-29 02:30", "skip");
	expect_refusal("2026-10-25 02:30", "twice");
	expect("2026-03-29 01:59", 1774745940 * SECOND);
	expect("2026-03-29 03:00", 1774746000 * SECOND);
	expect("2026-10-25 02:30+02:00", 1792888200 * SECOND);
	expect("2026-10-25 03:00", 1792893600 * SECOND);
	move_to("CST5CDT,M3.2.0/0,M11.1.0/1"); /* Havana skips midnight */
	expect("2026-03-08", 1772946000 * SECOND);
}

static void what_is_printed_reads_back(void **state)
{
	struct qr_prng prng;

	(void)state;
	move_to(BERLIN);
	assert_string_equal(ctl_moment_text(NOON + 5, 9, false).text,
			    "2026-01-31T11:00:00.000000005Z");
	assert_string_equal(ctl_moment_text(NOON + SECOND - 1, 3, true).text,
			    "2026-01-31T12:00:00.999+01:00");
	move_to("NST3:30NDT,M3.2.0,M11.1.0");
	qr_prng_init(&prng, 21);
	for (int i = 0; i < 20000; i++) {
		qr_ns moment = qr_prng_next(&prng) % CTL_MOMENT_MAX;

		expect(ctl_moment_text(moment, 9, i % 2 == 0).text, moment);
	}
}

static void every_day_agrees_with_the_c_library(void **state)
{
	(void)state;
	for (int n = 0; n < 292 * 14 * 33; n++) {
		const int month = n / 33 % 14;
		struct tm fields = {
			.tm_year = 70 + n / 33 / 14, .tm_mon = month - 1, .tm_mday = n % 33};
		char text[48];
		time_t seconds;

		(void)snprintf(text, sizeof(text), "%d-%d-%dT00:00Z", 1900 + fields.tm_year, month,
			       n % 33);
		seconds = timegm(&fields);
		if (fields.tm_mon == month - 1) {
			expect(text, (qr_ns)seconds * SECOND);
		} else {
			expect_refusal(text, "calendar");
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_day_agrees_with_the_c_library),
		cmocka_unit_test(all_spellings_of_a_time_agree),
		cmocka_unit_test(days_fractions_and_edges),
		cmocka_unit_test(what_is_unclear_is_refused),
		cmocka_unit_test(a_change_of_the_clocks_is_not_guessed),
		cmocka_unit_test(what_is_printed_reads_back),
	};

	return cmocka_run_group_tests_name("cli/moment", tests, NULL, NULL);
}

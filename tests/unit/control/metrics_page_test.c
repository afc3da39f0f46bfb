/* Prometheus' text format and OpenMetrics, letter by letter. */
#include "control/daemon/metrics/page.h"

#include "tests/unit/unit.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

static struct ctl_page page;

static int set_up(void **state)
{
	(void)state;
	ctl_page_begin(&page, false);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	free(page.text);
	return 0;
}

static const struct ctl_family counter = {"quorate_things", CTL_FAMILY_COUNTER, "Things."};
static const struct ctl_family histogram = {"quorate_wait_seconds", CTL_FAMILY_HISTOGRAM, "Waits."};

static void a_counter_is_announced_as_each_format_wants_it(void **state)
{
	(void)state;
	ctl_page_family(&page, &counter);
	ctl_page_sample(&page, "node=\"1\"", 7);
	ctl_page_end(&page);
	assert_string_equal(page.text, "# HELP quorate_things_total Things.\n"
				       "# TYPE quorate_things_total counter\n"
				       "quorate_things_total{node=\"1\"} 7\n");
	free(page.text);
	ctl_page_begin(&page, true);
	ctl_page_family(&page, &counter);
	ctl_page_sample(&page, "node=\"1\"", 7);
	ctl_page_end(&page);
	assert_string_equal(page.text, "# HELP quorate_things Things.\n"
				       "# TYPE quorate_things counter\n"
				       "quorate_things_total{node=\"1\"} 7\n# EOF\n");
}

static void numbers_keep_their_digits(void **state)
{
	(void)state;
	ctl_page_family(&page, &counter);
	rewind(page.out);
	ctl_page_sample(&page, "", 9007199254740991.0);
	ctl_page_sample(&page, "", -1);
	ctl_page_sample(&page, "", 0.000123456);
	ctl_page_sample(&page, "", NAN);
	ctl_page_end(&page);
	assert_string_equal(page.text, "quorate_things_total 9007199254740991\n"
				       "quorate_things_total -1\n"
				       "quorate_things_total 0.000123456\n");
}

static void a_label_may_be_anything(void **state)
{
	struct ctl_labels labels = {""};
	char longest[1000];

	(void)state;
	ctl_labels_add(&labels, "log", "a\"b\\c\nd");
	ctl_labels_add_number(&labels, "node", 3);
	assert_string_equal(labels.text, "log=\"a\\\"b\\\\c\\nd\",node=\"3\"");
	memset(longest, '"', sizeof(longest) - 1);
	longest[sizeof(longest) - 1] = '\0';
	for (int i = 0; i < 5; i++)
		ctl_labels_add(&labels, "x", longest);
	assert_true(strlen(labels.text) < sizeof(labels.text));
	assert_int_equal(labels.text[strlen(labels.text) - 1], '"');
}

static void a_histogram_adds_up(void **state)
{
	struct ctl_times times = {
		.sum_s = 1.5,
		.step_count = 4,
		.steps = {{2048, 1}, {6144, 2}, {8192, 3}, {1ull << 40, 4}},
	};

	(void)state;
	ctl_page_family(&page, &histogram);
	ctl_page_times(&page, "stage=\"rx\"", &times);
	ctl_page_end(&page);
	assert_non_null(strstr(page.text, "_bucket{stage=\"rx\",le=\"4.096e-06\"} 1\n"));
	assert_non_null(strstr(page.text, "_bucket{stage=\"rx\",le=\"6.144e-06\"} 3\n"));
	assert_non_null(strstr(page.text, "_bucket{stage=\"rx\",le=\"8.192e-06\"} 6\n"));
	assert_non_null(strstr(page.text, "_bucket{stage=\"rx\",le=\"4.294967296\"} 6\n"));
	assert_non_null(strstr(page.text, "_bucket{stage=\"rx\",le=\"+Inf\"} 10\n"
					  "quorate_wait_seconds_sum{stage=\"rx\"} 1.5\n"
					  "quorate_wait_seconds_count{stage=\"rx\"} 10\n"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_counter_is_announced_as_each_format_wants_it,
						set_up, tear_down),
		cmocka_unit_test_setup_teardown(numbers_keep_their_digits, set_up, tear_down),
		cmocka_unit_test(a_label_may_be_anything),
		cmocka_unit_test_setup_teardown(a_histogram_adds_up, set_up, tear_down),
	};

	return cmocka_run_group_tests_name("control/metrics_page", tests, NULL, NULL);
}

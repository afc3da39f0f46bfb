/* The answer of quorated to `figures`, taken apart, also when it is none. */
#include "control/daemon/metrics/figures.h"

#include "tests/unit/unit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct ctl_figures *figures;
static uint64_t next;

static int set_up(void **state)
{
	(void)state;
	figures = calloc(1, sizeof(*figures));
	next = UINT64_MAX;
	return figures == NULL;
}

static int tear_down(void **state)
{
	(void)state;
	ctl_figures_destroy(figures);
	return 0;
}

static enum qr_error take(const char *answer)
{
	char text[8192];

	assert_true(strlen(answer) < sizeof(text));
	memcpy(text, answer, strlen(answer) + 1);
	return ctl_figures_take(figures, text, &next);
}

static void pages_add_up_to_the_whole(void **state)
{
	const struct ctl_core_figures *core;

	(void)state;
	assert_int_equal(take("ok\ncore 1 recovered 1 rx_bytes 91022\ndrops 1 malformed 3\n"
			      "times 1 disk 2500000000 49152:17 65536:3\nnext 3\n"),
			 QR_OK);
	assert_int_equal(next, 3);
	assert_int_equal(take("ok\ngroup 7 core 1 window 4096 used 1024 ready 2\n"
			      "group 9 core 1 window 4096 used 0 ready 1\n"),
			 QR_OK);
	assert_int_equal(next, 0);
	core = figures->cores[1];
	assert_non_null(core);
	assert_null(figures->cores[0]);
	assert_int_equal(ctl_figure_find(&core->counters, "rx_bytes")->value, 91022);
	assert_null(ctl_figure_find(&core->counters, "tx_bytes"));
	assert_int_equal(ctl_figure_find(&core->drops, "malformed")->value, 3);
	assert_int_equal(core->times[CTL_TIMES_DISK].step_count, 2);
	assert_int_equal(core->times[CTL_TIMES_DISK].steps[1].bound_ns, 65536);
	assert_int_equal(core->times[CTL_TIMES_DISK].steps[1].count, 3);
	assert_true(core->times[CTL_TIMES_DISK].sum_s == 2.5);
	assert_int_equal(figures->group_count, 2);
	assert_int_equal(figures->groups[0].used_bytes, 1024);
}

static void another_process_has_the_node(void **state)
{
	(void)state;
	assert_int_equal(take("error: node 3 is not hosted here\n"), QR_NOT_FOUND);
	assert_int_equal(take(""), QR_NOT_FOUND);
}

static void nonsense_is_passed_over(void **state)
{
	(void)state;
	assert_int_equal(take("ok\n\n \ncore\ncore x\ncore 99 a 1\ncore 0 a\ncore 0 a b c 1\n"
			      "times 0\ntimes 0 disk\ntimes 0 disk 5 7 8:9\ntimes 0 other 5 8:9\n"
			      "drops 0 a -1\ngroup 99999999999 core 0\nunheard of\nnext\n"),
			 QR_OK);
	assert_int_equal(next, 0);
	assert_int_equal(figures->group_count, 0);
	assert_int_equal(figures->cores[0]->counters.count, 0);
	assert_int_equal(figures->cores[0]->times[CTL_TIMES_DISK].step_count, 0);
}

static void more_than_there_is_room_for_is_left_out(void **state)
{
	char text[8192] = "ok\ncore 0";
	size_t used = strlen(text);

	(void)state;
	for (int i = 0; i < 100; i++)
		used += (size_t)snprintf(text + used, sizeof(text) - used, " name%d %d", i, i);
	used += (size_t)snprintf(text + used, sizeof(text) - used, "\ntimes 0 rx 1");
	for (int i = 1; i < 200; i++)
		used += (size_t)snprintf(text + used, sizeof(text) - used, " %d:1", i);
	assert_int_equal(take(text), QR_OK);
	assert_int_equal(figures->cores[0]->counters.count, CTL_FIGURES_VALUES_MAX);
	assert_int_equal(figures->cores[0]->times[CTL_TIMES_RX].step_count, 80);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(pages_add_up_to_the_whole, set_up, tear_down),
		cmocka_unit_test_setup_teardown(another_process_has_the_node, set_up, tear_down),
		cmocka_unit_test_setup_teardown(nonsense_is_passed_over, set_up, tear_down),
		cmocka_unit_test_setup_teardown(more_than_there_is_room_for_is_left_out, set_up,
						tear_down),
	};

	return cmocka_run_group_tests_name("control/metrics_figures", tests, NULL, NULL);
}

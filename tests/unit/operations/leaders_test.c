/*
 * Who leads, as the daemon that drives arranges it, on a small cluster (stage.h): six logs of nodes
 * 1, 2 and 3, which node 1 leads all at first.
 */
#include "tests/unit/operations/stage.h"

#include "tests/unit/unit.h"

#define LOGS 6
#define SOON 60 /* looks */

static struct stage_group *logs[LOGS];
static struct stage_group *control;

static int set_up(void **state)
{
	(void)state;
	stage_begin(3);
	control = stage_make_control();
	for (unsigned i = 0; i < LOGS; i++) {
		const char name[] = {(char)('a' + i), '\0'};

		logs[i] = stage_make(name, 0xe);
	}
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	stage_end();
	return 0;
}

static unsigned leads(qr_node node)
{
	unsigned count = 0;

	for (uint32_t i = 0; i < stage.group_count; i++)
		count += stage.groups[i].leader == node;
	return count;
}

static void look(unsigned looks)
{
	while (looks-- > 0)
		stage_look();
}

static void leaders_stay_where_they_are(void **state)
{
	(void)state;
	look(SOON);
	assert_int_equal(stage.transfers, 0);
}

static void leaders_are_evened_out_if_that_is_wanted(void **state)
{
	unsigned transfers;

	(void)state;
	(void)stage_ask("balance", "'on':true");
	look(SOON);
	/* seven logs, and the control log, which nobody moves for that */
	assert_in_range(leads(1), 3, 4);
	assert_in_range(leads(2), 2, 3);
	assert_in_range(leads(3), 2, 3);
	assert_int_equal(control->leader, 1);
	transfers = stage.transfers;
	look(SOON);
	assert_int_equal(stage.transfers, transfers);
}

static void who_is_drained_leads_nothing(void **state)
{
	(void)state;
	(void)stage_ask("balance", "'on':true");
	(void)stage_ask("node.drain", "'node':1");
	look(SOON);
	assert_int_equal(leads(1), 0);
	assert_int_not_equal(control->leader, 1);
}

/* It would hold up appends until it has caught up. */
static void who_lags_is_not_made_to_lead(void **state)
{
	(void)state;
	for (unsigned i = 0; i < LOGS; i++) {
		logs[i]->last = logs[i]->match[1] = 1000000;
		logs[i]->match[2] = 1000000;
		logs[i]->match[3] = 1;
	}
	(void)stage_ask("node.drain", "'node':1");
	look(SOON);
	for (unsigned i = 0; i < LOGS; i++)
		assert_int_equal(logs[i]->leader, 2);
}

static void nobody_else_is_there_to_lead(void **state)
{
	const struct ctl_operation *operation;

	(void)state;
	stage.up = 0x6; /* 1 and 2 */
	operation = stage_finish(stage_ask("node.drain", "'node':1"), SOON);
	assert_int_equal(operation->state, CTL_OPERATION_PARTIAL); /* its replicas stay */
	assert_int_equal(leads(1), 0);
	operation = stage_finish(stage_ask("node.drain", "'node':2"), SOON);
	assert_int_equal(operation->state, CTL_OPERATION_PARTIAL);
	assert_int_equal(leads(2), LOGS + 2); /* both are drained: it stays where it is */
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(leaders_stay_where_they_are),  TEST(leaders_are_evened_out_if_that_is_wanted),
		TEST(who_is_drained_leads_nothing), TEST(who_lags_is_not_made_to_lead),
		TEST(nobody_else_is_there_to_lead),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

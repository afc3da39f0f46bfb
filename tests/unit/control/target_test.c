/* Whom --endpoints means. */
#include "control/shared/cluster/target.h"

#include "consensus/base/address.h"
#include "tests/unit/unit.h"

#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static struct ctl_target target;

static enum ctl_exit choose(const char *endpoints)
{
	const struct ctl_target_choice choice = {.endpoints = endpoints, .cluster = "c"};

	return ctl_target_init(&target, &choice);
}

static void assert_at(uint32_t number, const char *address)
{
	char text[QR_ADDRESS_BYTES];

	assert_true(number < target.node_count);
	assert_string_equal(
		qr_address_print(target.nodes[number].ip, target.nodes[number].port, text),
		address);
}

static void endpoints_are_of_either_family(void **state)
{
	(void)state;
	assert_int_equal(choose("[FD00:0::1]:7100, 10.0.0.2:7200,[::ffff:10.0.0.3]:1"),
			 CTL_EXIT_OK);
	assert_int_equal(target.node_count, 3);
	assert_false(target.discovered);
	assert_at(0, "[fd00::1]:7100");
	assert_at(1, "10.0.0.2:7200");
	assert_at(2, "10.0.0.3:1");
}

static void what_is_none_is_wrong_usage(void **state)
{
	static const char *const wrong[] = {"::1:7100", "[::1]", "[::1]:0",	   "[::1]7100", "",
					    "[::1:1",	":1",	 "[fe80::1%lo]:1", "[::1]:1,"};

	(void)state;
	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
		if (choose(wrong[i]) != CTL_EXIT_USAGE)
			fail_msg("'%s' is taken", wrong[i]);
	}
}

/** A name's IPv6 address comes behind the first addresses of all, where there is a way to it. */
static void a_name_stands_for_both_families(void **state)
{
	const struct ctl_target loopback = {.node_count = 1,
					    .nodes = {{.ip = {{[15] = 1}}, .port = 1}}};
	bool has_v6 = ctl_target_check_way(&loopback, false) == CTL_EXIT_OK;
	char list[CTL_TARGET_NODES_MAX * 13 + 1] = "";

	(void)state;
	assert_int_equal(choose("localhost:7100,10.0.0.2:7200"), CTL_EXIT_OK);
	assert_int_equal(target.node_count, has_v6 ? 3 : 2);
	assert_at(0, "127.0.0.1:7100");
	assert_at(1, "10.0.0.2:7200");
	if (has_v6)
		assert_at(2, "[::1]:7100");
	for (size_t i = 0; i < CTL_TARGET_NODES_MAX; i++)
		(void)snprintf(list + i * 13, 14, "localhost:%zu%s", 10 + i, i < 15 ? "," : "");
	assert_int_equal(choose(list), CTL_EXIT_OK);
	assert_int_equal(target.node_count, CTL_TARGET_NODES_MAX);
	assert_at(CTL_TARGET_NODES_MAX - 1, "127.0.0.1:25");
}

/** In a network with nothing in it; only root can make one. */
static void without_a_way_nobody_is_asked(void **state)
{
	(void)state;
	assert_int_equal(choose("10.0.0.1:1,[fd00::1]:1"), CTL_EXIT_OK);
	if (unshare(CLONE_NEWNET) != 0)
		return;
	assert_int_equal(ctl_target_check_way(&target, false), CTL_EXIT_FAILED);
	assert_int_equal(ctl_target_check_way(&target, true), CTL_EXIT_OK); /* it may come up */
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(endpoints_are_of_either_family),
		cmocka_unit_test(what_is_none_is_wrong_usage),
		cmocka_unit_test(a_name_stands_for_both_families),
		cmocka_unit_test(without_a_way_nobody_is_asked),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

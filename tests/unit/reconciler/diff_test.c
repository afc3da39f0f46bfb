/* What a node is told to open and close. */
#include "control/daemon/reconciler/diff.h"
#include "control/shared/base/heap.h"

#include "tests/unit/unit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FIRST "65536 events 0 1,2,3 1,2,3 quorum 0 0"
#define SECOND_ONE "65537 events 1 1,2,4 1,2,4 quorum 0 0"

static struct ctl_state *state;
static struct ctl_diff diff;
/* What the nodes say of the first partition: who belongs to it; nobody leads without any. */
static qr_nodes members;

static void apply(uint64_t offset, const char *record)
{
	struct ctl_outcome outcome;

	ctl_state_apply(state, offset, record, strlen(record), &outcome);
	if (!outcome.accepted)
		fail_msg("%s", outcome.detail);
}

static int set_up(void **context)
{
	(void)context;
	state = ctl_state_create();
	apply(0, "{\"v\":1,\"type\":\"log.create\",\"id\":\"a\",\"by\":\"\",\"at_ms\":1,\"args\":"
		 "{\"name\":\"events\",\"partitions\":2,\"placement\":[[1,2,3],[1,2,4]]}}");
	return 0;
}

static int tear_down(void **context)
{
	(void)context;
	ctl_diff_fini(&diff);
	ctl_state_destroy(state);
	members = 0;
	return 0;
}

static void compare(const char *listed)
{
	struct ctl_replica replicas[] = {
		{.node = 1, .group = {.group = 65536, .role = CTL_ROLE_LEADER, .leader = 1}},
		{.node = 2, .group = {.group = 65536, .leader = 1}},
		{.node = 3, .group = {.group = 65536, .leader = 1}},
	};
	struct ctl_cluster cluster = {.replica_count = 3, .replicas = replicas};
	struct ctl_member_view view = {.group = 65536};
	const struct ctl_picture picture = {.cluster = &cluster,
					    .members = {.count = 1, .views = &view}};
	struct ctl_listing listing = {0};
	char *page = ctl_heap_print("%s", listed);
	uint64_t next;

	if (members != 0) {
		view.leader = &replicas[0];
		view.source = 1;
		view.members.committed = true;
		view.members.configuration.voters = members;
		replicas[0].group.configuration.voters = members;
	}
	assert_true(ctl_listing_take(&listing, page, &next));
	ctl_diff_fini(&diff);
	ctl_diff_find(state, &picture, &listing, &diff);
	free(listing.logs);
	free(page);
}

/* All commands that apply the diff, with "; " between them. */
static void assert_commands(const char *expected)
{
	char *all = ctl_heap_print("%s", "");

	for (uint32_t done = 0; done < ctl_diff_size(&diff);) {
		char *command = ctl_diff_command(&diff, &done);

		ctl_heap_add(&all, "%s%s", all[0] != '\0' ? "; " : "", command);
		free(command);
	}
	assert_string_equal(all, expected);
	free(all);
}

static void a_new_node_is_told_everything(void **context)
{
	(void)context;
	compare("spare 8 of 8\n");
	assert_commands("log open " SECOND_ONE "\n" FIRST);
}

static void who_has_it_all_is_told_nothing(void **context)
{
	(void)context;
	compare("spare 6 of 8\n" FIRST " state open\n" SECOND_ONE " state open\n");
	assert_commands("");
	assert_int_equal(diff.failed, 0);
}

static void other_hosts_are_told(void **context)
{
	(void)context;
	apply(1, "{\"v\":1,\"type\":\"group.host\",\"id\":\"b\",\"by\":\"\",\"at_ms\":1,\"args\":"
		 "{\"group\":65536,\"nodes\":[1,2,3,4]}}");
	compare(FIRST " state open\n" SECOND_ONE " state open\n");
	assert_commands("log open 65536 events 0 1,2,3,4 1,2,3 quorum 0 0");
}

static void what_was_deleted_is_closed_once(void **context)
{
	(void)context;
	apply(1, "{\"v\":1,\"type\":\"log.delete\",\"id\":\"b\",\"by\":\"\",\"at_ms\":1,\"args\":"
		 "{\"name\":\"events\"}}");
	compare(FIRST " state open\n" SECOND_ONE " state closing\n");
	assert_commands("log close 65536");
}

/*
 * A control log that was restored as it was earlier names those who hosted a partition then. Nodes
 * 2 and 3 have its records by now, and node 1 has left it.
 */
static void who_belongs_to_a_partition_hosts_it_whatever_the_state_says(void **context)
{
	static const char others[] =
		"65536 events 0 1,2,3,4 1,2,3 quorum 0 0 state open\n" SECOND_ONE " state open\n";

	(void)context;
	compare(others); /* nobody leads: nobody knows who can go */
	assert_commands("");
	assert_int_equal(diff.leaving, 1);
	members = 0x1c;
	compare(others);
	assert_commands("");
	assert_int_equal(diff.leaving, 1);
	members = 0x0c;
	compare(others);
	assert_commands("log open " FIRST);
	assert_int_equal(diff.leaving, 1); /* the picture said so */
	compare(FIRST " state open\n" SECOND_ONE " state open\n");
	assert_int_equal(diff.leaving, 0);
}

/* A control log from a backup does not know that the daemons have raised it since. */
static void the_retention_of_the_services_log_only_rises(void **context)
{
#define BOTH FIRST " state open\n" SECOND_ONE " state open\n"
	(void)context;
	apply(1, "{\"v\":4,\"type\":\"services.create\",\"id\":\"b\",\"by\":\"\",\"at_ms\":1,"
		 "\"args\":{\"name\":\"_services\",\"placement\":[[1]],\"retention_bytes\":200}}");
	compare(BOTH "65538 _services 0 1 1 quorum 800 0 state open\n");
	assert_commands("");
	compare(BOTH "65538 _services 0 1 1 quorum 100 0 state open\n");
	assert_commands("log open 65538 _services 0 1 1 quorum 200 0");
}

/* Who is new is told of at once, also while somebody else has to stay. */
static void hosts_are_added_while_others_stay(void **context)
{
	(void)context;
	apply(1, "{\"v\":1,\"type\":\"group.host\",\"id\":\"b\",\"by\":\"\",\"at_ms\":1,\"args\":"
		 "{\"group\":65536,\"nodes\":[2,3,4]}}");
	compare(FIRST " state open\n" SECOND_ONE " state open\n");
	assert_commands("log open 65536 events 0 1,2,3,4 1,2,3 quorum 0 0");
}

/* Of a log that was taken back a node may have lost what it promised, whatever its number. */
static void who_lacks_a_log_that_was_taken_back_is_told_that_it_is_old(void **context)
{
	(void)context;
	apply(1, "{\"v\":1,\"type\":\"log.adopt\",\"id\":\"b\",\"by\":\"\",\"at_ms\":1,\"args\":"
		 "{\"name\":\"orders\",\"group\":70000,\"placement\":[[1,2]]}}");
	compare(FIRST " state open\n" SECOND_ONE " state open\n");
	assert_commands("log open 70000 orders 0 1,2 1,2 quorum 0 0 old");
	compare(FIRST " state open\n" SECOND_ONE " state open\n"
		      "70000 orders 0 1,2 1,2 quorum 0 0 state open\n");
	assert_commands("");
}

/* Only what was given out and deleted goes: a number that is not known here may be newer. */
static void what_is_not_known_stays(void **context)
{
	(void)context;
	compare(FIRST " state open\n" SECOND_ONE " state open\n"
		      "65538 later 0 1 1 quorum 0 0 state open\n");
	assert_commands("");
}

static void a_partition_that_failed_is_a_problem(void **context)
{
	(void)context;
	compare(FIRST " state failed no space left\n" SECOND_ONE " state open\n");
	assert_commands("");
	assert_int_equal(diff.failed, 1);
	assert_string_equal(diff.problem, "events/0 does not work here: no space left");
}

/* It is told first which numbers had not been given out: all others may have been there. */
static void a_node_that_lost_its_data_is_told_what_is_new(void **context)
{
	(void)context;
	compare("spare 8 of 8 lost 4294967295\n");
	assert_commands("log lost 65538; log open " SECOND_ONE "\n" FIRST);
	compare("spare 8 of 8 lost 65538\n");
	assert_int_equal(diff.lost_below, 0);
}

static void a_node_is_told_where_the_others_are(void **context)
{
	char at_first[] = "1 10.0.0.1 7100 -\n2 10.0.0.2 7100 -\n";
	char later[] = "4 10.0.0.4 7100 -\n5 gone\n";
	struct store_node nodes[QR_NODE_MAX];

	(void)context;
	apply(1, "{\"v\":2,\"type\":\"node.add\",\"id\":\"b\",\"by\":\"\",\"at_ms\":1,\"args\":"
		 "{\"host\":\"10.0.0.4:7100\",\"above\":3}}");
	apply(2, "{\"v\":2,\"type\":\"node.move\",\"id\":\"c\",\"by\":\"\",\"at_ms\":1,\"args\":"
		 "{\"node\":2,\"host\":\"[fd00::2]:7100\",\"link\":\"fd01::2\"}}");
	apply(3, "{\"v\":2,\"type\":\"node.drain\",\"id\":\"d\",\"by\":\"\",\"at_ms\":1,\"args\":"
		 "{\"node\":5}}");
	apply(4, "{\"v\":2,\"type\":\"node.remove\",\"id\":\"e\",\"by\":\"\",\"at_ms\":1,\"args\":"
		 "{\"node\":5}}");

	assert_int_equal(ctl_diff_find_nodes(state, 1, at_first, nodes), 3);
	assert_string_equal(dp_lines_print_node(&nodes[0]).text, "2 fd00::2 7100 fd01::2");
	assert_string_equal(dp_lines_print_node(&nodes[1]).text, "4 10.0.0.4 7100 -");
	assert_string_equal(dp_lines_print_node(&nodes[2]).text, "5 gone");

	/* Node 2 itself is where it says; what is known is not said again. */
	assert_int_equal(ctl_diff_find_nodes(state, 2, later, nodes), 0);
}

static void a_released_node_gets_one_partition_at_a_time(void **context)
{
	(void)context;
	apply(1, "{\"v\":1,\"type\":\"log.delete\",\"id\":\"b\",\"by\":\"\",\"at_ms\":1,\"args\":"
		 "{\"name\":\"events\"}}");
	apply(2, "{\"v\":1,\"type\":\"log.create\",\"id\":\"c\",\"by\":\"\",\"at_ms\":1,\"args\":"
		 "{\"name\":\"b\",\"partitions\":2,\"placement\":[[1],[2]]}}");
	compare(FIRST " state open\n" SECOND_ONE " state open\n");
	assert_commands("log close 65536\n65537; "
			"log open 65539 b 1 2 2 quorum 0 0\n65538 b 0 1 1 quorum 0 0");
}

/* Were the line passed over, the node would get hosts that nobody has compared with its own. */
static void a_line_that_makes_no_sense_spoils_the_listing(void **context)
{
	char later[] = "spare 7 of 8 or so\nnews\n" FIRST " state resting now\nnext 1\n";
	char spoiled[] = "65537 events 1 1,2,4 state open\n";
	struct ctl_listing listing = {0};
	uint64_t next;

	(void)context;
	assert_true(ctl_listing_take(&listing, later, &next));
	assert_int_equal(next, 1);
	assert_int_equal(listing.spare.free, 7);
	assert_int_equal(listing.count, 1);
	assert_false(ctl_listing_take(&listing, spoiled, &next));
	free(listing.logs);
}

static void versions_rise_although_the_control_log_goes_back(void **context)
{
	uint64_t restored = ctl_diff_layout_version(100, 40);

	(void)context;
	assert_int_equal(ctl_diff_layout_version(0, 100), 100);
	assert_int_equal(ctl_diff_layout_version(100, 100), 100);
	assert_true(restored > 100);
	assert_int_equal(ctl_diff_layout_version(restored, 40), restored);
	/* Daemons that notice it at different times arrive at the same versions. */
	assert_int_equal(ctl_diff_layout_version(restored, 41), ctl_diff_layout_version(90, 41));
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(versions_rise_although_the_control_log_goes_back),
		TEST(a_new_node_is_told_everything),
		TEST(who_has_it_all_is_told_nothing),
		TEST(other_hosts_are_told),
		TEST(what_was_deleted_is_closed_once),
		TEST(what_is_not_known_stays),
		TEST(who_belongs_to_a_partition_hosts_it_whatever_the_state_says),
		TEST(the_retention_of_the_services_log_only_rises),
		TEST(hosts_are_added_while_others_stay),
		TEST(who_lacks_a_log_that_was_taken_back_is_told_that_it_is_old),
		TEST(a_partition_that_failed_is_a_problem),
		TEST(a_node_that_lost_its_data_is_told_what_is_new),
		TEST(a_node_is_told_where_the_others_are),
		TEST(a_released_node_gets_one_partition_at_a_time),
		TEST(a_line_that_makes_no_sense_spoils_the_listing),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

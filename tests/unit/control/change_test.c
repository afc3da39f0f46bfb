/* A change of members, as the control daemon makes it: dry runs, and one look after the other. */
#include "control/shared/base/clock.h"
#include "control/shared/base/json.h"
#include "control/shared/membership/change.h"

#include "tests/unit/control/fake_node.h"
#include "tests/unit/unit.h"

#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#define SECOND 1000000000ull
#define ONE 0x2 /* sets of nodes */
#define TWO 0x4

static struct fake_node leader;
static struct fake_node other;
static struct ctl_cluster *cluster;
static struct ctl_member_views views;
static struct ctl_member_order order;
static char last[512]; /* told */

static void add_node(const struct fake_node *fake, qr_node node)
{
	cluster->members[cluster->member_count++].endpoint = (struct wire_endpoint){
		.node = node, .cores = 1, .port = fake->port, .ip = qr_ip_of_v4(INADDR_LOOPBACK)};
}

static int set_up(void **state)
{
	(void)state;
	fake_node_prepare(&leader, 0);
	fake_node_prepare(&other, 0);
	leader.members.match = 100;
	leader.members.peers = TWO;
	other.node = 2;
	other.members.leader = &leader.members.own_leader;
	other.members.state.configuration = (struct qr_configuration){.learners = TWO};
	cluster = ctl_cluster_create();
	strcpy(cluster->name, "demo");
	add_node(&leader, 1);
	add_node(&other, 2);
	ctl_cluster_add(cluster, &(struct wire_partition){
					 .group = 1, .replicas = ONE | TWO, .name = "events"});
	order = (struct ctl_member_order){
		.log = "events",
		.change = {.verb = CTL_CHANGE_ADD, .partition = CTL_CHANGE_ALL, .nodes = TWO},
		.timeout = 20 * SECOND,
	};
	last[0] = '\0';
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	fake_node_stop(&leader);
	fake_node_stop(&other);
	ctl_member_views_fini(&views);
	ctl_cluster_destroy(cluster);
	return 0;
}

/* The fake nodes run from the first look on: until then they can be told what to do. */
static void look(void)
{
	if (views.views == NULL) {
		fake_node_run(&leader);
		fake_node_run(&other);
	}
	assert_int_equal(ctl_member_view_look(cluster, NULL, CTL_CHANGE_ALL, SECOND, &views),
			 CTL_EXIT_OK);
}

static void tell(void *context, const struct ctl_member_work *work, bool failed, const char *text)
{
	(void)context;
	(void)work;
	(void)snprintf(last, sizeof(last), "%s%s", failed ? "failed: " : "", text);
}

static struct ctl_member_changes begin(void)
{
	struct ctl_member_changes change = {
		.order = &order, .cluster = cluster, .views = &views, .tell = tell};

	ctl_member_change_init(&change);
	assert_int_equal(change.count, 1);
	ctl_member_change_begin(&change, ctl_clock_now());
	return change;
}

/* ---- */

static void a_dry_run_tells_the_plan_and_does_nothing(void **state)
{
	char *problem;
	json_t *plans;

	(void)state;
	look();
	plans = ctl_member_change_dry_run(&order, cluster, &views, &problem);
	assert_null(problem);
	assert_int_equal(json_array_size(plans), 1);
	assert_int_equal(json_array_size(json_object_get(json_array_get(plans, 0), "steps")), 3);
	assert_int_equal(atomic_load(&leader.members.changes), 0);
	json_decref(plans);
}

static void a_dry_run_says_why_there_is_no_plan(void **state)
{
	char *problem;

	(void)state;
	look();
	order.change.nodes = ONE; /* it votes */
	assert_null(ctl_member_change_dry_run(&order, cluster, &views, &problem));
	assert_non_null(strstr(problem, "node 1 is already a voter"));
	free(problem);
	order.log = "nothing";
	assert_null(ctl_member_change_dry_run(&order, cluster, &views, &problem));
	assert_non_null(strstr(problem, "no such log"));
	free(problem);
}

/* As of a log that was made while running: any node that answers can be made to host it. */
static void a_dry_run_opens_the_log_where_it_is_not(void **state)
{
	char *problem;
	json_t *plans;

	(void)state;
	cluster->partitions[0].replicas = ONE;
	leader.members.peers = 0;
	look();
	assert_null(ctl_member_change_dry_run(&order, cluster, &views, &problem));
	assert_non_null(strstr(problem, "does not host log 'events'"));
	free(problem);
	order.opens = true;
	plans = ctl_member_change_dry_run(&order, cluster, &views, &problem);
	assert_null(problem);
	assert_int_equal(json_array_size(plans), 1);
	json_decref(plans);
}

/* Node 2 was removed once: it has no vote until nodes 1, 3 and 4 have answered, and 3 is away. */
static void look_at_who_comes_back(void)
{
	look();
	cluster->replicas[1].group.role = WIRE_ROLE_NON_VOTER;
	views.views[0].members.configuration.voters = ONE | 0x18;
	views.views[0].up = ONE | TWO | 0x10;
}

static void who_comes_back_is_told_whom_it_would_wait_for(void **state)
{
	char *problem;

	(void)state;
	look_at_who_comes_back();
	json_decref(ctl_member_change_dry_run(&order, cluster, &views, &problem));
	assert_non_null(problem);
	assert_non_null(strstr(problem, "node 2 belonged to it before"));
	assert_non_null(strstr(problem, "'quorate member remove events 3' first"));
	free(problem);
	views.views[0].up |= 0x8;
	json_decref(ctl_member_change_dry_run(&order, cluster, &views, &problem));
	assert_null(problem);
}

static void who_comes_back_can_replace_a_voter_that_is_away(void **state)
{
	char *problem;
	json_t *plans;
	json_t *step;

	(void)state;
	look_at_who_comes_back();
	order.change = (struct ctl_change){
		.partition = CTL_CHANGE_ALL, .verb = CTL_CHANGE_REPLACE, .nodes = TWO, .old = 3};
	plans = ctl_member_change_dry_run(&order, cluster, &views, &problem);
	assert_null(problem);
	step = json_array_get(json_object_get(json_array_get(plans, 0), "steps"), 2);
	assert_non_null(strstr(json_string_value(json_object_get(step, "text")),
			       "voters 1,3,4 become 1,4"));
	json_decref(plans);
}

static void each_look_is_a_step_until_it_is_done(void **state)
{
	struct ctl_member_changes change;
	unsigned looks = 0;

	(void)state;
	look();
	change = begin();
	while (ctl_member_change_advance(&change, ctl_clock_now()) > 0) {
		assert_true(++looks < 50);
		look();
	}
	assert_true(change.works[0].done);
	assert_int_equal(atomic_load(&leader.members.changes), 2); /* a learner, and a voter */
	assert_non_null(strstr(last, "done: voters 1,2"));
	ctl_member_change_fini(&change);
}

/* As when the daemon was killed that had begun it: what was seen is gone, what was done is there.
 * Each has two looks: whether a node keeps up shows at the second one. */
static void somebody_else_goes_on_with_it(void **state)
{
	struct ctl_member_changes change;
	uint32_t left;

	(void)state;
	for (unsigned begun = 0; begun < 50; begun++) {
		look();
		change = begin();
		left = ctl_member_change_advance(&change, ctl_clock_now());
		if (left > 0) {
			look();
			left = ctl_member_change_advance(&change, ctl_clock_now());
		}
		ctl_member_change_fini(&change);
		if (left == 0)
			break;
	}
	assert_int_equal(left, 0);
	assert_int_equal(atomic_load(&leader.members.changes), 2);
	assert_non_null(strstr(last, "done: voters 1,2"));
}

static void what_does_not_move_ends_in_time(void **state)
{
	struct ctl_member_changes change;
	qr_ns now = ctl_clock_now();

	(void)state;
	leader.members.refusals = 1000;
	leader.members.refusal = QR_BUSY;
	look();
	change = begin();
	assert_int_equal(ctl_member_change_advance(&change, now), 1);
	assert_int_equal(ctl_member_change_advance(&change, now + 21 * SECOND), 0);
	assert_true(change.works[0].failed);
	assert_non_null(strstr(last, "failed: nothing has moved for 20s: its leader, node 1, has "
				     "another change under way"));
	ctl_member_change_fini(&change);
}

static void a_log_that_is_deleted_ends_it(void **state)
{
	const struct ctl_member_views none = {0};
	struct ctl_member_changes change;

	(void)state;
	look();
	change = begin();
	change.views = &none;
	assert_int_equal(ctl_member_change_advance(&change, ctl_clock_now()), 0);
	assert_non_null(strstr(last, "failed: the log was deleted"));
	ctl_member_change_fini(&change);
}

static void a_change_continues_after_the_leader_has_changed_the_rules(void **state)
{
	struct ctl_member_changes change;
	unsigned looks = 0;

	(void)state;
	leader.members.favours = leader.members.refusals = 1;
	leader.members.refusal = QR_STALE;
	leader.members.intrusion =
		(struct qr_configuration){ONE, ONE, TWO, {QR_ENGINE_PAXOS, 2, 0}};
	look();
	change = begin();
	while (ctl_member_change_advance(&change, ctl_clock_now()) != 0) {
		assert_true(looks++ < 50);
		look();
	}
	assert_non_null(strstr(last, "done: voters 1,2"));
	assert_int_equal(views.views[0].members.configuration.rules.commit_quorum, 2);
	ctl_member_change_fini(&change);
}

static void a_dry_run_warns_if_the_log_would_survive_less(void **state)
{
	char *problem;
	json_t *plans;
	const char *warning;

	(void)state;
	leader.members.state.configuration =
		(struct qr_configuration){.voters = 0x1e, .rules.commit_quorum = 3};
	order.change.verb = CTL_CHANGE_REMOVE;
	look();
	plans = ctl_member_change_dry_run(&order, cluster, &views, &problem);
	warning = ctl_json_word(json_array_get(plans, 0), "warning");
	assert_non_null(
		strstr(warning, "2 lost disks. It would use raft with a commit quorum of 2 of 3"));
	json_decref(plans);
	free(problem);
}

static void a_leader_that_cannot_be_replaced_does_not_hand_over(void **state)
{
	char *problem;

	(void)state;
	leader.members.state.configuration =
		(struct qr_configuration){.voters = 0x1e, .rules.commit_quorum = 2};
	order.change = (struct ctl_change){
		.verb = CTL_CHANGE_TRANSFER, .partition = CTL_CHANGE_ALL, .leader = 2};
	look();
	json_decref(ctl_member_change_dry_run(&order, cluster, &views, &problem));
	assert_string_equal(problem, "events/0: node 1 still commits, but too few voters answer to "
				     "elect another leader: start nodes 3,4 first");
	free(problem);
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_dry_run_tells_the_plan_and_does_nothing),
		TEST(a_dry_run_says_why_there_is_no_plan),
		TEST(a_dry_run_opens_the_log_where_it_is_not),
		TEST(who_comes_back_is_told_whom_it_would_wait_for),
		TEST(who_comes_back_can_replace_a_voter_that_is_away),
		TEST(each_look_is_a_step_until_it_is_done),
		TEST(somebody_else_goes_on_with_it),
		TEST(what_does_not_move_ends_in_time),
		TEST(a_log_that_is_deleted_ends_it),
		TEST(a_change_continues_after_the_leader_has_changed_the_rules),
		TEST(a_dry_run_warns_if_the_log_would_survive_less),
		TEST(a_leader_that_cannot_be_replaced_does_not_hand_over),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* What the page says of hand-made pictures: of a cluster that is well, and of one that is not. */
#include "control/daemon/metrics/print.h"

#include "tests/unit/unit.h"

#include <stdlib.h>
#include <string.h>

#define NODES 3

static struct wire_partition partition;
static struct ctl_replica replicas[NODES];
static struct ctl_member_view view;
static struct ctl_cluster cluster;
static struct ctl_picture picture;
static struct dp_config config;
static struct ctl_figures figures;
static struct ctl_group_figures group_figures;
static struct ctl_metrics_input input;
static char *text;

static void describe_nodes(void)
{
	for (qr_node node = 1; node <= NODES; node++) {
		struct ctl_member *member = &cluster.members[node - 1];

		config.nodes[node - 1] = (struct dp_node_config){.node = node, .data = "/"};
		member->endpoint = (struct wire_endpoint){.node = node, .cores = 1};
		member->cores[0].answered = true;
		member->cores[0].status.direct_io = 1;
		replicas[node - 1] = (struct ctl_replica){
			.node = node,
			.group = {.group = 7,
				  .role = node == 2 ? CTL_ROLE_LEADER : 0,
				  .leader = 2,
				  .term = 5,
				  .last = 900,
				  .commit = 890,
				  .configuration.voters = 0xe},
		};
	}
}

/* Three nodes, one log, node 2 leads and is ours; node 3 lags. */
static int set_up(void **state)
{
	(void)state;
	memset(&cluster, 0, sizeof(cluster));
	partition = (struct wire_partition){
		.group = 7, .partition = 1, .replicas = 0xe, .name = "events"};
	describe_nodes();
	replicas[1].group.peer_count = 3;
	replicas[1].group.peers[0] =
		(struct wire_status_peer){.node = 1, .match = 900, .connected = true};
	replicas[1].group.peers[1] =
		(struct wire_status_peer){.node = 3, .match = 400, .lag_bytes = 65536};
	replicas[1].group.peers[2] = (struct wire_status_peer){.node = 4}; /* on standby */
	cluster.partitions = &partition;
	cluster.partition_count = 1;
	cluster.replicas = replicas;
	cluster.replica_count = NODES;
	cluster.member_count = NODES;
	view = (struct ctl_member_view){
		.group = 7, .source = 2, .up = 0xe, .members.configuration.voters = 0xe};
	picture =
		(struct ctl_picture){.cluster = &cluster, .members = {.count = 1, .views = &view}};
	config.node_count = NODES;
	strcpy(config.cluster, "demo");
	memset(&figures, 0, sizeof(figures));
	group_figures = (struct ctl_group_figures){.group = 7, .window_bytes = 4096};
	figures.groups = &group_figures;
	figures.group_count = 1;
	input = (struct ctl_metrics_input){
		.node = 2, .config = &config, .picture = &picture, .figures = &figures};
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	free(text);
	text = NULL;
	return 0;
}

static void make(const struct ctl_metrics_self *self)
{
	free(text);
	text = ctl_metrics_print(&input, self, false);
}

/** A whole line. */
static void expect(const char *line)
{
	const char *at = strstr(text, line);

	if (at == NULL || (at != text && at[-1] != '\n') || at[strlen(line)] != '\n')
		fail_msg("no line %s", line);
}

#define CLUSTER "{cluster=\"demo\""
#define GROUP ",group=\"7\",log=\"events\",partition=\"1\""

static void a_leader_tells_of_its_followers(void **state)
{
	(void)state;
	make(NULL);
	expect("quorate_replica_role" CLUSTER ",node=\"2\"" GROUP "} 3");
	expect("quorate_replica_commit_index" CLUSTER ",node=\"2\"" GROUP "} 890");
	expect("quorate_replica_window_bytes" CLUSTER ",node=\"2\"" GROUP "} 4096");
	expect("quorate_follower_lag_entries" CLUSTER ",node=\"2\"" GROUP ",peer=\"1\"} 0");
	expect("quorate_follower_lag_entries" CLUSTER ",node=\"2\"" GROUP ",peer=\"3\"} 500");
	expect("quorate_follower_lag_bytes" CLUSTER ",node=\"2\"" GROUP ",peer=\"3\"} 65536");
	expect("quorate_follower_connected" CLUSTER ",node=\"2\"" GROUP ",peer=\"3\"} 0");
	assert_null(strstr(text, "peer=\"4\""));
	assert_null(strstr(text, "quorate_replica_role" CLUSTER ",node=\"1\""));
}

/* What HEALTH brought; an earlier version does not say, and nothing is made up for it. */
static void what_replicas_should_be_is_told(void **state)
{
	struct wire_health_group *health = &replicas[1].health;

	(void)state;
	make(NULL);
	assert_null(strstr(text, "quorate_follower_follows" CLUSTER));
	assert_null(strstr(text, "quorate_node_clock_offset_seconds" CLUSTER));
	expect("quorate_node_in_use" CLUSTER ",node=\"3\"} 1");
	health->stage = WIRE_HEALTH_FOUNDING;
	health->diverged = 8;
	health->peer_count = 2;
	health->peers[0] = (struct wire_health_peer){.node = 1, .follows = true};
	health->peers[1] = (struct wire_health_peer){.node = 3, .lag_bytes = 5ull << 30};
	cluster.members[2].has_health = true;
	cluster.members[2].health = (struct wire_health){
		.clock_offset_known = true, .clock_offset_ns = -1500000000, .deletion_paused = 1};
	make(NULL);
	expect("quorate_follower_follows" CLUSTER ",node=\"2\"" GROUP ",peer=\"1\"} 1");
	expect("quorate_follower_follows" CLUSTER ",node=\"2\"" GROUP ",peer=\"3\"} 0");
	expect("quorate_follower_lag_bytes" CLUSTER ",node=\"2\"" GROUP ",peer=\"3\"} 5368709120");
	expect("quorate_replica_stage" CLUSTER ",node=\"2\"" GROUP "} 1");
	expect("quorate_group_diverged_replicas" CLUSTER GROUP "} 1");
	expect("quorate_node_clock_offset_seconds" CLUSTER ",node=\"3\"} -1.5");
	expect("quorate_node_deletion_paused" CLUSTER ",node=\"3\"} 1");
	health->peers[1].lag_bytes = WIRE_LAG_UNKNOWN;
	make(NULL);
	assert_null(strstr(text,
			   "quorate_follower_lag_bytes" CLUSTER ",node=\"2\"" GROUP ",peer=\"3\""));
}

static void what_may_still_fail_is_counted(void **state)
{
	(void)state;
	make(NULL);
	expect("quorate_group_leader" CLUSTER GROUP "} 2");
	expect("quorate_group_spare_voters" CLUSTER GROUP "} 1");
	view.up = 0x6;
	make(NULL);
	expect("quorate_group_spare_voters" CLUSTER GROUP "} 0");
	view.up = 0x2;
	make(NULL);
	expect("quorate_group_spare_voters" CLUSTER GROUP "} -1");
}

static void while_members_change_the_weaker_half_counts(void **state)
{
	(void)state;
	view.members.configuration.voters_outgoing = 0x70; /* 4, 5, 6 */
	view.up = 0x3e;
	make(NULL);
	expect("quorate_group_spare_voters" CLUSTER GROUP "} 0");
}

static void a_group_that_nobody_knows_has_no_quorum(void **state)
{
	(void)state;
	view = (struct ctl_member_view){.group = 7};
	cluster.replica_count = 0;
	cluster.members[0].cores[0].answered = false;
	make(NULL);
	expect("quorate_group_leader" CLUSTER GROUP "} 0");
	expect("quorate_group_spare_voters" CLUSTER GROUP "} -1");
	expect("quorate_node_up" CLUSTER ",node=\"1\"} 0");
	assert_null(strstr(text, "quorate_node_direct_io" CLUSTER ",node=\"1\""));
}

static void a_failed_store_is_counted_by_reason(void **state)
{
	(void)state;
	replicas[1].group.condition = QR_POISONED;
	replicas[2].group.condition = QR_POISONED; /* another node's */
	make(NULL);
	expect("quorate_failed_replicas" CLUSTER ",node=\"2\",reason=\"poisoned\"} 1");
	expect("quorate_failed_replicas" CLUSTER ",node=\"2\",reason=\"no_space\"} 0");
	expect("quorate_replica_healthy" CLUSTER ",node=\"2\"" GROUP "} 0");
}

static void without_quorated_the_rest_is_told(void **state)
{
	(void)state;
	input.figures = NULL;
	make(NULL);
	expect("quorate_quorated_up" CLUSTER ",node=\"2\"} 0");
	expect("quorate_node_up" CLUSTER ",node=\"3\"} 1");
	assert_null(strstr(text, "quorate_stage_duration_seconds"));
	assert_null(strstr(text, "quorate_replica_window_bytes" CLUSTER));
}

static void cores_tell_what_they_know(void **state)
{
	static struct ctl_core_figures core;

	(void)state;
	figures.cores[0] = &core;
	core.counters = (struct ctl_figure_list){2, {{"busy_ns", 1500000000}, {"newer", 1}}};
	core.drops = (struct ctl_figure_list){1, {{"stale", 4}}};
	core.times[CTL_TIMES_ACK] = (struct ctl_times){0.5, 1, {{8192, 3}}};
	make(NULL);
	expect("quorate_core_busy_seconds_total" CLUSTER ",node=\"2\",core=\"0\"} 1.5");
	expect("quorate_dropped_datagrams_total" CLUSTER
	       ",node=\"2\",core=\"0\",reason=\"stale\"} 4");
	expect("quorate_stage_duration_seconds_count" CLUSTER
	       ",node=\"2\",core=\"0\",stage=\"ack\"} 3");
	expect("quorate_device_write_duration_seconds_count" CLUSTER ",node=\"2\",core=\"0\"} 0");
}

static void the_daemon_tells_of_itself(void **state)
{
	static struct ctl_tally tally;
	struct ctl_metrics_self self = {
		.started_ms = 1766000000500,
		.controller = true,
		.ledger = {.following = true, .applied = 90, .end = 100},
		.http.answered = {[2] = 17, [4] = 3},
		.tally = &tally,
		.draining = 0x8,
	};

	(void)state;
	make(&self);
	expect("quorate_control_start_time_seconds" CLUSTER ",node=\"2\"} 1766000000.5");
	expect("quorate_control_is_controller" CLUSTER ",node=\"2\"} 1");
	expect("quorate_control_log_behind_records" CLUSTER ",node=\"2\"} 10");
	expect("quorate_control_http_answers_total" CLUSTER ",node=\"2\",code=\"2xx\"} 17");
	expect("quorate_node_draining" CLUSTER ",node=\"3\"} 1");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_leader_tells_of_its_followers),
		TEST(what_replicas_should_be_is_told),
		TEST(what_may_still_fail_is_counted),
		TEST(while_members_change_the_weaker_half_counts),
		TEST(a_group_that_nobody_knows_has_no_quorum),
		TEST(a_failed_store_is_counted_by_reason),
		TEST(without_quorated_the_rest_is_told),
		TEST(cores_tell_what_they_know),
		TEST(the_daemon_tells_of_itself),
	};

	return cmocka_run_group_tests_name("control/metrics", tests, NULL, NULL);
}

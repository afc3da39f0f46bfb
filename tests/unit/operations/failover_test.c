/*
 * Who carries out operations when the controller's daemon does nothing. Daemons are sockets that
 * listen on loopback; node 1 leads the control log, and this is the daemon of node 2.
 */
#include "control/shared/base/labels.h"
#include "tests/unit/operations/stage.h"

#include "tests/unit/unit.h"

#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

#define SECOND 1000000000ull

static struct stage_group *control;
static struct ctl_failover failover;
static int doors[4]; /* by node: that listens; */
static int signs[4]; /* keeps the port when nobody does */

static int bind_to(struct sockaddr_in *address)
{
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	socklen_t size = sizeof(*address);
	int on = 1;

	assert_true(fd >= 0);
	assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)), 0);
	assert_int_equal(bind(fd, (struct sockaddr *)address, size), 0);
	assert_int_equal(getsockname(fd, (struct sockaddr *)address, &size), 0);
	return fd;
}

static void open_door(qr_node node)
{
	struct sockaddr_in address = {
		.sin_family = AF_INET,
		.sin_addr.s_addr = htonl(INADDR_LOOPBACK),
	};

	signs[node] = bind_to(&address);
	doors[node] = bind_to(&address);
	assert_int_equal(listen(doors[node], 4096), 0);
	stage.config.nodes[node - 1] = (struct dp_node_config){
		.node = node,
		.control_ip = qr_ip_of_v4(INADDR_LOOPBACK),
		.control_port = ntohs(address.sin_port),
	};
}

static void shut_door(qr_node node)
{
	assert_int_equal(close(doors[node]), 0);
	doors[node] = -1;
}

static int set_up(void **state)
{
	(void)state;
	stage_begin(3);
	failover = (struct ctl_failover){0};
	stage.config.node_count = 3;
	for (qr_node node = 1; node <= 3; node++)
		open_door(node);
	stage.daemon.node = 2;
	control = stage_make_control();
	assert_int_equal(control->leader, 1);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	for (qr_node node = 1; node <= 3; node++) {
		if (doors[node] >= 0)
			shut_door(node);
		(void)close(signs[node]);
	}
	stage_end();
	return 0;
}

static void look(unsigned seconds, bool wanted)
{
	while (seconds-- > 0) {
		struct ctl_picture *picture = stage_picture();
		struct ctl_round round = {
			.daemon = &stage.daemon,
			.picture = picture,
			.now = stage.now,
		};

		ctl_failover_advance(&round, &failover, wanted);
		stage_drop(picture);
		stage.now += SECOND;
	}
}

static void a_controller_that_died_is_replaced_within_seconds(void **state)
{
	(void)state;
	look(1, false);
	shut_door(1);
	look(2, true);
	assert_int_equal(control->leader, 1);
	look(1, true);
	assert_int_equal(control->leader, 2);
}

static void a_controller_that_has_moved_is_looked_for_where_it_is(void **state)
{
	struct dp_node_config *section = &stage.config.nodes[0];

	(void)state;
	(void)stage_ask("node.move", "'node':1,'host':'127.0.0.1:7100','control':'127.0.0.1:%u'",
			section->control_port);
	section->control_port = stage.config.nodes[2].control_port; /* open all the time */
	look(1, false);
	shut_door(1);
	look(3, true);
	assert_int_equal(control->leader, 2);
}

static void who_has_no_daemon_is_passed_over(void **state)
{
	(void)state;
	look(1, false);
	stage.daemon.node = 3;
	shut_door(1);
	shut_door(2);
	look(3, true);
	assert_int_equal(control->leader, 3);
}

/* It would hand the control log on at once, to the dead one again. */
static void who_is_drained_is_passed_over(void **state)
{
	(void)state;
	(void)stage_ask("node.drain", "'node':1");
	control->leader = 2;
	stage.daemon.node = 3;
	look(1, true);
	shut_door(2);
	look(3, true);
	assert_int_equal(control->leader, 3);
}

static void who_is_drained_is_better_than_nobody(void **state)
{
	(void)state;
	(void)stage_ask("node.drain", "'node':1");
	control->leader = 2;
	stage.daemon.node = 1;
	look(1, true);
	shut_door(2);
	shut_door(3);
	look(3, true);
	assert_int_equal(control->leader, 1);
}

/* So does a firewall, and a daemon that listens for its own machine only. */
static void a_port_that_has_always_refused_says_nothing(void **state)
{
	(void)state;
	shut_door(1);
	(void)stage_ask("balance", "'on':true");
	look(3600, true);
	assert_int_equal(stage.transfers, 0);
}

static void a_daemon_that_died_before_its_node_led_is_replaced_too(void **state)
{
	(void)state;
	look(1, true);
	shut_door(3);
	look(60, true);
	control->leader = 3;
	look(3, true);
	assert_int_equal(control->leader, 1);
}

static void a_controller_whose_autopilot_ignores_a_dead_node_is_replaced(void **state)
{
	(void)state;
	shut_door(1);
	(void)stage_ask("autopilot.set", "'on':true");
	look(600, true);
	stage.up &= ~qr_nodes_of(3);
	(void)stage_ask("autopilot.act", "'action':'wait','text':'node 3 is missing'");
	look(600, true);
	assert_int_equal(stage.transfers, 0);
	(void)stage_ask("autopilot.act", "'action':'wait','text':'" CTL_LABEL_IDLE "'");
	look(181, true);
	assert_int_equal(control->leader, 2);
}

static void nobody_is_replaced_while_there_is_nothing_to_do(void **state)
{
	(void)state;
	look(1, false);
	shut_door(1);
	look(600, false);
	assert_int_equal(stage.transfers, 0);
}

/* Its port takes connections all the same. */
static void a_controller_that_hangs_is_replaced_in_the_end(void **state)
{
	uint64_t id = stage_ask("node.drain", "'node':3");

	(void)state;
	for (unsigned minutes = 0; minutes < 10; minutes++) {
		(void)stage_ask("operation.step", "'operation':%llu", (unsigned long long)id);
		look(60, true);
	}
	assert_int_equal(control->leader, 1);
	look(180, true);
	assert_int_equal(control->leader, 2);
}

static void an_operation_that_nobody_begins_waits_ten_seconds(void **state)
{
	uint64_t id = stage_ask("node.drain", "'node':3");

	(void)state;
	shut_door(1);
	(void)stage_ask("operation.step", "'operation':%llu", (unsigned long long)id);
	look(50, true);
	(void)stage_ask("node.drain", "'node':1");
	look(10, true);
	assert_int_equal(stage.transfers, 0);
	look(1, true);
	assert_int_equal(control->leader, 2);
}

/* Its state may be as old as the pause: it cannot know. */
static void who_was_held_up_itself_replaces_nobody(void **state)
{
	uint64_t id = stage_ask("node.drain", "'node':3");

	(void)state;
	(void)stage_ask("operation.step", "'operation':%llu", (unsigned long long)id);
	look(60, true);
	stage.now += 3600 * SECOND;
	look(60, true);
	assert_int_equal(stage.transfers, 0);
}

/* A firewall was told to refuse while all ran: each daemon takes the others for dead. */
static void the_control_log_does_not_go_round_for_ever(void **state)
{
	(void)state;
	look(1, false);
	control->leader = 3;
	look(11, false);
	shut_door(1);
	shut_door(3);
	for (unsigned minutes = 0; minutes < 6 * 60; minutes++) {
		look(60, true);
		control->leader = minutes % 2 == 0 ? 1 : 3;
	}
	assert_in_range(stage.transfers, 5, 20);
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_controller_that_died_is_replaced_within_seconds),
		TEST(a_controller_that_has_moved_is_looked_for_where_it_is),
		TEST(who_has_no_daemon_is_passed_over),
		TEST(who_is_drained_is_passed_over),
		TEST(who_is_drained_is_better_than_nobody),
		TEST(a_port_that_has_always_refused_says_nothing),
		TEST(a_daemon_that_died_before_its_node_led_is_replaced_too),
		TEST(a_controller_whose_autopilot_ignores_a_dead_node_is_replaced),
		TEST(nobody_is_replaced_while_there_is_nothing_to_do),
		TEST(a_controller_that_hangs_is_replaced_in_the_end),
		TEST(an_operation_that_nobody_begins_waits_ten_seconds),
		TEST(who_was_held_up_itself_replaces_nobody),
		TEST(the_control_log_does_not_go_round_for_ever),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Pictures of a cluster of one fake node that hosts 20 groups, and of a node that is away. */
#include "control/daemon/watch/watch.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"

#include "tests/unit/control/fake_node.h"
#include "tests/unit/unit.h"

#include <netinet/in.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PATIENCE 60000000000ull
#define TOO_OLD 3500000000ull /* to be shown */
#define LOOKERS 4
#define LOOKS 20

static struct fake_node fake;
static struct dp_config config;
static struct ctl_target target;
static struct ctl_watch *watch;

static int set_up(void **state)
{
	(void)state;
	fake_node_start(&fake, 0);
	memset(&config, 0, sizeof(config));
	config.log_count = 1;
	config.logs[0] = (struct dp_log_config){
		.name = "events", .partitions = 2, .replicas = 2, .first_group = 1};
	target = (struct ctl_target){
		.cluster = "demo", .discovered = true, .node_count = 1, .config = &config};
	target.nodes[0] = (struct wire_endpoint){
		.node = 1, .cores = 1, .ip = qr_ip_of_v4(INADDR_LOOPBACK), .port = fake.port};
	assert_int_equal(ctl_watch_start(&target, &watch), QR_OK);
	memset(&target, 0xff, sizeof(target)); /* it was read */
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	ctl_watch_stop(watch);
	fake_node_stop(&fake);
	return 0;
}

static void the_first_picture_is_there_at_once(void **state)
{
	const struct ctl_picture *picture = ctl_watch_take(watch);

	(void)state;
	assert_true(picture->number >= 1);
	assert_int_equal(picture->cluster->partition_count, 2);
	assert_int_equal(picture->cluster->replica_count, FAKE_PARTITIONS);
	assert_int_equal(picture->members.count, 2);
	assert_true(ctl_member_view_is_led(&picture->members.views[0]));
	assert_int_equal(picture->problems.count, 0);
	ctl_watch_release(watch, picture);
}

static void a_picture_never_changes(void **state)
{
	const struct ctl_picture *old = ctl_watch_take(watch);
	const struct ctl_picture *new = ctl_watch_next(watch, PATIENCE);
	uint64_t number = old->number;

	(void)state;
	assert_non_null(new);
	assert_true(new->number > number);
	assert_ptr_not_equal(old->cluster, new->cluster);
	assert_int_equal(old->number, number);
	assert_int_equal(old->cluster->replica_count, FAKE_PARTITIONS);
	ctl_watch_release(watch, old);
	ctl_watch_release(watch, new);
}

/* What has changed before the call is in it. */
static void the_next_picture_was_begun_afterwards(void **state)
{
	(void)state;
	for (qr_node leader = 2; leader < 5; leader++) {
		const struct ctl_picture *picture;

		atomic_store(fake.members.leader, leader);
		picture = ctl_watch_next(watch, PATIENCE);
		assert_non_null(picture);
		assert_int_equal(picture->cluster->replicas[0].group.leader, leader);
		ctl_watch_release(watch, picture);
	}
}

static void hold_up(void *context, struct ctl_cluster *cluster)
{
	const atomic_bool *go = context;

	(void)cluster;
	while (!atomic_load(go))
		(void)poll(NULL, 0, 1);
}

static void nobody_waits_for_longer_than_asked(void **state)
{
	atomic_bool go = false;

	(void)state;
	ctl_watch_add_logs(watch, hold_up, &go);
	assert_null(ctl_watch_next(watch, 1));
	atomic_store(&go, true);
	ctl_watch_add_logs(watch, NULL, NULL);
}

static void add_one(void *context, struct ctl_cluster *cluster)
{
	ctl_cluster_add(cluster, context);
}

static void logs_made_while_running_are_in_it(void **state)
{
	struct wire_partition more = {.group = 7, .replicas = 2, .name = "later"};
	const struct ctl_picture *picture;

	(void)state;
	ctl_watch_add_logs(watch, add_one, &more);
	picture = ctl_watch_next(watch, PATIENCE);
	assert_non_null(picture);
	assert_int_equal(picture->cluster->partition_count, 3);
	assert_int_equal(picture->members.count, 3);
	assert_int_equal(picture->members.views[2].source, 1);
	ctl_watch_release(watch, picture);
	ctl_watch_add_logs(watch, NULL, NULL);
	memset(&more, 0, sizeof(more)); /* not read any more */
	picture = ctl_watch_next(watch, PATIENCE);
	assert_non_null(picture);
	assert_int_equal(picture->cluster->partition_count, 2);
	ctl_watch_release(watch, picture);
}

/* As the name of a partition: so each picture has its own. */
static void add_the_time(void *context, struct ctl_cluster *cluster)
{
	struct wire_partition time = {.group = 7, .replicas = 2};

	(void)context;
	(void)snprintf(time.name, sizeof(time.name), "%llu", (unsigned long long)ctl_clock_now());
	ctl_cluster_add(cluster, &time);
}

/* Who acts by it has to know since when it may be wrong. */
static void a_picture_is_as_old_as_its_beginning(void **state)
{
	const struct ctl_picture *picture;
	qr_ns taken_ns;
	qr_ns begun_ns;

	(void)state;
	ctl_watch_add_logs(watch, add_the_time, NULL);
	picture = ctl_watch_next(watch, PATIENCE);
	assert_non_null(picture);
	assert_int_equal(picture->cluster->partition_count, 3);
	begun_ns = strtoull(picture->cluster->partitions[2].name, NULL, 10);
	taken_ns = picture->taken_ns;
	ctl_watch_release(watch, picture);
	assert_true(taken_ns <= begun_ns);
}

static void add_many(void *context, struct ctl_cluster *cluster)
{
	(void)context;
	for (qr_group group = 100; group < 1400; group++)
		ctl_cluster_add(cluster, &(struct wire_partition){.group = group, .name = "many"});
}

static void many_partitions_are_looked_at_when_somebody_asks(void **state)
{
	const struct ctl_picture *picture = ctl_watch_peek(watch);
	uint64_t number;
	qr_ns asked_ns;

	(void)state;
	ctl_watch_add_logs(watch, add_many, NULL);
	while (picture->cluster->partition_count == 2) {
		ctl_watch_release(watch, picture);
		(void)poll(NULL, 0, 10);
		picture = ctl_watch_peek(watch);
	}
	number = picture->number;
	while (ctl_clock_now() < picture->taken_ns + TOO_OLD)
		(void)poll(NULL, 0, 10);
	ctl_watch_release(watch, picture);
	picture = ctl_watch_peek(watch);
	assert_int_equal(picture->number, number);
	ctl_watch_release(watch, picture);

	asked_ns = ctl_clock_now();
	picture = ctl_watch_take(watch);
	assert_true(picture->taken_ns >= asked_ns);
	ctl_watch_release(watch, picture);
}

static void *look(void *context)
{
	(void)context;
	for (unsigned i = 0; i < LOOKS; i++) {
		const struct ctl_picture *one = ctl_watch_take(watch);
		const struct ctl_picture *next = ctl_watch_next(watch, PATIENCE);

		assert_non_null(next);
		assert_true(next->number > one->number);
		ctl_watch_release(watch, next);
		ctl_watch_release(watch, one);
	}
	return NULL;
}

static void many_look_at_once(void **state)
{
	pthread_t lookers[LOOKERS];

	(void)state;
	for (unsigned i = 0; i < LOOKERS; i++)
		assert_int_equal(pthread_create(&lookers[i], NULL, look, NULL), 0);
	for (unsigned i = 0; i < LOOKERS; i++)
		assert_int_equal(pthread_join(lookers[i], NULL), 0);
}

static void a_node_that_is_away_is_told(void **state)
{
	const struct ctl_picture *picture;

	(void)state;
	fake_node_stop(&fake);
	picture = ctl_watch_next(watch, PATIENCE);
	assert_non_null(picture);
	assert_int_equal(picture->cluster->replica_count, 0);
	assert_true(picture->problems.count > 0);
	assert_non_null(strstr(picture->problems.texts[0], "node 1 is unreachable"));
	ctl_watch_release(watch, picture);
	fake_node_start(&fake, 0); /* for tear_down */
}

/* The node misses as many pictures as the context says. */
static void stall(void *context, struct ctl_cluster *cluster)
{
	int *left = context;

	(void)cluster;
	atomic_store(&fake.deaf, (*left)-- > 0);
}

static void a_decision_waits_for_a_slow_node_but_not_for_ever(void **state)
{
	(void)state;
	for (int is_gone = 0; is_gone <= 1; is_gone++) {
		const struct ctl_picture *picture;
		int left = is_gone ? 1000 : 2;

		ctl_watch_add_logs(watch, stall, &left);
		picture = ctl_watch_settled(watch, PATIENCE);
		ctl_watch_add_logs(watch, NULL, NULL);
		assert_false(picture->is_doubtful);
		assert_int_equal(picture->cluster->replica_count, is_gone ? 0 : FAKE_PARTITIONS);
		ctl_watch_release(watch, picture);
	}
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(the_first_picture_is_there_at_once),
		TEST(a_picture_never_changes),
		TEST(the_next_picture_was_begun_afterwards),
		TEST(nobody_waits_for_longer_than_asked),
		TEST(logs_made_while_running_are_in_it),
		TEST(a_picture_is_as_old_as_its_beginning),
		TEST(many_partitions_are_looked_at_when_somebody_asks),
		TEST(many_look_at_once),
		TEST(a_node_that_is_away_is_told),
		TEST(a_decision_waits_for_a_slow_node_but_not_for_ever),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

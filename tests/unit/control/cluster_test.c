#include "control/shared/base/clock.h"
#include "control/shared/cluster/cluster.h"
#include "control/shared/cluster/health.h"
#include "control/shared/cluster/query.h"
#include "control/shared/cluster/verdict.h"

#include "tests/unit/control/fake_node.h"
#include "tests/unit/unit.h"

#include <netinet/in.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define SECOND 1000000000ull

static struct fake_node fake;

static struct ctl_target target_of(const char *cluster)
{
	struct ctl_target target = {.node_count = 1};

	(void)snprintf(target.cluster, sizeof(target.cluster), "%s", cluster);
	target.nodes[0] =
		(struct wire_endpoint){.ip = qr_ip_of_v4(INADDR_LOOPBACK), .port = fake.port};
	return target;
}

static void expect_whole(struct ctl_cluster *cluster, const struct ctl_target *target)
{
	assert_int_equal(ctl_cluster_discover(cluster, target, 5 * SECOND), CTL_EXIT_OK);
	assert_int_equal(cluster->member_count, 1);
	assert_int_equal(cluster->partition_count, FAKE_PARTITIONS);
	assert_int_equal(ctl_cluster_ask(cluster, 5 * SECOND), CTL_EXIT_OK);
	assert_int_equal(ctl_cluster_present(&cluster->members[0]), 1);
	assert_int_equal(cluster->replica_count, FAKE_PARTITIONS);
	assert_true(cluster->members[0].has_health);
	assert_false(cluster->members[0].is_unsupported);
	for (qr_group group = 1; group <= FAKE_PARTITIONS; group++)
		assert_non_null(ctl_cluster_leader(cluster, group));
}

static void pages_are_put_together(void **state)
{
	struct ctl_cluster *cluster = ctl_cluster_create();
	struct ctl_target target;

	(void)state;
	fake_node_start(&fake, 0);
	target = target_of("demo");
	expect_whole(cluster, &target);
	expect_whole(cluster, &target); /* again: nothing is counted twice */
	fake_node_stop(&fake);
	ctl_cluster_destroy(cluster);
}

static void what_was_lost_is_asked_again(void **state)
{
	struct ctl_cluster *cluster = ctl_cluster_create();
	struct ctl_target target;

	(void)state;
	fake_node_start(&fake, 2);
	target = target_of("demo");
	expect_whole(cluster, &target);
	fake_node_stop(&fake);
	ctl_cluster_destroy(cluster);
}

static void a_node_without_a_level_is_unhealthy(void **state)
{
	(void)state;
	for (uint8_t form = 1; form <= (uint8_t)WIRE_FORM_ROWS; form++) {
		struct ctl_cluster *cluster = ctl_cluster_create();
		struct ctl_findings problems;
		struct ctl_target target;

		fake_node_prepare(&fake, 0);
		fake.old_form = form;
		fake_node_run(&fake);
		target = target_of("demo");
		assert_int_equal(ctl_cluster_discover(cluster, &target, 20 * SECOND), CTL_EXIT_OK);
		assert_int_equal(ctl_cluster_ask(cluster, 20 * SECOND), CTL_EXIT_OK);
		assert_int_not_equal(ctl_verdict_node(cluster, &cluster->members[0]),
				     CTL_VERDICT_HEALTHY);
		ctl_health_problems(cluster, &problems);
		assert_non_null(strstr(problems.texts[0], "node 1 runs a release before 0.5.0"));
		assert_non_null(strstr(problems.texts[0], "upgrade it"));
		ctl_findings_fini(&problems);
		fake_node_stop(&fake);
		ctl_cluster_destroy(cluster);
	}
}

static void another_cluster_does_not_answer(void **state)
{
	struct ctl_cluster *cluster = ctl_cluster_create();
	struct ctl_target target;

	(void)state;
	fake_node_start(&fake, 0);
	target = target_of("other");
	assert_int_equal(ctl_cluster_discover(cluster, &target, SECOND / 10), CTL_EXIT_UNHEALTHY);
	fake_node_stop(&fake);
	ctl_cluster_destroy(cluster);
}

static void take_members(struct dp_ask *ask, const struct dp_answer *answer)
{
	assert_int_equal(answer->type, WIRE_MEMBERS_REPLY);
	ask->done = true;
}

/* ---- a node that cannot serve who asks, and says so ---- */

#define VERSION_AT 4 /* in a datagram */

struct stranger {
	int socket;
	uint16_t port;
	uint8_t version; /* 0: ours */
	pthread_t thread;
};

static void *refuse_one(void *context)
{
	const struct stranger *stranger = context;
	uint8_t data[WIRE_DATAGRAM_MAX];
	struct sockaddr_in asker;
	socklen_t asker_bytes = sizeof(asker);
	struct wire_header question;
	struct qr_writer writer;
	ssize_t got = recvfrom(stranger->socket, data, sizeof(data), 0, (struct sockaddr *)&asker,
			       &asker_bytes);

	if (got <= 0 ||
	    !wire_may_be_question((struct qr_span){.data = data, .size_bytes = (size_t)got},
				  &question))
		return NULL;
	writer = qr_writer_over(data, sizeof(data));
	wire_begin(&writer);
	got = (ssize_t)wire_finish(&writer,
				   &(struct wire_header){.source = WIRE_FROM_CLIENT,
							 .from = 5,
							 .cluster = wire_cluster_id("another"),
							 .incarnation = question.incarnation,
							 .counter = question.counter});
	if (stranger->version != 0)
		data[VERSION_AT] = stranger->version;
	(void)sendto(stranger->socket, data, (size_t)got, 0, (struct sockaddr *)&asker,
		     asker_bytes);
	return NULL;
}

static void start_stranger(struct stranger *stranger, uint8_t version)
{
	struct sockaddr_in address = {.sin_family = AF_INET,
				      .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	struct timeval patience = {.tv_sec = 20};
	socklen_t address_bytes = sizeof(address);

	stranger->version = version;
	stranger->socket = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	assert_true(stranger->socket >= 0);
	assert_int_equal(
		setsockopt(stranger->socket, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience)),
		0);
	assert_int_equal(bind(stranger->socket, (struct sockaddr *)&address, sizeof(address)), 0);
	assert_int_equal(getsockname(stranger->socket, (struct sockaddr *)&address, &address_bytes),
			 0);
	stranger->port = ntohs(address.sin_port);
	assert_int_equal(pthread_create(&stranger->thread, NULL, refuse_one, stranger), 0);
}

static void stop_stranger(const struct stranger *stranger)
{
	assert_int_equal(pthread_join(stranger->thread, NULL), 0);
	(void)close(stranger->socket);
}

/* ---- what is told on standard error ---- */

struct caught {
	FILE *file;
	int kept;
	char text[512];
};

static void begin_to_catch(struct caught *caught)
{
	*caught = (struct caught){.file = tmpfile(), .kept = dup(STDERR_FILENO)};
	assert_non_null(caught->file);
	(void)dup2(fileno(caught->file), STDERR_FILENO);
}

static void end_to_catch(struct caught *caught)
{
	(void)dup2(caught->kept, STDERR_FILENO);
	(void)close(caught->kept);
	rewind(caught->file);
	caught->text[fread(caught->text, 1, sizeof(caught->text) - 1, caught->file)] = '\0';
	(void)fclose(caught->file);
}

/* Ask it much in one call. */
static void expect_cause(uint8_t version, enum qr_error error, const char *cause)
{
	struct stranger stranger;
	struct dp_ask asks[3];
	struct caught caught;
	qr_ns begun = ctl_clock_now();
	const char *found;

	start_stranger(&stranger, version);
	for (size_t i = 0; i < 3; i++) {
		asks[i] = (struct dp_ask){.ip = qr_ip_of_v4(INADDR_LOOPBACK),
					  .port = stranger.port,
					  .type = WIRE_MEMBERS,
					  .group = 1};
	}
	begin_to_catch(&caught);
	assert_int_equal(ctl_query("demo", asks, 3, 60 * SECOND, take_members), QR_OK);
	end_to_catch(&caught);
	stop_stranger(&stranger);
	assert_true(ctl_clock_now() - begun < 30 * SECOND);
	for (size_t i = 0; i < 3; i++) {
		assert_false(asks[i].done);
		assert_int_equal(asks[i].strange, error);
	}
	found = strstr(caught.text, cause);
	assert_non_null(found);
	assert_null(strstr(found + 1, cause)); /* once */
}

static void a_node_that_cannot_serve_is_named_with_the_cause(void **state)
{
	(void)state;
	expect_cause(0, QR_FOREIGN, "belongs to another cluster than 'demo'");
	expect_cause(WIRE_VERSION + 1, QR_VERSION, "speaks another version of the protocol");
}

static void the_picture_has_the_cause(void **state)
{
	struct ctl_cluster *cluster = ctl_cluster_create();
	struct stranger stranger;

	(void)state;
	start_stranger(&stranger, WIRE_VERSION + 1);
	cluster->member_count = 1;
	cluster->members[0].endpoint = (struct wire_endpoint){
		.node = 5, .cores = 1, .port = stranger.port, .ip = qr_ip_of_v4(INADDR_LOOPBACK)};
	assert_int_equal(ctl_cluster_ask(cluster, 60 * SECOND), CTL_EXIT_OK);
	assert_int_equal(cluster->members[0].cores[0].strange, QR_VERSION);
	stop_stranger(&stranger);
	assert_int_equal(ctl_cluster_ask(cluster, SECOND / 10), CTL_EXIT_OK);
	assert_int_equal(cluster->members[0].cores[0].strange, QR_OK);
	ctl_cluster_destroy(cluster);
}

/* Whoever is there runs: nobody is to look for it. */
static void who_finds_another_cluster_is_told_no_more(void **state)
{
	struct ctl_cluster *cluster = ctl_cluster_create();
	struct ctl_target target = target_of("demo");
	struct stranger stranger;
	struct caught caught;

	(void)state;
	start_stranger(&stranger, 0);
	target.nodes[0].port = stranger.port;
	begin_to_catch(&caught);
	assert_int_equal(ctl_cluster_discover(cluster, &target, 60 * SECOND), CTL_EXIT_UNHEALTHY);
	end_to_catch(&caught);
	stop_stranger(&stranger);
	assert_null(strstr(caught.text, "check that quorated runs"));
	ctl_cluster_destroy(cluster);
}

static void a_closed_port_is_refused_at_once(void **state)
{
	struct ctl_cluster *cluster = ctl_cluster_create();

	(void)state;
	fake_node_start(&fake, 0);
	fake_node_stop(&fake); /* its port is free now */
	cluster->member_count = 1;
	cluster->members[0].endpoint = (struct wire_endpoint){
		.node = 1, .cores = 1, .port = fake.port, .ip = qr_ip_of_v4(INADDR_LOOPBACK)};
	assert_int_equal(ctl_cluster_ask(cluster, 60 * SECOND), CTL_EXIT_OK);
	assert_int_equal(ctl_cluster_present(&cluster->members[0]), 0);
	assert_true(cluster->members[0].cores[0].refused);
	ctl_cluster_destroy(cluster);
}

static void the_newest_description_counts(void **state)
{
	static struct fake_node stale;
	struct ctl_target target = {.cluster = "demo", .node_count = 2};
	struct fake_node *const fakes[] = {&stale, &fake};

	(void)state;
	fake_node_prepare(&stale, 0);
	stale.node = 2;
	stale.log = "deleted";
	stale.first_group = CTL_CLUSTER_MADE_FIRST;
	stale.partitions = 1; /* one page, so it is the first to finish */
	fake_node_prepare(&fake, 0);
	for (uint32_t i = 0; i < 2; i++) {
		fakes[i]->version = 7 + i;
		fake_node_run(fakes[i]);
		target.nodes[i] = (struct wire_endpoint){.ip = qr_ip_of_v4(INADDR_LOOPBACK),
							 .port = fakes[i]->port};
	}
	for (int look = 0; look < 10; look++) {
		struct ctl_cluster *cluster = ctl_cluster_create();

		assert_int_equal(ctl_cluster_discover(cluster, &target, 20 * SECOND), CTL_EXIT_OK);
		assert_int_equal(cluster->partition_count, FAKE_PARTITIONS);
		assert_null(ctl_cluster_partition(cluster, CTL_CLUSTER_MADE_FIRST));
		ctl_cluster_destroy(cluster);
	}
	fake_node_stop(&stale);
	fake_node_stop(&fake);
}

/* Such as one that was started a moment ago, or has no control daemon to tell it. */
static void who_answers_first_need_not_know_all_logs(void **state)
{
	static struct fake_node stranger;
	struct ctl_cluster *cluster = ctl_cluster_create();

	(void)state;
	fake_node_prepare(&fake, 3); /* so that the other one is faster */
	fake.first_group = CTL_CLUSTER_MADE_FIRST;
	fake_node_run(&fake);
	fake_node_prepare(&stranger, 0);
	stranger.node = 2;
	stranger.partitions = 0;
	fake_node_run(&stranger);
	(void)snprintf(cluster->name, sizeof(cluster->name), "demo");
	cluster->member_count = 2;
	cluster->members[0].endpoint = (struct wire_endpoint){
		.node = 1, .cores = 1, .port = fake.port, .ip = qr_ip_of_v4(INADDR_LOOPBACK)};
	cluster->members[1].endpoint = (struct wire_endpoint){
		.node = 2, .cores = 1, .port = stranger.port, .ip = qr_ip_of_v4(INADDR_LOOPBACK)};
	for (int look = 0; look < 10; look++) {
		assert_int_equal(ctl_cluster_ask(cluster, 20 * SECOND), CTL_EXIT_OK);
		assert_int_equal(cluster->replica_count, FAKE_PARTITIONS);
		assert_int_equal(cluster->partition_count, FAKE_PARTITIONS);
		assert_true(ctl_cluster_has_log(cluster, "events"));
	}
	fake_node_stop(&stranger);
	fake_node_stop(&fake);
	ctl_cluster_destroy(cluster);
}

/* More than fit the buffers of a socket. */
static void many_questions_are_all_answered(void **state)
{
	static struct dp_ask asks[3000];

	(void)state;
	fake_node_start(&fake, 0);
	for (size_t i = 0; i < 3000; i++) {
		asks[i] = (struct dp_ask){.ip = qr_ip_of_v4(INADDR_LOOPBACK),
					  .port = fake.port,
					  .node = 1,
					  .type = WIRE_MEMBERS,
					  .group = 1};
	}
	assert_int_equal(ctl_query("demo", asks, 3000, 20 * SECOND, take_members), QR_OK);
	for (size_t i = 0; i < 3000; i++)
		assert_true(asks[i].done);
	fake_node_stop(&fake);
}

/* The library's usual 128 questions would all be waiting for the silent node. */
static void a_silent_node_does_not_hide_the_others(void **state)
{
	static struct fake_node silent;
	static struct dp_ask asks[300];

	(void)state;
	fake_node_start(&fake, 0);
	fake_node_start(&silent, UINT32_MAX);
	for (size_t i = 0; i < 300; i++) {
		asks[i] = (struct dp_ask){.ip = qr_ip_of_v4(INADDR_LOOPBACK),
					  .port = i < 299 ? silent.port : fake.port,
					  .node = 1,
					  .type = WIRE_STATUS};
	}
	assert_int_equal(ctl_query("demo", asks, 300, 2 * SECOND, NULL), QR_OK);
	for (size_t i = 0; i < 300; i++)
		assert_int_equal(asks[i].done, i == 299);
	fake_node_stop(&silent);
	fake_node_stop(&fake);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(pages_are_put_together),
		cmocka_unit_test(what_was_lost_is_asked_again),
		cmocka_unit_test(a_node_without_a_level_is_unhealthy),
		cmocka_unit_test(another_cluster_does_not_answer),
		cmocka_unit_test(a_node_that_cannot_serve_is_named_with_the_cause),
		cmocka_unit_test(the_picture_has_the_cause),
		cmocka_unit_test(who_finds_another_cluster_is_told_no_more),
		cmocka_unit_test(the_newest_description_counts),
		cmocka_unit_test(a_closed_port_is_refused_at_once),
		cmocka_unit_test(who_answers_first_need_not_know_all_logs),
		cmocka_unit_test(a_silent_node_does_not_hide_the_others),
		cmocka_unit_test(many_questions_are_all_answered),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

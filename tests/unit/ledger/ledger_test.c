/* The ledger over a fake node that keeps the control log in memory. */
#include "control/daemon/ledger/ledger.h"
#include "control/shared/base/clock.h"

#include "dataplane/client/quorate.h"

#include "tests/unit/control/fake_node.h"
#include "tests/unit/unit.h"

#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SECOND 1000000000ull
#define PATIENCE (60 * SECOND)
#define ASKERS 4
#define REQUESTS 25
#define LARGE_BYTES (2u << 20)

static struct fake_node fake;
static struct dp_config config;
static struct ctl_target target;
static char directory[64];
static struct ctl_ledger *ledger;

static void start(void)
{
	const struct ctl_ledger_options options = {.target = &target, .directory = directory};

	assert_int_equal(ctl_ledger_start(&options, &ledger), QR_OK);
}

static int set_up(void **state)
{
	(void)state;
	fake_node_prepare(&fake, 0);
	fake.log = DP_CONFIG_CONTROL_LOG;
	fake_node_run(&fake);
	memset(&config, 0, sizeof(config));
	config.control_nodes = 2;
	target = (struct ctl_target){
		.cluster = "demo", .discovered = true, .node_count = 1, .config = &config};
	target.nodes[0] = (struct wire_endpoint){
		.node = 1, .cores = 1, .ip = qr_ip_of_v4(INADDR_LOOPBACK), .port = fake.port};
	(void)snprintf(directory, sizeof(directory), "/tmp/quorate-ledger-XXXXXX");
	assert_non_null(mkdtemp(directory));
	start();
	return 0;
}

static int tear_down(void **state)
{
	char path[96];

	(void)state;
	ctl_ledger_stop(ledger);
	fake_node_stop(&fake);
	(void)snprintf(path, sizeof(path), "%s/state", directory);
	(void)unlink(path);
	(void)snprintf(path, sizeof(path), "%s/state.old", directory);
	(void)unlink(path);
	assert_int_equal(rmdir(directory), 0);
	return 0;
}

/* Make a log, and give what came of it. */
static struct ctl_ledger_result make(const char *name, const char *id)
{
	json_t *args =
		json_pack("{s:s, s:i, s:[[i]]}", "name", name, "partitions", 1, "placement", 1);
	const struct ctl_ledger_record record = {
		.type = "log.create", .id = id, .by = "test", .args = args};
	struct ctl_ledger_result result;

	assert_int_equal(ctl_ledger_submit(ledger, &record, PATIENCE, &result), QR_OK);
	json_decref(args);
	return result;
}

static void expect_accepted(struct ctl_ledger_result result)
{
	assert_true(result.accepted);
	ctl_ledger_result_fini(&result);
}

static uint32_t count_logs(void)
{
	uint32_t count = ctl_state_log_count(ctl_ledger_lock(ledger));

	ctl_ledger_unlock(ledger);
	return count;
}

/* ---- */

static void what_is_asked_for_is_done_and_answered(void **state)
{
	struct ctl_ledger_result result = make("events", NULL);

	(void)state;
	assert_true(result.accepted);
	assert_int_equal(result.offset, 0);
	assert_non_null(json_object_get(result.values, "groups"));
	ctl_ledger_result_fini(&result);
	assert_int_equal(count_logs(), 1);
	result = make("events", NULL); /* another request */
	assert_false(result.accepted);
	assert_non_null(result.problem);
	assert_non_null(result.detail);
	ctl_ledger_result_fini(&result);
}

static void a_request_that_is_repeated_is_done_once(void **state)
{
	struct ctl_ledger_result first = make("events", "mine");
	struct ctl_ledger_result again = make("events", "mine");

	(void)state;
	assert_true(first.accepted && again.accepted);
	assert_false(first.repeated);
	assert_true(again.repeated);
	assert_int_equal(again.offset, first.offset);
	assert_true(json_equal(first.values, again.values));
	assert_int_equal(count_logs(), 1);
	ctl_ledger_result_fini(&first);
	ctl_ledger_result_fini(&again);
}

/* The node has the record, and its answer is lost until the producer gives up. */
static void a_lost_answer_does_not_do_it_twice(void **state)
{
	struct ctl_ledger_result result;

	(void)state;
	atomic_store(&fake.mute, true);
	expect_accepted(make("events", NULL)); /* it came with the log */
	atomic_store(&fake.mute, false);
	result = make("orders", NULL);
	assert_true(result.accepted);
	ctl_ledger_result_fini(&result);
	assert_int_equal(count_logs(), 2);
}

static void *ask(void *context)
{
	unsigned asker = *(unsigned *)context;

	for (unsigned i = 0; i < REQUESTS; i++) {
		char name[32];

		(void)snprintf(name, sizeof(name), "log-%u-%u", asker, i);
		expect_accepted(make(name, NULL));
	}
	return NULL;
}

static void many_ask_at_once(void **state)
{
	pthread_t askers[ASKERS];
	unsigned numbers[ASKERS];

	(void)state;
	for (unsigned i = 0; i < ASKERS; i++) {
		numbers[i] = i;
		assert_int_equal(pthread_create(&askers[i], NULL, ask, &numbers[i]), 0);
	}
	for (unsigned i = 0; i < ASKERS; i++)
		assert_int_equal(pthread_join(askers[i], NULL), 0);
	assert_int_equal(count_logs(), ASKERS * REQUESTS);
	assert_int_equal(ctl_ledger_catch_up(ledger, PATIENCE), QR_OK);
}

static void a_new_start_goes_on_from_the_snapshot(void **state)
{
	struct ctl_ledger_health health;

	(void)state;
	expect_accepted(make("events", "mine"));
	ctl_ledger_stop(ledger);
	start();
	assert_int_equal(count_logs(), 1); /* at once */
	assert_int_equal(ctl_ledger_catch_up(ledger, PATIENCE), QR_OK);
	expect_accepted(make("events", "mine"));
	assert_int_equal(count_logs(), 1);
	ctl_ledger_get_health(ledger, &health);
	assert_true(health.exists && health.following);
	assert_int_equal(health.applied, 2);
}

/* Another one is there, and begins. */
static void lose_log(void)
{
	fake_node_stop(&fake);
	fake_node_prepare(&fake, 0);
	fake.log = DP_CONFIG_CONTROL_LOG;
	fake_node_run(&fake);
	target.nodes[0].port = fake.port;
}

/* The node stays silent meanwhile, because its first answer may void the snapshot. */
static void start_from_snapshot(uint32_t log_count)
{
	atomic_store(&fake.deaf, true);
	start();
	assert_int_equal(count_logs(), log_count);
	atomic_store(&fake.deaf, false);
}

/* What was committed stays: a log that ends earlier is another one. */
static void a_snapshot_of_another_log_is_not_used(void **state)
{
	(void)state;
	expect_accepted(make("events", NULL));
	expect_accepted(make("orders", NULL));
	ctl_ledger_stop(ledger);
	lose_log();
	start_from_snapshot(2);
	assert_int_equal(ctl_ledger_catch_up(ledger, PATIENCE), QR_OK);
	assert_int_equal(count_logs(), 0);
	expect_accepted(make("events", NULL));
	ctl_ledger_stop(ledger);
	start();
	assert_int_equal(count_logs(), 1); /* nor at the next start, although it is longer */
}

/* It has become longer than the snapshot before this daemon came back: its records tell. */
static void a_snapshot_of_a_shorter_log_is_not_used(void **state)
{
	char path[sizeof(directory) + 8];
	char kept[sizeof(directory) + 8];

	(void)state;
	(void)snprintf(path, sizeof(path), "%s/state", directory);
	(void)snprintf(kept, sizeof(kept), "%s/kept", directory);
	expect_accepted(make("events", NULL));
	expect_accepted(make("orders", NULL));
	ctl_ledger_stop(ledger);
	assert_int_equal(rename(path, kept), 0);
	lose_log();
	start();
	expect_accepted(make("a", NULL));
	expect_accepted(make("b", NULL));
	expect_accepted(make("c", NULL));
	ctl_ledger_stop(ledger);
	assert_int_equal(rename(kept, path), 0);
	start_from_snapshot(2);
	assert_int_equal(ctl_ledger_catch_up(ledger, PATIENCE), QR_OK);
	assert_int_equal(count_logs(), 3);
}

static bool is_young(uint64_t offset)
{
	assert_int_equal(ctl_ledger_catch_up(ledger, PATIENCE), QR_OK);
	return offset >= ctl_ledger_young(ledger, ctl_clock_now());
}

/* What was there before may be of any age, also when it comes from another log. */
static void what_came_while_it_runs_is_young(void **state)
{
	(void)state;
	assert_true(is_young(0));
	expect_accepted(make("events", NULL));
	assert_true(is_young(0));
	ctl_ledger_stop(ledger);
	start();
	assert_false(is_young(0));
	expect_accepted(make("orders", NULL));
	assert_true(is_young(1));
}

/* One whose disk hangs hears of the log, and answers, and has nothing new. */
static void a_replica_that_stands_still_is_left(void **state)
{
	(void)state;
	expect_accepted(make("events", NULL));
	atomic_store(&fake.stuck, true);
	expect_accepted(make("orders", NULL));
	assert_int_equal(ctl_ledger_catch_up(ledger, PATIENCE), QR_OK);
	assert_int_equal(count_logs(), 2);
}

static void events_tell_what_came_of_records(void **state)
{
	json_t *events;

	(void)state;
	expect_accepted(make("events", NULL));
	expect_accepted(make("orders", NULL));
	assert_int_equal(ctl_ledger_events(ledger, 1, 10, &events), QR_OK);
	assert_int_equal(json_array_size(events), 1);
	assert_int_equal(json_integer_value(json_object_get(json_array_get(events, 0), "offset")),
			 1);
	assert_true(json_is_true(json_object_get(
		json_object_get(json_array_get(events, 0), "outcome"), "accepted")));
	json_decref(events);
	assert_int_equal(ctl_ledger_events(ledger, 2, 10, &events), QR_OK);
	assert_int_equal(json_array_size(events), 0);
	json_decref(events);
}

/* After a start the log is read again, and the state remembers what came of its records: what was
 * refused may not look as if it had been done. */
static void older_events_come_from_the_log(void **state)
{
	struct ctl_ledger_result refused;
	const json_t *outcome;
	json_t *events;

	(void)state;
	expect_accepted(make("events", NULL));
	refused = make("events", NULL);
	assert_false(refused.accepted);
	ctl_ledger_stop(ledger);
	start();
	assert_int_equal(ctl_ledger_events(ledger, 0, 2, &events), QR_OK);
	assert_int_equal(json_array_size(events), 2);
	outcome = json_object_get(json_array_get(events, 0), "outcome");
	assert_true(json_is_true(json_object_get(outcome, "accepted")));
	outcome = json_object_get(json_array_get(events, 1), "outcome");
	assert_true(json_is_false(json_object_get(outcome, "accepted")));
	assert_string_equal(json_string_value(json_object_get(outcome, "detail")), refused.detail);
	ctl_ledger_result_fini(&refused);
	json_decref(events);
}

/* Nobody of us writes such a thing; whoever goes through the events has to get past it. */
static void a_batch_that_is_no_records_is_an_event_without_content(void **state)
{
	json_t *events;

	(void)state;
	expect_accepted(make("events", NULL));
	expect_accepted(make("orders", NULL));
	ctl_ledger_stop(ledger);
	atomic_store(&fake.opaque, true);
	start();
	assert_int_equal(ctl_ledger_events(ledger, 0, 10, &events), QR_OK);
	assert_int_equal(json_array_size(events), 1);
	assert_int_equal(json_integer_value(json_object_get(json_array_get(events, 0), "offset")),
			 1);
	assert_null(json_object_get(json_array_get(events, 0), "type"));
	json_decref(events);
}

/* Whoever reaches a node can append what the cluster allows. */
static void a_record_as_large_as_the_cluster_allows_is_passed_over(void **state)
{
	const struct quorate_producer_options options = {.record_max_bytes = LARGE_BYTES,
							 .buffer_bytes = 4 * LARGE_BYTES};
	char endpoint[32];
	char *large = calloc(1, LARGE_BYTES);
	struct quorate_producer *producer;
	struct quorate_client *client;

	(void)state;
	ctl_ledger_stop(ledger);
	fake.record_max_bytes = LARGE_BYTES;
	config.record_max_bytes = LARGE_BYTES;
	start();
	(void)snprintf(endpoint, sizeof(endpoint), "127.0.0.1:%u", fake.port);
	assert_int_equal(
		quorate_connect(&(struct quorate_options){.endpoints = endpoint, .cluster = "demo"},
				&client),
		QUORATE_OK);
	assert_int_equal(
		quorate_producer_open(client, DP_CONFIG_CONTROL_LOG, 0, &options, &producer),
		QUORATE_OK);
	assert_int_equal(quorate_append_wait(producer, large, LARGE_BYTES, NULL), QUORATE_OK);
	quorate_close(client);
	free(large);
	expect_accepted(make("events", NULL));
	assert_int_equal(ctl_ledger_catch_up(ledger, PATIENCE), QR_OK);
}

static void a_record_that_the_cluster_refuses_holds_up_no_other(void **state)
{
	char name[100] = "";
	json_t *args;
	struct ctl_ledger_record record = {.type = "log.delete"};
	struct ctl_ledger_result result;

	(void)state;
	fake.record_max_bytes = 150;
	memset(name, 'n', sizeof(name) - 1);
	args = json_pack("{s:s}", "name", name);
	record.args = args;
	assert_int_equal(ctl_ledger_submit(ledger, &record, PATIENCE, &result), QR_TOO_LARGE);
	json_decref(args);
	assert_int_equal(ctl_ledger_submit(ledger, &(struct ctl_ledger_record){.type = "balance"},
					   PATIENCE, &result),
			 QR_OK);
	ctl_ledger_result_fini(&result);
}

static void a_state_is_confirmed_only_by_a_log_that_answers(void **state)
{
	struct ctl_ledger_health health;
	qr_ns before = ctl_clock_now();

	(void)state;
	expect_accepted(make("events", "mine"));
	assert_int_equal(ctl_ledger_catch_up(ledger, PATIENCE), QR_OK);
	ctl_ledger_get_health(ledger, &health);
	assert_in_range(health.confirmed, before, ctl_clock_now());
	ctl_ledger_stop(ledger);
	fake_node_stop(&fake);
	start();
	assert_int_equal(ctl_ledger_catch_up(ledger, SECOND / 5), QR_TIMED_OUT);
	ctl_ledger_get_health(ledger, &health);
	assert_int_equal(health.applied, 1); /* of the snapshot */
	assert_int_equal(health.confirmed, 0);
	fake_node_start(&fake, 0); /* for tear_down */
}

static void who_waits_in_vain_is_told_in_time(void **state)
{
	const struct ctl_ledger_record record = {.type = "balance"};
	struct ctl_ledger_health health;
	struct ctl_ledger_result result;

	(void)state;
	fake_node_stop(&fake);
	assert_int_equal(ctl_ledger_submit(ledger, &record, SECOND / 5, &result), QR_TIMED_OUT);
	assert_int_equal(ctl_ledger_catch_up(ledger, SECOND / 5), QR_TIMED_OUT);
	do {
		ctl_ledger_get_health(ledger, &health);
	} while (health.following);
	assert_non_null(strstr(health.problem, "start quorated"));
	fake_node_start(&fake, 0); /* for tear_down */
}

static void without_a_control_log_nothing_is_governed(void **state)
{
	const struct ctl_ledger_record record = {.type = "balance"};
	struct ctl_ledger_health health;
	struct ctl_ledger_result result;

	(void)state;
	ctl_ledger_stop(ledger);
	config.control_nodes = 0;
	start();
	assert_int_equal(ctl_ledger_submit(ledger, &record, PATIENCE, &result), QR_NOT_FOUND);
	assert_int_equal(ctl_ledger_catch_up(ledger, PATIENCE), QR_NOT_FOUND);
	ctl_ledger_get_health(ledger, &health);
	assert_false(health.exists || health.following);
	assert_non_null(strstr(health.problem, "[control]"));
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(what_is_asked_for_is_done_and_answered),
		TEST(a_request_that_is_repeated_is_done_once),
		TEST(a_lost_answer_does_not_do_it_twice),
		TEST(many_ask_at_once),
		TEST(a_new_start_goes_on_from_the_snapshot),
		TEST(a_snapshot_of_another_log_is_not_used),
		TEST(a_snapshot_of_a_shorter_log_is_not_used),
		TEST(what_came_while_it_runs_is_young),
		TEST(a_replica_that_stands_still_is_left),
		TEST(events_tell_what_came_of_records),
		TEST(older_events_come_from_the_log),
		TEST(a_batch_that_is_no_records_is_an_event_without_content),
		TEST(a_record_as_large_as_the_cluster_allows_is_passed_over),
		TEST(a_record_that_the_cluster_refuses_holds_up_no_other),
		TEST(a_state_is_confirmed_only_by_a_log_that_answers),
		TEST(who_waits_in_vain_is_told_in_time),
		TEST(without_a_control_log_nothing_is_governed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

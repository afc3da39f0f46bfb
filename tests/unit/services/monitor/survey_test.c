/* The balancer beside a real registry, and what the monitor says of both. */
#include "control/daemon/services/monitor/survey.h"

#include "control/daemon/runtime/daemon.h"
#include "control/daemon/services/balance/balance.h"
#include "control/daemon/services/catalog/catalog.h"
#include "control/daemon/services/monitor/sentence.h"
#include "tests/unit/unit.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#define AT_MS 1700000000000 /* 2023-11-14 22:13:20 UTC */

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct ctl_registry *registry;
static struct ctl_balance *balance;

/* In place of the catalog. */
const struct ctl_registry *ctl_catalog_lock(struct ctl_catalog *catalog)
{
	(void)catalog;
	(void)pthread_mutex_lock(&lock);
	return registry;
}

void ctl_catalog_unlock(struct ctl_catalog *catalog)
{
	(void)catalog;
	(void)pthread_mutex_unlock(&lock);
}

static int set_up(void **state)
{
	static const struct dp_config config;
	struct ctl_daemon daemon = {.node = 1, .config = &config};

	(void)state;
	registry = ctl_registry_create();
	assert_int_equal(ctl_balance_start(&daemon), QR_OK);
	balance = daemon.balance;
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	ctl_balance_stop(balance);
	ctl_registry_destroy(registry);
	return 0;
}

static void apply(const char *type, json_t *args)
{
	uint64_t offset = ctl_registry_next(ctl_catalog_lock(NULL));
	json_t *record = json_pack("{s:i, s:s, s:o, s:s, s:I, s:o}", "v", 1, "type", type, "id",
				   json_sprintf("%llu", (unsigned long long)offset), "by", "ada",
				   "at_ms", (json_int_t)AT_MS, "args", args);
	char *text = json_dumps(record, JSON_COMPACT);
	struct ctl_outcome outcome;

	ctl_registry_apply(registry, offset, text, strlen(text), &outcome);
	ctl_catalog_unlock(NULL);
	assert_true(outcome.accepted);
	free(text);
	json_decref(record);
}

/* An instance with a TCP check is critical at first. */
static void add(const char *service, unsigned port, bool is_critical)
{
	json_t *given = json_pack("{s:s, s:i, s:o*}", "address", "h", "port", port, "check",
				  is_critical ? json_pack("{s:s}", "kind", "tcp") : NULL);
	struct ctl_registry_refusal refusal;

	apply(CTL_RECORD_REGISTER,
	      json_pack("{s:[o]}", "instances",
			ctl_registration_check(given, service, NULL, &refusal)));
	json_decref(given);
}

static void drop(const char *service, const char *id)
{
	apply(CTL_RECORD_DEREGISTER,
	      json_pack("{s:[{s:s, s:s}]}", "instances", "service", service, "id", id));
}

/* One try, which fails at ports from `dead` on. @return its port; 0: it was refused. */
static unsigned call(const char *service, unsigned dead)
{
	struct ctl_balance_call one = {.service = service};
	struct ctl_balance_outcome outcome = {.status = 200};
	unsigned port = 0;

	if (ctl_balance_pick(balance, &one) == CTL_PICK_OK) {
		port = one.instance->port;
		outcome.cause = port >= dead ? CTL_CAUSE_CONNECT : CTL_CAUSE_NONE;
		ctl_balance_report(balance, &one, &outcome);
	}
	ctl_balance_end(balance, &one);
	return port;
}

static bool is_public(const void *context, const char *service)
{
	(void)context;
	return strcmp(service, "secret") != 0 && strcmp(service, "*") != 0;
}

static struct ctl_survey take(const char *service, uint32_t instances_max)
{
	return ctl_survey_take(balance, &(struct ctl_survey_scope){
						.service = service,
						.may_read = is_public,
						.services_max = 3,
						.instances_max = instances_max,
						.all_instances_max = UINT32_MAX,
						.depth = CTL_SURVEY_ALL,
					});
}

static void check_sentence(const char *service, uint64_t age_ms, const char *beginning)
{
	struct ctl_survey survey = take(service, 3);
	char *text = ctl_sentence_of_survey(&survey, age_ms);

	text[strnlen(text, strlen(beginning))] = '\0';
	assert_string_equal(text, beginning);
	free(text);
	ctl_survey_fini(&survey);
}

static void calls_follow_the_registry_at_once(void **state)
{
	struct ctl_balance_call held = {.service = "orders"};

	(void)state;
	assert_int_equal(ctl_balance_pick(balance, &held), CTL_PICK_NO_SERVICE);
	add("orders", 1, false);
	assert_int_equal(ctl_balance_pick(balance, &held), CTL_PICK_OK);
	add("orders", 2, false);
	drop("orders", "h:1");
	assert_int_equal(call("orders", 9), 2);
	apply(CTL_RECORD_DELETE, json_pack("{s:s}", "service", "orders"));
	assert_int_equal(call("orders", 9), 0);
	/* A call outlives its instance and its service. */
	ctl_balance_report(balance, &held, &(struct ctl_balance_outcome){.status = 500});
	assert_int_equal(ctl_balance_pick(balance, &held), CTL_PICK_ALL_TRIED);
	assert_string_equal(held.instance->id, "h:1");
	ctl_balance_end(balance, &held);
}

static void figures_survive_more_changes_than_the_ring_holds(void **state)
{
	struct ctl_survey survey;

	(void)state;
	add("orders", 1, false);
	add("gone", 1, false);
	assert_int_equal(call("orders", 9) + call("gone", 9), 2);
	add("orders", 2, true);
	check_sentence("orders", 0, "Service 'orders' is degraded");
	drop("orders", "h:2");
	apply(CTL_RECORD_DELETE, json_pack("{s:s}", "service", "gone"));
	for (unsigned port = 1; port <= CTL_REGISTRY_CHANGES_MAX; port++)
		add("noise", port, false);
	assert_int_equal(call("gone", 9), 0);
	survey = take("orders", 9);
	assert_int_equal(survey.services[0].instance_count, 1);
	assert_int_equal(survey.services[0].instances[0].usage.requests, 1);
	ctl_survey_fini(&survey);
}

static void the_first_call_sees_all_of_a_large_service(void **state)
{
	(void)state;
	for (unsigned port = 1000; port < 3048; port++)
		add("orders", port, port < 3047);
	assert_int_equal(call("orders", 9999), 3047);
}

static void failing_instances_get_the_room_and_none_comes_twice(void **state)
{
	(void)state;
	for (unsigned port = 10; port < 30; port++)
		add("orders", port, port == 20);
	for (unsigned i = 0; i < 1000; i++)
		(void)call("orders", 29);
	add("orders", 30, false); /* it gets no call */
	for (uint32_t room = 2; room < 25; room++) {
		struct ctl_survey survey = take("orders", room);
		const struct ctl_service_sight *service = &survey.services[0];

		assert_int_equal(service->instance_count, room < 21 ? room : 21);
		assert_int_equal(service->usable, 19);
		assert_string_equal(service->instances[0].instance->id, "h:20");
		assert_string_equal(service->instances[1].instance->id, "h:29");
		for (uint32_t i = 3; i < service->instance_count; i++) {
			assert_true(service->instances[i - 1].instance->port <
				    service->instances[i].instance->port);
		}
		ctl_survey_fini(&survey);
	}
}

static void the_sentence_says_what_fails(void **state)
{
	(void)state;
	add("secret", 1, true);
	check_sentence(NULL, 0, "There are no services to show.");
	add("a", 1, false);
	check_sentence(NULL, 0, "Service 'a' is healthy, with 1 instance.");
	add("b", 1, false);
	drop("b", "h:1");
	check_sentence("b", 0, "Service 'b' has no instances.");
	check_sentence(NULL, 42000,
		       "None of the 2 services is failing, but this daemon's copy of the registry "
		       "is 42s old.");
	assert_int_equal(call("a", 9) + call("a", 1), 2);
	check_sentence(NULL, 0,
		       "Service 'a' is degraded: 1 of 2 recent calls failed; errors began at 2");
	add("z", 1, true);
	check_sentence(NULL, 0,
		       "2 of 3 services are failing; 'z' is down: its only instance is failing; "
		       "'h:1' has been critical since 2023-11-14 22:13:20 UTC");
	assert_int_equal(call("b", 9), 0);
	check_sentence("b", 0, "Service 'b' is down: 1 of 1 recent calls failed");
}

static void *call_often(void *context)
{
	for (unsigned i = 0; i < 3000; i++)
		(void)call("orders", 3);
	return context;
}

static void threads_lose_no_call(void **state)
{
	pthread_t threads[3];
	struct ctl_survey survey;

	(void)state;
	add("orders", 1, false);
	for (unsigned i = 0; i < 3; i++)
		assert_int_equal(pthread_create(&threads[i], NULL, call_often, NULL), 0);
	for (unsigned i = 0; i < 300; i++) {
		add("orders", 3, false);
		check_sentence(NULL, 0, "Service 'orders' is ");
		drop("orders", "h:3");
	}
	for (unsigned i = 0; i < 3; i++)
		assert_int_equal(pthread_join(threads[i], NULL), 0);
	survey = take("orders", 9);
	assert_int_equal(survey.services[0].usage.requests, 9000);
	assert_int_equal(survey.services[0].usage.in_flight + survey.services[0].ejected, 0);
	ctl_survey_fini(&survey);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(calls_follow_the_registry_at_once),
		TEST(figures_survive_more_changes_than_the_ring_holds),
		TEST(the_first_call_sees_all_of_a_large_service),
		TEST(failing_instances_get_the_room_and_none_comes_twice),
		TEST(the_sentence_says_what_fails),
		TEST(threads_lose_no_call),
	};

	return cmocka_run_group_tests_name("services/monitor/survey", tests, NULL, NULL);
}

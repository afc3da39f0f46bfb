/* Adding up the monitors of several daemons. */
#include "control/cli/services/figures.h"
#include "control/shared/base/json.h"

#include "tests/unit/unit.h"

#include <stdlib.h>

/* Its histogram has `fast` calls up to 100 us, and `slow` ones up to 1,100 us. */
static json_t *calls(int fast, int slow, const char *error, int error_ms)
{
	return json_pack("{s:i, s:f, s:[i,i,i], s:s?, s:i}", "requests", fast + slow,
			 "requests_per_s", (fast + slow) / 8.0, "recent_latency", fast, slow, 0,
			 "last_error", error, "last_error_ms", error_ms);
}

/* A service "s" with a sound instance "a", and "b" with this breaker and these calls. */
static json_t *report(int node, const char *state, const char *breaker, json_t *figures)
{
	return json_pack("{s:i, s:s, s:s, s:[i,i], s:[{s:s, s:s, s:s, s:O?, s:[{s:s, s:s}, {s:s, "
			 "s:s, s:i, s:o?}]}]}",
			 "node", node, "state", state, "summary", breaker, "latency_bounds_us", 100,
			 1100, "services", "name", "s", "state", state, "summary", breaker, "calls",
			 figures, "instances", "id", "a", "breaker", "closed", "id", "b", "breaker",
			 breaker, "breaker_since_ms", 1000 * node, "calls", figures);
}

static const json_t *service_of(const json_t *sum)
{
	return json_array_get(json_object_get(sum, "services"), 0);
}

static void the_worst_daemon_speaks(void **state)
{
	json_t *reports = json_pack("[o,o,o,o]", report(1, "ok", "closed", NULL),
				    report(2, "degraded", "open", calls(10, 0, "newer", 9)),
				    report(3, "ok", "half-open", calls(0, 30, "older", 5)),
				    report(2, "degraded", "open", calls(10, 0, "newer", 9)));
	json_t *sum = ctl_figures_add(reports);
	const json_t *first = json_array_get(json_object_get(service_of(sum), "instances"), 0);
	const json_t *added = json_object_get(first, "calls");
	qr_nodes nodes;

	(void)state;
	assert_string_equal(ctl_json_word(sum, "summary"), "open");
	assert_string_equal(ctl_json_word(service_of(sum), "state"), "degraded");
	assert_string_equal(ctl_json_word(first, "id"), "b");
	assert_int_equal(ctl_json_number(first, "breaker_since_ms"), 2000);
	assert_true(ctl_json_read_nodes(json_object_get(first, "breaker_nodes"), &nodes));
	assert_int_equal(nodes, qr_nodes_of(2) | qr_nodes_of(3));
	assert_int_equal(ctl_json_number(added, "requests"), 40);
	assert_int_equal((int)json_real_value(json_object_get(added, "requests_per_s")), 5);
	assert_int_equal(ctl_json_number(added, "p50_us"), 100 + 1000 * 10 / 30);
	assert_string_equal(ctl_json_word(added, "last_error"), "newer");
	json_decref(sum);
	json_decref(reports);
}

static void neither_order_nor_repetition_matters(void **state)
{
	(void)state;
	for (unsigned seed = 1; seed <= 200; seed++) {
		unsigned random = seed;
		int count = 1 + rand_r(&random) % 5;
		json_t *forward = json_array();
		json_t *backward = json_array();
		json_t *sums[2];
		int total = 0;

		for (int node = 1; node <= count; node++) {
			int fast = rand_r(&random) % 100;
			int slow = rand_r(&random) % 100;
			json_t *one = report(node, "ok", "closed",
					     fast % 4 != 0 ? calls(fast, slow, "e", node) : NULL);

			total += fast % 4 != 0 ? fast + slow : 0;
			(void)json_array_insert(backward, 0, one);
			(void)json_array_append(backward, one);
			(void)json_array_append_new(forward, one);
		}
		sums[0] = ctl_figures_add(forward);
		sums[1] = ctl_figures_add(backward);
		assert_true(json_equal(json_object_get(service_of(sums[0]), "calls"),
				       json_object_get(service_of(sums[1]), "calls")));
		assert_int_equal(
			ctl_json_number(json_object_get(service_of(sums[1]), "calls"), "requests"),
			total);
		json_decref(sums[0]);
		json_decref(sums[1]);
		json_decref(forward);
		json_decref(backward);
	}
}

static void other_documents_do_no_harm(void **state)
{
	json_t *reports = json_loads(
		"[[], {\"node\": 1, \"services\": [7, {\"calls\": 1, \"instances\": [null, {}]}]},"
		"{\"node\": 2, \"services\": [{\"calls\": {}, \"instances\": [{\"calls\": []}]}]}, "
		"{\"node\": 999}]",
		0, NULL);
	json_t *sum = ctl_figures_add(reports);

	(void)state;
	assert_int_equal(json_array_size(json_object_get(sum, "nodes")), 2);
	json_decref(sum);
	json_decref(reports);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_worst_daemon_speaks),
		cmocka_unit_test(neither_order_nor_repetition_matters),
		cmocka_unit_test(other_documents_do_no_harm),
	};

	return cmocka_run_group_tests_name("cli/figures", tests, NULL, NULL);
}

/*
 * Counts and rates add up, and quantiles come from the added histograms. Of states, breakers and
 * their sentences the worst one counts. Owns nothing.
 */
#include "control/cli/services/figures.h"
#include "control/cli/api/api.h"
#include "control/cli/services/service.h"
#include "control/cli/terminal/rows.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/plain.h"
#include "control/shared/base/terminal.h"

#include <stdlib.h>
#include <string.h>

#define KEYS(...) ((const char *const[]){__VA_ARGS__, NULL})

/* ---- members ---- */

static unsigned badness(const json_t *item, const char *key)
{
	const char *word = ctl_json_word(item, key);

	if (strcmp(word, "down") == 0 || strcmp(word, "open") == 0 || strcmp(word, "critical") == 0)
		return 2;
	return strcmp(word, "degraded") == 0 || strcmp(word, "half-open") == 0;
}

static json_t *plus(const json_t *left, const json_t *right)
{
	if (json_is_real(left) || json_is_real(right))
		return json_real(json_number_value(left) + json_number_value(right));
	return ctl_json_whole((uint64_t)json_integer_value(left) +
			      (uint64_t)json_integer_value(right));
}

static void add_members(json_t *sum, const json_t *item, const char *const *keys)
{
	for (; *keys != NULL; keys++) {
		ctl_json_set(sum, *keys,
			     plus(json_object_get(sum, *keys), json_object_get(item, *keys)));
	}
}

static void take_members(json_t *sum, const json_t *item, const char *const *keys)
{
	for (; *keys != NULL; keys++)
		(void)json_object_set(sum, *keys, json_object_get(item, *keys));
}

static void take_larger(json_t *sum, const json_t *item, const char *key)
{
	if (ctl_json_number(item, key) > ctl_json_number(sum, key))
		take_members(sum, item, KEYS(key));
}

/* ---- calls ---- */

/* As a daemon estimates it: evenly within a bucket. */
static json_t *quantile(const json_t *counts, const json_t *bounds, double share)
{
	const json_t *bound;
	double rank = 0;
	double low = 0;
	size_t i;

	for (i = 0; i < json_array_size(counts); i++)
		rank += json_number_value(json_array_get(counts, i));
	if (rank <= 0)
		return json_null();
	rank *= share;
	json_array_foreach(bounds, i, bound)
	{
		double count = json_number_value(json_array_get(counts, i));

		if (count > 0 && rank <= count) {
			return json_integer((json_int_t)(low + (json_number_value(bound) - low) *
								       rank / count));
		}
		rank -= count;
		low = json_number_value(bound);
	}
	return json_integer((json_int_t)low);
}

static void add_calls(json_t *owner, const json_t *other, const json_t *bounds)
{
	const json_t *calls = json_object_get(other, "calls");
	json_t *sum = json_object_get(owner, "calls");
	json_t *counts = json_object_get(sum, "recent_latency");

	if (!json_is_object(calls))
		return;
	if (!json_is_object(sum)) {
		ctl_json_set(owner, "calls", json_deep_copy(calls));
		return;
	}
	add_members(sum, calls,
		    KEYS("requests", "errors", "in_flight", "recent_requests", "recent_errors",
			 "requests_per_s", "errors_per_s"));
	for (size_t i = 0; i < json_array_size(counts); i++) {
		(void)json_array_set_new(
			counts, i,
			plus(json_array_get(counts, i),
			     json_array_get(json_object_get(calls, "recent_latency"), i)));
	}
	ctl_json_set(sum, "p50_us", quantile(counts, bounds, 0.5));
	ctl_json_set(sum, "p99_us", quantile(counts, bounds, 0.99));
	if (ctl_json_number(calls, "last_error_ms") > ctl_json_number(sum, "last_error_ms"))
		take_members(sum, calls, KEYS("last_error", "last_error_ms"));
}

/* ---- instances and services ---- */

/*
 * While they are added, lists are objects by name. @return NULL: the item is new, and was copied.
 */
static json_t *find_or_copy(json_t *all, const json_t *item, const char *key)
{
	json_t *found = json_object_get(all, ctl_json_word(item, key));

	if (found == NULL)
		ctl_json_set(all, ctl_json_word(item, key), json_deep_copy(item));
	return found;
}

static void add_instance(json_t *all, const json_t *instance, const json_t *report)
{
	json_t *sum = find_or_copy(all, instance, "id");

	if (sum == NULL) {
		sum = json_object_get(all, ctl_json_word(instance, "id"));
		ctl_json_set(sum, "breaker_nodes", json_array());
	} else {
		add_members(sum, instance, KEYS("ejections"));
		add_calls(sum, instance, json_object_get(report, "latency_bounds_us"));
	}
	if (ctl_json_number(instance, "health_since_ms") >
	    ctl_json_number(sum, "health_since_ms")) {
		take_members(sum, instance,
			     KEYS("health", "health_since_ms", "health_cause", "history"));
	}
	if (badness(instance, "breaker") > badness(sum, "breaker"))
		take_members(sum, instance, KEYS("breaker", "breaker_since_ms"));
	if (badness(instance, "breaker") != 0) {
		(void)json_array_append(json_object_get(sum, "breaker_nodes"),
					json_object_get(report, "node"));
	}
}

static void add_service(json_t *all, const json_t *service, const json_t *report)
{
	json_t *sum = find_or_copy(all, service, "name");
	const json_t *instance;
	size_t i;

	if (sum == NULL) {
		sum = json_object_get(all, ctl_json_word(service, "name"));
		ctl_json_set(sum, "instances", json_object());
	} else {
		add_members(sum, service, KEYS("retries", "retries_denied"));
		add_calls(sum, service, json_object_get(report, "latency_bounds_us"));
	}
	/* Of two alike, the daemon that has ejected more has more to say. */
	if (badness(service, "state") > badness(sum, "state") ||
	    (badness(service, "state") == badness(sum, "state") &&
	     ctl_json_number(service, "ejected") > ctl_json_number(sum, "ejected")))
		take_members(sum, service, KEYS("state", "summary", "since_ms"));
	take_larger(sum, service, "ejected");
	json_array_foreach(json_object_get(service, "instances"), i, instance)
	{
		if (json_is_object(instance))
			add_instance(json_object_get(sum, "instances"), instance, report);
	}
}

static unsigned rank_of(const json_t *item)
{
	return badness(item, "state") + badness(item, "health") + badness(item, "breaker");
}

static int compare(const void *left_at, const void *right_at)
{
	const json_t *left = *(json_t *const *)left_at;
	const json_t *right = *(json_t *const *)right_at;
	const char *key = json_object_get(left, "id") != NULL ? "id" : "name";

	if (rank_of(left) != rank_of(right))
		return rank_of(left) > rank_of(right) ? -1 : 1;
	return strcmp(ctl_json_word(left, key), ctl_json_word(right, key));
}

/* The object by name becomes a list again, with the failing first. @return how many those are. */
static uint64_t put_in_order(json_t *owner, const char *key)
{
	json_t *all = json_object_get(owner, key);
	json_t **items = ctl_heap_take(json_object_size(all) + 1, sizeof(json_t *));
	json_t *list = json_array();
	uint64_t failing = 0;
	size_t count = 0;
	const char *name;
	json_t *item;

	json_object_foreach(all, name, item) items[count++] = item;
	qsort(items, count, sizeof(json_t *), compare);
	for (size_t i = 0; i < count; i++) {
		failing += rank_of(items[i]) != 0;
		(void)json_array_append(list, items[i]);
	}
	ctl_json_set(owner, key, list);
	free(items);
	return failing;
}

static void add_report(json_t *sum, const json_t *report)
{
	const json_t *service;
	size_t i;

	if (badness(report, "state") > badness(sum, "state") ||
	    (badness(report, "state") == badness(sum, "state") &&
	     ctl_json_number(report, "failing_count") > ctl_json_number(sum, "failing_count")))
		take_members(sum, report, KEYS("state", "summary"));
	take_larger(sum, report, "failing_count");
	take_larger(sum, report, "service_count");
	take_larger(sum, report, "window_ms");
	json_array_foreach(json_object_get(report, "services"), i, service)
	{
		if (json_is_object(service))
			add_service(json_object_get(sum, "services"), service, report);
	}
}

json_t *ctl_figures_add(const json_t *reports)
{
	json_t *sum = json_object();
	qr_nodes nodes = 0;
	uint64_t failing;
	json_t *item;
	size_t i;

	(void)json_object_update(sum, json_array_get(reports, 0));
	(void)json_object_del(sum, "node");
	ctl_json_set(sum, "services", json_object());
	json_array_foreach(reports, i, item)
	{
		uint64_t node = ctl_json_number(item, "node");

		if (node != 0 && node <= QR_NODE_MAX && (nodes & qr_nodes_of((qr_node)node)) == 0) {
			nodes |= qr_nodes_of((qr_node)node);
			add_report(sum, item);
		}
	}
	ctl_json_set(sum, "nodes", ctl_json_nodes(nodes));
	failing = put_in_order(sum, "services");
	if (failing > ctl_json_number(sum, "failing_count"))
		ctl_json_set(sum, "failing_count", ctl_json_whole(failing));
	json_array_foreach(json_object_get(sum, "services"), i, item)(void)
		put_in_order(item, "instances");
	return sum;
}

enum ctl_exit ctl_figures_fetch(struct ctl_options *options, const char *service, json_t **ret_sum)
{
	char *path = service != NULL ? ctl_heap_print("/v1/services/%s/monitor?limit=1000",
						      ctl_api_quote(service).text)
				     : ctl_heap_print("/v1/service-monitor?limit=1000");
	json_t *reports;
	json_t *silent;
	enum ctl_exit result = ctl_api_gather(options, path, &reports, &silent);

	free(path);
	if (result != CTL_EXIT_OK)
		return result;
	*ret_sum = ctl_figures_add(reports);
	ctl_json_set(*ret_sum, "silent", silent);
	json_decref(reports);
	return CTL_EXIT_OK;
}

/* ---- for a person ---- */

json_t *ctl_figures_row(const json_t *item)
{
	json_t *row = json_pack("{s:i, s:i, s:i, s:f, s:f, s:n, s:n}", "requests", 0, "errors", 0,
				"in_flight", 0, "requests_per_s", 0.0, "errors_per_s", 0.0,
				"p50_us", "p99_us");

	(void)json_object_update(row, (json_t *)item);
	(void)json_object_update(row, json_object_get(item, "calls"));
	if (json_object_get(item, "address") != NULL)
		ctl_json_set(row, "address", ctl_service_address(item));
	if (ctl_json_word(row, "zone")[0] == '\0')
		(void)json_object_del(row, "zone");
	return row;
}

void ctl_figures_print_summary(const json_t *item)
{
	static const enum ctl_style styles[] = {CTL_STYLE_GOOD, CTL_STYLE_WARN, CTL_STYLE_BAD};

	fputs(ctl_terminal_style(stdout, styles[badness(item, "state")]), stdout);
	ctl_plain_print(stdout, ctl_json_word(item, "summary"));
	printf("%s\n", ctl_terminal_style(stdout, CTL_STYLE_NONE));
}

void ctl_figures_print_sources(const json_t *sum)
{
	const json_t *list = json_object_get(sum, "nodes");
	char *silent = ctl_json_join(json_object_get(sum, "silent"), ", ");
	qr_nodes nodes = 0;

	(void)ctl_json_read_nodes(list, &nodes);
	printf("\n%sCalls through the daemon%s of node%s %s.%s\n",
	       ctl_terminal_style(stdout, CTL_STYLE_DIM), json_array_size(list) == 1 ? "" : "s",
	       json_array_size(list) == 1 ? "" : "s", ctl_units_nodes(nodes).text,
	       ctl_terminal_style(stdout, CTL_STYLE_NONE));
	if (silent[0] != '\0')
		ctl_rows_say("No answer from %s: calls there are not counted.", silent);
	free(silent);
}

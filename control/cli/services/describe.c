/*
 * `quorate service describe`: one service with what went wrong at its instances, or one instance.
 */
#include "control/cli/api/api.h"
#include "control/cli/services/figures.h"
#include "control/cli/services/service.h"
#include "control/cli/terminal/rows.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"

#include <stdlib.h>
#include <string.h>

#define TROUBLES_MAX 10 /* instances whose failures are spelled out */

static const char doc[] =
	"Show a service: what is failing, its owner, and the health, breaker and calls of its "
	"instances. Or show one instance, with its registration and the history of its health."
	"\v"
	"It adds up the figures of all control daemons that it reaches, and has them for 1,000 "
	"instances, the failing first. 'quorate service list SERVICE' names all.\n"
	"\n"
	"Examples:\n"
	"  quorate service describe orders\n"
	"  quorate service describe orders 10.0.0.7:8080";

static const struct ctl_usage_item items[] = {
	{NULL, 0, "[INSTANCE]", NULL, CTL_AT(instance), ctl_service_read_name},
	{0},
};

static struct ctl_text when(const json_t *object, const char *key)
{
	return ctl_rows_time((json_int_t)ctl_json_number(object, key));
}

static struct ctl_text count_of(const json_t *object, const char *key)
{
	return ctl_units_count(ctl_json_number(object, key));
}

static void print_calls(const json_t *item)
{
	const json_t *calls = json_object_get(item, "calls");

	printf("calls     %s, of which %s failed", count_of(calls, "requests").text,
	       count_of(calls, "errors").text);
	if (json_is_integer(json_object_get(calls, "p50_us"))) {
		printf("; now %s a second, p50 %s, p99 %s",
		       ctl_units_short(json_number_value(json_object_get(calls, "requests_per_s")))
			       .text,
		       ctl_units_duration(ctl_json_number(calls, "p50_us") * 1000).text,
		       ctl_units_duration(ctl_json_number(calls, "p99_us") * 1000).text);
	}
	putchar('\n');
}

/* Where its breaker is not closed, and how it last failed. */
static void print_breaker(const json_t *figures, const char *indent)
{
	const json_t *calls = json_object_get(figures, "calls");
	const json_t *list = json_object_get(figures, "breaker_nodes");
	qr_nodes nodes;

	if (ctl_json_read_nodes(list, &nodes)) {
		ctl_rows_say("%sbreaker   %s since %s, at node%s %s", indent,
			     ctl_json_word(figures, "breaker"),
			     when(figures, "breaker_since_ms").text,
			     json_array_size(list) == 1 ? "" : "s", ctl_units_nodes(nodes).text);
	}
	if (ctl_json_word(calls, "last_error")[0] != '\0') {
		ctl_rows_say("%sfailed    last at %s: %s", indent,
			     when(calls, "last_error_ms").text, ctl_json_word(calls, "last_error"));
	}
}

/* ---- a service ---- */

static void print_troubles(const json_t *instances)
{
	const json_t *instance;
	unsigned count = 0;
	size_t i;

	json_array_foreach(instances, i, instance)
	{
		bool is_critical = strcmp(ctl_json_word(instance, "health"), "critical") == 0;

		if (!is_critical &&
		    ctl_json_number(json_object_get(instance, "calls"), "errors") == 0)
			continue;
		if (count++ == TROUBLES_MAX)
			break;
		putchar('\n');
		ctl_rows_say("%s", ctl_json_word(instance, "id"));
		if (is_critical) {
			ctl_rows_say("  critical  since %s: %s",
				     when(instance, "health_since_ms").text,
				     ctl_json_word(instance, "health_cause"));
		}
		print_breaker(instance, "  ");
	}
}

static void print_service(const json_t *about, const json_t *service,
			  const struct ctl_options *options)
{
	static const struct ctl_row_column columns[] = {
		{"INSTANCE", "id", CTL_ROW_WORD, 0},
		{"ADDRESS", "address", CTL_ROW_WORD, 1},
		{"ZONE", "zone", CTL_ROW_WORD, 3},
		{"WEIGHT", "weight", CTL_ROW_COUNT, 4},
		{"HEALTH", "health", CTL_ROW_STATE, 0},
		{"SINCE", "health_since_ms", CTL_ROW_TIME, 2},
		{"BREAKER", "breaker", CTL_ROW_STATE, 0},
		{"CALLS", "requests", CTL_ROW_COUNT, 0},
		{"ERRORS", "errors", CTL_ROW_FAULTS, 0},
		{0},
	};
	const json_t *instances = json_object_get(service, "instances");
	uint64_t all = ctl_json_number(service, "instance_count");
	const json_t *instance;
	json_t *rows;
	size_t i;

	ctl_rows_say("service   %s", ctl_json_word(about, "service"));
	ctl_rows_say("owner     %s", ctl_json_word(about, "owner"));
	printf("health    %s passing, %s critical\n", count_of(service, "passing").text,
	       count_of(service, "critical").text);
	print_calls(service);
	printf("retries   %s, and %s more that the budget denied\n",
	       count_of(service, "retries").text, count_of(service, "retries_denied").text);
	if (json_array_size(instances) == 0)
		return;
	rows = json_array();
	json_array_foreach(instances, i, instance) ctl_json_append(rows, ctl_figures_row(instance));
	putchar('\n');
	ctl_rows_print(columns, rows, options);
	if (all > json_array_size(instances))
		printf("and %s more\n", ctl_units_count(all - json_array_size(instances)).text);
	print_troubles(instances);
}

/* ---- an instance ---- */

static void print_list(const char *title, const json_t *list)
{
	const json_t *item;
	size_t i;

	json_array_foreach(list, i, item)
		ctl_rows_say("%-10s%s", i == 0 ? title : "",
			     json_is_string(item) ? json_string_value(item) : "?");
}

static void print_instance(const json_t *about, const json_t *figures)
{
	json_t *row = ctl_service_row(about);
	const char *check = ctl_json_word(row, "check");
	uint64_t remove_after_ms = ctl_json_number(about, "remove_after_ms");
	const json_t *step;
	size_t i;

	ctl_rows_say("instance  %s of %s", ctl_json_word(row, "id"), ctl_json_word(row, "service"));
	ctl_rows_say("owner     %s", ctl_json_word(row, "owner"));
	ctl_rows_say("address   %s", ctl_json_word(row, "address"));
	if (ctl_json_word(row, "zone")[0] != '\0')
		ctl_rows_say("zone      %s", ctl_json_word(row, "zone"));
	printf("weight    %s\n", count_of(row, "weight").text);
	print_list("tags", json_object_get(row, "tags"));
	print_list("metadata", json_object_get(row, "metadata"));
	ctl_rows_say("check     %s", check[0] != '\0' ? check : "none");
	if (check[0] != '\0' && remove_after_ms != 0) {
		printf("removal   once it has been critical for %s\n",
		       ctl_units_exact_time(remove_after_ms).text);
	}
	json_array_foreach(json_object_get(row, "history"), i, step)
	{
		const char *cause = ctl_json_word(step, "cause");

		ctl_rows_say("%-10s%s %s %s%s%s", i == 0 ? "health" : "",
			     ctl_json_word(step, "health"), i == 0 ? "since" : "from",
			     when(step, "at_ms").text, cause[0] != '\0' ? ": " : "", cause);
	}
	if (figures != NULL) {
		print_calls(figures);
		print_breaker(figures, "");
	}
	json_decref(row);
}

/* ---- either ---- */

static json_t *find_instance(const json_t *service, const char *id)
{
	json_t *instance;
	size_t i;

	json_array_foreach(json_object_get(service, "instances"), i, instance)
	{
		if (strcmp(ctl_json_word(instance, "id"), id) == 0)
			return instance;
	}
	return NULL;
}

static void print(const struct ctl_arguments *arguments, json_t *about, const json_t *sum)
{
	json_t *service = json_array_get(json_object_get(sum, "services"), 0);
	json_t *figures =
		arguments->instance != NULL ? find_instance(service, arguments->instance) : service;

	if (arguments->options->json) {
		(void)json_object_update_new(about,
					     json_pack("{s:O?, s:O?, s:O?}", "monitor", figures,
						       "nodes", json_object_get(sum, "nodes"),
						       "silent", json_object_get(sum, "silent")));
		ctl_rows_print_json(about, arguments->options);
		return;
	}
	ctl_figures_print_summary(service);
	putchar('\n');
	if (arguments->instance != NULL) {
		print_instance(about, figures);
	} else {
		print_service(about, service, arguments->options);
	}
	ctl_figures_print_sources(sum);
}

static enum ctl_exit run(struct ctl_arguments *arguments)
{
	const char *id = arguments->instance;
	json_t *about = NULL;
	json_t *sum = NULL;
	enum ctl_exit result =
		ctl_api_call(arguments->options, NULL, &about, "/v1/services/%s%s%s%s",
			     ctl_api_quote(arguments->name).text, id != NULL ? "/instances/" : "",
			     ctl_api_quote(id != NULL ? id : "").text,
			     arguments->local ? "?consistency=local" : "");

	if (result == CTL_EXIT_OK)
		result = ctl_figures_fetch(arguments->options, arguments->name, &sum);
	if (result == CTL_EXIT_OK)
		print(arguments, about, sum);
	json_decref(about);
	json_decref(sum);
	return result;
}

const struct ctl_verb ctl_service_describe = {.doc = doc,
					      .items = {ctl_takes_service, items, ctl_takes_local},
					      .run = run,
					      .watches = true};

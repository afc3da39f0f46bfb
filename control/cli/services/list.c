/*
 * `quorate service list`: the services, or the instances of one.
 */
#include "control/cli/api/api.h"
#include "control/cli/services/service.h"
#include "control/cli/terminal/rows.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"

#include <stdlib.h>
#include <string.h>

static const char doc[] = "List the services, or look up the instances of one."
			  "\v"
			  "Examples:\n"
			  "  quorate service list\n"
			  "  quorate service list orders --health passing --tag v2 -o json";

static void read_tag(void *body, char *text, struct argp_state *state)
{
	ctl_json_append(ctl_request_member(body, "tag", json_array), ctl_request_text(text, state));
}

static void read_zone(void *body, char *text, struct argp_state *state)
{
	ctl_request_set(body, "zone", json_pack("[o]", ctl_request_text(text, state)));
}

static void read_health(void *body, char *text, struct argp_state *state)
{
	if (strcmp(text, "passing") != 0 && strcmp(text, "critical") != 0 &&
	    strcmp(text, "any") != 0) {
		ctl_usage_refuse(state, "'%s' is not a health state: give passing, critical or any",
				 text);
	}
	ctl_request_set(body, "health", json_pack("[s]", text));
}

static const struct ctl_usage_item items[] = {
	{"tag", QR_OPTION_COLLECTS, "TAG", "only instances with this tag; may be repeated",
	 CTL_AT(body), read_tag},
	{"zone", 0, "ZONE", "only instances in this zone", CTL_AT(body), read_zone},
	{"health", 0, "passing|critical|any", "only such instances; default any", CTL_AT(body),
	 read_health},
	{0},
};

static void check(void *context, const struct argp_state *state)
{
	const struct ctl_arguments *arguments = context;

	if (arguments->body != NULL && arguments->name == NULL) {
		ctl_usage_refuse(state,
				 "--tag, --zone and --health choose instances: name a service");
	}
}

static char *query_of(const struct ctl_arguments *arguments)
{
	char *query = ctl_heap_print("%s", arguments->local ? "&consistency=local" : "");
	const json_t *value;
	const char *key;
	json_t *values;
	size_t i;

	json_object_foreach(arguments->body, key, values)
	{
		json_array_foreach(values, i, value) ctl_heap_add(
			&query, "&%s=%s", key, ctl_api_quote(json_string_value(value)).text);
	}
	return query;
}

static void print_services(const json_t *list, const struct ctl_options *options)
{
	static const struct ctl_row_column columns[] = {
		{"SERVICE", "service", CTL_ROW_WORD, 0},
		{"INSTANCES", "instances", CTL_ROW_COUNT, 0},
		{"PASSING", "passing", CTL_ROW_COUNT, 0},
		{"CRITICAL", "critical", CTL_ROW_FAULTS, 0},
		{"OWNER", "owner", CTL_ROW_WORD, 1},
		{0},
	};

	ctl_rows_print(columns, json_incref(json_object_get(list, "services")), options);
}

static void print_instances(const json_t *list, const struct ctl_options *options)
{
	static const struct ctl_row_column columns[] = {
		{"INSTANCE", "id", CTL_ROW_WORD, 0},
		{"ADDRESS", "address", CTL_ROW_WORD, 0},
		{"HEALTH", "health", CTL_ROW_STATE, 0},
		{"SINCE", "since_ms", CTL_ROW_TIME, 4},
		{"CHECK", "check", CTL_ROW_WORD, 5},
		{"ZONE", "zone", CTL_ROW_WORD, 2},
		{"WEIGHT", "weight", CTL_ROW_COUNT, 3},
		{"TAGS", "tags", CTL_ROW_WORD, 1},
		{"METADATA", "metadata", CTL_ROW_WORD, 6},
		{"CAUSE", "cause", CTL_ROW_WORD, CTL_ROW_EXACT},
		{0},
	};
	json_t *rows = json_array();
	const json_t *instance;
	size_t i;

	json_array_foreach(json_object_get(list, "instances"), i, instance)
		ctl_json_append(rows, ctl_service_row(instance));
	ctl_rows_print(columns, rows, options);
}

static void tell_rest(const struct ctl_arguments *arguments, const json_t *list)
{
	const json_t *age = json_object_get(list, "age_ms");

	(void)fflush(stdout);
	if (arguments->name == NULL && json_array_size(json_object_get(list, "services")) == 0) {
		ctl_complain("no service is registered: 'quorate service register' adds one");
	} else if (arguments->name != NULL &&
		   json_array_size(json_object_get(list, "instances")) == 0) {
		ctl_complain("'%s' has no %sinstance: 'quorate service list' names the services",
			     arguments->name, arguments->body != NULL ? "such " : "");
	}
	if (arguments->local && json_is_integer(age)) {
		ctl_complain("the daemon's copy was current %s ago",
			     ctl_units_duration((qr_ns)json_integer_value(age) * 1000000).text);
	} else if (arguments->local) {
		ctl_complain(
			"the daemon's copy is of unknown age: it has not reached a quorum yet");
	}
}

static enum ctl_exit run(struct ctl_arguments *arguments)
{
	struct ctl_options *options = arguments->options;
	char *query = query_of(arguments);
	json_t *list;
	enum ctl_exit result = ctl_service_fetch(options, arguments->name, query, &list);

	free(query);
	if (result != CTL_EXIT_OK)
		return result;
	if (options->json) {
		ctl_rows_print_json(list, options);
	} else if (arguments->name != NULL) {
		print_instances(list, options);
	} else {
		print_services(list, options);
	}
	if (!options->json && !options->csv)
		tell_rest(arguments, list);
	json_decref(list);
	return CTL_EXIT_OK;
}

const struct ctl_verb ctl_service_list = {.doc = doc,
					  .items = {ctl_takes_any_service, items, ctl_takes_local},
					  .check = check,
					  .run = run,
					  .lists = true,
					  .watches = true};

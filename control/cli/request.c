/*
 * From the description of an action to a command line, and from the line to the request. Owns the
 * options of the one command that is being read.
 */
#include "control/cli/request.h"
#include "control/cli/cluster/operation.h"
#include "control/cli/terminal/confirm.h"
#include "control/cli/terminal/rows.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/names.h"
#include "control/shared/base/plain.h"

#include "consensus/base/assert.h"
#include "dataplane/config/keys.h"
#include "dataplane/config/quantity.h"

#include <stdlib.h>
#include <string.h>

#define OPTIONS_MAX (16 + QR_SETTING_COUNT)

/* items[i] sets fields[i]. */
static struct ctl_usage_item items[OPTIONS_MAX + 1];
static const struct ctl_field *fields[OPTIONS_MAX];

/* ---- values ---- */

void ctl_request_set(void *body, const char *key, json_t *value)
{
	json_t **object = body;

	if (*object == NULL)
		*object = json_object();
	ctl_json_set(*object, key, value);
}

json_t *ctl_request_member(void *body, const char *key, json_t *(*make)(void))
{
	if (json_object_get(*(json_t **)body, key) == NULL)
		ctl_request_set(body, key, make());
	return json_object_get(*(json_t **)body, key);
}

json_t *ctl_request_text(const char *text, const struct argp_state *state)
{
	if (!ctl_json_is_clean(text)) {
		char *shown = ctl_plain_line(text);

		ctl_usage_refuse(state,
				 "'%s' has a control character or is not UTF-8: give plain text",
				 shown);
		free(shown);
	}
	return json_string(text);
}

static json_t *read_setting(const struct ctl_field *field, const char *text,
			    const struct argp_state *state)
{
	struct dp_config_problem problem = {.text = ""};
	struct dp_log_config log = {0};
	unsigned row = 0;

	while (strcmp(qr_settings[row].name, field->name) != 0)
		row++;
	if (dp_config_value_parse(dp_config_key_find("log", qr_settings[row].key), &log, text,
				  &problem) != QR_OK)
		ctl_usage_refuse(state, "%s", problem.text);
	return ctl_json_setting(&log.settings, row);
}

static json_t *read_whole(const struct ctl_field *field, char *text, struct argp_state *state)
{
	const struct ctl_option *option = field->option;
	uint64_t max = option->max != 0 ? option->max : field->max != 0 ? field->max : INT64_MAX;
	uint64_t number = 0;
	bool is_valid = true;

	if (option->unit == CTL_UNIT_MOMENT) {
		ctl_read_moment(&number, text, state);
	} else if (option->unit == CTL_UNIT_BYTES) {
		is_valid = dp_config_size(text, &number);
	} else if (option->unit == CTL_UNIT_NONE) {
		is_valid = ctl_units_parse_u64(text, max, &number) == QR_OK;
	} else {
		is_valid = dp_config_duration(text, &number);
		number /= option->unit == CTL_UNIT_MS ? QR_MS : QR_SECOND;
	}
	if (!is_valid || number < option->min || number > max) {
		if (option->what != NULL)
			ctl_usage_refuse(state, "'%s' is not %s", text, option->what);
		ctl_usage_refuse(state, "'%s' is not a number of %s: give %llu to %llu", text,
				 field->name, (unsigned long long)option->min,
				 (unsigned long long)max);
	}
	return ctl_json_whole(number);
}

static json_t *read_nodes(const char *text, const struct argp_state *state)
{
	qr_node nodes[QR_NODE_MAX];
	unsigned count = ctl_read_nodes(text, state, nodes);
	json_t *array = json_array();

	for (unsigned i = 0; i < count; i++)
		ctl_json_append(array, json_integer(nodes[i]));
	return array;
}

/* Refuses a text that is not one of the two choices, such as "on|off". True: it is the first. */
static bool read_choice(const char *choices, const char *text, const struct argp_state *state)
{
	int length = (int)strcspn(choices, "|");
	bool is_first = strncmp(text, choices, (size_t)length) == 0 && text[length] == '\0';

	QR_ASSERT(choices[length] == '|');
	if (!is_first && strcmp(text, choices + length + 1) != 0) {
		ctl_usage_refuse(state, "'%s' is neither '%.*s' nor '%s'", text, length, choices,
				 choices + length + 1);
	}
	return is_first;
}

static json_t *read_value(const struct ctl_field *field, char *text, struct argp_state *state)
{
	const char *value = field->option->value;

	if (value == NULL)
		return json_true();
	if (field->option->unit == CTL_UNIT_SETTING)
		return read_setting(field, text, state);
	if (field->none && strcmp(text, strstr(value, "|none") != NULL ? "none" : "") == 0)
		return json_null();
	if (field->kind == CTL_FIELD_WHOLE)
		return read_whole(field, text, state);
	if (field->kind == CTL_FIELD_NODES)
		return read_nodes(text, state);
	if (field->kind == CTL_FIELD_FLAG)
		return json_boolean(read_choice(value, text, state));
	if (field->kind == CTL_FIELD_WORD)
		(void)read_choice(value, text, state);
	return ctl_request_text(text, state);
}

static void read_field(void *object, char *text, struct argp_state *state)
{
	const struct ctl_field *field = fields[ctl_usage_current_item(state) - items];

	if (field->kind != CTL_FIELD_LIST) {
		ctl_request_set(object, field->name, read_value(field, text, state));
		return;
	}
	json_t *list = ctl_request_member(object, field->name, json_array);
	bool splits = strstr(field->option->value, ",...") != NULL;

	for (const char *one; (one = strsep(&text, splits ? ", " : "")) != NULL;) {
		if (!splits || one[0] != '\0')
			ctl_json_append(list, ctl_request_text(one, state));
	}
}

/* ---- the line ---- */

static size_t add_options(const struct ctl_field *field, size_t offset, size_t count)
{
	for (; field != NULL && field->name != NULL; field++) {
		const struct ctl_option *option = field->option;

		if (option == NULL || (option->name == NULL && option->value == NULL))
			continue;
		QR_ASSERT(count < OPTIONS_MAX);
		fields[count] = field;
		items[count++] = (struct ctl_usage_item){
			option->name,  field->kind == CTL_FIELD_LIST ? QR_OPTION_COLLECTS : 0,
			option->value, option->help != NULL ? option->help : field->about,
			offset,	       read_field};
	}
	return count;
}

static bool has_parameter(const struct ctl_action *action, const char *name)
{
	return action->query != NULL && strstr(action->query, name) != NULL;
}

void ctl_request_add_items(const struct ctl_verb *verb, struct ctl_usage *usage)
{
	const struct ctl_action *action = verb->action;
	size_t count =
		add_options(action->body != NULL ? action->body->fields : NULL, CTL_AT(body), 0);

	items[add_options(action->parameters, CTL_AT(query), count)] = (struct ctl_usage_item){0};
	ctl_usage_add(usage, items);
	if (has_parameter(action, "dry_run") && !verb->has_no_dry_run)
		ctl_usage_add(usage, ctl_takes_dry_run);
	if (verb->loss != NULL || verb->confirm != NULL || has_parameter(action, "confirm"))
		ctl_usage_add(usage, ctl_takes_yes);
	if (verb->follows)
		ctl_usage_add(usage, ctl_takes_no_wait);
}

/* ---- the request ---- */

/* Add the value of the parameter that `at` begins with, such as "{log}". */
static void add_segment(char **path, const char *at, const struct ctl_arguments *arguments)
{
	if (strncmp(at, "{node}", strlen("{node}")) == 0) {
		ctl_heap_add(path, "%u", arguments->node);
		return;
	}
	const char *name = strncmp(at, "{log}", strlen("{log}")) == 0 ? arguments->log.log
			   : strncmp(at, "{instance}", strlen("{instance}")) == 0
				   ? arguments->instance
				   : arguments->name;

	QR_ASSERT(name != NULL);
	ctl_heap_add(path, "%s", ctl_api_quote(name).text);
}

static void add_parameter(char **path, const char *name, const char *value)
{
	ctl_heap_add(path, "%c%s=%s", strchr(*path, '?') != NULL ? '&' : '?', name,
		     ctl_api_quote(value).text);
}

static char *path_of(const struct ctl_arguments *arguments, const struct ctl_action *action,
		     bool is_confirmed)
{
	const char *at = action->path;
	char *path = NULL;
	const char *name;
	json_t *value;

	for (const char *brace; (brace = strchr(at, '{')) != NULL; at = strchr(brace, '}') + 1) {
		ctl_heap_add(&path, "%.*s", (int)(brace - at), at);
		add_segment(&path, brace, arguments);
	}
	ctl_heap_add(&path, "%s", at);
	if (is_confirmed)
		add_parameter(&path, "confirm", arguments->log.log);
	QR_ASSERT(!arguments->dry_run || has_parameter(action, "dry_run"));
	if (arguments->dry_run)
		add_parameter(&path, "dry_run", "1");
	json_object_foreach(arguments->query, name, value)
		add_parameter(&path, name, json_is_true(value) ? "1" : json_string_value(value));
	return path;
}

static enum ctl_exit send_once(const struct ctl_arguments *arguments,
			       const struct ctl_action *action, struct ctl_api_request whole,
			       bool is_confirmed, json_t **ret_answer)
{
	static const char *const methods[] = {[CTL_HTTP_GET] = "GET",
					      [CTL_HTTP_POST] = "POST",
					      [CTL_HTTP_PUT] = "PUT",
					      [CTL_HTTP_PATCH] = "PATCH",
					      [CTL_HTTP_DELETE] = "DELETE"};
	json_t *empty = json_object();
	char *path = path_of(arguments, action, is_confirmed);
	enum ctl_exit result;

	whole.method = methods[action->method];
	if (action->body != NULL)
		whole.body = arguments->body != NULL ? arguments->body : empty;
	result = ctl_api_call(arguments->options, &whole, ret_answer, "%s", path);
	json_decref(empty);
	free(path);
	return result;
}

/* Only the daemon knows whether a change loses anything, so its refusal begins the question. */
enum ctl_exit ctl_request_send(const struct ctl_arguments *arguments,
			       const struct ctl_action *action,
			       const struct ctl_api_request *request, json_t **ret_answer)
{
	const struct ctl_api_request plain =
		request != NULL ? *request : (struct ctl_api_request){0};
	bool asks_for_name = arguments->does != NULL && arguments->does->asks_for_name;
	struct ctl_api_request first = plain;
	enum ctl_exit result;
	char *loss = NULL;

	first.ret_loss = &loss;
	result = send_once(arguments, action, first, asks_for_name && arguments->yes, ret_answer);
	if (loss == NULL)
		return result;
	result = ctl_confirm_loss(arguments->yes, asks_for_name ? arguments->log.log : NULL, "%s",
				  loss);
	free(loss);
	return result == CTL_EXIT_OK ? send_once(arguments, action, plain, true, ret_answer)
				     : result;
}

void ctl_request_print_loss(const char *loss)
{
	char *text = ctl_names_expand(ctl_heap_print("%s", loss != NULL ? loss : ""));

	if (text[0] != '\0')
		ctl_rows_say("%s", text);
	free(text);
}

enum ctl_exit ctl_request_plan(const struct ctl_arguments *arguments,
			       const struct ctl_api_request *request, json_t **ret_answer)
{
	struct ctl_arguments dry = *arguments;

	dry.dry_run = true;
	return ctl_request_send(&dry, arguments->does->action, request, ret_answer);
}

static enum ctl_exit send_and_show(struct ctl_arguments *arguments)
{
	const struct ctl_verb *verb = arguments->does;
	bool follows = verb->follows && !arguments->dry_run;
	const struct ctl_api_request request = {.shows = verb->show == NULL && !follows};
	json_t *answer;
	enum ctl_exit result = ctl_request_send(arguments, verb->action, &request, &answer);

	if (result != CTL_EXIT_OK)
		return result;
	if (follows)
		return ctl_operation_follow(answer, arguments);
	if (verb->show != NULL) {
		result = verb->show(arguments, answer);
	} else if (!arguments->options->json) {
		verb->print(arguments, answer);
	}
	json_decref(answer);
	return result;
}

static enum ctl_exit confirm(struct ctl_arguments *arguments)
{
	const struct ctl_verb *verb = arguments->does;
	struct ctl_arguments dry = *arguments;
	enum ctl_exit result;

	if (verb->confirm != NULL)
		return verb->confirm(arguments);
	if (verb->loss == NULL)
		return CTL_EXIT_OK;
	dry.dry_run = true;
	result = arguments->options->json ? ctl_request_plan(arguments, NULL, NULL)
					  : send_and_show(&dry);
	return result == CTL_EXIT_OK ? ctl_confirm_loss(arguments->yes, NULL, "%s", verb->loss)
				     : result;
}

enum ctl_exit ctl_request_run(struct ctl_arguments *arguments)
{
	const struct ctl_verb *verb = arguments->does;
	enum ctl_exit result = verb->prepare != NULL ? verb->prepare(arguments) : CTL_EXIT_OK;

	if (result == CTL_EXIT_OK && !arguments->yes && !arguments->dry_run)
		result = confirm(arguments);
	return result == CTL_EXIT_OK ? send_and_show(arguments) : result;
}

/*
 * `list`, `create`, `alter` and `delete` of users, clients, roles and issuers. Each change ends
 * with who loses what by it.
 */
#include "control/cli/identity/thing.h"
#include "control/cli/api/api.h"
#include "control/cli/terminal/confirm.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/plain.h"

#include <stdlib.h>
#include <string.h>

const struct ctl_usage_item ctl_takes_name[] = {
	{NULL, 0, "NAME", "which one? give its name", CTL_AT(name), NULL}, {0}};

/* ---- the body ---- */

static json_t *body_of(void *field)
{
	json_t **body = field;

	if (*body == NULL)
		*body = json_object();
	return *body;
}

static json_t *list_of(void *body, const char *key)
{
	if (json_object_get(body_of(body), key) == NULL)
		ctl_json_set(body_of(body), key, json_array());
	return json_object_get(body_of(body), key);
}

void ctl_thing_set(void *body, const char *key, json_t *value, const struct argp_state *state)
{
	if (value == NULL)
		ctl_usage_refuse(state, "the value of '%s' is not UTF-8", key);
	ctl_json_set(body_of(body), key, value);
}

void ctl_thing_add(void *body, const char *key, json_t *value, const struct argp_state *state)
{
	if (value == NULL)
		ctl_usage_refuse(state, "one of the %s is not UTF-8", key);
	ctl_json_append(list_of(body, key), value);
}

void ctl_thing_read_scram(void *body, char *text, struct argp_state *state)
{
	if (strcmp(text, "on") != 0 && strcmp(text, "off") != 0)
		ctl_usage_refuse(state, "--scram takes 'on' or 'off'");
	ctl_thing_set(body, "scram", json_boolean(strcmp(text, "on") == 0), state);
}

void ctl_thing_read_certificate(void *body, char *text, struct argp_state *state)
{
	ctl_thing_set(body, "certificate",
		      strcmp(text, "none") == 0 ? json_null() : json_string(text), state);
}

void ctl_thing_read_roles(void *field, char *text, struct argp_state *state)
{
	const char *role;

	(void)list_of(field, "roles");
	while ((role = strsep(&text, ", ")) != NULL) {
		if (role[0] != '\0')
			ctl_thing_add(field, "roles", json_string(role), state);
	}
}

/* ---- looking ---- */

json_t *ctl_thing_fetch(struct ctl_options *options, const struct ctl_thing_kind *kind)
{
	char *key = ctl_heap_print("%ss", kind->noun);
	json_t *answer;
	enum ctl_exit result = ctl_api_call(options, NULL, &answer, "/v1/%s", key);
	json_t *rows = json_incref(json_object_get(answer, key));

	if (result == CTL_EXIT_OK && rows == NULL)
		ctl_complain("the server there knows no %s: is it a control daemon?", key);
	json_decref(answer);
	free(key);
	return rows;
}

enum ctl_exit ctl_thing_list(struct ctl_arguments *arguments)
{
	const struct ctl_thing_kind *kind = arguments->kind;
	json_t *things = ctl_thing_fetch(arguments->options, kind);
	json_t *rows;

	if (things == NULL)
		return CTL_EXIT_FAILED;
	rows = json_array();
	for (size_t i = 0; i < json_array_size(things); i++) {
		if (kind->add_rows != NULL && !arguments->options->json) {
			kind->add_rows(rows, json_array_get(things, i));
		} else {
			(void)json_array_append(rows, json_array_get(things, i));
		}
	}
	json_decref(things);
	ctl_rows_print(kind->columns, rows, arguments->options);
	return CTL_EXIT_OK;
}

/* ---- changing ---- */

struct change {
	const char *method;
	const char *done;
};

static const struct change creation = {"POST", "created"};
static const struct change alteration = {"PATCH", "changed"};
static const struct change deletion = {"DELETE", "deleted"};

static void print_outcome(const struct ctl_arguments *arguments, const struct change *change,
			  const json_t *answer, bool dry_run)
{
	static const struct ctl_row_column columns[] = {
		{"SUBJECT", "subject", CTL_ROW_WORD, 0},
		{"LOSES", "verb", CTL_ROW_WORD, 0},
		{"ON", "resource", CTL_ROW_WORD, 0},
		{0},
	};
	json_t *losses = json_object_get(answer, "losses");
	char *name = ctl_plain_for(stdout, arguments->name);
	bool is_harmless = json_array_size(losses) == 0;

	printf("%s '%s' %s %s%s\n", arguments->kind->noun, name, dry_run ? "would be" : "was",
	       change->done,
	       is_harmless && change != &creation &&
			       json_object_get(arguments->body, "certificate") == NULL
		       ? "; no subject loses a right"
		       : "");
	if (!is_harmless)
		ctl_rows_print(columns, json_incref(losses), arguments->options);
	free(name);
}

static enum ctl_exit carry_out(struct ctl_arguments *arguments, const struct change *change,
			       bool dry_run)
{
	const struct ctl_thing_kind *kind = arguments->kind;
	const struct ctl_api_request request = {.method = change->method, .body = arguments->body};
	bool is_new = change == &creation;
	json_t *answer;
	enum ctl_exit result =
		ctl_api_call(arguments->options, &request, &answer, "/v1/%ss%s%s%s", kind->noun,
			     is_new ? "" : "/", is_new ? "" : ctl_api_quote(arguments->name).text,
			     dry_run ? "?dry_run=1" : "");

	if (result != CTL_EXIT_OK)
		return result;
	if (!arguments->options->json)
		print_outcome(arguments, change, answer, dry_run);
	if (kind->conclude != NULL && !dry_run && change != &deletion)
		result = kind->conclude(arguments, answer);
	if (arguments->options->json)
		ctl_rows_print_json(answer, arguments->options);
	json_decref(answer);
	return result;
}

static enum ctl_exit complete(struct ctl_arguments *arguments, bool creates)
{
	(void)body_of(&arguments->body);
	return arguments->kind->complete != NULL ? arguments->kind->complete(arguments, creates)
						 : CTL_EXIT_OK;
}

enum ctl_exit ctl_thing_create(struct ctl_arguments *arguments)
{
	enum ctl_exit result = complete(arguments, true);

	ctl_json_set(arguments->body, "name", ctl_json_string(arguments->name));
	return result == CTL_EXIT_OK ? carry_out(arguments, &creation, arguments->dry_run) : result;
}

enum ctl_exit ctl_thing_alter(struct ctl_arguments *arguments)
{
	enum ctl_exit result = complete(arguments, false);

	if (result == CTL_EXIT_OK && json_object_size(arguments->body) == 0) {
		ctl_complain("nothing to change: 'quorate %s alter --help' lists the options",
			     arguments->kind->noun);
		result = CTL_EXIT_USAGE;
	}
	return result == CTL_EXIT_OK ? carry_out(arguments, &alteration, arguments->dry_run)
				     : result;
}

enum ctl_exit ctl_thing_delete(struct ctl_arguments *arguments)
{
	bool asks = !arguments->yes && !arguments->options->json && ctl_confirm_can();
	enum ctl_exit result = CTL_EXIT_OK;

	if (arguments->dry_run || asks)
		result = carry_out(arguments, &deletion, true);
	if (result != CTL_EXIT_OK || arguments->dry_run)
		return result;
	if (asks && !ctl_confirm("delete it? [y/N] ", NULL))
		return CTL_EXIT_FAILED;
	return carry_out(arguments, &deletion, false);
}

/*
 * `list`, `create`, `alter` and `delete` of users, clients, roles and issuers. Each change ends
 * with who loses what by it.
 */
#include "control/cli/identity/thing.h"
#include "control/cli/terminal/secrets.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/token/secret.h"

#include <stdlib.h>
#include <string.h>

const struct ctl_usage_item ctl_takes_name[] = {
	{NULL, 0, "NAME", "which one? give its name", CTL_AT(name), NULL}, {0}};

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
	const struct ctl_thing_kind *kind = arguments->does->kind;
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

enum ctl_exit ctl_thing_add_secret(struct ctl_arguments *arguments, const char *file,
				   const char *key)
{
	bool is_password = strcmp(key, "password") == 0;
	char *secret = ctl_secrets_read(file, key, is_password);
	json_t *value;

	if (secret == NULL)
		return CTL_EXIT_USAGE;
	value = json_string(secret);
	ctl_secret_free(secret);
	if (value == NULL) {
		ctl_complain("the %s is not UTF-8%s", key,
			     is_password ? ", so no browser could send it: choose another"
					 : ": give it as the provider shows it");
		return CTL_EXIT_USAGE;
	}
	ctl_request_set(&arguments->body, key, value);
	return CTL_EXIT_OK;
}

enum ctl_exit ctl_thing_prepare(struct ctl_arguments *arguments)
{
	const struct ctl_thing_kind *kind = arguments->does->kind;
	bool creates = arguments->does->action->method == CTL_HTTP_POST;
	enum ctl_exit result = kind->complete(arguments, creates);

	if (creates)
		ctl_request_set(&arguments->body, "name", ctl_json_string(arguments->name));
	if (result != CTL_EXIT_OK || arguments->body != NULL)
		return result;
	ctl_complain("nothing to change: 'quorate %s alter --help' lists the options", kind->noun);
	return CTL_EXIT_USAGE;
}

static void print_outcome(const struct ctl_arguments *arguments, const json_t *answer)
{
	static const struct ctl_row_column columns[] = {
		{"SUBJECT", "subject", CTL_ROW_WORD, 0},
		{"LOSES", "verb", CTL_ROW_WORD, 0},
		{"ON", "resource", CTL_ROW_WORD, 0},
		{0},
	};
	static const char *const done[] = {[CTL_HTTP_POST] = "created",
					   [CTL_HTTP_PATCH] = "changed",
					   [CTL_HTTP_DELETE] = "deleted"};
	enum ctl_http_method method = arguments->does->action->method;
	json_t *losses = json_object_get(answer, "losses");
	bool is_harmless = json_array_size(losses) == 0;

	ctl_rows_say("%s '%s' %s %s%s", arguments->does->kind->noun, arguments->name,
		     arguments->dry_run ? "would be" : "was", done[method],
		     is_harmless && method != CTL_HTTP_POST &&
				     json_object_get(arguments->body, "certificate") == NULL
			     ? "; no subject loses a right"
			     : "");
	if (!is_harmless)
		ctl_rows_print(columns, json_incref(losses), arguments->options);
}

enum ctl_exit ctl_thing_show(const struct ctl_arguments *arguments, json_t *answer)
{
	const struct ctl_thing_kind *kind = arguments->does->kind;
	enum ctl_exit result = CTL_EXIT_OK;

	if (!arguments->options->json)
		print_outcome(arguments, answer);
	if (kind->conclude != NULL && !arguments->dry_run)
		result = kind->conclude(arguments, answer);
	if (arguments->options->json)
		ctl_rows_print_json(answer, arguments->options);
	return result;
}

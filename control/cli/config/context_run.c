/*
 * `quorate context list|add|use|remove`.
 */
#include "control/cli/api/api.h"
#include "control/cli/command.h"
#include "control/cli/terminal/rows.h"
#include "control/shared/base/heap.h"

#include "dataplane/config/keys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char list_doc[] =
	"List the clusters that are kept under a name, in ~/.config/quorate/contexts.ini."
	"\v"
	"Example:\n"
	"  quorate context list";

static const char add_doc[] =
	"Keep a cluster under a name: the options that say where it is. The address of its "
	"page is enough, because a control daemon knows where the nodes are. The first cluster "
	"that you add is in use at once."
	"\v"
	"Examples:\n"
	"  quorate context add prod --api http://10.0.0.1:7080\n"
	"  quorate context add prod --endpoints 10.0.0.1:7000 --cluster prod\n"
	"  quorate context add here --config /etc/quorate/quorate.ini";

static const char use_doc[] =
	"Choose the cluster of commands that name none, wherever there is no ./quorate.ini. "
	"Without CONTEXT, no context is in use."
	"\v"
	"For one command there is --context, for one shell QUORATE_CONTEXT.\n"
	"\n"
	"Example:\n"
	"  quorate context use prod";

static const char remove_doc[] = "Forget a cluster's name. The cluster is not touched."
				 "\v"
				 "Example:\n"
				 "  quorate context remove prod";

static json_t *text_or_null(const char *text)
{
	return text != NULL ? json_string_nocheck(text) : json_null();
}

static bool is_used(const struct dp_contexts *contexts, const char *name)
{
	return contexts->used != NULL && strcmp(contexts->used, name) == 0;
}

static enum ctl_exit list(struct ctl_arguments *arguments)
{
	static const struct ctl_row_column columns[] = {
		{"CONTEXT", "context", CTL_ROW_WORD, 0},
		{"IN USE", "in_use", CTL_ROW_SWITCH, 0},
		{"CLUSTER", "cluster", CTL_ROW_WORD, 0},
		{"ENDPOINTS", "endpoints", CTL_ROW_WORD, 0},
		{"CONFIG", "config", CTL_ROW_WORD, 1},
		{"API", "api", CTL_ROW_WORD, 2},
		{0},
	};
	struct dp_contexts contexts;
	enum ctl_exit result = ctl_contexts_load(&contexts);
	json_t *rows = json_array();

	for (size_t i = 0; i < contexts.count; i++) {
		const struct dp_context *context = &contexts.all[i];

		(void)json_array_append_new(
			rows, json_pack("{s:s, s:b, s:o, s:o, s:o, s:o}", "context", context->name,
					"in_use", is_used(&contexts, context->name), "config",
					text_or_null(context->config), "endpoints",
					text_or_null(context->endpoints), "cluster",
					text_or_null(context->cluster), "api",
					text_or_null(context->api)));
	}
	if (result == CTL_EXIT_OK) {
		ctl_rows_print(columns, rows, arguments->options);
	} else {
		json_decref(rows);
	}
	dp_contexts_fini(&contexts);
	return result;
}

const struct ctl_verb ctl_context_list = {.doc = list_doc, .run = list, .lists = true};

/* ---- changing them ---- */

static enum ctl_exit add(struct dp_contexts *contexts, const struct ctl_arguments *arguments)
{
	struct ctl_options *options = arguments->options;
	const struct ctl_target_choice *target = &options->target;
	const char *ca = ctl_options_ca(options);
	static char config_path[PATH_MAX]; /* `contexts` borrows both */
	static char ca_path[PATH_MAX];
	struct dp_context *context = dp_contexts_find(contexts, arguments->name);

	if (!dp_config_name_is_valid(arguments->name)) {
		ctl_complain(
			"'%s' is not a name: letters, digits, '.', '_' and '-', at most %d of them",
			arguments->name, WIRE_NAME_MAX);
		return CTL_EXIT_USAGE;
	}
	if (options->api != NULL && target->config == NULL && target->endpoints == NULL &&
	    ctl_api_find_nodes(options) != CTL_EXIT_OK)
		return CTL_EXIT_FAILED;
	if ((target->config == NULL) == (target->endpoints == NULL) ||
	    (target->endpoints != NULL && target->cluster == NULL)) {
		ctl_complain("say where cluster '%s' is: with --api URL, the address of its page, "
			     "with --config FILE, or with --endpoints HOST:PORT and --cluster NAME",
			     arguments->name);
		return CTL_EXIT_USAGE;
	}
	if (target->config != NULL && realpath(target->config, config_path) == NULL) {
		ctl_complain("%s: there is no such file: name the cluster's configuration",
			     target->config);
		return CTL_EXIT_USAGE;
	}
	if (context == NULL) {
		contexts->all =
			ctl_heap_resize(contexts->all, contexts->count + 1, sizeof(*context));
		context = &contexts->all[contexts->count++];
	}
	*context = (struct dp_context){.name = arguments->name,
				       .config = target->config != NULL ? config_path : NULL,
				       .endpoints = target->endpoints,
				       .cluster = target->cluster,
				       .api = options->api,
				       .ca = ca != NULL ? realpath(ca, ca_path) : NULL};
	if (contexts->used == NULL && contexts->count == 1)
		contexts->used = arguments->name;
	return CTL_EXIT_OK;
}

static enum ctl_exit use(struct dp_contexts *contexts, const struct ctl_arguments *arguments)
{
	if (arguments->name != NULL && ctl_contexts_need(contexts, arguments->name) == NULL)
		return CTL_EXIT_USAGE;
	contexts->used = arguments->name;
	return CTL_EXIT_OK;
}

static enum ctl_exit forget(struct dp_contexts *contexts, const struct ctl_arguments *arguments)
{
	if (ctl_contexts_need(contexts, arguments->name) == NULL)
		return CTL_EXIT_USAGE;
	dp_contexts_remove(contexts, arguments->name);
	if (is_used(contexts, arguments->name))
		contexts->used = NULL;
	return CTL_EXIT_OK;
}

static enum ctl_exit run(struct ctl_arguments *arguments)
{
	struct dp_contexts contexts;
	enum ctl_exit result = ctl_contexts_load(&contexts);

	if (result == CTL_EXIT_OK) {
		result = strcmp(arguments->verb, "add") == 0   ? add(&contexts, arguments)
			 : strcmp(arguments->verb, "use") == 0 ? use(&contexts, arguments)
							       : forget(&contexts, arguments);
	}
	if (result == CTL_EXIT_OK)
		result = ctl_contexts_save(&contexts);
	if (result == CTL_EXIT_OK && !arguments->options->json) {
		printf("in use: %s\n", contexts.used != NULL
					       ? contexts.used
					       : "none; the local configuration applies");
	}
	dp_contexts_fini(&contexts);
	return result;
}

static const struct ctl_usage_item add_items[] = {
	{NULL, 0, "NAME", "the context needs a name", CTL_AT(name), NULL}, {0}};
static const struct ctl_usage_item use_items[] = {{NULL, 0, "[CONTEXT]", NULL, CTL_AT(name), NULL},
						  {0}};
static const struct ctl_usage_item remove_items[] = {
	{NULL, 0, "CONTEXT", "which one? 'quorate context list' names them", CTL_AT(name), NULL},
	{0}};

const struct ctl_verb ctl_context_add = {.doc = add_doc, .items = {add_items}, .run = run};
const struct ctl_verb ctl_context_use = {.doc = use_doc, .items = {use_items}, .run = run};
const struct ctl_verb ctl_context_remove = {.doc = remove_doc, .items = {remove_items}, .run = run};

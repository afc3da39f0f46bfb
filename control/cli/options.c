/*
 * The options of every command, and what follows from them: which cluster is meant.
 */
#include "control/cli/options.h"
#include "control/cli/api/credentials.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/units.h"

#include "dataplane/config/quantity.h"
#include "dataplane/config/text.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define TIME_MIN 1000000ull
#define TIME_MAX (86400ull * 1000000000)

#define AT(field) offsetof(struct ctl_options, field)

static void read_output(void *field, char *word, struct argp_state *state)
{
	struct ctl_options *options = field;

	options->json = strcmp(word, "json") == 0;
	options->csv = strcmp(word, "csv") == 0;
	if (!options->json && !options->csv && strcmp(word, "table") != 0) {
		ctl_usage_refuse(
			state,
			"unknown output '%s': use '-o table', '-o json', or, for lists, '-o csv'",
			word);
	}
}

void ctl_options_time(void *field, char *text, struct argp_state *state)
{
	qr_ns *time = field;

	if (ctl_units_parse_seconds(text, time) != QR_OK &&
	    (!dp_config_duration(text, time) || *time < TIME_MIN || *time > TIME_MAX)) {
		ctl_usage_refuse(state,
				 "'%s' is not a time: give seconds from 0.001 to 86400, such as "
				 "2.5, or a unit, such as 500ms or 2m",
				 text);
	}
}

/* In the environment, where the library and quorate-bench look for it too. */
static void read_credentials(void *field, char *path, struct argp_state *state)
{
	(void)field;
	/* NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread yet */
	if (path[0] == '\0' || setenv("QUORATE_CREDENTIALS", path, 1) != 0)
		ctl_usage_refuse(state, "--credentials needs the name of a file");
}

const struct ctl_usage_item ctl_options_watch_items[] = {
	{"watch", 'w', NULL, "again every second, until interrupted", AT(watch), NULL},
	{.help = "Connection and output:"},
	{"config", 'c', "FILE", "configuration; else ./quorate.ini, /etc/quorate/quorate.ini",
	 AT(target.config), NULL},
	{"endpoints", 0, "HOST:PORT", "one or more nodes; IPv6: [fd00::1]:7100",
	 AT(target.endpoints), NULL},
	{"cluster", 0, "NAME", "name of the cluster, with --endpoints", AT(target.cluster), NULL},
	{"context", 0, "NAME", "a cluster kept by 'quorate context add'", AT(context), NULL},
	{"api", 0, "URL", "address of the page; no other is needed", AT(api), NULL},
	{"ca", 0, "FILE", "the authority that signed its certificate, with https", AT(ca), NULL},
	{"credentials", 0, "FILE", "your credentials; default: your login, or the key", 0,
	 read_credentials},
	{"output", 'o', "FORMAT", "table, json; csv for lists", 0, read_output},
	{"timeout", 0, "SECONDS", "how long to wait for an answer", AT(timeout), ctl_options_time},
	{0},
};

const struct ctl_usage_item *const ctl_options_items = &ctl_options_watch_items[1];

const char *ctl_options_ca(const struct ctl_options *options)
{
	return options->ca != NULL ? options->ca : dp_choice_variable("QUORATE_API_CA");
}

struct dp_context ctl_options_choice(const struct ctl_options *options)
{
	return (struct dp_context){.name = options->context,
				   .config = options->target.config,
				   .endpoints = options->target.endpoints,
				   .cluster = options->target.cluster,
				   .api = options->api,
				   .ca = options->ca};
}

/* Suggests the nearest name. */
static void complain_of_context(const char *name)
{
	struct dp_contexts contexts;

	if (ctl_contexts_load(&contexts) == CTL_EXIT_OK)
		(void)ctl_contexts_need(&contexts, name);
	dp_contexts_fini(&contexts);
}

/* Sets `chosen_by` if a context names the cluster. */
static enum ctl_exit resolve_context(struct ctl_options *options)
{
	struct dp_context choice = ctl_options_choice(options);
	struct dp_config_problem problem;
	enum dp_choice_source source;
	enum qr_error error = dp_choice_resolve(&choice, &options->contexts, &source, &problem);

	if (error == QR_NOT_FOUND) {
		complain_of_context(choice.name);
		return CTL_EXIT_USAGE;
	}
	if (error != QR_OK) {
		ctl_complain("%s", problem.text);
		return error == QR_CONFIG ? CTL_EXIT_USAGE : CTL_EXIT_FAILED;
	}
	if (source == DP_CHOICE_OVERRULED) {
		ctl_complain(DP_CONFIG_LOCAL
			     " says which cluster is meant, and not the context '%s' "
			     "in use: for that one use --context %s",
			     choice.name, choice.name);
	} else if (source == DP_CHOICE_IN_USE) {
		options->chosen_by = ctl_heap_print("the context '%s' in use", choice.name);
	} else if (source != DP_CHOICE_NO_CONTEXT && options->target.config == NULL) {
		options->chosen_by = ctl_heap_print(
			"%s%s",
			source == DP_CHOICE_NAMED ? "--context " : "QUORATE_CONTEXT=", choice.name);
	}
	options->target.config = choice.config;
	options->target.endpoints = choice.endpoints;
	options->target.cluster = choice.cluster;
	options->api = choice.api;
	options->ca = choice.ca;
	return CTL_EXIT_OK;
}

/* What says which cluster is meant, where it is no context. */
static char *find_reason(const struct ctl_options *options)
{
	const struct ctl_target_choice *target = &options->target;
	const char *config = dp_choice_variable("QUORATE_CONFIG");

	if (target->config != NULL)
		return ctl_heap_print("--config %s", target->config);
	if (target->endpoints != NULL)
		return ctl_heap_print("--endpoints %s", target->endpoints);
	if (options->api != NULL)
		return ctl_heap_print("--api %s", options->api);
	if (config != NULL)
		return ctl_heap_print("QUORATE_CONFIG=%s", config);
	config = dp_config_find();
	if (config == NULL && dp_choice_variable("QUORATE_API") != NULL)
		return ctl_heap_print("QUORATE_API=%s", dp_choice_variable("QUORATE_API"));
	if (config == NULL && ctl_credentials_named() != NULL)
		return ctl_heap_print("the credentials in %s", ctl_credentials_named());
	return ctl_heap_print("%s", config != NULL ? config : "nothing");
}

enum ctl_exit ctl_options_resolve(struct ctl_options *options)
{
	enum ctl_exit result;

	if (options->chosen_by != NULL)
		return CTL_EXIT_OK;
	result = resolve_context(options);
	if (result != CTL_EXIT_OK)
		return result;
	if (options->chosen_by == NULL)
		options->chosen_by = find_reason(options);
	if (options->destroys)
		ctl_options_tell_place(options, "this changes");
	return CTL_EXIT_OK;
}

void ctl_options_tell_place(const struct ctl_options *options, const char *what)
{
	const struct ctl_target_choice *target = &options->target;
	const char *api = options->api != NULL ? options->api : dp_choice_variable("QUORATE_API");
	const char *cluster = target->cluster;
	struct dp_config *config = NULL;
	char *place;

	if (options->chosen_by == NULL)
		return;
	if (cluster == NULL && target->endpoints == NULL && options->api == NULL)
		config = ctl_target_peek_config(target);
	cluster = config != NULL ? config->cluster : cluster;
	place = cluster != NULL ? ctl_heap_print("cluster '%s'", cluster)
				: ctl_heap_print("the cluster");
	/* daemons may be chosen apart, and some commands ask nobody else */
	if (api != NULL && strstr(options->chosen_by, api) == NULL) {
		ctl_complain("%s %s chosen by %s, and the control daemon at %s", what, place,
			     options->chosen_by, api);
	} else {
		ctl_complain("%s %s chosen by %s", what, place, options->chosen_by);
	}
	free(place);
	free(config);
}

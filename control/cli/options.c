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

#define LOCAL_CONFIG "./quorate.ini"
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

const char *ctl_options_environment(const char *name)
{
	const char *value = secure_getenv(name);

	return value != NULL && value[0] != '\0' ? value : NULL;
}

const char *ctl_options_ca(const struct ctl_options *options)
{
	return options->ca != NULL ? options->ca : ctl_options_environment("QUORATE_API_CA");
}

/* What the line says goes first; a configuration does not mix with the endpoints of a context. */
static void take_context(struct ctl_options *options, const json_t *context, bool is_named)
{
	struct {
		const char **field;
		bool is_free;
	} const fields[] = {
		/* as in ctl_context_keys */
		{&options->target.config, true},
		{&options->target.endpoints, true},
		{&options->target.cluster, true},
		{&options->api, is_named || ctl_options_environment("QUORATE_API") == NULL},
		{&options->ca, ctl_options_ca(options) == NULL},
	};

	if (options->target.config != NULL)
		return;
	for (size_t i = 0; ctl_context_keys[i] != NULL; i++) {
		if (*fields[i].field == NULL && fields[i].is_free) {
			*fields[i].field =
				json_string_value(json_object_get(context, ctl_context_keys[i]));
		}
	}
}

/*
 * Whether the file here goes before the context in use: whoever works in a directory with a
 * configuration means that cluster, and the context was chosen elsewhere, perhaps long ago.
 */
static bool is_overruled_here(const json_t *context, const char *name)
{
	char *here = access(LOCAL_CONFIG, R_OK) == 0 ? realpath(LOCAL_CONFIG, NULL) : NULL;
	bool is_other = here != NULL && strcmp(ctl_json_word(context, "config"), here) != 0;

	free(here);
	if (is_other) {
		ctl_complain(LOCAL_CONFIG " says which cluster is meant, and not the context '%s' "
					  "in use: for that one use --context %s",
			     name, name);
	}
	return is_other;
}

/* The context that counts, if any does, and how it was chosen. */
static enum ctl_exit resolve_context(struct ctl_options *options, const char *name,
				     const char *variable)
{
	const json_t *context;
	enum ctl_exit result = ctl_contexts_load(&options->contexts);
	bool is_named = name != NULL;

	if (result != CTL_EXIT_OK)
		return result;
	if (name == NULL)
		name = options->contexts.used;
	if (name == NULL)
		return CTL_EXIT_OK;
	context = ctl_contexts_need(&options->contexts, name);
	if (context == NULL)
		return CTL_EXIT_USAGE;
	if (!is_named && is_overruled_here(context, name))
		return CTL_EXIT_OK;
	if (options->target.config == NULL) {
		options->chosen_by = is_named ? ctl_heap_print("%s%s", variable, name)
					      : ctl_heap_print("the context '%s' in use", name);
	}
	take_context(options, context, is_named);
	return CTL_EXIT_OK;
}

/* What says which cluster is meant, where it is no context. */
static char *find_reason(const struct ctl_options *options)
{
	const struct ctl_target_choice *target = &options->target;
	const char *config = ctl_options_environment("QUORATE_CONFIG");

	if (target->config != NULL)
		return ctl_heap_print("--config %s", target->config);
	if (target->endpoints != NULL)
		return ctl_heap_print("--endpoints %s", target->endpoints);
	if (options->api != NULL)
		return ctl_heap_print("--api %s", options->api);
	if (config != NULL)
		return ctl_heap_print("QUORATE_CONFIG=%s", config);
	config = dp_config_find();
	if (config == NULL && ctl_options_environment("QUORATE_API") != NULL)
		return ctl_heap_print("QUORATE_API=%s", ctl_options_environment("QUORATE_API"));
	if (config == NULL && ctl_credentials_named() != NULL)
		return ctl_heap_print("the credentials in %s", ctl_credentials_named());
	return ctl_heap_print("%s", config != NULL ? config : "nothing");
}

enum ctl_exit ctl_options_resolve(struct ctl_options *options)
{
	const struct ctl_target_choice *target = &options->target;
	bool said = target->config != NULL || target->endpoints != NULL ||
		    target->cluster != NULL || options->api != NULL;
	const char *name = options->context;
	const char *variable = "--context ";
	enum ctl_exit result = CTL_EXIT_OK;

	if (options->chosen_by != NULL)
		return CTL_EXIT_OK;
	if (name == NULL && !said) { /* else half of another cluster would be asked */
		name = ctl_options_environment("QUORATE_CONTEXT");
		variable = "QUORATE_CONTEXT=";
	}
	if (name != NULL || (!said && ctl_options_environment("QUORATE_CONFIG") == NULL))
		result = resolve_context(options, name, variable);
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
	const char *api =
		options->api != NULL ? options->api : ctl_options_environment("QUORATE_API");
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

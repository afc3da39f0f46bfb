/*
 * Reads the file of contexts, and chooses among them. It writes nothing.
 *
 *     use = prod              the context in use; may be missing
 *     [prod]                  then one section for each context
 *     endpoints = 10.0.0.1:7000,10.0.0.2:7000
 *     cluster = prod
 */
#include "dataplane/config/choice.h"

#include "consensus/base/assert.h"
#include "dataplane/config/keys.h"
#include "dataplane/config/text.h"
#include "dataplane/host/ini.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

const char *dp_choice_variable(const char *name)
{
	const char *value = secure_getenv(name);

	return value != NULL && value[0] != '\0' ? value : NULL;
}

/* ---- the file ---- */

/** Returns false without memory. */
static bool find_path(struct dp_contexts *contexts)
{
	const char *base = secure_getenv("XDG_CONFIG_HOME");
	bool has_base = base != NULL && base[0] == '/';
	char *path;

	if (!has_base)
		base = secure_getenv("HOME");
	if (base == NULL || base[0] != '/')
		return true;
	if (asprintf(&path, "%s%s/quorate/contexts.ini", base, has_base ? "" : "/.config") < 0)
		return false;
	contexts->path = path;
	return true;
}

/** The field that a key sets in the current section; NULL: the key is unknown there. */
static const char **field_of(struct dp_contexts *contexts, const char *key)
{
	if (contexts->count == 0)
		return strcasecmp(key, "use") == 0 ? &contexts->used : NULL;
#define MATCH(field)                                                                               \
	if (strcasecmp(key, #field) == 0)                                                          \
		return &contexts->all[contexts->count - 1].field;
	DP_CONTEXT_KEYS(MATCH)
#undef MATCH
	return NULL;
}

/** Returns false if the line is invalid. */
static bool take_line(struct dp_contexts *contexts, char *text)
{
	const struct dp_ini_line line = dp_ini_split(text, false);
	const char **field;
	const char *value;

	if (line.kind == DP_INI_SECTION) {
		const char *name = dp_config_unquote(line.name);

		if (name == NULL || !dp_config_name_is_valid(name) ||
		    dp_ini_setting(line.rest)[0] != '\0')
			return false;
		dp_contexts_remove(contexts, name);
		contexts->all[contexts->count++] = (struct dp_context){.name = name};
		return true;
	}
	if (line.kind != DP_INI_PAIR)
		return line.kind == DP_INI_EMPTY;
	value = dp_config_unquote(dp_ini_setting(line.rest));
	field = field_of(contexts, line.name);
	if (value == NULL || field == NULL)
		return false;
	*field = value[0] != '\0' ? value : NULL;
	return true;
}

static enum qr_error lack_memory(struct dp_config_problem *problem)
{
	(void)dp_config_complain(problem, "out of memory");
	return QR_NO_MEMORY;
}

enum qr_error dp_contexts_load(struct dp_contexts *ret_contexts,
			       struct dp_config_problem *ret_problem)
{
	size_t sections_max = 0;
	unsigned number = 1;
	char *line;

	*ret_contexts = (struct dp_contexts){0};
	if (!find_path(ret_contexts))
		return lack_memory(ret_problem);
	if (ret_contexts->path == NULL ||
	    (access(ret_contexts->path, F_OK) != 0 && (errno == ENOENT || errno == ENOTDIR)))
		return QR_OK;
	if (dp_config_read(ret_contexts->path, &ret_contexts->text, ret_problem) != QR_OK)
		return QR_IO;
	for (const char *at = ret_contexts->text; *at != '\0'; at++)
		sections_max += *at == '[';
	ret_contexts->all = calloc(sections_max + 1, sizeof(*ret_contexts->all));
	if (ret_contexts->all == NULL)
		return lack_memory(ret_problem);
	for (char *rest = ret_contexts->text; (line = strsep(&rest, "\n")) != NULL; number++) {
		if (!take_line(ret_contexts, line)) {
			return dp_config_complain(
				ret_problem,
				"%s:%u: neither [NAME] nor one of 'use', 'config', 'endpoints', "
				"'cluster', 'api', 'ca' = VALUE: fix the line, or remove it",
				ret_contexts->path, number);
		}
	}
	return QR_OK;
}

void dp_contexts_fini(struct dp_contexts *contexts)
{
	free(contexts->all);
	free(contexts->text);
	free(contexts->path);
	*contexts = (struct dp_contexts){0};
}

struct dp_context *dp_contexts_find(const struct dp_contexts *contexts, const char *name)
{
	for (size_t i = contexts->count; i-- > 0;) {
		QR_ASSERT(contexts->all[i].name != NULL);
		if (strcmp(contexts->all[i].name, name) == 0)
			return &contexts->all[i];
	}
	return NULL;
}

void dp_contexts_remove(struct dp_contexts *contexts, const char *name)
{
	struct dp_context *gone = dp_contexts_find(contexts, name);

	if (gone == NULL)
		return;
	contexts->count--;
	memmove(gone, gone + 1, (size_t)(contexts->all + contexts->count - gone) * sizeof(*gone));
}

/* ---- the choice ---- */

/*
 * A user who works in a directory with a configuration means that cluster. The context in use was
 * chosen elsewhere, perhaps long ago.
 */
static bool is_overruled_here(const struct dp_context *context)
{
	char *here = access(DP_CONFIG_LOCAL, R_OK) == 0 ? realpath(DP_CONFIG_LOCAL, NULL) : NULL;
	bool is_other =
		here != NULL && (context->config == NULL || strcmp(context->config, here) != 0);

	free(here);
	return is_other;
}

/* What the caller has named stays. A named configuration is never mixed with a context. */
static void take_context(struct dp_context *choice, struct dp_context context, bool is_named)
{
	if (choice->config != NULL)
		return;
	if (!is_named && dp_choice_variable("QUORATE_API") != NULL)
		context.api = NULL;
	if (dp_choice_variable("QUORATE_API_CA") != NULL)
		context.ca = NULL;
#define FILL(key) choice->key = choice->key != NULL ? choice->key : context.key;
	DP_CONTEXT_KEYS(FILL)
#undef FILL
}

static bool names_nodes(const struct dp_context *choice)
{
	return choice->config != NULL || choice->endpoints != NULL || choice->cluster != NULL;
}

enum qr_error dp_choice_resolve(struct dp_context *choice, struct dp_contexts *contexts,
				enum dp_choice_source *ret_source,
				struct dp_config_problem *ret_problem)
{
	enum dp_choice_source source = DP_CHOICE_NAMED;
	const struct dp_context *context;
	enum qr_error error;

	*ret_source = DP_CHOICE_NO_CONTEXT;
	if (choice->name == NULL) {
		/* A context from elsewhere would add the details of another cluster. */
		if (names_nodes(choice) || choice->api != NULL)
			return QR_OK;
		choice->name = dp_choice_variable("QUORATE_CONTEXT");
		source = choice->name != NULL ? DP_CHOICE_VARIABLE : DP_CHOICE_IN_USE;
	}
	if (source == DP_CHOICE_IN_USE && dp_choice_variable("QUORATE_CONFIG") != NULL)
		return QR_OK;
	error = dp_contexts_load(contexts, ret_problem);
	if (source == DP_CHOICE_IN_USE)
		choice->name = contexts->used;
	if (error != QR_OK || choice->name == NULL)
		return error;
	context = dp_contexts_find(contexts, choice->name);
	if (context == NULL) {
		(void)dp_config_complain(ret_problem,
					 "no context '%s': 'quorate context list' lists them",
					 choice->name);
		return QR_NOT_FOUND;
	}
	if (source == DP_CHOICE_IN_USE && is_overruled_here(context)) {
		source = DP_CHOICE_OVERRULED;
	} else {
		take_context(choice, *context, source != DP_CHOICE_IN_USE);
	}
	*ret_source = source;
	return QR_OK;
}

bool dp_choice_is_daemon_only(const struct dp_context *choice, bool has_credentials_file)
{
	if (names_nodes(choice) || dp_choice_variable("QUORATE_CONFIG") != NULL)
		return false;
	return choice->api != NULL ||
	       ((has_credentials_file || dp_choice_variable("QUORATE_API") != NULL) &&
		dp_config_find() == NULL);
}

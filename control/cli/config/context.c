/*
 * The file of contexts. It is small and belongs to one person, so it is read whole, changed in
 * memory, and written anew beside the old one, which it replaces by rename: a crash leaves either.
 *
 *     use = prod              the context that is taken when none is named; may be missing
 *     [prod]                  then one section for each
 *     endpoints = 10.0.0.1:7000,10.0.0.2:7000
 *     cluster = prod
 */
#include "control/cli/config/context.h"
#include "control/shared/base/folders.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/suggest.h"

#include "dataplane/config/keys.h"
#include "dataplane/config/text.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

const char *const ctl_context_keys[] = {"config", "endpoints", "cluster", "api", "ca", NULL};

void ctl_contexts_fini(struct ctl_contexts *contexts)
{
	json_decref(contexts->all);
	free(contexts->used);
	free(contexts->path);
	*contexts = (struct ctl_contexts){0};
}

const json_t *ctl_contexts_need(const struct ctl_contexts *contexts, const char *name)
{
	const json_t *found = json_object_get(contexts->all, name);
	const char **names;
	const char *near;
	const char *each;
	size_t count = 0;
	json_t *context;

	if (found != NULL)
		return found;
	names = ctl_heap_take(json_object_size(contexts->all) + 1, sizeof(*names));
	json_object_foreach(contexts->all, each, context) names[count++] = each;
	near = ctl_suggest(name, names, count);
	if (near != NULL) {
		ctl_complain("no context '%s': did you mean '%s'?", name, near);
	} else if (count != 0) {
		ctl_complain("no context '%s': 'quorate context list' lists them", name);
	} else {
		ctl_complain("no context '%s', nor any other: make it with 'quorate context add %s "
			     "--api URL', the address of its page",
			     name, name);
	}
	free(names);
	return NULL;
}

/* ---- the file ---- */

static char *find_path(void)
{
	const char *home = secure_getenv("XDG_CONFIG_HOME");

	if (home != NULL && home[0] == '/')
		return ctl_heap_print("%s/quorate/contexts.ini", home);
	home = secure_getenv("HOME");
	return home != NULL && home[0] == '/'
		       ? ctl_heap_print("%s/.config/quorate/contexts.ini", home)
		       : NULL;
}

/* Keep a value; an empty one is none. `context` NULL: it stands in front of all sections. */
static bool take_value(struct ctl_contexts *contexts, json_t *context, const char *key,
		       const char *value)
{
	const char *const *known = ctl_context_keys;

	if (context == NULL) {
		free(contexts->used);
		contexts->used = value[0] != '\0' ? ctl_heap_print("%s", value) : NULL;
		return strcasecmp(key, "use") == 0;
	}
	while (*known != NULL && strcasecmp(key, *known) != 0)
		known++;
	if (*known == NULL)
		return false;
	(void)json_object_del(context, *known);
	if (value[0] != '\0')
		(void)json_object_set_new_nocheck(context, *known, json_string_nocheck(value));
	return true;
}

/* A value without its quotes and without a comment behind it; NULL: half of the quotes is missing.
 */
static char *value_of(char *text)
{
	char *end;

	text = dp_config_trim(text);
	end = text[0] == '"' ? strchr(text + 1, '"') : NULL;
	for (char *at = end != NULL ? end : text; *at != '\0'; at++) {
		if (strchr("#;", *at) != NULL && (at == text || strchr(" \t", at[-1]) != NULL)) {
			*at = '\0';
			break;
		}
	}
	return dp_config_unquote(text);
}

/* False: nobody can tell what the line means. */
static bool take_line(struct ctl_contexts *contexts, json_t **context, char *line)
{
	char *equals = strchr(line, '=');
	char *end = strchr(line, ']');
	const char *value;

	if (line[0] == '\0' || line[0] == '#' || line[0] == ';')
		return true;
	if (line[0] == '[' && end != NULL) {
		const char *rest = dp_config_trim(end + 1);
		const char *name;

		*end = '\0';
		name = dp_config_unquote(line + 1);
		if (name == NULL || !dp_config_name_is_valid(name) || strchr("#;", *rest) == NULL)
			return false;
		*context = json_object();
		(void)json_object_set_new(contexts->all, name, *context);
		return true;
	}
	if (equals == NULL)
		return false;
	*equals = '\0';
	value = value_of(equals + 1);
	return value != NULL && take_value(contexts, *context, dp_config_trim(line), value);
}

enum ctl_exit ctl_contexts_load(struct ctl_contexts *ret_contexts)
{
	json_t *context = NULL;
	struct dp_config_problem problem;
	enum ctl_exit result = CTL_EXIT_OK;
	unsigned number = 0;
	char *text;
	char *rest;
	char *line;

	*ret_contexts = (struct ctl_contexts){.path = find_path(), .all = json_object()};
	if (ret_contexts->path == NULL ||
	    (access(ret_contexts->path, F_OK) != 0 && (errno == ENOENT || errno == ENOTDIR)))
		return CTL_EXIT_OK;
	if (dp_config_read(ret_contexts->path, &text, &problem) != QR_OK) {
		ctl_complain("%s", problem.text);
		return CTL_EXIT_FAILED;
	}
	rest = text;
	while (result == CTL_EXIT_OK && (line = strsep(&rest, "\n")) != NULL) {
		number++;
		if (!take_line(ret_contexts, &context, dp_config_trim(line))) {
			ctl_complain(
				"%s:%u: neither [NAME] nor one of 'use', 'config', 'endpoints', "
				"'cluster', 'api', 'ca' = VALUE: fix the line, or remove it",
				ret_contexts->path, number);
			result = CTL_EXIT_USAGE;
		}
	}
	free(text);
	return result;
}

static void print_field(FILE *file, const char *key, const char *value)
{
	const char *quote = value != NULL && strpbrk(value, "#;") != NULL ? "\"" : "";

	if (value != NULL)
		fprintf(file, "%s = %s%s%s\n", key, quote, value, quote);
}

static bool write_all(const struct ctl_contexts *contexts, const char *path)
{
	FILE *file = fopen(path, "we");
	const char *name;
	json_t *context;
	bool written;

	if (file == NULL)
		return false;
	fputs("# Written by 'quorate context'; comments are not kept.\n", file);
	print_field(file, "use", contexts->used);
	json_object_foreach(contexts->all, name, context)
	{
		fprintf(file, "\n[%s]\n", name);
		for (const char *const *key = ctl_context_keys; *key != NULL; key++)
			print_field(file, *key, json_string_value(json_object_get(context, *key)));
	}
	written = fflush(file) == 0 && fsync(fileno(file)) == 0;
	return fclose(file) == 0 && written;
}

enum ctl_exit ctl_contexts_save(const struct ctl_contexts *contexts)
{
	enum ctl_exit result = CTL_EXIT_OK;
	char *path;

	if (contexts->path == NULL) {
		ctl_complain("nowhere to keep contexts: set HOME or XDG_CONFIG_HOME");
		return CTL_EXIT_FAILED;
	}
	path = ctl_heap_print("%s.new", contexts->path);
	ctl_folders_make(path);
	if (!write_all(contexts, path) || rename(path, contexts->path) != 0) {
		ctl_complain("%s: cannot be written (%s): free some space there, or check its "
			     "permissions",
			     path, strerrordesc_np(errno));
		(void)unlink(path);
		result = CTL_EXIT_FAILED;
	}
	free(path);
	return result;
}

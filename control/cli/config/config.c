/*
 * `quorate config check` and `quorate config show`: what is wrong with a configuration, and what it
 * amounts to with all defaults.
 */
#include "control/cli/command.h"
#include "control/cli/config/config_problems.h"
#include "control/cli/terminal/rows.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/terminal.h"

#include "dataplane/config/text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char check_doc[] =
	"List every problem of a configuration, with its line and how to fix it.\v"
	"Exits with 2 when there is one. QUORATE_SECTION_KEY in the environment counts, as it does "
	"for quorated. The key file and the files in 'directory' of [services] are checked too.\n\n"
	"Examples:\n"
	"  quorate config check\n"
	"  quorate config check new.ini && mv new.ini /etc/quorate/quorate.ini";

static const char show_doc[] =
	"Print the configuration in effect, with all defaults and with what the environment "
	"changes."
	"\v"
	"Examples:\n"
	"  quorate config show\n"
	"  quorate config show -o json | jq .storage.segment";

/* ---- check ---- */

static void print_sound(const char *path, const struct dp_config *config)
{
	uint32_t partitions = 0;

	for (uint32_t i = 0; i < config->log_count; i++)
		partitions += config->logs[i].partitions;
	printf("%s: %ssound%s: cluster '%s', profile %s, %u node%s, %u log%s with %u partition%s\n",
	       path, ctl_terminal_style(stdout, CTL_STYLE_GOOD),
	       ctl_terminal_style(stdout, CTL_STYLE_NONE), config->cluster,
	       dp_profile_name(config->profile), config->node_count,
	       config->node_count == 1 ? "" : "s", config->log_count,
	       config->log_count == 1 ? "" : "s", partitions, partitions == 1 ? "" : "s");
}

static enum ctl_exit check(const char *path, const struct ctl_options *options)
{
	struct dp_config_problem unreadable;
	struct dp_config *config;
	const json_t *problem;
	json_t *problems;
	json_t *object;
	bool sound;
	char *text;
	size_t i;

	if (dp_config_read(path, &text, &unreadable) != QR_OK) {
		ctl_complain("%s", unreadable.text);
		return CTL_EXIT_USAGE;
	}
	config = ctl_heap_take(1, sizeof(*config));
	problems = ctl_config_problems_find(text, path, config);
	if (json_array_size(problems) == 0) {
		ctl_config_problems_add_devices(config, problems);
		ctl_config_problems_add_exposure(config, problems);
		ctl_config_problems_add_key(config, problems);
		ctl_config_problems_add_services(config, problems);
		ctl_config_problems_warn_of_machines(config);
	}
	sound = json_array_size(problems) == 0;
	object = json_pack("{s:o, s:b, s:o}", "file", ctl_json_string(path), "sound", sound,
			   "problems", problems);
	if (options->json) {
		ctl_rows_print_json(object, options);
	} else if (sound) {
		print_sound(path, config);
	} else {
		json_array_foreach(problems, i, problem)
			ctl_complain("%s", ctl_json_word(problem, "text"));
	}
	json_decref(object);
	free(config);
	free(text);
	return sound ? CTL_EXIT_OK : CTL_EXIT_USAGE;
}

static enum ctl_exit run_check(struct ctl_arguments *arguments)
{
	struct ctl_options *options = arguments->options;
	const char *path;
	enum ctl_exit result;

	if (arguments->file != NULL)
		options->target.config = arguments->file;
	result = ctl_options_resolve(options);
	if (result != CTL_EXIT_OK)
		return result;
	path = ctl_target_config_path(&options->target);
	if (path == NULL) {
		ctl_complain("no configuration: neither ./quorate.ini nor "
			     "/etc/quorate/quorate.ini is there; name the file to check");
		return CTL_EXIT_USAGE;
	}
	return check(path, options);
}

const struct ctl_verb ctl_config_check = {
	.doc = check_doc, .items = {ctl_takes_file}, .run = run_check};

/* ---- show ---- */

/* The printed configuration as an object of sections; values as they stand in the file. */
static json_t *sections_of(char *text)
{
	json_t *object = json_object();
	json_t *section = object;
	char *line;

	while ((line = strsep(&text, "\n")) != NULL) {
		char *value = strstr(line, " = ");
		size_t length = strlen(line);

		if (line[0] == '[' && line[length - 1] == ']') {
			line[length - 1] = '\0';
			section = json_object();
			(void)json_object_set_new(object, line + 1, section);
		} else if (value != NULL) {
			*value = '\0';
			(void)json_object_set_new(section, line, ctl_json_string(value + 3));
		}
	}
	return object;
}

static enum ctl_exit run_show(struct ctl_arguments *arguments)
{
	struct ctl_options *options = arguments->options;
	struct dp_config *config;
	enum ctl_exit result;
	json_t *object;
	size_t size;
	char *text;

	if (arguments->file != NULL)
		options->target.config = arguments->file;
	config = ctl_options_config(options, true, &result);
	if (config == NULL)
		return result;
	size = dp_config_print(config, NULL, 0) + 1;
	text = ctl_heap_take(size, 1);
	(void)dp_config_print(config, text, size);
	if (options->json) {
		object = sections_of(text);
		ctl_rows_print_json(object, options);
		json_decref(object);
	} else {
		printf("# %s, with all defaults\n%s", config->source, text);
	}
	free(text);
	free(config);
	return CTL_EXIT_OK;
}

const struct ctl_verb ctl_config_show = {
	.doc = show_doc, .items = {ctl_takes_file}, .run = run_show};

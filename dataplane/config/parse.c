/*
 * From text to fields: the INI file. Settings end in dp_config_value_parse, as those of the
 * environment and of flags do, so that all three say the same about a bad value.
 *
 * libquorate contains this file, so it uses no other library. Indentation means nothing.
 *
 * The first problem is the one that is reported; nothing is applied after it.
 */
#include "dataplane/config/config.h"

#include "dataplane/config/keys.h"
#include "dataplane/config/text.h"
#include "dataplane/host/ini.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define WHERE_MAX (DP_CONFIG_PATH_MAX + 16)
#define LINE_MAX_BYTES 198 /* without its indentation */

struct parse {
	struct dp_config *config;
	struct dp_config_problem *problem;
	struct dp_config_target target;			      /* section NULL: none yet */
	bool seen[DP_CONFIG_TARGETS_MAX][DP_CONFIG_KEYS_MAX]; /* which keys each target was given */
};

static bool is_letter(char c)
{
	return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

/**
 * A section's text with one blank between its kind and its name, which may stand in quotes: as
 * "[ node  1 ]", "[node1]" and "[log "orders"]" are meant.
 */
static void tidy_section(char *kind, char *ret_section, size_t section_bytes)
{
	size_t length = 0;
	bool is_apart;
	char *name;

	while (is_letter(kind[length]))
		length++;
	is_apart = dp_text_blank(kind + length) != 0 ||
		   (length == strlen("node") && strncasecmp(kind, "node", length) == 0 &&
		    kind[length] >= '0' && kind[length] <= '9');
	name = is_apart ? dp_config_unquote(kind + length) : NULL;
	if (name == NULL || *name == '\0') {
		(void)snprintf(ret_section, section_bytes, "%s", kind);
	} else {
		(void)snprintf(ret_section, section_bytes, "%.*s %s", (int)length, kind, name);
	}
}

static enum qr_error enter_section(struct parse *parse, char *text)
{
	char section[DP_CONFIG_SECTION_MAX + 2];

	tidy_section(text, section, sizeof(section));
	if (strlen(section) > DP_CONFIG_SECTION_MAX) {
		return dp_config_complain(parse->problem,
					  "a section's name is longer than %d bytes: shorten it",
					  DP_CONFIG_SECTION_MAX);
	}
	return dp_config_target_find(parse->config, section, ' ', &parse->target, parse->problem);
}

static enum qr_error take_setting(struct parse *parse, const char *name, const char *value)
{
	const struct dp_config_key *key = NULL;
	uint32_t count;
	bool *seen;

	if (parse->target.section == NULL) {
		return dp_config_complain(
			parse->problem,
			"'%.60s' comes before the first section: begin with [cluster]", name);
	}
	if (dp_config_target_key(&parse->target, name, &key, parse->problem) != QR_OK)
		return QR_CONFIG;
	seen = &parse->seen[parse->target.number][key - dp_config_keys(&count)];
	if (*seen) {
		return dp_config_complain(parse->problem,
					  "%s is set a second time: remove one of them", name);
	}
	*seen = true;
	return dp_config_value_parse(key, parse->target.object, value, parse->problem);
}

static enum qr_error take_line(struct parse *parse, char *text)
{
	const struct dp_ini_line line = dp_ini_split(text, false);

	if (line.kind == DP_INI_SECTION)
		return enter_section(parse, line.name);
	if (line.kind == DP_INI_PAIR)
		return take_setting(parse, line.name, dp_ini_setting(line.rest));
	if (line.kind == DP_INI_EMPTY)
		return QR_OK;
	return dp_config_complain(parse->problem,
				  "neither 'key = value' nor [section]: fix the line");
}

/** Apply the line at `*at`, and move to the next one. */
static enum qr_error read_line(struct parse *parse, const char **at)
{
	char line[LINE_MAX_BYTES + 1];
	size_t length;
	size_t indent;

	while (**at != '\n' && (indent = dp_text_blank(*at)) != 0)
		*at += indent;
	length = strcspn(*at, "\n");
	if (length > LINE_MAX_BYTES) {
		return dp_config_complain(parse->problem,
					  "the line is longer than %d bytes: shorten it",
					  LINE_MAX_BYTES);
	}
	memcpy(line, *at, length);
	line[length] = '\0';
	*at += length + ((*at)[length] == '\n');
	return take_line(parse, line);
}

enum qr_error dp_config_parse(struct dp_config *config, const char *text, const char *name,
			      struct dp_config_problem *ret_problem)
{
	struct parse parse = {.config = config, .problem = ret_problem};
	enum qr_error error = QR_OK;
	char where[WHERE_MAX];
	unsigned line = 0;

	for (; error == QR_OK && *text != '\0'; line++)
		error = read_line(&parse, &text);
	(void)snprintf(config->source, sizeof(config->source), "%s", name);
	config->source_is_file = false;
	if (error == QR_OK)
		return QR_OK;
	(void)snprintf(where, sizeof(where), "%s:%u", name, line);
	dp_config_locate(ret_problem, where);
	return QR_CONFIG;
}

enum qr_error dp_config_load(struct dp_config *config, const char *path,
			     struct dp_config_problem *ret_problem)
{
	char *text;
	enum qr_error error = dp_config_read(path, &text, ret_problem);

	if (error != QR_OK)
		return error;
	error = dp_config_parse(config, text, path, ret_problem);
	free(text);
	return error == QR_OK ? dp_config_anchor(config, path, ret_problem) : error;
}

enum qr_error dp_config_open(struct dp_config *config, const char *path,
			     struct dp_config_problem *ret_problem)
{
	enum qr_error error;

	dp_config_defaults(config);
	error = dp_config_load(config, path, ret_problem);
	if (error == QR_OK)
		error = dp_config_environment(config, ret_problem);
	return error == QR_OK ? dp_config_finish(config, ret_problem) : error;
}

/*
 * From text to fields: the INI file. Settings end in dp_config_value_parse, as those of the
 * environment and of flags do, so that all three say the same about a bad value.
 *
 * inih splits the lines; it is fed through a reader of ours, which counts them (the packaged inih
 * does not tell its handler), refuses what inih would cut off in silence, and keeps the section
 * itself, because inih cuts its name after 49 bytes. Indentation means nothing here, so the reader
 * takes it away: inih would read an indented line as the continuation of the one before.
 *
 * The first problem is the one that is reported; nothing is applied after it.
 */
#include "dataplane/config/config.h"

#include "consensus/base/assert.h"
#include "dataplane/config/keys.h"
#include "dataplane/config/text.h"

#include <ini.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define WHERE_MAX (DP_CONFIG_PATH_MAX + 16)
#define LINE_MAX_BYTES 512 /* more than inih reads of one */

struct parse {
	struct dp_config *config;
	struct dp_config_problem *problem;
	const char *name; /* of the file */
	const char *at;
	unsigned line;
	unsigned failed_line;				      /* 0: no problem yet */
	struct dp_config_target target;			      /* section NULL: none yet */
	bool seen[DP_CONFIG_TARGETS_MAX][DP_CONFIG_KEYS_MAX]; /* which keys each target was given */
};

static bool is_letter(char c)
{
	return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

static void fail_here(struct parse *parse)
{
	char where[WHERE_MAX];

	QR_ASSERT(parse->failed_line == 0);
	parse->failed_line = parse->line;
	(void)snprintf(where, sizeof(where), "%s:%u", parse->name, parse->line);
	dp_config_locate(parse->problem, where);
}

/**
 * A section's text with one blank between its kind and its name, which may stand in quotes: as
 * "[ node  1 ]", "[node1]" and "[log "orders"]" are meant.
 */
static void tidy_section(char *text, char *ret_section, size_t section_bytes)
{
	char *kind = dp_config_trim(text);
	size_t length = 0;
	bool is_apart;
	char *name;

	while (is_letter(kind[length]))
		length++;
	is_apart = dp_config_blank(kind + length) != 0 ||
		   (length == strlen("node") && strncasecmp(kind, "node", length) == 0 &&
		    kind[length] >= '0' && kind[length] <= '9');
	name = is_apart ? dp_config_unquote(kind + length) : NULL;
	if (name == NULL || *name == '\0') {
		(void)snprintf(ret_section, section_bytes, "%s", kind);
	} else {
		(void)snprintf(ret_section, section_bytes, "%.*s %s", (int)length, kind, name);
	}
}

/** A line that begins with '[': remember the section. What is wrong with its form inih finds. */
static void enter_section(struct parse *parse, const char *line, size_t length)
{
	char text[LINE_MAX_BYTES];
	char section[DP_CONFIG_SECTION_MAX + 2];
	const char *end = memchr(line, ']', length);
	size_t size;

	if (end == NULL || parse->failed_line != 0)
		return;
	size = (size_t)(end - line) - 1;
	QR_ASSERT(size < sizeof(text));
	memcpy(text, line + 1, size);
	text[size] = '\0';
	tidy_section(text, section, sizeof(section));
	if (strlen(section) > DP_CONFIG_SECTION_MAX) {
		(void)dp_config_complain(parse->problem,
					 "a section's name is longer than %d bytes: shorten it",
					 DP_CONFIG_SECTION_MAX);
		fail_here(parse);
		return;
	}
	if (dp_config_target_find(parse->config, section, ' ', &parse->target, parse->problem) !=
	    QR_OK)
		fail_here(parse);
}

/** inih's fgets: one line of the text without its indentation. */
static char *read_line(char *buffer, int buffer_bytes, void *context)
{
	struct parse *parse = context;
	size_t length;
	size_t indent;

	if (*parse->at == '\0' || parse->failed_line != 0)
		return NULL;
	parse->line++;
	while ((indent = dp_config_blank(parse->at)) != 0)
		parse->at += indent;
	length = strcspn(parse->at, "\n");
	if (length + 2 > (size_t)buffer_bytes) {
		(void)dp_config_complain(parse->problem,
					 "the line is longer than %d bytes: shorten it",
					 buffer_bytes - 2);
		fail_here(parse);
		return NULL;
	}
	memcpy(buffer, parse->at, length);
	buffer[length] = '\n';
	buffer[length + 1] = '\0';
	if (buffer[0] == '[')
		enter_section(parse, buffer, length);
	parse->at += length;
	if (*parse->at == '\n')
		parse->at++;
	return buffer;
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

/** Where a comment begins: at '#' or ';', first or after a blank; inih knows only some of them. */
static size_t comment_at(const char *value)
{
	size_t at = 0;
	size_t blank;
	bool is_behind_blank = true;

	while (value[at] != '\0' && !(is_behind_blank && strchr("#;", value[at]) != NULL)) {
		blank = dp_config_blank(value + at);
		is_behind_blank = blank != 0;
		at += blank != 0 ? blank : 1;
	}
	return at;
}

/** inih's handler: 0 marks the line as wrong. */
static int handle(void *context, const char *section, const char *name, const char *value)
{
	struct parse *parse = context;
	char text[LINE_MAX_BYTES];
	char key[LINE_MAX_BYTES];
	size_t length = comment_at(value);

	(void)section;
	if (parse->failed_line != 0)
		return 0;
	while (length > 0 && (value[length - 1] == ' ' || value[length - 1] == '\t'))
		length--;
	QR_ASSERT(length < sizeof(text) && strlen(name) < sizeof(key));
	memcpy(text, value, length);
	text[length] = '\0';
	memcpy(key, name, strlen(name) + 1);
	if (take_setting(parse, dp_config_trim(key), text) == QR_OK)
		return 1;
	fail_here(parse);
	return 0;
}

enum qr_error dp_config_parse(struct dp_config *config, const char *text, const char *name,
			      struct dp_config_problem *ret_problem)
{
	struct parse parse = {.config = config, .problem = ret_problem, .name = name, .at = text};
	int line = ini_parse_stream(read_line, &parse, handle, &parse);

	(void)snprintf(config->source, sizeof(config->source), "%s", name);
	config->source_is_file = false;
	/* inih goes on after a line that it does not understand, so its line may be the earlier. */
	if (line > 0 && (parse.failed_line == 0 || (unsigned)line < parse.failed_line)) {
		parse.failed_line = 0;
		parse.line = (unsigned)line;
		(void)dp_config_complain(ret_problem,
					 "neither 'key = value' nor [section]: fix the line");
		fail_here(&parse);
	}
	return parse.failed_line == 0 ? QR_OK : QR_CONFIG;
}

enum qr_error dp_config_load(struct dp_config *config, const char *path,
			     struct dp_config_problem *ret_problem)
{
	char *text;
	enum qr_error error = dp_config_read(path, &text, ret_problem);

	if (error != QR_OK)
		return error;
	error = dp_config_parse(config, text, path, ret_problem);
	config->source_is_file = strcmp(config->source, path) == 0;
	free(text);
	return error;
}

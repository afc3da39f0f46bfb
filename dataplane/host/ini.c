/* Splits lines; see ini.h. Owns no state, and copies nothing. */
#include "dataplane/host/ini.h"

#include "dataplane/host/text.h"

#include <string.h>

#define EXPORT "export"

struct dp_ini_line dp_ini_split(char *line, bool may_export)
{
	bool is_section;
	char *name;

	line = dp_text_trim(line);
	if (line[0] == '\0' || line[0] == '#' || line[0] == ';')
		return (struct dp_ini_line){.kind = DP_INI_EMPTY};
	is_section = line[0] == '[';
	if (may_export && strncmp(line, EXPORT, strlen(EXPORT)) == 0 &&
	    dp_text_blank(line + strlen(EXPORT)) != 0)
		line += strlen(EXPORT);
	name = strsep(&line, is_section ? "]" : "=:") + is_section;
	if (line == NULL)
		return (struct dp_ini_line){.kind = DP_INI_MALFORMED};
	return (struct dp_ini_line){is_section ? DP_INI_SECTION : DP_INI_PAIR, dp_text_trim(name),
				    dp_text_trim(line)};
}

static bool is_quote(char letter)
{
	return letter == '"' || letter == '\'';
}

/** End a trimmed value before its comment. A quoted value can end only with its own quote. */
static char *cut_comment(char *value, const char *signs)
{
	for (char *end = value; *end != '\0';) {
		char *next = end;
		size_t blank;

		while ((blank = dp_text_blank(next)) != 0)
			next += blank;
		if (next > end && strchr(signs, *next) != NULL &&
		    (!is_quote(value[0]) || (end - value >= 2 && end[-1] == value[0]))) {
			*end = '\0';
			break;
		}
		end = next + 1;
	}
	return value;
}

char *dp_ini_setting(char *rest)
{
	rest = dp_text_trim(rest);
	if (rest[0] == '#' || rest[0] == ';')
		rest[0] = '\0';
	return cut_comment(rest, "#;");
}

char *dp_ini_secret(char *rest, const char *comment_signs)
{
	char *value = cut_comment(dp_text_trim(rest), comment_signs);
	size_t length = strlen(value);

	if (!is_quote(value[0]))
		return value;
	if (length < 2 || value[length - 1] != value[0])
		return NULL;
	value[length - 1] = '\0';
	return value + 1;
}

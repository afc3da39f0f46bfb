/*
 * Splits the lines of configurations, contexts and credentials: `[section]` and `key = value`.
 * Every function works in place, and nothing is escaped.
 */
#ifndef DP_HOST_INI_H
#define DP_HOST_INI_H

#include <stdbool.h>

struct dp_ini_line {
	enum { DP_INI_EMPTY, DP_INI_SECTION, DP_INI_PAIR, DP_INI_MALFORMED } kind;
	char *name; /* the key, or the text between the brackets */
	char *rest; /* after the '=', ':' or ']', with any quotes and comment */
};

/**
 * Split a line, and trim both parts. A line that begins with '#' or ';' is empty.
 * @param may_export  a key may follow the word `export`, as in a shell.
 */
struct dp_ini_line dp_ini_split(char *line, bool may_export);
/**
 * Remove the comment from a setting, and keep its quotes. A comment begins with '#' or ';', at the
 * start or after a blank, outside straight quotes.
 */
char *dp_ini_setting(char *rest);
/**
 * Remove the comment and one pair of straight quotes from a secret. A comment begins only after a
 * blank, with one of `comment_signs`. Returns NULL if an opening quote is not closed.
 */
char *dp_ini_secret(char *rest, const char *comment_signs);

#endif

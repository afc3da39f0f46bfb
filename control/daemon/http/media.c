/*
 * Reads media types. Owns nothing. Of a range's parameters only q counts.
 */
#include "control/daemon/http/media.h"

#include "control/daemon/http/server.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BLANKS " \t"
#define JSON_SUFFIX "+json"
#define WEIGHT_MAX 1000u

enum precision { NO_MATCH, ANY_TYPE, ANY_SUBTYPE, EXACT, PRECISIONS };

bool ctl_http_is_type(const char *type, const char *wanted)
{
	return type != NULL && strcspn(type, ";" BLANKS) == strlen(wanted) &&
	       strncasecmp(type, wanted, strlen(wanted)) == 0;
}

bool ctl_http_is_json(const char *type)
{
	size_t length = type != NULL ? strcspn(type, ";" BLANKS) : 0;

	return ctl_http_is_type(type, "application/json") ||
	       (length > strlen(JSON_SUFFIX) &&
		ctl_http_is_type(type + length - strlen(JSON_SUFFIX), JSON_SUFFIX));
}

const char *ctl_http_charset(const char *type, char room[CTL_HTTP_CHARSET_BYTES])
{
	const char *at = type != NULL ? strcasestr(type, "charset=") : NULL;

	if (at == NULL)
		return NULL;
	at += strlen("charset=");
	at += *at == '"';
	(void)snprintf(room, CTL_HTTP_CHARSET_BYTES, "%.*s", (int)strcspn(at, "\";" BLANKS), at);
	return strcasecmp(room, "utf8") == 0 ? "UTF-8" : room;
}

bool ctl_http_is_wide(const char *type)
{
	static const char *const families[] = {"utf-16", "utf16", "utf-32", "utf32", "ucs"};
	char room[CTL_HTTP_CHARSET_BYTES];
	const char *charset = ctl_http_charset(type, room);

	for (size_t i = 0; charset != NULL && i < sizeof(families) / sizeof(families[0]); i++) {
		if (strcasestr(charset, families[i]) != NULL)
			return true;
	}
	return charset != NULL && strcasecmp(charset, "unicode") == 0; /* Microsoft's UTF-16 */
}

static enum precision match(const char *range, const char *type)
{
	size_t length = strcspn(range, ",;" BLANKS);
	size_t prefix = strcspn(type, "/") + 1;

	if (length == strlen(type) && strncasecmp(range, type, length) == 0)
		return EXACT;
	if (length == prefix + 1 && strncasecmp(range, type, prefix) == 0 && range[prefix] == '*')
		return ANY_SUBTYPE;
	return length == 3 && strncmp(range, "*/*", length) == 0 ? ANY_TYPE : NO_MATCH;
}

/* Read a range's q, in thousandths. Returns the end of the range. */
static const char *read_weight(const char *at, unsigned *ret_weight)
{
	bool is_quoted = false;
	double weight = 1;

	for (; *at != '\0' && (is_quoted || *at != ','); at++) {
		if (*at == '"') {
			is_quoted = !is_quoted;
		} else if (is_quoted) {
			at += at[0] == '\\' && at[1] != '\0';
		} else if (*at == ';') {
			at += strspn(at + 1, BLANKS);
			if (strncasecmp(at + 1, "q=", 2) == 0)
				weight = strtod(at + 3, NULL);
		}
	}
	*ret_weight = weight >= 0 && weight < 1 ? (unsigned)(weight * WEIGHT_MAX) : WEIGHT_MAX;
	return at;
}

struct ctl_http_preference ctl_http_preference_for(const char *accept, const char *type)
{
	struct ctl_http_preference best = {.rank = 1};
	enum precision best_precision = NO_MATCH;

	for (const char *at = accept; at != NULL && *at != '\0';) {
		const char *range = at + strspn(at, "," BLANKS);
		enum precision precision = match(range, type);
		unsigned weight;
		unsigned rank;

		at = read_weight(range, &weight);
		rank = weight != 0 ? weight * PRECISIONS + precision : 0;
		if (precision > best_precision || (precision == EXACT && rank > best.rank)) {
			best = (struct ctl_http_preference){rank, (size_t)(range - accept)};
			best_precision = precision;
		}
	}
	return best;
}

bool ctl_http_prefers(const char *accept, const char *type, const char *other)
{
	return ctl_http_preference_for(accept, type).rank >
	       ctl_http_preference_for(accept, other).rank;
}

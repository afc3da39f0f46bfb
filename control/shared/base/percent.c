/*
 * Percent signs and forms. Stricter than a browser reads them: a name that comes twice is refused
 * (RFC 6749 3.1), and so is a percent sign that begins no escape. Owns nothing.
 */
#include "control/shared/base/percent.h"

#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"

#include <stdlib.h>
#include <string.h>

void ctl_percent_add(char **text, const char *before, const char *value, const char *plain)
{
	char *encoded = ctl_heap_take(3 * strlen(value) + 1, 1);

	(void)dp_percent_encode(encoded, value, strlen(value), plain);
	ctl_heap_add(text, "%s%s", before, encoded);
	free(encoded);
}

static int hex_digit(char digit)
{
	if (digit >= '0' && digit <= '9')
		return digit - '0';
	if ((digit | 0x20) >= 'a' && (digit | 0x20) <= 'f')
		return (digit | 0x20) - 'a' + 10;
	return -1;
}

/* As ctl_percent_decode, but any byte other than 0 may come of it. */
static char *unescape(const char *segment, size_t size_bytes, char *text)
{
	const char *end = segment + size_bytes;
	char *at = text;
	int high;
	int low;

	while (segment < end) {
		if (*segment != '%') {
			*at++ = *segment++;
			continue;
		}
		high = end - segment < 3 ? -1 : hex_digit(segment[1]);
		low = high < 0 ? -1 : hex_digit(segment[2]);
		if (low < 0 || high + low == 0)
			return NULL;
		*at++ = (char)(high * 16 + low);
		segment += 3;
	}
	*at = '\0';
	return at;
}

char *ctl_percent_decode(const char *segment, size_t size_bytes, char *text)
{
	char *end = unescape(segment, size_bytes, text);

	return end != NULL && ctl_json_is_clean(text) ? end : NULL;
}

bool ctl_percent_decode_field(char *text, enum ctl_percent_rule rule)
{
	for (char *at = strchr(text, '+'); at != NULL; at = strchr(at, '+'))
		*at = ' ';
	return unescape(text, strlen(text), text) != NULL &&
	       (rule == CTL_PERCENT_ANY || ctl_json_is_clean(text));
}

/* @return what is wrong, or NULL. */
static const char *take_pair(json_t *form, char *pair, enum ctl_percent_rule rule)
{
	static const char unreadable[] =
		"the form has a bad escape, a control character, or invalid UTF-8";
	char *value = strchrnul(pair, '=');

	if (*value == '=')
		*value++ = '\0';
	if (!ctl_percent_decode_field(pair, rule) || !ctl_percent_decode_field(value, rule))
		return unreadable;
	if (json_object_get(form, pair) != NULL)
		return "a name appears in the form more than once";
	return json_object_set_new(form, pair, json_string(value)) == 0 ? NULL : unreadable;
}

json_t *ctl_percent_read_form(const char *body, size_t size_bytes, enum ctl_percent_rule rule,
			      const char **ret_problem)
{
	char *text = ctl_heap_take(size_bytes + 1, 1);
	json_t *form = json_object();
	const char *problem = NULL;
	char *rest = text;

	if (size_bytes > 0)
		memcpy(text, body, size_bytes);
	if (strlen(text) != size_bytes)
		problem = "the form has a control character";
	while (problem == NULL && rest != NULL) {
		char *pair = strsep(&rest, "&");

		if (pair[0] != '\0')
			problem = take_pair(form, pair, rule);
	}
	explicit_bzero(text, size_bytes);
	free(text);
	if (problem == NULL)
		return form;
	json_decref(form);
	*ret_problem = problem;
	return NULL;
}

/*
 * Texts of the registry. Refusals are part of the state, so they too depend on nothing but their
 * input: not on the locale, and not on the order of an object's members.
 */
#include "control/shared/registry/text.h"

#include "consensus/base/assert.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/suggest.h"
#include "control/shared/base/terminal.h"

#include <stdlib.h>
#include <string.h>

void ctl_registry_write(struct ctl_registry_writer *writer, const char *bytes, size_t size_bytes)
{
	if (writer->used + size_bytes <= writer->room)
		memcpy(writer->bytes + writer->used, bytes, size_bytes);
	writer->used += size_bytes;
}

void ctl_registry_write_raw(struct ctl_registry_writer *writer, const char *text)
{
	ctl_registry_write(writer, text, strlen(text));
}

static bool is_printable_ascii(char c)
{
	return c >= ' ' && c <= '~';
}

void ctl_registry_write_string(struct ctl_registry_writer *writer, const char *before,
			       const char *text)
{
	size_t plain = 0;
	json_t *string;
	char *escaped;

	ctl_registry_write_raw(writer, before);
	while (is_printable_ascii(text[plain]) && text[plain] != '"' && text[plain] != '\\')
		plain++;
	if (text[plain] == '\0') {
		ctl_registry_write_raw(writer, "\"");
		ctl_registry_write(writer, text, plain);
		ctl_registry_write_raw(writer, "\"");
		return;
	}
	string = json_string(text);
	escaped = ctl_json_text(string, JSON_ENCODE_ANY);
	QR_ASSERT(escaped != NULL);
	ctl_registry_write_raw(writer, escaped);
	free(escaped);
	json_decref(string);
}

void ctl_registry_write_number(struct ctl_registry_writer *writer, const char *before,
			       uint64_t number)
{
	char digits[20];
	size_t first = sizeof(digits);

	do {
		digits[--first] = (char)('0' + number % 10);
		number /= 10;
	} while (number != 0);
	ctl_registry_write_raw(writer, before);
	ctl_registry_write(writer, digits + first, sizeof(digits) - first);
}

/* Bytes of the character at the start of `text`; 0: it is a control, or no UTF-8. */
static size_t clean_bytes(const char *text)
{
	size_t bytes;

	if (is_printable_ascii(*text))
		return 1;
	return ctl_terminal_point(text, strnlen(text, 4), &bytes) >= 0xa0 && bytes > 1 ? bytes : 0;
}

bool ctl_registry_is_clean(const char *text)
{
	size_t bytes = 1;

	while (*text != '\0' && (bytes = clean_bytes(text)) != 0)
		text += bytes;
	return bytes != 0;
}

void ctl_registry_cut(char *to, size_t size_bytes, const char *from)
{
	size_t used = 0;

	while (from[used] != '\0') {
		size_t clean = clean_bytes(from + used);
		size_t bytes = clean != 0 ? clean : 1;

		if (used + bytes >= size_bytes)
			break;
		memcpy(to + used, clean != 0 ? from + used : "?", bytes);
		used += bytes;
	}
	to[used] = '\0';
}

struct ctl_registry_quote ctl_registry_quote(const char *text)
{
	struct ctl_registry_quote quote;
	size_t length;

	ctl_registry_cut(quote.text, sizeof(quote.text) - 3, text);
	length = strlen(quote.text);
	if (text[length] != '\0')
		memcpy(quote.text + length, "...", 4);
	return quote;
}

bool ctl_registry_refuse(struct ctl_registry_refusal *refusal, const char *problem,
			 const char *format, ...)
{
	va_list arguments;
	char *text;

	va_start(arguments, format);
	text = ctl_heap_vprint(format, arguments);
	va_end(arguments);
	refusal->problem = problem;
	ctl_registry_cut(refusal->detail, sizeof(refusal->detail), text);
	free(text);
	return false;
}

bool ctl_registry_has_only(const json_t *object, const char *const *known, const char *what,
			   struct ctl_registry_refusal *ret_refusal)
{
	const char *strange = NULL;
	const char *near;
	const char *name;
	size_t count = 0;
	json_t *value;

	json_object_foreach((json_t *)object, name, value)
	{
		for (count = 0; known[count] != NULL && strcmp(known[count], name) != 0;)
			count++;
		if (known[count] == NULL && (strange == NULL || strcmp(name, strange) < 0))
			strange = name;
	}
	if (strange == NULL)
		return true;
	while (known[count] != NULL)
		count++;
	near = ctl_suggest(strange, known, count);
	if (near != NULL) {
		return ctl_registry_refuse(ret_refusal, "bad-argument",
					   "%s has no member '%s': did you mean '%s'?", what,
					   ctl_registry_quote(strange).text, near);
	}
	return ctl_registry_refuse(ret_refusal, "bad-argument",
				   "%s has no member '%s': leave it out", what,
				   ctl_registry_quote(strange).text);
}

const json_t *ctl_registry_member(const json_t *object, const char *name)
{
	const json_t *value = json_object_get(object, name);

	return json_is_null(value) ? NULL : value;
}

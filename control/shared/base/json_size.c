/*
 * Measures JSON, and reads it without building its whole tree. Owns nothing. The sparse scanner
 * follows only brackets, commas and colons; jansson reads every string, number and word.
 */
#include "control/shared/base/json_size.h"

#include <stdio.h>
#include <string.h>

/* What jansson allocates, rounded up. A container's figure includes its first value. */
#define OBJECT_BYTES 320
#define ARRAY_BYTES 192
#define MEMBER_BYTES 128
#define VALUE_BYTES 96

size_t ctl_json_tree_bytes(struct qr_span text)
{
	static const uint16_t costs[UINT8_MAX + 1] = {['{'] = OBJECT_BYTES,
						      ['['] = ARRAY_BYTES,
						      [':'] = MEMBER_BYTES,
						      [','] = VALUE_BYTES};
	size_t size_bytes = VALUE_BYTES;
	bool is_in_string = false;

	for (size_t at = 0; at < text.size_bytes; at++) {
		if (text.data[at] == '"') {
			is_in_string = !is_in_string;
		} else if (is_in_string) {
			at += text.data[at] == '\\';
		} else {
			size_bytes += costs[text.data[at]];
		}
	}
	return size_bytes;
}

struct scanner {
	struct qr_span text;
	size_t at;
	size_t flags;
	json_error_t *error;
};

/** Skip white space. Returns the next byte, or EOF. */
static int peek(struct scanner *scanner)
{
	for (; scanner->at < scanner->text.size_bytes; scanner->at++) {
		uint8_t byte = scanner->text.data[scanner->at];

		if (byte != ' ' && byte != '\t' && byte != '\r' && byte != '\n')
			return byte;
	}
	return EOF;
}

static bool take(struct scanner *scanner, int wanted)
{
	bool is_next = peek(scanner) == wanted;

	scanner->at += is_next;
	return is_next;
}

static bool fail(struct scanner *scanner, const char *expected)
{
	(void)snprintf(scanner->error->text, sizeof(scanner->error->text),
		       "%s expected at byte %zu", expected, scanner->at + 1);
	return false;
}

static json_t *read_scalar(struct scanner *scanner, size_t flags)
{
	json_t *value =
		json_loadb((const char *)scanner->text.data + scanner->at,
			   scanner->text.size_bytes - scanner->at,
			   flags | JSON_DECODE_ANY | JSON_DISABLE_EOF_CHECK, scanner->error);

	if (value != NULL)
		scanner->at += (size_t)scanner->error->position;
	return value;
}

/* NOLINTBEGIN(misc-no-recursion): the depth has jansson's own limit */
static json_t *read_value(struct scanner *scanner, const char *path, unsigned depth);

static bool read_element(struct scanner *scanner, unsigned depth)
{
	json_t *value = read_value(scanner, NULL, depth);
	bool is_valid = value != NULL;

	json_decref(value);
	return is_valid;
}

static bool read_member(struct scanner *scanner, json_t *object, const char *path, unsigned depth)
{
	json_t *key =
		peek(scanner) == '"' || fail(scanner, "string") ? read_scalar(scanner, 0) : NULL;
	bool is_valid = key != NULL && (take(scanner, ':') || fail(scanner, "':'"));
	const char *name = json_string_value(key);
	size_t size_bytes = json_string_length(key);

	if (is_valid && path != NULL && strncmp(path, name, size_bytes) == 0 &&
	    (path[size_bytes] == '\0' || size_bytes == strcspn(path, "."))) {
		const char *rest = path[size_bytes] == '.' ? path + size_bytes + 1 : NULL;

		is_valid = json_object_set_new(object, name, read_value(scanner, rest, depth)) == 0;
	} else if (is_valid) {
		is_valid = read_element(scanner, depth);
	}
	json_decref(key);
	return is_valid;
}

static json_t *read_value(struct scanner *scanner, const char *path, unsigned depth)
{
	bool is_object = take(scanner, '{');
	int closing = is_object ? '}' : ']';
	bool is_valid;
	json_t *value;

	if (depth == JSON_PARSER_MAX_DEPTH) {
		(void)fail(scanner, "less nesting");
		return NULL;
	}
	if (!is_object && !take(scanner, '['))
		return read_scalar(scanner, scanner->flags);
	value = is_object ? json_object() : json_array();
	if (take(scanner, closing))
		return value;
	do {
		is_valid = is_object ? read_member(scanner, value, path, depth + 1)
				     : read_element(scanner, depth + 1);
	} while (is_valid && take(scanner, ','));
	if (is_valid && (take(scanner, closing) || fail(scanner, is_object ? "'}'" : "']'")))
		return value;
	json_decref(value);
	return NULL;
}
/* NOLINTEND(misc-no-recursion) */

json_t *ctl_json_load_sparse(struct qr_span text, size_t flags, const char *path,
			     json_error_t *ret_error)
{
	struct scanner scanner = {.text = text, .flags = flags, .error = ret_error};
	json_t *value = read_value(&scanner, path, 0);

	if (value == NULL || peek(&scanner) == EOF)
		return value;
	(void)fail(&scanner, "end of file");
	json_decref(value);
	return NULL;
}

json_t *ctl_json_load_bounded(struct qr_span text, size_t flags, const char *path,
			      json_error_t *ret_error)
{
	if (text.size_bytes >= CTL_JSON_TREE_MAX_BYTES / OBJECT_BYTES &&
	    ctl_json_tree_bytes(text) > CTL_JSON_TREE_MAX_BYTES)
		return ctl_json_load_sparse(text, flags, path, ret_error);
	return json_loadb((const char *)text.data, text.size_bytes, flags, ret_error);
}

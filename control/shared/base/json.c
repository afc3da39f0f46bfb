/*
 * JSON to text. Outside of strings JSON has no character that is to be escaped, so it is done on
 * the finished text.
 */
#include "control/shared/base/json.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/plain.h"
#include "control/shared/base/terminal.h"

#include "consensus/base/assert.h"
#include "dataplane/host/text.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

/* Of these, jansson escapes what is below a blank; the newlines of an indentation stay. */
static bool is_escaped(uint32_t point)
{
	return point >= 0x7f && ctl_plain_is_hidden(point);
}

char *ctl_json_text(const json_t *value, size_t flags)
{
	char *text = json_dumps(value, flags);
	size_t size = text != NULL ? strlen(text) : 0;
	size_t escapes = 0;
	size_t used = 0;
	char *escaped;

	for (size_t at = 0, bytes; at < size; at += bytes)
		escapes += is_escaped(ctl_terminal_point(text + at, size - at, &bytes));
	if (escapes == 0)
		return text;
	escaped = ctl_heap_take(size + 6 * escapes + 1, 1);
	for (size_t at = 0, bytes; at < size; at += bytes) {
		uint32_t point = ctl_terminal_point(text + at, size - at, &bytes);

		if (is_escaped(point)) {
			used += (size_t)snprintf(escaped + used, 7, "\\u%04X", point);
		} else {
			memcpy(escaped + used, text + at, bytes);
			used += bytes;
		}
	}
	free(text);
	return escaped;
}

bool ctl_json_print(const json_t *value, FILE *stream, size_t flags)
{
	char *text = ctl_json_text(value, flags);
	bool written = text != NULL && fputs(text, stream) >= 0;

	free(text);
	return written;
}

json_t *ctl_json_string(const char *text)
{
	json_t *string = text != NULL ? json_string(text) : json_null();

	if (string == NULL) {
		char *plain = ctl_plain_line(text);

		string = json_string(plain);
		free(plain);
	}
	return string;
}

bool ctl_json_is_clean(const char *text)
{
	json_t *value;

	for (const char *at = text; *at != '\0'; at++) {
		if ((unsigned char)*at < 0x20 || *at == 0x7f)
			return false;
	}
	value = json_string(text); /* jansson's own judgement: it is the one that counts later */
	json_decref(value);
	return value != NULL;
}

json_t *ctl_json_whole(uint64_t value)
{
	return json_integer((json_int_t)value);
}

json_t *ctl_json_known(bool is_known, uint64_t value)
{
	return is_known ? ctl_json_whole(value) : json_null();
}

json_t *ctl_json_flag(bool value)
{
	return json_boolean(value);
}

json_t *ctl_json_same(json_t *value)
{
	return value;
}

json_t *ctl_json_node(qr_node node)
{
	return ctl_json_known(node != 0, node);
}

json_t *ctl_json_nodes(qr_nodes nodes)
{
	json_t *array = json_array();

	while (nodes != 0)
		ctl_json_append(array, json_integer(qr_nodes_take(&nodes)));
	return array;
}

bool ctl_json_read_nodes(const json_t *array, qr_nodes *ret_nodes)
{
	qr_nodes nodes = 0;

	for (size_t i = 0; i < json_array_size(array); i++) {
		json_int_t node = json_integer_value(json_array_get(array, i));

		if (node < 1 || node > QR_NODE_MAX || qr_nodes_has(nodes, (qr_node)node))
			return false;
		nodes |= qr_nodes_of((qr_node)node);
	}
	if (nodes != 0)
		*ret_nodes = nodes;
	return nodes != 0;
}

void ctl_json_set(json_t *object, const char *key, json_t *value)
{
	int failed = json_object_set_new(object, key, value);

	QR_ASSERT(failed == 0);
}

void ctl_json_append(json_t *array, json_t *value)
{
	int failed = json_array_append_new(array, value);

	QR_ASSERT(failed == 0);
}

const char *ctl_json_word(const json_t *object, const char *key)
{
	const char *text = json_string_value(json_object_get(object, key));

	return text != NULL ? text : "";
}

uint64_t ctl_json_number(const json_t *object, const char *key)
{
	return (uint64_t)json_integer_value(json_object_get(object, key));
}

bool ctl_json_contains(const json_t *list, const char *text)
{
	for (size_t i = 0; i < json_array_size(list); i++) {
		const char *item = json_string_value(json_array_get(list, i));

		if (item != NULL && strcmp(item, text) == 0)
			return true;
	}
	return false;
}

char *ctl_json_join(const json_t *array, const char *separator)
{
	char *text = ctl_heap_print("%s", "");
	const json_t *word;
	size_t i;

	json_array_foreach(array, i, word)
	{
		ctl_heap_add(&text, "%s%s", i > 0 ? separator : "",
			     json_is_string(word) ? json_string_value(word) : "?");
	}
	return text;
}

json_t *ctl_json_find(const json_t *array, const char *key, uint64_t number)
{
	json_t *object;
	size_t position;

	json_array_foreach(array, position, object)
	{
		if ((uint64_t)json_integer_value(json_object_get(object, key)) == number)
			return object;
	}
	return NULL;
}

void ctl_json_make_plain(json_t *object, FILE *stream)
{
	const char *key;
	json_t *value;

	if (!ctl_terminal_is(stream))
		return;
	json_object_foreach(object, key, value)
	{
		char *text =
			json_is_string(value) ? ctl_plain_line(json_string_value(value)) : NULL;

		if (text != NULL) {
			(void)json_object_iter_set_new(object, json_object_key_to_iter(key),
						       json_string(text));
		}
		free(text);
	}
}

json_t *ctl_json_setting(const struct qr_log_settings *settings, unsigned row)
{
	uint64_t value = settings->values[row];

	if (qr_settings[row].words != NULL && value != QR_AS_CONFIGURED)
		return json_string(qr_settings[row].words[value]);
	return json_integer((json_int_t)value);
}

void ctl_json_set_settings(json_t *object, const struct qr_log_settings *settings, qr_group group)
{
	for (unsigned row = 0; row < QR_SETTING_COUNT; row++) {
		if (!qr_settings_omit(settings, row, group)) {
			ctl_json_set(object, qr_settings[row].name,
				     ctl_json_setting(settings, row));
		}
	}
}

json_t *ctl_json_read_file(const char *path, char **ret_problem)
{
	struct dp_text_file file;
	json_error_t error;
	json_t *value;

	if (dp_text_read(open(path, O_RDONLY | O_CLOEXEC), (size_t)1 << 20, &file) != QR_OK) {
		*ret_problem = ctl_heap_print("%s %s", path, file.problem);
		return NULL;
	}
	value = json_loads(file.text, JSON_REJECT_DUPLICATES, &error);
	dp_text_fini(&file);
	if (value == NULL) { /* The parser's message might quote a secret. */
		*ret_problem = ctl_heap_print("%s:%d: not JSON, or a member comes twice", path,
					      error.line);
	}
	return value;
}

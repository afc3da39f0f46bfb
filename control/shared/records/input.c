/*
 * Parses the lines of `append`. It refuses what it does not understand, such as an unknown member
 * of an object, because a log cannot take back a record that lost a part on its way.
 */
#include "control/shared/records/input.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json_size.h"
#include "control/shared/base/names.h"
#include "control/shared/base/surrogates.h"
#include "control/shared/records/base64.h"
#include "control/shared/records/moment.h"

#include "dataplane/config/keys.h"
#include "dataplane/host/text.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define JSON_BYTES_PER_BYTE 14	     /* an empty header takes 2 bytes, and 27 as JSON */
#define JSON_FRAME_BYTES (64u << 10) /* the members' names */
#define EXACT_MAX 0x1p53	     /* a double holds every integer below this */
#define RECORD_HAS "a record has \"data\", \"key\", \"headers\" and \"timestamp\"; "
#define LONE_SURROGATE "a lone surrogate (\\ud800 to \\udfff), which UTF-8 cannot hold: "
#define AS_IT_IS "to store each line as it is, leave out "

static bool refuse(struct ctl_input *input, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

static bool refuse(struct ctl_input *input, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(input->problem, sizeof(input->problem), format, arguments);
	va_end(arguments);
	return false;
}

/* ---- JSON ---- */

static bool is_set(const json_t *value)
{
	return value != NULL && !json_is_null(value);
}

static bool check_members(struct ctl_input *input, json_t *object, const char *const *known,
			  const char *advice)
{
	const char *name;
	json_t *value;

	json_object_foreach(object, name, value)
	{
		const char *const *at = known;

		while (*at != NULL && strcmp(*at, name) != 0)
			at++;
		if (*at == NULL)
			return refuse(input, "has the unknown member \"%.40s\": %s", name, advice);
	}
	return true;
}

/* Bytes from one of two members. If neither is set, the outputs keep their values. */
static bool take_bytes(struct ctl_input *input, const json_t *object, const char *const names[2],
		       const void **data, size_t *size_bytes)
{
	const json_t *text = json_object_get(object, names[0]);
	const json_t *coded = json_object_get(object, names[1]);
	const json_t *value = is_set(coded) ? coded : text;
	uint8_t *into = input->decoded + input->decoded_bytes;

	if (!is_set(value))
		return true;
	if (is_set(text) && is_set(coded))
		return refuse(input, "has both \"%s\" and \"%s\": keep one", names[0], names[1]);
	if (!json_is_string(value)) {
		return refuse(input,
			      "has a \"%s\" that is not a string: convert it, as jq's tojson does",
			      names[value == coded]);
	}
	if (value == text) {
		*data = json_string_value(text);
		*size_bytes = json_string_length(text);
		return true;
	}
	if (!ctl_base64_read(json_string_value(coded), json_string_length(coded), into, size_bytes))
		return refuse(input, "has a \"%s\" that is not base64 (RFC 4648)", names[1]);
	*data = into;
	input->decoded_bytes += *size_bytes;
	return true;
}

static bool take_header(struct ctl_input *input, json_t *object)
{
	static const char *const members[] = {"name", "name_base64", "value", "value_base64", NULL};
	static const char advice[] = "write headers as [{\"name\": \"a\", \"value\": \"b\"}]";
	struct quorate_header *header = &input->headers[input->record.header_count];
	const void *name = NULL;

	*header = (struct quorate_header){.value = ""};
	if (!check_members(input, object, members, advice) ||
	    !take_bytes(input, object, members, &name, &header->name_bytes) ||
	    !take_bytes(input, object, members + 2, &header->value, &header->value_bytes))
		return false;
	if (name == NULL)
		return refuse(input, "has a header without a name: %s", advice);
	header->name = name;
	input->record.header_count++;
	return true;
}

static bool take_headers(struct ctl_input *input, const json_t *headers)
{
	if (!is_set(headers))
		return true;
	if (!json_is_array(headers)) {
		return refuse(input, "has \"headers\" that are not an array: write "
				     "[{\"name\": \"a\", \"value\": \"b\"}]");
	}
	input->headers = ctl_heap_resize(
		input->headers, input->choices->header_count + json_array_size(headers) + 1,
		sizeof(*input->headers));
	for (size_t i = 0; i < input->choices->header_count; i++)
		input->headers[i] = input->choices->headers[i];
	input->record.headers = input->headers;
	for (size_t i = 0; i < json_array_size(headers); i++) {
		if (!take_header(input, json_array_get(headers, i)))
			return false;
	}
	return true;
}

static bool take_timestamp(struct ctl_input *input, const json_t *timestamp)
{
	const char *text = json_string_value(timestamp);
	const char *problem;

	if (!is_set(timestamp))
		return true;
	if (text == NULL || strlen(text) != json_string_length(timestamp)) {
		return refuse(input, "has a \"timestamp\" that is not a time: write a string such "
				     "as \"2026-01-31T11:00:00Z\" or \"@1769857200.5\"");
	}
	problem = ctl_moment_parse(text, ctl_moment_now(), &input->record.timestamp_ns);
	if (problem == NULL && input->record.timestamp_ns == 0)
		problem = CTL_INPUT_ZERO_TIMESTAMP;
	return problem == NULL || refuse(input, "has a bad timestamp: '%.64s' %s", text, problem);
}

static bool has_at(struct qr_span line, size_t at, const char *word)
{
	return at <= line.size_bytes && line.size_bytes - at >= strlen(word) &&
	       memcmp(line.data + at, word, strlen(word)) == 0;
}

/* The next step for a line that is not one JSON object. The parser has stopped at `end`. */
static const char *advise(struct qr_span line, size_t end)
{
	size_t at = 0;

	while (at < line.size_bytes && isspace(line.data[at]))
		at++;
	if (at < line.size_bytes && line.data[at] == '[')
		return "write the elements of an array one per line, as \"jq -c '.[]'\" does";
	if (at < line.size_bytes && line.data[at] != '{')
		return "each line must start with '{', so remove comments and other text";
	if (memmem(line.data, line.size_bytes, "}\r{", 3) != NULL)
		return "end lines with a newline instead of CR, as \"tr '\\r' '\\n'\" does";
	if (has_at(line, end - strlen("NaN"), "NaN") ||
	    has_at(line, end - strlen("Infinity"), "Infinity") ||
	    has_at(line, end - 1, "-Infinity"))
		return "JSON has no NaN or Infinity, so write null or a string";
	if (memmem(line.data, line.size_bytes, ",}", 2) != NULL)
		return "JSON allows no comma before '}'";
	return "write one object per line, as 'jq -c' does";
}

static bool load_object(struct ctl_input *input, struct qr_span line, size_t flags)
{
	struct qr_span text = line;
	uint8_t *copy = ctl_json_replace_surrogates(&text);
	json_error_t error;

	input->has_surrogate = copy != NULL;
	json_decref(input->object);
	flags |= JSON_ALLOW_NUL;
	input->object =
		input->choices->is_json
			? json_loadb((const char *)text.data, text.size_bytes, flags, &error)
			: ctl_json_load_bounded(text, flags, input->choices->key_field, &error);
	free(copy);
	if (input->object == NULL) {
		return refuse(input, "is not JSON (%s): %s", error.text,
			      advise(line, (size_t)error.position));
	}
	return json_is_object(input->object) || refuse(input, "is an array: %s", advise(line, 0));
}

/* A name with dots is a member of that name, or else a path through nested objects. */
static const json_t *find_member(const json_t *object, const char *name)
{
	const char *dot;

	while (json_object_get(object, name) == NULL && (dot = strchr(name, '.')) != NULL) {
		object = json_object_getn(object, name, (size_t)(dot - name));
		name = dot + 1;
	}
	return json_object_get(object, name);
}

static bool parse_key_field(struct ctl_input *input, struct qr_span line)
{
	struct quorate_record *record = &input->record;
	const json_t *key;
	double number;

	/* Another member may hold an integer of more than 63 bits. */
	if (!load_object(input, line, 0) && !load_object(input, line, JSON_DECODE_INT_AS_REAL))
		return false;
	key = find_member(input->object, input->choices->key_field);
	number = json_real_value(key);
	record->value = line.data;
	record->value_bytes = line.size_bytes;
	record->key = json_string_value(key);
	record->key_bytes = json_string_length(key);
	if (key == NULL && !input->choices->is_key_optional) {
		return refuse(input,
			      "has no member \"%.40s\" for its key: check the name, or add %s to "
			      "store such records without a key",
			      input->choices->key_field,
			      input->is_http ? "'key_optional'" : "--key-optional");
	}
	/* The value keeps its escapes, but different keys must not become the same one. */
	if (input->has_surrogate && record->key != NULL &&
	    memmem(record->key, record->key_bytes, "\uFFFD", strlen("\uFFFD")) != NULL)
		return refuse(input, "has a key with " LONE_SURROGATE "remove it");
	if (!is_set(key) || json_is_string(key))
		return true;
	if (!json_is_integer(key) && !(json_is_real(key) && number > -EXACT_MAX &&
				       number < EXACT_MAX && number == (double)(long long)number)) {
		return refuse(input,
			      "has a \"%.40s\" that is neither a string nor a signed 64-bit "
			      "integer: give %s another member",
			      input->choices->key_field,
			      input->is_http ? "'key_field'" : "--key-field");
	}
	record->key = input->digits;
	record->key_bytes = (size_t)snprintf(input->digits, sizeof(input->digits), "%lld",
					     json_is_integer(key) ? json_integer_value(key)
								  : (long long)number);
	return true;
}

/* If the member is set, store it and add the flag to the record. */
static bool take_number(struct ctl_input *input, const char *name, uint64_t max, uint32_t flag,
			uint64_t *number)
{
	const json_t *value = json_object_get(input->object, name);

	if (!is_set(value))
		return true;
	if (!json_is_integer(value) || (uint64_t)json_integer_value(value) > max) {
		return refuse(
			input,
			"has a bad \"%s\": write a whole number from 0 to %llu, without quotes",
			name, (unsigned long long)max);
	}
	*number = (uint64_t)json_integer_value(value);
	input->record.flags |= flag;
	return true;
}

/* The log, the partition and the condition of a transaction's line. */
static bool take_destination(struct ctl_input *input)
{
	const json_t *log = json_object_get(input->object, "log");
	bool is_copy = json_object_get(input->object, "append_time") != NULL; /* from `read` */
	struct quorate_record *record = &input->record;
	uint64_t partition = 0;

	input->log = json_string_value(log);
	if (input->log == NULL)
		return refuse(input, "names no log: add a string such as \"log\": \"orders\"");
	if (strlen(input->log) != json_string_length(log) || SEAL_LOG_NAME(input->log)[0] == '_' ||
	    !dp_config_name_is_valid(SEAL_LOG_NAME(input->log))) {
		return refuse(input,
			      "has a \"log\" that cannot be the name of your log: write one such "
			      "as \"orders\", and a partition as \"partition\": 2");
	}
	if (!is_copy && json_object_get(input->object, "offset") != NULL)
		return refuse(input, "has an \"offset\": write a condition as \"expect_offset\"");
	if (json_is_null(json_object_get(input->object, "expect_offset"))) {
		return refuse(input, "has a bad \"expect_offset\": null is no offset, so write a "
				     "number, or omit the member for no condition");
	}
	if ((!is_copy &&
	     !take_number(input, "partition", INT32_MAX, QUORATE_RECORD_PARTITION, &partition)) ||
	    !take_number(input, "expect_offset", INT64_MAX, QUORATE_RECORD_OFFSET, &record->offset))
		return false;
	record->partition = (uint32_t)partition;
	if (record->value != NULL ||
	    (json_object_size(input->object) == 3 &&
	     record->flags == (QUORATE_RECORD_PARTITION | QUORATE_RECORD_OFFSET)))
		return true;
	if (json_object_size(input->object) == 2 && record->flags == QUORATE_RECORD_OFFSET) {
		return refuse(input, "is a condition without a \"partition\": add one, such as "
				     "\"partition\": 0");
	}
	return refuse(input,
		      "has neither \"data\" nor \"base64\": add one. A mere condition has only "
		      "\"log\", \"partition\" and \"expect_offset\"");
}

static bool parse_json(struct ctl_input *input, struct qr_span line)
{
	/* The last three say where `read` found the record, and mean nothing for its copy. */
	static const char *const all_members[] = {
		"log",	     "expect_offset", "data",	   "base64", "key",	    "key_base64",
		"timestamp", "headers",	      "partition", "offset", "append_time", NULL,
	};
	const char *const *members = all_members + 2;
	bool names_logs = input->choices->names_logs;
	struct quorate_record *record = &input->record;

	if (!load_object(input, line, JSON_REJECT_DUPLICATES))
		return false;
	if (input->has_surrogate) {
		return refuse(input,
			      "has " LONE_SURROGATE "remove it, or write the bytes as base64");
	}
	if (input->decoded_max_bytes < line.size_bytes) {
		input->decoded_max_bytes = line.size_bytes;
		input->decoded = ctl_heap_resize(input->decoded, line.size_bytes, 1);
	}
	input->decoded_bytes = 0;
	record->value = NULL;
	if (!check_members(
		    input, input->object, names_logs ? all_members : members,
		    names_logs
			    ? "a line has \"log\", \"data\", \"key\", \"headers\", \"timestamp\", "
			      "\"partition\" and \"expect_offset\""
		    : input->is_http ? RECORD_HAS AS_IT_IS "'envelope'"
				     : RECORD_HAS AS_IT_IS "--input json") ||
	    !take_bytes(input, input->object, members, &record->value, &record->value_bytes) ||
	    !take_bytes(input, input->object, members + 2, &record->key, &record->key_bytes))
		return false;
	if (names_logs && !take_destination(input))
		return false;
	if (!names_logs && record->value == NULL) {
		return refuse(input, "has neither \"data\" nor \"base64\": " AS_IT_IS "%s",
			      input->is_http ? "'envelope'" : "--input json");
	}
	return take_headers(input, json_object_get(input->object, "headers")) &&
	       take_timestamp(input, json_object_get(input->object, "timestamp"));
}

/* ---- lines ---- */

static bool parse_keyed(struct ctl_input *input, struct qr_span line)
{
	const struct ctl_separator *separator = &input->choices->separator;
	const uint8_t *found =
		memmem(line.data, line.size_bytes, separator->bytes, separator->size_bytes);
	struct quorate_record *record = &input->record;

	if (found == NULL) {
		return refuse(input, "has no key separator: check %s, or add a key",
			      input->is_http ? "'key_separator'" : "--key-separator");
	}
	record->key = line.data;
	record->key_bytes = (size_t)(found - line.data);
	record->value = found + separator->size_bytes;
	record->value_bytes = line.size_bytes - record->key_bytes - separator->size_bytes;
	return true;
}

static bool parse_text(struct ctl_input *input, struct qr_span line)
{
	if (input->choices->is_json)
		return parse_json(input, line);
	return input->choices->key_field != NULL ? parse_key_field(input, line)
						 : parse_keyed(input, line);
}

static bool is_blank(struct qr_span line)
{
	for (size_t i = 0; i < line.size_bytes; i++) {
		if (!isspace(line.data[i]))
			return false;
	}
	return true;
}

/*
 * Look for a byte order mark in the first line. Cutting UTF-16 at newline bytes would garble every
 * record, so it is refused. A plain line is stored unchanged, even with the mark of UTF-8.
 */
static bool check_encoding(struct ctl_input *input, struct qr_span *line)
{
	const char *raw = input->is_http ? "application/octet-stream" : "--raw";
	struct qr_span text = *line;
	const char *problem = dp_text_skip_mark(&text);

	if (input->is_plain && input->is_raw)
		return true;
	if (problem != NULL) {
		return refuse(input, "%s%s%s", problem,
			      input->is_plain ? ", or keep its bytes with " : "",
			      input->is_plain ? raw : "");
	}
	if (!input->is_plain) {
		*line = text;
	} else if (text.data != line->data) {
		input->note = "the input starts with a byte order mark, and the first value keeps "
			      "it ('tail -c +4' removes it from the input)";
	}
	return true;
}

enum qr_error ctl_input_parse_slowly(struct ctl_input *input, struct qr_span line)
{
	const struct ctl_append_choices *choices = input->choices;
	bool is_first = !input->has_begun;

	input->has_begun = true;
	if (is_first || choices->is_json) {
		input->record = (struct quorate_record){
			.size = sizeof(input->record),
			.key = choices->key,
			.key_bytes = choices->key != NULL ? strlen(choices->key) : 0,
			.headers = choices->headers,
			.header_count = choices->header_count,
			.timestamp_ns = choices->timestamp,
		};
	}
	input->is_plain = !choices->is_json && choices->separator.size_bytes == 0 &&
			  choices->key_field == NULL;
	if (is_first && !check_encoding(input, &line))
		return QR_MALFORMED;
	if (input->is_plain)
		return ctl_input_take_plain(input, line);
	if (parse_text(input, line))
		return QR_OK;
	return is_blank(line) ? QR_AGAIN : QR_MALFORMED;
}

void ctl_input_fini(struct ctl_input *input)
{
	json_decref(input->object);
	free(input->decoded);
	free(input->headers);
	input->headers = NULL;
	input->object = NULL;
	input->decoded = NULL;
}

bool ctl_input_add_header(struct ctl_append_choices *choices, const char *text)
{
	size_t name_bytes = strcspn(text, "=");

	if (text[name_bytes] != '=' || name_bytes == 0)
		return false;
	choices->headers = ctl_heap_resize(choices->headers, choices->header_count + 1,
					   sizeof(*choices->headers));
	choices->headers[choices->header_count++] = (struct quorate_header){
		text, name_bytes, text + name_bytes + 1, strlen(text + name_bytes + 1)};
	return true;
}

size_t ctl_input_line_max(const struct ctl_append_choices *choices, size_t record_max_bytes)
{
	return choices->is_json ? JSON_BYTES_PER_BYTE * record_max_bytes + JSON_FRAME_BYTES
				: record_max_bytes + choices->separator.size_bytes;
}

const char *ctl_input_separator(const char *text, struct ctl_separator *ret_separator)
{
	static const char letters[] = "tnr0\\";
	static const char meanings[] = "\t\n\r\0\\";
	struct ctl_separator separator = {0};

	for (const char *at = text; *at != '\0'; at++) {
		uint8_t byte = (uint8_t)*at;

		if (separator.size_bytes == sizeof(separator.bytes))
			return "is too long for a separator: give at most 16 bytes";
		if (byte == '\\' && at[1] == 'x' && isxdigit((uint8_t)at[2]) &&
		    isxdigit((uint8_t)at[3])) {
			byte = (uint8_t)strtoul((char[]){at[2], at[3], '\0'}, NULL, 16);
			at += 3;
		} else if (byte == '\\' && at[1] != '\0') {
			const char *letter = strchr(letters, *++at);

			if (letter == NULL) {
				return "has an unknown escape: use \\t, \\n, \\r, \\0, \\\\ or "
				       "\\xHH";
			}
			byte = (uint8_t)meanings[letter - letters];
		}
		separator.bytes[separator.size_bytes++] = byte;
	}
	if (separator.size_bytes == 0)
		return "is empty: give a separator such as : or '\\t'";
	*ret_separator = separator;
	return NULL;
}

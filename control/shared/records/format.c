/*
 * Builds the JSON of a record. Times are strings, because a double cannot hold ns since 1970 and
 * most readers of JSON would round them.
 */
#include "control/shared/records/format.h"
#include "control/shared/base/json.h"
#include "control/shared/base/plain.h"
#include "control/shared/base/terminal.h"
#include "control/shared/records/base64.h"
#include "control/shared/records/moment.h"

#include "consensus/base/assert.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define SLICE_BYTES ((size_t)48 << 10) /* a multiple of three, so that base64 pads only the last */

/* Set the member names[0] to the text, or names[1] to its base64. */
static void set_bytes(json_t *object, const char *const names[2], const void *data,
		      size_t size_bytes, bool allows_nul)
{
	json_t *text = NULL;
	char *base64;

	if (size_bytes == 0)
		data = "";
	if (allows_nul || memchr(data, '\0', size_bytes) == NULL)
		text = json_stringn(data, size_bytes);
	if (text != NULL) {
		ctl_json_set(object, names[0], text);
		return;
	}
	base64 = ctl_base64((struct qr_span){.data = data, .size_bytes = size_bytes});
	ctl_json_set(object, names[1], json_string(base64));
	free(base64);
}

static void set_time(json_t *object, const char *name, qr_ns time)
{
	if (time != 0)
		ctl_json_set(object, name, json_string(ctl_moment_text(time, 9, false).text));
}

static json_t *headers_of(const struct quorate_record *record)
{
	json_t *headers = json_array();

	for (size_t i = 0; i < record->header_count; i++) {
		const struct quorate_header *header = &record->headers[i];
		json_t *object = json_object();

		set_bytes(object, (const char *[]){"name", "name_base64"}, header->name,
			  header->name_bytes, true);
		set_bytes(object, (const char *[]){"value", "value_base64"}, header->value,
			  header->value_bytes, true);
		ctl_json_append(headers, object);
	}
	return headers;
}

static json_t *build(const struct quorate_record *record, bool with_partition, bool with_time,
		     bool allows_nul)
{
	json_t *object = json_object();

	if (with_partition)
		ctl_json_set(object, "partition", ctl_json_whole(record->partition));
	ctl_json_set(object, "offset", ctl_json_whole(record->offset));
	if (with_time)
		set_time(object, "append_time", record->append_time_ns);
	set_time(object, "timestamp", record->timestamp_ns);
	if (record->key != NULL) {
		set_bytes(object, (const char *[]){"key", "key_base64"}, record->key,
			  record->key_bytes, allows_nul);
	}
	if (record->header_count != 0)
		ctl_json_set(object, "headers", headers_of(record));
	set_bytes(object, (const char *[]){"data", "base64"}, record->value, record->value_bytes,
		  allows_nul);
	return object;
}

json_t *ctl_format_object(const struct quorate_record *record, bool with_partition, bool with_time)
{
	return build(record, with_partition, with_time, true);
}

json_t *ctl_format_row(const struct quorate_record *record)
{
	json_t *row = build(record, true, true, false);
	char *headers = ctl_json_text(json_object_get(row, "headers"), JSON_COMPACT);

	if (headers != NULL)
		ctl_json_set(row, "headers", json_string(headers));
	free(headers);
	return row;
}

/* ---- without a tree ---- */

static size_t put(FILE *out, const char *text)
{
	return fwrite_unlocked(text, 1, strlen(text), out);
}

/* In compact text, the bytes from CODE_FIRST on stand for these. UTF-8 has no such bytes. */
static const char coded[4] = {'\0', '\n', '"', '\\'};
#define CODE_FIRST 0xf8u
#define ESCAPE_MAX_BYTES 6

static bool is_plain(uint8_t byte)
{
	return byte >= 0x20 && byte < 0x7f;
}

/** Write a code point's escape, as ctl_json_text does. Returns its length; 0: it needs none. */
static size_t escape(uint32_t point, char ret_text[ESCAPE_MAX_BYTES])
{
	static const char letters[] = {['\b'] = 'b', ['\t'] = 't', ['\n'] = 'n', ['\f'] = 'f',
				       ['\r'] = 'r', ['"'] = '"',  ['\\'] = '\\'};

	ret_text[0] = '\\';
	if (point < sizeof(letters) && letters[point] != '\0') {
		ret_text[1] = letters[point];
		return 2;
	}
	if (point >= 0x20 && !ctl_plain_is_hidden(point))
		return 0;
	QR_ASSERT(point <= 0xffff);
	ret_text[1] = 'u';
	for (unsigned i = 0; i < 4; i++)
		ret_text[5 - i] = "0123456789ABCDEF"[point >> 4 * i & 15];
	return ESCAPE_MAX_BYTES;
}

size_t ctl_format_expand(const char **compact, char *buffer, size_t room_bytes)
{
	const char *at = *compact;
	size_t used_bytes = 0;

	for (size_t length; *at != '\0' && used_bytes < room_bytes; at += length) {
		uint8_t byte = (uint8_t)*at;
		char text[ESCAPE_MAX_BYTES];
		size_t size_bytes;

		length = 1;
		if (is_plain(byte) || byte == '\n') {
			buffer[used_bytes++] = *at;
			continue;
		}
		QR_ASSERT(byte < CODE_FIRST + sizeof(coded));
		size_bytes = escape(byte >= CODE_FIRST ? (uint8_t)coded[byte - CODE_FIRST]
						       : ctl_terminal_point(at, 4, &length),
				    text);
		if (size_bytes == 0) {
			size_bytes = length;
			memcpy(text, at, length);
		}
		if (size_bytes > room_bytes - used_bytes)
			break;
		memcpy(buffer + used_bytes, text, size_bytes);
		used_bytes += size_bytes;
	}
	*compact = at;
	return used_bytes;
}

static size_t print_text(FILE *out, const char *data, size_t size_bytes)
{
	size_t expanded_bytes = 0;

	for (size_t at = 0, length; at < size_bytes; at += length) {
		char text[ESCAPE_MAX_BYTES];
		const char *code = NULL;

		for (length = 0; at + length < size_bytes && is_plain((uint8_t)data[at + length]) &&
				 data[at + length] != '"' && data[at + length] != '\\';)
			length++;
		expanded_bytes += length;
		if (length == 0) {
			uint32_t point = ctl_terminal_point(data + at, size_bytes - at, &length);

			expanded_bytes += qr_later(escape(point, text), length);
			code = memchr(coded, data[at], sizeof(coded));
		}
		if (code != NULL) {
			(void)fputc_unlocked((int)CODE_FIRST + (int)(code - coded), out);
		} else {
			(void)fwrite_unlocked(data + at, 1, length, out);
		}
	}
	return expanded_bytes;
}

static bool is_utf8(const char *data, size_t size_bytes)
{
	for (size_t at = 0, length; at < size_bytes; at += length) {
		length = 1;
		if ((uint8_t)data[at] < 0x80)
			continue;
		(void)ctl_terminal_point(data + at, size_bytes - at, &length);
		if (length == 1)
			return false;
	}
	return true;
}

/* As set_bytes. @param leads  what comes before the text, and before its base64. */
static size_t print_bytes(FILE *out, const char *const leads[2], const char *data,
			  size_t size_bytes)
{
	bool is_text = is_utf8(data, size_bytes);
	size_t printed = put(out, leads[!is_text]);

	if (is_text)
		printed += print_text(out, data, size_bytes);
	for (size_t at = 0; !is_text && at < size_bytes; at += SLICE_BYTES) {
		char *text = ctl_base64((struct qr_span){(const uint8_t *)data + at,
							 qr_earlier(SLICE_BYTES, size_bytes - at)});

		printed += put(out, text);
		free(text);
	}
	return printed + put(out, "\"");
}

static size_t print_time(FILE *out, const char *name, qr_ns time)
{
	if (time == 0)
		return 0;
	return (size_t)fprintf(out, ",\"%s\":\"%s\"", name, ctl_moment_text(time, 9, false).text);
}

size_t ctl_format_print(const struct quorate_record *record, FILE *out)
{
	size_t printed = (size_t)fprintf(out, "{\"partition\":%u,\"offset\":%" PRIu64,
					 record->partition, record->offset);

	printed += print_time(out, "append_time", record->append_time_ns);
	printed += print_time(out, "timestamp", record->timestamp_ns);
	if (record->key != NULL) {
		printed += print_bytes(out, (const char *[]){",\"key\":\"", ",\"key_base64\":\""},
				       record->key, record->key_bytes);
	}
	for (size_t i = 0; i < record->header_count; i++) {
		const struct quorate_header *header = &record->headers[i];

		printed += put(out, i == 0 ? ",\"headers\":[" : ",");
		printed += print_bytes(out, (const char *[]){"{\"name\":\"", "{\"name_base64\":\""},
				       header->name, header->name_bytes);
		printed +=
			print_bytes(out, (const char *[]){",\"value\":\"", ",\"value_base64\":\""},
				    header->value, header->value_bytes);
		printed += put(out, i + 1 == record->header_count ? "}]" : "}");
	}
	printed += print_bytes(out, (const char *[]){",\"data\":\"", ",\"base64\":\""},
			       record->value, record->value_bytes);
	return printed + put(out, "}");
}

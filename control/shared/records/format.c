/*
 * Builds the JSON of a record. Times are strings, because a double cannot hold ns since 1970 and
 * most readers of JSON would round them.
 */
#include "control/shared/records/format.h"
#include "control/shared/base/json.h"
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
	char *coded;

	if (size_bytes == 0)
		data = "";
	if (allows_nul || memchr(data, '\0', size_bytes) == NULL)
		text = json_stringn(data, size_bytes);
	if (text != NULL) {
		ctl_json_set(object, names[0], text);
		return;
	}
	coded = ctl_base64((struct qr_span){.data = data, .size_bytes = size_bytes});
	ctl_json_set(object, names[1], json_string(coded));
	free(coded);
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

static size_t print_slice(FILE *out, const char *data, size_t size_bytes, bool is_text)
{
	json_t *string = is_text ? json_stringn_nocheck(data, size_bytes) : NULL;
	char *text = is_text ? ctl_json_text(string, JSON_ENCODE_ANY)
			     : ctl_base64((struct qr_span){(const uint8_t *)data, size_bytes});
	size_t quote_bytes = is_text;

	QR_ASSERT(text != NULL);
	size_bytes = fwrite_unlocked(text + quote_bytes, 1, strlen(text) - 2 * quote_bytes, out);
	free(text);
	json_decref(string);
	return size_bytes;
}

/* As set_bytes. @param leads  what comes before the text, and before its base64. */
static size_t print_bytes(FILE *out, const char *const leads[2], const char *data,
			  size_t size_bytes)
{
	json_t *string = size_bytes != 0 ? json_stringn(data, size_bytes) : NULL;
	bool is_text = size_bytes == 0 || string != NULL;
	size_t printed = put(out, leads[!is_text]);

	json_decref(string);
	for (size_t at = 0, end; at < size_bytes; at = end) {
		end = qr_earlier(at + SLICE_BYTES, size_bytes);
		while (is_text && end < size_bytes && ((uint8_t)data[end] & 0xc0) == 0x80)
			end++; /* the rest of a character */
		printed += print_slice(out, data + at, end - at, is_text);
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

/*
 * Builds the JSON of a record. Times are strings, because a double cannot hold ns since 1970 and
 * most readers of JSON would round them.
 */
#include "control/shared/records/format.h"
#include "control/shared/base/json.h"
#include "control/shared/records/base64.h"
#include "control/shared/records/moment.h"

#include <stdlib.h>
#include <string.h>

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

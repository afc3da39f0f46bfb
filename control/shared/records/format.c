/*
 * Prints a record's members. Times are strings, because a double cannot hold ns since 1970 and most
 * readers of JSON would round them.
 */
#include "control/shared/records/format.h"
#include "control/shared/records/base64.h"
#include "control/shared/records/blocks.h"

#include <stdlib.h>

enum { APPEND_TIME, TIMESTAMP };

/* ---- JSON ---- */

/* @param leads  what comes before the text, and before its base64. */
static inline void put_bytes(struct ctl_printer *printer, const char *const leads[2],
			     const void *data, size_t size_bytes)
{
	const struct qr_span bytes = {data, size_bytes};

	if (ctl_block_is_utf8(bytes)) {
		ctl_printer_put(printer, leads[0]);
		ctl_printer_escaped(printer, bytes);
	} else {
		ctl_printer_put(printer, leads[1]);
		ctl_printer_base64(printer, bytes);
	}
	ctl_printer_put(printer, "\"");
}

static void put_headers(struct ctl_printer *printer, const struct quorate_record *record)
{
	for (size_t i = 0; i < record->header_count; i++) {
		const struct quorate_header *header = &record->headers[i];

		ctl_printer_put(printer, i == 0 ? "[" : "},");
		put_bytes(printer, (const char *[]){"{\"name\":\"", "{\"name_base64\":\""},
			  header->name, header->name_bytes);
		put_bytes(printer, (const char *[]){",\"value\":\"", ",\"value_base64\":\""},
			  header->value, header->value_bytes);
	}
	ctl_printer_put(printer, "}]");
}

static inline void put_time(struct ctl_printer *printer, const char *lead, qr_ns time,
			    unsigned column)
{
	if (time == 0)
		return;
	ctl_printer_put(printer, lead);
	ctl_printer_time(printer, time, column);
	ctl_printer_put(printer, "\"");
}

void ctl_format_members(struct ctl_printer *printer, const struct quorate_record *record,
			bool with_partition, bool with_time)
{
	if (with_partition) {
		ctl_printer_put(printer, "\"partition\":");
		ctl_printer_number(printer, record->partition);
		ctl_printer_put(printer, ",");
	}
	ctl_printer_put(printer, "\"offset\":");
	ctl_printer_number(printer, record->offset);
	if (with_time)
		put_time(printer, ",\"append_time\":\"", record->append_time_ns, APPEND_TIME);
	put_time(printer, ",\"timestamp\":\"", record->timestamp_ns, TIMESTAMP);
	if (record->key != NULL) {
		put_bytes(printer, (const char *[]){",\"key\":\"", ",\"key_base64\":\""},
			  record->key, record->key_bytes);
	}
	if (record->header_count != 0) {
		ctl_printer_put(printer, ",\"headers\":");
		put_headers(printer, record);
	}
	put_bytes(printer, (const char *[]){",\"data\":\"", ",\"base64\":\""}, record->value,
		  record->value_bytes);
}

/* ---- CSV ---- */

static void put_time_field(struct ctl_printer *printer, qr_ns time, unsigned column)
{
	ctl_printer_put(printer, ",");
	if (time != 0)
		ctl_printer_time(printer, time, column);
}

/** Returns false if the field stays empty, because the bytes are no text. */
static bool put_text_field(struct ctl_printer *printer, struct qr_span bytes)
{
	bool is_text =
		bytes.size_bytes == 0 ||
		(memchr(bytes.data, '\0', bytes.size_bytes) == NULL && ctl_block_is_utf8(bytes));

	ctl_printer_put(printer, ",");
	if (is_text)
		ctl_printer_field(printer, bytes);
	return is_text;
}

/* Base64 can begin with '+', and so look like a formula. */
static void put_base64_field(struct ctl_printer *printer, struct qr_span bytes, bool is_needed)
{
	char *text = is_needed ? ctl_base64(bytes) : NULL;

	ctl_printer_put(printer, ",");
	if (is_needed)
		ctl_printer_field(printer, (struct qr_span){(const uint8_t *)text, strlen(text)});
	free(text);
}

void ctl_format_row(struct ctl_printer *printer, const struct quorate_record *record)
{
	const struct qr_span key = {record->key, record->key_bytes};
	const struct qr_span value = {record->value, record->value_bytes};
	bool is_key_text;
	bool is_value_text;

	ctl_printer_number(printer, record->partition);
	ctl_printer_put(printer, ",");
	ctl_printer_number(printer, record->offset);
	put_time_field(printer, record->append_time_ns, APPEND_TIME);
	put_time_field(printer, record->timestamp_ns, TIMESTAMP);
	is_key_text = put_text_field(printer, key);
	is_value_text = put_text_field(printer, value);
	ctl_printer_put(printer, ",");
	if (record->header_count != 0) {
		struct ctl_printer inside;

		ctl_printer_init(&inside, ctl_printer_write_quoted, printer);
		ctl_printer_put(printer, "\"");
		put_headers(&inside, record);
		ctl_printer_flush(&inside);
		ctl_printer_put(printer, "\"");
	}
	put_base64_field(printer, key, !is_key_text);
	put_base64_field(printer, value, !is_value_text);
}

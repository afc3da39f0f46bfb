/*
 * Prints users' bytes as strings of JSON and fields of CSV, through a small buffer.
 *
 * JSON is what ctl_json_text would print. Escapes can make a text six times as long, so a printer
 * may leave them to ctl_printer_expand. Until then, such a *compact* text is no larger than base64.
 */
#ifndef CTL_RECORDS_PRINTER_H
#define CTL_RECORDS_PRINTER_H

#include "consensus/base/codec.h"
#include "control/shared/records/moment.h"

#include <string.h>

#define CTL_PRINTER_BYTES (16u << 10)

/** Gets whole characters. */
typedef void ctl_printer_write_fn(void *context, const void *data, size_t size_bytes);

struct ctl_printer {
	ctl_printer_write_fn *write;
	void *context;
	size_t spare_bytes;    /* that escapes may still add, before any text becomes compact */
	size_t written_bytes;  /* so far */
	size_t deferred_bytes; /* that ctl_printer_expand will add to those */
	size_t used_bytes;
	struct ctl_printer_day {
		uint64_t number;
		struct ctl_moment_text shown;
	} days[2]; /* that were printed last: records have two times, which change slowly */
	char buffer[CTL_PRINTER_BYTES];
};

/** The text is never compact, unless the caller lowers `spare_bytes`. */
void ctl_printer_init(struct ctl_printer *printer, ctl_printer_write_fn *write, void *context);
/** Writes to the FILE that is its context. */
ctl_printer_write_fn ctl_printer_write_file;
void ctl_printer_flush(struct ctl_printer *printer);

/** Print a short text of our own, unchanged. */
static inline void ctl_printer_put(struct ctl_printer *printer, const char *text)
{
	size_t size_bytes = strlen(text);

	if (size_bytes > CTL_PRINTER_BYTES - printer->used_bytes)
		ctl_printer_flush(printer);
	memcpy(printer->buffer + printer->used_bytes, text, size_bytes);
	printer->used_bytes += size_bytes;
}

void ctl_printer_number(struct ctl_printer *printer, uint64_t number);
/** As ctl_moment_text in UTC, with nine decimals. @param column  0 or 1: the date to reuse. */
void ctl_printer_time(struct ctl_printer *printer, qr_ns time, unsigned column);
void ctl_printer_base64(struct ctl_printer *printer, struct qr_span bytes);

/** Print UTF-8 as the inside of a JSON string. */
void ctl_printer_escaped(struct ctl_printer *printer, struct qr_span text);
/**
 * Expand as much compact text as fits, and advance `compact`. Between records, lines of UTF-8
 * without control characters stay as they are.
 * Returns the number of bytes written; a character or an escape, of up to six bytes, stays whole.
 */
size_t ctl_printer_expand(const char **compact, char *buffer, size_t room_bytes);

/**
 * Print a field of CSV, quoted where RFC 4180 asks for it. Text that a spreadsheet would compute
 * gets an apostrophe in front. So does text that begins with one, so that a program can remove it.
 */
void ctl_printer_field(struct ctl_printer *printer, struct qr_span text);
/** Prints the inside of a quoted field to the printer that is its context. */
ctl_printer_write_fn ctl_printer_write_quoted;

#endif

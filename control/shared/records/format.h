/*
 * A record as JSON, for `read -o json` and `read -o csv`. input.h reads the first form back.
 */
#ifndef CTL_RECORDS_FORMAT_H
#define CTL_RECORDS_FORMAT_H

#include "dataplane/client/quorate_records.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>

/**
 * An object with the offset, the value, and the attributes that the record has. Bytes that are not
 * UTF-8 are in base64, under another name.
 */
json_t *ctl_format_object(const struct quorate_record *record, bool with_partition, bool with_time);

/**
 * Print that object with all its members, in a compact form: characters that need an escape keep
 * their own size. Builds no tree and no copy. Returns the size after ctl_format_expand.
 */
size_t ctl_format_print(const struct quorate_record *record, FILE *out);
/**
 * Expand as much compact text as fits, and advance `compact`. Records become what ctl_json_text
 * would print. Between them, lines of UTF-8 without control characters stay as they are.
 * Returns the number of bytes written; a character or an escape, of up to six bytes, stays whole.
 */
size_t ctl_format_expand(const char **compact, char *buffer, size_t room_bytes);

/** A row of CSV. Bytes with a NUL are in base64 too, and the headers are JSON. */
json_t *ctl_format_row(const struct quorate_record *record);

#endif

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
 * Print that object with all its members, as ctl_json_text would. It builds no tree, which for many
 * headers would take hundreds of times their size. Returns the number of bytes.
 */
size_t ctl_format_print(const struct quorate_record *record, FILE *out);

/** A row of CSV. Bytes with a NUL are in base64 too, and the headers are JSON. */
json_t *ctl_format_row(const struct quorate_record *record);

#endif

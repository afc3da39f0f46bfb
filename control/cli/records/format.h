/*
 * A record as JSON, for `read -o json` and `read -o csv`. input.h reads the first form back.
 */
#ifndef CTL_CLI_FORMAT_H
#define CTL_CLI_FORMAT_H

#include "control/cli/terminal/rows.h"

#include "dataplane/client/quorate_records.h"

/**
 * An object with the offset, the value, and the attributes that the record has. Bytes that are not
 * UTF-8 are in base64, under another name.
 */
json_t *ctl_format_object(const struct quorate_record *record, bool with_partition, bool with_time);

/** A row for ctl_format_columns. Bytes with a NUL are in base64 too, and the headers are JSON. */
json_t *ctl_format_row(const struct quorate_record *record);
extern const struct ctl_row_column ctl_format_columns[];

#endif

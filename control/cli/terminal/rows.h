/*
 * Lists: rows of values as a table for a person, as JSON or as CSV for programs. The rows are JSON
 * objects, as a control daemon sends them too; a list is described once, by its columns.
 */
#ifndef CTL_CLI_ROWS_H
#define CTL_CLI_ROWS_H

#include "control/cli/options.h"
#include "control/shared/base/units.h"

#include <jansson.h>
#include <stdio.h>

#define CTL_ROW_COLUMNS_MAX 16

/** How a value looks in a table. In JSON and CSV it is exact. The first ones stand to the left. */
enum ctl_row_kind {
	CTL_ROW_WORD,	/* or several; none: "-" */
	CTL_ROW_STATE,	/* a word, coloured by what it means: "up", "away", "failed" */
	CTL_ROW_SOUND,	/* the same; what is none of these is bad: "OK", "CORRUPT" */
	CTL_ROW_NODES,	/* 1,2,3 */
	CTL_ROW_SWITCH, /* yes, or nothing */
	CTL_ROW_ANSWER, /* yes; no is conspicuous */
	CTL_ROW_TIME,	/* milliseconds since 1970, as the time of here */
	CTL_ROW_NUMBER, /* a name that is a number: 65536 */
	CTL_ROW_COUNT,	/* 1,234,567 */
	CTL_ROW_OFFSET, /* the same; null means that there is none: "-" */
	CTL_ROW_FAULTS, /* the same; any is conspicuous */
	CTL_ROW_RATE,	/* 12.3k; none is not */
	CTL_ROW_BYTES,	/* 1.18 MiB */
	CTL_ROW_LAG,	/* the same, conspicuous above 1 MiB */
	CTL_ROW_SPAN,	/* milliseconds; 0: no bound */
	CTL_ROW_MICROS, /* a latency in microseconds: 1.23ms */
	CTL_ROW_LEADER, /* a node; that there is none is conspicuous */
};

/** Columns are an array that ends with zeros. */
struct ctl_row_column {
	const char *title;
	const char *key; /* in JSON and CSV */
	enum ctl_row_kind kind;
	unsigned optional; /* 0: always there; else the highest goes first from a narrow table */
#define CTL_ROW_EXACT 99u  /* in CSV alone */
};

/**
 * Print an array of objects to stdout as the options say. What a row lacks is "?" in a table.
 * @param rows  given up.
 */
void ctl_rows_print(const struct ctl_row_column *columns, json_t *rows,
		    const struct ctl_options *options);
/** Sort the rows by the words in the first two columns, with t9 before t10. */
void ctl_rows_sort(const struct ctl_row_column *columns, json_t *rows);
/** Like ctl_rows_print for one member; -o json prints the whole object, which is given up. */
void ctl_rows_print_of(const struct ctl_row_column *columns, json_t *object, const char *key,
		       const struct ctl_options *options);
/**
 * Only as a table: columns as wide as their content, numbers to the right. On a terminal that is
 * too narrow, optional columns go first, then the widest one is cut with an ellipsis.
 * @param cells  width to keep within; 0: as wide as it gets.
 */
void ctl_rows_print_table(const struct ctl_row_column *columns, const json_t *rows, FILE *stream,
			  unsigned cells);
/** Only as CSV, with the keys as its first line. */
void ctl_rows_print_csv(const struct ctl_row_column *columns, const json_t *rows, FILE *stream);
/** One line of CSV; `row` NULL: the first one, with the keys. */
void ctl_rows_print_csv_line(const struct ctl_row_column *columns, const json_t *row, FILE *stream);
/** One value to stdout: indented, or on a line of its own with --watch. */
void ctl_rows_print_json(const json_t *value, const struct ctl_options *options);

/** A line to stdout, with what a terminal would obey shown instead. */
void ctl_rows_say(const char *format, ...) __attribute__((format(printf, 1, 2)));

/** "2026-01-31 12:00:00", as the time of here; "?" if it is none. */
struct ctl_text ctl_rows_time(json_int_t at_ms);

#endif

#include "control/cli/terminal/rows.h"
#include "control/shared/base/terminal.h"

#include "tests/unit/unit.h"

#include <stdlib.h>
#include <string.h>

static const struct ctl_row_column columns[] = {
	{"NAME", "name", CTL_ROW_WORD, 0},	 {"NODES", "nodes", CTL_ROW_NODES, 0},
	{"SIZE", "bytes", CTL_ROW_BYTES, 0},	 {"LEADER", "leader", CTL_ROW_LEADER, 0},
	{"DRAINS", "drains", CTL_ROW_SWITCH, 0}, {0},
};

typedef void (*printer)(const json_t *rows, FILE *stream);

static void as_table(const json_t *rows, FILE *stream)
{
	ctl_rows_print_table(columns, rows, stream, 0);
}

static void as_csv(const json_t *rows, FILE *stream)
{
	ctl_rows_print_csv(columns, rows, stream);
}

static void expect(printer print, const char *rows_text, const char *expected)
{
	json_t *rows = json_loads(rows_text, 0, NULL);
	char *text = NULL;
	size_t size = 0;
	FILE *stream = open_memstream(&text, &size);

	assert_non_null(rows);
	assert_non_null(stream);
	print(rows, stream);
	assert_int_equal(fclose(stream), 0);
	assert_string_equal(text, expected);
	free(text);
	json_decref(rows);
}

static void a_table_is_for_a_person_and_csv_is_exact(void **state)
{
	static const char rows[] = "[{\"name\": \"events\", \"nodes\": [3, 1], \"bytes\": 1536, "
				   "\"leader\": 3, \"drains\": true}]";

	(void)state;
	expect(as_table, rows,
	       "NAME    NODES      SIZE  LEADER  DRAINS\n"
	       "events  1,3    1.50 KiB       3  yes\n");
	expect(as_csv, rows,
	       "name,nodes,bytes,leader,drains\n"
	       "events,3 1,1536,3,true\n");
}

static void what_is_not_known_is_told_from_what_is_not_there(void **state)
{
	static const char rows[] = "[{\"name\": null, \"nodes\": [], \"leader\": null}]";

	(void)state;
	expect(as_table, rows,
	       "NAME  NODES  SIZE  LEADER  DRAINS\n"
	       "-     -         ?    none  ?\n");
	expect(as_csv, rows, "name,nodes,bytes,leader,drains\n,,,,\n");
}

static void commas_quotes_and_lines_survive_csv(void **state)
{
	(void)state;
	expect(as_csv,
	       "[{\"name\": \"a,b\"}, {\"name\": \"say \\\"a\\\"\"}, {\"name\": \"a\\nb\"}]",
	       "name,nodes,bytes,leader,drains\n"
	       "\"a,b\",,,,\n"
	       "\"say \"\"a\"\"\",,,,\n"
	       "\"a\nb\",,,,\n");
}

static void text_is_no_formula_in_a_spreadsheet(void **state)
{
	(void)state;
	expect(as_csv,
	       "[{\"name\": \"=cmd|'/c calc'!A1\", \"bytes\": -5}, {\"name\": \"+1,2\"}, "
	       "{\"name\": \"-x\"}, {\"name\": \"@a\"}, {\"name\": \"\\t=1\"}, {\"name\": "
	       "\"＝1\"}, "
	       "{\"name\": \"a;=1\"}, {\"name\": \"a=1\"}]",
	       "name,nodes,bytes,leader,drains\n"
	       "'=cmd|'/c calc'!A1,,-5,,\n"
	       "\"'+1,2\",,,,\n"
	       "'-x,,,,\n"
	       "'@a,,,,\n"
	       "\"'\t=1\",,,,\n"
	       "'＝1,,,,\n"
	       "\"a;=1\",,,,\n"
	       "a=1,,,,\n");
}

static void numbers_stay_numbers_and_the_mark_is_reversible(void **state)
{
	static const char *const fields[][2] = {
		{"-70", "-70"},	 {"+.5", "+.5"},    {"-1.5E-3", "-1.5E-3"},  {"-", "'-"},
		{"-.", "'-."},	 {"-1+1", "'-1+1"}, {"-1e", "'-1e"},	     {"-e1", "'-e1"},
		{"--1", "'--1"}, {"-inf", "'-inf"}, {"-1e1+A1", "'-1e1+A1"}, {"=1", "'=1"},
		{"'=1", "''=1"}, {"it's", "it's"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++) {
		char rows[64];
		char wanted[64];

		(void)snprintf(rows, sizeof(rows), "[{\"name\": \"%s\"}]", fields[i][0]);
		(void)snprintf(wanted, sizeof(wanted), "name,nodes,bytes,leader,drains\n%s,,,,\n",
			       fields[i][1]);
		expect(as_csv, rows, wanted);
	}
}

/* A daemon that is not ours, or a proxy before it, may answer anything. */
static void rows_of_strangers_do_no_harm(void **state)
{
	static const char rows[] = "[7, {\"name\": {\"a\": 1}, \"nodes\": [\"x\", 0, 99999, -1], "
				   "\"bytes\": -5, \"leader\": \"x\", \"drains\": 1.5}]";

	(void)state;
	expect(as_csv, rows,
	       "name,nodes,bytes,leader,drains\n"
	       ",,,,\n"
	       ",0 0 99999 -1,-5,x,1.5\n");
	expect(as_table, rows,
	       "NAME  NODES  SIZE  LEADER  DRAINS\n"
	       "-     ?         ?    none  ?\n"
	       "?     -       0 B    none  1.5\n");
}

/* ---- the table ---- */

static const struct ctl_row_column text_columns[] = {
	{"NAME", "name", CTL_ROW_WORD, 0},
	{"COUNT", "count", CTL_ROW_NUMBER, 0},
	{"EXTRA", "extra", CTL_ROW_NUMBER, 1},
	{"LAST", "last", CTL_ROW_WORD, 2},
	{0},
};

/* What rows look like within `cells`. */
static void expect_within(const char *rows_text, unsigned cells, const char *expected)
{
	json_t *rows = json_loads(rows_text, 0, NULL);
	char *text = NULL;
	size_t size = 0;
	FILE *stream = open_memstream(&text, &size);

	assert_non_null(rows);
	assert_non_null(stream);
	ctl_rows_print_table(text_columns, rows, stream, cells);
	assert_int_equal(fclose(stream), 0);
	assert_string_equal(text, expected);
	free(text);
	json_decref(rows);
}

static const char two_rows[] =
	"[{\"name\": \"a\", \"count\": 1, \"extra\": \"x\", \"last\": \"end\"},"
	" {\"name\": \"größer\", \"count\": 12345, \"extra\": \"yy\", \"last\": \"\"}]";

static void numbers_stand_to_the_right_and_accents_count_as_one(void **state)
{
	(void)state;
	expect_within(two_rows, 0,
		      "NAME    COUNT  EXTRA  LAST\n"
		      "a           1      x  end\n"
		      "größer  12345     yy  \n");
}

static void the_most_optional_column_goes_first(void **state)
{
	(void)state;
	expect_within(two_rows, 25,
		      "NAME    COUNT  EXTRA\n"
		      "a           1      x\n"
		      "größer  12345     yy\n");
	expect_within(two_rows, 19,
		      "NAME    COUNT\n"
		      "a           1\n"
		      "größer  12345\n");
}

static void the_widest_text_is_cut_when_nothing_else_is_left(void **state)
{
	(void)state;
	expect_within(two_rows, 11,
		      "NAME  COUNT\n"
		      "a         1\n"
		      "grö…  12345\n");
}

static void a_table_without_rows_has_its_titles(void **state)
{
	(void)state;
	expect_within("[]", 0, "NAME  COUNT  EXTRA  LAST\n");
}

/* Names come from users and from other machines. */
static void a_cell_is_text_and_one_line(void **state)
{
	(void)state;
	expect_within("[{\"name\": \"a\\u001b[2J\\nb\", \"count\": 1, \"extra\": \"\\u009b\", "
		      "\"last\": \"x\"}]",
		      0,
		      "NAME       COUNT     EXTRA  LAST\n"
		      "a^[[2J^Jb      1  <U+009B>  x\n");
}

static void cells_are_counted_not_bytes(void **state)
{
	(void)state;
	assert_int_equal(ctl_terminal_cells("abc", 3), 3);
	assert_int_equal(ctl_terminal_cells("µs", strlen("µs")), 2);
	assert_int_equal(ctl_terminal_cells("日本", strlen("日本")), 4);
	assert_int_equal(ctl_terminal_cells("e\u0301", strlen("e\u0301")), 1);
	assert_int_equal(ctl_terminal_cells("\xff\xc3", 2), 2);
	assert_int_equal(ctl_terminal_fit("日本", 3), 3);
	assert_int_equal(ctl_terminal_fit("abc", 10), 3);
}

static void a_file_gets_no_colours(void **state)
{
	FILE *file = tmpfile();

	(void)state;
	assert_non_null(file);
	assert_string_equal(ctl_terminal_style(file, CTL_STYLE_BAD), "");
	assert_int_equal(ctl_terminal_columns(file), 0);
	assert_int_equal(fclose(file), 0);
}

static void rows_sort_by_two_columns_with_numbers_in_order(void **state)
{
	const struct ctl_row_column names[] = {{.key = "log"}, {.key = "group"}};
	const char *form = "[{s:s}, {s:s, s:s}, {s:s, s:s}]";
	json_t *rows =
		json_pack(form, "log", "t10", "log", "t9", "group", "b", "log", "t9", "group", "a");
	json_t *before = json_copy(rows);

	(void)state;
	ctl_rows_sort(names, rows);
	for (size_t r = 0; r < 3; r++)
		assert_ptr_equal(json_array_get(rows, r), json_array_get(before, 2 - r));
	json_decref(rows);
	json_decref(before);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_table_is_for_a_person_and_csv_is_exact),
		cmocka_unit_test(what_is_not_known_is_told_from_what_is_not_there),
		cmocka_unit_test(commas_quotes_and_lines_survive_csv),
		cmocka_unit_test(text_is_no_formula_in_a_spreadsheet),
		cmocka_unit_test(numbers_stay_numbers_and_the_mark_is_reversible),
		cmocka_unit_test(rows_of_strangers_do_no_harm),
		cmocka_unit_test(numbers_stand_to_the_right_and_accents_count_as_one),
		cmocka_unit_test(the_most_optional_column_goes_first),
		cmocka_unit_test(the_widest_text_is_cut_when_nothing_else_is_left),
		cmocka_unit_test(a_table_without_rows_has_its_titles),
		cmocka_unit_test(a_cell_is_text_and_one_line),
		cmocka_unit_test(cells_are_counted_not_bytes),
		cmocka_unit_test(a_file_gets_no_colours),
		cmocka_unit_test(rows_sort_by_two_columns_with_numbers_in_order),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

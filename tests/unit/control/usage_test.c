/* Command lines that are in order. What is refused ends the process: tests/unit/cli/usage.sh. */
#include "consensus/base/types.h"
#include "control/shared/base/usage.h"

#include "tests/unit/unit.h"

#include <string.h>

struct fields {
	const char *first;
	const char *rest; /* the last one of several */
	unsigned rests;
	const char *text;
	uint64_t number;
	qr_node node;
	bool quick;
	bool slow;
	bool checked;
};

static void read_rest(void *field, char *text, struct argp_state *state)
{
	struct fields *fields = field;

	(void)state;
	fields->rest = text;
	fields->rests++;
}

static void check(void *context, const struct argp_state *state)
{
	struct fields *fields = context;

	(void)state;
	fields->checked = true;
}

#define AT(field) offsetof(struct fields, field)

static const struct ctl_usage_item words[] = {
	{NULL, 0, "FIRST", "which one?", AT(first), NULL},
	{"number", 'n', "N", "a number", AT(number), ctl_usage_number},
	{NULL, 0, "[REST...]", NULL, 0, read_rest},
	{0},
};
static const struct ctl_usage_item others[] = {
	{"quick", 'q', NULL, "be quick", AT(quick), NULL},
	{"slow", 0, NULL, "be slow", AT(slow), NULL},
	{"text", 0, "TEXT", "say so", AT(text), NULL},
	{"node", 0, "NODE", "there", AT(node), ctl_usage_node},
	{0},
};

static struct fields read_line(int argc, const char *const *argv)
{
	const struct ctl_usage usage = {.items = {words, others}, .check = check};
	struct fields fields = {.number = 7};
	char line[16][16];
	char *copies[17] = {NULL};

	for (int i = 0; i < argc; i++) {
		strcpy(line[i], argv[i]);
		copies[i] = line[i];
	}
	ctl_usage_read(&usage, argc, copies, &fields, NULL);
	/* the copies are gone: what they said counts */
	fields.first = fields.first != NULL ? argv[1] : NULL;
	assert_true(fields.checked);
	return fields;
}

static void what_is_left_out_stays(void **state)
{
	static const char *const line[] = {"program", "one"};
	struct fields fields = read_line(2, line);

	(void)state;
	assert_string_equal(fields.first, "one");
	assert_int_equal(fields.number, 7);
	assert_int_equal(fields.rests, 0);
	assert_false(fields.quick || fields.slow);
	assert_null(fields.text);
}

static void options_stand_anywhere(void **state)
{
	static const char *const line[] = {"program",  "one",	"-q",	 "two",
					   "--number", "1,234", "three", "--slow",
					   "--node",   "63",	"four"};
	struct fields fields = read_line(11, line);

	(void)state;
	assert_int_equal(fields.number, 1234);
	assert_int_equal(fields.node, 63);
	assert_int_equal(fields.rests, 3); /* the last word stands for all others */
	assert_true(fields.quick && fields.slow);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(what_is_left_out_stays),
		cmocka_unit_test(options_stand_anywhere),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

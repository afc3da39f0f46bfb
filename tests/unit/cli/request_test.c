/*
 * The options that actions give their commands, with seeded random values. A line is either refused
 * as wrong usage, or yields a member of the field's type and range. A refusal ends the process, so
 * a child reads each line.
 */
#include "control/cli/request.h"

#include "consensus/base/prng.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "tests/unit/unit.h"

#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define ROUNDS 12 /* for each option */
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

static const struct ctl_action *const actions[] = {
#define ROW(name, ...) &ctl_action_##name,
#include "control/shared/api/actions.inc"
};

static const char *const pieces[] = {
	"",
	"0",
	"1",
	"7",
	"63",
	"64",
	"4294967296",
	"9223372036854775807",
	"18446744073709551616",
	"-",
	",",
	" ",
	".",
	"|",
	"s",
	"ms",
	"d",
	"G",
	"on",
	"off",
	"none",
	"raft",
	"@",
	"%s",
	"é",
	"\xff",
	"\033[2J",
	"\n",
};

static bool is_clean_text(const json_t *value)
{
	return json_is_string(value) && ctl_json_is_clean(json_string_value(value));
}

static bool is_in_range(const json_t *value, uint64_t min, uint64_t max)
{
	uint64_t number = (uint64_t)json_integer_value(value);

	return json_is_integer(value) && number >= min && number <= max && number <= INT64_MAX;
}

static bool fits(const struct ctl_field *field, const json_t *value)
{
	const struct ctl_option *option = field->option;
	uint64_t max = option->max != 0 ? option->max : field->max != 0 ? field->max : INT64_MAX;
	bool is_good = json_is_array(value);

	if (json_is_null(value))
		return field->none;
	if (option->unit == CTL_UNIT_SETTING)
		return is_clean_text(value) || is_in_range(value, 0, max);
	if (field->kind == CTL_FIELD_FLAG)
		return json_is_boolean(value);
	if (field->kind == CTL_FIELD_WHOLE)
		return is_in_range(value, option->min, max);
	if (field->kind != CTL_FIELD_NODES && field->kind != CTL_FIELD_LIST)
		return is_clean_text(value);
	for (size_t i = 0; i < json_array_size(value); i++) {
		is_good &= field->kind == CTL_FIELD_NODES
				   ? is_in_range(json_array_get(value, i), 1, QR_NODE_MAX)
				   : is_clean_text(json_array_get(value, i));
	}
	return is_good;
}

/* A refusal frees nothing, so the child must not reach the sanitizer's check for leaks. */
static void leave(int status, void *context)
{
	(void)context;
	_exit(status);
}

static int read_line(const struct ctl_action *action, const struct ctl_field *field, char *text)
{
	struct ctl_arguments arguments = {0};
	struct ctl_usage usage = {.doc = ""};
	char *argv[5] = {"quorate"};
	int argc = 1;
	json_t *value;

	ctl_request_add_items(&(struct ctl_verb){.action = action}, &usage);
	if (field->option->name == NULL) {
		argv[argc++] = "--";
		argv[argc++] = text;
	} else {
		argv[argc++] = ctl_heap_print("--%s=%s", field->option->name, text);
		if (ctl_usage_word(&usage, 0) != NULL)
			argv[argc++] = ctl_heap_print("on");
	}
	ctl_usage_read(&usage, argc, argv, &arguments, NULL);
	value = json_object_get(arguments.body, field->name);
	if (value == NULL)
		value = json_object_get(arguments.query, field->name);
	return fits(field, value) ? CTL_EXIT_OK : CTL_EXIT_FAILED;
}

static bool accepts(const struct ctl_action *action, const struct ctl_field *field, char *text)
{
	pid_t child = fork();
	int status;

	assert_true(child >= 0);
	if (child == 0) {
		(void)on_exit(leave, NULL);
		(void)close(STDERR_FILENO);
		_exit(read_line(action, field, text));
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	if (!WIFEXITED(status) ||
	    (WEXITSTATUS(status) != CTL_EXIT_OK && WEXITSTATUS(status) != CTL_EXIT_USAGE))
		fail_msg("%s, %s = '%s': status %#x", action->id, field->name, text, status);
	return WEXITSTATUS(status) == CTL_EXIT_OK;
}

struct search {
	struct qr_prng prng;
	unsigned accepted;
	unsigned refused;
};

static void try_fields(struct search *search, const struct ctl_action *action,
		       const struct ctl_field *field)
{
	for (; field != NULL && field->name != NULL; field++) {
		if (field->option == NULL || field->option->value == NULL)
			continue;
		for (unsigned round = 0; round < ROUNDS; round++) {
			char *text = NULL;

			for (unsigned i = 0; i <= round % 3; i++) {
				ctl_heap_add(&text, "%s",
					     pieces[qr_prng_below(&search->prng, COUNT(pieces))]);
			}
			++*(accepts(action, field, text) ? &search->accepted : &search->refused);
			free(text);
		}
	}
}

static void a_value_is_refused_or_fits_its_field(void **state)
{
	struct search search = {0};

	(void)state;
	qr_prng_init(&search.prng, 1);
	for (size_t i = 0; i < COUNT(actions); i++) {
		if (actions[i]->body != NULL)
			try_fields(&search, actions[i], actions[i]->body->fields);
		try_fields(&search, actions[i], actions[i]->parameters);
	}
	assert_true(search.accepted > 100);
	assert_true(search.refused > 100);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_value_is_refused_or_fits_its_field)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

#include "control/shared/base/json.h"
#include "control/shared/base/plain.h"

#include "tests/unit/unit.h"

#include <pty.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static void expect_text(const char *text, size_t size_bytes, const char *expected)
{
	size_t plain_bytes;
	char *plain = ctl_plain_text(text, size_bytes, &plain_bytes);

	assert_string_equal(plain, expected);
	assert_int_equal(plain_bytes, strlen(expected));
	free(plain);
}

#define EXPECT_TEXT(text, expected) expect_text(text, sizeof(text) - 1, expected)

static void what_a_terminal_obeys_is_shown(void **state)
{
	(void)state;
	EXPECT_TEXT("\033]0;title\007\033[2J", "^[]0;title^G^[[2J");
	EXPECT_TEXT("a\rb\bc\177d\0e", "a^Mb^Hc^?d^@e");
	EXPECT_TEXT("\302\2332J", "<U+009B>2J");
	EXPECT_TEXT("\2332J", "<9B>2J");
	EXPECT_TEXT("\342\200\256txt.exe", "<U+202E>txt.exe");
}

static void text_stays_as_it_is(void **state)
{
	(void)state;
	EXPECT_TEXT("one\n\ttwo", "one\n\ttwo");
	EXPECT_TEXT("größer 日本 😀 \302\240", "größer 日本 😀 \302\240");
	EXPECT_TEXT("", "");
}

/* A lenient terminal would decode them to U+009B. */
static void forms_that_are_too_long_are_no_characters(void **state)
{
	(void)state;
	EXPECT_TEXT("\340\202\233", "<E0><82><9B>");
	EXPECT_TEXT("\360\200\202\233", "<F0><80><82><9B>");
	EXPECT_TEXT("\355\240\200\302", "<ED><A0><80><C2>");
}

static void a_name_stays_on_its_line(void **state)
{
	char *line = ctl_plain_line("a\nb\tc");

	(void)state;
	assert_string_equal(line, "a^Jb^Ic");
	free(line);
}

/* Any bytes: nothing is left that a terminal obeys, and what is plain already does not change. */
static void random_bytes_become_plain_once(void **state)
{
	uint32_t random = 1;

	(void)state;
	for (int round = 0; round < 2000; round++) {
		char bytes[64];
		size_t once_bytes;
		size_t twice_bytes;
		char *once;
		char *twice;

		for (size_t i = 0; i < sizeof(bytes); i++) {
			random = random * 1664525u + 1013904223u;
			bytes[i] = (char)(random >> 24);
		}
		once = ctl_plain_text(bytes, (size_t)round % sizeof(bytes), &once_bytes);
		for (size_t i = 0; i < once_bytes; i++)
			assert_true((unsigned char)once[i] >= ' ' || strchr("\n\t", once[i]));
		twice = ctl_plain_text(once, once_bytes, &twice_bytes);
		assert_int_equal(once_bytes, twice_bytes);
		assert_memory_equal(once, twice, once_bytes);
		free(once);
		free(twice);
	}
}

/* Only a terminal obeys: a file gets what there was. */
static void a_terminal_gets_plain_text_and_a_file_all_of_it(void **state)
{
	json_t *event = json_pack("{s:s, s:i}", "by", "a\033[2Jb\n", "offset", 7);
	FILE *file = tmpfile();
	FILE *terminal;
	int ours;
	int theirs;

	(void)state;
	assert_int_equal(openpty(&ours, &theirs, NULL, NULL, NULL), 0);
	terminal = fdopen(theirs, "w");
	assert_non_null(terminal);
	assert_non_null(file);
	ctl_json_make_plain(event, file);
	assert_string_equal(json_string_value(json_object_get(event, "by")), "a\033[2Jb\n");
	ctl_json_make_plain(event, terminal);
	assert_string_equal(json_string_value(json_object_get(event, "by")), "a^[[2Jb^J");
	assert_int_equal(json_integer_value(json_object_get(event, "offset")), 7);
	json_decref(event);
	assert_int_equal(fclose(file), 0);
	assert_int_equal(fclose(terminal), 0);
	assert_int_equal(close(ours), 0);
}

static void json_escapes_what_a_terminal_obeys(void **state)
{
	json_t *value = json_pack("[s, s]", "a\177\302\2332J\342\200\256", "ü\033");
	char *text = ctl_json_text(value, JSON_COMPACT);
	json_t *again = json_loads(text, 0, NULL);

	(void)state;
	assert_string_equal(text, "[\"a\\u007F\\u009B2J\\u202E\",\"ü\\u001B\"]");
	assert_true(json_equal(value, again));
	assert_null(ctl_json_text(NULL, 0));
	free(text);
	json_decref(again);
	json_decref(value);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(what_a_terminal_obeys_is_shown),
		cmocka_unit_test(text_stays_as_it_is),
		cmocka_unit_test(forms_that_are_too_long_are_no_characters),
		cmocka_unit_test(a_name_stays_on_its_line),
		cmocka_unit_test(random_bytes_become_plain_once),
		cmocka_unit_test(a_terminal_gets_plain_text_and_a_file_all_of_it),
		cmocka_unit_test(json_escapes_what_a_terminal_obeys),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

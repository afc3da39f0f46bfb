/* The plan of a change of members, as a person sees it. */
#include "control/shared/membership/change.h"

#include "tests/unit/unit.h"

#include <pty.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static char name[] = "a\033[2Jb/0";

/* What a stream gets of a plan that changes nothing, and of one that is refused. */
static void print(FILE *stream)
{
	const struct ctl_member_order order = {.log = "a"};
	const struct ctl_member_view view = {.source = 2};
	struct ctl_member_work work = {.name = name, .reached = true};

	ctl_member_report_plan(stream, &order, &work, &view, NULL);
	work.reached = false;
	ctl_member_report_plan(stream, &order, &work, &view, "log 'a\033[2Jb' is gone");
	assert_int_equal(fflush(stream), 0);
}

static void a_terminal_gets_names_that_it_does_not_obey(void **state)
{
	char shown[1024] = "";
	size_t size = 0;
	ssize_t got;
	FILE *terminal;
	int ours;
	int theirs;

	(void)state;
	assert_int_equal(openpty(&ours, &theirs, NULL, NULL, NULL), 0);
	terminal = fdopen(theirs, "w");
	assert_non_null(terminal);
	print(terminal);
	assert_int_equal(fclose(terminal), 0);
	do {
		got = read(ours, shown + size, sizeof(shown) - 1 - size);
		size += got > 0 ? (size_t)got : 0;
	} while (got > 0);
	assert_null(strchr(shown, '\033'));
	assert_non_null(strstr(shown, "a^[[2Jb/0: led by node 2"));
	assert_non_null(strstr(shown, "refused: log 'a^[[2Jb' is gone"));
	assert_int_equal(close(ours), 0);
}

static void a_file_gets_names_as_they_are(void **state)
{
	char *text = NULL;
	size_t size = 0;
	FILE *file = open_memstream(&text, &size);

	(void)state;
	assert_non_null(file);
	print(file);
	assert_int_equal(fclose(file), 0);
	assert_non_null(strstr(text, "a\033[2Jb/0: led by node 2\n  nothing to do\n"));
	free(text);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_terminal_gets_names_that_it_does_not_obey),
		cmocka_unit_test(a_file_gets_names_as_they_are),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

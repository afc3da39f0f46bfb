#include "control/cli/config/config_problems.h"
#include "control/shared/base/json.h"

#include "tests/unit/unit.h"

#include <string.h>

static json_t *problems;
static struct dp_config config;

static size_t find(const char *text)
{
	json_decref(problems);
	problems = ctl_config_problems_find(text, "a.ini", &config);
	return json_array_size(problems);
}

static void expect(unsigned at, unsigned line, const char *part)
{
	const json_t *problem = json_array_get(problems, at);

	assert_int_equal(json_integer_value(json_object_get(problem, "line")), line);
	assert_non_null(strstr(ctl_json_word(problem, "text"), part));
}

static void a_sound_file_has_none(void **state)
{
	(void)state;
	assert_int_equal(find("[cluster]\nname = a\n[node 1]\ndata = /x\n[log b]\n"), 0);
	assert_string_equal(config.cluster, "a");
	assert_int_equal(config.node_count, 1);
}

static void all_problems_are_found_each_at_its_line(void **state)
{
	(void)state;
	assert_int_equal(find("[cluster]\nnam = a\n\n  [node 1]\ndata = /x\nhost = 7\n"
			      "[storage]\nsegment = 3Q\nnonsense\n"),
			 4);
	expect(0, 2, "did you mean 'name'?");
	expect(1, 6, "host = '7'");
	expect(2, 8, "segment = '3Q'");
	expect(3, 9, "fix the line");
}

/* Its keys are not taken for those of the section before. */
static void a_section_that_means_nothing_goes_as_a_whole(void **state)
{
	(void)state;
	assert_int_equal(find("[cluster]\nname = a\n\u00a0[nod 1]\ndata = /x\nvlan = 7\n[lig b]\n"),
			 2);
	expect(0, 3, "[nod 1]");
	expect(1, 6, "[lig b]");
}

static void what_needs_several_keys_comes_last(void **state)
{
	(void)state;
	assert_int_equal(find("[cluster]\nname = a\n"), 1);
	expect(0, 0, "there is no node");
}

/* An old code page: the path would not be the one that the editor shows. */
static void what_is_not_utf8_is_named(void **state)
{
	(void)state;
	assert_int_equal(find("# gr\xfc\xdf\n[node 1]\ndata = /gr\xf6\xdf"
			      "e\n[log b]\n"),
			 1);
	expect(0, 3, "a.ini:3: holds a character that is not UTF-8");
	assert_int_equal(find("# gr\xfc\xdf\n[node 1]\ndata = /größe\n[log b]\n"), 0);
}

static void there_is_an_end_to_it(void **state)
{
	char text[4096] = "";

	(void)state;
	for (unsigned i = 0; i < 2 * CTL_CONFIG_PROBLEMS_MAX; i++)
		strcat(text, "nonsense\n");
	assert_int_equal(find(text), CTL_CONFIG_PROBLEMS_MAX);
	json_decref(problems);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_sound_file_has_none),
		cmocka_unit_test(all_problems_are_found_each_at_its_line),
		cmocka_unit_test(a_section_that_means_nothing_goes_as_a_whole),
		cmocka_unit_test(what_needs_several_keys_comes_last),
		cmocka_unit_test(what_is_not_utf8_is_named),
		cmocka_unit_test(there_is_an_end_to_it),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

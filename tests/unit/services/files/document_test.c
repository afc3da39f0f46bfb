/*
 * Files as people save them: each gives the same instances, or a message with its line and cause.
 */
#include "control/shared/services/document.h"

#include "control/shared/base/json.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define WEB "{\"service\": \"größe 𝄞\", \"port\": 80}"

static const char *refuse_port_1(const void *context, const char *address, uint16_t port)
{
	(void)context;
	(void)address;
	return port == 1 ? "closed" : NULL;
}

static const struct ctl_files_machine machine = {"10.0.0.1", refuse_port_1, NULL};

static void expect_web(const char *text)
{
	char *problem = NULL;
	json_t *instances = ctl_files_document_read(text, &machine, &problem);
	const json_t *web = json_array_get(instances, 0);

	if (problem != NULL)
		fail_msg("%s", problem);
	assert_int_equal(json_array_size(instances), 1);
	assert_string_equal(ctl_json_word(web, "service"), "größe 𝄞");
	assert_string_equal(ctl_json_word(web, "id"), "10.0.0.1:80");
	assert_int_equal(ctl_json_number(web, "remove_after_ms"), 0);
	json_decref(instances);
}

static void expect_problem(const char *text, const char *line, const char *cause)
{
	char *problem = NULL;

	assert_null(ctl_files_document_read(text, &machine, &problem));
	if (strstr(problem, line) == NULL || strstr(problem, cause) == NULL)
		fail_msg("'%s' lacks '%s' or '%s'", problem, line, cause);
	free(problem);
}

static void shapes(void **state)
{
	static const char *const texts[] = {WEB, "\r\n[\r\n" WEB "\r\n]\r\n",
					    "{\"instances\": [" WEB "]}"};

	(void)state;
	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
		expect_web(texts[i]);
}

static void mistakes(void **state)
{
	static const char *const rows[][3] = {
		{" \n", "line 1", "empty"},
		{"{\n\"service\": \"gr\xf6\xdf\"}", "line 2", "save it as UTF-8"},
		{"{\n\"service\": \"a\",\n\"port\": 80,\n}", "line 4", "remove the comma"},
		{"{\n// the shop\n}", "line 2", "no comments"},
		{"```json\n" WEB, "line 1", "code fence"},
		{"{'service': 'a'}", "line 1", "straight double quotes"},
		{"{“service”: 1}", "line 1", "straight double quotes"},
		{"{\xc2\xa0\"service\": 1}", "line 1", "no-break space"},
		{"{\n\"service\": \"a", "line 2", "ends too early"},
		{WEB "\n" WEB, "line 2", "one list"},
		{"{\"port\": 1,\n\"port\": 2}", "line 2", "each member once"},
		{"[" WEB ",\n\n 7]", "line 3", "is an object"},
		{"[" WEB "\n,\n" WEB "]", "line 3", "twice"},
		{"{\"instances\": [\n" WEB ",\n{\"service\": \"a\"}]}", "line 3",
		 "'port' is missing"},
		{"\n{\"service\": \"a\", \"prot\": 80}", "line 2", "'port'"},
		{"{\"service\": \"a\", \"port\": 1}", "line 1", "10.0.0.1 is closed"},
		{"{\"service\": \"a\", \"port\": 2, \"remove_after\": \"1h\"}", "line 1",
		 "as long as"},
		{"{\"service\": \"a\", \"port\": 2, \"check\": {\"kind\": \"ttl\", \"ttl\": "
		 "\"1s\"}}",
		 "line 1", "renew"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		expect_problem(rows[i][0], rows[i][1], rows[i][2]);
	}
}

static void no_beginning_of_a_file_counts(void **state)
{
	static const char text[] = "[" WEB ", {\"service\": \"a\", \"port\": 8080}]";

	(void)state;
	for (size_t i = 0; i < strlen(text); i++)
		expect_problem(strndupa(text, i), "line 1", "");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(shapes),
		cmocka_unit_test(mistakes),
		cmocka_unit_test(no_beginning_of_a_file_counts),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

#include "control/cli/config/context.h"

#include "tests/unit/unit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static char home[] = "/tmp/quorate-context-XXXXXX";

static int set_up(void **state)
{
	(void)state;
	if (mkdtemp(home) == NULL)
		return -1;
	return setenv("XDG_CONFIG_HOME", home, 1); /* NOLINT(concurrency-mt-unsafe) */
}

static int tear_down(void **state)
{
	char path[128];

	(void)state;
	(void)snprintf(path, sizeof(path), "%s/quorate/contexts.ini", home);
	(void)unlink(path);
	(void)snprintf(path, sizeof(path), "%s/quorate", home);
	(void)rmdir(path);
	return rmdir(home);
}

static void write_file(const char *text)
{
	char path[128];
	FILE *file;

	(void)snprintf(path, sizeof(path), "%s/quorate", home);
	(void)mkdir(path, 0700);
	(void)snprintf(path, sizeof(path), "%s/quorate/contexts.ini", home);
	file = fopen(path, "we");
	assert_non_null(file);
	assert_true(fputs(text, file) >= 0);
	assert_int_equal(fclose(file), 0);
}

static void no_file_is_no_context(void **state)
{
	struct dp_contexts contexts;

	(void)state;
	assert_int_equal(ctl_contexts_load(&contexts), CTL_EXIT_OK);
	assert_int_equal(contexts.count, 0);
	assert_null(contexts.used);
	dp_contexts_fini(&contexts);
}

static void what_was_kept_comes_back(void **state)
{
	struct dp_contexts contexts;

	(void)state;
	assert_int_equal(ctl_contexts_load(&contexts), CTL_EXIT_OK);
	contexts.all = calloc(2, sizeof(*contexts.all));
	contexts.all[contexts.count++] =
		(struct dp_context){.name = "prod",
				    .endpoints = "10.0.0.1:7000,10.0.0.2:7000",
				    .cluster = "p",
				    .ca = "/etc/ssl/ours.pem"};
	contexts.all[contexts.count++] =
		(struct dp_context){.name = "lab", .config = "/a = b/quorate.ini"};
	contexts.used = "lab";
	assert_int_equal(ctl_contexts_save(&contexts), CTL_EXIT_OK);
	dp_contexts_fini(&contexts);

	assert_int_equal(ctl_contexts_load(&contexts), CTL_EXIT_OK);
	assert_int_equal(contexts.count, 2);
	assert_string_equal(contexts.used, "lab");
	assert_string_equal(ctl_contexts_need(&contexts, "prod")->endpoints,
			    "10.0.0.1:7000,10.0.0.2:7000");
	assert_string_equal(ctl_contexts_need(&contexts, "prod")->cluster, "p");
	assert_string_equal(ctl_contexts_need(&contexts, "prod")->ca, "/etc/ssl/ours.pem");
	assert_null(ctl_contexts_need(&contexts, "prod")->config);
	assert_string_equal(ctl_contexts_need(&contexts, "lab")->config, "/a = b/quorate.ini");
	assert_null(ctl_contexts_need(&contexts, "pro"));
	dp_contexts_fini(&contexts);
}

static void people_write_the_file_as_well(void **state)
{
	struct dp_contexts contexts;

	(void)state;
	write_file("\xef\xbb\xbfuse = \"prod\"\r\n\r\n[ prod ] # ours\r\n"
		   "Endpoints\u00a0= “10.0.0.1:7000” ; one\r\ncluster = p # c\r\napi =\r\n"
		   "config = \"/a #b/q.ini\"\r\n");
	assert_int_equal(ctl_contexts_load(&contexts), CTL_EXIT_OK);
	assert_string_equal(contexts.used, "prod");
	assert_int_equal(ctl_contexts_save(&contexts), CTL_EXIT_OK);
	dp_contexts_fini(&contexts);
	assert_int_equal(ctl_contexts_load(&contexts), CTL_EXIT_OK);
	assert_int_equal(contexts.count, 1);
	assert_string_equal(ctl_contexts_need(&contexts, "prod")->endpoints, "10.0.0.1:7000");
	assert_string_equal(ctl_contexts_need(&contexts, "prod")->cluster, "p");
	assert_string_equal(ctl_contexts_need(&contexts, "prod")->config, "/a #b/q.ini");
	assert_null(ctl_contexts_need(&contexts, "prod")->api);
	dp_contexts_fini(&contexts);
}

static void only_the_last_section_of_a_name_counts(void **state)
{
	struct dp_contexts contexts;

	(void)state;
	write_file("[a]\napi = old\n[b]\nca = b.pem\n[a]\ncluster = new\n");
	assert_int_equal(ctl_contexts_load(&contexts), CTL_EXIT_OK);
	assert_int_equal(contexts.count, 2);
	assert_string_equal(ctl_contexts_need(&contexts, "a")->cluster, "new");
	assert_null(ctl_contexts_need(&contexts, "a")->api);
	assert_null(ctl_contexts_need(&contexts, "a")->ca);
	assert_string_equal(ctl_contexts_need(&contexts, "b")->ca, "b.pem");
	dp_contexts_fini(&contexts);
}

static void what_means_nothing_is_refused(void **state)
{
	static const char *const lines[] = {
		"nonsense", "colour = red\n", "[a]\ncolour = red\n", "[a/b]\n",
		"[]\n",	    "[a]\nuse = b\n", "cluster=x",	     "[a",
		"="};

	(void)state;
	for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
		struct dp_contexts contexts;

		write_file(lines[i]);
		assert_int_equal(ctl_contexts_load(&contexts), CTL_EXIT_USAGE);
		dp_contexts_fini(&contexts);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(no_file_is_no_context),
		cmocka_unit_test(what_was_kept_comes_back),
		cmocka_unit_test(people_write_the_file_as_well),
		cmocka_unit_test(only_the_last_section_of_a_name_counts),
		cmocka_unit_test(what_means_nothing_is_refused),
	};

	return cmocka_run_group_tests(tests, set_up, tear_down);
}

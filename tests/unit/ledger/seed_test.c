/* Where a configuration disagrees with the control state, and what ends that. */
#include "control/daemon/ledger/seed.h"

#include "tests/unit/control/records.h"
#include "tests/unit/unit.h"

#include <stdlib.h>
#include <string.h>

#define NODES                                                                                      \
	"[control]\nnodes = 1\n[node 1]\ndata = /1\n[node 2]\ndata = /2\n[node 3]\ndata = /3\n"
#define LOG "[log a]\nreplicas = 1,2\n"

static struct records records;
static struct dp_config config;

static void read_config(const char *text)
{
	struct dp_config_problem problem;

	dp_config_defaults(&config);
	assert_int_equal(dp_config_parse(&config, text, "t.ini", &problem), QR_OK);
	assert_int_equal(dp_config_finish(&config, &problem), QR_OK);
}

static int set_up(void **state)
{
	(void)state;
	records = (struct records){.state = ctl_state_create()};
	read_config(NODES LOG);
	ctl_seed_copy(records.state, &config);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	ctl_state_destroy(records.state);
	return 0;
}

/* What the daemon of node 1 says of this file: one line with `wanted` in it; NULL: nothing. */
static void expect(const char *text, const char *wanted)
{
	char *lines;

	read_config(text);
	lines = ctl_seed_compare(records.state, &config, 1);
	if (wanted == NULL) {
		assert_null(lines);
	} else if (lines == NULL || strstr(lines, wanted) == NULL ||
		   strcspn(lines, "\n") + 1 != strlen(lines)) {
		fail_msg("wanted %s: %s", wanted, lines != NULL ? lines : "nothing");
	}
	free(lines);
}

static void a_retention_is_the_files_until_it_is_altered(void **state)
{
	(void)state;
	expect(NODES LOG "retention_bytes = 2G\n", NULL);
	assert_true(records_apply(&records, "log.alter", "'name':'a','retention_bytes':1073741824")
			    .accepted);
	expect(NODES LOG "retention_bytes = 1G\nretention_age = 1d\n", NULL);
	expect(NODES LOG "retention_bytes = 2G\n", "uses 1G: write that into the file, or run "
						   "'quorate log alter a --retention-bytes 2G'");
	expect(NODES LOG, "'quorate log alter a --retention-bytes 0'");
}

static void how_a_log_began_does_not_change(void **state)
{
	(void)state;
	assert_true(records_apply(&records, "log.create", "'name':'b','placement':[[1]]").accepted);
	assert_true(records_apply(&records, "group.host", "'group':1,'nodes':[2,3]").accepted);
	expect(NODES LOG, NULL);
	expect(NODES "[log a]\nreplicas = 2,3\n", "replicas = 2,3, but the cluster uses 1,2");
	expect(NODES LOG "partitions = 2\n", "partitions = 2, but the cluster uses 1");
	expect(NODES, "run 'quorate log delete a'");
}

static void another_node_has_moved(void **state)
{
	(void)state;
	assert_true(records_apply(&records, "node.move", "'node':1,'host':'127.0.0.9:1'").accepted);
	assert_true(records_apply(&records, "node.add", "'host':'127.0.0.9:2','above':3").accepted);
	expect(NODES LOG, NULL);
	assert_true(
		records_apply(&records, "node.move", "'node':3,'host':'127.0.0.9:7300'").accepted);
	expect(NODES LOG, "run 'quorate node move 3 127.0.0.1:7300'");
	expect(NODES "host = 127.0.0.9:7300\n" LOG, NULL);
}

static void a_removed_node_needs_no_section(void **state)
{
	(void)state;
	assert_true(records_apply(&records, "node.drain", "'node':3").accepted);
	assert_true(records_apply(&records, "node.remove", "'node':3").accepted);
	expect(NODES LOG, "delete [node 3]");
	expect("[cluster]\nremoved = 3\n[node 1]\ndata = /1\n[node 2]\ndata = /2\n" LOG, NULL);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(a_retention_is_the_files_until_it_is_altered),
		TEST(how_a_log_began_does_not_change),
		TEST(another_node_has_moved),
		TEST(a_removed_node_needs_no_section),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

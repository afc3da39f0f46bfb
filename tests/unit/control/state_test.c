/* What governs a cluster, told as the records of a control log and what comes of them. */
#include "tests/unit/control/records.h"

#include "tests/unit/control/digest.h"
#include "tests/unit/unit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FIRST_VERSION 1024u /* partitions that it has */

static struct records begin(void)
{
	return (struct records){.state = ctl_state_create(), .at_ms = 1766000000000};
}

static void end(struct records *records)
{
	ctl_state_destroy(records->state);
}

static struct records records;

static int set_up(void **state)
{
	(void)state;
	records = begin();
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	end(&records);
	return 0;
}

static void expect_refused(struct ctl_outcome outcome, const char *problem, const char *says)
{
	const char *detail = outcome.detail != NULL ? outcome.detail : "";

	assert_false(outcome.accepted);
	assert_string_equal(outcome.problem, problem);
	if (strstr(detail, says) == NULL)
		fail_msg("'%s' does not say '%s'", detail, says);
	assert_non_null(outcome.values);
}

static uint64_t operation_of(struct ctl_outcome outcome)
{
	assert_true(outcome.accepted);
	assert_true(json_is_integer(json_object_get(outcome.values, "operation")));
	return (uint64_t)json_integer_value(json_object_get(outcome.values, "operation"));
}

static qr_group first_group(struct ctl_outcome outcome)
{
	assert_true(outcome.accepted);
	return (qr_group)json_integer_value(
		json_array_get(json_object_get(outcome.values, "groups"), 0));
}

/* ---- logs ---- */

static void a_log_is_made_and_its_groups_are_numbered(void **state)
{
	const struct ctl_state_log *log;
	struct ctl_outcome outcome;
	uint32_t partition = 9;

	(void)state;
	outcome = records_apply(&records, "log.create",
				"'name':'events','placement':[[1,2,3],[2,3,4]],'partitions':2,"
				"'durability':'quorum','retention_bytes':1000");
	assert_int_equal(first_group(outcome), 65536);
	assert_int_equal(json_array_size(json_object_get(outcome.values, "groups")), 2);
	assert_int_equal(outcome.offset, 0);
	assert_null(outcome.problem);

	log = ctl_state_find_log(records.state, "events");
	assert_non_null(log);
	assert_int_equal(log->partition_count, 2);
	assert_int_equal(log->partitions[1].group, 65537);
	assert_int_equal(log->partitions[1].founders, 0x1c);
	assert_int_equal(log->partitions[1].hosts, 0x1c);
	assert_int_equal(log->settings.retention_bytes, 1000);
	assert_int_equal(log->settings.retention_age_ms, 0);
	assert_ptr_equal(ctl_state_find_group(records.state, 65537, &partition), log);
	assert_int_equal(partition, 1);
	assert_null(ctl_state_find_group(records.state, 65538, &partition));
}

static void a_name_is_taken_once_and_has_to_be_one(void **state)
{
	char longest[66];

	(void)state;
	assert_true(records_apply(&records, "log.create", "'name':'a','placement':[[1]]").accepted);
	expect_refused(records_apply(&records, "log.create", "'name':'a','placement':[[1]]"),
		       "log-exists", "log 'a' exists already: choose another name");
	expect_refused(records_apply(&records, "log.create", "'name':'_a','placement':[[1]]"),
		       "bad-name", "'_a' cannot be the name of a log: use");
	expect_refused(records_apply(&records, "log.create", "'name':'','placement':[[1]]"),
		       "bad-name", "use 1 to 63");
	expect_refused(records_apply(&records, "log.create", "'name':'a b','placement':[[1]]"),
		       "bad-name", "");
	memset(longest, 'x', 64);
	longest[64] = '\0';
	expect_refused(
		records_apply(&records, "log.create", "'name':'%s','placement':[[1]]", longest),
		"bad-name", "xxx...'");
	longest[63] = '\0';
	assert_true(records_apply(&records, "log.create", "'name':'%s','placement':[[1]]", longest)
			    .accepted);
	assert_int_equal(ctl_state_log_count(records.state), 2);
}

static void a_placement_names_founders_for_each_partition(void **state)
{
	static const char *const wrong[] = {
		"'placement':[]",
		"'placement':7",
		"'placement':[[1,2],[]]",
		"'placement':[[1,1]]",
		"'placement':[[0]]",
		"'placement':[[64]]",
		"'placement':[[1.0]]",
		"'placement':[[1,2,3,4,5,6,7,8]]",
		"'placement':[[1]],'partitions':2",
		"'placement':[[1]],'partitions':-1",
		"'placement':[[1]],'durability':'memory'",
		"'placement':[[1]],'retention_bytes':1.5",
		"'placement':[[1]],'retention_age_ms':-1",
		"'placement':[[1]],'retention_byte':1",
		"'partitions':1",
	};
	uint64_t digest;

	(void)state;
	digest = ctl_state_digest(records.state);
	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
		expect_refused(records_apply(&records, "log.create", "'name':'a',%s", wrong[i]),
			       "bad-argument", "'");
	}
	assert_int_equal(ctl_state_log_count(records.state), 0);
	assert_int_not_equal(ctl_state_digest(records.state), digest); /* outcomes are remembered */
	assert_int_equal(
		first_group(records_apply(&records, "log.create", "'name':'a','placement':[[1]]")),
		65536);
}

static void a_deleted_logs_groups_are_not_given_out_again(void **state)
{
	(void)state;
	(void)records_apply(&records, "log.create", "'name':'a','placement':[[1],[1]]");
	(void)records_apply(&records, "log.create", "'name':'b','placement':[[1],[1]]");
	(void)records_apply(&records, "log.create", "'name':'c','placement':[[1]]");
	assert_false(ctl_state_is_deleted(records.state, 65538));
	assert_true(records_apply(&records, "log.delete", "'name':'b'").accepted);
	expect_refused(records_apply(&records, "log.delete", "'name':'b'"), "no-such-log",
		       "'quorate log list'");

	/* The name is free, the numbers are not; nor does a restart forget the last one. */
	assert_true(records_apply(&records, "log.delete", "'name':'c'").accepted);
	records_restart(&records);
	assert_int_equal(
		first_group(records_apply(&records, "log.create", "'name':'b','placement':[[2]]")),
		65541);
	assert_false(ctl_state_is_deleted(records.state, 65537));
	assert_true(ctl_state_is_deleted(records.state, 65538));
	assert_true(ctl_state_is_deleted(records.state, 65539));
	assert_true(ctl_state_is_deleted(records.state, 65540));
	assert_false(ctl_state_is_deleted(records.state, 65541));
	assert_false(ctl_state_is_deleted(records.state, 65542)); /* this state may be behind */
	assert_false(ctl_state_is_deleted(records.state, 7));	  /* of the configuration file */
}

/* Whoever asks has seen logs that this state does not know: the control log began anew. */
static void a_log_gets_a_number_above_the_one_proposed(void **state)
{
	(void)state;
	assert_int_equal(
		first_group(records_apply(&records, "log.create",
					  "'name':'a','placement':[[1],[1]],'group':70000")),
		70000);
	/* Two daemons have proposed the same. */
	assert_int_equal(first_group(records_apply(&records, "log.create",
						   "'name':'b','placement':[[1]],'group':70000")),
			 70002);
	assert_int_equal(ctl_state_group_next(records.state), 70003);
	expect_refused(records_apply(&records, "log.create",
				     "'name':'c','placement':[[1]],'group':4294967295"),
		       "groups-exhausted", "all group numbers");
	/* What lies between was never given out here, and may be anybody's. */
	assert_false(ctl_state_is_deleted(records.state, 65536));
	assert_false(ctl_state_is_deleted(records.state, 69999));
	assert_true(records_apply(&records, "log.delete", "'name':'a'").accepted);
	assert_false(ctl_state_is_deleted(records.state, 69999));
	assert_true(ctl_state_is_deleted(records.state, 70001));
}

static void the_newest_deleted_logs_are_remembered(void **state)
{
	(void)state;
	for (unsigned i = 0; i < CTL_STATE_DELETED_MAX + 2; i++) {
		(void)records_apply(&records, "log.create", "'name':'a','placement':[[1],[1]]");
		assert_true(records_apply(&records, "log.delete", "'name':'a'").accepted);
	}
	assert_false(ctl_state_is_deleted(records.state, 65536 + 3));
	assert_true(ctl_state_is_deleted(records.state, 65536 + 4));
	records_restart(&records);
	assert_false(ctl_state_is_deleted(records.state, 65536 + 3));
	assert_true(ctl_state_is_deleted(records.state, 65536 + 4));
}

static void a_log_that_is_not_known_is_taken_back(void **state)
{
	const struct ctl_state_log *log;

	(void)state;
	(void)records_apply(&records, "log.create", "'name':'new','placement':[[1]],'group':70000");
	expect_refused(records_apply(&records, "log.adopt",
				     "'name':'old','placement':[[1,2],[2]],'group':69999"),
		       "number-taken", "belongs to log new");
	assert_int_equal(
		first_group(records_apply(&records, "log.adopt",
					  "'name':'old','placement':[[1,2],[2]],'group':65540,"
					  "'hosts':[[2,3],[2]],'retention_bytes':7")),
		65540);
	records_restart(&records);
	log = ctl_state_find_log(records.state, "old");
	assert_non_null(log);
	assert_true(log->adopted);
	assert_int_equal(log->settings.retention_bytes, 7);
	assert_int_equal(log->partitions[0].founders, 0x6);
	assert_int_equal(log->partitions[0].hosts, 0xc);
	assert_int_equal(ctl_state_group_next(records.state), 70001);
	assert_false(ctl_state_find_log(records.state, "new")->adopted);

	/* Who was deleted does not come back. */
	assert_true(records_apply(&records, "log.delete", "'name':'old'").accepted);
	expect_refused(records_apply(&records, "log.adopt",
				     "'name':'old','placement':[[1]],'group':65541"),
		       "number-taken", "was deleted");
	expect_refused(
		records_apply(&records, "log.adopt", "'name':'old','placement':[[1]],'group':7"),
		"bad-argument", "configuration file");
	expect_refused(records_apply(&records, "log.adopt",
				     "'name':'old','placement':[[1]],'group':70100,'hosts':[]"),
		       "bad-argument", "'hosts'");
	/* Numbers go on behind it. */
	assert_int_equal(first_group(records_apply(&records, "log.adopt",
						   "'name':'old','placement':[[1]],'group':70100")),
			 70100);
	assert_int_equal(
		first_group(records_apply(&records, "log.create", "'name':'b','placement':[[2]]")),
		70101);
}

static void expect_partition(qr_group group, const char *log, uint32_t partition)
{
	uint32_t found = UINT32_MAX;

	assert_ptr_equal(ctl_state_find_group(records.state, group, &found),
			 ctl_state_find_log(records.state, log));
	assert_int_equal(found, partition);
}

static void a_log_grows_past_other_logs_and_is_deleted_whole(void **state)
{
	uint32_t partition;

	(void)state;
	assert_true(records_apply(&records, "log.create", "'name':'a','placement':[[1]]").accepted);
	assert_true(records_apply(&records, "log.create", "'name':'b','placement':[[1]]").accepted);
	assert_true(
		records_apply(&records, "log.grow",
			      "'name':'a','partitions':3,'placement':[[2],[3]],'retention_bytes':7")
			.accepted);
	assert_true(records_apply(&records, "log.create", "'name':'c','placement':[[1]]").accepted);
	assert_true(records_apply(&records, "log.grow",
				  "'name':'b','partitions':2,'placement':[[2]],'group':70000")
			    .accepted);
	assert_int_equal(ctl_state_version(records.state), 5);
	records_restart(&records);
	expect_partition(65537, "b", 0);
	assert_null(ctl_state_find_group(records.state, 65538, &partition));
	expect_partition(65539, "a", 1);
	expect_partition(65540, "a", 2);
	expect_partition(65541, "c", 0);
	expect_partition(70000, "b", 1);
	assert_int_equal(ctl_state_find_log(records.state, "a")->settings.retention_bytes, 7);
	assert_true(records_apply(&records, "log.delete", "'name':'a'").accepted);
	records_restart(&records);
	for (qr_group group = 65536; group <= 65541; group++) {
		assert_int_equal(ctl_state_is_deleted(records.state, group),
				 group == 65536 || group == 65539 || group == 65540);
	}
}

static void a_refused_growth_changes_nothing(void **state)
{
	static const char *const cases[][3] = {
		{"'name':'a','partitions':1,'placement':[]", "bad-argument", "never removed"},
		{"'name':'a','partitions':1025,'placement':[]", "bad-argument", "partitions"},
		{"'name':'a','partitions':4,'placement':[[1]],'retention_bytes':7", "bad-argument",
		 "partition 3"},
		{"'name':'b','partitions':2,'placement':[[1]]", "no-such-log", "'b'"},
		{"'name':'seed','partitions':2,'placement':[[1]]", "log-of-the-file", "file"},
		{"'name':'a','partitions':3,'placement':[[1]],'group':4294967295",
		 "groups-exhausted", "used"},
	};

	(void)state;
	assert_true(
		records_apply(&records, "log.create", "'name':'a','placement':[[1],[1]]").accepted);
	assert_true(records_apply(&records, "log.seed", "'name':'seed','group':1,'placement':[[1]]")
			    .accepted);
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		expect_refused(records_apply(&records, "log.grow", "%s", cases[i][0]), cases[i][1],
			       cases[i][2]);
	}
	(void)operation_of(
		records_apply(&records, "member.change", "'log':'a','verb':'add','nodes':[2]"));
	expect_refused(
		records_apply(&records, "log.grow", "'name':'a','partitions':3,'placement':[[1]]"),
		"operation-runs", "members");
	assert_int_equal(ctl_state_find_log(records.state, "a")->partition_count, 2);
	assert_int_equal(ctl_state_find_log(records.state, "a")->settings.retention_bytes, 0);
}

static void a_log_that_has_grown_is_adopted_whole_or_in_parts(void **state)
{
	(void)state;
	expect_refused(
		records_apply(
			&records, "log.adopt",
			"'name':'a','group':70000,'groups':[70000,70000],'placement':[[1],[1]]"),
		"bad-argument", "ascend");
	assert_true(records_apply(
			    &records, "log.adopt",
			    "'name':'a','group':70000,'groups':[70000,70010],'placement':[[1],[1]]")
			    .accepted);
	expect_refused(
		records_apply(
			&records, "log.adopt",
			"'name':'b','group':70005,'groups':[70005,70010],'placement':[[1],[1]]"),
		"number-taken", "70010");
	expect_refused(
		records_apply(
			&records, "log.adopt",
			"'name':'a','from':3,'group':70020,'groups':[70020],'placement':[[1]]"),
		"bad-argument", "3 partitions");
	assert_true(records_apply(
			    &records, "log.adopt",
			    "'name':'a','from':2,'group':70020,'groups':[70020],'placement':[[1]]")
			    .accepted);
	assert_true(
		records_apply(&records, "log.grow", "'name':'a','partitions':4,'placement':[[1]]")
			.accepted);
	records_restart(&records);
	expect_partition(70020, "a", 2);
	expect_partition(70022, "a", 3);
	assert_int_equal(ctl_state_find_log(records.state, "a")->added_count, 1);
}

static void retention_is_altered_one_or_both(void **state)
{
	const struct ctl_state_log *log;

	(void)state;
	(void)records_apply(&records, "log.create",
			    "'name':'a','placement':[[1]],'retention_bytes':5");
	log = ctl_state_find_log(records.state, "a");
	assert_true(
		records_apply(&records, "log.alter", "'name':'a','retention_age_ms':7").accepted);
	assert_int_equal(log->settings.retention_bytes, 5);
	assert_int_equal(log->settings.retention_age_ms, 7);
	expect_refused(records_apply(&records, "log.alter",
				     "'name':'a','retention_bytes':6,'retention_age_ms':'soon'"),
		       "bad-argument", "retention_age_ms");
	assert_int_equal(log->settings.retention_bytes, 5); /* all or nothing */
	expect_refused(records_apply(&records, "log.alter", "'name':'a'"), "bad-argument",
		       "the request changes nothing");
	expect_refused(records_apply(&records, "log.alter", "'name':'x','retention_bytes':6"),
		       "no-such-log", "configuration file");
}

static void hosts_of_a_group_are_named_while_it_runs(void **state)
{
	(void)state;
	(void)records_apply(&records, "log.create", "'name':'a','placement':[[1,2,3]]");
	assert_true(
		records_apply(&records, "group.host", "'group':65536,'nodes':[1,2,3,4]").accepted);
	assert_int_equal(ctl_state_log(records.state, 0)->partitions[0].hosts, 0x1e);
	assert_int_equal(ctl_state_log(records.state, 0)->partitions[0].founders, 0xe);
	expect_refused(records_apply(&records, "group.host", "'group':65537,'nodes':[1]"),
		       "no-such-group", "configuration file");
	expect_refused(records_apply(&records, "group.host", "'group':65536,'nodes':[]"),
		       "bad-argument", "group 65536 needs a host");
}

/* A daemon was held up between looking and saying. */
static void hosts_that_were_decided_on_too_long_ago_are_refused(void **state)
{
	(void)state;
	(void)records_apply(&records, "log.create", "'name':'a','placement':[[1,2,3]]");
	(void)records_apply(&records, "member.change", "'log':'b','verb':'add','nodes':[4]");
	assert_true(records_apply(&records, "group.host",
				  "'group':65536,'nodes':[1,2,3,4],'known':[1,2,3],'since':1")
			    .accepted);
	expect_refused(records_apply(&records, "group.host",
				     "'group':65536,'nodes':[1,2,3,5],'known':[1,2,3]"),
		       "hosts-changed", "check them again");
	(void)records_apply(&records, "member.change", "'log':'a','verb':'add','nodes':[4]");
	expect_refused(records_apply(&records, "group.host",
				     "'group':65536,'nodes':[1,2,3],'known':[1,2,3,4],'since':2"),
		       "hosts-changed", "check them again");
	assert_int_equal(ctl_state_log(records.state, 0)->partitions[0].hosts, 0x1e);
}

static void there_are_as_many_partitions_as_a_cluster_takes(void **state)
{
	char *placement = calloc(4, FIRST_VERSION);

	(void)state;
	assert_non_null(placement);
	for (unsigned i = 0; i < FIRST_VERSION - 1; i++) {
		(void)sprintf(placement + (size_t)4 * i, i + 2 < FIRST_VERSION ? "[1]," : "[1]");
	}
	assert_true(records_apply(&records, "log.create", "'name':'a','placement':[%s]", placement)
			    .accepted);
	expect_refused(records_apply(&records, "log.create", "'name':'b','placement':[[1],[1]]"),
		       "too-many-partitions", "exceed the limit of 1024");
	assert_true(records_apply(&records, "log.create", "'name':'b','placement':[[1]]").accepted);
	expect_refused(records_apply(&records, "log.create", "'name':'c','placement':[[1]]"),
		       "too-many-partitions", "delete a log that is not needed");
	records_restart(&records);

	/* Daemons that know the later version take more. */
	assert_true(records_apply(&records, "log.seed", "'name':'f','placement':[[1]],'group':1")
			    .accepted);
	assert_int_equal(ctl_state_room(records.state), CTL_STATE_GROUPS_MAX - FIRST_VERSION - 1);
	assert_true(records_apply(&records, "log.create", "'name':'c','placement':[%s]", placement)
			    .accepted);
	records_restart(&records);
	free(placement);
}

static void every_partition_can_be_a_log_of_its_own(void **state)
{
	(void)state;
	assert_true(records_apply(&records, "log.seed", "'name':'f','placement':[[1]],'group':1")
			    .accepted);
	/* records_apply would check all invariants after each log, which takes too long. */
	for (unsigned i = 1; i < CTL_STATE_GROUPS_MAX; i++) {
		struct ctl_outcome outcome;
		char text[256];

		(void)snprintf(text, sizeof(text),
			       "{\"v\":1,\"type\":\"log.create\",\"id\":\"%u\",\"by\":\"ann\","
			       "\"at_ms\":1,\"args\":{\"name\":\"a%u\",\"placement\":[[1]]}}",
			       i, i);
		ctl_state_apply(records.state, ctl_state_next(records.state), text, strlen(text),
				&outcome);
		assert_true(outcome.accepted);
	}
	expect_refused(records_apply(&records, "log.create", "'name':'b','placement':[[1]]"),
		       "too-many-partitions", "exceed the limit of 4096");
	records_restart(&records);
	assert_int_equal(ctl_state_log_count(records.state), CTL_STATE_GROUPS_MAX);
}

static void the_services_log_has_records_of_its_own(void **state)
{
	static const char args[] = "'name':'_services','placement':[[1]]";

	(void)state;
	assert_string_equal(records_apply(&records, "log.create", args).problem, "bad-name");
	assert_string_equal(records_apply(&records, "audit.create", args).problem, "bad-name");
	assert_string_equal(
		records_apply(&records, "services.create", "'name':'_audit','placement':[[1]]")
			.problem,
		"bad-name");
	assert_int_equal(ctl_state_version(records.state), 1);
	assert_true(records_apply(&records, "services.create", args).accepted);
	assert_int_equal(ctl_state_version(records.state), 4);
	records_restart(&records);
	assert_string_equal(records_apply(&records, "services.create", args).problem, "log-exists");
	assert_string_equal(records_apply(&records, "log.delete", "'name':'_services'").problem,
			    "log-of-the-cluster");
}

static void a_grant_on_services_that_version_3_refused_stays_refused(void **state)
{
	struct ctl_outcome outcome = records_apply_raw(
		&records, "{'v':3,'type':'role.create','id':'a','by':'','at_ms':1,'args':{'name':'"
			  "shop','grants':[{'resource':'services','verbs':['call']}]}}");

	(void)state;
	assert_string_equal(outcome.problem, "bad-argument");
	assert_true(
		records_apply(&records, "role.create",
			      "'name':'shop','grants':[{'resource':'services','verbs':['call']}]")
			.accepted);
	assert_int_equal(ctl_state_version(records.state), 4);
	records_restart(&records);
}

/* ---- what the configuration has, and what has changed since ---- */

static void a_log_of_the_configuration_is_known_from_when_it_is_changed(void **state)
{
	const struct ctl_state_log *log;

	(void)state;
	assert_int_equal(ctl_state_version(records.state), 1);
	assert_true(records_apply(&records, "log.seed",
				  "'name':'_control','group':0,'placement':[[1,2,3]]")
			    .accepted);
	assert_true(records_apply(&records, "log.seed",
				  "'name':'file','group':4,'placement':[[1,2],[2,3]],"
				  "'hosts':[[1,2,3],[2,3]]")
			    .accepted);
	assert_int_equal(ctl_state_version(records.state), 2);
	log = ctl_state_find_log(records.state, "file");
	assert_non_null(log);
	assert_int_equal(log->partitions[0].hosts, 0xe);
	assert_int_equal(log->partitions[0].founders, 0x6);
	assert_true(log->settings.retention_bytes == QR_AS_CONFIGURED);

	/* A second daemon says the same; numbers of logs that are made stay where they were. */
	expect_refused(records_apply(&records, "log.seed",
				     "'name':'file','group':4,'placement':[[1,2],[2,3]]"),
		       "log-exists", "exists already");
	assert_int_equal(
		first_group(records_apply(&records, "log.create", "'name':'a','placement':[[1]]")),
		65536);

	assert_true(
		records_apply(&records, "log.alter", "'name':'file','retention_bytes':9").accepted);
	assert_true(records_apply(&records, "group.host", "'group':5,'nodes':[2,3,4]").accepted);
	records_restart(&records);
	log = ctl_state_find_log(records.state, "file");
	assert_int_equal(log->settings.retention_bytes, 9);
	assert_true(log->settings.retention_age_ms == QR_AS_CONFIGURED);
	assert_int_equal(log->partitions[1].hosts, 0x1c);

	/* Its section was removed: another one may get its numbers. The control log stays. */
	assert_true(records_apply(&records, "log.delete", "'name':'file'").accepted);
	assert_true(records_apply(&records, "log.seed", "'name':'next','group':4,'placement':[[1]]")
			    .accepted);
	expect_refused(records_apply(&records, "log.delete", "'name':'_control'"),
		       "log-of-the-file", "the daemons decide what it keeps");
	expect_refused(
		records_apply(&records, "log.alter", "'name':'_control','retention_age_ms':1000"),
		"log-of-the-file", "the daemons decide what it keeps");
}

static qr_node node_of(struct ctl_outcome outcome)
{
	assert_true(outcome.accepted);
	return (qr_node)json_integer_value(json_object_get(outcome.values, "node"));
}

static void advertised_addresses_last_until_they_are_withdrawn(void **state)
{
	const struct ctl_state_node *node;

	(void)state;
	assert_true(records_apply(&records, "node.advertise",
				  "'node':2,'host':'10.0.0.2:7100','advertise':'10.9.0.1:7200'")
			    .accepted);
	assert_true(
		records_apply(&records, "node.move", "'node':2,'host':'10.0.0.9:7100'").accepted);
	assert_int_equal(ctl_state_version(records.state), 5);
	records_restart(&records);
	node = ctl_state_find_node(records.state, 2);
	assert_int_equal(node->advertise.port, 7200);
	assert_int_equal(node->advertise_control.port, 0);
	assert_int_equal(node->control.port, 7180);

	assert_true(
		records_apply(&records, "node.advertise", "'node':2,'host':'10.0.0.2:1'").accepted);
	node = ctl_state_find_node(records.state, 2);
	assert_int_equal(node->advertise.port, 0);
	assert_int_equal(node->host.port, 7100); /* the record moves no node */
	assert_true(ctl_state_version(records.state) < 5);
}

static void a_node_comes_moves_and_leaves_for_good(void **state)
{
	const struct ctl_state_node *node;

	(void)state;
	assert_int_equal(
		node_of(records_apply(&records, "node.add", "'host':'10.0.0.4:7100','above':3")),
		4);
	node = ctl_state_find_node(records.state, 4);
	assert_non_null(node);
	assert_int_equal(node->control.port, 7180);
	/* Who asks again has its number; another one gets the next. */
	assert_int_equal(
		node_of(records_apply(&records, "node.add", "'host':'10.0.0.4:7100','above':3")),
		4);
	assert_int_equal(node_of(records_apply(&records, "node.add",
					       "'host':'[fd00::5]:7100','link':'fd01::5'")),
			 5);
	expect_refused(records_apply(&records, "node.add", "'host':'10.0.0.4'"), "bad-argument",
		       "not an address and port");

	assert_true(
		records_apply(&records, "node.move", "'node':4,'host':'10.0.0.9:7300'").accepted);
	records_restart(&records);
	node = ctl_state_find_node(records.state, 4);
	assert_int_equal(node->host.port, 7300);
	assert_int_equal(node->control.port, 7380);

	/* It goes when it hosts nothing, and nobody wants it to. */
	(void)records_apply(&records, "log.create", "'name':'a','placement':[[1,2,4]]");
	expect_refused(records_apply(&records, "node.remove", "'node':4"), "node-in-use",
		       "hosts log a");
	(void)records_apply(&records, "group.host", "'group':65536,'nodes':[1,2,5]");
	expect_refused(records_apply(&records, "node.remove", "'node':4"), "node-in-use",
		       "drain it first");
	(void)records_apply(&records, "node.drain", "'node':4");
	assert_true(records_apply(&records, "node.remove", "'node':4").accepted);
	assert_int_equal(ctl_state_draining(records.state), 0);
	records_restart(&records);
	assert_true(ctl_state_find_node(records.state, 4)->is_gone);
	expect_refused(records_apply(&records, "node.move", "'node':4,'host':'10.0.0.4:7100'"),
		       "node-gone", "not used again");
	/* Its address is free, its number is not. */
	assert_int_equal(node_of(records_apply(&records, "node.add", "'host':'10.0.0.4:7100'")), 6);
	expect_refused(records_apply(&records, "node.add", "'host':'10.0.0.7:7100','above':63"),
		       "nodes-exhausted", "none is reused");
}

/* ---- requests that are made again ---- */

static void who_asks_again_is_told_the_first_outcome(void **state)
{
	struct ctl_outcome outcome;

	(void)state;
	assert_int_equal(ctl_state_outcome(records.state, "k", &outcome), QR_NOT_FOUND);
	outcome = records_repeat(&records, "k", "log.create", "'name':'a','placement':[[1]]");
	assert_false(outcome.repeated);
	/* Another daemon, another idea of where the log should be. */
	outcome = records_repeat(&records, "k", "log.create", "'name':'a','placement':[[2]]");
	assert_true(outcome.repeated);
	assert_int_equal(first_group(outcome), 65536);
	assert_int_equal(outcome.offset, 0);
	assert_int_equal(ctl_state_next(records.state), 2);
	assert_int_equal(ctl_state_log(records.state, 0)->partitions[0].founders, 2);

	/* Refusals, too: also when it would be accepted by now. */
	(void)records_repeat(&records, "r", "log.create", "'name':'a','placement':[[1]]");
	(void)records_apply(&records, "log.delete", "'name':'a'");
	records_restart(&records);
	outcome = records_repeat(&records, "r", "log.create", "'name':'a','placement':[[1]]");
	assert_true(outcome.repeated);
	expect_refused(outcome, "log-exists", "'a'");
	assert_int_equal(ctl_state_outcome(records.state, "r", &outcome), QR_OK);
	expect_refused(outcome, "log-exists", "'a'");
	assert_int_equal(ctl_state_log_count(records.state), 0);
}

static void an_id_that_was_used_for_something_else_is_refused(void **state)
{
	(void)state;
	(void)records_repeat(&records, "k", "log.create", "'name':'a','placement':[[1]]");
	expect_refused(records_repeat(&records, "k", "log.create", "'name':'b','placement':[[1]]"),
		       "id-taken", "with an id of its own");
	expect_refused(records_repeat(&records, "k", "log.delete", "'name':'a'"), "id-taken",
		       "(record 0)");
	assert_int_equal(ctl_state_log_count(records.state), 1);
	/* The first outcome is still there for who asks for it. */
	assert_true(records_repeat(&records, "k", "log.create", "'name':'a','placement':[[1]]")
			    .accepted);
}

static void the_newest_outcomes_are_remembered(void **state)
{
	struct ctl_outcome outcome;
	uint64_t operation;

	(void)state;
	(void)records_repeat(&records, "first", "balance", "'on':true");
	operation = operation_of(records_apply(&records, "node.drain", "'node':1"));
	/* Progress does not push out what people asked for. */
	for (unsigned i = 0; i < 2 * CTL_STATE_OUTCOMES_MAX; i++) {
		(void)records_apply(&records, "operation.step", "'operation':%llu,'done':%u",
				    (unsigned long long)operation, i);
	}
	assert_int_equal(ctl_state_outcome(records.state, "first", &outcome), QR_OK);
	assert_int_equal(ctl_state_find_operation(records.state, operation)->done,
			 2 * CTL_STATE_OUTCOMES_MAX - 1);
	for (unsigned i = 0; i < CTL_STATE_OUTCOMES_MAX - 2 - CTL_STATE_STEPS_MAX; i++)
		(void)records_apply(&records, "balance", "'on':true");
	assert_int_equal(ctl_state_outcome(records.state, "first", &outcome), QR_OK);
	(void)records_apply(&records, "balance", "'on':true");
	assert_int_equal(ctl_state_outcome(records.state, "first", &outcome), QR_NOT_FOUND);
}

/* ---- operations ---- */

static void members_of_a_log_are_changed_by_one_at_a_time(void **state)
{
	const struct ctl_operation *operation;
	struct ctl_outcome outcome;
	uint64_t id;

	(void)state;
	id = operation_of(records_apply(&records, "member.change",
					"'log':'_control','verb':'replace','nodes':[4],'old':3,"
					"'force':[3],'kept_up_ms':100,'partition':null"));
	operation = ctl_state_find_operation(records.state, id);
	assert_int_equal(operation->kind, CTL_OPERATION_MEMBERS);
	assert_int_equal(operation->state, CTL_OPERATION_RUNNING);
	assert_int_equal(operation->change.verb, CTL_CHANGE_REPLACE);
	assert_int_equal(operation->change.nodes, 0x10);
	assert_int_equal(operation->change.old, 3);
	assert_int_equal(operation->change.force, 8);
	assert_int_equal(operation->change.kept_up_ms, 100);
	assert_true(operation->change.partition == CTL_CHANGE_ALL);
	assert_string_equal(operation->by, "operator");
	assert_int_equal(operation->begun_ms, 1766000000000);

	outcome = records_apply(&records, "member.change",
				"'log':'_control','verb':'remove','nodes':[1]");
	expect_refused(outcome, "operation-runs", "wait for it, or cancel it");
	assert_int_equal(json_integer_value(json_object_get(outcome.values, "operation")), id);
	(void)operation_of(records_apply(&records, "member.change",
					 "'log':'other','verb':'transfer','leader':2"));

	assert_true(records_apply(&records, "operation.end",
				  "'operation':%llu,'result':'done','text':'node 4 votes'",
				  (unsigned long long)id)
			    .accepted);
	(void)operation_of(records_apply(&records, "member.change",
					 "'log':'_control','verb':'remove','nodes':[1]"));
}

static void a_change_that_makes_no_sense_is_refused(void **state)
{
	static const char *const wrong[] = {
		"'verb':'add'",
		"'verb':'steal','nodes':[1]",
		"'verb':'add','nodes':[1],'old':2",
		"'verb':'replace','nodes':[1]",
		"'verb':'replace','nodes':[1,2],'old':3",
		"'verb':'replace','nodes':[1],'old':1",
		"'verb':'transfer','nodes':[1]",
		"'verb':'remove','nodes':[1],'leader':1",
		"'verb':'remove','nodes':[1],'learner':true",
		"'verb':'add','nodes':[1],'kept_up_ms':-1",
	};
	(void)state;
	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
		expect_refused(records_apply(&records, "member.change", "'log':'a',%s", wrong[i]),
			       "bad-argument", "'");
	}
	expect_refused(
		records_apply(&records, "member.change", "'log':'a/b','verb':'add','nodes':[1]"),
		"no-such-log", "'quorate log list'");
	(void)records_apply(&records, "log.create", "'name':'a','placement':[[1]]");
	expect_refused(records_apply(&records, "member.change",
				     "'log':'a','verb':'add','nodes':[1],'partition':1"),
		       "no-such-partition", "partitions 0 to 0");
	assert_int_equal(ctl_state_operation_count(records.state), 0);
}

static void an_operation_that_has_ended_never_runs_again(void **state)
{
	const struct ctl_operation *operation;
	uint64_t id;

	(void)state;
	id = operation_of(records_apply(&records, "node.drain", "'node':2"));
	operation = ctl_state_find_operation(records.state, id);
	assert_true(records_apply(&records, "operation.step",
				  "'operation':0,'done':1,'total':3,'text':'leaders moved'")
			    .accepted);
	assert_int_equal(operation->done, 1);
	assert_int_equal(operation->total, 3);
	assert_true(records_apply(&records, "operation.cancel", "'operation':0").accepted);
	assert_true(operation->cancel_wanted);
	assert_int_equal(operation->state, CTL_OPERATION_RUNNING);
	records.at_ms++;
	assert_true(records_apply(&records, "operation.end", "'operation':0,'result':'cancelled'")
			    .accepted);
	assert_int_equal(operation->state, CTL_OPERATION_CANCELLED);
	assert_int_equal(operation->ended_ms, operation->begun_ms + 1);
	assert_string_equal(operation->text, "leaders moved");

	/* What a driver says that was cut off meanwhile. */
	expect_refused(records_apply(&records, "operation.step", "'operation':0,'done':2"),
		       "operation-ended", "begin a new one");
	expect_refused(records_apply(&records, "operation.end", "'operation':0,'result':'done'"),
		       "operation-ended", "");
	expect_refused(records_apply(&records, "operation.cancel", "'operation':0"),
		       "operation-ended", "");
	expect_refused(records_apply(&records, "operation.cancel", "'operation':1"),
		       "no-such-operation", "/v1/operations");
	assert_int_equal(operation->done, 1);
}

/* By another daemon than the one that has noted it. */
static void what_was_noted_of_an_operation_is_found_later(void **state)
{
	const struct ctl_operation *operation;
	uint64_t id;

	(void)state;
	id = operation_of(records_apply(&records, "node.drain", "'node':2"));
	operation = ctl_state_find_operation(records.state, id);
	assert_int_equal(ctl_state_operation_note(operation, 7), 0);
	assert_true(records_apply(&records, "operation.step",
				  "'operation':0,'notes':{'7':3,'65536':63}")
			    .accepted);
	(void)records_apply(&records, "operation.step", "'operation':0,'done':1");
	assert_int_equal(ctl_state_operation_note(operation, 7), 3);
	assert_int_equal(ctl_state_operation_note(operation, 65536), 63);
	assert_int_equal(ctl_state_operation_note(operation, 8), 0);
	assert_int_equal(operation->stepped, 2);
	for (unsigned i = 0; i < 4; i++) {
		static const char *const wrong[] = {"{'7':64}", "{'7':0}", "{'7':'3'}", "[3]"};

		expect_refused(records_apply(&records, "operation.step",
					     "'operation':0,'done':2,'notes':%s", wrong[i]),
			       "bad-argument", "'notes'");
	}
	assert_int_equal(operation->done, 1);
}

static void a_node_is_drained_until_it_is_taken_back(void **state)
{
	(void)state;
	(void)operation_of(records_apply(&records, "node.drain", "'node':2"));
	expect_refused(records_apply(&records, "node.drain", "'node':2"), "operation-runs",
		       "node 2 is being drained by operation 0");
	assert_int_equal(ctl_state_draining(records.state), 4);
	(void)records_apply(&records, "operation.end", "'operation':0,'result':'done'");
	assert_int_equal(ctl_state_draining(records.state), 4);
	(void)operation_of(records_apply(&records, "node.drain", "'node':2")); /* what came since */
	assert_true(records_apply(&records, "node.resume", "'node':2").accepted);
	assert_int_equal(ctl_state_draining(records.state), 0);
	assert_true(ctl_state_operation(records.state, 0)->cancel_wanted);
	assert_true(records_apply(&records, "node.resume", "'node':2").accepted);
	expect_refused(records_apply(&records, "node.drain", "'node':0"), "bad-argument", "'node'");
}

static void who_deletes_a_log_ends_what_was_done_to_it(void **state)
{
	(void)state;
	(void)records_apply(&records, "log.create", "'name':'a','placement':[[1]]");
	(void)records_apply(&records, "member.change", "'log':'a','verb':'add','nodes':[2]");
	(void)records_apply(&records, "log.delete", "'name':'a'");
	assert_int_equal(ctl_state_operation(records.state, 0)->state, CTL_OPERATION_CANCELLED);
	assert_string_equal(ctl_state_operation(records.state, 0)->text, "log 'a' was deleted");
}

static void operations_that_have_ended_make_room(void **state)
{
	(void)state;
	for (unsigned i = 0; i < CTL_STATE_OPERATIONS_MAX; i++) {
		(void)operation_of(records_apply(&records, "member.change",
						 "'log':'log-%u','verb':'transfer'", i));
	}
	expect_refused(records_apply(&records, "node.drain", "'node':1"), "too-many-operations",
		       "1024 operations run already");
	assert_int_equal(ctl_state_draining(records.state), 0);
	(void)records_apply(&records, "operation.end", "'operation':5,'result':'failed'");
	(void)operation_of(records_apply(&records, "node.drain", "'node':1"));
	assert_null(ctl_state_find_operation(records.state, 5));
	assert_non_null(ctl_state_find_operation(records.state, 0));
	assert_int_equal(ctl_state_operation(records.state, 0)->kind, CTL_OPERATION_DRAIN);
	records_restart(&records);
}

static void long_texts_are_cut_between_characters(void **state)
{
	char text[2 * CTL_STATE_TEXT_MAX + 2];
	const char *kept;

	(void)state;
	(void)records_apply(&records, "node.drain", "'node':2");
	text[0] = 'x';
	for (size_t i = 1; i + 1 < sizeof(text); i += 2)
		memcpy(text + i, "\xc3\xa9", 3);
	assert_true(records_apply(&records, "operation.end",
				  "'operation':0,'result':'failed','text':'%s'", text)
			    .accepted);
	kept = ctl_state_operation(records.state, 0)->text;
	assert_int_equal(strlen(kept), CTL_STATE_TEXT_MAX - 1);
	assert_memory_equal(kept, text, CTL_STATE_TEXT_MAX - 1);
	records_restart(&records);
}

/* ---- what is no record ---- */

static void what_is_no_record_is_counted_and_changes_nothing(void **state)
{
	static const char *const texts[] = {
		"",
		"hello",
		"[]",
		"{}",
		"{'v':0}",
		"{'v':'1','type':'balance','id':'a','by':'x','at_ms':1,'args':{'on':true}}",
		"{'v':1,'type':'balance','id':'','by':'x','at_ms':1,'args':{'on':true}}",
		"{'v':1,'type':'balance','id':'\u00e9','by':'x','at_ms':1,'args':{'on':true}}",
		"{'v':1,'type':'balance','id':'a','at_ms':1,'args':{'on':true}}",
		"{'v':1,'type':'balance','id':'a','by':'x','at_ms':1.5,'args':{'on':true}}",
		"{'v':1,'type':'balance','id':'a','by':'x','at_ms':1,'args':[]}",
		"{'v':1,'type':'balance','id':'a','by':'x','at_ms':1,'args':{'on':true,'on':true}}",
		"{'v':1,'type':'balance','id':'a','by':'x','at_ms':1,'args':{'on':true}} x",
	};
	const size_t count = sizeof(texts) / sizeof(texts[0]);
	uint64_t skipped;

	(void)state;
	for (size_t i = 0; i < count; i++)
		expect_refused(records_apply_raw(&records, texts[i]), "no-record", "was skipped");
	expect_refused(records_apply(&records, "log.paint", "'name':'a'"), "unknown-type",
		       "'log.paint'");
	skipped = ctl_state_skipped(records.state);
	assert_int_equal(skipped, count + 1);
	assert_int_equal(ctl_state_next(records.state), count + 1);
	assert_false(ctl_state_balances(records.state));
	assert_int_equal(ctl_state_later(records.state), 0);
}

static void a_later_version_is_skipped_and_makes_the_state_stale_for_who_knows_it(void **state)
{
	struct ctl_state *restored = NULL;
	json_t *saved;

	(void)state;
	expect_refused(records_apply_raw(&records, "{'v':70,'anything':true}"), "later-version",
		       "update quorate-controld");
	expect_refused(records_apply_raw(&records, "{'v':90}"), "later-version", "version 90");
	assert_int_equal(ctl_state_later(records.state), 70);
	records_restart(&records);
	assert_int_equal(ctl_state_later(records.state), 70);

	/* The next build reads the snapshot of this one: it knows what was skipped. */
	saved = ctl_state_save(records.state);
	(void)json_object_set_new(saved, "later", json_integer(CTL_STATE_VERSION));
	assert_int_equal(ctl_state_restore(saved, &restored), QR_STALE);
	(void)json_object_set_new(saved, "v", json_integer(CTL_STATE_VERSION + 1));
	assert_int_equal(ctl_state_restore(saved, &restored), QR_VERSION);
	assert_null(restored);
	json_decref(saved);
}

static void the_order_of_keys_says_nothing(void **state)
{
	struct records one = begin();
	struct records other = begin();

	(void)state;
	(void)records_apply_raw(&one, "{'v':1,'type':'member.change','id':'a','by':'x','at_ms':1,"
				      "'args':{'log':'a','verb':'add','nodes':[1],'n':1,'m':2}}");
	(void)records_apply_raw(&other,
				"{'args':{'m':2,'n':1,'nodes':[1],'verb':'add','log':'a'},"
				"'at_ms':1,'id':'a','by':'x','type':'member.change','v':1}");
	(void)records_repeat(&one, "b", "member.change", "'log':'a','verb':'add','nodes':[1,2]");
	(void)records_repeat(&other, "b", "member.change", "'nodes':[1,2],'verb':'add','log':'a'");
	assert_int_equal(ctl_state_operation_count(one.state), 1);
	assert_int_equal(ctl_state_digest(one.state), ctl_state_digest(other.state));
	end(&one);
	end(&other);
}

/* docs/formats/control.md: each example is a line, and follows those before it. */
static void the_examples_of_the_documentation_are_accepted(void **state)
{
	const char *source = secure_getenv("QUORATE_SOURCE");
	char path[4096];
	char line[1024];
	FILE *page;

	(void)state;
	(void)snprintf(path, sizeof(path), "%s/docs/formats/control.md",
		       source != NULL ? source : ".");
	page = fopen(path, "r");
	assert_non_null(page);
	while (fgets(line, sizeof(line), page) != NULL) {
		if (strncmp(line, "{\"v\":", 5) == 0)
			assert_true(records_apply_raw(&records, line).accepted);
	}
	assert_int_equal(ctl_state_next(records.state), 26);
	assert_int_equal(fclose(page), 0);
}

/* Else the fuzzer's snapshots are all refused at their first field, and nothing is found by them.
 */
static void what_the_fuzzer_begins_with_is_of_this_format(void **state)
{
	static const char *const names[] = {"snapshot", "snapshot-small", "snapshot-identity"};
	const char *source = secure_getenv("QUORATE_SOURCE");
	char path[4096];

	(void)state;
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		struct ctl_state *read = NULL;
		json_t *saved;
		FILE *file;

		(void)snprintf(path, sizeof(path), "%s/tests/fuzz/corpus/control/%s",
			       source != NULL ? source : ".", names[i]);
		file = fopen(path, "r");
		assert_non_null(file);
		assert_int_equal(fgetc(file), 's');
		saved = json_loadf(file, 0, NULL);
		assert_int_equal(fclose(file), 0);
		assert_int_equal(ctl_state_restore(saved, &read), QR_OK);
		json_decref(saved);
		ctl_state_destroy(read);
	}
}

static struct ctl_outcome admit(unsigned invitation, const char *more)
{
	return records_apply(&records, "node.admit",
			     "'host':'10.0.0.2:7100','invitation':%u,'public_key':'k'%s",
			     invitation, more);
}

static void an_invitation_admits_once_however_many_follow(void **state)
{
	(void)state;
	assert_true(admit(1000, ",'above':1,'rack':'b'").accepted);
	records_restart(&records);
	assert_int_equal(ctl_state_version(records.state), 5);
	assert_string_equal(ctl_state_find_node(records.state, 2)->rack, "b");
	assert_int_equal(ctl_state_operation_count(records.state), 0);
	expect_refused(admit(1000, ""), "invitation-used", "quorate node invite");
	for (unsigned invitation = 900; invitation < 1100; invitation++)
		assert_int_equal(admit(invitation, "").accepted, invitation != 1000);
	records_restart(&records);
	for (unsigned invitation = 900; invitation < 1100; invitation++)
		assert_false(admit(invitation, "").accepted);
	assert_int_equal(ctl_state_node_count(records.state), 1);
}

static void rebalances_run_side_by_side_and_change_chosen_partitions(void **state)
{
	const char *change = "'log':'a','verb':'add','nodes':[2],'parent':1";
	const struct ctl_operation *operation;
	uint64_t first = operation_of(admit(1, ",'rebalance':true"));
	uint64_t child;

	(void)state;
	expect_refused(records_apply(&records, "cluster.rebalance", "'replicas':8"), "bad-argument",
		       "replicas");
	(void)operation_of(records_apply(&records, "cluster.rebalance", "'replicas':3"));
	expect_refused(records_apply(&records, "member.rebalance", "%s", change), "bad-argument",
		       "partitions");
	expect_refused(
		records_apply(&records, "member.rebalance", "%s,'partitions':[4096]", change),
		"bad-argument", "partitions");
	child = operation_of(
		records_apply(&records, "member.rebalance", "%s,'partitions':[1,4095]", change));
	records_restart(&records);
	operation = ctl_state_find_operation(records.state, first);
	assert_int_equal(operation->kind, CTL_OPERATION_REBALANCE);
	assert_int_equal(json_integer_value(json_object_get(operation->args, "awaits")), 1);
	operation = ctl_state_find_operation(records.state, child);
	for (uint32_t partition = 0; partition <= 4096; partition++) {
		assert_int_equal(ctl_change_covers(&operation->change, partition),
				 partition == 1 || partition == 4095);
	}
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_log_is_made_and_its_groups_are_numbered),
		TEST(a_name_is_taken_once_and_has_to_be_one),
		TEST(a_placement_names_founders_for_each_partition),
		TEST(a_deleted_logs_groups_are_not_given_out_again),
		TEST(a_log_gets_a_number_above_the_one_proposed),
		TEST(the_newest_deleted_logs_are_remembered),
		TEST(a_log_that_is_not_known_is_taken_back),
		TEST(a_log_grows_past_other_logs_and_is_deleted_whole),
		TEST(a_refused_growth_changes_nothing),
		TEST(a_log_that_has_grown_is_adopted_whole_or_in_parts),
		TEST(retention_is_altered_one_or_both),
		TEST(hosts_of_a_group_are_named_while_it_runs),
		TEST(hosts_that_were_decided_on_too_long_ago_are_refused),
		TEST(there_are_as_many_partitions_as_a_cluster_takes),
		TEST(every_partition_can_be_a_log_of_its_own),
		TEST(a_log_of_the_configuration_is_known_from_when_it_is_changed),
		TEST(a_node_comes_moves_and_leaves_for_good),
		TEST(advertised_addresses_last_until_they_are_withdrawn),
		TEST(an_invitation_admits_once_however_many_follow),
		TEST(rebalances_run_side_by_side_and_change_chosen_partitions),
		TEST(who_asks_again_is_told_the_first_outcome),
		TEST(an_id_that_was_used_for_something_else_is_refused),
		TEST(the_newest_outcomes_are_remembered),
		TEST(members_of_a_log_are_changed_by_one_at_a_time),
		TEST(a_change_that_makes_no_sense_is_refused),
		TEST(an_operation_that_has_ended_never_runs_again),
		TEST(what_was_noted_of_an_operation_is_found_later),
		TEST(a_node_is_drained_until_it_is_taken_back),
		TEST(who_deletes_a_log_ends_what_was_done_to_it),
		TEST(operations_that_have_ended_make_room),
		TEST(long_texts_are_cut_between_characters),
		TEST(what_is_no_record_is_counted_and_changes_nothing),
		TEST(a_later_version_is_skipped_and_makes_the_state_stale_for_who_knows_it),
		TEST(the_services_log_has_records_of_its_own),
		TEST(a_grant_on_services_that_version_3_refused_stays_refused),
		TEST(the_order_of_keys_says_nothing),
		TEST(the_examples_of_the_documentation_are_accepted),
		TEST(what_the_fuzzer_begins_with_is_of_this_format),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* The control state of logs: their creation, growth, settings and deletion. */
#include "tests/unit/control/state_rig.h"

#include "tests/unit/control/digest.h"

#include <stdio.h>
#include <stdlib.h>

#define FIRST_VERSION 1024u /* partitions that it has */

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
		       "number-taken", "belongs to another log");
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
	assert_int_equal(records_snapshot_version(&records), CTL_STATE_VERSION_PREVIOUS);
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
	assert_int_equal(ctl_state_room(records.state), CTL_STATE_GROUPS_SMALL - FIRST_VERSION - 1);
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

		if (i == CTL_STATE_GROUPS_SMALL) { /* older daemons have refused such records */
			expect_refused(records_apply(&records, "log.create",
						     "'name':'b','placement':[[1]]"),
				       "too-many-partitions", "exceed the limit of 4096");
			assert_true(records_apply(&records, "cluster.enlarge", " ").accepted);
			records_restart(&records);
		}
		(void)snprintf(text, sizeof(text),
			       "{\"v\":1,\"type\":\"log.create\",\"id\":\"%u\",\"by\":\"ann\","
			       "\"at_ms\":1,\"args\":{\"name\":\"a%u\",\"placement\":[[1]]}}",
			       i, i);
		ctl_state_apply(records.state, ctl_state_next(records.state), text, strlen(text),
				&outcome);
		assert_true(outcome.accepted);
	}
	expect_refused(records_apply(&records, "log.create", "'name':'b','placement':[[1]]"),
		       "too-many-partitions", "exceed the limit of 32768");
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
	assert_int_equal(records_snapshot_version(&records), 2);
	assert_true(records_apply(&records, "services.create", args).accepted);
	assert_int_equal(records_snapshot_version(&records), CTL_STATE_VERSION_PREVIOUS);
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
	assert_int_equal(records_snapshot_version(&records), CTL_STATE_VERSION_PREVIOUS);
	records_restart(&records);
}

static void a_log_of_the_configuration_is_known_from_when_it_is_changed(void **state)
{
	const struct ctl_state_log *log;

	(void)state;
	assert_int_equal(records_snapshot_version(&records), 2);
	assert_true(records_apply(&records, "log.seed",
				  "'name':'_control','group':0,'placement':[[1,2,3]]")
			    .accepted);
	assert_true(records_apply(&records, "log.seed",
				  "'name':'file','group':4,'placement':[[1,2],[2,3]],"
				  "'hosts':[[1,2,3],[2,3]]")
			    .accepted);
	assert_int_equal(records_snapshot_version(&records), 2);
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

static void a_deletion_lasts_until_a_restore(void **state)
{
	(void)state;
	records.version = 8;
	assert_true(records_apply(&records, "log.create", "'name':'a','placement':[[1]]").accepted);
	expect_refused(records_apply(&records, "log.close", "'name':'a','group':65537"),
		       "no-such-log", "a new log");
	assert_true(records_apply(&records, "log.close", "'name':'a','group':65536").accepted);
	assert_int_not_equal(ctl_state_find_log(records.state, "a")->closing_ms, 0);
	assert_true(records_apply(&records, "cluster.restore", "'origin':'a1'").accepted);
	assert_int_equal(ctl_state_find_log(records.state, "a")->closing_ms, 0);
}

static void only_a_seeded_log_is_renamed(void **state)
{
	(void)state;
	records.version = 8;
	assert_true(records_apply(&records, "log.seed", "'name':'a','group':1,'placement':[[1]]")
			    .accepted);
	assert_true(records_apply(&records, "log.create", "'name':'b','placement':[[1]]").accepted);
	expect_refused(records_apply(&records, "log.rename", "'name':'a','to':'b'"), "log-exists",
		       "exists already");
	expect_refused(records_apply(&records, "log.rename", "'name':'b','to':'c'"), "bad-argument",
		       "keeps its name");
	assert_true(records_apply(&records, "log.rename", "'name':'a','to':'c'").accepted);
	assert_null(ctl_state_find_log(records.state, "a"));
	assert_ptr_equal(ctl_state_find_log(records.state, "c"),
			 ctl_state_find_group(records.state, 1, &(uint32_t){0}));
}

static uint64_t begin_restore(void)
{
	return operation_of(
		records_apply(&records, "log.restore",
			      "'log':'back','group':70000,'partitions':2,'nodes':[1,2],"
			      "'settings':{'retention_bytes':5,'properties':{'a':'b'}}"));
}

static struct ctl_outcome report_files(uint64_t operation, int node, int fingerprint)
{
	return records_apply(&records, "log.restored",
			     "'operation':%llu,'node':%d,'fingerprint':%d",
			     (unsigned long long)operation, node, fingerprint);
}

static void a_restored_log_exists_once_all_members_have_its_files(void **state)
{
	uint64_t operation = begin_restore();
	const struct ctl_state_log *log;

	(void)state;
	assert_int_equal(records_snapshot_version(&records), CTL_STATE_VERSION_PREVIOUS);
	expect_refused(records_apply(&records, "log.create", "'name':'back','placement':[[1]]"),
		       "log-exists", "being restored");
	expect_refused(
		records_apply(&records, "log.adopt", "'name':'x','group':70001,'placement':[[1]]"),
		"number-taken", "reserved");
	assert_int_equal(
		first_group(records_apply(&records, "log.create", "'name':'x','placement':[[1]]")),
		70002);
	assert_true(report_files(operation, 2, 7).accepted);
	expect_refused(report_files(operation, 2, 7), "bad-argument", "node 2");
	expect_refused(report_files(operation, 3, 7), "bad-argument", "node 3");
	assert_null(ctl_state_find_log(records.state, "back"));
	assert_true(report_files(operation, 1, 7).accepted);
	log = ctl_state_find_log(records.state, "back");
	assert_non_null(log);
	assert_int_equal(log->partitions[1].group, 70001);
	assert_int_equal(log->settings.retention_bytes, 5);
	assert_non_null(json_object_get(log->properties, "a"));
	assert_false(ctl_state_is_deleted(records.state, 70000));
	expect_refused(records_apply(&records, "operation.end",
				     "'operation':%llu,'result':'failed'",
				     (unsigned long long)operation),
		       "operation-ended", "has ended");
}

static void a_restore_with_different_files_frees_its_name_and_deletes_its_groups(void **state)
{
	uint64_t operation = begin_restore();

	(void)state;
	assert_true(report_files(operation, 1, 7).accepted);
	assert_true(report_files(operation, 2, 8).accepted);
	assert_int_equal(ctl_state_find_operation(records.state, operation)->state,
			 CTL_OPERATION_FAILED);
	assert_null(ctl_state_find_log(records.state, "back"));
	assert_true(ctl_state_is_deleted(records.state, 70001));
	(void)begin_restore();
	assert_false(ctl_state_is_deleted(records.state, 70002));
}

static struct ctl_outcome adopt_placed(const char *name, unsigned first)
{
	records.version = CTL_STATE_VERSION_REVISIONS;
	return records_apply(&records, "log.restore",
			     "'log':'%s','group':%u,'partitions':2,'nodes':[1],'placed':true", name,
			     first);
}

static void placed_files_keep_their_groups_after_a_failure(void **state)
{
	uint64_t operation = operation_of(adopt_placed("back", 70000));

	(void)state;
	expect_refused(adopt_placed("other", 70001), "number-taken", "higher --first-group");
	assert_true(records_apply(&records, "operation.end", "'operation':%llu,'result':'failed'",
				  (unsigned long long)operation)
			    .accepted);
	assert_true(report_files(operation_of(adopt_placed("back", 70000)), 1, 0).accepted);
	assert_int_equal(ctl_state_find_log(records.state, "back")->partitions[0].group, 70000);
	expect_refused(adopt_placed("other", 69999), "number-taken", "higher --first-group");
	expect_refused(adopt_placed("other", 5), "number-taken", "higher --first-group");
}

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
		TEST(a_restored_log_exists_once_all_members_have_its_files),
		TEST(a_restore_with_different_files_frees_its_name_and_deletes_its_groups),
		TEST(placed_files_keep_their_groups_after_a_failure),
		TEST(a_deletion_lasts_until_a_restore),
		TEST(only_a_seeded_log_is_renamed),
		TEST(retention_is_altered_one_or_both),
		TEST(hosts_of_a_group_are_named_while_it_runs),
		TEST(hosts_that_were_decided_on_too_long_ago_are_refused),
		TEST(there_are_as_many_partitions_as_a_cluster_takes),
		TEST(every_partition_can_be_a_log_of_its_own),
		TEST(the_services_log_has_records_of_its_own),
		TEST(a_grant_on_services_that_version_3_refused_stays_refused),
		TEST(a_log_of_the_configuration_is_known_from_when_it_is_changed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

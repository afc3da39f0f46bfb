/* The control state of nodes, and of the operations that change members. */
#include "tests/unit/control/state_rig.h"

#include <stdio.h>
#include <stdlib.h>

/* ---- nodes ---- */

static void advertised_addresses_last_until_they_are_withdrawn(void **state)
{
	const struct ctl_state_node *node;

	(void)state;
	assert_true(records_apply(&records, "node.advertise",
				  "'node':2,'host':'10.0.0.2:7100','advertise':'10.9.0.1:7200'")
			    .accepted);
	assert_true(
		records_apply(&records, "node.move", "'node':2,'host':'10.0.0.9:7100'").accepted);
	assert_int_equal(records_snapshot_version(&records), CTL_STATE_VERSION_PREVIOUS);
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
	assert_int_equal(records_snapshot_version(&records), CTL_STATE_VERSION_PREVIOUS);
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

static struct ctl_outcome reuse(unsigned host, const char *allowed)
{
	return records_apply(&records, "node.add",
			     "'host':'10.0.0.%u:7100','above':63,'reuse':[%s],'group':70000", host,
			     allowed);
}

static void remove_node(qr_node node)
{
	struct ctl_outcome drain = records_apply(&records, "node.drain", "'node':%u", node);

	(void)records_apply(&records, "operation.end", "'operation':%u,'result':'done'",
			    (unsigned)drain.offset);
	assert_true(records_apply(&records, "node.remove", "'node':%u", node).accepted);
}

static void released_numbers_are_reused_in_turn(void **state)
{
	(void)state;
	remove_node(4);
	remove_node(5);
	expect_refused(reuse(1, "4,5"), "nodes-exhausted", "have been used");
	assert_int_equal(records_snapshot_version(&records), 2);
	(void)records_apply(&records, "node.release", "'nodes':[5],'group':65536");
	(void)records_apply(&records, "node.release", "'nodes':[4,5],'group':65536");
	records_restart(&records);
	assert_int_equal(records_snapshot_version(&records), CTL_STATE_VERSION_PREVIOUS);
	expect_refused(reuse(1, "6"), "nodes-exhausted", "have been used");
	assert_int_equal(node_of(reuse(1, "4,5")), 5);
	assert_int_equal(node_of(reuse(1, "4,5")), 5);
	assert_int_equal(node_of(reuse(2, "4,5")), 4);
	(void)records_apply(&records, "node.advertise",
			    "'node':4,'host':'10.0.0.2:7100','rack':'a'");
	remove_node(5);
	records_restart(&records);
	assert_int_equal(ctl_state_generation(records.state, 5), 70000);
	assert_int_equal(ctl_state_generation(records.state, 4), 70001);
	/* A late release is about an earlier holder, and no release is about a present one. */
	(void)records_apply(&records, "node.release", "'nodes':[5],'group':65536");
	(void)records_apply(&records, "node.release", "'nodes':[4],'group':80000");
	expect_refused(reuse(3, "4,5"), "nodes-exhausted", "have been used");
}

static void only_a_later_holder_is_adopted(void **state)
{
	(void)state;
	remove_node(4);
	(void)records_apply(&records, "node.adopt",
			    "'node':4,'generation':70000,'host':'10.0.0.4:7100'");
	assert_false(ctl_state_find_node(records.state, 4)->is_gone);
	assert_int_equal(ctl_state_group_next(records.state), 70001);
	remove_node(4);
	(void)records_apply(&records, "node.adopt",
			    "'node':4,'generation':70000,'host':'10.0.0.4:7100'");
	assert_true(ctl_state_find_node(records.state, 4)->is_gone);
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
	assert_int_equal(records_snapshot_version(&records), CTL_STATE_VERSION_PREVIOUS);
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

static void a_restore_voids_addresses_and_operations_once(void **state)
{
	const char *const restore = "'origin':'00000000000000ab'";
	uint64_t drain;

	(void)state;
	assert_true(records_apply(&records, "node.advertise",
				  "'node':2,'host':'10.0.0.2:7100','advertise':'10.9.0.1:7200'")
			    .accepted);
	drain = records_apply(&records, "node.drain", "'node':2").offset;
	assert_false(ctl_state_is_recent_founding(records.state));
	assert_true(records_apply(&records, "cluster.found", "%s", "").accepted);
	assert_true(records_apply(&records, "cluster.restore", "%s", restore).accepted);
	records_restart(&records);
	assert_true(ctl_state_is_recent_founding(records.state));
	assert_int_equal(ctl_state_origin(records.state), 0xab);
	assert_int_equal(records_snapshot_version(&records), CTL_STATE_VERSION_PREVIOUS);
	assert_int_equal(ctl_state_find_operation(records.state, drain)->state,
			 CTL_OPERATION_FAILED);
	assert_int_equal(ctl_state_find_node(records.state, 2)->host.port, 0);
	assert_int_equal(ctl_state_find_node(records.state, 2)->advertise.port, 0);

	assert_true(
		records_apply(&records, "node.move", "'node':2,'host':'10.0.1.2:7100'").accepted);
	assert_true(records_apply(&records, "cluster.restore", "%s", restore).accepted);
	assert_int_equal(ctl_state_find_node(records.state, 2)->host.port, 7100);
}

static void a_restore_voids_tokens_from_beyond_its_offset(void **state)
{
	struct ctl_identity_token token = {.subject = "user:ada", .issued = 500};

	(void)state;
	assert_true(records_apply(&records, "user.create", "'name':'ada'").accepted);
	assert_false(
		records_apply(&records, "cluster.restore", "'origin':'a1','revoke':true").accepted);
	records.version = CTL_STATE_VERSION_REVISIONS;
	assert_false(ctl_identity_is_revoked(ctl_state_identity(records.state), &token));
	assert_true(
		records_apply(&records, "cluster.restore", "'origin':'a1','revoke':true").accepted);
	records_restart(&records);
	assert_true(ctl_identity_is_revoked(ctl_state_identity(records.state), &token));
	assert_true(ctl_identity_policy(ctl_state_identity(records.state))->floor > token.issued);

	token.issued = ctl_identity_position(ctl_state_identity(records.state),
					     ctl_state_next(records.state));
	assert_false(ctl_identity_is_revoked(ctl_state_identity(records.state), &token));
	assert_true(records_apply(&records, "subject.revoke", "'subject':'user:ada'").accepted);
	assert_true(ctl_identity_is_revoked(ctl_state_identity(records.state), &token));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(advertised_addresses_last_until_they_are_withdrawn),
		TEST(a_restore_voids_addresses_and_operations_once),
		TEST(a_restore_voids_tokens_from_beyond_its_offset),
		TEST(released_numbers_are_reused_in_turn),
		TEST(only_a_later_holder_is_adopted),
		TEST(a_node_comes_moves_and_leaves_for_good),
		TEST(an_invitation_admits_once_however_many_follow),
		TEST(members_of_a_log_are_changed_by_one_at_a_time),
		TEST(a_change_that_makes_no_sense_is_refused),
		TEST(an_operation_that_has_ended_never_runs_again),
		TEST(what_was_noted_of_an_operation_is_found_later),
		TEST(a_node_is_drained_until_it_is_taken_back),
		TEST(who_deletes_a_log_ends_what_was_done_to_it),
		TEST(operations_that_have_ended_make_room),
		TEST(long_texts_are_cut_between_characters),
		TEST(rebalances_run_side_by_side_and_change_chosen_partitions),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

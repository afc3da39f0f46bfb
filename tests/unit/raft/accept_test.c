/*
 * A follower takes nothing that would follow committed entries which are not its leader's, and
 * acknowledges only what that leader has shown to have, too.
 *
 * In Raft every leader has what is committed. It has not where a node has the files of another
 * history, or where an older copy of them came back while all nodes were stopped.
 */
#include "tests/paper/harness/rig.h"

static struct rig rig;
static struct rig leader;

static void snapshot(qr_term term, qr_index index, qr_term log_term)
{
	rig_receive(&rig, (struct qr_message){.kind = QR_MESSAGE_SNAPSHOT,
					      .from = 2,
					      .term = term,
					      .index = index,
					      .log_term = log_term});
}

/*
 * Figure 8 (c) to (e): node 2 leads term 3 with "133". Another node leads term 4 since, and has
 * committed "12". This one hears of that, from a member, before it hears of term 4.
 */
static void entries_of_a_replaced_leader_do_not_follow_what_is_committed(void **state)
{
	(void)state;
	rig_start(&rig, 5, 3, "12");
	rig_step(&rig, (struct qr_event){.kind = QR_EVENT_COMMITTED, .position = {2, 2, 0}});
	assert_int_equal(rig.group.commit, 2);
	rig_append(&rig, 2, 3, 1, 1, "33", 0);
	rig_expect_log(&rig, "12");
	assert_int_equal(rig.group.ignored, 1);
	assert_int_equal(rig.effects.message_count, 0);
	/* What the leader of term 4 sends does. */
	rig_append(&rig, 3, 4, 1, 1, "24", 0);
	rig_expect_log(&rig, "124");
}

static void a_log_of_another_history_is_not_continued(void **state)
{
	(void)state;
	rig_start(&rig, 3, 2, "1122");
	rig_restart(&rig, rig.group.state, "1122", 4);
	rig_append(&rig, 2, 5, 2, 1, "555", 0);
	rig_append(&rig, 2, 5, 2, 1, "5", 0);
	rig_append(&rig, 2, 5, 4, 5, "5", 0);
	rig_append(&rig, 2, 5, 3, 5, "", 0);
	snapshot(5, 3, 5);
	assert_int_equal(rig.group.ignored, 5);
	assert_int_equal(rig.effects.message_count, 0);
	rig_expect_log(&rig, "1122");
	/* A snapshot that ends with an entry of this log is one of it. */
	snapshot(5, 3, 2);
	assert_int_equal(rig_count(&rig, QR_MESSAGE_APPEND_REPLY), 1);
	assert_false(rig.effects.wants_snapshot);
}

static qr_index heartbeat(qr_term term, qr_index commit)
{
	rig_receive(&rig, (struct qr_message){.kind = QR_MESSAGE_HEARTBEAT,
					      .from = 2,
					      .term = term,
					      .commit = commit,
					      .round = 1});
	return rig_sent(&rig, QR_MESSAGE_HEARTBEAT_REPLY, 2)->index;
}

static qr_index acknowledged(void)
{
	const struct qr_message *reply = rig_sent(&rig, QR_MESSAGE_APPEND_REPLY, 2);

	assert_false(reply->reject);
	assert_int_equal(reply->index, reply->hint_index);
	return reply->index;
}

static void only_what_the_leader_has_shown_is_acknowledged(void **state)
{
	(void)state;
	rig_start(&rig, 3, 2, "1122");
	rig_restart(&rig, rig.group.state, "1122", 4);
	assert_int_equal(heartbeat(5, 0), 0);
	rig_append(&rig, 2, 5, 1, 1, "", 0);
	assert_int_equal(acknowledged(), 1);
	rig_append(&rig, 2, 5, 1, 1, "1", 0);
	assert_int_equal(acknowledged(), 2);
	rig_append(&rig, 2, 5, 2, 1, "55", 0);
	assert_int_equal(heartbeat(5, 0), 2);
	/* After a restart it hears how much it had acknowledged. */
	rig_restart(&rig, rig.group.state, "1122", 4);
	assert_int_equal(heartbeat(5, 2), 2);
}

/** Both are node 1 on their own bench, and node 2 to the other one. */
static void pass(struct qr_message message, const struct rig *from, struct rig *to)
{
	static struct qr_entry entries[8];

	for (qr_index index = message.index + 1; index <= message.last; index++) {
		entries[index - message.index - 1] = (struct qr_entry){
			.index = index,
			.term = raft_term_at(&from->group, index),
			.kind = QR_ENTRY_DATA,
		};
	}
	message.entries = message.last > message.index ? entries : NULL;
	message.from = 2;
	message.to = 1;
	rig_receive(to, message);
}

/** What the leader has just sent, and the answers; the third voter is away. */
static void exchange(void)
{
	const struct qr_effects sent = leader.effects;

	for (uint32_t i = 0; i < sent.message_count; i++) {
		if (sent.messages[i].to != 2)
			continue;
		pass(sent.messages[i], &leader, &rig);
		assert_true(rig.effects.message_count <= 1);
		if (rig.effects.message_count == 1)
			pass(rig.effects.messages[0], &rig, &leader);
	}
}

/* Else it would commit entries that are on its own disk only. */
static void a_leader_does_not_count_other_entries_as_its_own(void **state)
{
	(void)state;
	rig_start(&rig, 3, 2, "112222");
	rig_restart(&rig, rig.group.state, "112222", 6);
	rig_start(&leader, 3, 2, "11");
	rig_lead(&leader);
	exchange();
	for (unsigned i = 0; i < 6; i++) {
		rig_propose(&leader);
		exchange();
		rig_durable(&leader, leader.group.last);
		rig_tick_after(&leader, RIG_HEARTBEAT_NS);
		exchange();
	}
	assert_int_equal(leader.group.last, 9);
	assert_int_equal(leader.group.commit, 0);
	rig_expect_log(&rig, "112222");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_what_the_leader_has_shown_is_acknowledged),
		cmocka_unit_test(a_leader_does_not_count_other_entries_as_its_own),
		cmocka_unit_test(entries_of_a_replaced_leader_do_not_follow_what_is_committed),
		cmocka_unit_test(a_log_of_another_history_is_not_continued),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

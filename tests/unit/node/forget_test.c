/* A node whose slots are damaged keeps its log until somebody else is known to lead the group. */
#include "dataplane/node/group/life.h"
#include "tests/fuzz/node_peer.h"
#include "tests/unit/unit.h"

#define GROUP 1
#define LEADER 1
#define OTHER 3
#define TERM 5
#define BEAT_NS (RIG_TIMEOUT_NS / 4)

static struct snapshot snapshot;
static struct rig *rig;

static struct dp_group *group(void)
{
	return rig_group(rig, GROUP - 1);
}

/** It has a log, and starts without what its slots said. */
static int set_up(void **state)
{
	(void)state;
	if (snapshot.size_bytes == 0)
		snapshot_init(&snapshot, rig_size_bytes());
	snapshot.count = 0;
	rig = rig_create(snapshot_prepare(&snapshot));
	rig_drain(rig);
	assert_int_not_equal(rig->disks[GROUP - 1].extent.count, 0);
	memset(rig->disks[GROUP - 1].slots, 0x55, (size_t)STORE_SLOTS * STORE_SLOT_BYTES);
	rig_restart(rig, &snapshot, 0);
	rig_drain(rig);
	return 0;
}

static void hear_once(enum qr_message_kind kind, qr_node from, qr_term term)
{
	const struct qr_message message = {.kind = kind, .term = term};

	peer_send(rig, from, GROUP, &message);
	rig_drain(rig);
}

static void hear(enum qr_message_kind kind, qr_node from, qr_ns for_ns)
{
	qr_ns end_ns = rig->now_ns + for_ns;

	do {
		hear_once(kind, from, TERM);
		rig->now_ns += BEAT_NS;
	} while (rig->now_ns < end_ns);
}

static void expect_kept(void)
{
	assert_int_equal(group()->phase, DP_PHASE_LOST);
	assert_int_equal(dp_group_condition(group()), QR_CORRUPT);
	assert_int_equal(rig->disks[GROUP - 1].slots[0], 0x55);
}

static void who_leads_on_has_the_log(void **state)
{
	(void)state;
	expect_kept();
	hear(QR_MESSAGE_HEARTBEAT, LEADER, 2 * (qr_ns)RIG_TIMEOUT_NS);
	expect_kept(); /* it may have been replaced, and not know it yet */
	hear(QR_MESSAGE_HEARTBEAT, LEADER, 2 * (qr_ns)RIG_TIMEOUT_NS);
	assert_int_equal(group()->phase, DP_PHASE_RUNNING);
	assert_true(group()->status->amnesia);
	assert_int_equal(group()->status->last, 0);
}

static void who_stands_does_not_lead(void **state)
{
	(void)state;
	hear(QR_MESSAGE_PRE_VOTE, LEADER, 10 * (qr_ns)RIG_TIMEOUT_NS);
	hear(QR_MESSAGE_VOTE, LEADER, 10 * (qr_ns)RIG_TIMEOUT_NS);
	expect_kept();
}

/* It may have been paused each time, and say it once more before it looks at its clock. */
static void a_leader_that_falls_silent_is_none(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 10; i++) {
		hear_once(QR_MESSAGE_APPEND, LEADER, TERM);
		rig->now_ns += RIG_TIMEOUT_NS;
	}
	expect_kept();
}

static void two_that_say_they_lead_do_not_add_up(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 40; i++) {
		hear_once(QR_MESSAGE_APPEND, i % 2 == 0 ? LEADER : OTHER, TERM);
		rig->now_ns += BEAT_NS;
	}
	expect_kept();
}

/* It was elected anew each time, and has yet to show that a quorum follows. */
static void each_term_counts_for_itself(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 40; i++) {
		hear_once(QR_MESSAGE_APPEND, LEADER, TERM + i);
		rig->now_ns += BEAT_NS;
	}
	expect_kept();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(who_leads_on_has_the_log, set_up),
		cmocka_unit_test_setup(who_stands_does_not_lead, set_up),
		cmocka_unit_test_setup(a_leader_that_falls_silent_is_none, set_up),
		cmocka_unit_test_setup(two_that_say_they_lead_do_not_add_up, set_up),
		cmocka_unit_test_setup(each_term_counts_for_itself, set_up),
	};

	return cmocka_run_group_tests_name("node/forget", tests, NULL, NULL);
}

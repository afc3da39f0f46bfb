/* Relayed transactions that overlap their predecessors, and the eviction of relayed sessions. */
#include "dataplane/node/clients/clients.h"
#include "tests/fuzz/node_peer.h"
#include "tests/unit/unit.h"

#define TRANSACTOR 7

static struct snapshot snapshot;
static struct rig *rig;
static struct dp_group *group;
static const struct dp_transactions *table;

static int set_up(void **state)
{
	(void)state;
	if (snapshot.size_bytes == 0)
		snapshot_init(&snapshot, rig_size_bytes());
	snapshot.count = 0;
	rig = rig_create(snapshot_prepare(&snapshot));
	rig_drain(rig);
	peer_follow(rig);
	group = rig_group(rig, 0);
	table = &group->partition->transactions;
	return 0;
}

static enum qr_error join(struct wire_part header, uint64_t memo)
{
	uint8_t bytes[WIRE_PART_HEADER_MAX];
	struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));
	struct wire_step step = {1,	    WIRE_STEP_JOIN,	  0,
				 header.id, WIRE_RELAYED_SUBJECT, .memo = memo};
	enum qr_error error;

	header.expected = WIRE_ANY_OFFSET;
	wire_put_part(&writer, &header);
	step.header = (struct qr_span){bytes, qr_writer_size(&writer)};
	rig->idle_until = 0;
	error = dp_relayed_join(rig->core, group, &step);
	peer_agree(rig);
	return error;
}

/** Returns true if the home has opened a part. */
static bool begin(uint64_t member, uint64_t memo, bool may_pass)
{
	const struct wire_part header = {{group->config.group, TRANSACTOR, WIRE_ANY_NUMBER},
					 .is_first = may_pass,
					 .holder = {"@kafka", .member = member}};
	uint32_t count = table->count;

	assert_int_equal(join(header, memo), QR_OK);
	return table->count > count;
}

static void mark(uint32_t position, enum wire_step_op op)
{
	rig->idle_until = 0;
	assert_int_equal(dp_steps_mark(rig->core, group, table->parts[position], op), QR_BUSY);
	peer_agree(rig);
}

static void the_memo_is_that_of_the_latest_transaction(void **state)
{
	(void)state;
	assert_true(begin(4, 0, false));
	assert_false(begin(8, 4 + WIRE_ENDING_COMMITTED, true));
	mark(0, WIRE_STEP_COMMIT);
	assert_false(begin(8, 4 + WIRE_ENDING_COMMITTED, false));
	assert_true(begin(8, 4 + WIRE_ENDING_COMMITTED, true));
	assert_false(begin(8, 4 + WIRE_ENDING_COMMITTED, true));
	mark(1, WIRE_STEP_WITHDRAW);
	assert_false(begin(8, 4 + WIRE_ENDING_COMMITTED, true));
	assert_true(begin(12, 8 + WIRE_ENDING_WITHDRAWN, true));
	mark(1, WIRE_STEP_ABORT);
	mark(0, WIRE_STEP_FINISH);
	assert_false(begin(8, 4 + WIRE_ENDING_COMMITTED, true));
	assert_true(begin(16, 12 + WIRE_ENDING_EXPIRED, false));
}

static void a_claim_waits_for_the_mark_of_its_predecessor(void **state)
{
	struct wire_part header = {{group->config.group + 1, TRANSACTOR, 1},
				   .offset = {"g", .member = 1}};

	(void)state;
	assert_int_equal(join(header, WIRE_ANY_OFFSET), QR_OK);
	header.id.number++;
	assert_int_equal(join(header, WIRE_ANY_OFFSET), QR_BUSY);
	mark(0, WIRE_STEP_FINISH);
	assert_int_equal(join(header, WIRE_ANY_OFFSET), QR_OK);
}

static void a_late_mark_leaves_the_latest_outcome(void **state)
{
	struct wire_part header = {.id = {group->config.group + 1, TRANSACTOR, 2}};

	(void)state;
	assert_int_equal(join(header, WIRE_ANY_OFFSET), QR_OK);
	header.id.number = 1;
	assert_int_equal(join(header, WIRE_ANY_OFFSET), QR_OK);
	mark(0, WIRE_STEP_FINISH);
	mark(0, WIRE_STEP_FINISH);
	header.id.number = 2;
	assert_int_equal(join(header, WIRE_ANY_OFFSET), QR_OK);
	assert_int_equal(table->count, 0);
}

/* The cut keeps a committed part up to its last chunk, and so keeps what lies before that chunk. */
static void each_join_of_an_empty_part_is_logged(void **state)
{
	const struct wire_part header = {.id = {group->config.group + 1, TRANSACTOR, 1}};

	(void)state;
	for (unsigned round = 0; round < 2; round++) {
		qr_index last = group->partition->last;

		assert_int_equal(join(header, WIRE_ANY_OFFSET), QR_OK);
		assert_true(group->partition->last > last);
	}
	assert_int_equal(table->count, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(the_memo_is_that_of_the_latest_transaction, set_up),
		cmocka_unit_test_setup(a_claim_waits_for_the_mark_of_its_predecessor, set_up),
		cmocka_unit_test_setup(a_late_mark_leaves_the_latest_outcome, set_up),
		cmocka_unit_test_setup(each_join_of_an_empty_part_is_logged, set_up),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

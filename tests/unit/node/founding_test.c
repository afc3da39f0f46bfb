/* The only replica of a log does not begin in a directory that may have lost it. */
#include "dataplane/node/group/life.h"
#include "dataplane/node/repair/founding.h"

#include "tests/fuzz/node_rig.h"
#include "tests/unit/unit.h"

#define LONE 0 /* the first group */
#define SHARED 1

static struct snapshot snapshot;
static struct rig *rig;

static int set_up(void **state)
{
	(void)state;
	if (snapshot.size_bytes == 0)
		snapshot_init(&snapshot, rig_size_bytes());
	snapshot.count = 0;
	rig = rig_create(snapshot_prepare(&snapshot));
	rig->partitions[LONE].config.replicas = qr_nodes_of(RIG_SELF);
	rig->published.doubt = DP_DOUBT_LONE;
	rig_restart(rig, &snapshot, 0); /* with this configuration */
	return 0;
}

static enum dp_proof proof_of(uint32_t position)
{
	struct dp_founding founding;

	assert_int_equal(dp_core_group_founding(rig->core, position, &founding), QR_OK);
	return founding.proof;
}

static void it_waits_without_keeping_the_node_busy(void **state)
{
	(void)state;
	rig_drain(rig);
	assert_int_equal(proof_of(LONE), DP_PROOF_ALONE);
	assert_int_equal(dp_group_refusal(rig_group(rig, LONE)), QR_BUSY);
	assert_int_equal(rig->disks[LONE].extent.count, 0);
	assert_int_equal(rig_group(rig, SHARED)->phase, DP_PHASE_RUNNING);
	assert_true(dp_core_is_recovered(rig->core));
	assert_true(dp_core_next_deadline(rig->core) > rig->now_ns);
}

static void it_begins_when_it_is_new(void **state)
{
	(void)state;
	rig_drain(rig);
	rig->published.doubt = DP_DOUBT_NONE;
	rig_drain(rig);
	assert_int_equal(rig_group(rig, LONE)->phase, DP_PHASE_RUNNING);
	assert_true(dp_core_is_recovered(rig->core));
}

static void it_does_not_begin_when_it_was_lost(void **state)
{
	(void)state;
	rig_drain(rig);
	memset(rig->disks[LONE].slots, 0xff, (size_t)STORE_SLOTS * STORE_SLOT_BYTES);
	rig->published.doubt = DP_DOUBT_NONE;
	rig_drain(rig);
	assert_int_equal(rig_group(rig, LONE)->phase, DP_PHASE_DAMAGED);
	assert_int_equal(dp_group_condition(rig_group(rig, LONE)), QR_CORRUPT);
}

static void one_that_is_here_is_not_in_doubt(void **state)
{
	(void)state;
	rig->published.doubt = DP_DOUBT_NONE;
	rig_drain(rig);
	rig->published.doubt = DP_DOUBT_LONE;
	rig_restart(rig, &snapshot, 0);
	rig_drain(rig);
	assert_int_not_equal(rig->disks[LONE].extent.count, 0);
	assert_int_equal(rig_group(rig, LONE)->phase, DP_PHASE_RUNNING);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(it_waits_without_keeping_the_node_busy, set_up),
		cmocka_unit_test_setup(it_begins_when_it_is_new, set_up),
		cmocka_unit_test_setup(it_does_not_begin_when_it_was_lost, set_up),
		cmocka_unit_test_setup(one_that_is_here_is_not_in_doubt, set_up),
	};

	return cmocka_run_group_tests_name("node/founding", tests, NULL, NULL);
}

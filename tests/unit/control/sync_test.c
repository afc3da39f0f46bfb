#include "control/shared/cluster/sync.h"

#include "consensus/base/prng.h"
#include "tests/unit/unit.h"

#define MS ((qr_ns)1000000)
#define RUNS 300
#define LOOKS 200

/** Node 1 leads, and node 3 is silent throughout. Returns true if node 2 is behind. */
static bool look(struct ctl_sync *sync, qr_index commit, qr_index match, bool is_connected,
		 qr_ns now_ns)
{
	const struct wire_status_group report = {
		.commit = commit,
		.configuration.voters = 0xe,
		.peer_count = 2,
		.peers = {{.node = 2, .match = match, .connected = is_connected}, {.node = 3}},
	};

	ctl_sync_take(sync, &report, &(struct wire_health_group){0}, now_ns);
	assert_int_equal(sync->behind & ~qr_nodes_of(2), qr_nodes_of(3));
	return qr_nodes_has(sync->behind, 2);
}

/* The leader commits an entry in each millisecond, and the follower has a constant delay. */
static void the_delay_decides_however_often_one_looks(void **state)
{
	struct qr_prng prng;

	(void)state;
	qr_prng_init(&prng, 1);
	for (uint64_t run = 0; run < RUNS; run++) {
		qr_ns gap_ms = 1 + qr_prng_below(&prng, 1000);
		bool is_late = run % 2 == 0;
		qr_ns delay_ms = is_late ? CTL_SYNC_NS / MS + gap_ms + qr_prng_below(&prng, 9000)
					 : qr_prng_below(&prng, CTL_SYNC_NS / MS);
		struct ctl_sync sync = {.behind = run % 4 < 2 ? 0 : ~(qr_nodes)0};
		const qr_ns first_ms = 100000;
		qr_ns now_ms = first_ms;

		for (unsigned i = 0; i < LOOKS; i++, now_ms += 1 + qr_prng_below(&prng, gap_ms)) {
			bool is_behind = look(&sync, now_ms, now_ms - delay_ms, true, now_ms * MS);

			if (now_ms - first_ms >= CTL_SYNC_NS / MS)
				assert_int_equal(is_behind, is_late);
		}
	}
}

static void a_follower_that_returns_cannot_use_an_old_goal(void **state)
{
	struct ctl_sync sync = {0};

	(void)state;
	assert_false(look(&sync, 10, 9, true, 100 * MS));
	assert_true(look(&sync, 5000, 10, false, 200 * MS));
	assert_true(look(&sync, 9000, 5000, true, 300 * MS));
	assert_true(look(&sync, 9000, 8999, true, 400 * MS));
	assert_false(look(&sync, 9500, 9000, true, 500 * MS));
}

static void a_follower_beyond_the_status_can_be_behind(void **state)
{
	const struct wire_status_group report = {.commit = 9, .configuration.voters = 0x6};
	struct wire_health_group health = {
		.peer_count = 1, .peers = {{.node = 2, .follows = true, .lag_bytes = 4096}}};
	struct ctl_sync sync = {0};

	(void)state;
	ctl_sync_take(&sync, &report, &health, MS);
	assert_int_equal(sync.behind, 0);
	ctl_sync_take(&sync, &report, &health, MS + CTL_SYNC_NS);
	assert_int_equal(sync.behind, qr_nodes_of(2));
	health.peers[0].lag_bytes = 0;
	ctl_sync_take(&sync, &report, &health, 2 * MS + CTL_SYNC_NS);
	assert_int_equal(sync.behind, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_delay_decides_however_often_one_looks),
		cmocka_unit_test(a_follower_that_returns_cannot_use_an_old_goal),
		cmocka_unit_test(a_follower_beyond_the_status_can_be_behind),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* The table of keys against a model, and the times at which a partition is due. */
#include "control/compaction/keys.h"
#include "control/compaction/policy.h"
#include "tests/unit/unit.h"

#include "consensus/base/prng.h"

#define KEYS 700
#define SECOND_NS ((uint64_t)1000000000)
#define WRITTEN_NS (1000000 * SECOND_NS)
#define MIB ((uint64_t)1 << 20)

/* Keys are prefixes of each other, and the first one is empty. */
static void keys_follow_a_model_within_their_limit(void **state)
{
	static const uint8_t bytes[KEYS];

	(void)state;
	for (uint64_t seed = 1; seed <= 50; seed += SEED_STEP) {
		struct ctl_keys keys = {.seed = seed};
		size_t limit_bytes = seed % 2 != 0 ? SIZE_MAX : 1000 * seed;
		qr_offset next[KEYS] = {0};
		struct qr_prng prng;

		qr_prng_init(&prng, seed);
		for (qr_offset offset = 0; offset < 3000; offset++) {
			const struct qr_span key = {bytes, qr_prng_below(&prng, KEYS)};
			qr_offset older = qr_prng_below(&prng, offset + 1);

			assert_int_equal(ctl_keys_supersede(&keys, key, older),
					 next[key.size_bytes] > older + 1);
			if (ctl_keys_put(&keys, key, offset, limit_bytes)) {
				next[key.size_bytes] = offset + 1;
			} else {
				assert_true(next[key.size_bytes] == 0 && limit_bytes != SIZE_MAX);
			}
		}
		assert_true(keys.used_bytes + 16 * keys.slot_count <= limit_bytes);
		ctl_keys_fini(&keys);
	}
}

/** A base of 10 MiB up to offset 100, with `backlog_bytes` behind it. */
static bool is_due(struct qr_log_settings settings, struct wire_base base, uint64_t backlog_bytes,
		   uint64_t seconds)
{
	struct wire_cursor_reply reply = {.end = 100 + (backlog_bytes != 0),
					  .tail = (10 * MIB + backlog_bytes) / QR_BLOCK_BYTES};

	base.size_bytes = 10 * MIB;
	reply.cursor = (struct qr_cursor){.index = 9,
					  .offset = 100,
					  .member = 1,
					  .time_ns = WRITTEN_NS,
					  .note = wire_base_note(&base)};
	if (settings.compaction == QR_COMPACTION_OFF)
		settings.compaction = QR_COMPACTION_ON;
	return ctl_compaction_is_due(&settings, &reply, MIB, WRITTEN_NS + seconds * SECOND_NS);
}

static void a_round_waits_for_its_reason(void **state)
{
	const struct qr_log_settings usual = {0};
	const struct qr_log_settings often = {.compact_every_ms = 5000};
	const struct qr_log_settings suspended = {.retention_age_ms = 8000, .retention_bytes = MIB};
	const struct qr_log_settings aging = {.compaction = QR_COMPACTION_WITH_RETENTION,
					      .retention_age_ms = 8000};
	const struct qr_log_settings bounded = {.compaction = QR_COMPACTION_WITH_RETENTION,
						.retention_bytes = 8 * MIB};
	const struct wire_base plain = {.oldest_ns = WRITTEN_NS};
	const struct wire_base deleting = {.tombstones = 1, .horizon = 100};
	const struct wire_base failing = {.pause_ns = 60 * SECOND_NS};

	(void)state;
	assert_false(is_due(usual, plain, 4 * MIB, 1000000));
	assert_true(is_due(usual, plain, 5 * MIB, 0));
	assert_false(is_due(often, plain, 1, 4) || is_due(often, plain, 0, 5));
	assert_true(is_due(often, plain, 1, 5));
	assert_false(is_due(usual, deleting, 0, 86399));
	assert_true(is_due(usual, deleting, 0, 86400));
	assert_false(is_due(usual, failing, 100 * MIB, 59));
	assert_true(is_due(usual, failing, 100 * MIB, 60));
	assert_false(is_due(suspended, plain, 1, 100) || is_due(aging, plain, 0, 9));
	assert_true(is_due(aging, plain, 0, 10));
	assert_true(is_due(bounded, plain, 0, 0));
	assert_int_equal(
		ctl_compaction_plan(&bounded, &(struct wire_base){.size_bytes = 10 * MIB}, 0)
			.excess_bytes,
		2 * MIB);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(keys_follow_a_model_within_their_limit),
		cmocka_unit_test(a_round_waits_for_its_reason),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

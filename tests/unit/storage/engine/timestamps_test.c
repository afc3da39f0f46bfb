/* The columns of the sparse index against a model, through truncations, snapshots and restarts. */
#include "storage/engine/timestamps.h"

#include "storage/engine/internal.h"
#include "tests/unit/storage/rig.h"
#include "tests/unit/unit.h"

#define ENTRIES 400
#define BASE 7

static struct rig rig;
static struct {
	uint64_t time_ms;
	uint64_t end_bytes;
} model[ENTRIES + 1]; /* by index; entry i has the record i - 1, and a piece for that offset */

static uint32_t draw(uint64_t limit)
{
	return (uint32_t)qr_prng_below(&rig.prng, limit);
}

static void examine(qr_index index)
{
	uint64_t end_ms = model[index].time_ms + 1;

	if (store_timestamps_are_wanted(rig.log, index)) {
		store_timestamps_add(
			rig.log, index,
			&(struct store_timestamps){end_ms, {BASE, index - 1, index, end_ms}});
	}
}

static void append(uint64_t time_ms)
{
	qr_index index = store_log_last(rig.log) + 1;
	uint32_t size_bytes = 8 + draw(100);

	assert_int_equal(rig_append(&rig, size_bytes), QR_OK);
	rig_drain(&rig);
	model[index].time_ms = time_ms;
	model[index].end_bytes = model[index - 1].end_bytes + STORE_ENTRY_HEADER_BYTES + size_bytes;
	examine(index);
}

/** Returns the number of offsets to read. */
static qr_offset search(qr_offset from, uint64_t time_ms)
{
	struct store_time_search found = {time_ms, from, store_log_end(rig.log), 0};

	store_timestamps_narrow(rig.log, &found);
	assert_true(found.first < found.end || found.first == store_log_end(rig.log));
	assert_true(found.first >= from && found.skipped_end_ms <= time_ms);
	for (qr_offset offset = from; offset < found.first; offset++)
		assert_true(model[offset + 1].time_ms < found.skipped_end_ms);
	return found.end - found.first;
}

static void begin(uint64_t seed, enum store_format format)
{
	struct store_log_parameters parameters = rig_parameters();

	parameters.checkpoints_max = 2 + (uint32_t)seed % 7;
	parameters.snapshot_blocks = 8;
	rig_init(&rig, &parameters, seed);
	rig.format = format;
	assert_int_equal(rig_open(&rig), QR_NOT_FOUND);
	rig_drain(&rig);
}

/** Replace entries that a snapshot has seen, and perhaps restart from that snapshot. */
static void replace_suffix(void)
{
	qr_index kept = store_log_last(rig.log);

	append(0);
	rig_snapshot(&rig, kept, "state", 5);
	rig_truncate(&rig, kept);
	rig_drain(&rig);
	append(kept + 100);
	if (draw(2) == 0) {
		assert_int_equal(rig_open(&rig), QR_NOT_FOUND);
		rig_drain(&rig);
		examine(kept + 1);
	}
}

static void no_search_skips_a_match(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 14; seed++) {
		bool is_wide = seed % 2 == 0;

		begin(seed, is_wide ? STORE_FORMAT_PACKED : STORE_FORMAT_HASHED);
		for (qr_index last = 0; last < ENTRIES - 2; last = store_log_last(rig.log)) {
			append(draw(4) == 0 ? 0 : last + draw(50));
			if (draw(40) == 0)
				replace_suffix();
			store_release(rig.log, store_log_last(rig.log));
			for (qr_index index = 1, end = draw(10) == 0 ? draw(last + 1) : 0;
			     index < end; index++)
				examine(index);
			(void)search(draw(last + 1), draw(last + 150));
		}
		for (qr_index index = 1; !is_wide && index <= store_log_last(rig.log); index++)
			examine(index);
		assert_int_equal(search(0, ENTRIES + 101), 0);
		assert_true(search(0, ENTRIES / 2) <= rig.log->index.spacing_blocks);
		assert_true(!is_wide || rig.log->index.stored_bytes ==
						model[store_log_last(rig.log)].end_bytes);
		rig_fini(&rig);
	}
}

static void only_its_own_pieces_narrow_a_base(void **state)
{
	struct store_time_search own = {.time_ms = 100, .end = 200};
	struct store_time_search other = own;
	struct store_timestamps bounds = {.pieces = {BASE, 0, 5, 9}};

	(void)state;
	begin(6, STORE_FORMAT_PACKED);
	for (qr_index index = 1; index <= 200; index++) {
		append(index);
		store_release(rig.log, index);
	}
	store_timestamps_narrow_base(rig.log, BASE, &own);
	store_timestamps_narrow_base(rig.log, BASE + 1, &other);
	assert_true(own.first == 64 && own.end == 128 && other.first == 0 && other.end == 200);
	rig_fini(&rig);
	store_timestamps_merge(&bounds, &(struct store_timestamps){.pieces = {BASE, 6, 8, 1}});
	assert_int_equal(bounds.pieces.first, 6); /* offset 5 has no bound */
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(no_search_skips_a_match),
		cmocka_unit_test(only_its_own_pieces_narrow_a_base),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

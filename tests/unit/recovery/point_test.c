/* Points: their bytes, and that merged reports never claim more than the bucket holds. */
#include "control/recovery/archive/point.h"

#include "consensus/base/prng.h"
#include "storage/format/backup.h"
#include "tests/unit/unit.h"

#define NODES 3
#define STEPS 200

static void a_point_has_the_documented_bytes(void **state)
{
	struct archive_point point = {.listed_ns = 50};
	struct archive_buffer bytes = {0};

	(void)state;
	*archive_point_add(&point, 9) = (struct archive_row){9, 2, "orders", .confirmed_ns = 40};
	*archive_point_add(&point, 4) = (struct archive_row){4, .confirmed_ns = 7, .deleted_ns = 8};
	archive_point_encode(&point, &bytes);
	assert_int_equal(bytes.size_bytes, 40 + 2 * 307);
	assert_int_equal(bytes.data[40 + 307 + 180], 40);
	assert_string_equal((char *)bytes.data + 40 + 307 + 244, "orders");
	assert_int_equal(archive_point_decode(archive_buffer_span(&bytes), &point), QR_OK);
	assert_int_equal(archive_point_time(&point), 40);
	bytes.size_bytes--;
	assert_int_equal(archive_point_decode(archive_buffer_span(&bytes), &point), QR_MALFORMED);
	archive_buffer_fini(&bytes);
	archive_buffer_fini(&point.rows);
}

static void a_point_ends_with_one_whole_layout(void **state)
{
	static uint8_t item[2 * STORE_BACKUP_BLOCK_BYTES];
	struct archive_point point = {.listed_ns = 50};
	struct archive_buffer bytes = {0};

	(void)state;
	(void)archive_point_add(&point, 9);
	store_backup_layout_encode(item, &(struct store_backup_layout){1, .sections_bytes = 1});
	archive_point_encode(&point, &bytes);
	archive_point_add_layout((struct qr_span){item, sizeof(item)}, &bytes);
	assert_int_equal(archive_point_decode(archive_buffer_span(&bytes), &point), QR_OK);
	assert_int_equal(archive_point_count(&point), 1);
	assert_int_equal(point.layout_bytes, sizeof(item));
	bytes.size_bytes -= STORE_BACKUP_BLOCK_BYTES;
	assert_int_equal(archive_point_decode(archive_buffer_span(&bytes), &point), QR_MALFORMED);
	archive_buffer_fini(&bytes);
	archive_buffer_fini(&point.rows);
}

/** Bundle number t has the entries after befores[t], up to lasts[t]. */
struct bundles {
	qr_index befores[STEPS + 1];
	qr_index lasts[STEPS + 1];
};

static void upload(struct archive_row *row, struct bundles *bundles, uint64_t time,
		   struct qr_prng *prng)
{
	qr_index last = row->volumes.index + 1 + qr_prng_below(prng, 30);

	if (qr_prng_below(prng, 4) == 0) {
		row->volumes.index = last;
	} else if (last > row->end.index) {
		bundles->befores[time] = row->end.index;
		bundles->lasts[time] = last;
		row->bundled_ns = row->bundled_ns != 0 ? row->bundled_ns : time;
	}
	row->end.index = qr_later(row->end.index, last);
	if (row->end.index == row->volumes.index)
		row->bundled_ns = 0;
}

static qr_index restore(const struct archive_row *row, const struct bundles *bundles)
{
	qr_index last = row->volumes.index;

	for (uint64_t time = row->bundled_ns; time != 0 && time <= STEPS; time++) {
		if (bundles->befores[time] <= last)
			last = qr_later(last, bundles->lasts[time]);
	}
	return last;
}

static void rival_uploaders_leave_no_gap(void **state)
{
	(void)state;
	for (uint64_t seed = 0; seed < 300; seed++) {
		struct archive_point tables[NODES] = {0};
		struct bundles bundles = {0};
		struct qr_prng prng;

		qr_prng_init(&prng, seed);
		for (uint64_t time = 1; time <= STEPS; time++) {
			struct archive_point *table = &tables[qr_prng_below(&prng, NODES)];
			struct archive_row *row = archive_point_add(table, 1);
			const struct archive_row old = *row;

			if (qr_prng_below(&prng, 2) == 0) {
				upload(row, &bundles, time, &prng);
			} else {
				archive_point_merge(table, &tables[qr_prng_below(&prng, NODES)]);
			}
			assert_true(row->volumes.index >= old.volumes.index);
			assert_in_range(row->end.index, old.end.index, restore(row, &bundles));
		}
		for (unsigned node = 0; node < NODES; node++)
			archive_buffer_fini(&tables[node].rows);
	}
}

static void a_report_of_another_history_confirms_nothing(void **state)
{
	const struct store_prefix ends[] = {{.index = 4, .term = 3},
					    {.index = 5, .term = 2, .chain = 8},
					    {.index = 6, .term = 1}};
	struct archive_point point = {0}, report = {0};
	struct archive_row *row = archive_point_add(&point, 1);
	struct archive_row *other = archive_point_add(&report, 1);

	(void)state;
	row->end = (struct store_prefix){.index = 5, .term = 2, .chain = 7};
	other->confirmed_ns = 9;
	for (size_t e = 0; e < sizeof(ends) / sizeof(ends[0]); e++) {
		other->end = ends[e];
		archive_point_merge(&point, &report);
		assert_int_equal(row->confirmed_ns, 0);
		assert_int_equal(row->end.chain, 7);
	}
	archive_buffer_fini(&point.rows);
	archive_buffer_fini(&report.rows);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_point_has_the_documented_bytes),
		cmocka_unit_test(a_point_ends_with_one_whole_layout),
		cmocka_unit_test(rival_uploaders_leave_no_gap),
		cmocka_unit_test(a_report_of_another_history_confirms_nothing),
	};

	return cmocka_run_group_tests_name("recovery/point", tests, NULL, NULL);
}

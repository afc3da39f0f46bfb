/* Merging rosters, and their bytes. */
#include "tests/unit/unit.h"

#include "consensus/base/prng.h"
#include "storage/format/roster.h"

#include <string.h>

#define GROUPS 12u
#define ROSTERS 4u

struct small_roster {
	struct store_roster list;
	struct store_roster_log logs[GROUPS];
	struct store_roster_range closed[GROUPS];
};

static struct store_roster *clear(struct small_roster *roster)
{
	*roster = (struct small_roster){.list = {.logs = roster->logs, .closed = roster->closed}};
	return &roster->list;
}

/** A log's retention follows from its revision, as it does within one history. */
static void draw(struct small_roster *roster, struct qr_prng *prng)
{
	struct store_roster *list = clear(roster);

	for (qr_group group = QR_CREATED_FIRST; group < QR_CREATED_FIRST + GROUPS; group++) {
		struct store_roster_log log = {group, .name = "log"};
		uint64_t choice = qr_prng_below(prng, 8);

		log.hosts = qr_nodes_of((qr_node)(1 + qr_prng_below(prng, 5)));
		log.revision = 1 + qr_prng_below(prng, 3);
		log.settings.retention_bytes = group * log.revision;
		if (choice == 0)
			store_roster_close(list, group);
		if (choice > 2)
			store_roster_add(list, &log);
	}
}

static void assert_same(const struct store_roster *one, const struct store_roster *other)
{
	static uint8_t bytes[2][STORE_ROSTER_BYTES_MAX];
	size_t size_bytes = store_roster_encode(one, bytes[0]);

	assert_int_equal(store_roster_encode(other, bytes[1]), size_bytes);
	assert_memory_equal(bytes[0], bytes[1], size_bytes);
}

static void assert_covers(const struct store_roster *merged, const struct store_roster *part)
{
	for (qr_group group = QR_CREATED_FIRST; group < QR_CREATED_FIRST + GROUPS; group++) {
		const struct store_roster_log *offered = store_roster_log_of(part, group);
		const struct store_roster_log *log = store_roster_log_of(merged, group);

		if (store_roster_is_closed(merged, group)) {
			assert_null(log);
			continue;
		}
		assert_false(store_roster_is_closed(part, group));
		if (offered == NULL)
			continue;
		assert_non_null(log);
		assert_true(log->revision >= offered->revision);
		assert_int_equal(log->settings.retention_bytes, group * log->revision);
	}
}

static void a_merge_keeps_the_newest_in_any_order(void **state)
{
	static struct small_roster parts[ROSTERS], forwards, backwards;
	struct qr_prng prng;

	(void)state;
	for (uint64_t seed = 1; seed <= 500; seed++) {
		qr_prng_init(&prng, seed);
		clear(&forwards);
		clear(&backwards);
		for (unsigned p = 0; p < ROSTERS; p++) {
			draw(&parts[p], &prng);
			assert_true(store_roster_merge(&forwards.list, &parts[p].list));
		}
		for (unsigned p = 2 * ROSTERS; p-- > 0;) {
			assert_true(store_roster_merge(&backwards.list, &parts[p % ROSTERS].list));
			assert_covers(&forwards.list, &parts[p % ROSTERS].list);
		}
		assert_same(&forwards.list, &backwards.list);
	}
}

static void revisions_survive_as_bytes(void **state)
{
	static uint8_t bytes[STORE_ROSTER_BYTES_MAX];
	static struct small_roster written, read;
	struct qr_prng prng;
	struct qr_span span = {bytes, 0};

	(void)state;
	qr_prng_init(&prng, 1);
	draw(&written, &prng);
	span.size_bytes = store_roster_encode(&written.list, bytes);
	assert_true(store_roster_decode(span, clear(&read)));
	assert_int_equal(read.logs[1].revision, written.logs[1].revision);
	assert_same(&read.list, &written.list);

	written.logs[1].group = written.logs[0].group;
	span.size_bytes = store_roster_encode(&written.list, bytes);
	assert_false(store_roster_decode(span, clear(&read)));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_merge_keeps_the_newest_in_any_order),
		cmocka_unit_test(revisions_survive_as_bytes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* A wait set against three model nodes of two cores each, which answer within a millisecond. */
#include "consensus/wire/wait.h"
#include "dataplane/client/protocol/waitset.h"
#include "tests/unit/client/protocol/fake.h"
#include "tests/unit/unit.h"

#include <stdlib.h>

#define MS ((qr_ns)1000000)
#define GROUPS 1000
#define RENEW_MS 500
#define SILENCE_MS (RENEW_MS * 11 / 8)

enum manner { ANSWERS, IS_SILENT, IS_FULL, DECLINES };

static struct fake *fake; /* for its client, clock and losses */
static struct dp_waitset *set;
static enum manner manners[FAKE_NODES + 1];
static uint32_t waits, releases;
static qr_ns last_silent_ns;
static struct group {
	qr_offset end;
	qr_offset read;
	bool is_awaited; /* at its node */
	bool is_released;
} groups[GROUPS];

static qr_node node_of(qr_group group)
{
	return (qr_node)(1 + group % FAKE_NODES);
}

static void on_release(void *context, uint32_t index, qr_ns silent_ns)
{
	(void)context;
	assert_false(groups[index].is_released);
	groups[index].is_released = true;
	last_silent_ns = silent_ns;
	releases++;
}

static bool is_lost(void)
{
	return qr_prng_below(&fake->prng, 100) < fake->loss_percent;
}

static void send_news(qr_node from, const struct wire_news *news)
{
	const struct wire_header header = {.from = from, .cluster = FAKE_CLUSTER};
	uint8_t bytes[WIRE_DATAGRAM_SMALL];
	struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));

	wire_begin(&writer);
	wire_put_news(&writer, news);
	if (!is_lost())
		fake_deliver(fake, bytes, wire_finish(&writer, &header));
}

static void answer(const struct dp_client_tx *tx)
{
	enum manner manner = manners[tx->node];
	struct wire_news news = {.is_full = manner == IS_FULL};
	struct wire_header header;
	struct wire_message message;
	struct qr_reader messages;
	struct wire_wait wait;

	assert_true(tx->size_bytes <= WIRE_DATAGRAM_SMALL);
	assert_int_equal(wire_open((struct qr_span){tx->data, tx->size_bytes}, &header, &messages),
			 QR_OK);
	assert_int_equal(wire_next(&messages, &message), QR_OK);
	assert_int_equal(wire_get_wait(&message, &wait), QR_OK);
	waits++;
	if (manner == IS_SILENT || is_lost())
		return;
	news.request = wait.request;
	for (uint32_t i = 0; i < wait.count && !news.is_full; i++) {
		qr_group group = wait.groups[i].group;

		assert_true(node_of(group) == tx->node && group % 2 == tx->core);
		if (manner == DECLINES || wait.groups[i].offset != groups[group].end) {
			news.declined |= (uint64_t)1 << i;
		} else {
			groups[group].is_awaited = true;
		}
	}
	send_news(tx->node, &news);
}

/** Each millisecond, read the released groups and return them to the set. */
static void run(unsigned for_ms)
{
	static uint8_t buffers[8][WIRE_DATAGRAM_MAX];

	for (unsigned ms = 0; ms < for_ms; ms++) {
		fake->now_ns += MS;
		for (qr_group g = 0; g < GROUPS; g++) {
			if (!groups[g].is_released)
				continue;
			groups[g].read = groups[g].end;
			groups[g].is_released = false;
			dp_waitset_add(set, g, g, node_of(g), groups[g].read);
		}
		while (dp_client_next_deadline(fake->client) <= fake->now_ns) {
			struct dp_client_tx tx[8];
			unsigned count;

			for (unsigned i = 0; i < 8; i++) {
				tx[i] = (struct dp_client_tx){.data = buffers[i],
							      .capacity_bytes = WIRE_DATAGRAM_MAX};
			}
			count = dp_client_poll(fake->client, fake->now_ns, tx, 8);
			for (unsigned i = 0; i < count; i++)
				answer(&tx[i]);
		}
	}
}

static void append(qr_group group)
{
	groups[group].end++;
	if (groups[group].is_awaited && manners[node_of(group)] == ANSWERS)
		send_news(node_of(group), &(struct wire_news){.count = 1, .groups = {group}});
	groups[group].is_awaited = false;
}

static int set_up(void **state)
{
	const struct dp_waitset_config config = {GROUPS, RENEW_MS, false, on_release, NULL};
	struct qr_arena arena;
	size_t size_bytes;

	(void)state;
	fake = fake_create(1, 1452);
	qr_arena_init(&arena, NULL, 0);
	(void)dp_waitset_create(&arena, fake->client, &config);
	size_bytes = arena.used_bytes;
	qr_arena_init(&arena, aligned_alloc(4096, (size_bytes | 4095) + 1), size_bytes);
	set = dp_waitset_create(&arena, fake->client, &config);
	memset(manners, 0, sizeof(manners));
	for (qr_group g = 0; g < GROUPS; g++)
		groups[g] = (struct group){.is_released = true};
	run(1);
	waits = releases = 0;
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	dp_waitset_remove(set);
	assert_true(dp_client_next_deadline(fake->client) == UINT64_MAX);
	free(set);
	fake_destroy(fake);
	return 0;
}

static void an_idle_set_only_renews_its_waits(void **state)
{
	(void)state;
	assert_true(dp_client_next_deadline(fake->client) == fake->now_ns + RENEW_MS * MS);
	run(10 * RENEW_MS);
	assert_int_equal(releases, 0);
	assert_int_equal(waits, 10 * 6 * 3); /* six cores, each with 166 or 167 groups */
}

static void a_new_record_releases_its_group_at_once(void **state)
{
	(void)state;
	for (uint32_t n = 1; n <= 3; n++) {
		append(777);
		assert_true(groups[777].is_released && releases == n);
		run(1);
		assert_int_equal(waits, n);
	}
}

static void a_busy_set_soon_repairs_lost_news(void **state)
{
	(void)state;
	for (qr_group g = 0; g < 20; g++) {
		append(g);
		run(10);
	}
	fake->loss_percent = 100;
	append(777);
	fake->loss_percent = 0;
	run(GROUPS / 10 + 2);
	assert_int_equal(groups[777].read, 1);
	run(2 * RENEW_MS);
	waits = 0;
	run(10 * RENEW_MS);
	assert_int_equal(waits, 10 * 6 * 3);
}

static void a_replica_that_declines_is_left_at_the_next_renewal(void **state)
{
	(void)state;
	manners[2] = DECLINES;
	run(RENEW_MS);
	for (qr_group g = 0; g < GROUPS; g++)
		assert_int_equal(groups[g].is_released, node_of(g) == 2);
}

static void a_node_that_has_ended_is_left_at_once(void **state)
{
	(void)state;
	dp_client_gone(fake->client, 3, 0, fake->now_ns);
	for (qr_group g = 0; g < GROUPS; g++)
		assert_int_equal(groups[g].is_released, node_of(g) == 3);
}

/** Node 2, with 333 groups, has just released them. */
static void check_polling_until_the_node_answers(void)
{
	assert_int_equal(releases, 333);
	run(RENEW_MS);
	waits = releases = 0;
	run(10 * RENEW_MS);
	assert_in_range(releases, 9 * 333, 11 * 333);
	assert_in_range(waits, 9 * 13, 10 * 13); /* one probe, and twelve for the other nodes */
	manners[2] = ANSWERS;
	run(2 * RENEW_MS);
	releases = 0;
	run(4 * RENEW_MS);
	assert_int_equal(releases, 0);
	append(1);
	assert_true(groups[1].is_released);
}

static void a_node_that_drops_waits_is_polled_until_it_takes_them(void **state)
{
	(void)state;
	manners[2] = IS_SILENT;
	run(RENEW_MS + SILENCE_MS - 1);
	assert_int_equal(releases, 0);
	run(3);
	assert_int_equal(last_silent_ns / MS, SILENCE_MS);
	check_polling_until_the_node_answers();
}

static void a_full_node_is_polled_until_it_has_room(void **state)
{
	(void)state;
	manners[2] = IS_FULL;
	run(RENEW_MS);
	check_polling_until_the_node_answers();
}

static void no_record_is_missed_for_long_whatever_is_lost(void **state)
{
	(void)state;
	for (unsigned round = 0; round < 20; round++) {
		fake->loss_percent = round * 5;
		for (unsigned step = 0; step < 100; step++) {
			if (qr_prng_below(&fake->prng, 30) == 0) {
				manners[1 + step % FAKE_NODES] =
					(enum manner)qr_prng_below(&fake->prng, DECLINES);
			}
			append((qr_group)qr_prng_below(&fake->prng, GROUPS));
			run((unsigned)qr_prng_below(&fake->prng, 20));
		}
		run(2 * (RENEW_MS + SILENCE_MS));
		for (qr_group g = 0; g < GROUPS; g++)
			assert_int_equal(groups[g].read, groups[g].end);
	}
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(an_idle_set_only_renews_its_waits),
		TEST(a_new_record_releases_its_group_at_once),
		TEST(a_busy_set_soon_repairs_lost_news),
		TEST(a_replica_that_declines_is_left_at_the_next_renewal),
		TEST(a_node_that_has_ended_is_left_at_once),
		TEST(a_node_that_drops_waits_is_polled_until_it_takes_them),
		TEST(a_full_node_is_polled_until_it_has_room),
		TEST(no_record_is_missed_for_long_whatever_is_lost),
	};

	return cmocka_run_group_tests_name("client/waitset", tests, NULL, NULL);
}

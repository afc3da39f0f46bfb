#include "consensus/wire/rows.h"
#include "tests/unit/wire/one.h"
#include "tests/unit/wire/sample.h"

#include "consensus/base/prng.h"

static struct one one;
static struct qr_prng prng;

static uint64_t any(void)
{
	return qr_prng_next(&prng);
}

static void sample_health(struct wire_status_reply *ret_reply)
{
	struct wire_health *health = &ret_reply->health;

	*ret_reply = (struct wire_status_reply){
		.request = any(),
		.node = (qr_node)(any() % (QR_NODE_MAX + 1)),
		.core = (uint8_t)any(),
		.cores = (uint8_t)any(),
		.total = (uint32_t)any(),
		.first = (uint32_t)any(),
		.form = WIRE_FORM_ROWS,
	};
	health->wall_ns = any();
	health->clock_offset_ns = (int64_t)any();
	health->clock_offset_known = any() % 2 != 0;
	health->deletion_paused = any() % 2 != 0;
	health->disk_total_bytes = any();
	health->disk_free_bytes = any();
	health->disk_full_in_s = any();
	health->certificate_expiry_s = any();
	health->upgraded = any();
	health->network = (uint8_t)(any() % WIRE_NETWORK_STATES);
	health->settled_ns = any();
}

static void sample_group(struct wire_health_group *group)
{
	*group = (struct wire_health_group){0};
	group->group = (uint32_t)any();
	group->stage = (uint8_t)(any() % (WIRE_HEALTH_LOST + 1));
	group->waits_for = any() & ~(qr_nodes)1;
	group->diverged = any() & ~(qr_nodes)1;
	group->differs_index = any();
	group->differs_offset = any() >> 1;
	group->is_closed = any() % 2 != 0;
	group->used_percent[any() % WIRE_TABLES] = 75;
	group->compaction_error = (uint8_t)any();
	group->archive_wanted = any();
	group->kept_offset = any();
	group->offloaded = any();
	group->obstacle = any();
	group->peer_count = (uint32_t)(any() % (WIRE_HEALTH_PEERS + 1));
	for (uint32_t p = 0; p < group->peer_count; p++) {
		group->peers[p] = (struct wire_health_peer){
			.node = (qr_node)(any() % (QR_NODE_MAX + 1)),
			.follows = any() % 2 != 0,
			.lags_retention = any() % 2 != 0,
			.lag_bytes = any(),
		};
	}
}

static void same_group(const struct wire_health_group *put, const struct wire_health_group *got)
{
	SAME(*put, *got, group);
	SAME(*put, *got, stage);
	SAME(*put, *got, waits_for);
	SAME(*put, *got, diverged);
	SAME(*put, *got, differs_index);
	SAME(*put, *got, differs_offset);
	SAME(*put, *got, is_closed);
	SAME(*put, *got, compaction_error);
	assert_memory_equal(put->used_percent, got->used_percent, WIRE_TABLES);
	SAME(*put, *got, obstacle);
	SAME(*put, *got, archive_wanted);
	SAME(*put, *got, kept_offset);
	SAME(*put, *got, offloaded);
	SAME(*put, *got, peer_count);
	for (uint32_t p = 0; p < put->peer_count; p++) {
		SAME(*put, *got, peers[p].node);
		SAME(*put, *got, peers[p].follows);
		SAME(*put, *got, peers[p].lags_retention);
		SAME(*put, *got, peers[p].lag_bytes);
	}
}

static void health_comes_back(void **state)
{
	static struct wire_status_reply put;
	static struct wire_status_reply got;

	(void)state;
	for (unsigned i = 0; i < ONE_ROUNDS; i++) {
		sample_health(&put);
		wire_put_status_reply(one_begin(&one), &put);
		assert_int_equal(wire_get_status_reply(one_end(&one), &got), QR_OK);
		SAME(put, got, request);
		SAME(put, got, node);
		SAME(put, got, total);
		SAME(put, got, first);
		SAME(put, got, form);
		assert_int_equal(got.group_count, 0);
		SAME(put, got, health.wall_ns);
		SAME(put, got, health.clock_offset_ns);
		SAME(put, got, health.clock_offset_known);
		SAME(put, got, health.deletion_paused);
		SAME(put, got, health.disk_total_bytes);
		SAME(put, got, health.disk_free_bytes);
		SAME(put, got, health.disk_full_in_s);
		SAME(put, got, health.certificate_expiry_s);
		SAME(put, got, health.settled_ns);
		SAME(put, got, health.upgraded);
		SAME(put, got, health.network);
	}
}

static bool get_row(const uint8_t *bytes, size_t size_bytes, struct wire_health_group *ret_group)
{
	struct qr_reader reader = qr_reader_over(bytes, size_bytes);

	*ret_group = (struct wire_health_group){0};
	wire_get_health_row(&reader, ret_group);
	return !reader.failed && qr_reader_left(&reader) == 0;
}

static void a_row_comes_back(void **state)
{
	(void)state;
	for (unsigned i = 0; i < ONE_ROUNDS; i++) {
		uint8_t bytes[WIRE_ROW_BYTES_MAX];
		struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));
		struct wire_health_group put;
		struct wire_health_group got;

		sample_group(&put);
		wire_put_health_row(&writer, &put);
		assert_int_equal(qr_writer_size(&writer), 79 + 10 * put.peer_count);
		assert_true(get_row(bytes, qr_writer_size(&writer), &got));
		same_group(&put, &got);
	}
}

struct damage {
	size_t at;
	uint8_t value;
};

static void impossible_health_is_malformed(void **state)
{
	static const struct damage cases[] = {
		{8, 64},  /* node */
		{12, 0},  /* the form with counters, which is longer */
		{12, 4},  /* no form */
		{13, 1},  /* reserved */
		{56, 2},  /* the offset is known */
		{57, 2},  /* deletion is paused */
		{58, 3},  /* mode */
		{84, 1},  /* reserved */
		{104, 9}, /* network */
		{105, 2}, /* the archive is on */
	};
	static const struct wire_status_reply put = {.form = WIRE_FORM_ROWS};
	static struct wire_status_reply got;

	(void)state;
	for (unsigned i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		wire_put_status_reply(one_begin(&one), &put);
		assert_int_equal(wire_get_status_reply(one_end(&one), &got), QR_OK);
		assert_int_equal(one.message.body.size_bytes, 110);
		*one_body(&one, cases[i].at) = cases[i].value;
		assert_int_equal(wire_get_status_reply(&one.message, &got), QR_MALFORMED);
	}
}

static void an_impossible_row_is_malformed(void **state)
{
	static const struct damage cases[] = {
		{43, 3},   /* stage */
		{44, 0},   /* peers: fewer than are here */
		{44, 16},  /* too many */
		{44, 255}, /* more than a shift can take */
		{45, 2},   /* a peer that is not there delays retention */
		{47, 1},   /* waits for node 0 */
		{55, 1},   /* node 0 diverged */
		{79, 64},  /* peer */
		{80, 2},   /* follows */
	};

	(void)state;
	for (unsigned i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		uint8_t bytes[79 + 10];
		struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));
		struct wire_health_group group = {.peer_count = 1};

		wire_put_health_row(&writer, &group);
		assert_true(get_row(bytes, sizeof(bytes), &group));
		bytes[cases[i].at] = cases[i].value;
		assert_false(get_row(bytes, sizeof(bytes), &group));
		assert_in_range(group.peer_count, 0, WIRE_HEALTH_PEERS);
	}
}

static int seed(void **state)
{
	(void)state;
	qr_prng_init(&prng, 7);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(health_comes_back),
		cmocka_unit_test(a_row_comes_back),
		cmocka_unit_test(an_impossible_row_is_malformed),
		cmocka_unit_test(impossible_health_is_malformed),
	};

	return cmocka_run_group_tests_name("wire/health", tests, seed, NULL);
}

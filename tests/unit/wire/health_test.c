#include "consensus/wire/client.h"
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
		.is_health = true,
	};
	health->wall_ns = any();
	health->clock_offset_ns = (int64_t)any();
	health->clock_offset_known = any() % 2 != 0;
	health->deletion_paused = any() % 2 != 0;
	health->disk_total_bytes = any();
	health->disk_free_bytes = any();
	health->has_space_fields = any() % 2 != 0;
	health->disk_full_in_s = health->has_space_fields ? any() : 0;
	health->certificate_expiry_s = health->has_space_fields ? any() : 0;
	health->has_upkeep_fields = health->has_space_fields && any() % 2 != 0;
	health->upgraded = health->has_upkeep_fields ? any() : 0;
	health->network = health->has_upkeep_fields ? (uint8_t)(any() % WIRE_NETWORK_STATES) : 0;
	health->settled_ns = health->has_upkeep_fields ? any() : 0;
	health->group_count = (uint32_t)(any() % (WIRE_HEALTH_GROUPS + 1));
	for (uint32_t g = 0; g < health->group_count; g++) {
		struct wire_health_group *group = &health->groups[g];

		group->group = (uint32_t)any();
		group->stage = (uint8_t)(any() % (WIRE_HEALTH_LOST + 1));
		group->waits_for = any() & ~(qr_nodes)1;
		group->diverged = any() & ~(qr_nodes)1;
		group->differs_index = any();
		group->differs_offset = any();
		group->used_percent[any() % WIRE_TABLES] = health->has_upkeep_fields ? 75 : 0;
		group->compaction_error = health->has_upkeep_fields ? (uint8_t)any() : 0;
		group->archive_wanted = health->has_upkeep_fields ? any() : 0;
		group->kept_offset = health->has_upkeep_fields ? any() : 0;
		group->offloaded = health->has_upkeep_fields ? any() : 0;
		group->obstacle = health->has_upkeep_fields ? any() : 0;
		group->peer_count = (uint32_t)(any() % (WIRE_HEALTH_PEERS + 1));
		for (uint32_t p = 0; p < group->peer_count; p++) {
			group->peers[p] = (struct wire_health_peer){
				.node = (qr_node)(any() % (QR_NODE_MAX + 1)),
				.follows = any() % 2 != 0,
				.lags_retention = health->has_space_fields && any() % 2 != 0,
				.lag_bytes = any(),
			};
		}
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
		SAME(put, got, is_health);
		assert_int_equal(got.group_count, 0);
		SAME(put, got, health.wall_ns);
		SAME(put, got, health.clock_offset_ns);
		SAME(put, got, health.clock_offset_known);
		SAME(put, got, health.deletion_paused);
		SAME(put, got, health.disk_total_bytes);
		SAME(put, got, health.disk_free_bytes);
		SAME(put, got, health.has_space_fields);
		SAME(put, got, health.disk_full_in_s);
		SAME(put, got, health.certificate_expiry_s);
		SAME(put, got, health.settled_ns);
		SAME(put, got, health.upgraded);
		SAME(put, got, health.network);
		SAME(put, got, health.group_count);
		for (uint32_t g = 0; g < put.health.group_count; g++)
			same_group(&put.health.groups[g], &got.health.groups[g]);
	}
}

static void the_sizes_are_as_stated(void **state)
{
	static struct wire_status_reply put;

	(void)state;
	put = (struct wire_status_reply){.is_health = true};
	wire_put_status_reply(one_begin(&one), &put);
	assert_int_equal(one_end(&one)->body.size_bytes, WIRE_HEALTH_REPLY_BYTES);
	put.health.group_count = 1;
	wire_put_status_reply(one_begin(&one), &put);
	assert_int_equal(one_end(&one)->body.size_bytes,
			 WIRE_HEALTH_REPLY_BYTES + WIRE_HEALTH_GROUP_BYTES);
	put.health.groups[0].peer_count = 1;
	wire_put_status_reply(one_begin(&one), &put);
	assert_int_equal(one_end(&one)->body.size_bytes, WIRE_HEALTH_REPLY_BYTES +
								 WIRE_HEALTH_GROUP_BYTES +
								 WIRE_HEALTH_PEER_BYTES);
}

static void impossible_health_is_malformed(void **state)
{
	/* Body: 72 bytes, a group of 40 bytes, a peer of 10. */
	static const struct {
		size_t at;
		uint8_t value;
	} cases[] = {
		{8, 64},   /* node */
		{12, 0},   /* the ordinary form, which is longer */
		{12, 2},   /* the form with the fields about space, which is longer */
		{12, 3},   /* no form */
		{13, 1},   /* reserved */
		{56, 2},   /* the offset is known */
		{57, 2},   /* deletion is paused */
		{58, 3},   /* mode */
		{68, 0},   /* groups: fewer than are here */
		{68, 9},   /* too many */
		{71, 1},   /* far too many */
		{76, 3},   /* stage */
		{77, 0},   /* peers: fewer than are here */
		{77, 16},  /* too many */
		{77, 255}, /* more than a shift can take */
		{78, 1},   /* reserved */
		{80, 1},   /* waits for node 0 */
		{88, 1},   /* node 0 diverged */
		{112, 64}, /* peer */
		{113, 2},  /* follows */
	};
	static struct wire_status_reply put;
	static struct wire_status_reply got;

	(void)state;
	put = (struct wire_status_reply){.is_health = true};
	put.health.group_count = 1;
	put.health.groups[0].peer_count = 1;
	for (unsigned i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		wire_put_status_reply(one_begin(&one), &put);
		assert_int_equal(wire_get_status_reply(one_end(&one), &got), QR_OK);
		*one_body(&one, cases[i].at) = cases[i].value;
		assert_int_equal(wire_get_status_reply(&one.message, &got), QR_MALFORMED);
		assert_in_range(got.health.groups[0].peer_count, 0, WIRE_HEALTH_PEERS);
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
		cmocka_unit_test(the_sizes_are_as_stated),
		cmocka_unit_test(impossible_health_is_malformed),
	};

	return cmocka_run_group_tests_name("wire/health", tests, seed, NULL);
}

#include "dataplane/packet/ndp.h"

#include "tests/unit/packet/flat.h"
#include "tests/unit/unit.h"

#include <rte_ip.h>

#define ETHER_BYTES sizeof(struct rte_ether_hdr)
#define MESSAGE_AT (ETHER_BYTES + sizeof(struct rte_ipv6_hdr))

static const struct dp_frame_local local = {
	.mac = {{2, 0, 0, 0, 0, 1}},
	.ip = {{0xfd, [13] = 7, 8, 1}},
};
static const struct dp_frame_local peer = {
	.mac = {{2, 0, 0, 0, 0, 2}},
	.ip = {{0xfd, [13] = 7, 8, 2}},
};

static struct dp_neighbours table;

static int fresh(void **state)
{
	(void)state;
	dp_neighbours_init(&table, local.ip, 64, (struct qr_ip){{0}});
	return 0;
}

/** What `local` makes of a frame. */
static bool parse(struct rte_mbuf *mbuf, struct dp_station *ret_station)
{
	struct dp_frame frame;

	return dp_frame_parse(&local, mbuf, &frame) == DP_FRAME_NDP &&
	       dp_ndp_parse(&local, &table, &frame, mbuf, ret_station);
}

/** An empty mbuf with room for a message. */
static void empty(struct rte_mbuf *mbuf)
{
	static const uint8_t nothing[96];

	assert_true(flat_init(mbuf, nothing, sizeof(nothing)));
	mbuf->data_len = 0;
	mbuf->pkt_len = 0;
}

static uint8_t *at(struct rte_mbuf *mbuf, size_t offset)
{
	return rte_pktmbuf_mtod_offset(mbuf, uint8_t *, offset);
}

static struct rte_ipv6_hdr *ip_of(struct rte_mbuf *mbuf)
{
	return rte_pktmbuf_mtod_offset(mbuf, struct rte_ipv6_hdr *, ETHER_BYTES);
}

/** Make the checksum right again. */
static void mend(struct rte_mbuf *mbuf)
{
	uint8_t *message = at(mbuf, MESSAGE_AT);
	uint16_t sum;

	memset(message + 2, 0, 2);
	sum = (uint16_t)~dp_frame_sum(rte_ipv6_phdr_cksum(ip_of(mbuf), 0),
				      rte_raw_cksum(message, mbuf->data_len - MESSAGE_AT));
	memcpy(message + 2, &sum, 2);
}

/** The peer looks for us, at the group of our address. */
static void craft_solicitation(struct rte_mbuf *mbuf)
{
	empty(mbuf);
	assert_true(dp_ndp_put_solicitation(&peer, local.ip, mbuf));
}

/** The peer answers us. */
static void craft_advertisement(struct rte_mbuf *mbuf)
{
	const struct dp_station us = {.ip = local.ip, .mac = local.mac, .is_asking = true};

	empty(mbuf);
	assert_true(dp_ndp_put_advertisement(&peer, &us, mbuf));
}

/** Byte for byte what RFC 4861 §4.3 and RFC 2464 say. */
static void solicits_as_it_is_written(void **state)
{
	static const uint8_t expected[] = {
		0x33, 0x33, 0xff, 7, 8, 1,  2,	0,   0, 0, 0, 2, 0x86, 0xdd,	   /* Ethernet */
		0x60, 0,    0,	  0, 0, 32, 58, 255,				   /* IPv6 */
		0xfd, 0,    0,	  0, 0, 0,  0,	0,   0, 0, 0, 0, 0,    7,    8, 2, /* from */
		0xff, 2,    0,	  0, 0, 0,  0,	0,   0, 0, 0, 1, 0xff, 7,    8, 1, /* to */
		135,  0,    0,	  0, 0, 0,  0,	0, /* the sum is below */
		0xfd, 0,    0,	  0, 0, 0,  0,	0,   0, 0, 0, 0, 0,    7,    8, 1, /* target */
		1,    1,    2,	  0, 0, 0,  0,	2, /* the sender's MAC */
	};
	struct rte_mbuf mbuf;

	(void)state;
	craft_solicitation(&mbuf);
	assert_int_equal(mbuf.data_len, sizeof(expected));
	assert_int_equal(dp_frame_sum(rte_ipv6_phdr_cksum(ip_of(&mbuf), 0),
				      rte_raw_cksum(at(&mbuf, MESSAGE_AT), 32)),
			 0xffff);
	memset(at(&mbuf, MESSAGE_AT + 2), 0, 2);
	assert_memory_equal(at(&mbuf, 0), expected, sizeof(expected));
	flat_fini(&mbuf);
}

static void understands_a_solicitation_and_its_answer(void **state)
{
	struct dp_neighbours theirs;
	struct dp_station station = {.is_asking = false};
	struct rte_mbuf question;
	struct rte_mbuf answer;
	struct dp_frame frame;

	(void)state;
	craft_solicitation(&question);
	assert_true(parse(&question, &station));
	assert_true(station.is_asking);
	assert_true(qr_ip_is_same(station.ip, peer.ip));
	assert_memory_equal(&station.mac, &peer.mac, RTE_ETHER_ADDR_LEN);

	empty(&answer);
	assert_true(dp_ndp_put_advertisement(&local, &station, &answer));
	dp_neighbours_init(&theirs, peer.ip, 64, (struct qr_ip){{0}});
	assert_int_equal(dp_frame_parse(&peer, &answer, &frame), DP_FRAME_NDP);
	assert_true(dp_ndp_parse(&peer, &theirs, &frame, &answer, &station));
	assert_false(station.is_asking);
	assert_true(qr_ip_is_same(station.ip, local.ip));
	assert_memory_equal(&station.mac, &local.mac, RTE_ETHER_ADDR_LEN);
	flat_fini(&question);
	flat_fini(&answer);
}

/** A router looks for us from its link-local address: it is on the link whatever our network. */
static void answers_a_link_local_router(void **state)
{
	static const uint8_t router[16] = {0xfe, 0x80, [15] = 1};
	struct dp_station station = {.is_asking = false};
	struct rte_mbuf mbuf;

	(void)state;
	craft_solicitation(&mbuf);
	memcpy(&ip_of(&mbuf)->src_addr, router, sizeof(router));
	mend(&mbuf);
	assert_true(parse(&mbuf, &station));
	assert_memory_equal(station.ip.bytes, router, sizeof(router));
	flat_fini(&mbuf);
}

/** Who wants our address is told that it is taken (RFC 4862 §5.4.4), and teaches us nothing. */
static void defends_its_address(void **state)
{
	static const uint8_t everybody[16] = {0xff, 2, [15] = 1};
	static const uint8_t everybodys_mac[6] = {0x33, 0x33, 0, 0, 0, 1};
	struct dp_station station = {.is_asking = false};
	struct rte_mbuf mbuf;
	struct rte_mbuf answer;

	(void)state;
	craft_solicitation(&mbuf);
	memset(&ip_of(&mbuf)->src_addr, 0, 16);
	ip_of(&mbuf)->payload_len = RTE_BE16(24); /* without the option */
	mbuf.data_len -= 8;
	mbuf.pkt_len -= 8;
	mend(&mbuf);
	assert_true(parse(&mbuf, &station));
	assert_true(station.is_asking && qr_ip_is_none(station.ip));
	dp_neighbours_learn(&table, &station, 1);

	empty(&answer);
	assert_true(dp_ndp_put_advertisement(&local, &station, &answer));
	assert_memory_equal(at(&answer, 0), everybodys_mac, sizeof(everybodys_mac));
	assert_memory_equal(&ip_of(&answer)->dst_addr, everybody, sizeof(everybody));
	assert_int_equal(*at(&answer, MESSAGE_AT + 4), 0x20); /* override, not solicited */
	flat_fini(&mbuf);
	flat_fini(&answer);
}

static void with_a_router_between(struct rte_mbuf *mbuf)
{
	ip_of(mbuf)->hop_limits = 254;
}

static void with_a_code(struct rte_mbuf *mbuf)
{
	*at(mbuf, MESSAGE_AT + 1) = 1;
}

static void for_somebody_else(struct rte_mbuf *mbuf)
{
	*at(mbuf, MESSAGE_AT + 8 + 15) = 77;
}

static void in_anothers_name(struct rte_mbuf *mbuf)
{
	*at(mbuf, MESSAGE_AT + 24 + 7) = 77;
}

static void with_an_empty_option(struct rte_mbuf *mbuf)
{
	*at(mbuf, MESSAGE_AT + 24 + 1) = 0;
}

static void with_a_long_option(struct rte_mbuf *mbuf)
{
	*at(mbuf, MESSAGE_AT + 24 + 1) = 2;
}

static void from_another_network(struct rte_mbuf *mbuf)
{
	((uint8_t *)&ip_of(mbuf)->src_addr)[1] = 9;
}

static void from_ourselves(struct rte_mbuf *mbuf)
{
	memcpy(&ip_of(mbuf)->src_addr, local.ip.bytes, 16);
}

static void from_multicast(struct rte_mbuf *mbuf)
{
	at(mbuf, 0)[6] = 3;
	*at(mbuf, MESSAGE_AT + 24 + 2) = 3;
}

static void from_nobody_with_a_mac(struct rte_mbuf *mbuf)
{
	memset(&ip_of(mbuf)->src_addr, 0, 16);
}

static void unasked(struct rte_mbuf *mbuf)
{
	*at(mbuf, MESSAGE_AT + 4) = 0x20;
}

static void without_a_mac(struct rte_mbuf *mbuf)
{
	*at(mbuf, MESSAGE_AT + 24) = 14; /* a nonce */
}

static void about_us(struct rte_mbuf *mbuf)
{
	memcpy(at(mbuf, MESSAGE_AT + 8), local.ip.bytes, 16);
}

static void about_a_stranger(struct rte_mbuf *mbuf)
{
	*at(mbuf, MESSAGE_AT + 8) = 0x20;
}

static void ignores_other_messages(void **state)
{
	static const struct {
		void (*craft)(struct rte_mbuf *);
		void (*change)(struct rte_mbuf *);
	} cases[] = {
		{craft_solicitation, with_a_router_between},
		{craft_solicitation, with_a_code},
		{craft_solicitation, for_somebody_else},
		{craft_solicitation, in_anothers_name},
		{craft_solicitation, with_an_empty_option},
		{craft_solicitation, with_a_long_option},
		{craft_solicitation, from_another_network},
		{craft_solicitation, from_ourselves},
		{craft_solicitation, from_multicast},
		{craft_solicitation, from_nobody_with_a_mac},
		{craft_advertisement, with_a_router_between},
		{craft_advertisement, in_anothers_name},
		{craft_advertisement, unasked},
		{craft_advertisement, without_a_mac},
		{craft_advertisement, about_us},
		{craft_advertisement, about_a_stranger},
	};
	struct dp_station station = {.is_asking = false};
	struct rte_mbuf mbuf;

	(void)state;
	for (size_t i = 0; i < RTE_DIM(cases); i++) {
		cases[i].craft(&mbuf);
		mend(&mbuf);
		assert_true(parse(&mbuf, &station));
		cases[i].change(&mbuf);
		mend(&mbuf);
		if (parse(&mbuf, &station))
			fail_msg("case %zu was accepted", i);
		flat_fini(&mbuf);
	}
}

static void ignores_every_damage(void **state)
{
	struct dp_station station = {.is_asking = false};
	struct rte_mbuf whole;

	(void)state;
	craft_advertisement(&whole);
	for (size_t size = 0; size < whole.data_len; size++) {
		struct rte_mbuf cut;

		assert_true(flat_cut(&cut, &whole, size));
		assert_false(parse(&cut, &station));
		flat_fini(&cut);
	}
	for (size_t bit = MESSAGE_AT * 8; bit < 8 * (size_t)whole.data_len; bit++) {
		struct rte_mbuf bad;

		assert_true(flat_cut(&bad, &whole, whole.data_len));
		*at(&bad, bit / 8) ^= (uint8_t)(1 << bit % 8);
		assert_false(parse(&bad, &station));
		flat_fini(&bad);
	}
	flat_fini(&whole);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(solicits_as_it_is_written, fresh),
		cmocka_unit_test_setup(understands_a_solicitation_and_its_answer, fresh),
		cmocka_unit_test_setup(answers_a_link_local_router, fresh),
		cmocka_unit_test_setup(defends_its_address, fresh),
		cmocka_unit_test_setup(ignores_other_messages, fresh),
		cmocka_unit_test_setup(ignores_every_damage, fresh),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

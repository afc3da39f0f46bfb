#include "dataplane/packet/frame.h"

#include "consensus/base/prng.h"
#include "tests/unit/packet/flat.h"
#include "tests/unit/unit.h"

#include <rte_ip.h>
#include <rte_udp.h>

#define OURS RTE_IPV4(10, 0, 0, 1)
#define UDP_BASE 7000
#define ETHER_BYTES sizeof(struct rte_ether_hdr)

/* Most tests run over IPv4, and then over IPv6. */
static struct dp_frame_local receiver;
static struct dp_frame_local sender;
static struct dp_frame_route to_receiver;

static void set_up(struct qr_ip ours, struct qr_ip theirs)
{
	receiver = (struct dp_frame_local){
		.mac = {{2, 0, 0, 0, 0, 1}},
		.ip = ours,
		.udp_base = UDP_BASE,
		.cores = 4,
		.checksum = DP_CHECKSUM_SOFTWARE,
	};
	sender = receiver;
	sender.mac.addr_bytes[5] = 2;
	sender.ip = theirs;
	to_receiver = (struct dp_frame_route){
		.mac = receiver.mac,
		.ip = ours,
		.udp = UDP_BASE + 3,
		.from_udp = UDP_BASE + 1,
	};
}

static int ipv4(void **state)
{
	(void)state;
	set_up(qr_ip_of_v4(OURS), qr_ip_of_v4(OURS + 1));
	return 0;
}

static int ipv6(void **state)
{
	(void)state;
	set_up((struct qr_ip){{0xfd, [15] = 1}}, (struct qr_ip){{0xfd, [15] = 2}});
	return 0;
}

static uint8_t payload[9000];

/** A frame from the sender to the receiver with a datagram of `size` bytes. */
static void craft(struct rte_mbuf *mbuf, const struct dp_frame_local *from, size_t size)
{
	size_t i;

	for (i = 0; i < size; i++)
		payload[i] = (uint8_t)(i * 31 + 7);
	assert_true(flat_init(mbuf, payload, size));
	assert_true(dp_frame_build(from, &to_receiver, mbuf));
}

static struct rte_ipv4_hdr *ip_of(struct rte_mbuf *mbuf)
{
	return rte_pktmbuf_mtod_offset(mbuf, struct rte_ipv4_hdr *, ETHER_BYTES);
}

static struct rte_ipv6_hdr *ip6_of(struct rte_mbuf *mbuf)
{
	return rte_pktmbuf_mtod_offset(mbuf, struct rte_ipv6_hdr *, ETHER_BYTES);
}

static struct rte_udp_hdr *udp_of(struct rte_mbuf *mbuf)
{
	return qr_ip_is_v4(receiver.ip) ? (struct rte_udp_hdr *)(ip_of(mbuf) + 1)
					: (struct rte_udp_hdr *)(ip6_of(mbuf) + 1);
}

static void mend_ip(struct rte_mbuf *mbuf)
{
	struct rte_ipv4_hdr *ip = ip_of(mbuf);

	ip->hdr_checksum = 0;
	ip->hdr_checksum = rte_ipv4_cksum(ip);
}

static enum dp_frame_kind kind_of(struct rte_mbuf *mbuf)
{
	struct dp_frame frame;

	return dp_frame_parse(&receiver, mbuf, &frame);
}

static void parses_what_it_builds(void **state)
{
	static const size_t sizes[] = {0, 1, 2, 17, 1472, 8191, 8972};
	static const uint16_t vlans[] = {0, 5, 4095};
	static const enum dp_frame_checksum checksums[] = {DP_CHECKSUM_NONE, DP_CHECKSUM_SOFTWARE};
	size_t i;

	(void)state;
	for (i = 0; i < RTE_DIM(sizes) * RTE_DIM(vlans) * RTE_DIM(checksums); i++) {
		size_t size = sizes[i % RTE_DIM(sizes)];
		struct dp_frame_local from = sender;
		struct dp_frame_local into = receiver;
		struct dp_frame frame;
		struct rte_mbuf mbuf;

		from.vlan = vlans[i / RTE_DIM(sizes) % RTE_DIM(vlans)];
		from.checksum = checksums[i / RTE_DIM(sizes) / RTE_DIM(vlans)];
		into.vlan = from.vlan;
		craft(&mbuf, &from, size);
		assert_int_equal(dp_frame_parse(&into, &mbuf, &frame), DP_FRAME_DATAGRAM);
		assert_int_equal(frame.payload.size_bytes, size);
		assert_memory_equal(frame.payload.data, payload, size);
		assert_true(qr_ip_is_same(frame.from, sender.ip));
		assert_int_equal(frame.from_udp, UDP_BASE + 1);
		assert_int_equal(frame.core, 3);
		flat_fini(&mbuf);
	}
}

static void ignores_every_truncation(void **state)
{
	struct rte_mbuf whole;
	size_t size;

	(void)state;
	craft(&whole, &sender, 64);
	for (size = 0; size < whole.data_len; size++) {
		struct rte_mbuf cut;

		assert_true(flat_cut(&cut, &whole, size));
		assert_int_equal(kind_of(&cut), DP_FRAME_IGNORED);
		flat_fini(&cut);
	}
	assert_int_equal(kind_of(&whole), DP_FRAME_DATAGRAM);
	flat_fini(&whole);
}

/**
 * A bit that may be anything: whose MAC a datagram comes from, for a router may stand between; and
 * the traffic class, flow label and hop limit of IPv6, which no checksum covers.
 */
static bool is_of_no_interest(size_t bit)
{
	size_t byte = bit / 8;

	if (byte / RTE_ETHER_ADDR_LEN == 1)
		return true;
	if (qr_ip_is_v4(receiver.ip) || byte < ETHER_BYTES)
		return false;
	byte -= ETHER_BYTES;
	return (byte == 0 && bit % 8 < 4) || (byte >= 1 && byte <= 3) || byte == 7;
}

static void ignores_every_flipped_bit(void **state)
{
	struct rte_mbuf whole;
	size_t bit;

	(void)state;
	craft(&whole, &sender, 64);
	for (bit = 0; bit < 8 * (size_t)whole.data_len; bit++) {
		struct rte_mbuf bad;
		bool is_free = is_of_no_interest(bit);

		assert_true(flat_cut(&bad, &whole, whole.data_len));
		rte_pktmbuf_mtod(&bad, uint8_t *)[bit / 8] ^= (uint8_t)(1 << bit % 8);
		assert_int_equal(kind_of(&bad), is_free ? DP_FRAME_DATAGRAM : DP_FRAME_IGNORED);
		flat_fini(&bad);
	}
	flat_fini(&whole);
}

static void survives_random_bytes(void **state)
{
	struct qr_prng prng;
	unsigned round;

	(void)state;
	qr_prng_init(&prng, 1);
	for (round = 0; round < 100000; round++) {
		uint8_t bytes[128];
		struct rte_mbuf mbuf;
		size_t size = qr_prng_below(&prng, sizeof(bytes));
		size_t i;

		for (i = 0; i < sizeof(bytes); i++)
			bytes[i] = (uint8_t)qr_prng_next(&prng);
		memcpy(bytes, receiver.mac.addr_bytes, RTE_ETHER_ADDR_LEN);
		bytes[12] = qr_ip_is_v4(receiver.ip) ? 8 : 0x86;
		bytes[13] = qr_ip_is_v4(receiver.ip) ? (round % 2 == 0 ? 0 : 6) : 0xdd;
		assert_true(flat_init(&mbuf, bytes, size));
		assert_int_not_equal(kind_of(&mbuf), DP_FRAME_DATAGRAM);
		flat_fini(&mbuf);
	}
}

static void cuts_ethernet_padding_off(void **state)
{
	uint8_t bytes[64] = {0};
	struct dp_frame frame;
	struct rte_mbuf whole;
	struct rte_mbuf padded;

	(void)state;
	craft(&whole, &sender, 3);
	memset(bytes, 0xee, sizeof(bytes));
	memcpy(bytes, rte_pktmbuf_mtod(&whole, void *), whole.data_len);
	assert_true(flat_init(&padded, bytes, 60));
	assert_int_equal(dp_frame_parse(&receiver, &padded, &frame), DP_FRAME_DATAGRAM);
	assert_int_equal(frame.payload.size_bytes, 3);
	flat_fini(&padded);
	flat_fini(&whole);
}

static void takes_ipv4_options(void **state)
{
	uint8_t bytes[128];
	struct dp_frame frame;
	struct rte_mbuf whole;
	struct rte_mbuf longer;
	struct rte_ipv4_hdr *ip;

	(void)state;
	craft(&whole, &sender, 10);
	memcpy(bytes, rte_pktmbuf_mtod(&whole, void *), ETHER_BYTES + sizeof(*ip));
	memset(bytes + ETHER_BYTES + sizeof(*ip), 1, 4); /* four no-operations */
	memcpy(bytes + ETHER_BYTES + sizeof(*ip) + 4, udp_of(&whole), 18);
	assert_true(flat_init(&longer, bytes, whole.data_len + 4u));
	ip = ip_of(&longer);
	ip->version_ihl = 0x46;
	ip->total_length = rte_cpu_to_be_16(20 + 4 + 18);
	mend_ip(&longer);
	assert_int_equal(dp_frame_parse(&receiver, &longer, &frame), DP_FRAME_DATAGRAM);
	assert_int_equal(frame.payload.size_bytes, 10);
	assert_memory_equal(frame.payload.data, payload, 10);
	flat_fini(&longer);
	flat_fini(&whole);
}

/* Each of these makes a good frame one that is none of ours. */
static void as_more_fragments(struct rte_mbuf *mbuf)
{
	ip_of(mbuf)->fragment_offset |= RTE_BE16(RTE_IPV4_HDR_MF_FLAG);
	mend_ip(mbuf);
}

static void as_fragment_of_tcp(struct rte_mbuf *mbuf)
{
	ip_of(mbuf)->next_proto_id = IPPROTO_TCP;
	as_more_fragments(mbuf);
}

static void as_last_fragment(struct rte_mbuf *mbuf)
{
	ip_of(mbuf)->fragment_offset |= RTE_BE16(3);
	mend_ip(mbuf);
}

static void as_other_address(struct rte_mbuf *mbuf)
{
	ip_of(mbuf)->dst_addr = rte_cpu_to_be_32(OURS + 5);
	udp_of(mbuf)->dgram_cksum = 0;
	mend_ip(mbuf);
}

static void as_from_ourselves(struct rte_mbuf *mbuf)
{
	ip_of(mbuf)->src_addr = rte_cpu_to_be_32(OURS);
	udp_of(mbuf)->dgram_cksum = 0;
	mend_ip(mbuf);
}

static void as_from_multicast(struct rte_mbuf *mbuf)
{
	ip_of(mbuf)->src_addr = rte_cpu_to_be_32(0xef010101u);
	udp_of(mbuf)->dgram_cksum = 0;
	mend_ip(mbuf);
}

static void as_other_port(struct rte_mbuf *mbuf)
{
	udp_of(mbuf)->dst_port = rte_cpu_to_be_16(UDP_BASE + 4);
	udp_of(mbuf)->dgram_cksum = 0;
}

static void as_lower_port(struct rte_mbuf *mbuf)
{
	udp_of(mbuf)->dst_port = rte_cpu_to_be_16(UDP_BASE - 1);
	udp_of(mbuf)->dgram_cksum = 0;
}

static void as_short_udp(struct rte_mbuf *mbuf)
{
	udp_of(mbuf)->dgram_len = rte_cpu_to_be_16(7);
	udp_of(mbuf)->dgram_cksum = 0;
}

static void as_long_udp(struct rte_mbuf *mbuf)
{
	udp_of(mbuf)->dgram_len = rte_cpu_to_be_16(UINT16_MAX);
	udp_of(mbuf)->dgram_cksum = 0;
}

static void as_long_ip(struct rte_mbuf *mbuf)
{
	ip_of(mbuf)->total_length = rte_cpu_to_be_16(UINT16_MAX);
	mend_ip(mbuf);
}

static void as_short_header(struct rte_mbuf *mbuf)
{
	ip_of(mbuf)->version_ihl = 0x44;
	mend_ip(mbuf);
}

static void as_tcp(struct rte_mbuf *mbuf)
{
	ip_of(mbuf)->next_proto_id = IPPROTO_TCP;
	mend_ip(mbuf);
}

static void as_ipv6(struct rte_mbuf *mbuf)
{
	rte_pktmbuf_mtod(mbuf, struct rte_ether_hdr *)->ether_type = RTE_BE16(RTE_ETHER_TYPE_IPV6);
}

static void as_broadcast(struct rte_mbuf *mbuf)
{
	memset(rte_pktmbuf_mtod(mbuf, void *), 0xff, RTE_ETHER_ADDR_LEN);
}

static void as_stripped_vlan(struct rte_mbuf *mbuf)
{
	mbuf->ol_flags = RTE_MBUF_F_RX_VLAN | RTE_MBUF_F_RX_VLAN_STRIPPED;
	mbuf->vlan_tci = 9;
}

static void as_bad_ip_says_device(struct rte_mbuf *mbuf)
{
	mbuf->ol_flags = RTE_MBUF_F_RX_IP_CKSUM_BAD;
}

static void as_bad_udp_says_device(struct rte_mbuf *mbuf)
{
	mbuf->ol_flags = RTE_MBUF_F_RX_L4_CKSUM_BAD;
}

static void ignores_what_is_not_ours(void **state)
{
	static void (*const changes[])(struct rte_mbuf *) = {
		as_fragment_of_tcp,	as_other_address, as_from_ourselves,
		as_from_multicast,	as_other_port,	  as_lower_port,
		as_short_udp,		as_long_udp,	  as_long_ip,
		as_short_header,	as_tcp,		  as_ipv6,
		as_broadcast,		as_stripped_vlan, as_bad_ip_says_device,
		as_bad_udp_says_device,
	};
	size_t i;

	(void)state;
	for (i = 0; i < RTE_DIM(changes); i++) {
		struct rte_mbuf mbuf;

		craft(&mbuf, &sender, 40);
		changes[i](&mbuf);
		if (kind_of(&mbuf) != DP_FRAME_IGNORED)
			fail_msg("change %zu was accepted", i);
		flat_fini(&mbuf);
	}
}

static void tells_fragments_apart(void **state)
{
	static void (*const changes[])(struct rte_mbuf *) = {as_more_fragments, as_last_fragment};

	(void)state;
	for (size_t i = 0; i < RTE_DIM(changes); i++) {
		struct rte_mbuf mbuf;

		craft(&mbuf, &sender, 40);
		changes[i](&mbuf);
		assert_int_equal(kind_of(&mbuf), DP_FRAME_FRAGMENT);
		flat_fini(&mbuf);
	}
}

/* The same for IPv6, which has no checksum of its own: UDP's covers the addresses. */
static void as_without_checksum(struct rte_mbuf *mbuf)
{
	udp_of(mbuf)->dgram_cksum = 0;
}

static void as_other_address6(struct rte_mbuf *mbuf)
{
	((uint8_t *)&ip6_of(mbuf)->dst_addr)[15] = 9;
	mbuf->ol_flags = RTE_MBUF_F_RX_L4_CKSUM_GOOD;
}

static void as_from_ourselves6(struct rte_mbuf *mbuf)
{
	memcpy(&ip6_of(mbuf)->src_addr, receiver.ip.bytes, sizeof(receiver.ip.bytes));
	mbuf->ol_flags = RTE_MBUF_F_RX_L4_CKSUM_GOOD;
}

static void as_from_nobody6(struct rte_mbuf *mbuf)
{
	memset(&ip6_of(mbuf)->src_addr, 0, sizeof(receiver.ip.bytes));
	mbuf->ol_flags = RTE_MBUF_F_RX_L4_CKSUM_GOOD;
}

static void as_from_multicast6(struct rte_mbuf *mbuf)
{
	((uint8_t *)&ip6_of(mbuf)->src_addr)[0] = 0xff;
	mbuf->ol_flags = RTE_MBUF_F_RX_L4_CKSUM_GOOD;
}

/** An IPv4 address as we write it: on no wire. */
static void as_from_mapped6(struct rte_mbuf *mbuf)
{
	memcpy(&ip6_of(mbuf)->src_addr, qr_ip_of_v4(OURS).bytes, sizeof(receiver.ip.bytes));
	mbuf->ol_flags = RTE_MBUF_F_RX_L4_CKSUM_GOOD;
}

/** To the group at which we are looked for, right down to the Ethernet address. */
static void as_to_our_group6(struct rte_mbuf *mbuf)
{
	struct qr_ip group = dp_frame_solicited_ip(receiver.ip);

	memcpy(&ip6_of(mbuf)->dst_addr, group.bytes, sizeof(group.bytes));
	rte_pktmbuf_mtod(mbuf, struct rte_ether_hdr *)->dst_addr = dp_frame_multicast_mac(group);
	mbuf->ol_flags = RTE_MBUF_F_RX_L4_CKSUM_GOOD;
}

static void as_long6(struct rte_mbuf *mbuf)
{
	ip6_of(mbuf)->payload_len = RTE_BE16(UINT16_MAX);
	mbuf->ol_flags = RTE_MBUF_F_RX_L4_CKSUM_GOOD;
}

static void as_tcp6(struct rte_mbuf *mbuf)
{
	ip6_of(mbuf)->proto = IPPROTO_TCP;
}

static void as_ipv4(struct rte_mbuf *mbuf)
{
	rte_pktmbuf_mtod(mbuf, struct rte_ether_hdr *)->ether_type = RTE_BE16(RTE_ETHER_TYPE_IPV4);
}

static void as_arp(struct rte_mbuf *mbuf)
{
	rte_pktmbuf_mtod(mbuf, struct rte_ether_hdr *)->ether_type = RTE_BE16(RTE_ETHER_TYPE_ARP);
}

static void ignores_what_is_not_ours_over_ipv6(void **state)
{
	static void (*const changes[])(struct rte_mbuf *) = {
		as_without_checksum,
		as_other_address6,
		as_from_ourselves6,
		as_from_nobody6,
		as_from_multicast6,
		as_from_mapped6,
		as_to_our_group6,
		as_long6,
		as_tcp6,
		as_ipv4,
		as_arp,
		as_broadcast,
		as_stripped_vlan,
		as_bad_udp_says_device,
	};

	(void)state;
	for (size_t i = 0; i < RTE_DIM(changes); i++) {
		struct rte_mbuf mbuf;

		craft(&mbuf, &sender, 40);
		changes[i](&mbuf);
		if (kind_of(&mbuf) != DP_FRAME_IGNORED)
			fail_msg("change %zu was accepted", i);
		flat_fini(&mbuf);
	}
}

/** Options that may be skipped do not matter to UDP, its checksum included. */
static void takes_ipv6_options(void **state)
{
	const uint8_t options[8] = {IPPROTO_UDP, 0, 1, 4};
	uint8_t bytes[128];
	struct dp_frame frame;
	struct rte_mbuf whole;
	struct rte_mbuf longer;
	size_t ip_bytes = ETHER_BYTES + sizeof(struct rte_ipv6_hdr);

	(void)state;
	craft(&whole, &sender, 10);
	memcpy(bytes, rte_pktmbuf_mtod(&whole, void *), ip_bytes);
	memcpy(bytes + ip_bytes, options, sizeof(options));
	memcpy(bytes + ip_bytes + sizeof(options), udp_of(&whole), 18);
	assert_true(flat_init(&longer, bytes, whole.data_len + sizeof(options)));
	ip6_of(&longer)->proto = IPPROTO_DSTOPTS;
	ip6_of(&longer)->payload_len = RTE_BE16(18 + sizeof(options));
	assert_int_equal(dp_frame_parse(&receiver, &longer, &frame), DP_FRAME_DATAGRAM);
	assert_int_equal(frame.payload.size_bytes, 10);
	assert_memory_equal(frame.payload.data, payload, 10);
	flat_fini(&longer);
	flat_fini(&whole);
}

static void leaves_ipv6_checksums_to_a_device_that_can(void **state)
{
	struct dp_frame_local offloading = sender;
	struct rte_mbuf mbuf;

	(void)state;
	offloading.checksum = DP_CHECKSUM_OFFLOAD;
	craft(&mbuf, &offloading, 40);
	assert_int_equal(mbuf.l2_len, ETHER_BYTES);
	assert_int_equal(mbuf.l3_len, sizeof(struct rte_ipv6_hdr));
	assert_int_equal(mbuf.ol_flags, RTE_MBUF_F_TX_IPV6 | RTE_MBUF_F_TX_UDP_CKSUM);
	assert_int_equal(udp_of(&mbuf)->dgram_cksum, rte_ipv6_phdr_cksum(ip6_of(&mbuf), 0));
	flat_fini(&mbuf);
}

/** What DPDK makes of our checksum, by its own reckoning. */
static void ipv6_checksums_are_those_of_others(void **state)
{
	(void)state;
	for (size_t size = 0; size < 200; size++) {
		struct rte_mbuf mbuf;
		uint16_t expected;

		craft(&mbuf, &sender, size);
		assert_int_not_equal(udp_of(&mbuf)->dgram_cksum, 0);
		expected = udp_of(&mbuf)->dgram_cksum;
		udp_of(&mbuf)->dgram_cksum = 0;
		assert_int_equal(rte_ipv6_udptcp_cksum(ip6_of(&mbuf), udp_of(&mbuf)), expected);
		flat_fini(&mbuf);
	}
}

/** To clients only: peers' datagrams fit, and are never cut up. */
static void lets_routers_fragment_where_it_is_told_to(void **state)
{
	struct rte_mbuf mbuf;

	(void)state;
	craft(&mbuf, &sender, 40);
	assert_int_equal(ip_of(&mbuf)->fragment_offset, RTE_BE16(RTE_IPV4_HDR_DF_FLAG));
	assert_int_equal(ip_of(&mbuf)->packet_id, 0);
	flat_fini(&mbuf);
	to_receiver.may_fragment = true;
	to_receiver.id = 0x1234;
	craft(&mbuf, &sender, 40);
	assert_int_equal(ip_of(&mbuf)->fragment_offset, 0);
	assert_int_equal(ip_of(&mbuf)->packet_id, RTE_BE16(0x1234));
	assert_int_equal(kind_of(&mbuf), DP_FRAME_DATAGRAM);
	flat_fini(&mbuf);
}

static void ignores_a_tagged_frame_on_an_untagged_port(void **state)
{
	struct dp_frame_local tagged = sender;
	struct rte_mbuf mbuf;

	(void)state;
	tagged.vlan = 5;
	craft(&mbuf, &tagged, 40);
	assert_int_equal(kind_of(&mbuf), DP_FRAME_IGNORED);
	flat_fini(&mbuf);
}

static void believes_good_checksums_of_the_device(void **state)
{
	struct rte_mbuf mbuf;

	(void)state;
	craft(&mbuf, &sender, 40);
	udp_of(&mbuf)->dgram_cksum ^= 0x1234;
	ip_of(&mbuf)->hdr_checksum ^= 0x1234;
	assert_int_equal(kind_of(&mbuf), DP_FRAME_IGNORED);
	mbuf.ol_flags = RTE_MBUF_F_RX_L4_CKSUM_GOOD | RTE_MBUF_F_RX_IP_CKSUM_GOOD;
	assert_int_equal(kind_of(&mbuf), DP_FRAME_DATAGRAM);
	/* whole, though nobody filled in the sums: from a neighbour on the same host */
	mbuf.ol_flags = RTE_MBUF_F_RX_L4_CKSUM_NONE | RTE_MBUF_F_RX_IP_CKSUM_NONE;
	assert_int_equal(kind_of(&mbuf), DP_FRAME_DATAGRAM);
	flat_fini(&mbuf);
}

static void leaves_checksums_to_a_device_that_can(void **state)
{
	struct dp_frame_local offloading = sender;
	struct rte_mbuf mbuf;

	(void)state;
	offloading.checksum = DP_CHECKSUM_OFFLOAD;
	craft(&mbuf, &offloading, 40);
	assert_int_equal(mbuf.l2_len, ETHER_BYTES);
	assert_int_equal(mbuf.l3_len, sizeof(struct rte_ipv4_hdr));
	assert_int_equal(mbuf.ol_flags,
			 RTE_MBUF_F_TX_IPV4 | RTE_MBUF_F_TX_IP_CKSUM | RTE_MBUF_F_TX_UDP_CKSUM);
	assert_int_equal(ip_of(&mbuf)->hdr_checksum, 0);
	assert_int_equal(udp_of(&mbuf)->dgram_cksum, rte_ipv4_phdr_cksum(ip_of(&mbuf), 0));
	flat_fini(&mbuf);
}

static void refuses_what_does_not_fit(void **state)
{
	static uint8_t large[65535];
	struct rte_mbuf mbuf;

	(void)state;
	assert_true(flat_init(&mbuf, large, 100));
	mbuf.data_off = 20;
	assert_false(dp_frame_build(&sender, &to_receiver, &mbuf));
	assert_int_equal(mbuf.data_len, 100);
	mbuf.data_off = RTE_PKTMBUF_HEADROOM;
	mbuf.pkt_len = 65508; /* one more than IPv4 can carry */
	assert_false(dp_frame_build(&sender, &to_receiver, &mbuf));
	/* Nor has an address of the other family a place in the header. */
	mbuf.pkt_len = 100;
	to_receiver.ip = qr_ip_is_v4(to_receiver.ip) ? (struct qr_ip){{0xfd}} : qr_ip_of_v4(OURS);
	assert_false(dp_frame_build(&sender, &to_receiver, &mbuf));
	flat_fini(&mbuf);
}

#define OVER(family, test)                                                                         \
	{                                                                                          \
#test " (" #family ")", test, family, NULL, NULL                                   \
	}

int main(void)
{
	const struct CMUnitTest tests[] = {
		OVER(ipv4, parses_what_it_builds),
		OVER(ipv6, parses_what_it_builds),
		OVER(ipv4, ignores_every_truncation),
		OVER(ipv6, ignores_every_truncation),
		OVER(ipv4, ignores_every_flipped_bit),
		OVER(ipv6, ignores_every_flipped_bit),
		OVER(ipv4, survives_random_bytes),
		OVER(ipv6, survives_random_bytes),
		OVER(ipv4, cuts_ethernet_padding_off),
		OVER(ipv4, ignores_a_tagged_frame_on_an_untagged_port),
		OVER(ipv6, ignores_a_tagged_frame_on_an_untagged_port),
		OVER(ipv4, believes_good_checksums_of_the_device),
		OVER(ipv6, believes_good_checksums_of_the_device),
		OVER(ipv4, refuses_what_does_not_fit),
		OVER(ipv6, refuses_what_does_not_fit),
		OVER(ipv4, takes_ipv4_options),
		OVER(ipv4, ignores_what_is_not_ours),
		OVER(ipv4, tells_fragments_apart),
		OVER(ipv4, leaves_checksums_to_a_device_that_can),
		OVER(ipv4, lets_routers_fragment_where_it_is_told_to),
		OVER(ipv6, takes_ipv6_options),
		OVER(ipv6, ignores_what_is_not_ours_over_ipv6),
		OVER(ipv6, leaves_ipv6_checksums_to_a_device_that_can),
		OVER(ipv6, ipv6_checksums_are_those_of_others),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

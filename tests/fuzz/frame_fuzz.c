/*
 * Any bytes as an Ethernet frame. The first byte chooses what the device claims to have done with
 * it, and whether we are of IPv4 or IPv6; MAC, address and checksums are mended in a second pass,
 * or little would get past them.
 */
#include "consensus/base/assert.h"
#include "dataplane/packet/arp.h"
#include "dataplane/packet/echo.h"
#include "dataplane/packet/extension.h"
#include "dataplane/packet/frame.h"
#include "dataplane/packet/narrow.h"
#include "dataplane/packet/ndp.h"
#include "tests/fuzz/fuzz.h"
#include "tests/unit/packet/flat.h"

#include <rte_ip.h>

#include <stdlib.h>

#define ETHER_BYTES sizeof(struct rte_ether_hdr)
#define IPV6_CLAIM 4u /* the bit of the first byte */

static const struct dp_frame_local locals[] = {
	{
		.mac = {{2, 0, 0, 0, 0, 1}},
		.ip = {{[10] = 0xff, 0xff, 10, 0, 0, 1}},
		.udp_base = 7000,
		.udp_clients = 7400,
		.cores = 4,
	},
	{
		.mac = {{2, 0, 0, 0, 0, 1}},
		.ip = {{0xfd, [15] = 1}},
		.udp_base = 7000,
		.udp_clients = 7400,
		.cores = 4,
	},
};

static void check_datagram(const struct dp_frame_local *local, const struct rte_mbuf *mbuf,
			   const struct dp_frame *frame)
{
	const uint8_t *start = rte_pktmbuf_mtod(mbuf, const uint8_t *);
	uint8_t sum = 0;

	QR_ASSERT(frame->payload.data >= start);
	QR_ASSERT(frame->payload.data + frame->payload.size_bytes <= start + mbuf->data_len);
	QR_ASSERT(frame->core < local->cores);
	QR_ASSERT(!qr_ip_is_none(frame->from) && frame->from_udp != 0);
	QR_ASSERT(qr_ip_is_v4(frame->from) == qr_ip_is_v4(local->ip));
	for (size_t i = 0; i < frame->payload.size_bytes; i++)
		sum ^= frame->payload.data[i];
	(void)*(volatile uint8_t *)&sum; /* read every byte, so that a sanitizer sees them */
}

/** ARP or NDP: what is believed is of our link, and what is answered is understood. */
static void check_neighbour(const struct dp_frame_local *local, bool is_arp, struct rte_mbuf *mbuf,
			    const struct dp_frame *frame)
{
	static struct dp_neighbours tables[RTE_DIM(locals)];
	static qr_ns now_ns = 1;
	struct dp_neighbours *neighbours = &tables[local - locals];
	struct qr_ip ask[DP_NEIGHBOURS_MAX];
	struct qr_ip wanted = local->ip;
	struct rte_ether_addr mac;
	struct dp_station station;

	if (qr_ip_is_none(neighbours->ip)) {
		dp_neighbours_init(neighbours, local->ip, is_arp ? 24 : 64, (struct qr_ip){{0}});
	}
	if (is_arp ? !dp_arp_parse(local, neighbours, frame, mbuf, &station)
		   : !dp_ndp_parse(local, neighbours, frame, mbuf, &station))
		return;
	QR_ASSERT(!qr_ip_is_same(station.ip, local->ip));
	QR_ASSERT((qr_ip_is_none(station.ip) && station.is_asking && !is_arp) ||
		  dp_neighbours_are_on_link(neighbours, station.ip));
	wanted.bytes[15] = (uint8_t)(2 + now_ns % 250);
	dp_neighbours_want(neighbours, 0, wanted);
	dp_neighbours_learn(neighbours, &station, now_ns);
	if (dp_neighbours_find(neighbours, station.ip, &mac))
		QR_ASSERT(!rte_is_multicast_ether_addr(&mac));
	now_ns += 1000000;
	QR_ASSERT(dp_neighbours_tick(neighbours, now_ns, ask, RTE_DIM(ask)) <= RTE_DIM(ask));
}

static void check_icmp(const struct dp_frame_local *local, struct rte_mbuf *mbuf,
		       const struct dp_frame *frame)
{
	static struct dp_narrow narrow;
	uint16_t before = mbuf->data_len;
	struct dp_frame answer;

	if (dp_narrow_learn(&narrow, local, frame, mbuf, 1)) {
		QR_ASSERT(!qr_ip_is_v4(local->ip));
		return;
	}
	if (!dp_echo_answer(local, frame, mbuf))
		return;
	QR_ASSERT(mbuf->data_len <= before && mbuf->pkt_len == mbuf->data_len);
	/* It is from us, so that we do not take it; but it is whole. */
	QR_ASSERT(dp_frame_parse(local, mbuf, &answer) == DP_FRAME_IGNORED);
	QR_ASSERT(!qr_ip_is_v4(local->ip) ||
		  rte_raw_cksum(rte_pktmbuf_mtod_offset(mbuf, void *, ETHER_BYTES),
				sizeof(struct rte_ipv4_hdr)) == 0xffff);
}

static void check(const uint8_t *bytes, size_t size_bytes, uint8_t claims)
{
	static const uint64_t flags[] = {
		0,
		RTE_MBUF_F_RX_IP_CKSUM_GOOD | RTE_MBUF_F_RX_L4_CKSUM_GOOD,
		RTE_MBUF_F_RX_VLAN | RTE_MBUF_F_RX_VLAN_STRIPPED,
		RTE_MBUF_F_RX_L4_CKSUM_BAD,
	};
	const struct dp_frame_local *local = &locals[(claims & IPV6_CLAIM) != 0];
	struct dp_frame frame;
	struct rte_mbuf mbuf;
	enum dp_frame_kind kind;

	if (!flat_init(&mbuf, bytes, size_bytes))
		return;
	mbuf.ol_flags = flags[claims % RTE_DIM(flags)];
	kind = dp_frame_parse(local, &mbuf, &frame);
	switch (kind) {
	case DP_FRAME_DATAGRAM:
		check_datagram(local, &mbuf, &frame);
		break;
	case DP_FRAME_ARP:
	case DP_FRAME_NDP:
		check_neighbour(local, kind == DP_FRAME_ARP, &mbuf, &frame);
		break;
	case DP_FRAME_ICMP:
		check_icmp(local, &mbuf, &frame);
		break;
	case DP_FRAME_FRAGMENT:
		QR_ASSERT(frame.l4_offset + frame.l4_bytes <= mbuf.data_len);
		break;
	case DP_FRAME_IGNORED:
		break;
	}
	flat_fini(&mbuf);
}

/** Make destination and IPv4 checksum right, as far as they are there. */
static void mend_ipv4(uint8_t *bytes, size_t size_bytes)
{
	struct rte_ipv4_hdr ip;

	if (size_bytes < ETHER_BYTES + sizeof(ip))
		return;
	memcpy(&ip, bytes + ETHER_BYTES, sizeof(ip));
	if (ip.version_ihl != 0x45)
		return;
	ip.dst_addr = rte_cpu_to_be_32(qr_ip_v4(locals[0].ip));
	ip.hdr_checksum = 0;
	ip.hdr_checksum = rte_ipv4_cksum(&ip);
	memcpy(bytes + ETHER_BYTES, &ip, sizeof(ip));
	/* No UDP checksum. */
	if (ip.next_proto_id == 17 && size_bytes >= ETHER_BYTES + sizeof(ip) + 8)
		memset(bytes + ETHER_BYTES + sizeof(ip) + 6, 0, 2);
}

/** Make length, destination and hop limit right, and the checksum behind the extension headers. */
static void mend_ipv6(uint8_t *bytes, size_t size_bytes)
{
	size_t at = ETHER_BYTES + sizeof(struct rte_ipv6_hdr);
	struct dp_extension extension;
	struct qr_span payload;
	struct rte_ipv6_hdr ip;
	size_t sum_at;
	uint16_t sum;

	if (size_bytes < at)
		return;
	memcpy(&ip, bytes + ETHER_BYTES, sizeof(ip));
	payload = (struct qr_span){bytes + at, size_bytes - at};
	ip.payload_len = rte_cpu_to_be_16((uint16_t)payload.size_bytes);
	ip.hop_limits = 255;
	memcpy(&ip.dst_addr, locals[1].ip.bytes, sizeof(ip.dst_addr));
	memcpy(bytes + ETHER_BYTES, &ip, sizeof(ip));
	if (!dp_extension_skip(ip.proto, payload, &extension))
		return;
	at += extension.bytes;
	sum_at = at + (extension.protocol == IPPROTO_UDP ? 6 : 2);
	if (size_bytes < sum_at + 2)
		return;
	memset(bytes + sum_at, 0, 2);
	sum = dp_frame_sum(dp_frame_ipv6_sum(&ip, extension.protocol, (uint32_t)(size_bytes - at)),
			   rte_raw_cksum(bytes + at, size_bytes - at));
	sum = (uint16_t)~sum;
	memcpy(bytes + sum_at, &sum, 2);
}

/* NOLINTNEXTLINE(readability-identifier-naming) */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	uint8_t *mended;

	if (size_bytes == 0 || size_bytes > 16384)
		return 0;
	check(data + 1, size_bytes - 1, data[0]);
	mended = malloc(size_bytes);
	if (mended == NULL)
		return 0;
	memcpy(mended, data, size_bytes);
	if (size_bytes > ETHER_BYTES)
		memcpy(mended + 1, locals[0].mac.addr_bytes, RTE_ETHER_ADDR_LEN);
	if ((data[0] & IPV6_CLAIM) != 0) {
		mend_ipv6(mended + 1, size_bytes - 1);
	} else {
		mend_ipv4(mended + 1, size_bytes - 1);
	}
	check(mended + 1, size_bytes - 1, data[0]);
	free(mended);
	return 0;
}
